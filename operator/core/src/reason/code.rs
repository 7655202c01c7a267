//! Every kind of problem, with its severity, its effect and the symptoms that it explains.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::reason::Page;

/// How urgent a problem is, the most urgent first.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub enum Severity {
    /// The cluster has no quorum because of it, has quorum twice, or has lost changes to /etc/pve.
    Critical,
    /// Something does not work.
    Warning,
    /// Everything works, but the cluster survives fewer failures than it could.
    Risk,
}

/// The part of a cluster that a problem breaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// A node is not in the membership.
    Absence,
    /// A link does not carry corosync's traffic.
    Link,
    /// A node's /etc/pve does not work.
    Files,
    /// The nodes do not get the QDevice's vote.
    Vote,
    /// Neither the membership nor /etc/pve is affected.
    Other,
}

/// Defines the codes from one table. A row has the severity, the effect, the symptoms on the same
/// node, those on any node, and the help text.
macro_rules! codes {
    ($($name:ident $(= $number:literal)?: $severity:ident, $effect:ident, [$($here:ident),*],
        [$($anywhere:ident),*], $means:literal;)+) => {
        /// The kind of a problem. Its name appears in the API, so it can never change. Problems of
        /// one severity are listed in this order.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum Code {
            $(#[doc = $means] $name $(= $number)?,)+
            /// A newer agent has reported a problem that this version does not know.
            #[serde(other)]
            Unrecognised = 79,
        }

        impl Code {
            /// All codes of this version.
            pub const ALL: &[Self] = &[$(Self::$name),+];

            /// The help text.
            pub const fn page(self) -> &'static Page {
                const ACT: &str = "`kubectl pvecm status CLUSTER` shows the values and the next step.";
                match self {
                    $(Self::$name => {
                        &Page { reason: stringify!($name), means: $means, prevents: "", act: ACT }
                    })+
                    Self::Unrecognised => &Page {
                        reason: "Unrecognised",
                        means: "A newer agent has reported a problem that this version does not know.",
                        prevents: "",
                        act: ACT,
                    },
                }
            }

            /// The severity in a cluster that has quorum.
            pub const fn severity(self) -> Severity {
                match self {
                    $(Self::$name => Severity::$severity,)+
                    Self::Unrecognised => Severity::Warning,
                }
            }

            /// What it breaks.
            pub const fn effect(self) -> Effect {
                match self {
                    $(Self::$name => Effect::$effect,)+
                    Self::Unrecognised => Effect::Other,
                }
            }

            /// The symptoms on its own node, and those on any node.
            pub(crate) const fn symptoms(self) -> (&'static [Self], &'static [Self]) {
                match self {
                    $(Self::$name => (&[$(Self::$here),*], &[$(Self::$anywhere),*]),)+
                    Self::Unrecognised => (&[], &[]),
                }
            }
        }
    };
}

impl Code {
    /// The name in the API.
    pub const fn name(self) -> &'static str {
        self.page().reason
    }

    pub fn named(name: &str) -> Self {
        Self::ALL.iter().copied().find(|code| code.name() == name).unwrap_or(Self::Unrecognised)
    }

    /// Whether it tells of a reboot in the past, and not of a present state.
    pub const fn is_event(self) -> bool {
        matches!(self, Self::NodeReset | Self::NodeCrashed | Self::ClusterReset)
    }

    /// Whether a spec can hide it. A node that does not work stays listed, unless it is declared away.
    pub const fn can_be_accepted(self) -> bool {
        let stops_node = matches!(self.effect(), Effect::Absence | Effect::Files)
            || matches!(self, Self::DuplicateIdentity | Self::PackageBroken);
        matches!(self, Self::NodeAway)
            || !stops_node && !matches!(self.severity(), Severity::Critical)
    }

    /// Whether it is a failed trial between two nodes, which no other check explains.
    pub const fn is_trial(self) -> bool {
        matches!(self, Self::PortUnreachable | Self::LoginFails | Self::ProxyFails)
    }

    /// Whether it tells of a protection that was switched off for some work, and may be forgotten.
    pub const fn is_suspended_protection(self) -> bool {
        matches!(self, Self::HaStopped | Self::NodeInHaMaintenance | Self::GuestsHeld)
    }

    /// Whether it names a setting that has left the spec and is still active.
    pub const fn is_leftover(self) -> bool {
        matches!(self, Self::SettingLeftover | Self::InsecureLeftover)
    }

    /// Whether finding it takes the reports of several agents, which only the operator has.
    pub const fn needs_operator(self) -> bool {
        matches!(
            self,
            Self::SplitBrain
                | Self::AuthkeyDiffers
                | Self::RunsOldAddresses
                | Self::ClockOffset
                | Self::AgentSilent
                | Self::ChangeWaiting
                | Self::MaintenanceTooLong
                | Self::MaintenanceStopped
                | Self::InsecureLeftover
                | Self::RemovalUnfinished
        )
    }
}

codes! {
    SplitBrain: Critical, Other, [], [Partitioned, QuorumForced],
        "Two partitions have quorum. Each can start the guests of the other.";
    DuplicateIdentity: Warning, Other, [], [],
        "Two machines report as the same host, as after a disk was cloned.";
    NodeRenamed: Warning, Other,
        [HostNameUnresolved, PmxcfsStopped, CertificateMissing, HostKeyChanged, NotEnrolled,
            GuestWithoutConfig, CertificateNotLoaded], [],
        "A member has another host name than its entry in the nodelist, or its rename is unfinished.";

    AddressMissing: Warning, Link,
        [HostNameWrong, MembersAddressStale, TransferAddress, NoRoute, CorosyncStopped, QdeviceNoVote, QnetdUnreachable], [],
        "corosync.conf lists an address for a node that none of its interfaces has.";
    BridgeWithoutPort: Warning, Link, [NoCarrier, InterfaceDown, QdeviceNoVote, QnetdUnreachable], [],
        "The bridge of a link has no physical interface. That may have got a new name.";
    InterfaceDown: Warning, Link, [NoRoute, NoCarrier, TransferAddress], [],
        "The interface of a link is switched off.";
    NoCarrier: Warning, Link, [NoRoute], [],
        "The interface of a link has no signal from the switch.";
    DuplicateAddress: Warning, Link, [LinkLossy, LinkFlaps], [Retransmits],
        "Another machine uses a node's address on a link.";
    WrongPrefix: Warning, Link, [NoRoute], [],
        "A node's prefix length excludes nodes that have it in their own subnet.";
    NoRoute: Warning, Link, [], [],
        "A node has no route to another node's address on a link.";
    PathMtu: Warning, Link, [], [LinkLossy, Retransmits, CorosyncHangs, PmxcfsHangs, PmxcfsOutdated],
        "Small packets pass, but packets that fill the interface's MTU are dropped.";
    RingNameMoved: Warning, Other, [AddressMissing, CorosyncStopped], [],
        "A name in `ringX_addr` does not resolve, or resolves to another address than corosync uses.";

    NodeOffline: Warning, Absence, [], [],
        "A node answers on no link, and its agent does not report.";
    NodeAway: Warning, Absence, [], [],
        "A node is off, and an administrator has declared that.";
    NodeNeverJoined: Warning, Absence, [], [],
        "A node is in the nodelist, but has no cluster configuration.";
    NodeNotConnected: Warning, Absence, [], [],
        "A node answers on the network, but corosync is not connected to it. Only that node can tell why.";
    CorosyncMasked: Warning, Absence, [], [],
        "corosync cannot start on a node, because its unit is masked.";
    CorosyncHeld: Warning, Absence, [], [],
        "The boot check blocks corosync, because the cluster no longer lists the node.";
    AuthkeyMissing: Warning, Absence, [ConfigRefused, CorosyncStopped], [],
        "A node has no /etc/corosync/authkey, so corosync cannot start there.";
    ConfigRefused: Warning, Absence, [CorosyncStopped, ConfigNotLoaded, ConfigDiffers], [],
        "corosync refuses a node's corosync.conf. It cannot start with that file.";
    CorosyncOutdated: Warning, Absence, [], [],
        "corosync exited, because its corosync.conf is older than that of the other members.";
    CorosyncStopped: Warning, Absence, [], [],
        "corosync does not run on a member.";
    CorosyncHangs: Warning, Absence, [PmxcfsHangs, PmxcfsOutdated], [],
        "corosync runs on a node, but does not answer.";
    AuthkeyDiffers: Warning, Absence, [LinkBlocked, NodeNotConnected], [],
        "A node has another authkey than the others.";
    RunsOldAddresses: Warning, Absence, [ConfigNotLoaded], [LinkBlocked, LinkDown, NodeCutOff],
        "An address was edited in corosync.conf, and only some daemons were restarted.";
    ConfigsDisagree: Warning, Absence, [], [LinkBlocked],
        "No node has quorum, and the nodes run different corosync.conf files.";
    NodeCutOff: Warning, Absence, [], [],
        "A node runs, but reaches no other node on any link.";

    LinkBlocked: Warning, Link, [], [],
        "The nodes reach each other on a link, but corosync's packets do not arrive.";
    LinkDown: Warning, Link, [LinkFlaps], [],
        "No packet passes between running nodes on a link.";
    LinkLossy: Warning, Link, [LinkSlow, LinkFlaps], [Retransmits, CorosyncHangs, PmxcfsHangs],
        "A link loses more packets than its limit allows.";
    LinkSlow: Warning, Other, [], [],
        "The latency of a link is above half of its limit.";
    LinkFlaps: Risk, Other, [], [],
        "A link has gone down and come back several times within a week.";
    Retransmits: Warning, Other, [], [],
        "corosync keeps sending messages again, although no link is known to lose packets.";
    Partitioned: Warning, Absence, [], [],
        "Running nodes form separate memberships. Only corosync.conf or a quoted warning may show why.";
    NoQuorum: Critical, Other, [], [],
        "The cluster has no quorum, although no node or link is known to have failed.";

    DiskFull: Warning, Files, [DatabaseDamaged, PmxcfsStopped, PmxcfsHangs, PmxcfsOutdated], [],
        "The disk with a node's config.db is full, so pmxcfs cannot store changes.";
    HostNameUnresolved: Warning, Other, [PmxcfsStopped, MembersAddressStale], [],
        "A node's own name resolves to no usable address. pmxcfs does not start without one.";
    DatabaseDamaged: Warning, Files, [HistoryStopped], [],
        "pmxcfs cannot open a node's config.db.";
    MountPointNotEmpty: Warning, Files, [], [],
        "A file was written to /etc/pve while it was not mounted. pmxcfs does not mount over it.";
    PmxcfsStopped: Warning, Files, [], [],
        "pmxcfs does not run on a node, so it has no /etc/pve.";
    PmxcfsHangs: Warning, Files, [], [],
        "A node's /etc/pve does not answer.";
    PmxcfsOutdated: Warning, Files, [], [],
        "A node has quorum, but its pmxcfs no longer follows the cluster.";
    DiskNearlyFull: Warning, Other, [], [],
        "The disk with a node's config.db is nearly full.";
    ConfigNotLoaded: Warning, Other, [], [],
        "corosync runs another version of corosync.conf than its file has.";
    ConfigDiffers: Warning, Other, [ConfigNotLoaded, LinkBlocked], [],
        "A node's own corosync.conf differs from the one in /etc/pve.";

    QnetdUnreachable: Warning, Vote, [], [QdeviceNoVote],
        "The nodes cannot connect to corosync-qnetd on the witness.";
    QdeviceNoCertificate: Warning, Vote, [], [],
        "corosync.conf has a QDevice, but a node has no certificate for it.";
    QdeviceStopped: Warning, Vote, [], [],
        "corosync.conf has a QDevice, but corosync-qdevice is stopped or disabled on a node.";
    QdeviceNoVote: Warning, Vote, [], [],
        "corosync-qdevice runs on a node, but gets no vote.";

    HostNameWrong: Warning, Other, [MembersAddressStale, CertificateNotLoaded], [],
        "A node's own name resolves to an address that it does not have.";
    MembersAddressStale: Warning, Other, [CertificateNotLoaded], [],
        "pmxcfs announces an address for a node that its name no longer resolves to.";
    ClockOffset: Warning, Other, [CertificateExpired], [],
        "A node's clock differs from the others by a minute or more.";
    SshStopped: Warning, Other, [], [],
        "Nothing listens on a node's SSH port, so a login fails.";
    RootLoginRefused: Warning, Other, [], [],
        "A node's sshd does not let root log in with a key.";
    HostKeyChanged: Warning, Other, [], [],
        "A node's SSH host key is not the one that the cluster has on record.";
    RootKeyUnknown: Warning, Other, [], [],
        "Root's SSH key of a node is not among the cluster's authorized keys.";
    ClusterKeysRefused: Warning, Other, [], [],
        "Root's `authorized_keys` on a node lacks the keys of other nodes.";
    AuthorityExpires: Warning, Other, [CertificateExpired], [],
        "The cluster's certificate authority has expired, or expires within a month.";
    CertificateMissing: Warning, Other, [RootKeyUnknown, ClusterKeysRefused], [],
        "A node's certificate or its key is missing or damaged.";
    CertificateExpired: Warning, Other, [], [],
        "A node's certificate has expired, or expires within a week.";
    DaemonStopped: Warning, Other, [], [HaWithoutMaster],
        "One of Proxmox VE's daemons is enabled on a node, but does not run.";
    StatusDaemonStuck: Warning, Other, [], [],
        "pvestatd runs on a node, but has stopped its updates. A storage that hangs is the usual cause.";
    HaWithoutMaster: Warning, Other, [], [HaStateNotReached],
        "There are HA resources, but no CRM is the master.";
    AgentSilent: Warning, Other, [], [],
        "The agent of a running node does not report.";
    NotEnrolled: Warning, Other, [], [],
        "A running member has no agent that is enrolled.";
    ChangeWaiting: Warning, Other, [], [],
        "A change waits for approval. It is only sent as a notification.";

    TimersTooLong: Risk, Other, [], [],
        "One failure stalls the cluster for so long that the HA watchdog may reset healthy nodes.";
    NoMargin: Risk, Other, [], [],
        "The votes are even and there is no QDevice, so equal halves both lose quorum.";
    TwoNodeOption: Risk, Other, [], [],
        "With `two_node: 1`, both nodes keep quorum when they lose contact.";
    ExpectedVotesSet: Risk, Other, [], [],
        "`expected_votes` in corosync.conf overrides the sum of the nodelist.";
    SingleLink: Risk, Other, [], [],
        "The cluster has only one link.";
    SharedCard: Risk, Other, [], [],
        "Two links of a node use the same network interface.";
    BondMode: Risk, Other, [], [],
        "A link runs over a bond whose mode or LACP rate Proxmox advises against.";
    OldTransport: Risk, Other, [], [],
        "The transport is udp or udpu, which has one link and no encryption.";
    QnetdOnMember: Risk, Other, [], [],
        "corosync-qnetd runs on a member, so its vote fails together with that node.";
    QdeviceLeftover: Risk, Other, [], [],
        "corosync.conf has no QDevice, but corosync-qdevice is enabled on a node.";
    RebootPending: Risk, Other, [], [],
        "A node would start another kernel than the one that it runs.";
    MixedVersions: Risk, Other, [], [],
        "The nodes run different releases of corosync or Proxmox VE.";
    LeftoverDirectory: Risk, Other, [], [],
        "/etc/pve/nodes has the directory of a node that is not in the nodelist.";

    // A caller may cast a code to its number. 79 was released for `Unrecognised`, which serde needs
    // last, so newer codes follow here.
    MaintenanceTooLong = 80: Warning, Other, [], [],
        "A node has been in maintenance for more than an hour, or a guest or Ceph daemon is not back \
         15 minutes after it. The node's problems are notified again.";
    GuestChangesLost: Critical, Other, [], [],
        "Databases that were changed apart have met, and pmxcfs has dropped changes to guests.";
    FileChangesLost: Critical, Other, [], [],
        "Databases that were changed apart have met, and pmxcfs has dropped changes to other files.";
    QuorumForced: Warning, Other, [], [],
        "A partition has quorum only because `pvecm expected` has lowered the expected votes.";
    PmxcfsLocal: Warning, Files, [], [],
        "A member runs `pmxcfs -l`, so its /etc/pve diverges from the cluster's.";
    HistoryStopped: Warning, Other, [], [],
        "A node cannot record the history of /etc/pve, for example because its disk is nearly full.";
    HistoryShortened: Risk, Other, [], [],
        "A node's history of /etc/pve lacks versions that are younger than its period.";
    AgentStateLost: Warning, Other, [], [],
        "The state file of a node's agent was damaged. The agent changes nothing until it knows that no change is running.";
    DiskReadOnly: Warning, Files,
        [DiskFull, DiskNearlyFull, DatabaseDamaged, PmxcfsStopped, PmxcfsHangs, PmxcfsOutdated, HistoryStopped], [],
        "The file system with a node's config.db is read-only, so pmxcfs cannot store changes.";
    BondDegraded: Warning, Other, [], [],
        "An interface of the bond below a link has no signal. The link works through another one.";
    WrongRoute: Warning, Link, [], [],
        "A node sends the packets of a link through another interface, such as that of a VPN.";
    LinksCrossed: Warning, Other, [], [],
        "A node has the addresses of two links on each other's interfaces, so both links need both cables.";
    TransferAddress: Warning, Other, [], [],
        "A node has no address, or several, in the network for migration or replication.";
    PortUnreachable: Warning, Other, [], [],
        "A member gets no answer from the port for SSH or for the web interface of another member.";
    LoginFails: Warning, Other, [], [],
        "Root's SSH login from one node to another was tried and failed. The problem quotes both ends.";
    ProxyFails: Warning, Other, [], [],
        "The web interface's connection to another node was tried and failed. The problem quotes both ends.";
    HaStalled: Warning, Other, [], [],
        "A node has HA guests, but its LRM writes no status, or HA's status or resources cannot be read.";
    GuestsNotStarted: Warning, Other, [], [],
        "A node has guests that start at boot, but that start has failed, for example without /etc/pve.";
    HaStopped: Risk, Other, [], [],
        "The LRM is stopped on all nodes, as before work on the network, or HA is disarmed. No guest is recovered. With HA resources, it becomes a warning after an hour.";
    HostOverloaded: Risk, Other, [], [],
        "A change has failed because a host was late, and a node has far more work than cores.";
    NodeReset: Risk, Other, [], [],
        "The HA watchdog has reset a node. The problem lists what led to that, and stays for three days.";
    NodeCrashed: Risk, Other, [], [],
        "A node went down without a shutdown, as in a crash or a power cut. It stays for three days.";
    ClusterReset: Risk, Other, [], [],
        "All nodes were reset together, or went down together. It stays for three days.";
    GuestRunsTwice: Critical, Other, [GuestWithoutConfig], [HaStateNotReached],
        "A guest runs on two nodes, which destroys a disk that both use.";
    FilesDeleted: Critical, Other, [],
        [GuestWithoutConfig, HaStateNotReached, CertificateMissing, HostKeyChanged, RootKeyUnknown,
            ClusterKeysRefused, LoginFails, ProxyFails],
        "Guests have vanished with a node's directory in /etc/pve, or with an older config.db. The history has the files.";
    GuestWithoutConfig: Warning, Other, [], [HaStateNotReached],
        "A guest runs on a node that lacks its configuration, and is not migrating. Or the node cannot check that.";
    HaStateNotReached: Warning, Other, [], [],
        "An HA resource is in the state `error`, or has not reached its requested state for five minutes.";
    SettingLeftover: Risk, Other, [], [],
        "A setting was removed from the spec, but the hosts keep the value that it gave them.";
    InsecureLeftover: Warning, Other, [], [],
        "A setting that switched encryption off was removed from the spec, but the traffic is still unencrypted.";
    RemovalUnfinished: Warning, Other, [], [],
        "A node has left the nodelist, but its machine may still have the cluster's authkey or the other nodes' files.";
    PackageBroken: Warning, Other, [], [],
        "The program of corosync, pmxcfs or corosync-qdevice is missing, is not executable, or lacks a library.";
    DaemonFailed: Warning, Other, [], [HaWithoutMaster],
        "One of Proxmox VE's daemons has failed. The problem quotes its errors, and those of the units that it needs.";
    DatabaseLogDeleted: Warning, Other, [HistoryStopped], [],
        "A program such as `sqlite3` has deleted the write-ahead log of config.db, so a crash would lose a node's latest changes.";
    CertificateNotLoaded: Warning, Other, [], [],
        "A node's pveproxy serves another certificate than /etc/pve has for that node.";
    OutsideCopyFailed: Warning, Other, [], [],
        "The outside copy cannot be brought up to date, for example because its share hangs or is not mounted.";
    CopyRehearsalFailed: Warning, Other, [], [],
        "A node has tried to restore the outside copy on a private pmxcfs, and that has failed.";
    GuestsHeld: Risk, Other, [], [],
        "A copy was restored. No guest starts by HA or at boot, and no job runs, until the administrator says so. It becomes a warning after an hour.";
    OldSystemDisk: Critical, Absence,
        [LinkBlocked, LinkDown, NodeNotConnected, AgentSilent, NotEnrolled, AuthkeyDiffers],
        [LeftoverDirectory],
        "A machine runs the system disk that its node had before the cluster was rebuilt. It can start guests a second time.";
    SharedInterface: Risk, Other, [], [],
        "A link uses the network interface of a storage, of migration or of replication.";
    CopyNotOutside: Warning, Other, [], [],
        "The outside copy is on a system disk, in the cluster's own Ceph, or on a share that a node serves.";
    GuestCannotStart: Risk, Other, [], [],
        "A guest lacks a storage, a bridge or a device on its node, or on a node to which HA would recover it.";
    TooManyGuests: Risk, Other, [], [],
        "A node has more than 4,096 guests, so `whatif` and a maintenance do not know them.";
    StaleEntry: Risk, Other, [], [],
        "A guest has a lock that no task holds, or a job, a storage or an HA rule names a node that is no member.";
    AuthorityRejected: Risk, Other, [], [],
        "The cluster's certificate authority lacks `keyUsage`, so strict clients such as Python 3.13 reject it.";
    HaMaintenanceMode: Warning, Other, [], [],
        "So many nodes are in HA's maintenance mode that HA has no node to recover a guest to.";
    SheetOnNode: Risk, Other, [], [],
        "Root's home directory on a node has a recovery sheet. That file opens the outside copies, and is lost with the node.";
    NodeInHaMaintenance: Risk, Other, [], [],
        "A node is in HA's maintenance mode, so HA recovers no guest to it. It becomes a warning after an hour.";
    MaintenanceStopped: Warning, Other, [], [],
        "An upgrade or a rolling reboot has stopped. It touches no further node until you resume it.";
}
