//! What the health checks tell the planner.

use std::collections::BTreeSet;

use crate::ids::NodeName;
use crate::reason::code::Code;
use crate::situation::problem::Problem;

/// The input of the repairs. It exists only if the spec enables them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Symptoms {
    /// The problems that have lasted, without the risks whose repair the spec does not ask for.
    pub problems: Vec<Problem>,
    /// The start of the digest of the corosync.conf that the administrator has chosen.
    pub chosen_config: Option<String>,
    /// The IDs of the lost writes that are to replace a conflicting version.
    pub keep_lost: BTreeSet<String>,
    /// The IDs of the lost writes that the administrator gives up.
    pub keep_current: BTreeSet<String>,
    /// The IDs of the earlier configurations of guests that the administrator wants back.
    pub restore_guests: BTreeSet<String>,
}

impl Symptoms {
    /// The most guests that a host reports.
    pub const MOST_GUESTS: usize = 64;

    /// The codes of a node's problems.
    pub(crate) fn of(&self, node: &NodeName) -> BTreeSet<Code> {
        let own =
            self.problems.iter().filter(|it| it.subject.node.as_deref() == Some(node.as_str()));
        own.map(|problem| problem.code).collect()
    }
}
