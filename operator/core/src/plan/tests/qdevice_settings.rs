//! The settings of a QDevice that the spec does not manage.

use super::goldens::{proven, round, settles};
use super::world::{World, host};
use crate::change::{Plan, Proposed};
use crate::conf::{Document, Flat, IpVersion, LinkMode, flat};
use crate::health::{Scope, find_problems};
use crate::kinds::stage_check::{CurrentState, check};
use crate::plan::is_managed;
use crate::rollout::approval::{Need, need_of_stages};
use crate::situation::Situation;
use crate::situation::qdevice::{AlgorithmWish, DeviceWish};

const OF_DEVICE: &str = "  device {
    timeout: 9000
    heuristics {
      mode: on
      exec_uplink: /usr/local/bin/uplink
    }
    site {
      room: 2
    }
";
const OF_NET: &str =
    "tls: required\n      port: 5404\n      tie_breaker: highest\n      owner: ops";

/// Nodes with a QDevice that an administrator has tuned.
pub(crate) fn tuned(nodes: u32, algorithm: AlgorithmWish) -> World {
    let mut world = World::running(nodes, &[0]).voting(algorithm);
    world.rewrite(|text| text.replace("  device {\n", OF_DEVICE).replace("tls: on", OF_NET));
    world
}

impl World {
    /// The corosync.conf of n1.
    pub(super) fn file(&self) -> String {
        self.observed.hosts[&host(1)].pmxcfs_file.clone().unwrap().text.unwrap()
    }

    /// Lists this many nodes in the spec, and enrols the new ones.
    pub(super) fn resize(&mut self, nodes: u32) {
        let all = Self::new(nodes);
        self.desired.nodes = all.desired.nodes;
        for (name, view) in all.observed.hosts {
            self.observed.hosts.entry(name).or_insert(view);
        }
    }

    fn qdevice_keys(&self) -> Flat {
        let mut keys = flat(&Document::parse(self.file().as_bytes()));
        keys.retain(|key, _| key.contains("device."));
        keys
    }
}

/// Applies a plan that needs no approval beyond its risk, and which a host accepts. Hosts refuse a
/// file with a new command, so the heuristics must never leave it.
fn apply(world: &mut World, plan: &Plan<Proposed>) {
    assert_ne!(need_of_stages(&plan.stages, &world.desired.rollout), Some(Need::Always));
    let mut file = world.file();
    for stage in &plan.stages {
        let state =
            CurrentState { host: &host(1), conf: Some(file.as_bytes()), quorate_members: 2 };
        assert_eq!(check(stage, state), Ok(()), "{}", stage.summary);
        file.clone_from(&stage.config.text);
    }
    world.apply(plan);
}

fn reach_spec(world: &mut World) {
    for _ in 0..8 {
        if world.propose().plan.is_some() {
            let plan = proven(world);
            apply(world, &plan);
        }
    }
    settles(world);
}

#[test]
fn a_spec_that_names_the_qdevice_changes_none_of_them() {
    let world = tuned(2, AlgorithmWish::Auto);
    settles(&world);
    assert!(!is_managed(&world.desired, "quorum.device.net.tie_breaker"));
}

#[test]
fn disabled_tls_is_enabled() {
    let mut world = World::running(2, &[0]).voting(AlgorithmWish::Auto);
    world.rewrite(|text| text.replace("tls: on", "tls: off"));
    reach_spec(&mut world);
    assert_eq!(world.qdevice_keys()["quorum.device.net.tls"], "on");
}

/// The planner has no memory, so each new plan is also one of a restarted operator.
#[test]
fn they_return_after_a_change_that_ends_at_any_stage() {
    let edits: [fn(&mut World); 4] = [
        |world| world.resize(4),
        |world| world.resize(2),
        |world| world.desired.totem.link_mode = Some(LinkMode::Active),
        |world| world.desired.totem.ip_version = Some(IpVersion::Ipv4),
    ];
    for edit in edits {
        let mut before = tuned(3, AlgorithmWish::Lms);
        edit(&mut before);
        let whole = proven(&before);
        for stages in 1..=whole.stages.len() {
            let mut world = before.clone();
            let mut plan = whole.clone();
            plan.stages.truncate(stages);
            apply(&mut world, &plan);
            reach_spec(&mut world);
            assert_eq!(world.qdevice_keys(), before.qdevice_keys(), "{stages}: {}", plan.summary);
        }
    }
}

#[test]
fn they_return_after_a_time_with_an_odd_number_of_nodes() {
    let mut world = tuned(2, AlgorithmWish::Auto);
    let before = world.qdevice_keys();
    world.resize(3);
    reach_spec(&mut world);
    assert_eq!(world.text().quorum.device, None);
    world.desired.totem.token_millis = Some(4000);
    reach_spec(&mut world);
    world.resize(2);
    reach_spec(&mut world);
    assert_eq!(world.qdevice_keys(), before);
}

#[test]
fn they_stay_when_the_qdevice_leaves_with_a_dead_node() {
    let mut world = tuned(2, AlgorithmWish::Auto).without(&[2]);
    (world.host(1).quorate, world.host(1).pmxcfs_writable) = (true, true);
    world.desired.nodes.truncate(1);
    round(&mut world);
    assert_eq!(world.text().nodes.len(), 1);
    assert_eq!(world.qdevice_keys()["pvecm_suspended.device.net.port"], "5404");
}

#[test]
fn a_qdevice_that_was_set_up_by_hand_replaces_the_suspended_one() {
    let mut world = World::running(2, &[0]).voting(AlgorithmWish::Auto);
    let before = world.qdevice_keys();
    let old = "pvecm_suspended {\n  device {\n    timeout: 9000\n  }\n}\nquorum {";
    world.rewrite(|text| text.replace("quorum {", old));
    world.desired.totem.link_mode = Some(LinkMode::Active);
    reach_spec(&mut world);
    assert_eq!(world.qdevice_keys(), before);
}

#[test]
fn removing_the_qdevice_for_good_names_them_and_asks() {
    for nodes in [2, 3] {
        let mut world = tuned(2, AlgorithmWish::Auto);
        world.resize(nodes);
        reach_spec(&mut world);
        world.desired.device = Some(DeviceWish::Absent);
        let plan = proven(&world);
        for key in ["net.tie_breaker", "net.tls", "heuristics.exec_uplink", "site.room"] {
            assert!(plan.summary.contains(&format!("`quorum.device.{key}`")), "{}", plan.summary);
        }
        assert_eq!(need_of_stages(&plan.stages, &world.desired.rollout), Some(Need::Always));
        world.apply(&plan);
        settles(&world);
        assert_eq!(world.qdevice_keys(), Flat::new());
    }
}

#[test]
fn an_unreachable_qnetd_is_reported_with_its_port() {
    let mut world = tuned(2, AlgorithmWish::Auto);
    world.host(1).device.unreachable = true;
    let hosts = Situation::of_hosts(&world.observed);
    let found = format!("{:?}", find_problems(&world.text(), hosts, &Scope::default()));
    assert!(found.contains("TCP port 5404 does not answer"), "{found}");
}
