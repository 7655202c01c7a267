//! The build options of a host's corosync (corosync.md 14).
//!
//! A restriction counts only if `corosync -v` lists it. The version says nothing, because Proxmox builds
//! corosync 3.2 without the restrictions of its default build.

use super::Fitness;
use crate::situation::join_requirements::Feature;

impl Fitness {
    /// Whether corosync encrypts by default, and refuses to run unencrypted.
    pub(crate) fn enforces_encryption(&self) -> bool {
        self.features.contains(&Feature::CorosyncEnforceEncryption)
    }

    /// Whether corosync lacks the transports udp and udpu.
    pub(crate) fn lacks_udpu(&self) -> bool {
        self.features.contains(&Feature::CorosyncWithoutUdpu)
    }
}
