//! Rates the quality (class) of a link in use, with hysteresis so that the rating does not change
//! with every packet.
//!
//! knet pings every link continuously and counts the replies. The caller passes these counters in.
//! They are evaluated in windows, and the reported class changes only after several consecutive
//! windows agree.

use super::class::LinkClass;
use super::path::{Limits, millis};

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

/// Pings per window. This is enough to detect a loss of 5%.
const WINDOW: u64 = 100;
/// Consecutive windows that must be worse, or better, before the reported class changes.
const WORSE_AFTER: u32 = 2;
const BETTER_AFTER: u32 = 5;

/// Tracks the reported quality class of a link and the current window of pings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LinkWatch {
    reported: Judged,
    window: Option<Window>,
    /// The pending new class, and the number of consecutive ping windows that differed from the
    /// reported one.
    differs: Option<(Judged, u32)>,
}

/// A link's quality class, and a message with the measurements behind it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Judged {
    class: LinkClass,
    because: Option<String>,
}

impl LinkWatch {
    /// Resumes from a previously reported quality class.
    #[must_use]
    pub fn of(class: LinkClass, because: Option<String>) -> Self {
        Self { reported: Judged { class, because }, ..Self::default() }
    }

    /// The reported class.
    #[must_use]
    pub const fn told(&self) -> LinkClass {
        self.reported.class
    }

    /// The measurements that led to the class. The message only changes when the class does.
    #[must_use]
    pub fn because(&self) -> Option<&str> {
        self.reported.because.as_deref()
    }

    /// Discards the current window. Pings that are lost while the link is down must not count
    /// later.
    pub fn interrupted(&mut self) {
        (self.window, self.differs) = (None, None);
    }

    /// Processes the current counters.
    pub fn look(&mut self, now: Pings, limits: Limits) {
        let begun = self.window.take().filter(|window| window.is_continued_by(now));
        let mut window = begun.unwrap_or_else(|| Window::beginning(now));
        window.look(now);
        if now.sent - window.begun.sent < WINDOW {
            self.window = Some(window);
            return;
        }
        self.window = Some(Window::beginning(now));
        self.record_window(window.judged(now, limits, self.reported.class));
    }

    fn record_window(&mut self, judged: Judged) {
        if judged.class == self.reported.class {
            self.differs = None;
            return;
        }
        let is_worse = judged.class > self.reported.class;
        // If consecutive windows are all worse, or all better, use the class closest to the
        // reported one. Only that much is confirmed by all of them.
        let (sure, times) = match self.differs.take() {
            Some((before, times)) if (before.class > self.reported.class) == is_worse => {
                let is_milder = (judged.class < before.class) == is_worse;
                (if is_milder { judged } else { before }, times + 1)
            }
            Some(_) | None => (judged, 1),
        };
        let enough = if is_worse { WORSE_AFTER } else { BETTER_AFTER };
        if times >= enough {
            self.reported = sure;
        } else {
            self.differs = Some((sure, times));
        }
    }
}

/// The measurements of one window of pings.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Window {
    begun: Pings,
    /// The counters at the last poll that found a new reply.
    last_reply: Pings,
    /// The mean round-trip time between each two such polls.
    round_trips_us: Vec<u64>,
}

impl Window {
    const fn beginning(now: Pings) -> Self {
        Self { begun: now, last_reply: now, round_trips_us: Vec::new() }
    }

    /// False if the counters were reset, because corosync restarted or the link was recreated.
    const fn is_continued_by(&self, now: Pings) -> bool {
        now.sent >= self.last_reply.sent && now.answered >= self.last_reply.answered
    }

    fn look(&mut self, now: Pings) {
        if now.answered > self.last_reply.answered {
            self.round_trips_us.push(self.last_reply.recent(now));
            self.last_reply = now;
        }
    }

    /// The median over the polls. A host that freezes for half a second sends one late reply, which
    /// would raise the mean of 100 pings as much as a slow network does.
    fn round_trip_us(&self) -> u64 {
        let mut sorted = self.round_trips_us.clone();
        sorted.sort_unstable();
        sorted.get(sorted.len().saturating_sub(1) / 2).copied().unwrap_or_default()
    }

    /// Rates the link's quality in this window of pings. To improve on the reported class, a value
    /// must fall clearly below its limit.
    fn judged(&self, now: Pings, limits: Limits, reported: LinkClass) -> Judged {
        let above = |class, value: u64, limit: u64| {
            let eased = if class <= reported { limit * 3 / 4 } else { limit };
            value > eased
        };
        let sent = now.sent - self.begun.sent;
        let lost = sent.saturating_sub(now.answered - self.begun.answered);
        let round_trip_us = self.round_trip_us();
        if above(LinkClass::Lossy, lost * 100, sent * u64::from(limits.loss_percent)) {
            let because = limits.lost(lost, sent);
            Judged { class: LinkClass::Lossy, because: Some(because) }
        } else if above(LinkClass::Slow, round_trip_us, limits.slow_us()) {
            let (latency, limit) = (millis(round_trip_us), millis(limits.slow_us()));
            let because = format!("latency is {latency}, above the warning threshold of {limit}");
            Judged { class: LinkClass::Slow, because: Some(because) }
        } else {
            Judged::default()
        }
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

        fn window(&mut self, lost: u64, round_trip_us: u32) -> LinkClass {
            self.now.sent += WINDOW;
            (lost..WINDOW).for_each(|_| self.answers(round_trip_us));
            self.watch.look(self.now, Limits::default());
            self.watch.told()
        }

        fn windows(&mut self, times: u32, lost: u64, round_trip_us: u32) {
            (0..times).for_each(|_| _ = self.window(lost, round_trip_us));
        }
    }

    #[test]
    fn two_consecutive_bad_windows_change_the_class() {
        let mut knet = Knet::new();
        assert_eq!(knet.window(5, 100), LinkClass::Good);
        assert_eq!(knet.window(0, 100), LinkClass::Good);
        assert_eq!(knet.window(2, 100), LinkClass::Good);
        assert_eq!(knet.window(1, 100), LinkClass::Good, "1% loss is allowed");
        assert_eq!(knet.window(5, 100), LinkClass::Good);
        assert_eq!(knet.window(2, 100), LinkClass::Lossy);
    }

    #[test]
    fn five_clearly_better_windows_restore_the_class() {
        let mut knet = Knet::new();
        knet.windows(2, 5, 100);
        (0..4).for_each(|_| assert_eq!(knet.window(0, 100), LinkClass::Lossy));
        assert_eq!(
            knet.window(1, 100),
            LinkClass::Lossy,
            "a loss at the limit is not clearly better"
        );
        (0..4).for_each(|_| assert_eq!(knet.window(0, 100), LinkClass::Lossy));
        assert_eq!(knet.window(0, 100), LinkClass::Good);
    }

    #[test]
    fn detects_high_latency_behind_an_old_average() {
        let mut knet = Knet::new();
        (0..50).for_each(|_| assert_eq!(knet.window(0, 200), LinkClass::Good));
        knet.windows(2, 0, 9_000);
        assert!(knet.now.average_us < 1_000, "{:?}", knet.now);
        assert_eq!(knet.watch.told(), LinkClass::Slow);
        knet.windows(5, 0, 200);
        assert_eq!(knet.watch.told(), LinkClass::Good);
    }

    #[test]
    fn one_late_reply_does_not_keep_a_link_from_being_good() {
        let mut knet = Knet::new();
        knet.windows(2, 5, 200);
        assert_eq!(knet.watch.told(), LinkClass::Lossy);
        for _ in 0..5 {
            knet.now.sent += WINDOW / 2;
            (0..WINDOW / 2).for_each(|_| knet.answers(200));
            knet.watch.look(knet.now, Limits::default());
            knet.now.sent += WINDOW / 2;
            (1..WINDOW / 2).for_each(|_| knet.answers(200));
            knet.answers(800_000);
            knet.watch.look(knet.now, Limits::default());
        }
        assert_eq!(knet.watch.told(), LinkClass::Good);
    }

    #[test]
    fn the_message_changes_only_with_the_class() {
        let mut knet = Knet::new();
        knet.windows(2, 5, 100);
        let lost = "packet loss is 5% (5 of 100), above the limit of 1%";
        assert_eq!(knet.watch.because(), Some(lost));
        knet.windows(2, 7, 100);
        assert_eq!(knet.watch.because(), Some(lost));
        knet.windows(5, 0, 9_000);
        assert_eq!(knet.watch.told(), LinkClass::Slow);
        let slow = knet.watch.because().unwrap();
        assert!(slow.starts_with("latency is ") && slow.ends_with("threshold of 5.0 ms"), "{slow}");
        knet.windows(5, 0, 100);
        assert_eq!((knet.watch.told(), knet.watch.because()), (LinkClass::Good, None));
    }

    #[test]
    fn reports_the_milder_of_two_worse_classes() {
        let mut knet = Knet::new();
        knet.windows(1, 5, 100);
        assert_eq!(knet.window(0, 30_000), LinkClass::Slow);
        knet.windows(1, 5, 100);
        assert_eq!(knet.window(5, 100), LinkClass::Lossy);
    }

    #[test]
    fn ignores_loss_during_an_outage_or_a_counter_reset() {
        let mut knet = Knet::new();
        (0..3).for_each(|_| {
            knet.now.sent += 50;
            knet.watch.interrupted();
            knet.now.sent += 50;
            assert_eq!(knet.window(0, 100), LinkClass::Good);
        });
        knet.now = Pings { sent: 90, answered: 2, average_us: 100, samples: 2 };
        knet.watch.look(knet.now, Limits::default());
        assert_eq!(knet.window(0, 100), LinkClass::Good);
        assert_eq!(
            knet.watch,
            LinkWatch { window: Some(Window::beginning(knet.now)), ..LinkWatch::default() }
        );
    }

    #[test]
    fn an_incomplete_window_keeps_the_reported_class() {
        let resumed = || LinkWatch::of(LinkClass::Lossy, Some("5 of 100 are lost".to_owned()));
        let mut watch = resumed();
        let pings = |sent| Pings { sent, answered: 0, average_us: 0, samples: 0 };
        watch.look(pings(0), Limits::default());
        watch.look(pings(WINDOW - 1), Limits::default());
        assert_eq!(watch, LinkWatch { window: Some(Window::beginning(pings(0))), ..resumed() });
        assert_eq!(watch.because(), Some("5 of 100 are lost"));
    }
}
