//! Whether the API server's store is the one that it was.
//!
//! A store that was restored from a backup counts its versions on from there. Watches go on from the version that
//! they had reached, and hear nothing until the store has come there again: hours after a backup of last night.

use kube::Resource;

/// The version of an object that is written again and again, as it was seen last.
#[derive(Debug, Clone, Copy, Default)]
pub struct Revision(Option<u64>);

impl Revision {
    /// Takes in the object as it is now; true: it is older than it was. What has no version in numbers, or is not
    /// there, says nothing.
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
    fn a_store_went_back_when_an_object_is_older_than_it_was() {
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
