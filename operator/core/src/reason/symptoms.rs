//! The reasons that say no more than the list of problems does.

use super::conditions::Reason;
use super::obstacle::Blocker;

/// The health checks report each of these faults with its cause. No [`crate::plan::Cause`] belongs
/// here, because each of those asks for a decision that no problem mentions.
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
