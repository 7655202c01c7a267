//! Root's SSH access between the nodes.

use std::io;

use futures::future::BoxFuture;
use pvecm_core::ids::Digest;
use pvecm_core::node::ledger::Arrival;
use pvecm_core::node::root_keys::RootKey;

use super::error::HostError;

/// The trust between root on the nodes of a cluster, and the certificates that go with it.
pub trait SshTrust: Send + Sync {
    /// Whether /etc/pve has this node's keys and certificate, and root here accepts the cluster's
    /// keys.
    fn is_shared(&self) -> bool;
    /// Shares the keys and sets up the certificate. May take a minute.
    fn share(&self, arrival: Arrival) -> BoxFuture<'_, Result<(), HostError>>;
    /// Makes pvedaemon and pveproxy read the node's certificate again.
    fn reload_daemons(&self) -> Result<(), HostError>;
    /// Replaces the certificate of the cluster's authority by one with its key and subject, for ten
    /// years and with `keyUsage`. `keep` first gets the old one. This is left to `pvecm` where that
    /// does it. Otherwise no node's certificate becomes invalid.
    fn reissue_authority(&self, _keep: &dyn Fn(&[u8]) -> io::Result<()>) -> Result<(), HostError> {
        Err(io::Error::from(io::ErrorKind::Unsupported).into())
    }
    /// The digest of root's public key, if there is one.
    fn root_key(&self) -> Option<Digest>;
    /// Saves the administrators' authorized keys before the cluster's files, which contain them,
    /// are removed.
    fn keep_keys(&self, keys: &[RootKey]) -> io::Result<()>;
    /// Installs the saved keys for root after the cluster's files are gone.
    fn take_kept_keys(&self) -> io::Result<()>;
}
