//! Runs the history of /etc/pve in the background, and exchanges its announcements with the other agents.

use std::time::Duration;

use pvecm_core::pve::history::HistoryReport;
use pvecm_core::pve::history::loss::LossDetails;
use pvecm_crds::host::{GuestChange, HostHealth};
use tokio::time::Instant;

use crate::components::env::Env;
use crate::components::exchange::{Exchange, Topic};
use crate::history::file_edits::FileEdits;
use crate::history::recorder::Recorder;
use crate::history::settings;
use crate::history::surroundings::{Announcement, Surroundings};
use crate::host::job::Job;

/// A little less than the pause of an idle loop, so that each of its turns polls.
const INTERVAL: Duration = Duration::from_millis(1_800);

impl Topic for Announcement {
    const KEY: &'static str = "history";
}

/// The recorder, and what it has found.
#[derive(Debug, Default)]
pub(crate) struct HistoryMonitor {
    /// The job has the recorder while it runs.
    job: Job<(Recorder, HistoryReport)>,
    recorder: Recorder,
    started: Option<Instant>,
    report: HistoryReport,
    details: LossDetails,
    guest_changes: Vec<GuestChange>,
    file_edits: FileEdits,
    own: Announcement,
    pub exchange: Exchange<Announcement>,
    /// The stamp of /etc/pve at the last two polls.
    stamps: [Option<String>; 2],
}

impl HistoryMonitor {
    pub const fn report(&self) -> &HistoryReport {
        &self.report
    }

    pub const fn details(&self) -> &LossDetails {
        &self.details
    }

    /// A history that has stopped would pass old changes off as the last ones.
    pub fn add_changes(&self, health: &mut HostHealth) {
        if self.report.failure.is_none() {
            health.guest_changes.clone_from(&self.guest_changes);
            health.file_edits.clone_from(&self.file_edits.edits);
            health.earlier_config.clone_from(&self.file_edits.earlier_config);
        }
    }

    /// Collects a result, and starts the next poll if it is due. Call during stages too.
    pub fn update(&mut self, env: &Env, in_stage: bool, stamp: Option<&String>) {
        if let Some((recorder, report)) = self.job.collect() {
            if let Some(error) =
                report.failure.as_ref().filter(|_| report.failure != self.report.failure)
            {
                tracing::warn!(error, "the history of /etc/pve has stopped");
            }
            self.details = recorder.details();
            self.guest_changes = recorder.guest_changes();
            self.file_edits = recorder.file_edits.clone();
            (self.own, self.recorder, self.report) = (recorder.announcement(), recorder, report);
        }
        self.exchange.tell(env, self.own.clone());
        if self.job.is_running() || self.started.is_some_and(|at| at.elapsed() < INTERVAL) {
            return;
        }
        self.started = Some(Instant::now());
        let is_calm = !in_stage && self.is_calm(env, stamp);
        self.stamps = [self.stamps[1].take(), stamp.cloned()];
        if !env.host.history.has_database() {
            return;
        }
        let heard = self.exchange.heard().iter().map(|(id, it)| (id.get(), it.clone()));
        let mut surroundings = Surroundings::of(&env.state);
        (surroundings.in_stage, surroundings.heard) = (in_stage, heard.collect());
        surroundings.is_calm = is_calm;
        let stated = env.api.cluster().map(|claim| claim.file_history.unwrap_or_default());
        let host = env.host.clone();
        let mut recorder = std::mem::take(&mut self.recorder);
        self.job.start(&env.host, async move {
            // The next poll tries again.
            let _disk_is_full = stated.map(|stated| settings::write(&host, stated));
            let report = recorder.poll(&host, &surroundings);
            (recorder, report)
        });
    }

    fn is_calm(&self, env: &Env, stamp: Option<&String>) -> bool {
        let members = env.state.corosync.as_ref().map_or(1, |corosync| corosync.members.len());
        let is_whole =
            env.state.writable && env.config().is_none_or(|it| it.nodes.len() == members);
        is_whole && self.stamps.iter().all(|known| known.as_ref() == stamp)
    }
}
