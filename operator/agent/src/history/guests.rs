//! Reads the versions of the store as the timelines of guests.

use std::collections::BTreeMap;

use pvecm_core::pve::datacenter::{Document, NextId};
use pvecm_core::pve::history::guest::{Sight, Timeline};
use pvecm_core::pve::history::paths::{USED_GUEST_IDS, configured_guest};

use super::coverage::Coverage;
use super::store::{Cause, Kind, Store, Version};
use crate::host::used_ids::UsedIds;
use crate::ports::Content;

/// The paths that each guest ID has had.
#[derive(Debug)]
pub(crate) struct GuestIndex<'a> {
    pub store: &'a Store,
    pub coverage: Coverage,
    paths: BTreeMap<u32, Vec<String>>,
    used: UsedIds,
    /// `None` if it is not known.
    next_id: Option<NextId>,
}

impl<'a> GuestIndex<'a> {
    pub fn new(store: &'a Store) -> rusqlite::Result<Self> {
        let mut paths: BTreeMap<u32, Vec<String>> = BTreeMap::new();
        for path in store.paths()? {
            if let Some(id) = configured_guest(&path) {
                paths.entry(id).or_default().push(path);
            }
        }
        let read = |path: &str| -> rusqlite::Result<Vec<u8>> {
            Ok(match store.content(store.current(path)?.as_ref())? {
                Content::File(bytes) => bytes,
                Content::Absent | Content::Directory => Vec::new(),
            })
        };
        let used = UsedIds::of(&[&read(USED_GUEST_IDS)?]);
        let next_id = Document::parse(&read("datacenter.cfg")?).next_id();
        Ok(Self { store, coverage: store.state()?.coverage(), paths, used, next_id })
    }

    /// An ID that Proxmox VE accepts and that no guest has had, by the history and by Proxmox VE's own
    /// list. It is the placeholder `ID` if none is known.
    pub fn free_id(&self) -> String {
        let known = self.next_id.as_ref().filter(|_| !self.used.has_unknown_lines());
        let mut allowed = known.map(|it| it.allowed.clone()).unwrap_or_default();
        let free = allowed.find(|id| !self.paths.contains_key(id) && !self.used.contains(*id));
        free.map_or_else(|| "ID".to_owned(), |id| id.to_string())
    }

    /// Whether Proxmox VE would refuse this ID for a new guest.
    pub fn is_forbidden(&self, id: u32) -> bool {
        self.next_id.as_ref().is_some_and(|rule| {
            !rule.allowed.contains(&id) || rule.refuses_used && self.used.contains(id)
        })
    }

    /// Whether a text that was made from a guest's versions has U+FFFD in the place of their bytes.
    pub fn has_altered_bytes(&self, id: u32, text: &str) -> rusqlite::Result<bool> {
        if !text.contains(char::REPLACEMENT_CHARACTER) {
            return Ok(false);
        }
        for version in self.versions(id)? {
            if let Content::File(bytes) = self.store.content(Some(&version))?
                && std::str::from_utf8(&bytes).is_err()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The guests that have this name, or had it when they were deleted.
    pub fn named(&self, name: &str) -> rusqlite::Result<Vec<u32>> {
        let mut ids = Vec::new();
        for &id in self.paths.keys() {
            let newest = self.versions(id)?.into_iter().rfind(|it| it.kind == Kind::File);
            let Content::File(bytes) = self.store.content(newest.as_ref())? else { continue };
            let text = String::from_utf8_lossy(&bytes);
            let own = text.lines().take_while(|line| !line.starts_with('['));
            let mut settings = own.filter_map(|line| line.split_once(':'));
            if settings
                .any(|(key, value)| matches!(key, "name" | "hostname") && value.trim() == name)
            {
                ids.push(id);
            }
        }
        Ok(ids)
    }

    /// The versions of an ID's configuration on all nodes, the oldest first.
    pub fn versions(&self, id: u32) -> rusqlite::Result<Vec<Version>> {
        let mut versions = Vec::new();
        for path in self.paths.get(&id).into_iter().flatten() {
            versions.extend(self.store.versions(path)?);
        }
        versions.sort_by_key(|version| version.id);
        Ok(versions)
    }

    pub fn timeline(&self, id: u32) -> rusqlite::Result<Timeline> {
        let mut timeline = Timeline::new(id);
        // A move deletes one path and writes another in the same batch.
        for batch in self.versions(id)?.chunk_by(|a, b| a.batch == b.batch) {
            let version = batch.iter().find(|it| it.kind == Kind::File).unwrap_or(&batch[0]);
            let content = self.store.content(Some(version))?;
            let file = match &content {
                Content::File(bytes) => Some((version.path.as_str(), bytes.as_slice())),
                Content::Absent | Content::Directory => None,
            };
            timeline.push(version.id, version.writing.time_secs, self.sight(version), file);
        }
        Ok(timeline)
    }

    fn sight(&self, version: &Version) -> Sight {
        if version.cause == Cause::Merge {
            Sight::Merged
        } else if self.coverage.gap_before(version.batch).is_some() {
            Sight::AfterGap
        } else {
            Sight::Watched
        }
    }
}
