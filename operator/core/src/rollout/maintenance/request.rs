//! The request for a maintenance, with all that its decision reads.

use std::collections::BTreeMap;

use super::comeback::{Comeback, RunningBefore};
use super::options::Options;
use super::orders::WorkReport;
use super::permission::{Answer, MaintenanceState, Permission};
use super::placement::{NodeFacts, Placer};
use super::run::{Run, RunInputs};

/// What the API objects say about the maintenance of a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Maintenance {
    /// The node that is to go down. There is one request at most.
    pub requested: Option<String>,
    /// Whether the request asks HA to move its guests first.
    pub moves_ha_guests: bool,
    /// What the request accepts.
    pub options: Options,
    /// Grows whenever the administrator wants the failed orders repeated.
    pub retries: i64,
    /// The permission in the stored status.
    pub permission: Option<Permission>,
    /// What the agent of that permission's node has answered to its task in that state.
    pub answer: Option<Answer>,
    /// What has to run again before the maintenance ends.
    pub comeback: Comeback,
    /// The nodes with a current report, by name.
    pub nodes: BTreeMap<String, NodeFacts>,
    /// The run in the stored status.
    pub run: Option<Run>,
    /// The requests for a run, and the administrator's replies.
    pub inputs: RunInputs,
}

impl Maintenance {
    pub(super) fn work_of(&self, node: &str) -> Option<&WorkReport> {
        self.nodes.get(node)?.work.as_ref()
    }

    /// Places guests as the present request allows.
    pub(super) fn placer(&self) -> Placer<'_> {
        let run = self.run.as_ref().filter(|run| run.requested_node().is_some());
        Placer {
            table: &self.comeback.table,
            nodes: &self.nodes,
            options: self.options,
            moves_ha_guests: self.moves_ha_guests,
            may_stop: run.map(|run| &run.stopped_guests[..]),
            upgraded: &[],
        }
    }

    /// The record to store beside the next permission. It is made before any guest moves.
    pub fn next_record(&self, next: &Permission, now_secs: i64) -> Option<RunningBefore> {
        let stored = self.permission.as_ref().filter(|_| next.state.is_given())?;
        if stored.state.is_given() {
            self.comeback.kept_record(now_secs)
        } else {
            Some(self.comeback.record(&next.node, now_secs))
        }
    }

    /// The node that holds back new changes: from its request until it is seen running again. A change
    /// that exists already keeps a request from being granted, so that change must go on.
    pub(crate) fn holding_node(&self, has_open_change: bool) -> Option<&str> {
        let may_be_down = self.permission.as_ref().filter(|permission| match permission.state {
            MaintenanceState::Evacuating | MaintenanceState::Granted => true,
            MaintenanceState::Returning => self.answer != Some(Answer::Done),
            MaintenanceState::Refused | MaintenanceState::Checking | MaintenanceState::Overdue => {
                false
            }
        });
        let requested = self.requested.as_deref().filter(|_| !has_open_change);
        may_be_down.map(|permission| permission.node.as_str()).or(requested)
    }
}
