//! The reasons for which a change needs approval.

use std::fmt;

use crate::ids::LinkNumber;
use crate::situation::desired::MaxRisk;

/// Why a change needs approval.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// `rollout.approval` is `Manual`.
    Manual,
    /// The risk is above `rollout.maxRisk`.
    Above(MaxRisk),
    /// This kind of change always needs approval, regardless of the rollout settings.
    Always,
    /// The spec is older than one that the hosts have already applied, or they remember that an earlier
    /// `PveCluster` has held changes back.
    Restored,
    /// The change archives or resets the cluster files of a host that was removed from the nodelist
    /// manually.
    RemovedManually,
    /// A member that is declared temporarily off (away) misses the change. Its return with the old
    /// corosync.conf could get the cluster fenced.
    AwayMember,
    /// The change reverts a manual edit of something that the spec does not manage.
    UnmanagedEdit,
    /// A host joins with its guests, and loses the rest of its configuration.
    GuestImport,
    /// Something is gone afterwards, such as the users of a joining host.
    Loss,
    /// The change removes a link that an administrator has added with other tools.
    ForeignLink(LinkNumber),
}

impl fmt::Display for Need {
    /// Writes a clause to embed in a longer message.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Manual => f.write_str("`rollout.approval` is Manual"),
            Self::Above(max) => write!(f, "`rollout.maxRisk` is {max:?}"),
            Self::Always => f.write_str("this kind of change never starts automatically"),
            Self::RemovedManually => f.write_str("pvecm-operator did not remove this node"),
            Self::UnmanagedEdit => {
                f.write_str("the rejected corosync.conf has edits that the spec may not manage")
            }
            Self::GuestImport => {
                f.write_str("the host keeps only its guests and storages when it joins")
            }
            Self::Loss => f.write_str("a host loses settings of its own"),
            Self::ForeignLink(link) => write!(f, "link {link} was not added through the spec"),
            Self::AwayMember => f.write_str(
                "a member is away and will boot with an outdated corosync.conf, which before \
                 corosync 3.1.10-pve3 can hang /etc/pve on all nodes until the HA watchdog resets \
                 them",
            ),
            Self::Restored => f.write_str(
                "the spec was restored from a backup or created again, and lacks a state that the \
                 hosts remember",
            ),
        }
    }
}
