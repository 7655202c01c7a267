//! Reads single kinds of objects, from the watch caches or from the API server.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::try_join_all;
use kube::ResourceExt as _;
use pvecm_core::ids::HostName;
use pvecm_crds::convert::InvalidObject;
use pvecm_crds::decode::Unreadable;
use pvecm_crds::{CLUSTER_LABEL, PveChange, PveCluster, PveHost};

use crate::client::ApiError;
use crate::context::Context;
use crate::object_key::{ClusterKey, HostKey};

/// The source of the objects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadFrom {
    /// The watch caches, which cost no request but may be stale.
    Cache,
    /// The API server. Used before every irreversible write.
    Live,
}

/// Why a cluster could not be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// A request failed.
    #[error("cannot read the cluster's objects")]
    Access(#[from] ApiError),
    /// The cluster or one of its changes has a field that cannot be decoded.
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    /// An object has a value that its schema should have rejected.
    #[error(transparent)]
    Invalid(#[from] InvalidObject),
}

/// Reads the objects of one cluster from one source.
#[derive(Debug, Clone, Copy)]
pub struct Reader<'a> {
    pub key: &'a ClusterKey,
    pub source: ReadFrom,
    pub context: &'a Context,
}

impl Reader<'_> {
    /// The key of a host in the cluster's namespace.
    pub fn host_key(self, name: &str) -> HostKey {
        HostKey::new(&self.key.namespace, name)
    }

    /// Reads a PveCluster of the namespace.
    pub async fn cluster(self, name: &str) -> Result<Option<Arc<PveCluster>>, ApiError> {
        let namespace = &self.key.namespace;
        let context = self.context;
        match self.source {
            ReadFrom::Cache => Ok(context.stores.cluster(&ClusterKey::new(namespace, name))),
            ReadFrom::Live => Ok(context.access.get(namespace, name).await?.map(Arc::new)),
        }
    }

    /// Reads the changes with the cluster's label, ordered by number.
    pub async fn changes(self) -> Result<Vec<Arc<PveChange>>, ApiError> {
        let Self { key, source, context } = self;
        let mut changes = match source {
            ReadFrom::Cache => context.stores.changes(key),
            ReadFrom::Live => {
                let label = format!("{CLUSTER_LABEL}={}", key.name);
                let found = context.access.list::<PveChange>(&key.namespace, &label).await?;
                found.into_iter().map(Arc::new).collect()
            }
        };
        changes.sort_by_key(|change| change.spec.number);
        Ok(changes)
    }

    /// Reads those of these hosts that exist.
    pub async fn hosts(
        self,
        names: &BTreeSet<String>,
    ) -> Result<BTreeMap<HostName, Arc<PveHost>>, ReadError> {
        let Self { key, source, context } = self;
        let found: Vec<Arc<PveHost>> = match source {
            ReadFrom::Cache => {
                names.iter().filter_map(|name| context.stores.host(&self.host_key(name))).collect()
            }
            ReadFrom::Live => {
                let reads = names.iter().map(|name| context.access.get(&key.namespace, name));
                try_join_all(reads).await?.into_iter().flatten().map(Arc::new).collect()
            }
        };
        let by_name = found.into_iter().map(|host| {
            let name = host.name_any().parse::<HostName>();
            Ok((name.map_err(|cause| InvalidObject::new(&*host, &cause))?, host))
        });
        by_name.collect()
    }
}
