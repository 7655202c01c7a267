//! The results of failed checks on one host.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

use ipnet::IpNet;

use super::violation::Violation;
use crate::conf::ConfError;
use crate::ids::{ConfigVersion, HostName, LinkNumber, NodeId, NodeName};
use crate::pve::datacenter::{Traffic, WriteError};
use crate::pve::node_settings::NodeSetting;
use crate::pve::references::ReferenceKind;

/// A file that stages write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ManagedFile {
    /// The cluster's corosync.conf in /etc/pve.
    ClusterConf,
    /// The corosync.conf on this host's disk, which corosync reads.
    LocalConf,
    /// datacenter.cfg in /etc/pve.
    Datacenter,
}

impl fmt::Display for ManagedFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::ClusterConf => "/etc/pve/corosync.conf",
            Self::LocalConf => "/etc/corosync/corosync.conf",
            Self::Datacenter => "/etc/pve/datacenter.cfg",
        })
    }
}

/// Why a stage may not start or continue on this host, or has not taken effect yet.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CheckFailure {
    /// The stage lists this host neither as a member nor as a joiner.
    #[error("the stage does not include this host")]
    NotInStage,
    /// The stage does something other than it declares.
    #[error("{0}; if this repeats, check who else uses pvecm-operator's account")]
    Violation(#[from] Violation),
    /// The stage needs an existing cluster, but its plan starts without one.
    #[error("the stage has no parent configuration")]
    NoParent,
    /// The nodelist cannot be read.
    #[error("cannot parse corosync.conf: {0}")]
    InvalidConfig(#[source] Box<ConfError>),

    // Files
    /// pmxcfs is down.
    #[error("pmxcfs is not mounted at /etc/pve")]
    NotMounted,
    /// pmxcfs has no quorum.
    #[error("/etc/pve is read-only")]
    ReadOnly,
    /// A file does not have the stage's configuration.
    #[error("{file} differs from the expected file with config_version {version}")]
    FileDiffers {
        file: ManagedFile,
        /// The stage's version.
        version: ConfigVersion,
    },
    /// A file was changed after planning.
    #[error("{0} is not the file that the stage starts from")]
    NotParent(ManagedFile),
    /// A file was changed between the start of the stage and its checks.
    #[error("{0} was changed just before the stage")]
    ChangedBeforeStage(ManagedFile),
    /// A file was edited after the checks, and the stage would overwrite that edit.
    #[error("{0} was changed after the checks")]
    ChangedAfterChecks(ManagedFile),
    /// A file has contents that the stage did not write.
    #[error("{0} was changed outside pvecm-operator")]
    ChangedOutside(ManagedFile),
    /// A write succeeded without an effect.
    #[error("{0} is unchanged after the write")]
    UnchangedByWrite(ManagedFile),
    /// The local corosync.conf is from an administrator or from after the stage.
    #[error("/etc/corosync/corosync.conf is none of the stage's configurations")]
    UnknownLocalFile,
    /// A stage that is to restore the running configuration would change something.
    #[error("the stage's corosync.conf is not the running configuration under a higher version")]
    NotRunningConfig,
    /// A host that is to rejoin has quorum, or its pmxcfs runs in local mode.
    #[error("this host is not locked out: it has quorum, or its pmxcfs is not in cluster mode")]
    NotLockedOut,
    /// corosync would not find its own node, or would run alone (facts/corosync.md 9.1).
    #[error("the stage's corosync.conf does not list this host with addresses that it has")]
    NotListedAsItself,
    /// A rescue link would replace a newer file, or change other settings.
    #[error("{0} is missing, is newer than the stage's file, or differs in more than its links")]
    NotOnlyNewLinks(ManagedFile),
    /// The rollback of a rescue link would change other settings.
    #[error("the stage's rollback configuration differs from its file in more than its links")]
    OtherRollbackConfig,
    /// The rollback configuration is on this host's disk already.
    #[error("the rescue link was rolled back, because it did not connect all hosts")]
    RescueRolledBack,

    // The running corosync
    /// corosync is down.
    #[error("corosync is not running")]
    CorosyncNotRunning,
    /// The host is a member without quorum.
    #[error("this host is not in the quorate partition")]
    NotQuorate,
    /// A corosync that was just started has not reached quorum.
    #[error("this host has no quorum")]
    NoQuorumYet,
    /// The running version is not a number.
    #[error("corosync reports no config_version")]
    NoRunningVersion,
    /// This host's corosync has not loaded the configuration.
    #[error("corosync on this host runs version {running}, not {expected}")]
    RunsOtherVersion {
        running: ConfigVersion,
        /// The configuration's version.
        expected: ConfigVersion,
    },
    /// A member has not finished joining the ring.
    #[error("node {0} has not joined yet")]
    MemberNotJoined(NodeId),
    /// A member's corosync has not loaded the configuration.
    #[error("node {node} runs version {}, not {expected}", running.as_deref().unwrap_or("none"))]
    MemberRunsOtherVersion {
        node: NodeId,
        /// Its version in cmap.
        running: Option<String>,
        /// The configuration's version.
        expected: ConfigVersion,
    },
    /// A cmap key does not have the stage's value.
    #[error("running {key} is {}, not {}", quoted(running.as_deref()), quoted(expected.as_deref()))]
    OtherRunningValue {
        key: String,
        /// Its value, if it exists.
        running: Option<String>,
        /// The stage's value, if the key should exist.
        expected: Option<String>,
    },
    /// A key that corosync reads only at startup does not have the stage's value.
    #[error(
        "corosync was started with {key} {}, not {expected}",
        started.as_deref().unwrap_or("(unknown)")
    )]
    OtherStartValue {
        key: String,
        /// Its value, if the agent saw the start.
        started: Option<String>,
        /// The stage's value.
        expected: String,
    },
    /// A reload did not remove the drift of this key.
    #[error("the running value of {0} still differs from corosync.conf")]
    ValueNotReloaded(String),
    /// A reload did not change the running version.
    #[error("the running config_version differs from corosync.conf")]
    VersionNotReloaded,
    /// A link that the stage relies on is down.
    #[error("link {link} to node {node} is not connected")]
    LinkDown {
        link: LinkNumber,
        /// The peer.
        node: NodeId,
    },
    /// The members are not the ones that the stage expects, but these.
    #[error("the membership is {}", joined(.0, ", "))]
    OtherMembership(BTreeSet<NodeId>),
    /// The stage has yet to restart corosync on this host.
    #[error("corosync has not been restarted yet")]
    NotRestartedYet,
    /// The same corosync process runs after a restart.
    #[error("corosync was not restarted")]
    NotRestarted,
    /// A node that was declared powered off is online.
    #[error("node {0} is excluded from the stage but is in the membership")]
    ExcludedNodeIsMember(NodeId),
    /// A node that was declared powered off is starting.
    #[error("node {node} is excluded from the stage but link {link} to it is connected")]
    ExcludedNodeIsConnected { node: NodeId, link: LinkNumber },
    /// The stage can stall the cluster, and HA is armed.
    #[error("high availability is active on this host, and its watchdog could reset it")]
    WatchdogCouldReset,

    // Creating and joining a cluster
    /// The host belongs to another cluster.
    #[error("this host already has a different corosync.conf")]
    HasOtherConfig,
    /// A joiner still has its empty database.
    #[error("pmxcfs has not received the cluster's database")]
    DatabaseNotReceived,
    /// A corosync from an earlier cluster is still running.
    #[error("corosync is already running on this host, without a corosync.conf")]
    RunsWithoutConfig,
    /// HA is active on a standalone host.
    #[error("the HA watchdog is active on this host; wait until HA is idle")]
    WatchdogActive,
    /// Joining would replace the database with this guest.
    #[error("guest {0} is configured on this host and would be lost by joining")]
    GuestWouldBeLost(u32),

    // Removing a node
    /// The cluster needs this host's vote while another node is offline.
    #[error(
        "node {0} is not in the membership; stopping this host too could make the cluster lose \
         quorum"
    )]
    NodeOffline(NodeId),
    /// A node that the stage removes has not stopped.
    #[error("cannot remove {0} from the nodelist because it is still running")]
    RemovedNodeRuns(NodeName),
    /// A guest would be orphaned.
    #[error("guest {guest} is configured on {node}; migrate or remove it")]
    HasGuest {
        /// The guest's ID.
        guest: u32,
        /// The node that leaves.
        node: String,
    },
    /// A job or an HA entry names the node.
    #[error("{} name {node}, among them {name}; remove {node} from them", kind.plural())]
    Referenced {
        /// The kind of entry.
        kind: ReferenceKind,
        /// The first such entry.
        name: String,
        /// The node that leaves.
        node: String,
    },
    /// An SDN setting, a resource mapping or a cron job names the node.
    #[error("{node} is still named in {setting}; remove it there")]
    NamedInSetting {
        /// The first such setting.
        setting: NodeSetting,
        /// The node that leaves.
        node: String,
    },
    /// Two clusters would use this storage.
    #[error(
        "storage {0} is shared with the cluster, and the spec does not allow it to stay shared"
    )]
    SharedStorage(String),
    /// The host cannot archive the cluster's files before it is removed.
    #[error("this host is still in the cluster's nodelist")]
    StillListed,
    /// The host cannot become standalone before it is removed.
    #[error("this host is still in the nodelist together with other nodes")]
    ListedWithOthers,
    /// corosync survived its stop.
    #[error("corosync is still running after it was stopped")]
    CorosyncStillRuns,
    /// pmxcfs survived its stop.
    #[error("/etc/pve is still mounted after pmxcfs was stopped")]
    StillMounted,
    /// A host that became standalone has a cluster configuration again.
    #[error("/etc/pve/corosync.conf reappeared after it was removed")]
    ConfReappeared,
    /// A host that became standalone still waits for quorum.
    #[error("/etc/pve is read-only after pmxcfs was started")]
    ReadOnlyAfterStart,
    /// The files to clean up belong to a node in the nodelist.
    #[error("{0} is a member of the cluster")]
    IsMember(NodeName),
    /// Cleaning up would archive the only configuration of a guest.
    #[error("guest {guest} is still configured on the removed node {node}")]
    GuestOnRemovedNode {
        /// The guest's ID.
        guest: u32,
        node: NodeName,
    },

    // Recovery from lost quorum
    /// The administrator was wrong about a dead node.
    #[error("node {0} is declared dead but is reachable from this host")]
    DeadNodeReachable(NodeId),
    /// This node is a survivor or a member, but not both.
    #[error("the membership differs from the survivors; check node {0}")]
    NotTheSurvivors(NodeId),
    /// corosync runs without votequorum.
    #[error("corosync reports no votes")]
    NoVotes,
    /// The partition does not have the survivors' votes.
    #[error("corosync counts {counted} votes in this partition, not {expected}")]
    OtherVotes {
        /// The votes present.
        counted: u32,
        /// The survivors' votes in the plan.
        expected: u32,
    },
    /// The cluster has regained quorum.
    #[error("this host is in the quorate partition, so no recovery is needed")]
    AlreadyQuorate,

    // datacenter.cfg
    /// The stage has no edit of the file.
    #[error("the stage does not write datacenter.cfg")]
    NoDatacenterWrite,
    /// The file was unreadable when the stage began.
    #[error("/etc/pve/datacenter.cfg cannot be read")]
    DatacenterUnreadable,
    /// The stage's edit does not apply to the file.
    #[error("/etc/pve/datacenter.cfg: {0}")]
    DatacenterEdit(#[source] Box<WriteError>),
    /// The write has not reached this host.
    #[error("/etc/pve/datacenter.cfg still has the old contents")]
    DatacenterNotWritten,
    /// Proxmox VE could not choose this host's address in a network.
    #[error(
        "this host needs exactly one address in the `{}` network {network}, but has {}",
        traffic.key(),
        if found.is_empty() { "none".to_owned() } else { joined(found, " and ") }
    )]
    NotOneAddress {
        /// The traffic that uses the network.
        traffic: Traffic,
        network: IpNet,
        /// This host's addresses in it.
        found: BTreeSet<IpAddr>,
    },

    // Keys
    /// The public key of this recipient differs from the pinned one.
    #[error(
        "refusing to send a secret to {0} because its encryption key has changed; if {0} was \
         reinstalled or its agent purged, remove it from the cluster and let it join again"
    )]
    RecipientKeyChanged(HostName),
    /// corosync's authkey is not the new one.
    #[error("this host does not have the new authkey installed")]
    NewAuthkeyMissing,
    /// A member with another key could still count as connected.
    #[error("waiting to confirm that the links stay connected with the new authkey")]
    AuthkeyUnconfirmed,

    // QDevice
    /// The running configuration has no QDevice to start.
    #[error("cannot start corosync-qdevice because corosync runs without a QDevice")]
    QdeviceNotConfigured,
    /// The running configuration still needs the certificates.
    #[error("corosync on this host still runs with the QDevice")]
    QdeviceStillConfigured,
    /// corosync-qdevice could not authenticate.
    #[error("this host has no certificate from a witness")]
    NoQdeviceCertificate,
    /// corosync-qdevice has not started or has exited.
    #[error("corosync gets no heartbeat from corosync-qdevice")]
    NoQdeviceHeartbeat,
    /// corosync-qdevice is not connected to the witness.
    #[error(
        "corosync-qdevice is running but gets no vote; the witness is unreachable or rejects \
         this host"
    )]
    NoQdeviceVote,
    /// corosync has not noticed that corosync-qdevice stopped.
    #[error("corosync still counts the QDevice's votes")]
    QdeviceStillVotes,
    /// Stopping corosync-qdevice would cost quorum.
    #[error("this host only has quorum with the QDevice's votes; bring the offline nodes back")]
    QdeviceVoteNeeded,
}

fn quoted(value: Option<&str>) -> String {
    value.map_or_else(|| "absent".to_owned(), |value| format!("`{value}`"))
}

fn joined<T: ToString>(items: &BTreeSet<T>, separator: &str) -> String {
    items.iter().map(T::to_string).collect::<Vec<_>>().join(separator)
}
