//! Disarms and arms high availability (HA). Each member sends the command unless one is already
//! pending, and waits until the HA status files show the result.
//!
//! A duplicate command is harmless, because the CRM ignores it (facts/pve.md 7).

use pvecm_core::change::Stage;
use pvecm_core::ids::NodeName;
use pvecm_core::node::failure::CheckFailure;
use pvecm_core::node::precheck;
use pvecm_core::pve::ha::{Arming, Asked, Ha};

use crate::ports::{Host, HostError};
use crate::stage::error::{ActionError, StageError};

/// The CRM polls every 10 s. It clears the command queue shortly before it publishes the result.
const RESEND_INTERVAL_MS: u64 = 20_000;
const POLL_INTERVAL_MS: u64 = 500;

/// Disarms HA in the cluster and waits until that has taken effect.
pub async fn disarm(host: &Host, deadline_ms: u64) -> Result<(), ActionError> {
    wait(host, deadline_ms, Asked::Disarm).await.map_err(|source| {
        ActionError::RolledBack(StageError::NotDisarmed { ha: Ha::read(&host.ha.files()), source })
    })
}

/// Arms HA in the cluster and waits until that has taken effect.
pub async fn arm(host: &Host, deadline_ms: u64) -> Result<(), ActionError> {
    let armed = wait(host, deadline_ms, Asked::Arm).await;
    armed.map_err(|last_error| ActionError::Failed(StageError::NotArmed(last_error)))
}

fn is_done(ha: Ha, command: Asked) -> bool {
    match command {
        Asked::Disarm => ha.arming == Arming::Disarmed && !ha.state.may_reset(),
        Asked::Arm => ha.is_armed(),
    }
}

/// Whether the command is neither queued nor in progress.
fn needs_command(ha: Ha, command: Asked) -> bool {
    let in_progress = match command {
        Asked::Disarm => ha.arming != Arming::Armed,
        Asked::Arm => false,
    };
    !in_progress && ha.asked != Some(command)
}

/// Polls until the command has taken effect, and resends it periodically. On a timeout, returns the
/// last error of `ha-manager`, if any.
async fn wait(host: &Host, deadline_ms: u64, command: Asked) -> Result<(), Option<HostError>> {
    let mut last_error = None;
    let mut next_send_ms = 0;
    loop {
        let ha = Ha::read(&host.ha.files());
        let now_ms = host.clock.now().millis;
        if is_done(ha, command) {
            return Ok(());
        }
        if now_ms >= deadline_ms {
            return Err(last_error);
        }
        if now_ms >= next_send_ms && needs_command(ha, command) {
            let answer = match command {
                Asked::Disarm => host.ha.disarm().await,
                Asked::Arm => host.ha.arm().await,
            };
            last_error = answer.err();
            next_send_ms = now_ms + RESEND_INTERVAL_MS;
        }
        host.clock.sleep_ms(POLL_INTERVAL_MS).await;
    }
}

/// Checks that the HA watchdog cannot reset this host during the stage.
pub fn check_watchdog(host: &Host, stage: &Stage) -> Result<(), CheckFailure> {
    precheck::check_watchdog(stage, || Ha::read(&host.ha.files()))
}

/// Starts the HA daemons on a host that has left its cluster. A failure does not fail the stage,
/// because the next boot starts them too.
pub async fn start_after_leaving(host: &Host) {
    if let Err(error) = host.ha.start_daemons().await {
        tracing::warn!(%error, "cannot start the HA daemons after leaving the cluster");
    }
}

/// Gives a removed node an `lrm_status` while the CRM still lists it. Without the file, the CRM
/// logs an error every 10 s for an hour.
pub fn keep_lrm_status(host: &Host, node: &NodeName) {
    if host.ha.files().crm_lists(node.as_str()) == Some(true)
        && let Err(error) = host.ha.keep_lrm_status(node)
    {
        tracing::warn!(%error, "cannot write /etc/pve/nodes/{node}/lrm_status for the CRM");
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;
    use crate::testing::{FakeHost, Fault};

    /// Runs a future on the fake host, which never blocks.
    fn now<T>(job: impl Future<Output = T>) -> T {
        job.now_or_never().expect("the job must not block")
    }

    const ACTIVE: &str = r#"{"state":"active","mode":"active"}"#;

    fn active() -> FakeHost {
        let fake = FakeHost::fresh();
        fake.world().ha.lrm_status = Some(ACTIVE.to_owned());
        fake
    }

    #[test]
    fn disarm_sends_one_command_and_waits_for_the_status() {
        let fake = active();
        now(disarm(&fake.host(), 60_000)).unwrap();
        now(disarm(&fake.host(), 60_000)).unwrap();
        assert_eq!(fake.world().ha_commands, ["disarm-ha freeze"]);
        now(arm(&fake.host(), 60_000)).unwrap();
        now(arm(&fake.host(), 60_000)).unwrap();
        assert_eq!(fake.world().ha_commands, ["disarm-ha freeze", "arm-ha"]);
    }

    #[test]
    fn disarm_fails_while_the_lrm_keeps_its_watchdog() {
        let fake = active();
        let disarmed = r#"{"disarm":{"mode":"freeze","state":"disarmed"}}"#;
        fake.world().ha.manager_status = Some(disarmed.to_owned());
        assert!(matches!(now(disarm(&fake.host(), 60_000)), Err(ActionError::RolledBack(_))));
        assert!(fake.world().ha_commands.is_empty(), "the command was already sent");
    }

    #[test]
    fn unresponsive_crm_gets_one_command_and_times_out() {
        let fake = active();
        fake.world().inject(Fault::CrmDown);
        let ended = now(disarm(&fake.host(), 120_000));
        assert!(matches!(ended, Err(ActionError::RolledBack(_))), "{ended:?}");
        assert_eq!(fake.world().ha_commands, ["disarm-ha freeze"]);
        let disarmed = r#"{"disarm":{"mode":"freeze","state":"disarmed"}}"#;
        fake.world().ha.manager_status = Some(disarmed.to_owned());
        let ended = now(arm(&fake.host(), 240_000));
        assert!(matches!(ended, Err(ActionError::Failed(_))), "{ended:?}");
        assert_eq!(fake.world().ha_commands, ["disarm-ha freeze", "arm-ha"]);
    }

    #[test]
    fn a_timeout_while_disarming_names_the_cause() {
        let fake = FakeHost::fresh();
        let disarming = r#"{"disarm":{"state":"disarming"},"node_status":{"n1":"online"}}"#;
        fake.world().ha.node = "n1".to_owned();
        fake.world().ha.manager_status = Some(disarming.to_owned());
        for (mode, cause) in [("restart", "not running on this host"), ("disarm", "LRM of a node")]
        {
            let lrm = format!(r#"{{"state":"wait_for_agent_lock","mode":"{mode}"}}"#);
            fake.world().ha.lrm_status = Some(lrm);
            let ended = now(disarm(&fake.host(), 60_000));
            let Err(ActionError::RolledBack(why)) = &ended else { panic!("{ended:?}") };
            assert!(why.to_string().contains(cause), "{why}");
        }
    }

    #[test]
    fn disruptive_stage_is_refused_while_the_watchdog_runs() {
        let fake = active();
        let stage = |risk: &str| -> Stage {
            serde_json::from_value(serde_json::json!({
                "summary": "", "risk": risk, "course": "Write", "group": {},
                "confirmTimeoutSecs": 30, "config":
                {"version": 1, "digest": pvecm_core::ids::Digest::of(b""), "text": ""},
            }))
            .unwrap()
        };
        check_watchdog(&fake.host(), &stage("Live")).unwrap();
        assert!(check_watchdog(&fake.host(), &stage("NodeRestart")).is_err());
        check_watchdog(&fake.host(), &stage("Recovery")).expect("it restores quorum");
        now(disarm(&fake.host(), 60_000)).unwrap();
        check_watchdog(&fake.host(), &stage("NodeRestart")).unwrap();
    }
}
