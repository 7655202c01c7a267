//! Tests with clusters that were built by hand or with older releases.

mod unhealthy;

use std::fmt::Write as _;

use super::finding::Kind;
use super::{Adoption, adopt, read_alone};
use crate::conf::{Cipher, Hash, Transport};
use crate::ids::{ConfigVersion, Digest, Fingerprint};
use crate::plan::tests::transport::on_udpu;
use crate::plan::tests::world::{World, host, id, link, wanted_link};
use crate::plan::{State, propose};
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::{Claim, KeyView};

/// Two nodes with `two_node`, as older guides recommended.
const PAIR: &str = include_str!("tests/pair.conf");
/// One link, as `pvecm create` writes it.
const SINGLE: &str = include_str!("tests/single.conf");
/// Addresses that are names.
const NAMES: &str = include_str!("tests/names.conf");
/// As Proxmox VE 5 wrote it.
const OLD: &str = include_str!("tests/old.conf");
/// Two links, comments, odd spacing and unknown keys.
const GROWN: &str = include_str!("tests/grown.conf");

fn world(text: &str, nodes: u32, links: &[u32]) -> World {
    let mut world = World::running(nodes, links);
    world.rewrite(|_| text.to_owned());
    world
}

fn grown() -> World {
    world(GROWN, 3, &[0, 1])
}

fn adopted(world: &World) -> (DesiredCluster, Adoption) {
    let adoption = adopt(&world.observed.hosts, None);
    assert!(adoption.is_possible(), "{}", summary(&adoption));
    (adoption.desired.clone().unwrap(), adoption)
}

fn summary(adoption: &Adoption) -> String {
    let mut summary = String::new();
    for finding in &adoption.findings {
        writeln!(summary, "{:?}: {}", finding.kind, finding.sentence).unwrap();
    }
    summary
}

/// Damages a healthy cluster and returns the message of the one finding that prevents adoption.
#[track_caller]
fn refused(kind: Kind, damage: impl FnOnce(&mut World)) -> String {
    let mut world = grown();
    damage(&mut world);
    let adoption = adopt(&world.observed.hosts, None);
    assert!(!adoption.is_possible());
    let refusing = adoption.findings.iter().filter(|found| found.kind.refuses());
    let refusing: Vec<_> = refusing.collect();
    assert_eq!(refusing.len(), 1, "{}", summary(&adoption));
    assert_eq!(refusing[0].kind, kind, "{}", summary(&adoption));
    refusing[0].sentence.clone()
}

/// An upgraded cluster that still has the file written by Proxmox VE 5.
fn of_pve5() -> World {
    let mut world = World::running(3, &[0]);
    let old = "    bindnetaddr: 10.0.0.1\n    ringnumber: 0\n";
    world.rewrite(|text| text.replace("    linknumber: 0\n", old));
    world
}

#[test]
fn edits_a_proxmox_ve_5_interface_section_in_place() {
    let mut world = of_pve5();
    world.desired.links[0].options.priority = Some(5);
    let plan = world.propose().plan.unwrap();
    let text = &plan.stages[0].config.text;
    assert!(text.contains("knet_link_priority: 5"), "{text}");
    assert_eq!(text.matches("interface {").count(), 1, "{text}");
}

/// The link's addresses were removed by hand, but its section was not.
#[test]
fn adds_a_link_that_has_a_leftover_section() {
    let mut world = World::running(3, &[0]);
    let leftover = "  interface {\n    linknumber: 1\n  }\n  ip_version";
    world.rewrite(|text| text.replace("  ip_version", leftover));
    world.desired.links = vec![wanted_link(0, None), wanted_link(1, None)];
    let plan = world.propose().plan.unwrap();
    let text = &plan.stages[0].config.text;
    assert_eq!(text.matches("linknumber: 1").count(), 1, "{text}");
}

#[test]
fn the_adopted_spec_plans_no_change() {
    let clusters = [
        ("pair", world(PAIR, 2, &[0])),
        ("single", world(SINGLE, 3, &[0])),
        ("names", world(NAMES, 3, &[0])),
        ("grown", grown()),
        ("formed", World::running(5, &[0, 1, 2])),
        ("alone", World::running(1, &[0])),
        ("without link 0", World::running(3, &[1, 2])),
        ("of Proxmox VE 5", of_pve5()),
    ];
    for (name, world) in clusters {
        let (desired, _) = adopted(&world);
        let report = propose(Situation::new(&desired, &world.observed)).report;
        assert_eq!(report.state, State::Settled, "{name}: {}", report.sentence);
    }
}

#[test]
fn reports_findings_for_each_kind_of_cluster() {
    let clusters = [
        ("pair", world(PAIR, 2, &[0])),
        ("single", world(SINGLE, 3, &[0])),
        ("names", world(NAMES, 3, &[0])),
        ("old", world(OLD, 2, &[0])),
        ("grown", grown()),
    ];
    let mut all = String::new();
    for (name, world) in clusters {
        let adoption = adopt(&world.observed.hosts, None);
        let possible = if adoption.is_possible() { "adopted" } else { "refused" };
        writeln!(all, "{name}: {possible}\n{}", summary(&adoption)).unwrap();
    }
    insta::assert_snapshot!(all);
}

#[test]
fn the_spec_does_not_keep_the_temporary_vote_of_a_last_node() {
    let mut world = World::new(1);
    world.install(&[(1, 2)], &[0]);
    assert_eq!(adopted(&world).0.nodes[0].votes, None);
}

#[test]
fn the_spec_has_the_settings_of_the_file_and_no_defaults() {
    let (desired, _) = adopted(&grown());
    assert_eq!(desired.name.as_str(), "grown");
    let votes: Vec<_> = desired.nodes.iter().map(|node| node.votes).collect();
    assert_eq!(votes, [Some(1), Some(1), None]);
    // If the spec pinned the node ID, a replacement for a dead machine could not join.
    assert!(desired.nodes.iter().all(|node| node.node_id.is_none()));
    assert_eq!(desired.links[0].network, Some("10.0.0.0/24".parse().unwrap()));
    assert_eq!(desired.links[1].options.priority, Some(20));
    assert_eq!(desired.links[0].options.priority, None, "the file sets no priority");
    assert_eq!((desired.totem.token_millis, desired.totem.consensus_millis), (Some(4000), None));
    assert_eq!(
        (desired.totem.cipher, desired.totem.hash),
        (Some(Cipher::Aes256), Some(Hash::Sha256))
    );
    assert!(desired.nodes.iter().all(|node| node.addresses.is_empty()), "networks should suffice");
}

#[test]
fn lists_addresses_when_no_single_network_describes_them() {
    let (names, _) = adopted(&world(NAMES, 3, &[0]));
    assert_eq!(names.links[0].network, None);
    assert_eq!(names.nodes[2].addresses[&link(0)], "n3-ring0.example.org");

    let mut two = grown();
    two.host(2).addresses.insert("10.0.1.77/24".parse().unwrap());
    let (desired, _) = adopted(&two);
    assert!(desired.links[0].network.is_some());
    assert_eq!(desired.links[1].network, None, "n2 has two addresses there");
    assert_eq!(desired.nodes[0].addresses[&link(1)], "10.0.1.1");

    // Both links use the same address, but a spec allows a network for only one link.
    let mut shared = World::running(3, &[0, 1]);
    shared.rewrite(|text| text.replace("10.0.1.", "10.0.0."));
    let (desired, _) = adopted(&shared);
    let networks: Vec<_> = desired.links.iter().map(|link| link.network.is_some()).collect();
    assert_eq!(networks, [true, false]);

    // A network inside another one: an address could belong to either link.
    let mut inside = grown();
    for n in 1..=3 {
        let addresses = &mut inside.host(n).addresses;
        addresses.remove(&format!("10.0.1.{n}/24").parse().unwrap());
        addresses.remove(&format!("10.0.0.{n}/24").parse().unwrap());
        addresses.retain(|net| !net.to_string().starts_with("10."));
        addresses.insert(format!("10.0.1.{n}/25").parse().unwrap());
        addresses.insert(format!("10.0.0.{n}/15").parse().unwrap());
    }
    let (desired, _) = adopted(&inside);
    let networks: Vec<_> = desired.links.iter().map(|link| link.network.is_some()).collect();
    assert_eq!(networks, [false, true]);
}

#[test]
fn converts_the_token_to_its_base_value_without_link_0() {
    let mut later = World::running(3, &[1, 2]);
    later.rewrite(|text| text.replace("  version: 2", "  token: 5000\n  version: 2"));
    let (desired, _) = adopted(&later);
    assert_eq!(desired.totem.token_millis, Some(4875), "125 ms for the third node");
    let mut short = World::running(3, &[1, 2]);
    let timers = "token_coefficient: 1000\n  token: 1000";
    short.rewrite(|text| text.replace("token_coefficient: 125", timers));
    let (desired, adoption) = adopted(&short);
    assert_eq!(desired.totem.token_millis, None);
    assert!(summary(&adoption).contains("Unmanaged: `token: 1000`"), "{}", summary(&adoption));
}

#[test]
fn reports_settings_that_a_spec_cannot_express() {
    let cases = [
        ("crypto_hash: sha256", "Unmanaged: `crypto_cipher` none with `crypto_hash` sha256"),
        ("knet_compression_level: 3", "Unmanaged: knet compression has a threshold or level"),
    ];
    for (line, prefix) in cases {
        let mut world = World::running(3, &[0]);
        world.rewrite(|text| text.replace("secauth: on", line));
        let (_, adoption) = adopted(&world);
        assert!(summary(&adoption).contains(prefix), "{}", summary(&adoption));
    }
    let mut device = World::running(2, &[0]);
    device.rewrite(|text| {
        text.replace(
            "  provider",
            "  device {\n    model: net\n    votes: 1\n    net {\n      host: w1\n      \
             algorithm: ffsplit\n    }\n  }\n  provider",
        )
    });
    let (_, adoption) = adopted(&device);
    assert!(summary(&adoption).contains("Unmanaged: a QDevice"), "{}", summary(&adoption));
    assert!(!summary(&adoption).contains("no QDevice"), "{}", summary(&adoption));
}

#[test]
fn omits_a_key_that_would_need_a_restart() {
    for (key, other) in [("totem.link_mode", "active"), ("totem.ip_version", "ipv4")] {
        let mut world = World::running(3, &[0]);
        world.host(2).started_with.insert(key.to_owned(), other.to_owned());
        let (desired, adoption) = adopted(&world);
        let left = (desired.totem.link_mode.is_none(), desired.totem.ip_version.is_none());
        assert_eq!(left, (key == "totem.link_mode", key == "totem.ip_version"), "{key}");
        assert!(
            summary(&adoption).contains(&format!("Unmanaged: `{key}` is")),
            "{}",
            summary(&adoption)
        );
    }
}

#[test]
fn adopts_a_udpu_cluster_and_explains_the_migration() {
    let (desired, adoption) = adopted(&on_udpu(3));
    assert_eq!(desired.totem.transport, Some(Transport::Udpu));
    assert_eq!((desired.totem.cipher, desired.links[0].options.port), (None, Some(5405)));
    let summary = summary(&adoption);
    assert!(summary.contains("Risk: The cluster uses the transport udpu"), "{summary}");
    assert!(!summary.contains("add a second link"), "{summary}");
    let mut world = on_udpu(3);
    world.rewrite(|text| {
        text.replace("    ringnumber", "    knet_link_priority: 1\n    ringnumber")
    });
    assert_eq!(adopted(&world).0.links[0].options.priority, None, "udpu has no priorities");
}

#[test]
fn each_difference_between_hosts_is_named_with_its_host() {
    let disk = refused(Kind::Difference, |world| {
        world.host(2).disk_file.as_mut().unwrap().digest = Digest::of(b"other");
    });
    assert!(disk.starts_with("n2 has its own corosync.conf. "), "{disk}");
    let none = refused(Kind::Difference, |world| world.host(3).disk_file = None);
    assert!(none.starts_with("n3 has no corosync.conf in /etc/corosync. "), "{none}");
    let runs = refused(Kind::Difference, |w| w.host(2).running_version = Some(ConfigVersion(6)));
    assert!(runs.contains("n2 has not loaded its corosync.conf. It runs version 6"), "{runs}");
    let key = refused(Kind::Difference, |world| {
        let fingerprint = Fingerprint::of(b"other");
        world.host(3).authkey = Some(KeyView { fingerprint, generation: 0 });
    });
    assert!(key.starts_with("n3 has another authkey than n1"), "{key}");
}

#[test]
fn each_refusal_has_one_message() {
    type Damage = fn(&mut World);
    const BLOCKED: &str = "pvecm-operator would change this cluster or be blocked: ";
    let cases: [(&str, Damage); 9] = [
        ("n2 is already managed by the PveCluster other", |w| {
            w.host(2).claim = Claim::Other("other".to_owned());
        }),
        ("n2 is enrolled as a witness", |w| w.host(2).witness = true),
        ("The agent on n2 does not report", |w| w.host(2).connected = false),
        (BLOCKED, |w| w.host(2).quorate = false),
        ("The nodes form separate partitions", |w| {
            w.host(2).members.remove(&id(3));
        }),
        (BLOCKED, |w| w.host(2).pmxcfs_writable = false),
        (BLOCKED, |w| w.host(3).ring = Some("3.1".to_owned())),
        ("corosync is stopped on n2", |w| w.host(2).stop()),
        ("n2 has no agent", |w| {
            w.observed.hosts.remove(&host(2));
        }),
    ];
    for (prefix, damage) in cases {
        let message = refused(Kind::Refusal, damage);
        assert!(message.starts_with(prefix), "{message}\n{prefix}");
    }
}

#[test]
fn explains_how_to_fix_a_renamed_member() {
    let message = refused(Kind::Refusal, |world| world.host(3).hostname = "pve3".to_owned());
    let prefix =
        "n3 has the host name `pve3`, but is node n3 of the cluster: a member must not be renamed";
    assert!(
        message.starts_with(prefix) && message.contains("hostnamectl set-hostname n3"),
        "{message}"
    );
    // If the PveHost has another name too, the node is recognised by its address.
    let message = refused(Kind::Refusal, |world| {
        let mut view = world.observed.hosts.remove(&host(3)).unwrap();
        view.hostname = "pve3".to_owned();
        world.observed.hosts.insert("pve3".parse().unwrap(), view);
    });
    assert!(message.starts_with("pve3 has the host name `pve3`, but is node n3"), "{message}");
}

#[test]
fn refuses_a_host_that_is_not_in_the_nodelist() {
    let message = refused(Kind::Refusal, |world| {
        let mut view = World::new(4).observed.hosts.remove(&host(4)).unwrap();
        view.addresses.clear();
        world.observed.hosts.insert(host(4), view);
    });
    assert_eq!(message, "n4 (`n4`) is not in the nodelist of the cluster: leave it out");
    let message = refused(Kind::Refusal, |world| {
        let mut view = World::new(4).observed.hosts.remove(&host(4)).unwrap();
        view.hostname.clear();
        world.observed.hosts.insert(host(4), view);
    });
    assert_eq!(message, "the agent on n4 has not reported anything yet");
}

#[test]
fn reports_all_refusals_at_once() {
    let mut world = grown();
    world.host(1).claim = Claim::Other("other".to_owned());
    world.host(2).connected = false;
    world.host(3).disk_file = None;
    let adoption = adopt(&world.observed.hosts, None);
    let refusing = adoption.findings.iter().filter(|found| found.kind.refuses()).count();
    assert_eq!(refusing, 3, "{}", summary(&adoption));
}

#[test]
fn refuses_when_only_the_planner_objects() {
    // No host reports its membership. Their configurations agree, but the planner cannot proceed.
    let message = refused(Kind::Refusal, |world| {
        world.observed.hosts.values_mut().for_each(|view| view.ring = None);
    });
    assert!(
        message.starts_with("pvecm-operator would change this cluster or be blocked: "),
        "{message}"
    );
}

#[test]
fn distinguishes_no_cluster_from_unreported_content() {
    let empty = adopt(&World::new(2).observed.hosts, None);
    assert!(summary(&empty).contains("no host belongs to a cluster"), "{}", summary(&empty));
    let mut unreported = grown();
    for n in 1..=3 {
        let view = unreported.host(n);
        for file in view.pmxcfs_file.iter_mut().chain(&mut view.disk_file) {
            file.text = None;
        }
    }
    let unreported = summary(&adopt(&unreported.observed.hosts, None));
    assert!(unreported.contains("n1, n2, n3 have not reported the content"), "{unreported}");
}

#[test]
fn reports_risks_of_a_working_cluster() {
    let mut world = grown();
    world.host(1).link_faults.insert((link(1), id(3)));
    world.host(3).paused = true;
    world.host(2).addresses.retain(|net| !net.to_string().starts_with("10.0.1."));
    let (_, adoption) = adopted(&world);
    let summary = summary(&adoption);
    assert!(summary.contains("Risk: Link 1 between n1 and n3 is down"), "{summary}");
    assert!(summary.contains("Risk: n3 is paused"), "{summary}");
    assert!(
        summary.contains("Risk: n2 is listed as 10.0.1.2 on link 1, but lacks that address"),
        "{summary}"
    );
    let mut expected = World::running(3, &[0, 1]);
    expected.rewrite(|text| text.replace("  provider", "  expected_votes: 3\n  provider"));
    let summary = self::summary(&adopted(&expected).1);
    assert!(summary.contains("Risk: corosync.conf has `expected_votes: 3`"), "{summary}");
}

#[test]
fn checks_a_file_without_hosts() {
    let found = read_alone(OLD);
    assert!(found.iter().filter(|found| found.kind == Kind::Refusal).count() > 1, "{found:?}");
    assert!(read_alone(SINGLE).iter().all(|found| !found.kind.refuses()));
}

#[test]
fn timers_that_outlast_the_watchdog_are_a_risk_where_ha_is_in_use() {
    let mut world = World::running(3, &[0]);
    world.rewrite(|text| text.replace("totem {\n", "totem {\n  token: 60000\n"));
    let warns =
        |world: &World| summary(&adopted(world).1).contains("HA is in use, and its watchdog");
    assert!(!warns(&world));
    world.host(2).ha = crate::pve::ha::HaState::Active;
    assert!(warns(&world));
}

#[test]
fn qnetd_on_another_address_of_a_member_is_a_risk() {
    let mut world = World::running(2, &[0]);
    let device = "  device {\n model: net\n votes: 1\n net {\n host: 192.0.2.9\n }\n }\n  provider";
    world.rewrite(|text| text.replace("  provider", device));
    let n2 = world.observed.hosts.get_mut(&host(2)).unwrap();
    n2.addresses.insert("192.0.2.9/24".parse().unwrap());
    let findings = summary(&adopt(&world.observed.hosts, None));
    assert!(findings.contains("Risk: The QNetd host 192.0.2.9 is the member n2"), "{findings}");
}
