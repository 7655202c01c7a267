//! Writes versions back into /etc/pve, and settles lost writes.

use std::collections::BTreeSet;

use pvecm_core::pve::history::loss::Conflict;

use super::error::HistoryError;
use super::losses::Loss;
use super::recorder::Recorder;
use super::store::{Cause, Store};
use crate::ports::{Content, Host};

/// The change of one path in /etc/pve.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Edit {
    pub path: String,
    pub current: Content,
    pub wanted: Content,
}

impl Store {
    /// `None` if the path has that content already.
    pub fn edit(&self, path: &str, wanted: Content) -> rusqlite::Result<Option<Edit>> {
        let current = self.content(self.current(path)?.as_ref())?;
        Ok((current != wanted).then(|| Edit { path: path.to_owned(), current, wanted }))
    }

    /// The edits that make a lost write again.
    pub fn edits_of(&self, loss: &Loss) -> rusqlite::Result<Vec<Edit>> {
        let mut edits = Vec::new();
        for version in &loss.versions {
            edits.extend(self.edit(&version.path, self.content(Some(version))?)?);
        }
        Ok(edits)
    }
}

/// Makes the edits, unless one of their files has changed. The state before and after is recorded, so
/// that they can be undone.
pub(crate) fn apply(host: &Host, edits: &[Edit]) -> Result<(), HistoryError> {
    if !host.pmxcfs.writable() {
        return Err(HistoryError::ReadOnly);
    }
    Recorder::record_now(host, Cause::Write)?;
    let store = Store::open(host)?;
    for Edit { path, current, .. } in edits {
        if store.edit(path, current.clone())?.is_some() {
            return Err(HistoryError::Changed(path.clone()));
        }
    }
    // pmxcfs refuses a guest's configuration while another directory has its ID.
    let (removals, writes): (Vec<_>, Vec<_>) =
        edits.iter().partition(|edit| edit.wanted == Content::Absent);
    let mut in_order = removals.into_iter().chain(writes);
    let written = in_order.try_for_each(|edit| host.history.write_path(&edit.path, &edit.wanted));
    let recorded = Recorder::record_now(host, Cause::Restore);
    written.map_err(HistoryError::Write).and(recorded)
}

/// Gives up lost writes. Their versions stay in the history.
pub(crate) fn dismiss<'a>(
    host: &Host,
    ids: impl IntoIterator<Item = &'a String>,
) -> Result<(), HistoryError> {
    let store = Store::open(host)?;
    store.begin()?;
    let mut state = store.state()?;
    for id in ids {
        state.settle(&store, id)?;
    }
    state.serial += 1;
    Ok(store.commit(&state)?)
}

/// Restores lost writes for a change. The API server can only name those that this host has found itself, and
/// only those of guests. An ID that is no longer listed was restored before a crash, or by hand.
pub(crate) fn restore_guests(
    host: &Host,
    restore: &BTreeSet<String>,
    overwrite: &BTreeSet<String>,
) -> Result<(), HistoryError> {
    Recorder::record_now(host, Cause::Write)?;
    let (store, mut edits) = (Store::open(host)?, Vec::new());
    let is_named =
        |loss: &Loss| restore.contains(&loss.write.id) || overwrite.contains(&loss.write.id);
    for loss in store.losses()?.into_iter().filter(is_named) {
        let is_allowed = match loss.write.conflict {
            None => true,
            Some(Conflict::BothChanged) => overwrite.contains(&loss.write.id),
            Some(Conflict::IdInUse) => false,
        };
        if !is_allowed || loss.write.item.guest().is_none() {
            return Err(HistoryError::NotRestorable(loss.write.item.to_string()));
        }
        edits.extend(store.edits_of(&loss)?);
    }
    apply(host, &edits)
}
