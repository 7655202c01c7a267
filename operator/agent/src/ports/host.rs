//! All ports of one host.

use std::sync::Arc;

use super::{
    Certificates, Clock, ClusterFiles, Corosync, Disk, HighAvailability, Network, QnetdServer,
    Services, SshTrust, SystemInfo, Workers,
};

/// One host, real or not.
#[derive(Clone)]
pub struct Host {
    /// The running corosync.
    pub corosync: Arc<dyn Corosync>,
    /// /etc/pve.
    pub cluster_files: Arc<dyn ClusterFiles>,
    /// High availability.
    pub ha: Arc<dyn HighAvailability>,
    /// The local disk.
    pub disk: Arc<dyn Disk>,
    /// systemd.
    pub services: Arc<dyn Services>,
    /// Root's trust in the other nodes.
    pub trust: Arc<dyn SshTrust>,
    /// The certificates of this node's QDevice.
    pub certificates: Arc<dyn Certificates>,
    /// `QNetd`, on a witness.
    pub issuer: Arc<dyn QnetdServer>,
    /// The machine.
    pub machine: Arc<dyn SystemInfo>,
    /// The network paths to the other hosts.
    pub network: Arc<dyn Network>,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// Where jobs run.
    pub workers: Arc<dyn Workers>,
}

impl std::fmt::Debug for Host {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Host")
    }
}

impl Host {
    /// A host in which one value implements all the access traits, as in the simulation and in
    /// tests.
    #[must_use]
    pub fn of<P>(own: &Arc<P>) -> Self
    where
        P: Corosync + ClusterFiles + HighAvailability + Disk + Services,
        P: Certificates + QnetdServer + SshTrust + SystemInfo + Network + Clock + Workers + 'static,
    {
        Self {
            corosync: own.clone(),
            cluster_files: own.clone(),
            ha: own.clone(),
            disk: own.clone(),
            services: own.clone(),
            trust: own.clone(),
            certificates: own.clone(),
            issuer: own.clone(),
            machine: own.clone(),
            network: own.clone(),
            clock: own.clone(),
            workers: own.clone(),
        }
    }
}
