//! Why a change cannot start.

use super::blocker::Blocker;
use super::conditions::Reason;

/// Why a change cannot start. The released enums of reasons cannot grow, so a new reason is a variant
/// here. Its name is the reason in the condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cause {
    /// A released reason names it.
    Released(Reason),
    /// A host has to edit its addresses or its name, and has not allowed that.
    EditsNotAllowed,
    /// A plan gives a host an address or a name that the spec does not ask for.
    EditUnwanted,
    /// The address that a host is to get does not fit its network.
    AddressUnusable,
    /// A host is to give up an address that is still in use.
    AddressInUse,
    /// The MTU of an interface that a link uses is to change.
    InterfaceInUse,
    /// A node is to give up a name that is still in use.
    NameInUse,
    /// A host is to be renamed before its cluster exists.
    RenameNeedsCluster,
    /// The nodes have different corosync.conf files, and none is clearly right.
    ConfigChoiceNeeded,
    /// A repair would merge partitions that have both changed guests.
    MergeLosesGuests,
    /// A node without quorum is to become standalone with a guest that HA manages.
    GuestWouldRunTwice,
    /// A damaged database may have writes that no other node has.
    DatabaseMayBeNewest,
    /// The fault that a repair is for has ended.
    RepairNotNeeded,
    /// The spec lists a member that an administrator has made standalone.
    SeparatedManually,
    /// A node lacks the package corosync-qdevice.
    QdeviceNotInstalled,
    /// The running members have quorum only with a vote of the QDevice that they would lose or lack.
    QuorumNeedsQdevice,
    /// A host's corosync is built to require encryption.
    EncryptionRequired,
    /// A host's corosync is built without the cluster's transport.
    TransportNotBuiltIn,
    /// A node may go down, so no change starts.
    NodeInMaintenance,
    /// A host's status may be from a backup of the API server.
    StatusFromBackup,
    /// A change has ended, and the nodes are trying SSH and the web interface between each other.
    TrialsRunning,
    /// A function that worked before the last change fails after it.
    TrialFailed,
    /// The nodes are searching for other users of an address or a name.
    SearchRunning,
    /// A host has tried an edit on copies of its files, and would refuse it.
    HostRefusesEdit,
    /// The node that is to leave runs the server.
    NodeRunsServer,
    /// A plan would lose a key of corosync.conf that the spec does not manage.
    KeyWouldBeLost,
    /// A node has a `PveHost` to which no agent has ever reported.
    HostNotEnrolled,
    /// A host is to get an address on an interface that it lacks, or that is a port.
    InterfaceUnusable,
}

impl Cause {
    /// The blocker that stands for this cause in the released results of the planner.
    #[doc(hidden)]
    #[must_use]
    pub const fn blocker(self) -> Blocker {
        match self {
            Self::Released(Reason::Blocker(blocker)) => blocker,
            Self::EditsNotAllowed => Blocker::AgentTooOld,
            Self::AddressUnusable | Self::InterfaceUnusable => Blocker::AddressMissing,
            Self::AddressInUse
            | Self::InterfaceInUse
            | Self::NameInUse
            | Self::NodeRunsServer
            | Self::GuestWouldRunTwice => Blocker::StillReferenced,
            Self::RenameNeedsCluster => Blocker::NameMismatch,
            Self::ConfigChoiceNeeded | Self::MergeLosesGuests => Blocker::HostsDisagree,
            Self::SeparatedManually => Blocker::HostNotEmpty,
            Self::QdeviceNotInstalled => Blocker::DeviceUnfit,
            Self::QuorumNeedsQdevice => Blocker::NotQuorate,
            Self::EncryptionRequired => Blocker::VersionsDiffer,
            Self::TransportNotBuiltIn => Blocker::OldTransport,
            Self::StatusFromBackup | Self::TrialsRunning | Self::HostNotEnrolled => {
                Blocker::HostNotConnected
            }
            Self::SearchRunning => Blocker::ConfigUnknown,
            // These concern a change that is planned already.
            Self::Released(_)
            | Self::EditUnwanted
            | Self::KeyWouldBeLost
            | Self::DatabaseMayBeNewest
            | Self::RepairNotNeeded
            | Self::TrialFailed
            | Self::HostRefusesEdit
            | Self::NodeInMaintenance => Blocker::LaterChangeRefused,
        }
    }
}

impl From<Blocker> for Cause {
    fn from(blocker: Blocker) -> Self {
        Self::Released(blocker.into())
    }
}
