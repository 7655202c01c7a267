//! One snapshot of a host, as its agent reads it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use super::conf_file::ConfFile;
use super::inventory::Inventory;
use crate::conf::{TRANSPORT, Transport, WAIT_FOR_ALL, values_at_start};
use crate::ids::{ConfigVersion, Digest, Fingerprint, LinkNumber, NodeId};
use crate::node::boot_check::Idle;
use crate::plan::drift::{HostDrift, Places, of_host};
use crate::pve::ha::Ha;
use crate::situation::host_faults::NodeDirectories;
use crate::situation::join_requirements::RootLoginRefusal;

/// The cmap key that corosync-qdevice needs in order to start.
pub const QDEVICE_MODEL: &str = "quorum.device.model";

/// A snapshot of the host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts, not states of one thing")]
pub struct HostState {
    /// `None`: corosync does not run.
    pub corosync: Option<CorosyncView>,
    /// pmxcfs is at /etc/pve.
    pub mounted: bool,
    /// /etc/pve is writable.
    pub writable: bool,
    /// /etc/pve/corosync.conf.
    pub pmxcfs_conf: Option<ConfFile>,
    /// /etc/corosync/corosync.conf.
    pub disk_conf: Option<ConfFile>,
    /// The file that corosync runs, if it is known. One observation alone cannot tell.
    pub running_conf: Option<ConfFile>,
    /// /etc/pve/datacenter.cfg; empty where it is missing, `None` where it cannot be read.
    pub datacenter: Option<Vec<u8>>,
    /// The fingerprint of /etc/corosync/authkey.
    pub authkey: Option<Fingerprint>,
    /// Identifies root's public SSH key.
    pub root_key: Option<Digest>,
    /// High availability.
    pub ha: Ha,
    /// This node's guests, references and storages; `None`: they are unknown.
    pub inventory: Option<Inventory>,
    /// The same for each member that is offline, as far as it is known.
    pub missing: BTreeMap<String, Inventory>,
    /// The directories in /etc/pve/nodes that do not match the nodelist.
    pub node_directories: NodeDirectories,
    /// Files that this host brought into its join are not in /etc/pve yet.
    pub has_staged_files: bool,
    /// Addresses of the network interfaces.
    pub addresses: Vec<InterfaceAddress>,
    /// The host name up to the first dot.
    pub hostname: String,
    /// The other nodes, and the address that each has for its own name.
    pub others: BTreeMap<String, IpAddr>,
    /// What the own name and those of the others resolve to here, as far as it is known.
    pub resolved: BTreeMap<String, BTreeSet<IpAddr>>,
    /// Nothing is known to listen on port 22.
    pub lacks_ssh: bool,
    /// Why sshd refuses root's key, if it is known to.
    pub root_login_refusal: Option<RootLoginRefusal>,
    /// Why corosync is not running, if known.
    pub idle: Option<Idle>,
    /// The certificates of its QDevice.
    pub certificates: InstalledCertificates,
    /// corosync-qdevice is started with the machine.
    pub device_enabled: bool,
    /// The values that the running corosync was started with, from the agent's state file; see
    /// [`Self::started_with`].
    pub started: BTreeMap<String, String>,
}

impl HostState {
    /// Reuses the parsed files of an earlier observation where their bytes are unchanged.
    pub fn after(mut self, before: &Self) -> Self {
        let known = |file: ConfFile| file.or_known([&before.pmxcfs_conf, &before.disk_conf]);
        self.pmxcfs_conf = self.pmxcfs_conf.map(known);
        self.disk_conf =
            self.disk_conf.map(|file| file.or_known([&self.pmxcfs_conf, &before.disk_conf]));
        self
    }

    /// Whether both copies of corosync.conf and cmap are the same as in `other`.
    pub fn has_places_of(&self, other: &Self) -> bool {
        fn cmap(seen: &HostState) -> Option<&Arc<BTreeMap<String, String>>> {
            seen.corosync.as_ref().map(|corosync| &corosync.values)
        }
        self.pmxcfs_conf == other.pmxcfs_conf
            && self.disk_conf == other.disk_conf
            && cmap(self) == cmap(other)
    }

    /// Whether corosync reports quorum.
    pub fn quorate(&self) -> bool {
        self.corosync.as_ref().is_some_and(|corosync| corosync.quorate)
    }

    /// Whether the cluster's file is on disk but corosync runs an older version. A reload affects
    /// all members, so without quorum this is true only if all other members already run that
    /// version. The old version may be why this host lacks quorum.
    pub fn missed_a_reload(&self) -> bool {
        self.unloaded_version().is_some_and(|version| self.quorate() || self.others_run(version))
    }

    /// Whether no member of this partition has loaded the cluster's file. The node that was to
    /// request the reload has failed after the write.
    pub fn all_missed_a_reload(&self) -> bool {
        self.unloaded_version().and(self.running_version()).is_some_and(|it| self.others_run(it))
    }

    /// The version of the cluster's file, if it is on disk and corosync runs an older one.
    fn unloaded_version(&self) -> Option<ConfigVersion> {
        let file = self.disk_conf.as_ref().filter(|_| self.pmxcfs_conf == self.disk_conf)?;
        file.version().filter(|version| self.running_version() < Some(*version))
    }

    fn others_run(&self, version: ConfigVersion) -> bool {
        self.corosync.as_ref().is_some_and(|corosync| corosync.others_run(version))
    }

    /// `totem.config_version` of the running daemon.
    pub fn running_version(&self) -> Option<ConfigVersion> {
        let values = &self.corosync.as_ref()?.values;
        // Without `config_version`, corosync runs as version 0.
        let version = values.get("totem.config_version").map_or(Some(0), |text| text.parse().ok());
        version.map(ConfigVersion)
    }

    /// Returns the differences between /etc/pve, the disk and the running corosync. Without a file
    /// in /etc/pve there is no reference, and so no drift.
    pub fn drift(&self) -> Vec<HostDrift> {
        let Some(pmxcfs) = &self.pmxcfs_conf else { return Vec::new() };
        let cmap = self.corosync.as_ref().map(|corosync| &*corosync.values);
        of_host(&Places { pmxcfs, disk: self.disk_conf.as_deref(), cmap })
    }

    /// Returns the values that a newly observed corosync started with, taken from corosync.conf if
    /// it runs that version. The result can be wrong if corosync reloaded while the agent was down.
    /// Such an error triggers no restart, because the assumed value equals the desired one.
    pub fn started_with(&self) -> BTreeMap<String, String> {
        let config = self.disk_conf.as_ref().and_then(ConfFile::config);
        let holds = config.filter(|config| Some(config.version) == self.running_version());
        let mut started = holds.map(values_at_start).unwrap_or_default();
        // cmap reports the transport reliably.
        let runs = self.corosync.as_ref().map(|corosync| runs_on(&corosync.values));
        if let Some((transport, runs)) = started.get_mut(TRANSPORT).zip(runs) {
            *transport = runs;
        }
        let cmap = self.corosync.as_ref().filter(|_| holds.is_some());
        let waits = cmap.and_then(|corosync| corosync.values.get(WAIT_FOR_ALL));
        started.extend(waits.map(|value| (WAIT_FOR_ALL.to_owned(), value.clone())));
        started
    }
}

/// A snapshot of the running corosync.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CorosyncView {
    /// Keys and values of cmap, the values as text: `totem.`, `nodelist.`, `quorum.`, `runtime.`.
    pub values: Arc<BTreeMap<String, String>>,
    /// Each configured link to another node, and whether it is connected.
    pub links: BTreeMap<(NodeId, LinkNumber), bool>,
    /// This host is in the quorate partition.
    pub quorate: bool,
    /// Representative and number of the current ring.
    pub ring: String,
    /// Node ids in the current membership.
    pub members: BTreeSet<NodeId>,
    /// This host's node id.
    pub local: Option<NodeId>,
    /// Votes; `None` when corosync runs without votequorum.
    pub votes: Option<Votes>,
    /// The QDevice.
    pub device: DeviceState,
    /// The process's start time in clock ticks since boot, which identifies the process. `None` if
    /// unknown.
    pub started: Option<u64>,
}

impl CorosyncView {
    /// Whether corosync reports link states, which only the knet transport does.
    pub fn has_links(&self) -> bool {
        runs_on(&self.values) == Transport::Knet.to_string()
    }

    /// Whether corosync runs with `two_node`.
    pub fn has_two_node(&self) -> bool {
        self.values.get("quorum.two_node").is_some_and(|value| value == "1")
    }

    /// Whether a node is in the membership, or a link to it is connected.
    pub fn sees(&self, node: NodeId) -> bool {
        let mut links = self.links.iter();
        self.members.contains(&node) || links.any(|((to, _), connected)| *to == node && *connected)
    }

    /// Whether all other members run this version. Each member announces its version after a
    /// reload.
    pub fn others_run(&self, version: ConfigVersion) -> bool {
        let mut others = self.members.iter().filter(|node| Some(**node) != self.local);
        others.all(|node| self.member_runs(*node, version))
    }

    pub(crate) fn member_runs(&self, node: NodeId, version: ConfigVersion) -> bool {
        let announced = self.values.get(&format!("runtime.members.{node}.config_version"));
        announced == Some(&version.to_string())
    }
}

/// Returns the running transport. cmap shows the one that corosync started with, even after a
/// reload with another (facts/corosync.md 5.6).
pub fn runs_on(values: &BTreeMap<String, String>) -> String {
    values.get(TRANSPORT).cloned().unwrap_or_else(|| Transport::Knet.to_string())
}

/// Votes as votequorum counts them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Votes {
    /// The votes with all nodes present.
    pub expected: u32,
    /// The votes present, including the QDevice's.
    pub total: u32,
    /// The votes needed for quorum.
    pub needed: u32,
}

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
    pub fn is_taken(&self) -> bool {
        self.laid.as_ref().is_some_and(StoredCertificate::is_issued)
    }

    /// Whether the daemon has a certificate to start with, staged or in use.
    pub fn has_one(&self) -> bool {
        [&self.laid, &self.in_use].into_iter().flatten().any(StoredCertificate::is_issued)
    }
}

/// An address of a network interface.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct InterfaceAddress {
    /// The interface's name.
    pub interface: String,
    /// The address with its prefix length.
    pub cidr: String,
}

impl InterfaceAddress {
    /// The address without its prefix length.
    pub fn ip(&self) -> Option<IpAddr> {
        self.cidr.split_once('/')?.0.parse().ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_that_corosync_started_with_wait_for_all() {
        let text = include_str!("../plan/adopt/tests/single.conf");
        let values = [("totem.config_version", "7"), (WAIT_FOR_ALL, "1")];
        let values = values.map(|(key, value)| (key.to_owned(), value.to_owned()));
        let corosync = CorosyncView { values: Arc::new(values.into()), ..CorosyncView::default() };
        let disk_conf = Some(ConfFile::from(text.as_bytes().to_vec()));
        let state = HostState { corosync: Some(corosync), disk_conf, ..HostState::default() };
        assert_eq!(state.started_with().get(WAIT_FOR_ALL).map(String::as_str), Some("1"));
    }

    /// A reload does not change the transport. Trusting the file would skip the required restart.
    #[test]
    fn reads_the_transport_from_cmap_instead_of_the_file() {
        let text =
            b"totem {\n version: 2\n cluster_name: a\n config_version: 5\n transport: udpu\n}\n\
            nodelist {\n node {\n name: n1\n nodeid: 1\n ring0_addr: 10.0.0.1\n }\n}\n\
            quorum {\n provider: corosync_votequorum\n}\n";
        let started = |keys: &[(&str, &str)]| {
            let values = keys.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
            let corosync =
                CorosyncView { values: Arc::new(values.collect()), ..CorosyncView::default() };
            let disk_conf = Some(ConfFile::from(text.to_vec()));
            let corosync = Some(corosync);
            HostState { corosync, disk_conf, ..HostState::default() }.started_with()
        };
        let version = ("totem.config_version", "5");
        assert_eq!(started(&[version, (TRANSPORT, "udpu")])[TRANSPORT], "udpu");
        assert_eq!(started(&[version])[TRANSPORT], "knet", "without the key it is knet");
        assert!(
            started(&[("totem.config_version", "4")]).is_empty(),
            "corosync runs another version"
        );
    }
}
