//! The last changes of guests for the host's status, and the restores that they offer.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use pvecm_core::pve::history::guest::{Event, GuestChangeKind, events};
use pvecm_core::pve::history::paths::configured_guest;
use pvecm_crds::host::GuestChange;

use super::error::HistoryError;
use super::guests::{Depth, GuestIndex};
use super::restoration::{Edit, Request};
use super::store::{Cause, Kind, State, Store, Version};
use crate::ports::{Content, Host};

/// After a start, the timelines of thousands of guests must not delay the next recording.
const GUESTS_PER_POLL: usize = 100;
/// Proxmox VE deletes a guest's firewall rules at most this long before its configuration.
const ONE_DELETION_SECS: u64 = 5;

/// The newest events. Only the timelines with new versions are read again.
#[derive(Debug, Default)]
pub(super) struct RecentChanges {
    pub events: Vec<Event>,
    /// The guests whose timelines are to be read, by their newest versions.
    unread: BTreeMap<i64, u32>,
    newest_version: i64,
    /// These three are those of the last [`State`].
    serial: i64,
    complete_since: i64,
    joined_batch: i64,
}

impl RecentChanges {
    pub fn update(&mut self, host: &Host, state: &State) -> Result<(), HistoryError> {
        if state.serial == self.serial && self.unread.is_empty() {
            return Ok(());
        }
        let store = Store::open(host)?;
        self.find_unread(&store, state)?;
        if self.unread.is_empty() {
            return Ok(());
        }
        let index = GuestIndex::new(&store, Depth::Recent)?;
        let hostname = host.machine.hostname();
        for _ in 0..GUESTS_PER_POLL {
            let Some(unread) = self.unread.last_entry() else { break };
            let is_full = self.events.len() == GuestChange::MOST;
            if is_full && self.events.iter().all(|event| event.version > *unread.key()) {
                self.unread.clear();
                break;
            }
            let found = index.seen_events(*unread.get(), &hostname, state)?;
            let guest = unread.remove();
            self.events.retain(|event| event.guest != guest);
            self.events.extend(found);
            self.events.sort_by_key(|event| Reverse((event.time_secs, event.version)));
            self.events.truncate(GuestChange::MOST);
        }
        Ok(())
    }

    fn find_unread(&mut self, store: &Store, state: &State) -> rusqlite::Result<()> {
        let is_new_history = state.serial < self.serial;
        if is_new_history || state.joined_batch != self.joined_batch {
            *self = Self { joined_batch: state.joined_batch, ..Self::default() };
        }
        let have_versions_expired = state.complete_since != self.complete_since;
        if have_versions_expired {
            self.unread.extend(self.events.iter().map(|event| (event.version, event.guest)));
        }
        let written = "id > ? AND replaced IS NULL ORDER BY id";
        store.visit(written, [self.newest_version], |version| {
            let guest = configured_guest(&version.path).filter(|_| version.cause != Cause::First);
            self.unread.extend(guest.map(|guest| (version.id, guest)));
            self.newest_version = version.id;
        })?;
        (self.serial, self.complete_since) = (state.serial, state.complete_since);
        Ok(())
    }
}

impl GuestIndex<'_> {
    /// The beginning of the history and the new database of a join are no changes of a guest. Those
    /// before a join are not the cluster's.
    fn seen_events(&self, guest: u32, host: &str, state: &State) -> rusqlite::Result<Vec<Event>> {
        let window = self.window(guest, &[])?;
        let timeline = self.timeline_in(guest, &window)?;
        let shortened = self.store.shortened_until(&window.versions)?;
        let mut complete_since = state.complete_since.max(shortened.unwrap_or(0));
        if !window.after_omission.is_empty() {
            complete_since = timeline.settled().next().map_or(0, |first| first.time_secs);
        }
        let restored = window.versions.iter().filter(|it| it.cause == Cause::Restore);
        let restored: Vec<i64> = restored.map(|version| version.id).collect();
        let marked = |mut event: Event| {
            if event.kind == GuestChangeKind::Changed && restored.contains(&event.version) {
                event.kind = GuestChangeKind::Restored;
            }
            event
        };
        let mut copied = window.versions;
        copied.retain(|it| {
            it.cause == Cause::First
                || it.batch == state.replaced_batch
                || it.batch <= state.joined_batch
        });
        let is_seen = |event: &Event| {
            let may_be_older =
                event.kind == GuestChangeKind::Created && event.time_secs <= complete_since;
            !may_be_older && copied.iter().all(|version| version.id != event.version)
        };
        Ok(events(&timeline, host).filter(is_seen).map(marked).take(GuestChange::MOST).collect())
    }

    /// What the offer with this ID restores, if this host still makes it.
    pub(super) fn offered(
        &self,
        guest: u32,
        id: &str,
        host: &str,
    ) -> Result<Request, HistoryError> {
        let timeline = self.timeline(guest)?;
        for event in events(&timeline, host).take(GuestChange::MOST) {
            let Some(offer) = event.restore.ok().flatten().filter(|it| it.id == id) else {
                continue;
            };
            let mut files = Vec::new();
            if event.kind == GuestChangeKind::Deleted {
                files.extend(self.store.deleted_rules(guest, event.time_secs)?);
            }
            let configuration = Some(self.store.content_for(&offer.goal)?);
            return Ok(Request { guest: Some((guest, offer.goal)), configuration, files });
        }
        Err(HistoryError::OfferEnded(guest))
    }
}

impl Store {
    /// Brings back the firewall rules that went with a guest, unless its ID has new ones.
    fn deleted_rules(&self, guest: u32, deleted_secs: i64) -> rusqlite::Result<Option<Edit>> {
        let path = format!("firewall/{guest}.fw");
        let went_along = |it: &Version| {
            it.kind == Kind::Deleted
                && it.writing.time_secs.abs_diff(deleted_secs) <= ONE_DELETION_SECS
        };
        let Some(deletion) = self.versions(&path)?.into_iter().rfind(went_along) else {
            return Ok(None);
        };
        let rules = self.content(self.before(&path, deletion.id)?.as_ref())?;
        Ok(self.edit(&path, rules)?.filter(|edit| edit.current == Content::Absent))
    }
}
