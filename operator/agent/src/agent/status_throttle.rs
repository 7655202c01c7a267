//! How often the status is written while a stage of the group runs.
//!
//! A stage passes through half a dozen states within a second or two, on every host at once: /etc/pve, the disk, the daemon,
//! link after link. The hosts judge these among themselves, and the operator acts on none of them. Writing each would keep the
//! API server busy just when the next stage waits for it.

use std::time::Duration;

use pvecm_core::protocol::Attempt;
use tokio::time::Instant;

/// So long the status lags at most. Most stages are over sooner.
const LAG: Duration = Duration::from_secs(3);

/// What does not wait.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Urgent {
    /// The stage in which this host acts: from then on the operator ends no change without its word.
    pub acts_in: Option<Attempt>,
    /// Whether this host has quorum.
    pub quorate: bool,
    /// Its membership.
    pub ring: Option<String>,
}

/// What was told last, and since when the rest waits.
#[derive(Debug, Default)]
pub(super) struct StatusThrottle {
    told: Option<Urgent>,
    waits_since: Option<Instant>,
}

impl StatusThrottle {
    /// Whether the status is to be told now; it counts as told then.
    pub fn is_due(&mut self, in_stage: bool, now: Urgent) -> bool {
        let may_wait = in_stage && self.told.as_ref() == Some(&now);
        if may_wait && self.waits_since.get_or_insert_with(Instant::now).elapsed() < LAG {
            return false;
        }
        *self = Self { told: Some(now), waits_since: None };
        true
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::ids::ChangeNumber;

    use super::*;

    fn member() -> Urgent {
        Urgent { acts_in: None, quorate: true, ring: Some("1.8".to_owned()) }
    }

    #[tokio::test(start_paused = true)]
    async fn a_stage_that_takes_long_is_told_now_and_then_and_its_end_at_once() {
        let mut pace = StatusThrottle::default();
        assert!(pace.is_due(true, member()), "an agent that has told nothing sends no heartbeat");
        assert!(!pace.is_due(true, member()));
        tokio::time::advance(LAG).await;
        assert!(pace.is_due(true, member()));
        assert!(!pace.is_due(true, member()));
        assert!(pace.is_due(false, member()));
    }

    #[test]
    fn acting_and_what_is_lost_do_not_wait() {
        let acts_in = Some(Attempt { change: ChangeNumber(1), stage: 1, attempt: 1 });
        for news in [
            Urgent { acts_in, ..member() },
            Urgent { quorate: false, ..member() },
            Urgent { ring: None, ..member() },
        ] {
            let mut pace = StatusThrottle::default();
            assert!(pace.is_due(false, member()));
            assert!(pace.is_due(true, news));
        }
    }
}
