//! Rate-limits status writes during a stage that the members run together.
//!
//! A stage passes through half a dozen states within a second or two on every host: /etc/pve, the
//! disk, corosync, each link. The operator acts on none of them, and writing them all would load
//! the API server just when the next stage waits for it.

use std::time::Duration;

use pvecm_core::protocol::Attempt;
use tokio::time::Instant;

/// The longest delay of a status. Most stages finish sooner.
const LAG: Duration = Duration::from_secs(3);

/// The parts of the status whose changes are published immediately.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Urgent {
    /// The stage for which this host has begun to make changes. From then on the operator needs
    /// this host's result to end the change.
    pub acts_in: Option<Attempt>,
    /// Whether this host has quorum.
    pub quorate: bool,
    /// Its membership.
    pub ring: Option<String>,
}

/// The [`Urgent`] values that were last published, and since when other updates have been delayed.
#[derive(Debug, Default)]
pub(super) struct StatusThrottle {
    published: Option<Urgent>,
    waits_since: Option<Instant>,
}

impl StatusThrottle {
    /// Whether to publish the status now. If so, records it as published.
    pub fn is_due(&mut self, in_stage: bool, now: Urgent) -> bool {
        let may_wait = in_stage && self.published.as_ref() == Some(&now);
        if may_wait && self.waits_since.get_or_insert_with(Instant::now).elapsed() < LAG {
            return false;
        }
        *self = Self { published: Some(now), waits_since: None };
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
    async fn publishes_a_long_stage_periodically_and_its_end_immediately() {
        let mut pace = StatusThrottle::default();
        assert!(pace.is_due(true, member()), "no heartbeat is sent before the first status");
        assert!(!pace.is_due(true, member()));
        tokio::time::advance(LAG).await;
        assert!(pace.is_due(true, member()));
        assert!(!pace.is_due(true, member()));
        assert!(pace.is_due(false, member()));
    }

    #[test]
    fn publishes_urgent_changes_immediately() {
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
