//! Which versions are installed. An upgrade starts corosync anew and not the agent, and hosts with different ones wait for
//! each other.

use super::Agent;
use crate::observe::Installed;

impl Agent {
    /// Reads the versions again where dpkg has noted something since.
    pub(super) fn keep_installed(&mut self) {
        let machine = &*self.host.machine;
        if machine.packages_changed() != self.identity.installed.changed {
            self.identity.installed = Installed::read(machine);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::fake::{FakeHost, MemoryStore};
    use crate::ledger::Book;
    use crate::observe::{Identity, status};
    use crate::encryption::SealingKey;

    #[test]
    fn an_upgrade_is_told_by_an_agent_that_goes_on() {
        let fake = FakeHost::fresh();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let book = Book::open(Arc::new(MemoryStore::default())).unwrap();
        let own = (Identity::default(), key);
        let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, book);
        let mut told = || {
            agent.keep_installed();
            status(&agent.seen, &agent.identity, None).corosync_version
        };
        assert_eq!(told().as_deref(), Some("3"));
        fake.world().upgrades += 1;
        assert_eq!(told().as_deref(), Some("4"));
    }
}
