//! The state of a cluster, from which its conditions are derived. The `Display` of each type is the
//! message of these conditions.

use std::time::Duration;

use super::approval::ApprovalRequest;
use super::ending::Ending;
use super::wait::StageWait;
use crate::guard::Refusal;
use crate::reason::Cause;
use crate::reason::Reason;
use crate::situation::desired::InvalidSpec;

/// The state of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Status {
    /// The planner finds no difference from the spec, with its message.
    #[error("{0}")]
    UpToDate(String),
    /// The `PveCluster` is gone, and it has no open change.
    #[error("the PveCluster was deleted")]
    Deleted,
    /// The operator takes the next step of a change.
    #[error("{0}")]
    Progressing(Progress),
    /// The operator waits for a host, an approval or a retry.
    #[error("{0}")]
    Waiting(WaitReason),
    /// The spec forbids starting a change.
    #[error("{0}")]
    Paused(PauseReason),
    /// An administrator has to act.
    #[error("{0}")]
    Stalled(StallReason),
}

impl Status {
    /// The reason for the conditions.
    pub fn reason(&self) -> Reason {
        match self {
            Self::UpToDate(_) | Self::Deleted => Reason::AsWanted,
            Self::Progressing(_) => Reason::ChangeInProgress,
            Self::Waiting(why) => why.reason(),
            Self::Paused(why) => why.reason(),
            Self::Stalled(why) => why.reason(),
        }
    }

    /// Whether there is no work left.
    pub const fn is_settled(&self) -> bool {
        matches!(self, Self::UpToDate(_) | Self::Deleted)
    }

    /// Whether no change can start, even if the cause may clear by itself.
    pub const fn is_blocked(&self) -> bool {
        matches!(self, Self::Stalled(_) | Self::Waiting(WaitReason::Blocked(..)))
    }
}

/// The step that the operator takes.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Progress {
    /// The planner proposes a change, with its message.
    #[error("{0}")]
    Proposing(String),
    /// Keys or certificates are relayed for the change with this summary.
    #[error("{0}")]
    HandingOff(String),
    /// The stage with this summary is released.
    #[error("{0}")]
    Releasing(String),
    /// The change ends.
    #[error("{0}")]
    Finishing(Ending),
}

/// What the operator waits for.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WaitReason {
    /// The planner lacks a report, with its message.
    #[error("{1}")]
    Blocked(Cause, String),
    /// The open change needs approval.
    #[error("{0}")]
    Approval(Box<ApprovalRequest>),
    /// The open change waits for a host.
    #[error("{0}")]
    Stage(StageWait),
    /// The last change was rolled back a moment ago.
    #[error("{change} was rolled back ({error}); retrying after {} s", .delay.as_secs())]
    RetryBackoff {
        /// The name of that change.
        change: String,
        /// The message of its outcome.
        error: String,
        /// The time between its end and the retry.
        delay: Duration,
    },
    /// The change with this name disarmed high availability, and no watchdog runs yet.
    #[error("waiting for high availability to be re-armed after {0}")]
    HaRearm(String),
    /// A new member still sets up its SSH keys, with its agent's message.
    #[error("{0}")]
    KeysNotShared(String),
    /// Requests to the API server keep failing, with the last error.
    #[error("{0}")]
    ApiError(String),
}

impl WaitReason {
    /// The reason for the conditions.
    pub const fn reason(&self) -> Reason {
        match self {
            Self::Blocked(cause, _) => Reason::Cause(*cause),
            Self::Approval(_) => Reason::WaitingForApproval,
            Self::Stage(_) | Self::HaRearm(_) => Reason::WaitingForHost,
            Self::RetryBackoff { .. } => Reason::RolledBack,
            Self::KeysNotShared(_) => Reason::KeysNotShared,
            Self::ApiError(_) => Reason::ApiError,
        }
    }
}

/// Why the spec forbids starting a change.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PauseReason {
    /// `rollout.paused` holds back a plan, with the planner's message.
    #[error("{0}")]
    Plan(String),
    /// `rollout.paused` holds back the first stage of the open change.
    #[error("{0}")]
    Stage(StageWait),
    /// `rollout.drift` is `Report`, with the planner's message.
    #[error("{0}")]
    DriftReported(String),
}

impl PauseReason {
    /// The reason for the conditions.
    pub const fn reason(&self) -> Reason {
        match self {
            Self::Plan(_) | Self::Stage(_) => Reason::Paused,
            Self::DriftReported(_) => Reason::DriftReported,
        }
    }
}

/// Why an administrator has to act.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StallReason {
    /// The spec breaks a rule.
    #[error("{0}")]
    InvalidSpec(InvalidSpec),
    /// An older `PveCluster` has the same cluster name.
    #[error(
        "PveCluster {owner} already uses the cluster name `{name}`: recreate this PveCluster with \
         another `spec.clusterName` or in another namespace"
    )]
    NameTaken {
        /// The name of the older object.
        owner: String,
        /// The name in corosync.conf.
        name: String,
    },
    /// The planner cannot plan, with its message.
    #[error("{1}")]
    Blocked(Cause, String),
    /// A safety check (guard) refuses the plan.
    #[error("{}", .0.sentence())]
    Refused(Box<Refusal>),
    /// The open change waits for something that does not clear by itself.
    #[error("{1}")]
    Stage(Cause, StageWait),
    /// The last change is neither applied nor rolled back.
    #[error("{change} failed: {error}; fix the cause, and run `{}`", retry_command(.change))]
    Failed {
        /// The name of that change.
        change: String,
        /// The message of its outcome.
        error: String,
    },
    /// All attempts for this spec were rolled back.
    #[error(
        "rolled back{}: {error}; fix the cause, and run `{}`",
        if *.times > 1 { format!(" {} times, last error", .times) } else { String::new() },
        retry_command(.change)
    )]
    RetriesExhausted {
        /// The name of the last change.
        change: String,
        /// The message of its outcome.
        error: String,
        /// The number of attempts.
        times: usize,
    },
    /// A host measured a network path of the last change and refused it.
    #[error("{error}; change the spec, or fix the network and run `{}`", retry_command(.change))]
    UnusablePath {
        /// The name of that change.
        change: String,
        /// The message of its outcome.
        error: String,
    },
    /// A new member could not set up its SSH keys, with its agent's message.
    #[error("{0}")]
    KeySharingFailed(String),
    /// The `PveCluster` or a change cannot be read, with the error.
    #[error("{0}")]
    ObjectUnreadable(String),
    /// The operator hit a bug, with the error.
    #[error("{0}")]
    InternalError(String),
}

impl StallReason {
    /// The reason for the conditions.
    pub fn reason(&self) -> Reason {
        match self {
            Self::InvalidSpec(_) => Reason::InvalidSpec,
            Self::NameTaken { .. } => Reason::NameTaken,
            Self::Blocked(cause, _) | Self::Stage(cause, _) => Reason::Cause(*cause),
            Self::Refused(refusal) => Reason::Cause(refusal.cause()),
            Self::Failed { .. } => Reason::Failed,
            Self::RetriesExhausted { .. } | Self::UnusablePath { .. } => Reason::RolledBack,
            Self::KeySharingFailed(_) => Reason::KeySharingFailed,
            Self::ObjectUnreadable(_) => Reason::ObjectUnreadable,
            Self::InternalError(_) => Reason::InternalError,
        }
    }
}

/// A change is named after its cluster.
fn retry_command(change: &str) -> String {
    format!(
        "kubectl pvecm retry {}",
        change.rsplit_once('-').map_or(change, |(cluster, _)| cluster)
    )
}
