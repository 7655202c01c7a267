//! The record of a removed node.

use serde::{Deserialize, Serialize};

use crate::ids::{NodeId, NodeName};

/// The record of a node that has left the cluster. Every member keeps it in its agent's state file
/// (ledger), so that the node ID is never reused and the machine cannot rejoin by accident.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Tombstone {
    pub name: NodeName,
    /// Its corosync node ID.
    pub node_id: NodeId,
    /// /etc/machine-id of its machine, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machine_id: Option<String>,
    /// The generation of the authkey that is still on the removed machine because it could not be
    /// deleted there. The members must rotate their authkey.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keeps_key: Option<u32>,
    /// The node became standalone and kept its guests, so the cluster's copies of their
    /// configuration are obsolete.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lives_alone: bool,
}

/// How a node left the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Departure {
    /// It took part in its removal and archived its cluster files.
    Removed,
    /// It became standalone and kept its guests.
    Separated,
    /// An administrator declared it dead, so its machine still has the cluster's files.
    Dead {
        /// The generation of the authkey on that machine.
        authkey_generation: u32,
    },
}

impl Departure {
    /// Whether the node was declared dead.
    pub const fn is_dead(self) -> bool {
        matches!(self, Self::Dead { .. })
    }
}

impl Tombstone {
    /// Records how a node left.
    pub const fn new(
        name: NodeName,
        node_id: NodeId,
        machine_id: Option<String>,
        departure: Departure,
    ) -> Self {
        let (keeps_key, lives_alone) = match departure {
            Departure::Removed => (None, false),
            Departure::Separated => (None, true),
            Departure::Dead { authkey_generation } => (Some(authkey_generation), false),
        };
        Self { name, node_id, machine_id, keeps_key, lives_alone }
    }

    /// How the node left. A dead node never becomes standalone, so no plan sets both fields.
    pub const fn departure(&self) -> Departure {
        match (self.keeps_key, self.lives_alone) {
            (Some(authkey_generation), _) => Departure::Dead { authkey_generation },
            (None, true) => Departure::Separated,
            (None, false) => Departure::Removed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_departure_is_stored_in_the_released_fields() {
        for (departure, stored) in [
            (Departure::Removed, ""),
            (Departure::Separated, r#","livesAlone":true"#),
            (Departure::Dead { authkey_generation: 0 }, r#","keepsKey":0"#),
        ] {
            let name = "n4".parse().unwrap();
            let id = NodeId::try_from(4_u32).unwrap();
            let tombstone = Tombstone::new(name, id, None, departure);
            let json = serde_json::to_string(&tombstone).unwrap();
            assert_eq!(json, format!(r#"{{"name":"n4","nodeId":4{stored}}}"#));
            assert_eq!(tombstone.departure(), departure);
        }
    }
}
