//! Writes versions back into /etc/pve under Proxmox VE's locks, and settles lost writes.

use std::collections::BTreeSet;

use pvecm_core::pve::history::guest::{Offer, Refusal, Whereabouts};
use pvecm_core::pve::history::loss::Conflict;
use pvecm_core::pve::history::paths::{cluster_lock, configured_guest};

use super::error::HistoryError;
use super::guests::GuestIndex;
use super::hot_plug::{Outcome, hot_plug};
use super::losses::Loss;
use super::recorder::Recorder;
use super::restoration::{Edit, Request, Restoration};
use super::store::{Cause, Store};
use super::survey::Survey;
use crate::ports::{ConfLock, Content, Host};

/// Each lock of a guest is an open file, and a process may have 1,024.
const AT_ONCE: usize = 200;
/// Proxmox VE waits as long for its own locks.
const LOCK_TIMEOUT_MS: u64 = 10_000;

/// What a restore has done.
#[derive(Debug)]
pub(crate) struct Applied {
    /// The guests that the rule has refused under their locks.
    pub refusals: Vec<Refusal>,
    pub outcomes: Vec<Outcome>,
}

/// Makes the edits, unless one of their files has changed. The state before and after is recorded, so
/// that they can be undone. The rule sees each guest again under its lock.
pub(crate) async fn apply(
    host: &Host,
    restorations: &[Restoration],
) -> Result<Applied, HistoryError> {
    if !host.pmxcfs.writable() {
        return Err(HistoryError::ReadOnly);
    }
    let mut refusals: Vec<Refusal> = Vec::new();
    for some in restorations.chunks(AT_ONCE) {
        let edits = some.iter().flat_map(|it| &it.edits);
        let replaced = edits.filter(|edit| edit.current != Content::Absent);
        let mut configurations: BTreeSet<String> = replaced.map(|it| it.path.clone()).collect();
        configurations.retain(|path| configured_guest(path).is_some());
        let cluster_locks = lock_files(host, some)?;
        let has_guests = some.iter().any(|it| it.guest().is_some());
        let survey = if has_guests { Some(Survey::take(host, configurations).await) } else { None };
        refusals.extend(write(host, some, survey.as_ref(), &cluster_locks)?);
    }
    let is_refused = |id: u32| refusals.iter().any(|refusal| refusal.guest == id);
    let written =
        restorations.iter().filter(|it| !it.guest().is_some_and(|(id, _)| is_refused(*id)));
    let outcomes = hot_plug(host, &written.collect::<Vec<_>>())?;
    Ok(Applied { refusals, outcomes })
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

fn write(
    host: &Host,
    restorations: &[Restoration],
    survey: Option<&Survey>,
    cluster_locks: &[Box<dyn ConfLock>],
) -> Result<Vec<Refusal>, HistoryError> {
    Recorder::record_now(host, Cause::Write)?;
    let whereabouts = survey.map(|it| it.whereabouts.clone()).unwrap_or_default();
    let (allowed, refusals) = check_again(&Store::open(host)?, restorations, &whereabouts)?;
    if !cluster_locks.iter().all(|lock| lock.is_own()) {
        return Err(HistoryError::LockLost);
    }
    let written = allowed.into_iter().try_for_each(|restoration| {
        if !survey.is_none_or(Survey::is_current) {
            return Err(HistoryError::LockLost);
        }
        let write = |edit: &Edit| host.history.write_path(&edit.path, &edit.wanted);
        restoration.edits.iter().try_for_each(write).map_err(HistoryError::Write)
    });
    let recorded = Recorder::record_now(host, Cause::Restore);
    written.and(recorded).map(|()| refusals)
}

/// Sorts out what the rule refuses now. Fails if anything else differs from what was shown.
fn check_again<'a>(
    store: &Store,
    restorations: &'a [Restoration],
    whereabouts: &Whereabouts,
) -> Result<(Vec<&'a Restoration>, Vec<Refusal>), HistoryError> {
    let index = GuestIndex::new(store)?;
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
        let index = GuestIndex::new(&store)?;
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
    let applied = apply(host, &restorations).await?;
    applied.outcomes.iter().for_each(Outcome::log_failure);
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
        if let Some(id) = loss.write.item.guest().filter(|_| loss.deleted_file.is_some()) {
            return Err(HistoryError::DeletesRules(id));
        }
        requests.push(store.request_of(&loss)?);
        remainders.extend(loss.guest.and_then(|guest| guest.remainder));
    }
    Ok((requests, remainders))
}
