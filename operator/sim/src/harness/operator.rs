//! Runs the production operator on the simulated API server. The leader lease, stores and
//! reconcilers are wired as in [`pvecm_operator::run`], but run in a deterministic order.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::Duration;

use futures::FutureExt as _;
use k8s_openapi::api::coordination::v1::Lease;
use kube::Client;
use kube::runtime::events::Reporter;
use kube::runtime::watcher::Event;
use pvecm_operator::cache::{Intake, Notifiers, intakes};
use pvecm_operator::client::MANAGER;
use pvecm_operator::context::Context;
use pvecm_operator::leader::{Claim, LEASE, LeaseTimes};
use pvecm_operator::queue::{IMMINENT, Queue, REST};
use pvecm_operator::run::start_over;
use pvecm_operator::{cluster_controller, host_controller};
use serde::Deserialize;
use tokio::task::AbortHandle;
use tokio::time::Instant;

use crate::model::api::{Kind, Typed, Watch, service};
use crate::model::{Crash, OperatorProcess, Shared, World};

/// The default lease times of the operator's flags.
const TIMES: LeaseTimes = LeaseTimes {
    duration: Duration::from_secs(15),
    renew_deadline: Duration::from_secs(10),
    retry_period: Duration::from_secs(2),
};

/// Restarts operators that have exited, as a Deployment does.
pub async fn keep_running(shared: Shared) {
    loop {
        let missing = shared.with(|world| {
            let running = world.operators.iter().enumerate();
            running.filter(|(_, process)| process.is_none()).map(|(at, _)| at).collect::<Vec<_>>()
        });
        for index in missing {
            start(&shared, index);
        }
        tokio::time::sleep(Duration::from_secs(3)).await;
    }
}

/// A simulated operator process as a client of the API server.
#[derive(Debug, Clone)]
struct Caller {
    shared: Shared,
    index: usize,
    pid: u64,
}

impl crate::model::api::Caller for Caller {
    fn may_die(&self) {
        let Self { shared, index, pid } = self;
        let dead = shared.with(|world| {
            let chance = world.rates.operator_crash;
            if world.operates(*index, *pid) && chance > 0 && world.rng.chance(chance) {
                world.kill_operator(*index);
            }
            !world.operates(*index, *pid)
        });
        if dead {
            std::panic::resume_unwind(Box::new(Crash));
        }
    }

    fn writes(&self) {
        let identity = identity(self.pid);
        self.shared.with(|world| world.watch_leader(&identity));
    }
}

fn identity(pid: u64) -> String {
    format!("operator-{pid}")
}

fn start(shared: &Shared, index: usize) {
    let pid = shared.with(|world| {
        let pid = world.next_number();
        world.note("operator starts", index, || pid.to_string());
        world.operators[index] = Some(OperatorProcess { pid, tasks: Vec::new() });
        pid
    });
    let caller = Caller { shared: shared.clone(), index, pid };
    let client = Client::new(service(shared.clone(), caller), crate::model::api::NAMESPACE);
    let identity = identity(pid);
    let (mut claim, leadership) = Claim::new(client.clone(), "pve", identity.clone(), TIMES);
    let (cluster_queue, clusters) = Queue::new();
    let (host_queue, host_triggers) = Queue::new();
    let beats = claim.heartbeats();
    let notifiers =
        Notifiers { clusters: clusters.clone(), hosts: host_triggers, beats: beats.clone() };
    let (stores, intakes) = intakes(1, &notifiers);
    let reporter = Reporter { controller: MANAGER.to_owned(), instance: Some(identity) };
    let world = shared.clone();
    let time = Box::new(move || world.with(|world| world.time()));
    let context = Context::new(client, leadership.clone(), reporter, time, stores, beats, clusters);
    let of_clusters = context.clone();
    let of_hosts = context.clone();
    let reconcile_cluster = move |key| cluster_controller::reconcile(key, of_clusters.clone());
    let reconcile_host = move |key| host_controller::pass(key, of_hosts.clone());
    let tasks = [
        ("lease", async move { claim.keep(std::future::pending()).await }.boxed()),
        ("watches", feed(shared.clone(), intakes).boxed()),
        ("silence", host_controller::mark_unreachable(notifiers.clone()).boxed()),
        ("start over", start_over(leadership, notifiers, context).boxed()),
        ("clusters", serve(shared.clone(), index, cluster_queue, reconcile_cluster).boxed()),
        ("hosts", serve(shared.clone(), index, host_queue, reconcile_host).boxed()),
    ];
    let tasks = tasks.map(|(part, work)| spawn(shared.clone(), index, part, work));
    shared.with(|world| {
        if let Some(process) = &mut world.operators[index] {
            process.tasks = tasks.into();
        }
    });
}

/// Spawns one of the operator's tasks. A panic in it fails the run.
fn spawn(
    shared: Shared,
    index: usize,
    part: &'static str,
    work: impl Future<Output = ()> + Send + 'static,
) -> AbortHandle {
    let task = tokio::spawn(work);
    let handle = task.abort_handle();
    tokio::spawn(async move {
        let why = task.await.err().and_then(|error| error.try_into_panic().ok());
        if why.is_some_and(|why| !why.is::<Crash>()) {
            shared.with(|world| world.broken(format!("operator {index} panicked: {part}")));
        }
    });
    handle
}

/// Runs reconciles sequentially. Objects that are due run in the order of their names.
async fn serve<K, W, F>(shared: Shared, index: usize, mut queue: Queue<K>, work: W)
where
    K: Ord + Clone + Debug + std::hash::Hash + std::fmt::Display + Send + Unpin + 'static,
    W: Fn(K) -> F,
    F: Future<Output = Option<Duration>>,
{
    let mut due: BTreeMap<K, Instant> = BTreeMap::new();
    let mut rested: BTreeMap<K, Instant> = BTreeMap::new();
    loop {
        let next = due.values().min().copied();
        let sleep = tokio::time::sleep_until(next.unwrap_or_else(Instant::now));
        tokio::select! {
            biased;
            asked = queue.asked() => {
                let Some((key, at)) = asked else { return };
                let at = rested.get(&key).map_or(at, |rested| at.max(*rested));
                due.entry(key).and_modify(|known| *known = at.min(*known)).or_insert(at);
            }
            () = sleep, if next.is_some() => {
                let now = Instant::now();
                let ready: Vec<K> =
                    due.iter().filter(|(_, at)| **at <= now).map(|(key, _)| key.clone()).collect();
                for key in ready {
                    due.remove(&key);
                    let wait = work(key.clone()).await;
                    shared.with(|world| world.note("pass", index, || format!("{key} {wait:?}")));
                    if wait.is_none_or(|wait| wait > IMMINENT) {
                        rested.insert(key.clone(), Instant::now() + REST);
                    }
                    if let Some(wait) = wait {
                        let at = Instant::now() + wait;
                        due.entry(key).and_modify(|known| *known = at.min(*known)).or_insert(at);
                    }
                }
            }
        }
    }
}

/// Imitates the operator's watches. Updates reach the stores late, but all of them arrive.
/// Sometimes a watch breaks and lists again.
async fn feed(shared: Shared, mut intakes: Vec<Intake>) {
    let notifier = shared.with(|world| world.api.notifier(Watch::All));
    let mut known = 0;
    let Some(intake) = intakes.first_mut() else { return };
    loop {
        let (wait, relist) = shared.with(|world| {
            let slow = world.rng.chance(world.rates.api_slow);
            let wait = if slow { world.rng.below(15_000) } else { world.rng.between(1, 30) };
            (wait, known == 0 || (world.rates.api > 0 && world.rng.chance(5)))
        });
        tokio::time::sleep(Duration::from_millis(wait)).await;
        let (version, changed) =
            shared.with(|world| world.api.since(if relist { 0 } else { known }));
        known = version;
        if relist {
            list(&shared, intake, changed);
        } else {
            for (kind, name) in changed {
                pass_on(&shared, intake, kind, &name);
            }
        }
        notifier.notified().await;
    }
}

fn list(shared: &Shared, intake: &mut Intake, changed: Vec<(Kind, String)>) {
    intake.clusters.take(&Event::Init);
    intake.hosts.take(&Event::Init);
    intake.changes.take(&Event::Init);
    for (kind, name) in changed {
        match shared.with(|world| world.api.typed(kind, &name)) {
            Some(Typed::Cluster(cluster)) => {
                intake.clusters.take(&Event::InitApply((*cluster).clone()));
            }
            Some(Typed::Host(host)) => intake.hosts.take(&Event::InitApply((*host).clone())),
            Some(Typed::Change(change)) => {
                intake.changes.take(&Event::InitApply((*change).clone()));
            }
            Some(Typed::None) => {
                if let Some(lease) = lease(shared, &name) {
                    intake.beats.take(&Event::InitApply(lease));
                }
            }
            None => {}
        }
    }
    intake.clusters.take(&Event::InitDone);
    intake.hosts.take(&Event::InitDone);
    intake.changes.take(&Event::InitDone);
}

fn pass_on(shared: &Shared, intake: &mut Intake, kind: Kind, name: &str) {
    match shared.with(|world| world.api.typed(kind, name)) {
        Some(Typed::Cluster(cluster)) => intake.clusters.take(&Event::Apply((*cluster).clone())),
        Some(Typed::Host(host)) => intake.hosts.take(&Event::Apply((*host).clone())),
        Some(Typed::Change(change)) => intake.changes.take(&Event::Apply((*change).clone())),
        Some(Typed::None) => {
            if let Some(lease) = lease(shared, name) {
                intake.beats.take(&Event::Apply(lease));
            }
        }
        None if kind == Kind::Change => {
            if let Some(change) = shared.with(|world| world.api.last_deleted(name)) {
                intake.changes.take(&Event::Delete(change));
            }
        }
        None => {
            if let Some(cluster) = shared.with(|world| world.api.last_deleted(name)) {
                intake.clusters.take(&Event::Delete(cluster));
            }
        }
    }
}

/// Returns a host's heartbeat Lease, but never the leader's Lease.
fn lease(shared: &Shared, name: &str) -> Option<Lease> {
    if name == LEASE {
        return None;
    }
    shared.with(|world| {
        let object = world.api.get(Kind::Lease, name)?;
        Lease::deserialize(&*object.value).ok()
    })
}

impl World {
    /// The identity of the lease holder, if that operator is running.
    pub(crate) fn leader(&self) -> Option<String> {
        let holder = &self.api.get(Kind::Lease, LEASE)?.value["spec"]["holderIdentity"];
        let mut running = self.operators.iter().flatten().map(|process| identity(process.pid));
        running.find(|identity| holder == identity)
    }
}
