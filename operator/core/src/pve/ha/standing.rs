//! What in the CRM's status keeps HA from recovering a guest.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::state::HaFiles;
use super::status::Status;
use crate::pve::schema::{Unknown, is_among};

/// The keys and states of pve-ha-manager 4 and 5.2.8.
const KEYS: &str = "disarm imbalance master_node node_request node_status service_status timestamp";
const SERVICE_KEYS: &str =
    "cmd failed_nodes maintenance_node migrate-options node running state target timeout uid";
const SERVICE_STATES: &str = "error fence freeze migrate recovery relocate request_start \
    request_start_balance request_stop started stopped";
const NODE_STATES: &str = "fence gone maintenance online unknown";

/// The part of the CRM's status that a prediction needs. It is empty while all is as usual.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Standing {
    /// HA manages a guest on any node.
    pub has_resources: bool,
    /// The nodes that are in maintenance mode, or are about to be. HA recovers no guest to them.
    pub in_maintenance: BTreeSet<String>,
    /// The guests in the state `freeze`. They stay on their node, even if it never returns.
    pub frozen: BTreeSet<u32>,
    /// The guests in the state `error`. HA does nothing with them.
    pub failed: BTreeSet<u32>,
    /// Why the status is not understood.
    pub unknown: Option<String>,
}

impl Standing {
    /// Reads the files of one host.
    pub fn read(files: &HaFiles) -> Self {
        let Some(status) = Status::parse(files) else {
            return Self {
                unknown: Some("HA's status cannot be read".to_owned()),
                ..Self::default()
            };
        };
        let text = files.manager_status.as_deref().unwrap_or_default();
        let json = serde_json::from_str(text).unwrap_or_default();
        let unknown = unknown_in(&json).or_else(|| match status.arming() {
            Some(_) => None,
            None => Some(Unknown::Value("disarm")),
        });
        Self {
            has_resources: status.evacuation().has_resources,
            in_maintenance: status.nodes_in_maintenance(),
            frozen: status.guests_in("freeze"),
            failed: status.guests_in("error"),
            unknown: unknown.map(|unknown| format!("HA's status has {unknown}")),
        }
    }
}

fn unknown_in(status: &BTreeMap<String, Value>) -> Option<Unknown<'_>> {
    let entries = |key: &str| status.get(key).and_then(Value::as_object).into_iter().flatten();
    let is_one_of = |value: &Value, known| value.as_str().is_some_and(|it| is_among(it, known));
    let keys_below = |key| entries(key).filter_map(|(_, entry)| entry.as_object()).flatten();
    let mut unknown_keys = status.keys().filter(|key| !is_among(key, KEYS));
    if let Some(key) = unknown_keys.next() {
        return Some(Unknown::Key(key));
    }
    for (table, known) in [("service_status", SERVICE_KEYS), ("node_request", "maintenance")] {
        if let Some((key, _)) = keys_below(table).find(|(key, _)| !is_among(key, known)) {
            return Some(Unknown::Key(key));
        }
    }
    if entries("node_status").any(|(_, state)| !is_one_of(state, NODE_STATES)) {
        return Some(Unknown::Value("node_status"));
    }
    let mut services = entries("service_status");
    services
        .any(|(_, it)| !is_one_of(&it["state"], SERVICE_STATES))
        .then_some(Unknown::Value("state"))
}
