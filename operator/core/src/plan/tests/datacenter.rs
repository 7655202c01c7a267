//! Plans for datacenter.cfg.

use super::goldens::{blocks, proven};
use super::world::{World, host, wanted_link};
use crate::change::{Action, Course, Plan, Proposed, Risk};
use crate::ids::Digest;
use crate::plan::State;
use crate::plan::drift::differences;
use crate::pve::datacenter::{
    DatacenterView, Lines, Traffic, Transfer, TransferType, TransferWish,
};
use crate::reason::Cause;
use crate::situation::desired::Drift;

/// Each node has one address in this network, 10.1.2.n.
const LAN: &str = "10.1.2.0/24";

pub(crate) fn line(kind: TransferType, network: Option<&str>) -> Transfer {
    Transfer { kind, network: network.map(|network| network.parse().unwrap()) }
}

fn secure(network: Option<&str>) -> Transfer {
    line(TransferType::Secure, network)
}

/// Three nodes with this datacenter.cfg, and a spec with this migration setting.
fn wanting(text: &str, setting: TransferWish) -> World {
    let mut world = World::running(3, &[0]);
    world.desired.datacenter.insert(Traffic::Migration, setting);
    set_file(&mut world, text);
    world
}

pub(super) fn set_file(world: &mut World, text: &str) {
    for view in world.observed.hosts.values_mut() {
        view.datacenter = Some(DatacenterView::of(text.as_bytes()));
    }
}

pub(super) fn on_lan(text: &str) -> World {
    wanting(text, TransferWish::Line(secure(Some(LAN))))
}

fn lines(plan: &Plan<Proposed>) -> Lines {
    assert_eq!(plan.stages.len(), 1);
    plan.stages[0].datacenter_write().unwrap().lines.clone()
}

#[test]
fn sets_a_network_in_one_live_stage_without_touching_corosync() {
    let mut world = on_lan("keyboard: de\n");
    let plan = proven(&world);
    let expected =
        "Edit datacenter.cfg: set `migration: secure,network=10.1.2.0/24` (on n1, n2, n3)";
    assert_eq!(plan.summary, expected);
    let stage = &plan.stages[0];
    assert_eq!((stage.course, stage.risk), (Course::Datacenter, Risk::Live));
    assert_eq!(stage.config.digest, plan.parent.unwrap().digest);
    assert_eq!((stage.group.len(), stage.actions.len(), &stage.back), (3, 3, &None));
    let write = stage.datacenter_write().unwrap();
    assert_eq!(write.parent, Digest::of(b"keyboard: de\n"));
    assert!(
        stage
            .actions
            .values()
            .flatten()
            .all(|a| *a == Action::WriteDatacenterConfig(write.clone()))
    );
    world.apply(&plan);
    let report = world.propose().report;
    assert_eq!((report.state, report.waiting_for), (State::Settled, vec![]));
}

#[test]
fn a_type_keeps_the_current_network_and_default_removes_the_line() {
    let text = "migration: secure,network=10.1.2.0/24\n";
    let insecure = wanting(text, TransferWish::Type(TransferType::Insecure));
    let expected = Some(line(TransferType::Insecure, Some(LAN)));
    assert_eq!(lines(&proven(&insecure))[&Traffic::Migration], expected);
    assert_eq!(lines(&proven(&wanting(text, TransferWish::NoLine)))[&Traffic::Migration], None);
    let same = wanting(text, TransferWish::Type(TransferType::Secure));
    assert_eq!(same.propose().plan, None);
}

#[test]
fn ignores_unmanaged_lines() {
    let mut world = World::running(3, &[0]);
    set_file(&mut world, "migration: insecure\nreplication: unsafe\n");
    assert_eq!(world.propose().report.state, State::Settled);
    let mut one = on_lan("replication: unsafe\n");
    assert_eq!(lines(&proven(&one)).into_keys().collect::<Vec<_>>(), [Traffic::Migration]);
    one.desired.datacenter.insert(Traffic::Replication, TransferWish::NoLine);
    assert_eq!(lines(&proven(&one)).len(), 2, "an invalid line can be removed");
}

/// Proxmox VE refuses a node with two addresses, which would only show during an evacuation.
#[test]
fn reports_each_node_without_exactly_one_unique_address() {
    let mut world = on_lan("");
    world.host(2).addresses.insert("10.1.2.22/24".parse().unwrap());
    let expected = "n2 has 10.1.2.2 and 10.1.2.22 in 10.1.2.0/24, the network of `migration`, but \
                    only one address per node is allowed";
    assert_eq!(blocks(&world, Cause::TransferNetworkUnfit), expected);
    world.host(3).addresses.retain(|net| net.addr().to_string() != "10.1.2.3");
    let message = blocks(&world, Cause::TransferNetworkUnfit);
    assert!(message.starts_with(expected), "{message}");
    assert!(message.ends_with("; n3 has no address in 10.1.2.0/24, the network of `migration`"));
    let mut same = on_lan("");
    same.host(3).addresses.retain(|net| net.addr().to_string() != "10.1.2.3");
    same.host(3).addresses.insert("10.1.2.1/24".parse().unwrap());
    let message = blocks(&same, Cause::TransferNetworkUnfit);
    assert_eq!(message, "n1 and n3 both have 10.1.2.1, in the network of `migration`");
    // One address with two prefixes is one address.
    let mut twice = on_lan("");
    twice.host(2).addresses.insert("10.1.2.2/16".parse().unwrap());
    proven(&twice);
}

#[test]
fn waits_until_all_members_report_the_same_file() {
    let mut world = on_lan("keyboard: de\n");
    world.host(2).datacenter = Some(DatacenterView::of(b"keyboard: fr\n"));
    assert!(blocks(&world, Cause::DatacenterUnknown).contains("n1 and n2"));
    world.host(2).datacenter = None;
    assert!(blocks(&world, Cause::DatacenterUnknown).contains("n2 has not reported"));
    let mut bare = World::running(3, &[0]);
    bare.host(2).datacenter = None;
    assert_eq!(bare.propose().report.state, State::Settled, "not managed");
}

#[test]
fn an_invalid_line_blocks_until_it_is_corrected() {
    let message =
        blocks(&on_lan("migration: network=10.0.0.0/8\n"), Cause::DatacenterNotUnderstood);
    assert!(message.contains("`migration` line in /etc/pve/datacenter.cfg"), "{message}");
    assert!(message.contains("`type` is required"), "{message}");
}

#[test]
fn a_read_only_etc_pve_blocks() {
    let mut world = on_lan("");
    world.host(1).pmxcfs_writable = false;
    assert!(blocks(&world, Cause::ReadOnly).contains("n1"));
}

#[test]
fn an_away_member_only_needs_an_address_in_its_last_report() {
    let mut world = on_lan("").away(3);
    let plan = proven(&world);
    assert_eq!(plan.stages[0].group.len(), 2);
    world.host(3).addresses.clear();
    assert!(blocks(&world, Cause::TransferNetworkUnfit).contains("n3 has no address"));
}

#[test]
fn links_come_first() {
    let mut world = on_lan("");
    world.desired.links.push(wanted_link(1, None));
    let report = world.propose().report;
    assert!(
        report.waiting_for.contains(&"Change datacenter.cfg: migration".to_owned()),
        "{report:?}"
    );
}

#[test]
fn warns_of_a_node_that_lost_its_address() {
    let mut world = on_lan("migration: secure,network=10.1.2.0/24\n");
    world.host(2).addresses.clear();
    let report = world.propose().report;
    assert_eq!(report.state, State::Settled);
    let warning = "n2 has no address in 10.1.2.0/24, the network of `migration`: guests cannot be \
                   moved to or from there";
    assert_eq!(report.waiting_for, [warning]);
}

/// Three nodes whose `migration` line was set by the operator and then edited by hand.
fn edited(by: &str) -> World {
    let mut world = on_lan("");
    let plan = proven(&world);
    world.apply(&plan);
    set_file(&mut world, by);
    world
}

#[test]
fn a_manually_changed_line_is_shown_and_reverted_or_reported() {
    let mut world = edited("migration: insecure\nkeyboard: fr\n");
    let shown: Vec<_> =
        differences(&world.desired, &world.observed).iter().map(ToString::to_string).collect();
    let expected = "datacenter.migration on n1, n2, n3: the spec has \
                    secure,network=10.1.2.0/24, /etc/pve has insecure";
    assert_eq!(shown, [expected]);
    assert_eq!(lines(&proven(&world))[&Traffic::Migration], Some(secure(Some(LAN))));
    world.desired.rollout.drift = Drift::Report;
    assert_eq!(world.propose().report.state, State::Reported);
    // A new value in the spec is an ordinary change.
    let setting = TransferWish::Type(TransferType::Insecure);
    world.desired.datacenter.insert(Traffic::Migration, setting);
    set_file(&mut world, "");
    proven(&world);
    assert!(differences(&world.desired, &world.observed).is_empty());
}

/// No change has written the line, and the spec was edited elsewhere after the manual edit.
#[test]
fn a_manually_changed_line_of_an_adopted_cluster_is_only_reported() {
    let mut world = on_lan("migration: insecure\n");
    world.desired.rollout.drift = Drift::Report;
    world.observed.met_datacenter = world.desired.datacenter.clone();
    assert_eq!(world.propose().report.state, State::Reported);
    world.desired.datacenter.insert(Traffic::Migration, TransferWish::NoLine);
    assert_eq!(world.propose().report.state, State::Proposing);
}

#[test]
fn a_removed_or_invalid_line_is_shown_with_the_desired_value() {
    let shown = |by| {
        let world = edited(by);
        let all = differences(&world.desired, &world.observed);
        let row = all.into_iter().next().unwrap();
        assert_eq!(row.hosts, [host(1), host(2), host(3)]);
        (row.spec.unwrap(), row.pmxcfs)
    };
    let expected = "secure,network=10.1.2.0/24".to_owned();
    assert_eq!(shown(""), (expected.clone(), None));
    let (spec, found) = shown("migration: unsafe\n");
    assert_eq!(spec, expected);
    assert!(found.unwrap().starts_with("an invalid line"));
    assert!(differences(&on_lan("").desired, &on_lan("").observed).is_empty(), "never set");
}

#[test]
fn the_file_of_a_reinstalled_host_is_no_manual_edit() {
    let mut world = edited("migration: secure,network=10.1.2.0/24\n").unstarted(3);
    world.host(3).datacenter = edited("").host(3).datacenter.clone();
    assert_eq!(differences(&world.desired, &world.observed), []);
}
