//! Why an agent does not trust a stage.

use crate::change::Risk;

/// A reason to reject a stage: it contains something that the operator's planner never produces.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Violation {
    /// The stage declares a lower risk than it has, which would bypass approval.
    #[error("the stage declares the risk {declared:?}, but its risk is at least {actual:?}")]
    RiskUnderstated {
        /// The risk in the stage.
        declared: Risk,
        /// The lowest risk that its content allows.
        actual: Risk,
    },
    /// The stage was admitted under the approval settings of another cluster.
    #[error("the stage's corosync.conf is not for this host's cluster, {0}")]
    OtherCluster(String),
    /// The stage sets a corosync.conf key that names a file, a command or a local user.
    #[error("the stage sets `{0}` in corosync.conf, which only an administrator may do")]
    PrivilegedKey(String),
    /// The risk of the stage cannot be derived.
    #[error("the stage's corosync.conf is invalid: {0}")]
    InvalidConfig(String),
    /// The stage joins this host without involving the members, which would skip the checks of the
    /// joining host.
    #[error("the stage joins this host without the members")]
    LocalJoin,
}
