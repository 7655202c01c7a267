//! The features that only some hosts have: parts of a plan that their agent understands, and build
//! options of their corosync.
//!
//! An agent cannot read a change with an unknown action, probe or value, even if that part is for
//! another host. Two builds can have the same version number, so each agent lists its features in
//! the status of its `PveHost`. Under an older CRD it cannot publish the list and counts as an old
//! agent. That is intended, because the older `PveChange` CRD could not store the plan either.

/// Something that the first agents did not support, or a build option of corosync.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Feature {
    /// Importing a QDevice certificate from a Secret.
    CertificateImport,
    /// Forming a cluster of several nodes in one change.
    JointFormation,
    /// Restoring the running configuration after a manual edit that corosync did not load.
    ConfigRestore,
    /// Bringing back a member that its own corosync.conf or authkey locks out.
    MemberRejoin,
    /// Adding a link while the existing ones are down or lossy.
    RescueLink,
    /// Joining a host with its guests.
    GuestImport,
    /// corosync encrypts by default, and refuses to run unencrypted.
    CorosyncEnforceEncryption,
    /// corosync is 3.2 or later, and was built to allow unencrypted operation.
    CorosyncUnencrypted,
    /// corosync lacks the transports udp and udpu.
    CorosyncWithoutUdpu,
    /// corosync is 3.2 or later, and was built with udp and udpu.
    CorosyncUdpu,
    /// Listing [`Self::Qdevice`] if the host has the package.
    PackageCheck,
    /// Running a QDevice. An agent lists it only while corosync-qdevice is installed.
    Qdevice,
    /// The host was a member and has no corosync.conf, although no change took it out of its
    /// cluster. An agent lists it only then.
    FormerMember,
    /// The repairs of pmxcfs, trust and addresses, and separation without quorum.
    Repairs,
    /// Reading a change that edits the addresses or the name of a host.
    HostEdits,
    /// The history of /etc/pve, and the restore of lost writes.
    FileHistory,
    /// Giving the cluster's corosync.conf to a member that lacks the address listed there.
    RenumberedRejoin,
    /// Reissuing the cluster's certificate authority.
    AuthorityReissue,
}

impl Feature {
    /// The features of this build of the agent.
    pub const ALL: &[Self] = &[
        Self::CertificateImport,
        Self::JointFormation,
        Self::ConfigRestore,
        Self::MemberRejoin,
        Self::RescueLink,
        Self::GuestImport,
        Self::PackageCheck,
        Self::Qdevice,
        Self::Repairs,
        Self::HostEdits,
        Self::FileHistory,
        Self::RenumberedRejoin,
        Self::AuthorityReissue,
    ];

    const OF_COROSYNC: &[Self] = &[
        Self::CorosyncEnforceEncryption,
        Self::CorosyncUnencrypted,
        Self::CorosyncWithoutUdpu,
        Self::CorosyncUdpu,
    ];

    /// The name in `status.features` or `status.corosyncFeatures`. It never changes.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::CertificateImport => "CertificateImport",
            Self::JointFormation => "JointFormation",
            Self::ConfigRestore => "ConfigRestore",
            Self::MemberRejoin => "MemberRejoin",
            Self::RescueLink => "RescueLink",
            Self::GuestImport => "GuestImport",
            Self::CorosyncEnforceEncryption => "enforce_encryption",
            Self::CorosyncUnencrypted => "unencrypted",
            Self::CorosyncWithoutUdpu => "without_udpu",
            Self::CorosyncUdpu => "udpu",
            Self::PackageCheck => "PackageCheck",
            Self::Qdevice => "Qdevice",
            Self::FormerMember => "FormerMember",
            Self::Repairs => "Repairs",
            Self::HostEdits => "HostEdits",
            Self::FileHistory => "FileHistory",
            Self::RenumberedRejoin => "RenumberedRejoin",
            Self::AuthorityReissue => "AuthorityReissue",
        }
    }

    /// The feature with this name. `None` for a feature of a newer agent.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().chain([Self::FormerMember]).find(|feature| feature.name() == name)
    }

    /// The feature that `corosync -v` lists under this name. `None` if no plan depends on it.
    #[must_use]
    pub fn of_corosync(name: &str) -> Option<Self> {
        Self::OF_COROSYNC.iter().copied().find(|feature| feature.name() == name)
    }
}
