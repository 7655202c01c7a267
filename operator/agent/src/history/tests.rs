mod joins;
mod size;
mod vanished_guests;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

use pvecm_compat::{HISTORY_RELEASES, stored, stored_path};
use pvecm_core::health::host::{DiskSpace, HostFacts, findings};
use pvecm_core::ids::NodeId;
use pvecm_core::node::ledger::Ledger;
use pvecm_core::pve::history::HistoryReport;
use pvecm_core::pve::history::loss::{Conflict, LossDetails};
use pvecm_core::reason::Program;
use pvecm_core::situation::rehearsal::Intent;
use pvecm_crds::cases::lost;
use serde_json::{Value, json};

use super::HistoryError;
use super::recorder::Recorder;
use super::restore::{dismiss, restore_guests};
use super::settings;
use super::store::{Cause, Kind, Store};
use super::surroundings::{Announcement, Surroundings};
use crate::host::inspect::inspect;
use crate::host::observe::observe;
use crate::kinds::rehearsal::rehearse;
use crate::ports::{Content, DiskFile, FileHistory as _, Host};
use crate::testing::{Database, FakeHost, Fault};

const CONF: &str = "totem {\ncluster_name: c\nconfig_version: 1\nversion: 2\n}\n\
    quorum {\nprovider: corosync_votequorum\n}\nnodelist {\n\
    node {\nname: n1\nnodeid: 1\nring0_addr: 10.0.0.1\n}\n\
    node {\nname: n2\nnodeid: 2\nring0_addr: 10.0.0.2\n}\n}\n";
pub(crate) const GUEST: &str = "nodes/n1/qemu-server/100.conf";
pub(crate) const DAY_MS: u64 = 86_400_000;

/// The node n1 of two, and its agent's recorder.
pub(crate) struct Node {
    pub fake: FakeHost,
    pub recorder: Recorder,
    heard: Announcement,
    is_calm: bool,
}

pub(crate) fn file(text: &str) -> Content {
    Content::File(text.into())
}

impl Node {
    pub fn new() -> Self {
        let mut node = Self {
            fake: FakeHost::member(CONF),
            recorder: Recorder::default(),
            heard: Announcement::default(),
            is_calm: false,
        };
        node.fake.world().millis = DAY_MS;
        node.fake.world().processes.elsewhere.insert("n2".to_owned(), [].into());
        node.fake.world().node_addresses.insert("n2".to_owned(), [10, 0, 0, 2].into());
        node.write("corosync.conf", CONF);
        node.write("storage.cfg", "dir: local\n");
        node.set_peer(true);
        node
    }

    pub fn write(&self, path: &str, text: &str) {
        self.fake.write_path(path, &file(text)).unwrap();
    }

    pub fn delete(&self, path: &str) {
        self.fake.write_path(path, &Content::Absent).unwrap();
    }

    pub fn read(&self, path: &str) -> Content {
        self.fake.snapshot().unwrap().unwrap().content(path).unwrap()
    }

    pub fn poll(&mut self) -> HistoryReport {
        self.fake.world().millis += 2_000;
        let host = self.fake.host();
        let mut surroundings = Surroundings::of(&observe(&host));
        surroundings.is_calm = self.is_calm;
        surroundings.heard.insert(2, self.heard.clone());
        self.recorder.poll(&host, &surroundings)
    }

    /// Deletes the write-ahead log, or moves the writes of the deleted one into the database.
    fn checkpoint_without_log(&self) {
        let history = &mut self.fake.world().history;
        history.without_log.clone_from(&history.database);
    }

    fn set_peer(&mut self, is_present: bool) -> HistoryReport {
        self.fake.world().others = NodeId::try_from(2).into_iter().filter(|_| is_present).collect();
        (0..5).map(|_| self.poll()).last().unwrap()
    }

    /// This node makes its changes alone. The database of n2 has its own, and wins. An empty text
    /// is a deletion.
    pub fn lose(&mut self, own: impl FnOnce(&Self), theirs: &[(&str, &str)]) -> HistoryReport {
        self.poll();
        let mut other: Database = self.fake.world().history.database.clone().unwrap();
        self.set_peer(false);
        own(self);
        self.poll();
        other.write("user.cfg", file(&self.fake.world().millis.to_string()), 2, 0);
        for (path, text) in theirs {
            other.write(path, if text.is_empty() { Content::Absent } else { file(text) }, 2, 0);
        }
        (0..50).for_each(|_| other.write("nodes/n2/lrm_status", file(""), 2, 0));
        self.fake.world().history.database = Some(other);
        self.set_peer(true)
    }

    /// Replaces the database by that of another cluster.
    pub fn join_other_cluster(&mut self) {
        let conf = CONF.replace("cluster_name: c", "cluster_name: d");
        let mut database = Database::default();
        (0..50).for_each(|_| database.write("corosync.conf", file(&conf), 2, 0));
        database.write("user.cfg", file("the cluster's"), 2, 0);
        self.fake.world().history.database = Some(database);
        self.poll();
    }

    pub fn loss_details(&self) -> LossDetails {
        self.recorder.details()
    }

    /// The problems that the host reports because of its history, each with its next step.
    pub fn problems(&mut self) -> String {
        let report = self.poll();
        let details = self.loss_details();
        let state = observe(&self.fake.host());
        let inspection = inspect(&self.fake.host(), &state).inspection;
        let ledger = Ledger::default();
        let tests = BTreeMap::new();
        let mut facts = HostFacts::new(&state, &inspection, &ledger, &tests);
        let others = findings(&facts);
        facts.history = Some(&report);
        facts.loss_details = Some(&details);
        let own = findings(&facts).into_iter().filter(|problem| !others.contains(problem));
        let lines =
            own.map(|it| format!("{} Next: {}", it.description(), it.next_for(Program::Front)));
        lines.collect::<Vec<_>>().join("\n")
    }

    fn database(&self) -> Database {
        self.fake.world().history.database.clone().unwrap()
    }

    fn set_database(&self, database: Database) {
        self.fake.world().history.database = Some(database);
    }

    /// Runs the action of a repair that the administrator has approved.
    pub fn repair(
        &self,
        restore: &BTreeSet<String>,
        overwrite: &BTreeSet<String>,
    ) -> Result<(), HistoryError> {
        futures::executor::block_on(restore_guests(&self.fake.host(), restore, overwrite))
    }

    pub fn store(&self) -> Store {
        Store::open(&self.fake.host()).unwrap()
    }

    pub fn configure(&self, settings: &str) {
        settings::write(&self.fake.host(), serde_json::from_str(settings).unwrap()).unwrap();
    }

    pub fn path(&self) -> PathBuf {
        self.fake.world().history.directory.as_ref().unwrap().path().join("history.db")
    }

    fn bytes(&self) -> Vec<u8> {
        fs::read(self.path()).unwrap()
    }

    /// A node after the events that the stored histories record: a merge that drops four writes, the
    /// restore of one, and a deletion by n2 that may have been another merge.
    fn after_recorded_events() -> Self {
        let mut node = Self::new();
        node.fake.write_path("nodes/n1", &Content::Directory).unwrap();
        node.write(GUEST, "old");
        let own = |node: &Self| {
            for path in [GUEST, "nodes/n1/lxc/101.conf", "nodes/n1/lxc/102.conf", "jobs.cfg"] {
                node.write(path, "own");
            }
        };
        let report = node.lose(own, &[(GUEST, "theirs"), ("nodes/n2/lxc/101.conf", "theirs")]);
        let restored = BTreeSet::from([report.lost[2].id.clone()]);
        node.repair(&restored, &BTreeSet::new()).unwrap();
        node.set_peer(false);
        node.write("vzdump.cron", "own");
        node.poll();
        let now = node.fake.host().clock.time().as_second();
        let mut database = node.fake.world().history.database.clone().unwrap();
        database.write("vzdump.cron", Content::Absent, 2, now);
        node.fake.world().history.database = Some(database);
        node.set_peer(true);
        node
    }

    /// A node whose agent starts with the history that a release has recorded.
    fn upgraded_from(release: &str) -> Self {
        let mut node = Self::after_recorded_events();
        fs::copy(stored_path(release, "history.db"), node.path()).unwrap();
        node.recorder = Recorder::default();
        node
    }
}

fn found(report: &HistoryReport) -> Vec<(String, Option<Conflict>)> {
    report.lost.iter().map(|write| (write.item.to_string(), write.conflict)).collect()
}

pub(crate) fn ids(report: &HistoryReport) -> BTreeSet<String> {
    report.lost.iter().map(|write| write.id.clone()).collect()
}

#[test]
fn status_files_locks_and_idle_hours_cause_no_write() {
    let mut node = Node::new();
    let before = node.bytes();
    for round in 0..2_000 {
        node.write("nodes/n1/lrm_status", &round.to_string());
        node.write("priv/lock/ha_agent_n1_lock", "");
        assert_eq!(node.poll(), HistoryReport::default());
    }
    assert!(node.bytes() == before);
}

#[test]
fn a_lost_guest_is_reported_across_a_restart_and_restored_byte_for_byte() {
    let mut node = Node::new();
    let create =
        |node: &Node| [GUEST, "firewall/100.fw"].iter().for_each(|path| node.write(path, path));
    let report = node.lose(create, &[]);
    assert_eq!(found(&report), [("guest 100".to_owned(), None)]);
    node.recorder = Recorder::default();
    assert_eq!(node.poll(), report);
    assert_eq!(Recorder::read_report(&node.fake.host()), report);
    node.repair(&ids(&report), &[].into()).unwrap();
    assert_eq!(
        [GUEST, "firewall/100.fw"].map(|path| node.read(path)),
        [GUEST, "firewall/100.fw"].map(file)
    );
    assert_eq!(node.poll().lost, []);
    assert_eq!(node.recorder.announcement().settled, ids(&report));
}

#[test]
fn a_change_restores_no_other_file_no_conflict_and_no_id_in_use() {
    let mut node = Node::new();
    node.write(GUEST, "old");
    let own = |node: &Node| {
        for path in [GUEST, "nodes/n1/lxc/101.conf", "priv/token.cfg"] {
            node.write(path, "own");
        }
    };
    let report = node.lose(own, &[(GUEST, "theirs"), ("nodes/n2/lxc/101.conf", "theirs")]);
    let conflicts: Vec<_> = report.lost.iter().map(|write| write.conflict).collect();
    assert_eq!(conflicts, [Some(Conflict::BothChanged), Some(Conflict::IdInUse), None]);
    let empty = BTreeSet::new();
    let [edited, in_use, token] = [0, 1, 2].map(|at| BTreeSet::from([report.lost[at].id.clone()]));
    for (restore, overwrite) in
        [(&edited, &empty), (&empty, &in_use), (&token, &empty), (&empty, &token)]
    {
        assert!(matches!(node.repair(restore, overwrite), Err(HistoryError::NotRestorable(_))));
    }
    assert_eq!(node.read(GUEST), file("theirs"));
    node.repair(&empty, &edited).unwrap();
    assert_eq!(node.read(GUEST), file("own"));
}

#[test]
fn a_lost_write_ends_when_this_node_or_a_peer_gives_it_up() {
    let mut node = Node::new();
    let report =
        node.lose(|node| [GUEST, "jobs.cfg"].iter().for_each(|path| node.write(path, "own")), &[]);
    dismiss(&node.fake.host(), [&report.lost[0].id]).unwrap();
    assert_eq!(found(&node.poll()), [("/etc/pve/jobs.cfg".to_owned(), None)]);
    node.heard.settled = ids(&report);
    assert_eq!(node.poll().lost, []);
}

#[test]
fn a_deletion_in_a_settled_group_or_a_join_is_no_loss() {
    let mut node = Node::new();
    node.write(GUEST, "own");
    node.poll();
    node.delete(GUEST);
    assert_eq!(node.poll().lost, []);
    // A standalone host gets the database of the cluster that it joins.
    let cluster = node.fake.world().history.database.clone();
    node.set_peer(false);
    node.delete("corosync.conf");
    node.write("user.cfg", "own");
    node.poll();
    node.fake.world().history.database = cluster;
    assert_eq!(node.set_peer(true).lost, []);
}

#[test]
fn a_database_that_a_power_cut_has_set_back_waits_for_the_others_copy() {
    let mut node = Node::new();
    let before = node.fake.world().history.database.clone();
    node.set_peer(false);
    node.write(GUEST, "own");
    node.poll();
    let after = std::mem::replace(&mut node.fake.world().history.database, before);
    node.fake.world().corosync_runs = false;
    node.recorder = Recorder::default();
    Recorder::record_before_merge(&node.fake.host());
    assert_eq!(node.poll().lost, []);
    node.fake.world().corosync_runs = true;
    assert_eq!(node.poll().lost, []);
    node.fake.world().history.database = after;
    node.write(GUEST, "edited");
    assert_eq!(node.set_peer(true).lost, []);
}

#[test]
fn a_node_without_quorum_reports_what_only_it_has() {
    let mut node = Node::new();
    node.set_peer(false);
    node.write(GUEST, "own");
    assert_eq!(node.poll().database, None);
    node.fake.world().pmxcfs_runs = false;
    node.recorder = Recorder::default();
    let database = node.poll().database.unwrap();
    let unshared: Vec<_> =
        database.unshared.iter().map(|(item, nodes)| format!("{item} {nodes:?}")).collect();
    assert_eq!((database.version, unshared), (3, vec!["guest 100 {2}".to_owned()]));
}

#[test]
fn old_versions_expire_but_current_ones_and_those_of_a_merge_stay() {
    let mut node = Node::new();
    node.write("storage.cfg", "dir: other\n");
    let report = node.lose(|node| node.write(GUEST, "own"), &[]);
    dismiss(&node.fake.host(), &ids(&report)).unwrap();
    node.fake.world().millis += 31 * DAY_MS;
    (0..2).for_each(|_| drop(node.poll()));
    let count = |path| node.store().versions(path).unwrap().len();
    assert_eq!((count("storage.cfg"), count(GUEST)), (1, 2));
    assert!(
        !node.bytes().windows(10).any(|bytes| bytes == b"dir: local"),
        "a deleted secret stays in the file"
    );
}

#[test]
fn the_store_keeps_its_size_and_its_lost_writes() {
    let mut node = Node::new();
    node.configure(r#"{"maxSizeMiB": 1}"#);
    let report = node.lose(|node| node.write(GUEST, "own"), &[]);
    for round in 0..100 {
        node.write("large", &format!("{round:50000}"));
        assert_eq!(node.poll().lost, report.lost);
        assert!(node.bytes().len() <= 1 << 20);
    }
    assert!(node.store().versions("large").unwrap().len() > 1);
    node.write("huge", &"x".repeat(1 << 20));
    assert!(node.poll().failure.unwrap().contains("raise `spec.fileHistory.maxSizeMiB`"));
    assert!(node.bytes().len() <= 1 << 20);
}

#[test]
fn a_full_disk_or_the_setting_stops_the_history_until_that_ends() {
    let mut node = Node::new();
    let before = node.bytes();
    node.fake.world().history.disk = Some(DiskSpace { size: 100 << 30, free: 500 << 20 });
    node.write(GUEST, "own");
    assert!(node.poll().failure.unwrap().contains("less than 512 MiB free"));
    node.fake.world().history.disk = None;
    node.configure(r#"{"enabled": false}"#);
    assert_eq!(node.poll(), HistoryReport::default());
    assert!(node.bytes() == before);
    node.configure("{}");
    assert_eq!(node.poll().failure, None);
    assert_eq!(node.store().versions(GUEST).unwrap().len(), 1);
}

#[test]
fn a_deleted_write_ahead_log_is_reported_and_a_stopped_pmxcfs_is_not() {
    let mut node = Node::new();
    let is_reported = |host: &Host| inspect(host, &observe(host)).inspection.is_log_deleted;
    assert!(!is_reported(&node.fake.host()));
    node.checkpoint_without_log();
    assert!(is_reported(&node.fake.host()));
    node.fake.world().pmxcfs_runs = false;
    assert!(!is_reported(&node.fake.host()));
    assert_eq!(node.poll().failure, None);
}

#[test]
fn without_the_log_each_checkpoint_is_recorded_and_a_deleted_secret_expires() {
    const SECRET: &str = "priv/token.cfg";
    let mut node = Node::new();
    let wait = |node: &mut Node| (0..14).for_each(|_| assert_eq!(node.poll().failure, None));
    node.checkpoint_without_log();
    node.write(SECRET, "s3cret");
    wait(&mut node);
    assert_eq!(node.store().versions(SECRET).unwrap(), []);
    node.checkpoint_without_log();
    wait(&mut node);
    node.delete(SECRET);
    node.checkpoint_without_log();
    wait(&mut node);
    assert_eq!(node.store().versions(SECRET).unwrap().len(), 2);
    assert_eq!(node.store().state().unwrap().gaps.len(), 2, "versions between them are missing");

    node.fake.world().history.without_log = None;
    node.fake.world().millis += 31 * DAY_MS;
    wait(&mut node);
    assert_eq!(node.store().versions(SECRET).unwrap(), []);
}

/// A merge could hide between two checkpoints.
#[test]
fn without_the_log_the_history_stops_once_a_member_has_been_away() {
    let mut node = Node::new();
    node.checkpoint_without_log();
    node.fake.world().others.clear();
    node.poll();
    node.write(GUEST, "own");
    node.checkpoint_without_log();
    let failure = node.set_peer(true).failure.unwrap();
    assert!(failure.ends_with("run `systemctl restart pve-cluster`"), "{failure}");
    assert_eq!(node.store().versions(GUEST).unwrap(), []);
    node.fake.world().history.without_log = None;
    assert_eq!(node.poll(), HistoryReport::default());
    assert_eq!(node.store().versions(GUEST).unwrap().len(), 1);
}

#[test]
fn without_the_log_a_restore_and_a_move_are_refused_with_the_cause() {
    let node = Node::new();
    node.checkpoint_without_log();
    let host = node.fake.host();
    let recorded = Recorder::record_now(&host, Cause::Write);
    assert!(matches!(recorded, Err(HistoryError::LogDeleted)), "{recorded:?}");
    let refusals = rehearse(&host, Intent::default()).refusals.concat();
    assert!(refusals.ends_with("run `systemctl restart pve-cluster`"), "{refusals}");
}

#[test]
fn a_store_of_a_later_release_is_left_alone() {
    let mut node = Node::new();
    node.store().0.execute_batch("PRAGMA user_version = 2").unwrap();
    let before = node.bytes();
    node.write(GUEST, "own");
    assert!(node.poll().failure.unwrap().contains("has format 2"));
    assert!(node.bytes() == before);
}

#[test]
fn the_files_of_a_cluster_that_the_host_has_left_are_not_lost() {
    let mut node = Node::new();
    node.write(GUEST, "own");
    node.poll();
    let mut other = Database::default();
    other.write("corosync.conf", file(&CONF.replace("n2", "m2").replace(".2\n", ".9\n")), 2, 0);
    (0..50).for_each(|_| other.write("nodes/m2/lrm_status", file(""), 2, 0));
    node.set_peer(false);
    node.write(GUEST, "edited");
    node.poll();
    node.fake.world().history.database = Some(other);
    assert_eq!(node.set_peer(true).lost, []);
}

#[test]
fn a_deleted_secret_expires_although_a_large_database_is_read_seldom() {
    let mut node = Node::new();
    (0..900).for_each(|number| node.write(&format!("file{number}"), ""));
    let wait = |node: &mut Node| (0..14).for_each(|_| drop(node.poll()));
    node.is_calm = true;
    wait(&mut node);
    node.write("priv/token.cfg", "s3cret");
    node.poll();
    assert_eq!(node.store().versions("priv/token.cfg").unwrap(), [], "the read has waited");
    wait(&mut node);
    node.delete("priv/token.cfg");
    wait(&mut node);
    node.fake.world().millis += 31 * DAY_MS;
    wait(&mut node);
    assert_eq!(node.store().versions("priv/token.cfg").unwrap(), []);
}

#[test]
fn the_history_of_a_release_keeps_its_versions_and_its_state() {
    for release in HISTORY_RELEASES {
        let node = Node::upgraded_from(release);
        let released = rusqlite::Connection::open(node.path()).unwrap();
        let state: String =
            released.query_row("SELECT json FROM state", [], |row| row.get(0)).unwrap();
        let state = serde_json::from_str::<Value>(&state).unwrap();
        let store = node.store();
        assert_eq!(lost(&state, &json!(store.state().unwrap())), [""; 0]);

        let kinds = |path| -> Vec<_> {
            store.versions(path).unwrap().iter().map(|it| (it.cause, it.kind)).collect()
        };
        assert_eq!(kinds("storage.cfg"), [(Cause::First, Kind::File)]);
        assert_eq!(kinds("nodes/n1"), [(Cause::Write, Kind::Directory)]);
        assert_eq!(
            kinds("nodes/n1/lxc/102.conf"),
            [
                (Cause::Write, Kind::File),
                (Cause::Merge, Kind::Deleted),
                (Cause::Restore, Kind::File)
            ]
        );
        let mut writes = Vec::new();
        for version in store.versions(GUEST).unwrap() {
            writes.push((store.content(Some(&version)).unwrap(), version.writing.node.unwrap()));
        }
        let expected = [("old", "n1"), ("own", "n1"), ("theirs", "n2")];
        assert_eq!(writes, expected.map(|(text, node)| (file(text), node.to_owned())));
    }
}

#[test]
fn a_lost_write_that_a_release_found_is_reported_and_restored() {
    for release in HISTORY_RELEASES {
        let mut node = Node::upgraded_from(release);
        let report = node.poll();
        let expected = [
            ("guest 100".to_owned(), Some(Conflict::BothChanged)),
            ("guest 101".to_owned(), Some(Conflict::IdInUse)),
            ("/etc/pve/jobs.cfg".to_owned(), None),
        ];
        assert_eq!(found(&report), expected);
        // Agents of both versions must give a lost write the same ID, or they cannot settle it.
        assert_eq!(ids(&report), ids(&Node::after_recorded_events().poll()));

        let overwritten = BTreeSet::from([report.lost[0].id.clone()]);
        node.repair(&BTreeSet::new(), &overwritten).unwrap();
        assert_eq!(node.read(GUEST), file("own"));
        assert_eq!(found(&node.poll()), expected[1..]);
    }
}

#[test]
fn the_settings_that_a_release_stored_stay_in_effect() {
    for release in HISTORY_RELEASES {
        let host = FakeHost::member(CONF).host();
        let released = stored(release, "history.json");
        host.disk.replace(DiskFile::HistorySettings, released.as_bytes()).unwrap();
        let bounds = settings::bounds(&host).unwrap();
        assert_eq!((bounds.max_age_secs, bounds.max_size_mib), (90 * 86_400, 512));
    }
}

#[test]
fn settings_that_cannot_be_used_stop_the_history_and_prune_nothing() {
    for is_damaged in [true, false] {
        let mut node = Node::new();
        let host = node.fake.host();
        host.disk.replace(DiskFile::HistorySettings, br#"{"maxAgeDays":90}"#).unwrap();
        for text in ["old", "new"] {
            node.write(GUEST, text);
            node.poll();
        }
        if is_damaged {
            host.disk.replace(DiskFile::HistorySettings, b"{").unwrap();
        } else {
            node.fake.world().inject(Fault::Unreadable(DiskFile::HistorySettings));
        }
        node.fake.world().millis += 40 * DAY_MS;
        let failure = node.poll().failure;
        assert_eq!(node.store().versions(GUEST).unwrap().len(), 2);
        assert!(failure.as_ref().is_some_and(|it| it.contains("history.json")), "{failure:?}");
        assert_eq!(Recorder::read_report(&host).failure, failure);
    }
}

#[test]
fn the_spec_replaces_damaged_settings_also_with_the_defaults() {
    let host = FakeHost::fresh().host();
    host.disk.replace(DiskFile::HistorySettings, b"{").unwrap();
    settings::write(&host, pvecm_crds::cluster::FileHistory::default()).unwrap();
    assert_eq!(host.disk.read(DiskFile::HistorySettings).unwrap().unwrap(), b"{}");
}

#[test]
fn the_state_of_a_release_keeps_its_deletion() {
    for release in pvecm_compat::MEMORY_RELEASES {
        let released = stored(release, "history-state.json");
        let state: super::store::State = serde_json::from_str(&released).unwrap();
        assert_eq!(lost(&serde_json::from_str(&released).unwrap(), &json!(state)), [""; 0]);
    }
}
