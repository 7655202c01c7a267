//! Runs the history of /etc/pve in the background, and exchanges its announcements with the other agents.

use std::collections::BTreeMap;
use std::time::Duration;

use pvecm_core::ids::NodeId;
use pvecm_core::pve::history::HistoryReport;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::env::Env;
use crate::history::recorder::Recorder;
use crate::history::settings;
use crate::history::surroundings::{Announcement, Surroundings};
use crate::job::Job;
use crate::ports::Source;

/// A little less than the pause of an idle loop, so that each of its turns polls.
const INTERVAL: Duration = Duration::from_millis(1_800);

/// An announcement on the wire. An older agent ignores it.
#[derive(Serialize, Deserialize)]
struct Envelope {
    history: Announcement,
}

/// The recorder, and what it has found.
#[derive(Debug, Default)]
pub(crate) struct HistoryMonitor {
    /// The job has the recorder while it runs.
    job: Job<(Recorder, HistoryReport)>,
    recorder: Recorder,
    started: Option<Instant>,
    report: HistoryReport,
    own: Announcement,
    /// The announcement that every agent of the group has got from this one.
    told: Announcement,
    heard: BTreeMap<u32, Announcement>,
}

impl HistoryMonitor {
    pub const fn report(&self) -> &HistoryReport {
        &self.report
    }

    /// Takes a message of another agent, if it is an announcement.
    pub fn receive(&mut self, from: NodeId, bytes: &[u8]) {
        if let Ok(Envelope { history }) = serde_json::from_slice(bytes) {
            self.heard.insert(from.get(), history);
        }
    }

    /// An agent that has joined has not heard the announcement.
    pub fn on_group_change(&mut self) {
        self.told = Announcement::default();
    }

    /// Collects a result, and starts the next poll if it is due. Call during stages too.
    pub fn update(&mut self, env: &Env, in_stage: bool) {
        if let Some((recorder, report)) = self.job.collect() {
            if let Some(error) =
                report.failure.as_ref().filter(|_| report.failure != self.report.failure)
            {
                tracing::warn!(error, "the history of /etc/pve has stopped");
            }
            (self.own, self.recorder, self.report) = (recorder.announcement(), recorder, report);
        }
        self.tell(env);
        if self.job.is_running() || self.started.is_some_and(|at| at.elapsed() < INTERVAL) {
            return;
        }
        self.started = Some(Instant::now());
        if !env.host.history.has_database() {
            return;
        }
        self.heard.retain(|node, _| {
            env.agents.iter().any(|id| id.get() == *node && Some(*id) != env.node_id())
        });
        let mut surroundings = Surroundings::of(&env.state);
        (surroundings.in_stage, surroundings.heard) = (in_stage, self.heard.clone());
        let stated = env.api.cluster().map(|claim| claim.file_history.unwrap_or_default());
        let (host, mut recorder) = (env.host.clone(), std::mem::take(&mut self.recorder));
        self.job.start(&env.host, async move {
            // The next poll tries again.
            let _disk_is_full = stated.map(|stated| settings::write(&host, stated));
            let report = recorder.poll(&host, &surroundings);
            (recorder, report)
        });
    }

    fn tell(&mut self, env: &Env) {
        if self.own == self.told || env.agents.len() < 2 || env.silence.is_silent(Source::Corosync)
        {
            return;
        }
        let bytes = serde_json::to_vec(&Envelope { history: self.own.clone() }).unwrap_or_default();
        if env.host.ask(Source::Ring, move |host| host.corosync.send(&bytes).is_ok()) == Ok(true) {
            self.told = self.own.clone();
        }
    }
}
