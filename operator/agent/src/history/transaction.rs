//! Writes one observation of the database to the store, with the lost writes that follow from it.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::pve::history::IdleDatabase;
use pvecm_core::pve::history::lineage::{Listing, Merge, Stamp};
use pvecm_core::pve::history::loss::Writing;
use pvecm_core::pve::history::paths::{Item, is_missed_when_lost, is_recorded};

use super::deletions::Owners;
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
    /// Only the first ones.
    pub lost: Vec<Loss>,
}

/// One observation of the database that differs from the store.
pub(super) struct Observed<'a> {
    pub snapshot: Option<&'a dyn Snapshot>,
    pub changed: Vec<&'a str>,
    pub merge: Option<Merge>,
    /// The number of the newest row that is left, if the database has gone back to an earlier state.
    pub set_back_to: Option<u64>,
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

/// The last write that both databases had, if a peer has proven the merge.
fn proven_fork(merge: &Merge, surroundings: &Surroundings) -> Option<u64> {
    let spans =
        surroundings.heard.iter().map(|(node, heard)| (*node, heard.spans.clone())).collect();
    merge.fork(surroundings.node.unwrap_or(0), &spans)
}

fn is_settled_by_peer(loss: &Loss, surroundings: &Surroundings) -> bool {
    surroundings.heard.values().any(|peer| peer.settled.contains(&loss.write.id))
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
        self.lost.iter().any(|loss| is_settled_by_peer(loss, surroundings))
            || self.state.merges.iter().any(|(_, merge)| proven_fork(merge, surroundings).is_some())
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
        let store = Store::open(host)?;
        let now_secs = host.clock.time().as_second();
        store.begin()?;
        if store.state()?.serial != state.serial {
            return Ok(None);
        }
        let previous = &self.listing;
        let mut transaction =
            Transaction { store, now_secs, surroundings, previous, observed, state };
        if let Some(snapshot) = observed.snapshot {
            let added = transaction.add_versions(snapshot);
            // An overwritten snapshot may be unreadable, which is no failure of the history.
            if !snapshot.is_intact() {
                return Ok(None);
            }
            added?;
        }
        transaction.note_possible_merge()?;
        transaction.add_losses_of_proven_merges()?;
        transaction.add_losses_of_deletion()?;
        let lost = transaction.drop_settled_losses()?;
        let has_pruned = transaction.store.prune(transaction.state, bounds, now_secs)?;
        if has_news || has_pruned {
            transaction.commit()?;
        }
        Ok(Some(lost))
    }

    pub fn idle_database(&self, surroundings: &Surroundings) -> IdleDatabase {
        let mut unshared: BTreeMap<Item, BTreeSet<u32>> = BTreeMap::new();
        for (path, stamp) in &self.listing.rows {
            if !is_missed_when_lost(path) {
                continue;
            }
            for &node in surroundings.names.keys() {
                if self.state.lineage.may_lack(node, *stamp) {
                    unshared.entry(Item::of(path)).or_default().insert(node);
                }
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

/// An open transaction of the store. It is rolled back unless it is committed.
struct Transaction<'a> {
    store: Store,
    now_secs: i64,
    surroundings: &'a Surroundings,
    /// The database at the last observation.
    previous: &'a Listing,
    observed: &'a Observed<'a>,
    state: &'a mut State,
}

impl Transaction<'_> {
    /// The number that the versions of this transaction share.
    const fn batch(&self) -> i64 {
        self.state.serial + 1
    }

    fn add_versions(&self, snapshot: &dyn Snapshot) -> Result<(), HistoryError> {
        let Listing { tip, rows, .. } = snapshot.listing();
        // A deletion leaves no row. It is the last write if no row has that number.
        let deleter = rows.values().all(|row| row.version != tip.version).then_some(tip.writer);
        let is_replaced = self.state.replaced_batch == self.batch();
        for path in self.observed.changed.iter().copied() {
            let (stamp, writer, content) = match rows.get(path) {
                Some(row) => {
                    let content = snapshot.content(path).map_err(HistoryError::Database)?;
                    (*row, Some(row.writer), content)
                }
                None if is_replaced => (Stamp::without_write(self.now_secs), None, Content::Absent),
                None => (*tip, deleter, Content::Absent),
            };
            let node = writer.and_then(|writer| self.surroundings.name_of(writer));
            let writing = Writing { time_secs: self.time_of(stamp), node };
            let batch = self.batch();
            let cause = self.observed.cause;
            self.store.add(&NewVersion { path, batch, cause, writing, stamp, content })?;
        }
        Ok(())
    }

    /// When a row was written. Its own time can be older than the last observation, as after a merge
    /// or a `touch`.
    fn time_of(&self, row: Stamp) -> i64 {
        let earliest =
            if self.observed.cause == Cause::First { 0 } else { self.previous.tip.mtime };
        if (earliest..=self.now_secs).contains(&row.mtime) { row.mtime } else { self.now_secs }
    }

    /// Keeps the versions that a merge may have dropped, until a peer proves that merge.
    fn note_possible_merge(&mut self) -> rusqlite::Result<()> {
        let Some(merge) = &self.observed.merge else { return Ok(()) };
        let batch = self.batch();
        let undone = self.store.undone(batch, merge.safe_up_to())?;
        for (old, _) in &undone {
            self.store.keep(old)?;
        }
        let merges = &mut self.state.merges;
        if !undone.is_empty() {
            merges.push_back((batch, merge.clone()));
        }
        merges.drain(..merges.len().saturating_sub(MOST_MERGES));
        Ok(())
    }

    fn add_losses_of_proven_merges(&mut self) -> rusqlite::Result<()> {
        for (batch, merge) in std::mem::take(&mut self.state.merges) {
            match proven_fork(&merge, self.surroundings) {
                Some(fork) => self.store.add_losses(batch, fork)?,
                None => self.state.merges.push_back((batch, merge)),
            }
        }
        Ok(())
    }

    fn add_losses_of_deletion(&mut self) -> rusqlite::Result<()> {
        if self.observed.changed.is_empty() {
            return Ok(());
        }
        if let Some(survived) = self.observed.set_back_to {
            return self.store.add_guests_of_newer_database(self.state, survived);
        }
        // A stage deletes files on purpose, so those are no loss.
        if self.surroundings.in_stage {
            return Ok(());
        }
        let owners = self.owners()?;
        let mut rewritten = self.observed.changed.clone();
        rewritten.retain(|path| self.previous.rows.contains_key(*path));
        // During a gap, a member may have been emptied, removed and added again.
        let follows_gap = self.state.coverage().gap_before(self.batch()).is_some();
        if follows_gap && matches!(owners, Owners::Members(_)) {
            rewritten.clear();
        }
        self.store.add_deletion(self.state, &owners, &rewritten)
    }

    /// If corosync.conf was deleted too, only a host that is leaving has stopped its corosync.
    fn owners(&self) -> rusqlite::Result<Owners> {
        let Surroundings { is_quorate, names, hostname, .. } = self.surroundings;
        Ok(match recorded_conf(&self.store)?.as_ref().and_then(ConfFile::config) {
            Some(config) => {
                Owners::Members(config.nodes.iter().map(|node| node.name.to_string()).collect())
            }
            None if *is_quorate => Owners::Members(names.values().cloned().collect()),
            None => Owners::Standalone(hostname.clone()),
        })
    }

    /// Returns the lost writes that remain.
    fn drop_settled_losses(&mut self) -> rusqlite::Result<Vec<Loss>> {
        self.store.remove_unwitnessed_losses()?;
        let lost = self.store.first_losses(|loss| {
            let is_settled = loss.is_restored || is_settled_by_peer(loss, self.surroundings);
            if is_settled {
                self.state.settle(&self.store, &loss.write.id)?;
            }
            Ok(!is_settled)
        })?;
        self.state.deletion = details(&lost, self.state).deletion;
        Ok(lost)
    }

    fn commit(self) -> rusqlite::Result<()> {
        let Self { store, now_secs, previous, observed, state, .. } = self;
        let listing = observed.snapshot.map_or(previous, Snapshot::listing);
        let unrecorded = listing.rows.iter().filter(|(path, _)| !is_recorded(path));
        state.unrecorded = unrecorded.map(|(path, stamp)| (path.clone(), *stamp)).collect();
        state.file.clone_from(&listing.file);
        state.tip = listing.tip;
        if state.serial == 0 {
            state.complete_since = state.complete_since.max(now_secs);
        }
        state.serial += 1;
        store.commit(state)
    }
}
