//! Plans and guards for a manual edit of /etc/pve/corosync.conf that corosync has not loaded.

use super::goldens::{proven, round, settles};
use super::world::{World, host, link};
use crate::change::{Action, ConfText, Plan, Proposed, Stage};
use crate::conf::Document;
use crate::guard::Refusal;
use crate::ids::{ConfigVersion, Digest, Fingerprint};
use crate::plan::drift::{HostDrift, WHOLE_FILE};
use crate::plan::{State, projection};
use crate::reason::Cause;
use crate::rollout::approval::{Need, need_of_stages};
use crate::situation::desired::Drift;
use crate::situation::observed::FileView;

/// Turns the running file, which has version 7, into the edited one. `None` deletes it.
type Edit = fn(&str) -> Option<String>;

pub(super) fn bumped(text: &str) -> String {
    text.replace("config_version: 7", "config_version: 8")
}

pub(super) fn file(text: &str) -> FileView {
    let version = Document::parse(text.as_bytes()).version();
    let digest = Digest::of(text.as_bytes());
    FileView { version, digest, text: Some(text.to_owned()) }
}

pub(crate) fn cluster() -> World {
    World::running(3, &[0])
}

/// The cluster after an edit. pmxcfs copies the file to the disks unless its version is lower.
pub(crate) fn edited(edit: Edit) -> World {
    let mut world = cluster();
    for view in world.observed.hosts.values_mut() {
        view.running_file = view.pmxcfs_file.take();
        let text = edit(view.running_file.as_ref().unwrap().text.as_deref().unwrap());
        view.pmxcfs_file = text.as_deref().map(file);
        if text.is_some_and(|text| !text.is_empty() && !text.contains("config_version: 6")) {
            view.disk_file = view.pmxcfs_file.clone();
        }
    }
    world
}

pub(crate) const ADDRESS: Edit = |text| Some(bumped(text).replace("10.0.0.3", "10.0.0.33"));
pub(super) const BRACE: Edit = |text| Some(bumped(text).replacen("}\n", "", 1));

/// Each edit, the fault in the plan's summary, and the version of the restored file.
const EDITS: [(Edit, &str, u64); 6] = [
    (ADDRESS, "corosync refused", 9),
    (BRACE, "is invalid", 9),
    (|_| Some(String::new()), "is empty", 8),
    (|_| None, "was deleted", 8),
    (|text| Some(text.replace("config_version: 7", "config_version: 6")), "lower", 8),
    (|text| Some(text.replace("10.0.0.3", "10.0.0.33")), "corosync refused", 8),
];

fn running_text(world: &mut World) -> String {
    world.host(1).running_file.clone().unwrap().text.unwrap()
}

fn state(world: &World) -> State {
    world.propose().report.state
}

#[test]
fn restores_the_running_file_under_an_unused_version() {
    for (edit, fault, version) in EDITS {
        let mut world = edited(edit);
        let plan = proven(&world);
        assert!(plan.summary.contains(fault), "{}", plan.summary);
        let new = format!("config_version: {version}");
        assert_eq!(
            plan.stages[2].config.text,
            running_text(&mut world).replace("config_version: 7", &new)
        );
        assert_eq!(need_of_stages(&plan.stages, &world.desired.rollout), None, "{fault}");
        projection::apply(&mut world.observed, &plan.stages);
        settles(&world);
    }
}

/// Older agents do not report the running file.
#[test]
fn without_the_running_file_nothing_is_planned() {
    for (edit, fault, _) in &EDITS[..5] {
        let mut world = edited(*edit);
        world.observed.hosts.values_mut().for_each(|view| view.running_file = None);
        assert!(matches!(state(&world), State::Blocked(_)), "{fault}");
    }
}

#[test]
fn one_report_is_enough() {
    let mut world = edited(ADDRESS);
    world.host(2).running_file = None;
    proven(&world);
}

#[test]
fn an_address_that_the_spec_asks_for_is_then_moved_safely() {
    let mut world = edited(ADDRESS);
    world.host(3).addresses.insert("10.0.0.33/24".parse().unwrap());
    world.node(3).addresses.insert(link(0), "10.0.0.33".to_owned());
    let repair = proven(&world);
    assert!(repair.stages[0].restores_config());
    projection::apply(&mut world.observed, &repair.stages);
    // The model asserts that no reload changes an address on an existing link.
    round(&mut world);
    assert_eq!(world.text().nodes[2].addresses[&link(0)], "10.0.0.33");
}

#[test]
fn reverting_an_unmanaged_key_needs_approval() {
    let with_address: Edit = |text| ADDRESS(&text.replace("debug: off", "debug: on"));
    let with_brace: Edit = |text| BRACE(&text.replace("debug: off", "debug: on"));
    let mut without_links = edited(ADDRESS);
    without_links.desired.links.clear();
    for world in [edited(with_address), edited(with_brace), without_links] {
        let need = need_of_stages(&proven(&world).stages, &world.desired.rollout);
        assert_eq!(need, Some(Need::UnmanagedEdit));
    }
}

#[test]
fn report_mode_only_reports() {
    for (edit, fault, _) in EDITS {
        let mut world = edited(edit);
        world.desired.rollout.drift = Drift::Report;
        assert_eq!(state(&world), State::Reported, "{fault}");
    }
}

#[test]
fn a_file_that_one_member_has_loaded_is_not_replaced() {
    let mut world = edited(|text| Some(bumped(text)));
    (world.host(2).running_file, world.host(2).running_version) = (None, Some(ConfigVersion(8)));
    assert_eq!(state(&world), State::Blocked(Cause::HostsDisagree));
}

#[test]
fn waits_for_a_missing_member_unless_it_is_declared_away() {
    let mut world = edited(ADDRESS);
    world.host(3).connected = false;
    let report = world.propose().report;
    assert_eq!(report.state, State::Blocked(Cause::HostNotConnected));
    assert!(report.sentence.contains("corosync refused"), "{}", report.sentence);
    assert!(!proven(&edited(ADDRESS).away(3)).concerns(&host(3)));
}

#[test]
fn an_interrupted_repair_is_planned_again() {
    let mut world = edited(BRACE);
    let first = FileView::from(&proven(&world).stages[0].config);
    world.observed.hosts.values_mut().for_each(|view| view.disk_file = Some(first.clone()));
    // n1 has restarted since.
    (world.host(1).running_version, world.host(1).running_file) = (first.version, Some(first));
    assert_eq!(proven(&world).stages[0].config.version, ConfigVersion(10));
}

#[test]
fn one_damaged_or_newer_disk_is_restored_from_etc_pve() {
    let ahead: Edit = |text| Some(text.replace("config_version: 7", "config_version: 900"));
    for edit in [BRACE, |_| Some(String::new()), |_| None, ahead] {
        let mut world = cluster();
        let view = world.host(3);
        let text = view.disk_file.take().unwrap().text.unwrap();
        view.disk_file = edit(&text).as_deref().map(file);
        let key = WHOLE_FILE.to_owned();
        view.drift = vec![HostDrift { key, pmxcfs: None, disk: None, running: None }];
        let plan = proven(&world);
        assert_eq!(plan.stages[0].actions[&host(3)], [Action::RefreshStaleConfig {}]);
    }
}

/// The refusal of a plan after its stages or the reports were altered.
pub(super) fn refusal(
    world: &World,
    plan: &Plan<Proposed>,
    alter: fn(&mut World, &mut Vec<Stage>),
) -> Refusal {
    let mut world = world.clone();
    let mut plan = plan.clone();
    alter(&mut world, &mut plan.stages);
    world.prove(plan).unwrap_err()
}

fn rewrite(stages: &mut [Stage], version: u64, from: &str, to: &str) {
    for stage in stages {
        stage.config = ConfText::new(ConfigVersion(version), stage.config.text.replace(from, to));
    }
}

/// The reload would reset the expected votes that `pvecm expected` has lowered.
#[test]
fn the_common_guards_refuse_a_restore_that_costs_a_forced_quorum() {
    let world = edited(ADDRESS).away(3);
    let refused = refusal(&world, &proven(&world), |world, stages| {
        *world = world.clone().away(2);
        for stage in stages {
            stage.actions.remove(&host(2));
        }
    });
    assert_eq!(refused, Refusal::NotQuorate { stage: 1, present: 1, expected: 3 });
}

#[test]
fn the_guards_allow_nothing_but_a_higher_version_on_all_members() {
    let world = edited(ADDRESS);
    let plan = proven(&world);
    let reason = |alter| refusal(&world, &plan, alter).cause().reason();
    assert_eq!(reason(|_, stages| rewrite(stages, 9, "10.0.0.3", "10.0.0.4")), "OtherText");
    assert_eq!(reason(|_, stages| rewrite(stages, 8, "n: 9", "n: 8")), "VersionNotAbove");
    assert_eq!(reason(|_, stages| stages.swap(0, 1)), "WrongGroup");
    let without_n3 = reason(|_, stages| {
        for stage in stages.iter_mut() {
            stage.actions.remove(&host(3));
        }
    });
    assert_eq!(without_n3, "ViewNotSound");
    assert_eq!(reason(|world, _| world.host(2).pmxcfs_file = None), "ViewNotSound");
    assert_eq!(reason(|world, _| world.host(2).quorate = false), "ViewNotSound");
    let other_key = reason(|world, _| {
        world.host(2).authkey.as_mut().unwrap().fingerprint = Fingerprint::of(b"other");
    });
    assert_eq!(other_key, "AuthkeysDiffer");
}
