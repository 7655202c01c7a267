//! Makes the agents try SSH and port 8006 between the nodes now.

use std::time::Duration;

use kube::{Client, ResourceExt as _};
use pvecm_core::health::{Acceptance, Problem};
use pvecm_crds::host::PveHostStatus;
use pvecm_crds::{PveCluster, PveHost};

use super::finding::Finding;
use crate::dialogue::{measure, wait};
use crate::failure::describe;
use crate::render::problems::faults;
use crate::source::live::{self, ClusterSnapshot};

/// A node that is booting is awaited for a minute, and a silent port takes half of one.
const ANSWERED_WITHIN: Duration = Duration::from_secs(100);
/// The operator lists a failed trial after 15 s, because another report may name its cause.
const LISTED_WITHIN: Duration = Duration::from_secs(20);

fn answered(status: &PveHostStatus) -> Option<i64> {
    Some(status.health.as_ref()?.trials?.request)
}

/// Runs the trials of all clusters. Their failures are in the clusters' lists of problems afterwards.
pub async fn run(client: &Client, namespace: &str, clusters: Vec<PveCluster>) -> Finding {
    let runs = clusters.into_iter().map(|cluster| try_cluster(client, namespace, cluster));
    let (mut count, mut late) = (0, Vec::new());
    for result in futures::future::join_all(runs).await {
        match result {
            Ok((asked, unanswered)) => {
                count += asked;
                late.extend(unanswered);
            }
            // The other checks need no permission to write, and stay useful without this one.
            Err(error) => {
                return Finding::warning(describe(&error), "run `pvecm-agent doctor` on each node");
            }
        }
    }
    match late.first() {
        Some(first) => Finding::warning(
            format!("no result from {}", late.join(", ")),
            format!("run `pvecm-agent doctor` on {first}"),
        ),
        None if count == 0 => Finding::ok("no connected node can run them"),
        None => {
            Finding::ok(format!("{count} nodes have just tried each other; Health has the result"))
        }
    }
}

/// Returns how many hosts were asked, and those that have not answered.
async fn try_cluster(
    client: &Client,
    namespace: &str,
    cluster: PveCluster,
) -> anyhow::Result<(usize, Vec<String>)> {
    let snapshot = live::snapshot_of(client, namespace, cluster).await?;
    let mut hosts = measure::current(&snapshot);
    hosts.retain(|host| host.status.as_ref().and_then(answered).is_some());
    let asked = measure::ask(client, &snapshot, &hosts).await?;
    let (snapshot, late) =
        measure::wait(client, &snapshot, &asked, ANSWERED_WITHIN, answered).await?;
    let name = snapshot.cluster.name_any();
    wait::until(LISTED_WITHIN, || live::snapshot(client, namespace, &name), is_list_current)
        .await?;
    Ok((asked.len(), late))
}

/// Whether the operator lists a problem if an agent has found one, and no failed trial that has passed since.
fn is_list_current(snapshot: &ClusterSnapshot) -> bool {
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
