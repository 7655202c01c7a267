//! Detects that etcd was restored from a backup.
//!
//! A restored etcd continues from the backup's resource version. Existing watches wait at the
//! higher version that they had reached, and receive no events until etcd gets there again. After a
//! restore of last night's backup, that takes hours.

use kube::Resource;

/// The last seen resource version of an object that is written regularly.
#[derive(Debug, Clone, Copy, Default)]
pub struct Revision(Option<u64>);

impl Revision {
    /// Records the object's resource version, and returns true if it has decreased. A missing
    /// object or a non-numeric version is ignored.
    pub fn went_back(&mut self, object: Option<&impl Resource>) -> bool {
        let version =
            object.and_then(|object| object.meta().resource_version.as_ref()?.parse().ok());
        let Some(now) = version else { return false };
        self.0.replace(now).is_some_and(|before| now < before)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{PveHost, PveHostSpec};

    #[test]
    fn detects_a_decreasing_resource_version() {
        let mut revision = Revision::default();
        let mut at = |version: &str| {
            let mut host = PveHost::new("n1", PveHostSpec::default());
            host.metadata.resource_version = Some(version.to_owned());
            revision.went_back(Some(&host))
        };
        let seen = ["9", "10", "10", "other", "7", "8"].map(&mut at);
        assert_eq!(seen, [false, false, false, false, true, false]);
        assert!(!revision.went_back(None::<&PveHost>));
    }
}
