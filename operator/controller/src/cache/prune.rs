//! Decodes watched objects without the fields that no reconcile reads.
//!
//! `metadata.managedFields` is up to half of a response, and needs far more memory than the rest
//! when decoded. The decoder skips it.

use std::time::Duration;

use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use kube::api::ObjectMeta;
use pvecm_crds::change::{PveChangeSpec, PveChangeStatus};
use pvecm_crds::cluster::{PveClusterSpec, PveClusterStatus};
use pvecm_crds::host::{PveHostSpec, PveHostStatus};
use pvecm_crds::{PveChange, PveCluster, PveHost};
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Deserializer};

use crate::client::Kind;

/// A kind that is watched.
pub trait Watched: Kind + Send + Sync + 'static {
    /// Its `spec`.
    type Spec: DeserializeOwned;
    /// Its `status`.
    type Status: DeserializeOwned;

    /// How long events may be delayed to process them in a batch.
    const GATHERED: Duration = Duration::ZERO;

    /// The field selector of its lists and watches.
    const FIELDS: Option<&str> = None;

    /// Builds the object from the parts to keep.
    fn of(metadata: ObjectMeta, spec: Self::Spec, status: Option<Self::Status>) -> Self;
}

impl Watched for PveCluster {
    type Spec = PveClusterSpec;
    type Status = PveClusterStatus;

    fn of(metadata: ObjectMeta, spec: Self::Spec, status: Option<Self::Status>) -> Self {
        Self { metadata, spec, status }
    }
}

impl Watched for PveHost {
    type Spec = PveHostSpec;
    type Status = PveHostStatus;

    /// Drops on-demand measurements. Only users read them, and they can be most of an object.
    fn of(metadata: ObjectMeta, spec: Self::Spec, status: Option<Self::Status>) -> Self {
        let status = status.map(|status| PveHostStatus { measured: None, ..status });
        Self { metadata, spec, status }
    }
}

impl Watched for PveChange {
    type Spec = PveChangeSpec;
    type Status = PveChangeStatus;

    fn of(metadata: ObjectMeta, spec: Self::Spec, status: Option<Self::Status>) -> Self {
        Self { metadata, spec, status }
    }
}

impl Watched for Lease {
    type Spec = Option<LeaseSpec>;
    type Status = IgnoredAny;

    /// Lease events are batched: many hosts send hundreds of renewals per second, and a wakeup
    /// costs more than decoding one.
    const GATHERED: Duration = Duration::from_millis(200);

    /// Excludes the kubelets' Leases. Like an agent's, their holder is the Lease's own name.
    const FIELDS: Option<&str> = Some("metadata.namespace!=kube-node-lease");

    fn of(metadata: ObjectMeta, spec: Self::Spec, _: Option<IgnoredAny>) -> Self {
        Self { metadata, spec }
    }
}

/// An object that is decoded without its unused fields.
#[derive(Debug, Clone)]
pub struct Pruned<K>(pub K);

#[derive(Deserialize)]
struct Parts<Spec, Status> {
    metadata: Metadata,
    spec: Spec,
    status: Option<Status>,
}

#[derive(Deserialize)]
struct Metadata {
    #[serde(default, rename = "managedFields")]
    _managed_fields: IgnoredAny,
    #[serde(flatten)]
    kept: ObjectMeta,
}

impl<'de, K: Watched> Deserialize<'de> for Pruned<K> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let Parts { metadata, spec, status } = Parts::deserialize(from)?;
        Ok(Self(K::of(metadata.kept, spec, status)))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn decodes_everything_but_managed_fields() {
        let text = json!({
            "apiVersion": "pvecm.io/v1alpha1", "kind": "PveCluster",
            "metadata": {
                "name": "prod", "namespace": "pve", "uid": "u-1", "resourceVersion": "7",
                "generation": 2,
                "deletionTimestamp": "2026-01-01T00:00:00Z", "finalizers": ["pvecm.io/dissolve"],
                "managedFields": [{"manager": "flux", "fieldsV1": {"f:spec": {}}}],
                "labels": {"site": "north"}, "ofALaterKubernetes": true,
            },
            "spec": {"nodes": [{"name": "n1"}]}, "status": {"configVersion": 3},
        })
        .to_string();
        let mut whole: PveCluster = serde_json::from_str(&text).unwrap();
        assert!(whole.metadata.managed_fields.take().is_some());
        assert_eq!(serde_json::from_str::<Pruned<PveCluster>>(&text).unwrap().0, whole);
    }

    #[test]
    fn a_lease_needs_no_spec() {
        let Pruned::<Lease>(lease) =
            serde_json::from_str(r#"{"metadata": {"name": "n1"}}"#).unwrap();
        assert_eq!((lease.metadata.name.as_deref(), lease.spec), (Some("n1"), None));
    }
}
