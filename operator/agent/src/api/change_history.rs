//! Reads the configuration that finished changes applied, for a host that was off at the time.

use std::collections::BTreeMap;
use std::path::Path;

use kube::Api;
use kube::api::ListParams;
use pvecm_core::node::boot_check::{Said, Weight};
use pvecm_crds::convert::was_in_force;
use pvecm_crds::decode::{self, Decoded};
use pvecm_crds::{PveChange, PveHost};

use super::call::in_time;
use super::connect::{client, read_bootstrap};

/// Returns the latest corosync.conf of the cluster that manages this host. No cluster manages a
/// removed host, so it gets that of every cluster in the namespace, and the caller picks the
/// matching one.
pub async fn left_by_changes(bootstrap_path: &Path) -> anyhow::Result<Vec<Said>> {
    let bootstrap = read_bootstrap(bootstrap_path)?;
    let client = client(&bootstrap, bootstrap_path)?;
    let hosts: Api<Decoded<PveHost>> = Api::namespaced(client.clone(), &bootstrap.namespace);
    let changes: Api<Decoded<PveChange>> = Api::namespaced(client, &bootstrap.namespace);
    let host = in_time(hosts.get(bootstrap.host.as_str())).await?;
    let all = in_time(changes.list(&ListParams::default())).await?.items;
    let all: Vec<_> = all.into_iter().map(Decoded::or_partial).collect();
    Ok(left_for(&host.or_partial(), all.iter().collect()))
}

/// Like [`left_by_changes`], for changes that were already fetched.
pub fn left_for(host: &PveHost, mut all: Vec<&PveChange>) -> Vec<Said> {
    let claim = host.status.as_ref().and_then(|status| status.cluster.as_ref());
    let claim = claim.map(|cluster| cluster.uid.as_str());
    all.sort_by_key(|change| change.spec.number);
    let mut of: BTreeMap<&str, Vec<&PveChange>> = BTreeMap::new();
    for change in all {
        of.entry(&change.spec.cluster_ref.uid).or_default().push(change);
    }
    let wanted = |uid: &str| claim.is_none_or(|claim| claim == uid);
    let of = of.iter().filter(|(uid, _)| wanted(uid));
    let said = of.filter_map(|(uid, changes)| {
        // A PveChange that cannot be decoded may have replaced the configuration that the other
        // changes show.
        if let Err(error) = changes.iter().try_for_each(|change| decode::check(*change)) {
            tracing::warn!(%error, "the changes of this cluster are ignored");
            return None;
        }
        let conf = was_in_force(changes, uid)?;
        let by = format!("the last change of {}", changes.last()?.spec.cluster_ref.name);
        Some(Said { by, text: conf.text, weight: Weight::Change })
    });
    said.collect()
}
