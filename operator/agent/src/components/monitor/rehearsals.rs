//! Answers the questions of the plugin and of the operator before a move or a rename (ADR 31).

use std::time::Duration;

use pvecm_core::situation::rehearsal::{Intent, Rehearsal};
use pvecm_crds::host::HostRehearsals;
use tokio::time::Instant;

use crate::components::env::Env;
use crate::host::job::Job;
use crate::kinds::rehearsal::rehearse;

/// The operator's question is answered again after this time, because an approval may take days.
const INTERVAL: Duration = Duration::from_secs(120);
/// The plugin needs its answer while the administrator reads the plan.
const KEPT: Duration = Duration::from_mins(30);

/// The answers, each with its time.
#[derive(Debug, Default)]
pub(super) struct Rehearsals {
    /// The result, and the plugin's request if it answers one.
    job: Job<(Rehearsal, Option<i64>)>,
    answers: Vec<(Rehearsal, Instant)>,
    /// `None` until the PveHost is known.
    request: Option<i64>,
}

impl Rehearsals {
    pub fn update(&mut self, env: &Env, in_stage: bool) {
        let Some(host) = env.api.host() else { return };
        let published =
            || Some(host.status.as_ref()?.health.as_ref()?.rehearsals.as_ref()?.request);
        let answered = self.request.get_or_insert_with(|| published().unwrap_or(0));
        // Files that a stage is editing would look like obstacles.
        let is_changing = in_stage || env.api.has_running_change();
        if let Some((found, request)) =
            self.job.collect().filter(|(_, it)| it.is_some() || !is_changing)
        {
            *answered = request.unwrap_or(*answered);
            self.answers.retain(|(known, _)| known.intent != found.intent);
            self.answers.push((found, Instant::now()));
        }
        let of_plugin =
            host.spec.rehearsal.as_ref().map(|it| (Intent::from(&it.intent), it.request));
        let of_operator =
            env.api.cluster().and_then(|claim| claim.rehearsal.as_ref()).map(Intent::from);
        self.answers.retain(|(answer, at)| {
            let is_plugins = of_plugin.as_ref().is_some_and(|(it, _)| *it == answer.intent);
            of_operator.as_ref() == Some(&answer.intent) || is_plugins && at.elapsed() < KEPT
        });
        let is_answered = |intent: &Intent| {
            self.answers.iter().any(|(it, at)| it.intent == *intent && at.elapsed() < INTERVAL)
        };
        let due = match of_plugin.filter(|(_, request)| request != answered) {
            Some((intent, request)) => Some((intent, Some(request))),
            None => of_operator.filter(|it| !is_changing && !is_answered(it)).map(|it| (it, None)),
        };
        if let Some((intent, request)) = due.filter(|_| !self.job.is_running()) {
            self.start(env, intent, request);
        }
    }

    /// Only the names of nodes are searched for. Any other word could be a guess of a secret.
    fn start(&mut self, env: &Env, intent: Intent, request: Option<i64>) {
        let host = env.host.clone();
        let mut known = intent.clone();
        let nodes = env.config().map(|config| config.nodes.as_slice()).unwrap_or_default();
        known.renames.retain(|rename| nodes.iter().any(|node| node.name == rename.from));
        self.job.start(&env.host, async move {
            (Rehearsal { intent, ..rehearse(&host, known) }, request)
        });
    }

    pub fn report(&self) -> HostRehearsals {
        HostRehearsals {
            request: self.request.unwrap_or(0),
            answers: self.answers.iter().map(|(answer, _)| answer.into()).collect(),
        }
    }

    pub async fn ended(&self) {
        self.job.ended().await;
    }
}
