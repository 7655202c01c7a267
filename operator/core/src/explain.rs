//! Help texts for condition reasons: the meaning, the outage that the operator prevents by
//! stopping, and the next step.
//!
//! The texts are defined next to [`crate::plan::Blocker`] and [`crate::guard::Refusal`], and a
//! variant without one does not compile. A help text is general. The condition's message names the
//! specific host or link.

use serde::Serialize;

use crate::guard::Refusal;
use crate::plan::Blocker;

/// The help text for one reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Page {
    /// The reason as it appears in the condition.
    pub reason: &'static str,
    /// What the reason means.
    pub means: &'static str,
    /// The outage that could follow if the operator continued. Empty if the operator does not stop.
    pub prevents: &'static str,
    /// What the administrator should do.
    pub act: &'static str,
}

impl Page {
    /// Finds the help text for a reason why the planner cannot plan (blocker) or a safety check
    /// refuses a plan (guard). If a reason exists for both, the guard's text is used when the
    /// message says that the plan is refused.
    #[must_use]
    pub fn of(reason: &str, sentence: &str) -> Option<&'static Self> {
        let (blockers, guards) = (Blocker::PAGES, Refusal::PAGES);
        let (first, then) = if sentence.starts_with(Refusal::BEGINS) {
            (guards, blockers)
        } else {
            (blockers, guards)
        };
        first.iter().chain(then).find(|page| page.reason == reason)
    }
}

/// Defines a help text for each variant of an enum. The list and an exhaustive match come from the
/// same table, so no variant can be missed.
macro_rules! pages {
    ($of:ty: $($variant:ident {
        means: $means:literal, prevents: $prevents:literal, act: $act:literal
    })+) => {
        impl $of {
            /// The help texts of all variants.
            pub const PAGES: &'static [$crate::explain::Page] = &[$($crate::explain::Page {
                reason: stringify!($variant),
                means: $means,
                prevents: $prevents,
                act: $act,
            }),+];

            /// The variant's name: the reason in the condition and the label of the metric.
            #[must_use]
            pub const fn reason(&self) -> &'static str {
                match self {
                    $(Self::$variant { .. } => stringify!($variant),)+
                }
            }
        }
    };
}
pub(crate) use pages;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_help_text_has_a_meaning_an_outage_and_a_next_step() {
        for page in Blocker::PAGES.iter().chain(Refusal::PAGES) {
            for text in [page.means, page.prevents, page.act] {
                assert!(text.ends_with('.') && text.len() > 20, "{}: `{text}`", page.reason);
            }
        }
    }

    /// A reason that no test triggers is not known to work.
    #[test]
    fn every_blocker_and_guard_is_triggered_by_a_test() {
        let guards = [
            include_str!("guard/tests/mod.rs"),
            include_str!("guard/tests/reloads.rs"),
            include_str!("guard/tests/ha.rs"),
            include_str!("plan/tests/ha_removal.rs"),
            include_str!("plan/tests/watchdog.rs"),
            include_str!("guard/tests/authkey.rs"),
            include_str!("guard/tests/recovery.rs"),
            include_str!("guard/tests/removal.rs"),
            include_str!("guard/tests/separation.rs"),
            include_str!("guard/tests/transport.rs"),
            include_str!("guard/tests/away_nodes.rs"),
            include_str!("guard/tests/datacenter.rs"),
            include_str!("guard/tests/qdevice.rs"),
            include_str!("plan/tests/forecast.rs"),
            include_str!("plan/tests/timing.rs"),
        ]
        .concat();
        let blockers = [
            include_str!("plan/tests/blockers.rs"),
            include_str!("plan/tests/forecast.rs"),
            include_str!("plan/tests/ha.rs"),
            include_str!("plan/tests/inventory.rs"),
            include_str!("plan/tests/join_requirements.rs"),
            include_str!("plan/tests/recovery.rs"),
            include_str!("plan/tests/removal.rs"),
            include_str!("plan/tests/separation.rs"),
            include_str!("plan/tests/transport.rs"),
            include_str!("plan/tests/away_nodes.rs"),
            include_str!("plan/tests/datacenter.rs"),
            include_str!("plan/tests/qdevice.rs"),
        ]
        .concat();
        let tests = [
            ("Blocker", Blocker::PAGES, blockers.as_str()),
            ("Refusal", Refusal::PAGES, guards.as_str()),
        ];
        for (kind, pages, text) in tests {
            for Page { reason, .. } in pages {
                let named = text.match_indices(&format!("{kind}::{reason}")).any(|(at, word)| {
                    !text[at + word.len()..].starts_with(|next: char| next.is_alphanumeric())
                });
                assert!(named, "no test triggers {kind}::{reason}");
            }
        }
    }

    #[test]
    fn the_message_selects_the_help_text_of_a_shared_reason() {
        let found = |sentence| Page::of("NotQuorate", sentence).unwrap();
        assert!(Blocker::PAGES.contains(found("n2 is not quorate")));
        let refusal = Refusal::NotQuorate { stage: 1, present: 1, expected: 2 };
        assert!(Refusal::PAGES.contains(found(&refusal.sentence())));
        assert_eq!(Page::of("Nonsense", ""), None);
    }
}
