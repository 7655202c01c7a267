//! Removes unused authkeys: those that a change staged next to the active one, and the key that a
//! host received for a cluster that it did not join.

use pvecm_core::ids::ChangeNumber;

use crate::agent::{Agent, Work};
use crate::execute::actions::authkey;
use crate::ports::DiskFile;

impl Agent {
    fn may_clean_up(&self, change: ChangeNumber) -> bool {
        self.changes_known && !self.is_open(change) && !self.is_paused_for(Work::Other)
    }

    /// Removes staged keys once their change has ended.
    pub(crate) fn forget_keys(&mut self) -> anyhow::Result<()> {
        let Some(change) = self.ledger_file.ledger().laid else { return Ok(()) };
        if !self.may_clean_up(change) {
            return Ok(());
        }
        match authkey::forget(&self.host) {
            Ok(()) => self.ledger_file.change(|ledger| ledger.laid = None)?,
            Err(error) => tracing::warn!(%error, "cannot remove an unused authkey"),
        }
        Ok(())
    }

    /// Removes the authkey that this host received for a join that ended before the host was added.
    /// A host with a corosync.conf keeps its key: either it is a member, or an administrator must
    /// decide about its files.
    pub(crate) fn forget_received(&mut self) -> anyhow::Result<()> {
        let Some(change) = self.ledger_file.ledger().received else { return Ok(()) };
        if !self.may_clean_up(change) {
            return Ok(());
        }
        let disk = &self.host.disk;
        let removed = match disk.read(DiskFile::Conf) {
            Ok(None) if self.host.corosync.view().is_none() => disk.remove(DiskFile::Authkey),
            Ok(_) => Ok(()),
            Err(error) => Err(error),
        };
        match removed {
            Ok(()) => self.ledger_file.change(|ledger| ledger.received = None)?,
            Err(error) => tracing::warn!(%error, "cannot remove the authkey of an aborted join"),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use pvecm_core::node::ledger::Ledger;
    use pvecm_crds::PveChange;
    use serde_json::json;

    use super::*;
    use crate::api::ApiUpdate;
    use crate::encryption::SealingKey;
    use crate::ledger_file::LedgerFile;
    use crate::observe::Identity;
    use crate::testing::{FakeHost, MemoryStore};

    fn change(outcome: Option<&str>) -> ApiUpdate {
        let change: PveChange = serde_json::from_value(json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "prod-7"},
            "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 7,
                "plan": {"generation": 1, "summary": "", "risk": "NodeRestart", "stages": []}},
            "status": {"releasedStage": 1, "outcome": outcome},
        }))
        .unwrap();
        ApiUpdate::Changes(BTreeMap::from([("prod-7".to_owned(), Arc::new(change))]))
    }

    /// An agent whose persistent state (ledger) was edited by `note`.
    fn agent(fake: &FakeHost, note: impl FnOnce(&mut Ledger)) -> Agent {
        let mut ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        ledger_file.change(note).unwrap();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        Agent::new(fake.host(), "n1".parse().unwrap(), (Identity::default(), key), ledger_file)
    }

    #[test]
    fn removes_a_staged_key_only_after_its_change_has_ended() {
        let fake = FakeHost::member("totem {\n  config_version: 1\n}\n");
        fake.world().disk.insert(DiskFile::NewAuthkey, b"new".to_vec());
        let mut agent = agent(&fake, |ledger| ledger.laid = Some(ChangeNumber(7)));
        let mut is_left = |wanted: Option<ApiUpdate>| {
            if let Some(wanted) = wanted {
                agent.wanted(wanted);
            }
            agent.forget_keys().unwrap();
            (fake.world().disk.contains_key(&DiskFile::NewAuthkey), agent.ledger_file.ledger().laid)
        };
        let kept = (true, Some(ChangeNumber(7)));
        assert_eq!(is_left(None), kept, "the state of the change is still unknown");
        assert_eq!(is_left(Some(change(None))), kept);
        assert_eq!(is_left(Some(change(Some("RolledBack")))), (false, None));
    }

    #[test]
    fn removes_a_received_key_if_the_host_did_not_join() {
        let left = |fake: &FakeHost, outcome: Option<&str>| {
            fake.world().disk.insert(DiskFile::Authkey, b"key".to_vec());
            let mut agent = agent(fake, |ledger| ledger.received = Some(ChangeNumber(7)));
            agent.forget_received().unwrap();
            assert!(fake.world().disk.contains_key(&DiskFile::Authkey), "the changes are unknown");
            agent.wanted(change(outcome));
            agent.forget_received().unwrap();
            let has_key = fake.world().disk.contains_key(&DiskFile::Authkey);
            (has_key, agent.ledger_file.ledger().received)
        };
        let fresh = FakeHost::fresh();
        assert_eq!(left(&fresh, None), (true, Some(ChangeNumber(7))), "it may still be listed");
        for outcome in ["Failed", "RolledBack", "Superseded"] {
            assert_eq!(left(&fresh, Some(outcome)), (false, None));
        }
        let member = FakeHost::member("totem {\n  config_version: 1\n}\n");
        assert_eq!(left(&member, Some("Succeeded")), (true, None));
    }
}
