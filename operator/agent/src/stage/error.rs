//! The errors of a stage on this host. Each message includes its cause, because it is stored and
//! reported as one line.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::str::Utf8Error;

use pvecm_core::conf::ConfError;
use pvecm_core::ids::{HostName, NodeName};
use pvecm_core::net::host_files::EditRefusal;
use pvecm_core::node::boot_check::Idle;
use pvecm_core::node::failure::CheckFailure;
use pvecm_core::pve::ha::{Arming, DisarmObstacle, Ha};
use pvecm_core::pve::history::guest::Refusal;
use pvecm_core::pve::references::OnlyNode;

use super::path_check::PathFault;
use crate::host::encryption::SealError;
use crate::host::guest_import::ImportError;
use crate::host::inventory::InventoryError;
use crate::ports::{CorosyncError, HostError, NoAnswer};

/// The failure of an action, classified by the state in which it leaves the host.
#[derive(Debug, thiserror::Error)]
pub enum ActionError {
    /// Nothing was changed.
    #[error(transparent)]
    NotStarted(StageError),
    /// Something was changed and then rolled back.
    #[error(transparent)]
    RolledBack(StageError),
    /// Something was changed and could not be rolled back.
    #[error(transparent)]
    Failed(StageError),
    /// The action has reached its goal, and has left work that the agent repeats by itself.
    #[error(transparent)]
    Unfinished(StageError),
}

impl ActionError {
    /// The failure without its class.
    pub(crate) fn into_cause(self) -> StageError {
        let (Self::NotStarted(cause)
        | Self::RolledBack(cause)
        | Self::Failed(cause)
        | Self::Unfinished(cause)) = self;
        cause
    }

    /// Classifies a failure by the result of the `step` that was to roll the action back.
    pub(crate) fn after(
        cause: StageError,
        step: &'static str,
        rollback: Result<(), StageError>,
    ) -> Self {
        match rollback {
            Ok(()) => Self::RolledBack(cause),
            Err(error) => Self::Failed(StageError::RollbackFailed {
                cause: Box::new(cause),
                step,
                source: Box::new(error),
            }),
        }
    }
}

/// A failure before anything was changed.
pub(crate) fn not_started(error: impl Into<StageError>) -> ActionError {
    ActionError::NotStarted(error.into())
}

/// Why a check, an action or a rollback failed.
#[derive(Debug, thiserror::Error)]
pub enum StageError {
    /// The history of /etc/pve cannot restore a file.
    #[error(transparent)]
    History(#[from] crate::history::HistoryError),
    /// A node that the cluster has removed cannot become standalone.
    #[error(
        "{0}; this node has left the cluster, and its /etc/pve is read-only until that is fixed"
    )]
    LeftReadOnly(Box<Self>),
    /// The host is not in the state that the stage needs.
    #[error(transparent)]
    Check(#[from] CheckFailure),
    /// An operation on the host failed.
    #[error(transparent)]
    Host(#[from] HostError),
    /// A request to corosync failed.
    #[error(transparent)]
    Corosync(#[from] CorosyncError),
    /// The guests of a node are unknown.
    #[error(transparent)]
    Inventory(#[from] InventoryError),
    /// The rule for guests refuses what the stage would do to one.
    #[error(transparent)]
    Guest(#[from] Refusal),
    /// The guests of a joining host cannot be imported.
    #[error(transparent)]
    Import(#[from] ImportError),
    /// A secret could not be encrypted or decrypted.
    #[error(transparent)]
    Seal(#[from] SealError),
    /// A new network path is unusable.
    #[error(transparent)]
    Path(#[from] PathFault),
    /// A corosync.conf is invalid.
    #[error(transparent)]
    Config(#[from] Box<ConfError>),
    /// An action failed, and so did its rollback.
    #[error("{cause}; {step} failed too: {source}")]
    RollbackFailed {
        /// Why the action failed.
        cause: Box<Self>,
        /// What the rollback does.
        step: &'static str,
        /// Why the rollback failed.
        source: Box<Self>,
    },
    /// A single-host stage contains this action of a group stage.
    #[error("{0} needs a group stage, not a local one")]
    NeedsGroupStage(&'static str),
    /// Another host took the lock on this file.
    #[error("lost the lock on {0}")]
    LostLock(&'static str),
    /// The host would erase the history from which that configuration can be restored.
    #[error(
        "guest {0} runs on {1} without a configuration; run `pvecmctl files restore {0}` there"
    )]
    GuestWithoutConfig(u32, String),

    // corosync.conf and corosync
    /// The stage cannot be rolled back.
    #[error("the stage has no rollback configuration")]
    NoRollbackConfig,
    /// The stage lacks the configuration that corosync is to start with.
    #[error("the stage has no such configuration")]
    NoSuchConfig,
    /// The cluster's file cannot be copied to the disk.
    #[error("/etc/pve/corosync.conf does not exist")]
    NoClusterConf,
    /// Only the boot check can give this host a file that corosync may start with.
    #[error("{}", .0.sentence())]
    MustStayDown(Idle),
    /// corosync ended while the stage waited for it.
    #[error("corosync exited after it was started")]
    CorosyncExited,
    /// corosync or /etc/pve hangs.
    #[error(transparent)]
    NoAnswer(#[from] NoAnswer),
    /// A rescue link did not connect. The message has the rule that a firewall needs.
    #[error("{0}")]
    RescueLinkDown(String),
    /// A rescue did not succeed for this reason, and was not rolled back.
    #[error("{0}; the new link stays, because it connects other members")]
    RescueLinkStays(#[source] Box<Self>),
    /// corosync did not accept the survivors' votes.
    #[error("cannot lower the expected votes: {0}")]
    VotesNotLowered(#[source] CorosyncError),

    // Creating, joining and leaving a cluster
    /// The plan both expects a cluster and creates one.
    #[error("cannot create a cluster in a change that starts from an existing one")]
    ClusterExists,
    /// `pvecm create` was faster.
    #[error("another program created /etc/pve/corosync.conf in the meantime")]
    CreatedMeanwhile,
    /// The rollback of a new cluster would remove another program's file.
    #[error("found a corosync.conf that this stage did not write")]
    ForeignConf,
    /// Replacing the database would lose this guest.
    #[error(
        "the configuration database was not replaced because it contains guest {0}; back up and \
         remove the guests of this host first"
    )]
    DatabaseHasGuest(u32),
    /// The database could not be opened for the check.
    #[error(
        "failed to start `pmxcfs -l` to check the configuration database for guests ({0}); check \
         `journalctl -t pmxcfs`"
    )]
    LocalPmxcfs(#[source] HostError),
    /// It is unknown whether the database belongs to a cluster.
    #[error("failed to read /etc/pve/corosync.conf: {0}")]
    DatabaseUnreadable(#[source] io::Error),
    /// A file to edit is not text.
    #[error("{file}: {source}")]
    NotUtf8 {
        file: &'static str,
        /// The cause.
        source: Utf8Error,
    },
    /// Removing the node would leave a list empty.
    #[error(transparent)]
    OnlyNode(#[from] OnlyNode),

    // Repairs
    /// pve-cluster was started, and /etc/pve is not usable at the deadline.
    #[error(
        "/etc/pve does not work although pve-cluster was started; see `journalctl -u pve-cluster`"
    )]
    PmxcfsDoesNotWork,
    /// A repair for a cluster without quorum is no longer needed on this host.
    #[error("corosync was not restarted, because this host has quorum again")]
    QuorumHasReturned,
    /// The pmxcfs of a member takes no writes.
    #[error("a write to /etc/pve does not end, so pve-cluster may hang on another node")]
    WriteBlocks,
    /// The database may be in order.
    #[error("pmxcfs has not failed to open its database, so that is not replaced")]
    DatabaseNotDamaged,
    /// The damaged database may be the only copy.
    #[error("no other pmxcfs is in a quorate ring with this host, so its database is not replaced")]
    NoOtherDatabase,
    /// /etc/hosts would lead to another machine.
    #[error("{0} is not an address of a listed node {1}")]
    NotAddressOf(IpAddr, NodeName),
    /// The nodes that stay would recover this guest.
    #[error("HA on the other nodes would start {0} a second time")]
    GuestUnderHa(String),
    /// Two machines would be the same node.
    #[error("corosync still reaches the old machine of {0}; power it off")]
    OldMachineRuns(HostName),

    // Addresses and names
    /// The host's files do not allow the edit.
    #[error(transparent)]
    Edit(#[from] EditRefusal),
    /// Why the privileged unit refused an edit or took it back.
    #[error("{0}")]
    HostEdit(String),
    /// That unit did not act on the request.
    #[error("the unit for host edits failed; see `journalctl -u pvecm-agent-host-edit`")]
    HostEditUnit,
    /// The cable of this interface is not connected.
    #[error("{0} has no carrier; check its cable and the switch port")]
    NoCarrier(String),
    /// Another machine has the new address.
    #[error("{0} is in use by the machine with the MAC address {1}; choose another address")]
    AddressInUse(IpAddr, String),
    /// The kernel's addresses are not those of the edit.
    #[error("the kernel has not applied the edit of {0}")]
    AddressNotApplied(IpAddr),
    /// Another node does not answer at its new address.
    #[error(
        "the node at {0} does not answer on {1}; check that both are in the same switch and VLAN"
    )]
    PeerSilent(IpAddr, String),
    /// Packets of the new MTU are lost.
    #[error(
        "packets of the full MTU do not reach {0} on {1}; set the MTU on the switch, or use a lower one"
    )]
    MtuTooLarge(IpAddr, String),
    /// No machine has the gateway's address.
    #[error("the gateway {0} does not answer on {1}; correct `spec.management.gateway`")]
    GatewaySilent(IpAddr, String),
    /// SSH or port 8006 between this node and that one worked before an edit.
    #[error(
        "SSH or port 8006 between this node and {0} fails after the edit ({1}); allow both for the new addresses in the firewalls"
    )]
    PeerCutOff(String, String),
    /// The edit would cut the host off.
    #[error(
        "{what} at {at} does not answer after the edit ({source}); check that it runs, and that the gateway forwards to it"
    )]
    CutOff {
        /// The API server or the witness.
        what: &'static str,
        /// Its address.
        at: SocketAddr,
        /// The cause.
        source: Box<HostError>,
    },
    /// The rename would mix up two nodes.
    #[error("{0} cannot be renamed to {1}: {2}")]
    NotRenamable(NodeName, NodeName, &'static str),
    /// corosync would wait for DNS in its main loop, and lose the token.
    #[error(
        "the DNS server does not answer the reverse lookup of {0} within a second, and corosync would \
         wait for it during the rename; repair DNS, or add {0} to /etc/hosts on this host"
    )]
    SlowLookup(IpAddr),

    // Keys
    /// The change's status has no secret for this host.
    #[error("no secret was encrypted for this host")]
    NoSecret,
    /// A member has no key to hand over.
    #[error("this host has no authkey")]
    NoAuthkey,
    /// A joining host lacks the cluster's key.
    #[error("this host has no authkey yet")]
    AuthkeyNotReceived,
    /// A received key would replace one that is in use.
    #[error("corosync is already running on this host with a different authkey")]
    RunsWithOtherAuthkey,
    /// A rotation began without a new key.
    #[error("no new authkey is staged on this host")]
    NoStagedAuthkey,
    /// The ledger has no fingerprints for the rotation.
    #[error("the stage has no record of the old and the new authkey")]
    NoKeyRecord,
    /// The key changed between the start of a rotation and its checks.
    #[error("the authkey was replaced just before the stage")]
    AuthkeyReplacedBefore,
    /// The installed key is neither the old nor the new one.
    #[error("this host's authkey was replaced outside pvecm-operator")]
    AuthkeyReplacedOutside,
    /// The key to install is gone.
    #[error("the saved copy of the authkey is missing or was changed")]
    AuthkeyCopyChanged,

    // HA
    /// HA did not release its watchdogs before the deadline.
    #[error(
        "high availability was not disarmed in time{}; {}",
        suffix(source.as_ref()),
        why_not_disarmed(*ha)
    )]
    NotDisarmed {
        /// The state of HA at the deadline.
        ha: Ha,
        /// The last error of `ha-manager`.
        source: Option<HostError>,
    },
    /// HA was not armed before the deadline. Has the last error of `ha-manager`.
    #[error("high availability is still disarmed{}; this host keeps retrying", suffix(.0.as_ref()))]
    NotArmed(#[source] Option<HostError>),

    // QDevice
    /// The stage needs this package.
    #[error("the package {0} is not installed on this host")]
    PackageMissing(&'static str),
    /// QNetd does not accept a connection.
    #[error(
        "cannot reach the witness at {at}/tcp ({source}); check that corosync-qnetd runs there; if \
         the Proxmox VE firewall is on, add the rule `OUT ACCEPT -dest {ip} -p tcp -dport {port}` \
         on the nodes and `IN ACCEPT -p tcp -dport {port}` on the witness",
        ip = at.ip(),
        port = at.port()
    )]
    WitnessUnreachable {
        /// QNetd's address.
        at: SocketAddr,
        /// The cause.
        source: HostError,
    },
    /// The change's status has no certificate for this host.
    #[error("no certificate was issued for this host")]
    CertificateNotIssued,
}

impl From<io::Error> for StageError {
    fn from(error: io::Error) -> Self {
        Self::Host(error.into())
    }
}

impl From<ConfError> for StageError {
    fn from(error: ConfError) -> Self {
        Self::Config(Box::new(error))
    }
}

fn suffix(error: Option<&HostError>) -> String {
    error.map(|error| format!(": {error}")).unwrap_or_default()
}

const fn why_not_disarmed(ha: Ha) -> &'static str {
    match (ha.obstacle, ha.arming) {
        (Some(DisarmObstacle::LrmStopped), _) => "pve-ha-lrm is not running on this host",
        (Some(DisarmObstacle::ResourcesBusy), _) => {
            "an HA resource is migrating or waits for recovery, see `ha-manager status`"
        }
        (Some(DisarmObstacle::CrmStopped), _) | (None, Arming::Armed) => {
            "no CRM master has processed the command, see `ha-manager status`"
        }
        (None, Arming::Disarming) => {
            "the LRM of a node has not entered disarm mode, see `ha-manager status`"
        }
        (None, Arming::Disarmed) => "the LRM of this host has not closed its watchdog",
    }
}
