//! What an agent reports for the health checks.

use std::collections::{BTreeMap, BTreeSet};

use crate::ids::{LinkNumber, NodeId};
use crate::net::link_quality::{Large, LinkClass};
use crate::pve::guest_needs::GuestReport;
use crate::pve::history::IdleDatabase;
use crate::pve::history::loss::{LostWrite, Removal};
use crate::pve::tasks::LongTask;
use crate::reason::code::Code;
use crate::situation::problem::Problem;
use crate::situation::rehearsal::Rehearsal;

/// One host's findings and tests.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostHealth {
    /// Whether the agent has run its checks.
    pub checks_itself: bool,
    /// The results of those checks.
    pub findings: Vec<Problem>,
    /// Why the agent does not begin the present stage.
    pub refusal: Option<String>,
    /// The paths that the agent had a reason to test.
    pub tests: BTreeMap<(LinkNumber, NodeId), PathTest>,
    /// The links that are slow or lossy, with their figures.
    pub degraded: BTreeMap<(LinkNumber, NodeId), (LinkClass, String)>,
    /// What the agent says about each path that is down.
    pub link_evidence: BTreeMap<(LinkNumber, NodeId), String>,
    /// The links that have gone down repeatedly.
    pub outages: BTreeMap<(LinkNumber, NodeId), Outages>,
    /// While the host misses other nodes: when its newest guest configurations were written, in
    /// seconds since 1970.
    pub newest_guests: Option<BTreeMap<u32, i64>>,
    /// The writes that a merge has undone.
    pub lost_writes: Vec<LostWrite>,
    /// Those of them that had moved a guest, or had deleted a guest or a file, by their IDs.
    pub lost_removals: BTreeMap<String, Removal>,
    /// The guests whose earlier configurations the host offers to restore, by the offers' IDs.
    pub restorable_guests: BTreeMap<String, u32>,
    /// The database, while it follows no quorate cluster.
    pub database: Option<IdleDatabase>,
    /// The answers before a move or a rename. `None` for an agent that gives none.
    pub rehearsals: Option<Vec<Rehearsal>>,
    /// The server that manages the cluster runs on this host.
    pub runs_server: bool,
    /// The cluster of this host writes outside copies.
    pub has_outside_copy: bool,
    /// The host's part of the table of guests, if it is known.
    pub guests: Option<GuestReport>,
    /// The guests that run on the host, if that is known.
    pub running_guests: Option<BTreeSet<u32>>,
    /// The tasks on the host that must not be interrupted.
    pub long_tasks: Vec<LongTask>,
    /// The network interfaces, each with the bridge or bond whose port it is. Empty if they are unknown.
    pub interfaces: BTreeMap<String, Option<String>>,
    /// What its daemons have logged around the last change of its state.
    pub warnings: Vec<Warning>,
}

/// A warning that a daemon has logged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Warning {
    /// The name of the daemon's program.
    pub daemon: String,
    /// The line, as a quote.
    pub text: String,
    /// How often it was logged.
    pub count: u32,
}

impl Warning {
    /// Whether a line differs from it only in its numbers.
    pub(crate) fn is_like(&self, text: &str) -> bool {
        let is_word = |character: &char| !character.is_ascii_digit();
        self.text.chars().filter(is_word).eq(text.chars().filter(is_word))
    }
}

impl HostHealth {
    /// Whether an administrator has lowered the expected votes.
    pub(super) fn is_quorum_forced(&self) -> bool {
        self.findings.iter().any(|finding| finding.code == Code::QuorumForced)
    }

    /// Whether corosync has exited only because another member ran a higher version.
    pub(crate) fn is_outrun(&self) -> bool {
        self.findings.iter().any(|finding| finding.code == Code::CorosyncOutdated)
    }

    /// Whether this host has found that a node runs its system disk from before a rebuild.
    pub(crate) fn names_old_disk(&self, node: &str) -> bool {
        let mut of_disks = self.findings.iter().filter(|it| it.code == Code::OldSystemDisk);
        of_disks
            .any(|it| it.subject.concerns(node) || it.subject.component.as_deref() == Some(node))
    }

    /// Whether a precondition of corosync fails, so that a restart would leave it stopped.
    pub(crate) fn cannot_start_corosync(&self) -> bool {
        self.findings.iter().any(Problem::prevents_corosync_start)
    }
}

/// The result of sending small and large packets to a node's address on a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PathTest {
    /// Both are answered.
    Answers,
    /// Only the small ones are answered.
    OnlySmall(Large),
    /// Nothing is answered.
    Silent,
    /// The kernel has no route.
    NoRoute,
}

/// How often a link went down and came back in the last seven days.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Outages {
    /// The last outage ended less than a minute ago.
    pub is_recent: bool,
    /// Their number.
    pub count: u32,
}

impl Outages {
    /// Fewer outages are not reported. Work on a switch causes one or two.
    pub const FEWEST: u32 = 4;
}
