//! Switching between knet and the udp and udpu transports.

use super::goldens::{round, settles};
use super::world::{World, host, id, link, wanted_link};
use crate::conf::{Cipher, Config, Hash, IP_VERSION, IpVersion, TRANSPORT, Transport};
use crate::ids::Digest;
use crate::plan::{State, wishes};
use crate::reason::Cause;

/// A cluster on udpu with keys left over from corosync 2, and a matching spec.
pub(crate) fn on_udpu(nodes: u32) -> World {
    let mut world = World::running(nodes, &[0]);
    world.rewrite(|text| {
        text.replace("secauth: on", "secauth: off")
            .replace("  version: 2", "  transport: udpu\n  version: 2")
            .replace(
                "    linknumber: 0\n",
                "    bindnetaddr: 10.0.0.0\n    mcastport: 5405\n    ringnumber: 0\n",
            )
    });
    for n in 1..=nodes {
        world.host(n).started_with.insert(TRANSPORT.to_owned(), "udpu".to_owned());
    }
    world.desired.totem.transport = Some(Transport::Udpu);
    world
}

/// The same cluster with a spec that asks for knet and encryption.
pub(crate) fn to_knet(nodes: u32) -> World {
    let mut world = on_udpu(nodes);
    let totem = &mut world.desired.totem;
    totem.transport = Some(Transport::Knet);
    (totem.cipher, totem.hash) = (Some(Cipher::Aes256), Some(Hash::Sha256));
    world
}

/// Three encrypted nodes on knet, and a spec that asks for udpu.
pub(crate) fn to_udpu() -> World {
    let mut world = World::running(3, &[0]);
    let totem = &mut world.desired.totem;
    totem.transport = Some(Transport::Udpu);
    (totem.cipher, totem.hash) = (Some(Cipher::None), Some(Hash::None));
    world
}

/// Asserts that the transport blocks planning, and returns the message.
#[track_caller]
fn refused(world: &World) -> String {
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::OldTransport), "{planned:?}");
    planned.report.sentence
}

#[test]
fn switches_from_udpu_to_knet_with_encryption_in_a_full_restart() {
    let mut world = to_knet(3);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn switches_from_knet_to_udpu_when_the_spec_disables_encryption() {
    let mut world = to_udpu();
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
}

#[test]
fn a_udpu_cluster_that_matches_the_spec_is_left_alone() {
    let mut world = on_udpu(3);
    settles(&world);
    world.desired.totem.transport = None;
    settles(&world);
}

#[test]
fn on_udpu_only_the_transport_can_change() {
    type Edit = fn(&mut World);
    let edits: [(&str, Edit); 5] = [
        ("Add link 1", |world| world.desired.links.push(wanted_link(1, None))),
        ("Set token 4000", |world| world.desired.totem.token_millis = Some(4000)),
        ("Join n4 to the cluster", |world| {
            world.desired.nodes.push(World::new(4).desired.nodes[3].clone());
        }),
        ("Remove n3 from the cluster", |world| world.desired.nodes.truncate(2)),
        ("ip_version ipv4", |world| world.desired.totem.ip_version = Some(IpVersion::Ipv4)),
    ];
    for (waits, edit) in edits {
        let mut world = on_udpu(3);
        world.observed.hosts.extend(World::new(4).observed.hosts.split_off(&host(4)));
        settles(&world);
        edit(&mut world);
        let output = refused(&world);
        assert!(output.contains("`spec.totem.transport: Knet` first (pending: "), "{output}");
        assert!(output.ends_with(&format!("{waits})")), "{output}");
    }
}

#[test]
fn the_transport_changes_before_the_rest_of_the_spec() {
    let mut world = to_knet(3);
    world.desired.links.push(wanted_link(1, None));
    world.desired.totem.token_millis = Some(4000);
    world.desired.nodes.truncate(2);
    let first = round(&mut world);
    assert!(first.contains("start it with") && first.contains("Outage"), "{first}");
    assert!(
        first.contains(
            "later: [\"Add link 1\", \"Set token 4000\", \"Remove n3 from the cluster\"]"
        ),
        "{first}"
    );
    assert!(!first.contains("token: 4000"), "{first}");
    while world.propose().plan.is_some() {
        round(&mut world);
    }
    settles(&world);
    let config = world.text();
    assert_eq!(config.links(), [link(0), link(1)].into());
    assert_eq!((config.nodes.len(), config.totem.token_millis), (2, Some(4000)));
}

#[test]
fn one_full_restart_changes_both_transport_and_ip_version() {
    let mut world = to_knet(3);
    world.desired.totem.ip_version = Some(IpVersion::Ipv4);
    let first = round(&mut world);
    assert!(first.contains("ip_version ipv4, transport knet"), "{first}");
    settles(&world);
}

/// Without `ip_version`, udp resolves names to IPv4, and knet to IPv6 first.
#[test]
fn one_full_restart_suffices_when_the_default_ip_version_changes() {
    let mut world = to_knet(3);
    world.rewrite(|text| {
        text.replace("transport: udpu", "transport: udp").replace("  ip_version: ipv4-6\n", "")
    });
    for n in 1..=3 {
        let started = [(TRANSPORT, "udp"), (IP_VERSION, "ipv4")];
        let started = started.map(|(key, value)| (key.to_owned(), value.to_owned()));
        world.host(n).started_with.extend(started);
    }
    world.desired.totem.ip_version = Some(IpVersion::Ipv4);
    let first = round(&mut world);
    assert!(first.contains("ip_version ipv4, transport knet"), "{first}");
    settles(&world);
}

#[test]
fn encryption_stays_off_on_knet_unless_the_spec_sets_it() {
    let mut world = to_knet(3);
    (world.desired.totem.cipher, world.desired.totem.hash) = (None, None);
    round(&mut world);
    settles(&world);
    assert_eq!(world.text().crypto().cipher, Cipher::None);
}

#[test]
fn a_drifted_or_stopped_member_blocks_the_switch() {
    let add_drift = |world: &mut World| {
        let view = world.host(2);
        view.disk_file.as_mut().unwrap().digest = Digest::of(b"other");
        let key = crate::plan::drift::WHOLE_FILE.to_owned();
        view.drift =
            vec![crate::plan::drift::HostDrift { key, pmxcfs: None, disk: None, running: None }];
    };
    let mut world = to_knet(3);
    add_drift(&mut world);
    assert!(refused(&world).starts_with("n2 differs from /etc/pve"));
    let unstarted = to_knet(3).unstarted(3);
    assert!(refused(&unstarted).starts_with("corosync is not running on n3"));
    let mut unchanged = on_udpu(3);
    add_drift(&mut unchanged);
    assert!(refused(&unchanged).ends_with("(pending: n2 differs from /etc/pve)"));
}

#[test]
fn the_switch_to_encrypted_knet_waits_for_all_authkeys() {
    let mut world = to_knet(3);
    world.host(2).authkey = None;
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::AuthkeyUnknown));
    (world.desired.totem.cipher, world.desired.totem.hash) = (None, None);
    assert!(round(&mut world).contains("Outage"), "no key is needed without encryption");
}

#[test]
fn a_second_link_or_encryption_blocks_the_switch_to_udpu() {
    let mut world = to_udpu();
    (world.desired.totem.cipher, world.desired.totem.hash) = (None, None);
    let output = refused(&world);
    assert!(
        output.starts_with("udpu has no encryption, but the cluster uses aes256 and sha256"),
        "{output}"
    );

    let mut two = World::running(3, &[0, 1]);
    two.desired.totem = to_udpu().desired.totem;
    two.desired.links.clear();
    assert_eq!(
        refused(&two),
        "udpu supports only link 0; first set `spec.links` without the other links"
    );
    two.desired.links = vec![wanted_link(0, None)];
    assert!(round(&mut two).contains("Remove link 1"), "the link is removed live first");
    assert!(round(&mut two).contains("Outage"));
    settles(&two);
}

#[test]
fn a_manually_edited_transport_is_reported_or_corrected() {
    let mut world = World::running(3, &[0]);
    world.rewrite(|text| {
        text.replace("secauth: on", "secauth: off")
            .replace("  version: 2", "  transport: udpu\n  version: 2")
    });
    let output = refused(&world);
    assert!(
        output.starts_with("corosync on n1 was started with knet, but corosync.conf has udpu"),
        "{output}"
    );
    world.desired.totem.transport = Some(Transport::Knet);
    assert!(round(&mut world).contains("Outage"));
    settles(&world);

    let mut world = on_udpu(3);
    world.rewrite(|text| {
        text.replace("transport: udpu", "transport: knet").replace("ringnumber", "linknumber")
    });
    world.desired.totem.token_millis = Some(4000);
    assert!(refused(&world).contains("(pending: Set token 4000"));
    world.desired.totem.token_millis = None;
    let first = round(&mut world);
    assert!(first.contains("start it with transport udpu"), "{first}");
}

#[test]
fn a_new_cluster_is_formed_on_knet() {
    let mut world = World::new(2);
    world.desired.totem.transport = Some(Transport::Udp);
    assert!(refused(&world).starts_with("a new cluster must use knet"));
    world.desired.totem.transport = Some(Transport::Knet);
    assert!(round(&mut world).contains("transport: knet"));
}

#[test]
fn the_keys_of_the_switch_are_listed_as_differences() {
    let world = to_knet(3);
    let text = world.observed.hosts[&host(1)].pmxcfs_file.clone().unwrap();
    let conf = crate::change::ConfText::new(text.version.unwrap(), text.text.unwrap());
    let keys = wishes(&world.desired, &world.observed, &conf);
    assert_eq!(keys[TRANSPORT], Some("knet".to_owned()));
    assert_eq!(keys["totem.crypto_cipher"], Some("aes256".to_owned()));
    assert_eq!(keys.len(), 3, "{keys:?}");
}

#[test]
fn a_broken_link_blocks_the_switch() {
    let mut world = to_knet(3);
    world.host(1).link_faults.insert((link(0), id(2)));
    let planned = world.propose();
    assert_eq!(planned.report.state, State::Blocked(Cause::LinkNotConnected));
}

#[test]
fn the_rollback_config_differs_from_the_old_one_only_in_its_version() {
    let world = to_knet(3);
    let stage = world.propose().plan.unwrap().stages.remove(0);
    let old = world.observed.hosts[&host(1)].pmxcfs_file.clone().unwrap().text.unwrap();
    let back = stage.back.unwrap();
    assert_eq!(back.text, old.replace("config_version: 7", "config_version: 9"));
    let config = Config::parse(&back.text).unwrap();
    assert_eq!(config.transport(), Transport::Udpu);
}
