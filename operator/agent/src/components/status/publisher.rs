//! Assembles the status of this host's PveHost from the agent's components, and decides when to
//! publish it.

use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_core::change::StageResult;
use pvecm_core::health::{Effect, Problem};
use pvecm_core::node::ledger::Ledger;
use pvecm_crds::PveHost;
use pvecm_crds::condition::kind;
use pvecm_crds::host::{
    ClusterMemory, HostAuthkey, HostHealth, HostInterface, NotificationTest, PendingImport,
    PveHostStatus,
};
use serde_json::Value;
use tokio::sync::watch;
use tokio::time::Instant;

use super::build;
use super::conditions::{self, Conditions};
use super::throttle::{StatusThrottle, Urgent};
use crate::components::env::Env;
use crate::components::execute::executor::Executor;
use crate::components::execute::group::progress;
use crate::components::monitor::Monitors;
use crate::components::qnetd::Qnetd;
use crate::host::observe::may_have_authkey;

/// The delay after an update from either side, before the agent checks that the API server still
/// has the status that it published. Only the agent's own updates postpone a check that is pending.
const VERIFY_AFTER: Duration = Duration::from_secs(15);
/// The same for a PveHost without any report, such as one that a revert in Git has created again.
const VERIFY_NEW_AFTER: Duration = Duration::from_secs(1);

/// Everything that the status is built from.
pub(crate) struct Sources<'a> {
    pub env: &'a Env,
    pub ledger: &'a Ledger,
    pub executor: &'a Executor,
    pub monitors: &'a Monitors,
    pub qnetd: &'a Qnetd,
    /// Why the last attempt to import this host's guests failed.
    pub import_error: Option<&'a str>,
    pub token_expiry: Option<jiff::Timestamp>,
    /// What is wrong with this host.
    pub findings: &'a [Problem],
    pub notification_test: Option<&'a NotificationTest>,
    pub memory: Option<&'a ClusterMemory>,
}

/// What has been published, and when.
#[derive(Debug, Default)]
pub(crate) struct StatusPublisher {
    conditions: Conditions,
    throttle: StatusThrottle,
    /// Since when the API server's copy of the status has not been verified.
    unverified_since: Option<Instant>,
    /// The authkey, as it was when it could last be read.
    last_authkey: Option<HostAuthkey>,
}

impl StatusPublisher {
    /// Call with each version of the PveHost that the API server has stored.
    pub fn on_stored(&mut self, host: &PveHost) {
        self.unverified_since.get_or_insert_with(Instant::now);
        if let Some(status) = &host.status {
            self.conditions.seed(&status.conditions);
        }
    }

    /// Publishes the status if it has changed.
    pub fn publish(&mut self, sources: &Sources<'_>, out: &watch::Sender<Option<PveHostStatus>>) {
        // The conditions' transition times are unknown until the PveHost has been received.
        let Some(host) = sources.env.api.host() else { return };
        if !self.throttle.is_due(sources.executor.runs_group_stage(), urgent(sources)) {
            return;
        }
        let status = if sources.env.silence.has_lasted_since_start() {
            let Some(status) = self.mark_stored(sources, host) else { return };
            PveHostStatus { health: Some(health(sources)), ..status }
        } else {
            self.assemble(sources, host.metadata.generation)
        };
        let has_changed = out.send_if_modified(|current| {
            let differs = current.as_ref() != Some(&status);
            *current = Some(status);
            differs
        });
        if has_changed {
            self.unverified_since = Some(Instant::now());
        }
        self.republish_if_lost(host, out);
    }

    /// Returns the report of the agent's last run in this boot, marked as old. Without one there is
    /// nothing to publish, because a host without files would look empty.
    fn mark_stored(&mut self, sources: &Sources<'_>, host: &PveHost) -> Option<PveHostStatus> {
        let Sources { env, ledger, .. } = sources;
        let stored = own_part(host.status.as_ref());
        let mut status = stored.filter(|it| it.boot_id.as_ref() == Some(&env.identity.boot_id))?;
        let ready = conditions::unanswered(env.silence.message()?);
        let now = env.host.clock.time();
        let ready = self.conditions.update(vec![ready], host.metadata.generation, &Time(now));
        status.conditions.retain(|condition| condition.type_ != kind::READY);
        status.conditions.splice(..0, ready);
        status.pmxcfs.iter_mut().for_each(|pmxcfs| pmxcfs.writable = false);
        // The operator plans no restart of pmxcfs for a host whose report is of an earlier ring.
        if let Some(corosync) = &env.state.corosync {
            (status.membership, status.quorum) =
                (build::membership(corosync), build::quorum(corosync));
        }
        status.applied = build::applied(ledger);
        Some(status)
    }

    fn assemble(&mut self, sources: &Sources<'_>, generation: Option<i64>) -> PveHostStatus {
        let &Sources {
            env,
            ledger,
            executor,
            monitors,
            qnetd,
            import_error,
            token_expiry,
            findings,
            ..
        } = sources;
        let now = Time(env.host.clock.time());
        let known = env.api.cluster().and_then(|cluster| cluster.config_digest.as_deref());
        let link_faults = monitors.link_faults(env);
        let applied = build::applied(ledger);
        let mut all = if env.api.is_witness() {
            conditions::of_witness(qnetd.fault(&env.host))
        } else {
            conditions::of_member(&env.state, monitors.drift(), &link_faults)
        };
        all.extend(conditions::keys_shared(ledger));
        all.push(conditions::applied(applied.as_ref(), executor.refusal()));
        let mut observed = build::status(&env.state, &env.identity, known);
        observed.features.extend(build::former_member(&env.state, ledger));
        if let Some(message) = env.silence.message() {
            all.retain(|condition| condition.kind != kind::READY);
            all.insert(0, conditions::unanswered(message));
            // A write needs both daemons, and the operator starts no change without one.
            observed.pmxcfs.iter_mut().for_each(|pmxcfs| pmxcfs.writable = false);
        }
        // pmxcfs keeps its write bit after it has stopped following the cluster.
        if let Some(finding) = findings.iter().find(|it| {
            it.code.effect() == Effect::Files
                && observed.pmxcfs.as_ref().is_some_and(|it| it.writable)
        }) {
            all.retain(|condition| condition.kind != kind::READY);
            all.insert(0, conditions::not_ready(&finding.headline));
            observed.pmxcfs.iter_mut().for_each(|pmxcfs| pmxcfs.writable = false);
        }
        if let Some(files) = &mut observed.files {
            let running = monitors.replaced_config(&env.state);
            files.running = running.map(|file| build::file_view(file, None));
        }
        PveHostStatus {
            observed_generation: generation,
            conditions: self.conditions.update(all, generation, &now),
            link_faults,
            measured: monitors.measured(),
            catalog: Some(monitors.catalog(&env.state)),
            drift: build::drift(monitors.drift()),
            device: build::qdevice(&env.state, &*env.host.machine),
            witness: env.api.is_witness().then(|| qnetd.status(&env.host, ledger)),
            applied,
            authkey: self.authkey(env, ledger),
            ledger: Some(build::ledger(ledger)),
            tombstones: ledger.tombstones.iter().take(256).map(Into::into).collect(),
            sealed: build::sealed(ledger, &env.api),
            pending_import: env
                .state
                .has_staged_files
                .then(|| PendingImport { error: import_error.map(pvecm_crds::limited) }),
            token_expiry: token_expiry.map(Time),
            health: Some(health(sources)),
            settings: build::settings(&env.host),
            memory: sources.memory.cloned(),
            ..observed
        }
    }

    /// A removal takes a report without an authkey for proof that the host has given it up. So a key
    /// that cannot be read stays in the report. A quorate member reports none, which blocks the changes
    /// that need its key.
    fn authkey(&mut self, env: &Env, ledger: &Ledger) -> Option<HostAuthkey> {
        if env.state.authkey.is_some() || !may_have_authkey(&env.host) {
            self.last_authkey = build::authkey(&env.state, ledger);
            return self.last_authkey.clone();
        }
        if self.last_authkey.is_none() {
            self.last_authkey.clone_from(&env.api.host()?.status.as_ref()?.authkey);
        }
        self.last_authkey.clone().filter(|_| !env.state.quorate())
    }

    /// Publishes the status again if the API server has lost it, after a restore from a backup or a
    /// recreated object. Otherwise it could stay stale until something changes on this host.
    fn republish_if_lost(&mut self, host: &PveHost, out: &watch::Sender<Option<PveHostStatus>>) {
        let is_new = host.status.as_ref().is_none_or(|status| status.hostname.is_none());
        let wait = if is_new { VERIFY_NEW_AFTER } else { VERIFY_AFTER };
        if self.unverified_since.is_none_or(|since| since.elapsed() < wait) {
            return;
        }
        let published = own_part(out.borrow().as_ref());
        let stored = own_part(host.status.as_ref());
        let same = published == stored || sorted(published) == sorted(stored);
        self.unverified_since = (!same).then(Instant::now);
        if !same {
            out.send_modify(|_| ());
        }
    }
}

fn health(Sources { env, monitors, findings, notification_test, .. }: &Sources<'_>) -> HostHealth {
    let mut health = monitors.health(env, findings);
    health.notification_test = notification_test.cloned();
    health.runs_server = env.identity.runs_server;
    health.interfaces = HostInterface::list(env.host.inspector.interfaces());
    health
}

fn urgent(Sources { env, ledger, .. }: &Sources<'_>) -> Urgent {
    let pending = ledger.pending.as_ref();
    let acting = pending.filter(|p| progress(p.record.as_ref()).0 == StageResult::Acting);
    Urgent {
        acts_in: acting.map(|pending| pending.attempt),
        quorate: env.state.quorate(),
        ring: env.state.corosync.as_ref().map(|corosync| corosync.ring.clone()),
    }
}

/// Returns the status without the fields that the operator writes.
fn own_part(status: Option<&PveHostStatus>) -> Option<PveHostStatus> {
    let mut own = status.cloned()?;
    own.cluster = None;
    own.clusters = Vec::new();
    own.conditions.retain(|condition| condition.type_ != kind::CONNECTED);
    Some(own)
}

/// The form in which statuses are compared: within the schema's bounds, and with sorted lists.
fn sorted(status: Option<PveHostStatus>) -> Option<Value> {
    let mut value = pvecm_crds::bounds::host_status(&status?).json;
    sort(&mut value);
    Some(value)
}

fn sort(value: &mut Value) {
    match value {
        Value::Object(fields) => fields.values_mut().for_each(sort),
        Value::Array(items) => {
            items.iter_mut().for_each(sort);
            items.sort_by_cached_key(Value::to_string);
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}
