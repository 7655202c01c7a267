//! Clusters that are in trouble, and a QDevice that was set up without the operator.

use super::{adopted, of_pve5, refused, summary};
use crate::ids::{ConfigVersion, Digest};
use crate::plan::State;
use crate::plan::adopt::{Kind, adopt, places};
use crate::plan::tests::world::{World, host};
use crate::reason::Cause;
use crate::situation::qdevice::{AlgorithmWish, DeviceView};

/// Powers a node off without any declaration. Its last report has an old file.
fn switch_off(world: &mut World, number: u32) {
    *world = world.clone().away(number);
    let view = world.host(number);
    (view.absence, view.running_version) = (None, Some(ConfigVersion(6)));
    view.disk_file.as_mut().unwrap().digest = Digest::of(b"old");
}

#[test]
fn a_node_that_is_off_is_one_finding_with_its_repairs() {
    let enrolled = refused(Kind::Refusal, |world| switch_off(world, 1));
    for part in ["n1 is offline", "`pvecm delnode n1`"] {
        assert!(enrolled.contains(part), "{enrolled}");
    }
    let unknown = refused(Kind::Refusal, |world| {
        switch_off(world, 3);
        world.observed.hosts.remove(&host(3));
    });
    assert!(unknown.starts_with("n3 is offline"), "{unknown}");
}

#[test]
fn a_cluster_is_adopted_while_a_node_is_declared_away() {
    let mut world = World::running(3, &[0]).away(1);
    let (desired, adoption) = adopted(&world);
    assert_eq!(desired.nodes.len(), 3);
    let findings = summary(&adoption);
    assert!(findings.contains("Risk: n1 is away"), "{findings}");
    assert!(!findings.contains("is down"), "{findings}");
    assert!(places(world.host(1)).starts_with("unknown"), "its last report is history");
}

#[test]
fn a_listed_node_that_never_joined_is_one_finding() {
    let expected = "n3 is in the nodelist but has no";
    let enrolled = refused(Kind::Refusal, |world| *world = world.clone().unstarted(3));
    assert!(enrolled.starts_with(expected), "{enrolled}");
    let unknown = refused(Kind::Refusal, |world| {
        *world = world.clone().unstarted(3);
        world.observed.hosts.remove(&host(3));
        world.host(2).node_directories.never_joined.insert("n3".parse().unwrap());
    });
    assert!(unknown.starts_with(expected) && unknown.contains("delnode n3"), "{unknown}");
}

#[test]
fn advises_to_lower_the_expected_votes_only_if_no_other_partition_is_known() {
    let mut world = World::running(3, &[0]).without(&[2, 3]);
    world.observed.hosts.values_mut().for_each(|view| view.absence = None);
    let findings = summary(&adopt(&world.observed.hosts, None));
    assert_eq!(findings.matches("Refusal: ").count(), 2, "{findings}");
    assert!(
        findings.contains("`pvecm expected 1 && pvecm delnode n2 && pvecm delnode n3`"),
        "{findings}"
    );
    let n2 = world.host(2);
    (n2.connected, n2.quorate) = (true, false);
    n2.members.retain(|id| id.get() == 2);
    assert!(!summary(&adopt(&world.observed.hosts, None)).contains("pvecm expected"));
}

#[test]
fn leftover_directories_are_reported_and_do_not_prevent_adoption() {
    let mut world = World::running(3, &[0]);
    let leftover = [("old".parse().unwrap(), 2), ("older".parse().unwrap(), 0)];
    world.host(2).node_directories.leftover = leftover.into();
    let findings = summary(&adopted(&world).1);
    let with_guests = "nodes/old is left from a node that is not in the nodelist. It has the \
        configurations of 2 guests. If old still runs them, they would start twice";
    assert!(findings.contains(with_guests), "{findings}");
    assert!(findings.contains("Next: run `cp -r /etc/pve/nodes/older /root/"), "{findings}");
}

/// The hosts as `pvecm qdevice setup` leaves them. The operator knows no witness and no Secret.
fn with_qdevice(nodes: u32, algorithm: AlgorithmWish) -> World {
    let mut world = World::running(nodes, &[0]).voting(algorithm);
    (world.desired.device, world.observed.witness) = (None, None);
    world
}

#[test]
fn reports_each_state_of_a_half_removed_qdevice() {
    type Damage = fn(&mut DeviceView);
    let configured: [(&str, Damage); 3] = [
        ("n2 has no certificate for the QDevice", |device| *device = DeviceView::default()),
        ("stopped or disabled on n2", |device| device.enabled = false),
        ("The QDevice gives no vote to n2", |device| device.casts = false),
    ];
    for (part, damage) in configured {
        let mut world = with_qdevice(2, AlgorithmWish::Auto);
        damage(&mut world.host(2).device);
        let (desired, adoption) = adopted(&world);
        assert!(summary(&adoption).contains(part), "{}", summary(&adoption));
        assert_eq!(desired.device, None, "a takeover would change something, or not be Ready");
    }
    let device = with_qdevice(2, AlgorithmWish::Auto).host(1).device.clone();
    let mut world = World::running(2, &[0]);
    world.host(1).device = DeviceView { enabled: false, alive: false, ..device.clone() };
    world.host(2).device = device;
    let findings = summary(&adopted(&world).1);
    assert!(findings.contains("n1 has the certificate of a former QDevice"), "{findings}");
    assert!(findings.contains("corosync-qdevice is enabled on n2"), "{findings}");
}

/// Applies changes until the cluster matches its spec.
#[track_caller]
fn converge(world: &mut World) {
    for _ in 0..8 {
        let Some(next) = world.propose().plan else { break };
        let proven = world.prove(next).unwrap();
        world.apply(&proven);
    }
    let report = world.propose().report;
    assert_eq!(report.state, State::Settled, "{}", report.sentence);
}

#[test]
fn a_qdevice_is_taken_over_and_follows_the_members_without_a_secret() {
    for (algorithm, with_three) in [(AlgorithmWish::Auto, false), (AlgorithmWish::Lms, true)] {
        let mut world = with_qdevice(4, algorithm);
        world.desired = adopted(&world).0;
        for has_qdevice in [with_three, true] {
            world.desired.nodes.pop();
            converge(&mut world);
            assert_eq!(world.text().quorum.device.is_some(), has_qdevice);
            assert_eq!(world.host(1).device.casts, has_qdevice);
        }
    }
}

#[test]
fn a_join_that_needs_the_secret_does_not_start_without_it() {
    let mut world = with_qdevice(2, AlgorithmWish::Lms);
    world.desired = adopted(&world).0;
    let mut larger = World::new(3);
    world.observed.hosts.insert(host(3), larger.host(3).clone());
    world.desired.nodes.push(larger.node(3).clone());
    let report = world.propose().report;
    assert_eq!(report.state, State::Blocked(Cause::SecretUnusable), "{}", report.sentence);
}

#[test]
fn names_the_keys_of_corosync_2_and_how_to_remove_them() {
    let findings = summary(&adopted(&of_pve5()).1);
    let expected = "(bindnetaddr, ringnumber); to remove them, set `totem.obsoleteKeys: Remove`";
    assert!(findings.contains(expected), "{findings}");
}

#[test]
fn a_syntax_error_comes_with_the_steps_to_correct_it() {
    let mut world = World::running(3, &[0]);
    world.rewrite(|text| text.replacen('}', "", 1));
    let findings = summary(&adopt(&world.observed.hosts, None));
    assert!(findings.contains("Refusal: correct a copy of the file"), "{findings}");
}
