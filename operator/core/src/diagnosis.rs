//! Problems of a cluster that the operator does not manage yet, each with its manual repair.
//!
//! `import` finds them in the agents' reports, `adopt` over SSH, and `pvecm-agent doctor` on one
//! host.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::ids::NodeName;
use crate::qdevice::DeviceView;

/// A problem. Its `Display` names the repair.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Problem {
    /// A node is in the nodelist, but not in the membership.
    Offline(NodeName),
    /// A node is in the nodelist, but its join never finished.
    NeverJoined(NodeName),
    /// The running nodes have no quorum.
    NoQuorum {
        /// The votes of the running nodes.
        votes: u32,
        /// Whether corosync.conf has a QDevice.
        has_qdevice: bool,
    },
    /// /etc/pve/nodes has a directory of a node that is not in the nodelist.
    LeftoverDirectory {
        /// The directory's name.
        node: NodeName,
        /// The number of guest configurations in it.
        guests: usize,
    },
    /// corosync-qdevice does not match corosync.conf.
    Qdevice {
        /// The mismatch.
        fault: QdeviceFault,
        /// The hosts that have it.
        hosts: Vec<String>,
    },
}

/// How corosync-qdevice on one node differs from corosync.conf.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum QdeviceFault {
    /// The QDevice is configured, but the node has no certificate.
    NoCertificate,
    /// The QDevice is configured, but the daemon is stopped or disabled.
    Stopped,
    /// The daemon runs, but gets no vote.
    NoVote,
    /// No QDevice is configured, but the daemon is enabled or runs.
    DaemonLeft,
    /// Only the certificate is left.
    CertificateLeft,
}

impl QdeviceFault {
    /// Judges a node on which corosync runs.
    #[must_use]
    pub const fn of(is_configured: bool, device: &DeviceView) -> Option<Self> {
        let DeviceView { enabled, alive, casts, .. } = *device;
        match (is_configured, device.certificate.is_some()) {
            (true, _) if enabled && alive && casts => None,
            (true, _) if enabled && alive => Some(Self::NoVote),
            (true, false) => Some(Self::NoCertificate),
            (true, true) => Some(Self::Stopped),
            (false, _) if enabled || alive => Some(Self::DaemonLeft),
            (false, true) => Some(Self::CertificateLeft),
            (false, false) => None,
        }
    }

    fn describe(self, f: &mut fmt::Formatter<'_>, hosts: &str) -> fmt::Result {
        match self {
            Self::NoCertificate => write!(
                f,
                "the QDevice is half removed: corosync.conf expects its votes, but its \
                 certificate is missing on {hosts}; run `pvecm qdevice remove` while all nodes \
                 are online, and then `pvecm qdevice setup ADDRESS` if you need it"
            ),
            Self::Stopped => write!(
                f,
                "corosync.conf expects the QDevice's votes, but corosync-qdevice is stopped or \
                 disabled on {hosts}; run `systemctl enable --now corosync-qdevice` there, or \
                 `pvecm qdevice remove` if you no longer need it"
            ),
            Self::NoVote => write!(
                f,
                "the QDevice gives no vote to {hosts}; check that corosync-qnetd runs and is \
                 reachable on TCP port 5403, or run `pvecm qdevice remove` if it is gone"
            ),
            Self::DaemonLeft => write!(
                f,
                "the QDevice is half removed: corosync.conf has none, but corosync-qdevice is \
                 enabled or running on {hosts}; run `systemctl disable --now corosync-qdevice && \
                 rm -rf /etc/corosync/qdevice` there"
            ),
            Self::CertificateLeft => write!(
                f,
                "the certificate of a former QDevice is left on {hosts}, and would get in the way \
                 of `pvecm qdevice setup`; run `rm -rf /etc/corosync/qdevice` there"
            ),
        }
    }
}

impl Problem {
    /// Returns one problem for each QDevice fault that some of these hosts have.
    pub fn of_qdevice<'a>(
        is_configured: bool,
        hosts: impl IntoIterator<Item = (&'a str, &'a DeviceView)>,
    ) -> Vec<Self> {
        let mut faults: BTreeMap<QdeviceFault, Vec<String>> = BTreeMap::new();
        for (host, device) in hosts {
            if let Some(fault) = QdeviceFault::of(is_configured, device) {
                faults.entry(fault).or_default().push(host.to_owned());
            }
        }
        faults.into_iter().map(|(fault, hosts)| Self::Qdevice { fault, hosts }).collect()
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Offline(node) => write!(
                f,
                "{node} is switched off or cut off from the cluster; switch it on, or check its \
                 network and `systemctl status corosync`; if it is permanently gone, run `pvecm \
                 delnode {node}` on a member"
            ),
            Self::NeverJoined(node) => write!(
                f,
                "{node} is in the nodelist but has not joined, so its vote is missing; run `pvecm \
                 delnode {node}` on a member, and join it again if you need it"
            ),
            Self::NoQuorum { votes, has_qdevice } => {
                // corosync expects the votes of a registered QDevice on top of any lowered value.
                let first = if *has_qdevice { "stop corosync-qdevice and " } else { "" };
                write!(
                    f,
                    "the running nodes have no quorum, so /etc/pve is read-only; bring the \
                     missing nodes back; only if they are permanently off, {first}run `pvecm \
                     expected {votes}` before each `pvecm delnode`"
                )
            }
            Self::LeftoverDirectory { node, guests } => {
                let path = format!("/etc/pve/nodes/{node}");
                write!(f, "{path} is left from a node that is not in the nodelist; ")?;
                if *guests > 0 {
                    write!(
                        f,
                        "move the guest configurations that you need ({guests} in its qemu-server \
                         and lxc) to a member's directory, but never those of HA guests, which HA \
                         recovers itself; then "
                    )?;
                }
                write!(f, "run `cp -r {path} /root/ && rm -r {path}` on a member")
            }
            Self::Qdevice { fault, hosts } => fault.describe(f, &hosts.join(", ")),
        }
    }
}

/// The differences between /etc/pve/nodes and the nodelist.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeDirectories {
    /// The directories of nodes that are not in the nodelist, each with its number of guests.
    pub leftover: BTreeMap<NodeName, usize>,
    /// The offline nodes that have never been members.
    pub never_joined: BTreeSet<NodeName>,
}

impl NodeDirectories {
    /// Compares the directories, each with its number of guests, with the nodelist. `listed` says
    /// for each node whether it is in the membership.
    ///
    /// `pvecm add` creates a node's directory before the node starts. The node creates its
    /// `pve-ssl.pem` only once it has quorum, so that file shows that it has joined.
    pub fn compare(
        directories: &BTreeMap<NodeName, usize>,
        listed: &BTreeMap<NodeName, bool>,
        has_certificate: impl Fn(&NodeName) -> bool,
    ) -> Self {
        let mut leftover = directories.clone();
        leftover.retain(|node, _| !listed.contains_key(node));
        let nodes = |online: bool| listed.keys().filter(move |node| listed[*node] == online);
        let is_new = |node: &&NodeName| {
            directories.get(*node).is_none_or(|guests| *guests == 0)
                && !has_certificate(node)
                && nodes(true).any(&has_certificate)
        };
        Self { leftover, never_joined: nodes(false).filter(is_new).cloned().collect() }
    }

    /// The problem of a listed node that is not in the membership.
    #[must_use]
    pub fn absent(&self, node: &NodeName) -> Problem {
        if self.never_joined.contains(node) {
            Problem::NeverJoined(node.clone())
        } else {
            Problem::Offline(node.clone())
        }
    }

    /// One problem for each leftover directory.
    pub fn leftovers(&self) -> impl Iterator<Item = Problem> {
        let all = self.leftover.iter();
        all.map(|(node, guests)| Problem::LeftoverDirectory { node: node.clone(), guests: *guests })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named<T: Copy>(pairs: &[(&str, T)]) -> BTreeMap<NodeName, T> {
        pairs.iter().map(|(name, value)| (name.parse().unwrap(), *value)).collect()
    }

    #[test]
    fn a_node_has_never_joined_if_it_has_neither_certificate_nor_guests() {
        let directories = named(&[("n1", 0), ("n2", 0), ("n3", 0), ("n4", 1), ("old", 2)]);
        let listed =
            named(&[("n1", true), ("n2", false), ("n3", false), ("n4", false), ("n5", false)]);
        let certified = |node: &NodeName| ["n1", "n2"].contains(&node.as_str());
        let found = NodeDirectories::compare(&directories, &listed, certified);
        assert_eq!(found.leftover, named(&[("old", 2)]));
        assert!(found.never_joined.iter().map(NodeName::as_str).eq(["n3", "n5"]), "{found:?}");
        // Plain corosync hosts have no certificates at all.
        let found = NodeDirectories::compare(&directories, &listed, |_| false);
        assert_eq!(found.never_joined, BTreeSet::new());
    }

    #[test]
    fn the_advice_for_a_leftover_directory_leaves_ha_guests_alone() {
        let problem = Problem::LeftoverDirectory { node: "old".parse().unwrap(), guests: 2 };
        assert!(problem.to_string().contains("never those of HA guests"), "{problem}");
    }
}
