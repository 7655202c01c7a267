//! The status of a `PveHost`. It has no values that change while the cluster is idle.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use super::guest_import::{HostCatalog, HostStorage, PendingImport};
use super::ha::HostHa;
use super::health::{HostHealth, HostNotifications};
use super::link::{HostLinkFault, HostMeasured};
use super::memory::ClusterMemory;
use super::qdevice::{HostDevice, HostWitness, ServedCluster};
use super::removal::{NodeRootKey, NodeSetting};
use super::settings::HostSettings;
use crate::change::{ConfigText, StageLimits, StageResult, Tombstone};
use crate::node_reference::Reference;
use crate::transfer_type::TransferType;

/// The observed state of this machine. The operator writes `cluster`, `clusters` and the condition
/// `Connected`. The agent writes everything else.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct PveHostStatus {
    /// The `metadata.generation` that the agent has seen. 0 until the agent first reports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub observed_generation: Option<i64>,
    /// `Ready`, `Applied`, `Quorate`, `LinksHealthy`, `Drifted`, and the operator's `Connected`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["type".into()]))]
    pub conditions: Vec<Condition>,
    /// The `PveCluster` that manages this host. Written by the operator. The first `PveCluster` to
    /// claim a host keeps it until it releases the claim.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<HostCluster>,
    /// Version of the agent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub agent_version: Option<String>,
    /// The level of the plans and messages that the agent knows. A change starts only if each of its
    /// hosts has the operator's level. Absent from agents before 0.4.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 65535))]
    pub protocol_level: Option<i32>,
    /// `Qdevice` if corosync-qdevice is installed. `FormerMember` if the host was made standalone
    /// manually.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 64)))]
    pub features: Vec<String>,
    /// Version of corosync.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub corosync_version: Option<String>,
    /// The build options that `corosync -v` lists, such as `enforce_encryption` and `without_udpu`.
    /// Absent if they are unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 64)))]
    pub corosync_features: Option<Vec<String>>,
    /// The cluster file system at /etc/pve.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pmxcfs: Option<Pmxcfs>,
    /// The machine's host name up to the first dot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub hostname: Option<String>,
    /// The addresses that the machine resolves its own host name to. Absent if not known yet, and
    /// empty if the name does not resolve.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16), inner(length(min = 2, max = 45)))]
    pub name_addresses: Option<Vec<String>>,
    /// Nothing listens on SSH port 22, which the nodes use to reach each other.
    #[serde(default, skip_serializing_if = "is_false")]
    pub lacks_ssh: bool,
    /// Names of other nodes that this machine resolves to a different address than those nodes do.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub stray_names: Vec<StrayName>,
    /// /etc/machine-id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub machine_id: Option<String>,
    /// The kernel's boot ID, which changes with every reboot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub boot_id: Option<String>,
    /// Addresses of the machine's network interfaces.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub addresses: Vec<HostAddress>,
    /// Public key to which secrets for this host are encrypted (age recipient).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 256))]
    pub sealing_key: Option<String>,
    /// SHA-256 of the base64 data in `/root/.ssh/id_rsa.pub`; absent when there is no such key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 64, max = 64))]
    pub root_key_digest: Option<String>,
    /// /etc/corosync/authkey; absent when there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authkey: Option<HostAuthkey>,
    /// The two copies of corosync.conf.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files: Option<Files>,
    /// /etc/pve/datacenter.cfg; absent while /etc/pve is not mounted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub datacenter: Option<HostDatacenter>,
    /// The running corosync daemon. Absent while corosync is not running.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub running: Option<Running>,
    /// Settings that have differed for several seconds between /etc/pve, the local disk and the
    /// running daemon, outside of a change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub drift: Vec<HostDrift>,
    /// The current corosync membership. Absent while corosync is not running.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub membership: Option<Membership>,
    /// Quorum and votes. Absent while corosync is not running.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quorum: Option<HostQuorum>,
    /// Configured links to other members that are disconnected, slow or lossy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 512))]
    pub link_faults: Vec<HostLinkFault>,
    /// The result of the last measurement that `spec.measure` requested, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measured: Option<HostMeasured>,
    /// /etc/pve is mounted, but its list of guests cannot be read. `guests`, `references`,
    /// `nodeSettings` and `sharedStorages` are then unknown, as they are while `pmxcfs.mounted` is
    /// false.
    #[serde(default, skip_serializing_if = "is_false")]
    pub guests_unknown: bool,
    /// IDs of the guests configured on this machine. A standalone host lists every guest in its
    /// database.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub guests: Vec<i32>,
    /// Entries in /etc/pve that name this machine's node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub references: Vec<Reference>,
    /// SDN settings, resource mappings and jobs in vzdump.cron that name this machine's node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub node_settings: Vec<NodeSetting>,
    /// Members that are offline as seen from this machine, if it has quorum. Their own status may
    /// be outdated.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub missing: Vec<MissingNode>,
    /// Directories in /etc/pve/nodes of nodes that are not in the nodelist.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub leftover_directories: Vec<LeftoverDirectory>,
    /// Nodes in the nodelist that are offline, and have neither a certificate nor guests in
    /// /etc/pve/nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 64)))]
    pub never_joined: Vec<String>,
    /// Storages of /etc/pve/storage.cfg that this machine and another node use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 128)))]
    pub shared_storages: Vec<String>,
    /// The storage servers in /etc/pve/storage.cfg that this machine uses, by IP address.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["address".into()]))]
    pub storage_servers: Vec<StorageServer>,
    /// The entries of /etc/pve/storage.cfg. They are compared when a host joins with its guests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub storages: Vec<HostStorage>,
    /// What /etc/pve defines, and what this machine's guests refer to. It is compared with the
    /// cluster's before a join, and has no secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub catalog: Option<HostCatalog>,
    /// Present while guests or storages that this machine brought into its join are not in /etc/pve
    /// yet. `guests` includes those guests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pending_import: Option<PendingImport>,
    /// Proxmox VE's high availability on this host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ha: Option<HostHa>,
    /// This host's QDevice state. Absent if it has no QDevice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device: Option<HostDevice>,
    /// The state of corosync-qnetd on a witness. Absent on other hosts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub witness: Option<HostWitness>,
    /// On a witness: the clusters that it votes for. Written by the operator. A cluster name
    /// belongs to the first cluster that registers it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["clusterName".into()]))]
    pub clusters: Vec<ServedCluster>,
    /// The last stage that this host worked on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub applied: Option<AppliedStage>,
    /// Values from the ledger, the agent's persistent state on this host's disk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ledger: Option<Ledger>,
    /// Nodes that have left the cluster, according to this agent's state file. Their node IDs are
    /// never reused.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["nodeId".into()]))]
    pub tombstones: Vec<Tombstone>,
    /// Secrets that this host encrypted for other hosts, kept until they are received.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["to".into()]))]
    pub sealed: Vec<SealedSecret>,
    /// When the agent's token expires unless it is renewed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_expiry: Option<Time>,
    /// The results of the agent's health checks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub health: Option<HostHealth>,
    /// The host's network configuration. Only reported if the host allows host edits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings: Option<HostSettings>,
    /// The last `cluster.memory` that the agent has stored. It outlasts this object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory: Option<ClusterMemory>,
}

impl PveHostStatus {
    /// Whether `guests` is known. If it is not, the list is empty although the host may have
    /// guests.
    pub fn knows_guests(&self) -> bool {
        self.pmxcfs.as_ref().is_some_and(|pmxcfs| pmxcfs.mounted) && !self.guests_unknown
    }

    /// The root key that this host reports, if its agent does so.
    pub fn root_key(&self) -> Option<NodeRootKey> {
        let (node, digest) = self.hostname.clone().zip(self.root_key_digest.clone())?;
        Some(NodeRootKey { node, machine_id: self.machine_id.clone(), digest })
    }
}

/// The `PveCluster` that manages a host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostCluster {
    /// Name of the `PveCluster`.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// `metadata.uid` of the `PveCluster`.
    #[schemars(length(min = 1, max = 64))]
    pub uid: String,
    /// Digest of the corosync.conf that the operator already has. The agent omits that file's
    /// contents from its status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 64, max = 64))]
    pub config_digest: Option<String>,
    /// Latency and loss limits for links on which the cluster's spec overrides the defaults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    pub limits: Vec<StageLimits>,
    /// The cluster removed this host as dead. The guests in the host's own database are outdated
    /// copies, so the agent may replace that database.
    #[serde(default, skip_serializing_if = "is_false")]
    pub removed_as_dead: bool,
    /// Root's public SSH keys on the cluster's hosts. The agent uses them to revoke the right key
    /// when a node leaves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 384))]
    pub root_keys: Vec<NodeRootKey>,
    /// Other hosts have rolled back the stage that this host still works on. A joining host learns
    /// that here if the `PveChange` was lost, as after a restore of the API server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missed_rollback: Option<MissedRollback>,
    /// Present if the cluster's agents send notifications.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notifications: Option<HostNotifications>,
    /// What the agent has to do for this node's maintenance. `Check`: ask Ceph. `Evacuate`: also let HA move its
    /// guests. `Return`: confirm that the machine is not shutting down. `ReturnToHa`: also end HA's maintenance mode.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<crate::maintenance::MaintenanceTask>,
    /// Present throughout this node's maintenance. Without it, the agent clears the flags that it has set in Ceph.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance_ceph: Option<crate::maintenance::CephTask>,
    /// Present on all nodes while one is in maintenance, or a run is at work.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance_work: Option<pvecm_core::rollout::maintenance::orders::Work>,
    /// The cluster's `spec.fileHistory`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file_history: Option<crate::file_history::FileHistory>,
    /// The cluster's `spec.outsideCopy`, unless that ends the copies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outside_copy: Option<crate::outside_copy::OutsideCopy>,
    /// The cluster's spec has `outsideCopy.enabled: false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ends_outside_copy: bool,
    /// The addresses and names that the cluster's spec takes away from its nodes. The agent answers as
    /// for `spec.rehearsal`, and repeats that while the question stands.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rehearsal: Option<super::EditIntent>,
    /// The other nodes' trials that fail at this node, for `pvecm-agent doctor`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 192))]
    pub failed_trials: Vec<crate::trials::TrialRow>,
    /// The cluster's accepted problems and risks, for `pvecm-agent doctor`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 160))]
    pub accepted: Vec<crate::problem::AcceptedProblem>,
    /// What the agent is to keep for a later `PveCluster`. If this is absent, it keeps what it has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory: Option<ClusterMemory>,
}

/// The rollback of a stage on other hosts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct MissedRollback {
    /// The hosts that have rolled the stage back or refused it.
    #[schemars(length(min = 1, max = 64), inner(length(min = 1, max = 63)))]
    pub hosts: Vec<String>,
    /// The report of the first of these hosts.
    pub applied: AppliedStage,
}

/// The cluster file system.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Pmxcfs {
    /// /etc/pve is mounted.
    pub mounted: bool,
    /// /etc/pve is writable.
    pub writable: bool,
    /// Version of the pve-cluster package.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub version: Option<String>,
}

/// An address of a network interface.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostAddress {
    /// The interface name.
    #[schemars(length(min = 1, max = 15))]
    pub interface: String,
    /// The address with its prefix length.
    #[schemars(length(min = 1, max = 43))]
    pub cidr: String,
}

/// A node name that this machine resolves to a different address than that node does.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct StrayName {
    /// The node name.
    #[schemars(length(min = 1, max = 64))]
    pub name: String,
    /// The addresses that this machine resolves it to.
    #[schemars(length(min = 1, max = 16), inner(length(min = 2, max = 45)))]
    pub here: Vec<String>,
    /// The node's own address for its name, as reported by pmxcfs.
    #[schemars(length(min = 2, max = 45))]
    pub own: String,
}

/// The guests and references that /etc/pve has for an offline member.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct MissingNode {
    /// The node's name.
    #[schemars(length(min = 1, max = 64))]
    pub name: String,
    /// IDs of the guests configured on it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub guests: Vec<i32>,
    /// Storages that both it and another node use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 128)))]
    pub shared_storages: Vec<String>,
    /// SDN settings, resource mappings and jobs in vzdump.cron that name it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub node_settings: Vec<NodeSetting>,
    /// Entries in /etc/pve that name it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub references: Vec<Reference>,
}

/// The directory of a former node in /etc/pve/nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct LeftoverDirectory {
    /// The node's name.
    #[schemars(length(min = 1, max = 64))]
    pub name: String,
    /// The number of guest configurations in it.
    #[schemars(range(min = 0, max = 2_147_483_647_i64))]
    pub guest_count: i32,
}

/// A storage that is reached over the network.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct StorageServer {
    /// The server's IP address.
    #[schemars(length(min = 2, max = 45))]
    pub address: String,
    /// The name of one storage on this server.
    #[schemars(length(max = 128))]
    pub name: String,
}

/// Identifies the authkey on a host's disk without revealing it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostAuthkey {
    /// Fingerprint of the key: 64 bits of a hash, 16 lower-case hexadecimal digits.
    #[schemars(length(min = 16, max = 16))]
    pub fingerprint: String,
    /// The generation of the last key that this host received. 0 if no change installed one.
    #[schemars(range(min = 0, max = 2_147_483_647_i64))]
    pub generation: i32,
}

/// The copies of corosync.conf.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Files {
    /// /etc/pve/corosync.conf; absent when there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pmxcfs: Option<FileView>,
    /// /etc/corosync/corosync.conf; absent when there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk: Option<FileView>,
    /// The file that corosync runs. Only present if /etc/pve has had another file, or none, for
    /// five seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub running: Option<FileView>,
}

/// One copy of a file.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct FileView {
    /// `config_version` as corosync reads it. Absent if it is missing or not a number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub version: Option<i64>,
    /// SHA-256 of the file, 64 lower-case hexadecimal digits.
    #[schemars(length(min = 64, max = 64))]
    pub digest: String,
    /// The file's contents. Only present if its digest differs from `cluster.configDigest`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = ConfigText::LONGEST))]
    pub text: Option<String>,
}

/// The managed lines of datacenter.cfg. The rest of the file may contain anything, and is not
/// reported.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostDatacenter {
    /// SHA-256 of the file, 64 lower-case hexadecimal digits. A missing file counts as empty.
    #[schemars(length(min = 64, max = 64))]
    pub digest: String,
    /// The `migration` line. Absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub migration: Option<HostTransfer>,
    /// The `replication` line. Absent if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replication: Option<HostTransfer>,
}

/// A `migration` or `replication` line.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostTransfer {
    /// The transport. Absent if Proxmox VE ignores the line.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<TransferType>,
    /// The network. Absent means the address that the target's host name resolves to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub network: Option<String>,
    /// Why Proxmox VE ignores the line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512))]
    pub ignored: Option<String>,
}

/// The running daemon.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Running {
    /// `totem.config_version` of the running daemon.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub config_version: i64,
    /// The startup values of the keys that a reload cannot change. If corosync.conf or cmap now has
    /// another value, it takes effect at the next restart.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["key".into()]))]
    pub started_with: Vec<StartedWith>,
}

/// A setting that the daemon was started with.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct StartedWith {
    /// The cmap key.
    #[schemars(length(min = 3, max = 255))]
    pub key: String,
    /// The value.
    #[schemars(length(max = 512))]
    pub value: String,
}

/// A key that differs between this host's files and its daemon. An absent value means that it is
/// not set there.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostDrift {
    /// The key, such as `totem.interface[1].knet_link_priority`; `corosync.conf` is the whole file.
    #[schemars(length(min = 1, max = 512))]
    pub key: String,
    /// The value in /etc/pve/corosync.conf.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128))]
    pub pmxcfs: Option<String>,
    /// The value in /etc/corosync/corosync.conf.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128))]
    pub disk: Option<String>,
    /// The value in the running daemon.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 128))]
    pub running: Option<String>,
}

/// The current corosync membership.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Membership {
    /// The ring ID. Hosts with the same ring ID have the same membership.
    #[schemars(length(min = 1, max = 64))]
    pub ring_id: String,
    /// Node IDs of the members, in ascending order.
    #[schemars(length(max = 384), inner(range(min = 1, max = 4_294_967_295_i64)))]
    pub members: Vec<i64>,
    /// This host's node ID.
    #[schemars(range(min = 1, max = 4_294_967_295_i64))]
    pub local_node_id: i64,
}

/// Votes as this host sees them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostQuorum {
    /// This host is in the quorate partition.
    pub quorate: bool,
    /// Expected votes: the total with all nodes online.
    #[schemars(range(min = 0, max = 4_294_967_295_i64))]
    pub expected_votes: i64,
    /// Votes that are present.
    #[schemars(range(min = 0, max = 4_294_967_295_i64))]
    pub total_votes: i64,
    /// Votes that are needed for quorum.
    #[schemars(range(min = 0, max = 4_294_967_295_i64))]
    pub quorum_votes: i64,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde's signature")]
fn is_false(flag: &bool) -> bool {
    !*flag
}

/// How far this host got with the last stage that it worked on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct AppliedStage {
    /// Number of the change.
    #[schemars(range(min = 1, max = crate::LARGEST))]
    pub change: i64,
    /// Digest of the change's plan, which distinguishes plans with the same number.
    #[schemars(length(min = 64, max = 64))]
    pub change_digest: String,
    /// The stage, counted from 1.
    #[schemars(range(min = 1, max = 64))]
    pub stage: i32,
    /// How far the host got with the stage: `Prepared`, `Acting`, `Confirmed`, `RolledBack`,
    /// `Refused` or `Failed`, as in the status of the `PveChange`.
    pub result: StageResult,
    /// Details of the result. May be empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1024))]
    pub message: String,
    /// The host has refused the stage because a network path or an address is unusable. The operator
    /// does not retry such a change.
    #[serde(default, skip_serializing_if = "is_false")]
    pub unusable_path: bool,
}

/// Values from the agent's persistent state on the host's disk.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Ledger {
    /// The highest change number that this host has accepted, or 0.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub highest_change: i64,
    /// The spec that requested that change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub asked_by: Option<ObeyedSpec>,
}

/// The spec that requested a change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ObeyedSpec {
    /// `metadata.uid` of the `PveCluster`.
    #[schemars(length(min = 1, max = 64))]
    pub cluster_uid: String,
    /// `metadata.generation` of the `PveCluster`. If the API server has a lower one, it was
    /// restored from a backup.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub generation: i64,
}

/// A secret that is encrypted for one other host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct SealedSecret {
    /// Number of the change that requested it.
    #[schemars(range(min = 1, max = crate::LARGEST))]
    pub change: i64,
    /// Name of the `PveHost` that can decrypt it.
    #[schemars(length(min = 1, max = 63))]
    pub to: String,
    /// The encrypted data, ASCII-armoured.
    #[schemars(length(min = 1, max = 16384))]
    pub data: String,
}
