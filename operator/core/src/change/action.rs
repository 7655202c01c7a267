//! The actions that a stage assigns to individual hosts.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::host_action::HostAction;
use super::kind::Kind;
use super::repair_action::RepairAction;
use super::tombstone::Tombstone;
use crate::ids::{ClusterName, Digest, HostName, NodeId, NodeName};
use crate::pve::datacenter::DatacenterWrite;
use crate::pve::guest_import::GuestImport;
use crate::pve::references::Reference;

/// An action of one host in a stage. Every action is idempotent and detects that it is already
/// done.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Action {
    /// Generate the authkey if there is none, install `config`, and start corosync, then pmxcfs.
    FormCluster {},
    /// Encrypt the authkey with a joining host's public key and publish the result.
    SealAuthkey {
        /// The host that can decrypt it.
        to: HostName,
        /// That host's public key (age recipient) at planning time.
        recipient: String,
    },
    /// Decrypt the authkey that was sent to this host and install it for corosync.
    ReceiveAuthkey {
        /// The generation of that key.
        #[serde(default)]
        generation: u32,
    },
    /// Generate a new authkey, store it next to the current one for later use, and encrypt it for
    /// the other members.
    MakeAuthkey {
        /// The other members, with their public keys (age recipients) at planning time.
        receivers: BTreeMap<HostName, String>,
    },
    /// Decrypt the authkey that was sent to this host and store it next to the current one for
    /// later use.
    LayAuthkey {},
    /// Replace the current authkey with the new one stored next to it. All participating members do
    /// this before the configuration is written.
    ExchangeAuthkey {
        /// The generation of the new key, a counter that grows with each rotation.
        generation: u32,
    },
    /// Write `config` to this host's disk, back up its configuration database, and start corosync.
    /// Start pmxcfs once the host is quorate.
    Join {
        /// Nodes that left the cluster earlier. This host records them once it is a member.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        tombstones: BTreeSet<Tombstone>,
    },
    /// Check that a host can join with these guests and storages. The host itself checks that it
    /// has exactly these, and a member that the guest IDs are free. Nothing is written.
    CheckImport(GuestImport),
    /// Stage these guests and storages before `Join` replaces the database, and write them into the
    /// cluster's /etc/pve once the join is committed.
    ImportGuests(GuestImport),
    /// Overwrite the local corosync.conf with the cluster's (`config`), under the lock that all its
    /// writers use.
    RefreshStaleConfig {},
    /// Back up a corosync.conf in /etc/pve that corosync has not loaded, and write `config` to the
    /// local disk. `config` is the running configuration under a higher version.
    RestoreLocalConfig {
        /// Digest of the file in /etc/pve, or `None` if it was deleted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        rejected: Option<Digest>,
        /// The file may have edits of something that the spec does not manage.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        unmanaged: bool,
    },
    /// Replace that file in /etc/pve with `config`.
    RestoreClusterConfig {
        /// Digest of the file in /etc/pve, or `None` if it was deleted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        rejected: Option<Digest>,
    },
    /// On a member without quorum: back up the local corosync.conf, replace it with `config`, and
    /// restart corosync.
    RejoinCluster {
        /// Also install the authkey that was sent to this host, which has this generation.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        generation: Option<u32>,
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
    /// Move this host's cluster files to a backup directory, so that it cannot start as a member
    /// again.
    LeaveCluster {},
    /// Stop corosync and pmxcfs on a host that becomes standalone with its guests, provided that
    /// all other members are online.
    StopToSeparate {
        /// Storages that the administrator allows both sides to keep using.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        shared_storages: BTreeSet<String>,
    },
    /// Remove the cluster and the other nodes' data from this host's database, and continue
    /// standalone with that database.
    Separate {
        /// Storages that the administrator allows both sides to keep using.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        shared_storages: BTreeSet<String>,
    },
    /// Lower corosync's expected votes to those of the remaining members, without QDevice votes. No
    /// member may see a node that is declared dead.
    SetExpectedVotes {
        /// The votes of the remaining members.
        votes: u32,
        /// The nodes in the nodelist that were declared dead.
        dead: BTreeSet<NodeId>,
    },
    /// Store the record of a removed node (tombstone), once the configuration without it is active.
    Bury(Tombstone),
    /// Clean up a removed node's directory and keys in /etc/pve.
    Sweep(Tombstone),
    /// Remove a leaving node from these node lists in /etc/pve.
    CleanReferences {
        node: NodeName,
        /// The entries that name this node together with other nodes.
        references: BTreeSet<Reference>,
    },
    /// Change these lines of datacenter.cfg. All members of the stage take part.
    WriteDatacenterConfig(DatacenterWrite),
    /// Generate a QDevice key and a certificate request for the QNetd host (witness), and store
    /// them next to the current ones for later use.
    RequestCertificate {
        cluster: ClusterName,
        /// The CA certificate of the QNetd host, in PEM.
        authority: String,
        /// The address of the witness.
        witness: IpAddr,
        /// The generation of the node's certificate.
        generation: u32,
    },
    /// Store the certificate that the QNetd host issued next to the current one, for later use.
    TakeCertificate {},
    /// Decrypt the cluster-wide QDevice key and certificate that were sent to this host, and store
    /// them next to the current ones for later use.
    ImportCertificate {
        cluster: ClusterName,
        /// The CA certificate of the QNetd, in PEM.
        authority: String,
        /// The address of the QNetd.
        witness: IpAddr,
        /// The generation of the node's certificate.
        generation: u32,
        /// This host's public key (age recipient) at planning time.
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

impl Action {
    /// Whether this action stops the host's cluster services permanently.
    pub const fn stops_for_good(&self) -> bool {
        matches!(self, Self::StopCorosync {} | Self::StopToSeparate { .. })
    }

    /// Whether the host has no cluster configuration after this action.
    pub const fn leaves_for_good(&self) -> bool {
        matches!(self, Self::LeaveCluster {} | Self::Separate { .. })
    }

    /// The kind of change that this action belongs to, and whether it has that kind's risk. The
    /// other actions stop no corosync of a member.
    pub(crate) const fn kind(&self) -> (Kind, bool) {
        match self {
            Self::RestoreLocalConfig { .. } | Self::RestoreClusterConfig { .. } => {
                (Kind::Restore, true)
            }
            Self::RejoinCluster { .. } => (Kind::Rejoin, true),
            Self::CheckRescueLink {} => (Kind::Rescue, false),
            Self::AddRescueLink {} => (Kind::Rescue, true),
            Self::FormCluster {} => (Kind::Form, true),
            Self::Join { .. } | Self::CheckImport(_) | Self::ImportGuests(_) => (Kind::Join, true),
            Self::StopCorosync {} | Self::StopToSeparate { .. } => (Kind::Remove, true),
            Self::LeaveCluster {}
            | Self::Separate { .. }
            | Self::Bury(_)
            | Self::Sweep(_)
            | Self::CleanReferences { .. } => (Kind::Remove, false),
            Self::SetExpectedVotes { .. } => (Kind::Recover, true),
            Self::RequestCertificate { .. }
            | Self::TakeCertificate {}
            | Self::ImportCertificate { .. }
            | Self::StartDevice {}
            | Self::StopDevice {}
            | Self::PutDeviceAway {} => (Kind::Qdevice, true),
            Self::RestartCorosync {} => (Kind::Restart, true),
            Self::SealAuthkey { .. }
            | Self::ReceiveAuthkey { .. }
            | Self::MakeAuthkey { .. }
            | Self::LayAuthkey {} => (Kind::Authkey, false),
            Self::ExchangeAuthkey { .. } => (Kind::Authkey, true),
            Self::WriteDatacenterConfig(_) => (Kind::Datacenter, true),
            Self::DisarmHa {} | Self::ArmHa {} => (Kind::Ha, true),
            Self::RefreshStaleConfig {} | Self::Reload {} => (Kind::Refresh, true),
            Self::Repair(action) => action.kind(),
            Self::EditHost(action) => action.kind(),
        }
    }

    /// The hosts for which this action encrypts a secret, with their public keys.
    pub fn receivers(&self) -> impl Iterator<Item = (&HostName, &String)> {
        let (one, several) = match self {
            Self::SealAuthkey { to, recipient } => (Some((to, recipient)), None),
            Self::MakeAuthkey { receivers } => (None, Some(receivers)),
            _other => (None, None),
        };
        one.into_iter().chain(several.into_iter().flatten())
    }
}
