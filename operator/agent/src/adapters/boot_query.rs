//! The command that a booting host runs on its peers over SSH.

/// Prints the mode of /etc/pve/local, which shows quorum (facts/pve.md 3.4), and both copies of
/// corosync.conf under their names. A host whose corosync is blocked or has never started may have
/// only the first.
pub const QUESTION: &str = "stat --format=%f /etc/pve/local && tail --verbose --lines=+1 \
                            /etc/pve/corosync.conf /etc/corosync/corosync.conf; true";

/// The `authorized_keys` options that restrict a key to the boot check's command.
pub(super) fn asks_only() -> String {
    format!("restrict,command=\"{QUESTION}\"")
}
