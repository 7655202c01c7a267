//! The rule for `spec.paused` of the PveHost.
//!
//! The agent starts no work on a paused host. It still reports, and it finishes or rolls back a
//! stage that has begun. Its state file (ledger) keeps the last value that it saw, so a pause lasts
//! across restarts.
//!
//! There is one exception. The API server may run in a guest of this cluster, and that guest cannot
//! start without quorum. If the agent still has not seen its PveHost some time after its start, it
//! may bring corosync back.

use std::time::Duration;

use pvecm_crds::decode;

use crate::agent::Agent;

/// How long a paused agent waits for its PveHost from the API server before it may restore quorum
/// despite the pause.
const API_WAIT: Duration = Duration::from_secs(30);

/// What the agent is about to do to its host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Work {
    /// Start or reload a daemon that the host needs for quorum.
    RestoreQuorum,
    /// Any other change.
    Other,
}

impl Agent {
    /// Whether `spec.paused` forbids this work.
    pub(crate) fn is_paused_for(&self, work: Work) -> bool {
        if let Some(host) = &self.pve_host {
            // A PveHost field that this agent cannot decode may be one that the work depends on.
            return host.spec.paused || work == Work::Other && decode::check(&**host).is_err();
        }
        let is_exempt = work == Work::RestoreQuorum && self.started.elapsed() >= API_WAIT;
        self.ledger_file.ledger().paused && !is_exempt
    }

    /// Stores `spec.paused` for the next start of the agent.
    pub(crate) fn remember_pause(&mut self) -> anyhow::Result<()> {
        let paused = self.pve_host.as_ref().map(|host| host.spec.paused);
        if let Some(paused) = paused.filter(|paused| *paused != self.ledger_file.ledger().paused) {
            self.ledger_file.change(|ledger| ledger.paused = paused)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use pvecm_core::ids::ChangeNumber;
    use pvecm_core::node::boot_check::Idle;
    use pvecm_core::node::ledger::AskedBy;
    use pvecm_crds::{PveHost, PveHostSpec};
    use serde_json::json;

    use super::*;
    use crate::api::ApiUpdate;
    use crate::encryption::SealingKey;
    use crate::ledger_file::LedgerFile;
    use crate::monitor::link_quality::tests::TEXT;
    use crate::observe::Identity;
    use crate::ports::DiskFile;
    use crate::testing::{FakeHost, MemoryStore};

    /// Starts an agent with the state file in `store`. It has not seen its PveHost yet.
    fn start(fake: &FakeHost, store: &Arc<MemoryStore>) -> Agent {
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let ledger_file = LedgerFile::open(store.clone()).unwrap();
        Agent::new(fake.host(), "n1".parse().unwrap(), (Identity::default(), key), ledger_file)
    }

    fn step(agent: &mut Agent) {
        agent.look().unwrap();
        agent.step().unwrap();
    }

    fn set_paused(agent: &mut Agent, paused: bool) {
        let spec = PveHostSpec { paused, ..PveHostSpec::default() };
        agent.wanted(ApiUpdate::Host(Box::new(PveHost::new("n1", spec))));
        step(agent);
    }

    /// An agent that holds a spare authkey for change 7 of the cluster with UID `ours`.
    fn with_spare_key(fake: &FakeHost, store: &Arc<MemoryStore>) -> Agent {
        fake.world().disk.insert(DiskFile::NewAuthkey, b"new".to_vec());
        let mut agent = start(fake, store);
        let asked_by = Some(AskedBy { cluster_uid: "ours".to_owned(), generation: 1 });
        let laid = Some(ChangeNumber(7));
        agent
            .ledger_file
            .change(|ledger| (ledger.laid, ledger.asked_by) = (laid, asked_by))
            .unwrap();
        agent
    }

    fn has_spare_key(fake: &FakeHost) -> bool {
        fake.world().disk.contains_key(&DiskFile::NewAuthkey)
    }

    #[tokio::test(start_paused = true)]
    async fn a_paused_host_keeps_its_files_also_after_an_agent_restart() {
        let (fake, store) = (FakeHost::member(TEXT), Arc::default());
        let mut agent = with_spare_key(&fake, &store);
        agent.wanted(ApiUpdate::Changes(BTreeMap::new()));
        set_paused(&mut agent, true);
        assert!(has_spare_key(&fake));
        let mut agent = start(&fake, &store);
        agent.wanted(ApiUpdate::Changes(BTreeMap::new()));
        tokio::time::advance(Duration::from_secs(3600)).await;
        step(&mut agent);
        assert!(has_spare_key(&fake));
        set_paused(&mut agent, false);
        assert!(!has_spare_key(&fake));
    }

    #[tokio::test(start_paused = true)]
    async fn a_paused_host_restores_corosync_only_if_its_pvehost_stays_unreachable() {
        let (fake, store) = (FakeHost::member(TEXT), Arc::default());
        set_paused(&mut start(&fake, &store), true);
        fake.world().corosync_runs = false;
        fake.world().idle = Some(Idle::Outrun { theirs: 9, mine: 1 });
        fake.world().gate_finds = Some(b"totem {\n  config_version: 9\n}\n".to_vec());
        let mut agent = start(&fake, &store);
        step(&mut agent);
        assert!(fake.comes(|_| !agent.behind.is_running()));
        assert_eq!(fake.world().gate_asked, 0);
        tokio::time::advance(API_WAIT).await;
        step(&mut agent);
        assert!(fake.comes(|world| world.corosync_runs));
    }

    #[tokio::test(start_paused = true)]
    async fn an_unpaused_host_repeats_a_missed_reload_without_the_api_server() {
        let fake = FakeHost::member("totem {\n  config_version: 2\n}\n");
        fake.world().running = Some("totem {\n  config_version: 1\n}\n".to_owned());
        let mut agent = start(&fake, &Arc::default());
        step(&mut agent);
        tokio::time::advance(Duration::from_secs(3)).await;
        step(&mut agent);
        assert_eq!(fake.world().reloads, 1);
    }

    #[test]
    fn a_change_of_another_cluster_with_the_same_number_is_not_waited_for() {
        for (uid, is_kept) in [("ours", true), ("other", false)] {
            let fake = FakeHost::member(TEXT);
            let mut agent = with_spare_key(&fake, &Arc::default());
            let change = serde_json::from_value(json!({
                "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "c-7"},
                "spec": {"clusterRef": {"name": "c", "uid": uid}, "number": 7,
                    "plan": {"generation": 1, "summary": "", "risk": "Live", "stages": []}},
            }));
            agent
                .wanted(ApiUpdate::Changes([("c-7".to_owned(), Arc::new(change.unwrap()))].into()));
            set_paused(&mut agent, false);
            assert_eq!(has_spare_key(&fake), is_kept, "{uid}");
        }
    }
}
