//! Plans and guards for a member that is locked out.

use std::collections::{BTreeMap, BTreeSet};

use super::goldens::{proven, settles};
use super::restore::{ADDRESS, BRACE, bumped, cluster, edited, file, refusal};
use super::world::{World, host, id};
use crate::change::{Action, Probe, Risk, Stage, Tombstone};
use crate::conf::host_drift::HostDrift;
use crate::health::{Code, HostHealth, Problem, Subject};
use crate::ids::{ConfigVersion, Fingerprint, HostName};
use crate::plan::{State, projection};
use crate::reason::refusal::Refusal;
use crate::rollout::approval::{Need, need_of_stages};
use crate::situation::desired::{Drift, MaxRisk};

/// n3 runs alone, while n1 and n2 have quorum.
pub(super) fn apart(mut world: World) -> World {
    for view in world.observed.hosts.values_mut() {
        view.members.remove(&id(3));
        view.ring = Some("1.9".to_owned());
    }
    let view = world.host(3);
    (view.quorate, view.pmxcfs_writable, view.running_file) = (false, false, None);
    (view.members, view.ring) = (BTreeSet::from([id(3)]), Some("3.9".to_owned()));
    world
}

/// n3 was restarted after an edit of its disk.
pub(crate) fn with_disk(edit: fn(&str) -> Option<String>) -> World {
    let mut world = apart(cluster());
    let view = world.host(3);
    let text = view.disk_file.take().unwrap().text.unwrap();
    view.disk_file = edit(&text).as_deref().map(file);
    view.running_version = view.disk_file.as_ref().and_then(|file| file.version);
    world
}

pub(crate) fn with_other_key() -> World {
    let mut world = apart(cluster());
    world.host(3).authkey.as_mut().unwrap().fingerprint = Fingerprint::of(b"other");
    world
}

fn is_blocked(world: &World) -> bool {
    matches!(world.propose().report.state, State::Blocked(_))
}

pub(super) fn tombstone() -> Tombstone {
    serde_json::from_str(r#"{"name": "n3", "nodeId": 3}"#).unwrap()
}

#[test]
fn a_member_with_a_wrong_file_gets_the_clusters() {
    for edit in [ADDRESS, BRACE, |_| Some(String::new()), |_| None] {
        let mut world = with_disk(edit);
        let plan = proven(&world);
        let [stage] = plan.stages.as_slice() else { panic!("{plan:?}") };
        let rejoin = vec![Action::RejoinCluster { generation: None }];
        assert_eq!(stage.actions, [(host(3), rejoin)].into());
        assert_eq!((stage.risk, stage.config.version), (Risk::NodeRestart, ConfigVersion(7)));
        projection::apply(&mut world.observed, &plan.stages);
        settles(&world);
    }
}

#[test]
fn one_member_that_knows_the_running_file_is_enough() {
    for unaware in [1, 2] {
        let mut world = apart(edited(BRACE));
        world.host(3).running_version = None;
        world.host(unaware).running_file = None;
        assert!(proven(&world).summary.starts_with("Bring back n3"), "n{unaware}");
    }
}

#[test]
fn the_authkey_is_sent_encrypted_and_only_with_approval() {
    let mut missing = apart(cluster());
    missing.host(3).authkey = None;
    for mut world in [with_other_key(), missing] {
        world.desired.rollout.max_risk = MaxRisk::Outage;
        let plan = proven(&world);
        let seal = Action::SealAuthkey { to: host(3), recipient: "age1n3".to_owned() };
        assert_eq!(plan.stages[0].actions, [(host(1), vec![seal])].into());
        assert!(plan.stages[1].receives_secret(&host(3)));
        assert_eq!(need_of_stages(&plan.stages, &world.desired.rollout), Some(Need::Always));
        projection::apply(&mut world.observed, &plan.stages);
        settles(&world);
    }
}

#[test]
fn a_member_that_restarted_with_a_rejected_file_returns_before_that_is_restored() {
    for (edit, running) in [(ADDRESS, Some(ConfigVersion(8))), (BRACE, None)] {
        let mut world = apart(edited(edit));
        world.host(3).running_version = running;
        let rejoin = proven(&world);
        assert!(rejoin.stages[0].rejoins());
        projection::apply(&mut world.observed, &rejoin.stages);
        assert!(proven(&world).stages[0].restores_config());
    }
}

#[test]
fn nothing_is_planned_unless_the_host_is_this_member_and_can_return() {
    let cases: [fn(&mut World); 10] = [
        |world| world.host(1).tombstones.extend([tombstone()]),
        |world| drop(world.desired.nodes.pop()),
        |world| world.host(3).idle = Some("the boot check blocks corosync".to_owned()),
        |world| world.host(3).pmxcfs_writable = true,
        |world| world.host(3).addresses.clear(),
        |world| world.host(3).fitness.protocol_level = 0,
        |world| world.desired.rollout.drift = Drift::Report,
        |world| (world.host(1).quorate, world.host(2).quorate) = (false, false),
        |world| edit_own_etc_pve(world, |text| text.replace("nodeid: 3", "nodeid: 9")),
        |world| edit_own_etc_pve(world, bumped),
    ];
    for (number, alter) in cases.into_iter().enumerate() {
        for mut world in [with_disk(ADDRESS), with_other_key()] {
            alter(&mut world);
            assert!(is_blocked(&world), "case {number}");
        }
    }
}

pub(crate) fn renumbered(mut world: World) -> World {
    world.host(3).addresses.retain(|net| net.addr().to_string() != "10.0.0.3");
    world.host(3).addresses.insert("10.0.0.33/24".parse().unwrap());
    world
}

#[test]
fn a_member_that_alone_lists_its_new_address_gets_the_clusters_file() {
    let plan = proven(&renumbered(with_disk(ADDRESS)));
    assert!(plan.stages[0].rejoins() && plan.summary.starts_with("Give n3"), "{plan:?}");

    let mut edited_for_all = renumbered(apart(edited(ADDRESS)));
    edited_for_all.host(3).running_version = Some(ConfigVersion(8));
    assert!(is_blocked(&edited_for_all));
}

#[test]
fn a_renumbered_member_never_gets_the_authkey() {
    let mut world = with_disk(ADDRESS);
    world.host(3).authkey = None;
    let plan = proven(&world);
    let world = renumbered(world);
    assert!(is_blocked(&world));
    assert!(refusal(&world, &plan, |_, _| ()).to_string().contains("lacks an address"));
    let refused = refusal(&world, &plan, |_, stages| leave_alone(&mut stages[1]));
    assert!(matches!(refused, Refusal::ActionMisplaced { .. }), "{refused}");
}

fn leave_alone(stage: &mut Stage) {
    stage.probes.push(Probe::Membership { nodes: vec![id(3)] });
}

#[test]
fn only_the_stage_of_a_renumbered_member_ends_without_quorum() {
    let world = with_disk(ADDRESS);
    let refused = refusal(&world, &proven(&world), |_, stages| leave_alone(&mut stages[0]));
    assert!(refused.to_string().contains("must regain quorum"), "{refused}");

    let world = renumbered(world);
    let refused = refusal(&world, &proven(&world), |_, stages| stages[0].probes.clear());
    assert!(refused.to_string().contains("lacks an address"), "{refused}");
}

fn edit_own_etc_pve(world: &mut World, edit: fn(&str) -> String) {
    let text = world.host(3).pmxcfs_file.take().unwrap().text.unwrap();
    world.host(3).pmxcfs_file = Some(file(&edit(&text)));
}

#[test]
fn a_member_that_is_only_cut_off_or_outdated_is_not_restarted() {
    assert!(is_blocked(&apart(cluster())));
    assert!(is_blocked(&with_disk(|text| Some(text.replace("version: 7", "version: 6")))));
}

#[test]
fn the_guards_refuse_a_removed_node_a_quorate_member_and_another_recipient() {
    let world = with_other_key();
    let plan = proven(&world);
    let reason = |alter| refusal(&world, &plan, alter).cause().reason();
    assert_eq!(reason(|world, _| world.host(1).tombstones.extend([tombstone()])), "ViewNotSound");
    assert_eq!(reason(|world, _| drop(world.desired.nodes.pop())), "ViewNotSound");
    assert_eq!(reason(|world, _| world.host(3).quorate = true), "ViewNotSound");
    assert_eq!(reason(|world, _| world.host(3).sealing_key = None), "WrongRecipient");
    assert_eq!(reason(|_, stages| stages[1].risk = Risk::Live), "RiskHidden");
    assert_eq!(reason(|_, stages| drop(stages.remove(0))), "ActionMisplaced");
}

pub(super) fn finding_of_n3(code: Code) -> BTreeMap<HostName, HostHealth> {
    let findings = vec![Problem::new(code, Subject::node("n3"), "the headline")];
    [(host(3), HostHealth { checks_itself: true, findings, ..HostHealth::default() })].into()
}

#[test]
fn corosync_is_not_restarted_while_an_earlier_precondition_fails() {
    let world = with_other_key();
    for (code, is_planned) in
        [(Code::SshStopped, true), (Code::RingNameMoved, false), (Code::DiskReadOnly, false)]
    {
        let planned = world.reporting(&finding_of_n3(code)).propose();
        assert_eq!(planned.plan.is_some(), is_planned, "{code:?}");
    }
}

fn drift_of(key: &str) -> HostDrift {
    let [pmxcfs, disk, running] = ["7", "8", "8"].map(|value| Some(value.to_owned()));
    HostDrift { key: key.to_owned(), pmxcfs, disk, running }
}

/// n3 has exited, because n1 was restarted with a higher version in its local file.
fn outrun_by_n1() -> World {
    let mut world = apart(cluster());
    let view = world.host(3);
    (view.running_version, view.ring, view.idle) = (None, None, Some("it has exited".to_owned()));
    view.members.clear();
    let view = world.host(1);
    let raised = file(&bumped(&view.disk_file.take().unwrap().text.unwrap()));
    (view.running_version, view.disk_file) = (raised.version, Some(raised));
    view.drift.push(drift_of("totem.config_version"));
    world
}

#[test]
fn a_raised_version_is_taken_back_before_the_member_that_it_has_locked_out_starts() {
    let mut world = outrun_by_n1();
    let health = finding_of_n3(Code::CorosyncOutdated);
    let rejoin = (host(3), Action::RejoinCluster { generation: None });
    let all = [(host(1), Action::RefreshStaleConfig {}), (host(1), Action::Reload {}), rejoin];
    for expected in [&all[..], &all[2..]] {
        let planned = world.reporting(&health).propose();
        let plan = planned.plan.expect(&planned.report.sentence);
        let actions = plan.stages.iter().flat_map(|stage| &stage.actions);
        let actions: Vec<_> = actions.map(|(host, own)| (host.clone(), own[0].clone())).collect();
        assert_eq!(actions, expected);
        world.reporting(&health).prove(plan).unwrap();
        let other = world.host(2).clone();
        let view = world.host(1);
        (view.running_version, view.disk_file) = (other.running_version, other.disk_file);
        view.drift.clear();
    }
}

#[test]
fn a_version_is_not_taken_back_with_another_edit_or_for_a_member_that_is_blocked() {
    let world = outrun_by_n1();
    let outrun = finding_of_n3(Code::CorosyncOutdated);
    let plan = world.reporting(&outrun).propose().plan.unwrap();
    let mut edited = world.clone();
    edited.host(1).drift.push(drift_of("nodelist.node[n1].quorum_votes"));
    let held = finding_of_n3(Code::CorosyncHeld);
    for world in [edited.reporting(&outrun), world.reporting(&held)] {
        assert_eq!(world.propose().plan, None);
        world.prove(plan.clone()).unwrap_err();
    }
}
