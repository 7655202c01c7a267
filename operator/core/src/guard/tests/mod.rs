//! Guard tests. Each takes a valid plan, breaks it in one respect and expects the matching refusal.

use crate::change::{Action, ConfText, Plan, Probe, Proposed, Stage};
use crate::conf::{Document, NodeEntry, edit};
use crate::guard::Refusal;
use crate::ids::{ConfigVersion, Digest};
use crate::plan::tests::world::{World, host, id, link, wanted_link};
use crate::situation::observed::Claim;

/// Three nodes get a second link. The plan has one stage: version 8, rollback version 9.
fn adding() -> World {
    let mut world = World::running(3, &[0]);
    world.desired.links.push(wanted_link(1, None));
    world
}

/// Three nodes with links 0 and 1: 2 is added, 1 is removed.
fn swapping() -> World {
    let mut world = World::running(3, &[0, 1]);
    world.desired.links = vec![wanted_link(0, None), wanted_link(2, None)];
    world
}

type Spoil = fn(&mut World);

/// A second node joins a first node that has a temporary extra vote. Stages: send the authkey, add
/// the node to the nodelist, start it, remove the extra vote.
fn joining() -> World {
    let mut world = World::new(2);
    world.install(&[(1, 2)], &[0]);
    world
}

fn voting() -> World {
    let mut world = World::running(3, &[0]);
    world.node(1).votes = Some(3);
    world
}

fn proposed(world: &World) -> Plan<Proposed> {
    world.propose().plan.expect("the planner should propose a plan")
}

/// Plans, lets the callback `spoil` damage the plan, and then runs the safety checks (guards) on
/// it.
fn verdict(world: &World, spoil: impl FnOnce(&mut Vec<Stage>)) -> Result<(), Refusal> {
    let mut plan = proposed(world);
    spoil(&mut plan.stages);
    let verdict = world.prove(plan).map(drop);
    if let Err(refusal) = &verdict {
        assert!(format!("{refusal:?}").starts_with(refusal.cause().reason()), "{refusal:?}");
    }
    verdict
}

/// Changes a configuration and recomputes its digest.
fn rewrite(conf: &mut ConfText, change: impl FnOnce(&str) -> String) {
    *conf = ConfText::new(conf.version, change(&conf.text));
}

fn edited(conf: &mut ConfText, change: impl FnOnce(&Document) -> Document) {
    let text = change(&Document::parse(conf.text.as_bytes())).to_bytes();
    *conf = ConfText::new(conf.version, String::from_utf8(text).unwrap());
}

macro_rules! refuses {
    ($world:expr, $refusal:pat $(if $guard:expr)?, $spoil:expr) => {
        let verdict = verdict(&$world, $spoil);
        assert!(matches!(verdict, Err($refusal) $(if $guard)?), "{verdict:?}");
    };
}

mod authkey;
mod away_nodes;
pub(crate) mod cases;
mod datacenter;
mod formation;
mod guest_import;
mod ha;
mod qdevice;
mod quorum_options;
mod recovery;
mod removal;
mod separation;
// Must follow the macro that it uses.
mod reloads;
mod transport;

/// Four nodes, the last of which is listed but was never started. Stages: send the authkey, start.
fn starting() -> World {
    World::running(4, &[0]).unstarted(4)
}

#[test]
fn start_of_a_listed_node_must_roll_back_by_unlisting_it() {
    refuses!(starting(), Refusal::WrongWayBack { stage: 2 }, |stages| {
        stages[1].back = None;
    });
    refuses!(starting(), Refusal::WrongWayBack { stage: 2 }, |stages| {
        let back = stages[1].back.as_mut().unwrap();
        edited(back, |text| {
            let without = edit::remove_node(text, id(3)).unwrap();
            edit::set_version(&without, ConfigVersion(8)).unwrap()
        });
    });
    // The rollback version must be unused.
    refuses!(starting(), Refusal::VersionNotAbove { stage: 2, .. }, |stages| {
        let conf = stages[1].back.clone().unwrap();
        let old = Document::parse(conf.text.as_bytes());
        let text = edit::set_version(&old, ConfigVersion(7)).unwrap();
        let text = String::from_utf8(text.to_bytes()).unwrap();
        stages[1].back = Some(ConfText::new(ConfigVersion(7), text));
    });
    // Removing a node with two votes could allow two majorities, so it gives up one vote first.
    let mut world = World::new(4);
    world.install(&[(1, 1), (2, 1), (3, 1), (4, 2)], &[0]);
    let world = world.unstarted(4);
    assert_eq!(verdict(&world, |_| ()), Ok(()));
    refuses!(world, Refusal::VotesMoveTooFar { .. }, |stages| {
        let file = world.observed.hosts[&host(1)].pmxcfs_file.clone().unwrap();
        stages.remove(0);
        for stage in stages {
            stage.config = ConfText::new(file.version.unwrap(), file.text.clone().unwrap());
        }
    });
}

#[test]
fn refuses_other_changes_while_a_listed_node_is_unstarted() {
    let mut world = adding();
    let plan = proposed(&world);
    world = world.unstarted(3);
    let verdict = world.prove(plan);
    assert!(verdict.is_err(), "{verdict:?}");
}

#[test]
fn accepts_the_planners_plans() {
    for world in [adding(), swapping(), joining(), voting(), starting(), World::new(3)] {
        assert_eq!(verdict(&world, |_| ()), Ok(()));
    }
}

#[test]
fn refuses_an_empty_or_outdated_plan() {
    refuses!(adding(), Refusal::EmptyPlan, Vec::clear);
    let mut world = adding();
    let plan = proposed(&world);
    world.desired.generation = 2;
    let verdict = world.prove(plan);
    assert_eq!(verdict, Err(Refusal::WrongGeneration { plan: 1, spec: 2 }));
}

#[test]
fn refuses_an_unknown_parent() {
    let mut plan = proposed(&adding());
    plan.parent.as_mut().unwrap().digest = Digest::of(b"other");
    let world = adding();
    let verdict = world.prove(plan);
    assert_eq!(verdict, Err(Refusal::ParentUnknown));
}

#[test]
fn refuses_an_invalid_config_version() {
    refuses!(adding(), Refusal::TextNotUnderstood { stage: 1, .. }, |stages| {
        rewrite(&mut stages[0].config, |text| {
            text.replace("config_version: 8", "config_version: 8a")
        });
    });
}

#[test]
fn refuses_a_wrong_digest_or_version() {
    refuses!(adding(), Refusal::WrongDigest { stage: 1 }, |stages| {
        stages[0].config.digest = Digest::of(b"other");
    });
    refuses!(adding(), Refusal::WrongVersion { stage: 1, .. }, |stages| {
        stages[0].config.version = ConfigVersion(10);
    });
}

#[test]
fn refuses_another_cluster_name() {
    refuses!(adding(), Refusal::OtherCluster { stage: 1, .. }, |stages| {
        rewrite(&mut stages[0].config, |text| {
            text.replace("cluster_name: prod", "cluster_name: test")
        });
    });
}

#[test]
fn refuses_a_reserved_version() {
    let mut world = adding();
    let plan = proposed(&world);
    world.observed.reserved_version = ConfigVersion(8);
    let verdict = world.prove(plan);
    assert_eq!(verdict, Err(Refusal::VersionNotAbove { stage: 1, version: ConfigVersion(8) }));
}

#[test]
fn refuses_a_version_used_twice() {
    refuses!(
        swapping(),
        Refusal::VersionNotAbove { stage: 2, version: ConfigVersion(9) },
        |stages| {
            let nine = |document: &Document| edit::set_version(document, ConfigVersion(9)).unwrap();
            stages[1].config.version = ConfigVersion(9);
            edited(&mut stages[1].config, nine);
        }
    );
}

#[test]
fn refuses_a_different_config_in_a_stage_that_writes_nothing() {
    refuses!(joining(), Refusal::OtherText { stage: 1 }, |stages| {
        rewrite(&mut stages[0].config, |text| format!("{text}# more\n"));
    });
}

#[test]
fn refuses_a_missing_or_wrong_rollback_config() {
    refuses!(adding(), Refusal::NoWayBack { stage: 1 }, |stages| stages[0].back = None);
    refuses!(adding(), Refusal::WrongWayBack { stage: 1 }, |stages| {
        rewrite(stages[0].back.as_mut().unwrap(), |text| format!("{text}# more\n"));
    });
    refuses!(joining(), Refusal::WrongWayBack { stage: 3 }, |stages| stages[2].back = None);
}

#[test]
fn refuses_a_change_while_a_member_is_unhealthy() {
    let spoils: [fn(&mut World); 10] = [
        |w| w.host(2).connected = false,
        |w| w.host(2).paused = true,
        |w| w.host(2).claim = Claim::Other("test".to_owned()),
        |w| w.host(2).quorate = false,
        |w| w.host(2).ring = Some("other".to_owned()),
        |w| w.host(2).pmxcfs_writable = false,
        |w| w.host(2).disk_file = None,
        |w| w.host(2).pmxcfs_file = None,
        |w| w.host(2).running_version = Some(ConfigVersion(6)),
        |w| w.host(2).members = [id(2)].into(),
    ];
    for spoil in spoils {
        let mut world = adding();
        let plan = proposed(&world);
        spoil(&mut world);
        let verdict = world.prove(plan);
        assert!(matches!(verdict, Err(Refusal::ViewNotSound { .. })), "{verdict:?}");
    }
}

#[test]
fn refuses_an_unsuitable_joiner_or_first_node() {
    let mut world = joining();
    let plan = proposed(&world);
    world.host(2).guests.insert(100);
    let verdict = world.prove(plan);
    assert_eq!(verdict, Err(Refusal::ViewNotSound { host: host(2), why: "has guests" }));
    let mut world = joining();
    let plan = proposed(&world);
    world.host(2).pmxcfs_writable = false;
    let why = "has a read-only /etc/pve, so its guest list may be incomplete";
    let verdict = world.prove(plan);
    assert_eq!(verdict, Err(Refusal::ViewNotSound { host: host(2), why }));

    // These hosts could not start or talk to the members, so their votes would be missing.
    let unsuitable: [(&str, Spoil); 3] = [
        ("has a host name that resolves to no usable address", |w| {
            w.host(2).fitness.name_addresses = Some(["127.0.1.1".parse().unwrap()].into());
        }),
        ("runs a release that is incompatible with a member's", |w| {
            w.host(1).fitness.corosync_version = Some("3.1.9".to_owned());
            w.host(2).fitness.corosync_version = Some("2.4.4".to_owned());
        }),
        ("has a clock that differs too much from a member's", |w| {
            w.host(1).fitness.clock_ahead_secs = Some(0);
            w.host(2).fitness.clock_ahead_secs = Some(60);
        }),
    ];
    for (why, spoil) in unsuitable {
        let mut world = joining();
        let plan = proposed(&world);
        spoil(&mut world);
        let verdict = world.prove(plan);
        assert_eq!(verdict, Err(Refusal::ViewNotSound { host: host(2), why }));
    }

    let mut world = World::new(2);
    let plan = proposed(&world);
    world.host(2).running_version = Some(ConfigVersion(0));
    let verdict = world.prove(plan);
    assert_eq!(verdict, Err(Refusal::ViewNotSound { host: host(2), why: "already runs corosync" }));
}

#[test]
fn refuses_a_node_name_that_is_not_the_host_name() {
    refuses!(adding(), Refusal::WrongName { stage: 1, .. }, |stages| {
        rewrite(&mut stages[0].config, |text| text.replace("name: n3", "name: x3"));
    });
}

#[test]
fn refuses_an_incomplete_group() {
    refuses!(adding(), Refusal::WrongGroup { stage: 1 }, |stages| {
        stages[0].group.remove(&id(3));
    });
    refuses!(joining(), Refusal::WrongGroup { stage: 3 }, |stages| stages[2].joining.clear());
}

#[test]
fn refuses_a_listed_node_that_never_starts() {
    refuses!(joining(), Refusal::MembersMove { stage: 2, .. }, |stages| {
        stages.truncate(2);
    });
}

#[test]
fn refuses_to_drop_a_member() {
    refuses!(adding(), Refusal::DropsMember { stage: 1, .. }, |stages| {
        edited(&mut stages[0].config, |text| edit::remove_node(text, id(3)).unwrap());
        stages[0].group.remove(&id(3));
    });
}

#[test]
fn refuses_an_address_that_the_host_lacks() {
    refuses!(adding(), Refusal::AddressNotOnHost { stage: 1, .. }, |stages| {
        rewrite(&mut stages[0].config, |text| text.replace("10.0.1.3", "10.0.1.99"));
    });
}

#[test]
fn refuses_a_duplicate_address() {
    let mut world = adding();
    world.host(3).addresses.insert("10.0.2.2/24".parse().unwrap());
    refuses!(world, Refusal::AddressTwice { stage: 1, .. }, |stages| {
        rewrite(&mut stages[0].config, |text| {
            text.replace("10.0.1.3", "10.0.2.2").replace("10.0.1.2", "10.0.2.2")
        });
    });
}

#[test]
fn refuses_a_vote_change_with_other_quorum_options() {
    refuses!(voting(), Refusal::ArithmeticUnknown { stage: 1 }, |stages| {
        stages.truncate(1);
        rewrite(&mut stages[0].config, |text| {
            text.replace("corosync_votequorum\n", "corosync_votequorum\n  expected_votes: 9\n")
        });
    });
}

#[test]
fn refuses_a_join_that_costs_the_first_node_quorum() {
    // As in `joining`, but the first node has one vote and gets no temporary extra vote.
    let mut world = World::new(2);
    world.install(&[(1, 1)], &[0]);
    let mut plan = proposed(&world);
    let parent = world.host(1).pmxcfs_file.clone().unwrap().text.unwrap();
    let extra_vote = plan.stages.remove(1);
    plan.stages.truncate(3);
    for stage in &mut plan.stages[1..] {
        stage.config = extra_vote.config.clone();
        rewrite(&mut stage.config, |_| with_n2(&parent, extra_vote.config.version));
        let back = edit::set_version(
            &Document::parse(parent.as_bytes()),
            extra_vote.back.as_ref().unwrap().version,
        );
        let back = String::from_utf8(back.unwrap().to_bytes()).unwrap();
        stage.back = Some(ConfText::new(extra_vote.back.as_ref().unwrap().version, back));
    }
    let verdict = world.prove(plan);
    assert_eq!(verdict.map(drop), Err(Refusal::NotQuorate { stage: 2, present: 1, expected: 2 }));
}

fn entry(n: u32) -> NodeEntry {
    let addresses = [(link(0), format!("10.0.0.{n}"))].into();
    NodeEntry { name: format!("n{n}").parse().unwrap(), id: id(n), votes: 1, addresses }
}

/// Returns the configuration with n2 added and the version set.
fn with_n2(parent: &str, version: ConfigVersion) -> String {
    let document = edit::add_node(&Document::parse(parent.as_bytes()), &entry(2)).unwrap();
    String::from_utf8(edit::set_version(&document, version).unwrap().to_bytes()).unwrap()
}

#[test]
fn refuses_to_change_two_votes_in_one_stage() {
    refuses!(voting(), Refusal::VotesMoveTooFar { stage: 1 }, |stages| {
        let last = stages.pop().unwrap();
        rewrite(&mut stages[0].config, |_| {
            last.config.text.replace("config_version: 10", "config_version: 8")
        });
    });
}

#[test]
fn refuses_an_address_change_on_an_existing_link() {
    let mut world = adding();
    world.host(3).addresses.insert("10.0.0.33/24".parse().unwrap());
    refuses!(world, Refusal::AddressMoves { stage: 1, .. }, |stages| {
        rewrite(&mut stages[0].config, |text| text.replace("10.0.0.3", "10.0.0.33"));
    });
}

#[test]
fn refuses_to_remove_the_last_working_link_of_a_pair() {
    // The plan removes link 1. After planning, one pair reports link 0 as down.
    let mut world = World::running(3, &[0, 1]);
    world.desired.links.pop();
    let plan = proposed(&world);
    world.host(2).link_faults.insert((link(0), id(3)));
    let verdict = world.prove(plan).map(drop);
    assert_eq!(verdict, Err(Refusal::NoVerifiedLink { stage: 1, one: id(2), other: id(3) }));
}

#[test]
fn a_pair_whose_only_link_is_broken_may_gain_one() {
    let mut world = adding();
    world.host(1).link_faults.insert((link(0), id(2)));
    assert_eq!(verdict(&world, |_| ()), Ok(()));
}

#[test]
fn refuses_to_remove_the_old_link_before_the_new_one_is_verified() {
    let mut world = World::running(2, &[0]);
    world.desired.links = vec![wanted_link(1, None)];
    assert_eq!(verdict(&world, |_| ()), Ok(()));
    refuses!(world, Refusal::NoVerifiedLink { stage: 2, .. }, |stages| {
        stages[0].probes.retain(|probe| *probe != Probe::LinkConnected { link: link(1) });
    });
}

#[test]
fn refuses_misplaced_actions() {
    refuses!(adding(), Refusal::ActionMisplaced { stage: 1, .. }, |stages| {
        stages[0].actions.insert(host(2), vec![Action::FormCluster {}]);
    });
    refuses!(joining(), Refusal::ActionMisplaced { stage: 1, .. }, |stages| {
        stages[0].actions.insert(host(1), vec![Action::ReceiveAuthkey { generation: 0 }]);
    });
    refuses!(World::new(2), Refusal::FormationUnsafe { .. }, |stages| {
        stages[0].actions.insert(host(2), vec![Action::FormCluster {}]);
    });
}

#[test]
fn refuses_an_authkey_encrypted_for_the_wrong_key() {
    refuses!(joining(), Refusal::WrongRecipient { stage: 1, .. }, |stages| {
        let seal = Action::SealAuthkey { to: host(2), recipient: "age1other".to_owned() };
        stages[0].actions.insert(host(1), vec![seal]);
    });
}

#[test]
fn refuses_a_stage_with_a_missing_probe() {
    let value = |probe: &Probe| matches!(probe, Probe::RunningValue { .. });
    refuses!(voting(), Refusal::Unproven { stage: 1, .. }, |stages| {
        stages[0].probes.retain(|probe| !value(probe));
    });
    let linked = |probe: &Probe| matches!(probe, Probe::LinkConnected { .. });
    refuses!(joining(), Refusal::Unproven { stage: 3, .. }, |stages| {
        stages.truncate(3);
        stages[2].probes.retain(|probe| !linked(probe));
    });
    let membership = |probe: &Probe| matches!(probe, Probe::Membership { .. });
    refuses!(adding(), Refusal::Unproven { stage: 1, .. }, |stages| {
        stages[0].probes.retain(|probe| !membership(probe));
    });
}

#[test]
fn refuses_to_list_two_new_nodes_at_once() {
    let mut world = World::new(3);
    world.install(&[(1, 3)], &[0]);
    refuses!(world, Refusal::MembersMove { stage: 2, .. }, |stages| {
        stages.truncate(2);
        edited(&mut stages[1].config, |text| edit::add_node(text, &entry(3)).unwrap());
    });
}
