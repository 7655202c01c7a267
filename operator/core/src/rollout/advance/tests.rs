use super::*;
use crate::change::{ConfText, Course, Parent, StageResult, Tombstone};
use crate::health::HostHealth;
use crate::ids::{ChangeNumber, ConfigVersion, NodeId};
use crate::plan::drift::HostDrift;
use crate::pve::ha::HaState;
use crate::pve::inventory::InventoryState;
use crate::rollout::{Outcome, given_up};
use crate::situation::join_requirements::Fitness;
use crate::situation::observed::{Absence, AppliedStage, FileView};
use crate::situation::qdevice::DeviceView;

mod between_stages;
mod busy_hosts;
mod dead_hosts;
mod repairs;

pub fn host(name: &str) -> HostName {
    name.parse().unwrap()
}

fn conf(version: u64) -> ConfText {
    ConfText::new(ConfigVersion(version), format!("config_version: {version}\n"))
}

fn stage(version: u64, course: Course) -> Stage {
    let member = |id: u32| (NodeId::try_from(id).unwrap(), host(&format!("n{id}")));
    Stage {
        summary: "a stage".to_owned(),
        risk: Risk::Live,
        course,
        group: (1..=3).map(member).collect(),
        joining: BTreeMap::new(),
        config: conf(version),
        back: Some(conf(version + 1)),
        actions: BTreeMap::new(),
        probes: Vec::new(),
        limits: BTreeMap::new(),
        confirm_timeout_secs: 30,
    }
}

/// A change of two stages, from `config_version` 4 to 5 and then 7. The hosts may start the first
/// `released` stages.
fn change(released: u32) -> OpenChange {
    let ConfText { version, digest, text: _ } = conf(4);
    OpenChange {
        name: "prod-9".to_owned(),
        number: ChangeNumber(9),
        digest: Digest::of(b"plan"),
        parent: Some(Parent { version, digest }),
        generation: 3,
        approved: false,
        stages: vec![stage(5, Course::Write), stage(7, Course::Write)],
        released,
        is_deleted: false,
        summary: "a change".to_owned(),
        secrets: Vec::new(),
        certificates: Vec::new(),
        shows_rollback: false,
        overtaken: false,
    }
}

fn applied(stage: u32, result: StageResult) -> AppliedStage {
    let message = "n1: link 1 did not connect".to_owned();
    let digest = Digest::of(b"plan");
    AppliedStage { change: ChangeNumber(9), digest, stage, result, message, unusable_path: false }
}

pub fn view(version: u64, applied: Option<AppliedStage>) -> HostView {
    HostView {
        connected: true,
        unreadable: None,
        claim: Claim::Ours,
        paused: false,
        witness: false,
        hostname: "n".to_owned(),
        machine_id: None,
        sealing_key: None,
        authkey: None,
        addresses: BTreeSet::new(),
        inventory_state: InventoryState::Read,
        guests: BTreeSet::new(),
        absence: None,
        references: BTreeSet::new(),
        node_directories: crate::situation::host_faults::NodeDirectories::default(),
        node_settings: BTreeSet::new(),
        shared_storages: BTreeSet::new(),
        device: DeviceView::default(),
        lives_alone: false,
        may_share: BTreeSet::new(),
        import: crate::pve::guest_import::ImportView::default(),
        health: HostHealth::default(),
        catalog: None,
        settings: None,
        pmxcfs_file: Some(FileView::from(&conf(version))),
        disk_file: Some(FileView::from(&conf(version))),
        datacenter: None,
        running_file: None,
        idle: None,
        running_version: Some(ConfigVersion(version)),
        started_with: BTreeMap::new(),
        pmxcfs_writable: true,
        quorate: true,
        ring: Some("1.8".to_owned()),
        members: BTreeSet::new(),
        link_faults: BTreeSet::new(),
        lossy_links: BTreeSet::new(),
        cards: BTreeMap::new(),
        storage_servers: BTreeMap::new(),
        drift: Vec::new(),
        ha: HaState::Absent,
        can_disarm: false,
        tombstones: BTreeSet::new(),
        applied,
        fitness: Fitness::default(),
    }
}

type Hosts = BTreeMap<HostName, HostView>;

/// The hosts n1, n2 and n3, all in the same state.
fn hosts(version: u64, applied: impl Into<Option<AppliedStage>>) -> Hosts {
    let applied = applied.into();
    ["n1", "n2", "n3"].map(|name| (host(name), view(version, applied.clone()))).into()
}

/// The spec is unchanged since planning and blocks nothing.
fn usual(hosts: &Hosts) -> AdvanceContext<'_> {
    AdvanceContext {
        hosts,
        generation: Some(3),
        paused: false,
        disarms: false,
        need: None,
        certificates: None,
    }
}

fn at(change: &OpenChange, hosts: &Hosts) -> Next {
    advance(change, usual(hosts))
}

fn waits_for(next: &Next, word: &str) {
    let Next::Wait(why) = next else { panic!("{next:?} does not wait for {word}") };
    assert!(why.to_string().contains(word), "{why}");
}

/// Checks the outcome, and returns its message.
fn ends(next: &Next, outcome: Outcome) -> String {
    let Next::Finish(ending) = next else { panic!("{next:?} does not end the change") };
    assert_eq!(ending.outcome(), outcome, "{ending}");
    ending.to_string()
}

#[test]
fn the_first_stage_is_released_when_every_host_is_ready() {
    assert_eq!(at(&change(0), &hosts(4, None)), Next::Release(1));
}

#[test]
fn a_release_that_a_restored_api_server_has_forgotten_is_made_again() {
    let mut hosts = hosts(4, None);
    hosts.get_mut(&host("n2")).unwrap().applied = Some(applied(2, StageResult::Acting));
    hosts.get_mut(&host("n3")).unwrap().connected = false;
    assert_eq!(at(&change(0), &hosts), Next::Release(1));
    assert_eq!(at(&change(1), &hosts), Next::Release(2));
    waits_for(&at(&change(2), &hosts), "n2");
    // Reports on another change are ignored, and there is no stage after the last.
    hosts.get_mut(&host("n2")).unwrap().applied =
        Some(AppliedStage { change: ChangeNumber(8), ..applied(2, StageResult::Acting) });
    waits_for(&at(&change(0), &hosts), "n3");
    hosts.get_mut(&host("n2")).unwrap().applied = Some(applied(3, StageResult::Acting));
    assert!(!matches!(at(&change(2), &hosts), Next::Release(_)));
}

#[test]
fn a_host_that_reports_a_started_stage_does_not_replace_the_approval() {
    let mut hosts = hosts(4, None);
    hosts.get_mut(&host("n2")).unwrap().applied = Some(applied(1, StageResult::Acting));
    let manual = AdvanceContext { need: Some(Need::Manual), ..usual(&hosts) };
    assert_eq!(advance(&change(0), manual), Next::Ask(Need::Manual));
    assert_eq!(advance(&OpenChange { approved: true, ..change(0) }, manual), Next::Release(1));
}

#[test]
fn a_disconnected_host_blocks_the_release_and_is_named() {
    let mut hosts = hosts(4, None);
    hosts.get_mut(&host("n2")).unwrap().connected = false;
    waits_for(&at(&change(0), &hosts), "n2");
}

#[test]
fn a_foreign_or_paused_host_blocks_the_release() {
    let mut claimed = hosts(4, None);
    claimed.get_mut(&host("n2")).unwrap().claim = Claim::Other("old".to_owned());
    waits_for(&at(&change(0), &claimed), "old");
    let mut paused = hosts(4, None);
    paused.get_mut(&host("n3")).unwrap().paused = true;
    waits_for(&at(&change(0), &paused), "n3 is paused");
}

#[test]
fn another_configuration_blocks_on_one_host_and_supersedes_on_all() {
    let mut one = hosts(4, None);
    one.insert(host("n3"), view(40, None));
    waits_for(&at(&change(0), &one), "n3");
    ends(&at(&change(0), &hosts(40, None)), Outcome::Superseded);
}

/// The edited file is repaired by a new change, which is planned only once this one has ended.
#[test]
fn a_disk_that_was_edited_while_it_waited_supersedes_what_has_not_begun() {
    let mut edited = hosts(4, None);
    edited.get_mut(&host("n3")).unwrap().disk_file = Some(FileView::from(&conf(40)));
    waits_for(&at(&change(0), &edited), "corosync.conf on n3 is not the one");
    edited.get_mut(&host("n3")).unwrap().drift = vec![HostDrift {
        key: "totem.token".to_owned(),
        pmxcfs: None,
        disk: Some("5000".to_owned()),
        running: None,
    }];
    ends(&at(&change(0), &edited), Outcome::Superseded);
}

#[test]
fn a_host_whose_object_is_deleted_is_not_waited_for() {
    let mut fewer = hosts(4, None);
    fewer.remove(&host("n3"));
    ends(&at(&change(0), &fewer), Outcome::Superseded);
    let mut fewer = hosts(5, applied(1, StageResult::Confirmed));
    fewer.remove(&host("n3"));
    ends(&at(&change(1), &fewer), Outcome::Superseded);
    fewer.get_mut(&host("n2")).unwrap().applied = Some(applied(1, StageResult::Acting));
    waits_for(&at(&change(1), &fewer), "n2 is applying the stage");
}

#[test]
fn a_changed_spec_supersedes_only_what_has_not_begun() {
    let hosts4 = hosts(4, None);
    let around = |hosts| AdvanceContext { generation: Some(4), ..usual(hosts) };
    ends(&advance(&change(0), around(&hosts4)), Outcome::Superseded);
    let hosts5 = hosts(5, Some(applied(1, StageResult::Confirmed)));
    assert_eq!(advance(&change(1), around(&hosts5)), Next::Release(2));
}

fn asking(change: &OpenChange, hosts: &Hosts) -> Next {
    let need = Some(Need::Manual);
    advance(change, AdvanceContext { need, ..usual(hosts) })
}

#[test]
fn a_change_that_needs_approval_waits_for_it_and_begins_with_it() {
    assert_eq!(asking(&change(0), &hosts(4, None)), Next::Ask(Need::Manual));
    let approved = OpenChange { approved: true, ..change(0) };
    assert_eq!(asking(&approved, &hosts(4, None)), Next::Release(1));
}

#[test]
fn a_change_that_has_begun_is_not_asked_about_again() {
    let held = hosts(5, Some(applied(1, StageResult::Confirmed)));
    assert_eq!(asking(&change(1), &held), Next::Release(2));
}

#[test]
fn a_waiting_change_for_an_outdated_configuration_is_superseded() {
    ends(&asking(&change(0), &hosts(40, None)), Outcome::Superseded);
}

#[test]
fn a_waiting_formation_is_superseded_when_the_host_got_a_cluster_meanwhile() {
    let forming = Stage {
        group: BTreeMap::new(),
        actions: BTreeMap::from([(host("n1"), Vec::new())]),
        ..stage(1, Course::Local)
    };
    let change = OpenChange { parent: None, stages: vec![forming], ..change(0) };
    ends(&asking(&change, &hosts(4, None)), Outcome::Superseded);
    let empty = HostView { pmxcfs_file: None, disk_file: None, ..view(0, None) };
    let empty = Hosts::from([(host("n1"), empty)]);
    assert_eq!(asking(&change, &empty), Next::Ask(Need::Manual));
}

#[test]
fn a_pause_blocks_the_next_stage_but_not_the_outcome() {
    let around = |hosts| AdvanceContext { paused: true, ..usual(hosts) };
    let held = hosts(5, Some(applied(1, StageResult::Confirmed)));
    waits_for(&advance(&change(1), around(&held)), "paused");
    let done = hosts(7, Some(applied(2, StageResult::Confirmed)));
    ends(&advance(&change(2), around(&done)), Outcome::Succeeded);
}

#[test]
fn a_started_change_does_not_pause_while_a_vote_is_missing() {
    let at = |released, next: Stage| {
        let mut change = change(released);
        change.stages[usize::try_from(released).unwrap()] = next;
        let hosts = match released {
            0 => hosts(4, None),
            _later => hosts(5, Some(applied(1, StageResult::Confirmed))),
        };
        let around = AdvanceContext { paused: true, ..usual(&hosts) };
        advance(&change, around)
    };
    let gone = Tombstone {
        name: "n4".parse().unwrap(),
        node_id: NodeId::try_from(4).unwrap(),
        machine_id: None,
        keeps_key: None,
        lives_alone: false,
    };
    let buries = BTreeMap::from([(host("n1"), vec![Action::Bury(gone)])]);
    for next in [
        stage(7, Course::Start),
        Stage { actions: buries, ..stage(7, Course::Write) },
        Stage { risk: Risk::Recovery, ..stage(7, Course::Write) },
    ] {
        assert_eq!(at(1, next.clone()), Next::Release(2));
        waits_for(&at(0, next), "paused");
    }
}

#[test]
fn the_next_stage_waits_for_the_last_host_and_for_what_it_shows() {
    let confirmed = hosts(5, Some(applied(1, StageResult::Confirmed)));
    assert_eq!(at(&change(1), &confirmed), Next::Release(2));

    let mut acting = confirmed.clone();
    acting.insert(host("n2"), view(5, Some(applied(1, StageResult::Acting))));
    waits_for(&at(&change(1), &acting), "n2 is applying");

    let mut old_daemon = confirmed.clone();
    old_daemon.get_mut(&host("n3")).unwrap().running_version = Some(ConfigVersion(4));
    waits_for(&at(&change(1), &old_daemon), "corosync on n3");

    let mut old_disk = confirmed;
    old_disk.get_mut(&host("n1")).unwrap().disk_file = Some(FileView::from(&conf(4)));
    waits_for(&at(&change(1), &old_disk), "/etc/corosync");
}

#[test]
fn a_result_of_another_change_or_stage_counts_for_nothing() {
    let mut old = applied(1, StageResult::Confirmed);
    old.change = ChangeNumber(8);
    waits_for(&at(&change(1), &hosts(5, Some(old))), "not reported");
    let earlier = applied(1, StageResult::Confirmed);
    waits_for(&at(&change(2), &hosts(7, Some(earlier))), "not reported");
}

#[test]
fn a_rollback_ends_the_change_with_the_hosts_message_once_all_have_finished() {
    let mut hosts = hosts(6, Some(applied(1, StageResult::RolledBack)));
    hosts.insert(host("n2"), view(5, Some(applied(1, StageResult::Acting))));
    waits_for(&at(&change(1), &hosts), "n2");
    hosts.get_mut(&host("n2")).unwrap().connected = false;
    let message = ends(&at(&change(1), &hosts), Outcome::RolledBack);
    assert_eq!(message, "stage 1 of 2: n1: link 1 did not connect");
}

#[test]
fn a_rollback_says_why_a_host_has_not_begun_the_stage() {
    let mut hosts = hosts(6, Some(applied(1, StageResult::RolledBack)));
    let mut full = view(5, None);
    full.health.refusal = Some("its disk is full".to_owned());
    hosts.insert(host("n3"), full);
    let message = ends(&at(&change(1), &hosts), Outcome::RolledBack);
    assert!(message.ends_with("; n3 says: its disk is full"), "{message}");
}

#[test]
fn a_failure_on_one_host_outweighs_a_roll_back_on_another() {
    let mut hosts = hosts(6, Some(applied(1, StageResult::RolledBack)));
    hosts.insert(host("n3"), view(5, Some(applied(1, StageResult::Failed))));
    ends(&at(&change(1), &hosts), Outcome::Failed);
}

#[test]
fn a_deleted_change_ends_at_the_next_boundary_and_not_inside_a_stage() {
    let ending = |released| OpenChange { is_deleted: true, ..change(released) };
    ends(&at(&ending(0), &hosts(4, None)), Outcome::Superseded);
    waits_for(&at(&ending(1), &hosts(5, Some(applied(1, StageResult::Acting)))), "n1");
    let mut held = hosts(5, Some(applied(1, StageResult::Confirmed)));
    ends(&at(&ending(1), &held), Outcome::Superseded);
    let mut listed = ending(1);
    listed.stages[1].course = Course::Start;
    assert_eq!(at(&listed, &held), Next::Release(2), "its vote would be missing for ever");
    held.get_mut(&host("n2")).unwrap().connected = false;
    ends(&at(&listed, &held), Outcome::Superseded);
}

#[test]
fn a_local_stage_needs_only_the_confirmation_of_its_hosts() {
    let mut change = change(1);
    change.stages[0] = Stage {
        group: BTreeMap::new(),
        actions: BTreeMap::from([(host("n1"), Vec::new())]),
        ..stage(4, Course::Local)
    };
    let mut hosts = hosts(4, None);
    waits_for(&at(&change, &hosts), "n1");
    hosts.insert(host("n1"), view(4, Some(applied(1, StageResult::Confirmed))));
    assert_eq!(at(&change, &hosts), Next::Release(2));
}

#[test]
fn a_manual_edit_right_after_a_confirmed_stage_ends_the_change() {
    let confirmed = applied(2, StageResult::Confirmed);
    let mut hosts = hosts(9, confirmed);
    ends(&at(&change(2), &hosts), Outcome::Superseded);
    // If only one host differs, the change waits.
    hosts.insert(host("n2"), view(7, Some(applied(2, StageResult::Confirmed))));
    assert!(matches!(at(&change(2), &hosts), Next::Wait(_)));
}

#[test]
fn a_restored_change_ends_if_the_hosts_have_applied_a_newer_one() {
    let newer = AppliedStage { change: ChangeNumber(12), ..applied(1, StageResult::Confirmed) };
    ends(&at(&change(1), &hosts(7, newer.clone())), Outcome::Superseded);
    // It waits while a host is working. A host with an older change has not started yet.
    let mut busy = hosts(7, newer);
    busy.insert(host("n2"), view(5, Some(applied(1, StageResult::Acting))));
    waits_for(&at(&change(1), &busy), "n2");
    let older = AppliedStage { change: ChangeNumber(8), ..applied(1, StageResult::Confirmed) };
    waits_for(&at(&change(1), &hosts(4, older)), "n1");
}

#[test]
fn a_restored_change_ends_between_stages_if_a_host_of_the_next_has_applied_a_newer_one() {
    let mut change = change(1);
    change.stages[0].group.retain(|_, member| *member == host("n1"));
    let mut hosts = hosts(5, applied(1, StageResult::Confirmed));
    let newer = AppliedStage { change: ChangeNumber(12), ..applied(1, StageResult::Confirmed) };
    hosts.insert(host("n2"), view(9, Some(newer)));
    ends(&at(&change, &hosts), Outcome::Superseded);
}

#[test]
fn a_change_with_a_reused_number_ends_and_ignores_the_old_results() {
    let other = AppliedStage { digest: Digest::of(b"other"), ..applied(2, StageResult::Confirmed) };
    ends(&at(&change(1), &hosts(7, other.clone())), Outcome::Superseded);
    ends(&at(&change(2), &hosts(7, other)), Outcome::Superseded);
}

/// A change whose second stage restarts a daemon, with the hosts just before that stage and n2 in
/// the given HA state.
fn restarting(action: Option<Action>, ha: HaState) -> Next {
    let mut change = change(1);
    change.stages[1].risk = Risk::NodeRestart;
    if let Some(action) = action {
        let all = ["n1", "n2", "n3"].map(|name| (host(name), vec![action.clone()]));
        change.stages[0] =
            Stage { group: BTreeMap::new(), actions: all.into(), ..stage(4, Course::Local) };
    }
    let version = change.stages[0].config.version.0;
    let mut hosts = hosts(version, Some(applied(1, StageResult::Confirmed)));
    hosts.get_mut(&host("n2")).unwrap().ha = ha;
    at(&change, &hosts)
}

#[test]
fn a_stage_that_stalls_a_host_whose_watchdog_runs_waits_and_names_it() {
    waits_for(&restarting(None, HaState::Active), "high availability may reset n2");
    assert_eq!(restarting(None, HaState::Idle), Next::Release(2));
}

#[test]
fn a_change_ends_if_ha_was_rearmed() {
    let disarmed = |ha| restarting(Some(Action::DisarmHa {}), ha);
    assert_eq!(disarmed(HaState::Disarmed), Next::Release(2));
    ends(&disarmed(HaState::Active), Outcome::Superseded);
    waits_for(&disarmed(HaState::Unknown), "n2");
}

#[test]
fn a_rolled_back_join_reports_the_error_of_the_joining_host() {
    let mut starts = change(1);
    let joiner = starts.stages[0].group.pop_last().unwrap();
    starts.stages[0].joining.extend([joiner]);
    let mut hosts = hosts(5, applied(1, StageResult::RolledBack));
    let said = hosts.get_mut(&host("n3")).unwrap().applied.as_mut().unwrap();
    said.message = "n3: pmxcfs is not mounted at /etc/pve".to_owned();
    let why = ends(&at(&starts, &hosts), Outcome::RolledBack);
    assert_eq!(why, "stage 1 of 2: n3: pmxcfs is not mounted at /etc/pve");
}

#[test]
fn the_rollback_of_a_joining_or_restarting_host_waits_for_a_late_member() {
    for course in [Course::Start, Course::Restart] {
        let mut starts = change(1);
        starts.stages[0].course = course;
        let joiner = starts.stages[0].group.pop_last().unwrap();
        starts.stages[0].joining.extend([joiner]);
        let mut hosts = hosts(5, None);
        let rolled_back = view(5, Some(applied(1, StageResult::RolledBack)));
        hosts.insert(host("n3"), rolled_back.clone());
        waits_for(&at(&starts, &hosts), "n1 has not reported yet");
        // All members reach the same outcome, so the result of one is enough.
        hosts.insert(host("n2"), rolled_back);
        ends(&at(&starts, &hosts), Outcome::RolledBack);
    }
}
