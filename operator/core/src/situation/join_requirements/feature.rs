//! What only some hosts have: a build option of corosync, a package, or a past in a cluster.

/// An entry of `status.features` or `status.corosyncFeatures` on which a plan depends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Feature {
    /// corosync encrypts by default, and refuses to run unencrypted.
    CorosyncEnforceEncryption,
    /// corosync lacks the transports udp and udpu.
    CorosyncWithoutUdpu,
    /// The package corosync-qdevice is installed.
    Qdevice,
    /// The host was a member and has no corosync.conf, although no change took it out of its cluster.
    FormerMember,
}

impl Feature {
    /// The name in the status. It never changes.
    pub const fn name(self) -> &'static str {
        match self {
            Self::CorosyncEnforceEncryption => "enforce_encryption",
            Self::CorosyncWithoutUdpu => "without_udpu",
            Self::Qdevice => "Qdevice",
            Self::FormerMember => "FormerMember",
        }
    }

    /// The feature with this name. `None` if no plan depends on it.
    pub fn named(name: &str) -> Option<Self> {
        use Feature::{CorosyncEnforceEncryption, CorosyncWithoutUdpu, FormerMember, Qdevice};
        let all = [CorosyncEnforceEncryption, CorosyncWithoutUdpu, Qdevice, FormerMember];
        all.into_iter().find(|feature| feature.name() == name)
    }
}
