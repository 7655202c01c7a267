//! Flattens a file or a cmap into one map of keys, so that they can be compared.
//!
//! Keys are dotted paths with a label in brackets for repeated sections, as in
//! [`What::Key`](super::What): `nodelist.node[n1].quorum_votes`, `totem.interface[0].mcastport`.
//! cmap numbers nodes by their position in the file. Here they are labelled by name instead.

use std::collections::BTreeMap;

use super::document::Document;
use super::settings::{Keys, Settings};

/// Values by flattened key.
pub type Flat = BTreeMap<String, String>;

/// Flattens a file of any dialect.
pub fn flat(document: &Document) -> Flat {
    let settings = Settings::of(document);
    let mut all = Flat::new();
    let mut take = |place: &str, keys: &Keys| {
        all.extend(keys.iter().map(|(key, w)| (format!("{place}.{key}"), w.value.clone())));
    };
    for node in &settings.nodes {
        take(&format!("nodelist.node[{}]", node.label()), &node.keys);
    }
    for (link, keys) in &settings.interfaces {
        take(&format!("totem.interface[{link}]"), keys);
    }
    for (place, keys) in &settings.others {
        take(&place.to_string(), keys);
    }
    all.retain(|key, _| !is_in_name(key));
    all
}

/// Detects `linknumber`, which is already part of the section label and has no cmap key.
fn is_in_name(key: &str) -> bool {
    key.ends_with("].linknumber")
}

/// Flattens a running daemon's cmap. Keys outside nodes and interfaces keep their names.
pub fn flat_cmap(values: &BTreeMap<String, String>) -> Flat {
    let name = |place: &str| {
        let of = |key: &str| values.get(&format!("nodelist.node.{place}.{key}")).cloned();
        of("name").or_else(|| of("ring0_addr")).unwrap_or_else(|| place.to_owned())
    };
    let renamed = |key: &str| {
        if let Some((place, rest)) = split(key, "nodelist.node.") {
            return format!("nodelist.node[{}].{rest}", name(place));
        }
        match split(key, "totem.interface.") {
            Some((link, rest)) => format!("totem.interface[{link}].{rest}"),
            None => key.to_owned(),
        }
    };
    let all = values.iter().map(|(key, value)| (renamed(key), value.clone()));
    all.filter(|(key, _)| !is_in_name(key)).collect()
}

fn split<'k>(key: &'k str, tree: &str) -> Option<(&'k str, &'k str)> {
    key.strip_prefix(tree)?.split_once('.')
}

/// Splits a flattened key into the section path and name that [`find`](super::keys::find) expects.
pub fn section_and_name(key: &str) -> Option<(String, &str)> {
    let (place, name) = key.rsplit_once('.')?;
    let open = place.find('[').unwrap_or(place.len());
    Some((place[..open].to_owned(), name))
}
