//! The certificates of this node's QDevice.

use futures::future::BoxFuture;
use pvecm_core::ids::ClusterName;
use pvecm_core::node::state::InstalledCertificates;
use pvecm_core::protocol::Attempt;

use super::error::HostError;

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
    ) -> BoxFuture<'a, Result<(), HostError>>;
    /// Stages an externally created key and certificate (PKCS#12), if they are for this cluster and
    /// from this witness.
    fn import<'a>(
        &'a self,
        wanted: RequestFor<'a>,
        bundle: &'a [u8],
        attempt: Attempt,
    ) -> BoxFuture<'a, Result<(), HostError>>;
    /// Adds the certificate (PEM) to the staged key, if it matches that key and is from the
    /// requested witness.
    fn take<'a>(&'a self, certificate: &'a str) -> BoxFuture<'a, Result<(), HostError>>;
    /// Activates the staged certificate and keeps the previous one. The daemon must be stopped.
    fn exchange(&self, attempt: Attempt) -> Result<(), HostError>;
    /// Reactivates the previous certificate, if this attempt replaced it. The daemon must be
    /// stopped.
    fn exchange_back(&self, attempt: Attempt) -> Result<(), HostError>;
    /// Moves all keys and certificates to the backup directory. The daemon must be stopped.
    fn archive(&self, attempt: Attempt) -> Result<(), HostError>;
}
