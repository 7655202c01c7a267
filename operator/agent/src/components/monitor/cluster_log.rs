//! Writes one line to Proxmox VE's cluster log when a change ends, so that administrators see it in
//! the web interface.

use futures::FutureExt;
use pvecm_core::node::ledger::Ledger;
use pvecm_core::node::repair::Work;
use pvecm_crds::PveChange;
use pvecm_crds::change::{Outcome, Plan};

use crate::api::cache::{Changes, number};
use crate::components::env::Env;
use crate::ports::{Host, LogEntry};

/// Logs the changes that have finished since the cached version of `changes`. Nothing is logged for
/// the first update after the agent's start, so no line is written twice.
pub(crate) fn log_finished(env: &Env, ledger: &Ledger, changes: &Changes) {
    let api = &env.api;
    let may_log = api.knows_changes() && !api.pause(ledger).forbids(Work::Other);
    let Some(cluster) = api.cluster().filter(|_| may_log) else { return };
    for (name, change) in changes {
        let is_new = match api.changes().get(name) {
            Some(before) => before.outcome().is_none(),
            // A restored API server brings old changes back.
            None => change.spec.number >= number(ledger.highest.0),
        };
        let is_ours = change.spec.cluster_ref.uid == cluster.uid
            && writer(&change.spec.plan) == Some(env.name.as_str());
        if let Some(entry) = (is_new && is_ours).then(|| entry(name, change)).flatten() {
            write_log(&env.host, entry);
        }
    }
}

fn write_log(host: &Host, entry: LogEntry) {
    let files = host.pmxcfs.clone();
    let write = async move {
        if let Err(error) = files.log(&entry) {
            tracing::warn!(%error, "failed to write to the cluster log");
        }
    };
    host.workers.spawn(write.boxed());
}

/// The host that writes the line. It follows from the plan alone, so all agents agree. It is taken
/// from the last stage that the members run together, because those nodes stay in the cluster.
fn writer(plan: &Plan) -> Option<&str> {
    let mut groups = plan.stages.iter().rev().map(|stage| &stage.group);
    let member = groups.find_map(|group| group.iter().min_by_key(|member| member.node_id));
    let first_actor = || plan.stages.first()?.actions.iter().map(|own| own.host.as_str()).min();
    member.map(|member| member.host.as_str()).or_else(first_actor)
}

/// `None` while the change is open, and if it ended before its first stage.
fn entry(name: &str, change: &PveChange) -> Option<LogEntry> {
    let status = change.status.as_ref().filter(|status| status.released_stage > 0)?;
    let (result, is_warning) = match status.outcome? {
        Outcome::Succeeded => ("succeeded", false),
        Outcome::Superseded => ("was replaced", false),
        Outcome::RolledBack => ("was rolled back", true),
        Outcome::Failed => ("failed", true),
    };
    let cause = status.message.as_ref().filter(|_| is_warning);
    let cause = cause.map(|cause| format!(" ({cause})")).unwrap_or_default();
    let message = format!("change {name} {result}: {}{cause}", change.spec.plan.summary);
    Some(LogEntry { is_warning, message })
}
