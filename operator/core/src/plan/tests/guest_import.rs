//! A host that joins with its guests.

use super::world::{World, host};
use crate::change::{Plan, Proposed};
use crate::plan::{State, later_changes};
use crate::pve::guest_import::ImportState;
use crate::pve::guest_import::storage::storages;
use crate::pve::references::{Reference, ReferenceKind};
use crate::reason::Cause;
use crate::rollout::approval::{Need, need_of_stages};
use crate::situation::observed::Claim;

const DEFAULTS: &str = "dir: local\n\tpath /var/lib/vz\n\nlvmthin: local-lvm\n\tvgname pve\n\n";
const TANK: &str = "zfspool: tank\n\tpool tank\n\n";

/// Gives a host the default storages and these.
pub(crate) fn set_storages(world: &mut World, number: u32, more: &str) {
    let text = format!("{DEFAULTS}{more}");
    world.host(number).import.storages = storages(&text, host(number).as_str());
}

fn bring(world: &mut World, number: u32, guests: &[u32], more: &str) {
    world.host(number).import.is_requested = true;
    world.host(number).guests = guests.iter().copied().collect();
    set_storages(world, number, more);
}

fn with_defaults(mut world: World, nodes: u32) -> World {
    for number in 1..=nodes {
        set_storages(&mut world, number, "");
    }
    world
}

/// n3 is to join n1 and n2 with the guests 100 and 101 and the storage `tank`.
pub(crate) fn importing() -> World {
    let mut world = with_defaults(World::new(3), 3);
    world.install(&[(1, 1), (2, 1)], &[0]);
    world.host(2).guests = [200].into();
    bring(&mut world, 3, &[100, 101], TANK);
    world
}

fn planned(world: &World) -> Plan<Proposed> {
    let planned = world.propose();
    let next = planned.plan.unwrap_or_else(|| panic!("{:?}", planned.report));
    world.prove(next.clone()).unwrap();
    next
}

fn blocked(world: &World, blocker: Cause) -> String {
    let report = world.propose().report;
    assert_eq!(report.state, State::Blocked(blocker), "{}", report.sentence);
    report.sentence
}

#[test]
fn the_plan_lists_what_is_imported_and_needs_approval() {
    let mut world = importing();
    set_storages(&mut world, 3, &format!("{TANK}nfs: old\n\tdisable\n"));
    let plan = planned(&world);
    assert_eq!(plan.summary, "Join n3 to the cluster prod with its guests");
    assert_eq!(plan.stages[0].summary, "Check on n3 and n1 that the guests can be imported");
    assert_eq!(
        plan.stages[3].summary,
        "Start corosync and pmxcfs on n3; import guests with their firewall rules (100, 101); add \
         storages for this node only (tank); use the cluster's storages (local, local-lvm)"
    );
    assert_eq!(need_of_stages(&plan.stages, &world.desired.rollout), Some(Need::GuestImport));
}

#[test]
fn without_the_option_the_refusal_names_it() {
    let mut world = importing();
    world.host(3).import.is_requested = false;
    assert!(blocked(&world, Cause::GuestsOnJoiner).contains("`spec.importGuests: true`"));
}

#[test]
fn all_conflicts_are_refused_by_name() {
    let mut world = importing();
    world.host(2).guests = [101, 200].into();
    set_storages(&mut world, 1, "dir: tank\n\tpath /tank\n");
    let kind = ReferenceKind::CephService;
    let name = "osd.0".to_owned();
    world.host(3).references = [Reference { kind, name, names_others: false }].into();
    assert_eq!(
        blocked(&world, Cause::ImportConflict),
        "n3 cannot join with its guests: n2 has the same guest IDs: 101; storage tank is defined \
         differently in the cluster; it runs the Ceph services osd.0; next step: run `kubectl \
         pvecm merge-check HOST CLUSTER` for IDs that are free on both sides"
    );
}

#[test]
fn a_listed_node_that_has_not_started_imports_too() {
    let mut world = with_defaults(World::running(4, &[0]).unstarted(4), 4);
    bring(&mut world, 4, &[100], TANK);
    let plan = planned(&world);
    assert_eq!(plan.stages.last().unwrap().guest_import().unwrap().1.guests, [100].into());
}

#[test]
fn a_listed_node_that_has_not_started_is_unlisted_and_keeps_its_guests() {
    let mut world = with_defaults(World::running(4, &[0]).unstarted(4), 4);
    bring(&mut world, 4, &[100], TANK);
    world.host(4).claim = Claim::Ours;
    world.desired.nodes.pop();
    let plan = planned(&world);
    assert_eq!(plan.summary, "Remove n4 from the cluster prod");
    assert!(!plan.concerns(&host(4)));
}

#[test]
fn a_new_cluster_starts_only_if_the_guests_of_all_its_hosts_fit_together() {
    let mut world = with_defaults(World::new(3), 3);
    bring(&mut world, 2, &[100], TANK);
    bring(&mut world, 3, &[101], TANK);
    let first = planned(&world);
    assert_eq!(first.summary, "Create the cluster prod on n1");
    let later = later_changes(world.situation(), &first.stages);
    assert_eq!((later.changes.len(), later.blocked), (2, None));

    bring(&mut world, 3, &[100], "dir: tank\n\tpath /tank\n");
    let message = blocked(&world, Cause::ImportConflict);
    assert!(message.contains("n2 has the same guest IDs: 100; storage tank"), "{message}");
}

#[test]
fn an_unfinished_import_stops_no_change_but_the_cluster_is_not_settled() {
    let mut world = World::running(3, &[0]);
    world.host(3).import.state = ImportState::Pending;
    blocked(&world, Cause::ImportPending);
    world.host(3).import.state = ImportState::Failed("why".to_owned());
    assert_eq!(blocked(&world, Cause::ImportFailed), "n3 failed to import its guests: why");
    world.node(1).votes = Some(2);
    planned(&world);
}
