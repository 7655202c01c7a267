//! Reads the versions of the store as the timelines of guests.

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use pvecm_core::pve::datacenter::{Document, NextId};
use pvecm_core::pve::history::guest::{Sight, Timeline};
use pvecm_core::pve::history::paths::{USED_GUEST_IDS, configured_guest};

use super::coverage::Coverage;
use super::store::{Cause, Kind, Store, Version};
use crate::host::used_ids::UsedIds;
use crate::ports::Content;

/// A window has at most this many versions, and this many bytes. A guest's file can have 1 MiB.
const WINDOW_VERSIONS: usize = 300;
const WINDOW_BYTES: u32 = 3 << 20;

/// How much of a guest's history is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Depth {
    /// For the commands, which have their own processes.
    Whole,
    /// For the agent, whose memory must not depend on the store: the newest versions, and those before
    /// each version that is asked for. The others count as expired.
    Recent,
}

/// The versions of one guest that are read.
#[derive(Debug, Default)]
pub(super) struct Window {
    /// The oldest first.
    pub versions: Vec<Version>,
    /// The IDs of those whose predecessor is left out.
    pub after_omission: BTreeSet<i64>,
}

/// The guests in the store.
#[derive(Debug)]
pub(crate) struct GuestIndex<'a> {
    pub store: &'a Store,
    pub coverage: Coverage,
    depth: Depth,
    used: UsedIds,
    /// `None` if it is not known.
    next_id: Option<NextId>,
    free_id: OnceCell<String>,
    /// A command asks for a whole timeline several times in a row.
    last: RefCell<Option<Rc<Timeline>>>,
}

impl<'a> GuestIndex<'a> {
    pub fn new(store: &'a Store, depth: Depth) -> rusqlite::Result<Self> {
        let read = |path: &str| -> rusqlite::Result<Vec<u8>> {
            Ok(store.content(store.current(path)?.as_ref())?.into_bytes())
        };
        let used = UsedIds::of(&[&read(USED_GUEST_IDS)?]);
        let next_id = Document::parse(&read("datacenter.cfg")?).next_id();
        let coverage = store.state()?.coverage();
        let free_id = OnceCell::new();
        Ok(Self { store, coverage, depth, used, next_id, free_id, last: RefCell::default() })
    }

    /// An ID that Proxmox VE accepts and that no guest has had, by the history and by Proxmox VE's own
    /// list. It is the placeholder `ID` if none is known.
    pub fn free_id(&self) -> &str {
        self.free_id.get_or_init(|| {
            let known = self.next_id.as_ref().filter(|_| !self.used.has_unknown_lines());
            let mut allowed = known.map(|it| it.allowed.clone()).unwrap_or_default();
            let is_new = |id| self.store.of_guest(id, i64::MAX, 1).is_ok_and(|it| it.is_empty());
            let free = allowed.find(|id| !self.used.contains(*id) && is_new(*id));
            free.map_or_else(|| "ID".to_owned(), |id| id.to_string())
        })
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
            if let Some(Content::File(bytes)) = self.store.intact_content(&version)?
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
        let paths = self.store.paths()?;
        for id in paths.iter().filter_map(|path| configured_guest(path)).collect::<BTreeSet<_>>() {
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
        let mut versions = self.store.of_guest(id, i64::MAX, i64::MAX)?;
        versions.reverse();
        Ok(versions)
    }

    /// The ID with the name of the last guest that had it.
    pub fn label(&self, id: u32) -> rusqlite::Result<String> {
        Ok(self.timeline_in(id, &self.window(id, &[])?)?.label())
    }

    pub fn timeline(&self, id: u32) -> rusqlite::Result<Rc<Timeline>> {
        self.timeline_with(id, &[])
    }

    /// A timeline that certainly has the guest's state at these versions of any file.
    pub(super) fn timeline_with(&self, id: u32, needed: &[i64]) -> rusqlite::Result<Rc<Timeline>> {
        if self.depth == Depth::Recent {
            return self.timeline_in(id, &self.window(id, needed)?).map(Rc::new);
        }
        let timeline = if let Some(last) = self.last.take().filter(|last| last.id() == id) {
            last
        } else {
            let all = Window { versions: self.versions(id)?, ..Window::default() };
            Rc::new(self.timeline_in(id, &all)?)
        };
        self.last.replace(Some(timeline.clone()));
        Ok(timeline)
    }

    /// The newest versions, and those that lead to each of the `needed` ones.
    pub(super) fn window(&self, id: u32, needed: &[i64]) -> rusqlite::Result<Window> {
        let mut ends = vec![i64::MAX];
        for version in needed {
            ends.extend(self.store.select("id = ?", [version])?.iter().map(|it| it.batch));
        }
        let mut versions = BTreeMap::new();
        let mut predecessors = Vec::new();
        for batch in ends {
            let most = i64::try_from(WINDOW_VERSIONS + 1).unwrap_or(i64::MAX);
            let mut bytes = 0;
            let mut oldest = 0;
            for (count, version) in self.store.of_guest(id, batch, most)?.into_iter().enumerate() {
                if count == WINDOW_VERSIONS || bytes > WINDOW_BYTES {
                    predecessors.push((oldest, version.id));
                    break;
                }
                bytes += version.bytes;
                oldest = version.id;
                versions.insert(version.id, version);
            }
        }
        predecessors.retain(|(_, predecessor)| !versions.contains_key(predecessor));
        let after_omission = predecessors.into_iter().map(|(oldest, _)| oldest).collect();
        Ok(Window { versions: versions.into_values().collect(), after_omission })
    }

    /// A damaged version is left out, unless it is the present one.
    pub(super) fn timeline_in(&self, id: u32, window: &Window) -> rusqlite::Result<Timeline> {
        let mut timeline = Timeline::new(id);
        let mut follows_omission = false;
        // A move deletes one path and writes another in the same batch.
        for batch in window.versions.chunk_by(|a, b| a.batch == b.batch) {
            let version = batch.iter().find(|it| it.kind == Kind::File).unwrap_or(&batch[0]);
            follows_omission |= window.after_omission.contains(&batch[0].id);
            let content = match version.replaced_secs {
                Some(_) => self.store.intact_content(version)?,
                None => Some(self.store.content(Some(version))?),
            };
            let file = match &content {
                Some(Content::File(bytes)) => Some((version.path.as_str(), bytes.as_slice())),
                Some(Content::Absent | Content::Directory) => None,
                None => {
                    follows_omission = true;
                    continue;
                }
            };
            let sight = self.sight(version, std::mem::take(&mut follows_omission));
            timeline.push(version.id, version.writing.time_secs, sight, file);
        }
        Ok(timeline)
    }

    fn sight(&self, version: &Version, follows_omission: bool) -> Sight {
        if version.cause == Cause::Merge {
            Sight::Merged
        } else if follows_omission || self.coverage.gap_before(version.batch).is_some() {
            Sight::AfterGap
        } else {
            Sight::Watched
        }
    }
}
