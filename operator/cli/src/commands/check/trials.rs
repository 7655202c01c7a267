//! Makes the agents try SSH and port 8006 between the nodes now.

use std::time::Duration;

use kube::{Client, ResourceExt as _};
use pvecm_core::health::{Acceptance, Problem};
use pvecm_crds::host::PveHostStatus;
use pvecm_crds::trials::TrialTable;
use pvecm_crds::{PveCluster, PveHost};

use super::finding::Finding;
use crate::dialogue::{measure, wait};
use crate::exit::failure::describe;
use crate::output::render::problems::faults;
use crate::output::render::verdict;
use crate::source::live::{self, ClusterSnapshot};

/// A node that is booting is awaited for a minute, and a silent port takes half of one.
const ANSWERED_WITHIN: Duration = Duration::from_secs(100);
/// The operator lists a failed trial after 15 s, because another report may name its cause.
const LISTED_WITHIN: Duration = Duration::from_secs(20);

fn answered(status: &PveHostStatus) -> Option<i64> {
    Some(status.health.as_ref()?.trials?.request)
}

/// A cluster after its trials.
pub struct Tried {
    cluster: PveCluster,
    asked: usize,
    /// The hosts that have not answered.
    pub late: Vec<String>,
}

/// Runs the trials of all clusters. Their failures are in the clusters' lists of problems afterwards.
pub(super) async fn run(client: &Client, namespace: &str, clusters: Vec<PveCluster>) -> Finding {
    let runs = clusters.iter().map(|cluster| try_cluster(client, namespace, cluster.clone()));
    match futures::future::try_join_all(runs).await {
        Ok(tried) => finding(&tried),
        // The other checks need no permission to write, and stay useful without this one.
        Err(error) => {
            let known = clusters.iter().flat_map(failures);
            let lines: Vec<_> = [describe(&error)].into_iter().chain(known).collect();
            Finding::warning(lines.join("; "), "run `pvecm-agent doctor` on each node")
        }
    }
}

fn failures(cluster: &PveCluster) -> Vec<String> {
    let lines = verdict::trials(cluster).failures().into_iter();
    lines.map(|failure| format!("{}: {failure}", cluster.name_any())).collect()
}

fn finding(tried: &[Tried]) -> Finding {
    let failures: Vec<_> = tried.iter().flat_map(|it| failures(&it.cluster)).collect();
    let rows: Vec<_> =
        tried.iter().flat_map(|it| verdict::trials(&it.cluster).0).cloned().collect();
    let late: Vec<&str> = tried.iter().flat_map(|it| &it.late).map(String::as_str).collect();
    let table = TrialTable(&rows);
    let count = tried.iter().map(|it| it.asked).sum::<usize>();
    let summary = table.summary().map(|summary| format!(": {summary}")).unwrap_or_default();
    let message = format!("{count} nodes have just tried each other{summary}");
    if !failures.is_empty() {
        Finding::warning(failures.join("; "), "follow the next step in `kubectl pvecm status`")
    } else if let Some(first) = late.first() {
        let message = format!("no result from {}", late.join(", "));
        Finding::warning(message, format!("run `pvecm-agent doctor` on {first}"))
    } else if count == 0 {
        Finding::ok("no connected node can run them")
    } else if table.has_unknown() {
        Finding::warning(message, "`kubectl pvecm hosts` shows an agent that is absent or older")
    } else {
        Finding::ok(message)
    }
}

/// Requests all trials of a cluster, and waits until its status has their results.
pub async fn try_cluster(
    client: &Client,
    namespace: &str,
    cluster: PveCluster,
) -> anyhow::Result<Tried> {
    let snapshot = live::snapshot_of(client, namespace, cluster).await?;
    let mut hosts = measure::current(&snapshot);
    hosts.retain(|host| host.status.as_ref().and_then(answered).is_some());
    let asked = measure::ask(client, &snapshot, &hosts).await?;
    let (snapshot, late) =
        Box::pin(measure::wait(client, &snapshot, &asked, ANSWERED_WITHIN, answered)).await?;
    let name = snapshot.cluster.name_any();
    let read = || live::snapshot(client, namespace, &name);
    let snapshot =
        Box::pin(wait::until("the health checks", LISTED_WITHIN, read, is_list_current)).await?;
    Ok(Tried { cluster: snapshot.cluster, asked: asked.len(), late })
}

/// Whether the operator has the agents' rows of the table, lists a problem if an agent has found one,
/// and lists no failed trial that has passed since.
fn is_list_current(snapshot: &ClusterSnapshot) -> bool {
    let TrialTable(table) = verdict::trials(&snapshot.cluster);
    let reports =
        measure::current(snapshot).into_iter().filter_map(|it| it.status.as_ref()?.health.as_ref());
    if reports.flat_map(|health| &health.trial_results).any(|row| !table.contains(row)) {
        return false;
    }
    let spec = &snapshot.cluster.spec;
    let accepted: Vec<Acceptance> = spec.accepted_problems.iter().map(Into::into).collect();
    let of_host = |host: &&PveHost| {
        let health = host.status.iter().flat_map(|status| &status.health);
        health
            .flat_map(|it| &it.findings)
            .filter(|it| it.is_fault())
            .map(Problem::from)
            .collect::<Vec<_>>()
    };
    let mut found: Vec<Problem> = measure::current(snapshot).iter().flat_map(of_host).collect();
    found.retain(|problem| !accepted.iter().any(|accepted| accepted.covers(problem)));
    let listed = snapshot.cluster.reported().map(faults).unwrap_or_default();
    if found.is_empty() {
        return !listed.iter().any(|it| Problem::from(*it).code.is_trial());
    }
    !listed.is_empty()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::commands::check::finding::Status;

    #[test]
    fn only_a_table_in_which_everything_has_passed_is_ok() {
        let of = |mut row: Value| {
            let mut cluster = crate::fake::reported("AsWanted", "Quorate");
            (row["function"], row["from"], row["passed"]) =
                (json!("Transfer"), json!("n1"), json!(1));
            cluster["status"]["trials"] = json!([row]);
            let cluster = serde_json::from_value(cluster).unwrap();
            finding(&[Tried { cluster, asked: 3, late: Vec::new() }])
        };
        assert_eq!(of(json!({})), Finding::ok("3 nodes have just tried each other: 1 passed"));
        assert_eq!(of(json!({"unknown": ["n3"]})).status, Status::Warning);
        let failed = of(json!({"failed": ["n3"]}));
        assert!(failed.status == Status::Warning && failed.message.ends_with("from n1 to n3"));
    }
}
