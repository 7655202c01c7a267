//! What `adopt` takes over from a server that it replaces (ADR 32).

use pvecm_crds::PveCluster;
use serde_json::{Value, json};

use crate::commands::import::keep_settings;
use crate::output::note;
use crate::provision::{Enroller, Failures, missing_rules};
use crate::ssh::{Destination, Enrolled, Facts};

/// The last spec that was met, as the agents have kept it.
pub struct FormerSpec(pub Box<PveCluster>);

impl FormerSpec {
    /// The newest spec of the cluster with this name. A node that was off has an older one.
    pub fn newest<'a>(nodes: impl Iterator<Item = &'a Facts>, name: &str) -> Option<Self> {
        let mut kept: Vec<PveCluster> = Vec::new();
        for facts in nodes.filter(|facts| facts.enrolment.iter().any(Enrolled::has_server_on_node))
        {
            kept.extend(facts.last_spec.clone().and_then(|json| serde_json::from_value(json).ok()));
        }
        kept.retain(|cluster| cluster.effective_name().eq_ignore_ascii_case(name));
        kept.sort_by_key(|cluster| {
            (cluster.metadata.creation_timestamp.clone(), cluster.metadata.generation)
        });
        kept.pop().map(|cluster| Self(Box::new(cluster)))
    }

    /// Copies the settings into an imported spec. The nodes and links stay as they run, because the former
    /// server may have been in the middle of a change. For the same reason, every change needs approval.
    pub fn restore(&self, spec: &mut Value) {
        let former = json!(self.0.spec);
        for key in ["notifications", "repairs", "networks"] {
            match former.get(key) {
                Some(value) => spec[key] = value.clone(),
                None => drop(spec.as_object_mut().and_then(|spec| spec.remove(key))),
            }
        }
        // Without its exceptions, a node would get the default interface of each of the `networks`.
        for node in spec["nodes"].as_array_mut().into_iter().flatten() {
            let known = self.0.spec.nodes.iter().find(|known| node["name"] == known.name);
            if let Some(known) = known.filter(|known| !known.interfaces.is_empty()) {
                node["interfaces"] = json!(known.interfaces);
            }
        }
        keep_settings(spec, &former);
        spec["rollout"]["approval"] = json!("Manual");
        if let Some(rollout) = spec["rollout"].as_object_mut() {
            rollout.remove("paused");
        }
    }

    /// The login at the QDevice's host.
    fn witness_login(&self) -> Option<Destination> {
        let address = self.0.spec.quorum.as_ref()?.device.as_ref()?.address.as_deref();
        Destination::root_at(address.or(self.0.spec.witness())?).ok()
    }

    /// The login at a witness whose agent has to report to this server.
    pub fn managed_witness(&self) -> Option<Destination> {
        self.witness_login().filter(|_| self.0.spec.witness().is_some())
    }

    /// Enrols the witness. The nodes' SSH trust does not cover it, so a failure only leads to advice.
    pub async fn take_over_witness(&self, enroller: &Enroller<'_>) {
        let Some(login) = self.witness_login() else { return };
        if self.0.spec.witness().is_none() {
            return note(format!(
                "The QDevice keeps voting. Before a node joins, run `kubectl pvecm qdevice add {login} --without-agent`."
            ));
        }
        let (enroller, mut failures) =
            (Enroller { witness: true, ..*enroller }, Failures::default());
        let sessions = failures.log_in(std::slice::from_ref(&login)).await;
        let hosts = enroller.check(sessions, &mut failures).await;
        if hosts.is_empty()
            || !missing_rules(&hosts).is_empty()
            || enroller.run(hosts).await.inspect_err(|why| note(why)).is_err()
        {
            note(format!(
                "The witness does not report to this server yet. Run `kubectl pvecm host enrol --witness --ssh {login}`."
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use kube::CustomResourceExt as _;
    use pvecm_compat::{HISTORY_RELEASES, stored};
    use pvecm_crds::cases::lost;

    use super::*;
    use crate::commands::import::use_settings_of_adopt;

    fn node(name: &str, generation: i64, risk: &str) -> Facts {
        let enrolment = json!({"server": "", "tlsServerName": "pvecm-server", "namespace": "pve", "host": "n1"});
        let spec = json!({"nodes": [{"name": "n1"}], "acceptedRisks": [risk], "rollout": {"confirmTimeoutSeconds": 40}});
        Facts {
            enrolment: serde_json::from_value(enrolment).unwrap(),
            last_spec: Some(
                json!({"metadata": {"name": name, "generation": generation}, "spec": spec}),
            ),
            ..Facts::default()
        }
    }

    #[test]
    fn the_newest_settings_return_and_a_node_that_has_joined_since_stays() {
        let nodes = [
            node("prod", 3, "SingleLink"),
            node("prod", 2, "NoMargin"),
            node("other", 9, "BondMode"),
        ];
        let mut spec = json!({"nodes": [{"name": "n1"}, {"name": "n2"}]});
        use_settings_of_adopt(&mut spec);
        assert_eq!(spec["rollout"]["removedSettings"], "Revert");
        FormerSpec::newest(nodes.iter(), "prod").unwrap().restore(&mut spec);
        assert_eq!(spec["acceptedRisks"], json!(["SingleLink"]));
        assert_eq!(spec.get("notifications"), None, "they were switched off");
        assert_eq!(spec["rollout"].get("removedSettings"), None, "the cluster is not new");
        assert_eq!(spec["nodes"][1]["name"], "n2");
        assert_eq!(spec["rollout"]["confirmTimeoutSeconds"], 40);
        assert_eq!(spec["rollout"]["approval"], "Manual");
    }

    #[test]
    fn every_part_of_a_spec_is_restored_or_comes_from_the_running_cluster() {
        let running =
            ["clusterName", "links", "management", "totem", "logging", "migration", "replication"];
        let network = "10.1.0.0/24";
        let former = json!({
            "nodes": [{"name": "n1", "interfaces": [{"network": network, "name": "eth7"}]}],
            "networks": [{"network": network, "interface": "eth1"}], "quorum": {}, "rollout": {"approval": "Manual"},
            "deletionPolicy": "Dissolve", "notifications": {"enabled": true}, "repairs": {"enabled": true},
            "acceptedRisks": ["SingleLink"], "acceptedProblems": [{"code": "ClockSkew"}],
            "acceptedUses": ["/etc/fstab"], "fileHistory": {}, "outsideCopy": {"storage": "nas", "recipient": "age1"},
        });
        let kept = json!({"metadata": {}, "spec": former});
        let mut spec = json!({"nodes": [{"name": "n1"}]});
        FormerSpec(serde_json::from_value(kept).unwrap()).restore(&mut spec);
        assert_eq!(lost(&former, &spec), [""; 0]);
        let crd = json!(PveCluster::crd());
        let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
        for field in schema["properties"]["spec"]["properties"].as_object().unwrap().keys() {
            assert!(spec.get(field).is_some() || running.contains(&field.as_str()), "{field}");
        }
    }

    #[test]
    fn the_spec_that_a_released_agent_kept_is_read_whole_and_restored() {
        for release in HISTORY_RELEASES {
            let kept: Value = serde_json::from_str(&stored(release, "cluster.json")).unwrap();
            let nodes = [Facts { last_spec: Some(kept.clone()), ..node("prod", 1, "SingleLink") }];
            let former = FormerSpec::newest(nodes.iter(), "prod").unwrap();
            assert_eq!(lost(&kept, &json!(former.0)), [""; 0]);
            let mut spec = json!({"nodes": [{"name": "n1"}]});
            former.restore(&mut spec);
            assert_eq!(spec["notifications"]["delaySeconds"], 120);
        }
    }
}
