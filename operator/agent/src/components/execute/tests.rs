//! Tests of stages on an in-memory host.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::executor::block_on;
use pvecm_core::change::{Action, ConfText, Course, Parent, Risk, Stage, StageResult, Tombstone};
use pvecm_core::ids::{ChangeNumber, ConfigVersion, NodeId};
use pvecm_core::kinds::restart::host::has_restarted;
use pvecm_core::node::boot_check::Idle;
use pvecm_core::node::failure::CheckFailure;
use pvecm_core::node::ledger::{ClaimFacts, Pending};
use pvecm_core::protocol::{Attempt, Event, Message, Phase, Record, WhichConfig};
use tokio::sync::mpsc;
use tokio::sync::mpsc::UnboundedReceiver;

use super::group::{GroupRun, JobEvent, Jobs};
use super::local::run as run_actions;
use crate::host::encryption::{SealingKey, seal};
use crate::host::ledger_file::LedgerFile;
use crate::host::observe::observe;
use crate::kinds::authkey;
use crate::kinds::join::{join, may_join, roll_back_join};
use crate::kinds::restart::{restart, start_with};
use crate::ports::{Clock, DiskFile, Pmxcfs, Votes};
use crate::stage::conf_file::restore_own_disk;
use crate::stage::daemon_lock::DaemonLock;
use crate::stage::error::{ActionError, StageError};
use crate::stage::task::Task;
use crate::testing::{FakeHost, Fault, MemoryStore, World};

mod authkey_handoff;
mod authkey_rotation;
mod creating;
mod database;
mod datacenter;
mod importing;
mod joining;
mod leaving;
mod mtu_discovery;
mod node_cleanup;
mod outdated_stage;
mod qdevice;
mod renaming;
mod repairs;
mod rescue;
mod separating;
mod writing;

fn text(version: u64) -> String {
    format!("totem {{\n  config_version: {version}\n  version: 2\n}}\n")
}

fn conf(version: u64) -> ConfText {
    ConfText::new(ConfigVersion(version), text(version))
}

fn parent() -> Parent {
    let ConfText { version, digest, text: _ } = conf(1);
    Parent { version, digest }
}

fn stage(course: Course) -> Stage {
    let risk = match course {
        Course::Outage => Risk::Outage,
        Course::Restart => Risk::NodeRestart,
        Course::Local | Course::Write | Course::Start | Course::Datacenter => Risk::Live,
    };
    Stage {
        summary: "a stage".to_owned(),
        risk,
        course,
        group: BTreeMap::from([(NodeId::try_from(1).unwrap(), "n1".parse().unwrap())]),
        joining: BTreeMap::new(),
        config: conf(2),
        back: Some(conf(3)),
        actions: BTreeMap::new(),
        probes: Vec::new(),
        limits: BTreeMap::new(),
        confirm_timeout_secs: 5,
    }
}

fn pending(fake: &FakeHost, stage: Stage, expects: Option<Parent>) -> Pending {
    let had_authkey = fake.world().disk.contains_key(&DiskFile::Authkey);
    let daemon = fake.world().started;
    let datacenter = Some(fake.world().datacenter.clone());
    Pending {
        attempt: Attempt { change: ChangeNumber(1), stage: 1, attempt: 1 },
        stage,
        expects,
        parent: fake.read_conf().unwrap().map(|bytes| String::from_utf8(bytes).unwrap()),
        datacenter,
        daemon,
        had_authkey,
        claim: ClaimFacts::default(),
        keys: authkey::laid(&fake.host()),
        record: None,
        recorded_at: fake.now(),
    }
}

fn with_task<T>(fake: &FakeHost, pending: &Pending, act: impl FnOnce(&Task<'_>) -> T) -> T {
    let key = SealingKey::open(&MemoryStore::default()).unwrap();
    let sealed = seal(&key.public(), b"secret").unwrap();
    let deadline_ms = fake.now().millis + 5000;
    let pinned = BTreeMap::new();
    let sealed = Some(sealed.as_str());
    let certificate = Some("certificate");
    act(&Task { pending, key: &key, sealed, certificate, pinned: &pinned, deadline_ms, turn: None })
}

fn form(fake: &FakeHost) -> Result<(), ActionError> {
    form_from(fake, None)
}

fn form_from(fake: &FakeHost, expects: Option<Parent>) -> Result<(), ActionError> {
    with_task(fake, &pending(fake, stage(Course::Local), expects), |task| {
        block_on(run_actions(&fake.host(), task, &[Action::FormCluster {}])).map(|_| ())
    })
}

/// Runs a stage with one member. Its messages are delivered back to it, as corosync does.
struct SingleMemberGroup {
    fake: FakeHost,
    store: Arc<MemoryStore>,
    ledger_file: LedgerFile,
    run: GroupRun,
    answers: UnboundedReceiver<JobEvent>,
}

impl SingleMemberGroup {
    fn start(fake: FakeHost, store: Arc<MemoryStore>) -> Self {
        Self::begin(fake, store, stage(Course::Write))
    }

    fn begin(fake: FakeHost, store: Arc<MemoryStore>, stage: Stage) -> Self {
        let mut ledger_file = LedgerFile::open(store.clone()).unwrap();
        let fresh = || pending(&fake, stage, Some(parent()));
        let pending = ledger_file.ledger().pending.clone().unwrap_or_else(fresh);
        let (sender, answers) = mpsc::unbounded_channel();
        let key = Arc::new(SealingKey::open(&MemoryStore::default()).unwrap());
        let jobs = Jobs { host: fake.host(), key, sealed: None, answers: sender };
        let run = GroupRun::start(
            pending,
            &"n1".parse().unwrap(),
            &observe(&fake.host()),
            jobs,
            &mut ledger_file,
        );
        let run = run.unwrap().unwrap();
        Self { fake, store, ledger_file, run, answers }
    }

    fn turn(&mut self) {
        let agents = std::iter::once(NodeId::try_from(1).unwrap()).collect();
        let observed = observe(&self.fake.host());
        self.run.look(&observed, &agents, &mut self.ledger_file).unwrap();
        let sent = std::mem::take(&mut self.fake.world().sent);
        for bytes in sent {
            let message: Message = serde_json::from_slice(&bytes).unwrap();
            self.run.on(Event::Delivered(message), &mut self.ledger_file).unwrap();
        }
        while let Ok((_, event)) = self.answers.try_recv() {
            self.run.on(event, &mut self.ledger_file).unwrap();
        }
        block_on(self.fake.sleep_ms(100));
        self.run.on(Event::Tick, &mut self.ledger_file).unwrap();
        std::thread::sleep(Duration::from_millis(2));
    }

    fn until(&mut self, done: impl Fn(&Self) -> bool) {
        let end = Instant::now() + Duration::from_secs(20);
        while !done(self) {
            assert!(Instant::now() < end, "{:?} {:?}", self.run, self.ledger_file);
            self.turn();
        }
    }

    fn result(&mut self) -> StageResult {
        self.until(|single| single.run.outcome.is_some());
        self.run.outcome.clone().unwrap().0
    }
}

#[test]
fn a_write_is_prepared_written_and_confirmed() {
    let mut single = SingleMemberGroup::start(FakeHost::member(&text(1)), Arc::default());
    assert_eq!(single.result(), StageResult::Confirmed);
    assert_eq!(single.fake.world().pmxcfs_conf.as_deref(), Some(text(2).as_bytes()));
}

#[test]
fn a_crash_after_the_write_is_recovered_to_the_same_outcome() {
    let mut single = SingleMemberGroup::start(FakeHost::member(&text(1)), Arc::default());
    single.until(|single| single.fake.world().pmxcfs_conf.as_deref() == Some(text(2).as_bytes()));
    let fake = single.fake.clone();
    let store = single.store.clone();
    drop(single);
    fake.world().sent.clear();
    let mut again = SingleMemberGroup::start(fake, store);
    assert_eq!(again.result(), StageResult::Confirmed);
    assert_eq!(again.fake.world().pmxcfs_conf.as_deref(), Some(text(2).as_bytes()));
}

/// Otherwise the rollback's reload would leave this host alone with the new settings.
#[test]
fn a_member_whose_pmxcfs_is_down_writes_the_rollback_to_its_own_disk() {
    let fake = FakeHost::member(&text(1));
    let store = Arc::<MemoryStore>::default();
    let phase = Phase::RolledBack { sentence: String::new() };
    let record = Record {
        phase,
        remaining_ms: None,
        writer: None,
        restored: false,
        stopped: false,
        postponed: false,
    };
    let ended = Pending { record: Some(record), ..pending(&fake, stage(Course::Write), None) };
    LedgerFile::open(store.clone()).unwrap().change(|it| it.pending = Some(ended)).unwrap();
    fake.world().disk.insert(DiskFile::Conf, text(2).into());
    fake.world().pmxcfs_runs = false;
    let mut single = SingleMemberGroup::start(fake, store);
    single.until(|single| single.fake.world().disk[&DiskFile::Conf] == text(3).as_bytes());
}

#[test]
fn refuses_after_a_manual_edit_of_both_files() {
    let mut single = SingleMemberGroup::start(FakeHost::member(&text(7)), Arc::default());
    assert_eq!(single.result(), StageResult::Refused);
    assert!(single.run.outcome.as_ref().unwrap().1.contains("that the stage starts from"));
    assert_eq!(single.fake.world().pmxcfs_conf.as_deref(), Some(text(7).as_bytes()));
}

#[test]
fn refuses_after_a_manual_edit_of_the_local_file() {
    let fake = FakeHost::member(&text(1));
    fake.world().disk.insert(DiskFile::Conf, text(7).into());
    assert_eq!(SingleMemberGroup::start(fake, Arc::default()).result(), StageResult::Refused);
}

#[test]
fn prepared_host_aborts_when_its_local_file_is_edited() {
    let reason = abort_reason(stage(Course::Write), |fake| {
        fake.world().disk.insert(DiskFile::Conf, text(7).into());
    });
    assert_eq!(reason, "n1: /etc/corosync/corosync.conf was changed after the checks");
}

/// The stage would remove the quorum vote of a node that is online.
#[test]
fn prepared_host_aborts_when_a_dead_node_comes_online() {
    let dead = NodeId::try_from(4).unwrap();
    let gone = Tombstone {
        name: "n4".parse().unwrap(),
        node_id: dead,
        machine_id: None,
        keeps_key: Some(0),
        lives_alone: false,
    };
    let mut drops = stage(Course::Write);
    drops.actions.insert("n1".parse().unwrap(), vec![Action::Bury(gone)]);
    let reason = abort_reason(drops, |fake| {
        fake.world().links.insert((dead, 0.try_into().unwrap()), true);
    });
    assert_eq!(reason, "n1: cannot remove n4 from the nodelist because it is still running");
}

/// Prepares a three-node stage, applies `happens`, and returns the host's reason for aborting.
fn abort_reason(mut three: Stage, happens: impl FnOnce(&FakeHost)) -> String {
    for id in [2, 3] {
        three.group.insert(NodeId::try_from(id).unwrap(), format!("n{id}").parse().unwrap());
    }
    let mut single = SingleMemberGroup::begin(FakeHost::member(&text(1)), Arc::default(), three);
    let phase = |single: &SingleMemberGroup| {
        let pending = single.ledger_file.ledger().pending.as_ref();
        pending.and_then(|pending| Some(pending.record.as_ref()?.phase.clone()))
    };
    single.until(|single| matches!(phase(single), Some(Phase::Prepared { .. })));
    single.turn();
    assert!(matches!(phase(&single), Some(Phase::Prepared { .. })), "it waits for the others");
    happens(&single.fake);
    single.turn();
    match phase(&single) {
        Some(Phase::GaveUp { sentence }) => sentence,
        other => panic!("{other:?}: {:?}", single.ledger_file),
    }
}

#[test]
fn refuses_to_create_a_cluster_if_the_plan_has_a_parent() {
    let fake = FakeHost::fresh();
    assert!(matches!(form_from(&fake, Some(parent())), Err(ActionError::NotStarted(_))));
    assert!(fake.world().disk.is_empty());
}

#[test]
fn nothing_is_written_while_another_program_has_the_lock() {
    let fake = FakeHost::member(&text(1));
    fake.world().inject(Fault::LockHeld);
    let mut single = SingleMemberGroup::start(fake, Arc::default());
    for _ in 0..100 {
        single.turn();
    }
    assert_eq!(single.fake.world().pmxcfs_conf.as_deref(), Some(text(1).as_bytes()));
    assert_ne!(single.run.outcome.as_ref().map(|outcome| outcome.0), Some(StageResult::Confirmed));
}

/// The only member of a cluster. /etc/pve has the stage's configuration. The local disk and
/// corosync have the given ones.
fn drifted(disk: &str, running: &str) -> FakeHost {
    let fake = FakeHost::member(&text(2));
    fake.world().disk.insert(DiskFile::Conf, disk.into());
    fake.world().running = Some(running.to_owned());
    fake
}

fn repair(fake: &FakeHost, action: Action) -> Result<(), ActionError> {
    with_task(fake, &pending(fake, stage(Course::Local), Some(parent())), |task| {
        block_on(run_actions(&fake.host(), task, &[action])).map(|_| ())
    })
}

fn on_disk(fake: &FakeHost) -> String {
    String::from_utf8(fake.world().disk[&DiskFile::Conf].clone()).unwrap()
}

#[test]
fn refresh_restores_the_local_file_without_a_reload() {
    let fake = drifted(&text(900), &text(2));
    repair(&fake, Action::RefreshStaleConfig {}).unwrap();
    assert_eq!(on_disk(&fake), text(2));
    repair(&fake, Action::RefreshStaleConfig {}).unwrap();
    let world = fake.world();
    assert_eq!((world.running.as_ref(), world.reloads), (Some(&text(2)), 0));
}

#[test]
fn refresh_is_refused_during_or_after_another_write() {
    let held = drifted(&text(900), &text(2));
    held.world().inject(Fault::LockHeld);
    let faster = drifted(&text(900), &text(2));
    faster.world().meanwhile = Some(text(5).into());
    for fake in [held, faster] {
        let ended = repair(&fake, Action::RefreshStaleConfig {});
        assert!(matches!(ended, Err(ActionError::NotStarted(_))), "{ended:?}");
        assert_eq!(on_disk(&fake), text(900));
    }
}

#[test]
fn reloads_only_a_daemon_that_has_drifted() {
    let edited = text(2).replace("version: 2\n}", "version: 2\n  token: 9000\n}");
    for running in [text(900), edited] {
        let fake = drifted(&text(2), &running);
        repair(&fake, Action::Reload {}).unwrap();
        assert_eq!(fake.world().running, Some(text(2)));
        let reloads = fake.world().reloads;
        repair(&fake, Action::Reload {}).unwrap();
        assert_eq!(fake.world().reloads, reloads);
    }
}

#[test]
fn refuses_to_reload_a_local_file_that_has_drifted() {
    let fake = drifted(&text(900), &text(1));
    assert!(matches!(repair(&fake, Action::Reload {}), Err(ActionError::NotStarted(_))));
    assert_eq!(fake.world().running, Some(text(1)));
}

#[test]
fn ignored_reload_is_reported_with_the_differing_key() {
    let fake = drifted(&text(2), &text(1));
    fake.world().inject(Fault::ReloadIgnored);
    let ended = repair(&fake, Action::Reload {});
    let Err(ActionError::RolledBack(why)) = &ended else { panic!("{ended:?}") };
    assert!(why.to_string().contains("config_version"), "{why}");
}

/// A stage that restarts with the active configuration and has a different one for the rollback.
fn restarting(fake: &FakeHost) -> Pending {
    let stage = Stage { config: conf(1), back: Some(conf(3)), ..stage(Course::Restart) };
    pending(fake, stage, Some(parent()))
}

#[test]
fn restart_is_not_repeated_after_an_agent_crash() {
    let fake = FakeHost::member(&text(1));
    let pending = restarting(&fake);
    for _ in 0..2 {
        with_task(&fake, &pending, |task| block_on(restart(&fake.host(), task)).unwrap());
        assert_eq!(fake.world().started, Some(2));
        assert!(fake.world().corosync_runs);
    }
}

/// Otherwise the other agents could commit the stage before this host has stopped corosync, and a
/// failed restart would not be rolled back.
#[test]
fn restart_is_verified_only_by_a_new_daemon() {
    let fake = FakeHost::member(&text(1));
    let mut pending = restarting(&fake);
    let me = NodeId::try_from(1).unwrap();
    pending.stage.joining = std::mem::take(&mut pending.stage.group);
    let held = || has_restarted(&pending, me, &observe(&fake.host()));
    assert!(held().is_err());
    with_task(&fake, &pending, |task| block_on(restart(&fake.host(), task)).unwrap());
    held().unwrap();
}

#[test]
fn restart_fails_when_corosync_exits() {
    let fake = FakeHost::member(&text(1));
    let pending = restarting(&fake);
    fake.world().inject(Fault::CorosyncExits);
    with_task(&fake, &pending, |task| {
        assert_eq!(
            block_on(restart(&fake.host(), task)).unwrap_err().to_string(),
            "corosync exited after it was started"
        );
    });
}

async fn roll_back(fake: &FakeHost, pending: &Pending) -> Result<(), StageError> {
    start_with(&fake.host(), &pending.stage, pending.parent.as_deref(), WhichConfig::Back).await
}

#[test]
fn failed_restart_starts_with_the_rollback_configuration() {
    let fake = FakeHost::member(&text(1));
    let pending = restarting(&fake);
    fake.world().inject(Fault::CorosyncDoesNotStart);
    with_task(&fake, &pending, |task| block_on(restart(&fake.host(), task)).unwrap_err());
    fake.world().clear(Fault::CorosyncDoesNotStart);
    block_on(roll_back(&fake, &pending)).unwrap();
    assert_eq!(fake.world().disk[&DiskFile::Conf], text(3).as_bytes());
    assert!(fake.world().corosync_runs && fake.world().running == Some(text(3)));
}

#[test]
fn outdated_corosync_is_started_with_the_rollback_configuration() {
    let restored = |idle: Option<Idle>| {
        let fake = FakeHost::member(&text(2));
        (fake.world().corosync_runs, fake.world().idle) = (false, idle);
        let done = block_on(restore_own_disk(&fake.host(), &stage(Course::Write), None));
        let runs = fake.world().corosync_runs;
        (done.is_ok() && runs, on_disk(&fake))
    };
    let outdated = Idle::Outrun { theirs: 3, mine: 2 };
    assert_eq!(restored(Some(outdated)), (true, text(3)));
    assert_eq!(restored(None), (false, text(3)), "a manual stop must be respected");
}

#[test]
fn isolated_rollback_keeps_a_newer_local_file() {
    let fake = FakeHost::member(&text(1));
    fake.world().disk.insert(DiskFile::Conf, text(9).into());
    let host = fake.host();
    let stage = stage(Course::Write);
    let parent = text(1);
    assert!(block_on(restore_own_disk(&host, &stage, Some(&parent))).is_err());
    assert_eq!(places(&fake), [1, 9, 1].map(|version| Some(text(version))), "no reload either");
}

#[test]
fn restart_rollback_keeps_a_manually_edited_file() {
    let fake = FakeHost::member(&text(1));
    let pending = restarting(&fake);
    fake.world().disk.insert(DiskFile::Conf, text(9).into());
    assert!(block_on(roll_back(&fake, &pending)).is_err());
    assert_eq!(fake.world().disk[&DiskFile::Conf], text(9).as_bytes());
    assert_eq!(fake.world().started, Some(1));
}

fn outage(fake: FakeHost, store: Arc<MemoryStore>) -> SingleMemberGroup {
    SingleMemberGroup::begin(fake, store, stage(Course::Outage))
}

/// The configurations in /etc/pve, on the local disk and in the daemon.
fn places(fake: &FakeHost) -> [Option<String>; 3] {
    let world = fake.world();
    let text = |bytes: &Vec<u8>| String::from_utf8(bytes.clone()).unwrap();
    [
        world.pmxcfs_conf.as_ref().map(text),
        world.disk.get(&DiskFile::Conf).map(text),
        world.running.clone().filter(|_| world.corosync_runs),
    ]
}

fn everywhere(version: u64) -> [Option<String>; 3] {
    [(); 3].map(|()| Some(text(version)))
}

#[test]
fn full_restart_writes_etc_pve_last() {
    let mut single = outage(FakeHost::member(&text(1)), Arc::default());
    single.until(|single| single.fake.world().started == Some(2));
    assert_eq!(single.result(), StageResult::Confirmed);
    assert_eq!(places(&single.fake), everywhere(2));
    assert!(!single.fake.world().disk.contains_key(&DiskFile::TrialConf));
    assert_eq!(single.fake.world().started, Some(2), "once");
}

#[test]
fn full_restart_resumes_after_an_agent_crash() {
    let mut single = outage(FakeHost::member(&text(1)), Arc::default());
    single.fake.world().inject(Fault::CorosyncDoesNotStart);
    single.until(|single| !single.fake.world().corosync_runs);
    let fake = single.fake.clone();
    let store = single.store.clone();
    drop(single);
    fake.world().sent.clear();
    fake.world().clear(Fault::CorosyncDoesNotStart);
    let mut again = outage(fake, store);
    assert_eq!(again.result(), StageResult::Confirmed);
    assert_eq!(places(&again.fake), everywhere(2));
}

#[test]
fn full_restart_rolls_back_when_corosync_does_not_start() {
    let fake = FakeHost::member(&text(1));
    fake.world().starts_not_with = Some(text(2));
    let mut single = outage(fake, Arc::default());
    assert_eq!(single.result(), StageResult::RolledBack);
    assert_eq!(places(&single.fake), everywhere(3));
}

#[test]
fn full_restart_requires_a_valid_configuration_and_a_writable_disk() {
    for (fault, why) in [
        ((|world| world.inject(Fault::ConfigRejected)) as fn(&mut World), "corosync says no"),
        (|world| world.inject(Fault::DiskFull), "cannot write corosync.conf to the local disk"),
    ] {
        let fake = FakeHost::member(&text(1));
        fault(&mut fake.world());
        let mut single = outage(fake, Arc::default());
        assert_eq!(single.result(), StageResult::Refused);
        let reason = single.run.outcome.clone().unwrap().1;
        assert!(reason.contains(why), "{reason}");
        assert_eq!((places(&single.fake), single.fake.world().started), (everywhere(1), Some(1)));
    }
}

#[test]
fn corosync_is_started_even_if_the_disk_is_full() {
    let fake = FakeHost::member(&text(1));
    fake.world().inject(Fault::DiskFull);
    let stage = stage(Course::Outage);
    assert!(block_on(start_with(&fake.host(), &stage, Some(&text(1)), WhichConfig::New)).is_err());
    assert_eq!((places(&fake), fake.world().started), (everywhere(1), Some(2)));
}

#[test]
fn full_restart_keeps_a_manually_edited_file() {
    let fake = FakeHost::member(&text(1));
    fake.world().disk.insert(DiskFile::Conf, text(9).into());
    let stage = stage(Course::Outage);
    assert!(block_on(start_with(&fake.host(), &stage, Some(&text(1)), WhichConfig::New)).is_err());
    assert_eq!(fake.world().disk[&DiskFile::Conf], text(9).as_bytes());
    assert_eq!(fake.world().started, Some(1), "corosync must not be stopped");
    fake.world().corosync_runs = false;
    assert!(block_on(start_with(&fake.host(), &stage, Some(&text(1)), WhichConfig::New)).is_err());
    assert!(fake.world().corosync_runs, "a stopped corosync must still be started");
}
