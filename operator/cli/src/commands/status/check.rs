//! `kubectl pvecm status --check`: one line and an exit code, by the monitoring plugin convention.

use std::cmp::Reverse;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use kube::ResourceExt as _;
use pvecm_crds::PveCluster;
use pvecm_crds::cluster::PveClusterStatus;

use super::health::{Health, Level};
use super::screen;
use crate::connection::Connection;
use crate::exit::failure::describe;
use crate::exit::{MonitoringState, Verdict};
use crate::output::say;
use crate::source::{live, liveness};

/// Monitoring systems kill a check that takes long, and then have no message to show.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

/// Prints the line.
pub async fn run(name: Option<&str>, everywhere: bool, connection: &Connection) -> Result<Verdict> {
    report(name, everywhere, connection).await.print()
}

/// Reads and rates the cluster. A failure to read it is reported in the same form, as UNKNOWN.
pub async fn report(name: Option<&str>, everywhere: bool, connection: &Connection) -> Report {
    let limit = connection.request_timeout.unwrap_or(DEFAULT_TIMEOUT);
    let limit = if limit.is_zero() { Duration::MAX } else { limit };
    let result = tokio::time::timeout(limit, check(name, everywhere, connection))
        .await
        .unwrap_or_else(|_| {
            let seconds = limit.as_secs_f64();
            Err(anyhow!(
                "no result within {seconds}s; check the {}, or raise --request-timeout",
                crate::output::terms::server()
            ))
        });
    result.unwrap_or_else(|error| Report::unknown(describe(&error)))
}

/// Prints a usage error as UNKNOWN. The usual exit code for it, 2, would mean CRITICAL.
pub fn usage_error(message: &str) -> Result<Verdict> {
    Report::unknown(message.to_owned()).print()
}

async fn check(name: Option<&str>, everywhere: bool, connection: &Connection) -> Result<Report> {
    let (client, namespace) = connection.connect().await?;
    if name.is_none() {
        let all =
            live::readable(live::clusters_in(&client, (!everywhere).then_some(&namespace)).await?);
        if all.len() > 1 || everywhere {
            let outage = liveness::outage(&client, None).await;
            return Ok(outage
                .context("cannot check that pvecm-operator is running")?
                .map_or_else(|| Report::of_all(&all), Report::unknown));
        }
    }
    let name = live::cluster_name(&client, &namespace, name).await?;
    let cluster = live::cluster(&client, &namespace, &name).await?;
    // Without an operator the status would stay OK forever, so this check must not be skipped.
    let outage = liveness::outage(&client, Some(&cluster)).await;
    Ok(match outage.context("cannot check that pvecm-operator is running")? {
        Some(outage) => Report::unknown(format!("{name}: {outage}")),
        None => Report::of(&cluster),
    })
}

/// The parts of the line.
pub struct Report {
    pub state: MonitoringState,
    summary: String,
    /// Performance data, in the form `label=value;warn;crit;min;max`.
    metrics: Option<String>,
}

impl Report {
    const fn unknown(summary: String) -> Self {
        Self { state: MonitoringState::Unknown, summary, metrics: None }
    }

    fn of(cluster: &PveCluster) -> Self {
        let Health { level, verdict } = Health::of(cluster);
        let state = match level {
            Level::Healthy | Level::Changing => MonitoringState::Ok,
            Level::Warning | Level::Planned => MonitoringState::Warning,
            Level::Critical => MonitoringState::Critical,
            Level::Unknown => MonitoringState::Unknown,
        };
        let status = cluster.reported();
        let votes = status.and_then(screen::quorum);
        let votes = votes.map(|votes| format!("; {votes}")).unwrap_or_default();
        let summary = format!("{}: {verdict}{votes}", cluster.name_any());
        Self { state, summary, metrics: status.and_then(metrics) }
    }

    /// The worst state, and the clusters from the worst to the best.
    fn of_all(clusters: &[PveCluster]) -> Self {
        let mut all: Vec<Self> = clusters.iter().map(Self::of).collect();
        all.sort_by_key(|it| (it.state != MonitoringState::Critical, Reverse(it.state as u8)));
        let Some(state) = all.first().map(|it| it.state) else {
            return Self::unknown(
                crate::output::terms::choose("there is no PveCluster", "no cluster is managed")
                    .to_owned(),
            );
        };
        Self {
            state,
            summary: all.into_iter().map(|it| it.summary).collect::<Vec<_>>().join(". "),
            metrics: None,
        }
    }

    fn print(self) -> Result<Verdict> {
        // The first `|` starts the performance data.
        let summary = self.summary.replace('|', "/");
        let metrics = self.metrics.map(|metrics| format!(" | {metrics}")).unwrap_or_default();
        say(format!("PVECM {} - {summary}{metrics}", self.state.label()))?;
        Ok(Verdict::Monitored(self.state))
    }
}

fn metrics(status: &PveClusterStatus) -> Option<String> {
    let quorum = status.quorum.as_ref()?;
    let online = status.nodes.iter().filter(|node| node.online).count();
    Some(format!(
        "votes={};;;0;{} nodes_online={online};;;0;{} failures_survived={}",
        quorum.present,
        quorum.expected,
        status.nodes.len(),
        quorum.failures_survived
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn several_clusters_have_the_state_of_the_worst() {
        let healthy = crate::fake::reported("AsWanted", "Quorate");
        let all =
            [healthy, crate::fake::with_dead_node()].map(|it| serde_json::from_value(it).unwrap());
        let report = Report::of_all(&all);
        assert_eq!(report.state, MonitoringState::Warning);
        assert!(
            report.summary.contains("n3 is offline") && report.summary.contains(". prod: Ready"),
            "{}",
            report.summary
        );
        assert_eq!(Report::of_all(&[]).state, MonitoringState::Unknown);
    }
}
