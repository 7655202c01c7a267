//! The objects of a fleet, and the heartbeats of its hosts.
//!
//! One cluster is lived through in the simulation, by the production operator and agents; the fleet has copies of
//! what they wrote. What the operator writes by itself (claims, `Connected`, statuses) is left to it.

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
use pvecm_sim::steady_cluster::{SteadyCluster, settled};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::time::interval;

use crate::Args;

/// Requests under way at once: enough for two cores of an API server.
const AT_ONCE: usize = 24;

/// Heartbeats that are late by less are made up for. An agent gives its call up then, and never sends two for one.
const MADE_UP_FOR: Duration = Duration::from_secs(10);

const AGENT: &str = "pvecm-agent";
const OPERATOR: &str = "pvecm-operator";

/// A fleet of equal clusters.
#[derive(Debug)]
pub struct Fleet {
    one: SteadyCluster,
    clusters: u16,
    heartbeat_secs: u32,
}

/// Counts on a terminal.
struct Progress(AtomicUsize, usize);

impl Progress {
    fn one_more(&self) {
        let done = self.0.fetch_add(1, Ordering::Relaxed) + 1;
        if stderr().is_terminal() {
            // A terminal that has gone has nobody who reads.
            let _ = write!(stderr(), "writing clusters: {done} of {}\r", self.1);
        }
    }
}

impl Fleet {
    /// Lives through one of its clusters.
    pub fn new(args: &Args) -> Result<Self> {
        let one = settled(args.hosts.into(), args.changes).map_err(|why| anyhow!(why))?;
        Ok(Self { one, clusters: args.clusters, heartbeat_secs: args.heartbeat })
    }

    /// The middle of the sizes of its hosts' statuses as JSON, in bytes.
    pub fn status_size(&self) -> usize {
        let mut sizes: Vec<_> =
            self.one.hosts.iter().map(|host| own_status(host).to_string().len()).collect();
        sizes.sort_unstable();
        sizes[sizes.len() / 2]
    }

    /// Writes all objects.
    pub async fn write(&self, client: Client) -> Result<()> {
        let progress = Progress(AtomicUsize::new(0), self.clusters.into());
        let clusters = stream::iter(self.namespaces()).map(anyhow::Ok);
        clusters
            .try_for_each_concurrent(AT_ONCE, async |namespace| {
                self.write_cluster(&client, &namespace).await.with_context(|| namespace.clone())?;
                progress.one_more();
                anyhow::Ok(())
            })
            .await
    }

    fn namespaces(&self) -> impl Iterator<Item = String> {
        (1..=self.clusters).map(|number| format!("site-{number}"))
    }

    async fn write_cluster(&self, client: &Client, namespace: &str) -> Result<()> {
        let SteadyCluster { cluster, hosts, changes } = &self.one;
        let all = Api::<Namespace>::all(client.clone());
        apply(&all, json!({"metadata": {"name": namespace}}), "user").await?;
        let wanted = json!({"metadata": named(cluster), "spec": cluster["spec"]});
        let api = Api::<PveCluster>::namespaced(client.clone(), namespace);
        let uid = apply(&api, wanted, "user").await?.uid().context("a cluster without a UID")?;
        let api = Api::<PveChange>::namespaced(client.clone(), namespace);
        for change in changes {
            let change = of_cluster(change, cluster, &uid)?;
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

    /// Renews the Lease of every host as often as its agent would, one after the other, until it is told to end.
    pub async fn beat(&self, client: Client, mut end: watch::Receiver<bool>) -> Result<()> {
        let names: Vec<String> = self.one.hosts.iter().map(|host| name(host).to_owned()).collect();
        let hosts = self
            .namespaces()
            .flat_map(|namespace| names.iter().map(move |name| (namespace.clone(), name.clone())));
        let hosts: Vec<(String, String)> = hosts.collect();
        let all = u32::try_from(hosts.len()).context("too many hosts")?;
        let ticks = interval(Duration::from_secs(self.heartbeat_secs.into()) / all);
        let ticks = stream::unfold(ticks, async |mut ticks| {
            if ticks.tick().await.elapsed() > MADE_UP_FOR {
                ticks.reset();
            }
            Some(((), ticks))
        });
        let beats = ticks.zip(stream::iter(hosts.iter().cycle()));
        let beating = beats.for_each_concurrent(AT_ONCE, async |((), (namespace, name))| {
            // An API server that is away has its agents try again as well.
            let _ = self.renew(&client, namespace, name).await;
        });
        tokio::select! {
            () = beating => {}
            _ = end.wait_for(|end| *end) => {}
        }
        Ok(())
    }

    /// The answer is not parsed: real agents do not work on the operator's cores either.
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

/// Does something in a lab's network with a client of its API server.
pub fn with_client<F: Future<Output = Result<()>>>(
    lab: &Lab,
    work: impl FnOnce(Client) -> F + Send,
) -> Result<()> {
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

/// A change of the simulated cluster as one of the cluster that has this UID.
fn of_cluster(change: &Value, cluster: &Value, uid: &str) -> Result<Value> {
    let simulated = cluster["metadata"]["uid"].to_string();
    Ok(serde_json::from_str(&change.to_string().replace(&simulated, &json!(uid).to_string()))?)
}

/// The agent's part of a host's status.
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

/// What is written here.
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
    let (name, params) = (name(object), PatchParams::apply(manager).force());
    let status = typed::<K>(json!({"status": status}));
    let applied = api.patch_status(name, &params, &Patch::Apply(status)).await;
    applied.with_context(|| format!("status of {} {name}", K::kind(&())))?;
    Ok(())
}
