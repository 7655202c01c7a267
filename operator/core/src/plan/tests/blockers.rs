//! Tests each reason for not planning (blocker): it yields its variant, a message that names the
//! host, and no plan.

use super::world::{World, host, id, link, wanted_link};
use crate::conf::{Cipher, Hash, TotemOptions};
use crate::ids::{ConfigVersion, Fingerprint};
use crate::plan::State;
use crate::pve::ha::HaState;
use crate::reason::Cause;
use crate::situation::join_requirements::StrayName;
use crate::situation::observed::{Claim, FileView};

fn blocks(world: &World, blocker: Cause, named: &str) {
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(blocker), "{}", planned.report.sentence);
    assert!(planned.report.sentence.contains(named), "{}", planned.report.sentence);
    assert_eq!(planned.plan, None);
}

/// A cluster of n1 and n2 that n3 is to join.
fn joining() -> World {
    let mut world = World::new(3);
    world.install(&[(1, 1), (2, 1)], &[0]);
    assert_eq!(world.propose().report.state, State::Proposing);
    world
}

type Spoil = fn(&mut World);

fn table(start: fn() -> World, cases: &[(Cause, &str, Spoil)]) {
    for (blocker, named, spoil) in cases {
        let mut world = start();
        spoil(&mut world);
        blocks(&world, *blocker, named);
    }
}

fn replace_in_config(world: &mut World, from: &str, to: &str) {
    world.rewrite(|text| text.replace(from, to));
}

#[test]
fn an_inconsistent_cluster_blocks_everything() {
    table(
        || World::running(3, &[0]),
        &[
            (Cause::HostMissing, "n2", |w| {
                w.observed.hosts.remove(&host(2));
            }),
            (Cause::HostNotConnected, "n2", |w| w.host(2).connected = false),
            (Cause::HostUnreadable, "PveHost n2 is invalid: status.addresses", |w| {
                w.host(2).connected = false;
                w.host(2).unreadable = Some("status.addresses".to_owned());
            }),
            (Cause::NotQuorate, "but n3 is not in that membership; no report from n3", |w| {
                *w = w.clone().away(3);
                (w.host(3).absence, w.host(3).connected) = (None, true);
            }),
            (Cause::HostClaimed, "n2", |w| w.host(2).claim = Claim::Other("test".to_owned())),
            (Cause::HostIsWitness, "n2", |w| w.host(2).witness = true),
            (Cause::NameMismatch, "restore the name of a renamed member", |w| {
                w.host(2).hostname = "x2".to_owned();
            }),
            (Cause::NameMismatch, "n2 has the host name `x2`", |w| {
                w.host(2).hostname = "x2".to_owned();
            }),
            (Cause::HostsDisagree, "n2", |w| w.host(2).disk_file = None),
            (Cause::HostsDisagree, "start pve-cluster", |w| {
                (w.host(2).pmxcfs_file, w.host(2).pmxcfs_writable) = (None, false);
            }),
            (Cause::HostsDisagree, "n2", |w| w.host(2).running_version = Some(ConfigVersion(6))),
            (Cause::HostsDisagree, "n2", |w| w.host(2).ring = Some("other".to_owned())),
            (Cause::NotQuorate, "n2", |w| w.host(2).running_version = None),
            (Cause::NotQuorate, "n2", |w| w.host(2).quorate = false),
            (Cause::NotQuorate, "n2", |w| {
                w.host(2).members.remove(&id(3));
            }),
            (Cause::ReadOnly, "n2", |w| w.host(2).pmxcfs_writable = false),
            (Cause::ForeignCluster, "`prod`", |w| w.desired.name = "test".parse().unwrap()),
            (Cause::MemberNotManaged, "n3", |w| {
                w.desired.nodes.pop();
                w.observed.hosts.remove(&host(3));
            }),
            (Cause::MemberNotManaged, "n3", |w| {
                w.desired.nodes.pop();
                w.host(3).claim = Claim::Free;
            }),
            (Cause::NobodyStays, "keeps none of the current members", |w| {
                w.desired.nodes.drain(..2);
                w.desired.nodes[0].name = "n4".parse().unwrap();
                w.desired.nodes[0].host = host(4);
            }),
            (Cause::NodeIdChangeNotSupported, "n2", |w| w.node(2).node_id = Some(id(9))),
        ],
    );
}

#[test]
fn two_hosts_with_different_files_block() {
    let mut world = World::running(3, &[0]);
    let mut file = world.host(2).pmxcfs_file.clone().unwrap();
    let text = file.text.unwrap() + "# edited\n";
    file.digest = crate::ids::Digest::of(text.as_bytes());
    file.text = Some(text);
    world.host(2).pmxcfs_file = Some(file);
    blocks(&world, Cause::HostsDisagree, "n2");
}

#[test]
fn waits_until_the_config_is_reported() {
    let mut world = World::running(2, &[0]);
    for view in world.observed.hosts.values_mut() {
        view.pmxcfs_file.as_mut().unwrap().text = None;
        view.disk_file.as_mut().unwrap().text = None;
    }
    blocks(&world, Cause::ConfigUnknown, "n1, n2");
}

#[test]
fn an_invalid_config_blocks() {
    let mut world = World::running(2, &[0]);
    replace_in_config(&mut world, "config_version: 7", "config_version: 7a");
    blocks(&world, Cause::ConfigNotUnderstood, "n1");
}

#[test]
fn a_joiner_that_is_not_ready_blocks() {
    table(
        joining,
        &[
            (Cause::HostMissing, "n3", |w| {
                w.observed.hosts.remove(&host(3));
            }),
            (Cause::HostNotConnected, "n3", |w| w.host(3).connected = false),
            (Cause::HostClaimed, "n3", |w| w.host(3).claim = Claim::Other("test".to_owned())),
            (Cause::HostPaused, "n3", |w| w.host(3).paused = true),
            (Cause::HostIsWitness, "n3", |w| w.host(3).witness = true),
            (Cause::NameMismatch, "n3", |w| w.host(3).hostname = "x3".to_owned()),
            (Cause::SealingKeyMissing, "n3", |w| w.host(3).sealing_key = None),
            (Cause::GuestsOnJoiner, "100", |w| {
                w.host(3).guests.insert(100);
            }),
            (Cause::HostNotEmpty, "n3", |w| w.host(3).running_version = Some(ConfigVersion(1))),
            (Cause::ReadOnly, "may hide guests", |w| w.host(3).pmxcfs_writable = false),
            (Cause::NameNotResolved, "the name n3 resolves only to 127.0.1.1 on n3", |w| {
                w.host(3).fitness.name_addresses = Some(["127.0.1.1".parse().unwrap()].into());
            }),
            (Cause::NameNotResolved, "the name n3 resolves to nothing on n3", |w| {
                w.host(3).fitness.name_addresses = Some([].into());
            }),
            (Cause::VersionsDiffer, "n3 has corosync 2.4.4-pve1 and n2 has corosync 3.1.9", |w| {
                w.host(2).fitness.corosync_version = Some("3.1.9".to_owned());
                w.host(3).fitness.corosync_version = Some("2.4.4-pve1".to_owned());
            }),
            (Cause::VersionsDiffer, "n3 has pve-cluster 9.0.6 and n1 has pve-cluster 7.3", |w| {
                w.host(1).fitness.pmxcfs_version = Some("7.3".to_owned());
                w.host(3).fitness.pmxcfs_version = Some("9.0.6".to_owned());
            }),
            (Cause::SshMissing, "nothing listens on port 22 of n3", |w| {
                w.host(3).fitness.lacks_ssh = true;
            }),
            (Cause::HaNotIdle, "n3 cannot join while its HA watchdog is active", |w| {
                w.host(3).ha = HaState::Active;
            }),
            (Cause::ClocksDiffer, "the clocks of n3 and n1 differ by more than 5 s", |w| {
                w.host(1).fitness.clock_ahead_secs = Some(0);
                w.host(3).fitness.clock_ahead_secs = Some(-37);
            }),
            (Cause::AddressMissing, "n3", |w| w.host(3).addresses.clear()),
            (Cause::AddressAmbiguous, "n3", |w| {
                w.host(3).addresses.insert("10.0.0.99/24".parse().unwrap());
            }),
            (Cause::AddressNotOnHost, "n3", |w| {
                w.node(3).addresses.insert(link(0), "10.0.0.77".to_owned());
            }),
            (Cause::AddressTaken, "n3", |w| {
                w.host(3).addresses = ["10.0.0.1/24".parse().unwrap()].into();
            }),
            (Cause::NodeIdTaken, "n3", |w| w.node(3).node_id = Some(id(2))),
            (Cause::LinkNotConnected, "n2", |w| {
                w.host(1).link_faults.insert((link(0), id(2)));
            }),
        ],
    );
}

#[test]
fn all_join_problems_are_reported_at_once() {
    let spoil = |world: &mut World| {
        let joiner = world.host(3);
        joiner.guests.insert(100);
        joiner.fitness.name_addresses = Some(["127.0.1.1".parse().unwrap()].into());
        joiner.addresses.clear();
    };
    let output = "n3 cannot join while it has guests: 100 (to keep them, set \
                  `spec.importGuests: true` of PveHost n3); the name n3 resolves only to 127.0.1.1 \
                  on n3, so pmxcfs cannot start; map it to an address of the host in /etc/hosts \
                  there; n3 has no address in 10.0.0.0/24, the network of link 0";
    table(joining, &[(Cause::GuestsOnJoiner, output, spoil)]);
    table(|| World::new(3), &[(Cause::GuestsOnJoiner, output, spoil)]);
}

#[test]
fn a_listed_node_that_cannot_start_or_a_second_unstarted_node_blocks() {
    table(
        || World::running(5, &[0]).unstarted(5),
        &[
            (Cause::HostNotConnected, "n5", |w| w.host(5).connected = false),
            (Cause::HostPaused, "n5", |w| w.host(5).paused = true),
            (Cause::SealingKeyMissing, "n5", |w| w.host(5).sealing_key = None),
            (Cause::GuestsOnJoiner, "100", |w| {
                w.host(5).guests.insert(100);
            }),
            (Cause::LinkNotConnected, "n2", |w| {
                w.host(1).link_faults.insert((link(0), id(2)));
            }),
            (Cause::AuthkeysDiffer, "n3", |w| {
                w.host(3).authkey.as_mut().unwrap().fingerprint = Fingerprint::of(b"other");
            }),
            (Cause::NotQuorate, "n2", |w| w.host(2).running_version = None),
            (Cause::HostsDisagree, "n4", |w| *w = w.clone().unstarted(4)),
        ],
    );
}

#[test]
fn a_joiner_of_another_cluster_blocks() {
    let mut world = joining();
    let mut other = World::running(1, &[0]);
    let file = other.host(1).pmxcfs_file.clone().unwrap();
    let text = file.text.unwrap().replace("cluster_name: prod", "cluster_name: test");
    let digest = crate::ids::Digest::of(text.as_bytes());
    world.host(3).disk_file = Some(FileView { version: file.version, digest, text: Some(text) });
    blocks(&world, Cause::ForeignCluster, "n3");
}

#[test]
fn last_man_standing_blocks_a_join_but_not_a_link() {
    let mut world = joining();
    replace_in_config(&mut world, "votequorum\n", "votequorum\n  last_man_standing: 1\n");
    blocks(&world, Cause::QuorumOptionsNotSupported, "last_man_standing");
    world.desired.links.push(wanted_link(1, None));
    blocks(&world, Cause::QuorumOptionsNotSupported, "last_man_standing");
    world.desired.nodes.pop();
    assert_eq!(world.propose().report.state, State::Proposing);
}

#[test]
fn links_that_cannot_be_changed_safely_block() {
    table(
        || World::running(3, &[0, 1]),
        &[
            (Cause::LastLink, "link 0", |w| {
                w.desired.links.pop();
                w.host(1).link_faults.insert((link(0), id(2)));
            }),
            (Cause::LinkNotConnected, "n2", |w| {
                w.desired.links = vec![wanted_link(0, None), wanted_link(2, None)];
                w.host(2).link_faults.insert((link(0), id(3)));
            }),
            (Cause::AddressMissing, "n1", |w| {
                w.desired.links[1].network = Some("10.9.0.0/24".parse().unwrap());
            }),
            (Cause::AddressAmbiguous, "10.1.1.77", |w| {
                w.desired.links[1].network = Some("10.1.1.0/24".parse().unwrap());
                w.host(2).addresses.insert("10.1.1.77/24".parse().unwrap());
            }),
            (Cause::AddressNotOnHost, "n2", |w| {
                w.node(2).addresses.insert(link(1), "10.0.5.99".to_owned());
            }),
            (Cause::AddressNotOnHost, "n2", |w| {
                w.desired.links[1].options.port = Some(5500);
                w.host(2).addresses.clear();
            }),
            (Cause::AddressTaken, "n2", |w| {
                w.host(2).addresses.insert("10.0.1.3/24".parse().unwrap());
                w.node(2).addresses.insert(link(1), "10.0.1.3".to_owned());
            }),
            (Cause::AddressMissing, "n3", |w| {
                w.desired.links.push(wanted_link(2, None));
                w.host(3).addresses.clear();
            }),
            (Cause::NoVotes, "vote", |w| {
                w.desired.nodes.iter_mut().for_each(|n| n.votes = Some(0));
            }),
            (Cause::VersionExhausted, "config_version", |w| {
                w.desired.links.pop();
                w.observed.reserved_version = ConfigVersion(u64::MAX);
            }),
        ],
    );
}

#[test]
fn a_link_without_a_fallback_does_not_move() {
    let moving = || {
        let mut world = World::running(3, &[0, 1, 2, 3, 4, 5, 6, 7]);
        world.desired.links[3].network = Some("10.1.3.0/24".parse().unwrap());
        for other in (0..8).filter(|other| *other != 3) {
            world.host(1).link_faults.insert((link(other), id(2)));
        }
        world
    };
    blocks(&moving(), Cause::NoSpareLink, "link 3");
    let mut world = moving();
    world.host(1).link_faults.remove(&(link(6), id(2)));
    assert_eq!(world.propose().report.state, State::Proposing);
}

#[test]
fn a_missing_or_unsuitable_host_blocks_creation() {
    table(
        || World::new(3),
        &[
            (Cause::HostMissing, "n3", |w| {
                w.observed.hosts.remove(&host(3));
            }),
            (Cause::HostNotConnected, "n2", |w| w.host(2).connected = false),
            (Cause::AddressMissing, "n3", |w| w.host(3).addresses.clear()),
            (Cause::NameMismatch, "n3", |w| w.host(3).hostname = "other".to_owned()),
            (Cause::HostPaused, "n1", |w| w.host(1).paused = true),
            (Cause::NameNotResolved, "n1", |w| {
                w.host(1).fitness.name_addresses = Some([].into());
            }),
            (Cause::SshMissing, "port 22 of n1", |w| w.host(1).fitness.lacks_ssh = true),
            (Cause::HaNotIdle, "n1 cannot join while its HA watchdog is active", |w| {
                w.host(1).ha = HaState::Active;
            }),
            (Cause::ClocksDiffer, "n3 and n1", |w| {
                w.host(1).fitness.clock_ahead_secs = Some(6);
                w.host(3).fitness.clock_ahead_secs = Some(0);
            }),
            (Cause::AddressMissing, "link", |w| w.desired.links.clear()),
            (Cause::NoVotes, "vote", |w| {
                w.desired.nodes.iter_mut().for_each(|n| n.votes = Some(0));
            }),
        ],
    );
}

/// A cluster of three with a pending authkey rotation.
fn rotating() -> World {
    let mut world = World::running(3, &[0]);
    world.desired.key_generation = 1;
    assert_eq!(world.propose().report.state, State::Proposing);
    world
}

#[test]
fn a_rotation_needs_known_authkeys_and_public_keys() {
    table(
        rotating,
        &[
            (Cause::AuthkeyUnknown, "n2", |w| w.host(2).authkey = None),
            (Cause::SealingKeyMissing, "n2", |w| w.host(2).sealing_key = None),
            (Cause::AuthkeyElsewhere, "keyfile", |w| {
                replace_in_config(w, "  version: 2\n", "  version: 2\n  keyfile: /etc/other\n");
            }),
            (Cause::HostNotConnected, "n2", |w| w.host(2).connected = false),
            (Cause::HostPaused, "n2", |w| w.host(2).paused = true),
        ],
    );
    let mut maker = rotating();
    maker.host(1).sealing_key = None;
    assert_eq!(maker.propose().report.state, State::Proposing);
}

#[test]
fn members_with_different_authkeys_are_not_reloaded() {
    let differ = |world: &mut World| {
        world.host(3).authkey.as_mut().unwrap().fingerprint = Fingerprint::of(b"other");
    };
    let cases: &[(Cause, &str, Spoil)] =
        &[(Cause::AuthkeysDiffer, "n3 and n1 have different authkeys", differ)];
    table(|| World::running(3, &[0]), cases);
    table(rotating, cases);
    // An unused key does no harm until encryption is enabled.
    let mut world = World::running(3, &[0]);
    differ(&mut world);
    replace_in_config(&mut world, "  secauth: on\n", "");
    assert_eq!(world.propose().report.state, State::Settled);
    let cipher = Some(Cipher::Aes256);
    let hash = Some(Hash::Sha256);
    world.desired.totem = TotemOptions { cipher, hash, ..TotemOptions::default() };
    blocks(&world, Cause::AuthkeysDiffer, "n3");
}

/// Otherwise the administrator would repair the file of a host whose corosync is down for another
/// reason.
#[test]
fn the_exit_reason_of_corosync_is_reported_before_outdated_files() {
    let mut world = World::running(3, &[0]);
    spoil_disk_of(&mut world, 2);
    blocks(&world, Cause::HostsDisagree, "n2");
    let host = world.host(2);
    host.running_version = None;
    host.idle = Some("corosync ended by itself".to_owned());
    blocks(&world, Cause::NotQuorate, "n2: corosync ended by itself");
}

fn spoil_disk_of(world: &mut World, number: u32) {
    let file = world.host(number).disk_file.as_mut().unwrap();
    file.digest = crate::ids::Digest::of(b"an old one");
}

#[test]
fn mixed_corosync_versions_block_reloads() {
    let version = |w: &mut World, number, version: &str| {
        w.host(number).fitness.corosync_version = Some(version.to_owned());
    };
    let mut world = World::running(3, &[0]);
    for (number, of) in [(1, "3.1.7-1"), (2, "3.1.7-pve1"), (3, "3.1.9-pve1")] {
        version(&mut world, number, of);
    }
    assert_eq!(world.propose().report.state, State::Settled);
    world.desired.links.push(wanted_link(1, None));
    blocks(&world, Cause::VersionsDiffer, "n1 has corosync 3.1.7-1 and n3 has corosync 3.1.9-pve1");
    version(&mut world, 3, "3.1.7-2");
    assert_eq!(world.propose().report.state, State::Proposing);
    // Quorum recovery does not wait for an upgrade.
    let mut lost = World::running(5, &[0]).without(&[3, 4, 5]);
    version(&mut lost, 1, "3.1.7-1");
    version(&mut lost, 2, "3.1.9-1");
    assert_eq!(lost.propose().report.state, State::Proposing);
}

#[test]
fn members_that_fail_the_join_requirements_only_cause_warnings() {
    let mut world = World::running(3, &[0]);
    world.host(2).fitness.name_addresses = Some(["127.0.1.1".parse().unwrap()].into());
    world.host(1).fitness.lacks_ssh = true;
    world.host(1).fitness.clock_ahead_secs = Some(0);
    world.host(3).fitness.clock_ahead_secs = Some(9);
    let name = "n1".to_owned();
    let own = "10.0.0.1".parse().unwrap();
    let here = ["10.0.0.9".parse().unwrap()].into();
    world.host(2).fitness.stray_names = vec![StrayName { name, here, own }];
    let report = world.propose().report;
    assert_eq!(report.state, State::Settled);
    let output = report.waiting_for.join("; ");
    assert!(output.contains("nothing listens on port 22 of n1"), "{output}");
    assert!(output.contains("the name n2 resolves only to 127.0.1.1"), "{output}");
    assert!(output.contains("the clocks of n3 and n1 differ by more than 5 s"), "{output}");
    let mismatch = "the name n1 resolves to 10.0.0.9 on n2, but to 10.0.0.1 on n1 itself";
    assert!(output.contains(mismatch), "{output}");
}
