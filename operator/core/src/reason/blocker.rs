//! The released reasons not to plan.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Why nothing can be planned. The variant's name is the reason in the condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Blocker {
    /// The spec names a host that has no `PveHost`.
    HostMissing,
    /// A host's agent sends no heartbeat.
    HostNotConnected,
    /// A host is managed by another `PveCluster`.
    HostClaimed,
    /// A host that has to act is paused.
    HostPaused,
    /// A witness host is listed as a node.
    HostIsWitness,
    /// The machine's host name is not the node's name.
    NameMismatch,
    /// A host that needs the authkey has not published its public key yet.
    SealingKeyMissing,
    /// A joining host has a corosync.conf, or corosync runs there.
    HostNotEmpty,
    /// A joining host has guests.
    GuestsOnJoiner,
    /// The guests of a host that is to join or leave cannot be read.
    GuestsUnknown,
    /// A joining host's name resolves to no usable address, or to one that the host lacks.
    NameNotResolved,
    /// A joining host does not accept SSH connections.
    SshMissing,
    /// sshd on a host that is to join refuses root's key.
    RootLoginRefused,
    /// A joining host's versions are incompatible with the members', or the members' versions
    /// differ.
    VersionsDiffer,
    /// A host's agent does not know an action of the change.
    AgentTooOld,
    /// The clock of a joining host differs from a member's.
    ClocksDiffer,
    /// A host belongs to a cluster with another name.
    ForeignCluster,
    /// Files or running versions differ between hosts or on one host.
    HostsDisagree,
    /// No host has reported the current corosync.conf yet.
    ConfigUnknown,
    /// The current corosync.conf is invalid or ambiguous.
    ConfigNotUnderstood,
    /// A member does not run, is not quorate or sees another membership.
    NotQuorate,
    /// A member's /etc/pve is not writable.
    ReadOnly,
    /// A required link is not connected between every pair of nodes.
    LinkNotConnected,
    /// Some pair of nodes would have no working link left.
    LastLink,
    /// A node has no address for a link.
    AddressMissing,
    /// A host has more than one address in a link's network.
    AddressAmbiguous,
    /// An address in the spec is on no interface of its host.
    AddressNotOnHost,
    /// Two nodes would have the same address.
    AddressTaken,
    /// A node ID in the spec belongs to another node.
    NodeIdTaken,
    /// No node would have a vote.
    NoVotes,
    /// `config_version` is too high to increment.
    VersionExhausted,
    /// The running cluster has a member that this spec never named.
    MemberNotManaged,
    /// The spec names none of the members of the running cluster.
    NobodyStays,
    /// Something in the cluster still refers to a member that is to leave.
    StillReferenced,
    /// A host that becomes standalone would share storages that the administrator has not accepted.
    StorageShared,
    /// A machine that was declared dead is still reachable.
    DeadIsSeen,
    /// A member was declared away (temporarily off), and the pending change needs it.
    HostAway,
    /// The HA watchdog is active on a member during a removal, or on a joining host.
    HaNotIdle,
    /// A link has to move, but all link numbers are in use and no other link connects every pair of
    /// nodes.
    NoSpareLink,
    /// A lossy link has a higher priority than the link that is to replace it.
    LossyLinkPreferred,
    /// The spec asks for another ID for a member.
    NodeIdChangeNotSupported,
    /// HA has to be disarmed, but a host cannot do that.
    HaCannotDisarm,
    /// The `quorum` section has options that the vote arithmetic does not cover.
    QuorumOptionsNotSupported,
    /// Members have different authkeys.
    AuthkeysDiffer,
    /// A member has no authkey, or its agent has not reported it.
    AuthkeyUnknown,
    /// corosync.conf names a key that the operator does not manage.
    AuthkeyElsewhere,
    /// The cluster uses or switches to udp or udpu, and the spec needs something that these lack.
    OldTransport,
    /// The members have not all reported the same datacenter.cfg.
    DatacenterUnknown,
    /// A managed line of datacenter.cfg is invalid for Proxmox VE.
    DatacenterNotUnderstood,
    /// A member lacks exactly one address of its own in the migration or replication network.
    TransferNetworkUnfit,
    /// The spec sets `replication`, and a member's pve-cluster is too old to read it.
    ReplicationNotSupported,
    /// The host that is named as witness has another role.
    NotAWitness,
    /// QNetd does not run on the witness yet.
    WitnessNotReady,
    /// The witness votes for another cluster of the same name.
    DeviceNameTaken,
    /// The Secret with the certificates for a QNetd cannot be used.
    SecretUnusable,
    /// The QDevice does not work with this number of nodes or their votes.
    DeviceUnfit,
    /// A safety check (guard) refuses one of the later changes that the spec needs.
    LaterChangeRefused,
    /// The status of a `PveHost` is invalid.
    HostUnreadable,
    /// A guest ID or a storage of a host that joins with its guests conflicts with the cluster's.
    ImportConflict,
    /// A host has joined, and is about to write its guests into /etc/pve.
    ImportPending,
    /// A host has joined, and cannot write all its guests or storages into /etc/pve.
    ImportFailed,
}

impl fmt::Display for Blocker {
    /// The variant's name.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.reason())
    }
}

/// Who or what can clear a reason for not planning (blocker).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Class {
    /// It clears by itself when an agent reports.
    Waiting,
    /// The hosts or the network have to change. The administrator may have to act.
    Blocked,
    /// The spec has to change.
    Invalid,
}

impl Blocker {
    /// Whether it can end without an edit of the spec.
    #[must_use]
    pub fn is_temporary(self) -> bool {
        self.class() == Class::Waiting
            || matches!(
                self,
                Self::HostNotConnected
                    | Self::HostUnreadable
                    | Self::HostPaused
                    | Self::HostAway
                    | Self::GuestsUnknown
                    | Self::HaNotIdle
                    | Self::HaCannotDisarm
                    | Self::LinkNotConnected
                    | Self::LastLink
                    | Self::NotQuorate
                    | Self::ReadOnly
                    | Self::HostsDisagree
            )
    }

    /// Returns who or what can clear this reason for not planning.
    #[must_use]
    pub const fn class(self) -> Class {
        match self {
            Self::ConfigUnknown
            | Self::SealingKeyMissing
            | Self::AuthkeyUnknown
            | Self::DatacenterUnknown
            | Self::ImportPending
            | Self::WitnessNotReady => Class::Waiting,
            Self::HostMissing
            | Self::HostNotConnected
            | Self::HostUnreadable
            | Self::HostClaimed
            | Self::HostPaused
            | Self::HostIsWitness
            | Self::NameMismatch
            | Self::HostNotEmpty
            | Self::GuestsOnJoiner
            | Self::GuestsUnknown
            | Self::ImportConflict
            | Self::ImportFailed
            | Self::NameNotResolved
            | Self::VersionsDiffer
            | Self::AgentTooOld
            | Self::ClocksDiffer
            | Self::SshMissing
            | Self::RootLoginRefused
            | Self::ForeignCluster
            | Self::HostsDisagree
            | Self::ConfigNotUnderstood
            | Self::NotQuorate
            | Self::ReadOnly
            | Self::LinkNotConnected
            | Self::LastLink
            | Self::NoSpareLink
            | Self::LossyLinkPreferred
            | Self::AddressMissing
            | Self::AddressAmbiguous
            | Self::AddressNotOnHost
            | Self::VersionExhausted
            | Self::HaCannotDisarm
            | Self::HaNotIdle
            | Self::StillReferenced
            | Self::StorageShared
            | Self::DeadIsSeen
            | Self::HostAway
            | Self::MemberNotManaged
            | Self::QuorumOptionsNotSupported
            | Self::AuthkeysDiffer
            | Self::AuthkeyElsewhere
            | Self::OldTransport
            | Self::DatacenterNotUnderstood
            | Self::TransferNetworkUnfit
            | Self::ReplicationNotSupported
            | Self::NotAWitness
            | Self::DeviceNameTaken
            | Self::SecretUnusable => Class::Blocked,
            Self::AddressTaken
            | Self::NodeIdTaken
            | Self::NoVotes
            | Self::NobodyStays
            | Self::NodeIdChangeNotSupported
            | Self::DeviceUnfit
            | Self::LaterChangeRefused => Class::Invalid,
        }
    }
}
