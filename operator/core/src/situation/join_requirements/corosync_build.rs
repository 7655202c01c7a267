//! The build options of a host's corosync (corosync.md 14).
//!
//! An older agent does not report them, and `corosync -v` can fail. corosync 3.2 and later then
//! count as default builds, which allow the least.

use super::{Fitness, version_numbers};
use crate::change::feature::Feature;

/// The first version whose default build requires encryption and has only knet.
const RESTRICTED_SINCE: [u32; 2] = [3, 2];

impl Fitness {
    /// Whether corosync encrypts by default, and refuses to run unencrypted.
    pub(crate) fn enforces_encryption(&self) -> bool {
        self.is_restricted(Feature::CorosyncEnforceEncryption, Feature::CorosyncUnencrypted)
    }

    /// Whether corosync lacks the transports udp and udpu.
    pub(crate) fn lacks_udpu(&self) -> bool {
        self.is_restricted(Feature::CorosyncWithoutUdpu, Feature::CorosyncUdpu)
    }

    fn is_restricted(&self, restriction: Feature, opposite: Feature) -> bool {
        let is_new = |version| version_numbers(version).as_slice() >= RESTRICTED_SINCE.as_slice();
        self.features.contains(&restriction)
            || !self.features.contains(&opposite)
                && self.corosync_version.as_deref().is_some_and(is_new)
    }
}
