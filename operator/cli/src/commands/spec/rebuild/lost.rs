//! The lost cluster, as the files of its restored copy describe it.

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use pvecm_core::conf::Config;
use pvecm_core::ids::text::shell;
use pvecm_crds::cluster::DeviceType;
use pvecm_crds::outside_copy::OutsideCopy;
use pvecm_crds::spec::{Coverage, overlay, without_requests};
use pvecm_crds::{PveClusterSpec, PveHost};
use serde::de::DeserializeOwned;

use crate::commands::adopt::FormerSpec;
use crate::commands::import::Import;
use crate::commands::spec::qdevice::Witness;
use crate::provision::ssh::{Destination, Facts};

const CONF: &str = "corosync.conf";

pub struct LostCluster {
    /// By their path in the agent's directory `restored`.
    files: BTreeMap<String, String>,
    config: Config,
    former: Option<FormerSpec>,
    copy: Option<OutsideCopy>,
    /// The old management addresses, by node.
    addresses: BTreeMap<String, String>,
    /// The nodes to rebuild. The first has the restored copy.
    pub nodes: Vec<String>,
}

impl LostCluster {
    pub fn new(
        files: BTreeMap<String, String>,
        restored: &str,
        without: &[String],
    ) -> anyhow::Result<Self> {
        let conf = files.get(CONF).with_context(|| {
            format!("{restored} has no restored copy of a cluster; run `pvecm-agent copy restore COPY --sheet FILE` there")
        })?;
        let config = Config::parse(conf).context("the copy's corosync.conf is invalid")?;
        let mut nodes: Vec<_> = config.nodes.iter().map(|node| node.name.to_string()).collect();
        nodes.retain(|node| node != restored);
        for node in without {
            ensure!(
                nodes.contains(node),
                "cannot leave out {node}; the other nodes are {}",
                nodes.join(", ")
            );
        }
        nodes.retain(|node| !without.contains(node));
        nodes.insert(0, restored.to_owned());
        let former = read(&files, "cluster.json", restored)?.map(FormerSpec);
        let copy = read(&files, "settings.json", restored)?;
        let addresses = read(&files, "addresses.json", restored)?.unwrap_or_default();
        Ok(Self { files, config, former, copy, addresses, nodes })
    }

    /// The name of its `PveCluster`.
    pub fn name(&self) -> String {
        self.config.cluster_name.as_str().to_ascii_lowercase()
    }

    /// Its name in corosync.conf.
    pub fn corosync_name(&self) -> &str {
        self.config.cluster_name.as_str()
    }

    /// The login at a node's old management address.
    pub fn address(&self, node: &str) -> Option<Destination> {
        Destination::root_at(self.addresses.get(node)?).ok()
    }

    /// Refuses a machine that cannot be one of the nodes.
    pub fn check(&self, facts: &Facts) -> anyhow::Result<()> {
        ensure!(
            self.nodes.contains(&facts.hostname),
            "the nodes to rebuild are {}",
            self.nodes.join(", ")
        );
        ensure!(
            facts.conf.is_none(),
            "it is a member of a cluster, and not a new installation; if that is its old system disk, switch it off"
        );
        let is_restored = self.nodes.first() == Some(&facts.hostname);
        ensure!(
            is_restored || facts.guests.is_empty(),
            "it has guests, and is not a new installation"
        );
        Ok(())
    }

    /// A node's network and other own files.
    pub fn saved_files(&self, node: &str) -> Option<&[u8]> {
        self.files.get(&format!("host-files/{node}.json")).map(String::as_bytes)
    }

    /// The spec may name a witness that corosync.conf lacks, because an odd number of nodes needs none.
    pub fn witness(&self) -> Option<Witness> {
        let specified = self.former.as_ref().and_then(|former| former.0.spec.device());
        let running = self.config.quorum.device.as_ref();
        let of_spec = specified
            .and_then(|it| it.address.as_deref().or(it.host_ref.as_ref().map(|host| &*host.name)));
        let address = running.and_then(|device| device.host.as_deref()).or(of_spec)?;
        Some(Witness {
            host: Destination::root_at(address).ok()?,
            address: address.parse().ok(),
            without_agent: specified.is_none_or(|device| device.kind != DeviceType::Managed),
        })
    }

    /// Whether its QDevice had the algorithm `LMS`.
    pub fn has_lms(&self) -> bool {
        self.config.quorum.device.iter().any(|device| device.algorithm.as_deref() == Some("lms"))
    }

    /// The spec without its QDevice. As in `adopt`, the nodes and links are those of corosync.conf.
    pub fn spec(&self, hosts: &[PveHost]) -> anyhow::Result<PveClusterSpec> {
        let description = Import::of_lost(&self.name(), &self.files[CONF], hosts)?;
        let mut spec = description.spec().clone();
        match &self.former {
            Some(former) => {
                let stored = without_requests(&former.with_approval())?;
                spec = overlay(&stored, &description, Coverage::All)?;
            }
            None => spec.require_approval(),
        }
        spec.outside_copy.clone_from(&self.copy);
        spec.quorum = None;
        // The first node of a new cluster keeps its database.
        let entry = |name: &String| spec.nodes.iter().find(|node| node.name == *name).cloned();
        spec.nodes = self.nodes.iter().filter_map(entry).collect();
        Ok(spec)
    }
}

/// A file of the restored copy. One that cannot be read does not count as missing.
fn read<T: DeserializeOwned>(
    files: &BTreeMap<String, String>,
    name: &str,
    node: &str,
) -> anyhow::Result<Option<T>> {
    let parsed = files.get(name).map(|text| serde_json::from_str(text)).transpose();
    parsed.map_err(|error| {
        let path = format!("/var/lib/pvecm-agent/restored/{name}");
        anyhow::anyhow!("cannot read {path} on {node} ({error}); to rebuild without what it has, run `mv {} /root/` there", shell::word(&path))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::commands::import::tests::GROWN;
    use crate::dialogue::editor::checked;
    use pvecm_crds::PveCluster;
    use pvecm_crds::cases::{full_spec, lost_outside_of_corosync};

    fn lost(without: &[String]) -> anyhow::Result<LostCluster> {
        let node = |n| {
            format!(
                "node {{\nname: n{n}\nnodeid: {n}\nquorum_votes: 1\nring0_addr: 10.0.0.{n}\n}}\n"
            )
        };
        let conf = format!(
            "nodelist {{\n{}}}\nquorum {{\nprovider: corosync_votequorum\ndevice {{\nmodel: net\nnet {{\n\
             algorithm: lms\nhost: 10.0.0.9\ntls: on\n}}\n}}\n}}\ntotem {{\ncluster_name: Prod\nconfig_version: 7\n\
             interface {{\nlinknumber: 0\n}}\nsecauth: on\nversion: 2\n}}\n",
            [1, 2, 3].map(node).concat()
        );
        let spec = json!({"nodes": [{"name": "n1"}], "acceptedRisks": ["SingleLink"], "totem": {"keyGeneration": 4},
            "quorum": {"device": {"type": "Managed", "hostRef": {"name": "w1"}}}});
        let settings = json!({"storage": "nas", "recipient": format!("age1{}", "q".repeat(58))});
        let kept = json!({"metadata": {}, "spec": spec});
        let files = [
            (CONF, conf),
            ("cluster.json", kept.to_string()),
            ("settings.json", settings.to_string()),
        ];
        LostCluster::new(files.map(|(name, text)| (name.to_owned(), text)).into(), "n2", without)
    }

    #[test]
    fn the_restored_node_keeps_its_database_and_the_settings_return() {
        let lost = lost(&["n3".to_owned()]).unwrap();
        let spec =
            checked(json!(PveCluster::new("prod", lost.spec(&[]).unwrap()))).unwrap().value.spec;
        assert_eq!(spec.nodes.iter().map(|node| &node.name).collect::<Vec<_>>(), ["n2", "n1"]);
        assert_eq!((spec.witness(), spec.cluster_name.as_deref()), (None, Some("Prod")));
        assert_eq!(json!(spec.accepted_risks), json!(["SingleLink"]));
        assert_eq!(spec.outside_copy.unwrap().storage, "nas");
        let witness = lost.witness().unwrap();
        assert!(
            witness.host.to_string() == "root@10.0.0.9" && !witness.without_agent && lost.has_lms()
        );
    }

    fn with_kept(text: String) -> anyhow::Result<LostCluster> {
        let copy = json!(full_spec().outside_copy).to_string();
        let files = [(CONF, GROWN.to_owned()), ("cluster.json", text), ("settings.json", copy)];
        LostCluster::new(files.map(|(name, text)| (name.to_owned(), text)).into(), "n1", &[])
    }

    #[test]
    fn every_field_returns_but_the_requests_and_the_qdevice() {
        let lost = with_kept(json!(PveCluster::new("grown", full_spec())).to_string()).unwrap();
        let mut missing = lost_outside_of_corosync(&json!(lost.spec(&[]).unwrap()));
        missing.retain(|field| !field.starts_with("spec.quorum.device"));
        let (of_run, missing): (Vec<_>, Vec<_>) =
            missing.into_iter().partition(|field| field.starts_with("spec.maintenanceRun."));
        assert_eq!(of_run.len(), 12, "a rebuild must not request a run: {of_run:?}");
        let requests = [
            "acceptedUses",
            "nodes[n1].previousName",
            "repairs.chosenConfig",
            "repairs.keepCurrent",
            "repairs.keepLost",
            "repairs.reissueAuthority",
            "repairs.restoreGuests",
            "rollout.paused",
            "totem.keyGeneration",
        ];
        assert_eq!(missing, requests.map(|field| format!("spec.{field}")));
    }

    #[test]
    fn a_kept_spec_that_cannot_be_read_is_not_taken_for_none() {
        for text in ["", "{", r#"{"metadata": {}, "spec": {"nodes": 7}}"#] {
            let error = with_kept(text.to_owned()).map(drop).unwrap_err().to_string();
            assert!(error.contains("restored/cluster.json on n1"), "{error}");
        }
    }

    #[test]
    fn only_the_restored_node_may_have_guests_and_it_cannot_be_left_out() {
        let with_guest = |name: &str| Facts {
            hostname: name.into(),
            guests: vec!["100".into()],
            ..Facts::default()
        };
        let cluster = lost(&[]).unwrap();
        assert_eq!(
            ["n1", "n2", "n9"].map(|name| cluster.check(&with_guest(name)).is_ok()),
            [false, true, false]
        );
        assert!(lost(&["n2".to_owned()]).is_err());
    }
}
