//! The record of what happens to each guest of the node in maintenance.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::orders::{Action, Order};

/// What happens to the guests of the node in maintenance, besides those that HA moves.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GuestWork {
    /// The guests that ran on the node. Each runs there again when the maintenance ends.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096))]
    pub moves: Vec<Move>,
    /// The stopped guests with `onboot`, which the boot must not start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<i32>", length(max = 4096), inner(range(min = 1, max = i32::MAX)))]
    pub kept_off: Vec<u32>,
    /// The migrations and starts that are due.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub orders: Vec<Order>,
}

/// How one guest gets through its node's maintenance.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Move {
    /// Its ID.
    #[schemars(with = "i32", range(min = 1, max = i32::MAX))]
    pub guest: u32,
    /// `Live`, `LiveWithDisks` or `Offline`: it migrates. `Restart`: it restarts on the target. `Shutdown`: it
    /// stays, and is started after a reboot. `ShutdownByHa`: HA does that.
    pub method: Method,
    /// The node that runs it meanwhile.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 63))]
    pub target: Option<String>,
}

/// The ways through a maintenance.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub enum Method {
    /// A live migration.
    Live,
    /// A live migration that copies local disks.
    LiveWithDisks,
    /// A container's migration.
    Restart,
    /// The migration of a stopped guest or a template.
    Offline,
    /// The guest stays, and a reboot shuts it down.
    Shutdown,
    /// The same for a guest that HA starts again.
    ShutdownByHa,
}

impl Method {
    /// A guest that was to stay may have been moved by the administrator's command, with its disks.
    pub(super) const fn migration(self) -> Action {
        match self {
            Self::Live | Self::Restart | Self::Offline => Action::Migrate,
            Self::LiveWithDisks | Self::Shutdown | Self::ShutdownByHa => Action::MigrateWithDisks,
        }
    }
}

impl GuestWork {
    /// The guests that stay on the node, and that its reboot may shut down.
    pub(super) fn staying(&self) -> BTreeSet<u32> {
        self.moves.iter().filter(|it| it.target.is_none()).map(|it| it.guest).collect()
    }
}
