//! The tasks of Proxmox VE that a reboot, or a stop of corosync or pmxcfs, would abort halfway.

const MIGRATION: &str = "a migration";

/// The types of the tasks that copy a guest's data or memory, each with its name. They write the guest's
/// configuration at their end, and leave it locked if they cannot.
const LONG_TASKS: [(&str, &str); 20] = [
    ("vzdump", "a backup"),
    ("qmrestore", "a restore"),
    ("vzrestore", "a restore"),
    ("qmigrate", MIGRATION),
    ("vzmigrate", MIGRATION),
    ("migrateall", MIGRATION),
    ("bulk-migrate", MIGRATION),
    ("qmtunnel", "a migration from another cluster"),
    ("vzmtunnel", "a migration from another cluster"),
    ("qmmove", "a disk move"),
    ("move_volume", "a disk move"),
    ("qmclone", "a clone"),
    ("vzclone", "a clone"),
    ("qmsnapshot", "a snapshot"),
    ("vzsnapshot", "a snapshot"),
    ("qmrollback", "the rollback of a snapshot"),
    ("vzrollback", "the rollback of a snapshot"),
    ("qmdelsnapshot", "the deletion of a snapshot"),
    ("vzdelsnapshot", "the deletion of a snapshot"),
    ("qmsuspend", "a hibernation"),
];

/// A running task that must not be interrupted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LongTask {
    /// Its type in Proxmox VE's list of tasks, such as `vzdump`.
    pub kind: &'static str,
    /// Its name in a sentence, such as `a backup`.
    pub name: &'static str,
}

impl LongTask {
    /// The long ones among the tasks with these types, each type once.
    pub fn among(running: &[String]) -> Vec<Self> {
        let found = LONG_TASKS.into_iter().filter(|(kind, _)| running.iter().any(|it| it == kind));
        found.map(|(kind, name)| Self { kind, name }).collect()
    }

    /// Whether it needs /etc/pve on a second node too. The list of tasks does not name that node.
    pub(crate) fn needs_other_node(self) -> bool {
        self.name == MIGRATION
    }
}
