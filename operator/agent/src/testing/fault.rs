//! The faults that a test can inject into the in-memory host.

use pvecm_core::pve::references::ReferenceKind;

use crate::ports::{DiskFile, Source};

/// A fault that lasts until the test clears it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// The guests' processes cannot be listed.
    ProcessesUnreadable,
    /// A backup of the database cannot be read.
    BackupsUnreadable,
    /// pmxcfs refuses to archive a file of another node.
    ArchiveRefused,
    /// corosync's unit fails to start.
    CorosyncDoesNotStart,
    /// corosync exits right after its start.
    CorosyncExits,
    /// The pmxcfs of a joining host keeps its empty database.
    DatabaseDoesNotArrive,
    /// corosync's unit fails to stop.
    CorosyncDoesNotStop,
    /// An administrator starts both daemons right after corosync's next stop.
    DaemonsStartedOnce,
    /// `corosync -t` rejects every file.
    ConfigRejected,
    /// A source misses every deadline, until its daemon is restarted.
    Hangs(Source),
    /// A write hangs in the node's directory, so /etc/pve hangs once the LRM's status is read.
    DirectoryLocked,
    /// The ring delivers nothing, until corosync is restarted.
    RingStalled,
    /// A reload succeeds without an effect.
    ReloadIgnored,
    /// pmxcfs fails to start in local mode.
    LocalPmxcfsDoesNotStart,
    /// corosync.conf reappears in /etc/pve when pmxcfs starts.
    ConfReappears,
    /// The missing members return while pmxcfs restarts.
    MembersReturnWithPmxcfs,
    /// /etc/pve is read-only even with quorum.
    ReadOnly,
    /// Another program holds every lock in /etc/pve.
    LockHeld,
    /// The list of guests cannot be read.
    GuestsUnreadable,
    /// Writes to datacenter.cfg fail.
    DatacenterUnwritable,
    /// Writes to the file with such references fail.
    ReferencesUnwritable(ReferenceKind),
    /// Writes to corosync's local files fail.
    DiskFull,
    /// Reads of this file fail.
    Unreadable(DiskFile),
    /// Reads of the file at this path fail.
    PathUnreadable(&'static str),
    /// Writes to the authkey fail.
    AuthkeyUnwritable,
    /// The database cannot be copied.
    BackupsFull,
    /// The boot check times out, whatever it found.
    BootCheckTimesOut,
    /// `pvecm updatecerts` fails.
    KeySharingFails,
    /// Nothing listens on port 22.
    NoSshListener,
    /// No interface has carrier.
    NoCarrier,
    /// No CRM processes commands.
    CrmDown,
    /// The HA daemons fail to stop.
    HaDaemonsDoNotStop,
    /// No package is installed, not even corosync-qdevice.
    PackagesMissing,
    /// corosync-qdevice registers and then exits.
    QdeviceExits,
    /// corosync-qdevice does not reach the witness.
    WitnessUnreachable,
    /// corosync still counts the votes of a stopped corosync-qdevice.
    QdeviceVoteLingers,
}
