//! The API form of a plan. The maps of `pvecm-core` become lists of keyed entries here.

use kube::KubeSchema;
pub use pvecm_core::change::{Course, Risk};
use pvecm_core::ids::Digest;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::host_action::HostAction;
use super::repair::RepairAction;
use crate::node_reference::Reference;
use crate::transfer_type::TransferType;

/// The stages of a change, and the configuration that it starts from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Plan {
    /// The corosync.conf that the plan starts from. Absent if there is no cluster yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parent: Option<Parent>,
    /// `metadata.generation` of the spec that requested the change.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub generation: i64,
    /// A one-sentence description of the change.
    #[schemars(length(max = 1024))]
    pub summary: String,
    /// The highest risk of all stages. `Live`: nothing stops. `NodeRestart`: corosync stops or
    /// restarts on one host at a time. `Outage`: the whole cluster temporarily loses quorum.
    /// `Recovery`: nodes that were declared dead lose their votes, or a rescue link is added while
    /// the ring fails. `Dissolution`: the cluster is dissolved into standalone hosts.
    pub risk: Risk,
    /// The stages in order. Each is confirmed on every host before the next one starts.
    #[schemars(length(min = 1, max = 64))]
    pub stages: Vec<Stage>,
}

impl Plan {
    /// Distinguishes this plan from another one with the same change number.
    pub fn digest(&self) -> Digest {
        Digest::of(&serde_json::to_vec(self).expect("a plan has only numbers, strings and lists"))
    }

    /// Whether corosync.conf stays as it is. The stages then only quote that file, with any manual edit.
    pub fn keeps_config(&self) -> bool {
        let is_parent =
            |parent: &Parent| self.stages.iter().all(|it| it.config.digest == parent.digest);
        self.parent.as_ref().is_some_and(is_parent)
    }

    /// Whether the plan restores files of /etc/pve from a host's history.
    pub fn restores_files(&self) -> bool {
        let hosts = self.stages.iter().flat_map(|stage| &stage.actions);
        let mut actions = hosts.flat_map(|host| &host.actions);
        actions.any(|it| matches!(it, Action::Repair(RepairAction::RestoreFiles { .. })))
    }

    /// Whether the plan adds a link while the existing ones fail.
    pub fn adds_rescue_link(&self) -> bool {
        let hosts = self.stages.iter().flat_map(|stage| &stage.actions);
        hosts.flat_map(|host| &host.actions).any(|action| *action == Action::AddRescueLink {})
    }

    /// Whether the hosts only check the new corosync.conf before the last stage, which they run
    /// without quorum.
    pub fn reconnects(&self) -> bool {
        let hosts = self.stages.iter().flat_map(|stage| &stage.actions);
        let reunite = Action::Repair(RepairAction::Reunite {});
        self.adds_rescue_link() || hosts.flat_map(|host| &host.actions).any(|it| *it == reunite)
    }
}

/// The corosync.conf that a plan starts from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Parent {
    /// Its `config_version`.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub config_version: i64,
    /// SHA-256 of the file, 64 lower-case hexadecimal digits.
    #[schemars(length(min = 64, max = 64))]
    pub digest: String,
}

/// One step that is safe for the whole cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Stage {
    /// A one-sentence description of the stage.
    #[schemars(length(max = 1024))]
    pub summary: String,
    /// The risk of this stage.
    pub risk: Risk,
    /// The stage type, which determines how the hosts coordinate.
    pub course: Course,
    /// The members that prepare and confirm together. Empty if each host acts on its own.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub group: Vec<Member>,
    /// Hosts that start corosync in this stage and confirm once they are members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub joining: Vec<Member>,
    /// corosync.conf at the end of the stage.
    pub config: ConfigText,
    /// The rollback configuration: the old contents with a higher `config_version`. Absent if a
    /// rollback leaves no cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub back: Option<ConfigText>,
    /// The actions of individual hosts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["host".into()]))]
    pub actions: Vec<HostActions>,
    /// The checks that must pass on every host at the end.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 1024))]
    pub probes: Vec<Probe>,
    /// Latency and loss limits for links on which the spec overrides the defaults.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    pub limits: Vec<StageLimits>,
    /// Seconds from the first action until the hosts roll back an unconfirmed stage.
    #[schemars(range(min = 1, max = 3600))]
    pub confirm_timeout_seconds: i32,
}

/// The latency and loss limits of one link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StageLimits {
    /// The link's number.
    #[schemars(range(min = 0, max = 7))]
    pub link: i32,
    /// Maximum median round-trip time in milliseconds.
    #[schemars(range(min = 1, max = 1000))]
    pub round_trip_millis: i32,
    /// Maximum packet loss in percent.
    #[schemars(range(min = 0, max = 100))]
    pub loss_percent: i32,
}

/// A host and its corosync node ID.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Member {
    /// The corosync node ID.
    #[schemars(range(min = 1, max = 4_294_967_295_i64))]
    pub node_id: i64,
    /// Name of the `PveHost`.
    #[schemars(length(min = 1, max = 63))]
    pub host: String,
}

/// The contents of corosync.conf, with its version and digest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConfigText {
    /// `config_version` in the file.
    #[schemars(range(min = 0, max = crate::LARGEST))]
    pub version: i64,
    /// SHA-256 of the file, 64 lower-case hexadecimal digits.
    #[schemars(length(min = 64, max = 64))]
    pub digest: String,
    /// The whole file.
    #[schemars(length(max = ConfigText::LONGEST))]
    pub text: String,
}

impl ConfigText {
    /// The maximum length of the file. It is enough for 64 nodes with 8 host names each.
    pub const LONGEST: usize = 196_608;
}

/// The actions of one host in a stage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct HostActions {
    /// Name of the `PveHost`.
    #[schemars(length(min = 1, max = 63))]
    pub host: String,
    /// The actions, in the order in which they run. Empty if the host only checks that it can form
    /// a new cluster.
    #[schemars(length(max = 64))]
    pub actions: Vec<Action>,
}

/// What a joining host brings into the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GuestImport {
    /// The IDs of all guests in its database.
    #[schemars(length(max = 4096), inner(range(min = 1, max = 2_147_483_647_i64)))]
    pub guests: Vec<i32>,
    /// The IDs of the storages that it uses.
    #[schemars(length(max = 257), inner(length(max = 128)))]
    pub storages: Vec<String>,
}

/// One action of one host. Exactly one field is set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Action {
    /// Generate the authkey if there is none, install `config`, and start corosync, then pmxcfs.
    FormCluster {},
    /// Encrypt the authkey with a joining host's public key and publish the result.
    SealAuthkey {
        /// Name of the `PveHost` that can decrypt it.
        #[schemars(length(min = 1, max = 63))]
        to: String,
        /// That host's public key (`sealingKey`) at planning time.
        #[schemars(length(min = 1, max = 256))]
        recipient: String,
    },
    /// Decrypt the authkey that was sent to this host and install it for corosync.
    ReceiveAuthkey {
        /// The generation of that key.
        #[serde(default, skip_serializing_if = "is_zero")]
        #[schemars(range(min = 0, max = 2_147_483_647_i64))]
        generation: i32,
    },
    /// Generate a new authkey, stage it next to the current one, and encrypt it for the other
    /// members.
    MakeAuthkey {
        /// The other members.
        #[schemars(length(max = 64))]
        receivers: Vec<Receiver>,
    },
    /// Decrypt the authkey that was sent to this host and stage it next to the current one.
    LayAuthkey {},
    /// Replace the current authkey with the staged one. The whole group does this before the
    /// configuration is written.
    ExchangeAuthkey {
        /// The generation of the new key.
        #[schemars(range(min = 1, max = 2_147_483_647_i64))]
        generation: i32,
    },
    /// Write `config` to the local disk, back up the host's configuration database, and start
    /// corosync. Start pmxcfs once the host is quorate.
    Join {
        /// Nodes that left the cluster earlier. This host records them once it is a member.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 256))]
        tombstones: Vec<Tombstone>,
    },
    /// Check that a host can join with these guests and storages. The host itself checks that it
    /// has exactly these, and a member that the guest IDs are free. Nothing is written.
    CheckImport(GuestImport),
    /// Copy these guests and storages to the local disk before `join` replaces the database, and
    /// write them into the cluster's /etc/pve once the join is committed.
    ImportGuests(GuestImport),
    /// Overwrite the local corosync.conf with the cluster's (`config`).
    RefreshStaleConfig {},
    /// Back up a corosync.conf in /etc/pve that corosync has not loaded, and write `config` to the
    /// local disk. `config` is the running configuration under a higher version.
    RestoreLocalConfig {
        /// SHA-256 of the file in /etc/pve. Absent if it was deleted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 64, max = 64))]
        rejected: Option<String>,
        /// The file may have edits of something that the spec does not manage, so the change needs
        /// approval.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        unmanaged: bool,
    },
    /// Replace a corosync.conf in /etc/pve that corosync has not loaded with `config`.
    RestoreClusterConfig {
        /// SHA-256 of the file in /etc/pve. Absent if it was deleted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(min = 64, max = 64))]
        rejected: Option<String>,
    },
    /// On a member without quorum: back up the local corosync.conf, replace it with `config`, and
    /// restart corosync.
    RejoinCluster {
        /// Also install the authkey that was sent to this host, which has this generation.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(range(min = 0, max = 2_147_483_647_i64))]
        generation: Option<i32>,
    },
    /// Check that `config` only adds links to this host's corosync.conf, and measure the network
    /// paths of the links that the stage probes. Nothing is changed.
    CheckRescueLink {},
    /// Write `config` to the local disk and reload corosync, with or without quorum. Write it to
    /// /etc/pve once the probes pass.
    AddRescueLink {},
    /// Reload corosync on all members until this host's daemon matches its file.
    Reload {},
    /// Disarm HA, which releases the watchdogs in the whole cluster, and record that it must be
    /// re-armed.
    DisarmHa {},
    /// Re-arm HA.
    ArmHa {},
    /// Restart corosync with the configuration on the local disk.
    RestartCorosync {},
    /// Stop corosync and pmxcfs on a leaving host, provided that all other members are online.
    StopCorosync {},
    /// Move this host's cluster files to a backup directory.
    LeaveCluster {},
    /// Stop corosync and pmxcfs on a host that becomes standalone with its guests, provided that
    /// all other members are online.
    StopToSeparate {
        /// Storages that the administrator allows both sides to keep using.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), inner(length(min = 1, max = 128)))]
        shared_storages: Vec<String>,
    },
    /// Remove the cluster and the other nodes' data from this host's database, and continue
    /// standalone with that database.
    Separate {
        /// Storages that the administrator allows both sides to keep using.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(length(max = 64), inner(length(min = 1, max = 128)))]
        shared_storages: Vec<String>,
    },
    /// Lower corosync's expected votes to those of the remaining members, without QDevice votes. No
    /// member may see a node that is declared dead.
    SetExpectedVotes {
        /// The votes of the remaining members.
        #[schemars(range(min = 1, max = 2_147_483_647_i64))]
        votes: i32,
        /// IDs of the nodes in the nodelist that were declared dead.
        #[schemars(length(min = 1, max = 64), inner(range(min = 1, max = 4_294_967_295_i64)))]
        dead: Vec<i64>,
    },
    /// Record on this host that a node was removed, once the configuration without it is active.
    Bury(Tombstone),
    /// Clean up a removed node's directory and keys in /etc/pve.
    Sweep(Tombstone),
    /// Remove a leaving node from these node lists in /etc/pve.
    CleanReferences {
        /// The node's name.
        #[schemars(length(min = 1, max = 63))]
        node: String,
        /// The entries that name this node together with other nodes.
        #[schemars(length(min = 1, max = 64))]
        references: Vec<Reference>,
    },
    /// Change these lines of datacenter.cfg. All members in `group` take part.
    WriteDatacenterConfig {
        /// SHA-256 of the file before the edit, 64 lower-case hexadecimal digits.
        #[schemars(length(min = 64, max = 64))]
        parent: String,
        /// The `migration` line, if it changes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        migration: Option<DatacenterLine>,
        /// The `replication` line, if it changes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        replication: Option<DatacenterLine>,
    },
    /// Generate a key and a certificate request for this witness (QNetd host), and store them next
    /// to the current ones.
    RequestCertificate {
        /// The cluster name for the certificate, as in corosync.conf.
        #[schemars(length(min = 1, max = 15))]
        cluster: String,
        /// The CA certificate of the witness, in PEM.
        #[schemars(length(min = 1, max = 8192))]
        authority: String,
        /// The IP address of the witness.
        #[schemars(length(min = 2, max = 45))]
        witness: String,
        /// The generation of the node's certificate.
        #[schemars(range(min = 0, max = 2_147_483_647_i64))]
        generation: i32,
    },
    /// Stage the certificate that the witness issued next to the current one.
    TakeCertificate {},
    /// Decrypt the cluster-wide key and certificate that were sent to this host, and stage them
    /// next to the current ones.
    ImportCertificate {
        /// The cluster name in the certificate, as in corosync.conf.
        #[schemars(length(min = 1, max = 15))]
        cluster: String,
        /// The CA certificate of the QNetd, in PEM.
        #[schemars(length(min = 1, max = 8192))]
        authority: String,
        /// The IP address of the QNetd.
        #[schemars(length(min = 2, max = 45))]
        witness: String,
        /// The generation of the node's certificate.
        #[schemars(range(min = 0, max = 2_147_483_647_i64))]
        generation: i32,
        /// This host's `sealingKey` (age recipient).
        #[schemars(length(min = 1, max = 128))]
        recipient: String,
    },
    /// Start corosync-qdevice with the newest certificate, and wait until corosync counts its
    /// votes.
    StartDevice {},
    /// Stop corosync-qdevice, and wait until corosync no longer counts its votes.
    StopDevice {},
    /// Move all QDevice certificates to a backup directory.
    PutDeviceAway {},
    /// Repair a problem that the health checks have found.
    Repair(RepairAction),
    /// Edit the host's addresses or its name.
    EditHost(HostAction),
}

/// A line of datacenter.cfg.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DatacenterLine {
    /// The transport. `Default` removes the line.
    #[serde(rename = "type")]
    pub kind: TransferType,
    /// The network. Absent means the address that the target's host name resolves to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64))]
    pub network: Option<String>,
}

/// A node that has left the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Tombstone {
    /// The node's name.
    #[schemars(length(min = 1, max = 63))]
    pub name: String,
    /// Its corosync node ID.
    #[schemars(range(min = 1, max = 4_294_967_295_i64))]
    pub node_id: i64,
    /// /etc/machine-id of its machine, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub machine_id: Option<String>,
    /// The generation of the authkey that the machine still has. The members must rotate that key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 2_147_483_647))]
    pub keeps_key: Option<i32>,
    /// The node became standalone with its guests, so the cluster's copies of their configuration
    /// are obsolete.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lives_alone: bool,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde's signature")]
fn is_zero(number: &i32) -> bool {
    *number == 0
}

/// A host for which a secret is encrypted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Receiver {
    /// Name of the `PveHost` that can decrypt it.
    #[schemars(length(min = 1, max = 63))]
    pub to: String,
    /// That host's public key (`sealingKey`) at planning time.
    #[schemars(length(min = 1, max = 256))]
    pub recipient: String,
}

/// A check that must pass on every host at the end of a stage. Exactly one field is set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Probe {
    /// The running daemon has this value for this cmap key. Without a value, the key must be
    /// absent.
    RunningValue {
        /// The cmap key.
        #[schemars(length(min = 3, max = 255))]
        key: String,
        /// The value as cmap prints it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(length(max = 512))]
        value: Option<String>,
    },
    /// This link is connected to every other host of the group.
    LinkConnected {
        /// The link's number, 0 to 7.
        #[schemars(range(min = 0, max = 7))]
        link: i32,
    },
    /// The daemons that start in this stage were started with this value of a key that a reload
    /// cannot change.
    StartedWith {
        /// The cmap key.
        #[schemars(length(min = 3, max = 255))]
        key: String,
        /// The value.
        #[schemars(length(max = 512))]
        value: String,
    },
    /// The new authkey is installed where corosync read it, and every link has since stayed up long
    /// enough for a key mismatch to be detected.
    AuthkeyTaken {},
    /// The membership consists of exactly these nodes.
    Membership {
        /// The node IDs.
        #[schemars(length(max = 64), inner(range(min = 1, max = 4_294_967_295_i64)))]
        nodes: Vec<i64>,
    },
}
