//! Judges packet loss with confidence bounds, so that a few unlucky packets do not refuse a link.
//!
//! A measurement sends packets in rounds until the result is clear. Losses are assumed to be
//! independent, which makes their number binomial.

use super::limits::Limits;

/// Packets per round: enough to accept a path without loss after one round at the default limit.
const ROUND: u32 = 140;
/// After this many packets, an unclear result is decided by the observed share.
const MOST: u32 = 7 * ROUND;
/// The probability of a wrong verdict that is accepted at each evaluation.
const RISK: f64 = 0.001;
/// A path is accepted once its loss is less than this many percentage points above the limit.
/// Proving the limit itself would take thousands of packets.
const MARGIN_PERCENT: u32 = 4;

/// A count of lost packets.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Loss {
    /// Packets without a reply.
    pub lost: u32,
    /// Packets that were sent.
    pub sent: u32,
}

impl Loss {
    /// The number of further packets that a verdict needs. It is 0 once the result is clear.
    pub fn packets_needed(self, limits: Limits) -> u32 {
        let is_clear = self.is_surely_above(limits) || self.is_surely_tolerable(limits);
        if self.sent == 0 || (!is_clear && self.sent < MOST) { ROUND } else { 0 }
    }

    /// Whether the loss counts as above the limit, if no more packets are sent.
    pub fn exceeds(self, limits: Limits) -> bool {
        let allowed = u64::from(self.sent) * u64::from(limits.loss_percent);
        u64::from(self.lost) * 100 > allowed
            && (self.is_surely_above(limits) || !self.is_surely_tolerable(limits))
    }

    /// Whether the loss is so far above the limit that the next measurement will exceed it too.
    pub(super) fn is_heavy(self, limits: Limits) -> bool {
        let percent = limits.loss_percent.saturating_add(MARGIN_PERCENT);
        u64::from(self.lost) * 100 >= u64::from(self.sent) * u64::from(percent)
    }

    /// Whether the lower confidence bound is above the limit.
    pub(super) fn is_surely_above(self, limits: Limits) -> bool {
        let fewer = self.lost.checked_sub(1);
        fewer.is_some_and(|fewer| 1.0 - at_most(fewer, self.sent, limits.loss_percent) < RISK)
    }

    /// Whether the upper confidence bound is below the limit plus the margin.
    fn is_surely_tolerable(self, limits: Limits) -> bool {
        at_most(self.lost, self.sent, limits.loss_percent.saturating_add(MARGIN_PERCENT)) < RISK
    }
}

/// The probability that a path with this loss loses at most `lost` of `sent` packets.
fn at_most(lost: u32, sent: u32, percent: u32) -> f64 {
    if lost >= sent || percent == 0 {
        return 1.0;
    }
    if percent >= 100 {
        return 0.0;
    }
    let p = f64::from(percent) / 100.0;
    // Work with logarithms, because the first terms underflow at a high loss.
    let mut term = f64::from(sent) * (1.0 - p).ln();
    let mut sum = term.exp();
    for count in 1..=lost {
        term += (f64::from(sent - count + 1) / f64::from(count) * p / (1.0 - p)).ln();
        sum += term.exp();
    }
    sum
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The exact probability that a measurement refuses a path which loses each packet with the
    /// probability `p`.
    fn refusal_rate(p: f64, loss_percent: u32) -> f64 {
        let limits = Limits { loss_percent, ..Limits::default() };
        // The probability that the measurement still runs, by the number of lost packets.
        let mut running = vec![1.0];
        let mut refused = 0.0;
        for sent in 1..=MOST {
            running.push(0.0);
            for lost in (0..running.len()).rev() {
                let one_more = lost.checked_sub(1).map_or(0.0, |before| running[before] * p);
                running[lost] = running[lost] * (1.0 - p) + one_more;
            }
            for (lost, chance) in (0..).zip(&mut running).filter(|_| sent % ROUND == 0) {
                let loss = Loss { lost, sent };
                if *chance > 0.0 && loss.packets_needed(limits) == 0 {
                    refused += if loss.exceeds(limits) { *chance } else { 0.0 };
                    *chance = 0.0;
                }
            }
        }
        assert!(running.iter().sum::<f64>() < 1e-12, "every measurement ends");
        refused
    }

    #[test]
    fn error_rates_at_the_default_limit() {
        let rates = [0.001, 0.005, 0.01, 0.03, 0.05].map(|p| refusal_rate(p, 1));
        assert!(rates[0] < 1e-8 && rates[1] < 1e-4 && rates[2] < 0.003, "{rates:?}");
        assert!(rates[3] > 0.7 && rates[4] > 0.997, "{rates:?}");
    }

    #[test]
    fn error_rates_at_other_limits() {
        for limit in [0, 5, 20, 60] {
            let share = f64::from(limit) / 100.0;
            assert!(refusal_rate(share / 2.0, limit) < 0.001, "{limit}");
            assert!(refusal_rate(share + 0.05, limit) > 0.99, "{limit}");
        }
        assert!(
            !Loss { lost: 139, sent: 140 }
                .exceeds(Limits { loss_percent: 100, ..Limits::default() })
        );
    }

    #[test]
    fn only_an_unclear_result_needs_more_packets() {
        let needed = |lost, sent| Loss { lost, sent }.packets_needed(Limits::default());
        assert_eq!([needed(0, 0), needed(0, 140), needed(14, 140)], [ROUND, 0, 0]);
        assert_eq!([needed(3, 200), needed(3, 280)], [ROUND, 0]);
        assert!(!Loss { lost: 3, sent: 280 }.exceeds(Limits::default()));
    }
}
