//! The request for a maintenance, and the state of its permission.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::comeback::{Comeback, RunningBefore};

/// What the API objects say about the maintenance of a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Maintenance {
    /// The node that is to go down. There is one request at most.
    pub requested: Option<String>,
    /// Whether the request asks HA to move its guests first.
    pub moves_ha_guests: bool,
    /// Whether the request accepts that the reboot shuts guests down.
    pub allows_shutdown: bool,
    /// The permission in the stored status.
    pub permission: Option<Permission>,
    /// What the agent of that permission's node has answered to its task in that state.
    pub answer: Option<Answer>,
    /// What has to run again before the maintenance ends.
    pub comeback: Comeback,
}

/// The permission for one node to go down, as the status stores it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Permission {
    pub node: String,
    /// How far it has come.
    pub state: MaintenanceState,
    /// What the operator waits for. May be empty.
    pub message: String,
    /// Whether the node is put into the maintenance mode of HA.
    pub moves_ha_guests: bool,
    /// When this state began, in seconds since 1970.
    pub since_secs: i64,
}

/// The state of a permission.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum MaintenanceState {
    /// The node must stay up for now.
    Refused,
    /// Its agent has not answered yet.
    Checking,
    /// HA moves its guests.
    Evacuating,
    /// It may go down.
    Granted,
    /// The request was withdrawn, and the node is not healthy yet.
    Returning,
    /// It has not returned in time.
    Overdue,
}

/// An agent's answer to its task.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// The task is done.
    Done,
    /// The task is not done, for this reason.
    NotDone(String),
}

impl MaintenanceState {
    const fn is_given(self) -> bool {
        !matches!(self, Self::Refused | Self::Checking)
    }
}

impl Maintenance {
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
