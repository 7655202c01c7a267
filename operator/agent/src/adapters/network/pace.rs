//! Limits a packet rate.

use std::time::{Duration, Instant};

/// A sender that woke up late may catch up by this much. More would cause bursts, and so loss.
const CATCH_UP: Duration = Duration::from_millis(8);

/// Spaces packets by an interval.
#[derive(Debug)]
pub(super) struct Pace {
    interval: Duration,
    next: Instant,
}

impl Pace {
    pub const fn new(interval: Duration, now: Instant) -> Self {
        Self { interval, next: now }
    }

    /// Whether a packet may be sent.
    pub fn is_due(&self, now: Instant) -> bool {
        now >= self.next
    }

    /// Records a packet.
    pub fn count(&mut self, now: Instant) {
        self.next = self.next.max(now.checked_sub(CATCH_UP).unwrap_or(now)) + self.interval;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_allows_only_a_short_burst() {
        let start = Instant::now();
        let mut pace = Pace::new(Duration::from_millis(1), start);
        let mut burst = |millis| {
            let now = start + Duration::from_millis(millis);
            std::iter::from_fn(|| pace.is_due(now).then(|| pace.count(now))).count()
        };
        assert_eq!([burst(0), burst(3), burst(1000), burst(1001)], [1, 3, 9, 1]);
    }
}
