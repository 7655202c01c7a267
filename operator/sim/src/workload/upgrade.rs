//! An upgrade of a cluster that matches its spec, while operators, agents, orders and nodes crash. The
//! administrator resumes or aborts a run that has stopped.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::rollout::maintenance::run::{Run, RunState};
use pvecm_crds::maintenance::{ABORT_ANNOTATION, RESUME_ANNOTATION, RUN_ANNOTATION};
use serde_json::json;

use crate::model::api::{Kind, Write};
use crate::model::{Shared, World};
use crate::run::{converge, pause};
use crate::setup::CLUSTER;
use crate::workload::features::Feature;
use crate::workload::spec_edits::DesiredSpec;

/// Faults happen for this long.
const FAULT_SECS: u64 = 240;
const MOST_SECS_PER_NODE: u64 = 600;

/// What the invariants of a run need.
#[derive(Debug, Default)]
pub struct UpgradeChecks {
    /// The chance in a thousand that an order fails.
    pub failure_rate: u64,
    /// The hosts that an order has rebooted.
    rebooted: BTreeSet<usize>,
}

/// Runs an upgrade to its end.
pub async fn play(shared: &Shared, desired: &mut DesiredSpec) {
    let members: Vec<usize> = desired.nodes.keys().copied().collect();
    if !shared.with(|world| world.prepare_upgrade(&members)) {
        return;
    }
    pause(shared, 30_000).await;
    let homes = shared.with(|world| world.homes(&members));
    let has_faults = shared.with(|world| world.feature_rng.chance(750));
    shared.with(|world| world.reply(None));
    for second in 0..FAULT_SECS + MOST_SECS_PER_NODE * members.len() as u64 {
        pause(shared, 1_000).await;
        if shared.with(|world| world.attend_run(&members, has_faults && second < FAULT_SECS)) {
            break;
        }
    }
    shared.with(|world| world.checks.upgrade.failure_rate = 0);
    converge(shared, desired).await;
    shared.with(|world| world.check_upgrade(&members, &homes));
}

impl World {
    fn prepare_upgrade(&mut self, members: &[usize]) -> bool {
        if !self.features.has(Feature::Upgrade) || self.ends || self.checks.broken.is_some() {
            return false;
        }
        self.disturb("an upgrade", 0);
        for at in members.iter().chain(members) {
            self.create_guest(*at);
        }
        members.len() > 1
    }

    /// The hosts of the running guests that HA does not manage.
    fn homes(&self, members: &[usize]) -> BTreeMap<u32, usize> {
        let own = |at: &usize| {
            let host = &self.hosts[*at];
            let at = *at;
            host.running_guests
                .iter()
                .filter(|id| !host.db.ha.manages(**id))
                .map(move |id| (*id, at))
        };
        members.iter().flat_map(own).collect()
    }

    fn stored_run(&self) -> Option<Run> {
        let status = &self.api.get(Kind::Cluster, CLUSTER)?.value["status"];
        serde_json::from_value(status["maintenanceRun"].clone()).ok()
    }

    /// Requests the run, with a reply to it. The model of HA has no maintenance mode.
    fn reply(&mut self, reply: Option<(&str, i64)>) {
        let options = json!({"noHa": true, "allowShutdown": self.features.has(Feature::Ha)});
        let request =
            json!({"generation": 1, "kind": "Upgrade", "options": options, "timeoutSeconds": 120});
        let mut body = json!({"metadata": {"annotations": {RUN_ANNOTATION: request.to_string()}}});
        if let Some((annotation, token)) = reply {
            body["metadata"]["annotations"][annotation] = json!(token.to_string());
        }
        let key = (Kind::Cluster, CLUSTER);
        if self.api.apply(Write { key, manager: "upgrade", status: false, body }).is_err() {
            self.broken("the request for an upgrade cannot be written".to_owned());
        }
    }

    /// One second of the administrator and of the faults. Returns whether the run is over.
    fn attend_run(&mut self, members: &[usize], has_faults: bool) -> bool {
        let Some(run) = self.stored_run() else { return false };
        let has_faults = has_faults && run.is_under_way();
        self.checks.upgrade.failure_rate = if has_faults { 80 } else { 0 };
        match run.state {
            RunState::WaitingForApproval => self.reply(Some((RESUME_ANNOTATION, run.token))),
            RunState::Stopped if self.feature_rng.chance(100) => {
                self.record("upgrade resumed", 0);
                self.reply(Some((RESUME_ANNOTATION, run.token)));
            }
            _ if has_faults && self.feature_rng.chance(2) => {
                self.reply(Some((ABORT_ANNOTATION, run.token)));
            }
            _ => {}
        }
        let at = members[self.feature_rng.index(members.len())];
        match self.feature_rng.below(150) {
            0..4 if has_faults => self.kill_agent(at),
            4..7 if has_faults => (0..self.operators.len()).for_each(|it| self.kill_operator(it)),
            7 if has_faults && !self.features.has(Feature::Ha) => self.power_cut(at),
            _ => {}
        }
        run.has_ended() || self.checks.broken.is_some()
    }

    /// Invariants: a run takes one node down at a time and each once, and stops no guest without consent.
    pub fn reboot_by_order(&mut self, at: usize) {
        if let Some(down) = self.hosts.iter().position(|it| it.is_down_by_order) {
            self.broken(format!("n{} reboots while n{} is down for its reboot", at + 1, down + 1));
        }
        let host = &self.hosts[at];
        if let Some(id) = host.running_guests.iter().find(|id| !host.db.ha.manages(**id)) {
            self.broken(format!("the reboot of n{} stops guest {id} without consent", at + 1));
        }
        if !self.checks.upgrade.rebooted.insert(at) {
            self.broken(format!("n{} is rebooted twice", at + 1));
        }
        self.power_cut(at);
        self.hosts[at].is_down_by_order = true;
    }

    /// Invariant: the run ends, and each guest is then where it was.
    fn check_upgrade(&mut self, members: &[usize], homes: &BTreeMap<u32, usize>) {
        let run = self.stored_run();
        match run.as_ref().map(|run| run.state) {
            Some(RunState::Done) => self.record("upgrade done", 0),
            Some(RunState::Aborted) => self.record("upgrade aborted", 0),
            Some(RunState::Refused) => self.record("upgrade refused", 0),
            _ => self.broken(format!("an upgrade never ends: {:?}", run.map(|it| it.summary()))),
        }
        let now = self.homes(members);
        if now != *homes {
            self.broken(format!(
                "the guests were on {homes:?}, and are on {now:?} after an upgrade"
            ));
        }
    }
}
