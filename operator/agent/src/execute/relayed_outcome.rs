//! Passes the other hosts' stage results to the stage that runs here. The operator relays them
//! through the PveChange, for a host that corosync no longer connects to the others.
//! `pvecm_core::protocol` decides what follows.

use pvecm_core::change::StageResult;
use pvecm_core::ids::HostName;
use pvecm_core::node::ledger::Pending;
use pvecm_core::protocol::Event;
use pvecm_crds::PveChange;
use pvecm_crds::change::StageResult::Failed;
use pvecm_crds::change::{Action, HostProgress};

use crate::agent::Agent;
use crate::execute::select::newest;
use crate::observe::number;

/// The result message of a stage on a host that was removed from the nodelist while the others
/// finished it.
pub const LET_GO: &str = "the cluster lists this host no more";

impl Agent {
    /// Passes the relayed outcome, if there is one, to the running stage.
    pub(crate) fn pass_on(&mut self) -> anyhow::Result<()> {
        let Some(pending) = self.ledger_file.ledger().pending.as_ref() else { return Ok(()) };
        let attempt = pending.attempt;
        match self.removal_event(pending).or_else(|| self.relayed_event(pending)) {
            Some(event) => self.event(attempt, event),
            None => Ok(()),
        }
    }

    /// Returns an event if a member has rolled the stage back, or if the change has ended with this
    /// host marked as failed. The plan's digest must match, because a restored API server or a
    /// recreated cluster may reuse the change's number.
    fn relayed_event(&self, pending: &Pending) -> Option<Event> {
        let number = number(pending.attempt.change.0);
        let matching = self.changes.values().filter(|change| change.spec.number == number);
        let mut matching =
            matching.filter_map(|change| Some((change, event(change, pending, &self.name)?)));
        matching
            .find(|(change, _)| self.ledger_file.ledger().digest == Some(change.spec.plan.digest()))
            .map(|(_, event)| event)
    }

    /// Abandons the unfinished stage if a newer change removes this host or makes it standalone.
    /// The others have then dropped it from the nodelist and will never report the earlier stage's
    /// outcome to it.
    fn removal_event(&self, pending: &Pending) -> Option<Event> {
        let change = newest(self.pve_host.as_deref()?, &self.changes)?;
        let released = change.status.as_ref()?.released_stage;
        let stage = change.spec.plan.stages.get(usize::try_from(released).ok()?.checked_sub(1)?)?;
        let mut own = stage.actions.iter().filter(|actions| actions.host == self.name.as_str());
        let leaves =
            |action: &Action| matches!(action, Action::LeaveCluster {} | Action::Separate { .. });
        let is_off = change.spec.number > number(pending.attempt.change.0)
            && own.any(|actions| actions.actions.iter().any(leaves));
        is_off.then(|| Event::GivenUp(LET_GO.to_owned()))
    }
}

fn event(change: &PveChange, pending: &Pending, me: &HostName) -> Option<Event> {
    let Pending { attempt, stage, .. } = pending;
    let status = change.status.as_ref()?;
    let is_this = |host: &&HostProgress| u32::try_from(host.stage) == Ok(attempt.stage);
    let own = status.hosts.iter().filter(is_this).find(|host| host.host == me.as_str());
    let is_over = status.outcome.is_some();
    if let Some(own) = own.filter(|own| is_over && own.result == Failed) {
        return Some(Event::GivenUp(own.message.clone()));
    }
    let rolled_back = status.hosts.iter().filter(is_this).find(|host| {
        let is_member = stage.group.values().any(|member| member.as_str() == host.host);
        is_member && StageResult::from(host.result).is_against()
    });
    rolled_back.map(|member| Event::Told(member.message.clone()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use pvecm_core::ids::{ChangeNumber, Digest};
    use pvecm_core::protocol::{Attempt, Phase, Record};
    use serde_json::{Value, json};

    use super::*;
    use crate::agent::tests;
    use crate::api::ApiUpdate;
    use crate::encryption::SealingKey;
    use crate::ledger_file::LedgerFile;
    use crate::observe::Identity;
    use crate::ports::Votes;
    use crate::testing::{FakeHost, MemoryStore};

    const TEXT: &str = "totem {\n  config_version: 8\n}\n";
    const CAUSE: &str = "n3 left the membership";

    /// Change 7, with the members' results for its stage 3.
    fn change(results: &Value) -> PveChange {
        serde_json::from_value(json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "prod-7"},
            "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 7,
                "plan": {"generation": 1, "summary": "", "risk": "Live", "stages": []}},
            "status": {"releasedStage": 3, "hosts": results},
        }))
        .unwrap()
    }

    fn of_n2(stage: i32, result: &str) -> Value {
        json!([{"host": "n2", "stage": stage, "result": result, "message": CAUSE}])
    }

    /// The unfinished stage in which n3 joins. Its checks passed on n3, and its deadline is long
    /// past.
    fn pending(fake: &FakeHost) -> Pending {
        let stage = json!({
            "summary": "", "risk": "Live", "course": "Start", "group": {"1": "n1", "2": "n2"},
            "joining": {"3": "n3"}, "back": null, "actions": {}, "probes": [],
            "config": {"version": 8, "digest": Digest::of(TEXT.as_bytes()), "text": TEXT},
            "confirmTimeoutSecs": 30,
        });
        let (phase, remaining_ms) = (Phase::Holds, Some(0));
        let record = Record { phase, remaining_ms, writer: None, restored: false, stopped: false };
        let attempt = Attempt { change: ChangeNumber(7), stage: 3, attempt: 1 };
        tests::pending(fake, (attempt, serde_json::from_value(stage).unwrap()), record)
    }

    /// Returns n3's phase in the stage after it has lost contact with the others and received this
    /// PveChange.
    fn phase_after(relayed: PveChange) -> Phase {
        let fake = FakeHost::member(TEXT);
        let (expected, total, needed) = (3, 1, 2);
        fake.world().votes = Some(Votes { expected, total, needed });
        let mut ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        let digest = change(&json!([])).spec.plan.digest();
        ledger_file
            .change(|ledger| {
                ledger.highest = ChangeNumber(7);
                ledger.digest = Some(digest);
                ledger.pending = Some(pending(&fake));
            })
            .unwrap();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let own = (Identity::default(), key);
        let mut agent = Agent::new(fake.host(), "n3".parse().unwrap(), own, ledger_file);
        agent.look().unwrap();
        agent.recover().unwrap();
        fake.world().millis += 11_000;
        agent.timer().unwrap();
        agent
            .wanted(ApiUpdate::Changes(BTreeMap::from([("prod-7".to_owned(), Arc::new(relayed))])));
        agent.step().unwrap();
        let pending = agent.ledger_file.ledger().pending.clone();
        pending.and_then(|pending| pending.record).unwrap().phase
    }

    #[test]
    fn an_isolated_joiner_learns_of_the_rollback_from_the_change() {
        for result in ["RolledBack", "Refused", "Failed"] {
            let sentence = CAUSE.to_owned();
            assert_eq!(phase_after(change(&of_n2(3, result))), Phase::RollingBack { sentence });
        }
    }

    /// This applies only without quorum. A quorate host decides the stage's outcome together with
    /// the other agents, which may be alive.
    #[test]
    fn a_host_marked_as_failed_stops_waiting_for_dead_nodes() {
        let relayed = |outcome: Value| {
            let mut relayed =
                change(&json!([{"host": "n1", "stage": 3, "result": "Failed", "message": CAUSE}]));
            relayed.status.as_mut().unwrap().outcome = serde_json::from_value(outcome).unwrap();
            event(&relayed, &pending(&FakeHost::member(TEXT)), &"n1".parse().unwrap())
        };
        assert_eq!(relayed(json!("Failed")), Some(Event::GivenUp(CAUSE.to_owned())));
        assert_eq!(relayed(Value::Null), Some(Event::Told(CAUSE.to_owned())), "its own result");
    }

    /// The host died during a stage, was removed, and has booted again. No member answers it.
    #[test]
    fn a_leaving_host_does_not_wait_for_an_earlier_stage() {
        let event = |number: i64, action: &str| {
            let mut next = change(&json!([]));
            next.spec.number = number;
            next.status.as_mut().unwrap().released_stage = 1;
            let stage = json!({
                "summary": "", "risk": "Live", "course": "Local", "confirmTimeoutSeconds": 5,
                "config": {"version": 9, "digest": Digest::of(b"").to_string(), "text": ""},
                "actions": [{"host": "n3", "actions": [{action: {}}]}],
            });
            next.spec.plan.stages = vec![serde_json::from_value(stage).unwrap()];
            let fake = FakeHost::member(TEXT);
            let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
            let own = (Identity::default(), SealingKey::open(&MemoryStore::default()).unwrap());
            let mut agent = Agent::new(fake.host(), "n3".parse().unwrap(), own, ledger_file);
            let mut host = pvecm_crds::PveHost::new("n3", pvecm_crds::PveHostSpec::default());
            let claim = json!({"cluster": {"name": "prod", "uid": "1"}});
            host.status = Some(serde_json::from_value(claim).unwrap());
            agent.wanted(ApiUpdate::Host(Box::new(host)));
            agent.wanted(ApiUpdate::Changes([("prod-8".to_owned(), Arc::new(next))].into()));
            agent.removal_event(&pending(&fake))
        };
        assert!(matches!(event(8, "leaveCluster"), Some(Event::GivenUp(_))));
        assert_eq!(event(7, "leaveCluster"), None, "the very change");
        assert_eq!(event(8, "reload"), None);
    }

    /// Otherwise the joining host would roll back and leave a cluster that counts it as a member.
    #[test]
    fn a_joiner_ignores_results_of_other_stages_plans_and_non_members() {
        let mut own = of_n2(3, "RolledBack");
        own[0]["host"] = json!("n3");
        for relayed in [of_n2(2, "RolledBack"), of_n2(3, "Acting"), of_n2(3, "Confirmed"), own] {
            assert_eq!(phase_after(change(&relayed)), Phase::Holds, "{relayed}");
        }
        let mut rewritten = change(&of_n2(3, "RolledBack"));
        rewritten.spec.plan.generation = 2;
        assert_eq!(phase_after(rewritten), Phase::Holds);
        let mut older = change(&of_n2(3, "RolledBack"));
        older.spec.number = 6;
        assert_eq!(phase_after(older), Phase::Holds);
    }
}
