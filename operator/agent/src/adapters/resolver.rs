//! Resolves node names on this host.
//!
//! An unresponsive name server blocks for seconds, and the main loop must not block. So callers get
//! the cached result while a background thread refreshes it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::{IpAddr, ToSocketAddrs as _};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

/// The files that control name resolution. DNS answers can change without them, so the cache also
/// expires.
const FILES: [&str; 3] = ["/etc/hosts", "/etc/resolv.conf", "/etc/nsswitch.conf"];
const CACHE_TIME: Duration = Duration::from_secs(600);

/// Names, and what each of them resolves to.
type Resolved = BTreeMap<String, BTreeSet<IpAddr>>;

/// Caches the last query and its result.
#[derive(Debug, Default)]
pub(super) struct Resolver(Arc<Mutex<Cache>>);

#[derive(Debug, Default)]
struct Cache {
    asked: Option<(Query, Instant)>,
    resolved: Resolved,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Query {
    names: BTreeSet<String>,
    files: [Option<SystemTime>; 3],
}

impl Resolver {
    /// Returns the cached addresses of these names. A name is missing until its first lookup has
    /// finished.
    pub fn resolved(&self, names: BTreeSet<String>) -> Resolved {
        let changed = |path: &&str| fs::metadata(*path).and_then(|file| file.modified()).ok();
        let files = FILES.each_ref().map(changed);
        self.ask(Query { names, files }, resolve)
    }

    fn ask(
        &self,
        query: Query,
        resolve: impl Fn(&str) -> BTreeSet<IpAddr> + Send + 'static,
    ) -> Resolved {
        let mut cache = lock(&self.0);
        let is_fresh =
            |(known, at): &(Query, Instant)| *known == query && at.elapsed() < CACHE_TIME;
        if !cache.asked.as_ref().is_some_and(is_fresh) {
            cache.asked = Some((query.clone(), Instant::now()));
            let cache = Arc::clone(&self.0);
            thread::spawn(move || {
                let names = query.names.iter();
                let resolved = names.map(|name| (name.clone(), resolve(name))).collect();
                let mut cache = lock(&cache);
                // Discard the result if a newer query has started.
                if cache.asked.as_ref().is_some_and(|(last, _)| *last == query) {
                    cache.resolved = resolved;
                }
            });
        }
        cache.resolved.clone()
    }
}

fn lock(cache: &Mutex<Cache>) -> std::sync::MutexGuard<'_, Cache> {
    cache.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Resolves a name. The result is empty if the name is unknown or no server answers.
pub(super) fn resolve(name: &str) -> BTreeSet<IpAddr> {
    let found = (name, 0).to_socket_addrs().into_iter().flatten();
    found.map(|address| address.ip()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn query(names: &[&str]) -> Query {
        Query { names: names.iter().map(|name| (*name).to_owned()).collect(), files: [None; 3] }
    }

    fn all_to(address: &'static str) -> impl Fn(&str) -> BTreeSet<IpAddr> {
        move |_| BTreeSet::from([address.parse().unwrap()])
    }

    fn wait_for(resolver: &Resolver, names: &[&str], want: &str) {
        let to = |name: &&str| ((*name).to_owned(), BTreeSet::from([want.parse().unwrap()]));
        let want: Resolved = names.iter().map(to).collect();
        let end = Instant::now() + Duration::from_secs(10);
        while resolver.ask(query(names), |_| BTreeSet::new()) != want {
            assert!(Instant::now() < end, "no answer");
            thread::yield_now();
        }
    }

    #[test]
    fn returns_the_cached_result_until_a_new_one_arrives() {
        let resolver = Resolver::default();
        assert_eq!(resolver.ask(query(&["n1"]), all_to("10.0.0.1")), Resolved::new());
        wait_for(&resolver, &["n1"], "10.0.0.1");
        // The old answer until there is a new one.
        assert_eq!(resolver.ask(query(&["n1", "n2"]), all_to("10.0.0.9")).len(), 1);
        wait_for(&resolver, &["n1", "n2"], "10.0.0.9");
    }

    #[test]
    fn discards_the_late_result_of_an_old_query() {
        let resolver = Resolver::default();
        let (go, wait) = std::sync::mpsc::channel::<()>();
        let late = move |_: &str| {
            let _gone = wait.recv();
            BTreeSet::from(["10.0.0.1".parse().unwrap()])
        };
        assert_eq!(resolver.ask(query(&["old"]), late), Resolved::new());
        resolver.ask(query(&["new"]), all_to("10.0.0.2"));
        wait_for(&resolver, &["new"], "10.0.0.2");
        drop(go);
        let until = Instant::now() + Duration::from_millis(50);
        while Instant::now() < until {
            wait_for(&resolver, &["new"], "10.0.0.2");
        }
    }

    #[test]
    fn resolves_localhost_but_not_an_invalid_name() {
        assert!(resolve("localhost").iter().all(IpAddr::is_loopback));
        assert!(resolve("no such name").is_empty());
    }
}
