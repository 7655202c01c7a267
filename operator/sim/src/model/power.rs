//! Power failures, deliberate shutdowns and boots.

use super::{HaDaemons, World};
use crate::invariants::causes::Cause;

impl World {
    /// Cuts a host's power. It boots again some seconds later.
    pub fn power_cut(&mut self, at: usize) {
        if self.goes_off("power cut", at) {
            let wait = self.rng.between(5_000, 40_000);
            self.later(wait, move |world| {
                if !world.hosts[at].off {
                    world.boot(at);
                }
            });
        }
    }

    /// Powers a host off until [`Self::power_on`] is called.
    pub fn power_off(&mut self, at: usize) {
        self.hosts[at].off = true;
        self.goes_off("powered off", at);
    }

    /// Powers a host on.
    pub fn power_on(&mut self, at: usize) {
        self.hosts[at].off = false;
        self.boot(at);
    }

    fn goes_off(&mut self, what: &'static str, at: usize) -> bool {
        if !self.hosts[at].up {
            return false;
        }
        self.disturb(what, at);
        self.record_cause(Cause::Daemon(at));
        self.kill_agent(at);
        self.hosts[at].up = false;
        self.hosts[at].boot_check = None;
        self.hosts[at].renames = false;
        self.hosts[at].notes.clear();
        self.hosts[at].orders.clear();
        self.hosts[at].running_guests.clear();
        self.hosts[at].ha = HaDaemons::default();
        self.set_qnetd(at, false);
        self.end_corosync(at);
        self.end_pmxcfs(at);
        true
    }

    /// Starts pmxcfs and the boot check. corosync and the agent start after the check.
    fn boot(&mut self, at: usize) {
        if self.hosts[at].up {
            return;
        }
        let pid = self.next_number();
        let host = &mut self.hosts[at];
        host.up = true;
        host.is_down_by_order = false;
        host.boot += 1;
        host.read_only = false;
        host.slow = false;
        host.lags = false;
        // The downtime does not count as time spent in a stage.
        host.works = None;
        host.boot_check = Some(pid);
        if !host.is_blocked() {
            host.boot_answers.clear();
        }
        self.disturb("boots", at);
        self.record_cause(Cause::Daemon(at));
        self.start_pmxcfs(at);
        self.pending_boot_checks.0.push((at, pid));
        self.pending_boot_checks.1.notify_one();
    }
}
