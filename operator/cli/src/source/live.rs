//! Reads the objects of one cluster from the API server.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::Duration;

use anyhow::{Context as _, bail};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt as _};
use pvecm_core::ids::HostName;
use pvecm_core::rollout::ManagedCluster;
use pvecm_core::situation::guest_table::GuestTable;
use pvecm_core::situation::observed::ObservedCluster;
use pvecm_crds::condition::kind;
use pvecm_crds::convert::{ClusterObjects, HostObject, WitnessObject};
use pvecm_crds::decode::{self, Decode, Decoded};
use pvecm_crds::edit_report::EditReport;
use pvecm_crds::{CLUSTER_LABEL, PveChange, PveCluster, PveHost, convert};

use crate::output::terms;

/// The usual cause of a missing cluster is the wrong namespace.
const FIND_CLUSTERS: &str = "list all with `kubectl pvecm status -A`, and pass --namespace";

/// A cluster with its hosts and its changes, at one moment.
#[derive(Debug, Clone)]
pub struct ClusterSnapshot {
    pub cluster: PveCluster,
    /// The existing hosts that its spec names or whose `status.cluster` names it.
    pub hosts: BTreeMap<HostName, PveHost>,
    /// The QNetd host (witness), if it exists, and all clusters of the namespace, which may share
    /// it.
    pub witness: Option<(PveHost, Vec<PveCluster>)>,
    /// Its changes, the oldest first.
    pub changes: Vec<PveChange>,
}

/// Lists objects. One that cannot be decoded keeps only its readable fields, so it does not fail
/// the list.
pub async fn list<K: Decode + Clone + Debug>(
    api: &Api<Decoded<K>>,
    params: &ListParams,
) -> anyhow::Result<Vec<K>> {
    let list = api
        .list(params)
        .await
        .with_context(|| format!("cannot read the {}s", terms::kind(&K::kind(&()))))?;
    Ok(list.items.into_iter().map(Decoded::or_partial).collect())
}

/// Leaves out the objects that could not be decoded fully, and names each on standard error.
pub fn readable<K: Decode>(mut objects: Vec<K>) -> Vec<K> {
    let warn = |error: &_| crate::output::note(format!("warning: {error}"));
    objects.retain(|object| decode::check(object).inspect_err(warn).is_ok());
    objects
}

/// Reads one object. An unreadable one is an error that names the field.
pub async fn get<K: Decode + Clone + Debug>(
    api: &Api<Decoded<K>>,
    name: &str,
) -> anyhow::Result<Option<K>> {
    let found = api
        .get_opt(name)
        .await
        .with_context(|| format!("cannot read the {}", terms::kind(&K::kind(&()))))?;
    Ok(found.map(Decoded::complete).transpose()?)
}

/// The name of the `PveHost` that the user means. A renamed node keeps its `PveHost`, and is meant by
/// either name.
pub async fn host_name(client: &Client, namespace: &str, given: &str) -> anyhow::Result<String> {
    let api: Api<Decoded<PveHost>> = Api::namespaced(client.clone(), namespace);
    let hosts = list(&api, &ListParams::default()).await?;
    Ok(named_host(&hosts, given).map_or_else(|| given.to_owned(), PveHost::name_any))
}

/// The `PveHost` with this name, or else the only one whose machine has it.
pub fn named_host<'a>(hosts: &'a [PveHost], given: &str) -> Option<&'a PveHost> {
    let mut machines = hosts.iter().filter(|host| node_name(host) == given);
    let only = machines.next().filter(|_| machines.next().is_none());
    hosts.iter().find(|host| host.name_any() == given).or(only)
}

/// The name that a host has as a node.
pub fn node_name(host: &PveHost) -> String {
    let reported = host.status.as_ref().and_then(|status| status.hostname.clone());
    reported.unwrap_or_else(|| host.name_any())
}

/// The advice for a namespace without hosts.
pub fn no_host(namespace: &str) -> String {
    terms::choose(
        format!("no hosts found in the namespace {namespace}; see `kubectl pvecm hosts -A`"),
        "no host is enrolled yet; run `kubectl pvecm adopt` on a node".to_owned(),
    )
}

/// The advice for a namespace without clusters. Most users have yet to adopt theirs.
pub fn no_cluster(namespace: &str) -> String {
    if !terms::are_technical() {
        return "no cluster is managed yet; run `kubectl pvecm adopt` on a node".to_owned();
    }
    format!(
        "there is no PveCluster in the namespace {namespace}; adopt yours with `kubectl pvecm adopt \
         root@HOST`, or {FIND_CLUSTERS}"
    )
}

/// The given name or, without one, the name of the only cluster in the namespace.
pub async fn cluster_name(
    client: &Client,
    namespace: &str,
    given: Option<&str>,
) -> anyhow::Result<String> {
    if let Some(name) = given {
        return Ok(name.to_owned());
    }
    let clusters = clusters(client, namespace).await?;
    let names: Vec<_> = clusters.iter().map(PveCluster::name_any).collect();
    match names.as_slice() {
        [only] => Ok(only.clone()),
        [] => bail!("{}", no_cluster(namespace)),
        [first, second, others @ ..] => bail!(
            "{}; name one: {first}, {second}{}",
            terms::choose(
                format!("the namespace {namespace} has {} PveClusters", names.len()),
                format!("there are {} clusters", names.len())
            ),
            if others.is_empty() { "" } else { ", ..." }
        ),
    }
}

/// Reads one cluster.
pub async fn cluster(client: &Client, namespace: &str, name: &str) -> anyhow::Result<PveCluster> {
    let api: Api<Decoded<PveCluster>> = Api::namespaced(client.clone(), namespace);
    if let Some(found) = get(&api, name).await? {
        return Ok(found);
    }
    let place = terms::choose(format!(" in {namespace}"), String::new());
    let advice = match Box::pin(clusters(client, namespace)).await.as_deref() {
        Ok([only]) => format!("the only one{place} is {}", only.name_any()),
        _ => terms::choose(FIND_CLUSTERS, "list all with `kubectl pvecm status -A`").to_owned(),
    };
    bail!("there is no {}; {advice}", terms::cluster(namespace, name))
}

/// The changes that are labelled with a cluster's name, oldest first. Fails if one is unreadable,
/// because it may be the one that is running.
pub async fn changes(
    client: &Client,
    namespace: &str,
    name: &str,
) -> anyhow::Result<Vec<PveChange>> {
    let changes = changes_or_partial(client, namespace, name).await?;
    changes.iter().try_for_each(decode::check)?;
    Ok(changes)
}

/// Like [`changes`], but an unreadable change is returned with only its readable fields.
pub async fn changes_or_partial(
    client: &Client,
    namespace: &str,
    name: &str,
) -> anyhow::Result<Vec<PveChange>> {
    let api: Api<Decoded<PveChange>> = Api::namespaced(client.clone(), namespace);
    let ours = ListParams::default().labels(&format!("{CLUSTER_LABEL}={name}"));
    let mut changes = list(&api, &ours).await?;
    changes.sort_by_key(|change| change.spec.number);
    Ok(changes)
}

/// Reads everything about one cluster.
pub async fn snapshot(
    client: &Client,
    namespace: &str,
    name: &str,
) -> anyhow::Result<ClusterSnapshot> {
    let cluster = cluster(client, namespace, name).await?;
    // The future holds several large objects, and many commands await it.
    Box::pin(snapshot_of(client, namespace, cluster)).await
}

/// Reads the hosts and changes for a cluster object, which may differ from the stored one.
pub async fn snapshot_of(
    client: &Client,
    namespace: &str,
    cluster: PveCluster,
) -> anyhow::Result<ClusterSnapshot> {
    let api: Api<Decoded<PveHost>> = Api::namespaced(client.clone(), namespace);
    let found = list(&api, &ListParams::default()).await?;
    let uid = cluster.uid();
    let is_ours = |host: &PveHost| {
        let claim = host.status.as_ref().and_then(|status| status.cluster.as_ref());
        let name = host.name_any();
        cluster.spec.nodes.iter().any(|node| node.host() == name)
            || claim.is_some_and(|claim| uid.as_deref() == Some(claim.uid.as_str()))
    };
    let wanted = cluster.spec.witness();
    let witness = found.iter().find(|host| wanted == Some(host.name_any().as_str())).cloned();
    let witness = match witness {
        Some(witness) => Some((witness, clusters(client, namespace).await?)),
        None => None,
    };
    let ours = found.into_iter().filter(is_ours);
    let hosts = ours.map(|host| Ok((host.name_any().parse()?, host)));
    let hosts = hosts.collect::<anyhow::Result<BTreeMap<HostName, PveHost>>>()?;
    Ok(ClusterSnapshot {
        changes: changes(client, namespace, &cluster.name_any()).await?,
        cluster,
        hosts,
        witness,
    })
}

/// The clusters of a namespace, or of all.
pub async fn clusters_in(
    client: &Client,
    namespace: Option<&str>,
) -> anyhow::Result<Vec<PveCluster>> {
    let api: Api<Decoded<PveCluster>> = namespace
        .map_or_else(|| Api::all(client.clone()), |it| Api::namespaced(client.clone(), it));
    list(&api, &ListParams::default()).await
}

pub async fn clusters(client: &Client, namespace: &str) -> anyhow::Result<Vec<PveCluster>> {
    clusters_in(client, Some(namespace)).await
}

impl ClusterSnapshot {
    /// The change without an outcome.
    pub fn open(&self) -> Option<&PveChange> {
        self.changes.iter().find(|change| change.outcome().is_none())
    }

    /// The guests that run on each host. The report of a host that is not connected is history.
    pub fn running_guests(&self) -> BTreeMap<HostName, Option<Vec<i32>>> {
        let running = |host: &PveHost| {
            let status = host.status.as_ref().filter(|_| is_connected(host))?;
            status.health.as_ref()?.running_guests.clone()
        };
        self.hosts.iter().map(|(name, host)| (name.clone(), running(host))).collect()
    }

    /// The table of guests, from the current reports.
    pub fn guest_table(&self) -> GuestTable {
        GuestTable::new(&self.observed())
    }

    pub fn edit_report(&self) -> EditReport<'_> {
        EditReport::newest(&self.observed(), self.hosts.iter(), self.changes.iter())
    }

    /// The planner's input.
    pub fn observed(&self) -> ObservedCluster {
        self.objects().observed()
    }

    /// The input of the operator's decision, without the Secret that the spec may name.
    pub fn state(&self) -> anyhow::Result<ManagedCluster> {
        let objects = self.objects();
        Ok(objects.managed_cluster(convert::open_change(&objects.changes, objects.cluster)?))
    }

    /// A host is connected if the operator has reported that. Only the operator knows its retry
    /// timers, so they count as expired.
    fn objects(&self) -> ClusterObjects<'_> {
        let hosts = self.hosts.iter().map(|(name, object)| HostObject {
            name,
            object,
            connected: is_connected(object),
            clock_ahead_secs: None,
        });
        let witnesses = self.witness.iter().filter_map(|(object, clusters)| {
            Some(WitnessObject {
                name: object.name_any().parse().ok()?,
                object,
                connected: is_connected(object),
                registrants: clusters.iter().collect(),
            })
        });
        ClusterObjects {
            namespace: self.cluster.metadata.namespace.as_deref().unwrap_or_default(),
            cluster: Some(&self.cluster),
            hosts: hosts.collect(),
            witnesses: witnesses.collect(),
            changes: self.changes.iter().collect(),
            now: Timestamp::now(),
            outcome_age: Duration::MAX,
            ..ClusterObjects::default()
        }
    }
}

/// A condition of the current spec, if it has this status.
pub fn condition<'a>(cluster: &'a PveCluster, kind: &str, status: &str) -> Option<&'a Condition> {
    let reported =
        cluster.reported().filter(|it| it.observed_generation == cluster.metadata.generation)?;
    reported.conditions.iter().find(|it| it.type_ == kind && it.status == status)
}

/// The number of the last stage that the operator has allowed the hosts to start; 0 before the
/// change starts.
pub fn released(change: &PveChange) -> i32 {
    change.status.as_ref().map_or(0, |status| status.released_stage)
}

/// Whether the operator reports the host's agent as connected.
pub fn is_connected(host: &PveHost) -> bool {
    let conditions = host.status.iter().flat_map(|status| &status.conditions);
    conditions.into_iter().any(|c| c.type_ == kind::CONNECTED && c.status == "True")
}

/// The addresses of a host's interfaces, without their prefix lengths.
pub fn own_addresses(host: &PveHost) -> impl Iterator<Item = &str> {
    let addresses = host.status.iter().flat_map(|status| &status.addresses);
    addresses.filter_map(|address| address.cidr.split('/').next())
}

/// The address of a host that its name resolves to there. Debian also resolves it to a loopback address.
pub fn management_address(host: &PveHost) -> Option<&str> {
    let mut named = host.status.as_ref()?.name_addresses.iter().flatten().map(String::as_str);
    named.find(|address| own_addresses(host).any(|own| own == *address))
}

/// Whether a host allows edits of its addresses and name.
pub fn allows_edits(host: &PveHost) -> bool {
    host.status.as_ref().is_some_and(|status| status.settings.is_some())
}

/// The error message if the nodelist is unknown. The operator learns it from the members' agents.
pub fn unknown_nodelist(cluster: &str) -> String {
    format!(
        "the nodelist of {cluster} is unknown, because no member's agent is connected; check the \
         agents with `kubectl pvecm hosts`"
    )
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fake;

    /// Like the operator, the plugin treats the name of a deleted cluster as free.
    #[tokio::test]
    async fn the_witness_lists_only_the_names_of_other_existing_clusters() {
        let mut cluster = fake::cluster();
        cluster["spec"]["quorum"] =
            json!({"device": {"type": "Managed", "hostRef": {"name": "w1"}}});
        let entry =
            |name: &str, uid: &str| json!({"clusterName": name, "name": "other", "uid": uid});
        let witness = |entries: Value| {
            json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost",
                   "metadata": {"name": "w1", "namespace": "pve"}, "spec": {"role": "Witness"},
                   "status": {"clusters": entries}})
        };
        let mut other = fake::cluster();
        other["metadata"]["name"] = json!("other");
        other["metadata"]["uid"] = json!("u-2");
        let names = async |entries: Value| {
            let objects = [cluster.clone(), other.clone(), witness(entries)];
            let client = fake::client(&fake::server(&objects));
            let snapshot = snapshot(&client, "pve", "prod").await.unwrap();
            assert!(snapshot.hosts.is_empty());
            let names = snapshot.observed().witness.unwrap().names;
            names.into_keys().map(|name| name.to_string()).collect::<Vec<_>>()
        };
        assert_eq!(names(json!([entry("prod", "u-1"), entry("else", "u-2")])).await, ["else"]);
        assert_eq!(names(json!([entry("prod", "u-2")])).await, ["prod"]);
        assert_eq!(names(json!([entry("prod", "u-9"), entry("else", "u-9")])).await, ["else"]);
    }
}
