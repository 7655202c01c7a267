//! What the agent learns from a series of observations and from its own measurements.

mod catalog;
pub(crate) mod cluster_log;
mod database_versions;
mod drift;
mod exit_reason;
mod far_ends;
mod guest_table;
mod guests;
mod history;
mod inspection;
pub(crate) mod last_boot;
mod link_quality;
mod loss_check;
mod maintenance;
pub(crate) mod maintenance_work;
mod outages;
mod outside_copy;
mod path_probe;
mod path_tests;
mod poll;
mod rebuild;
mod rehearsals;
mod running_config;
mod trials;
mod twin;
mod warnings;

use pvecm_core::health::Problem;
use pvecm_core::health::host::{HostFacts, findings};
use pvecm_core::ids::NodeId;
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::ledger::{Ledger, Started};
use pvecm_core::node::state::HostState;
use pvecm_core::plan::drift::HostDrift;
use pvecm_core::pve::tasks::LongTask;
use pvecm_crds::PveHost;
use pvecm_crds::host::GuestWritten;
use pvecm_crds::host::{HostCatalog, HostHealth, HostLinkFault, HostMeasured};

use crate::components::env::Env;
use crate::host::ledger_file::{LedgerError, LedgerFile};
use crate::host::observe::{Observation, observe_in_time};
use crate::ports::{Clock, Source};
use catalog::CatalogReader;
use drift::DriftDebouncer;
use exit_reason::ExitReasonSearch;
use far_ends::FarEnds;
use guest_table::GuestTableReader;
use guests::GuestMonitor;
use history::HistoryMonitor;
use inspection::Inspections;
use last_boot::BootMonitor;
use link_quality::LinkMonitor;
pub(crate) use link_quality::broken_links;
use loss_check::LossCheck;
use maintenance::MaintenanceWork;
use maintenance_work::OrderWork;
use outages::OutageCounter;
use outside_copy::CopyMonitor;
use path_probe::PathProbe;
use path_tests::PathTester;
use poll::Poller;
pub(crate) use poll::links_connected;
use rebuild::RebuildMonitor;
use rehearsals::Rehearsals;
use running_config::RunningConfig;
use trials::TrialMonitor;
use twin::TwinWatch;
use warnings::{Signs, WarningMonitor};

/// The state of all monitors.
#[derive(Debug, Default)]
pub(crate) struct Monitors {
    poller: Poller,
    drift: DriftDebouncer,
    running_config: RunningConfig,
    exit_reason: ExitReasonSearch,
    /// `None` while corosync does not run.
    links: Option<LinkMonitor>,
    loss: LossCheck,
    paths: PathProbe,
    catalog: CatalogReader,
    inspections: Inspections,
    tests: PathTester,
    outages: OutageCounter,
    twin: TwinWatch,
    copy: CopyMonitor,
    rebuild: RebuildMonitor,
    maintenance: MaintenanceWork,
    orders: OrderWork,
    history: HistoryMonitor,
    guests: GuestMonitor,
    guest_table: GuestTableReader,
    trials: TrialMonitor,
    far_ends: FarEnds,
    boot: BootMonitor,
    rehearsals: Rehearsals,
    warnings: WarningMonitor,
    long_tasks: Vec<LongTask>,
}

impl Monitors {
    /// Observes the host, and adds what one observation cannot show.
    pub fn observe(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
        in_stage: bool,
    ) -> Result<Observation, LedgerError> {
        let Observation { state, silent } = observe_in_time(&env.host, &env.state);
        let mut state = state.after(&env.state);
        if !silent.is_empty() {
            // Old and new facts cannot be compared, so the earlier conclusions stay.
            let HostState { running_conf, idle, started, .. } = env.state.clone();
            state = HostState { running_conf, idle, started, ..state };
            self.running_config.forget();
            self.drift.pause();
            return Ok(Observation { state, silent });
        }
        // A running stage causes temporary differences, which are not drift.
        if in_stage {
            self.drift.pause();
        } else if self.drift.is_due(!state.has_places_of(&env.state)) {
            self.drift.look(state.drift());
        }
        self.running_config.update(&mut state, &env.state, ledger_file, in_stage)?;
        state.idle = self.exit_reason.find(env, &state, ledger_file.ledger());
        add_start_values(&mut state, &*env.host.clock, ledger_file)?;
        Ok(Observation { state, silent })
    }

    /// Polls the sources that send no events. Returns whether the last observation is outdated.
    pub fn needs_observation(&mut self, env: &Env) -> bool {
        env.silence.is_any()
            || self.poller.has_changed(env)
            || self.drift.is_due(false)
            || self.running_config.is_waiting()
    }

    /// Gathers the facts for the health checks. Call during stages and while a source hangs too,
    /// because packet loss and a wrong MTU cause both.
    pub fn check_health(&mut self, env: &Env, ledger: &Ledger, in_stage: bool) {
        self.loss.update(env);
        self.long_tasks = LongTask::among(&env.host.guests.running_tasks());
        if in_stage || env.api.is_witness() {
            self.inspections.suspend();
        } else {
            self.inspections.update(env, ledger, self.trials.is_peer_adding_keys(env));
        }
        self.tests.update(env, self.inspections.current(), in_stage);
        self.outages.update(env, in_stage);
        for running in [self.maintenance.update(env), self.orders.update(env)].into_iter().flatten()
        {
            self.inspections.set_running_guests(running);
        }
        self.history.update(env, in_stage, self.poller.stamp());
        if !env.api.is_witness() {
            let facts = HostFacts::new(
                &env.state,
                self.inspections.current(),
                ledger,
                self.tests.results(),
            );
            self.copy.update(env, !in_stage && facts.has_current_files());
            if !in_stage {
                self.rebuild.update(env, facts.inspection.are_guests_held);
                self.guest_table.update(env, self.poller.stamp());
            }
            self.trials.update(env, &facts, &self.inspections);
            self.far_ends.update(env, self.trials.report());
            self.guests.update(env, &self.inspections);
            self.rehearsals.update(env, in_stage);
            self.boot.update(env, &self.link_faults(env));
        }
    }

    /// Takes a message of another agent.
    pub fn receive(&mut self, from: NodeId, bytes: &[u8]) {
        self.copy.exchange.receive(from, bytes);
        self.history.exchange.receive(from, bytes);
        self.guests.exchange.receive(from, bytes);
        self.trials.exchange.receive(from, bytes);
        self.far_ends.exchange.receive(from, bytes);
    }

    /// Call when an agent has joined or left the group.
    pub fn on_group_change(&mut self) {
        self.copy.exchange.on_group_change();
        self.history.exchange.on_group_change();
        self.guests.exchange.on_group_change();
        self.trials.exchange.on_group_change();
        self.far_ends.exchange.on_group_change();
    }

    /// Stores the host's addresses, so that a new one can be told from them after a boot.
    pub fn remember_addresses(&self, env: &Env, ledger_file: &mut LedgerFile) {
        let ledger = ledger_file.ledger();
        let facts =
            HostFacts::new(&env.state, self.inspections.current(), ledger, self.tests.results());
        if let Some(addresses) = facts.addresses_to_remember()
            && addresses != ledger.own_addresses
        {
            // The next iteration tries again.
            let _disk_is_full = ledger_file.change(|ledger| ledger.own_addresses = addresses);
        }
    }

    /// Call with each version of the PveHost that the API server has stored.
    pub fn on_stored(&mut self, env: &Env, host: &PveHost) {
        self.twin.on_stored(env, host);
    }

    /// What is wrong with this host.
    pub fn findings(&self, env: &Env, ledger: &Ledger) -> Vec<Problem> {
        if env.api.is_witness() {
            return Vec::new();
        }
        let mut facts =
            HostFacts::new(&env.state, self.inspections.current(), ledger, self.tests.results());
        facts.corosync_hangs = env.silence.has_lasted(Source::Corosync);
        facts.pmxcfs_hangs = env.silence.has_lasted(Source::Pmxcfs);
        facts.twin = self.twin.twin().map(|other| (env.name.as_str(), other));
        facts.history = Some(self.history.report());
        facts.loss_details = Some(self.history.details());
        facts.link_evidence = Some(self.tests.evidence().by_path());
        facts.server_logs = Some(self.far_ends.logs());
        facts.running_elsewhere = Some(self.guests.running_elsewhere());
        (facts.trials, facts.last_boot) = (self.trials.report(), self.boot.last_boot());
        facts.named_nodes = self.guest_table.named_nodes();
        facts.hold = self.rebuild.hold();
        facts.sightings = self.rebuild.sightings();
        findings(&facts)
    }

    /// Follows the daemons' warnings. `clients` is the number of QNetd's clients, if that runs here.
    pub fn follow_warnings(&mut self, env: &Env, findings: &[Problem], clients: Option<usize>) {
        let signs = Signs::new(&env.state, &self.link_faults(env), findings, clients);
        self.warnings.update(&env.host, env.api.is_witness(), signs);
    }

    /// The findings, and the facts about the links that the cluster's checks need.
    pub fn health(&self, env: &Env, findings: &[Problem]) -> HostHealth {
        let mut health = HostHealth::new(findings, self.tests.results());
        health.outages = self.outages.report(env.host.clock.time());
        health.add_history(self.history.report());
        health.add_loss_details(self.history.details());
        health.outside_copy = self.copy.report();
        health.known_copy = self.copy.known_copy();
        let old_ids = self.rebuild.sightings().into_iter().flat_map(|it| &it.machine_ids);
        health.old_machine_ids = old_ids.filter(|id| id.len() <= 64).take(256).cloned().collect();
        self.history.add_changes(&mut health);
        health.booted_at = self.boot.booted_at();
        health.pve_version.clone_from(&env.identity.installed.pve_manager);
        health.trials = self.trials.answer();
        health.trial_results = crate::host::trials::table_rows(&env.state, self.trials.report());
        health.rehearsals = Some(self.rehearsals.report());
        health.long_tasks = self.long_tasks.iter().map(|task| task.kind.to_owned()).collect();
        health.maintenance = self.maintenance.answer();
        health.maintenance_ceph = self.maintenance.ceph();
        health.maintenance_work = self.orders.report().cloned();
        health.running_guests = self.inspections.running_guests().map(|ids| {
            ids.iter()
                .filter_map(|id| i32::try_from(*id).ok().filter(|id| *id > 0))
                .take(4096)
                .collect()
        });
        health.warnings = self.warnings.report().iter().map(Into::into).collect();
        health.guest_table = self.guest_table.report().map(Into::into);
        let written = |(id, at): (&u32, &i64)| GuestWritten {
            id: (*id).into(),
            written_seconds: (*at).max(0),
        };
        let guests = self.inspections.current().newest_guests.as_ref();
        health.newest_guests = guests.map(|guests| guests.iter().map(written).collect());
        health
    }

    /// Rates the links, measures the network paths if that is requested, and reads the catalog. Call
    /// between stages.
    pub fn measure(&mut self, env: &Env) {
        if env.state.corosync.is_none() {
            self.links = None;
        } else if !env.api.has_server() {
            self.links.get_or_insert_default();
        } else if self.links.is_none() {
            self.links = env.api.host().map(LinkMonitor::resume);
        }
        if let Some((links, corosync)) = self.links.as_mut().zip(env.state.corosync.as_ref()) {
            links.update(env, corosync);
        }
        // Only the operator reads these.
        if env.api.has_server() {
            self.paths.update(env);
            self.catalog.update(env);
        }
    }

    /// What /etc/pve defines, and what this host's guests refer to.
    pub fn catalog(&self, state: &HostState) -> HostCatalog {
        self.catalog.report(state)
    }

    /// Completes when the result of a job can be collected.
    pub async fn job_ended(&self) {
        tokio::select! {
            biased;
            () = self.catalog.ended() => {}
            () = self.inspections.ended() => {}
            () = self.tests.ended() => {}
            () = self.maintenance.ended() => {}
            () = self.trials.ended() => {}
            () = self.far_ends.ended() => {}
            () = self.boot.ended() => {}
            () = self.rehearsals.ended() => {}
            () = self.guest_job_ended() => {}
        }
    }

    async fn guest_job_ended(&self) {
        tokio::select! {
            biased;
            () = self.guests.ended() => {}
            () = self.guest_table.ended() => {}
            () = self.orders.ended() => {}
        }
    }

    /// The drift that has persisted.
    pub fn drift(&self) -> &[HostDrift] {
        self.drift.shown()
    }

    /// The file that corosync runs, if /etc/pve has had another one or none for some time.
    pub fn replaced_config<'s>(&self, state: &'s HostState) -> Option<&'s ConfFile> {
        state.running_conf.as_ref().filter(|_| self.running_config.is_replaced())
    }

    /// The links that are down or degraded.
    pub fn link_faults(&self, env: &Env) -> Vec<HostLinkFault> {
        let Some(corosync) = &env.state.corosync else { return Vec::new() };
        let rated = self.links.as_ref().map(|links| links.faults(corosync));
        let mut faults = rated.unwrap_or_else(|| broken_links(corosync));
        self.tests.explain(&mut faults, env, corosync);
        self.loss.add_to(faults, corosync)
    }

    /// The last measurement of the network paths.
    pub fn measured(&self) -> Option<HostMeasured> {
        self.paths.report()
    }
}

/// Adds the values that corosync started with. The ledger keeps them, because they cannot be read
/// later.
fn add_start_values(
    state: &mut HostState,
    clock: &dyn Clock,
    ledger_file: &mut LedgerFile,
) -> Result<(), LedgerError> {
    let Some(ticks) = state.corosync.as_ref().and_then(|corosync| corosync.started) else {
        return Ok(());
    };
    let boot_id = clock.now().boot_id;
    let known = ledger_file.ledger().started.as_ref();
    if let Some(known) = known.filter(|known| known.boot_id == boot_id && known.ticks == ticks) {
        state.started.clone_from(&known.values);
        return Ok(());
    }
    state.started = state.started_with();
    // No values yet: corosync is still starting, or its file cannot be parsed.
    if state.started.is_empty() {
        return Ok(());
    }
    let started = Started { boot_id, ticks, values: state.started.clone() };
    ledger_file.change(|ledger| ledger.started = Some(started))
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{COPY_RELEASES, HISTORY_RELEASES, stored};
    use pvecm_core::node::succession::EnrolledServer;
    use pvecm_crds::cases::lost;

    use crate::components::exchange::Topic;
    use crate::history::surroundings;

    /// Each line has the bytes of one message.
    fn assert_round_trips<T: Topic>(release: &str) {
        for line in stored(release, &format!("announcements/{}.jsonl", T::KEY)).lines() {
            let written = T::decode(line.as_bytes()).unwrap().encode();
            let released = serde_json::from_str(line).unwrap();
            assert_eq!(lost(&released, &serde_json::from_slice(&written).unwrap()), [""; 0]);
        }
    }

    #[test]
    fn the_announcements_of_released_agents_round_trip() {
        for release in HISTORY_RELEASES {
            assert_round_trips::<surroundings::Announcement>(release);
            assert_round_trips::<super::trials::Announcement>(release);
            assert_round_trips::<EnrolledServer>(release);
        }
        for release in COPY_RELEASES {
            assert_round_trips::<super::far_ends::Announcement>(release);
            assert_round_trips::<super::guests::GuestNews>(release);
            assert_round_trips::<super::outside_copy::Candidate>(release);
        }
    }
}
