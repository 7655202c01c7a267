//! Finds the help text for the reason of a stored condition.

use crate::reason::blocker::Blocker;
use crate::reason::cause::Cause;
use crate::reason::compat::is_refusal;
use crate::reason::page::Page;
use crate::reason::refusal::Refusal;

impl Page {
    /// Finds the help text for a reason why the planner cannot plan (blocker or cause) or a
    /// safety check refuses a plan (guard). If a reason exists for both, the guard's text is used
    /// when the message says that the plan is refused.
    #[must_use]
    pub fn of(reason: &str, sentence: &str) -> Option<&'static Self> {
        let blockers = Blocker::PAGES;
        let guards = Refusal::PAGES;
        let (first, then) =
            if is_refusal(sentence) { (guards, blockers) } else { (blockers, guards) };
        first.iter().chain(then).chain(Cause::PAGES).find(|page| page.reason == reason)
    }
}
