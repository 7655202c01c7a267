//! Re-arms HA after a change. The rule is in [`crate::rearm_ha`].

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use pvecm_core::ids::{ChangeNumber, NodeId};
use pvecm_crds::PveChange;
use tokio::time::Instant;

use crate::agent::{Agent, Work};
use crate::observe::number;
use crate::rearm_ha::{RearmAction, RearmContext, duty};

/// The CRM picks up a command within 10 s, and `ha-manager` needs a few more (pve.md 7).
const ASK_TO_ARM: Duration = Duration::from_secs(30);

impl Agent {
    /// Re-arms HA that was disarmed for a change, even if the operator is gone.
    pub(crate) fn rearm_ha_if_due(&mut self) -> anyhow::Result<()> {
        let Some(mut note) = self.ledger_file.ledger().disarmed.clone() else { return Ok(()) };
        // A host that has left the cluster does not re-arm HA. The remaining members do.
        if self.observed.mounted
            && self.observed.pmxcfs_conf.is_none()
            && self.observed.disk_conf.is_none()
        {
            self.ledger_file.change(|ledger| ledger.disarmed = None)?;
            return Ok(());
        }
        note.overdue |= self.has_ended(note.change);
        let corosync = self.observed.corosync.as_ref();
        let lower = |own: NodeId| self.agents.iter().filter(|agent| **agent < own).count();
        let rank = corosync.and_then(|corosync| corosync.local).map_or(0, lower);
        let paused = self.is_paused_for(Work::Other);
        let moment = RearmContext {
            now: &self.host.clock.now(),
            grace: self.arm_after,
            rank: u32::try_from(rank).unwrap_or(u32::MAX),
            able: self.observed.quorate() && self.observed.writable && !paused,
        };
        match duty(&note, &self.observed.ha, moment) {
            RearmAction::Nothing => {}
            RearmAction::Keep(note) => {
                self.ledger_file.change(|ledger| ledger.disarmed = Some(note))?;
            }
            RearmAction::Forget => self.ledger_file.change(|ledger| ledger.disarmed = None)?,
            RearmAction::Arm => self.ask_to_arm(),
        }
        Ok(())
    }

    /// Deletes the `lrm_status` of removed nodes once the CRM has forgotten them.
    pub(crate) fn drop_lrm_statuses(&self) {
        let removed = &self.ledger_file.ledger().tombstones;
        let may_write = !self.is_paused_for(Work::Other);
        if removed.is_empty() || !may_write || !self.observed.quorate() || !self.observed.writable {
            return;
        }
        let files = self.host.ha.files();
        let names = removed.iter().map(|tombstone| &tombstone.name);
        for node in names.filter(|node| files.crm_lists(node.as_str()) == Some(false)) {
            if let Err(error) = self.host.ha.drop_lrm_status(node) {
                tracing::debug!(%error, "cannot delete /etc/pve/nodes/{node}/lrm_status");
            }
        }
    }

    /// Whether the operator has written an outcome for this cluster's change of this number.
    /// Another cluster in the namespace counts its own changes.
    pub(crate) fn has_ended(&self, change: ChangeNumber) -> bool {
        let status = self.pve_host.as_ref().and_then(|host| host.status.as_ref());
        let Some(cluster) = status.and_then(|status| status.cluster.as_ref()) else { return false };
        let same = |object: &&Arc<PveChange>| {
            object.spec.number == number(change.0) && object.spec.cluster_ref.uid == cluster.uid
        };
        self.changes.values().find(same).is_some_and(|object| object.outcome().is_some())
    }

    /// Runs the command in the background and at intervals, because it takes seconds.
    fn ask_to_arm(&mut self) {
        if self.asked_to_arm.is_some_and(|asked| asked.elapsed() < ASK_TO_ARM) {
            return;
        }
        self.asked_to_arm = Some(Instant::now());
        let host = self.host.clone();
        let workers = host.workers.clone();
        let asking = async move {
            match host.ha.arm().await {
                Ok(()) => tracing::info!("re-armed HA after a change"),
                Err(error) => tracing::warn!(%error, "cannot re-arm HA"),
            }
        };
        workers.spawn(asking.boxed());
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::change::StageResult;
    use pvecm_core::node::ledger::Disarmed;

    use super::*;
    use crate::encryption::SealingKey;
    use crate::ledger_file::LedgerFile;
    use crate::observe::{Identity, observe};
    use crate::ports::{BootTime, Clock};
    use crate::testing::{FakeHost, MemoryStore};

    const DISARMED: &str = r#"{"disarm":{"mode":"freeze","state":"disarmed"}}"#;

    /// The only member of a cluster with HA disarmed for change 3, whose stage just ended with
    /// `result`.
    fn disarmed(result: StageResult) -> (FakeHost, Agent) {
        let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
        fake.world().ha.manager_status = Some(DISARMED.to_owned());
        fake.world().ha.lrm_status =
            Some(r#"{"state":"wait_for_agent_lock","mode":"disarm"}"#.to_owned());
        let mut ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        let change = ChangeNumber(3);
        ledger_file
            .change(|ledger| {
                let overdue = result != StageResult::Confirmed;
                ledger.disarmed =
                    Some(Disarmed { change, since: fake.now(), seen: false, overdue });
            })
            .unwrap();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let own = (Identity::default(), key);
        let agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
        (fake, agent.arming_after(Duration::from_secs(60)))
    }

    fn step_once(agent: &mut Agent) {
        agent.observed = observe(&agent.host);
        agent.step().unwrap();
    }

    /// Waits for the thread that runs `arm-ha`.
    fn asked(fake: &FakeHost) -> bool {
        fake.comes(|world| world.ha_commands == ["arm-ha"])
    }

    #[test]
    fn rearms_after_the_grace_period_without_the_operator() {
        let (fake, mut agent) = disarmed(StageResult::Confirmed);
        step_once(&mut agent);
        fake.world().millis = 59_000;
        step_once(&mut agent);
        assert_eq!(agent.asked_to_arm, None);
        fake.world().millis = 61_000;
        step_once(&mut agent);
        assert!(asked(&fake));
        step_once(&mut agent);
        assert_eq!(agent.ledger_file.ledger().disarmed, None);
    }

    #[test]
    fn rearms_once_and_immediately_after_a_failed_stage() {
        let (fake, mut agent) = disarmed(StageResult::RolledBack);
        fake.world().crm_is_away = true;
        for _ in 0..4 {
            step_once(&mut agent);
        }
        assert!(asked(&fake));
        for _ in 0..4 {
            step_once(&mut agent);
        }
        assert_eq!(fake.world().ha_commands.len(), 1);
        assert!(agent.ledger_file.ledger().disarmed.is_some(), "not armed yet");
    }

    /// Adds change 3 of a cluster, with this outcome.
    fn known(agent: &mut Agent, uid: &str, outcome: Option<&str>) {
        let object = serde_json::from_value(serde_json::json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost", "metadata": {"name": "n1"},
            "spec": {}, "status": {"cluster": {"name": "prod", "uid": "own"}},
        }));
        agent.pve_host = Some(Box::new(object.unwrap()));
        let change = serde_json::from_value(serde_json::json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": uid},
            "spec": {"clusterRef": {"name": "prod", "uid": uid}, "number": 3,
                "plan": {"generation": 1, "summary": "", "risk": "NodeRestart", "stages": []}},
            "status": {"releasedStage": 0, "outcome": outcome},
        }));
        agent.changes.insert(uid.to_owned(), Arc::new(change.unwrap()));
    }

    #[test]
    fn rearms_when_the_change_of_its_own_cluster_ends() {
        let (fake, mut agent) = disarmed(StageResult::Confirmed);
        known(&mut agent, "other", Some("Succeeded"));
        known(&mut agent, "own", None);
        for _ in 0..3 {
            step_once(&mut agent);
        }
        assert_eq!(agent.asked_to_arm, None);
        known(&mut agent, "own", Some("Superseded"));
        step_once(&mut agent);
        assert!(asked(&fake));
    }

    #[test]
    fn without_quorum_it_stays_disarmed_until_there_is_quorum_again() {
        let (fake, mut agent) = disarmed(StageResult::Failed);
        fake.world().corosync_runs = false;
        for _ in 0..3 {
            step_once(&mut agent);
        }
        assert_eq!(agent.asked_to_arm, None);
        fake.world().corosync_runs = true;
        step_once(&mut agent);
        assert!(asked(&fake));
    }

    #[test]
    fn a_host_that_has_left_the_cluster_no_longer_has_to_arm() {
        let (fake, mut agent) = disarmed(StageResult::Confirmed);
        fake.world().corosync_runs = false;
        fake.world().pmxcfs_conf = None;
        fake.world().disk.clear();
        step_once(&mut agent);
        assert_eq!(agent.ledger_file.ledger().disarmed, None);
    }

    #[test]
    fn the_lrm_status_of_a_removed_node_stays_until_the_crm_has_forgotten_the_node() {
        let (fake, mut agent) = disarmed(StageResult::Confirmed);
        let removed = serde_json::json!({"name": "n3", "nodeId": 3});
        let removed: pvecm_core::change::Tombstone = serde_json::from_value(removed).unwrap();
        fake.world().ha.manager_status = Some(r#"{"node_status":{"n3":"gone"}}"#.to_owned());
        crate::execute::actions::ha::keep_lrm_status(&fake.host(), &removed.name);
        agent.ledger_file.change(|ledger| ledger.tombstones.extend([removed])).unwrap();
        step_once(&mut agent);
        assert_eq!(fake.world().kept_lrm_statuses.len(), 1);
        fake.world().ha.manager_status = Some(r#"{"node_status":{}}"#.to_owned());
        step_once(&mut agent);
        assert!(fake.world().kept_lrm_statuses.is_empty());
    }

    #[test]
    fn the_disarm_record_survives_a_restart() {
        let store = Arc::new(MemoryStore::default());
        let mut ledger_file = LedgerFile::open(store.clone()).unwrap();
        let now = BootTime { boot_id: "boot".to_owned(), millis: 5 };
        let note = Disarmed { change: ChangeNumber(3), since: now, seen: false, overdue: false };
        ledger_file.change(|ledger| ledger.disarmed = Some(note)).unwrap();
        let again = LedgerFile::open(store).unwrap();
        assert_eq!(again.ledger().disarmed, ledger_file.ledger().disarmed);
        assert!(again.ledger().disarmed.is_some());
    }
}
