//! Writes one observation of the database to the store, with the lost writes that follow from it.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::pve::history::IdleDatabase;
use pvecm_core::pve::history::lineage::{Listing, Merge, Stamp};
use pvecm_core::pve::history::loss::Writing;
use pvecm_core::pve::history::paths::{Item, is_missed_when_lost, is_recorded};

use super::error::HistoryError;
use super::losses::{Loss, details};
use super::settings::Bounds;
use super::store::{Cause, NewVersion, State, Store};
use super::surroundings::Surroundings;
use crate::ports::{Content, Host, Snapshot};

pub(super) const CONF: &str = "corosync.conf";
const MOST_MERGES: usize = 8;
const MOST_SETTLED: usize = 512;
/// The history leaves a twentieth of its file system free, up to this many bytes.
const RESERVE: u64 = 512 << 20;

/// The store's state and listing, and what has happened since to the files that it does not record.
#[derive(Debug, Clone)]
pub(super) struct Known {
    pub state: State,
    pub listing: Listing,
    pub lost: Vec<Loss>,
}

/// One observation of the database that differs from the store.
pub(super) struct Observed<'a> {
    pub snapshot: Option<&'a dyn Snapshot>,
    pub changed: Vec<&'a str>,
    pub merge: Option<Merge>,
    pub cause: Cause,
}

pub(super) fn check_space(host: &Host) -> Result<(), HistoryError> {
    let Some(disk) = host.history.history_disk() else { return Ok(()) };
    let reserve = RESERVE.min(disk.size / 20);
    if disk.free < reserve {
        Err(HistoryError::DiskNearlyFull(reserve.div_ceil(1 << 20)))
    } else {
        Ok(())
    }
}

fn fork(merge: &Merge, surroundings: &Surroundings) -> Option<u64> {
    let spans =
        surroundings.heard.iter().map(|(node, heard)| (*node, heard.spans.clone())).collect();
    merge.fork(surroundings.node.unwrap_or(0), &spans)
}

impl State {
    /// Notes that a lost write needs no further report, here or on another node.
    pub(super) fn settle(&mut self, store: &Store, id: &str) -> rusqlite::Result<()> {
        self.settled.push_back(id.to_owned());
        self.settled.drain(..self.settled.len().saturating_sub(MOST_SETTLED));
        store.remove_loss(id)
    }
}

impl Known {
    /// Whether a peer has proven a merge, or has settled a lost write.
    pub fn is_affected_by(&self, surroundings: &Surroundings) -> bool {
        let is_settled =
            |it: &Loss| surroundings.heard.values().any(|peer| peer.settled.contains(&it.write.id));
        self.lost.iter().any(is_settled)
            || self.state.merges.iter().any(|(_, it)| fork(it, surroundings).is_some())
    }

    /// Writes one transaction, and returns the lost writes. `None` if another process has written the store, or
    /// pmxcfs has overwritten the snapshot.
    pub fn write(
        &self,
        host: &Host,
        surroundings: &Surroundings,
        observed: &Observed<'_>,
        state: &mut State,
        bounds: Bounds,
        has_news: bool,
    ) -> Result<Option<Vec<Loss>>, HistoryError> {
        check_space(host)?;
        let (store, now_secs) = (Store::open(host)?, host.clock.time().as_second());
        store.begin()?;
        if store.state()?.serial != state.serial {
            return Ok(None);
        }
        if let Some(snapshot) = observed.snapshot {
            let added = self.add_versions(&store, surroundings, observed, snapshot, now_secs);
            if !snapshot.is_intact() {
                return Ok(None);
            }
            added?;
        }
        prove_merges(&store, surroundings, observed.merge.as_ref(), state)?;
        if !observed.changed.is_empty() && !surroundings.in_stage {
            store.add_deletion(state, &members(&store, surroundings)?)?;
        }
        let lost = open_losses(&store, surroundings, state)?;
        let pruned = store.prune(bounds, now_secs)?;
        if has_news || pruned.is_some() {
            let listing = observed.snapshot.map_or(&self.listing, Snapshot::listing);
            let unrecorded = listing.rows.iter().filter(|(path, _)| !is_recorded(path));
            state.unrecorded = unrecorded.map(|(path, stamp)| (path.clone(), *stamp)).collect();
            let began = (state.serial == 0).then_some(now_secs);
            state.complete_since = state.complete_since.max(pruned.max(began).unwrap_or(0));
            (state.file, state.tip) = (listing.file.clone(), listing.tip);
            state.serial += 1;
            store.commit(state)?;
        }
        Ok(Some(lost))
    }

    fn add_versions(
        &self,
        store: &Store,
        surroundings: &Surroundings,
        observed: &Observed<'_>,
        snapshot: &dyn Snapshot,
        now_secs: i64,
    ) -> Result<(), HistoryError> {
        let Listing { tip, rows, .. } = snapshot.listing();
        // A deletion leaves no row. It is the last write if no row has that number.
        let deleter = rows.values().all(|row| row.version != tip.version).then_some(tip.writer);
        for path in observed.changed.iter().copied() {
            let row = rows.get(path).copied();
            // A row can be older than the last observation, as after a merge or a `touch`.
            let earliest = if observed.cause == Cause::First { 0 } else { self.listing.tip.mtime };
            let is_plausible = |stamp: &Stamp| (earliest..=now_secs).contains(&stamp.mtime);
            let time_secs =
                row.or(Some(*tip)).filter(is_plausible).map_or(now_secs, |stamp| stamp.mtime);
            let node = row
                .map(|row| row.writer)
                .or(deleter)
                .and_then(|writer| surroundings.name_of(writer));
            let content = match row {
                Some(_) => snapshot.content(path).map_err(HistoryError::Database)?,
                None => Content::Absent,
            };
            store.add(&NewVersion {
                path,
                batch: self.state.serial + 1,
                cause: observed.cause,
                writing: Writing { time_secs, node },
                stamp: row.unwrap_or(*tip),
                content,
            })?;
        }
        Ok(())
    }

    pub fn idle_database(&self, surroundings: &Surroundings) -> IdleDatabase {
        let mut unshared: BTreeMap<Item, BTreeSet<u32>> = BTreeMap::new();
        for (path, stamp) in self.listing.rows.iter().filter(|(path, _)| is_missed_when_lost(path))
        {
            let nodes = surroundings.names.keys().copied();
            for node in nodes.filter(|node| self.state.lineage.may_lack(*node, *stamp)) {
                unshared.entry(Item::of(path)).or_default().insert(node);
            }
        }
        IdleDatabase { version: self.listing.tip.version, unshared }
    }
}

/// The corosync.conf in the database, as it was last recorded.
pub(super) fn recorded_conf(store: &Store) -> rusqlite::Result<Option<ConfFile>> {
    Ok(match store.content(store.current(CONF)?.as_ref())? {
        Content::File(bytes) => Some(bytes.into()),
        Content::Absent | Content::Directory => None,
    })
}

/// The names in the nodelist. If corosync.conf was deleted too, only a host that is leaving has stopped
/// its corosync.
fn members(store: &Store, surroundings: &Surroundings) -> rusqlite::Result<BTreeSet<String>> {
    Ok(match recorded_conf(store)?.as_ref().and_then(ConfFile::config) {
        Some(config) => config.nodes.iter().map(|node| node.name.to_string()).collect(),
        None if surroundings.is_quorate => surroundings.names.values().cloned().collect(),
        None => BTreeSet::new(),
    })
}

/// Notes a possible merge, and turns the proven ones into lost writes.
fn prove_merges(
    store: &Store,
    surroundings: &Surroundings,
    merge: Option<&Merge>,
    state: &mut State,
) -> rusqlite::Result<()> {
    if let Some(merge) = merge {
        let batch = state.serial + 1;
        let undone = store.undone(batch, merge.safe_up_to())?;
        undone.iter().try_for_each(|(old, _)| store.keep(old))?;
        state.merges.extend((!undone.is_empty()).then(|| (batch, merge.clone())));
        state.merges.drain(..state.merges.len().saturating_sub(MOST_MERGES));
    }
    for (batch, merge) in std::mem::take(&mut state.merges) {
        match fork(&merge, surroundings) {
            Some(fork) => store.add_losses(batch, fork)?,
            None => state.merges.push_back((batch, merge)),
        }
    }
    Ok(())
}

/// Drops the lost writes that are settled, and returns the others.
fn open_losses(
    store: &Store,
    surroundings: &Surroundings,
    state: &mut State,
) -> rusqlite::Result<Vec<Loss>> {
    let mut lost = Vec::new();
    for loss in store.losses()? {
        let id = &loss.write.id;
        if loss.is_restored || surroundings.heard.values().any(|peer| peer.settled.contains(id)) {
            state.settle(store, id)?;
        } else {
            lost.push(loss);
        }
    }
    state.deletion = details(&lost, state).deletion;
    Ok(lost)
}
