//! Releases Proxmox VE's lock on corosync.conf if a stage could not.
//!
//! A writer that is killed, or loses quorum through its own write, leaves the lock behind. Other
//! hosts and `pvecm` would wait two minutes for it (facts/pmxcfs.md 3), which is longer than a
//! stage may take.

use futures::FutureExt;

use crate::agent::{Agent, Work};

impl Agent {
    /// Call only between stages. During a stage the lock may still protect a write.
    pub(crate) fn release_leaked_lock(&mut self) {
        if !(self.observed.writable && self.host.pmxcfs.owes_lock()) {
            return self.unlocking.forget();
        }
        if !self.is_paused_for(Work::Other) && self.unlocking.is_due() {
            let files = self.host.pmxcfs.clone();
            self.host.workers.spawn(async move { drop(files.lock(0).await) }.boxed());
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::monitor::link_quality::tests::{TEXT, member};

    /// Rolling back a recovery from lost quorum makes /etc/pve read-only again, so the writer
    /// cannot release its lock. Every retry would then fail on the leaked lock.
    #[tokio::test]
    async fn releases_a_leaked_lock_once_quorate() {
        let (fake, mut agent) = member(TEXT);
        fake.world().owes_lock = true;
        agent.look().unwrap();
        agent.step().unwrap();
        assert!(fake.comes(|world| !world.owes_lock));
    }
}
