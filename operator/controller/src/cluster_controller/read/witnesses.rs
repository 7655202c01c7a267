//! Reads the witnesses (QNetd hosts) of a cluster: the host that its spec names, and every host
//! whose `status.clusters` has an entry for the cluster.
//!
//! Witnesses are not members. No cluster owns them, and they only learn which clusters to vote for.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::try_join_all;
use pvecm_core::ids::HostName;
use pvecm_crds::convert::witness_entry;
use pvecm_crds::{PveCluster, PveHost};

use super::objects::{ReadError, Reader};
use crate::heartbeat::Liveness;

/// A host that runs corosync-qnetd.
#[derive(Debug)]
pub struct Witness {
    pub host: Arc<PveHost>,
    /// Its heartbeat state.
    pub heard: Liveness,
    /// The other PveCluster that its entry for this cluster's name refers to, if that exists.
    pub registrant: Option<Arc<PveCluster>>,
}

/// Reads the witnesses of a cluster. Returns none for a deleted PveCluster: its nodes keep using
/// the QDevice, so its entry must stay.
pub async fn read(
    reader: Reader<'_>,
    cluster: Option<&PveCluster>,
) -> Result<BTreeMap<HostName, Witness>, ReadError> {
    let Some(cluster) = cluster else { return Ok(BTreeMap::new()) };
    let mut names: BTreeSet<String> =
        cluster.spec.witness().into_iter().map(ToOwned::to_owned).collect();
    names.extend(reader.context.stores.serving(reader.key, &cluster.effective_name()));
    let reads = reader.hosts(&names).await?.into_iter().map(|(name, host)| async move {
        let heard = reader.context.beats.heard(&reader.host_key(name.as_str()));
        let registrant = match witness_entry(&host, cluster) {
            Some(entry) if cluster.metadata.uid.as_ref() != Some(&entry.uid) => {
                reader.cluster(&entry.name).await?
            }
            Some(_) | None => None,
        };
        Ok::<_, ReadError>((name, Witness { host, heard, registrant }))
    });
    Ok(try_join_all(reads).await?.into_iter().collect())
}
