//! Suggests link priorities from measurements. This is only advice, because the administrator knows
//! what other traffic a network carries.

use std::cmp::Reverse;

use super::LinkClass;
use crate::ids::LinkNumber;

/// The measurements of one link, taken from its worst path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LinkFigures {
    pub link: LinkNumber,
    /// The current `knet_link_priority`. The highest priority is active, and the lowest link number
    /// breaks ties.
    pub priority: u8,
    /// The worst quality rating among the link's paths between two nodes.
    pub class: LinkClass,
    /// The highest median round-trip time of its paths, in microseconds.
    pub round_trip_us: u32,
}

/// A smaller difference between two links could be measurement noise.
const AT_LEAST_US: u32 = 500;

impl LinkFigures {
    fn is_clearly_better_than(self, other: Self) -> bool {
        let is_faster = u64::from(self.round_trip_us) * 2 < u64::from(other.round_trip_us)
            && other.round_trip_us - self.round_trip_us >= AT_LEAST_US;
        self.class < other.class || self.class == other.class && is_faster
    }

    fn label(self) -> String {
        let Self { link, class, round_trip_us, priority: _ } = self;
        let millis = round_trip_us / 1000;
        let tenths = round_trip_us % 1000 / 100;
        format!("link {link} ({class}, {millis}.{tenths} ms)")
    }
}

/// Returns the links from best to worst with suggested priorities, or `None` if corosync already
/// prefers them in that order.
pub fn priorities(links: &[LinkFigures]) -> Option<Vec<(LinkNumber, u8)>> {
    let measured_order = measured_order(links)?;
    let ranks = (1..=u8::MAX / 10).rev().skip(usize::from(u8::MAX / 10) - measured_order.len());
    Some(
        measured_order.iter().zip(ranks).map(|(figures, rank)| (figures.link, rank * 10)).collect(),
    )
}

/// Formats the result of [`priorities`] as a message.
pub fn sentence(links: &[LinkFigures]) -> Option<String> {
    let labels: Vec<String> = measured_order(links)?.into_iter().map(LinkFigures::label).collect();
    let suggested = priorities(links)?.into_iter();
    let suggested: Vec<String> =
        suggested.map(|(link, priority)| format!("{priority} for link {link}")).collect();
    Some(format!(
        "the measured order of the links, best first, is {}, but corosync prefers another order; \
         to follow it, set `links[].priority` to {}",
        labels.join(", "),
        suggested.join(", ")
    ))
}

fn measured_order(links: &[LinkFigures]) -> Option<Vec<LinkFigures>> {
    let mut current = links.to_vec();
    current.sort_by_key(|figures| (Reverse(figures.priority.max(1)), figures.link));
    let mut sorted: Vec<LinkFigures> = Vec::new();
    for figures in &current {
        let worse = sorted.iter().rev().take_while(|other| figures.is_clearly_better_than(**other));
        sorted.insert(sorted.len() - worse.count(), *figures);
    }
    (sorted != current).then_some(sorted)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn link(number: u32, priority: u8, class: LinkClass, round_trip_us: u32) -> LinkFigures {
        let link = LinkNumber::try_from(number).unwrap();
        LinkFigures { link, priority, class, round_trip_us }
    }

    fn ordered(links: &[LinkFigures]) -> Option<Vec<(u8, u8)>> {
        let suggested = priorities(links)?.into_iter();
        Some(suggested.map(|(link, priority)| (link.get(), priority)).collect())
    }

    #[test]
    fn suggests_a_link_that_is_clearly_better_than_the_preferred_one() {
        use LinkClass::{Good, Lossy, Slow};
        let far = link(0, 20, Slow, 12_100);
        assert_eq!(ordered(&[far, link(1, 10, Good, 200)]), Some(vec![(1, 20), (0, 10)]));
        let three = [link(0, 0, Lossy, 100), link(1, 0, Good, 900), link(2, 0, Good, 200)];
        assert_eq!(ordered(&three), Some(vec![(2, 30), (1, 20), (0, 10)]));
        let expected = "the measured order of the links, best first, is link 1 (Good, 0.2 ms), \
                        link 0 (Slow, 12.1 ms), but corosync prefers another order; to follow it, \
                        set `links[].priority` to 20 for link 1, 10 for link 0";
        assert_eq!(sentence(&[far, link(1, 10, Good, 200)]).unwrap(), expected);
    }

    #[test]
    fn suggests_nothing_for_a_small_difference_or_the_current_order() {
        use LinkClass::{Broken, Good};
        assert_eq!(priorities(&[]), None);
        assert_eq!(priorities(&[link(0, 20, Good, 900), link(1, 10, Good, 450)]), None, "half");
        assert_eq!(priorities(&[link(0, 20, Good, 600), link(1, 10, Good, 120)]), None, "0.5 ms");
        assert_eq!(priorities(&[link(0, 10, Broken, 0), link(1, 20, Good, 120)]), None);
        assert_eq!(priorities(&[link(0, 0, Good, 120), link(1, 1, Good, 5_000)]), None, "0 is 1");
    }
}
