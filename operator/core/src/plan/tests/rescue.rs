//! Plans and guards for a link that is added while the existing ones fail.

use std::collections::BTreeSet;

use super::goldens::{proven, settles};
use super::restore::{cluster, file, refusal};
use super::world::{World, host, id, link, read, wanted_link};
use crate::change::{Action, ConfText, Course, Probe, Risk, Stage};
use crate::conf::edit::same_apart_from_version;
use crate::guard::Refusal;
use crate::ids::{ConfigVersion, Fingerprint};
use crate::plan::{State, projection};
use crate::reason::Cause;
use crate::rollout::approval::{Interruption, Need, need_of_stages};
use crate::situation::observed::FileView;

/// A healthy cluster on link 0 whose spec adds link 1.
pub(crate) fn adding() -> World {
    let mut world = cluster();
    world.desired.links.push(wanted_link(1, None));
    world
}

/// Cuts link 0 between all connected hosts.
pub(crate) fn cut(mut world: World) -> World {
    for (number, view) in (1..).zip(world.observed.hosts.values_mut()) {
        if view.connected {
            (view.quorate, view.pmxcfs_writable) = (false, false);
            (view.members, view.ring) = ([id(number)].into(), Some(format!("{number}.9")));
            let peers = (1..=3).filter(|peer| *peer != number);
            view.link_faults.extend(peers.map(|peer| (link(0), id(peer))));
        }
    }
    world
}

/// Link 0 loses packets, and the spec adds link 1.
pub(super) fn lossy() -> World {
    let mut world = adding();
    world.host(2).lossy_links.insert((link(0), id(3)));
    world
}

fn state(world: &World) -> State {
    world.propose().report.state
}

fn is_rescued(world: &World) -> bool {
    world.propose().plan.is_some_and(|plan| plan.stages[0].rescues())
}

fn priorities(world: &World) -> [Option<u8>; 2] {
    let config = read(&proven(world).stages[1].config);
    [0, 1].map(|number| config.link_options(link(number)).priority)
}

#[test]
fn a_link_is_added_without_the_ring_if_that_is_cut_or_lossy() {
    for mut world in [cut(adding()), lossy()] {
        let plan = proven(&world);
        let [check, add] = plan.stages.as_slice() else { panic!("{plan:?}") };
        let on_all = |action: Action| (1..=3).map(|n| (host(n), vec![action.clone()])).collect();
        assert_eq!(check.actions, on_all(Action::CheckRescueLink {}));
        assert_eq!(add.actions, on_all(Action::AddRescueLink {}));
        assert_eq!((add.course, add.risk), (Course::Local, Risk::Recovery));
        assert_eq!(need_of_stages(&plan.stages, &world.desired.rollout), Some(Need::Always));
        let interruption = Interruption::of(&plan.stages).to_string();
        assert!(interruption.contains("has stalled is restarted"), "{interruption}");
        assert!(add.summary.contains("restart corosync and pve-cluster"), "{}", add.summary);
        let old = world.host(1).disk_file.clone().unwrap();
        let back = add.back.clone().unwrap();
        assert!(same_apart_from_version(old.text.unwrap().as_bytes(), back.text.as_bytes()));
        assert_eq!([add.config.version, back.version], [8, 9].map(ConfigVersion));
        projection::apply(&mut world.observed, &plan.stages);
        settles(&world);
    }
}

#[test]
fn the_addition_is_an_ordinary_change_while_every_pair_has_a_link() {
    let mut redundant = World::running(3, &[0, 2]);
    redundant.desired.links.push(wanted_link(1, None));
    redundant.host(2).lossy_links.insert((link(0), id(3)));
    for world in [adding(), redundant] {
        let plan = proven(&world);
        assert_eq!((plan.stages[0].course, plan.risk()), (Course::Write, Risk::Live));
    }
}

#[test]
fn a_host_that_has_just_lost_power_is_no_failed_link() {
    let mut world = adding().away(3);
    (world.host(3).connected, world.host(3).absence) = (true, None);
    assert_eq!(state(&world), State::Blocked(Cause::NotQuorate));
}

#[test]
fn the_new_link_is_preferred_unless_the_spec_says_otherwise() {
    let with = |mut world: World, old, new| {
        world.desired.links = vec![wanted_link(0, old), wanted_link(1, new)];
        world
    };
    assert_eq!(priorities(&lossy()), [None, Some(2)]);
    assert_eq!(priorities(&with(lossy(), Some(20), None)), [Some(20), Some(21)]);
    assert_eq!(priorities(&with(lossy(), Some(1), Some(5))), [Some(1), Some(5)]);
    assert_eq!(priorities(&with(cut(adding()), Some(20), Some(10))), [Some(20), Some(10)]);
    for (old, new) in [(Some(20), Some(10)), (None, Some(1)), (Some(255), None)] {
        assert_eq!(state(&with(lossy(), old, new)), State::Blocked(Cause::LossyLinkPreferred));
    }
}

#[test]
fn a_link_that_replaces_the_failed_one_is_added_before_that_is_removed() {
    let mut world = cut(adding());
    world.desired.links.remove(0);
    let rescue = proven(&world);
    assert_eq!(read(&rescue.stages[1].config).links(), [link(0), link(1)].into());
    projection::apply(&mut world.observed, &rescue.stages);
    assert!(proven(&world).summary.starts_with("Remove link 0"));
}

#[test]
fn a_member_that_is_away_is_left_out() {
    let add = proven(&cut(adding().away(3))).stages.remove(1);
    assert!(add.actions.keys().eq(&[host(1), host(2)]));
    assert!(add.probes.contains(&Probe::Membership { nodes: vec![id(1), id(2)] }));
}

fn edit_disk(world: &mut World, from: &str, to: &str) {
    let text = world.host(3).disk_file.take().unwrap().text.unwrap();
    world.host(3).disk_file = Some(file(&text.replace(from, to)));
}

#[test]
fn nothing_is_planned_if_another_link_cannot_or_must_not_reunite_the_members() {
    let cases: [fn(&mut World); 7] = [
        |world| _ = world.desired.links.pop(),
        |world| world.host(3).connected = false,
        |world| world.host(3).running_version = None,
        |world| world.host(3).addresses.clear(),
        |world| world.host(3).authkey.as_mut().unwrap().fingerprint = Fingerprint::of(b"other"),
        |world| edit_disk(world, "10.0.0.3", "10.0.0.33"),
        |world| (world.host(1).quorate, world.host(2).quorate) = (true, true),
    ];
    for (number, alter) in cases.into_iter().enumerate() {
        let mut world = cut(adding());
        alter(&mut world);
        assert!(matches!(state(&world), State::Blocked(_)), "case {number}");
    }
}

/// The first attempt ended with its new file on n1, and its rollback file on the others.
fn interrupted(mut world: World) -> World {
    let add = proven(&cut(adding())).stages.remove(1);
    for (number, conf) in
        (1..).zip([&add.config, add.back.as_ref().unwrap(), add.back.as_ref().unwrap()])
    {
        let view = world.host(number);
        (view.disk_file, view.running_version) = (Some(FileView::from(conf)), Some(conf.version));
    }
    world
}

#[test]
fn an_interrupted_rescue_is_continued_under_a_new_version() {
    let probed = |stage: &Stage| stage.probes.contains(&Probe::LinkConnected { link: link(1) });
    for (world, needs_link) in [(cut(adding()), true), (adding(), false), (cluster(), false)] {
        let add = proven(&interrupted(world)).stages.remove(1);
        assert_eq!(read(&add.config).links(), BTreeSet::from([link(0), link(1)]));
        assert_eq!((add.config.version, probed(&add)), (ConfigVersion(10), needs_link));
    }
}

#[test]
fn a_link_that_was_added_to_one_disk_by_hand_is_not_spread() {
    let mut world = cluster();
    let conf = proven(&lossy()).stages.remove(1).config;
    let view = world.host(1);
    (view.disk_file, view.running_version) = (Some(FileView::from(&conf)), Some(conf.version));
    assert!(!is_rescued(&world));
}

type Alteration = fn(&mut World, &mut Vec<Stage>);

fn rewrite(stages: &mut [Stage], version: u64, from: &str, to: &str) {
    for stage in stages {
        stage.config = ConfText::new(ConfigVersion(version), stage.config.text.replace(from, to));
    }
}

#[test]
fn the_guards_allow_only_a_verified_link_on_all_members_of_a_failing_ring() {
    let world = cut(adding());
    let plan = proven(&world);
    let cases: [(Alteration, &str); 12] = [
        (|_, stages| rewrite(stages, 8, "votes: 1", "votes: 2"), "RescueChangesMore"),
        (|_, stages| rewrite(stages, 7, "version: 8", "version: 7"), "VersionNotAbove"),
        (|_, stages| rewrite(stages, 8, "10.0.1.3", "10.0.1.9"), "AddressNotOnHost"),
        (|_, stages| rewrite(&mut stages[..1], 8, "10.0.1.3", "10.1.1.3"), "OtherText"),
        (|_, stages| drop(stages.remove(0)), "WrongGroup"),
        (|_, stages| stages.iter_mut().for_each(|it| drop(it.actions.pop_last())), "WrongGroup"),
        (|_, stages| stages.iter_mut().for_each(|it| drop(it.probes.remove(0))), "Unproven"),
        (|_, stages| stages[1].risk = Risk::Outage, "RiskHidden"),
        (|_, stages| stages[1].back = None, "NoWayBack"),
        (|_, stages| stages[1].back = Some(stages[1].config.clone()), "WrongWayBack"),
        (|world, _| edit_disk(world, "votes: 1", "votes: 2"), "ViewNotSound"),
        (|world, _| (world.host(1).quorate, world.host(2).quorate) = (true, true), "ViewNotSound"),
    ];
    for (number, (alter, reason)) in cases.into_iter().enumerate() {
        assert_eq!(refusal(&world, &plan, alter).cause().reason(), reason, "case {number}");
    }
    let moved = refusal(&world, &plan, |_, stages| rewrite(stages, 8, "10.0.0.3", "10.0.0.4"));
    assert_eq!(moved, Refusal::RescueChangesMore { stage: 2 });
    let healthy = adding();
    let refused = healthy.prove(plan).unwrap_err();
    assert_eq!(refused, Refusal::RescueNotNeeded);
}

/// On udp, corosync no longer starts with a second link.
#[test]
fn the_common_guards_refuse_a_rescue_on_a_legacy_transport() {
    let world = cut(adding());
    let refused = refusal(&world, &proven(&world), |world, _| {
        world.host(2).started_with.insert("totem.transport".to_owned(), "udp".to_owned());
    });
    assert_eq!(refused, Refusal::OldTransport { stage: 1 });
}
