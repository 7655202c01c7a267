//! Self-repair. `pvecm_core::node::repair` has the table of repairs and decides which are due. This
//! module keeps their timers and starts them.

mod actions;
mod import;
mod ssh_keys;

use std::time::Duration;

use pvecm_core::node::repair::{REARM_AFTER, Repair, Retry, Situation, Verdict, verdict};
use tokio::time::Instant;

use crate::components::env::Env;
use crate::host::backoff::Backoff;
use crate::host::ledger_file::{LedgerError, LedgerFile};
use crate::ports::Source;
use import::ImportJob;
use ssh_keys::SshKeySetup;

/// The timers of one repair.
#[derive(Debug)]
struct Timers {
    repair: Repair,
    due_since: Option<Instant>,
    backoff: Backoff,
}

impl Timers {
    fn new(repair: Repair) -> Self {
        Self { repair, due_since: None, backoff: Backoff::new(repair.policy().retry) }
    }

    fn reset(&mut self) {
        if self.repair == Repair::RestartQdevice && self.due_since.is_some() {
            // A restart that still hangs does not block the restart for a later outage.
            *self = Self::new(self.repair);
        }
        self.due_since = None;
        self.backoff.reset();
    }

    /// Records that the repair is due. Returns whether it has been due for this long.
    fn has_been_due(&mut self, time: Duration) -> bool {
        self.due_since.get_or_insert_with(Instant::now).elapsed() >= time
    }
}

/// The state of all self-repairs.
#[derive(Debug)]
pub(crate) struct Repairs {
    timers: [Timers; Repair::ALL.len()],
    /// Restarts of corosync to restore the expected votes. With `two_node` a reload is not enough.
    two_node_restarts: Backoff,
    ssh_keys: SshKeySetup,
    import: ImportJob,
    /// How long after the last stage HA is re-armed.
    rearm_after: Duration,
}

impl Default for Repairs {
    fn default() -> Self {
        Self::new(REARM_AFTER)
    }
}

impl Repairs {
    pub fn new(rearm_after: Duration) -> Self {
        Self {
            timers: Repair::ALL.map(Timers::new),
            two_node_restarts: Backoff::new(Retry::USUAL),
            ssh_keys: SshKeySetup::default(),
            import: ImportJob::default(),
            rearm_after,
        }
    }

    /// Completes when a job has ended whose result only [`Self::run`] collects.
    pub async fn job_ended(&self) {
        tokio::select! {
            biased;
            () = self.ssh_keys.ended() => {}
            () = self.import.ended() => {}
        }
    }

    /// Why the last attempt to import this host's guests failed.
    pub fn import_error(&self) -> Option<&str> {
        self.import.error()
    }

    /// Whether corosync lags its file. No event tells when it has caught up.
    pub fn needs_observation(&self) -> bool {
        let lags = |row: &Timers| row.repair == Repair::MissedReload && row.due_since.is_some();
        self.timers.iter().any(lags)
    }

    /// Call when a stage has ended. It may have just restarted corosync-qdevice.
    pub fn after_stage(&mut self) {
        let rows = self.timers.iter_mut();
        rows.filter(|row| row.repair == Repair::RestartQdevice).for_each(Timers::reset);
    }

    /// Attempts the repairs that are due.
    pub fn run(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
        in_stage: bool,
    ) -> Result<(), LedgerError> {
        self.import.collect(env.state.has_staged_files);
        let kind = ledger_file.ledger().pending.as_ref().map(|pending| pending.stage.change_kind());
        for (row, repair) in Repair::ALL.into_iter().enumerate() {
            let is_needed = kind.is_some_and(|kind| repair.is_needed_by(kind));
            if in_stage && !repair.policy().during_stage && !is_needed {
                continue;
            }
            let ledger = ledger_file.ledger();
            let situation = Situation {
                me: &env.name,
                state: &env.state,
                ledger,
                pause: env.api.pause(ledger),
                cluster_uid: env.api.cluster().map(|cluster| cluster.uid.as_str()),
                agents: &env.agents,
                rearm_after: self.rearm_after,
            };
            let verdict = verdict(repair, &situation, env);
            self.follow(row, verdict, env, ledger_file)?;
        }
        Ok(())
    }

    fn follow(
        &mut self,
        row: usize,
        verdict: Verdict,
        env: &Env,
        ledger_file: &mut LedgerFile,
    ) -> Result<(), LedgerError> {
        let timers = &mut self.timers[row];
        if timers.repair == Repair::ShareSshKeys && self.ssh_keys.is_running() {
            if verdict != Verdict::NotNeeded {
                return self.ssh_keys.collect(&mut timers.backoff, ledger_file);
            }
            self.ssh_keys = SshKeySetup::default();
        }
        match verdict {
            Verdict::NotNeeded => timers.reset(),
            Verdict::Due { after } if timers.has_been_due(after) => {
                self.attempt(row, env, ledger_file)?;
            }
            Verdict::Due { .. } | Verdict::Wait => {}
            Verdict::Record(note) => ledger_file.change(|ledger| note.apply(ledger))?,
            Verdict::Resolved(note) => {
                timers.reset();
                ledger_file.change(|ledger| note.apply(ledger))?;
            }
        }
        Ok(())
    }

    /// Attempts a repair, unless its backoff says that it is too early.
    fn attempt(
        &mut self,
        row: usize,
        env: &Env,
        ledger_file: &mut LedgerFile,
    ) -> Result<(), LedgerError> {
        let Timers { repair, backoff, .. } = &mut self.timers[row];
        let host = &env.host;
        let ledger = ledger_file.ledger();
        match repair {
            Repair::OutdatedConfig => {
                let what = "corosync, which exited with an outdated configuration";
                backoff.restart_daemon(host, what, actions::start_with_fetched_config);
            }
            Repair::Rejoin => {
                let rejoin = |host| actions::Rejoin::new(env, ledger).run(host);
                backoff.restart_daemon(host, "corosync, which has no quorum", rejoin);
            }
            Repair::RestartQdevice => {
                backoff.restart_daemon(host, "corosync-qdevice", actions::restart_qdevice);
            }
            Repair::ImportGuests => self.import.start(host, backoff),
            Repair::ShareSshKeys => self.ssh_keys.start(host, ledger.unshared, backoff),
            // The repairs above consult the backoff themselves.
            _ if !backoff.try_now() => {}
            Repair::MissedReload => actions::reload(host),
            Repair::LeakedLock => actions::release_lock(host),
            Repair::StagedAuthkey => actions::remove_staged_authkeys(host, ledger_file)?,
            Repair::ReceivedAuthkey => actions::remove_received_authkey(host, ledger_file)?,
            Repair::FinishSeparation => actions::finish_separation(host, ledger_file)?,
            Repair::RearmHa => actions::arm_ha(host),
            Repair::LrmStatus => {
                let ledger = ledger.clone();
                // The next observation reports a missed deadline.
                let _ =
                    host.ask(Source::Pmxcfs, move |host| actions::drop_lrm_statuses(host, &ledger));
            }
            Repair::RestoreExpectedVotes => {
                let has_failed = backoff.attempts() > 1;
                let restarts = &mut self.two_node_restarts;
                actions::restore_expected_votes(env, ledger, has_failed, restarts);
            }
            // Its verdict is an update of the ledger.
            Repair::NodeAddresses => {}
        }
        Ok(())
    }
}
