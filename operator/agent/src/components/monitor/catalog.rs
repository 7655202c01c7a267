//! Keeps this host's catalog current. pmxcfs counts no changes of firewall files, so they are read
//! again at intervals. That is a job, because it opens a file for each guest.

use std::collections::BTreeSet;
use std::time::Duration;

use pvecm_core::node::inventory::Inventory;
use pvecm_core::node::state::HostState;
use pvecm_core::situation::host_faults::NodeDirectories;
use pvecm_crds::host::HostCatalog;
use tokio::time::Instant;

use crate::components::env::Env;
use crate::host::catalog::read_catalog;
use crate::host::job::Job;

/// A standalone host is probably being prepared for its join. A member is idle for years.
const STANDALONE_INTERVAL: Duration = Duration::from_secs(5);
const MEMBER_INTERVAL: Duration = Duration::from_secs(30);
/// A read opens each guest's file, so a member with many guests waits this long for each.
const INTERVAL_PER_GUEST: Duration = Duration::from_millis(200);
/// The same after a change or a failure. Reading all the time would slow down Proxmox VE's own writes.
const PAUSE_PER_GUEST: Duration = Duration::from_millis(10);

/// The parts of an observation that a catalog has to agree with.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Database {
    is_clustered: bool,
    inventory: Inventory,
    directories: NodeDirectories,
}

impl Database {
    fn is_current(&self, state: &HostState) -> bool {
        self.is_clustered == state.pmxcfs_conf.is_some()
            && Some(&self.inventory) == state.inventory.as_ref()
            && self.directories.leftover == state.node_directories.leftover
    }

    /// How long a catalog of this database is kept while nothing is seen to change.
    fn interval(&self, is_complete: bool) -> Duration {
        if self.is_clustered && is_complete {
            MEMBER_INTERVAL.max(self.per_guest(INTERVAL_PER_GUEST))
        } else {
            STANDALONE_INTERVAL.max(self.per_guest(PAUSE_PER_GUEST))
        }
    }

    fn per_guest(&self, time: Duration) -> Duration {
        time * u32::try_from(self.inventory.guests.len()).unwrap_or(u32::MAX)
    }
}

/// The last catalog and the running read, each with the database that was observed before it.
#[derive(Debug, Default)]
pub(super) struct CatalogReader {
    last: Option<(Database, HostCatalog, Instant)>,
    job: Job<(Database, HostCatalog)>,
}

impl CatalogReader {
    /// Collects a result, and starts the next read if it is due.
    pub fn update(&mut self, env: &Env) {
        if let Some((database, catalog)) = self.job.collect() {
            self.last = Some((database, catalog, Instant::now()));
        }
        let Some(inventory) = env.state.inventory.as_ref().filter(|_| self.is_due(&env.state))
        else {
            return;
        };
        let directories = env.state.node_directories.clone();
        let removed: BTreeSet<_> = directories.leftover.keys().map(ToString::to_string).collect();
        let is_clustered = env.state.pmxcfs_conf.is_some();
        let host = env.host.clone();
        let database = Database { is_clustered, inventory: inventory.clone(), directories };
        self.job.start(&env.host, async move {
            let catalog = match read_catalog(&host, &removed) {
                Ok(catalog) => HostCatalog::from(&catalog),
                Err(error) => HostCatalog::failed(&error.to_string()),
            };
            (database, catalog)
        });
    }

    /// Completes once for each read, when its result can be collected.
    pub async fn ended(&self) {
        self.job.ended().await;
    }

    fn is_due(&self, state: &HostState) -> bool {
        let is_outdated = |(database, catalog, read_at): &(Database, HostCatalog, Instant)| {
            let wait = if database.is_current(state) {
                database.interval(catalog.complete)
            } else if database.is_clustered && state.pmxcfs_conf.is_some() {
                database.per_guest(PAUSE_PER_GUEST)
            } else {
                Duration::ZERO
            };
            read_at.elapsed() >= wait
        };
        !self.job.is_running() && self.last.as_ref().is_none_or(is_outdated)
    }

    /// The catalog, or an incomplete one while the last is of another database. A member's guests
    /// come and go all the time, so it reports its last catalog until it has the next.
    pub fn report(&self, state: &HostState) -> HostCatalog {
        let applies = |database: &Database| {
            database.is_current(state) || database.is_clustered && state.pmxcfs_conf.is_some()
        };
        let last = self.last.as_ref().filter(|(database, ..)| applies(database));
        last.map(|(_, catalog, _)| catalog.clone()).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_in_the_directory_of_a_removed_node_outdates_the_catalog() {
        let mut state = HostState { inventory: Some(Inventory::default()), ..HostState::default() };
        let mut database = Database::default();
        database.directories.leftover.insert("n3".parse().unwrap(), 2);
        for (guests, is_current) in [(2, true), (1, false)] {
            state.node_directories.leftover.insert("n3".parse().unwrap(), guests);
            assert_eq!(database.is_current(&state), is_current);
        }
    }

    #[test]
    fn a_member_with_many_guests_reads_its_catalog_less_often() {
        for (guests, complete, failed) in [(0, 30, 5), (150, 30, 5), (1000, 200, 10)] {
            let inventory = Inventory { guests: (0..guests).collect(), ..Inventory::default() };
            let database = Database { is_clustered: true, inventory, ..Database::default() };
            assert_eq!(database.interval(true), Duration::from_secs(complete));
            assert_eq!(database.interval(false), Duration::from_secs(failed));
        }
    }
}
