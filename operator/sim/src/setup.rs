//! The initial state of a seed: hosts, optionally a running cluster, and the user's objects.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use pvecm_agent::ports::DiskFile;
use pvecm_core::conf::{Formation, LinkOptions, LoggingOptions, NodeEntry, TotemOptions, form};
use pvecm_core::ids::{ConfigVersion, LinkNumber, NodeId};
use serde_json::{Value, json};

use crate::model::api::{Kind, Write};
use crate::model::{Host, Mode, Qnetd, World};
use crate::workload::absence::{Declaration, Scenario};
use crate::workload::features::Feature;
use crate::workload::separation::STORAGE;
use crate::workload::spec_edits::{DesiredSpec, LinkSpec};
use crate::workload::spec_options::SpecOptions;

/// The cluster's name.
pub const CLUSTER: &str = "prod";

/// Draws the number of hosts: 3 to 16, and at most 5 in about half of the seeds.
pub fn hosts(world: &mut World) -> usize {
    let few = world.rng.chance(550);
    let range = if few { 3..6 } else { 6..17 };
    let most = if few || world.rng.chance(250) { range.end } else { 9 };
    usize::try_from(world.rng.between(range.start, most)).unwrap_or(3)
}

impl World {
    /// Creates the hosts and the first spec. The first `formed` hosts already run a cluster.
    pub fn set_up(&mut self, hosts: usize, formed: usize) -> DesiredSpec {
        let networks = 4;
        self.hosts = (0..hosts).map(|at| Host::new(at, networks)).collect();
        if self.features.has(Feature::Qdevice) {
            self.hosts.push(Host { qnetd: Some(Qnetd::default()), ..Host::new(hosts, networks) });
        }
        let members = formed.max(1);
        let mut desired = DesiredSpec {
            nodes: (0..members).map(|at| (at, None)).collect(),
            links: BTreeMap::from([(0, LinkSpec { network: 0, priority: None, port: None })]),
            hosts,
            networks,
            token: None,
            crypto: None,
            key: 0,
            confirm_timeout_secs: 30,
            dissolves: self.scenario == Scenario::Dissolution,
            options: SpecOptions::default(),
        };
        if self.rng.chance(500) {
            desired.links.insert(1, LinkSpec { network: 1, priority: Some(5), port: None });
        }
        if formed > 0 {
            self.install(&desired);
        }
        for at in 0..self.hosts.len() {
            let name = self.hosts[at].name.clone();
            let body = self.host_object(at);
            let key = (Kind::Host, name.as_str());
            let _ = self.api.create(Write { key, manager: "user", status: false, body });
        }
        self.apply_spec(&desired);
        desired
    }

    /// The PveHost as the administrator applies it.
    pub fn host_object(&self, at: usize) -> Value {
        let Host { name, declaration, may_share, qnetd, .. } = &self.hosts[at];
        let mut spec = json!({});
        if qnetd.is_some() {
            spec["role"] = json!("Witness");
        } else if self.scenario == Scenario::Separation || self.detached == Some(at) {
            spec["afterRemoval"] = json!("LiveAlone");
        }
        if qnetd.is_none() && self.features.has(Feature::Imports) {
            spec["importGuests"] = json!(true);
        }
        if *may_share {
            spec["sharedStorages"] = json!([STORAGE]);
        }
        if let Some(Declaration { dead, until }) = declaration {
            let kind = if *dead { "Dead" } else { "Away" };
            spec["absence"] = json!({"kind": kind, "because": "seen by itself"});
            let time = |millis: u64| Timestamp::from_millisecond(i64::try_from(millis).ok()?).ok();
            if let Some(until) = until.and_then(time) {
                spec["absence"]["until"] = json!(until.to_string());
            }
        }
        json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost", "metadata": {"name": name},
            "spec": spec})
    }

    /// Writes the user's spec.
    pub fn apply_spec(&mut self, desired: &DesiredSpec) {
        let mut body = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
            "metadata": {"name": CLUSTER}, "spec": desired.spec()});
        // The agents store this setting, and the first spec must cause no write.
        body["spec"]["notifications"] = json!({"enabled": self.now() > 0});
        let key = (Kind::Cluster, CLUSTER);
        let write = || Write { key, manager: "user", status: false, body: body.clone() };
        if self.api.apply(write()).is_err() && !self.ends {
            let _ = self.api.create(write());
        }
        self.watch_spec(desired);
    }

    /// Installs a cluster that was created without the operator: files, daemons and one ring.
    fn install(&mut self, desired: &DesiredSpec) {
        let Some(text) = text(desired) else {
            return self.broken("cannot generate the initial corosync.conf".to_owned());
        };
        let names: Vec<_> = desired.nodes.keys().map(|at| self.hosts[*at].name.clone()).collect();
        for at in desired.nodes.keys().copied() {
            let host = &mut self.hosts[at];
            host.db.node_directories.extend(names.iter().cloned());
            host.disk.insert(DiskFile::Conf, text.clone());
            host.disk.insert(DiskFile::Authkey, b"the cluster's key".to_vec());
            host.db.conf = Some(text.clone());
            host.db.version = 1;
            host.mode = Mode::Cluster;
            if let Err(why) = self.start_corosync(at) {
                self.broken(why);
            }
        }
        self.formed(&desired.nodes.keys().copied().collect());
    }
}

fn text(desired: &DesiredSpec) -> Option<Vec<u8>> {
    let link = |number: &u8| LinkNumber::try_from(u32::from(*number)).ok();
    let node = |at: usize| {
        let address = |(number, wanted): (&u8, &LinkSpec)| {
            Some((link(number)?, format!("10.0.{}.{}", wanted.network, at + 1)))
        };
        Some(NodeEntry {
            name: format!("n{}", at + 1).parse().ok()?,
            id: NodeId::try_from(u32::try_from(at + 1).ok()?).ok()?,
            votes: 1,
            addresses: desired.links.iter().map(address).collect::<Option<_>>()?,
        })
    };
    let options = |(number, wanted): (&u8, &LinkSpec)| {
        let options = LinkOptions { priority: wanted.priority, ..LinkOptions::default() };
        Some((link(number)?, options))
    };
    let formation = Formation {
        cluster_name: CLUSTER.parse().ok()?,
        version: ConfigVersion(7),
        nodes: desired.nodes.keys().map(|at| node(*at)).collect::<Option<_>>()?,
        links: desired.links.iter().map(options).collect::<Option<_>>()?,
        totem: TotemOptions { token_coefficient_millis: Some(125), ..TotemOptions::default() },
        logging: LoggingOptions::default(),
    };
    form(&formation).ok()
}

impl World {
    /// Puts the running daemons into one ring with all links up, without the usual delays.
    fn formed(&mut self, members: &BTreeSet<usize>) {
        self.settle();
        self.links.values_mut().for_each(|link| link.up = link.wanted);
        self.form_now();
        for at in members {
            self.synchronise(*at);
        }
    }
}
