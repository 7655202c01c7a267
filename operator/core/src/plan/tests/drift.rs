//! Plans for out-of-band edits.

use super::goldens::proven;
use super::qdevice::widowed;
use super::world::{World, host};
use crate::change::{Action, Course, Plan, Proposed};
use crate::conf::Debugging;
use crate::guard::Refusal;
use crate::ids::{ConfigVersion, Digest};
use crate::plan::drift::HostDrift;
use crate::plan::{State, projection};
use crate::reason::Cause;
use crate::situation::desired::Drift;
use crate::situation::observed::LastSynced;
use crate::situation::qdevice::AlgorithmWish;

fn drift(key: &str, values: [&str; 3]) -> HostDrift {
    let [pmxcfs, disk, running] = values.map(|value| Some(value.to_owned()));
    HostDrift { key: key.to_owned(), pmxcfs, disk, running }
}

/// Three nodes, with a manual edit on the disk of this one.
fn edited_disk(number: u32) -> World {
    let mut world = World::running(3, &[0]);
    edit_disk(&mut world, number);
    world
}

pub(super) fn edit_disk(world: &mut World, number: u32) {
    let view = world.host(number);
    let file = view.disk_file.as_mut().unwrap();
    let text = file.text.take().unwrap().replace("token_coefficient: 125", "token_coefficient: 9");
    file.digest = Digest::of(text.as_bytes());
    file.text = Some(text);
    view.drift = vec![drift("totem.token_coefficient", ["125", "9", "125"])];
}

fn edited_daemon(number: u32) -> World {
    let mut world = World::running(3, &[0]);
    world.host(number).drift = vec![drift("totem.token_coefficient", ["125", "125", "9"])];
    world
}

/// The actions of each stage, with their hosts.
fn acts(plan: &Plan<Proposed>) -> Vec<Vec<(String, Action)>> {
    let stage = |stage: &crate::change::Stage| {
        assert_eq!(stage.course, Course::Local);
        let all = stage.actions.iter();
        all.flat_map(|(host, acts)| acts.iter().map(|a| (host.to_string(), a.clone()))).collect()
    };
    plan.stages.iter().map(stage).collect()
}

#[test]
fn restores_an_edited_disk_on_that_host_only() {
    let plan = proven(&edited_disk(3));
    assert_eq!(acts(&plan), [vec![("n3".to_owned(), Action::RefreshStaleConfig {})]]);
    let parent = plan.parent.unwrap();
    assert_eq!((parent.version, parent.digest), (ConfigVersion(7), plan.stages[0].config.digest));
}

/// The removal needs members that agree, so neither change may wait for the other.
#[test]
fn drift_is_reverted_before_a_dead_node_is_removed() {
    let mut with_qdevice = widowed(2, &[2], AlgorithmWish::Auto);
    with_qdevice.host(1).drift = edited_daemon(1).host(1).drift.clone();
    for mut world in [edited_disk(1).without(&[3]), edited_daemon(1).without(&[3]), with_qdevice] {
        let refresh = proven(&world);
        assert!(refresh.summary.starts_with("Restore the configuration"), "{}", refresh.summary);
        projection::apply(&mut world.observed, &refresh.stages);
        assert!(proven(&world).summary.ends_with("(declared dead)"));
    }
}

#[test]
fn a_reload_does_not_end_a_forced_quorum() {
    for options in ["", "wait_for_all: 1"] {
        let mut world = edited_daemon(1).with_options(options).without(&[2, 3]);
        (world.host(1).quorate, world.host(1).pmxcfs_writable) = (true, true);
        let reload = world.propose().plan.unwrap();
        let verdict = world.prove(reload).map(drop);
        assert_eq!(verdict, Err(Refusal::NotQuorate { stage: 1, present: 1, expected: 3 }));
    }
}

#[test]
fn reloads_a_daemon_that_has_drifted() {
    let plan = proven(&edited_daemon(2));
    assert_eq!(acts(&plan), [vec![("n2".to_owned(), Action::Reload {})]]);
}

/// A reload makes every member read its own disk, also one that is still wrong.
#[test]
fn restores_all_disks_before_any_reload() {
    let mut world = edited_disk(3);
    world.host(3).running_version = Some(ConfigVersion(900));
    world.host(2).drift = edited_daemon(2).host(2).drift.clone();
    let plan = proven(&world);
    let reload = |host: &str| (host.to_owned(), Action::Reload {});
    let expected =
        [vec![("n3".to_owned(), Action::RefreshStaleConfig {})], vec![reload("n2"), reload("n3")]];
    assert_eq!(acts(&plan), expected);

    let spoiled = |spoil: fn(&mut Vec<crate::change::Stage>)| {
        let mut plan = plan.clone();
        spoil(&mut plan.stages);
        world.prove(plan).unwrap_err()
    };
    let refusal = spoiled(|stages| stages.swap(0, 1));
    assert!(matches!(refusal, Refusal::ViewNotSound { .. }), "{refusal:?}");
    let together = spoiled(|stages| {
        let reloads = stages.pop().unwrap().actions;
        stages[0].actions.extend(reloads.into_iter().filter(|(at, _)| *at == host(2)));
        let _ = stages[0]
            .actions
            .insert(host(3), vec![Action::RefreshStaleConfig {}, Action::Reload {}]);
    });
    assert!(matches!(together, Refusal::ActionMisplaced { stage: 1, .. }), "{together:?}");
}

#[test]
fn waits_for_a_host_that_has_only_just_changed() {
    let mut world = edited_disk(3);
    world.host(3).drift.clear();
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::HostsDisagree));
}

#[test]
fn does_not_restore_a_config_that_no_member_runs() {
    let mut world = World::running(3, &[0]);
    for number in 1..=3 {
        edit_disk(&mut world, number);
        world.host(number).running_version = Some(ConfigVersion(8));
    }
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::HostsDisagree));
}

/// n1, n2 and n3 as the last change left them, with a coefficient that the spec manages.
pub(super) fn managed() -> World {
    let mut world = World::running(3, &[0]);
    world.desired.totem.token_coefficient_millis = Some(125);
    world.observed.left = Some(world.rewrite(str::to_owned));
    world
}

#[test]
fn reverts_a_managed_key_that_was_edited_in_etc_pve() {
    let mut world = managed();
    world.rewrite(|text| text.replace("token_coefficient: 125", "token_coefficient: 300"));
    let plan = world.propose().plan.unwrap();
    assert_eq!(plan.stages[0].course, Course::Write);
    assert!(plan.stages[0].config.text.contains("token_coefficient: 125"));
}

#[test]
fn keeps_an_unmanaged_key_that_was_edited_in_etc_pve() {
    let mut world = managed();
    world.rewrite(|text| text.replace("debug: off", "debug: on"));
    assert_eq!(world.propose().report.state, State::Settled);
}

#[test]
fn report_mode_does_not_revert_drift() {
    let mut edited = managed();
    edited.rewrite(|text| text.replace("token_coefficient: 125", "token_coefficient: 300"));
    for mut world in [edited, edited_disk(3), edited_daemon(3)] {
        world.desired.rollout.drift = Drift::Report;
        let planned = world.propose();
        assert_eq!(planned.report.state, State::Reported, "{}", planned.report.sentence);
        assert_eq!(planned.plan, None);
    }
}

/// The operator has made no change yet, so no change records the last applied file.
#[test]
fn report_mode_keeps_manual_edits_in_an_adopted_cluster() {
    let mut world = managed();
    world.observed.left = None;
    world.desired.rollout.drift = Drift::Report;
    let digest = world.observed.file_in_force().unwrap().digest;
    world.observed.met = Some(LastSynced { generation: 1, digest });
    assert_eq!(world.propose().report.state, State::Settled);
    world.rewrite(|text| text.replace("token_coefficient: 125", "token_coefficient: 300"));
    assert_eq!(world.propose().report.state, State::Reported);
    // A new generation of the spec is applied.
    world.desired.generation = 2;
    assert_eq!(world.propose().report.state, State::Proposing);
}

#[test]
fn a_second_manual_edit_is_recognised_after_the_first_was_kept() {
    let mut world = managed();
    world.desired.rollout.drift = Drift::Report;
    world.rewrite(|text| text.replace("token_coefficient: 125", "token_coefficient: 300"));
    world.desired.totem.token_coefficient_millis = Some(300);
    (world.desired.generation, world.observed.obeyed_generation) = (2, Some(1));
    assert_eq!(world.propose().report.state, State::Settled);
    let digest = world.observed.file_in_force().unwrap().digest;
    world.observed.met = Some(LastSynced { generation: 2, digest });
    world.rewrite(|text| text.replace("token_coefficient: 300", "token_coefficient: 400"));
    assert_eq!(world.propose().report.state, State::Reported);
}

#[test]
fn a_manual_edit_stays_one_after_the_revert_of_another() {
    let mut world = managed();
    world.desired.logging.debug = Some(Debugging::Off);
    let digest = world.observed.file_in_force().unwrap().digest;
    world.observed.met = Some(LastSynced { generation: 1, digest });
    world.rewrite(|text| text.replace("token_coefficient: 125", "token_coefficient: 300"));
    world.rewrite(|text| text.replace("debug: off", "debug: on"));
    let edited = |world: &World| {
        let found = crate::plan::drift::differences(&world.desired, &world.observed);
        found.into_iter().map(|it| it.key).collect::<Vec<_>>()
    };
    assert_eq!(edited(&world), ["logging.debug", "totem.token_coefficient"]);
    let first = proven(&world);
    projection::apply(&mut world.observed, &first.stages);
    assert_eq!(edited(&world), ["logging.debug"]);
}

#[test]
fn report_mode_still_applies_a_spec_change() {
    let mut world = managed();
    world.desired.rollout.drift = Drift::Report;
    world.rewrite(|text| text.replace("token_coefficient: 125", "token_coefficient: 300"));
    world.desired.totem.token_millis = Some(4000);
    assert_eq!(world.propose().report.state, State::Proposing);
}

/// An administrator may be debugging. An unmanaged logging key is reported but not reverted.
#[test]
fn reverts_runtime_debug_logging_only_if_the_spec_manages_it() {
    let mut world = World::running(3, &[0]);
    world.host(2).drift = vec![drift("logging.debug", ["off", "off", "on"])];
    assert_eq!(world.propose().report.state, State::Settled);
    world.desired.logging.debug = Some(Debugging::Off);
    let plan = proven(&world);
    assert_eq!(acts(&plan), [vec![("n2".to_owned(), Action::Reload {})]]);
}
