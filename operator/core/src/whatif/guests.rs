//! What a failure means for the guests that run now.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::outcome::Outcome;
use crate::pve::ha::HaState;
use crate::situation::guest_table::{GuestTable, Recovery};

/// The guests of one node with the same prediction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AffectedGuests {
    /// The node on which they run now.
    pub node: String,
    /// Their IDs.
    pub guests: BTreeSet<u32>,
    /// What becomes of them.
    pub result: GuestResult,
    /// A sentence that names them and the reason, without a full stop.
    pub message: String,
}

/// What becomes of a guest whose node fails or is reset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum GuestResult {
    /// It stays down.
    Down,
    /// HA may fail to recover it.
    Uncertain,
    /// HA starts it on another node.
    Recovered,
    /// No agent reports the node's guests, or a file has something that is not understood.
    Unknown,
}

impl Outcome {
    /// The guests of the nodes that fail or that HA resets. A node without quorum keeps its guests
    /// running otherwise. `ha` has the state of each node by its name.
    pub fn affected_guests(
        &self,
        table: &GuestTable,
        ha: &BTreeMap<String, HaState>,
    ) -> Vec<AffectedGuests> {
        let members = self.parts.iter().flat_map(|part| &part.members);
        let (remaining, without_quorum): (Vec<_>, Vec<_>) = members.partition(|it| it.quorate);
        let remaining: Vec<&str> = remaining.iter().map(|it| it.name.as_str()).collect();
        let reset = without_quorum.iter().map(|it| &it.name);
        let reset = reset.filter(|node| ha.get(*node).is_some_and(|state| state.may_reset()));
        let of_node =
            |node: &String| guests_of_failed_node(table, node, &remaining, ha.values().copied());
        self.lost.iter().chain(reset).flat_map(of_node).collect()
    }
}

/// `remaining` are the nodes with quorum, and `ha` the states of all nodes.
pub(crate) fn guests_of_failed_node(
    table: &GuestTable,
    node: &str,
    remaining: &[&str],
    mut ha: impl Iterator<Item = HaState>,
) -> Vec<AffectedGuests> {
    let halt = if remaining.is_empty() {
        Some("no node has quorum")
    } else {
        ha.any(|state| state == HaState::Disarmed).then_some("HA is disarmed")
    };
    let row =
        |guests, result, message| AffectedGuests { node: node.into(), guests, result, message };
    let Some(fates) = table.fates(node, remaining) else {
        let message = format!("No agent reports the guests of {node}");
        return vec![row(BTreeSet::new(), GuestResult::Unknown, message)];
    };
    if let Some(halt) = halt.filter(|_| !fates.is_empty()) {
        let guests = fates.into_iter().flat_map(|fate| fate.guests).collect();
        let message = format!("No node starts {}, because {halt}", table.named(&guests));
        return vec![row(guests, GuestResult::Down, message)];
    }
    let mut rows = Vec::new();
    for fate in fates {
        let result = match fate.recovery {
            Recovery::Impossible(_) | Recovery::Halted(_) | Recovery::Unmanaged => {
                GuestResult::Down
            }
            Recovery::NotKnown(_) => GuestResult::Unknown,
            Recovery::Uncertain(_) | Recovery::MayHalt(_) => GuestResult::Uncertain,
            Recovery::On(_) => GuestResult::Recovered,
        };
        let message = fate.to_string();
        rows.push(row(fate.guests, result, message));
    }
    rows
}
