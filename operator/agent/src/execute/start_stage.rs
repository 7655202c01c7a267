//! Starts or resumes a stage. The stage is recorded in the agent's state file (ledger) before any
//! work begins.

use futures::FutureExt;
use pvecm_core::change::{Course, Stage};
use pvecm_core::ids::HostName;
use pvecm_core::node::ledger::{Pending, StageStart};
use pvecm_core::node::precheck::verify_stage;
use pvecm_core::protocol::Attempt;
use tracing::Instrument as _;

use crate::agent::Agent;
use crate::api::claim::facts_of;
use crate::execute::actions::authkey;
use crate::execute::error::ActionError;
use crate::execute::group::{GroupRun, Jobs};
use crate::execute::local::run as run_actions;
use crate::execute::select::Released;
use crate::execute::task::Task;

impl Agent {
    /// Resumes the stage that was in progress when the agent or the machine stopped.
    pub(crate) fn recover(&mut self) -> anyhow::Result<()> {
        self.answer_late_peers();
        let pending = self.ledger_file.ledger().pending.clone();
        let _log = pending.as_ref().map(|pending| self.log_of(pending.attempt).entered());
        match pending {
            // The secret or certificate that the stage needs comes from the PveChange's status. The
            // stage cannot have done anything without it.
            Some(pending) if receives(&pending.stage, &self.name) => {
                self.ledger_file.change(|ledger| ledger.pending = None)?;
            }
            Some(pending) if pending.stage.course == Course::Local => {
                self.begin_local(pending, (None, None));
            }
            Some(pending) => self.begin_group(pending)?,
            None => {}
        }
        Ok(())
    }

    pub(crate) fn begin(&mut self, released: Released) -> anyhow::Result<()> {
        let Released { change, digest, number: stage_number, stage, .. } = released;
        let Released { parent: expects, disarmed, sealed, certificate, asked_by, .. } = released;
        let local = stage.course == Course::Local;
        let lacks_secret = sealed.is_none() && stage.receives_secret(&self.name);
        let has_one = certificate.is_some() || self.observed.certificates.is_taken();
        let lacks_certificate = !has_one && stage.receives_certificate(&self.name);
        if local && (lacks_secret || lacks_certificate) {
            return Ok(());
        }
        let attempt = Attempt { change, stage: stage_number, attempt: 1 };
        let _log = self.log_of(attempt).entered();
        tracing::info!(stage.summary, "stage started");
        self.host.disk.keep_older_apart(attempt)?;
        let text = self.observed.pmxcfs_conf.as_ref();
        let text = text.and_then(|bytes| String::from_utf8(bytes.to_vec()).ok());
        let pending = Pending {
            attempt,
            expects,
            parent: text,
            datacenter: stage.datacenter_write().and_then(|_| self.observed.datacenter.clone()),
            daemon: self.observed.corosync.as_ref().and_then(|corosync| corosync.started),
            had_authkey: self.observed.authkey.is_some(),
            keys: if stage.exchanges_authkey() { authkey::laid(&self.host) } else { None },
            stage,
            claim: self.pve_host.as_deref().map(facts_of).unwrap_or_default(),
            record: None,
            recorded_at: self.host.clock.now(),
        };
        let all_know_last_outcome = self.group_run.as_ref().is_some_and(GroupRun::all_know);
        let start = StageStart {
            pending: pending.clone(),
            digest,
            asked_by,
            disarmed,
            all_know_last_outcome,
        };
        self.ledger_file.change(|ledger| ledger.begin_stage(&self.name, start))?;
        if local {
            self.begin_local(pending, (sealed, certificate));
            return Ok(());
        }
        self.begin_group(pending)
    }

    pub(crate) fn jobs(&self) -> Jobs {
        Jobs { host: self.host.clone(), key: self.key.clone(), answers: self.jobs.clone() }
    }

    fn begin_group(&mut self, pending: Pending) -> anyhow::Result<()> {
        let attempt = pending.attempt;
        self.group_run = GroupRun::start(pending, &self.name, self.jobs(), &mut self.ledger_file)?;
        self.feed()?;
        for (_, message) in std::mem::take(&mut self.early) {
            if message.attempt == attempt {
                self.message(message)?;
            }
        }
        Ok(())
    }

    fn begin_local(
        &mut self,
        pending: Pending,
        (sealed, certificate): (Option<String>, Option<String>),
    ) {
        self.local_runs = true;
        let (host, key, answers) = (self.host.clone(), self.key.clone(), self.locals.clone());
        let pinned = self.ledger_file.ledger().pinned.clone();
        let actions = pending.stage.actions.get(&self.name).cloned().unwrap_or_default();
        let verified = verify_stage(&pending.stage, &self.name, &self.observed);
        let carried_out = async move {
            let timeout_ms = u64::from(pending.stage.confirm_timeout_secs) * 1000;
            // The timeout counts from the first attempt. A crash does not extend it, and a reboot
            // ends it.
            let same_boot = pending.recorded_at.boot_id == host.clock.now().boot_id;
            let begun = if same_boot { pending.recorded_at.millis + timeout_ms } else { 0 };
            let task = Task {
                pending: &pending,
                key: &key,
                sealed: sealed.as_deref(),
                certificate: certificate.as_deref(),
                pinned: &pinned,
                deadline_ms: begun,
                turn: None,
            };
            let result = match verified {
                Ok(()) => run_actions(&host, &task, &actions).await,
                Err(reason) => Err(ActionError::NotStarted(reason.into())),
            };
            let _ = answers.send((pending.attempt, result));
        };
        self.host.workers.spawn(carried_out.in_current_span().boxed());
    }
}

/// Whether the stage needs a secret or certificate from the change's status.
fn receives(stage: &Stage, host: &HostName) -> bool {
    stage.receives_secret(host) || stage.receives_certificate(host)
}
