//! The cluster's status: what is so, in numbers and in sentences. Written once per pass, and only if
//! it differs; no figure in it moves by itself.

mod conditions;
mod drift;
mod nodes;
mod quorate;
pub mod quorum;
pub mod ssh_keys;

use jiff::Timestamp;
use kube::ResourceExt;
use pvecm_core::conf::{Config, Document};
use pvecm_core::ids::Digest;
use pvecm_core::observed::{HostView, KeyView};
use pvecm_crds::cluster::{Authkey, ChangeProgress, PlanReport, PveClusterStatus, SpecMet};
use pvecm_crds::{PveCluster, limited};

use super::decide::{Status, Verdict};
use super::events;
use super::observe::Observation;
use crate::client::{ApiError, MANAGER, Target};
use crate::context::{Context, Margins};
use crate::heartbeat::Liveness;
use crate::object_key::ClusterKey;
pub use quorate::recheck;

/// Writes the status if it is another one than before.
pub async fn report(
    seen: &Observation,
    verdict: &Verdict,
    context: &Context,
) -> Result<(), ApiError> {
    let Some(cluster) = &seen.cluster else {
        context.metrics.forget(&seen.key);
        context.outcomes.forget(&seen.key);
        context.margins.forget(&seen.key);
        return Ok(());
    };
    if too_early(cluster, seen) {
        return Ok(());
    }
    let status = status(cluster, seen, (verdict, (context.time)()), &context.margins);
    context.metrics.cluster(&seen.key, &status, &ssh_keys::unshared(&cluster.spec, seen));
    let witnesses = seen.witnesses.values().map(|witness| &*witness.host);
    context.metrics.tokens(&seen.key, seen.hosts.values().map(AsRef::as_ref).chain(witnesses));
    // The stored copy may be newer than what this pass observed.
    let stored = context.stores.cluster(&seen.key);
    let stored = stored.filter(|stored| stored.uid() == cluster.uid());
    let known = [Some(cluster), stored.as_ref()];
    if known.into_iter().flatten().any(|known| known.status.as_ref() == Some(&status)) {
        return Ok(());
    }
    write(&seen.key, &status, context).await?;
    events::moved(seen, &status.conditions, context).await;
    Ok(())
}

/// Replaces the status of a cluster that cannot be observed, so that its last known state does not pass for current.
pub async fn report_unobserved(
    key: &ClusterKey,
    verdict: &Verdict,
    context: &Context,
) -> Result<(), ApiError> {
    let Some(cluster) = context.stores.cluster(key) else { return Ok(()) };
    let status = PveClusterStatus {
        observed_generation: cluster.metadata.generation,
        conditions: conditions::unobserved(&cluster, verdict, (context.time)()),
        cluster_name: Some(cluster_name(&cluster)),
        met: cluster.status.as_ref().and_then(|status| status.met.clone()),
        plan: Some(PlanReport { sentence: limited(&verdict.sentence), waiting: Vec::new() }),
        ..PveClusterStatus::default()
    };
    context.metrics.cluster(key, &status, &[]);
    if cluster.status.as_ref() == Some(&status) {
        return Ok(());
    }
    write(key, &status, context).await
}

async fn write(
    key: &ClusterKey,
    status: &PveClusterStatus,
    context: &Context,
) -> Result<(), ApiError> {
    let target =
        Target { namespace: &key.namespace, name: &key.name, version: None, manager: MANAGER };
    // One host's odd values must not make the API server refuse the whole status.
    let status = pvecm_crds::bounds::cluster_status(status).json;
    context.access.apply_status::<PveCluster>(target, &status).await.map(drop)
}

fn cluster_name(cluster: &PveCluster) -> String {
    cluster.effective_name().chars().take(15).collect()
}

/// An operator that has just started has not heard every host yet. What its predecessor wrote of this
/// spec stands until it has, or else every restart would stall every cluster for a moment.
fn too_early(cluster: &PveCluster, seen: &Observation) -> bool {
    let told = cluster.status.as_ref().and_then(|status| status.observed_generation);
    told == cluster.metadata.generation
        && seen.heard.values().any(|h| *h == Liveness::Unknown)
        && !cluster.status.as_ref().is_some_and(|status| is_too_optimistic(status, seen))
}

/// Whether the newest ring has lost votes or links since this status was written. The operator may have restarted
/// because its node failed, and the heartbeat of that node stays undecided for a whole lease duration.
fn is_too_optimistic(status: &PveClusterStatus, seen: &Observation) -> bool {
    let newest = seen.view.hosts.values().filter_map(HostView::ring_sequence).max();
    let mut in_newest = seen.view.hosts.iter().filter(|(_, view)| view.ring_sequence() == newest);
    in_newest.any(|(name, view)| {
        let votes = seen.hosts.get(name).and_then(|host| host.status.as_ref()?.quorum.as_ref());
        let votes = votes.zip(status.quorum.as_ref());
        votes.is_some_and(|(now, before)| now.total_votes < before.present)
            || !view.link_faults.is_empty() && status.links.is_empty()
    })
}

/// The whole status.
fn status(
    cluster: &PveCluster,
    seen: &Observation,
    (verdict, now): (&Verdict, Timestamp),
    margins: &Margins,
) -> PveClusterStatus {
    let in_force = CurrentConfig::of(seen);
    let config = in_force.as_ref().map(|in_force| &in_force.config);
    let mut nodes = nodes::nodes(&cluster.spec, config, seen);
    let unshared = ssh_keys::unshared(&cluster.spec, seen);
    ssh_keys::mark(&mut nodes, &unshared);
    let incomplete_join = ssh_keys::verdict(verdict, &unshared);
    let (quorum, device) = quorum::quorum((seen, in_force.as_ref()), &nodes, margins);
    let links = nodes::links(seen, &nodes);
    let drift = drift::differences(cluster, seen);
    let ready = cluster.spec.nodes.iter().filter(|wanted| {
        nodes.iter().any(|node| node.name == wanted.name && node.online && node.message.is_none())
    });
    let facts = conditions::Facts {
        seen,
        verdict: incomplete_join.as_ref().unwrap_or(verdict),
        nodes: &nodes,
        links: &links,
        device: device.as_deref(),
        drift: &drift,
        now,
    };
    PveClusterStatus {
        observed_generation: cluster.metadata.generation,
        conditions: conditions::conditions(cluster, &facts),
        cluster_name: Some(cluster_name(cluster)),
        config_version: common_version(seen),
        authkey: authkey(seen),
        nodes_ready: Some(format!("{}/{}", ready.count(), cluster.spec.nodes.len())),
        nodes,
        quorum,
        links,
        drift: drift.iter().take(64).map(drift::row).collect(),
        met: met(cluster, seen, verdict),
        change: progress(seen, verdict),
        plan: Some(PlanReport {
            sentence: limited(&verdict.sentence),
            waiting: verdict.waiting.iter().take(64).map(|s| limited(s)).collect(),
        }),
    }
}

/// That all is as the spec wants it, or when it last was.
fn met(cluster: &PveCluster, seen: &Observation, verdict: &Verdict) -> Option<SpecMet> {
    let is_so = verdict.stand == Status::Settled && seen.open.is_none();
    let now = is_so.then(|| {
        let (generation, file) = (cluster.metadata.generation?, seen.view.file_in_force()?);
        Some(SpecMet { generation, config_digest: file.digest.to_string() })
    });
    now.flatten().or_else(|| cluster.status.as_ref()?.met.clone())
}

/// The text in force, as far as somebody knows and understands it.
#[derive(Debug)]
pub struct CurrentConfig<'a> {
    digest: Digest,
    text: &'a str,
    config: Config,
}

impl<'a> CurrentConfig<'a> {
    fn of(seen: &'a Observation) -> Option<Self> {
        let views = || seen.view.current().map(|(_, view)| view);
        let ranked = views().filter(|view| view.quorate).chain(views());
        let texts = ranked.filter_map(|view| {
            let mut files = view.pmxcfs_file.iter().chain(&view.disk_file);
            files.find_map(|file| Some((file.digest, file.text.as_deref()?)))
        });
        let mut read = texts.map(|(digest, text)| {
            let config = Config::read(&Document::parse(text.as_bytes())).ok()?;
            Some(Self { digest, text, config })
        });
        read.find_map(|read| read)
    }
}

/// The version that runs on every host that runs one. One that is known to be off runs none. An outdated report can
/// contradict the version, but only a current report can establish it.
fn common_version(seen: &Observation) -> Option<i64> {
    let views = seen.view.hosts.values().filter(|view| view.connected || view.absence.is_none());
    let mut versions = views.filter_map(|view| view.running_version);
    let first = seen.view.current().find_map(|(_, view)| view.running_version)?;
    versions.all(|version| version == first).then(|| i64::try_from(first.0).ok()).flatten()
}

/// The key of the members: the highest generation that one of them knows of, and its fingerprint while
/// that is the same everywhere.
fn authkey(seen: &Observation) -> Option<Authkey> {
    let members = seen.view.hosts.values().filter(|view| view.running_version.is_some());
    let keys: Vec<KeyView> = members.filter_map(|view| view.authkey).collect();
    let mut current = seen.view.current().filter(|(_, view)| view.running_version.is_some());
    let first = current.find_map(|(_, view)| view.authkey)?.fingerprint;
    let same = keys.iter().all(|key| key.fingerprint == first);
    let generation = keys.iter().map(|key| key.generation).max().unwrap_or(0);
    Some(Authkey {
        generation: i32::try_from(generation).unwrap_or(i32::MAX),
        fingerprint: same.then(|| first.to_string()),
    })
}

fn progress(seen: &Observation, verdict: &Verdict) -> Option<ChangeProgress> {
    let (change, _) = seen.open.as_ref()?;
    Some(ChangeProgress {
        name: change.name.clone(),
        stage: i32::try_from(change.released).unwrap_or(i32::MAX),
        stages: i32::try_from(change.stages.len()).unwrap_or(i32::MAX),
        sentence: limited(&verdict.sentence),
    })
}
