//! Converts the question before a move or a rename, and the hosts' answers.

use pvecm_core::situation::host_setup::Rename;
use pvecm_core::situation::rehearsal::{AddressMove, Intent, Rehearsal, Use};

use crate::host::{EditIntent, FoundUse, HostRehearsal, IntendedEdit};

fn edit(node: &impl ToString, from: &impl ToString, to: &impl ToString) -> IntendedEdit {
    IntendedEdit { node: node.to_string(), from: from.to_string(), to: to.to_string() }
}

impl From<&Intent> for EditIntent {
    fn from(Intent { moves, gateway, renames, accepted }: &Intent) -> Self {
        Self {
            moves: moves.iter().map(|it| edit(&it.node, &it.from, &it.to)).collect(),
            gateway: gateway.map(|address| address.to_string()),
            renames: renames.iter().map(|it| edit(&it.from, &it.from, &it.to)).collect(),
            accepted: accepted.clone(),
        }
    }
}

/// An invalid value is left out, so the result answers no question of the planner.
impl From<&EditIntent> for Intent {
    fn from(EditIntent { moves, gateway, renames, accepted }: &EditIntent) -> Self {
        let to_move = |IntendedEdit { node, from, to }: &IntendedEdit| {
            Some(AddressMove {
                node: node.parse().ok()?,
                from: from.parse().ok()?,
                to: to.parse().ok()?,
            })
        };
        let to_rename =
            |it: &IntendedEdit| Some(Rename::new(it.from.parse().ok()?, it.to.parse().ok()?));
        Self {
            moves: moves.iter().filter_map(to_move).collect(),
            gateway: gateway.as_ref().and_then(|text| text.parse().ok()),
            renames: renames.iter().filter_map(to_rename).collect(),
            accepted: accepted.clone(),
        }
    }
}

/// The lists and texts are cut to the bounds of the schema.
impl From<&Rehearsal> for HostRehearsal {
    fn from(
        Rehearsal { intent, refusals, gateway_refusal, uses, shuts_out_former_network }: &Rehearsal,
    ) -> Self {
        let cut = |text: &String, chars| text.chars().take(chars).collect();
        let found =
            |Use { place, what }: &Use| FoundUse { place: cut(place, 256), what: cut(what, 256) };
        Self {
            intent: intent.into(),
            refusals: refusals.iter().take(16).map(|text| cut(text, 1024)).collect(),
            gateway_refusal: gateway_refusal.as_ref().map(|text| cut(text, 1024)),
            uses: uses.iter().take(64).map(found).collect(),
            shuts_out_former_network: *shuts_out_former_network,
        }
    }
}

impl From<&HostRehearsal> for Rehearsal {
    fn from(
        HostRehearsal { intent, refusals, gateway_refusal, uses, shuts_out_former_network }: &HostRehearsal,
    ) -> Self {
        let found =
            |FoundUse { place, what }: &FoundUse| Use { place: place.clone(), what: what.clone() };
        Self {
            intent: intent.into(),
            refusals: refusals.clone(),
            gateway_refusal: gateway_refusal.clone(),
            uses: uses.iter().map(found).collect(),
            shuts_out_former_network: *shuts_out_former_network,
        }
    }
}
