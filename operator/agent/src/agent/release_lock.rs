//! The part of the loop that gives back Proxmox VE's lock on corosync.conf where a stage could not.
//!
//! A writer that is killed, or loses quorum by what it writes, leaves the lock behind. Every other host, and `pvecm`, would
//! wait two minutes for it (facts/pmxcfs.md 3): longer than a stage may take.

use futures::FutureExt;

use super::{Agent, Work};

impl Agent {
    /// Only between stages: within one the lock still guards a write that may be under way.
    pub(super) fn release_leaked_lock(&mut self) {
        if !(self.observed.writable && self.host.cluster_files.owes_lock()) {
            return self.unlocking.forget();
        }
        if !self.is_paused_for(Work::Other) && self.unlocking.is_due() {
            let files = self.host.cluster_files.clone();
            self.host.workers.spawn(async move { drop(files.lock(0).await) }.boxed());
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::agent::links::tests::{TEXT, member};

    /// Undoing a recovery takes quorum from its writer, and every further try would be undone for want of the lock.
    #[tokio::test]
    async fn a_lock_that_was_left_behind_is_given_back_as_soon_as_there_is_quorum() {
        let (fake, mut agent) = member(TEXT);
        fake.world().owes_lock = true;
        agent.look().unwrap();
        agent.step().unwrap();
        assert!(fake.comes(|world| !world.owes_lock));
    }
}
