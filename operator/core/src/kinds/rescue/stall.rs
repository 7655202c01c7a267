//! Decides when a rescue restarts a daemon that is stuck (ADR 0023).
//!
//! A lossy ring can stall for minutes, and then loads no file. pmxcfs can stay stuck after the ring
//! has recovered (facts/corosync.md 6.5).

use crate::conf::Config;
use crate::situation::watchdog::stall_millis;

/// A host whose ring has delivered nothing for this long has no quorum to lose.
const STALLED_MS: u64 = 10_000;
/// A ring counts as working while its last delivery is more recent than this.
const WORKING_MS: u64 = 2_000;
/// How long pmxcfs may not answer on a working ring. Sixteen nodes synchronise within 9 s.
const UNANSWERED_MS: u64 = 10_000;
/// How long a write may take. It also waits for a stuck pmxcfs on another node, which is restarted
/// first.
const UNWRITTEN_MS: u64 = 15_000;
/// The most that one interval between two samples counts. An agent that was frozen has sent no
/// echo, so that time says nothing about the ring.
const LONGEST_INTERVAL_MS: u64 = 4_000;

/// What a rescue has found out about pmxcfs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PmxcfsProgress {
    /// Nothing waits for it.
    Works,
    /// A read gets no answer.
    Unanswered,
    /// A write hangs or fails.
    Unwritten,
}

/// The daemons at one moment. The caller sends an echo through the ring with each sample.
#[derive(Debug, Clone, Copy)]
pub struct Sample {
    /// The time of a monotonic clock.
    pub now_ms: u64,
    /// The number of messages that the ring has delivered. `None` while corosync does not run.
    pub delivered: Option<u64>,
    /// corosync reports quorum.
    pub quorate: bool,
    /// The state of pmxcfs.
    pub pmxcfs: PmxcfsProgress,
}

/// A daemon that has to be restarted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stuck {
    /// Its ring delivers nothing.
    Corosync,
    /// It does not work although the ring does.
    Pmxcfs,
}

/// Measures for how long the daemons have made no progress.
#[derive(Debug, Clone)]
pub struct StallWatch {
    stalled_after_ms: u64,
    last: Option<Sample>,
    ring_silent_ms: u64,
    pmxcfs_stuck_ms: u64,
    has_restarted_pmxcfs: bool,
}

impl StallWatch {
    /// corosync gets at least the time in which it would exclude a failed node by itself.
    pub fn new(config: &Config) -> Self {
        Self {
            stalled_after_ms: stall_millis(config).max(STALLED_MS),
            last: None,
            ring_silent_ms: 0,
            pmxcfs_stuck_ms: 0,
            has_restarted_pmxcfs: false,
        }
    }

    /// Records a sample, and returns the daemon to restart now. pmxcfs is restarted only once.
    pub fn record(&mut self, sample: Sample) -> Option<Stuck> {
        let last = self.last.replace(sample)?;
        let interval = sample.now_ms.saturating_sub(last.now_ms).min(LONGEST_INTERVAL_MS);
        let is_silent = sample.delivered.is_some() && sample.delivered == last.delivered;
        self.ring_silent_ms = if is_silent { self.ring_silent_ms + interval } else { 0 };
        if self.ring_silent_ms >= self.stalled_after_ms {
            (self.last, self.ring_silent_ms, self.pmxcfs_stuck_ms) = (None, 0, 0);
            return Some(Stuck::Corosync);
        }
        let limit_ms = match sample.pmxcfs {
            PmxcfsProgress::Works => None,
            PmxcfsProgress::Unanswered => Some(UNANSWERED_MS),
            PmxcfsProgress::Unwritten => Some(UNWRITTEN_MS),
        };
        // A pmxcfs that waits for the ring or for quorum is not stuck.
        let Some(limit_ms) =
            limit_ms.filter(|_| sample.quorate && self.ring_silent_ms < WORKING_MS)
        else {
            self.pmxcfs_stuck_ms = 0;
            return None;
        };
        self.pmxcfs_stuck_ms += interval;
        if self.has_restarted_pmxcfs || self.pmxcfs_stuck_ms < limit_ms {
            return None;
        }
        (self.last, self.has_restarted_pmxcfs) = (None, true);
        Some(Stuck::Pmxcfs)
    }
}

#[cfg(test)]
mod tests {
    use super::PmxcfsProgress::{Unanswered, Unwritten, Works};
    use super::*;

    fn watch(token_ms: u32) -> StallWatch {
        let text = format!(
            "totem {{\n version: 2\n cluster_name: a\n config_version: 1\n token: {token_ms}\n}}\n\
             nodelist {{\n node {{\n name: n1\n nodeid: 1\n ring0_addr: 10.0.0.1\n }}\n}}\n\
             quorum {{\n provider: corosync_votequorum\n}}\n"
        );
        StallWatch::new(&Config::parse(&text).unwrap())
    }

    /// The restarts within 30 s of one sample per second.
    fn restarts(
        mut watch: StallWatch,
        delivered: fn(u64) -> Option<u64>,
        quorate: bool,
        pmxcfs: PmxcfsProgress,
    ) -> Vec<(u64, Stuck)> {
        let sample = |at| Sample { now_ms: at * 1000, delivered: delivered(at), quorate, pmxcfs };
        (0..30).filter_map(|at| Some((at, watch.record(sample(at))?))).collect()
    }

    #[test]
    fn corosync_is_restarted_after_ten_seconds_or_its_own_timeouts() {
        let stalled = |token_ms| restarts(watch(token_ms), |_| Some(7), true, Unanswered);
        assert_eq!(stalled(3_000), [(10, Stuck::Corosync), (21, Stuck::Corosync)]);
        assert_eq!(stalled(10_000), [(22, Stuck::Corosync)]);
    }

    #[test]
    fn a_slow_ring_a_stopped_corosync_and_a_frozen_agent_are_no_stall() {
        assert_eq!(restarts(watch(3_000), |at| Some(at / 9), true, Works), []);
        assert_eq!(restarts(watch(3_000), |_| None, false, Works), []);
        let mut watch = watch(3_000);
        let sample = |now_ms| Sample { now_ms, delivered: Some(7), quorate: true, pmxcfs: Works };
        assert_eq!([0, 60_000].map(|now_ms| watch.record(sample(now_ms))), [None, None]);
    }

    #[test]
    fn pmxcfs_is_restarted_once_and_only_on_a_working_ring_with_quorum() {
        assert_eq!(restarts(watch(3_000), Some, true, Unanswered), [(10, Stuck::Pmxcfs)]);
        assert_eq!(restarts(watch(3_000), Some, true, Unwritten), [(15, Stuck::Pmxcfs)]);
        assert_eq!(restarts(watch(3_000), Some, false, Unanswered), []);
        assert_eq!(restarts(watch(3_000), |at| Some(at / 5), true, Unwritten), []);
    }
}
