//! Which versions are installed. An upgrade starts corosync anew and not the agent, and hosts with different ones wait for
//! each other.

use super::Agent;
use crate::observe::Installed;

impl Agent {
    /// Reads the versions again where dpkg has noted something since.
    pub(super) fn refresh_packages(&mut self) {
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
    use crate::encryption::SealingKey;
    use crate::fake::{FakeHost, MemoryStore};
    use crate::ledger::LedgerFile;
    use crate::observe::{Identity, status};

    #[test]
    fn an_upgrade_is_told_by_an_agent_that_goes_on() {
        let fake = FakeHost::fresh();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        let own = (Identity::default(), key);
        let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
        let mut told = || {
            agent.refresh_packages();
            status(&agent.observed, &agent.identity, None).corosync_version
        };
        assert_eq!(told().as_deref(), Some("3"));
        fake.world().upgrades += 1;
        assert_eq!(told().as_deref(), Some("4"));
    }
}
