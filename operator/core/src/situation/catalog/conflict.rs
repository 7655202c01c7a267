//! One obstacle to a join, with its remedy.

use std::collections::BTreeSet;

/// Something that keeps a host from joining.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conflict {
    /// The name for `spec.acceptedLosses`, or `None` if the conflict cannot be accepted.
    pub name: Option<String>,
    /// What would go wrong.
    pub problem: String,
    /// How to resolve it without a loss.
    pub remedy: String,
}

impl Conflict {
    pub(super) fn firm(problem: String, remedy: impl Into<String>) -> Self {
        Self { name: None, problem, remedy: remedy.into() }
    }

    pub(super) fn named(name: &str, problem: &str, remedy: impl Into<String>) -> Self {
        let problem = format!("{name} {problem}");
        Self { name: Some(name.to_owned()), problem, remedy: remedy.into() }
    }

    /// Whether one of these names accepts it.
    pub fn is_accepted(&self, accepted: &BTreeSet<String>) -> bool {
        self.name.as_ref().is_some_and(|name| accepted.contains(name))
    }
}
