//! Repeats the inspection for the health checks, and judges what only a series of them shows.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use pvecm_core::health::host::{Inspection, Unreadable};
use pvecm_core::ids::{ConfigVersion, Digest, Fingerprint};
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::ledger::Ledger;
use pvecm_core::node::state::{HostState, InterfaceAddress};
use tokio::time::Instant;

use crate::components::env::Env;
use crate::host::inspect::{
    Reading, duplicates, inspect, link_addresses, refusal, stray_arrivals, unloaded_file,
};
use crate::host::job::Job;
use crate::ports::Source;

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
/// An LRM writes its status every ten seconds once it has quorum again.
const HA_STALLED: Duration = Duration::from_secs(20);
/// The end of a migration, and HA's answer to a request, take seconds.
const GUEST_FAULT_LASTS: Duration = Duration::from_secs(20);
/// HA fences a node within three minutes, and gives a guest one minute to shut down.
const HA_REACHES_STATE_WITHIN: Duration = Duration::from_mins(5);
const ARRIVALS_INTERVAL: Duration = Duration::from_mins(10);
/// A unit that never finishes its start must not keep a node from being tried.
const LONGEST_BOOT: Duration = Duration::from_mins(10);
/// A change of the membership causes a burst of retransmits. A bad network keeps causing them.
const RETRANSMITS_PER_SEC: u64 = 5;
const RETRANSMITS_LAST: Duration = Duration::from_secs(20);

/// The parts of an observation that an inspection has to agree with.
#[derive(Debug, PartialEq, Eq)]
struct Basis {
    running: Option<ConfigVersion>,
    file: Option<(Digest, Option<Fingerprint>)>,
    flags: [bool; 3],
    is_pmxcfs_silent: bool,
    addresses: Vec<InterfaceAddress>,
    links_down: usize,
    occasion: Occasion,
}

/// A change of any of these outdates the files that were read for the trials.
#[derive(Debug, PartialEq, Eq)]
struct Occasion {
    /// `spec.measure`.
    request: i64,
    is_adding_keys: bool,
    is_peer_adding_keys: bool,
}

impl Basis {
    fn of(env: &Env, ledger: &Ledger, is_peer_adding_keys: bool) -> Self {
        let state = &env.state;
        Self {
            running: state.running_version(),
            file: state.disk_conf.as_ref().map(|file| (file.digest(), state.authkey)),
            flags: [state.mounted, state.writable, state.quorate()],
            is_pmxcfs_silent: env.silence.is_silent(Source::Pmxcfs),
            addresses: state.addresses.clone(),
            occasion: Occasion {
                request: env.api.host().map_or(0, |it| it.spec.measure),
                is_adding_keys: ledger.unshared.is_some(),
                is_peer_adding_keys,
            },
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
    ha_stalled_since: Option<Instant>,
    running_guests: Option<BTreeSet<u32>>,
    stray_since: BTreeMap<u32, Instant>,
    unreadable_since: BTreeMap<Unreadable, Instant>,
    /// By the resource and the state in which it is.
    unreached_since: BTreeMap<(String, String), Instant>,
    trial_inputs: Option<String>,
    /// `trial_inputs` was read for an earlier [`Occasion`].
    are_inputs_old: bool,
    /// The addresses, the request and the time of the last test of the arrivals.
    arrivals: Option<(Vec<InterfaceAddress>, i64, Instant)>,
    first_started: Option<Instant>,
    has_booted: bool,
    suspended_at: Option<Instant>,
}

impl Inspections {
    pub const fn current(&self) -> &Inspection {
        &self.current
    }

    /// `None` before the first inspection, and if the processes cannot be read.
    pub const fn running_guests(&self) -> Option<&BTreeSet<u32>> {
        self.running_guests.as_ref()
    }

    /// Takes a list that is newer than the last inspection.
    pub fn set_running_guests(&mut self, running: BTreeSet<u32>) {
        self.running_guests = Some(running);
    }

    /// The files on which the trials depend. `None` until the host has booted and was inspected. The same
    /// holds while a guest without its configuration is not reported yet, because a cluster whose trials
    /// have passed is called healthy.
    pub fn trial_inputs(&self) -> Option<&String> {
        let is_decided = self.stray_since.keys().eq(self.current.stray_guests.keys());
        self.trial_inputs.as_ref().filter(|_| self.has_booted && !self.are_inputs_old && is_decided)
    }

    pub async fn ended(&self) {
        self.job.ended().await;
    }

    /// Forgets every fault. A stage stops daemons and replaces files on purpose, but no guest.
    pub fn suspend(&mut self) {
        let Self {
            duplicates_at,
            arrivals,
            first_started,
            has_booted,
            current,
            running_guests,
            ..
        } = std::mem::take(self);
        let arrivals = arrivals.filter(|_| current.stray_arrivals.is_empty());
        *self = Self { duplicates_at, arrivals, first_started, has_booted, ..Self::default() };
        (self.running_guests, self.suspended_at) = (running_guests, Some(Instant::now()));
    }

    /// Collects a result, and starts the next inspection if it is due.
    pub fn update(&mut self, env: &Env, ledger: &Ledger, is_peer_adding_keys: bool) {
        if let Some(reading) = self.job.collect() {
            self.accept(reading, &env.state);
        }
        // The cause of a hang must be known by the time that the hang is reported.
        self.current.has_left_group |=
            self.outside_since.is_some() && env.silence.has_lasted(Source::Pmxcfs);
        let basis = Basis::of(env, ledger, is_peer_adding_keys);
        self.are_inputs_old |=
            self.started.as_ref().is_some_and(|(it, _)| it.occasion != basis.occasion);
        // Files that were read during the setup would look like a fault now that it has ended.
        let was_setting_up =
            self.started.as_ref().is_some_and(|(it, _)| it.occasion.is_adding_keys);
        if was_setting_up && ledger.unshared.is_none() {
            self.current.trust = None;
        }
        let is_unsettled = self.changed_at.is_some_and(|at| at.elapsed() < SETTLED_AFTER);
        let interval = if is_unsettled { SOON } else { INTERVAL };
        let is_due = self
            .started
            .as_ref()
            .is_none_or(|(known, at)| *known != basis || at.elapsed() >= interval);
        // The next stage would discard the result. A change that stalls must not hide a problem.
        let expects_stage = env.api.unreleased_stages().is_some_and(|count| count > 0)
            && self.suspended_at.is_some_and(|at| at.elapsed() < INTERVAL);
        if is_due && !expects_stage && !self.job.is_running() {
            self.start(env, basis);
        }
    }

    fn start(&mut self, env: &Env, basis: Basis) {
        let host = env.host.clone();
        let state = env.state.clone();
        let now = Instant::now();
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
        let judged_with = (self.current.resolved.clone(), self.current.program_faults.clone());
        let arrivals =
            (!self.are_arrivals_due(env, &basis)).then(|| self.current.stray_arrivals.clone());
        self.has_booted |= self.first_started.get_or_insert(now).elapsed() >= LONGEST_BOOT;
        let has_booted = self.has_booted;
        self.started = Some((basis, now));
        self.job.start(&env.host, async move {
            let mut reading = inspect(&host, &state);
            reading.inspection.duplicates = known.unwrap_or_else(|| duplicates(&host, &state));
            // corosync also refuses a file for lack of a name or a library.
            let Inspection { resolved, program_faults, .. } = &reading.inspection;
            let verdict =
                verdict.filter(|_| judged_with.0 == *resolved && judged_with.1 == *program_faults);
            reading.inspection.config_refusal = verdict.unwrap_or_else(|| refusal(&host, &file?));
            reading.inspection.stray_arrivals =
                arrivals.unwrap_or_else(|| stray_arrivals(&host, &state));
            reading.has_booted = has_booted || !host.inspector.is_in_transition();
            reading
        });
    }

    /// Records the test as made. It needs all links, and Proxmox VE's tools as every trial does.
    fn are_arrivals_due(&mut self, env: &Env, basis: &Basis) -> bool {
        let own: Vec<_> = link_addresses(&env.state).map(|(address, _)| address.clone()).collect();
        if basis.links_down > 0 || !env.state.quorate() || !env.host.trials.can_try() {
            self.arrivals = None;
            self.current.stray_arrivals.clear();
            return false;
        }
        let pause = if self.current.stray_arrivals.is_empty() {
            ARRIVALS_INTERVAL
        } else {
            DUPLICATES_INTERVAL
        };
        let is_current = self.arrivals.as_ref().is_some_and(|(known, request, at)| {
            *known == own && *request == basis.occasion.request && at.elapsed() < pause
        });
        if !is_current {
            self.arrivals = Some((own, basis.occasion.request, Instant::now()));
        }
        !is_current
    }

    /// Keeps only those faults of guests that have lasted.
    fn drop_passing_faults(&mut self, inspection: &mut Inspection) {
        let now = Instant::now();
        let before = std::mem::take(&mut self.stray_since);
        inspection.stray_guests.retain(|id, _| {
            let since = before.get(id).copied().unwrap_or(now);
            self.stray_since.insert(*id, since);
            since.elapsed() >= GUEST_FAULT_LASTS
        });
        let before = std::mem::take(&mut self.unreadable_since);
        inspection.unreadable.retain(|source| {
            let since = before.get(source).copied().unwrap_or(now);
            self.unreadable_since.insert(*source, since);
            since.elapsed() >= GUEST_FAULT_LASTS
        });
        let before = std::mem::take(&mut self.unreached_since);
        inspection.unreached_resources.retain(|it| {
            let key = (it.resource.clone(), it.reached.clone());
            let since = before.get(&key).copied().unwrap_or(now);
            self.unreached_since.insert(key, since);
            since.elapsed()
                >= if it.has_failed() { GUEST_FAULT_LASTS } else { HA_REACHES_STATE_WITHIN }
        });
    }

    pub(super) fn accept(&mut self, reading: Reading, state: &HostState) {
        let Reading {
            mut inspection,
            retransmits,
            status_rounds,
            trial_inputs,
            has_booted,
            running_guests,
        } = reading;
        let are_known = !inspection.unreadable.contains(&Unreadable::Processes);
        self.running_guests = are_known.then_some(running_guests);
        self.drop_passing_faults(&mut inspection);
        let now = Instant::now();
        let has_lasted =
            |since: Option<Instant>, time| since.is_some_and(|since| since.elapsed() >= time);
        let was_outside = self.outside_since.is_some();
        self.outside_since = inspection.has_left_group.then(|| self.outside_since.unwrap_or(now));
        inspection.has_left_group = has_lasted(self.outside_since, OUTSIDE_GROUP);

        (self.trial_inputs, self.are_inputs_old, self.has_booted) =
            (trial_inputs, false, has_booted);
        let is_stalled = inspection.is_ha_stalled && state.writable && has_booted;
        self.ha_stalled_since = is_stalled.then(|| self.ha_stalled_since.unwrap_or(now));
        inspection.is_ha_stalled = has_lasted(self.ha_stalled_since, HA_STALLED);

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
        if expected != known || !has_booted || was_outside != self.outside_since.is_some() {
            self.changed_at = Some(now);
        }
    }
}
