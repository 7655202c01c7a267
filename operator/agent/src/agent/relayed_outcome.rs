//! The part of the loop that tells a running stage what the operator wrote about the other hosts in it.
//! `pvecm_core::protocol` decides what follows from that.

use pvecm_core::change::StageResult;
use pvecm_core::ids::HostName;
use pvecm_core::protocol::Event;
use pvecm_crds::PveChange;
use pvecm_crds::change::StageResult::Failed;
use pvecm_crds::change::{Action, HostProgress};

use super::Agent;
use crate::ledger::Pending;
use crate::observe::number;
use crate::stage::select::newest;

/// How a stage ends on a host that was taken off the list while the others ended it.
pub const LET_GO: &str = "the cluster lists this host no more";

impl Agent {
    /// Tells the run what the change says of its stage.
    pub(super) fn pass_on(&mut self) -> anyhow::Result<()> {
        let Some(pending) = self.ledger_file.ledger().pending.as_ref() else { return Ok(()) };
        let attempt = pending.attempt;
        match self.let_go(pending).or_else(|| self.said_of(pending)) {
            Some(event) => self.event(attempt, event),
            None => Ok(()),
        }
    }

    /// That a member has undone a stage, or that the change has ended and this host is to have failed in it, in the
    /// words of whoever said so. Only of this very plan: after the API server was restored from a backup, or the cluster
    /// made anew, another one may have its number.
    fn said_of(&self, pending: &Pending) -> Option<Event> {
        let number = number(pending.attempt.change.0);
        let said = self.changes.values().filter(|change| change.spec.number == number);
        let mut said =
            said.filter_map(|change| Some((change, event(change, pending, &self.name)?)));
        said.find(|(change, _)| self.ledger_file.ledger().digest == Some(change.spec.plan.digest()))
            .map(|(_, event)| event)
    }

    /// Has the pending stage given up if a newer change has this host leave the cluster or go on alone. The others have
    /// then taken it off their list, and nobody will tell it any more how they ended the earlier stage.
    fn let_go(&self, pending: &Pending) -> Option<Event> {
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
    let undone = status.hosts.iter().filter(is_this).find(|host| {
        let is_member = stage.group.values().any(|member| member.as_str() == host.host);
        is_member && StageResult::from(host.result).is_against()
    });
    undone.map(|member| Event::Told(member.message.clone()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;

    use pvecm_core::ids::{ChangeNumber, Digest};
    use pvecm_core::protocol::{Attempt, Phase, Record};
    use serde_json::{Value, json};

    use super::*;
    use crate::agent::{ApiUpdate, tests};
    use crate::encryption::SealingKey;
    use crate::fake::{FakeHost, MemoryStore};
    use crate::ledger::LedgerFile;
    use crate::observe::Identity;
    use crate::ports::Votes;

    const TEXT: &str = "totem {\n  config_version: 8\n}\n";
    const UNDONE: &str = "n3 left the membership";

    /// Change 7 as the API server has it, with what its stage 3 came to on the members.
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
        json!([{"host": "n2", "stage": stage, "result": result, "message": UNDONE}])
    }

    /// What the ledger of n3 has: it held in the stage that starts it, and time is long over.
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

    /// What n3 is at when it has lost the others and the API server tells this.
    fn goes_on(told: PveChange) -> Phase {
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
        agent.wanted(ApiUpdate::Changes(BTreeMap::from([("prod-7".to_owned(), Arc::new(told))])));
        agent.step().unwrap();
        let pending = agent.ledger_file.ledger().pending.clone();
        pending.and_then(|pending| pending.record).unwrap().phase
    }

    #[test]
    fn a_joiner_that_the_members_no_longer_list_learns_from_the_change_that_they_undid_it() {
        for result in ["RolledBack", "Refused", "Failed"] {
            let sentence = UNDONE.to_owned();
            assert_eq!(goes_on(change(&of_n2(3, result))), Phase::RollingBack { sentence });
        }
    }

    /// Whoever had quorum would decide with the others, who may live.
    #[test]
    fn a_host_that_the_operator_has_given_up_waits_for_the_dead_no_more() {
        let told = |outcome: Value| {
            let mut told =
                change(&json!([{"host": "n1", "stage": 3, "result": "Failed", "message": UNDONE}]));
            told.status.as_mut().unwrap().outcome = serde_json::from_value(outcome).unwrap();
            event(&told, &pending(&FakeHost::member(TEXT)), &"n1".parse().unwrap())
        };
        assert_eq!(told(json!("Failed")), Some(Event::GivenUp(UNDONE.to_owned())));
        assert_eq!(told(Value::Null), Some(Event::Told(UNDONE.to_owned())), "its own word");
    }

    /// It died in a stage, was taken off the list and is switched on again: nobody answers it any more.
    #[test]
    fn a_host_that_is_to_leave_waits_for_no_word_on_a_stage_of_before() {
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
            agent.let_go(&pending(&fake))
        };
        assert!(matches!(event(8, "leaveCluster"), Some(Event::GivenUp(_))));
        assert_eq!(event(7, "leaveCluster"), None, "the very change");
        assert_eq!(event(8, "reload"), None);
    }

    /// It would leave a cluster that has kept it.
    #[test]
    fn a_joiner_stays_where_the_change_tells_of_another_stage_of_nobody_or_of_another_plan() {
        let mut own = of_n2(3, "RolledBack");
        own[0]["host"] = json!("n3");
        for told in [of_n2(2, "RolledBack"), of_n2(3, "Acting"), of_n2(3, "Confirmed"), own] {
            assert_eq!(goes_on(change(&told)), Phase::Holds, "{told}");
        }
        let mut rewritten = change(&of_n2(3, "RolledBack"));
        rewritten.spec.plan.generation = 2;
        assert_eq!(goes_on(rewritten), Phase::Holds);
        let mut older = change(&of_n2(3, "RolledBack"));
        older.spec.number = 6;
        assert_eq!(goes_on(older), Phase::Holds);
    }
}
