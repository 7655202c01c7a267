//! Sends echo messages through the ring during a rescue. Copies the packets of a stalled ring, and
//! has it form again if that does not help. Restarts a pmxcfs that cannot write on a sound ring.

use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Weak};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use super::paths::paths;
use super::rescue::Rescue;
use super::turn::Turn;
use crate::adapters::{
    PacketCopier, RealPmxcfs, force_membership, hostname, restart_pmxcfs, send_echo, stall_reports,
};
use crate::ports::Pmxcfs as _;

const ECHO_INTERVAL: Duration = Duration::from_millis(100);
/// The ring counts as stalled when this many echoes in a row have not arrived.
const MISSED_ECHOES: u32 = 10;
/// The ring counts as sound after this many echoes without a stall. A write to /etc/pve gets the same
/// 10 s. Sixteen nodes synchronise within 9 s.
const SOUND_ECHOES: u32 = 100;

/// Watches the ring until the result is dropped, or until the rescue's timeouts have passed.
pub fn start(rescue: Rescue) -> Arc<Rescue> {
    let shared = Arc::new(rescue);
    let watch = Watch { rescue: Arc::downgrade(&shared), begun: Instant::now() };
    thread::spawn(move || watch.run());
    shared
}

/// A thread's view of a rescue, which may end at any time.
#[derive(Debug, Clone)]
struct Watch {
    rescue: Weak<Rescue>,
    begun: Instant,
}

impl Watch {
    fn current(&self) -> Option<Arc<Rescue>> {
        self.rescue.upgrade().filter(|rescue| self.begun.elapsed() < rescue.total)
    }

    fn run(&self) {
        let (mut echoes, mut copier, mut write) = (Echoes::default(), None, None);
        let mut reports = stall_reports();
        while self.current().is_some() {
            echoes.count(send_echo(echoes.is_stalled()));
            // A peer's stall counts too. If the peer misses this host's message, the echoes still
            // arrive here, and only this host can copy that message.
            let known = std::mem::replace(&mut reports, stall_reports());
            if echoes.is_stalled() || reports > known {
                // A write that waits for the ring says nothing about pmxcfs.
                write = None;
                // Without the copies, packet loss could exclude a node from the new membership.
                if !copier.get_or_insert_with(|| self.start_copying()).is_finished() {
                    self.form_again_in_turn(echoes.stalled_secs());
                }
            } else if echoes.take_sound_period() {
                write = next_write(write);
            }
            thread::sleep(echoes.interval());
        }
    }

    /// Packet loss can leave some nodes in corosync's recovery state while the token still passes.
    /// Only the next membership ends that (facts/corosync.md 6.5).
    fn form_again_in_turn(&self, stalled_secs: u64) {
        let turn = self.current().and_then(|it| Turn::of(&it.config().ok()?, &hostname()));
        if turn.is_some_and(|turn| turn.is_at(stalled_secs)) {
            let error = force_membership().err().map(|error| error.to_string());
            tracing::warn!(error, "the ring is still stalled; asked corosync to form it again");
        }
    }

    fn start_copying(&self) -> JoinHandle<()> {
        let watch = self.clone();
        thread::spawn(move || {
            if let Err(error) = watch.copy() {
                let error = format!("{error:#}");
                tracing::warn!(error, "the ring is stalled, and its packets cannot be copied");
            }
        })
    }

    fn copy(&self) -> anyhow::Result<()> {
        let Some(paths) = self.current().map(|it| paths(&it, &hostname())) else { return Ok(()) };
        let mut copier = PacketCopier::open(&paths?)?;
        tracing::info!("the ring is stalled; copying corosync's packets to the new network");
        while self.current().is_some() {
            copier.copy_next()?;
        }
        Ok(())
    }
}

/// Restarts pmxcfs if the last test write has not succeeded. Otherwise starts the next one.
fn next_write(last: Option<Receiver<()>>) -> Option<Receiver<()>> {
    if last.is_none_or(|success| success.try_recv().is_ok()) {
        return Some(start_write());
    }
    let error = restart_pmxcfs().err().map(|error| error.to_string());
    tracing::warn!(error, "restarted pve-cluster, because /etc/pve accepted no write for 10 s");
    None
}

/// Starts a test write to /etc/pve on another thread, because it may hang. The result gets a message
/// if the write succeeds, or if it cannot be expected to, as without quorum.
fn start_write() -> Receiver<()> {
    let (sender, success) = mpsc::channel();
    thread::spawn(move || {
        let pmxcfs = RealPmxcfs::new("/etc/pve", hostname());
        for _ in 0..SOUND_ECHOES / MISSED_ECHOES {
            if !pmxcfs.writable() || pmxcfs.write_through().is_ok() {
                return sender.send(());
            }
            thread::sleep(ECHO_INTERVAL * MISSED_ECHOES);
        }
        Ok(())
    });
    success
}

/// Counts echoes and not time, so that a stalled agent does not mistake itself for the ring.
#[derive(Debug, Default)]
struct Echoes {
    delivered: Option<u64>,
    /// The number that were sent since one arrived.
    missed: u32,
    /// The number that were sent since the ring was last stalled.
    since_stall: u32,
}

impl Echoes {
    fn count(&mut self, delivered: u64) {
        let is_silent = self.delivered.replace(delivered) == Some(delivered);
        self.missed = if is_silent { self.missed + 1 } else { 0 };
        self.since_stall = if self.is_stalled() { 0 } else { self.since_stall + 1 };
    }

    const fn is_stalled(&self) -> bool {
        self.missed >= MISSED_ECHOES
    }

    /// A stalled ring gets one echo per second.
    fn stalled_secs(&self) -> u64 {
        self.missed.saturating_sub(MISSED_ECHOES).into()
    }

    /// A stalled corosync reads no messages, and its socket buffers only a few hundred.
    fn interval(&self) -> Duration {
        ECHO_INTERVAL * if self.is_stalled() { MISSED_ECHOES } else { 1 }
    }

    /// Whether the ring has been sound for a whole period. If so, the next one starts.
    const fn take_sound_period(&mut self) -> bool {
        let is_sound = self.since_stall >= SOUND_ECHOES;
        if is_sound {
            self.since_stall = 0;
        }
        is_sound
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stalled_ring::rescue::tests::running_rescue;

    #[test]
    fn ten_missed_echoes_are_a_stall_and_a_hundred_without_one_are_a_sound_period() {
        let mut echoes = Echoes::default();
        let mut after = |delivered: &mut dyn Iterator<Item = u64>| {
            delivered.for_each(|count| echoes.count(count));
            (echoes.is_stalled(), echoes.take_sound_period())
        };
        assert_eq!(after(&mut (0..100).chain([99; 9])), (false, true));
        assert_eq!(after(&mut (99..100)), (true, false));
        assert_eq!(after(&mut (100..199)), (false, false));
        assert_eq!(after(&mut (199..200)), (false, true));
        assert_eq!(after(&mut (200..201)), (false, false));
    }

    #[test]
    fn the_watch_ends_with_the_rescue_or_its_timeouts() {
        let watch = |it: &Arc<Rescue>| Watch { rescue: Arc::downgrade(it), begun: Instant::now() };
        let expired = Arc::new(Rescue { total: Duration::ZERO, ..running_rescue() });
        assert!(watch(&expired).current().is_none());
        let open = Arc::new(Rescue { total: Duration::MAX, ..running_rescue() });
        let watch = watch(&open);
        assert!(watch.current().is_some());
        drop(open);
        assert!(watch.current().is_none());
    }
}
