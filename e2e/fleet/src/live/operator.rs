//! The operator's run. A step lasts from the request that edits the PveCluster until the watch
//! reports `Ready` for that edit.

use std::pin::pin;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail};
use futures::TryStreamExt as _;
use kube::api::{ListParams, Patch, PatchParams, WatchEvent, WatchParams};
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::change::Outcome;
use pvecm_crds::condition::kind;
use pvecm_crds::{PveChange, PveCluster};
use pvecm_e2e::controlplane::PVE_NAMESPACE;
use pvecm_e2e::{Lab, wait_until};
use serde_json::{Value, json};

use super::hosts::{Conf, Hosts, in_parallel};
use super::report::Memory;
use super::step::Layout;
use crate::objects::with_client;
use crate::process::Process;
use crate::release_operator::ReleaseOperator;

const CLUSTER: &str = "bench";
/// The timeout of a step. The API server allows a watch at most 294 s.
const TIMEOUT_SECS: u32 = 290;

/// A step that the operator has completed.
#[derive(Debug)]
pub struct Applied {
    pub took: Duration,
    /// Each reason that `Ready` has had, and the time from the edit until it appeared.
    pub reasons: Vec<(String, Duration)>,
    /// The corosync.conf of each stage that took effect, in order.
    pub configs: Vec<Conf>,
}

/// Starts the operator to be measured, and waits until it is connected to all agents.
pub fn start(lab: &Lab, debug: bool) -> Result<()> {
    let operator = ReleaseOperator::new(lab)?;
    if !debug {
        operator.stop()?;
        operator.start(0)?;
    }
    wait_until(Duration::from_secs(60), "the operator", || operator.ask(0, "/ready"))?;
    let connected = ["wait", "pvehosts", "--all", "--for=condition=Connected", "--timeout=120s"];
    pvecm_e2e::command::run(&mut lab.control_plane()?.kubectl_command(&connected)?)?;
    // A new operator trusts a host only after it has seen a heartbeat. The lab's interval is 2 s.
    std::thread::sleep(Duration::from_secs(3));
    Ok(())
}

/// Changes the cluster to this layout.
pub fn apply(lab: &Lab, layout: &Layout) -> Result<Applied> {
    with_client(lab, async |client| {
        let earlier = changes(&client).await?.last().map(|change| change.spec.number);
        let clusters: Api<PveCluster> = Api::namespaced(client.clone(), PVE_NAMESPACE);
        let began = Instant::now();
        let edit = Patch::Apply(object(layout));
        let edited = clusters.patch(CLUSTER, &PatchParams::apply("bench"), &edit).await?;
        let reasons = wait_ready(&clusters, edited, began).await?;
        let took = began.elapsed();
        let mut configs = Vec::new();
        for change in changes(&client).await?.iter().filter(|it| Some(it.spec.number) > earlier) {
            configs.extend(applied_configs(change)?);
        }
        Ok(Applied { took, reasons, configs })
    })
}

fn object(layout: &Layout) -> Value {
    let nodes: Vec<_> = (1..=layout.nodes).map(|id| json!({"name": format!("n{id}")})).collect();
    let links =
        layout.links.iter().enumerate().map(
            |(number, network)| json!({"number": number, "network": network.address(0) + "/24"}),
        );
    // With the default, a removal would wait for approval.
    let rollout = json!({"maxRisk": "NodeRestart"});
    json!({
        "apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster", "metadata": {"name": CLUSTER},
        "spec": {"nodes": nodes, "links": links.collect::<Vec<_>>(), "rollout": rollout},
    })
}

/// Returns [`Applied::reasons`].
async fn wait_ready(
    clusters: &Api<PveCluster>,
    mut cluster: PveCluster,
    began: Instant,
) -> Result<Vec<(String, Duration)>> {
    let mut reasons: Vec<(String, Duration)> = Vec::new();
    let version = cluster.resource_version().context("the PveCluster has no resourceVersion")?;
    let options = WatchParams::default().timeout(TIMEOUT_SECS);
    let mut events = pin!(clusters.watch(&options, &version).await?);
    while let Some(event) = events.try_next().await? {
        let WatchEvent::Modified(modified) = event else { continue };
        cluster = modified;
        let mut conditions = cluster.status.iter().flat_map(|status| &status.conditions);
        let ready = conditions.find(|it| it.type_ == kind::READY);
        let Some(ready) = ready.filter(|it| it.observed_generation == cluster.metadata.generation)
        else {
            continue;
        };
        if ready.status == "True" {
            return Ok(reasons);
        }
        if reasons.last().is_none_or(|(last, _)| *last != ready.reason) {
            reasons.push((ready.reason.clone(), began.elapsed()));
        }
    }
    let plan = cluster.status.and_then(|status| status.plan).map(|plan| plan.sentence);
    bail!("the cluster is not ready after {TIMEOUT_SECS} s: {}", plan.unwrap_or_default())
}

/// Lists the changes, the oldest first.
async fn changes(client: &Client) -> Result<Vec<PveChange>> {
    let api: Api<PveChange> = Api::namespaced(client.clone(), PVE_NAMESPACE);
    let mut changes = api.list(&ListParams::default()).await?.items;
    changes.sort_by_key(|change| change.spec.number);
    Ok(changes)
}

/// Returns the files of the stages that took effect. A failed attempt counts in the operator's time
/// but not in the floor's, so it is reported.
fn applied_configs(change: &PveChange) -> Result<Vec<Conf>> {
    let status = change.status.clone().unwrap_or_default();
    let mut stages = usize::try_from(status.released_stage)?;
    if matches!(status.outcome, Some(Outcome::RolledBack | Outcome::Failed)) {
        let summary = &change.spec.plan.summary;
        let cause = status.message.unwrap_or_default();
        println!("note: an attempt failed and was repeated: {summary}: {cause}");
        stages = stages.saturating_sub(1);
    }
    let applied = change.spec.plan.stages.iter().take(stages);
    applied.map(|stage| Conf::parse(stage.config.text.clone())).collect()
}

/// Returns the highest resident memory of any agent.
pub fn agent_memory(lab: &Lab) -> Result<Memory> {
    // An agent releases its free memory every five seconds.
    std::thread::sleep(Duration::from_secs(6));
    lab.hosts().into_iter().try_fold(Memory::default(), |most, host| {
        let (now, peak) = Process::agent(host)?.memory()?;
        Ok(Memory { now: most.now.max(now), peak: most.peak.max(peak) })
    })
}

/// Removes the operator and the agents, so that they neither help nor slow down the scripts.
pub fn uninstall(lab: &Lab, hosts: &Hosts<'_>) -> Result<()> {
    lab.operator()?.kill()?;
    // The PveCluster would still say Ready, and the lab would judge the scripts' cluster by that.
    lab.control_plane()?.stop_api_server()?;
    in_parallel(&hosts.all, |host| host.run(&["dpkg", "--purge", "pvecm-agent"]).map(drop))
}
