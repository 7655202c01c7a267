//! Edits of the hosts' addresses and names (ADR 28).

use std::net::IpAddr;

use super::world::{World, host};
use crate::catalog::Catalogs;
use crate::change::{Action, HostEdit, Plan, Proposed};
use crate::feature::Feature;
use crate::guard::{Refusal, guard};
use crate::host_files::Settings;
use crate::host_setup::{HostSetup, Network, Rename};
use crate::plan::{forecast_with_catalogs, plan_with};
use crate::references::{Reference, ReferenceKind};
use crate::rollout::approval::need_of_stages;

pub(crate) struct Case {
    pub(crate) world: World,
    setup: HostSetup,
}

pub(crate) fn ip(text: &str) -> IpAddr {
    text.parse().unwrap()
}

impl Case {
    /// Three nodes whose names resolve to link 0.
    fn new() -> Self {
        let (mut world, mut setup) = (World::running(3, &[0]), HostSetup::default());
        for number in 1..=3 {
            let address = format!("10.0.0.{number}");
            world.host(number).cards =
                [("vmbr0".to_owned(), [format!("{address}/24").parse().unwrap()].into())].into();
            world.host(number).fitness.features.insert(Feature::HostEdits);
            world.host(number).fitness.name_addresses = Some([ip(&address)].into());
            let settings = Settings {
                name_address: Some(ip(&address)),
                gateways: vec![ip("10.0.0.254")],
                ..Settings::default()
            };
            setup.settings.insert(host(number), settings);
        }
        Self { world, setup }
    }

    pub(crate) fn moving() -> Self {
        let mut case = Self::new();
        (case.setup.management.network, case.setup.management.gateway) =
            ("10.6.0.0/24".parse().ok(), Some(ip("10.6.0.254")));
        case.world.desired.links[0].network = case.setup.management.network;
        case
    }

    pub(crate) fn renaming() -> Self {
        let (mut case, [from, to]) = (Self::new(), ["n3", "b1"].map(|name| name.parse().unwrap()));
        case.world.desired.nodes[2].name = "b1".parse().unwrap();
        case.setup.renames.insert(host(3), Rename { from, to });
        case
    }

    /// Every change until the spec is reached, or else why there is none.
    pub(crate) fn changes(&mut self) -> Result<Vec<Plan<Proposed>>, String> {
        let World { desired, observed } = &mut self.world;
        self.setup.adjust(desired, observed);
        let planned = plan_with(desired, observed, &Catalogs::new(), &self.setup, None);
        let first = planned.plan.ok_or(planned.report.sentence)?;
        assert_eq!(guard(first.clone(), desired, observed).map(drop), Ok(()));
        let later =
            forecast_with_catalogs(desired, observed, &Catalogs::new(), &self.setup, &first.stages);
        assert_eq!(later.blocked, None);
        Ok([first].into_iter().chain(later.changes).collect())
    }

    fn assert_refused(mut self, cause: &str) {
        let why = self.changes().unwrap_err();
        assert!(why.contains(cause), "{why}");
    }
}

#[test]
fn a_move_adds_before_it_removes_and_needs_two_approvals() {
    let mut case = Case::moving();
    let changes = case.changes().unwrap();
    let mut rollout = case.world.desired.rollout;
    rollout.max_risk = crate::desired::MaxRisk::Outage;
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
    refused(
        |it| _ = it.setup.settings.remove(&host(2)),
        "run `pvecm-agent host-edits allow` on n2",
    );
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
    let mut case = Case::new();
    let (interfaces, addresses) = Default::default();
    let network = "10.0.0.0/24".parse().unwrap();
    case.setup.networks.push(Network {
        network,
        interface: "vmbr0".to_owned(),
        mtu: Some(9000),
        interfaces,
        addresses,
    });
    case.assert_refused("link 0 uses vmbr0 of n1");
}

#[test]
fn the_guard_keeps_an_address_that_corosync_uses() {
    let mut case = Case::moving();
    let mut plan = case.changes().unwrap().remove(0);
    plan.stages.truncate(1);
    plan.stages[0].actions.retain(|name, _| *name == host(1));
    for action in plan.stages[0].actions.values_mut().flatten() {
        let Action::EditHost(action) = action else { unreachable!() };
        action.edit = HostEdit::RemoveAddresses { addresses: vec![ip("10.0.0.1")] };
    }
    let refusal = guard(plan, &case.world.desired, &case.world.observed).map(drop);
    assert_eq!(refusal, Err(Refusal::ActionMisplaced { stage: 1, host: host(1) }));
}

#[test]
fn a_rename_continues_from_every_state_in_between() {
    let stages = |case: &mut Case| {
        case.changes().unwrap().iter().map(|plan| plan.stages.len()).collect::<Vec<_>>()
    };
    assert_eq!(stages(&mut Case::renaming()), [3]);
    for has_new_name in [false, true] {
        let mut case = Case::renaming();
        case.world.rewrite(|text| text.replace("name: n3", "name: b1"));
        if has_new_name {
            "b1".clone_into(&mut case.world.host(3).hostname);
            assert_eq!(case.changes().unwrap_err(), "prod matches the spec on n1, n2, n3");
            case.setup = Case::renaming().setup;
            case.setup.settings.get_mut(&host(3)).unwrap().is_renaming = true;
        }
        assert_eq!(stages(&mut case), [2]);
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
