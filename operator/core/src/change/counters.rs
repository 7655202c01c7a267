//! Limits the change number and the `config_version` that one host may report.
//!
//! Both counters only grow, and the next change uses a value above the highest one reported. One
//! host with a huge value would use up the counter for the whole cluster.

/// How far one host's counter may be ahead of the others. No real host is this many changes ahead.
const MAX_JUMP: u64 = 1_000_000;
/// The cap on the value that a majority of hosts can establish. It leaves half of the counter's
/// range unused, and is above a timestamp in microseconds, which some scripts use as
/// `config_version`.
const MAX_AGREED: u64 = 1 << 52;

/// The highest value of a counter that a host may report. `recorded` is the highest value in the
/// cluster's `PveChange` objects, and `reported` has one value for each host that is not declared
/// powered off.
pub fn highest_plausible(recorded: u64, mut reported: Vec<u64>) -> u64 {
    reported.sort_unstable();
    // More than half of the hosts have reached this value.
    let agreed = reported.get(reported.len().saturating_sub(1) / 2).copied().unwrap_or(MAX_AGREED);
    recorded.max(agreed.min(MAX_AGREED)).saturating_add(MAX_JUMP)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_majority_or_a_recorded_change_raises_the_limit() {
        let timestamp = 20_260_101_120_000;
        assert_eq!(highest_plausible(0, vec![41, timestamp, 41]), 41 + MAX_JUMP);
        assert_eq!(highest_plausible(0, vec![timestamp, 41]), 41 + MAX_JUMP);
        assert!(highest_plausible(0, vec![timestamp, 41, timestamp]) > timestamp);
        assert!(highest_plausible(timestamp, vec![0, 0, timestamp]) > timestamp);
        assert_eq!(highest_plausible(0, vec![u64::MAX]), MAX_AGREED + MAX_JUMP);
    }
}
