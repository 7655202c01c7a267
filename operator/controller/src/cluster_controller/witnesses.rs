//! The witnesses (QNetd hosts) of a cluster: the host that its spec names, and every host whose
//! `status.clusters` has an entry for the cluster.
//!
//! Witnesses are not members. No cluster owns them, and they only learn which clusters to vote for.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use futures::future::try_join_all;
use kube::ResourceExt;
use pvecm_core::ids::HostName;
use pvecm_core::qdevice::WitnessView;
use pvecm_crds::convert::Holder;
use pvecm_crds::host::ServedCluster;
use pvecm_crds::{PveCluster, PveHost, convert};

use super::read::{ObserveError, ReadFrom, read_cluster, read_hosts};
use crate::cache::{ClusterKey, HostKey};
use crate::client::ApiError;
use crate::context::Context;
use crate::heartbeat::Liveness;

/// A host that runs corosync-qnetd.
#[derive(Debug)]
pub struct Witness {
    /// Its PveHost.
    pub host: Arc<PveHost>,
    /// Its heartbeat state.
    pub heard: Liveness,
    /// Its reported state.
    pub view: WitnessView,
    /// Its entry for the cluster's name, if that belongs to this PveCluster or to a deleted one.
    pub entry: Option<ServedCluster>,
}

/// Reads the witnesses of a cluster. `own` has the addresses of the cluster's hosts. Returns none
/// for a deleted PveCluster: its nodes keep using the QDevice, so its entry must stay.
pub async fn read(
    (cluster, own): (Option<&PveCluster>, &BTreeSet<IpAddr>),
    (key, source): (&ClusterKey, ReadFrom),
    context: &Context,
) -> Result<BTreeMap<HostName, Witness>, ObserveError> {
    let Some(cluster) = cluster else { return Ok(BTreeMap::new()) };
    let mut names: BTreeSet<String> =
        cluster.spec.witness().into_iter().map(ToOwned::to_owned).collect();
    names.extend(context.stores.serving(key, &cluster.effective_name()));
    let hosts = read_hosts(key, names, source, context).await?;
    let reads = hosts.into_iter().map(|(name, host)| async {
        let heard = context.beats.heard(&HostKey::new(&key.namespace, name.as_str()));
        let witness = witness((cluster, own), (host, heard), (key, source), context).await?;
        Ok::<_, ObserveError>((name, witness))
    });
    Ok(try_join_all(reads).await?.into_iter().collect())
}

async fn witness(
    (cluster, own): (&PveCluster, &BTreeSet<IpAddr>),
    (host, heard): (Arc<PveHost>, Liveness),
    (key, source): (&ClusterKey, ReadFrom),
    context: &Context,
) -> Result<Witness, ObserveError> {
    let name = cluster.effective_name();
    let mut served = host.status.iter().flat_map(|status| &status.clusters);
    let entry = match served.find(|served| served.cluster_name == name) {
        Some(entry) => {
            is_free(cluster, entry, (key, source), context).await?.then(|| entry.clone())
        }
        None => None,
    };
    let holder = |served: &ServedCluster| match &entry {
        Some(entry) if entry == served && cluster.uid().as_ref() == Some(&entry.uid) => Holder::Own,
        Some(entry) if entry == served => Holder::Nobody,
        Some(_) | None => Holder::Other,
    };
    let now = (heard == Liveness::Fresh, (context.time)());
    let view = convert::witness_view_or_unreadable(&host, now, (holder, own));
    Ok(Witness { host, heard, view, entry })
}

/// Whether an entry belongs to this PveCluster or to a deleted one.
async fn is_free(
    cluster: &PveCluster,
    entry: &ServedCluster,
    (key, source): (&ClusterKey, ReadFrom),
    context: &Context,
) -> Result<bool, ApiError> {
    if cluster.uid().as_deref() == Some(entry.uid.as_str()) {
        return Ok(true);
    }
    let holder = ClusterKey::new(&key.namespace, &entry.name);
    let holder = read_cluster(&holder, source, context).await?;
    Ok(holder.and_then(|holder| holder.uid()).as_deref() != Some(entry.uid.as_str()))
}
