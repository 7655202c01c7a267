//! Detects two `PveCluster` objects with the same cluster name in one namespace. The older one
//! keeps the name.
//!
//! The operator identifies a host's cluster by the name in its corosync.conf. With two clusters of
//! one name, a host of one would look like a member of the other, and its configuration could be
//! adopted.

use kube::ResourceExt as _;

use crate::cluster::PveCluster;

/// Returns the oldest PveCluster in the namespace that had this cluster name before `cluster`. The
/// UID breaks ties.
pub(super) fn first_of_name<'a>(
    cluster: &PveCluster,
    others: impl Iterator<Item = &'a PveCluster>,
) -> Option<String> {
    let age = |cluster: &PveCluster| (cluster.creation_timestamp(), cluster.uid());
    let is_same = |other: &&PveCluster| {
        other.namespace() == cluster.namespace()
            && other.effective_name() == cluster.effective_name()
    };
    let earlier = others.filter(is_same).filter(|other| age(other) < age(cluster));
    earlier.min_by_key(|other| age(other)).map(kube::ResourceExt::name_any)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn cluster(object: &str, name: Option<&str>, second: u32) -> PveCluster {
        serde_json::from_value(json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
            "metadata": {"name": object, "namespace": "pve", "uid": format!("u-{object}"),
                         "creationTimestamp": format!("2026-01-01T00:00:0{second}Z")},
            "spec": {"clusterName": name, "nodes": [{"name": "n1"}]},
        }))
        .unwrap()
    }

    #[test]
    fn a_name_belongs_to_the_cluster_that_had_it_first() {
        let old = cluster("prod", None, 1);
        let new = cluster("copy", Some("prod"), 2);
        let all = [old.clone(), new.clone(), cluster("test", None, 0)];
        assert_eq!(first_of_name(&new, all.iter()).as_deref(), Some("prod"));
        assert_eq!(first_of_name(&old, all.iter()), None);
        let mut elsewhere = old.clone();
        elsewhere.metadata.namespace = Some("lab".to_owned());
        assert_eq!(first_of_name(&new, [elsewhere].iter()), None);
    }

    #[test]
    fn only_one_of_two_clusters_of_equal_age_keeps_the_name() {
        let both = [cluster("a", Some("prod"), 1), cluster("b", Some("prod"), 1)];
        let refused = both.iter().filter(|one| first_of_name(one, both.iter()).is_some());
        assert_eq!(refused.count(), 1);
    }
}
