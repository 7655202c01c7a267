//! Test objects that validation must accept or refuse. This crate's tests check them against the
//! CEL rules, and the end-to-end tests against a real API server.

pub mod extreme;
mod full_spec;

pub use full_spec::{full_spec, leaves, lost_outside_of_corosync};

use std::fmt::Display;

use serde::Deserialize;
use serde_json::{Value, json};

use crate::yaml;

/// One object and the expected validation result.
#[derive(Debug, Clone, PartialEq)]
pub struct Case {
    /// A description of the case.
    pub name: String,
    /// The existing object for an update, or `None` for a create.
    pub old: Option<Value>,
    /// The object that is sent.
    pub object: Value,
    /// A part of the expected error message, or `None` if the object must be accepted.
    pub refused: Option<String>,
    /// The object is sent to the subresource `status`.
    pub status: bool,
    /// The schema decides this case, not a CEL rule, so it needs a real API server.
    pub schema_only: bool,
}

#[derive(Deserialize)]
struct File {
    base: Value,
    cases: Vec<Entry>,
}

/// `object` and `old` are merge patches over the file's `base`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    name: String,
    #[serde(default)]
    old: Option<Value>,
    object: Value,
    #[serde(default)]
    refused: Option<String>,
    #[serde(default)]
    status: bool,
    #[serde(default)]
    by: Option<By>,
}

#[derive(Deserialize, PartialEq)]
#[serde(rename_all = "camelCase")]
enum By {
    Schema,
}

/// Every case, including a full-size cluster that must be accepted.
pub fn all() -> Result<Vec<Case>, yaml::YamlError> {
    let files = [
        include_str!("../tests/cases/clusters.yaml"),
        include_str!("../tests/cases/hosts.yaml"),
        include_str!("../tests/cases/changes.yaml"),
    ];
    let mut cases = vec![accepted("a cluster of full size", full_size())];
    for file in files {
        let File { base, cases: entries } = yaml::read(file)?;
        cases.extend(entries.into_iter().map(|entry| case(&base, entry)));
    }
    Ok(cases)
}

/// The objects of a `List`.
pub fn listed(text: &str) -> Result<Vec<Value>, yaml::YamlError> {
    let mut list: Value = yaml::read(text)?;
    Ok(list["items"].as_array_mut().map(std::mem::take).unwrap_or_default())
}

/// Lists the fields that were removed or changed. Added fields are ignored.
pub fn lost(before: &Value, now: &Value) -> Vec<String> {
    let at = |name: &dyn Display, lost: Vec<String>| {
        lost.into_iter().map(|rest| format!(".{name}{rest}")).collect::<Vec<_>>()
    };
    match (before, now) {
        (Value::Object(before), Value::Object(now)) => {
            let lose = |(name, before): (&String, &Value)| {
                at(name, lost(before, now.get(name).unwrap_or(&Value::Null)))
            };
            before.iter().flat_map(lose).collect()
        }
        (Value::Array(before), Value::Array(now)) if before.len() == now.len() => {
            let pairs = before.iter().zip(now).enumerate();
            pairs.flat_map(|(index, (before, now))| at(&index, lost(before, now))).collect()
        }
        (before, now) if before == now => Vec::new(),
        (before, now) => vec![format!(": {before} is {now}")],
    }
}

fn case(base: &Value, entry: Entry) -> Case {
    let Entry { name, old, object, refused, status, by } = entry;
    Case {
        name,
        old: old.map(|patch| merged(base, &patch)),
        object: merged(base, &object),
        refused,
        status,
        schema_only: by == Some(By::Schema),
    }
}

fn accepted(name: &str, object: Value) -> Case {
    Case {
        name: name.to_owned(),
        old: None,
        object,
        refused: None,
        status: false,
        schema_only: false,
    }
}

/// JSON merge patch (RFC 7396).
fn merged(base: &Value, patch: &Value) -> Value {
    let Value::Object(changes) = patch else { return patch.clone() };
    let mut fields = base.as_object().cloned().unwrap_or_default();
    for (name, change) in changes {
        let before = fields.remove(name).unwrap_or_default();
        if !change.is_null() {
            fields.insert(name.clone(), merged(&before, change));
        }
    }
    Value::Object(fields)
}

/// 64 nodes with names of full length and an address on each of 8 links.
pub fn full_size() -> Value {
    let nodes: Vec<Value> = (1..=64)
        .map(|node| {
            let addresses: Vec<Value> = (0..8)
                .map(|link| json!({ "link": link, "address": format!("fd00:{link}::{node:x}") }))
                .collect();
            let name = format!("{node:0>63}");
            json!({
                "name": name, "hostRef": { "name": name }, "nodeId": node, "votes": 1,
                "addresses": addresses,
            })
        })
        .collect();
    let links: Vec<Value> = (0..8)
        .map(|link| {
            json!({
                "number": link, "network": format!("fd00:{link}::/64"), "priority": link,
                "pingIntervalMillis": 200, "pingTimeoutMillis": 400, "pingPrecision": 2048,
                "pongCount": 2, "port": 5405 + link,
            })
        })
        .collect();
    json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
        "metadata": { "name": "full-size" },
        "spec": { "clusterName": "full-size-15-ch", "nodes": nodes, "links": links,
            "totem": { "transport": "Knet", "crypto": { "cipher": "AES256", "hash": "SHA256" } },
            "quorum": { "device": { "type": "Managed", "hostRef": { "name": "w1" } } },
        },
    })
}
