//! The checks before and after a stage. They are pure functions of one observation.

use pvecm_core::change::{ConfText, Course, Parent, Probe, Stage};
use pvecm_core::conf::{Config, Document, values_at_start};
use pvecm_core::ids::{ConfigVersion, LinkNumber, NodeId};
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::state::HostState;
use pvecm_core::protocol::WhichConfig;

use crate::paths::asks;
use crate::ports::CorosyncView;

/// Checks that the stage has taken effect on this host, and returns the first failure. Only
/// observed state counts, never a command's exit status (facts/corosync.md 4).
pub fn holds(stage: &Stage, me: Option<NodeId>, observed: &HostState) -> Result<(), String> {
    // A stage that restarts corosync on all nodes at once writes /etc/pve only after these checks
    // have passed.
    let outage = stage.course == Course::Outage;
    if outage {
        runs_everywhere(&stage.config, observed)?;
    } else {
        check_applied(&stage.config, observed)?;
    }
    let Some(corosync) = &observed.corosync else {
        return Err("corosync is not running".to_owned());
    };
    let members = stage.group.keys().chain(stage.joining.keys());
    let others: Vec<NodeId> = members.copied().filter(|node| Some(*node) != me).collect();
    let starts = outage || me.is_some_and(|me| stage.joining.contains_key(&me));
    // Check links first. They take longest to come up, while the many cmap values are correct right
    // after the reload.
    let is_link = |probe: &&Probe| matches!(probe, Probe::LinkConnected { .. });
    let rest = stage.probes.iter().filter(|probe| !is_link(probe));
    stage.probes.iter().filter(is_link).chain(rest).try_for_each(|probe| match probe {
        Probe::StartedWith { key, value } if starts => {
            let started = observed.started.get(key);
            if started == Some(value) {
                return Ok(());
            }
            let shown = started.map_or("(unknown)", String::as_str);
            Err(format!("corosync was started with {key} {shown}, not {value}"))
        }
        Probe::LinkConnected { link } => down(corosync, *link, &others).map_or(Ok(()), |node| {
            let passage = passage(me, (*link, node), observed).unwrap_or_default();
            Err(format!("link {link} to node {node} is not connected{passage}"))
        }),
        probe => check_probe(probe, corosync),
    })
}

/// Returns the first of these nodes to which the link is not connected.
fn down(corosync: &CorosyncView, link: LinkNumber, others: &[NodeId]) -> Option<NodeId> {
    let is_down = |node: &&NodeId| corosync.links.get(&(**node, link)) != Some(&true);
    others.iter().find(is_down).copied()
}

/// Returns a hint about the firewall rule that a disconnected link needs. A firewall is the likely
/// cause, because ping worked before the stage began.
fn passage(me: Option<NodeId>, at: (LinkNumber, NodeId), observed: &HostState) -> Option<String> {
    let config = observed.disk_conf.as_ref()?.config()?;
    let request =
        asks(config, None, me?).into_iter().find(|request| (request.link, request.node) == at)?;
    let passage = request.passage(config, &observed.addresses);
    Some(format!("; if {} answers ping at {}, {passage}", request.name, request.address))
}

/// Checks that /etc/pve, the local disk and corosync all have the configuration, and that this host
/// is quorate and /etc/pve is writable.
pub fn check_applied(config: &ConfText, observed: &HostState) -> Result<(), String> {
    if !observed.mounted {
        return Err("pmxcfs is not mounted at /etc/pve".to_owned());
    }
    check_contents("/etc/pve/corosync.conf", observed.pmxcfs_conf.as_deref(), config)?;
    runs_everywhere(config, observed)
}

/// Like [`check_applied`], but ignores the file in /etc/pve.
fn runs_everywhere(config: &ConfText, observed: &HostState) -> Result<(), String> {
    let Some(corosync) = &observed.corosync else {
        return Err("corosync is not running".to_owned());
    };
    check_contents("/etc/corosync/corosync.conf", observed.disk_conf.as_deref(), config)?;
    runs(observed, config.version)?;
    every_member_runs(corosync, config.version)?;
    if !corosync.quorate {
        return Err("this host is not in the quorate partition".to_owned());
    }
    if observed.writable { Ok(()) } else { Err("/etc/pve is read-only".to_owned()) }
}

/// Checks that a file contains exactly this configuration.
pub fn check_contents(place: &str, bytes: Option<&[u8]>, config: &ConfText) -> Result<(), String> {
    if bytes == Some(config.text.as_bytes()) {
        return Ok(());
    }
    Err(format!("{place} differs from the expected file with config_version {}", config.version))
}

fn runs(observed: &HostState, version: ConfigVersion) -> Result<(), String> {
    match observed.running_version() {
        Some(running) if running == version => Ok(()),
        Some(running) => {
            Err(format!("corosync on this host runs version {running}, not {version}"))
        }
        None => Err("corosync reports no config_version".to_owned()),
    }
}

/// Each member broadcasts its version after a reload, so one host can check all of them.
fn every_member_runs(corosync: &CorosyncView, version: ConfigVersion) -> Result<(), String> {
    let expected = version.to_string();
    for node in &corosync.members {
        let value = |key: &str| corosync.values.get(&format!("runtime.members.{node}.{key}"));
        if value("status").map(String::as_str) != Some("joined") {
            return Err(format!("node {node} has not joined yet"));
        }
        let running = value("config_version").map_or("none", String::as_str);
        if running != expected {
            return Err(format!("node {node} runs version {running}, not {version}"));
        }
    }
    Ok(())
}

fn check_probe(probe: &Probe, corosync: &CorosyncView) -> Result<(), String> {
    match probe {
        Probe::RunningValue { key, value } => {
            let running = corosync.values.get(key);
            if running == value.as_ref() {
                return Ok(());
            }
            let shown =
                |value: Option<&String>| value.map_or("absent".to_owned(), |v| format!("`{v}`"));
            Err(format!("running {key} is {}, not {}", shown(running), shown(value.as_ref())))
        }
        // Checked elsewhere: `StartedWith` and `LinkConnected` by `holds`, and `AuthkeyTaken`,
        // which takes time, by `authkey::Proof`.
        Probe::StartedWith { .. } | Probe::AuthkeyTaken {} | Probe::LinkConnected { .. } => Ok(()),
        Probe::Membership { nodes } => {
            if nodes.iter().copied().eq(corosync.members.iter().copied()) {
                return Ok(());
            }
            let members: Vec<String> = corosync.members.iter().map(NodeId::to_string).collect();
            Err(format!("the membership is {}", members.join(", ")))
        }
    }
}

/// Checks that the configuration from before the stage (its parent) is fully applied and that this
/// host is quorate.
pub fn parent_is_active(parent: Option<&Parent>, observed: &HostState) -> Result<(), String> {
    parent_is_on_disk(parent, observed)?;
    if observed.quorate() {
        Ok(())
    } else {
        Err("this host is not in the quorate partition".to_owned())
    }
}

/// Checks that both copies of corosync.conf contain the configuration from before the stage, and
/// that corosync runs it. Quorum is not required.
pub fn parent_is_on_disk(parent: Option<&Parent>, observed: &HostState) -> Result<(), String> {
    let Some(parent) = parent else {
        return Err("the stage has no parent configuration".to_owned());
    };
    let is_parent =
        |file: &Option<ConfFile>| file.as_ref().is_some_and(|file| file.digest() == parent.digest);
    if !is_parent(&observed.pmxcfs_conf) {
        return Err("/etc/pve/corosync.conf is not the file that the stage starts from".to_owned());
    }
    if !is_parent(&observed.disk_conf) {
        return Err(
            "/etc/corosync/corosync.conf is not the file that the stage starts from".to_owned()
        );
    }
    runs(observed, parent.version)
}

/// Checks that the existing links which the stage relies on are connected now. Otherwise, if one
/// failed after planning, the stage could remove the last working link between two nodes.
pub fn links_are_connected(stage: &Stage, corosync: Option<&CorosyncView>) -> Result<(), String> {
    let Some(corosync) = corosync else { return Err("corosync is not running".to_owned()) };
    let down = |link: LinkNumber| {
        let mut pairs = corosync
            .links
            .iter()
            .filter(|((node, number), _)| *number == link && stage.group.contains_key(node));
        pairs.find(|(_, connected)| !**connected).map(|((node, _), _)| *node)
    };
    let probed = stage.probes.iter().filter_map(|probe| match probe {
        Probe::LinkConnected { link } => Some(*link),
        Probe::RunningValue { .. }
        | Probe::StartedWith { .. }
        | Probe::AuthkeyTaken {}
        | Probe::Membership { .. } => None,
    });
    for link in probed {
        if let Some(node) = down(link) {
            return Err(format!("link {link} to node {node} is not connected"));
        }
    }
    Ok(())
}

/// Identifies which of the stage's configurations these bytes are. `New` takes precedence, because
/// it equals the previous configuration in a stage that writes nothing.
#[must_use]
pub fn which(stage: &Stage, parent: Option<&str>, bytes: Option<&[u8]>) -> WhichConfig {
    let Some(bytes) = bytes else {
        return if parent.is_none() { WhichConfig::Parent } else { WhichConfig::Other };
    };
    if bytes == stage.config.text.as_bytes() {
        WhichConfig::New
    } else if stage.back.as_ref().is_some_and(|back| bytes == back.text.as_bytes()) {
        WhichConfig::Back
    } else if parent.is_some_and(|parent| bytes == parent.as_bytes()) {
        WhichConfig::Parent
    } else {
        WhichConfig::Other
    }
}

/// While corosync restarts on all nodes at once, identifies the configuration that is both on the
/// local disk and running.
#[must_use]
pub fn running_config(stage: &Stage, parent: Option<&str>, observed: &HostState) -> WhichConfig {
    if stage.course != Course::Outage {
        return WhichConfig::Other;
    }
    let on_disk = which(stage, parent, observed.disk_conf.as_deref());
    let version = observed.disk_conf.as_ref().and_then(ConfFile::version);
    let runs = version.is_some() && version == observed.running_version();
    if runs && was_started_with(stage, on_disk, observed) { on_disk } else { WhichConfig::Other }
}

/// Whether the values that corosync reads only at startup match this configuration. A reload
/// triggered by pmxcfs does not change them (facts/corosync.md 5.6). Values are assumed to match if
/// the agent did not see the start.
fn was_started_with(stage: &Stage, text: WhichConfig, observed: &HostState) -> bool {
    let values = |conf: &ConfText| {
        let config = Config::read(&Document::parse(conf.text.as_bytes()));
        config.as_ref().map(values_at_start).unwrap_or_default()
    };
    let new = values(&stage.config);
    let old = stage.back.as_ref().map(values).unwrap_or_default();
    let expected = if text == WhichConfig::New { &new } else { &old };
    let mut changed = expected.iter().filter(|(key, _)| new.get(*key) != old.get(*key));
    changed.all(|(key, value)| observed.started.get(key).is_none_or(|started| started == value))
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};
    use std::sync::Arc;

    use pvecm_core::change::Risk;

    use super::*;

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

    /// The administrator sees this message when the stage is rolled back.
    #[test]
    fn disconnected_link_error_includes_a_firewall_hint() {
        let mut stage = stage(&[0, 1]);
        let nodes = [1, 2].map(|id| {
            format!(
                "  node {{\n    name: n{id}\n    nodeid: {id}\n    ring1_addr: 10.1.0.{id}\n  }}\n"
            )
        });
        let text = format!(
            "totem {{\n  version: 2\n  cluster_name: prod\n  config_version: 5\n}}\nnodelist \
             {{\n{}}}\nquorum {{\n  provider: corosync_votequorum\n}}\n",
            nodes.concat()
        );
        stage.config = ConfText::new(ConfigVersion(5), text.clone());
        let mut observed = good();
        (observed.pmxcfs_conf, observed.disk_conf) = (Some(file(&text)), Some(file(&text)));
        let refused = holds(&stage, Some(node(1)), &observed).unwrap_err();
        let expected = "link 1 to node 2 is not connected; if n2 answers ping at 10.1.0.2, UDP \
                        port 5406 is blocked between 10.1.0.1 and 10.1.0.2;";
        assert!(refused.starts_with(expected), "{refused}");
        running(&mut observed).links.insert((node(2), LinkNumber::try_from(1).unwrap()), true);
        assert_eq!(holds(&stage, Some(node(1)), &observed), Ok(()));
        running(&mut observed).links.insert((node(2), LinkNumber::ZERO), false);
        let refused = holds(&stage, Some(node(1)), &observed).unwrap_err();
        assert_eq!(refused, "link 0 to node 2 is not connected", "link 0 is not in the file");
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
        let (new, back) = (text(5, "ipv4"), text(6, "ipv4-6"));
        let (course, back) = (Course::Outage, Some(back));
        let stage = Stage { course, config: new.clone(), back: back.clone(), ..stage(&[]) };
        let runs = |conf: &ConfText, started: &str| {
            let mut observed = good();
            observed.disk_conf = Some(file(&conf.text));
            set(&mut observed, "totem.config_version", &conf.version.to_string());
            observed.started = [("totem.ip_version".to_owned(), started.to_owned())].into();
            running_config(&stage, None, &observed)
        };
        let back = back.unwrap();
        assert_eq!(
            (runs(&new, "ipv4"), runs(&back, "ipv4-6")),
            (WhichConfig::New, WhichConfig::Back)
        );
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
}
