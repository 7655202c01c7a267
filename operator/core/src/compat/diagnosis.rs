//! The list of problems that [`crate::health`] has replaced.

use std::collections::BTreeMap;
use std::fmt;

use crate::ids::NodeName;
use crate::situation::host_faults::{NodeDirectories, QdeviceFault};
use crate::situation::qdevice::DeviceView;

/// A problem. Its `Display` names the repair.
#[deprecated(note = "use `health::find_problems`")]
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

impl QdeviceFault {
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

impl NodeDirectories {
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
