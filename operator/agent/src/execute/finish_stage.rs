//! Records a stage's result in the agent's state file (ledger).

use pvecm_core::change::StageResult;
use pvecm_core::node::ledger::{Last, StageEnd};
use pvecm_core::node::verify::which;
use pvecm_core::protocol::{Attempt, WhichConfig};

use crate::agent::Agent;
use crate::execute::error::ActionError;
use crate::execute::task::EncryptedSecrets;

impl Agent {
    pub(crate) fn local_done(
        &mut self,
        attempt: Attempt,
        result: Result<EncryptedSecrets, ActionError>,
    ) -> anyhow::Result<()> {
        self.local_runs = false;
        let steps = self.alone();
        let (result, message, sealed) = match result {
            Ok(sealed) => (StageResult::Confirmed, String::new(), sealed),
            Err(ActionError::NotStarted(why)) => {
                (StageResult::Refused, why.to_string(), EncryptedSecrets::new())
            }
            Err(ActionError::RolledBack(why)) => {
                (StageResult::RolledBack, why.to_string(), EncryptedSecrets::new())
            }
            Err(ActionError::Failed(why)) => {
                (StageResult::Failed, why.to_string(), EncryptedSecrets::new())
            }
        };
        self.trace(attempt, (result, &message), &steps);
        self.end(attempt, (result, message), sealed)
    }

    /// Records the outcome of a stage that the members ran together. Its state is kept, to answer
    /// members that missed the outcome.
    pub(crate) fn finish_group(&mut self) -> anyhow::Result<()> {
        let Some(run) = &self.group_run else { return Ok(()) };
        let (attempt, outcome) = (run.attempt(), run.outcome.clone());
        let open = self.ledger_file.ledger().pending.as_ref().is_some_and(|p| p.attempt == attempt);
        let Some(outcome) = outcome.filter(|_| open) else { return Ok(()) };
        self.trace(attempt, (outcome.0, &outcome.1), run.steps());
        self.end(attempt, outcome, EncryptedSecrets::new())
    }

    pub(crate) fn end(
        &mut self,
        attempt: Attempt,
        (result, message): (StageResult, String),
        sealed: EncryptedSecrets,
    ) -> anyhow::Result<()> {
        let _log = self.log_of(attempt).entered();
        tracing::info!(?result, why = message, "stage finished");
        let Some(digest) = self.ledger_file.ledger().digest else { return Ok(()) };
        let now = self.host.clock.now();
        let last = Last { change: attempt.change, digest, stage: attempt.stage, result, message };
        let name = self.name.clone();
        let pending = self.ledger_file.ledger().pending.as_ref();
        let installed =
            pending.map(|p| which(&p.stage, None, self.observed.pmxcfs_conf.as_deref()));
        let new_config_is_installed = installed == Some(WhichConfig::New);
        let end = StageEnd { last, at: now, new_config_is_installed, sealed };
        self.ledger_file.change(|ledger| ledger.end_stage(&name, end))?;
        self.device.forget();
        Ok(())
    }
}
