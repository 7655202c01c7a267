//! Writes down the host's troubles when they begin, and judges after a boot how the last one ended.

use std::collections::BTreeSet;
use std::time::Duration;

use jiff::Timestamp;
use jiff::tz::TimeZone;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_core::health::last_boot::{LastBoot, Record, Trouble};
use pvecm_core::ids::LinkNumber;
use pvecm_core::node::state::HostState;
use pvecm_crds::host::{HostLinkFault, LinkClass};
use tokio::time::Instant;

use crate::components::env::Env;
use crate::host::job::Job;
use crate::ports::{Host, Source};

/// The pause after a write that has failed, as on a full disk.
const RETRY_AFTER: Duration = Duration::from_secs(30);

/// The time of the boot follows only a larger step of the clock, so that an idle status stays the same.
const CLOCK_STEP_SECS: u64 = 60;

/// The record of the running boot. The first call after a boot judges the previous one.
pub(crate) fn current_record(host: &Host) -> std::io::Result<Record> {
    let boot_id = host.clock.now().boot_id;
    Ok(match host.boot_log.load_boot()? {
        None => Record::first(boot_id),
        Some(record) if record.boot_id == boot_id => record,
        Some(earlier) => {
            let journal = host.boot_log.journal_end(&earlier.boot_id);
            earlier.followed_by(boot_id, &journal, host.clock.time().as_second(), local_time)
        }
    })
}

fn local_time(secs: i64) -> [String; 2] {
    let time = Timestamp::from_second(secs).unwrap_or_default().to_zoned(TimeZone::system());
    ["%T", "%F"].map(|format| time.strftime(format).to_string())
}

/// The record, and what the disk has of it.
#[derive(Debug, Default)]
pub(super) struct BootMonitor {
    record: Option<Record>,
    stored: Option<Record>,
    /// Its result is the record, if that could be read, and whether the disk has it.
    job: Job<(Option<Record>, bool)>,
    failed_at: Option<Instant>,
    troubles: BTreeSet<Trouble>,
    /// The host when it last had quorum and /etc/pve. HA's state is unknown afterwards.
    before: Option<HostState>,
    booted_secs: Option<i64>,
}

impl BootMonitor {
    pub fn last_boot(&self) -> Option<&LastBoot> {
        self.record.as_ref()?.before.as_ref()
    }

    pub fn booted_at(&self) -> Option<Time> {
        Timestamp::from_second(self.booted_secs?).ok().map(Time)
    }

    fn note_boot_time(&mut self, host: &Host) {
        let uptime_ms = host.clock.now().millis.cast_signed();
        let secs = (host.clock.time().as_millisecond() - uptime_ms) / 1000;
        if self.booted_secs.is_none_or(|known| known.abs_diff(secs) > CLOCK_STEP_SECS) {
            self.booted_secs = Some(secs);
        }
    }

    pub async fn ended(&self) {
        self.job.ended().await;
    }

    pub fn update(&mut self, env: &Env, link_faults: &[HostLinkFault]) {
        if let Some((record, is_stored)) = self.job.collect() {
            self.failed_at = (!is_stored).then(Instant::now);
            self.stored = record.clone().filter(|_| is_stored);
            self.record = self.record.take().or(record);
        }
        self.note_boot_time(&env.host);
        self.note(env, link_faults);
        let may_try = self.failed_at.is_none_or(|at| at.elapsed() >= RETRY_AFTER);
        let is_due = self.record.is_none() || self.record != self.stored;
        if is_due && may_try && !self.job.is_running() {
            let host = env.host.clone();
            let record = self.record.clone();
            self.job.start(&env.host, async move {
                // A new record would replace the only account of how the last boot ended.
                let Ok(record) = record.map_or_else(|| current_record(&host), Ok) else {
                    return (None, false);
                };
                let is_stored =
                    host.boot_log.load_boot().is_ok_and(|it| it.as_ref() == Some(&record))
                        || host.boot_log.store_boot(&record).is_ok();
                (Some(record), is_stored)
            });
        }
    }

    fn note(&mut self, env: &Env, link_faults: &[HostLinkFault]) {
        let Some(record) = &mut self.record else { return };
        let mut troubles = Trouble::of(&env.state);
        let lossy = link_faults.iter().filter(|fault| fault.class == LinkClass::Lossy);
        let number = |it: &HostLinkFault| LinkNumber::try_from(u32::try_from(it.link).ok()?).ok();
        troubles.extend(lossy.filter_map(number).map(Trouble::LinkLossy));
        troubles.extend(env.silence.is_silent(Source::Pmxcfs).then_some(Trouble::PmxcfsHangs));
        troubles.extend(env.silence.has_lasted(Source::Corosync).then_some(Trouble::CorosyncHangs));
        // The first call also ends the troubles that an earlier run of the agent has left.
        if troubles != self.troubles || self.before.is_none() {
            let now_secs = env.host.clock.time().as_second();
            record.note(&troubles, self.before.get_or_insert_with(|| env.state.clone()), now_secs);
            self.troubles = troubles;
        }
        let is_known = |it: &HostState| it.ha == env.state.ha && it.has_places_of(&env.state);
        if env.state.writable && env.state.quorate() && !self.before.as_ref().is_some_and(is_known)
        {
            self.before = Some(env.state.clone());
        }
    }
}
