//! All changes that a spec needs are planned and checked before the first one starts.

use super::goldens::{blocks, proven, round, settles};
use super::world::{World, host, link, wanted_link};
use crate::change::Risk;
use crate::conf::{IpVersion, LinkMode};
use crate::guard::Refusal;
use crate::plan::{State, later_changes};
use crate::reason::Cause;
use crate::situation::qdevice::AlgorithmWish;

/// n1 to n3 run. The spec names n4 in place of n3.
fn replacing() -> World {
    let mut world = World::new(4);
    world.install(&[(1, 1), (2, 1), (3, 1)], &[0]);
    world.desired.nodes.remove(2);
    assert!(proven(&world).summary.starts_with("Remove n3 "));
    world
}

/// Checks that the forecast lists exactly the changes that are then planned one by one.
fn forecast_comes_true(mut world: World) -> usize {
    let first = proven(&world);
    let predicted = later_changes(world.situation(), &first.stages);
    assert_eq!(predicted.blocked, None);
    world.apply(&first);
    for change in &predicted.changes {
        assert_eq!(&proven(&world), change);
        world.apply(change);
    }
    settles(&world);
    predicted.changes.len()
}

#[test]
fn a_new_qdevice_takes_one_change() {
    let managed = World::running(2, &[0]).witnessed(AlgorithmWish::Auto);
    for world in [managed.clone(), managed.lent()] {
        assert_eq!(forecast_comes_true(world), 0);
    }
}

#[test]
fn a_mistyped_node_name_removes_no_member() {
    let mut world = World::running(3, &[0]);
    (world.node(3).name, world.node(3).host) = ("m3".parse().unwrap(), "m3".parse().unwrap());
    let message = blocks(&world, Cause::HostMissing);
    assert!(message.contains("no PveHost m3") && message.contains("Remove n3 "), "{message}");
    world.host(3).stop();
    let mut stopped = world.clone().without(&[3]);
    (stopped.host(3).connected, stopped.host(3).absence) = (true, None);
    blocks(&stopped, Cause::HostMissing);
}

#[test]
fn no_member_is_removed_while_its_replacement_cannot_join() {
    type Spoil = fn(&mut World);
    let cases: [(Cause, Spoil); 5] = [
        (Cause::HostNotConnected, |world| world.host(4).connected = false),
        (Cause::HostPaused, |world| world.host(4).paused = true),
        (Cause::GuestsOnJoiner, |world| world.host(4).guests = [100].into()),
        (Cause::AddressMissing, |world| world.host(4).addresses.clear()),
        (Cause::NodeIdTaken, |world| world.node(3).node_id = Some(3.try_into().unwrap())),
    ];
    for (blocker, spoil) in cases {
        let mut world = replacing();
        spoil(&mut world);
        blocks(&world, blocker);
    }
}

#[test]
fn no_member_is_removed_while_a_later_one_cannot_leave() {
    let mut world = World::running(5, &[0]);
    world.desired.nodes.truncate(3);
    world.host(4).guests.insert(104);
    assert!(blocks(&world, Cause::StillReferenced).contains("n4"));
}

#[test]
fn a_working_qdevice_is_not_removed_for_a_spec_that_cannot_have_one() {
    let mut votes = World::running(2, &[0]).voting(AlgorithmWish::Auto);
    votes.node(1).votes = Some(2);
    assert!(blocks(&votes, Cause::DeviceUnfit).contains("2 votes"));

    let mut odd = World::new(3);
    odd.install(&[(1, 1), (2, 1)], &[0]);
    let third = odd.desired.nodes.pop().unwrap();
    let mut odd = odd.voting(AlgorithmWish::FfSplit);
    odd.desired.nodes.push(third);
    assert!(blocks(&odd, Cause::DeviceUnfit).contains("even number"));
}

#[test]
fn a_temporary_obstacle_does_not_block_a_change_that_removes_nothing() {
    let mut world = World::new(4);
    world.install(&[(1, 1), (2, 1), (3, 1)], &[0]);
    world.desired.links.push(wanted_link(1, None));
    world.host(4).connected = false;
    assert!(proven(&world).summary.contains("Add link 1"));
    world.observed.hosts.remove(&host(4));
    blocks(&world, Cause::HostMissing);
}

#[test]
fn repairs_go_ahead_although_the_spec_cannot_be_reached() {
    for (dead, repair) in [(&[4][..], "declared dead"), (&[2, 3, 4][..], "Recover quorum")] {
        let mut world = World::new(5);
        world.install(&[(1, 1), (2, 1), (3, 1), (4, 1)], &[0]);
        world.observed.hosts.remove(&host(5));
        let mut world = world.without(dead);
        assert!(round(&mut world).contains(repair));
        assert!(round(&mut world).contains("Rotate the authkey"));
        blocks(&world, Cause::HostMissing);
    }
}

/// Two nodes with `ip_version: ipv4`. The spec adds an IPv6 link.
pub(super) fn ipv6_link() -> World {
    let mut world = World::running(2, &[0]);
    world.desired.totem.ip_version = Some(IpVersion::Ipv4);
    round(&mut world);
    settles(&world);
    for n in 1..=2 {
        world.host(n).addresses.insert(format!("2001:db8::{n}/64").parse().unwrap());
    }
    world.desired.links.push(wanted_link(1, None));
    world.desired.links[1].network = Some("2001:db8::/64".parse().unwrap());
    world
}

#[test]
fn a_file_that_corosync_would_reject_is_refused_by_a_guard() {
    let world = ipv6_link();
    let proposed = world.propose().plan.unwrap();
    let refusal = world.prove(proposed).map(drop).unwrap_err();
    assert!(matches!(refusal, Refusal::ConfigInvalid { stage: 1, .. }), "{refusal}");
    assert!(refusal.to_string().contains("ip_version"), "{refusal}");
}

#[test]
fn a_later_change_that_a_guard_refuses_stops_the_first() {
    let mut world = World::new(3);
    world.install(&[(1, 1), (2, 1), (3, 1)], &[0]);
    world.desired.totem.ip_version = Some(IpVersion::Ipv6);
    world.desired.links[0].options.priority = Some(5);
    assert!(blocks(&world, Cause::LaterChangeRefused).contains("ConfigInvalid"));
}

#[test]
fn the_ip_version_is_widened_before_a_link_that_needs_it() {
    let mut world = ipv6_link();
    world.desired.totem.ip_version = Some(IpVersion::Ipv4Then6);
    assert_eq!(proven(&world).risk(), Risk::Outage);
    assert_eq!(forecast_comes_true(world.clone()), 1);
    round(&mut world);
    round(&mut world);
    assert!(world.text().has_link(link(1)));
}

#[test]
fn the_forecast_lists_the_changes_that_really_follow() {
    let mut world = replacing().witnessed(AlgorithmWish::Lms);
    world.desired.links.push(wanted_link(1, Some(5)));
    world.desired.totem.token_millis = Some(5000);
    world.desired.totem.link_mode = Some(LinkMode::Active);
    world.desired.totem.ip_version = Some(IpVersion::Ipv4);
    world.desired.key_generation = 1;
    assert_eq!(forecast_comes_true(world), 6);
    assert_eq!(forecast_comes_true(World::new(4).witnessed(AlgorithmWish::Auto)), 1);
}

pub(super) fn with_corosync(world: &mut World, versions: &[&str]) {
    for (n, version) in (1..).zip(versions) {
        world.host(n).fitness.corosync_version = Some((*version).to_owned());
    }
}

#[test]
fn a_host_with_another_corosync_version_does_not_join() {
    let mut world = World::new(4);
    world.install(&[(1, 1), (2, 1), (3, 1)], &[0]);
    with_corosync(&mut world, &["3.1.10-pve1", "3.1.10-pve1", "3.1.10-pve2", "3.1.10-pve3"]);
    let join = proven(&world);
    world.host(4).fitness.corosync_version = Some("3.1.9-pve2".to_owned());
    assert!(blocks(&world, Cause::VersionsDiffer).contains("n4 has corosync 3.1.9-pve2"));
    let refusal = world.prove(join).map(drop).unwrap_err();
    assert!(matches!(refusal, Refusal::ViewNotSound { .. }), "{refusal}");
}

#[test]
fn the_one_member_with_another_corosync_version_can_be_removed() {
    let mut world = World::running(4, &[0]);
    with_corosync(&mut world, &["3.1.10-pve1", "3.1.10-pve1", "3.1.10-pve1", "3.1.9-pve2"]);
    let mut other = world.clone();
    world.desired.nodes.pop();
    assert_eq!(world.propose().report.state, State::Proposing);
    round(&mut world);
    settles(&world);
    other.desired.nodes.remove(0);
    blocks(&other, Cause::VersionsDiffer);
}
