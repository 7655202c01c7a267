//! Repeats the inspection for the health checks, and judges what only a series of them shows.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use pvecm_core::health::host::Inspection;
use pvecm_core::ids::{ConfigVersion, Digest, Fingerprint};
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::state::HostState;
use tokio::time::Instant;

use crate::env::Env;
use crate::inspect::{Reading, duplicates, inspect, refusal, unloaded_file};
use crate::job::Job;

const INTERVAL: Duration = Duration::from_secs(10);
/// A result that has just changed is checked more often, so that a restart is not taken for a stop.
const SOON: Duration = Duration::from_millis(1500);
const SETTLED_AFTER: Duration = Duration::from_secs(30);
/// ARP requests are broadcasts, so they are rare while all links are connected.
const DUPLICATES_INTERVAL: Duration = Duration::from_secs(60);
/// pmxcfs connects to a restarted corosync within six seconds (facts/pmxcfs.md 1).
const OUTSIDE_GROUP: Duration = Duration::from_secs(8);
/// pvestatd has a round every ten seconds. The web interface turns grey after a minute.
const STATUS_STUCK: Duration = Duration::from_secs(50);
/// A change of the membership causes a burst of retransmits. A bad network keeps causing them.
const RETRANSMITS_PER_SEC: u64 = 5;
const RETRANSMITS_LAST: Duration = Duration::from_secs(20);

/// The parts of an observation that an inspection has to agree with.
#[derive(Debug, PartialEq, Eq)]
struct Basis {
    running: Option<ConfigVersion>,
    file: Option<(Digest, Option<Fingerprint>)>,
    flags: [bool; 3],
    addresses: usize,
    links_down: usize,
}

impl Basis {
    fn of(state: &HostState) -> Self {
        Self {
            running: state.running_version(),
            file: state.disk_conf.as_ref().map(|file| (file.digest(), state.authkey)),
            flags: [state.mounted, state.writable, state.quorate()],
            addresses: state.addresses.len(),
            links_down: state
                .corosync
                .iter()
                .flat_map(|it| it.links.values())
                .filter(|up| !**up)
                .count(),
        }
    }
}

/// The last inspection and the running one.
#[derive(Debug, Default)]
pub(super) struct Inspections {
    current: Inspection,
    job: Job<Reading>,
    started: Option<(Basis, Instant)>,
    changed_at: Option<Instant>,
    duplicates_at: Option<Instant>,
    /// The file and the authkey that corosync was last asked about.
    judged: Option<(Digest, Option<Fingerprint>)>,
    outside_since: Option<Instant>,
    status_rounds: Option<(u64, Instant)>,
    retransmits: Option<(u64, Instant)>,
    retransmitting_since: Option<Instant>,
}

impl Inspections {
    pub const fn current(&self) -> &Inspection {
        &self.current
    }

    pub async fn ended(&self) {
        self.job.ended().await;
    }

    /// Forgets everything. A stage stops daemons and replaces files on purpose.
    pub fn suspend(&mut self) {
        *self = Self { duplicates_at: self.duplicates_at, ..Self::default() };
    }

    /// Collects a result, and starts the next inspection if it is due.
    pub fn update(&mut self, env: &Env) {
        if let Some(reading) = self.job.collect() {
            self.accept(reading, &env.state);
        }
        let basis = Basis::of(&env.state);
        let is_unsettled = self.changed_at.is_some_and(|at| at.elapsed() < SETTLED_AFTER);
        let interval = if is_unsettled { SOON } else { INTERVAL };
        let is_due = self
            .started
            .as_ref()
            .is_none_or(|(known, at)| *known != basis || at.elapsed() >= interval);
        if is_due && !self.job.is_running() {
            self.start(env, basis);
        }
    }

    fn start(&mut self, env: &Env, basis: Basis) {
        let (host, state, now) = (env.host.clone(), env.state.clone(), Instant::now());
        let is_suspect = basis.links_down > 0 || !self.current.duplicates.is_empty();
        let pause = if is_suspect { INTERVAL / 2 } else { DUPLICATES_INTERVAL };
        let asks = self.duplicates_at.is_none_or(|at| at.elapsed() >= pause);
        let known: Option<BTreeMap<IpAddr, String>> =
            (!asks).then(|| self.current.duplicates.clone());
        self.duplicates_at = if asks { Some(now) } else { self.duplicates_at };
        let file: Option<ConfFile> = unloaded_file(&state).cloned();
        let judged = file.as_ref().and(basis.file);
        let verdict = (std::mem::replace(&mut self.judged, judged) == judged)
            .then(|| self.current.config_refusal.clone());
        self.started = Some((basis, now));
        self.job.start(&env.host, async move {
            let mut reading = inspect(&host, &state);
            reading.inspection.duplicates = known.unwrap_or_else(|| duplicates(&host, &state));
            reading.inspection.config_refusal = verdict.unwrap_or_else(|| refusal(&host, &file?));
            reading
        });
    }

    fn accept(
        &mut self,
        Reading { mut inspection, retransmits, status_rounds }: Reading,
        state: &HostState,
    ) {
        let now = Instant::now();
        let has_lasted =
            |since: Option<Instant>, time| since.is_some_and(|since| since.elapsed() >= time);
        let was_outside = self.outside_since.is_some();
        self.outside_since = inspection.has_left_group.then(|| self.outside_since.unwrap_or(now));
        inspection.has_left_group = has_lasted(self.outside_since, OUTSIDE_GROUP);

        let rounds = status_rounds.filter(|_| state.writable && self.outside_since.is_none());
        self.status_rounds = rounds.map(|count| {
            self.status_rounds.filter(|(known, _)| *known == count).unwrap_or((count, now))
        });
        inspection.is_status_stuck = has_lasted(self.status_rounds.map(|(_, at)| at), STATUS_STUCK);

        let before =
            std::mem::replace(&mut self.retransmits, retransmits.map(|count| (count, now)));
        let is_high = retransmits.zip(before).is_some_and(|(count, (known, at))| {
            count.saturating_sub(known) >= RETRANSMITS_PER_SEC * at.elapsed().as_secs().max(1)
        });
        self.retransmitting_since = is_high.then(|| self.retransmitting_since.unwrap_or(now));
        inspection.retransmits = has_lasted(self.retransmitting_since, RETRANSMITS_LAST);

        // The time and the free space change by themselves.
        let known = std::mem::replace(&mut self.current, inspection);
        let mut expected = self.current.clone();
        (expected.now_secs, expected.disk) = (known.now_secs, known.disk);
        if expected != known || was_outside != self.outside_since.is_some() {
            self.changed_at = Some(now);
        }
    }
}
