//! How good a link in use is, as one word that does not change with every packet.
//!
//! knet pings every link all the time and counts the answers. Owns which class follows from these counters over a
//! while, and how often in a row they have to show another class before it is reported. Never reads the counters.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Limits;
use super::path::millis;

/// How good a way between two hosts is, the best first.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub enum LinkClass {
    /// As corosync wants it.
    #[default]
    Good,
    /// Round trips take longer than half of what a new way may take.
    Slow,
    /// It loses more than a new way may lose, or cuts what is large.
    Lossy,
    /// Nothing comes through.
    Broken,
}

impl fmt::Display for LinkClass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// What knet has counted of a link to one node since the daemon began.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Pings {
    /// Pings that were sent.
    pub sent: u64,
    /// Answers that came.
    pub answered: u64,
    /// The moving average of the round trips, in microseconds.
    pub average_us: u32,
    /// Over how many of them, up to `knet_ping_precision`.
    pub samples: u32,
}

/// So many pings are enough to tell a link that loses five of a hundred.
const WINDOW: u64 = 100;
/// So many windows in a row have to be worse, or better, than what is told.
const WORSE_AFTER: u32 = 2;
const BETTER_AFTER: u32 = 5;

/// What is told of a link, and since when it is counted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LinkWatch {
    told: Judged,
    window: Option<Window>,
    /// What the last windows said that was not what is told, and how many of them.
    differs: Option<(Judged, u32)>,
}

/// A class, and the figures that speak for it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Judged {
    class: LinkClass,
    because: Option<String>,
}

impl LinkWatch {
    /// Goes on with what was told before.
    #[must_use]
    pub fn of(class: LinkClass, because: Option<String>) -> Self {
        Self { told: Judged { class, because }, ..Self::default() }
    }

    /// What is told of the link.
    #[must_use]
    pub const fn told(&self) -> LinkClass {
        self.told.class
    }

    /// By which figures it came to that, in words; they stay as long as the class does.
    #[must_use]
    pub fn because(&self) -> Option<&str> {
        self.told.because.as_deref()
    }

    /// The link is not connected: what is lost meanwhile says nothing of it later.
    pub fn interrupted(&mut self) {
        (self.window, self.differs) = (None, None);
    }

    /// Takes in what is counted by now.
    pub fn look(&mut self, now: Pings, limits: Limits) {
        let begun = self.window.take().filter(|window| window.goes_on(now));
        let mut window = begun.unwrap_or_else(|| Window::beginning(now));
        window.look(now);
        if now.sent - window.begun.sent < WINDOW {
            self.window = Some(window);
            return;
        }
        self.window = Some(Window::beginning(now));
        self.hear(window.judged(now, limits, self.told.class));
    }

    fn hear(&mut self, judged: Judged) {
        if judged.class == self.told.class {
            self.differs = None;
            return;
        }
        let is_worse = judged.class > self.told.class;
        // Of several that differ in the same direction the mildest is sure.
        let (sure, times) = match self.differs.take() {
            Some((before, times)) if (before.class > self.told.class) == is_worse => {
                let is_milder = (judged.class < before.class) == is_worse;
                (if is_milder { judged } else { before }, times + 1)
            }
            Some(_) | None => (judged, 1),
        };
        let enough = if is_worse { WORSE_AFTER } else { BETTER_AFTER };
        if times >= enough {
            self.told = sure;
        } else {
            self.differs = Some((sure, times));
        }
    }
}

/// What happens while a hundred pings are sent.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Window {
    begun: Pings,
    /// The last look at which an answer had come.
    heard: Pings,
    /// The mean of the round trips from one of these to the next.
    round_trips_us: Vec<u64>,
}

impl Window {
    const fn beginning(now: Pings) -> Self {
        Self { begun: now, heard: now, round_trips_us: Vec::new() }
    }

    /// Otherwise another daemon counts, or the link was taken out and put back.
    const fn goes_on(&self, now: Pings) -> bool {
        now.sent >= self.heard.sent && now.answered >= self.heard.answered
    }

    fn look(&mut self, now: Pings) {
        if now.answered > self.heard.answered {
            self.round_trips_us.push(self.heard.recent(now));
            self.heard = now;
        }
    }

    /// What half of the looks saw at least. A host that stood still for half a second has one answer late, which moves
    /// the mean of a hundred by as much as a slow network does.
    fn round_trip_us(&self) -> u64 {
        let mut sorted = self.round_trips_us.clone();
        sorted.sort_unstable();
        sorted.get(sorted.len().saturating_sub(1) / 2).copied().unwrap_or_default()
    }

    /// A class that is told already is left only for something clearly better.
    fn judged(&self, now: Pings, limits: Limits, told: LinkClass) -> Judged {
        let above = |class, value: u64, limit: u64| {
            let eased = if class <= told { limit * 3 / 4 } else { limit };
            value > eased
        };
        let sent = now.sent - self.begun.sent;
        let lost = sent.saturating_sub(now.answered - self.begun.answered);
        let round_trip_us = self.round_trip_us();
        if above(LinkClass::Lossy, lost * 100, sent * u64::from(limits.loss_percent)) {
            let because = limits.lost(lost, sent);
            Judged { class: LinkClass::Lossy, because: Some(because) }
        } else if above(LinkClass::Slow, round_trip_us, limits.slow_us()) {
            let (takes, limit) = (millis(round_trip_us), millis(limits.slow_us()));
            let because = format!("answers take {takes}, and more than {limit} is slow");
            Judged { class: LinkClass::Slow, because: Some(because) }
        } else {
            Judged::default()
        }
    }
}

impl Pings {
    /// The mean of the round trips since: the moving average hides them among thousands of older ones. knet adds to it
    /// the difference of each to the average, divided by the number of samples.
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

    /// A link whose pings take so long, seen a hundred pings later each time.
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

        /// The daemon's own sums, cut to whole microseconds as it does.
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
    fn one_bad_while_is_not_told_and_two_are() {
        let mut knet = Knet::new();
        assert_eq!(knet.window(5, 100), LinkClass::Good);
        assert_eq!(knet.window(0, 100), LinkClass::Good);
        assert_eq!(knet.window(2, 100), LinkClass::Good);
        assert_eq!(knet.window(1, 100), LinkClass::Good, "one of a hundred may be lost");
        assert_eq!(knet.window(5, 100), LinkClass::Good);
        assert_eq!(knet.window(2, 100), LinkClass::Lossy);
    }

    #[test]
    fn what_was_told_holds_until_five_whiles_are_clearly_better() {
        let mut knet = Knet::new();
        knet.windows(2, 5, 100);
        (0..4).for_each(|_| assert_eq!(knet.window(0, 100), LinkClass::Lossy));
        assert_eq!(knet.window(1, 100), LinkClass::Lossy, "what may be is not clearly better");
        (0..4).for_each(|_| assert_eq!(knet.window(0, 100), LinkClass::Lossy));
        assert_eq!(knet.window(0, 100), LinkClass::Good);
    }

    #[test]
    fn slow_is_more_than_half_of_what_a_new_way_may_take_however_old_the_average_is() {
        let mut knet = Knet::new();
        (0..50).for_each(|_| assert_eq!(knet.window(0, 200), LinkClass::Good));
        knet.windows(2, 0, 9_000);
        assert!(knet.now.average_us < 1_000, "{:?}", knet.now);
        assert_eq!(knet.watch.told(), LinkClass::Slow);
        knet.windows(5, 0, 200);
        assert_eq!(knet.watch.told(), LinkClass::Good);
    }

    #[test]
    fn one_answer_that_was_late_says_nothing_and_neither_does_it_keep_a_link_from_being_good() {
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
    fn the_figures_are_told_with_the_class_and_stay_while_it_does() {
        let mut knet = Knet::new();
        knet.windows(2, 5, 100);
        let lost = "5 of 100 packets are lost, and 1 % may be";
        assert_eq!(knet.watch.because(), Some(lost));
        knet.windows(2, 7, 100);
        assert_eq!(knet.watch.because(), Some(lost));
        knet.windows(5, 0, 9_000);
        assert_eq!(knet.watch.told(), LinkClass::Slow);
        let slow = knet.watch.because().unwrap();
        assert!(
            slow.starts_with("answers take ") && slow.ends_with("more than 5.0 ms is slow"),
            "{slow}"
        );
        knet.windows(5, 0, 100);
        assert_eq!((knet.watch.told(), knet.watch.because()), (LinkClass::Good, None));
    }

    #[test]
    fn between_two_that_are_worse_the_milder_is_told() {
        let mut knet = Knet::new();
        knet.windows(1, 5, 100);
        assert_eq!(knet.window(0, 30_000), LinkClass::Slow);
        knet.windows(1, 5, 100);
        assert_eq!(knet.window(5, 100), LinkClass::Lossy);
    }

    #[test]
    fn what_is_lost_while_the_link_is_down_or_another_daemon_counts_says_nothing() {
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
    fn fewer_pings_than_a_window_are_not_judged_and_what_was_told_goes_on() {
        let told = || LinkWatch::of(LinkClass::Lossy, Some("5 of 100 are lost".to_owned()));
        let mut watch = told();
        let pings = |sent| Pings { sent, answered: 0, average_us: 0, samples: 0 };
        watch.look(pings(0), Limits::default());
        watch.look(pings(WINDOW - 1), Limits::default());
        assert_eq!(watch, LinkWatch { window: Some(Window::beginning(pings(0))), ..told() });
        assert_eq!(watch.because(), Some("5 of 100 are lost"));
    }
}
