//! Compares the database of pmxcfs with the store, and decides whether there is something to record.

use std::io;

use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::pve::history::HistoryReport;
use pvecm_core::pve::history::lineage::{
    Group, Lineage, Listing, SYNCHRONISED_AFTER_MS, is_other_cluster,
};
use pvecm_core::pve::history::loss::LossDetails;
use pvecm_core::pve::history::paths::is_recorded;
use pvecm_crds::host::GuestChange;

use super::coverage::note_seen;
use super::error::HistoryError;
use super::file_edits::FileEdits;
use super::losses::details;
use super::recent::RecentChanges;
use super::settings::{Bounds, bounds};
use super::store::{Cause, Store};
use super::surroundings::{Announcement, Surroundings};
use super::transaction::{CONF, Known, Observed, check_space, recorded_conf};
use crate::host::observe::observe_without_files;
use crate::ports::{Content, Host, Snapshot, Source, UnknownLayout};

const EXPIRY_INTERVAL_SECS: u64 = 3_600;
/// Each read takes all rows of the database. While the cluster is calm, the pause between two reads grows
/// by [`PAUSE_MS`] for each this many rows, up to [`LONGEST_PAUSE_MS`].
const ROWS_PER_PAUSE: usize = 300;
const PAUSE_MS: u64 = 1_800;
const LONGEST_PAUSE_MS: u64 = 30_000;

/// Records the history. It opens the store only if there is something to write.
#[derive(Debug, Default)]
pub(crate) struct Recorder {
    known: Option<Known>,
    /// The activity at the last read, and whether an earlier read had it too. File times are coarse, so a write
    /// right after the first read may not have changed it.
    activity: Option<(String, bool)>,
    /// The bounds that were last applied, and when.
    pruned: Option<(Bounds, i64)>,
    /// When the agent last saw that pmxcfs had not got the cluster's database yet.
    read_only_ms: Option<u64>,
    /// When the store last had the present state of the database.
    read_ms: u64,
    recent: RecentChanges,
    pub file_edits: FileEdits,
}

impl Recorder {
    /// Records the present state for a command or an action, which must not act on an older one.
    pub fn record_now(host: &Host, cause: Cause) -> Result<(), HistoryError> {
        const ATTEMPTS: usize = 5;
        let mut recorder = Self::default();
        let surroundings = Surroundings::of(&observe_without_files(host));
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
        if !surroundings.is_writable || self.read_only_ms.is_none() {
            self.read_only_ms = Some(host.clock.now().millis);
        }
        let mut recorded = self.record(host, surroundings, Cause::Write);
        // A command has written the store. The present version may be gone by the next poll.
        if recorded.is_ok() && self.known.is_none() {
            recorded = self.record(host, surroundings, Cause::Write);
        }
        let failure = match recorded.and_then(|_| self.list_changes(host)) {
            Ok(()) => None,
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
        HistoryReport {
            lost: known.lost.iter().map(|loss| loss.write.clone()).collect(),
            failure,
            shortened: known.state.shortened(),
            database,
        }
    }

    fn list_changes(&mut self, host: &Host) -> Result<(), HistoryError> {
        let Some(known) = &self.known else { return Ok(()) };
        self.file_edits.update(host, &known.state)?;
        self.recent.update(host, &known.state)
    }

    /// The last changes of guests, as of the last poll.
    pub fn guest_changes(&self) -> Vec<GuestChange> {
        self.recent.events.iter().map(Into::into).collect()
    }

    /// What a store that exists has found, without a write to it.
    pub fn read_report(host: &Host) -> HistoryReport {
        let bounds = bounds(host);
        if matches!(bounds, Err(HistoryError::Off)) || !host.history.has_database() {
            return HistoryReport::default();
        }
        let losses = Store::open_existing(host)
            .map_or(Ok(Vec::new()), |store| Ok(store?.first_losses(|_| Ok(true))?));
        let read = || host.history.snapshot().map(drop).map_err(HistoryError::Database);
        let checked = bounds.and_then(|_| check_space(host)).and_then(|()| check_log(host));
        let obstacle = checked.and_then(|()| read()).err();
        let failure = losses.as_ref().err().or(obstacle.as_ref()).map(HistoryError::to_string);
        let lost = losses.into_iter().flatten().map(|loss| loss.write).collect();
        let state = Store::open_existing(host).and_then(|store| store.ok()?.state().ok());
        let shortened = state.and_then(|state| state.shortened());
        HistoryReport { lost, failure, shortened, database: None }
    }

    /// The same for the causes of its lost writes.
    pub fn read_details(host: &Host) -> LossDetails {
        let read = |store: Store| {
            Some(details(&store.first_losses(|_| Ok(true)).ok()?, &store.state().ok()?))
        };
        if matches!(bounds(host), Err(HistoryError::Off)) {
            return LossDetails::default();
        }
        let store = Store::open_existing(host).and_then(Result::ok);
        store.and_then(read).unwrap_or_default()
    }

    /// The causes of the lost writes that the last poll has returned.
    pub fn details(&self) -> LossDetails {
        self.known.as_ref().map(|known| details(&known.lost, &known.state)).unwrap_or_default()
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
        let bounds = bounds(host)?;
        self.load_if_outdated(host)?;
        if !surroundings.is_mounted {
            return Ok(false);
        }
        let Some(activity) = host.history.database_activity() else {
            match check_log(host) {
                Err(HistoryError::LogDeleted) => {
                    self.record_checkpoint(host, surroundings, bounds)?;
                }
                other => other?,
            }
            return Ok(false);
        };
        if self.may_wait(host, surroundings) {
            note_seen(host);
            return Ok(false);
        }
        let snapshot = match &self.activity {
            Some((known, true)) if *known == activity => None,
            Some(_) | None => match host.history.snapshot().map_err(HistoryError::Database)? {
                None => return Ok(false),
                snapshot => snapshot,
            },
        };
        // A history that is new, or has no cluster, cannot be behind the other nodes' writes.
        let cannot_be_behind = surroundings.is_writable
            && self.known.as_ref().is_some_and(|known| !known.listing.rows.contains_key(CONF));
        let is_current = self.compare(host, surroundings, snapshot.as_deref(), cause, bounds)?;
        if is_current {
            let is_repeated = self.activity.as_ref().is_some_and(|(known, _)| *known == activity);
            self.activity = Some((activity, is_repeated));
            self.read_ms = host.clock.now().millis;
            if cannot_be_behind || !self.is_synchronising(surroundings, self.read_ms) {
                note_seen(host);
            }
        }
        Ok(is_current)
    }

    /// Goes on after the write-ahead log was deleted. pmxcfs still moves its writes into config.db from
    /// time to time. A merge could hide between two such checkpoints, so this ends as soon as the members
    /// change, and needs a recorder that has watched them since before the deletion.
    fn record_checkpoint(
        &mut self,
        host: &Host,
        surroundings: &Surroundings,
        bounds: Bounds,
    ) -> Result<(), HistoryError> {
        if self.activity.is_none()
            || !surroundings.is_writable
            || !self.confirm_peers(host, surroundings)
        {
            self.activity = None;
            return Err(HistoryError::LogDeleted);
        }
        let Some(activity) = host.history.activity_without_log() else { return Ok(()) };
        if self.activity.as_ref().is_some_and(|(known, _)| *known == activity) {
            return Ok(());
        }
        // config.db is inconsistent during a checkpoint, and pmxcfs lists no directory until its end.
        let has_ended = |host: &Host| host.guest_files.list_directory("nodes").is_ok();
        if host.ask(Source::Pmxcfs, has_ended) != Ok(true) {
            return Ok(());
        }
        let snapshot = host.history.snapshot_without_log().map_err(HistoryError::Database)?;
        let is_same = host.history.activity_without_log().as_ref() == Some(&activity);
        let Some(snapshot) = snapshot.filter(|_| is_same) else { return Ok(()) };
        let known_version = self.known.as_ref().map_or(0, |known| known.listing.tip.version);
        if snapshot.listing().tip.version <= known_version
            || self.compare(host, surroundings, Some(&*snapshot), Cause::Write, bounds)?
        {
            self.activity = Some((activity, false));
        }
        Ok(())
    }

    /// Whether a large database can be read later. The members are still watched, because a pause in
    /// that would make each change look like a merge, whose versions never expire.
    fn may_wait(&mut self, host: &Host, surroundings: &Surroundings) -> bool {
        let Some(known) = self.known.as_ref().filter(|it| it.lost.is_empty()) else { return false };
        let pauses = u64::try_from(known.listing.rows.len() / ROWS_PER_PAUSE).unwrap_or(u64::MAX);
        let pause_ms = PAUSE_MS.saturating_mul(pauses.saturating_add(1)).min(LONGEST_PAUSE_MS);
        let now_ms = host.clock.now().millis;
        if !surroundings.is_calm || pauses == 0 || now_ms >= self.read_ms + pause_ms {
            return false;
        }
        self.confirm_peers(host, surroundings)
    }

    /// Whether no merge can have happened since the last observation.
    fn confirm_peers(&mut self, host: &Host, surroundings: &Surroundings) -> bool {
        let Some(known) = &mut self.known else { return false };
        let is_standalone = !known.listing.rows.contains_key(CONF);
        let lineage = &mut known.state.lineage;
        let now_ms = host.clock.now().millis;
        is_standalone
            || lineage.confirm_peers(&surroundings.peers(host).unwrap_or_default(), now_ms)
    }

    /// A new database, or one that a power cut has set back, is about to get the others' copy.
    fn is_synchronising(&self, surroundings: &Surroundings, now_ms: u64) -> bool {
        !surroundings.is_writable
            || self.read_only_ms.is_some_and(|at| now_ms < at + SYNCHRONISED_AFTER_MS)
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
            let lost = store.first_losses(|_| Ok(true))?;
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
        let now_ms = host.clock.now().millis;
        let is_synchronising = self.is_synchronising(surroundings, now_ms);
        let Some(known) = &mut self.known else { return Ok(false) };
        let old = &known.listing;
        let new = snapshot.map_or(&known.listing, Snapshot::listing);
        let is_member = new.rows.contains_key(CONF);
        let peers = surroundings.peers(host);
        // A joining pmxcfs keeps its empty database until corosync has connected, which can take long.
        if is_member && new.rows.len() == 1 && new.tip.is_of_new_database() {
            return Ok(false);
        }
        let was_member = old.rows.contains_key(CONF);
        let is_behind = new.tip.version < old.tip.version && is_synchronising;
        // A stage that edits the database in local mode puts its backup back if it fails.
        let is_provisional = surroundings.in_stage && surroundings.is_writable && peers.is_none();
        if is_member && was_member && (is_behind || is_provisional) {
            return Ok(false);
        }
        let mut state = known.state.clone();
        let mut merge = None;
        let has_joined = is_member && has_joined(host, surroundings, old, snapshot)?;
        let peers = peers.filter(|_| is_member).unwrap_or_default();
        let may_be_set_back = is_member == was_member && !has_joined && old.tip != new.tip;
        let set_back_to =
            if may_be_set_back { state.lineage.set_back_to(old, new, &peers) } else { None };
        // A later split would seem to prove the loss of a write whose number is used again.
        if set_back_to.is_some() {
            state.merges.clear();
            state.lineage.forget_writers();
        }
        if is_member && !has_joined {
            let node = surroundings.node.unwrap_or(0);
            let is_writable = surroundings.is_writable;
            let group = Group { node, peers, is_writable };
            merge = state.lineage.observe(old, new, group, now_ms);
        } else {
            // A join replaces the database, and the numbers of its writes, on purpose.
            (state.lineage, state.merges) = (Lineage::default(), [].into());
        }
        let changed = if old.tip == new.tip { Vec::new() } else { changed_paths(old, new) };
        if !changed.is_empty() && state.serial > 0 {
            state.note_gap(host);
        }
        if has_joined || old.file != new.file || set_back_to.is_some() {
            state.replaced_batch = state.serial + 1;
        }
        // The first node of a new cluster keeps its files.
        if has_joined && old.rows.iter().all(|(path, stamp)| new.rows.get(path) != Some(stamp)) {
            state.joined_batch = state.serial + 1;
        }
        let now_secs = host.clock.time().as_second();
        let must_prune = self
            .pruned
            .is_none_or(|(it, at)| it != bounds || now_secs.abs_diff(at) >= EXPIRY_INTERVAL_SECS);
        let has_news = !changed.is_empty()
            || state.lineage.has_other_group_than(&known.state.lineage)
            || known.is_affected_by(surroundings);
        if has_news || must_prune {
            let cause = if state.serial == 0 { Cause::First } else { cause };
            let observed = Observed { snapshot, changed, merge, set_back_to, cause };
            let Some(lost) =
                known.write(host, surroundings, &observed, &mut state, bounds, has_news)?
            else {
                self.known = None;
                return Ok(false);
            };
            (known.lost, self.pruned) = (lost, Some((bounds, now_secs)));
        }
        known.state = state;
        if let Some(snapshot) = snapshot {
            // A listing of 20,000 guests has megabytes, so the old one goes first.
            known.listing.rows.clear();
            known.listing = snapshot.listing().clone();
        }
        Ok(true)
    }
}

/// Whether a member's database is of a cluster that the host was not in at the last observation.
fn has_joined(
    host: &Host,
    surroundings: &Surroundings,
    old: &Listing,
    snapshot: Option<&dyn Snapshot>,
) -> Result<bool, HistoryError> {
    let Some(before) = old.rows.get(CONF) else { return Ok(true) };
    let Some(snapshot) = snapshot.filter(|it| it.listing().rows.get(CONF) != Some(before)) else {
        return Ok(false);
    };
    // A snapshot that pmxcfs has overwritten is discarded before it is stored.
    let Ok(Content::File(bytes)) = snapshot.content(CONF) else { return Ok(false) };
    let old = recorded_conf(&Store::open(host)?)?;
    let new = ConfFile::from(bytes);
    let configs = old.as_ref().and_then(ConfFile::config).zip(new.config());
    Ok(configs.is_some_and(|(old, new)| is_other_cluster(old, new, &surroundings.hostname)))
}

/// Fails if pmxcfs runs without a write-ahead log that can be read.
pub(crate) fn check_log(host: &Host) -> Result<(), HistoryError> {
    let is_mounted = || host.ask(Source::Pmxcfs, |host| host.pmxcfs.mounted()) == Ok(true);
    if host.history.database_activity().is_some() || !is_mounted() {
        return Ok(());
    }
    if host.history.activity_without_log().is_some() {
        return Err(HistoryError::LogDeleted);
    }
    // pmxcfs may have started since the first look.
    match host.history.database_activity() {
        Some(_) => Ok(()),
        None => Err(HistoryError::Database(io::Error::other(UnknownLayout("no write-ahead log")))),
    }
}

/// The recorded paths that were written or deleted. The deletions come first, as in a migration.
fn changed_paths<'a>(old: &'a Listing, new: &'a Listing) -> Vec<&'a str> {
    let deleted = old.rows.keys().filter(|path| !new.rows.contains_key(*path));
    let written = new.rows.iter().filter(|(path, stamp)| old.rows.get(*path) != Some(stamp));
    let paths = deleted.chain(written.map(|(path, _)| path));
    paths.map(String::as_str).filter(|path| is_recorded(path)).collect()
}
