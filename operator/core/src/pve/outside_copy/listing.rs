//! The volumes that `pvesm list` prints for a storage.

use std::collections::BTreeMap;

/// The first line of `pvesm list`.
const COLUMNS: [&str; 5] = ["Volid", "Format", "Type", "Size", "VMID"];

/// The volumes of a storage, each with its size if that is exact, or why it cannot be listed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Listing {
    Volumes(BTreeMap<String, Option<u64>>),
    Failed(String),
}

impl Listing {
    /// Reads the table of `pvesm list`, whose columns are the volume, its format, type, size and guest.
    pub fn parse(table: &str) -> Self {
        let mut volumes = BTreeMap::new();
        for line in table.lines() {
            let columns: Vec<&str> = line.split_whitespace().collect();
            if columns.is_empty() || columns == COLUMNS {
                continue;
            }
            let Some((volume, size)) = listed_volume(&columns) else {
                return Self::Failed("`pvesm list` has printed an unknown line".to_owned());
            };
            volumes.insert(volume, size);
        }
        Self::Volumes(volumes)
    }
}

/// The name of an ISO image may have spaces, and only some volumes have a guest. An estimated size
/// begins with a tilde, and an unknown one is a dash.
fn listed_volume(columns: &[&str]) -> Option<(String, Option<u64>)> {
    let is_size = |it: &str| it == "-" || it.trim_start_matches('~').parse::<u64>().is_ok();
    let (name, kind, size) = match columns {
        [name @ .., _, kind, size, guest] if is_size(size) && is_size(guest) => (name, kind, size),
        [name @ .., _, kind, size] if is_size(size) => (name, kind, size),
        _ => return None,
    };
    let is_volume = name.first()?.contains(':') && kind.starts_with(char::is_alphabetic);
    is_volume.then(|| (name.join(" "), size.parse().ok()))
}

/// The listings of one node, by storage.
pub type NodeVolumes = BTreeMap<String, Listing>;
