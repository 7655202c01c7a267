//! What `adopt` takes over from a server that it replaces (ADR 32).

use anyhow::ensure;
use pvecm_crds::cluster::Approval;
use pvecm_crds::{PveCluster, PveClusterSpec};

use crate::commands::import::Import;
use crate::output::note;
use crate::provision::ssh::{Destination, Enrolled, Facts};
use crate::provision::{Enroller, Failures, missing_rules};

const KEPT_SPEC: &str = "/var/lib/pvecm-agent/cluster.json";

/// The last spec that was met, as the agents have kept it.
pub struct FormerSpec(pub Box<PveCluster>);

impl FormerSpec {
    /// The newest spec of the cluster with this name. A node that was off has an older one.
    pub fn newest<'a>(
        nodes: impl Iterator<Item = &'a Facts>,
        name: &str,
    ) -> anyhow::Result<Option<Self>> {
        let mut unreadable = Vec::new();
        let mut kept: Vec<PveCluster> = Vec::new();
        for facts in nodes.filter(|facts| facts.enrolment.iter().any(Enrolled::has_server_on_node))
        {
            match facts.last_spec.as_deref().map(serde_json::from_str) {
                Some(Ok(cluster)) => kept.push(cluster),
                Some(Err(_)) => unreadable.push(facts.hostname.as_str()),
                None => {}
            }
        }
        kept.retain(|cluster| cluster.effective_name().eq_ignore_ascii_case(name));
        if !unreadable.is_empty() {
            let why = format!(
                "the former server's settings cannot be read from {KEPT_SPEC} on {}",
                unreadable.join(", ")
            );
            ensure!(
                !kept.is_empty(),
                "{why}; to adopt the cluster without them, run `mv {KEPT_SPEC} {KEPT_SPEC}.damaged` there"
            );
            note(format!("warning: {why}. Those of another node are used, which may be older."));
        }
        kept.sort_by_key(|cluster| {
            (cluster.metadata.creation_timestamp.clone(), cluster.metadata.generation)
        });
        Ok(kept.pop().map(|cluster| Self(Box::new(cluster))))
    }

    /// Gives an import these settings. What the hosts describe stays as it runs, because the former server
    /// may have been in the middle of a change.
    pub fn restore(&self, import: &mut Import) -> serde_json::Result<()> {
        import.lay_over(&self.with_approval())
    }

    /// The spec in which every change needs approval, and nothing is paused.
    pub fn with_approval(&self) -> PveClusterSpec {
        let mut spec = self.0.spec.clone();
        spec.rollout.approval = Approval::Manual;
        spec.rollout.paused = false;
        spec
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
        let enroller = Enroller { witness: true, ..*enroller };
        let mut failures = Failures::default();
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
    use pvecm_compat::{HISTORY_RELEASES, stored};
    use pvecm_crds::cases::{full_spec, lost, lost_outside_of_corosync};
    use serde_json::{Value, json};

    use super::*;
    use crate::commands::import::tests::grown;

    fn node(name: &str, generation: i64, risk: &str) -> Facts {
        let enrolment = json!({"server": "", "tlsServerName": "pvecm-server", "namespace": "pve", "host": "n1"});
        let spec = json!({"nodes": [{"name": "n1"}], "acceptedRisks": [risk], "rollout": {"confirmTimeoutSeconds": 40}});
        Facts {
            enrolment: serde_json::from_value(enrolment).unwrap(),
            last_spec: Some(
                json!({"metadata": {"name": name, "generation": generation}, "spec": spec})
                    .to_string(),
            ),
            ..Facts::default()
        }
    }

    fn restored(former: &FormerSpec) -> Value {
        let mut import = grown();
        former.restore(&mut import).unwrap();
        import.object().unwrap()["spec"].take()
    }

    #[test]
    fn the_newest_settings_return_and_a_node_that_has_joined_since_stays() {
        let nodes = [
            node("prod", 3, "SingleLink"),
            node("prod", 2, "NoMargin"),
            node("other", 9, "BondMode"),
        ];
        let spec = restored(&FormerSpec::newest(nodes.iter(), "prod").unwrap().unwrap());
        assert_eq!(spec["acceptedRisks"], json!(["SingleLink"]));
        assert_eq!(spec.get("notifications"), None);
        assert_eq!(spec["rollout"].get("removedSettings"), None);
        assert_eq!(spec["nodes"][1]["name"], "n2");
        assert_eq!(spec["rollout"]["confirmTimeoutSeconds"], 40);
        assert_eq!(spec["rollout"]["approval"], "Manual");
    }

    #[test]
    fn every_field_is_restored_or_comes_from_the_running_cluster() {
        let spec = restored(&FormerSpec(Box::new(PveCluster::new("grown", full_spec()))));
        assert_eq!(spec["totem"]["tokenMillis"], 4000);
        assert_eq!(lost_outside_of_corosync(&spec), ["spec.rollout.paused"]);
    }

    #[test]
    fn a_kept_spec_that_cannot_be_read_is_not_taken_for_none() {
        let good = node("prod", 1, "SingleLink");
        let damaged = Facts { hostname: "n2".into(), last_spec: Some("{".into()), ..good.clone() };
        let error = FormerSpec::newest([&damaged].into_iter(), "prod").map(drop).unwrap_err();
        assert!(error.to_string().contains("cluster.json on n2"), "{error}");
        assert!(FormerSpec::newest([&damaged, &good].into_iter(), "prod").unwrap().is_some());
    }

    #[test]
    fn the_spec_that_a_released_agent_kept_is_read_whole_and_restored() {
        for release in HISTORY_RELEASES {
            let kept: Value = serde_json::from_str(&stored(release, "cluster.json")).unwrap();
            let nodes =
                [Facts { last_spec: Some(kept.to_string()), ..node("prod", 1, "SingleLink") }];
            let former = FormerSpec::newest(nodes.iter(), "prod").unwrap().unwrap();
            assert_eq!(lost(&kept, &json!(former.0)), [""; 0]);
            let spec = restored(&former);
            assert_eq!(spec["notifications"]["delaySeconds"], 120);
        }
    }
}
