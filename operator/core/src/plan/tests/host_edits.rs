//! Edits of the hosts' addresses and names (ADR 28).

use std::net::IpAddr;

use super::world::{World, host, id, link};
use crate::change::{Action, HostEdit, Plan, Proposed, Risk, Stage};
use crate::guard::{Refusal, prove};
use crate::health::{Code, Scope, find_problems};
use crate::net::host_files::Settings;
use crate::plan::{later_changes, propose};
use crate::pve::ha::HaState;
use crate::pve::inventory::InventoryState;
use crate::pve::references::{Reference, ReferenceKind};
use crate::reason::{Cause, Cure, Field, Obstacle};
use crate::rollout::approval::need_of_stages;
use crate::situation::Situation;
use crate::situation::desired::HighAvailability;
use crate::situation::host_setup::{HostSetup, Network, Rename};
use crate::situation::observed::Absence;

pub(crate) struct Case {
    pub(crate) world: World,
    pub(crate) setup: HostSetup,
}

pub(crate) fn ip(text: &str) -> IpAddr {
    text.parse().unwrap()
}

impl Case {
    /// Three nodes whose names resolve to link 0.
    fn new() -> Self {
        let mut world = World::running(3, &[0]);
        for number in 1..=3 {
            let address = format!("10.0.0.{number}");
            world.host(number).cards =
                [("vmbr0".to_owned(), [format!("{address}/24").parse().unwrap()].into())].into();
            world.host(number).fitness.name_addresses = Some([ip(&address)].into());
            let settings = Settings {
                name_address: Some(ip(&address)),
                gateways: vec![ip("10.0.0.254")],
                ..Settings::default()
            };
            world.host(number).settings = Some(settings);
        }
        Self { world, setup: HostSetup::default() }
    }

    pub(crate) fn moving() -> Self {
        let mut case = Self::new();
        (case.setup.management.network, case.setup.management.gateway) =
            ("10.6.0.0/24".parse().ok(), Some(ip("10.6.0.254")));
        case.world.desired.links[0].network = case.setup.management.network;
        case
    }

    pub(crate) fn renaming() -> Self {
        let mut case = Self::new();
        let [from, to] = ["n3", "b1"].map(|name| name.parse().unwrap());
        case.world.desired.nodes[2].name = "b1".parse().unwrap();
        case.setup.renames.insert(host(3), Rename::new(from, to));
        case
    }

    /// The spec gives the interface of link 0 another MTU.
    pub(super) fn raising_the_mtu() -> Self {
        let mut case = Self::new();
        let (interfaces, addresses) = Default::default();
        case.setup.networks.push(Network {
            network: "10.0.0.0/24".parse().unwrap(),
            interface: "vmbr0".to_owned(),
            mtu: Some(9000),
            interfaces,
            addresses,
        });
        case
    }

    /// What stops addresses on this interface. n1 and n2 report theirs, and n3 does not.
    pub(super) fn obstacle_on_interface(name: &str) -> Option<Obstacle> {
        let mut case = Self::raising_the_mtu();
        let network = &mut case.setup.networks[0];
        network.network = "10.7.0.0/24".parse().unwrap();
        name.clone_into(&mut network.interface);
        let interfaces = [("eno1", Some("vmbr0".to_owned())), ("eno2", None), ("vmbr0", None)];
        let interfaces = interfaces.map(|(name, master)| (name.to_owned(), master)).into();
        case.world.host(1).health.interfaces = interfaces;
        case.world.host(2).health = case.world.host(1).health.clone();
        propose(case.situation()).obstacle
    }

    /// corosync.conf has the new name, and the host has the old one.
    fn half_renamed() -> Self {
        let mut case = Self::renaming();
        case.world.rewrite(|text| text.replace("name: n3", "name: b1"));
        case.world.host(1).node_directories.leftover = [("n3".parse().unwrap(), 1)].into();
        case
    }

    fn with_armed_ha(mut self) -> Self {
        self.world.desired.rollout.high_availability = HighAvailability::Disarm;
        for view in self.world.observed.hosts.values_mut() {
            (view.ha, view.can_disarm) = (HaState::Active, true);
        }
        self
    }

    fn with_ha_guest_on_n3(mut self) -> Self {
        let kind = ReferenceKind::HaResource;
        let name = "vm:100".to_owned();
        self.world.host(3).references = [Reference { kind, name, names_others: false }].into();
        self
    }

    /// The first word of each stage until the spec is reached.
    fn verbs(&self) -> String {
        let changes = self.changes().unwrap();
        let stages = changes.iter().flat_map(|plan| &plan.stages);
        stages.filter_map(|stage| stage.summary.split(' ').next()).collect::<Vec<_>>().join(" ")
    }

    /// The next steps of the problems with this code.
    fn advice(&self, code: Code) -> Vec<String> {
        let scope = Scope { cluster: Some("prod".to_owned()), ..Scope::default() };
        let hosts = Situation { setup: &self.setup, ..Situation::of_hosts(&self.world.observed) };
        let found = find_problems(&self.world.text(), hosts, &scope);
        found
            .into_iter()
            .filter(|problem| problem.code == code)
            .map(|problem| problem.next)
            .collect()
    }

    /// Every change until the spec is reached, or else why there is none.
    pub(crate) fn changes(&self) -> Result<Vec<Plan<Proposed>>, String> {
        let planned = propose(self.situation());
        let first = planned.plan.ok_or(planned.report.sentence)?;
        assert_eq!(prove(first.clone(), self.situation()).map(drop), Ok(()));
        let later = later_changes(self.situation(), &first.stages);
        assert_eq!(later.blocked, None);
        Ok([first].into_iter().chain(later.changes).collect())
    }

    pub(crate) fn situation(&self) -> Situation<'_> {
        Situation { setup: &self.setup, ..self.world.situation() }
    }

    fn cause(&self) -> Option<Cause> {
        propose(self.situation()).obstacle.map(|obstacle| obstacle.cause)
    }

    fn assert_refused(self, cause: &str) {
        let why = self.changes().unwrap_err();
        assert!(why.contains(cause), "{why}");
    }
}

#[test]
fn a_move_adds_before_it_removes_and_needs_two_approvals() {
    let case = Case::moving();
    let changes = case.changes().unwrap();
    let mut rollout = case.world.desired.rollout;
    rollout.max_risk = crate::situation::desired::MaxRisk::Outage;
    let shown = |plan: &Plan<Proposed>| {
        (plan.summary[..8].to_owned(), need_of_stages(&plan.stages, &rollout).is_some())
    };
    let expected =
        [("Add addr", false), ("Move lin", false), ("Use the ", true), ("Remove t", true)];
    assert_eq!(
        changes.iter().map(shown).collect::<Vec<_>>(),
        expected.map(|(text, waits)| (text.to_owned(), waits))
    );
}

#[test]
fn a_link_follows_an_address_within_its_network() {
    let mut case = Case::new();
    case.setup.management.addresses.insert(host(3), ip("10.0.0.33"));
    assert_eq!(
        case.changes().unwrap()[1].summary,
        "Move link 0 to 10.0.0.33 on n3 (on n1, n2, n3)"
    );
}

#[test]
fn a_move_that_cannot_end_does_not_begin() {
    let refused = |edit: fn(&mut Case), cause| {
        let mut case = Case::moving();
        edit(&mut case);
        case.assert_refused(cause);
    };
    refused(
        |it| it.world.desired.links[0].network = None,
        "n1 is to give up 10.0.0.1, which is used by link 0",
    );
    refused(|it| it.setup.management.gateway = None, "set `spec.management.gateway`");
    refused(|it| it.world.host(2).settings = None, "run `pvecm-agent host-edits allow` on n2");
    refused(
        |it| _ = it.setup.management.addresses.insert(host(3), ip("10.6.0.1")),
        "both have the address 10.6.0.1",
    );
    refused(
        |it| it.setup.management.network = "10.6.0.0/30".parse().ok(),
        "10.0.0.3/24 of n3 does not fit",
    );
}

#[test]
fn the_mtu_of_a_link_in_use_stays() {
    Case::raising_the_mtu().assert_refused("link 0 uses vmbr0 of n1");
}

#[test]
fn a_refused_rename_names_its_cause() {
    assert_eq!(Case::renaming().with_ha_guest_on_n3().cause(), Some(Cause::NameInUse));
}

#[test]
fn the_guard_keeps_an_address_that_corosync_uses() {
    let case = Case::moving();
    let mut plan = case.changes().unwrap().remove(0);
    plan.stages.truncate(1);
    plan.stages[0].actions.retain(|name, _| *name == host(1));
    for action in plan.stages[0].actions.values_mut().flatten() {
        let Action::EditHost(action) = action else { unreachable!() };
        action.edit = HostEdit::RemoveAddresses { addresses: vec![ip("10.0.0.1")] };
    }
    let refusal = prove(plan, case.situation()).map(drop);
    assert_eq!(refusal, Err(Refusal::ActionMisplaced { stage: 1, host: host(1) }));
}

#[test]
fn a_rename_continues_from_every_state_in_between() {
    let stages = |case: &Case| {
        case.changes().unwrap().iter().map(|plan| plan.stages.len()).collect::<Vec<_>>()
    };
    assert_eq!(stages(&Case::renaming()), [3]);
    for has_new_name in [false, true] {
        let mut case = Case::renaming();
        case.world.rewrite(|text| text.replace("name: n3", "name: b1"));
        if has_new_name {
            "b1".clone_into(&mut case.world.host(3).hostname);
            assert_eq!(case.changes().unwrap_err(), "prod matches the spec on n1, n2, b1");
            case.world.host(3).settings.as_mut().unwrap().is_renaming = true;
        }
        assert_eq!(stages(&case), [2]);
    }
}

#[test]
fn a_node_with_a_ceph_service_keeps_its_name() {
    let mut case = Case::renaming();
    let reference =
        |kind, name: &str| Reference { kind, name: name.to_owned(), names_others: false };
    case.world.host(3).references =
        [reference(ReferenceKind::Storage, "own"), reference(ReferenceKind::CephService, "osd.3")]
            .into();
    case.assert_refused("used by osd.3 in /etc/pve/ceph.conf; change");
}

#[test]
fn ha_is_disarmed_only_while_corosync_conf_has_the_host_name() {
    assert_eq!(Case::renaming().with_armed_ha().verbs(), "Check Disarm Check Name Set Re-arm");
    assert_eq!(
        Case::half_renamed().with_armed_ha().verbs(),
        "Check Name Disarm Check Name Set Re-arm"
    );
}

#[test]
fn the_guard_refuses_a_new_name_that_hides_its_risk() {
    let case = Case::renaming();
    let mut plan = case.changes().unwrap().remove(0);
    plan.stages[1].risk = Risk::Live;
    let refusal = prove(plan, case.situation()).map(drop);
    assert_eq!(refusal, Err(Refusal::RiskHidden { stage: 2 }));
}

#[test]
fn what_stops_a_rename_does_not_stop_the_way_back() {
    Case::half_renamed().with_ha_guest_on_n3().assert_refused("vm:100");
    let mut case = Case::half_renamed().with_armed_ha().with_ha_guest_on_n3();
    case.setup.renames.insert(host(3), Rename::new("b1".parse().unwrap(), "n3".parse().unwrap()));
    case.world.desired.nodes[2].name = "n3".parse().unwrap();
    assert_eq!(case.verbs(), "Check Name");
}

#[test]
fn a_peer_gets_a_missed_name_and_keeps_an_alias() {
    let peer_knows = |names: &[&str], address| {
        let mut case = Case::half_renamed().with_ha_guest_on_n3();
        "b1".clone_into(&mut case.world.host(3).hostname);
        case.world.host(1).settings.as_mut().unwrap().known_names =
            names.iter().map(|&name| (name.to_owned(), ip(address))).collect();
        case
    };
    let missed = peer_knows(&["n3"], "10.0.0.3");
    assert_eq!(missed.verbs(), "Replace");
    assert_eq!(missed.changes().unwrap()[0].summary, "Correct /etc/hosts: n3 is now called b1");
    peer_knows(&["n3", "b1"], "10.0.0.3").assert_refused("matches the spec");
    peer_knows(&["n3"], "10.7.0.3").assert_refused("matches the spec");
}

#[test]
fn the_directory_of_a_half_renamed_node_is_no_leftover() {
    assert_eq!(Case::half_renamed().advice(Code::LeftoverDirectory), [""; 0]);
    let mut case = Case::half_renamed();
    case.setup.renames.clear();
    assert_eq!(case.advice(Code::LeftoverDirectory), [""; 0], "without the spec");
    case.world.observed.hosts.remove(&host(3));
    assert!(
        case.advice(Code::LeftoverDirectory)[0].starts_with("unless a member has the host name n3")
    );
}

#[test]
fn a_host_with_its_new_name_is_only_told_to_finish() {
    assert_eq!(Case::renaming().advice(Code::NodeRenamed), [""; 0]);
    let mut case = Case::half_renamed();
    "b1".clone_into(&mut case.world.host(3).hostname);
    case.world.host(3).settings.as_mut().unwrap().is_renaming = true;
    assert_eq!(case.advice(Code::NodeRenamed), ["finish it with `kubectl pvecm retry prod`"]);
    assert_eq!(case.advice(Code::LeftoverDirectory), [""; 0]);
}

#[test]
fn a_node_that_dies_in_the_middle_of_its_rename_is_removed_under_its_listed_name() {
    let mut case = Case::half_renamed();
    case.world.host(3).absence = Some(Absence { is_dead: true, because: "burnt".to_owned() });
    case.world.host(3).connected = false;
    for number in 1..3 {
        case.world.host(number).members.remove(&id(3));
        case.world.host(number).link_faults.insert((link(0), id(3)));
    }
    case.world.host(3).inventory_state = InventoryState::NotMounted;
    let removal = case.changes().unwrap().remove(0);
    let removed = removal.stages.iter().flat_map(Stage::removals).next().unwrap();
    assert_eq!((removed.name.as_str(), removed.node_id), ("b1", id(3)));
}

#[test]
fn only_a_half_renamed_host_has_another_node_name() {
    let names = |case: Case| {
        let views = case.world.observed.hosts.values();
        views.map(|view| case.situation().node_name(view)).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(names(Case::renaming()), "n1 n2 n3");
    assert_eq!(names(Case::half_renamed()), "n1 n2 b1");
}

#[test]
fn a_refused_move_carries_its_cure() {
    let cures_after = |edit: fn(&mut Case)| {
        let mut case = Case::moving();
        edit(&mut case);
        propose(case.situation()).obstacle.unwrap().cures
    };
    assert_eq!(
        cures_after(|case| case.setup.management.gateway = None),
        [Field::of_cluster("management.gateway").choose()]
    );
    assert_eq!(
        cures_after(|case| case.world.desired.links[0].network = None),
        [Field::of_cluster("links[0].network").set("10.6.0.0/24")]
    );
    assert_eq!(
        cures_after(|case| case.world.host(2).settings = None),
        [Cure::run_on([&host(2)], "pvecm-agent host-edits allow")]
    );
}

#[test]
fn an_interface_that_cannot_get_an_address_is_refused_in_the_plan() {
    let message = |name| Case::obstacle_on_interface(name).map(|obstacle| obstacle.message);
    let missing = "n1 and n2: there is no interface eth9; choose among eno2 and vmbr0";
    assert_eq!(message("eth9").unwrap(), missing);
    assert!(message("eno1").unwrap().starts_with("n1 and n2: eno1 is a port of vmbr0"));
    assert_eq!(message("eno2"), None);
}
