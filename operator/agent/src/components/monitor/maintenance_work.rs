//! Does this node's part while any node of its cluster is in maintenance: it carries out orders, and
//! reports its room for guests.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use pvecm_core::rollout::maintenance::orders::{Capacity, Work, WorkReport};
use tokio::time::Instant;

use super::maintenance::SERVER_RETURNS_WITHIN;
use crate::components::env::Env;
use crate::host::job::Job;
use crate::host::maintenance::orders::{self, Readiness};
use crate::host::maintenance::{guest, obstacles, onboot};
use crate::ports::{Host, Note};

/// The pause between two rounds.
pub(crate) const INTERVAL: Duration = Duration::from_millis(500);
/// The memory changes all the time, and each change is a write of the status.
const SLOW_INTERVAL: Duration = Duration::from_secs(10);

/// The result of one round.
#[derive(Debug, Default)]
struct Round {
    /// `None` without a maintenance.
    report: Option<WorkReport>,
    running_guests: Option<BTreeSet<u32>>,
    /// An order or an edit of `onboot` has outlasted the maintenance.
    has_leftovers: bool,
    has_failed: bool,
}

/// The last round and the next one. Rounds are jobs, because they read /etc/pve and run programs.
#[derive(Debug, Default)]
pub(super) struct OrderWork {
    job: Job<Round>,
    /// The last round, and when it ended.
    last: Option<(Round, Instant)>,
    /// The present work, and when it arrived.
    work: Option<(Option<Work>, Instant)>,
    measured_at: Option<Instant>,
}

impl OrderWork {
    /// Returns the running guests when a round has ended, so that a migration is noticed at once.
    pub fn update(&mut self, env: &Env) -> Option<BTreeSet<u32>> {
        let finished = self.job.collect();
        let running = finished.as_ref().and_then(|round| round.running_guests.clone());
        self.last = finished.map(|round| (round, Instant::now())).or_else(|| self.last.take());
        let work = env.api.cluster().and_then(|claim| claim.maintenance_work.as_ref());
        self.work.take_if(|(known, _)| known.as_ref() != work);
        let (_, arrived) = *self.work.get_or_insert_with(|| (work.cloned(), Instant::now()));
        let is_known = env.api.host().is_some() || !env.api.has_server();
        let is_due = self.last.as_ref().is_none_or(|(last, ended)| {
            let pause = if last.has_failed { SLOW_INTERVAL } else { INTERVAL };
            let has_work = work.is_some() || last.report.is_some() || last.has_leftovers;
            has_work && (ended.elapsed() >= pause || arrived > *ended)
        });
        if is_due
            && !self.job.is_running()
            && (is_known || arrived.elapsed() >= SERVER_RETURNS_WITHIN)
        {
            self.start(env, work.cloned(), arrived.elapsed());
        }
        running
    }

    fn start(&mut self, env: &Env, work: Option<Work>, age: Duration) {
        let is_paused = env.api.host().is_some_and(|it| it.spec.paused);
        let readiness = Readiness { is_paused, is_quorate: env.state.quorate(), age };
        self.measured_at.take_if(|at| at.elapsed() >= SLOW_INTERVAL);
        let measured = self.report().and_then(|it| it.capacity.clone());
        let measured = measured.filter(|_| self.measured_at.is_some());
        self.measured_at.get_or_insert_with(Instant::now);
        let host = env.host.clone();
        self.job.start(&env.host, async move {
            let round = match work {
                Some(work) => round(&host, &work, readiness, measured),
                None => tidy(&host),
            };
            round.unwrap_or_else(|error| {
                tracing::warn!(%error, "cannot do this node's part of the maintenance");
                Round { has_leftovers: true, has_failed: true, ..Round::default() }
            })
        });
    }

    pub fn report(&self) -> Option<&WorkReport> {
        self.last.as_ref()?.0.report.as_ref()
    }

    pub async fn ended(&self) {
        self.job.ended().await;
    }
}

/// The running guests are read last, so that they are not older than the result of a migration.
fn round(
    host: &Host,
    work: &Work,
    readiness: Readiness,
    measured: Option<Capacity>,
) -> io::Result<Round> {
    note_excused_node(host, work.excused_node.as_deref())?;
    let (results, is_working) = orders::carry_out(host, &work.orders, readiness)?;
    let desired = work.kept_off.iter().copied().filter(|_| !readiness.is_paused).collect();
    let (kept_off, failure) = match onboot::apply(host, &desired) {
        Ok(kept_off) => (kept_off, None),
        Err(error) => (&onboot::recorded(host)? - &desired, Some(error)),
    };
    let failure = failure.map(|error| format!("the agent cannot edit `onboot`: {error}"));
    let running_guests = host.guests.running_guests();
    let capacity = running_guests.as_ref().and_then(|running| {
        let has_same_guests = |it: &Capacity| it.guests.iter().map(|it| &it.guest).eq(running);
        measured.filter(has_same_guests).or_else(|| guest::capacity(host, running).ok())
    });
    let report = WorkReport {
        results,
        is_working,
        is_installing: host.orders.is_installing(),
        busy: obstacles::busy(host).or(failure),
        kept_off: kept_off.into_iter().collect(),
        capacity,
    };
    Ok(Round { report: Some(report), running_guests, ..Round::default() })
}

fn tidy(host: &Host) -> io::Result<Round> {
    note_excused_node(host, None)?;
    let has_leftovers = orders::forget(host)? | !onboot::apply(host, &BTreeSet::new())?.is_empty();
    Ok(Round { has_leftovers, ..Round::default() })
}

/// `pvecmctl` reads this note while the server does not answer.
fn note_excused_node(host: &Host, node: Option<&str>) -> io::Result<()> {
    let wanted = node.unwrap_or_default().as_bytes();
    if host.notes.read_note(Note::ExcusedNode)?.unwrap_or_default() == wanted {
        return Ok(());
    }
    host.notes.write_note(Note::ExcusedNode, wanted)
}
