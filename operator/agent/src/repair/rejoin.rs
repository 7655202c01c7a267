//! Brings back a host whose corosync runs with an outdated corosync.conf and cannot reach the other
//! nodes.
//!
//! This happens when a link moved while the host was off, and the boot check was killed or reached
//! no node. corosync then never meets the other nodes, so it does not exit because of its version,
//! and pmxcfs gets no newer file. A reload is not enough, because corosync refuses a new address on
//! an existing link (facts/corosync.md 5.2).

use std::time::Duration;

use futures::FutureExt;
use pvecm_core::change::Course;
use pvecm_core::ids::ConfigVersion;
use pvecm_core::node::boot_check::Said;
use pvecm_core::node::ledger::Pending;
use pvecm_core::node::state::HostState;
use tokio::time::Instant;

use crate::agent::{Agent, Work};
use crate::api::left_for;
use crate::execute::daemon_lock::stop_corosync;
use crate::observe::observe;
use crate::ports::{DiskFile, Host, Unit};
use crate::repair::backoff::RetryBackoff;
use crate::repair::outdated_config::run_boot_check;

/// How long corosync may lack quorum before the boot check runs again. A starting corosync needs
/// about two seconds to join. After ten seconds, a host that rebooted during a stage rolls that
/// stage back, so the check must come earlier.
const GRACE: Duration = Duration::from_secs(3);

/// The attempts to rejoin since corosync lost quorum.
#[derive(Debug, Default)]
pub(crate) struct Rejoin {
    without_quorum_since: Option<Instant>,
    tries: RetryBackoff,
}

impl Agent {
    /// Repeats the boot check, which asks the other nodes for their corosync.conf, while corosync
    /// lacks quorum. Restarts corosync if the cluster has a newer file.
    pub(crate) fn rejoin_if_outdated(&mut self) {
        let paused = self.is_paused_for(Work::RestoreQuorum);
        let pending = self.ledger_file.ledger().pending.as_ref();
        if paused
            || !lacks_quorum(&self.observed)
            || pending.is_some_and(|p| self.controls_corosync(p))
        {
            self.rejoin.without_quorum_since = None;
            self.rejoin.tries.forget();
            return;
        }
        if self.rejoin.without_quorum_since.get_or_insert_with(Instant::now).elapsed() < GRACE {
            return;
        }
        let stage_version =
            pending.map(|p| p.stage.back.as_ref().unwrap_or(&p.stage.config).version);
        let (own, changes) = (self.pve_host.as_deref(), &self.changes);
        self.rejoin.tries.again(&self.host, "corosync, which has no quorum", |host| {
            let changes = changes.values().map(AsRef::as_ref).collect();
            let applied = own.map(|own| left_for(own, changes)).unwrap_or_default();
            async move { rejoin(&host, stage_version, &applied).await }.boxed()
        });
    }

    /// Whether a pending stage stops and starts corosync on this host, or has not reached its
    /// deadline yet.
    fn controls_corosync(&self, pending: &Pending) -> bool {
        let stage = &pending.stage;
        let restarts = matches!(stage.course, Course::Local | Course::Outage)
            || stage.joining.values().any(|host| *host == self.name);
        let record = pending.record_at(&self.host.clock.now());
        restarts || record.is_none_or(|record| record.remaining_ms.is_some_and(|left| left > 0))
    }
}

fn lacks_quorum(seen: &HostState) -> bool {
    seen.corosync.is_some() && !seen.quorate()
}

/// Restarts corosync only with a file that the boot check has just fetched, or that a finished
/// change has `applied`.
/// Any other file may be an edit that an administrator has not completed. Versions up to
/// `stage_version` belong to the pending stage, which loads them by itself.
async fn rejoin(
    host: &Host,
    stage_version: Option<ConfigVersion>,
    applied: &[Said],
) -> anyhow::Result<()> {
    let before = host.disk.read(DiskFile::Conf).ok().flatten();
    let checked = run_boot_check(host).await;
    let seen = observe(host);
    let known_version = seen.running_version().max(stage_version);
    let newer = seen.disk_conf.as_ref().filter(|file| file.version() > known_version);
    let text = newer.and_then(|file| std::str::from_utf8(file).ok()).filter(|text| {
        before.as_deref() != Some(text.as_bytes()) || applied.iter().any(|said| said.text == *text)
    });
    let Some(text) = text.filter(|_| lacks_quorum(&seen)) else {
        checked?;
        anyhow::bail!("corosync was not restarted: the boot check found no newer file");
    };
    host.corosync.check(text)?;
    stop_corosync(host).await;
    Ok(host.services.start(Unit::Corosync).await?)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use pvecm_core::ids::{ChangeNumber, Digest};
    use pvecm_core::protocol::{Attempt, Phase, Record};
    use serde_json::{Value, json};

    use super::*;
    use crate::agent::tests::pending;
    use crate::api::ApiUpdate;
    use crate::monitor::link_quality::tests::{TEXT, member};
    use crate::ports::Votes;
    use crate::testing::FakeHost;

    /// The configuration after link 0 has moved to another subnet.
    fn moved(version: u64) -> String {
        TEXT.replace("10.0.0.", "10.2.0.")
            .replace("config_version: 1", &format!("config_version: {version}"))
    }

    fn conf(version: u64) -> Value {
        let text = moved(version);
        json!({"version": version, "digest": Digest::of(text.as_bytes()), "text": text})
    }

    /// n1 runs version 1 and reaches neither n2 nor n3.
    fn isolated() -> (FakeHost, Agent) {
        let (fake, agent) = member(TEXT);
        fake.world().votes = Some(Votes { expected: 3, total: 1, needed: 2 });
        fake.world().links.values_mut().for_each(|connected| *connected = false);
        (fake, agent)
    }

    /// Adds a pending stage from version 1 to 2, with version 3 for its rollback.
    fn begin_stage(fake: &FakeHost, agent: &mut Agent, course: &str, remaining_ms: u64) {
        let stage = serde_json::from_value(json!({
            "summary": "", "risk": "Live", "course": course,
            "group": {"1": "n1", "2": "n2", "3": "n3"},
            "config": conf(2), "back": conf(3), "confirmTimeoutSecs": 30,
            "joining": {}, "actions": {}, "probes": [],
        }));
        let (phase, remaining_ms) = (Phase::Going, Some(remaining_ms));
        let record = Record { phase, remaining_ms, writer: None, restored: false, stopped: false };
        let attempt = Attempt { change: ChangeNumber(1), stage: 1, attempt: 1 };
        let pending = pending(fake, (attempt, stage.unwrap()), record);
        agent.ledger_file.change(|ledger| ledger.pending = Some(pending)).unwrap();
    }

    /// Runs the loop until the grace period is over. Returns how often the boot check ran, and
    /// corosync's file.
    async fn after_grace(fake: &FakeHost, agent: &mut Agent) -> (u32, String) {
        for wait in [Duration::ZERO, GRACE] {
            tokio::time::advance(wait).await;
            agent.look().unwrap();
            agent.step().unwrap();
            assert!(fake.comes(|_| !agent.rejoin.tries.is_running()));
        }
        let world = fake.world();
        assert!(world.corosync_runs);
        (world.gate_asked, world.running.clone().unwrap())
    }

    #[tokio::test(start_paused = true)]
    async fn corosync_without_quorum_is_restarted_with_the_file_that_the_boot_check_fetches() {
        let (fake, mut agent) = isolated();
        fake.world().gate_finds = Some(moved(9).into());
        assert_eq!(after_grace(&fake, &mut agent).await, (1, moved(9)));
        assert_eq!(fake.world().started, Some(2));
    }

    #[tokio::test(start_paused = true)]
    async fn a_newer_file_on_the_disk_is_loaded_only_if_a_change_has_applied_it() {
        let (fake, mut agent) = isolated();
        fake.world().disk.insert(DiskFile::Conf, moved(9).into());
        assert_eq!(after_grace(&fake, &mut agent).await, (1, TEXT.to_owned()));

        let stage = json!({
            "summary": "", "risk": "Live", "course": "Write", "config": conf(9),
            "confirmTimeoutSeconds": 30,
        });
        let change = serde_json::from_value(json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveChange", "metadata": {"name": "prod-2"},
            "spec": {"clusterRef": {"name": "prod", "uid": "1"}, "number": 2,
                "plan": {"generation": 2, "summary": "", "risk": "Live", "stages": [stage]}},
            "status": {"releasedStage": 1, "outcome": "Succeeded"},
        }));
        agent.wanted(ApiUpdate::Changes([("prod-2".to_owned(), Arc::new(change.unwrap()))].into()));
        tokio::time::advance(Duration::from_secs(10)).await;
        assert_eq!(after_grace(&fake, &mut agent).await, (2, moved(9)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_host_that_rebooted_during_a_stage_follows_a_cluster_that_is_past_that_stage() {
        for (found, runs) in [(9, moved(9)), (3, TEXT.to_owned())] {
            let (fake, mut agent) = isolated();
            begin_stage(&fake, &mut agent, "Write", 0);
            fake.world().gate_finds = Some(moved(found).into());
            assert_eq!(after_grace(&fake, &mut agent).await, (1, runs));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_boot_check_is_not_repeated_with_quorum_on_a_paused_host_or_during_a_stage() {
        let cases: [fn(&FakeHost, &mut Agent); 4] = [
            |fake, _| fake.world().votes = None,
            |_, agent| agent.pve_host.as_mut().unwrap().spec.paused = true,
            |fake, agent| begin_stage(fake, agent, "Write", 20_000),
            |fake, agent| begin_stage(fake, agent, "Outage", 0),
        ];
        for prepare in cases {
            let (fake, mut agent) = isolated();
            fake.world().gate_finds = Some(moved(9).into());
            prepare(&fake, &mut agent);
            assert_eq!(after_grace(&fake, &mut agent).await, (0, TEXT.to_owned()));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn corosync_is_not_stopped_for_a_file_that_it_would_refuse() {
        let (fake, mut agent) = isolated();
        fake.world().gate_finds = Some(moved(9).into());
        fake.world().refuses_conf = true;
        assert_eq!(after_grace(&fake, &mut agent).await, (1, TEXT.to_owned()));
    }
}
