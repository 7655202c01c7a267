//! Restarts a corosync that exited because the other nodes run a higher `config_version`. This
//! happens when a host boots during a change and the boot check runs a moment too early (ADR 0009).

use futures::FutureExt;
use pvecm_core::node::boot_check::Idle;

use crate::agent::{Agent, Work};
use crate::ports::{DiskFile, Host, Unit};

impl Agent {
    /// Repeats the boot check, which fetches the cluster's current corosync.conf, and starts
    /// corosync with that file.
    pub(crate) fn catch_up(&mut self) {
        let paused = self.is_paused_for(Work::RestoreQuorum);
        // An unfinished stage has its own new and rollback configurations. If the cluster runs a
        // later version than both, this host needs the cluster's file to learn how the stage ended.
        let pending = self.ledger_file.ledger().pending.as_ref();
        let at_hand = pending.and_then(|p| p.stage.back.as_ref()).map_or(0, |back| back.version.0);
        let is_behind =
            matches!(self.observed.idle, Some(Idle::Outrun { theirs, .. }) if theirs > at_hand);
        if paused || !is_behind {
            self.behind.forget();
            return;
        }
        let what = "corosync, which exited with an outdated configuration";
        self.behind.again(&self.host, what, |host| async move { follow(&host).await }.boxed());
    }
}

/// Starts corosync only with a new file. With the old one it would exit again and disturb the
/// membership.
async fn follow(host: &Host) -> anyhow::Result<()> {
    let conf = || host.disk.read(DiskFile::Conf).ok().flatten();
    let before = conf();
    let asked = run_boot_check(host).await;
    // Use a fetched corosync.conf even if the boot check then timed out.
    if conf() == before {
        asked?;
        anyhow::bail!("the boot check found no newer corosync.conf for this host");
    }
    Ok(host.services.start(Unit::Corosync).await?)
}

/// Runs the boot check again. Its unit stays active after the boot, so it has to be stopped first.
pub(crate) async fn run_boot_check(host: &Host) -> anyhow::Result<()> {
    host.services.stop(Unit::Gate).await?;
    Ok(host.services.start(Unit::Gate).await?)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use pvecm_core::ids::Digest;
    use pvecm_crds::host::PveHostStatus;
    use pvecm_crds::{PveHost, PveHostSpec};
    use serde_json::json;

    use super::*;
    use crate::api::ApiUpdate;
    use crate::monitor::link_quality::tests::{TEXT, member};
    use crate::testing::FakeHost;

    const NEWER: &str = "totem {\n  config_version: 9\n}\n";

    /// Returns whether corosync runs in the end, and how often the boot check ran.
    fn ends(idle: Option<Idle>, paused: Option<bool>, found: Option<&str>) -> (bool, u32) {
        let (fake, mut agent): (FakeHost, Agent) = member(TEXT);
        agent.pve_host = None;
        if let Some(paused) = paused {
            let spec = PveHostSpec { paused, ..PveHostSpec::default() };
            let mut host = PveHost::new("n1", spec);
            host.status = Some(PveHostStatus::default());
            agent.wanted(ApiUpdate::Host(Box::new(host)));
        }
        {
            let mut world = fake.world();
            (world.corosync_runs, world.idle) = (false, idle);
            world.gate_finds = found.map(|text| text.as_bytes().to_vec());
            world.gate_is_late = found.is_some();
        }
        agent.look().unwrap();
        agent.catch_up();
        while agent.behind.is_running() {
            std::thread::sleep(Duration::from_millis(1));
        }
        let world = fake.world();
        (world.corosync_runs, world.gate_asked)
    }

    #[test]
    fn restarts_an_outdated_corosync_only_with_a_fetched_file() {
        let outrun = || Some(Idle::Outrun { theirs: 9, mine: 1 });
        assert_eq!(ends(outrun(), Some(false), Some(NEWER)), (true, 1));
        assert_eq!(ends(outrun(), None, Some(NEWER)), (true, 1), "the API server is unreachable");
        assert_eq!(ends(outrun(), Some(false), None), (false, 1));
        assert_eq!(ends(outrun(), Some(true), Some(NEWER)), (false, 0));
        assert_eq!(ends(None, Some(false), Some(NEWER)), (false, 0), "stopped by an administrator");
    }

    #[test]
    fn a_superseded_stage_does_not_prevent_catching_up() {
        for (theirs, asked) in [(3, 0), (9, 1)] {
            let (fake, mut agent) = member(TEXT);
            let text = |version| json!({"version": version, "digest": Digest::of(b""), "text": ""});
            let pending = serde_json::from_value(json!({
                "attempt": {"change": 1, "stage": 1, "attempt": 1}, "hadAuthkey": true,
                "recordedAt": agent.host.clock.now(),
                "stage": {"summary": "", "risk": "Live", "course": "Write",
                    "group": {"1": "n1"}, "joining": {},
                    "config": text(2), "back": text(3), "actions": {}, "probes": [],
                    "confirmTimeoutSecs": 30},
            }));
            agent.ledger_file.change(|ledger| ledger.pending = pending.unwrap()).unwrap();
            fake.world().corosync_runs = false;
            fake.world().idle = Some(Idle::Outrun { theirs, mine: 2 });
            agent.look().unwrap();
            agent.step().unwrap();
            assert!(fake.comes(|_| !agent.behind.is_running()));
            assert_eq!(fake.world().gate_asked, asked, "they run version {theirs}");
        }
    }
}
