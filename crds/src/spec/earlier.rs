//! The way back to earlier values, for both `undo` and `Revert`.
//!
//! What a spec does not mention stays as it is. So a spec leads back only if it states the earlier values.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::conf::Config;
use pvecm_core::rollout::ManagedCluster;
use pvecm_core::situation::observed::ObservedCluster;
use serde_json::{Value, json};

use super::describe::Description;
use super::fields::{self, DEVICE, Home, LINK, NETWORK, Unset};
use super::values::{self, NO_DEVICE, Values, list_key};
use crate::cluster::{LinkAddress, PveClusterSpec};
use crate::reference::HostRef;

/// Why no spec leads back.
#[derive(Debug, thiserror::Error)]
pub enum NoWayBack {
    /// The name of a setting whose earlier value no spec can state.
    #[error(
        "`{0}` had no value, and corosync derived it from the token timeout; set one with `kubectl pvecm edit`"
    )]
    Derived(String),
    /// The spec's type refuses an earlier value.
    #[error("an earlier value is invalid")]
    Invalid(#[from] serde_json::Error),
}

/// The spec before an edit, with the values that the hosts have now for what only the edit sets.
pub fn way_back(
    before: &PveClusterSpec,
    after: &PveClusterSpec,
    state: &ManagedCluster,
) -> serde_json::Result<PveClusterSpec> {
    let networks = before.networks.iter().filter_map(|it| it.network.parse().ok()).collect();
    let present = values::present(before, state, &networks);
    let stated = values::stated(before);
    let edited = values::stated(&with_names_of(before, after));
    let mut earlier = BTreeMap::new();
    let mut touches_links = false;
    for (field, value) in present.iter().filter(|(field, _)| !stated.contains_key(*field)) {
        if is_lost(field, value.as_ref(), &edited, &stated) {
            touches_links |= field.starts_with("spec.links[");
            let value = value.clone().or_else(|| default_of(field));
            earlier.extend(
                value.filter(|value| can_state(field, value)).map(|it| (field.clone(), it)),
            );
        }
    }
    let mut spec = serde_json::from_value(with_values(before, &earlier, touches_links, &present))?;
    rename_back(&mut spec, after);
    Ok(spec)
}

/// Whether an edit takes the present value of a setting away.
fn is_lost(field: &str, present: Option<&String>, edited: &Values, stated: &Values) -> bool {
    if let Some(new) = edited.get(field) {
        return new.as_ref() != present;
    }
    let section = field.rsplit_once('.').map_or(field, |(section, _)| section);
    // A link that is removed and added again would come back with the defaults.
    let is_link_removed = fields::shape(section) == LINK && edited.get(section) == Some(&None);
    // The former gateway is removed together with its network.
    let network = "spec.management.network";
    let is_network_moved = section == "spec.management"
        && edited.contains_key(network)
        && !stated.contains_key(network);
    present.is_some() && (is_link_removed || is_network_moved)
}

/// The spec before the edit says which links and networks exist, and where the links are. The
/// certificates of an earlier QDevice are gone.
fn can_state(field: &str, value: &str) -> bool {
    match fields::shape(field).as_str() {
        LINK | NETWORK | "spec.links[].network" => false,
        DEVICE => value == NO_DEVICE,
        _other => true,
    }
}

fn default_of(field: &str) -> Option<String> {
    match fields::row(field)?.unset {
        Unset::Default(value) => Some(value.to_owned()),
        Unset::Derived | Unset::Never => None,
    }
}

/// A spec whose nodes are named as their hosts are in another one.
fn with_names_of(names: &PveClusterSpec, spec: &PveClusterSpec) -> PveClusterSpec {
    let mut spec = spec.clone();
    for node in &mut spec.nodes {
        if let Some(same) = names.nodes.iter().find(|it| it.host() == node.host()) {
            node.name.clone_from(&same.name);
        }
    }
    spec
}

fn rename_back(spec: &mut PveClusterSpec, after: &PveClusterSpec) {
    for node in &mut spec.nodes {
        let host = node.host();
        if let Some(later) = after.nodes.iter().find(|it| it.host() == host && it.name != node.name)
        {
            node.previous_name = Some(later.name.clone());
            node.host_ref = Some(HostRef { name: host });
        }
    }
}

/// A version of corosync.conf.
#[derive(Debug)]
pub struct Version {
    /// The file.
    pub config: Config,
    /// What it says in the fields of the spec.
    pub description: Description,
}

/// Sets what differs between two versions of corosync.conf to its earlier value, and keeps everything
/// else.
pub fn take_back(
    spec: &PveClusterSpec,
    before: &Version,
    after: &Version,
) -> Result<PveClusterSpec, NoWayBack> {
    let mut spec = spec.clone();
    restore_links(&mut spec, before.description.spec(), after.description.spec());
    let settings =
        |config| values::of_config(before.description.spec(), config, &ObservedCluster::default());
    let old = settings(&before.config);
    let new = settings(&after.config);
    let mut earlier = BTreeMap::new();
    for (field, value) in old.iter().filter(|(field, value)| new.get(*field) != Some(value)) {
        if fields::row(field).is_some_and(|row| row.home == Home::Corosync) {
            let derived =
                || NoWayBack::Derived(field.rsplit('.').next().unwrap_or(field).to_owned());
            earlier.insert(
                field.clone(),
                value.clone().or_else(|| default_of(field)).ok_or_else(derived)?,
            );
        }
    }
    let touches_links = earlier.keys().any(|field| field.starts_with("spec.links["));
    Ok(serde_json::from_value(with_values(&spec, &earlier, touches_links, &old))?)
}

fn restore_links(spec: &mut PveClusterSpec, before: &PveClusterSpec, after: &PveClusterSpec) {
    for added in after.link_numbers().difference(&before.link_numbers()) {
        spec.remove_link(*added);
    }
    for number in before.link_numbers() {
        if place_of(before, number) != place_of(after, number) {
            spec.copy_addresses(before, number);
        }
    }
}

/// The network and the addresses of a link.
fn place_of(spec: &PveClusterSpec, number: i32) -> (Option<&String>, Vec<&LinkAddress>) {
    let addresses = spec.nodes.iter().flat_map(|node| &node.addresses);
    let network = spec.link(number).and_then(|link| link.network.as_ref());
    (network, addresses.filter(|address| address.link == number).collect())
}

/// The spec with these values. A section that they open gets its required field from `present`.
pub(crate) fn with_values(
    spec: &PveClusterSpec,
    values: &BTreeMap<String, String>,
    touches_links: bool,
    present: &Values,
) -> Value {
    let mut json = json!(spec);
    // A list of links is complete, so it has to name all that stay.
    if spec.links.is_empty() && touches_links {
        let numbers = link_numbers(spec, present).into_iter();
        json["links"] = numbers.map(|number| json!({"number": number})).collect();
    }
    for (field, value) in values {
        write(&mut json, field, value);
    }
    complete(&mut json, "spec.totem.compression", "model", present);
    complete(&mut json, "spec.management", "network", present);
    for key in ["migration", "replication"] {
        complete(&mut json, &format!("spec.{key}"), "type", present);
        let Some(line) = json.get_mut(key).and_then(Value::as_object_mut) else { continue };
        match line.get("type").and_then(Value::as_str) {
            Some("Default") => line.remove("network"),
            Some("Insecure") => line.insert("unencryptedTraffic".into(), "Accepted".into()),
            _secure => line.remove("unencryptedTraffic"),
        };
    }
    json
}

/// The links that exist or are stated.
fn link_numbers(spec: &PveClusterSpec, present: &Values) -> BTreeSet<i32> {
    let links =
        present.iter().filter(|(field, value)| value.is_some() && fields::shape(field) == LINK);
    let numbers = links.filter_map(|(field, _)| fields::list_keys(field).next()?.parse().ok());
    numbers.chain(spec.link_numbers()).collect()
}

/// Gives a section its required field, with the present value.
fn complete(spec: &mut Value, section: &str, required: &str, present: &Values) {
    let pointer = section.trim_start_matches("spec").replace('.', "/");
    let is_missing = spec.pointer(&pointer).is_some_and(|fields| fields[required].is_null());
    let field = format!("{section}.{required}");
    if is_missing && let Some(Some(value)) = present.get(&field) {
        write(spec, &field, value);
    }
}

/// Sets a field, unless it is in an entry that its list lacks.
fn write(spec: &mut Value, field: &str, value: &str) {
    let mut place = spec;
    for segment in field.split('.').skip(1) {
        place = match segment.trim_end_matches(']').split_once('[') {
            None => &mut place[segment],
            Some((list, key)) => {
                let items = place.get_mut(list).and_then(Value::as_array_mut);
                let mut items = items.into_iter().flatten();
                let Some(item) = items.find(|item| list_key(item).as_deref() == Some(key)) else {
                    return;
                };
                item
            }
        };
    }
    *place = serde_json::from_str(value).unwrap_or_else(|_| value.into());
}
