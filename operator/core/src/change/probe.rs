//! The checks that confirm a stage.

use serde::{Deserialize, Serialize};

use crate::ids::{LinkNumber, NodeId};

/// A check that must pass on every participating host before a stage is confirmed. Every stage also
/// requires quorum, a writable /etc/pve, and `config` in /etc/pve, on disk and in the daemon.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Probe {
    /// The running daemon has this value for this cmap key. Without a value, the key must be
    /// absent.
    RunningValue {
        /// The cmap key.
        key: String,
        /// The value as cmap prints it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        value: Option<String>,
    },
    /// This link is connected to every other host that takes part in the stage.
    LinkConnected { link: LinkNumber },
    /// The daemons that start in this stage were started with this value of a key that a reload
    /// cannot change.
    StartedWith {
        /// The cmap key.
        key: String,
        value: String,
    },
    /// The new authkey is installed where corosync read it, and every link has since stayed up long
    /// enough for a key mismatch to be detected.
    AuthkeyTaken {},
    /// The membership consists of exactly these nodes.
    Membership { nodes: Vec<NodeId> },
}
