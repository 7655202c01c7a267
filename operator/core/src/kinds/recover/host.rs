//! The checks of a survivor that lowers the expected votes after a permanent loss of quorum.

use std::collections::BTreeSet;

use crate::change::{Parent, Stage};
use crate::ids::NodeId;
use crate::kinds::remove::host::nodelist;
use crate::node::failure::CheckFailure;
use crate::node::precheck::parent_is_active;
use crate::node::state::{CorosyncView, HostState};

/// The nodelist of a recovery, divided into survivors and nodes that were declared dead.
#[derive(Debug, Clone)]
pub struct Recovery<'a> {
    survivors: BTreeSet<NodeId>,
    dead: &'a BTreeSet<NodeId>,
}

impl<'a> Recovery<'a> {
    /// Divides the stage's nodelist.
    pub fn new(stage: &Stage, dead: &'a BTreeSet<NodeId>) -> Result<Self, CheckFailure> {
        let listed = nodelist(stage.config.text.as_bytes())?.into_iter().map(|node| node.id);
        Ok(Self { survivors: listed.filter(|node| !dead.contains(node)).collect(), dead })
    }

    /// Checks that this host may lower the expected votes. A quorate partition needs no recovery,
    /// unless the votes were already lowered by a faster survivor or by this agent before a crash.
    pub fn may_lower(&self, votes: u32, observed: &HostState) -> Result<(), CheckFailure> {
        let corosync = observed.corosync.as_ref().ok_or(CheckFailure::CorosyncNotRunning)?;
        self.check_membership(corosync)?;
        let counted = corosync.votes.ok_or(CheckFailure::NoVotes)?;
        if counted.total != votes {
            return Err(CheckFailure::OtherVotes { counted: counted.total, expected: votes });
        }
        if corosync.quorate && counted.expected != votes {
            return Err(CheckFailure::AlreadyQuorate);
        }
        Ok(())
    }

    /// Checks that the survivors are quorate and can write the shorter nodelist.
    pub fn has_quorum(
        &self,
        parent: Option<&Parent>,
        observed: &HostState,
    ) -> Result<(), CheckFailure> {
        let corosync = observed.corosync.as_ref().ok_or(CheckFailure::CorosyncNotRunning)?;
        self.check_membership(corosync)?;
        parent_is_active(parent, observed)?;
        if observed.writable { Ok(()) } else { Err(CheckFailure::ReadOnly) }
    }

    /// Checks that the membership is exactly the survivors. An administrator can be wrong about a
    /// dead node. If the survivors are split, each partition could become quorate.
    fn check_membership(&self, corosync: &CorosyncView) -> Result<(), CheckFailure> {
        if let Some(node) = self.dead.iter().find(|node| corosync.sees(**node)) {
            return Err(CheckFailure::DeadNodeReachable(*node));
        }
        match self.survivors.symmetric_difference(&corosync.members).next() {
            Some(node) => Err(CheckFailure::NotTheSurvivors(*node)),
            None => Ok(()),
        }
    }
}
