//! Runs the watches that fill the caches: one per resource type and watched namespace.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::StreamExt as _;
use kube::runtime::watcher::{self, DefaultBackoff, Event};
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::PveHost;
use pvecm_crds::decode::{self, Decoded, Unreadable};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::intake::{Intake, Notifiers, intakes};
use super::store::Stores;
use crate::client::Kind;

/// The cap on kube's backoff. A restarted API server answers the first watches with "expired", and
/// hosts would count as disconnected until their Leases are watched again.
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

/// A dead connection is noticed after this many seconds. kube's default is five minutes.
const WATCH_SECONDS: u32 = 30;

/// A page is decoded as a whole, with the `managedFields` of its objects.
const PAGE_SIZE: u32 = 100;

/// Like an agent's Lease, that of a kubelet is held under its own name.
const WITHOUT_KUBELETS: &str = "metadata.namespace!=kube-node-lease";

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
    fn follow<K: Kind + Send + 'static, T: FnMut(Event<K>) + Send>(
        &self,
        scope: Option<&str>,
        config: watcher::Config,
        warmth: &InitialSync,
        mut take: T,
    ) -> impl Future<Output = ()> + Send + use<K, T> {
        let api: Api<Decoded<K>> = match scope {
            Some(namespace) => Api::namespaced(self.client.clone(), namespace),
            None => Api::all(self.client.clone()),
        };
        let start = move || watcher::watcher(api.clone(), config.clone()).boxed();
        let mut restores = self.restores.clone();
        let mut cold = Some(warmth.clone());
        // Do not wait for a namespace that was deleted along with its Role. The other namespaces
        // must still be served.
        let is_one_of_several = scope.is_some();
        async move {
            let kind = K::kind(&());
            let mut events = start();
            let mut pauses = DefaultBackoff::default();
            let mut decoder = Decoder::default();
            loop {
                let event = tokio::select! {
                    Some(event) = events.next() => event,
                    // A watch would resume from a version that the restored API server has not
                    // reached.
                    Ok(()) = restores.changed() => {
                        events = start();
                        continue;
                    }
                };
                match event {
                    Ok(Event::Init) => take(Event::Init),
                    Ok(Event::InitDone) => {
                        take(Event::InitDone);
                        tracing::info!(%kind, "list complete");
                        cold.take().iter().for_each(InitialSync::one_more);
                        pauses = DefaultBackoff::default();
                    }
                    Ok(Event::InitApply(object)) => take(Event::InitApply(decoder.read(object))),
                    Ok(Event::Apply(object)) => take(Event::Apply(decoder.read(object))),
                    Ok(Event::Delete(object)) => take(Event::Delete(decoder.forget(object))),
                    Err(error) => {
                        let is_closed = is_one_of_several && is_forbidden(&error);
                        cold.take_if(|_| is_closed).iter().for_each(InitialSync::one_more);
                        tracing::warn!(%kind, %error, "watch failed");
                        sleep(pauses.next().unwrap_or(LONGEST_PAUSE).min(LONGEST_PAUSE)).await;
                    }
                }
            }
        }
    }
}

fn is_forbidden(error: &watcher::Error) -> bool {
    let watcher::Error::InitialListFailed(kube::Error::Api(status)) = error else { return false };
    status.code == FORBIDDEN
}

/// Unwraps the objects of one watch. It logs each unreadable object once, because a Lease may be
/// renewed every second with the same bad value.
#[derive(Debug, Default)]
struct Decoder {
    /// By namespace and name.
    logged: BTreeMap<(Option<String>, String), Unreadable>,
}

impl Decoder {
    fn read<K: Kind>(&mut self, object: Decoded<K>) -> K {
        let mut object = object.or_partial();
        // These need more memory than the rest, and no reconcile reads them.
        object.meta_mut().managed_fields = None;
        let name = (object.namespace(), object.name_any());
        let logged = self.logged.remove(&name);
        if let Err(error) = decode::check(&object) {
            if logged.as_ref() != Some(&error) {
                tracing::warn!(%error, "an object is unreadable");
            }
            self.logged.insert(name, error);
        }
        object
    }

    fn forget<K: Kind>(&mut self, object: Decoded<K>) -> K {
        self.logged.remove(&(object.namespace(), object.name_any()));
        object.or_partial()
    }
}

/// Only users read the measurements, which can be most of an object.
fn drop_measurements(host: &mut PveHost) {
    if let Some(status) = &mut host.status {
        status.measured = None;
    }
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
        let config = || watcher::Config::default().timeout(WATCH_SECONDS).page_size(PAGE_SIZE);
        watches.spawn(source.follow(scope, config(), &warmth, move |it| clusters.take(&it)));
        let take_host = move |event: Event<PveHost>| hosts.take(&event.modify(drop_measurements));
        watches.spawn(source.follow(scope, config(), &warmth, take_host));
        watches.spawn(source.follow(scope, config(), &warmth, move |it| changes.take(&it)));
        let leases = config().fields(WITHOUT_KUBELETS);
        watches.spawn(source.follow(scope, leases, &warmth, move |it| beats.take(&it)));
    }
    (stores, watches)
}
