//! Runs the watches that fill the caches: one per resource type and watched namespace.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use kube::Client;
use kube::runtime::watcher::{DefaultBackoff, Event};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::list_watch::{Broken, Reflector};
use super::prune::Watched;
use super::store::{Intake, Notifiers, Stores, intakes};

/// The cap on kube's backoff. A restarted API server answers the first watches with "expired", and
/// hosts would count as disconnected until their Leases are watched again.
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

const FORBIDDEN: u16 = 403;

/// Counts the watches that still wait for their initial list, and signals when none is left.
#[derive(Debug, Clone)]
struct InitialSync {
    cold: Arc<AtomicUsize>,
    warm: watch::Sender<bool>,
}

impl InitialSync {
    fn one_more(&self) {
        if self.cold.fetch_sub(1, Ordering::SeqCst) == 1 {
            self.warm.send_replace(true);
        }
    }
}

/// The source of the watched objects.
#[derive(Clone)]
pub struct Source {
    /// The API client.
    pub client: Client,
    /// The number of detected restores of etcd from a backup.
    pub restores: watch::Receiver<u64>,
}

impl std::fmt::Debug for Source {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Source").field("restores", &self.restores).finish_non_exhaustive()
    }
}

impl Source {
    /// Lists and watches one kind forever.
    fn follow<K: Watched, T: FnMut(Event<K>) + Send>(
        &self,
        scope: Option<&str>,
        warmth: &InitialSync,
        mut take: T,
    ) -> impl Future<Output = ()> + Send + use<K, T> {
        let mut reflector = Reflector::new(self.client.clone(), scope);
        let mut restores = self.restores.clone();
        let mut cold = Some(warmth.clone());
        // Do not wait for a namespace that was deleted along with its Role. The other namespaces
        // must still be served.
        let is_one_of_several = scope.is_some();
        let is_closed =
            move |broken: &Broken| is_one_of_several && broken.code() == Some(FORBIDDEN);
        async move {
            let mut pauses = DefaultBackoff::default();
            loop {
                let went = tokio::select! {
                    went = reflector.go_on(&mut take) => went,
                    // A watch would resume from a version that the restored API server has not
                    // reached.
                    Ok(()) = restores.changed() => {
                        reflector.forget();
                        continue;
                    }
                };
                let is_over = went.as_ref().err().is_none_or(is_closed);
                cold.take_if(|_| is_over).iter().for_each(InitialSync::one_more);
                back_off::<K>(went, &mut pauses).await;
            }
        }
    }
}

async fn back_off<K: Watched>(went: Result<(), Broken>, pauses: &mut DefaultBackoff) {
    let Err(broken) = went else {
        *pauses = DefaultBackoff::default();
        return;
    };
    tracing::warn!(kind = %K::kind(&()), error = crate::chain(&broken), "watch failed");
    sleep(pauses.next().unwrap_or(LONGEST_PAUSE).min(LONGEST_PAUSE)).await;
}

/// Starts all watches. They run until the set is dropped, and relist after each detected restore.
/// `warm` becomes true once all initial lists are complete.
pub fn watch_all(
    source: &Source,
    namespaces: &[String],
    news: &Notifiers,
    warm: watch::Sender<bool>,
) -> (Arc<Stores>, JoinSet<()>) {
    let scopes: Vec<Option<&str>> = if namespaces.is_empty() {
        vec![None]
    } else {
        namespaces.iter().map(|name| Some(name.as_str())).collect()
    };
    let (stores, intakes) = intakes(scopes.len(), news);
    let warmth = InitialSync { cold: Arc::new(AtomicUsize::new(4 * scopes.len())), warm };
    let mut watches = JoinSet::new();
    for (scope, intake) in scopes.into_iter().zip(intakes) {
        let Intake { mut clusters, mut hosts, mut changes, mut beats } = intake;
        watches.spawn(source.follow(scope, &warmth, move |event| clusters.take(event)));
        watches.spawn(source.follow(scope, &warmth, move |event| hosts.take(event)));
        watches.spawn(source.follow(scope, &warmth, move |event| changes.take(event)));
        watches.spawn(source.follow(scope, &warmth, move |event| beats.take(&event)));
    }
    (stores, watches)
}
