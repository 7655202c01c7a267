//! The membership that corosync delivered last.
//!
//! corosync answers a question about quorum at once, but delivers the membership by callback, on
//! another thread. After a start of the agent or of corosync, the answer can come first. Quorum
//! without members would look as if all nodes had left, and a running stage would be rolled back.

use std::collections::BTreeSet;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use pvecm_core::ids::NodeId;

/// The ring ID and the members. Both are empty until corosync has delivered them.
type Ring = (String, BTreeSet<NodeId>);

/// Passes the membership from the thread that listens to corosync to those that query it.
#[derive(Debug)]
pub struct Membership {
    ring: Mutex<Ring>,
    delivered: Condvar,
}

impl Membership {
    pub const fn unknown() -> Self {
        Self { ring: Mutex::new((String::new(), BTreeSet::new())), delivered: Condvar::new() }
    }

    pub fn set(&self, ring: Ring) {
        *self.lock() = ring;
        self.delivered.notify_all();
    }

    pub fn contains(&self, node: NodeId) -> bool {
        self.lock().1.contains(&node)
    }

    /// Returns the membership. If none was delivered yet, it waits for at most `patience`.
    pub fn get(&self, patience: Duration) -> Ring {
        let is_unknown = |(_, members): &mut Ring| members.is_empty();
        let waited = self.delivered.wait_timeout_while(self.lock(), patience, is_unknown);
        waited.unwrap_or_else(PoisonError::into_inner).0.clone()
    }

    fn lock(&self) -> MutexGuard<'_, Ring> {
        self.ring.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reader_waits_for_a_late_membership_but_not_forever() {
        let membership = Membership::unknown();
        assert_eq!(membership.get(Duration::from_millis(1)), Ring::default());
        let ring = ("1.a".to_owned(), BTreeSet::from([NodeId::try_from(1_u32).unwrap()]));
        std::thread::scope(|scope| {
            scope.spawn(|| {
                // Sleep on purpose: the delivery comes after the question.
                std::thread::sleep(Duration::from_millis(50));
                membership.set(ring.clone());
            });
            assert_eq!(membership.get(Duration::from_mins(1)), ring);
        });
    }
}
