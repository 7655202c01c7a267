//! The specs before the last edits, which `undo` restores. They are kept in an annotation.
//!
//! What a spec does not mention stays as it is. So once an edit has changed the cluster, the spec before
//! it may not lead back. Each step therefore also has that spec with the values that the cluster had.

use kube::ResourceExt as _;
use pvecm_core::ids::Digest;
use pvecm_crds::PveCluster;
use pvecm_crds::change::Outcome;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::user;
use crate::source::live::{self, ClusterSnapshot};
use crate::source::present::{self, default_of, find, name_address};

/// The annotation. Its value is [`Earlier`] as JSON.
pub const EARLIER: &str = "pvecm.io/earlier-specs";
const MOST_STEPS: usize = 10;
/// All annotations of an object may have 256 KiB, and kubectl's has a copy of this one.
const MOST_BYTES: usize = 64 << 10;

/// The last edits, the oldest first.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Earlier {
    /// Of the spec after the last step. Another tool has edited the spec if that differs.
    digest: String,
    steps: Vec<Step>,
}

/// One edit.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Step {
    /// The command that has made it.
    pub command: String,
    /// The generation that it has written.
    generation: i64,
    before: Value,
    /// `before`, with the earlier values of what only the edit has set.
    way_back: Value,
}

/// A pause is no edit.
fn without_pause(cluster: &PveCluster) -> Value {
    let mut spec = json!(cluster.spec);
    spec["rollout"].as_object_mut().map(|rollout| rollout.remove("paused"));
    spec
}

fn digest(cluster: &PveCluster) -> String {
    Digest::of(without_pause(cluster).to_string().as_bytes()).to_string()
}

impl Earlier {
    /// The edits that have led to this spec.
    pub fn of(cluster: &PveCluster) -> Self {
        let stored =
            cluster.annotations().get(EARLIER).and_then(|it| serde_json::from_str::<Self>(it).ok());
        stored.filter(|it| it.digest == digest(cluster)).unwrap_or_default()
    }

    pub fn last(&self) -> Option<&Step> {
        self.steps.last()
    }

    /// The number of edits since the spec had this generation.
    pub fn count_after(&self, generation: i64) -> usize {
        self.steps.iter().filter(|step| step.generation > generation).count()
    }

    /// The annotation for the edited cluster of a snapshot.
    pub(super) fn after(
        live: &PveCluster,
        edited: &ClusterSnapshot,
        is_undo: bool,
    ) -> Option<String> {
        let mut steps = Self::of(live).steps;
        let (before, after) = (without_pause(live), without_pause(&edited.cluster));
        if is_undo {
            steps.pop();
        } else if before != after {
            let generation = edited.cluster.metadata.generation.unwrap_or_default();
            let way_back = way_back(before.clone(), &after, edited);
            steps.push(Step { command: user::command(), generation, before, way_back });
        }
        while steps.len() > MOST_STEPS || json!(steps).to_string().len() > MOST_BYTES {
            steps.remove(0);
        }
        steps.first()?;
        Some(json!(Self { digest: digest(&edited.cluster), steps }).to_string())
    }
}

impl Step {
    /// Replaces a spec with the one that takes this edit back.
    pub fn restore(&self, spec: &mut Value, now: &ClusterSnapshot) {
        let mut later = now.changes.iter().filter(|it| it.spec.plan.generation >= self.generation);
        let has_acted = later.any(|change| {
            let is_taken_back = change.outcome() == Some(Outcome::RolledBack);
            live::released(change) > i32::from(is_taken_back)
        });
        replace_but_pause(spec, if has_acted { &self.way_back } else { &self.before });
    }
}

/// Replaces a spec with an earlier one. `rollout.paused` stays as it is, or absent.
pub fn replace_but_pause(spec: &mut Value, earlier: &Value) {
    let paused = spec["rollout"].get("paused").cloned();
    spec.clone_from(earlier);
    match paused {
        Some(paused) => spec["rollout"]["paused"] = paused,
        None => drop(spec["rollout"].as_object_mut().and_then(|rollout| rollout.remove("paused"))),
    }
}

fn way_back(mut spec: Value, after: &Value, snapshot: &ClusterSnapshot) -> Value {
    let Some(now) = present::spec(&snapshot.observed()) else { return spec };
    for section in ["totem", "logging"] {
        for (key, value) in unmanaged(&spec[section], &after[section], &now[section], 0) {
            spec[section][key] = value;
        }
    }
    for key in ["migration", "replication"] {
        let lacks_network = spec[key]["network"].is_null() && !after[key]["network"].is_null();
        if (spec[key].is_null() && !after[key].is_null() || lacks_network) && !now[key].is_null() {
            spec[key] = now[key].clone();
        }
    }
    let has_device =
        snapshot.cluster.reported().and_then(|it| it.quorum.as_ref()?.device).is_some();
    if spec["quorum"]["device"].is_null() && !after["quorum"]["device"].is_null() && !has_device {
        spec["quorum"]["device"] = json!({"type": "None"});
    }
    add_links(&mut spec, after, &now);
    add_nodes(&mut spec, after, &now, snapshot);
    spec
}

/// The present values of the fields that only `after` sets.
fn unmanaged(before: &Value, after: &Value, now: &Value, link: u8) -> Vec<(String, Value)> {
    let keys = after.as_object().into_iter().flat_map(|fields| fields.keys());
    let value = |key: &String| now.get(key).cloned().or_else(|| default_of(key, link));
    let new = keys.filter(|key| before[key].is_null() && *key != "network");
    new.filter_map(|key| Some((key.clone(), value(key)?))).collect()
}

fn add_links(spec: &mut Value, after: &Value, now: &Value) {
    let mut links = spec["links"].as_array().cloned().unwrap_or_default();
    // Without a list, the links are those of the nodes' addresses.
    let is_implicit = links.is_empty();
    if is_implicit {
        links.extend(
            now["links"].as_array().into_iter().flatten().map(|it| json!({"number": it["number"]})),
        );
    }
    let mut has_changed = false;
    for link in &mut links {
        let number = link["number"].clone();
        let (later, present) =
            (find(&after["links"], "number", &number), find(&now["links"], "number", &number));
        let number = number.as_u64().and_then(|it| it.try_into().ok()).unwrap_or_default();
        // A link that is removed and added again would come back with the defaults.
        for (key, value) in
            unmanaged(link, if later.is_null() { present } else { later }, present, number)
        {
            (link[key], has_changed) = (value, true);
        }
    }
    if has_changed {
        spec["links"] = links.into();
    }
}

fn add_nodes(spec: &mut Value, after: &Value, now: &Value, snapshot: &ClusterSnapshot) {
    let (observed, mut management) = (snapshot.observed(), None);
    let moves_network = spec["management"].is_null() && !after["management"].is_null();
    for node in spec["nodes"].as_array_mut().into_iter().flatten() {
        let host = host_of(node);
        let Some(later) =
            after["nodes"].as_array().into_iter().flatten().find(|it| host_of(it) == host)
        else {
            continue;
        };
        if later["name"] != node["name"] {
            (node["previousName"], node["hostRef"]) =
                (later["name"].clone(), json!({"name": host}));
        }
        if node["votes"].is_null() && !later["votes"].is_null() {
            node["votes"] =
                find(&now["nodes"], "name", &node["name"])["votes"].as_u64().unwrap_or(1).into();
        }
        let view = observed.hosts.iter().find(|(name, _)| name.as_str() == host);
        let Some((name, address)) = view.and_then(|(name, view)| Some((name, name_address(view)?)))
        else {
            continue;
        };
        if node["managementAddress"].is_null() && !later["managementAddress"].is_null() {
            node["managementAddress"] = address.addr().to_string().into();
        }
        let settings =
            snapshot.hosts.get(name).and_then(|it| it.status.as_ref()?.settings.as_ref());
        let mut gateways = settings.into_iter().flat_map(|it| &it.gateways);
        let gateway =
            gateways.find(|it| it.parse().is_ok_and(|ip: std::net::IpAddr| address.contains(&ip)));
        management = management.or(Some((address.trunc(), gateway)));
    }
    if let Some((network, gateway)) = management.filter(|_| moves_network) {
        spec["management"] = json!({"network": network.to_string()});
        if let Some(gateway) = gateway {
            spec["management"]["gateway"] = gateway.as_str().into();
        }
    }
}

fn host_of(node: &Value) -> String {
    let named = node["hostRef"]["name"].as_str().or_else(|| node["name"].as_str());
    named.unwrap_or_default().to_ascii_lowercase()
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{HISTORY_RELEASES, stored};
    use pvecm_crds::cases::lost;

    use super::*;

    /// The steps count only while the spec has their digest, so its serialisation must not change.
    #[test]
    fn the_edit_of_a_released_plugin_can_be_undone() {
        for release in HISTORY_RELEASES {
            let cluster: PveCluster =
                serde_json::from_str(&stored(release, "edited-cluster.json")).unwrap();
            let released = serde_json::from_str(&cluster.annotations()[EARLIER]).unwrap();
            let earlier = Earlier::of(&cluster);
            assert_eq!(lost(&released, &json!(earlier)), [""; 0]);

            let mut spec = json!(cluster.spec);
            assert_eq!(spec["links"][1]["priority"], 30);
            let (hosts, changes) = ([].into(), Vec::new());
            let snapshot = ClusterSnapshot { cluster, hosts, witness: None, changes };
            earlier.last().unwrap().restore(&mut spec, &snapshot);
            assert_eq!(spec["links"][1]["priority"], 10);
        }
    }
}
