//! The traits for the QDevice: its state in corosync, a node's certificates, and QNetd on a witness
//! (the host that runs it).

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use futures::future::BoxFuture;
use pvecm_core::ids::{ClusterName, Digest};
use pvecm_core::protocol::Attempt;

/// The QDevice as votequorum reports it on this host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DeviceState {
    /// A daemon has registered. This stays true if it was killed or failed right afterwards.
    pub registered: bool,
    /// It has sent a heartbeat within the last few seconds.
    pub alive: bool,
    /// Its votes are counted.
    pub casts: bool,
    /// The number of its votes.
    pub votes: u32,
}

/// The public parts of one of this node's certificates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredCertificate {
    /// The fingerprint of the QNetd CA that issues it.
    pub authority: Digest,
    /// The renewal counter (generation) that a change requested; 0 if none did.
    pub generation: u32,
    /// The certificate itself, in PEM, once it was issued.
    pub issued: Option<String>,
    /// The certificate request in PEM, if it is stored.
    pub request: Option<String>,
}

impl StoredCertificate {
    /// Whether it was issued.
    #[must_use]
    pub const fn is_issued(&self) -> bool {
        self.issued.is_some()
    }
}

/// The certificates of this node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct InstalledCertificates {
    /// The certificate that corosync-qdevice starts with.
    pub in_use: Option<StoredCertificate>,
    /// The staged certificate, which replaces the one in use at the next start.
    pub laid: Option<StoredCertificate>,
}

impl InstalledCertificates {
    /// Whether the staged certificate has been issued and installed, possibly by an earlier change.
    #[must_use]
    pub fn is_taken(&self) -> bool {
        self.laid.as_ref().is_some_and(StoredCertificate::is_issued)
    }

    /// Whether the daemon has a certificate to start with, staged or in use.
    #[must_use]
    pub fn has_one(&self) -> bool {
        [&self.laid, &self.in_use].into_iter().flatten().any(StoredCertificate::is_issued)
    }
}

/// The parameters of a certificate request.
#[derive(Debug, Clone, Copy)]
pub struct RequestFor<'a> {
    /// The cluster that the certificate is for.
    pub cluster: &'a ClusterName,
    /// The certificate of the witness, in PEM.
    pub authority: &'a str,
    /// The certificate's generation on this node.
    pub generation: u32,
}

/// The key and certificate with which this node's corosync-qdevice authenticates to a witness. No
/// key leaves its directory.
pub trait Certificates: Send + Sync {
    /// Returns the installed certificates. Starts no process if nothing has changed.
    fn installed(&self) -> InstalledCertificates;
    /// Stages a new key and certificate request. The same parameters return the same request.
    fn request<'a>(
        &'a self,
        wanted: RequestFor<'a>,
        attempt: Attempt,
    ) -> BoxFuture<'a, Result<(), String>>;
    /// Stages an externally created key and certificate (PKCS#12), if they are for this cluster and
    /// from this witness.
    fn import<'a>(
        &'a self,
        wanted: RequestFor<'a>,
        bundle: &'a [u8],
        attempt: Attempt,
    ) -> BoxFuture<'a, Result<(), String>>;
    /// Adds the certificate (PEM) to the staged key, if it matches that key and is from the
    /// requested witness.
    fn take<'a>(&'a self, certificate: &'a str) -> BoxFuture<'a, Result<(), String>>;
    /// Activates the staged certificate and keeps the previous one. The daemon must be stopped.
    fn exchange(&self, attempt: Attempt) -> Result<(), String>;
    /// Reactivates the previous certificate, if this attempt replaced it. The daemon must be
    /// stopped.
    fn exchange_back(&self, attempt: Attempt) -> Result<(), String>;
    /// Moves all keys and certificates to the backup directory. The daemon must be stopped.
    fn archive(&self, attempt: Attempt) -> Result<(), String>;
}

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
    fn initialise(&self) -> BoxFuture<'_, Result<(), String>>;
    /// Signs a request (PEM) of this cluster that asks for its name alone. It takes some hundredths
    /// of a second.
    fn sign(&self, cluster: &ClusterName, request: &str) -> Result<String, String>;
    /// Revokes this cluster's certificate (PEM). Existing connections stay open.
    fn refuse(&self, cluster: &ClusterName, certificate: &str) -> Result<(), String>;
}
