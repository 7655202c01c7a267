//! The groups of reasons that a display of the conditions treats alike.

use super::cause::Cause;
use super::conditions::Reason;

/// The health checks report each of these faults with its origin. A cause that asks for a decision does
/// not belong here, because no problem mentions that decision.
const SYMPTOMS: &[Reason] = &[
    Reason::Cause(Cause::AddressMissing),
    Reason::Cause(Cause::AddressNotOnHost),
    Reason::Cause(Cause::AuthkeysDiffer),
    Reason::Cause(Cause::ConfigUnknown),
    Reason::Cause(Cause::HostAway),
    Reason::Cause(Cause::HostNotConnected),
    Reason::Cause(Cause::HostsDisagree),
    Reason::Cause(Cause::LinkNotConnected),
    Reason::Cause(Cause::NameMismatch),
    Reason::Cause(Cause::NotQuorate),
    Reason::Cause(Cause::ReadOnly),
    Reason::DeviceNotVoting,
    Reason::NodeUnhealthy,
];

/// Whether a condition with this reason only repeats a problem that the health checks list.
pub fn repeats_a_problem(reason: &str) -> bool {
    SYMPTOMS.iter().any(|symptom| symptom.as_str() == reason)
}

/// Whether this reason of `Ready` is a normal step of a change.
pub fn is_progress(reason: &str) -> bool {
    let steps = [Reason::ChangeInProgress, Reason::WaitingForHost, Reason::KeysNotShared];
    steps.iter().any(|step| step.as_str() == reason) || Cause::TrialsRunning.reason() == reason
}

/// Whether this reason of `Ready` means that an administrator holds back the next change.
pub fn is_hold(reason: &str) -> bool {
    let holds =
        [Reason::Paused.page(), Reason::DriftReported.page(), Cause::NodeInMaintenance.page()];
    holds.iter().any(|hold| hold.reason == reason)
}
