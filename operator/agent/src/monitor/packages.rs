//! Keeps the reported package versions current. An upgrade restarts corosync but not the agent, and
//! changes wait while the hosts' versions differ.

use crate::agent::Agent;
use crate::observe::Installed;

impl Agent {
    /// Rereads the versions if dpkg's database has changed.
    pub(crate) fn refresh_packages(&mut self) {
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
    use crate::ledger_file::LedgerFile;
    use crate::observe::{Identity, status};
    use crate::testing::{FakeHost, MemoryStore};

    #[test]
    fn reports_an_upgrade_without_an_agent_restart() {
        let fake = FakeHost::fresh();
        let key = SealingKey::open(&MemoryStore::default()).unwrap();
        let ledger_file = LedgerFile::open(Arc::new(MemoryStore::default())).unwrap();
        let own = (Identity::default(), key);
        let mut agent = Agent::new(fake.host(), "n1".parse().unwrap(), own, ledger_file);
        let mut reported = || {
            agent.refresh_packages();
            status(&agent.observed, &agent.identity, None).corosync_version
        };
        assert_eq!(reported().as_deref(), Some("3"));
        fake.world().upgrades += 1;
        assert_eq!(reported().as_deref(), Some("4"));
    }
}
