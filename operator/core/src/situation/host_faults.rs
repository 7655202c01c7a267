//! Two facts for the checks in [`crate::health`]: the state of corosync-qdevice, and the
//! directories in /etc/pve/nodes.

use std::collections::{BTreeMap, BTreeSet};

use crate::ids::NodeName;
use crate::situation::qdevice::DeviceView;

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
}
