//! Determines why corosync is not running on a host that has a corosync.conf.

use super::Held;

/// Why corosync is not running.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Idle {
    /// The agent's check at boot found that this host is no longer a member, and blocks corosync's
    /// start.
    Held(Held),
    /// It exited with code 0, because the other members run a higher `config_version`.
    Outrun {
        /// The version of the other members.
        theirs: u64,
        /// The version on this host's disk.
        mine: u64,
    },
}

impl Idle {
    /// Formats the reason as a message.
    pub fn sentence(&self) -> String {
        match self {
            Self::Held(held) => format!("the boot check blocks corosync: {}", held.because),
            Self::Outrun { theirs, mine } => format!(
                "corosync exited because its corosync.conf is outdated: it has version {mine}, \
                 and the other members run version {theirs}"
            ),
        }
    }
}

/// Fragments of corosync's log lines at startup and on a version mismatch (facts/corosync.md 9.2).
const BEGINS: &str = "Corosync Cluster Engine";
const THEIRS: &str = "Received config version (";
const MINE: &str = ") is different than my config version (";

/// Checks whether the last corosync run in this journal exited because of an outdated version. The
/// journal has the oldest line first.
pub fn outrun(journal: &str) -> Option<Idle> {
    let begins = |line: &&str| line.contains(BEGINS) && line.contains("starting up");
    journal.lines().rev().take_while(|line| !begins(line)).find_map(|line| {
        let (theirs, rest) = line.split_once(THEIRS)?.1.split_once(MINE)?;
        let (mine, _) = rest.split_once(')')?;
        Some(Idle::Outrun { theirs: theirs.parse().ok()?, mine: mine.parse().ok()? })
    })
}
