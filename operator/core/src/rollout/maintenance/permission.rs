//! The state of a node's permission to go down.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::moves::GuestWork;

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
    /// Waiting does not end what the message names.
    pub is_stuck: bool,
    /// What happens to the node's guests.
    pub guests: GuestWork,
}

impl Permission {
    pub(super) fn new(node: &str, moves_ha_guests: bool, since_secs: i64) -> Self {
        Self {
            node: node.to_owned(),
            state: MaintenanceState::Checking,
            message: String::new(),
            moves_ha_guests,
            since_secs,
            is_stuck: false,
            guests: GuestWork::default(),
        }
    }
}

/// The state of a permission.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum MaintenanceState {
    /// The node must stay up for now.
    Refused,
    /// Its agent has not answered yet.
    Checking,
    /// Its guests are moving away.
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
    /// The node is back, but HA has not finished, for this reason.
    AwaitsHa(String),
    /// The task is not done, for this reason.
    NotDone(String),
}

impl MaintenanceState {
    pub(super) const fn is_given(self) -> bool {
        !matches!(self, Self::Refused | Self::Checking)
    }
}
