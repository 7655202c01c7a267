//! Reads a running rescue from its PveChange.

use std::time::Duration;

use pvecm_core::change::Stage;
use pvecm_core::conf::{Config, Document};
use pvecm_core::ids::HostName;
use pvecm_crds::PveChange;
use pvecm_crds::convert::stage_to_core;

/// A rescue that has started.
#[derive(Debug)]
pub struct Rescue {
    /// The first stage. It has the file with the new links.
    pub stage: Stage,
    /// How long the rescue can take. Without the API server, the agent never learns of its end.
    pub total: Duration,
}

impl Rescue {
    pub fn config(&self) -> anyhow::Result<Config> {
        Ok(Config::read(&Document::parse(self.stage.config.text.as_bytes()))?)
    }
}

/// Returns `None` unless this change has started to add a rescue link on this host.
pub fn running(change: &PveChange, me: &HostName) -> Option<Rescue> {
    let (plan, status) = (&change.spec.plan, change.status.as_ref()?);
    let is_running = status.released_stage > 0 && status.outcome.is_none();
    let stage = plan.stages.first().filter(|_| is_running && plan.adds_rescue_link())?;
    stage.actions.iter().find(|actions| actions.host == me.as_str())?;
    let timeouts = plan.stages.iter().flat_map(|it| u64::try_from(it.confirm_timeout_seconds));
    Some(Rescue { stage: stage_to_core(stage).ok()?, total: Duration::from_secs(timeouts.sum()) })
}

#[cfg(test)]
pub(super) mod tests {
    use pvecm_core::ids::Digest;
    use serde_json::{Value, json};

    use super::*;

    const TEXT: &str = "totem {\n version: 2\n cluster_name: prod\n config_version: 2\n\
        interface {\n linknumber: 0\n mcastport: 6000\n }\n}\n\
        quorum {\n provider: corosync_votequorum\n}\nnodelist {\n\
        node {\n name: n1\n nodeid: 1\n ring0_addr: 10.0.0.1\n ring1_addr: 10.1.0.1\n }\n\
        node {\n name: n2\n nodeid: 2\n ring0_addr: 10.0.0.2\n ring1_addr: 10.1.0.2\n }\n}\n";

    pub fn running_rescue() -> Rescue {
        rescue("n1", "addRescueLink", &json!({"releasedStage": 1})).unwrap()
    }

    fn rescue(host: &str, action: &str, status: &Value) -> Option<Rescue> {
        let stage = json!({"summary": "", "risk": "Recovery", "course": "Local",
            "config": {"version": 2, "digest": Digest::of(TEXT.as_bytes()), "text": TEXT},
            "probes": [{"linkConnected": {"link": 1}}],
            "confirmTimeoutSeconds": 30, "actions": [{"host": "n1", "actions": [{action: {}}]}]});
        let plan = json!({"generation": 1, "summary": "", "risk": "Live", "stages": [stage]});
        let change = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange",
            "metadata": {"name": "prod-2"}, "status": status,
            "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 2, "plan": plan}});
        running(&serde_json::from_value(change).unwrap(), &host.parse().unwrap())
    }

    #[test]
    fn the_ring_is_watched_only_while_an_approved_rescue_runs_on_this_host() {
        let total = |host, action, status| rescue(host, action, &status).map(|it| it.total);
        let running = || json!({"releasedStage": 1});
        assert_eq!(total("n1", "addRescueLink", running()), Some(Duration::from_secs(30)));
        assert_eq!(total("n2", "addRescueLink", running()), None);
        assert_eq!(total("n1", "reload", running()), None);
        assert_eq!(total("n1", "addRescueLink", json!({"releasedStage": 0})), None);
        let ended = json!({"releasedStage": 1, "outcome": "Succeeded"});
        assert_eq!(total("n1", "addRescueLink", ended), None);
    }
}
