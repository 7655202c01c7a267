//! The repairs that the health checks lead to (ADR 27).

use super::rejoin::finding_of_n3;
use super::rescue::{adding, cut};
use super::restore::{cluster, file};
use super::world::{World, host, link};
use crate::change::ConfText;
use crate::guard::prove;
use crate::health::{Code, Problem, Subject};
use crate::plan::{Symptoms, propose};
use crate::pve::references::{Reference, ReferenceKind};
use crate::reason::Cause;
use crate::rollout::ManagedCluster;
use crate::situation::Situation;
use crate::situation::observed::FileView;

pub(crate) fn symptoms(code: Code, nodes: &[&str]) -> Symptoms {
    let problem = |node: &&str| {
        Problem::new(
            code,
            Subject { link: Some(link(0)), node: Some((*node).to_owned()), ..Subject::default() },
            "",
        )
    };
    Symptoms { problems: nodes.iter().map(problem).collect(), ..Symptoms::default() }
}

/// The summary of the next plan, which the guards must accept, or else why there is none.
fn next(world: &World, symptoms: &Symptoms) -> Result<String, String> {
    let situation = Situation { symptoms: Some(symptoms), ..world.situation() };
    let planned = propose(situation);
    let plan = planned.plan.ok_or(planned.report.sentence)?;
    assert_eq!(prove(plan.clone(), situation).map(drop), Ok(()));
    Ok(plan.summary)
}

/// Asserts the reason of the conditions.
#[track_caller]
fn assert_stalled(world: &World, symptoms: &Symptoms, cause: Cause) {
    let mut state = ManagedCluster::for_preview(world.situation());
    state.symptoms = Some(symptoms.clone());
    let step = state.decide();
    assert_eq!(step.reason(), cause.page(), "{}", step.status);
    assert_eq!(step.status.reason(), cause.into());
}

/// All nodes have moved to other addresses in the network of link 0.
pub(crate) fn renumbered() -> World {
    let mut world = cut(cluster());
    for number in 1..=3 {
        let network = world.desired.links[0].network.unwrap();
        let address = network.hosts().nth(100 + usize::try_from(number).unwrap()).unwrap();
        world.host(number).addresses = [format!("{address}/24").parse().unwrap()].into();
    }
    world
}

#[test]
fn a_damaged_database_is_replaced_only_if_all_other_copies_are_there() {
    let damaged = |mut world: World| {
        (world.host(3).pmxcfs_file, world.host(3).pmxcfs_writable) = (None, false);
        next(&world, &symptoms(Code::DatabaseDamaged, &["n3"]))
    };
    assert!(damaged(cluster()).unwrap().starts_with("Back up the damaged database of n3"));
    let mut silent = cluster();
    silent.host(2).connected = false;
    assert!(damaged(silent).is_err());
    assert!(damaged(cut(cluster())).is_err());
}

#[test]
fn keys_wait_for_a_pmxcfs_that_hangs() {
    for code in [Code::PmxcfsHangs, Code::PmxcfsOutdated] {
        let mut both = symptoms(Code::HostKeyChanged, &["n1"]);
        assert!(
            next(&cluster(), &both).unwrap().starts_with("Exchange the present SSH keys of n1")
        );
        both.problems.extend(symptoms(code, &["n2"]).problems);
        assert!(next(&cluster(), &both).unwrap().starts_with("Restart pve-cluster on n2"));
    }
}

#[test]
fn a_certificate_that_pveproxy_has_not_loaded_is_not_renewed() {
    let summary = next(&cluster(), &symptoms(Code::CertificateNotLoaded, &["n2"]));
    assert_eq!(summary.unwrap(), "Run pvecm updatecerts on n2, and reload pveproxy");
}

#[test]
fn renumbered_nodes_restart_with_their_new_addresses() {
    let summary =
        next(&renumbered(), &symptoms(Code::AddressMissing, &["n1", "n2", "n3"])).unwrap();
    assert!(
        summary.starts_with("Restart corosync on all nodes with")
            && summary.contains(".104 for n3"),
        "{summary}"
    );
}

#[test]
fn no_rescue_or_reunion_is_planned_while_a_precondition_of_corosync_fails() {
    let of_rescue = (cut(adding()), symptoms(Code::LinkDown, &["n1"]));
    let of_reunion = (renumbered(), symptoms(Code::AddressMissing, &["n1", "n2", "n3"]));
    for (world, found) in [of_rescue, of_reunion] {
        let is_planned = |code, link| {
            let mut health = finding_of_n3(code);
            health.get_mut(&host(3)).unwrap().findings[0].subject.link = link;
            let world = world.reporting(&health);
            let situation = Situation { symptoms: Some(&found), ..world.situation() };
            propose(situation).plan.is_some()
        };
        assert!(is_planned(Code::SshStopped, None));
        assert!(is_planned(Code::RingNameMoved, Some(link(0))), "that name resolves");
        assert!(!is_planned(Code::RingNameMoved, None));
        assert!(!is_planned(Code::DiskReadOnly, None));
    }
}

#[test]
fn partitions_that_have_both_changed_guests_are_not_merged() {
    let found = symptoms(Code::AddressMissing, &["n1", "n2", "n3"]);
    let mut world = renumbered();
    world.host(1).health.newest_guests = Some([(100, 5), (101, 9)].into());
    world.host(2).health.newest_guests = Some([(100, 5)].into());
    assert!(next(&world, &found).is_ok());
    world.host(2).health.newest_guests = Some([(100, 7)].into());
    let why = next(&world, &found).unwrap_err();
    assert!(why.contains("n2 lacks the configuration of guest 101"), "{why}");
    assert_stalled(&world, &found, Cause::MergeLosesGuests);
}

#[test]
fn a_node_with_a_guest_under_ha_does_not_become_standalone_alone() {
    let mut world = cut(cluster());
    world.desired.nodes.pop();
    world.host(3).lives_alone = true;
    let kind = ReferenceKind::HaResource;
    let name = "vm:100".to_owned();
    world.host(3).references.insert(Reference { kind, name, names_others: false });
    let found = symptoms(Code::NodeCutOff, &["n3"]);
    assert_stalled(&world, &found, Cause::GuestWouldRunTwice);
}

#[test]
fn a_missing_brace_is_restored_when_corosync_runs_nowhere() {
    let mut world = cut(cluster());
    let sound = world.host(1).disk_file.clone().unwrap();
    let text = sound.text.as_ref().unwrap().trim_end().strip_suffix('}').unwrap().to_owned();
    let broken = FileView::from(&ConfText::new(sound.version.unwrap(), text));
    for number in 1..=3 {
        let view = world.host(number);
        (view.disk_file, view.pmxcfs_file) = (Some(broken.clone()), Some(broken.clone()));
        view.running_version = None;
    }
    let found = symptoms(Code::ConfigRefused, &["n1", "n2", "n3"]);
    assert!(next(&world, &found).unwrap().contains("brace"));
}

#[test]
fn the_administrator_chooses_among_files_of_one_version() {
    let mut world = cut(cluster());
    let text = world.host(2).disk_file.as_ref().unwrap().text.clone().unwrap();
    let other = file(&text.replace("totem {", "totem {\n  token: 9000"));
    let mut found = symptoms(Code::ConfigsDisagree, &["n2"]);
    world.host(2).disk_file = Some(other.clone());
    assert!(next(&world, &found).unwrap_err().contains("none is clearly right"));
    assert_stalled(&world, &found, Cause::ConfigChoiceNeeded);
    found.chosen_config = Some(other.digest.to_string());
    assert!(next(&world, &found).unwrap().contains("on n2"));
}

#[test]
fn a_name_gets_no_successor_outside_the_network_that_the_others_still_use() {
    let without_management_address = |nodes: &[u32]| {
        let mut world = cluster();
        for number in 1..=3 {
            let address: ipnet::IpNet = format!("192.0.2.{number}/24").parse().unwrap();
            world.host(number).fitness.name_addresses = Some([address.addr()].into());
            if !nodes.contains(&number) {
                world.host(number).addresses.insert(address);
            }
        }
        next(&world, &symptoms(Code::HostNameWrong, &["n3"])).ok()
    };
    assert!(without_management_address(&[1, 2, 3]).unwrap().starts_with("Correct /etc/hosts"));
    assert_eq!(without_management_address(&[3]), None);
}

#[test]
fn only_an_authority_that_has_signed_itself_is_reissued() {
    let of_component = |component: &str| {
        let problem = Problem::new(Code::AuthorityExpires, Subject::default().part(component), "");
        Symptoms { problems: vec![problem], ..Symptoms::default() }
    };
    let world = cluster();
    assert!(next(&world, &of_component("pve-root-ca.pem")).unwrap().starts_with("Reissue"));
    assert!(next(&world, &of_component("CN=Company")).is_err());
}
