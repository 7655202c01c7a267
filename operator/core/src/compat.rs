//! Deprecated paths of renamed public items. Nothing in this workspace uses them.

#![allow(deprecated, reason = "keeps the paths of the first release")]

pub(crate) mod diagnosis;

/// The former name of [`crate::rollout::approval`].
#[deprecated(note = "moved to `rollout::approval`")]
pub mod approval {
    use crate::change::Stage;
    pub use crate::rollout::approval::*;

    /// Builds the message of an [`ApprovalRequest`]. `approve` is the command that approves it.
    #[must_use]
    pub fn sentence(
        (name, summary): (&str, &str),
        stages: &[Stage],
        need: Need,
        approve: &str,
    ) -> String {
        ApprovalRequest::new(name, summary, stages, need, approve.to_owned()).to_string()
    }
}

/// The former name of [`crate::qdevice`].
#[deprecated(note = "renamed to `qdevice`")]
pub mod device {
    pub use crate::qdevice::*;

    /// The former name of [`DesiredDevice`].
    pub type WantedDevice = DesiredDevice;
    /// The former name of [`StagedCertificateView`].
    pub type LaidView = StagedCertificateView;
}

/// The former name of [`crate::reason`].
#[deprecated(note = "renamed to `reason`")]
pub mod explain {
    pub use crate::reason::Page;
}

/// The deprecated module that was split into [`crate::join_requirements`] and
/// [`crate::link_quality`].
#[deprecated(note = "split into `join_requirements` and `link_quality`")]
pub mod fitness {
    pub use crate::join_requirements::*;
    pub use crate::link_quality::*;
}

/// The former name of [`crate::node::boot_check`].
#[deprecated(note = "renamed to `boot_check`")]
pub mod gate {
    pub use crate::node::boot_check::*;
}

/// The former name of [`crate::removed_nodes`].
#[deprecated(note = "renamed to `removed_nodes`")]
pub mod leaving {
    pub use crate::removed_nodes::*;
}

/// The former name of [`crate::observed::LastSynced`].
#[deprecated(note = "renamed to `LastSynced`")]
pub type Met = crate::observed::LastSynced;

/// The former name of [`crate::plan::ManagedKeys`].
#[deprecated(note = "renamed to `ManagedKeys`")]
pub type Wishes = crate::plan::ManagedKeys;

/// The former name of [`crate::protocol::AuthkeyState`].
#[deprecated(note = "renamed to `AuthkeyState`")]
pub type KeyWord = crate::protocol::AuthkeyState;

/// The former name of [`crate::whatif::VoteModel`].
#[deprecated(note = "renamed to `VoteModel`")]
pub type Electorate = crate::whatif::VoteModel;

// A type alias would break `use InForce::*`, so this name has no deprecation warning.
pub use crate::protocol::WhichConfig as InForce;

impl crate::change::Action {
    /// The first agent version that may support this action.
    #[deprecated(note = "a version cannot tell two builds apart; use `Action::feature`")]
    #[must_use]
    pub const fn since(&self) -> crate::join_requirements::Release {
        if self.feature().is_some() { [0, 1, 0] } else { [0, 0, 0] }
    }
}

#[cfg(test)]
mod tests {
    use std::any::type_name;

    #[test]
    fn old_paths_name_the_renamed_items() {
        for (old, new) in [
            (type_name::<crate::approval::Need>(), "::Need"),
            (type_name::<crate::device::DeviceView>(), "::DeviceView"),
            (type_name::<crate::device::WantedDevice>(), "::DesiredDevice"),
            (type_name::<crate::device::LaidView>(), "::StagedCertificateView"),
            (type_name::<crate::explain::Page>(), "::Page"),
            (type_name::<crate::fitness::Fitness>(), "::Fitness"),
            (type_name::<crate::fitness::Limits>(), "::Limits"),
            (type_name::<crate::fitness::advice::LinkFigures>(), "::LinkFigures"),
            (type_name::<crate::gate::Verdict>(), "::Verdict"),
            (type_name::<crate::observed::Met>(), "::LastSynced"),
            (type_name::<crate::plan::Wishes>(), type_name::<crate::plan::ManagedKeys>()),
            (type_name::<crate::protocol::InForce>(), "::WhichConfig"),
            (type_name::<crate::protocol::KeyWord>(), "::AuthkeyState"),
            (type_name::<crate::whatif::Electorate>(), "::VoteModel"),
            (std::any::type_name_of_val(&crate::leaving::is_listed), "::is_listed"),
        ] {
            assert!(old.ends_with(new), "{old} does not end with {new}");
        }
    }
}
