//! Writes versions back into /etc/pve under Proxmox VE's locks, and settles lost writes.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use pvecm_core::pve::history::guest::{Offer, Refusal, Whereabouts};
use pvecm_core::pve::history::loss::Conflict;
use pvecm_core::pve::history::paths::{cluster_lock, configured_guest};

use super::error::HistoryError;
use super::guests::{Depth, GuestIndex};
use super::hot_plug::{Outcome, hot_plug};
use super::losses::Loss;
use super::recorder::Recorder;
use super::restoration::{Edit, Request, Restoration};
use super::store::{Cause, Store};
use super::survey::Survey;
use crate::ports::{ConfLock, Content, Host};

/// Each lock of a guest is an open file, and a process may have 1,024.
const LOCKS_AT_ONCE: usize = 200;
/// Each round reads all of /etc/pve twice. But its files are checked only at its beginning.
const AT_ONCE: usize = 2_000;
/// Proxmox VE waits as long for its own locks.
const LOCK_TIMEOUT_MS: u64 = 10_000;

/// What a restore has done.
#[derive(Debug, Default)]
pub(crate) struct Applied {
    /// The guests that the rule has refused under their locks.
    pub refusals: Vec<Refusal>,
    /// The paths that /etc/pve has not accepted.
    pub failures: BTreeMap<String, io::Error>,
    pub outcomes: Vec<Outcome>,
}

impl Applied {
    pub fn has_written(&self, restoration: &Restoration) -> bool {
        let is_refused = |id: u32| self.refusals.iter().any(|refusal| refusal.guest == id);
        !restoration.guest().is_some_and(|(id, _)| is_refused(*id))
            && !restoration.edits.iter().any(|edit| self.failures.contains_key(&edit.path))
    }
}

/// Makes the edits, unless one of their files has changed. The state before and after is recorded, so
/// that they can be undone. The rule sees each guest again under its lock.
pub(crate) async fn apply(
    host: &Host,
    restorations: &[Restoration],
    depth: Depth,
) -> Result<Applied, HistoryError> {
    if !host.pmxcfs.writable() {
        return Err(HistoryError::ReadOnly);
    }
    let mut applied = Applied::default();
    let mut remaining = restorations;
    while !remaining.is_empty() {
        let (some, rest) = remaining.split_at(length_of_round(remaining));
        let configurations = some.iter().flat_map(replaced_configurations).cloned().collect();
        let cluster_locks = lock_files(host, some)?;
        let has_guests = some.iter().any(|it| it.guest().is_some());
        let survey = if has_guests { Some(Survey::take(host, configurations).await) } else { None };
        write(host, some, depth, survey.as_ref(), &cluster_locks, &mut applied)?;
        remaining = rest;
    }
    let written: Vec<_> = restorations.iter().filter(|it| applied.has_written(it)).collect();
    applied.outcomes = hot_plug(host, &written)?;
    Ok(applied)
}

/// The paths whose guests have to be locked.
fn replaced_configurations(restoration: &Restoration) -> impl Iterator<Item = &String> {
    let replaced = restoration.edits.iter().filter(|edit| edit.current != Content::Absent);
    replaced.map(|edit| &edit.path).filter(|path| configured_guest(path).is_some())
}

fn length_of_round(restorations: &[Restoration]) -> usize {
    let mut locks = 0;
    let has_room = |restoration: &&Restoration| {
        let has_room = locks < LOCKS_AT_ONCE;
        locks += replaced_configurations(restoration).count();
        locks += restoration.edits.iter().filter_map(|edit| cluster_lock(&edit.path)).count();
        has_room
    };
    restorations.iter().take(AT_ONCE).take_while(has_room).count()
}

/// Takes the locks in the order of their names, so that two restores cannot wait for each other.
fn lock_files(
    host: &Host,
    restorations: &[Restoration],
) -> Result<Vec<Box<dyn ConfLock>>, HistoryError> {
    let edits = restorations.iter().flat_map(|it| &it.edits);
    let names: BTreeSet<String> = edits.filter_map(|edit| cluster_lock(&edit.path)).collect();
    let lock = |name: &String| host.history.lock_cluster(name, LOCK_TIMEOUT_MS);
    names.iter().map(lock).collect::<Result<_, _>>().map_err(HistoryError::Lock)
}

/// A file that /etc/pve refuses does not hold up the others.
fn write(
    host: &Host,
    restorations: &[Restoration],
    depth: Depth,
    survey: Option<&Survey>,
    cluster_locks: &[Box<dyn ConfLock>],
    applied: &mut Applied,
) -> Result<(), HistoryError> {
    Recorder::record_now(host, Cause::Write)?;
    let whereabouts = survey.map(|it| it.whereabouts.clone()).unwrap_or_default();
    let (allowed, refusals) =
        check_again(&GuestIndex::new(&Store::open(host)?, depth)?, restorations, &whereabouts)?;
    applied.refusals.extend(refusals);
    if !cluster_locks.iter().all(|lock| lock.is_own()) {
        return Err(HistoryError::LockLost);
    }
    let written = allowed.into_iter().try_for_each(|restoration| {
        if !survey.is_none_or(Survey::is_current) {
            return Err(HistoryError::LockLost);
        }
        for edit in &restoration.edits {
            let Err(error) = host.history.write_path(&edit.path, &edit.wanted) else { continue };
            if !host.pmxcfs.writable() {
                return Err(HistoryError::Write(error));
            }
            applied.failures.insert(edit.path.clone(), error);
            break;
        }
        Ok(())
    });
    let recorded = Recorder::record_now(host, Cause::Restore);
    written.and(recorded)
}

/// Sorts out what the rule refuses now. Fails if anything else differs from what was shown.
fn check_again<'a>(
    index: &GuestIndex<'_>,
    restorations: &'a [Restoration],
    whereabouts: &Whereabouts,
) -> Result<(Vec<&'a Restoration>, Vec<Refusal>), HistoryError> {
    let store = index.store;
    let mut allowed = Vec::new();
    let mut refusals = Vec::new();
    for restoration in restorations {
        let again = match index.decide(restoration.request.clone(), whereabouts)? {
            Ok(again) => again,
            Err(refusal) => {
                refusals.push(refusal);
                continue;
            }
        };
        if let Some((guest, _)) = restoration.guest()
            && again.place == restoration.place
            && again.adjustment.as_ref().map(|it| &it.config)
                != restoration.adjustment.as_ref().map(|it| &it.config)
        {
            return Err(HistoryError::GuestChanged(*guest));
        }
        for Edit { path, current, wanted } in &restoration.edits {
            // Taking a lock may have created a directory.
            let has_changed =
                *wanted != Content::Directory && store.edit(path, current.clone())?.is_some();
            if has_changed || again.place != restoration.place {
                return Err(HistoryError::Changed(path.clone()));
            }
        }
        allowed.push(restoration);
    }
    Ok((allowed, refusals))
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

/// Restores lost writes and offered versions for a change. A guest that the rule refuses does not hold
/// up the others, but is the error afterwards.
pub(crate) async fn restore_guests(
    host: &Host,
    restore: &BTreeSet<String>,
    overwrite: &BTreeSet<String>,
) -> Result<(), HistoryError> {
    Recorder::record_now(host, Cause::Write)?;
    let (mut requests, mut refusals) = named_losses(&Store::open(host)?, restore, overwrite)?;
    let offers: Vec<_> = restore.iter().filter_map(|id| Some((Offer::guest_of(id)?, id))).collect();
    let mut restorations = Vec::new();
    if !requests.is_empty() || !offers.is_empty() {
        let survey = Survey::take(host, BTreeSet::new()).await;
        let store = Store::open(host)?;
        let index = GuestIndex::new(&store, Depth::Recent)?;
        for (guest, id) in offers {
            requests.push(index.offered(guest, id, &host.machine.hostname())?);
        }
        for request in requests {
            match index.decide(request, &survey.whereabouts)? {
                Ok(restoration) => restorations.push(restoration),
                Err(refusal) => refusals.push(refusal),
            }
        }
    }
    let applied = apply(host, &restorations, Depth::Recent).await?;
    applied.outcomes.iter().for_each(Outcome::log_failure);
    if let Some(error) = applied.failures.into_values().next() {
        return Err(HistoryError::Write(error));
    }
    refusals.extend(applied.refusals);
    refusals.into_iter().next().map_or(Ok(()), |refusal| Err(refusal.into()))
}

/// The API server can only name the lost writes that this host has found itself, and only those of
/// guests. An ID that is no longer listed was restored before a crash, or by hand. Returns their
/// requests, and why some will stay open.
fn named_losses(
    store: &Store,
    restore: &BTreeSet<String>,
    overwrite: &BTreeSet<String>,
) -> Result<(Vec<Request>, Vec<Refusal>), HistoryError> {
    let mut requests = Vec::new();
    let mut remainders = Vec::new();
    let is_named =
        |loss: &Loss| Ok(restore.contains(&loss.write.id) || overwrite.contains(&loss.write.id));
    for loss in store.select_losses(usize::MAX, is_named)? {
        let is_allowed = match loss.write.conflict {
            None => true,
            Some(Conflict::BothChanged) => overwrite.contains(&loss.write.id),
            Some(Conflict::IdInUse) => false,
        };
        if !is_allowed || loss.write.item.guest().is_none() {
            return Err(HistoryError::NotRestorable(loss.write.item.to_string()));
        }
        if let Some(id) = loss.write.item.guest().filter(|_| loss.deleted_file.is_some()) {
            return Err(HistoryError::DeletesRules(id));
        }
        requests.push(store.request_of(&loss)?);
        remainders.extend(loss.guest.and_then(|guest| guest.remainder));
    }
    Ok((requests, remainders))
}
