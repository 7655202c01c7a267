//! The simulated environment: hosts with corosync and pmxcfs, the network, the API objects and the
//! invariants. It changes only under one lock and on one thread, in an order that the seed
//! determines.

mod agents;
pub mod api;
mod cmap;
mod corosync;
mod group;
mod guest_processes;
mod ha;
mod host;
mod links;
mod network;
mod orders;
mod parsed_config;
mod pmxcfs;
mod power;
mod qdevice;
mod restarts;
mod rings;
pub mod settings;
mod stall;
mod watch;
mod writes;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jiff::Timestamp;
use tokio::runtime::Runtime;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::invariants::checks::Checks;
use crate::invariants::stages::Stages;
use crate::model::api::{Backup, Server};
use crate::rng::Rng;
use crate::trace::Trace;
use crate::workload::absence::Scenario;
use crate::workload::faults::Rates;
use crate::workload::features::Features;
use crate::workload::guests::Guests;

pub use agents::{AgentProcess, Crash, OperatorProcess};
pub use corosync::Daemon;
pub use ha::{HaCommand, HaDaemons, HaStore};
pub use host::{Host, Mode};
pub use links::{Link, LinkKey};
pub use network::Network;
pub use parsed_config::Parsed;
pub use pmxcfs::{Db, Lock, RemovedNodeAccess, denied};
pub use qdevice::{Qdevice, QdeviceFiles, Qnetd, device_votes, qnetd_network_address};
pub use rings::Reform;

/// A delay in virtual milliseconds, and the action to run after it.
type Later = (u64, Box<dyn FnOnce(&mut World) + Send>);

/// The state of one seed.
pub struct World {
    /// The main random generator.
    pub rng: Rng,
    /// The separate random generator for optional features such as HA and the QDevice.
    pub feature_rng: Rng,
    /// The optional features of this run.
    pub features: Features,
    /// How often each event of the optional features happened.
    pub counts: BTreeMap<&'static str, u64>,
    /// The guests.
    pub guests: Guests,
    /// The host that the administrator removed with `pvecm delnode`.
    pub deleted_node: Option<usize>,
    /// The host that the administrator makes standalone while it is cut off.
    pub detached: Option<usize>,
    /// The faults have stopped.
    pub healed: bool,
    /// The trace of the run.
    pub trace: Trace,
    /// The state of the invariants, and the first violation.
    pub checks: Checks,
    /// Every stage that was planned.
    pub stages: Stages,
    /// The API server's objects.
    pub api: Server,
    /// The hosts. `n1` has index 0.
    pub hosts: Vec<Host>,
    /// The API server's last backup.
    pub backup: Option<Backup>,
    /// The comments that manual edits added, which must be preserved.
    pub marks: Vec<String>,
    /// The operators.
    pub operators: Vec<Option<OperatorProcess>>,
    /// The network partitions.
    pub network: Network,
    /// knet's links between running daemons.
    pub links: BTreeMap<LinkKey, Link>,
    /// The membership change in progress.
    pub reform: Option<Reform>,
    /// The highest ring number so far.
    pub rings: u64,
    /// The counter for sequence numbers, simulated process IDs and other unique numbers.
    pub counter: u64,
    /// The fault rates.
    pub rates: Rates,
    /// The scenario of this run.
    pub scenario: Scenario,
    /// Whether the user has deleted the PveCluster.
    pub ends: bool,
    /// Whether the hosts have a shared storage.
    pub has_shared_storage: bool,
    /// The boot checks to start, by host index and process ID, and the notifier of the task that
    /// starts them.
    pub pending_boot_checks: (Vec<(usize, u64)>, Arc<Notify>),
    parsed: BTreeMap<Vec<u8>, Arc<Parsed>>,
    /// The time of the last step, and the number of steps at that time.
    moment: (u64, u32),
    started: Instant,
    later: Vec<Later>,
}

impl std::fmt::Debug for World {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "World at {} ms", self.now())
    }
}

/// Creates a single-threaded runtime whose clock advances only when all tasks wait.
pub fn runtime() -> Runtime {
    tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .expect("a runtime without I/O needs no system resources")
}

/// The simulated environment, shared by many tasks. One thread runs them all.
#[derive(Debug, Clone)]
pub struct Shared(Arc<Mutex<World>>);

impl Shared {
    /// Creates a world. Must be called inside a [`runtime`].
    pub fn new(seed: u64, rates: Rates, trace: Trace) -> Self {
        Self(Arc::new(Mutex::new(World {
            rng: Rng::new(seed),
            feature_rng: Rng::second(seed),
            features: Features::NONE,
            counts: BTreeMap::new(),
            guests: Guests::default(),
            deleted_node: None,
            detached: None,
            healed: false,
            trace,
            checks: Checks::default(),
            stages: Stages::default(),
            api: Server::default(),
            hosts: Vec::new(),
            backup: None,
            marks: Vec::new(),
            operators: Vec::new(),
            network: Network::default(),
            links: BTreeMap::new(),
            reform: None,
            rings: 1,
            counter: 0,
            rates,
            scenario: Scenario::None,
            ends: false,
            has_shared_storage: false,
            pending_boot_checks: Default::default(),
            parsed: BTreeMap::new(),
            moment: (0, 0),
            started: Instant::now(),
            later: Vec::new(),
        })))
    }

    fn lock(&self) -> MutexGuard<'_, World> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs `act` on the simulated environment, and then schedules the actions that it deferred.
    pub fn with<T>(&self, act: impl FnOnce(&mut World) -> T) -> T {
        let (result, later) = {
            let mut world = self.lock();
            let result = act(&mut world);
            (result, std::mem::take(&mut world.later))
        };
        for action in later {
            self.schedule(action);
        }
        result
    }

    /// Not generic, because each caller of [`Self::with`] would get its own copy of tokio's task
    /// code.
    fn schedule(&self, (wait, act): Later) {
        let shared = self.clone();
        tokio::spawn(async move {
            tokio::time::sleep(Duration::from_millis(wait)).await;
            shared.with(act);
        });
    }
}

impl World {
    /// Milliseconds since the start.
    pub fn now(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// The simulated wall clock. The real one would make it nondeterministic whether two conditions
    /// change in the same second.
    pub fn time(&self) -> Timestamp {
        let millis = i64::try_from(self.now()).unwrap_or(i64::MAX);
        Timestamp::from_millisecond(millis).unwrap_or_default()
    }

    /// Schedules an action after a delay.
    pub fn later(&mut self, wait_ms: u64, act: impl FnOnce(&mut Self) + Send + 'static) {
        self.later.push((wait_ms, Box::new(act)));
    }

    /// Returns a unique number.
    pub fn next_number(&mut self) -> u64 {
        self.counter += 1;
        self.counter
    }

    /// Adds an event to the trace. `what` enters the hash that identifies the run. `details` is
    /// called only if logging is on.
    pub fn note(&mut self, what: &'static str, at: usize, details: impl FnOnce() -> String) {
        let now = self.now();
        let (known, count) = self.moment;
        self.moment = (now, if known == now { count + 1 } else { 0 });
        self.trace.note(now, what, at as u64, details);
    }

    /// Whether a task is in a busy loop, which would stop the virtual clock forever.
    pub const fn is_livelocked(&self) -> bool {
        const MANY: u32 = 5_000;
        self.moment.1 > MANY
    }

    /// Records the violation of an invariant.
    pub fn broken(&mut self, why: String) {
        self.note("broken", 0, || why.clone());
        self.checks.fail(why);
    }

    /// Parses corosync.conf, with a cache.
    pub fn parse(&mut self, bytes: &[u8]) -> Arc<Parsed> {
        if let Some(known) = self.parsed.get(bytes) {
            return known.clone();
        }
        let parsed = Arc::new(Parsed::read(bytes));
        self.parsed.insert(bytes.to_vec(), parsed.clone());
        parsed
    }
}
