//! Gets the evidence of a failed trial from its far end. A server tells its client little, and logs
//! the reason.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::health::evidence::{Server, ServerLogs};
use pvecm_core::health::trials::Report;
use pvecm_core::ids::NodeId;
use serde::{Deserialize, Serialize};

use crate::components::env::Env;
use crate::components::exchange::{Exchange, Topic};
use crate::host::job::Job;
use crate::host::server_log::server_log;

/// What an agent tells the others.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Announcement {
    /// The nodes and servers at which its trials fail.
    failing: BTreeSet<(String, Server)>,
    /// What its own servers have logged, while the trials of others fail there.
    logs: BTreeMap<Server, String>,
}

impl Topic for Announcement {
    const KEY: &'static str = "farEnds";
}

/// The logs of both directions. The journal is read only when another node's trial begins to fail.
#[derive(Debug, Default)]
pub(super) struct FarEnds {
    pub exchange: Exchange<Announcement>,
    /// The nodes whose trials failed at this host's servers when the journal was last read.
    askers: BTreeSet<(NodeId, Server)>,
    job: Job<BTreeMap<Server, String>>,
    own: BTreeMap<Server, String>,
    of_others: ServerLogs,
}

impl FarEnds {
    pub const fn logs(&self) -> &ServerLogs {
        &self.of_others
    }

    pub async fn ended(&self) {
        self.job.ended().await;
    }

    pub fn update(&mut self, env: &Env, report: Option<&Report>) {
        let Some(report) = report else { return };
        self.answer(env);
        let failing = report.failures.keys().map(|it| (it.node.clone(), it.function.server()));
        self.exchange
            .tell(env, Announcement { failing: failing.collect(), logs: self.own.clone() });
        self.of_others.clear();
        for (id, Announcement { logs, .. }) in self.exchange.heard() {
            let Some(node) = env.config().and_then(|config| config.node(*id)) else { continue };
            for (server, log) in logs {
                self.of_others.insert((node.name.to_string(), *server), log.clone());
            }
        }
    }

    fn answer(&mut self, env: &Env) {
        // A login that is not repeated, so that no node gets banned, leaves no new lines.
        let read = self.job.collect().unwrap_or_default();
        self.own.extend(read.into_iter().filter(|(_, log)| !log.is_empty()));
        let mut askers = BTreeSet::new();
        for (id, Announcement { failing, .. }) in self.exchange.heard() {
            let here = failing.iter().filter(|(node, _)| *node == env.state.hostname);
            askers.extend(here.map(|(_, server)| (*id, *server)));
        }
        self.own.retain(|server, _| askers.iter().any(|(_, asked)| asked == server));
        if self.job.is_running() {
            return;
        }
        let due: BTreeSet<Server> = askers.difference(&self.askers).map(|(_, it)| *it).collect();
        self.askers = askers;
        if !due.is_empty() {
            let host = env.host.clone();
            let state = env.state.clone();
            self.job.start(&env.host, async move {
                due.into_iter().map(|server| (server, server_log(&host, &state, server))).collect()
            });
        }
    }
}
