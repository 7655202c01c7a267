//! A corosync whose ring has stalled, and a pmxcfs that hangs (facts/corosync.md 6.5).

use pvecm_agent::ports::{Source, Unit};

use super::World;

/// The stuck daemons of one host.
#[derive(Debug, Default)]
pub struct Stall {
    /// The ring in which corosync answers no request and delivers nothing.
    pub in_ring: Option<u64>,
    /// The boot in which pmxcfs answers no request, until it is restarted.
    pub pmxcfs_in_boot: Option<u64>,
    /// The number of the agent's echoes that the ring has delivered.
    pub echoes: u64,
    /// Whether pmxcfs delays a rename onto corosync.conf, until a scripted run lets it go on.
    pub delays_rename: bool,
    /// Whether systemd delays the agent's start in the same way.
    pub delays_agent: bool,
}

impl World {
    /// Whether a source gives no answer.
    pub fn hangs(&self, at: usize, source: Source) -> bool {
        let host = &self.hosts[at];
        match source {
            Source::Corosync | Source::Ring => {
                host.daemon.as_ref().is_some_and(|daemon| host.stall.in_ring == Some(daemon.ring))
            }
            Source::Pmxcfs => host.stall.pmxcfs_in_boot == Some(host.boot),
            Source::Systemd => false,
        }
    }

    fn delivers(&self, at: usize) -> bool {
        !self.is_broken(at) && !self.hangs(at, Source::Ring)
    }

    /// Sends an echo through the ring.
    pub fn echo(&mut self, at: usize) {
        self.hosts[at].stall.echoes += u64::from(self.delivers(at));
    }

    /// Invariant: an agent kills no corosync that has quorum and delivers messages.
    pub fn watch_forced_restart(&mut self, at: usize, unit: Unit) {
        if unit != Unit::Corosync {
            self.hosts[at].stall.pmxcfs_in_boot = None;
            return self.record("stuck pmxcfs restarted", at);
        }
        if self.hosts[at].quorate() && self.delivers(at) {
            self.broken(format!("the agent on n{} kills a corosync that works", at + 1));
        }
        self.record("stalled corosync restarted", at);
    }
}
