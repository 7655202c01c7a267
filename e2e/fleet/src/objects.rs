//! The API objects of the benchmark's many clusters (the fleet), and the heartbeats of their hosts.
//!
//! The production operator and agents run one cluster in the simulation, and the fleet consists of
//! copies of the resulting objects. The real operator then writes its own fields: the cluster that
//! each host belongs to, the `Connected` condition and the statuses.

use std::fmt::Debug;
use std::io::{IsTerminal as _, Write as _, stderr};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::Namespace;
use kube::api::{Patch, PatchParams};
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::core::Request;
use kube::{Api, Client, Config, Resource, ResourceExt as _};
use pvecm_crds::{PveChange, PveCluster, PveHost};
use pvecm_e2e::Lab;
use pvecm_sim::fixtures::steady_cluster::{SteadyCluster, settled};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::time::interval;

use crate::Args;

/// The number of concurrent requests, which is enough to load an API server on two cores.
const CONCURRENCY: usize = 24;

/// Heartbeats that are delayed by less than this are still sent. A real agent times out at this
/// point, and never sends extra heartbeats to catch up.
const MAX_HEARTBEAT_DELAY: Duration = Duration::from_secs(10);

const AGENT: &str = "pvecm-agent";
const OPERATOR: &str = "pvecm-operator";

/// A fleet of identical clusters.
#[derive(Debug)]
pub struct Fleet {
    template: SteadyCluster,
    clusters: u16,
    heartbeat_secs: u32,
}

/// A progress counter that is shown on a terminal.
struct Progress(AtomicUsize, usize);

impl Progress {
    fn increment(&self) {
        let done = self.0.fetch_add(1, Ordering::Relaxed) + 1;
        if stderr().is_terminal() {
            // Ignore errors: the terminal may have been closed.
            let _ = write!(stderr(), "writing clusters: {done} of {}\r", self.1);
        }
    }
}

impl Fleet {
    /// Simulates the cluster that the fleet is copied from.
    pub fn new(args: &Args) -> Result<Self> {
        let template = settled(args.hosts.into(), args.changes).map_err(|why| anyhow!(why))?;
        Ok(Self { template, clusters: args.clusters, heartbeat_secs: args.heartbeat })
    }

    /// Returns the median size of the hosts' statuses as JSON, in bytes.
    pub fn status_size(&self) -> usize {
        let mut sizes: Vec<_> =
            self.template.hosts.iter().map(|host| own_status(host).to_string().len()).collect();
        sizes.sort_unstable();
        sizes[sizes.len() / 2]
    }

    /// Writes all objects.
    pub async fn write(&self, client: Client) -> Result<()> {
        let progress = Progress(AtomicUsize::new(0), self.clusters.into());
        let clusters = stream::iter(self.namespaces()).map(anyhow::Ok);
        clusters
            .try_for_each_concurrent(CONCURRENCY, async |namespace| {
                self.write_cluster(&client, &namespace).await.with_context(|| namespace.clone())?;
                progress.increment();
                anyhow::Ok(())
            })
            .await
    }

    fn namespaces(&self) -> impl Iterator<Item = String> {
        (1..=self.clusters).map(|number| format!("site-{number}"))
    }

    async fn write_cluster(&self, client: &Client, namespace: &str) -> Result<()> {
        let SteadyCluster { cluster, hosts, changes } = &self.template;
        let all = Api::<Namespace>::all(client.clone());
        apply(&all, json!({"metadata": {"name": namespace}}), "user").await?;
        let desired = json!({"metadata": named(cluster), "spec": cluster["spec"]});
        let api = Api::<PveCluster>::namespaced(client.clone(), namespace);
        let uid = apply(&api, desired, "user").await?.uid().context("a cluster without a UID")?;
        let api = Api::<PveChange>::namespaced(client.clone(), namespace);
        for change in changes {
            let change = with_cluster_uid(change, cluster, &uid)?;
            let mut metadata = named(&change);
            metadata["labels"] = change["metadata"]["labels"].clone();
            metadata["ownerReferences"] = change["metadata"]["ownerReferences"].clone();
            let planned = json!({"metadata": metadata, "spec": change["spec"]});
            apply(&api, planned, OPERATOR).await?;
            apply_status(&api, &change, &change["status"], OPERATOR).await?;
        }
        let api = Api::<PveHost>::namespaced(client.clone(), namespace);
        for host in hosts {
            apply(&api, json!({"metadata": named(host), "spec": host["spec"]}), "user").await?;
            apply_status(&api, host, &own_status(host), AGENT).await?;
        }
        Ok(())
    }

    /// Renews the hosts' Leases in turn at the agents' heartbeat interval, until `end` becomes
    /// true.
    pub async fn beat(&self, client: Client, mut end: watch::Receiver<bool>) -> Result<()> {
        let names: Vec<String> =
            self.template.hosts.iter().map(|host| name(host).to_owned()).collect();
        let hosts = self
            .namespaces()
            .flat_map(|namespace| names.iter().map(move |name| (namespace.clone(), name.clone())));
        let hosts: Vec<(String, String)> = hosts.collect();
        let all = u32::try_from(hosts.len()).context("too many hosts")?;
        let ticks = interval(Duration::from_secs(self.heartbeat_secs.into()) / all);
        let ticks = stream::unfold(ticks, async |mut ticks| {
            if ticks.tick().await.elapsed() > MAX_HEARTBEAT_DELAY {
                ticks.reset();
            }
            Some(((), ticks))
        });
        let beats = ticks.zip(stream::iter(hosts.iter().cycle()));
        let beating = beats.for_each_concurrent(CONCURRENCY, async |((), (namespace, name))| {
            // Ignore errors. Real agents also retry while the API server is unreachable.
            let _ = self.renew(&client, namespace, name).await;
        });
        tokio::select! {
            () = beating => {}
            _ = end.wait_for(|end| *end) => {}
        }
        Ok(())
    }

    /// Does not parse the response. Real agents parse it on their own hosts, but here that would
    /// take CPU time from the measured operator.
    async fn renew(&self, client: &Client, namespace: &str, host: &str) -> Result<String> {
        let lease = Patch::Apply(typed::<Lease>(self.lease(host)));
        let leases = Request::new(Lease::url_path(&(), Some(namespace)));
        let request = leases.patch(host, &PatchParams::apply(AGENT).force(), &lease)?;
        Ok(client.request_text(request).await?)
    }

    fn lease(&self, host: &str) -> Value {
        let now = jiff::Timestamp::now();
        json!({"metadata": {"name": host}, "spec": {
            "holderIdentity": host,
            "leaseDurationSeconds": self.heartbeat_secs * 4,
            "renewTime": format!("{now:.6}"),
        }})
    }
}

/// Runs `work` in a lab's network, with a client for its API server.
pub fn with_client<T: Send, F: Future<Output = Result<T>>>(
    lab: &Lab,
    work: impl FnOnce(Client) -> F + Send,
) -> Result<T> {
    let kubeconfig = lab.control_plane()?.kubeconfig();
    lab.supervisor().within_network(|| {
        tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
            let options = KubeConfigOptions::default();
            let config = Kubeconfig::read_from(kubeconfig)?;
            let config = Config::from_custom_kubeconfig(config, &options).await?;
            work(Client::try_from(config)?).await
        })
    })
}

fn name(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

fn named(object: &Value) -> Value {
    json!({"name": name(object)})
}

/// Copies a `PveChange` of the simulated cluster, and replaces the cluster's UID with `uid`.
fn with_cluster_uid(change: &Value, cluster: &Value, uid: &str) -> Result<Value> {
    let simulated = cluster["metadata"]["uid"].to_string();
    Ok(serde_json::from_str(&change.to_string().replace(&simulated, &json!(uid).to_string()))?)
}

/// The fields of a `PveHost` status that the agent writes.
fn own_status(host: &Value) -> Value {
    let mut status = host["status"].clone();
    if let Some(fields) = status.as_object_mut() {
        fields.remove("cluster");
        fields.remove("clusters");
    }
    if let Some(conditions) = status["conditions"].as_array_mut() {
        conditions.retain(|condition| condition["type"] != "Connected");
    }
    status
}

/// The Kubernetes resource types that this module writes.
trait Written: Resource<DynamicType = ()> + Clone + DeserializeOwned + Debug {}
impl<K: Resource<DynamicType = ()> + Clone + DeserializeOwned + Debug> Written for K {}

fn typed<K: Written>(mut object: Value) -> Value {
    object["apiVersion"] = json!(K::api_version(&()));
    object["kind"] = json!(K::kind(&()));
    object
}

async fn apply<K: Written>(api: &Api<K>, object: Value, manager: &str) -> Result<K> {
    let name = name(&object).to_owned();
    let params = PatchParams::apply(manager).force();
    let applied = api.patch(&name, &params, &Patch::Apply(typed::<K>(object))).await;
    applied.with_context(|| format!("{} {name}", K::kind(&())))
}

async fn apply_status<K: Written>(
    api: &Api<K>,
    object: &Value,
    status: &Value,
    manager: &str,
) -> Result<()> {
    let name = name(object);
    let params = PatchParams::apply(manager).force();
    let status = typed::<K>(json!({"status": status}));
    let applied = api.patch_status(name, &params, &Patch::Apply(status)).await;
    applied.with_context(|| format!("status of {} {name}", K::kind(&())))?;
    Ok(())
}
