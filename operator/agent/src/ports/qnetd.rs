//! QNetd on a witness, the host that runs it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use futures::future::BoxFuture;
use pvecm_core::ids::ClusterName;

use super::error::HostError;

/// The addresses of the nodes that are connected to a QNetd, by cluster name.
pub type QnetdClients = BTreeMap<String, BTreeSet<IpAddr>>;

/// The `QNetd` of a witness, and the certificates that it issues.
pub trait QnetdServer: Send + Sync {
    /// Its own certificate, in PEM; `None`: it has none yet. No process is started where nothing
    /// has changed.
    fn authority(&self) -> Option<String>;
    /// Whether `QNetd` runs. No process is started.
    fn serves(&self) -> bool;
    /// Returns the connected nodes; `None` if QNetd does not answer. No process is started.
    fn voters(&self) -> Option<QnetdClients>;
    /// Creates the CA if there is none.
    fn initialise(&self) -> BoxFuture<'_, Result<(), HostError>>;
    /// Signs a request (PEM) of this cluster that asks for its name alone. It takes some hundredths
    /// of a second.
    fn sign(&self, cluster: &ClusterName, request: &str) -> Result<String, HostError>;
    /// Revokes this cluster's certificate (PEM). Existing connections stay open.
    fn refuse(&self, cluster: &ClusterName, certificate: &str) -> Result<(), HostError>;
}
