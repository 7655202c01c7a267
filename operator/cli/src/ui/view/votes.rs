//! The bar of the votes against the quorum.

use maud::{Markup, html};
use pvecm_crds::cluster::QuorumStatus;

/// With more votes than this, the bar has no separate segment for each.
const MAX_SEGMENTS: u64 = 40;

/// The votes that a partition counts.
#[derive(Debug, Clone, Copy)]
pub struct Votes {
    pub present: u64,
    pub expected: u64,
    pub needed: u64,
    /// A tie breaker can give quorum to fewer votes than `needed`.
    pub is_quorate: bool,
}

impl From<&QuorumStatus> for Votes {
    fn from(quorum: &QuorumStatus) -> Self {
        let [present, expected, needed] = [quorum.present, quorum.expected, quorum.needed]
            .map(|votes| votes.try_into().unwrap_or(0));
        Self { present, expected, needed, is_quorate: present >= needed }
    }
}

impl Votes {
    /// The numbers in words, and the bar. Present votes are filled, and missing ones are pale.
    pub fn bar(self) -> Markup {
        let Self { present, expected, needed, is_quorate } = self;
        let total = expected.max(present).max(needed).max(1);
        let at = |votes: u64| {
            let hundredths = u128::from(votes) * 10_000 / u128::from(total);
            format!("{}.{:02}%", hundredths / 100, hundredths % 100)
        };
        let segments: Vec<_> = if total <= MAX_SEGMENTS {
            (0..total).map(|vote| (vote, 1)).collect()
        } else {
            vec![(0, present), (present, total - present)]
        };
        let anchor = if needed >= total - total / 8 { "end" } else { "middle" };
        html! {
            div.votes.(if is_quorate { "good" } else { "bad" }) {
                p { strong { (present) } " of " (expected) " votes" }
                svg {
                    @for (first, count) in segments {
                        rect.missing[first >= present] x=(at(first)) width=(at(count)) y="6"
                            height="16" {}
                    }
                    line x1=(at(needed)) x2=(at(needed)) y1="3" y2="26" {}
                    text x=(at(needed)) y="40" text-anchor=(anchor) { (needed) " needed" }
                }
            }
        }
    }
}
