//! Lays a description over a stored spec. Every field that the description does not know stays.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::pve::datacenter::Traffic;
use serde_json::{Map, Value, json};

use super::describe::Description;
use super::fields::{self, Home};
use super::values::list_key;
use crate::cluster::{PveClusterSpec, Transfer};

/// Which fields take their value from the description.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Coverage {
    /// All that it knows. The nodes and the links become those of corosync.conf.
    All,
    /// The settings that the stored spec has. The others stay unmanaged, and the nodes stay.
    Stated,
}

/// The stored spec with the values of a description.
pub fn overlay(
    stored: &PveClusterSpec,
    description: &Description,
    coverage: Coverage,
) -> serde_json::Result<PveClusterSpec> {
    let mut stored = stored.clone();
    let mut found = description.spec.clone();
    match coverage {
        Coverage::All => {
            take_back_pending_renames(&mut stored, &found);
            drop_contradicted_addresses(&mut stored, description);
        }
        Coverage::Stated => {
            follow_links(&mut stored, &found);
            keep_unlisted_votes(&mut found, &stored);
        }
    }
    let merged = merge("spec", &json!(stored), &json!(found), coverage);
    let mut spec: PveClusterSpec = serde_json::from_value(merged)?;
    follow_line(&mut spec.migration, description.lines.get(&Traffic::Migration));
    follow_line(&mut spec.replication, description.lines.get(&Traffic::Replication));
    Ok(spec)
}

/// The spec without its requests, which mean nothing for a cluster that is formed again.
pub fn without_requests(spec: &PveClusterSpec) -> serde_json::Result<PveClusterSpec> {
    let mut value = json!(spec);
    remove_requests("spec", &mut value);
    serde_json::from_value(value)
}

fn remove_requests(path: &str, value: &mut Value) {
    match value {
        Value::Object(section) => section.retain(|name, inner| {
            let path = format!("{path}.{name}");
            remove_requests(&path, inner);
            !fields::homes_in(&path).all(|home| home == Home::Request)
        }),
        Value::Array(items) => {
            for item in items {
                remove_requests(&format!("{path}[]"), item);
            }
        }
        _scalar => {}
    }
}

/// Merges a part of two specs. A null stands for a part that a spec lacks.
fn merge(path: &str, stored: &Value, found: &Value, coverage: Coverage) -> Value {
    let homes: Vec<Home> = fields::homes_in(path).collect();
    let is_in_file = |home: &Home| match coverage {
        Coverage::All => matches!(home, Home::Corosync | Home::Nodelist),
        Coverage::Stated => *home == Home::Corosync,
    };
    if stored.is_null() {
        return if coverage == Coverage::All { found.clone() } else { Value::Null };
    }
    if homes.iter().all(is_in_file) && (coverage == Coverage::All || !stored.is_object()) {
        return found.clone();
    }
    if !homes.iter().any(is_in_file) {
        return stored.clone();
    }
    if stored.is_array() {
        return merge_list(path, stored, found, coverage);
    }
    let names = [stored, found].into_iter().filter_map(Value::as_object).flat_map(Map::keys);
    let mut section = Map::new();
    for name in names.collect::<BTreeSet<_>>() {
        let value = merge(&format!("{path}.{name}"), &stored[name], &found[name], coverage);
        if !value.is_null() {
            section.insert(name.clone(), value);
        }
    }
    if section.is_empty() { Value::Null } else { section.into() }
}

fn merge_list(path: &str, stored: &Value, found: &Value, coverage: Coverage) -> Value {
    let path = format!("{path}[]");
    let listed = if coverage == Coverage::All { found } else { stored };
    let merge_entry = |entry: &Value| match same_entry(found, entry) {
        Value::Null => entry.clone(),
        in_file => merge(&path, same_entry(stored, entry), in_file, coverage),
    };
    listed.as_array().into_iter().flatten().map(merge_entry).collect()
}

fn same_entry<'a>(list: &'a Value, entry: &Value) -> &'a Value {
    let mut entries = list.as_array().into_iter().flatten();
    entries.find(|other| list_key(other) == list_key(entry)).unwrap_or(&Value::Null)
}

/// A node that still has its previous name keeps its other fields under that name.
fn take_back_pending_renames(stored: &mut PveClusterSpec, found: &PveClusterSpec) {
    let is_listed = |name: &String| found.nodes.iter().any(|node| node.name == *name);
    for node in stored.nodes.iter_mut().filter(|node| !is_listed(&node.name)) {
        if let Some(previous) = node.previous_name.take_if(|name| is_listed(name)) {
            node.name = previous;
        }
    }
}

/// A management address that the hosts do not have would move them, so it leaves the spec.
fn drop_contradicted_addresses(stored: &mut PveClusterSpec, description: &Description) {
    let mut present = Vec::new();
    for node in &mut stored.nodes {
        let Some(own) = description.addresses.get(&node.name) else { continue };
        node.management_address.take_if(|stated| stated.parse::<IpAddr>() != Ok(own.addr()));
        present.push(own.addr());
    }
    stored.management.take_if(|management| {
        let network = management.network.as_ref().and_then(|text| text.parse::<IpNet>().ok());
        network.is_some_and(|network| present.iter().any(|own| !network.contains(own)))
    });
}

/// The list of links is complete, so it follows a link that was added or removed.
fn follow_links(stored: &mut PveClusterSpec, found: &PveClusterSpec) {
    let stated = stored.link_numbers();
    for number in stated.difference(&found.link_numbers()) {
        stored.remove_link(*number);
    }
    for link in found.links.iter().filter(|link| !stated.contains(&link.number)) {
        stored.link_mut(link.number).clone_from(link);
        stored.copy_addresses(found, link.number);
    }
}

/// A description omits a single vote, but stated votes are to stay managed.
fn keep_unlisted_votes(found: &mut PveClusterSpec, stored: &PveClusterSpec) {
    for node in &mut found.nodes {
        if stored.nodes.iter().any(|it| it.name == node.name && it.votes.is_some()) {
            node.votes.get_or_insert(1);
        }
    }
}

/// A line that does not manage its network goes on not to.
fn follow_line(stated: &mut Option<Transfer>, present: Option<&Transfer>) {
    if let Some((stated, present)) = stated.as_mut().zip(present) {
        let network = present.network.clone().filter(|_| stated.network.is_some());
        *stated = Transfer::of_type(present.kind, network);
    }
}
