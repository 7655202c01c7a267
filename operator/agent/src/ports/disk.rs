//! The files of corosync and pmxcfs on the host's own disk.

use std::io;

use pvecm_core::protocol::Attempt;

/// A file on the host's own disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskFile {
    /// /etc/corosync/corosync.conf, mode 0644.
    Conf,
    /// /etc/corosync/corosync.conf.trial, mode 0644: written and removed to test the disk.
    TrialConf,
    /// /etc/corosync/authkey, mode 0400.
    Authkey,
    /// /etc/corosync/authkey.new, mode 0400: the staged key.
    NewAuthkey,
    /// /etc/corosync/authkey.old, mode 0400: the previous key.
    OldAuthkey,
    /// /etc/hosts, mode 0644.
    Hosts,
    /// /run/pvecm-agent.checked-database, mode 0600: names the database that had no guests of this host.
    CheckedDatabase,
    /// /var/lib/pvecm-agent/outside-copy.json, mode 0600: the settings for the outside copy.
    CopySettings,
    /// /var/lib/pvecm-agent/history.json, mode 0600: the settings for the history of /etc/pve.
    HistorySettings,
    /// /var/lib/pvecm-agent/memory.json, mode 0600: what a later PveCluster takes over.
    ClusterMemory,
    /// /var/lib/pvecm-agent/ha-rules.json, mode 0600: HA's rules and groups before this node left them.
    HaRules,
    /// /var/lib/pvecm-agent/noout.json, mode 0600: the OSDs on which the agent has set `noout`.
    Noout,
    /// /var/lib/pvecm-agent/kept-off.json, mode 0600: the guests whose `onboot` the agent has switched off.
    KeptOff,
    /// /var/lib/pvecm-agent/protections.json, mode 0600: what a removed host's new /etc/pve is to get.
    Protections,
}

impl DiskFile {
    pub(crate) const fn path(self) -> &'static str {
        match self {
            Self::Conf => "/etc/corosync/corosync.conf",
            Self::TrialConf => "/etc/corosync/corosync.conf.trial",
            Self::Authkey => "/etc/corosync/authkey",
            Self::NewAuthkey => "/etc/corosync/authkey.new",
            Self::OldAuthkey => "/etc/corosync/authkey.old",
            Self::Hosts => "/etc/hosts",
            Self::CheckedDatabase => "/run/pvecm-agent.checked-database",
            Self::CopySettings => "/var/lib/pvecm-agent/outside-copy.json",
            Self::HistorySettings => "/var/lib/pvecm-agent/history.json",
            Self::ClusterMemory => "/var/lib/pvecm-agent/memory.json",
            Self::HaRules => "/var/lib/pvecm-agent/ha-rules.json",
            Self::Noout => "/var/lib/pvecm-agent/noout.json",
            Self::KeptOff => "/var/lib/pvecm-agent/kept-off.json",
            Self::Protections => "/var/lib/pvecm-agent/protections.json",
        }
    }
}

/// A file that a repair replaces.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rejected {
    /// /etc/pve/corosync.conf.
    ClusterConf,
    /// /etc/corosync/corosync.conf.
    LocalConf,
    /// /etc/corosync/authkey.
    Authkey,
    /// /etc/hosts.
    Hosts,
    /// /etc/pve/pve-root-ca.pem.
    Authority,
}

/// The host's own disk.
pub trait Disk: Send + Sync {
    /// The bytes; `None`: there is no such file.
    fn read(&self, file: DiskFile) -> io::Result<Option<Vec<u8>>>;
    /// Replaces the file, synced, by a temporary file and a rename.
    fn replace(&self, file: DiskFile, bytes: &[u8]) -> io::Result<()>;
    /// Removes the file, synced; fine when it is not there.
    fn remove(&self, file: DiskFile) -> io::Result<()>;
    /// Renames old backups whose names collide with those of the stage attempt that is just
    /// starting. Change numbers restart when the agent is purged and reinstalled.
    fn keep_older_apart(&self, attempt: Attempt) -> io::Result<()>;
    /// Stores the contents of a file in the backup directory, before a repair replaces it.
    fn keep_rejected(&self, attempt: Attempt, file: Rejected, bytes: &[u8]) -> io::Result<()>;
    /// Moves the database of the stopped pmxcfs to its backup directory, if it exists. An earlier
    /// backup of this attempt is not overwritten.
    fn set_database_aside(&self, attempt: Attempt) -> io::Result<()>;
    /// A text that changes with every write to the database of pmxcfs.
    fn database_stamp(&self) -> io::Result<String>;
    fn has_database_backup(&self, attempt: Attempt) -> io::Result<bool>;
    /// Restores this attempt's database backup, if there is one.
    fn bring_database_back(&self, attempt: Attempt) -> io::Result<()>;
    /// Copies the database of the stopped pmxcfs to the backup directory. Does so once per attempt,
    /// because a retry may find it modified.
    fn copy_database_aside(&self, attempt: Attempt) -> io::Result<()>;
    /// Moves corosync.conf, all authkeys and corosync's ring state to the backup directory, if they
    /// exist.
    fn set_corosync_aside(&self, attempt: Attempt) -> io::Result<()>;
    /// Erases all backups of authkeys and of the QDevice's keys.
    fn erase_corosync_keys(&self) -> io::Result<()>;
    /// Erases all backups of a cluster's database, and the saved files of the other nodes. The guests
    /// of `node` in those databases stay as plain files.
    fn erase_cluster_files(&self, node: &str) -> io::Result<()>;
}
