//! Sends echo messages through the ring during a rescue. Copies the packets of a stalled ring, and
//! restarts a pmxcfs that cannot write on a sound one.

use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Once, Weak};
use std::thread;
use std::time::{Duration, Instant};

use super::Rescue;
use super::paths::paths;
use crate::adapters::{PacketCopier, RealPmxcfs, hostname, restart_pmxcfs, send_echo};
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
        let (mut echoes, copying) = (Echoes::default(), Once::new());
        let mut write = None;
        while self.current().is_some() {
            echoes.count(send_echo());
            if echoes.is_stalled() {
                // A write that waits for the ring says nothing about pmxcfs.
                write = None;
                copying.call_once(|| self.start_copying());
            } else if echoes.take_sound_period() {
                write = next_write(write);
            }
            thread::sleep(echoes.interval());
        }
    }

    fn start_copying(&self) {
        let watch = self.clone();
        thread::spawn(move || {
            if let Err(error) = watch.copy() {
                let error = format!("{error:#}");
                tracing::warn!(error, "the ring is stalled, and its packets cannot be copied");
            }
        });
    }

    fn copy(&self) -> anyhow::Result<()> {
        let Some(stage) = self.current().map(|it| it.stage.clone()) else { return Ok(()) };
        let mut copier = PacketCopier::open(&paths(&stage, &hostname())?)?;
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
    use serde_json::json;

    use super::*;
    use crate::stalled_ring::tests::rescue;

    fn running() -> Rescue {
        rescue("n1", "addRescueLink", &json!({"releasedStage": 1})).unwrap()
    }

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
        let expired = Arc::new(Rescue { total: Duration::ZERO, ..running() });
        assert!(watch(&expired).current().is_none());
        let open = Arc::new(Rescue { total: Duration::MAX, ..running() });
        let watch = watch(&open);
        assert!(watch.current().is_some());
        drop(open);
        assert!(watch.current().is_none());
    }
}
