//! Why an open change does not advance.

use std::fmt;

use crate::guard::Refusal;
use crate::ids::{ConfigVersion, HostName};
use crate::reason::Cause;

/// The position of a stage in its change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StagePosition {
    /// The stage, counted from 1.
    pub stage: u32,
    /// The number of stages.
    pub stages: usize,
}

impl fmt::Display for StagePosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "stage {} of {}", self.stage, self.stages)
    }
}

/// What an open change waits for.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StageWait {
    /// The current stage is not applied on all hosts yet.
    #[error("{0}: {1}")]
    Running(StagePosition, HostWait),
    /// The stage with this number cannot be released yet.
    #[error("stage {0} waits: {1}")]
    NotReleased(u32, Unready),
}

/// Why the current stage does not count as applied on a host.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum HostWait {
    /// The host works on the stage.
    #[error("{0} is applying the stage")]
    Applying(HostName),
    /// The host is connected, but has no result for the stage.
    #[error("{0} has not reported yet")]
    NotReported(HostName),
    /// The host's agent sends no heartbeat.
    #[error("the agent on {0} is not connected")]
    Disconnected(HostName),
    /// The host has confirmed the stage, but reports another corosync.conf in this directory.
    #[error("{0} does not have version {1} in {2} yet")]
    FileDiffers(HostName, ConfigVersion, &'static str),
    /// The host has confirmed the stage, but its daemon runs another version.
    #[error("corosync on {0} does not run version {1} yet")]
    NotLoaded(HostName, ConfigVersion),
}

/// Why the next stage cannot be released.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Unready {
    /// `rollout.paused` is true.
    #[error("paused")]
    Paused,
    /// A host of the stage has no `PveHost`.
    #[error("PveHost {0} does not exist")]
    HostMissing(HostName),
    /// A host's agent sends no heartbeat.
    #[error("the agent on {0} is not connected")]
    Disconnected(HostName),
    /// No `PveCluster` manages a host.
    #[error("{0} has not been claimed yet")]
    Unclaimed(HostName),
    /// The `PveCluster` with this name manages a host.
    #[error("{0} is managed by PveCluster {1}")]
    ClaimedBy(HostName, String),
    /// A host's `spec.paused` is true.
    #[error("{0} is paused")]
    HostPaused(HostName),
    /// A member's corosync.conf is not the stage's parent.
    #[error("corosync.conf on {0} is not the one that this stage was planned for")]
    ConfigDiffers(HostName),
    /// An HA watchdog runs on a host that the stage may stall.
    #[error("{}", ha_active(.0))]
    HaActive(HostName),
    /// Two members run corosync versions that cannot reload together.
    #[error("{0} and {1} run different corosync versions: finish the upgrade first")]
    CorosyncVersionsDiffer(HostName, HostName),
    /// A host runs the task with this name, and the change stops corosync or pmxcfs.
    #[error("{0} runs {1}, which this change could abort; wait for its end, or stop it")]
    TaskRuns(HostName, &'static str),
    /// A QDevice certificate is missing.
    #[error("{0}")]
    Certificates(CertificateWait),
}

/// Why a QDevice certificate is missing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CertificateWait {
    /// A host has not requested its certificate.
    #[error("{0} has not published its certificate request yet")]
    NotRequested(HostName),
    /// The Secret for an external QNetd cannot be used, with the message that says why.
    #[error("{0}")]
    SecretUnusable(String),
    /// The Secret has changed since the certificate of this host was planned.
    #[error(
        "the Secret now contains the certificates of another QNetd, so {0} cannot get its planned \
         certificate"
    )]
    SecretReplaced(HostName),
    /// The Secret was removed from the spec since the certificate of this host was planned.
    #[error("the spec no longer refers to a Secret, so {0} cannot get its planned certificate")]
    SecretDropped(HostName),
    /// The witness that these hosts asked is gone.
    #[error("the witness that {} asked for certificates has no PveHost", list(.0))]
    WitnessMissing(Vec<HostName>),
    /// The witness that these hosts asked sends no heartbeat.
    #[error(
        "witness {} must sign the certificates of {}, but its agent is not connected",
        .0,
        list(.1)
    )]
    WitnessDisconnected(HostName, Vec<HostName>),
    /// The witness no longer has the CA that these hosts asked.
    #[error("the CA certificate of {} changed after {} requested certificates", .0, list(.1))]
    AuthorityChanged(HostName, Vec<HostName>),
    /// The witness that these hosts asked is paused.
    #[error("witness {} must sign the certificates of {}, but it is paused", .0, list(.1))]
    WitnessPaused(HostName, Vec<HostName>),
    /// The witness has not answered these hosts yet.
    #[error("{} has not signed the certificates of {} yet", .0, list(.1))]
    NotSigned(HostName, Vec<HostName>),
}

impl CertificateWait {
    /// The reason to report if an administrator has to act.
    pub(super) const fn cause(&self) -> Option<Cause> {
        match self {
            Self::SecretUnusable(_) | Self::SecretReplaced(_) | Self::SecretDropped(_) => {
                Some(Cause::SecretUnusable)
            }
            Self::WitnessDisconnected(..) => Some(Cause::HostNotConnected),
            Self::NotRequested(_)
            | Self::WitnessMissing(_)
            | Self::AuthorityChanged(..)
            | Self::WitnessPaused(..)
            | Self::NotSigned(..) => None,
        }
    }

    /// Whether the wait cannot succeed, because the planned CA certificate is gone.
    pub(super) const fn is_hopeless(&self) -> bool {
        matches!(
            self,
            Self::SecretReplaced(_) | Self::SecretDropped(_) | Self::AuthorityChanged(..)
        )
    }
}

fn list(hosts: &[HostName]) -> String {
    hosts.iter().map(HostName::as_str).collect::<Vec<_>>().join(", ")
}

/// The guards' refusal for the same state, whose message says what to do.
fn ha_active(host: &HostName) -> Refusal {
    Refusal::HaActive { host: host.clone() }
}
