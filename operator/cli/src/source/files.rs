//! Plans from files, without an API server.
//!
//! The cluster is assumed to be healthy: every listed node runs the given corosync.conf, is quorate
//! and has all links connected. The output lists these assumptions.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use anyhow::Context as _;
use ipnet::IpNet;
use jiff::Timestamp;
use kube::ResourceExt as _;
use pvecm_core::change::ConfText;
use pvecm_core::conf::{Config, Node};
use pvecm_core::health::HostHealth;
use pvecm_core::ids::{Digest, Fingerprint, HostName, NodeId};
use pvecm_core::pve::datacenter::DatacenterView;
use pvecm_core::pve::ha::HaState;
use pvecm_core::pve::inventory::InventoryState;
use pvecm_core::reason::Cause;
use pvecm_core::rollout::maintenance::Maintenance;
use pvecm_core::situation::Situation;
use pvecm_core::situation::desired::{DesiredCluster, DesiredNode};
use pvecm_core::situation::join_requirements::Fitness;
use pvecm_core::situation::observed::{Claim, FileView, HostView, KeyView, ObservedCluster};
use pvecm_core::situation::qdevice::{CertificateView, DeviceView, WitnessView};
use pvecm_crds::convert::Holder;
use pvecm_crds::host::ServedCluster;
use pvecm_crds::{PveCluster, PveHost, convert};

use super::plan::of_spec;
use crate::input::{Input, Invalid, Manifests};
use crate::output::render::plan_output::PlanOutput;

/// The files to plan from.
#[derive(Debug, Clone, Copy)]
pub struct Files<'a> {
    /// The desired `PveCluster`.
    pub spec: &'a Input,
    /// The current corosync.conf; `None` if there is no cluster yet.
    pub conf: Option<&'a Input>,
    /// The current datacenter.cfg, which need not be UTF-8.
    pub datacenter: Option<&'a Input>,
}

/// Plans from files. The `PveHost`s in `hosts` provide names, addresses, guests and keys.
pub fn answer(files: Files<'_>, hosts: Option<&Input>) -> anyhow::Result<PlanOutput> {
    let manifests = match Manifests::read(files.spec) {
        Ok(manifests) => manifests,
        Err(error) => return error.downcast_ref().and_then(invalid_spec).ok_or(error),
    };
    let cluster = &manifests.cluster(None)?.value;
    let conf = files.conf.map(Input::cluster_config).transpose()?;
    let hosts = hosts.map(Manifests::read_hosts).transpose()?.unwrap_or_default();
    match convert::desired(cluster) {
        Ok(desired) => {
            let datacenter = files.datacenter.map(Input::config).transpose()?;
            let facts = facts(&hosts)?;
            let witness = witness(cluster, &hosts, &facts)?;
            plan(&desired, conf.as_deref(), datacenter.as_deref(), &facts, witness)
        }
        Err(why) => Ok(PlanOutput::invalid(cluster.name_any(), &why)),
    }
}

/// The `InvalidSpec` output of `plan`, if a file's only fault is invalid values in one
/// `PveCluster`.
fn invalid_spec(invalid: &Invalid) -> Option<PlanOutput> {
    let [(kind, name)] = invalid.objects.as_slice() else { return None };
    (kind == "PveCluster" && !invalid.is_malformed)
        .then(|| PlanOutput::invalid(name.clone(), invalid))
}

/// The reports of the hosts, by name.
pub type Facts = BTreeMap<HostName, HostView>;

/// Reads the reports of the hosts from a file.
pub fn known(file: &Input) -> anyhow::Result<Facts> {
    facts(&Manifests::read_hosts(file)?)
}

/// The nodes of a corosync.conf as healthy members, each with the report of the host of that name.
/// `None` if the file cannot be parsed.
pub fn members(text: &str, facts: &Facts) -> Option<Facts> {
    let config = Config::parse(text).ok()?;
    let current = CurrentConfig::of(&config, text, facts);
    let member = |listed: &Node| {
        let name = listed.name.as_str();
        let known = facts.iter().find(|(_, facts)| facts.hostname == name);
        let host = match known {
            Some((host, _)) => host.clone(),
            None => name.to_lowercase().parse().ok()?,
        };
        let node = unmanaged(listed, host.clone());
        let view =
            HostView { claim: Claim::Free, ..view(&node, Some(&current), known.map(|k| k.1)) };
        Some((host, view))
    };
    config.nodes.iter().map(member).collect()
}

fn unmanaged(listed: &Node, host: HostName) -> DesiredNode {
    let name = listed.name.clone();
    let addresses = BTreeMap::new();
    DesiredNode { name, host, node_id: None, votes: None, addresses }
}

/// What these hosts have reported.
pub fn facts(hosts: &[PveHost]) -> anyhow::Result<Facts> {
    let view = |host: &PveHost| {
        let view =
            convert::host_view(host, (true, Timestamp::now()), "", None).with_context(|| {
                let name = host.name_any();
                format!(
                    "cannot read the status of PveHost {name}; correct or remove it in the file"
                )
            })?;
        // A file that was written by hand does not mention HA, and then counts like no file.
        let mentions_ha = host.status.as_ref().is_some_and(|status| status.ha.is_some());
        let ha = if mentions_ha { view.ha } else { HaState::Absent };
        let has_catalog = host.status.as_ref().is_some_and(|status| status.catalog.is_some());
        let catalog = view.catalog.filter(|_| has_catalog);
        // Such a file names no agent either, so one of this version is assumed.
        let mut fitness = view.fitness;
        if host.status.as_ref().is_none_or(|status| status.agent_version.is_none()) {
            let Fitness { protocol_level, features, .. } = Fitness::assumed();
            fitness.protocol_level = protocol_level;
            fitness.features.extend(features);
        }
        Ok((host.name_any().parse()?, HostView { ha, catalog, fitness, ..view }))
    };
    hosts.iter().map(view).collect()
}

/// The QNetd host (witness) of the spec, assumed to be connected. An entry in its list of clusters
/// belongs to this cluster if it has the name of this object.
fn witness(
    cluster: &PveCluster,
    hosts: &[PveHost],
    facts: &Facts,
) -> anyhow::Result<Option<WitnessView>> {
    let named = |host: &&PveHost| cluster.spec.witness() == Some(host.name_any().as_str());
    let holder = |served: &ServedCluster| {
        if served.name == cluster.name_any() { Holder::Own } else { Holder::Other }
    };
    let own = facts.values().flat_map(|host| host.addresses.iter().map(IpNet::addr)).collect();
    let host = hosts.iter().find(named);
    let now = (true, Timestamp::now());
    Ok(host.map(|host| convert::witness_view(host, now, (holder, &own))).transpose()?)
}

fn plan(
    desired: &DesiredCluster,
    conf: Option<&str>,
    datacenter: Option<&[u8]>,
    facts: &Facts,
    witness: Option<WitnessView>,
) -> anyhow::Result<PlanOutput> {
    if let Some(refusal) = refuse_to_form(desired, facts).filter(|_| conf.is_none()) {
        return Ok(refusal);
    }
    let config = conf.map(Config::parse).transpose();
    let config = config.context("cannot use the corosync.conf")?;
    let current = config.as_ref().zip(conf);
    let mut current = current.map(|(config, text)| CurrentConfig::of(config, text, facts));
    let known = datacenter.is_some() || current.as_ref().is_some_and(|f| f.datacenter.is_some());
    if let Some(current) = &mut current {
        let given = datacenter.map(DatacenterView::of).or_else(|| current.datacenter.take());
        current.datacenter = Some(given.unwrap_or_else(|| DatacenterView::of(b"")));
    }
    let view = |node: &DesiredNode| {
        let view = view(node, current.as_ref(), facts.get(&node.host));
        (node.host.clone(), view)
    };
    let gone = current.iter().flat_map(|current| unnamed(desired, current.config));
    let gone: Vec<DesiredNode> = gone.collect();
    let hosts = desired.nodes.iter().chain(&gone).map(view).collect();
    let observed = ObservedCluster { hosts, witness, ..ObservedCluster::default() };
    let situation = Situation::new(desired, &observed);
    let mut answer = of_spec(situation, Maintenance::default(), None);
    answer.not_known.extend(not_known(desired, current.as_ref(), facts));
    if !desired.datacenter.is_empty() && current.is_some() && !known {
        answer
            .not_known
            .push("the content of datacenter.cfg (assumed empty; see --datacenter)".to_owned());
    }
    Ok(answer)
}

/// Without `--conf` a new cluster is planned, which is wrong for hosts that already run one.
fn refuse_to_form(desired: &DesiredCluster, facts: &Facts) -> Option<PlanOutput> {
    let hosts = desired.nodes.iter().map(|node| &node.host);
    let members = hosts.filter(|host| facts.get(*host).is_some_and(|view| !view.is_empty()));
    let members = members.map(HostName::as_str).collect::<Vec<_>>().join(", ");
    let name = &desired.name;
    let message = format!(
        "a cluster already exists on {members}, so none can be formed; pass its corosync.conf \
         with --conf, or plan against the live hosts with `kubectl pvecm plan {name} -f FILE`"
    );
    let reason = Cause::HostNotEmpty.into();
    (!members.is_empty()).then(|| PlanOutput::blocked(name.to_string(), reason, message))
}

/// The current corosync.conf, and the other state that all its members share.
struct CurrentConfig<'a> {
    config: &'a Config,
    conf: ConfText,
    members: BTreeSet<NodeId>,
    /// The authkey that is assumed for a member without a report.
    key: KeyView,
    /// The content of datacenter.cfg, if it is known.
    datacenter: Option<DatacenterView>,
}

impl<'a> CurrentConfig<'a> {
    fn of(config: &'a Config, text: &str, facts: &Facts) -> Self {
        let members = config.nodes.iter().map(|node| node.id).collect();
        let key = facts.values().find_map(|facts| facts.authkey);
        let key = key.unwrap_or(KeyView { fingerprint: Fingerprint::of(b""), generation: 0 });
        let datacenter = facts.values().find_map(|facts| facts.datacenter.clone());
        let conf = ConfText::new(config.version, text.to_owned());
        Self { config, conf, members, key, datacenter }
    }
}

/// The nodes that are in corosync.conf but not in the spec. Their hosts are assumed to have the
/// default names and to be managed by this cluster.
fn unnamed(desired: &DesiredCluster, config: &Config) -> impl Iterator<Item = DesiredNode> {
    let named = |node: &&Node| desired.nodes.iter().any(|wanted| wanted.name == node.name);
    config
        .nodes
        .iter()
        .filter(move |node| !named(node))
        .filter_map(|node| Some(unmanaged(node, node.name.as_str().to_lowercase().parse().ok()?)))
}

/// A healthy host. Its details come from its report, or else from the spec and corosync.conf.
fn view(
    node: &DesiredNode,
    current: Option<&CurrentConfig<'_>>,
    facts: Option<&HostView>,
) -> HostView {
    let listed = |current: &CurrentConfig<'_>| listed(current.config, node).is_some();
    let member = current.filter(|current| listed(current));
    let file = member.map(|current| FileView::from(&current.conf));
    let stated = current.and_then(|current| listed_addresses(current.config, node));
    let stated = stated.into_iter().flatten().chain(node.addresses.values());
    let assumed = stated.filter_map(|address| Some(IpNet::from(address.parse::<IpAddr>().ok()?)));
    let reported = facts.map(|facts| facts.hostname.clone()).filter(|name| !name.is_empty());
    HostView {
        connected: true,
        unreadable: None,
        claim: Claim::Ours,
        paused: facts.is_some_and(|facts| facts.paused),
        witness: facts.is_some_and(|facts| facts.witness),
        hostname: reported.unwrap_or_else(|| node.name.to_string()),
        machine_id: facts.and_then(|facts| facts.machine_id.clone()),
        sealing_key: facts
            .and_then(|facts| facts.sealing_key.clone())
            .or_else(|| Some("(the host's own key)".to_owned())),
        authkey: facts
            .and_then(|facts| facts.authkey)
            .or_else(|| member.map(|current| current.key)),
        addresses: facts.map_or_else(|| assumed.collect(), |facts| facts.addresses.clone()),
        inventory_state: InventoryState::Read,
        guests: facts.map(|facts| facts.guests.clone()).unwrap_or_default(),
        absence: None,
        references: facts.map(|facts| facts.references.clone()).unwrap_or_default(),
        node_settings: facts.map(|facts| facts.node_settings.clone()).unwrap_or_default(),
        shared_storages: facts.map(|facts| facts.shared_storages.clone()).unwrap_or_default(),
        node_directories: facts.map(|facts| facts.node_directories.clone()).unwrap_or_default(),
        device: facts.map_or_else(|| assumed_device(member), |facts| facts.device.clone()),
        lives_alone: facts.is_some_and(|facts| facts.lives_alone),
        may_share: facts.map(|facts| facts.may_share.clone()).unwrap_or_default(),
        import: facts.map(|facts| facts.import.clone()).unwrap_or_default(),
        health: HostHealth::default(),
        catalog: facts.and_then(|facts| facts.catalog.clone()),
        settings: None,
        pmxcfs_file: file.clone(),
        disk_file: file,
        datacenter: current.and_then(|current| current.datacenter.clone()),
        running_file: None,
        idle: None,
        running_version: member.map(|current| current.conf.version),
        started_with: facts.map(|facts| facts.started_with.clone()).unwrap_or_default(),
        pmxcfs_writable: true,
        quorate: member.is_some(),
        ring: member.map(|_| "assumed".to_owned()),
        members: member.map(|current| current.members.clone()).unwrap_or_default(),
        link_faults: BTreeSet::new(),
        lossy_links: BTreeSet::new(),
        cards: BTreeMap::new(),
        storage_servers: BTreeMap::new(),
        drift: Vec::new(),
        ha: facts.map_or(HaState::Absent, |facts| facts.ha),
        can_disarm: facts.is_some_and(|facts| facts.can_disarm),
        tombstones: facts.map(|facts| facts.tombstones.clone()).unwrap_or_default(),
        applied: None,
        fitness: facts.map_or_else(Fitness::assumed, |facts| facts.fitness.clone()),
    }
}

/// A member without a report is assumed to have the vote of the QDevice in corosync.conf.
fn assumed_device(member: Option<&CurrentConfig<'_>>) -> DeviceView {
    let votes = member.is_some_and(|current| current.config.quorum.device.is_some());
    let certificate = votes.then(|| CertificateView { authority: Digest::of(b""), generation: 0 });
    DeviceView { enabled: votes, alive: votes, casts: votes, certificate, ..DeviceView::default() }
}

fn listed<'a>(config: &'a Config, node: &DesiredNode) -> Option<&'a Node> {
    config.nodes.iter().find(|listed| listed.name == node.name)
}

fn listed_addresses<'a>(
    config: &'a Config,
    node: &DesiredNode,
) -> Option<impl Iterator<Item = &'a String>> {
    Some(listed(config, node)?.addresses.values())
}

/// The assumptions of an offline plan.
fn not_known(
    desired: &DesiredCluster,
    current: Option<&CurrentConfig<'_>>,
    facts: &Facts,
) -> Vec<String> {
    let names = |nodes: Vec<&DesiredNode>| -> String {
        nodes.iter().map(|node| node.host.to_string()).collect::<Vec<_>>().join(", ")
    };
    let without = desired.nodes.iter().filter(|node| !facts.contains_key(&node.host));
    let without: Vec<_> = without.collect();
    let mut notes = Vec::new();
    if !without.is_empty() {
        notes.push(format!("the addresses, guests and keys of {} (see --hosts)", names(without)));
    }
    notes.push(match current {
        Some(_) => "whether all members run this corosync.conf, with quorum and working links \
                    (assumed)"
            .to_owned(),
        None => "whether these hosts already run a cluster (assumed not; see --conf)".to_owned(),
    });
    if current.is_some_and(|current| current.key.generation == 0) && desired.key_generation > 0 {
        notes.push("the generation of the authkey (assumed never rotated)".to_owned());
    }
    notes.push("the config_version numbers that earlier changes have used up".to_owned());
    notes
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fake;
    use crate::output::render::plan_text::render;

    const CONF: &str = "\
totem {
  cluster_name: prod
  config_version: 7
  interface {
    linknumber: 0
  }
  transport: knet
  version: 2
}
nodelist {
  node {
    name: n1
    nodeid: 1
    quorum_votes: 1
    ring0_addr: 10.0.0.1
  }
  node {
    name: n2
    nodeid: 2
    quorum_votes: 1
    ring0_addr: 10.0.0.2
  }
  node {
    name: n3
    nodeid: 3
    quorum_votes: 1
    ring0_addr: 10.0.0.3
  }
}
quorum {
  provider: corosync_votequorum
}
";

    fn spec(edit: impl FnOnce(&mut Value)) -> DesiredCluster {
        let mut cluster = fake::cluster();
        edit(&mut cluster);
        convert::desired(&serde_json::from_value(cluster).unwrap()).unwrap()
    }

    fn hosts() -> Facts {
        let host = |n: u32| {
            let addresses = [0, 1].map(|link| {
                json!({"interface": format!("eth{link}"), "cidr": format!("10.0.{link}.{n}/24")})
            });
            json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
                   "metadata": {"name": format!("n{n}")}, "spec": {},
                   "status": {"addresses": addresses}})
        };
        facts(&[1, 2, 3].map(|n| serde_json::from_value(host(n)).unwrap())).unwrap()
    }

    #[test]
    fn a_plan_from_files_is_that_of_the_operator() {
        let answer = plan(&spec(|_| ()), Some(CONF), None, &hosts(), None).unwrap();
        insta::assert_snapshot!(render(&answer, true).to_string());
    }

    #[test]
    fn a_plan_starts_with_the_highest_risk_and_lists_every_change() {
        let wanted = spec(|cluster| {
            cluster["spec"]["totem"] = json!({"ipVersion": "IPv4", "linkMode": "Active"});
        });
        let answer = plan(&wanted, Some(CONF), None, &hosts(), None).unwrap();
        let text = render(&answer, false).to_string();
        assert!(text.starts_with("prod: 3 changes, highest risk Outage (change 3)"), "{text}");
        assert!(text.lines().all(|line| line.len() <= 100), "{text}");
        insta::assert_snapshot!(text);
        assert!(render(&answer, true).to_string().contains("+  ip_version: ipv4"));
        let outlook = &json!(answer)["outlook"];
        assert_eq!(outlook["highestRisk"], "Outage");
        assert_eq!(outlook["laterChanges"][0]["risk"], "NodeRestart");
    }

    #[test]
    fn a_change_of_datacenter_cfg_has_a_diff() {
        let wanted = spec(|cluster| {
            cluster["spec"]["links"] = json!([]);
            cluster["spec"]["migration"] = json!({"type": "Secure", "network": "10.0.1.0/24"});
        });
        let text = b"# ours\r\nmigration:  type=insecure\r\nreplication: secure\n";
        let answer = plan(&wanted, Some(CONF), Some(text.as_slice()), &hosts(), None).unwrap();
        let wanted_diff = "--- datacenter.cfg\n+++ datacenter.cfg\n@@ -1,2 +1,2 @@\n-migration: \
                           insecure\n+migration: secure,network=10.0.1.0/24\n replication: \
                           secure\n";
        assert_eq!(answer.plan.unwrap().stages[0].diff, wanted_diff);
        let blind = plan(&wanted, Some(CONF), None, &hosts(), None).unwrap();
        assert!(blind.not_known.iter().any(|note| note.contains("--datacenter")));
    }

    #[test]
    fn a_network_needs_host_reports_and_the_plan_says_so() {
        let answer = plan(&spec(|_| ()), Some(CONF), None, &Facts::new(), None).unwrap();
        assert_eq!((answer.reason.as_str(), answer.stopped), ("AddressMissing", true));
        assert!(answer.not_known[0].contains("n1, n2, n3"), "{:?}", answer.not_known);
    }

    #[test]
    fn without_facts_addresses_of_the_spec_are_enough() {
        let stated = spec(|cluster| {
            cluster["spec"]["links"][1] = json!({"number": 1});
            for n in 0..3 {
                let address = format!("10.0.1.{}", n + 1);
                cluster["spec"]["nodes"][n]["addresses"] = json!([{"link": 1, "address": address}]);
            }
        });
        let answer = plan(&stated, Some(CONF), None, &Facts::new(), None).unwrap();
        assert!(answer.plan.unwrap().stages[0].diff.contains("+    ring1_addr: 10.0.1.3"));
    }

    #[test]
    fn the_witness_is_found_among_the_hosts_and_a_secret_is_assumed_valid() {
        let even = |device: Value| {
            move |cluster: &mut Value| {
                cluster["spec"]["links"] = json!([]);
                cluster["spec"]["quorum"] = json!({"device": device});
            }
        };
        let managed = json!({"type": "Managed", "hostRef": {"name": "w1"}, "algorithm": "LMS"});
        let mut object = fake::cluster();
        even(managed.clone())(&mut object);
        let object: PveCluster = serde_json::from_value(object).unwrap();
        let w1 = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
            "metadata": {"name": "w1"}, "spec": {"role": "Witness"},
            "status": {"addresses": [{"interface": "eth0", "cidr": "10.9.0.1/24"}],
                "witness": {"serves": true, "authority": "w1's own",
                            "fingerprint": Digest::of(b"").to_string()},
                "clusters": [{"clusterName": "prod", "name": "prod", "uid": "u-1"}]}});
        let found = witness(&object, &[serde_json::from_value(w1).unwrap()], &hosts()).unwrap();
        let wanted = spec(even(managed));
        let answer = plan(&wanted, Some(CONF), None, &hosts(), found).unwrap();
        assert!(answer.plan.unwrap().stages[0].summary.contains("ask w1 for certificates"));
        let without = plan(&wanted, Some(CONF), None, &hosts(), None).unwrap();
        assert_eq!((without.reason.as_str(), without.stopped), ("HostMissing", true));
        let lent = json!({"type": "External", "address": "10.9.0.7", "algorithm": "LMS",
            "certificatesSecretRef": {"name": "qnetd"}});
        let answer = plan(&spec(even(lent)), Some(CONF), None, &hosts(), None).unwrap();
        assert!(answer.plan.unwrap().stages[0].summary.contains("from the Secret qnetd"));
        assert!(answer.not_known[0].contains("whether the Secret qnetd has"));
    }

    #[test]
    fn without_a_corosync_conf_a_cluster_is_formed() {
        let answer = plan(&spec(|_| ()), None, None, &hosts(), None).unwrap();
        let plan = answer.plan.unwrap();
        assert!(plan.stages[0].diff.starts_with("--- /dev/null\n"), "{}", plan.stages[0].diff);
        assert_eq!(answer.sentence, "Create the cluster prod on n1, n2, n3, in 2 stages");
    }

    #[test]
    fn hosts_that_already_run_a_cluster_are_not_formed_again() {
        let running = members(CONF, &hosts()).unwrap();
        let answer = plan(&spec(|_| ()), None, None, &running, None).unwrap();
        assert_eq!((answer.reason.as_str(), answer.stopped), ("HostNotEmpty", true));
        assert!(answer.sentence.contains("exists on n1, n2, n3"), "{}", answer.sentence);
    }

    #[test]
    fn a_paused_cluster_is_planned_with_its_need_for_approval() {
        let careful = spec(|cluster| {
            cluster["spec"]["rollout"] = json!({"paused": true, "approval": "Manual"});
        });
        let answer = plan(&careful, Some(CONF), None, &hosts(), None).unwrap();
        assert_eq!((answer.reason.as_str(), answer.stopped), ("Paused", false));
        assert!(answer.plan.unwrap().waits.unwrap().contains("`rollout.approval` is Manual"));
    }

    #[test]
    fn a_node_outside_the_spec_leaves_unless_no_member_would_stay() {
        let fewer = spec(|cluster| {
            cluster["spec"]["nodes"].as_array_mut().unwrap().pop();
            cluster["spec"]["links"].as_array_mut().unwrap().pop();
        });
        let answer = plan(&fewer, Some(CONF), None, &Facts::new(), None).unwrap();
        let plan = answer.plan.unwrap();
        assert_eq!(plan.stages[0].summary, "Stop corosync and pmxcfs on n3");
        assert!(plan.waits.is_some(), "a removal needs approval");
        let replaced = spec(|cluster| {
            cluster["spec"]["nodes"] = json!([{"name": "n9"}]);
        });
        let answer = super::plan(&replaced, Some(CONF), None, &hosts(), None).unwrap();
        assert_eq!((answer.reason.as_str(), answer.stopped), ("NobodyStays", true));
        assert!(answer.plan.is_none());
    }
}
