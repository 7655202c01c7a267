//! Why the history cannot record or restore.

use std::io;

use pvecm_core::pve::history::guest::Refusal;

/// Why the history cannot record or restore. No message has the content of a file.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    /// The spec has switched it off.
    #[error("`spec.fileHistory.enabled` is false")]
    Off,
    /// Its bounds are unknown.
    #[error(
        "{0}; the agent rewrites that file once it reaches its server. Without a server, correct it, or \
         delete it to get the default bounds"
    )]
    Settings(#[source] io::Error),
    /// The history leaves the last free space to pmxcfs.
    #[error(
        "the file system of /var/lib/pvecm-agent has less than {0} MiB free; free some space there"
    )]
    DiskNearlyFull(u64),
    /// The versions that have to stay exceed the bound.
    #[error(
        "the present files and the last ones of missing guests need more than {0} MiB; raise `spec.fileHistory.maxSizeMiB`"
    )]
    TooLarge(u64),
    /// The store cannot be read or written.
    #[error(
        "cannot use /var/lib/pvecm-agent/history.db: {0}; if it is damaged, move it away to begin a new history"
    )]
    Store(#[from] rusqlite::Error),
    /// A later release has written the store.
    #[error(
        "/var/lib/pvecm-agent/history.db has format {0}, which this agent does not know; upgrade the agent"
    )]
    NewerFormat(u32),
    /// The database of pmxcfs cannot be read.
    #[error("cannot read /var/lib/pve-cluster/config.db: {0}")]
    Database(#[source] io::Error),
    /// pmxcfs writes to a file that no other process can open.
    #[error(
        "a program such as sqlite3 has opened config.db beside pmxcfs and deleted its write-ahead log, so a \
         crash would lose every later change; run `systemctl restart pve-cluster`"
    )]
    LogDeleted,
    /// No consistent state of /etc/pve could be read.
    #[error(
        "pmxcfs does not run, waits for the cluster's database, or has changed its database during each \
         attempt to read it"
    )]
    NotCurrent,
    /// /etc/pve accepts no write that the cluster would keep.
    #[error("/etc/pve is not writable, because this node has no quorum or pve-cluster is stopped")]
    ReadOnly,
    /// A file is no longer the one that was shown or approved.
    #[error("/etc/pve/{0} has changed meanwhile; run the command again to see the new difference")]
    Changed(String),
    /// The settings would change in another way than was shown or approved.
    #[error(
        "guest {0} was edited, started or stopped meanwhile; run the command again to see the new difference"
    )]
    GuestChanged(u32),
    /// A change names something else than a guest's lost write in that state.
    #[error("{0} is not a lost write of a guest that this host can restore")]
    NotRestorable(String),
    /// A change names a lost deletion of a guest's firewall rules, which its plan does not show.
    #[error(
        "the lost change had deleted /etc/pve/firewall/{0}.fw, which no repair repeats; to delete \
         these rules, run `pvecmctl files restore {0} --lost` on this host"
    )]
    DeletesRules(u32),
    /// A change names an earlier configuration that the history no longer offers.
    #[error("guest {0} has changed since its restore was requested; choose the version again")]
    OfferEnded(u32),
    /// The rule for guests does not allow it.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// Proxmox VE is changing one of the files.
    #[error("{0}; try again when its task has ended")]
    Lock(io::Error),
    /// A lock has expired, or another restore on this host has ended it.
    #[error("the restore has lost one of Proxmox VE's locks before it was complete; run it again")]
    LockLost,
    /// A write to /etc/pve has failed.
    #[error("cannot write {0}")]
    Write(#[source] io::Error),
}
