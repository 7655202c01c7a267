//! Rates the quality (class) of a link in use, with hysteresis so that the rating does not change
//! with every packet.
//!
//! knet pings every link continuously and counts the replies. The caller passes these counters in.
//! knet pings about once a second, so loss is only proven by several minutes of samples. Its end
//! shows sooner: a fault is reported only while the last few samples still have it.

use std::collections::VecDeque;

use super::class::LinkClass;
use super::limits::Limits;
use super::loss::Loss;
use super::path::millis;

/// knet's counters for a link to one node, since corosync started.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Pings {
    /// Pings that were sent.
    pub sent: u64,
    /// Replies that were received.
    pub answered: u64,
    /// The moving average of the round trips, in microseconds.
    pub average_us: u32,
    /// The number of samples in the average, up to `knet_ping_precision`.
    pub samples: u32,
}

/// The number of samples from which loss is judged: five minutes at one sample in ten seconds.
const HISTORY: usize = 30;
/// The number of samples that show the present state.
const RECENT: usize = 4;
/// The number of samples in a row that make a link slow. A slow network delays the replies of every
/// sample, while a host that is busy with a boot or a backup delays those of some.
const SLOW_SAMPLES: usize = 6;
/// The number of samples that must have lost pings. A restart or a short freeze of either host
/// affects at most two, and says nothing about the network.
const SAMPLES_WITH_LOSS: usize = 3;
/// Heavy loss takes a link down so often that no sample is complete (corosync.md 6.5). The link is
/// lossy if this many of the polls in [`FLAPPING_POLLS`] followed an outage.
const OUTAGES: u32 = 4;
/// The last nine polls, as bits of [`LinkWatch::outages`].
const FLAPPING_POLLS: u16 = 0x1ff;
/// The last six polls. A lossy link does not recover while one of them followed an outage.
const QUIET_POLLS: u16 = 0x3f;

/// Tracks the reported quality class of a link and its last samples.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LinkWatch {
    reported: Judged,
    /// The counters at the last poll, unless the link has been down since.
    counters: Option<Pings>,
    /// The newest sample is first.
    samples: VecDeque<Sample>,
    /// One bit for each poll, set if the link had been down since the poll before. The lowest bit
    /// is for the next poll.
    outages: u16,
}

/// The pings between two polls.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Sample {
    loss: Loss,
    /// The mean round-trip time, if any ping got a reply.
    round_trip_us: Option<u64>,
}

/// A link's quality class, and a message with the measurements behind it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Judged {
    class: LinkClass,
    because: Option<String>,
    /// The class is due to outages, and not to lost pings.
    flaps: bool,
}

impl LinkWatch {
    /// Resumes from a previously reported quality class.
    pub fn of(class: LinkClass, because: Option<String>, flaps: bool) -> Self {
        Self { reported: Judged { class, because, flaps }, ..Self::default() }
    }

    /// The reported class.
    pub const fn told(&self) -> LinkClass {
        self.reported.class
    }

    /// The measurements that led to the class. The message only changes when the class does.
    pub fn because(&self) -> Option<&str> {
        self.reported.because.as_deref()
    }

    /// Whether the link counts as lossy because it keeps going down.
    pub const fn flaps(&self) -> bool {
        self.reported.flaps
    }

    /// Notes that the link is down. The pings that are lost meanwhile do not count, and neither
    /// does the last sample, in which the outage may have begun. The earlier samples stay, because
    /// heavy loss takes a link down now and then.
    pub fn interrupted(&mut self) {
        if self.counters.take().is_some() {
            self.samples.pop_front();
            self.outages |= 1;
        }
    }

    /// Processes the current counters.
    pub fn look(&mut self, now: Pings, limits: Limits) {
        let is_flapping = self.count_outages();
        let Some(before) = self.counters.replace(now) else { return };
        // The counters are reset when corosync restarts or the link is recreated.
        let Some((sent, answered)) =
            now.sent.checked_sub(before.sent).zip(now.answered.checked_sub(before.answered))
        else {
            self.samples.clear();
            return;
        };
        let [sent, answered] = [sent, answered].map(|n| u32::try_from(n).unwrap_or(u32::MAX));
        // A reply that was still on its way at the last poll was counted as lost.
        if let Some(last) = self.samples.front_mut() {
            last.loss.lost = last.loss.lost.saturating_sub(answered.saturating_sub(sent));
        }
        self.samples.push_front(Sample {
            loss: Loss { lost: sent.saturating_sub(answered), sent },
            round_trip_us: (answered > 0).then(|| before.recent(now)),
        });
        self.samples.truncate(HISTORY);
        if self.samples.len() >= RECENT && !is_flapping {
            let judged = self.lossy(limits).or_else(|| self.slow(limits)).unwrap_or_default();
            if judged.class != self.reported.class {
                self.reported = judged;
            }
        }
    }

    /// Reports a link that keeps going down as lossy, and returns whether it has to stay so.
    fn count_outages(&mut self) -> bool {
        let outages = self.outages;
        self.outages <<= 1;
        let count = (outages & FLAPPING_POLLS).count_ones();
        if count >= OUTAGES && self.reported.class != LinkClass::Lossy {
            let because = Some(format!("the link keeps going down, {count} times so far"));
            self.reported = Judged { class: LinkClass::Lossy, because, flaps: true };
        }
        self.reported.class == LinkClass::Lossy && outages & QUIET_POLLS != 0
    }

    fn lossy(&self, limits: Limits) -> Option<Judged> {
        let totals = self.samples.iter().scan(Loss::default(), |total, sample| {
            total.lost = total.lost.saturating_add(sample.loss.lost);
            total.sent = total.sent.saturating_add(sample.loss.sent);
            Some(*total)
        });
        let totals: Vec<Loss> = totals.collect();
        let recent = *totals.get(RECENT - 1)?;
        let allowed = u64::from(recent.sent) * u64::from(limits.loss_percent);
        // To recover, the loss must fall clearly below the limit.
        if u64::from(recent.lost) * 100 <= allowed * 3 / 4 {
            return None;
        }
        if self.reported.class == LinkClass::Lossy {
            return Some(self.reported.clone());
        }
        // A sample counts only with a share above the limit, so that stray losses within the limit
        // do not confirm a burst.
        let exceeds = |Loss { lost, sent }: Loss| {
            u64::from(lost) * 100 > u64::from(sent) * u64::from(limits.loss_percent)
        };
        let bad = self.samples.iter().enumerate().filter(|(_, sample)| exceeds(sample.loss));
        let enough = bad.map(|(at, _)| at).nth(SAMPLES_WITH_LOSS - 1)?;
        let total = totals[enough..].iter().find(|total| total.is_surely_above(limits))?;
        let because = limits.lost(total.lost.into(), total.sent.into());
        Some(Judged { class: LinkClass::Lossy, because: Some(because), flaps: false })
    }

    /// Uses the lower median of the recent samples. A host that freezes for half a second sends one
    /// late reply, which raises a mean as much as a slow network does.
    fn slow(&self, limits: Limits) -> Option<Judged> {
        let recent = self.samples.iter().take(RECENT);
        let mut sorted: Vec<u64> = recent.filter_map(|sample| sample.round_trip_us).collect();
        sorted.sort_unstable();
        let median = *sorted.get(sorted.len().checked_sub(1)? / 2)?;
        let is_slow = self.reported.class == LinkClass::Slow;
        let threshold = if is_slow { limits.slow_us() * 3 / 4 } else { limits.slow_us() };
        let is_late = |sample: &&Sample| sample.round_trip_us.is_some_and(|us| us > threshold);
        let has_lasted = is_slow || self.samples.iter().take_while(is_late).count() >= SLOW_SAMPLES;
        (has_lasted && median > threshold).then(|| {
            let latency = millis(median);
            let limit = millis(limits.slow_us());
            let because = format!("latency is {latency}, above the warning threshold of {limit}");
            Judged { class: LinkClass::Slow, because: Some(because), flaps: false }
        })
    }
}

impl Pings {
    /// The mean round-trip time between two readings. knet's moving average hides recent values
    /// among thousands of older ones. It adds each sample's difference from the average, divided by
    /// the number of samples, so this can be reversed.
    fn recent(self, now: Self) -> u64 {
        let answered = i64::try_from(now.answered - self.answered).unwrap_or(i64::MAX).max(1);
        let moved = i64::from(now.average_us) - i64::from(self.average_us);
        let mean = i64::from(self.average_us) + moved * i64::from(now.samples) / answered;
        u64::try_from(mean).unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use LinkClass::{Good, Lossy, Slow};

    use super::*;

    /// Simulates knet's counters for one link.
    struct Knet {
        watch: LinkWatch,
        now: Pings,
    }

    impl Knet {
        fn new() -> Self {
            let now = Pings { sent: 7, answered: 7, average_us: 100, samples: 7 };
            let mut watch = LinkWatch::default();
            watch.look(now, Limits::default());
            Self { watch, now }
        }

        /// Counts a reply as knet does, truncating the average to whole microseconds.
        fn answers(&mut self, round_trip_us: u32) {
            self.now.answered += 1;
            self.now.samples = (self.now.samples + 1).min(2048);
            let Pings { samples, average_us, .. } = self.now;
            let sum = u64::from(average_us) * u64::from(samples - 1) + u64::from(round_trip_us);
            self.now.average_us = u32::try_from(sum / u64::from(samples)).unwrap();
        }

        /// Adds ten seconds of pings at about the default rate.
        fn sample(&mut self, lost: u64, round_trip_us: u32) -> LinkClass {
            self.now.sent += 12;
            (lost..12).for_each(|_| self.answers(round_trip_us));
            self.watch.look(self.now, Limits::default());
            self.watch.told()
        }

        /// Adds samples with these numbers of lost pings, and returns the class after each.
        fn losing<const N: usize>(&mut self, lost: [u64; N]) -> [LinkClass; N] {
            lost.map(|lost| self.sample(lost, 100))
        }
    }

    #[test]
    fn steady_loss_is_reported_and_cleared_after_four_clean_samples() {
        let mut knet = Knet::new();
        knet.losing([0; HISTORY]);
        assert_eq!(knet.losing([1; 4]), [Good, Good, Good, Good]);
        assert_eq!(knet.losing([1, 2, 0, 1]), [Lossy; 4]);
        let because = "packet loss is 8.4% (5 of 60), above the limit of 1%";
        assert_eq!(knet.watch.because(), Some(because), "it changes only with the class");
        assert_eq!(knet.losing([0; 4]), [Lossy, Lossy, Lossy, Good]);
        assert_eq!(knet.watch.because(), None);
    }

    #[test]
    fn a_restart_or_a_freeze_of_a_host_is_no_loss() {
        assert_eq!(Knet::new().losing([0, 0, 0, 0, 3, 4, 0, 0, 0]), [Good; 9]);
        assert_eq!(Knet::new().losing([1, 0, 0, 1, 0, 0, 0, 0, 1]), [Good; 9]);
        let mut knet = Knet::new();
        for _ in 0..5 {
            assert_eq!(knet.losing([0, 0, 3]), [Good; 3]);
            knet.watch.interrupted();
            knet.now.sent += 50;
        }
        knet.now = Pings { sent: 90, answered: 2, average_us: 100, samples: 2 };
        assert_eq!(knet.losing([0; 6]), [Good; 6]);
    }

    #[test]
    fn loss_is_reported_although_the_link_goes_down_now_and_then() {
        let mut knet = Knet::new();
        for _ in 0..3 {
            knet.losing([1; 4]);
            knet.watch.interrupted();
        }
        assert_eq!(knet.watch.told(), Lossy);
    }

    #[test]
    fn a_link_that_goes_down_before_any_sample_is_complete_is_lossy() {
        let mut knet = Knet::new();
        let flaps = [(); 4].map(|()| {
            knet.watch.interrupted();
            knet.sample(3, 100)
        });
        assert_eq!(flaps, [Good, Good, Good, Lossy]);
        assert_eq!(knet.losing([0; 6]), [Lossy, Lossy, Lossy, Lossy, Lossy, Good]);
    }

    #[test]
    fn a_reply_that_crosses_a_poll_is_not_lost() {
        let mut knet = Knet::new();
        for _ in 0..HISTORY {
            assert_eq!(knet.sample(1, 100), Good);
            knet.answers(100);
            assert_eq!(knet.sample(0, 100), Good);
        }
    }

    #[test]
    fn detects_high_latency_behind_an_old_average() {
        let mut knet = Knet::new();
        (0..400).for_each(|_| assert_eq!(knet.sample(0, 200), Good));
        assert_eq!([9_000; 5].map(|us| knet.sample(0, us)), [Good; 5]);
        assert_eq!(knet.sample(0, 9_000), Slow);
        assert!(knet.now.average_us < 1_000, "{:?}", knet.now);
        let slow = knet.watch.because().unwrap();
        assert!(slow.starts_with("latency is ") && slow.ends_with("threshold of 5.0 ms"), "{slow}");
        assert_eq!([200; 2].map(|us| knet.sample(0, us)), [Slow, Good]);
    }

    #[test]
    fn late_replies_in_single_samples_are_not_latency() {
        let mut knet = Knet::new();
        knet.losing([0; 400]);
        assert_eq!([80_000, 200, 80_000, 200].map(|us| knet.sample(0, us)), [Good; 4]);
        let busy = [30_000, 9_000, 20_000, 7_000, 9_000, 200, 9_000, 9_000];
        assert_eq!(busy.map(|us| knet.sample(0, us)), [Good; 8]);
    }

    #[test]
    fn a_resumed_class_stays_until_there_are_enough_samples() {
        let watch = LinkWatch::of(Lossy, Some("5 of 100 are lost".to_owned()), false);
        let mut knet = Knet { watch, ..Knet::new() };
        assert_eq!(knet.losing([0; 4]), [Lossy; 4]);
        assert_eq!(knet.watch.because(), Some("5 of 100 are lost"));
        assert_eq!(knet.sample(0, 100), Good);
    }
}
