//! Compares the database of pmxcfs with the store, and records what has changed.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::ids::NodeId;
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::state::HostState;
use pvecm_core::pve::history::lineage::{Group, Lineage, Listing, Merge, Span, Stamp};
use pvecm_core::pve::history::loss::{LostWrite, Writing};
use pvecm_core::pve::history::paths::{Item, is_missed_when_lost, is_recorded};
use pvecm_core::pve::history::{HistoryReport, IdleDatabase};
use serde::{Deserialize, Serialize};

use super::error::HistoryError;
use super::settings::{Bounds, bounds};
use super::store::{Cause, NewVersion, State, Store};
use crate::observe::observe_known;
use crate::ports::{Content, Host, Snapshot, Source};

const CONF: &str = "corosync.conf";
const MOST_MERGES: usize = 8;
const MOST_SETTLED: usize = 512;
const EXPIRY_INTERVAL_SECS: i64 = 3_600;
/// The history leaves a twentieth of its file system free, up to this many bytes.
const RESERVE: u64 = 512 << 20;

/// What the agents tell each other about their histories.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Announcement {
    /// Who has written the sender's database while nodes were missing.
    pub spans: Vec<Span>,
    /// The lost writes that need no further report.
    pub settled: BTreeSet<String>,
}

/// What the recorder needs to know about its host.
#[derive(Debug, Clone, Default)]
pub(crate) struct Surroundings {
    pub is_mounted: bool,
    pub is_writable: bool,
    /// A stage is running.
    pub in_stage: bool,
    /// The host's name, and its ID if corosync.conf lists it.
    own: (String, Option<u32>),
    names: BTreeMap<u32, String>,
    /// The other agents' announcements, by their nodes.
    pub heard: BTreeMap<u32, Announcement>,
}

impl Surroundings {
    pub fn of(state: &HostState) -> Self {
        let nodes = state.disk_conf.iter().filter_map(ConfFile::config).flat_map(|it| &it.nodes);
        let names: BTreeMap<u32, String> =
            nodes.map(|it| (it.id.get(), it.name.to_string())).collect();
        let listed = names.iter().find(|(_, name)| **name == state.hostname).map(|(id, _)| *id);
        let running = state.corosync.as_ref().and_then(|corosync| corosync.local).map(NodeId::get);
        let own = (state.hostname.clone(), running.or(listed));
        Self {
            is_mounted: state.mounted,
            is_writable: state.writable,
            own,
            names,
            ..Self::default()
        }
    }

    /// `None` if this host's pmxcfs is not in the process group.
    fn peers(&self, host: &Host) -> Option<BTreeSet<u32>> {
        let members = host.ask(Source::Corosync, |host| host.corosync.pmxcfs_members()).ok()??;
        let mut peers: BTreeSet<u32> = members.into_iter().map(NodeId::get).collect();
        peers.remove(&self.own.1?).then_some(peers)
    }

    fn name_of(&self, writer: u32) -> Option<String> {
        if self.names.is_empty() {
            Some(self.own.0.clone())
        } else {
            self.names.get(&writer).cloned()
        }
    }
}

/// The store's state and listing, and what has happened since to the files that it does not record.
#[derive(Debug, Clone)]
struct Known {
    state: State,
    listing: Listing,
    lost: Vec<LostWrite>,
}

/// One observation of the database that differs from the store.
struct Observed<'a> {
    snapshot: Option<&'a dyn Snapshot>,
    changed: Vec<&'a str>,
    merge: Option<Merge>,
    cause: Cause,
}

/// Records the history. It opens the store only if there is something to write.
#[derive(Debug, Default)]
pub(crate) struct Recorder {
    known: Option<Known>,
    /// The activity at the last read, and whether an earlier read had it too. File times are coarse, so a write
    /// right after the first read may not have changed it.
    activity: Option<(String, bool)>,
    /// The bounds that were last applied, and when.
    pruned: Option<(Bounds, i64)>,
}

impl Recorder {
    /// Records the present state for a command or an action, which must not act on an older one.
    pub fn record_now(host: &Host, cause: Cause) -> Result<(), HistoryError> {
        const ATTEMPTS: usize = 5;
        let (mut recorder, surroundings) =
            (Self::default(), Surroundings::of(&observe_known(host).state));
        for _ in 0..ATTEMPTS {
            if recorder.record(host, &surroundings, cause)? {
                return Ok(());
            }
        }
        Err(HistoryError::NotCurrent)
    }

    /// Records the database before the product lets it meet others. A failure must not keep a cluster down.
    pub fn record_before_merge(host: &Host) {
        if !host.history.has_database() {
            return;
        }
        match Self::record_now(host, Cause::Write) {
            Ok(()) | Err(HistoryError::Off | HistoryError::NotCurrent) => {}
            Err(error) => tracing::warn!(%error, "cannot record the history of /etc/pve"),
        }
    }

    /// Records what has changed, and returns what the history has found.
    pub fn poll(&mut self, host: &Host, surroundings: &Surroundings) -> HistoryReport {
        let failure = match self.record(host, surroundings, Cause::Write) {
            Ok(_) => None,
            Err(HistoryError::Off) => {
                *self = Self::default();
                None
            }
            Err(error) => Some(error.to_string()),
        };
        let Some(known) = &self.known else {
            return HistoryReport { failure, ..HistoryReport::default() };
        };
        let is_idle = !surroundings.is_writable && known.listing.rows.contains_key(CONF);
        let database = (is_idle && failure.is_none()).then(|| known.idle_database(surroundings));
        HistoryReport { lost: known.lost.clone(), failure, database }
    }

    /// What a store that exists has found, without a write to it.
    pub fn read_report(host: &Host) -> HistoryReport {
        if bounds(host).is_none() || !host.history.has_database() {
            return HistoryReport::default();
        }
        let losses =
            Store::open_existing(host).map_or(Ok(Vec::new()), |store| Ok(store?.losses()?));
        let failure =
            losses.as_ref().err().or(check_space(host).err().as_ref()).map(HistoryError::to_string);
        let lost = losses.into_iter().flatten().map(|loss| loss.write).collect();
        HistoryReport { lost, failure, database: None }
    }

    pub fn announcement(&self) -> Announcement {
        let Some(Known { state, .. }) = &self.known else { return Announcement::default() };
        Announcement {
            spans: state.lineage.spans_apart(),
            settled: state.settled.iter().cloned().collect(),
        }
    }

    /// Returns whether the store has the present state of the database.
    fn record(
        &mut self,
        host: &Host,
        surroundings: &Surroundings,
        cause: Cause,
    ) -> Result<bool, HistoryError> {
        let bounds = bounds(host).ok_or(HistoryError::Off)?;
        self.load_if_outdated(host)?;
        let Some(activity) = host.history.database_activity().filter(|_| surroundings.is_mounted)
        else {
            return Ok(false);
        };
        let snapshot = match &self.activity {
            Some((known, true)) if *known == activity => None,
            Some(_) | None => match host.history.snapshot().map_err(HistoryError::Database)? {
                None => return Ok(false),
                snapshot => snapshot,
            },
        };
        let is_current = self.compare(host, surroundings, snapshot.as_deref(), cause, bounds)?;
        if is_current {
            let is_repeated = self.activity.as_ref().is_some_and(|(known, _)| *known == activity);
            self.activity = Some((activity, is_repeated));
        }
        Ok(is_current)
    }

    /// A command may have settled a lost write.
    fn load_if_outdated(&mut self, host: &Host) -> Result<(), HistoryError> {
        if self.known.as_ref().is_some_and(|known| known.lost.is_empty()) {
            return Ok(());
        }
        let store = Store::open(host)?;
        store.0.execute_batch("BEGIN")?;
        let state = store.state()?;
        if self.known.as_ref().is_none_or(|known| known.state.serial != state.serial) {
            let lost = store.losses()?.into_iter().map(|loss| loss.write).collect();
            (self.known, self.activity) =
                (Some(Known { listing: store.listing(&state)?, state, lost }), None);
        }
        Ok(())
    }

    fn compare(
        &mut self,
        host: &Host,
        surroundings: &Surroundings,
        snapshot: Option<&dyn Snapshot>,
        cause: Cause,
        bounds: Bounds,
    ) -> Result<bool, HistoryError> {
        let Some(known) = &mut self.known else { return Ok(false) };
        let (old, new) = (&known.listing, snapshot.map_or(&known.listing, Snapshot::listing));
        let (is_member, peers) = (new.rows.contains_key(CONF), surroundings.peers(host));
        // A new database has only corosync.conf until it gets the others' copy. And a stage that edits the database
        // in local mode puts its backup back if it fails.
        let is_new = is_member && new.rows.len() == 1 && new.tip.version < old.tip.version;
        if is_new
            || is_member && surroundings.in_stage && peers.is_none() && surroundings.is_writable
        {
            return Ok(false);
        }
        let mut state = known.state.clone();
        let mut merge = None;
        if is_member && old.rows.contains_key(CONF) {
            let (node, is_writable) = (surroundings.own.1.unwrap_or(0), surroundings.is_writable);
            let group = Group { node, peers: peers.unwrap_or_default(), is_writable };
            merge = state.lineage.observe(old, new, group, host.clock.now().millis);
        } else {
            // A join replaces the database, and the numbers of its writes, on purpose.
            (state.lineage, state.merges) = (Lineage::default(), [].into());
        }
        let changed = if old.tip == new.tip { Vec::new() } else { changed_paths(old, new) };
        let now_secs = host.clock.time().as_second();
        let must_prune = self.pruned.is_none_or(|(it, at)| {
            it != bounds || now_secs.abs_diff(at) >= EXPIRY_INTERVAL_SECS.unsigned_abs()
        });
        let has_news = !changed.is_empty()
            || state.lineage.has_other_group_than(&known.state.lineage)
            || known.is_affected_by(surroundings);
        if has_news || must_prune {
            let cause = if state.serial == 0 { Cause::First } else { cause };
            let observed = Observed { snapshot, changed, merge, cause };
            let Some(lost) =
                known.write(host, surroundings, &observed, &mut state, bounds, has_news)?
            else {
                self.known = None;
                return Ok(false);
            };
            (known.lost, self.pruned) = (lost, Some((bounds, now_secs)));
        }
        known.state = state;
        if let Some(snapshot) = snapshot.filter(|it| it.listing().tip != known.listing.tip) {
            known.listing = snapshot.listing().clone();
        }
        Ok(true)
    }
}

/// The recorded paths that were written or deleted. The deletions come first, as in a migration.
fn changed_paths<'a>(old: &'a Listing, new: &'a Listing) -> Vec<&'a str> {
    let deleted = old.rows.keys().filter(|path| !new.rows.contains_key(*path));
    let written = new.rows.iter().filter(|(path, stamp)| old.rows.get(*path) != Some(stamp));
    let paths = deleted.chain(written.map(|(path, _)| path));
    paths.map(String::as_str).filter(|path| is_recorded(path)).collect()
}

fn check_space(host: &Host) -> Result<(), HistoryError> {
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
    merge.fork(surroundings.own.1.unwrap_or(0), &spans)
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
    fn is_affected_by(&self, surroundings: &Surroundings) -> bool {
        let is_settled =
            |it: &LostWrite| surroundings.heard.values().any(|peer| peer.settled.contains(&it.id));
        self.lost.iter().any(is_settled)
            || self.state.merges.iter().any(|(_, it)| fork(it, surroundings).is_some())
    }

    /// Writes one transaction, and returns the lost writes. `None` if another process has written the store, or
    /// pmxcfs has overwritten the snapshot.
    fn write(
        &self,
        host: &Host,
        surroundings: &Surroundings,
        observed: &Observed<'_>,
        state: &mut State,
        bounds: Bounds,
        has_news: bool,
    ) -> Result<Option<Vec<LostWrite>>, HistoryError> {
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
        let lost = find_losses(&store, surroundings, observed.merge.as_ref(), state)?;
        let pruned = store.prune(bounds, now_secs)?;
        if has_news || pruned.is_some() {
            let listing = observed.snapshot.map_or(&self.listing, Snapshot::listing);
            let unrecorded = listing.rows.iter().filter(|(path, _)| !is_recorded(path));
            state.unrecorded = unrecorded.map(|(path, stamp)| (path.clone(), *stamp)).collect();
            let began = (state.serial == 0).then_some(now_secs);
            state.complete_since = state.complete_since.max(pruned.max(began).unwrap_or(0));
            (state.tip, state.serial) = (listing.tip, state.serial + 1);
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
        let Listing { tip, rows } = snapshot.listing();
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

    fn idle_database(&self, surroundings: &Surroundings) -> IdleDatabase {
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

/// Notes a possible merge, turns the proven ones into lost writes, and drops those that are settled.
fn find_losses(
    store: &Store,
    surroundings: &Surroundings,
    merge: Option<&Merge>,
    state: &mut State,
) -> rusqlite::Result<Vec<LostWrite>> {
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
    let mut lost = Vec::new();
    for loss in store.losses()? {
        let id = &loss.write.id;
        if loss.is_restored || surroundings.heard.values().any(|peer| peer.settled.contains(id)) {
            state.settle(store, id)?;
        } else {
            lost.push(loss.write);
        }
    }
    Ok(lost)
}
