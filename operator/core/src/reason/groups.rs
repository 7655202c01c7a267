//! The groups of reasons that a display of the conditions treats alike.

use super::blocker::Blocker;
use super::cause::Cause;
use super::conditions::Reason;

/// The health checks report each of these faults with its cause. A newer [`Cause`] does not
/// belong here, because each of those asks for a decision that no problem mentions.
const SYMPTOMS: &[Reason] = &[
    Reason::Blocker(Blocker::AddressMissing),
    Reason::Blocker(Blocker::AddressNotOnHost),
    Reason::Blocker(Blocker::AuthkeysDiffer),
    Reason::Blocker(Blocker::ConfigUnknown),
    Reason::Blocker(Blocker::HostAway),
    Reason::Blocker(Blocker::HostNotConnected),
    Reason::Blocker(Blocker::HostsDisagree),
    Reason::Blocker(Blocker::LinkNotConnected),
    Reason::Blocker(Blocker::NameMismatch),
    Reason::Blocker(Blocker::NotQuorate),
    Reason::Blocker(Blocker::ReadOnly),
    Reason::DeviceNotVoting,
    Reason::NodeUnhealthy,
];

/// Whether a condition with this reason only repeats a problem that the health checks list.
#[must_use]
pub fn repeats_a_problem(reason: &str) -> bool {
    SYMPTOMS.iter().any(|symptom| symptom.as_str() == reason)
}

/// Whether this reason of `Ready` is a normal step of a change.
#[must_use]
pub fn is_progress(reason: &str) -> bool {
    let steps = [Reason::ChangeInProgress, Reason::WaitingForHost, Reason::KeysNotShared];
    steps.iter().any(|step| step.as_str() == reason) || Cause::TrialsRunning.reason() == reason
}

/// Whether this reason of `Ready` means that an administrator holds back the next change.
#[must_use]
pub fn is_hold(reason: &str) -> bool {
    let holds =
        [Reason::Paused.page(), Reason::DriftReported.page(), Cause::NodeInMaintenance.page()];
    holds.iter().any(|hold| hold.reason == reason)
}
