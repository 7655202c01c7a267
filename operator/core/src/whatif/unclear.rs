//! Reasons why the quorum of a corosync.conf cannot be predicted.

use crate::conf::lint::Finding;

/// The reason why no prediction can be made from a file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Unclear {
    /// corosync rejects the file.
    #[error("corosync does not start with this file: {0}")]
    Refused(String),
    /// A numeric key has an invalid value.
    #[error("line {line}: `{key}` is `{value}`, which is not a number; corosync rejects the file")]
    NoNumber {
        /// Counted from 1.
        line: usize,
        /// The full path of the key.
        key: String,
        /// As written.
        value: String,
    },
    /// The file has no quorum provider.
    #[error(
        "the file has no `provider: corosync_votequorum`: no votes are counted, and Proxmox VE \
         does not work"
    )]
    NoProvider,
    /// The nodelist is empty.
    #[error("the nodelist is empty")]
    NoNodes,
    /// A node lacks its name or its ID. The model needs both.
    #[error("node {0} of the nodelist has no name or no nodeid; set both")]
    Nameless(usize),
    /// The effect of a key cannot be derived from the file.
    #[error("cannot predict the effect of `{key}`: {why}")]
    NotForetold {
        /// The full path of the key, with its value if that matters.
        key: String,
        /// The reason.
        why: &'static str,
    },
    /// The cluster has no quorum even without a failure.
    #[error(
        "the cluster has no quorum even with all nodes up: it has {present} votes and needs \
         {needed}; see `kubectl pvecm conf lint /etc/pve/corosync.conf`"
    )]
    NeverQuorate {
        /// The total votes.
        present: u64,
        /// The votes needed for quorum. With `wait_for_all`, these are all expected votes.
        needed: u64,
    },
}

pub(super) fn has(findings: &[Finding], code: &str) -> bool {
    findings.iter().any(|found| found.code.name == code)
}
