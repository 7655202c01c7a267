use clap::Parser;
use pvecm_crds::spec::file::without_defaults;
use pvecm_crds::spec::{Coverage, overlay};
use pvecm_crds::{PveCluster, PveClusterSpec, PveHost};
use serde_json::{Value, json};

use super::undo::Undo;
use super::{SpecCommand, nodes};
use crate::source::files::Facts;
use crate::source::present;

#[derive(Parser)]
struct Line {
    #[command(subcommand)]
    command: SpecCommand,
}

fn typed(spec: Value) -> PveClusterSpec {
    serde_json::from_value(spec).unwrap()
}

fn written(spec: PveClusterSpec) -> Value {
    without_defaults(&PveCluster::new("prod", spec))["spec"].take()
}

fn after(spec: Value, line: &str) -> Result<Value, String> {
    let mut spec = typed(spec);
    let host = json!({"metadata": {"name": "n1"}, "spec": {}, "status": {"hostname": "n1",
        "addresses": [{"interface": "eno3", "cidr": "10.3.0.1/24"}]}});
    let hosts = [("n1".parse().unwrap(), serde_json::from_value(host).unwrap())].into();
    let parsed = Line::try_parse_from(["pvecm"].into_iter().chain(line.split(' ')));
    match parsed.map_err(|error| error.to_string())?.command {
        SpecCommand::Link(command) => {
            command.edit(&mut spec, &hosts).map_err(|error| error.to_string())?;
        }
        SpecCommand::Migration(command) => command.edit(&mut spec, &hosts).unwrap(),
        SpecCommand::Accept(args) => {
            args.edit(&mut spec, &crashes()).map_err(|error| error.to_string())?;
        }
        other => panic!("{other:?}"),
    }
    Ok(written(spec))
}

/// A spec whose only link follows from the addresses.
fn by_addresses() -> Value {
    json!({"nodes": [{"name": "n1", "addresses": [{"link": 0, "address": "10.0.0.1"}]}]})
}

#[test]
fn a_new_link_keeps_the_link_that_the_spec_does_not_list() {
    let spec = after(by_addresses(), "link add 10.1.0.7/24").unwrap();
    assert_eq!(spec["links"], json!([{"number": 0}, {"number": 1, "network": "10.1.0.0/24"}]));
    assert_eq!(after(spec.clone(), "link add 10.1.0.0/24").unwrap(), spec);
    let spec = after(spec, "link remove 0").unwrap();
    assert_eq!(spec["links"], json!([{"number": 1, "network": "10.1.0.0/24"}]));
    assert_eq!(spec["nodes"][0]["addresses"], Value::Null);
}

#[test]
fn a_wrong_link_or_network_is_named() {
    let error = |line| after(by_addresses(), line).unwrap_err();
    assert_eq!(error("link move 3 10.1.0.0/24"), "the cluster has no link 3; its links are 0");
    assert!(error("link remove 0").starts_with("link 0 is the only link"));
    assert!(error("link add 10.1.0.0").contains("expected a network such as"));
    assert!(error("link add 10.0.0.0/24 --interface eno2").starts_with("link 0 uses 10.0.0.0/24"));
    assert!(
        error("link add 10.3.0.0/24 --interface eno2").starts_with("n1 has 10.3.0.1/24 on eno3")
    );
}

#[test]
fn a_preferred_link_has_the_highest_priority() {
    for (other, expected) in
        [(json!(null), [1, 11]), (json!(20), [20, 30]), (json!(255), [254, 255])]
    {
        let spec = json!({"nodes": [], "links": [{"number": 0, "priority": other}, {"number": 1}]});
        let spec = after(spec, "link prefer 1").unwrap();
        assert_eq!([0, 1].map(|at| spec["links"][at]["priority"].as_u64().unwrap()), expected);
        assert_eq!(after(spec.clone(), "link prefer 1").unwrap(), spec);
    }
}

#[test]
fn migration_set_keeps_what_it_does_not_name() {
    let spec = after(json!({"nodes": []}), "migration set --network 10.3.0.0/24").unwrap();
    assert_eq!(spec["migration"], json!({"type": "Secure", "network": "10.3.0.0/24"}));
    let spec = after(spec, "migration set --type insecure").unwrap();
    let spec = after(spec, "migration set --network none").unwrap();
    assert_eq!(
        spec["migration"],
        json!({"type": "Insecure", "unencryptedTraffic": "Accepted", "network": "None"})
    );
}

#[test]
fn a_new_node_gets_its_address_beside_the_others() {
    let host = |cidr: &str| -> PveHost {
        let status = json!({"hostname": "N2", "addresses": [{"interface": "eth0", "cidr": cidr}]});
        serde_json::from_value(json!({"metadata": {"name": "n2"}, "spec": {}, "status": status}))
            .unwrap()
    };
    let mut spec = typed(by_addresses());
    assert!(
        crate::commands::members::with(&mut spec, &host("10.9.0.2/24"), None)
            .unwrap_err()
            .to_string()
            .contains("on link 0 is not clear")
    );
    crate::commands::members::with(&mut spec, &host("10.0.0.2/24"), None).unwrap();
    assert_eq!(
        json!(spec.nodes[1]),
        json!({"name": "N2", "addresses": [{"link": 0, "address": "10.0.0.2"}]})
    );
}

fn conf(nodes: &[&str], totem: &str) -> String {
    let node = |(id, ring): (u8, &&str)| {
        format!("node {{\nname: n{id}\nnodeid: {id}\nquorum_votes: 1\n{ring}\n}}\n")
    };
    let nodes: String = (1..).zip(nodes).map(node).collect();
    format!(
        "nodelist {{\n{nodes}}}\nquorum {{\nprovider: corosync_votequorum\n}}\ntotem {{\ncluster_name: prod\nconfig_version: 4\nversion: 2\n{totem}\n}}\n"
    )
}

fn undone(before: &str, after: &str, spec: Value) -> Result<Value, String> {
    let mut spec = typed(spec);
    let result = Undo::between(before, after, &Facts::new()).and_then(|undo| undo.edit(&mut spec));
    result.map(|()| written(spec)).map_err(|error| error.to_string())
}

const ONE: &str = "ring0_addr: 10.0.0.1";

#[test]
fn undo_writes_the_earlier_values_and_keeps_the_rest() {
    let spec = json!({"nodes": [{"name": "n1"}], "links": [{"number": 0, "network": "10.2.0.0/24"}, {"number": 1}], "totem": {"mtuBytes": 1400}});
    let later = conf(
        &["ring0_addr: 10.2.0.1\nring1_addr: 10.1.0.1"],
        "token: 9000\ntoken_coefficient: 200",
    );
    let spec = undone(&conf(&[ONE], "token_coefficient: 125"), &later, spec).unwrap();
    assert_eq!(
        spec["totem"],
        json!({"mtuBytes": 1400, "tokenMillis": 3000, "tokenCoefficientMillis": 125})
    );
    assert_eq!(
        (&spec["links"], &spec["nodes"]),
        (&json!([{"number": 0}]), &by_addresses()["nodes"])
    );
}

#[test]
fn undo_says_what_it_cannot_undo() {
    let one = conf(&[ONE], "");
    let two = conf(&[ONE, "ring0_addr: 10.0.0.2"], "");
    let error = |before: &str, after: &str| undone(before, after, by_addresses()).unwrap_err();
    assert!(error(&two, &one).ends_with("`kubectl pvecm node add root@n2`"));
    assert!(error(&one, &two).ends_with("`kubectl pvecm node remove n2`"));
    assert!(
        error(&one, &conf(&[ONE], "consensus: 9000")).starts_with("`consensusMillis` had no value")
    );
    assert!(error(&one, &one).contains("no field"));
}

#[test]
fn a_warning_is_accepted_once_and_withdrawn_from_both_lists() {
    let mut spec = by_addresses();
    spec["acceptedRisks"] = json!(["SharedCard"]);
    let spec = after(spec, "accept sharedcard --node n1").unwrap();
    assert_eq!(spec["acceptedProblems"], json!([{"code": "SharedCard", "node": "n1"}]));
    assert_eq!(after(spec.clone(), "accept SharedCard --node n1").unwrap(), spec);
    assert_eq!(after(spec, "accept SharedCard --withdraw").unwrap(), by_addresses());
}

#[test]
fn a_wrong_code_or_node_and_a_critical_problem_are_not_accepted() {
    let error = |line| after(by_addresses(), line).unwrap_err();
    assert!(error("accept SshStoped").contains("no problem has this code"));
    assert!(error("accept SplitBrain").contains("a critical problem cannot be accepted"));
    assert_eq!(
        error("accept SshStopped --node n9"),
        "the cluster has no node n9; its nodes are n1"
    );
    assert!(
        error("accept SshStopped --withdraw")
            .starts_with("SshStopped is not accepted for all nodes")
    );
}

#[test]
fn a_link_can_be_named_by_its_network() {
    let spec = after(by_addresses(), "link add 10.1.0.0/24").unwrap();
    assert_eq!(
        after(spec.clone(), "link prefer 10.1.0.0/24"),
        after(spec.clone(), "link prefer 1")
    );
    assert_eq!(after(spec.clone(), "link add 10.0.0.0/24").unwrap(), spec);
    assert!(after(spec, "link prefer 10.7.0.0/24").unwrap_err().contains("no link in 10.7.0.0/24"));
}

#[test]
fn keeping_a_manual_edit_copies_only_what_the_spec_manages() {
    let mut spec = by_addresses();
    spec["totem"] = json!({"tokenMillis": 3000, "mtuBytes": 1400, "keyGeneration": 2});
    let file = conf(
        &["ring0_addr: 10.0.0.1\nring1_addr: 10.1.0.1"],
        "token: 5000\ntoken_coefficient: 200",
    );
    let description = present::of_file(&file, &Facts::new()).unwrap();
    let spec = written(overlay(&typed(spec), &description, Coverage::Stated).unwrap());
    assert_eq!(spec["totem"], json!({"tokenMillis": 5000, "keyGeneration": 2}));
    assert_eq!(spec["nodes"][0]["addresses"][1], json!({"link": 1, "address": "10.1.0.1"}));
}

#[test]
fn all_obstacles_of_a_new_node_are_found_before_its_agent_is_installed() {
    let spec = serde_json::from_value(crate::fake::cluster()["spec"].take()).unwrap();
    let facts = crate::provision::ssh::Facts {
        hostname: "n1".to_owned(),
        guests: vec!["100".to_owned()],
        addresses: vec!["10.0.0.4/24".parse().unwrap()],
        ..Default::default()
    };
    let flags: Vec<_> =
        nodes::hindrances(&spec, &facts, false).into_iter().map(|it| it.1).collect();
    assert_eq!(flags, [Some("--with-guests"), Some("--name NAME --allow-host-edits"), None]);
}

#[test]
fn a_new_host_is_checked_for_the_networks_that_the_spec_configures() {
    let mut spec: PveClusterSpec =
        serde_json::from_value(crate::fake::cluster()["spec"].take()).unwrap();
    let network = "10.0.1.0/24".to_owned();
    spec.networks.push(pvecm_crds::cluster::HostNetwork::new(network, "eno2".to_owned(), None));
    let found = |interface: &str, address: &str, allows_edits| {
        let facts = crate::provision::ssh::Facts {
            hostname: "n4".to_owned(),
            interfaces: vec![interface.to_owned()],
            addresses: vec![address.parse().unwrap()],
            ..Default::default()
        };
        nodes::address_hindrances(&spec, &facts, allows_edits)
    };
    assert_eq!(found("eno2", "10.0.0.4/24", false)[0].1, Some("--allow-host-edits"));
    assert!(found("eth1", "10.0.0.4/24", true)[0].0.starts_with("n4 has no interface eno2"));
    assert_eq!(found("eno2", "10.0.0.4/24", true), []);
    assert_eq!(found("eth1", "10.0.1.4/24", false), []);
}

/// n1 has a crash of the future, so that its entry never expires.
fn crashes() -> Vec<pvecm_crds::problem::Problem> {
    let crash = json!({"code": "NodeCrashed", "severity": "Risk", "node": "n1", "headline": "",
        "since": "2200-01-01T00:00:00Z"});
    vec![serde_json::from_value(crash).unwrap()]
}

#[test]
fn a_reboot_is_dismissed_with_its_time_and_old_dismissals_go() {
    let mut spec = by_addresses();
    spec["acceptedProblems"] = json!([{"code": "NodeReset", "at": "2020-01-01T00:00:00Z"}]);
    let spec = after(spec, "accept NodeCrashed").unwrap();
    let entry = json!({"code": "NodeCrashed", "node": "n1", "at": "2200-01-01T00:00:00Z"});
    assert_eq!(spec["acceptedProblems"], json!([entry]));
    let by_time = "accept NodeCrashed --node n1 --at 2200-01-01T00:00:00Z";
    assert_eq!(after(by_addresses(), by_time).unwrap(), spec);
    assert_eq!(after(spec, "accept NodeCrashed --node n1 --withdraw").unwrap(), by_addresses());
    assert!(after(by_addresses(), "accept NodeReset").unwrap_err().starts_with("no NodeReset is"));
}

#[test]
fn a_node_that_does_not_work_is_not_accepted_but_an_old_entry_can_be_withdrawn() {
    let error = after(by_addresses(), "accept DatabaseDamaged --node n1").unwrap_err();
    assert!(error.starts_with("DatabaseDamaged means that a node does not work"), "{error}");
    let mut spec = by_addresses();
    spec["acceptedProblems"] = json!([{"code": "DatabaseDamaged"}]);
    assert_eq!(after(spec, "accept DatabaseDamaged --withdraw").unwrap(), by_addresses());
}
