//! All ports of one host.

use std::sync::{Arc, mpsc};

use super::boot_log::BootLog;
use super::ceph::Ceph;
use super::certificates::Certificates;
use super::clock::Clock;
use super::corosync::Corosync;
use super::datacenter_file::DatacenterFile;
use super::disk::Disk;
use super::file_history::FileHistory;
use super::guest_files::GuestFiles;
use super::guests::Guests;
use super::ha::HighAvailability;
use super::inspector::Inspector;
use super::network::Network;
use super::node_files::NodeFiles;
use super::notes::Notes;
use super::notifier::Notifier;
use super::orders::Orders;
use super::pmxcfs::Pmxcfs;
use super::qnetd::QnetdServer;
use super::services::Services;
use super::settings::HostSettings;
use super::sources::{NoAnswer, Source, Sources};
use super::ssh_trust::SshTrust;
use super::system_info::SystemInfo;
use super::trials::Trials;
use super::workers::Workers;

/// One host, real or not.
#[derive(Clone)]
pub struct Host {
    /// The running corosync.
    pub corosync: Arc<dyn Corosync>,
    /// /etc/pve and its corosync.conf.
    pub pmxcfs: Arc<dyn Pmxcfs>,
    /// /etc/pve/datacenter.cfg.
    pub datacenter: Arc<dyn DatacenterFile>,
    /// The files in /etc/pve that belong to a node or name one.
    pub node_files: Arc<dyn NodeFiles>,
    /// The files that this host brings into its join.
    pub guest_files: Arc<dyn GuestFiles>,
    /// The guests that run here.
    pub guests: Arc<dyn Guests>,
    /// What the agent and its commands tell each other.
    pub notes: Arc<dyn Notes>,
    /// The database behind /etc/pve, and its history.
    pub history: Arc<dyn FileHistory>,
    pub ha: Arc<dyn HighAvailability>,
    pub ceph: Arc<dyn Ceph>,
    /// The orders of a maintenance.
    pub orders: Arc<dyn Orders>,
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
    pub machine: Arc<dyn SystemInfo>,
    /// Its addresses and its name.
    pub settings: Arc<dyn HostSettings>,
    /// The network paths to the other hosts.
    pub network: Arc<dyn Network>,
    /// The facts for the health checks.
    pub inspector: Arc<dyn Inspector>,
    /// What Proxmox VE does between nodes.
    pub trials: Arc<dyn Trials>,
    /// What remains of a boot.
    pub boot_log: Arc<dyn BootLog>,
    /// Notifications.
    pub notifier: Arc<dyn Notifier>,
    pub clock: Arc<dyn Clock>,
    /// Where jobs run.
    pub workers: Arc<dyn Workers>,
    /// Where requests with a deadline run.
    pub sources: Arc<dyn Sources>,
}

impl std::fmt::Debug for Host {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Host")
    }
}

impl Host {
    /// A host in which one value implements all the access traits, as in the simulation and in
    /// tests.
    pub fn of<P>(own: &Arc<P>) -> Self
    where
        P: Corosync + Pmxcfs + DatacenterFile + NodeFiles + HighAvailability + Disk + Services,
        P: Certificates + QnetdServer + SshTrust + SystemInfo + Network + Clock + Workers + 'static,
        P: GuestFiles
            + Guests
            + Ceph
            + Orders
            + Notes
            + Sources
            + Inspector
            + Notifier
            + HostSettings
            + FileHistory
            + Trials
            + BootLog,
    {
        Self {
            corosync: own.clone(),
            pmxcfs: own.clone(),
            datacenter: own.clone(),
            node_files: own.clone(),
            guest_files: own.clone(),
            guests: own.clone(),
            notes: own.clone(),
            history: own.clone(),
            ha: own.clone(),
            ceph: own.clone(),
            orders: own.clone(),
            disk: own.clone(),
            services: own.clone(),
            trust: own.clone(),
            certificates: own.clone(),
            issuer: own.clone(),
            machine: own.clone(),
            settings: own.clone(),
            network: own.clone(),
            inspector: own.clone(),
            trials: own.clone(),
            boot_log: own.clone(),
            notifier: own.clone(),
            clock: own.clone(),
            workers: own.clone(),
            sources: own.clone(),
        }
    }

    /// Makes calls to one source, and waits for them at most until [`Source::DEADLINE`].
    pub fn ask<T: Send + 'static>(
        &self,
        source: Source,
        calls: impl FnOnce(&Self) -> T + Send + 'static,
    ) -> Result<T, NoAnswer> {
        let host = self.clone();
        let (sender, answer) = mpsc::sync_channel(1);
        // The receiver is gone after the deadline.
        self.sources.run(source, Box::new(move || _ = sender.send(calls(&host))))?;
        answer.try_recv().map_err(|_| NoAnswer(source))
    }
}
