//! Exponential backoff after failed reconciles, per object.
//!
//! kube's `error_policy` keeps no state, so the failures are counted here. The delay has full
//! jitter between 1 s and a ceiling that doubles with every failure, up to 5 minutes.

use std::collections::HashMap;
use std::hash::Hash;
use std::time::Duration;

use parking_lot::Mutex;

const FIRST: Duration = Duration::from_secs(1);
const LONGEST: Duration = Duration::from_mins(5);

/// The number of consecutive failures per object.
#[derive(Debug)]
pub struct Backoff<K>(Mutex<HashMap<K, u32>>);

impl<K> Default for Backoff<K> {
    fn default() -> Self {
        Self(Mutex::new(HashMap::new()))
    }
}

impl<K: Hash + Eq> Backoff<K> {
    /// Counts a failure. Returns the number of consecutive failures and the delay.
    pub fn failed(&self, key: K) -> (u32, Duration) {
        let mut counts = self.0.lock();
        let count = counts.entry(key).or_default();
        *count = count.saturating_add(1);
        (*count, jittered(ceiling(*count)))
    }

    /// Resets the count after a successful reconcile or a deletion.
    pub fn reset(&self, key: &K) {
        self.0.lock().remove(key);
    }
}

/// The longest wait after this many failures in a row.
fn ceiling(failures: u32) -> Duration {
    FIRST.saturating_mul(1 << failures.min(10)).min(LONGEST)
}

/// Returns a random delay between the minimum and `ceiling`.
fn jittered(ceiling: Duration) -> Duration {
    FIRST + ceiling.saturating_sub(FIRST).mul_f64(fastrand::f64())
}

/// Randomises a period over half of its length, so that objects do not all resync at once.
pub fn spread(period: Duration) -> Duration {
    period.mul_f64(0.75 + fastrand::f64() / 2.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_delay_grows_to_five_minutes_and_resets_after_a_success() {
        let backoff = Backoff::default();
        let waits: Vec<_> = (0..40).map(|_| backoff.failed("a")).collect();
        assert!(waits.iter().all(|(_, wait)| (FIRST..=LONGEST).contains(wait)));
        assert!(waits[0].1 <= Duration::from_secs(2));
        assert_eq!(ceiling(40), LONGEST);
        backoff.reset(&"a");
        assert_eq!(backoff.failed("a").0, 1);
    }
}
