//! The slow effects of a group stage. Each runs in the background and reports back with an event.
//!
//! The protocol sends an event's error to the other agents and stores it, so errors become messages
//! here.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::OptionFuture;
use pvecm_core::change::{Stage, StageKind};
use pvecm_core::ids::{HostName, NodeId};
use pvecm_core::node::ledger::Pending;
use pvecm_core::node::precheck::check_member;
use pvecm_core::node::removal::check_removed_nodes_stopped;
use pvecm_core::node::verify::must_stay;
use pvecm_core::protocol::{Effect, Event, WhichConfig};

use super::actions::authkey::Exchange;
use super::actions::config::{
    check_disk_writable, restore_own_disk, take_cluster_file, write, write_back,
};
use super::actions::create::roll_back_form;
use super::actions::ha::check_watchdog;
use super::actions::join::{check_import_requested, join, keep_voting, may_join, roll_back_join};
use super::actions::leave::check_removed_nodes_not_needed;
use super::actions::restart::{restart, start_with};
use super::actions::{authkey, datacenter, formation};
use super::daemon_lock::DaemonTicket;
use super::error::StageError;
use super::path_check::check_new_paths;
use super::task::Task;
use crate::encryption::SealingKey;
use crate::observe::observe;
use crate::ports::Host;

/// The lock timeout before an authkey rotation. It is short because the other hosts wait too.
const LOCK_TIMEOUT_MS: u64 = 5_000;

/// The context of one effect.
pub(super) struct Job {
    pub host: Host,
    pub key: Arc<SealingKey>,
    /// The authkey that was encrypted for a joiner of a new cluster.
    pub sealed: Option<String>,
    pub pending: Pending,
    pub me: NodeId,
    pub exchange: Exchange,
    /// Set for an effect that stops or starts daemons.
    pub turn: Option<DaemonTicket>,
}

impl Job {
    /// Executes the effect in its turn, unless a later job has superseded it. The result is
    /// reported before the next job gets its turn.
    pub async fn run(&self, effect: Effect, report: impl FnOnce(Event)) {
        tracing::info!(?effect, "executing an effect");
        let _guard = OptionFuture::from(self.turn.as_ref().map(|turn| turn.take(&self.host))).await;
        if self.turn.as_ref().is_some_and(DaemonTicket::is_over) {
            return;
        }
        if let Some(event) = self.execute(effect).await {
            report(event);
        }
    }

    /// Returns `None` if only a later observation shows the result.
    async fn execute(&self, effect: Effect) -> Option<Event> {
        let Self { host, pending, exchange, .. } = self;
        let (stage, parent, keys) =
            (&pending.stage, pending.parent.as_deref(), pending.keys.as_ref());
        let message = |error: StageError| error.to_string();
        Some(match effect {
            Effect::RunChecks => Event::Checks(self.checks().map_err(message)),
            Effect::Write => Event::Written(self.write().await.map_err(message)),
            Effect::WriteBack { over_parent } => self.write_back(over_parent).await,
            Effect::Lock => {
                Event::Locked(exchange.lock(host, LOCK_TIMEOUT_MS).await.map_err(message))
            }
            Effect::Lay(key) => Event::Laid(exchange.lay(host, keys, key).map_err(message)),
            Effect::TryKey(key) => Event::Laid(exchange.try_key(host, keys, key).map_err(message)),
            Effect::Act => Event::Acted(self.act().await.map_err(message)),
            Effect::FetchDatabase => {
                Event::Acted(formation::fetch_database(host, &self.task()).await.map_err(message))
            }
            Effect::Undo if keep_voting(host, stage).await => Event::MustStay,
            Effect::Undo => Event::Undone(self.roll_back().await.map_err(message)),
            Effect::StartWith(text) => {
                Event::Started(start_with(host, stage, parent, text).await.map_err(message))
            }
            // A reload would make the other members read a different key.
            Effect::RestoreOwnDisk if stage.exchanges_authkey() && authkey::has_quorum(host) => {
                return None;
            }
            Effect::RestoreOwnDisk => return logged(restore_own_disk(host, stage, parent).await),
            Effect::TakeClusterFile => return logged(take_cluster_file(host, stage)),
            Effect::Persist(_)
            | Effect::Send(_)
            | Effect::StartProbing
            | Effect::Unlock
            | Effect::KeepKey(_)
            | Effect::Done(_) => return None,
        })
    }

    /// Runs this host's checks before the stage.
    fn checks(&self) -> Result<(), StageError> {
        let (host, pending, me) = (&self.host, &self.pending, self.me);
        let stage = &pending.stage;
        check_watchdog(host, stage)?;
        match (stage.kind().forms(), stage.kind().joins(me)) {
            (true, true) => return formation::check_joiner(host, &self.task()),
            (true, false) => return formation::check_first_node(host, stage),
            (false, true) => {
                check_import_requested(pending)?;
                return may_join(host, stage);
            }
            (false, false) => {}
        }
        let observed = observe(host);
        check_member(pending, me, &observed)?;
        match stage.kind() {
            StageKind::Reload { rotates_authkey, .. } => {
                host.corosync.check(&stage.config.text)?;
                check_removed_nodes_stopped(stage, observed.corosync.as_ref())?;
                check_removed_nodes_not_needed(host, stage)?;
                if rotates_authkey {
                    authkey::set_aside(host, pending.keys.as_ref())?;
                }
                Ok(check_new_paths(host, stage, pending.parent.as_deref(), me)?)
            }
            // This host will restart with the new configuration.
            StageKind::RestartOne { restarting } if restarting.contains_key(&me) => {
                Ok(host.corosync.check(&stage.config.text)?)
            }
            StageKind::Datacenter => Ok(pvecm_core::node::datacenter::checks(pending, &observed)?),
            StageKind::RestartAll => starts_with_both(host, stage),
            StageKind::Join { .. }
            | StageKind::Form { .. }
            | StageKind::RestartOne { .. }
            | StageKind::Local => Ok(()),
        }
    }

    async fn write(&self) -> Result<(), StageError> {
        let Self { host, pending, exchange, .. } = self;
        if pending.stage.kind() == StageKind::Datacenter {
            return datacenter::write(host, pending).await;
        }
        write(host, &pending.stage, pending.parent.as_deref(), exchange.take_lock()).await
    }

    async fn write_back(&self, over_parent: bool) -> Event {
        let Self { host, pending, exchange, .. } = self;
        let (stage, parent) = (&pending.stage, pending.parent.as_deref());
        // A join asks again every few seconds, which should not take the lock each time.
        let is_join = matches!(stage.kind(), StageKind::Join { .. });
        if is_join && must_stay(stage, host.corosync.view().as_ref()) {
            return Event::MustStay;
        }
        let written = if stage.kind() == StageKind::Datacenter {
            datacenter::write_back(host, pending).await
        } else {
            match write_back(host, stage, parent, over_parent, exchange.take_lock()).await {
                Ok(WhichConfig::New) if must_stay(stage, host.corosync.view().as_ref()) => {
                    return Event::MustStay;
                }
                written => written,
            }
        };
        Event::WrittenBack(written.map_err(|error| error.to_string()))
    }

    /// The inputs of an action that begins now.
    fn task(&self) -> Task<'_> {
        static NO_PINS: BTreeMap<HostName, String> = BTreeMap::new();
        let Self { host, key, sealed, pending, turn, .. } = self;
        let timeout_ms = u64::from(pending.stage.confirm_timeout_secs) * 1000;
        Task {
            pending,
            key,
            sealed: sealed.as_deref(),
            certificate: None,
            pinned: &NO_PINS,
            deadline_ms: host.clock.now().millis + timeout_ms,
            turn: turn.as_ref(),
        }
    }

    /// Starts the daemons on a host that joins, restarts or forms a cluster.
    async fn act(&self) -> Result<(), StageError> {
        let (host, task, kind) = (&self.host, &self.task(), self.pending.stage.kind());
        match (kind.forms(), kind.joins(self.me)) {
            (true, true) => formation::start_joiner(host, task).await,
            (true, false) => formation::start_first_node(host, task).await,
            (false, true) => join(host, task).await,
            (false, false) => restart(host, task).await,
        }
    }

    /// Rolls back [`Self::act`].
    async fn roll_back(&self) -> Result<(), StageError> {
        let Self { host, pending, me, .. } = self;
        let Pending { stage, parent, attempt, .. } = pending;
        match (stage.kind().forms(), stage.kind().joins(*me)) {
            (true, true) => formation::roll_back_joiner(host, *attempt).await,
            (true, false) => roll_back_form(host, pending).await,
            (false, true) => roll_back_join(host, *attempt).await,
            (false, false) => start_with(host, stage, parent.as_deref(), WhichConfig::Back).await,
        }
    }
}

/// Logs the failure of an effect that has no event.
fn logged(result: Result<(), StageError>) -> Option<Event> {
    if let Err(error) = result {
        tracing::warn!(%error, "an action of the stage failed");
    }
    None
}

/// Checks that corosync accepts the new and the rollback configuration, and that the disk is
/// writable. While corosync restarts on all nodes at once, a host cannot get a working file from
/// the others.
fn starts_with_both(host: &Host, stage: &Stage) -> Result<(), StageError> {
    let configs = [Some(&stage.config), stage.back.as_ref()];
    configs.into_iter().flatten().try_for_each(|text| host.corosync.check(&text.text))?;
    check_disk_writable(host, stage)
}
