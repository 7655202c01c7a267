//! Tests of the checks that read the running corosync.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::*;
use crate::change::{Course, Parent, Risk};
use crate::kinds::restart::host::running_config;
use crate::node::conf_file::ConfFile;
use crate::node::precheck::{links_are_connected, parent_is_active};

const TEXT: &str = "totem {\n  config_version: 5\n}\n";

fn node(id: u32) -> NodeId {
    NodeId::try_from(id).unwrap()
}

fn config() -> ConfText {
    ConfText::new(ConfigVersion(5), TEXT.to_owned())
}

fn file(text: &str) -> ConfFile {
    text.as_bytes().to_vec().into()
}

/// A host with the configuration applied, in a two-node cluster with one link.
fn good() -> HostState {
    let key = |key: &str, value: &str| (key.to_owned(), value.to_owned());
    let values = BTreeMap::from([
        key("totem.config_version", "5"),
        key("runtime.members.1.status", "joined"),
        key("runtime.members.1.config_version", "5"),
        key("runtime.members.2.status", "joined"),
        key("runtime.members.2.config_version", "5"),
    ]);
    HostState {
        corosync: Some(CorosyncView {
            values: values.into(),
            links: BTreeMap::from([((node(2), LinkNumber::try_from(0).unwrap()), true)]),
            quorate: true,
            members: BTreeSet::from([node(1), node(2)]),
            local: Some(node(1)),
            ..CorosyncView::default()
        }),
        mounted: true,
        writable: true,
        pmxcfs_conf: Some(file(TEXT)),
        disk_conf: Some(file(TEXT)),
        ..HostState::default()
    }
}

fn running(observed: &mut HostState) -> &mut CorosyncView {
    observed.corosync.as_mut().unwrap()
}

fn set(observed: &mut HostState, key: &str, value: &str) {
    Arc::make_mut(&mut running(observed).values).insert(key.to_owned(), value.to_owned());
}

#[test]
fn applied_requires_both_files_and_every_member() {
    assert_eq!(check_applied(&config(), &good()), Ok(()));
    let breaks: [fn(&mut HostState); 10] = [
        |observed| observed.corosync = None,
        |observed| observed.mounted = false,
        |observed| observed.writable = false,
        |observed| observed.pmxcfs_conf = None,
        |observed| observed.disk_conf = Some(file("other")),
        |observed| running(observed).quorate = false,
        |observed| set(observed, "totem.config_version", "4"),
        |observed| set(observed, "runtime.members.2.config_version", "4"),
        |observed| set(observed, "runtime.members.2.status", "left"),
        |observed| _ = running(observed).members.insert(node(3)),
    ];
    for (at, break_it) in breaks.into_iter().enumerate() {
        let mut observed = good();
        break_it(&mut observed);
        assert!(check_applied(&config(), &observed).is_err(), "break {at}");
    }
}

#[test]
fn parent_is_checked_in_both_files_and_the_daemon() {
    let parent = Parent { version: ConfigVersion(5), digest: config().digest };
    assert_eq!(parent_is_active(Some(&parent), &good()), Ok(()));
    assert!(parent_is_active(None, &good()).is_err());
    let breaks: [fn(&mut HostState); 4] = [
        |observed| observed.pmxcfs_conf = Some(file("other")),
        |observed| observed.disk_conf = None,
        |observed| set(observed, "totem.config_version", "4"),
        |observed| running(observed).quorate = false,
    ];
    for (at, break_it) in breaks.into_iter().enumerate() {
        let mut observed = good();
        break_it(&mut observed);
        assert!(parent_is_active(Some(&parent), &observed).is_err(), "break {at}");
    }
}

#[test]
fn each_probe_reads_the_running_daemon() {
    let observed = good();
    let corosync = observed.corosync.as_ref().unwrap();
    let holds = |probe: Probe| check_probe(&probe, corosync).is_ok();
    let value = |value: Option<&str>| Probe::RunningValue {
        key: "totem.config_version".to_owned(),
        value: value.map(str::to_owned),
    };
    let membership =
        |ids: &[u32]| Probe::Membership { nodes: ids.iter().map(|id| node(*id)).collect() };
    assert!(holds(value(Some("5"))) && !holds(value(Some("6"))) && !holds(value(None)));
    assert!(holds(membership(&[1, 2])));
    assert!(!holds(membership(&[1])) && !holds(membership(&[1, 2, 3])));
}

#[test]
fn each_probed_link_must_be_connected_to_every_other_member() {
    let stage = stage(&[0, 1]);
    let mut observed = good();
    let down = |link| Err(CheckFailure::LinkDown { link, node: node(2) });
    let second = LinkNumber::try_from(1).unwrap();
    assert_eq!(holds(&stage, Some(node(1)), &observed), down(second));
    running(&mut observed).links.insert((node(2), second), true);
    assert_eq!(holds(&stage, Some(node(1)), &observed), Ok(()));
    running(&mut observed).links.insert((node(2), LinkNumber::ZERO), false);
    assert_eq!(holds(&stage, Some(node(1)), &observed), down(LinkNumber::ZERO));
}

/// pmxcfs may deliver the rollback configuration while corosync still uses its old start
/// values.
#[test]
fn full_restart_checks_the_start_values() {
    let text = |version: u64, family: &str| {
        let text = format!(
            "totem {{\n  version: 2\n  cluster_name: prod\n  config_version: {version}\n  \
                 ip_version: {family}\n}}\nnodelist {{\n  node {{\n    name: n1\n    nodeid: \
                 1\n    ring0_addr: 10.0.0.1\n  }}\n}}\nquorum {{\n  provider: \
                 corosync_votequorum\n}}\n"
        );
        ConfText::new(ConfigVersion(version), text)
    };
    let new = text(5, "ipv4");
    let back = text(6, "ipv4-6");
    let course = Course::Outage;
    let stage = Stage { course, config: new.clone(), back: Some(back.clone()), ..stage(&[]) };
    let runs = |conf: &ConfText, started: &str| {
        let mut observed = good();
        observed.disk_conf = Some(file(&conf.text));
        set(&mut observed, "totem.config_version", &conf.version.to_string());
        observed.started = [("totem.ip_version".to_owned(), started.to_owned())].into();
        running_config(&stage, None, &observed)
    };
    assert_eq!((runs(&new, "ipv4"), runs(&back, "ipv4-6")), (WhichConfig::New, WhichConfig::Back));
    assert_eq!(
        (runs(&new, "ipv4-6"), runs(&back, "ipv4")),
        (WhichConfig::Other, WhichConfig::Other)
    );
}

#[test]
fn start_values_are_checked_only_on_restarted_hosts() {
    let value = "rr".to_owned();
    let probe = Probe::StartedWith { key: "totem.link_mode".to_owned(), value };
    let mut stage = Stage { probes: vec![probe], ..stage(&[]) };
    stage.joining = [(node(2), "n2".parse().unwrap())].into();
    let mut observed = good();
    assert_eq!(holds(&stage, Some(node(1)), &observed), Ok(()));
    assert!(holds(&stage, Some(node(2)), &observed).is_err(), "the start values are unknown");
    observed.started = [("totem.link_mode".to_owned(), "passive".to_owned())].into();
    assert!(holds(&stage, Some(node(2)), &observed).is_err());
    observed.started = [("totem.link_mode".to_owned(), "rr".to_owned())].into();
    assert_eq!(holds(&stage, Some(node(2)), &observed), Ok(()));
}

/// A stage of nodes 1 and 2 after which these links must be connected.
fn stage(links: &[u32]) -> Stage {
    let link = |link: &u32| Probe::LinkConnected { link: LinkNumber::try_from(*link).unwrap() };
    Stage {
        summary: String::new(),
        risk: Risk::Live,
        course: Course::Write,
        group: [1, 2].map(|id| (node(id), format!("n{id}").parse().unwrap())).into(),
        joining: BTreeMap::new(),
        config: config(),
        back: None,
        actions: BTreeMap::new(),
        probes: links.iter().map(link).collect(),
        limits: BTreeMap::new(),
        confirm_timeout_secs: 10,
    }
}

#[test]
fn required_links_must_be_connected_before_the_stage() {
    let mut observed = good();
    assert_eq!(links_are_connected(&stage(&[0, 1]), observed.corosync.as_ref()), Ok(()));
    running(&mut observed).links.insert((node(2), LinkNumber::try_from(0).unwrap()), false);
    assert!(links_are_connected(&stage(&[0, 1]), observed.corosync.as_ref()).is_err());
    assert_eq!(links_are_connected(&stage(&[1]), observed.corosync.as_ref()), Ok(()));
    // A node that is listed but not started yet does not block the stage.
    let mut observed = good();
    running(&mut observed).links.insert((node(3), LinkNumber::try_from(0).unwrap()), false);
    assert_eq!(links_are_connected(&stage(&[0]), observed.corosync.as_ref()), Ok(()));
}
