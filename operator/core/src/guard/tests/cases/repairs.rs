//! The guards of the repairs. Each replaces the guards that its repair waives.

use super::{Case, Proposal, Table, case, replace};
use crate::change::{Action, RepairAction, Risk, Stage};
use crate::health::Code;
use crate::ids::ConfigVersion;
use crate::plan::tests::lost_writes::after_a_merge;
use crate::plan::tests::rejoin::with_other_key;
use crate::plan::tests::repairs::{renumbered, symptoms};
use crate::plan::tests::rescue::{adding, cut};
use crate::plan::tests::restore::{ADDRESS, cluster, edited};
use crate::plan::tests::world::{World, host};
use crate::plan::{Symptoms, propose};
use crate::pve::ha::HaState;
use crate::pve::inventory::InventoryState;
use crate::pve::references::{Reference, ReferenceKind};
use crate::situation::Situation;
use crate::situation::host_setup::HostSetup;

pub(super) const TABLES: &[Table] = &[corosync, reunite, detach, pmxcfs, trust, files];

fn repair(world: World, symptoms: &Symptoms) -> Proposal {
    let planned = propose(Situation { symptoms: Some(symptoms), ..world.situation() });
    let plan = planned.plan.expect(&planned.report.sentence);
    Proposal { plan, world, setup: HostSetup::default(), symptoms: Some(symptoms.clone()) }
}

fn assign(stage: &mut Stage, number: u32, action: RepairAction) {
    stage.actions.insert(host(number), vec![Action::Repair(action)]);
}

/// The planner's tests of these three repairs have more refusals.
fn corosync() -> Vec<Case> {
    vec![
        case("check_restore", "OtherText", edited(ADDRESS), |_, stages| {
            replace(stages, "10.0.0.3", "10.0.0.4");
        }),
        case("check_rejoin", "ViewNotSound", with_other_key(), |world, _| {
            world.host(3).quorate = true;
        }),
        case("check_rescue", "RescueNotNeeded", cut(adding()), |world, _| *world = adding()),
        case("check_rescue", "RescueChangesMore", cut(adding()), |_, stages| {
            replace(stages, "votes: 1", "votes: 2");
        }),
    ]
}

/// All nodes have new addresses. Stages: check them, restart corosync.
fn reuniting() -> Proposal {
    repair(renumbered(), &symptoms(Code::AddressMissing, &["n1", "n2", "n3"]))
}

/// n1 has a guest that n2 lacks, but n2 has written nothing since they lost contact.
fn reuniting_with_a_new_guest() -> Proposal {
    let mut world = renumbered();
    world.host(1).health.newest_guests = Some([(101, 9)].into());
    world.host(2).health.newest_guests = Some([].into());
    repair(world, &symptoms(Code::AddressMissing, &["n1", "n2", "n3"]))
}

fn reunite() -> Vec<Case> {
    vec![
        case(
            "check_no_guest_lost",
            "MergeLosesGuests",
            reuniting_with_a_new_guest(),
            |world, _| {
                world.host(2).quorate = true;
            },
        ),
        case("check_reunite", "RepairNotNeeded", reuniting(), |world, _| {
            world.host(2).quorate = true;
        }),
        case("check_reunite", "OtherText", reuniting(), |_, stages| {
            replace(stages, "  secauth: on\n", "");
        }),
        // The hosts would check other addresses than they restart with.
        case("check_reunite", "OtherText", reuniting(), |_, stages| {
            replace(&mut stages[..1], "10.0.0.104", "10.0.0.105");
        }),
        case("check_reunite", "VersionNotAbove", reuniting(), |world, stages| {
            world.observed.reserved_version = stages[1].config.version;
        }),
        case("check_reunite", "WrongGroup { stage: 1 }", reuniting(), |_, stages| {
            stages.remove(0);
        }),
        case("check_reunite", "WrongGroup { stage: 2 }", reuniting(), |_, stages| {
            stages[1].actions.remove(&host(3));
        }),
        case("check_reunite", "WrongGroup { stage: 2 }", reuniting(), |_, stages| {
            stages[1].probes.clear();
        }),
        case("check_reunite", "ActionMisplaced", reuniting(), |_, stages| {
            stages.swap(0, 1);
        }),
        case("check_reunite", "RiskHidden", reuniting(), |_, stages| {
            stages[1].risk = Risk::Outage;
        }),
    ]
}

/// No node has quorum, and n3 becomes standalone.
fn detaching() -> Proposal {
    let mut world = cut(cluster());
    world.desired.nodes.pop();
    world.host(3).lives_alone = true;
    repair(world, &symptoms(Code::NodeCutOff, &["n3"]))
}

fn detach() -> Vec<Case> {
    vec![
        case("check_detach", "has quorum", detaching(), |world, _| {
            world.host(3).quorate = true;
        }),
        case("check_detach", "cannot list its guests", detaching(), |world, _| {
            world.host(3).inventory_state = InventoryState::NotMounted;
        }),
        case("check_detach", "shares a storage", detaching(), |world, _| {
            world.host(3).shared_storages.insert("san".to_owned());
        }),
        case("check_detach", "GuestWouldRunTwice", detaching(), |world, _| {
            let kind = ReferenceKind::HaResource;
            let name = "vm:100".to_owned();
            world.host(3).references.insert(Reference { kind, name, names_others: false });
        }),
        case("check_detach", "has a guest that another node has too", detaching(), |world, _| {
            world.host(1).guests.insert(100);
            world.host(3).guests.insert(100);
        }),
        case("check_detach", "runs an HA watchdog", detaching(), |world, _| {
            world.host(3).ha = HaState::Active;
        }),
        case("check_detach", "ActionMisplaced", detaching(), |world, _| {
            world.desired.nodes = cluster().desired.nodes;
        }),
        case("check_detach", "ActionMisplaced", detaching(), |world, _| {
            world.host(3).lives_alone = false;
        }),
        case("check_detach", "ActionMisplaced", detaching(), |_, stages| {
            let action = RepairAction::Detach { shared_storages: [].into(), with_all: true };
            assign(&mut stages[0], 3, action);
        }),
        case("check_detach", "RiskHidden", detaching(), |_, stages| {
            stages[0].risk = Risk::Recovery;
        }),
    ]
}

/// n3 of five nodes replaces its damaged database.
fn replacing() -> Proposal {
    let mut world = World::running(5, &[0]);
    (world.host(3).pmxcfs_file, world.host(3).pmxcfs_writable) = (None, false);
    repair(world, &symptoms(Code::DatabaseDamaged, &["n3"]))
}

fn pmxcfs() -> Vec<Case> {
    vec![
        case("check_pmxcfs", "has a database that works", replacing(), |world, _| {
            world.host(3).pmxcfs_writable = true;
        }),
        case("check_pmxcfs", "is not quorate", replacing(), |world, _| {
            world.host(3).quorate = false;
        }),
        case("check_pmxcfs", "the only current copy", replacing(), |world, _| {
            for number in [1, 2, 4] {
                world.host(number).pmxcfs_writable = false;
            }
        }),
        case("check_pmxcfs", "DatabaseMayBeNewest", replacing(), |world, _| {
            world.host(2).connected = false;
        }),
        case("check_pmxcfs", "has a newer corosync.conf", replacing(), |world, _| {
            world.host(3).disk_file.as_mut().unwrap().version = Some(ConfigVersion(8));
        }),
        case("check_pmxcfs", "is paused", replacing(), |world, _| {
            world.host(3).paused = true;
        }),
        case("check_pmxcfs", "WrongGroup", replacing(), |_, stages| {
            assign(&mut stages[0], 2, RepairAction::RestartPmxcfs {});
        }),
        case("check_pmxcfs", "RiskHidden", replacing(), |_, stages| {
            stages[0].risk = Risk::Live;
        }),
    ]
}

/// The name of n3 resolves to an address that it lacks. Stages: edit /etc/hosts, restart pmxcfs.
fn correcting() -> Proposal {
    let mut world = cluster();
    world.host(3).fitness.name_addresses = Some(["10.0.0.33".parse().unwrap()].into());
    repair(world, &symptoms(Code::HostNameWrong, &["n3"]))
}

fn trust() -> Vec<Case> {
    vec![
        case("check_trust", "ActionMisplaced { stage: 1", correcting(), |world, _| {
            world.host(3).addresses.remove(&"10.0.0.3/24".parse().unwrap());
        }),
        case("check_trust", "ActionMisplaced { stage: 1", correcting(), |world, _| {
            world.host(3).addresses.insert("10.0.0.33/24".parse().unwrap());
        }),
        case("check_trust", "ActionMisplaced { stage: 2", correcting(), |_, stages| {
            assign(&mut stages[1], 2, RepairAction::AnnounceAddress {});
        }),
        case("check_trust", "cannot write to /etc/pve", correcting(), |world, _| {
            world.host(2).pmxcfs_writable = false;
        }),
        case("check_trust", "is not connected", correcting(), |world, _| {
            world.host(2).connected = false;
        }),
        case("check_trust", "RiskHidden", correcting(), |_, stages| {
            stages[1].risk = Risk::Live;
        }),
    ]
}

/// Gives n2 the action to restore, overwrite and dismiss the lost writes whose IDs are these letters.
fn settle(stages: &mut [Stage], letters: [&str; 3]) {
    let [restore, overwrite, dismiss] = letters.map(|ids| ids.chars().map(String::from).collect());
    assign(&mut stages[0], 2, RepairAction::RestoreFiles { restore, overwrite, dismiss });
}

fn files() -> Vec<Case> {
    const GUARD: &str = "check_restored_files";
    let restoring = || repair(cluster().reporting(&after_a_merge()), &Symptoms::default());
    vec![
        case(GUARD, "does not write to the cluster", restoring(), |world, _| {
            world.host(2).quorate = false;
        }),
        case(GUARD, "does not report", restoring(), |_, stages| settle(stages, ["b", "", ""])),
        case(GUARD, "does not report", restoring(), |_, stages| settle(stages, ["d", "", ""])),
        case(GUARD, "does not report", restoring(), |_, stages| settle(stages, ["", "c", ""])),
        case(GUARD, "does not decide", restoring(), |_, stages| settle(stages, ["", "b", ""])),
        case(GUARD, "does not decide", restoring(), |_, stages| settle(stages, ["", "", "a"])),
    ]
}
