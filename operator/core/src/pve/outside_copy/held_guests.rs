//! The list of the guests at the time of a restore. pmxcfs limits a file to 1 MiB, so a long list has
//! several files.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::files::{Guest, Write};
use crate::pve::guest_config::GuestConfig;
use crate::pve::history::guest::is_same_guest;

/// The first file. A hold of version 0.2.0 has none.
pub const HELD_GUESTS: &str = "pvecm-held-guests.json";
const FURTHER_PARTS: &str = "pvecm-held-guests.part-";
/// This leaves room in the first file for the IDs of more than 45,000 released guests.
const BYTES_PER_PART: usize = 512 << 10;

/// Whether a path below /etc/pve is one of the list's files.
pub fn is_part_of_list(path: &str) -> bool {
    let number = path.strip_prefix(FURTHER_PARTS).and_then(|rest| rest.strip_suffix(".json"));
    path == HELD_GUESTS || number.is_some_and(|number| number.parse::<u32>().is_ok())
}

/// The path of a file of the list that cannot be read.
#[derive(Debug)]
pub struct DamagedList(pub String);

/// The stored form of one file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldGuests {
    /// The lines of each configuration that tell it from a later guest with the same ID.
    marks: BTreeMap<u32, Marks>,
    /// Only the first file has any.
    released: BTreeSet<u32>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Marks {
    is_container: bool,
    lines: String,
}

/// All files of the list.
#[derive(Debug, Default)]
pub(super) struct HeldList {
    first: HeldGuests,
    /// By their paths.
    further: BTreeMap<String, HeldGuests>,
}

impl HeldList {
    pub fn read(files: &BTreeMap<String, String>) -> Result<Self, DamagedList> {
        let mut further = BTreeMap::new();
        for (path, text) in files.iter().filter(|(path, _)| is_part_of_list(path)) {
            let part = serde_json::from_str(text).map_err(|_| DamagedList(path.clone()))?;
            further.insert(path.clone(), part);
        }
        Ok(Self { first: further.remove(HELD_GUESTS).unwrap_or_default(), further })
    }

    /// The files in which all these guests are held.
    pub fn first_writes<'a>(
        guests: impl Iterator<Item = Guest<'a>>,
    ) -> serde_json::Result<Vec<Write>> {
        let mut parts = Vec::new();
        let mut part = HeldGuests::default();
        let mut bytes = 0;
        for Guest { id, is_container, config, .. } in guests {
            let marks = Marks { is_container, lines: config.identifying_lines() };
            let size = serde_json::to_string(&(id, &marks))?.len();
            if bytes + size > BYTES_PER_PART {
                parts.push(std::mem::take(&mut part));
                bytes = 0;
            }
            part.marks.insert(id, marks);
            bytes += size;
        }
        parts.push(part);
        let mut writes = Vec::new();
        for (number, part) in (1..).zip(parts) {
            let path = match number {
                1 => HELD_GUESTS.to_owned(),
                _ => format!("{FURTHER_PARTS}{number}.json"),
            };
            writes.push((path, Some(serde_json::to_string(&part)?)));
        }
        Ok(writes)
    }

    pub fn is_released(&self, id: u32) -> bool {
        self.first.released.contains(&id)
    }

    /// Whether the ID has passed to another guest since the restore.
    pub fn is_replaced(&self, guest: &Guest<'_>) -> bool {
        let mut parts = [&self.first].into_iter().chain(self.further.values());
        parts.find_map(|part| part.marks.get(&guest.id)).is_some_and(|marks| {
            let restored = GuestConfig::new(marks.lines.as_bytes());
            let present = GuestConfig::new(guest.config.identifying_lines().as_bytes());
            marks.is_container != guest.is_container || !is_same_guest(&restored, &present)
        })
    }

    pub fn with_released(&self, ids: &BTreeSet<u32>) -> serde_json::Result<Write> {
        let mut first = self.first.clone();
        first.released.extend(ids);
        Ok((HELD_GUESTS.to_owned(), Some(serde_json::to_string(&first)?)))
    }

    pub fn removals(&self) -> impl Iterator<Item = Write> {
        self.further.keys().cloned().chain([HELD_GUESTS.to_owned()]).map(|path| (path, None))
    }
}
