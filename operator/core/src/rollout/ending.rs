//! Why a change ends. The message is stored in the change's `status.message`.

use super::outcome::Outcome;
use super::wait::{CertificateWait, StagePosition};
use crate::guard::Refusal;
use crate::ids::{ChangeNumber, HostName};

/// Why a change ends.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Ending {
    /// All stages are applied.
    #[error("applied on all hosts")]
    Succeeded,
    /// The next stage is obsolete.
    #[error("{0}")]
    Superseded(SupersededBy),
    /// The current stage has ended without being applied on all hosts.
    #[error("{0}: {1}")]
    InStage(StagePosition, StageEnd),
    /// The stored plan has no stage to release.
    #[error("the change has no stages")]
    NoStages,
}

impl Ending {
    /// The outcome to record.
    pub const fn outcome(&self) -> Outcome {
        match self {
            Self::Succeeded => Outcome::Succeeded,
            Self::Superseded(_) => Outcome::Superseded,
            Self::InStage(_, end) => end.outcome(),
            Self::NoStages => Outcome::Failed,
        }
    }
}

/// Why the next stage of a change is obsolete.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SupersededBy {
    /// A change with a higher number exists.
    #[error("a newer change was created")]
    NewerChange,
    /// The change or its cluster was deleted before the first stage.
    #[error("the change was deleted before it started")]
    Deleted,
    /// The change or its cluster was deleted, and this stage is applied.
    #[error("deleted after {0}")]
    DeletedAfter(StagePosition),
    /// The spec has another generation.
    #[error("the spec changed before the change started")]
    SpecChanged,
    /// The cluster needs a recovery or a rescue link first.
    #[error("quorum or the last working link was lost, and the cluster has to be repaired first")]
    QuorumLost,
    /// The guards refuse the change now.
    #[error("the change was no longer safe to start: {0}")]
    Refused(Box<Refusal>),
    /// A change that waits for approval needs a host that is gone.
    #[error("{0}")]
    HostGone(GoneHost),
    /// The stage with this number needs a host that is gone.
    #[error("stage {0}: {1}")]
    StageHostGone(u32, GoneHost),
    /// A node that the change removes as dead is running.
    #[error("a host that was declared dead is connected again")]
    DeadNodeSeen,
    /// An administrator has withdrawn the declaration for a node that the change removes as dead.
    #[error("a host is no longer declared dead")]
    DeclarationWithdrawn,
    /// High availability is active again.
    #[error("high availability was re-armed after this change had disarmed it")]
    HaRearmed,
    /// High availability became active after planning.
    #[error("the remaining stages need high availability disarmed, which requires a new plan")]
    HaActive,
    /// All members have another corosync.conf.
    #[error("corosync.conf was replaced on all hosts after this change was planned")]
    ConfigReplaced,
    /// One member's local corosync.conf has drifted.
    #[error("a host's local corosync.conf was edited and differs from /etc/pve")]
    LocalConfigEdited,
    /// An administrator has changed the rejected file again, or the member or the link is back.
    #[error("the fault that it was to repair has changed or ended")]
    FaultChanged,
    /// The host on which the change creates a cluster is no longer empty.
    #[error("a host that was to create the cluster now belongs to one")]
    HostNotEmpty,
    /// The planned certificates can no longer be obtained.
    #[error("{0}")]
    CertificatesUnobtainable(CertificateWait),
    /// The edited spec may not need the missing certificates.
    #[error("the spec changed while the change was waiting: {0}")]
    SpecChangedWhileWaiting(CertificateWait),
}

/// Why a stage ends without being applied on all hosts.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StageEnd {
    /// A host has rolled the stage back or refused it, with the host's message.
    #[error("{0}")]
    RolledBack(String),
    /// The stage is neither applied nor rolled back on a host, with the host's message.
    #[error("{0}")]
    Failed(String),
    /// A host has applied a change with this higher number.
    #[error("{} has already applied change {} and rejects older ones", .0, (.1).0)]
    NewerChangeApplied(HostName, ChangeNumber),
    /// A host has applied another plan with the number of this change.
    #[error("{} applied a different change {} before the API server was restored", .0, (.1).0)]
    NumberReused(HostName, ChangeNumber),
    /// All other hosts have applied the stage.
    #[error("{0}")]
    HostGone(GoneHost),
    /// The remaining agents cannot agree on an outcome without the dead hosts.
    #[error("{0}, and the others are too few to decide")]
    MajorityDead(GoneHost),
    /// corosync.conf was edited right after the stage.
    #[error("all hosts confirmed the stage, but corosync.conf has been replaced since")]
    ConfigReplaced,
}

impl StageEnd {
    pub(super) const fn outcome(&self) -> Outcome {
        match self {
            Self::RolledBack(_) => Outcome::RolledBack,
            Self::Failed(_) | Self::MajorityDead(_) => Outcome::Failed,
            Self::NewerChangeApplied(..)
            | Self::NumberReused(..)
            | Self::HostGone(_)
            | Self::ConfigReplaced => Outcome::Superseded,
        }
    }
}

/// A host that may never report on a change.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum GoneHost {
    /// Its `PveHost` was deleted.
    #[error("PveHost {0} was deleted meanwhile")]
    Deleted(HostName),
    /// It is disconnected and declared dead, with the administrator's reason.
    #[error("{0} was declared dead meanwhile ({1})")]
    Dead(HostName, String),
    /// It is disconnected and declared away, with the administrator's reason.
    #[error("{0} was declared away meanwhile ({1})")]
    Away(HostName, String),
}
