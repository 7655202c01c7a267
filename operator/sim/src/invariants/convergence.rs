//! The convergence check: the cluster matches the spec, and the status says so.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_agent::ports::DiskFile;

use crate::model::api::{Kind, NAMESPACE};
use crate::model::{Host, World};
use crate::setup::CLUSTER;
use crate::workload::features::Feature;
use crate::workload::spec_edits::DesiredSpec;

impl World {
    /// Checks that every host in the spec runs the desired configuration, and that the status says
    /// so.
    pub fn check_converged(&mut self, desired: &DesiredSpec) -> Result<(), String> {
        self.all_run()?;
        for at in desired.nodes.keys() {
            let db = self.hosts[*at].db.conf.clone();
            let number = db.as_ref().map(|bytes| self.parse(bytes).version);
            let host = &self.hosts[*at];
            let Some(daemon) = &host.daemon else {
                return Err(format!("corosync is not running on {}", host.name));
            };
            if !daemon.quorate || !host.writable() {
                return Err(format!("{} is not quorate and writable", host.name));
            }
            // A manual edit may be in progress too.
            if self.owes_lock(*at) || self.is_locked(*at) {
                return Err(format!("the lock on corosync.conf is not released on {}", host.name));
            }
            let config = daemon.config().ok_or("the running configuration is invalid")?;
            desired.check(config, &self.hosts).map_err(|why| format!("on {}: {why}", host.name))?;
            // The status may be stale, because for a moment no operator may hold the leader lease.
            if host.disk.get(&DiskFile::Conf) != db.as_ref() || number != Some(daemon.version()) {
                return Err(format!("the configuration on {} differs from /etc/pve", host.name));
            }
        }
        if self.features.has(Feature::Ha) {
            desired.nodes.keys().try_for_each(|at| self.ha_converged(*at))?;
        }
        self.qdevice_converged()?;
        self.check_standalone(|at| desired.nodes.contains_key(&at))?;
        self.check_authkeys(desired)?;
        self.check_comments()?;
        self.check_ssh_keys()?;
        if let Some(name) = self.unconnected() {
            return Err(format!("the operator does not see {name} as connected"));
        }
        let cluster = &self.api.get(Kind::Cluster, CLUSTER).ok_or("there is no cluster")?.value;
        if cluster["status"]["observedGeneration"] != cluster["metadata"]["generation"] {
            return Err("the operator has not observed the newest generation".to_owned());
        }
        // An operator that crashes after it has created a change leaves the old status behind.
        if self.has_open_change() {
            return Err("a change is open".to_owned());
        }
        for kind in ["Ready", "Healthy"] {
            let (status, why) = self.condition(kind);
            if status != "True" {
                return Err(format!("{kind} is {status} ({why})"));
            }
        }
        Ok(())
    }

    /// Checks that every powered host is running, and that no finished change keeps its finalizer.
    pub(crate) fn all_run(&self) -> Result<(), String> {
        let runs = |host: &Host| {
            host.off || host.up && host.agent.is_some() && host.pmxcfs_restart.is_none()
        };
        if let Some(host) = self.hosts.iter().find(|host| !runs(host)) {
            return Err(format!("{} is not running", host.name));
        }
        // The next operator to become leader may still have something to clean up.
        if self.leader().is_none() {
            return Err("no operator is the leader".to_owned());
        }
        match self.unreleased() {
            Some(name) => Err(format!("{name} has an outcome but still has its finalizer")),
            None => Ok(()),
        }
    }

    /// Checks that all disks and daemons have the same authkey, of the desired generation, and that
    /// no spare key remains.
    fn check_authkeys(&self, desired: &DesiredSpec) -> Result<(), String> {
        let mut keys = BTreeSet::new();
        for host in desired.nodes.keys().map(|at| &self.hosts[*at]) {
            keys.insert(host.disk.get(&DiskFile::Authkey));
            keys.insert(host.daemon.as_ref().map(|daemon| &daemon.key));
            let beside = [DiskFile::NewAuthkey, DiskFile::OldAuthkey];
            if beside.iter().any(|file| host.disk.contains_key(file)) {
                return Err(format!("a staged or old authkey remains on {}", host.name));
            }
        }
        if keys.len() != 1 {
            return Err(format!("the members have {} different authkeys", keys.len()));
        }
        let mut dead = self.hosts.iter().filter(|host| host.off);
        if let Some(host) = dead.find(|host| keys.contains(&host.disk.get(&DiskFile::Authkey))) {
            return Err(format!("dead host {} has the current authkey", host.name));
        }
        let object = self.api.get(Kind::Cluster, CLUSTER);
        let reported = object.and_then(|o| o.value["status"]["authkey"]["generation"].as_u64());
        if reported < Some(u64::from(desired.key)) {
            return Err(format!("the authkey has generation {reported:?}, not {}", desired.key));
        }
        Ok(())
    }

    /// Checks that the comments from manual edits are preserved.
    fn check_comments(&self) -> Result<(), String> {
        let texts =
            self.hosts.iter().filter(|host| host.quorate()).filter_map(|h| h.db.conf.as_ref());
        for text in texts {
            let text = String::from_utf8_lossy(text);
            if let Some(mark) = self.marks.iter().find(|mark| !text.contains(mark.as_str())) {
                return Err(format!("the manually added comment `{mark}` was lost"));
            }
        }
        Ok(())
    }

    /// Checks that no host reports `KeysShared=False`.
    fn check_ssh_keys(&self) -> Result<(), String> {
        let is_out = |value: &serde_json::Value| {
            let conditions = value["status"]["conditions"].as_array();
            let mut shared = conditions.into_iter().flatten().filter(|c| c["type"] == "KeysShared");
            shared.any(|condition| condition["status"] == "False")
        };
        let mut hosts = self.api.all(Kind::Host);
        match hosts.find(|(_, host)| is_out(&host.value)) {
            Some((name, _)) => Err(format!("{name} has not shared its SSH keys")),
            None => Ok(()),
        }
    }

    /// Returns a powered host, member or not, that the operator still reports as disconnected.
    fn unconnected(&self) -> Option<String> {
        let connected = |value: &serde_json::Value| {
            let conditions = value["status"]["conditions"].as_array();
            let found = conditions.and_then(|list| list.iter().find(|c| c["type"] == "Connected"));
            found.is_none_or(|condition| condition["status"] == "True")
        };
        let hosts = self.api.all(Kind::Host);
        let is_off = |name: &String| self.hosts.iter().any(|host| host.off && host.name == *name);
        let mut disconnected = hosts.filter(|(_, host)| !connected(&host.value));
        disconnected.find(|(name, _)| !is_off(name)).map(|(name, _)| name.clone())
    }

    /// Returns a finished change that still has its finalizer.
    fn unreleased(&self) -> Option<String> {
        let unreleased = |value: &serde_json::Value| {
            !value["status"]["outcome"].is_null()
                && value["metadata"]["finalizers"].as_array().is_some_and(|list| !list.is_empty())
        };
        self.api.all(Kind::Change).find(|(_, o)| unreleased(&o.value)).map(|(name, _)| name.clone())
    }

    /// Whether the `Ready` condition is true.
    pub fn is_ready(&self) -> bool {
        self.condition("Ready").0 == "True"
    }

    /// The reason of `Stalled`, while it is true.
    pub fn stalled(&self) -> Option<String> {
        let (status, why) = self.condition("Stalled");
        let reason = why.split(':').next().unwrap_or_default();
        (status == "True").then(|| reason.to_owned())
    }

    fn condition(&self, kind: &str) -> (String, String) {
        let object = self.api.get(Kind::Cluster, CLUSTER);
        let conditions = object.and_then(|o| o.value["status"]["conditions"].as_array());
        let found = conditions.and_then(|list| list.iter().find(|c| c["type"] == kind));
        let text = |key: &str| found.and_then(|c| c[key].as_str()).unwrap_or("").to_owned();
        (text("status"), format!("{}: {}", text("reason"), text("message")))
    }

    /// The number of changes with each outcome.
    pub fn outcomes(&self) -> BTreeMap<String, usize> {
        let mut outcomes = BTreeMap::new();
        for (_, change) in self.api.all(Kind::Change) {
            let outcome = change.value["status"]["outcome"].as_str().unwrap_or("open");
            *outcomes.entry(outcome.to_owned()).or_default() += 1;
        }
        outcomes
    }

    /// The `Ready` condition as one line.
    pub fn ready_summary(&self) -> String {
        let (ready, why) = self.condition("Ready");
        format!("{NAMESPACE}/{CLUSTER} Ready={ready} {why}")
    }
}
