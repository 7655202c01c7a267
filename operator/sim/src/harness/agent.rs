//! Runs the production agent on a simulated host, with its API connection and its heartbeat.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use pvecm_agent::agent::{Agent, Inputs};
use pvecm_agent::api::ApiUpdate;
use pvecm_agent::host::encryption::SealingKey;
use pvecm_agent::host::identity::Identity;
use pvecm_agent::host::ledger_file::LedgerFile;
use pvecm_agent::ports::LedgerStore;
use pvecm_crds::PveChange;
use pvecm_crds::host::PveHostStatus;
use serde_json::json;
use tokio::sync::{mpsc, watch};

use crate::harness::ports::Port;
use crate::model::api::{Kind, Watch, Write};
use crate::model::{AgentProcess, Crash, Host, Shared, World};

/// The interval between heartbeats.
const HEARTBEAT_SECS: u64 = 5;

/// Keeps the agents of all hosts running, as systemd does.
pub async fn keep_running(shared: Shared, keys: Arc<Vec<Vec<u8>>>) {
    loop {
        let missing = shared.with(|world| {
            let hosts = world.hosts.iter().enumerate();
            let is_missing = |host: &Host| {
                let must_wait =
                    host.boot_check.is_some() || host.renames || host.stall.delays_agent;
                host.up && host.agent.is_none() && !must_wait
            };
            hosts.filter(|(_, host)| is_missing(host)).map(|(at, _)| at).collect::<Vec<_>>()
        });
        for at in missing {
            // A new installation has a new key.
            let is_new = shared.with(|world| world.hosts[at].is_reinstalled);
            start(&shared, at, &keys[if is_new { keys.len() - 1 - at } else { at }]);
        }
        tokio::time::sleep(Duration::from_millis(1_500)).await;
    }
}

/// The agent's key for decrypting the secrets sent to it (sealing key), as if already on the host's
/// disk.
struct KeyFile(Vec<u8>);

impl LedgerStore for KeyFile {
    fn load(&self) -> std::io::Result<Option<Vec<u8>>> {
        Ok(Some(self.0.clone()))
    }
    fn save(&self, _: &[u8]) -> std::io::Result<()> {
        Ok(())
    }
}

fn start(shared: &Shared, at: usize, key: &[u8]) {
    let (events_in, events) = mpsc::unbounded_channel();
    let (updates_in, updates) = mpsc::unbounded_channel();
    let (status_in, status) = watch::channel(None);
    let (_, token_expiry) = watch::channel(None);
    let (pid, name) = shared.with(|world| {
        let pid = world.next_number();
        world.hosts[at].agent = Some(AgentProcess::new(pid, events_in));
        world.note("agent starts", at, || pid.to_string());
        world.connect_agent(at);
        (pid, world.hosts[at].name.clone())
    });
    let port = Port::new(shared.clone(), at, pid);
    let inputs = Inputs::new(events, updates, token_expiry);
    let work = run(port, name.clone(), key.to_vec(), inputs, status_in);
    let (stored_in, stored) = watch::channel(false);
    let tasks = [
        tokio::spawn(supervise(shared.clone(), at, pid, work)),
        tokio::spawn(publish(shared.clone(), name.clone(), at, status, stored_in)),
        tokio::spawn(listen(shared.clone(), name.clone(), at, updates_in)),
        tokio::spawn(heartbeat(shared.clone(), name, at, stored)),
    ];
    shared.with(|world| {
        if let Some(agent) = &mut world.hosts[at].agent {
            for task in &tasks {
                agent.owns(task.abort_handle());
            }
        }
    });
}

async fn run(
    port: Port,
    name: String,
    key: Vec<u8>,
    inputs: Inputs,
    status: watch::Sender<Option<PveHostStatus>>,
) -> anyhow::Result<()> {
    let ledger_file = LedgerFile::open(Arc::new(port.clone()))?;
    let key = SealingKey::open(&KeyFile(key))?;
    let host = port.host();
    let boot_id = host.clock.now().boot_id;
    let identity = Identity { boot_id, sealing_key: key.public(), ..Identity::default() };
    Agent::new(host, name.parse()?, identity, key, ledger_file).work(inputs, &status).await
}

/// Runs the agent. Invariant: it exits only when it is killed.
async fn supervise(
    shared: Shared,
    at: usize,
    pid: u64,
    work: impl Future<Output = anyhow::Result<()>> + Send + 'static,
) {
    let ended = tokio::spawn(work);
    shared.with(|world| {
        if let Some(agent) = &mut world.hosts[at].agent {
            agent.owns(ended.abort_handle());
        }
    });
    let why = match ended.await {
        Ok(Ok(())) => "it returned".to_owned(),
        Ok(Err(error)) => format!("{error:#}"),
        Err(error) if error.is_cancelled() => return,
        Err(error) => match error.try_into_panic() {
            Ok(why) if why.is::<Crash>() => return,
            Ok(_) | Err(_) => "it panicked".to_owned(),
        },
    };
    shared.with(|world| {
        if world.is_running(at, pid) {
            world.broken(format!("the agent on n{} exited unexpectedly: {why}", at + 1));
        }
    });
}

/// Draws the latency of an agent's API request, and whether the request arrives.
pub(crate) fn draw_request(world: &mut World, at: usize) -> (u64, bool) {
    let slow = world.rng.chance(world.rates.api_slow);
    let wait = if slow { world.rng.below(9_000) } else { world.rng.between(2, 40) };
    let fails = world.rates.api > 0 && world.rng.chance(world.rates.api);
    (wait, !fails && !world.hosts[at].api_cut)
}

/// Sends the newest status after each update, and signals whether the API server has stored it.
async fn publish(
    shared: Shared,
    name: String,
    at: usize,
    mut status: watch::Receiver<Option<PveHostStatus>>,
    stored: watch::Sender<bool>,
) {
    while status.changed().await.is_ok() {
        while !send(&shared, &name, at, &mut status).await {
            stored.send_replace(false);
        }
        stored.send_replace(true);
    }
}

/// Sends the status once. Returns whether the API server accepted it.
async fn send(
    shared: &Shared,
    name: &str,
    at: usize,
    status: &mut watch::Receiver<Option<PveHostStatus>>,
) -> bool {
    let body = json!({"status": *status.borrow_and_update()});
    let (wait, arrives) = shared.with(|world| draw_request(world, at));
    tokio::time::sleep(Duration::from_millis(wait)).await;
    if !arrives {
        tokio::time::sleep(Duration::from_millis(500)).await;
        return false;
    }
    shared.with(|world| {
        let key = (Kind::Host, name);
        world.note("status", at, String::new);
        let write = Write { key, manager: "pvecm-agent", status: true, body };
        let taken = world.api.apply(write).is_ok();
        world.watch_writes(Kind::Host, name);
        taken
    })
}

/// Imitates the agent's watches. Updates arrive late and may be skipped, but the newest one always
/// arrives.
async fn listen(
    shared: Shared,
    name: String,
    at: usize,
    updates: mpsc::UnboundedSender<ApiUpdate>,
) {
    let notifier = shared.with(|world| world.api.notifier(Watch::Host(name.clone())));
    let mut host_known = None;
    let mut changes_known: Option<Changes> = None;
    loop {
        let (wait, arrives) = shared.with(|world| draw_request(world, at));
        tokio::time::sleep(Duration::from_millis(wait)).await;
        if !arrives {
            tokio::time::sleep(Duration::from_secs(1)).await;
            continue;
        }
        let (host, changes) = shared.with(|world| (world.api.host(&name), world.api.changes()));
        if let Some(host) = host.filter(|host| !host_known.iter().any(|h| Arc::ptr_eq(h, host))) {
            let _ = updates.send(ApiUpdate::Host(Box::new((*host).clone())));
            host_known = Some(host);
        }
        if !changes_known.as_ref().is_some_and(|known| are_same(known, &changes)) {
            let _ = updates.send(ApiUpdate::Changes(changes.clone()));
            changes_known = Some(changes);
        }
        notifier.notified().await;
    }
}

/// Whether no `PveChange` was updated. Comparing pointers is enough, because each version is parsed
/// once.
fn are_same(known: &Changes, now: &Changes) -> bool {
    let same = |((name, one), (other_name, other)): ((&String, &_), (&String, &_))| {
        name == other_name && Arc::ptr_eq(one, other)
    };
    known.len() == now.len() && known.iter().zip(now).all(same)
}

type Changes = BTreeMap<String, Arc<PveChange>>;

/// Renews the host's Lease, but only while the API server has the host's latest status.
async fn heartbeat(shared: Shared, name: String, at: usize, mut stored: watch::Receiver<bool>) {
    while stored.wait_for(|stored| *stored).await.is_ok() {
        let (wait, arrives) = shared.with(|world| draw_request(world, at));
        tokio::time::sleep(Duration::from_millis(wait)).await;
        if arrives {
            shared.with(|world| {
                world.record_heartbeat(at);
                // The same clock as `World::time`, which the agent reads.
                let second = world.now() / 1_000;
                let micros = world.next_number() % 1_000_000;
                let time = format!(
                    "1970-01-01T{:02}:{:02}:{:02}.{micros:06}Z",
                    second / 3600 % 24,
                    second / 60 % 60,
                    second % 60
                );
                let body = json!({"spec": {"holderIdentity": name, "renewTime": time,
                    "leaseDurationSeconds": 4 * HEARTBEAT_SECS}});
                let key = (Kind::Lease, name.as_str());
                // The first heartbeat creates the Lease.
                let _ = world.api.apply(Write { key, manager: "pvecm-agent", status: false, body });
            });
        }
        tokio::time::sleep(Duration::from_secs(HEARTBEAT_SECS)).await;
    }
}
