//! The slow effects of a group stage. Each runs in the background and reports back with an event.
//!
//! The protocol sends an event's error to the other agents and stores it, so errors become messages
//! here.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::OptionFuture;
use pvecm_core::change::{Kind, StageKind};
use pvecm_core::ids::{HostName, NodeId};
use pvecm_core::kinds::checks::check_member;
use pvecm_core::kinds::checks::must_stay;
use pvecm_core::node::failure::CheckFailure;
use pvecm_core::node::ledger::Pending;
use pvecm_core::protocol::{Effect, Event, WhichConfig};

use crate::host::encryption::SealingKey;
use crate::host::observe::observe;
use crate::kinds::authkey::Exchange;
use crate::kinds::form::roll_back_form;
use crate::kinds::ha::check_watchdog;
use crate::kinds::join::{check_import_requested, join, keep_voting, may_join, roll_back_join};
use crate::kinds::restart::{restart, start_with};
use crate::kinds::{authkey, datacenter, form, reload, restart};
use crate::ports::Host;
use crate::stage::conf_file::{restore_own_disk, take_cluster_file, write, write_back};
use crate::stage::daemon_lock::DaemonTicket;
use crate::stage::error::StageError;
use crate::stage::task::Task;

/// The lock timeout before an authkey rotation. It is short because the other hosts wait too.
const LOCK_TIMEOUT_MS: u64 = 5_000;

/// What this host does in a stage that the members run together.
enum Part {
    FirstNode,
    /// Another host of a new cluster.
    Founder,
    Joiner,
    /// A member during a join.
    Watches,
    Reloads,
    Restarts,
    EditsDatacenter,
    /// In this kind of change each host acts alone.
    None,
}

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
        let stage = &pending.stage;
        let parent = pending.parent.as_deref();
        let keys = pending.keys.as_ref();
        let message = |error: StageError| error.to_string();
        Some(match effect {
            Effect::RunChecks => checked(self.checks()),
            Effect::Write => Event::Written(self.write().await.map_err(message)),
            Effect::WriteBack { over_parent } => self.write_back(over_parent).await,
            Effect::Lock => {
                Event::Locked(exchange.lock(host, LOCK_TIMEOUT_MS).await.map_err(message))
            }
            Effect::Lay(key) => Event::Laid(exchange.lay(host, keys, key).map_err(message)),
            Effect::TryKey(key) => Event::Laid(exchange.try_key(host, keys, key).map_err(message)),
            Effect::Act => Event::Acted(self.act().await.map_err(message)),
            Effect::FetchDatabase => {
                Event::Acted(form::fetch_database(host, &self.task()).await.map_err(message))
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
        let host = &self.host;
        let pending = &self.pending;
        let me = self.me;
        let stage = &pending.stage;
        check_watchdog(host, stage)?;
        let as_member = || {
            let observed = observe(host);
            check_member(pending, me, &observed).map(|()| observed)
        };
        match self.part() {
            Part::FirstNode => form::check_first_node(host, stage),
            Part::Founder => form::check_joiner(host, &self.task()),
            Part::Joiner => {
                check_import_requested(pending)?;
                may_join(host, stage)
            }
            Part::Reloads => reload::check(host, pending, me, &as_member()?),
            Part::Restarts => {
                as_member()?;
                restart::check(host, stage, me)
            }
            Part::EditsDatacenter => {
                Ok(pvecm_core::kinds::datacenter::host::checks(pending, &as_member()?)?)
            }
            Part::Watches => Ok(as_member().map(drop)?),
            Part::None => Err(CheckFailure::NotInStage.into()),
        }
    }

    fn part(&self) -> Part {
        let stage = &self.pending.stage;
        match (stage.change_kind(), stage.joining.contains_key(&self.me)) {
            (Kind::Form, false) => Part::FirstNode,
            (Kind::Form, true) => Part::Founder,
            (Kind::Join, true) => Part::Joiner,
            (Kind::Join, false) => Part::Watches,
            (Kind::Reload | Kind::Authkey | Kind::Remove | Kind::Recover, _) => Part::Reloads,
            (Kind::Restart, _) => Part::Restarts,
            (Kind::Datacenter, _) => Part::EditsDatacenter,
            (
                Kind::Restore
                | Kind::Rejoin
                | Kind::Rescue
                | Kind::Reunite
                | Kind::Detach
                | Kind::Pmxcfs
                | Kind::Trust
                | Kind::Files
                | Kind::Qdevice
                | Kind::Ha
                | Kind::Address
                | Kind::Rename
                | Kind::Refresh,
                _,
            ) => Part::None,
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
        let stage = &pending.stage;
        let parent = pending.parent.as_deref();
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
        let host = &self.host;
        let task = &self.task();
        match self.part() {
            Part::FirstNode => form::start_first_node(host, task).await,
            Part::Founder => form::start_joiner(host, task).await,
            Part::Joiner => join(host, task).await,
            Part::Restarts => restart(host, task).await,
            Part::Reloads | Part::EditsDatacenter | Part::Watches | Part::None => Ok(()),
        }
    }

    /// Rolls back [`Self::act`].
    async fn roll_back(&self) -> Result<(), StageError> {
        let host = &self.host;
        let pending @ Pending { stage, parent, attempt, .. } = &self.pending;
        match self.part() {
            Part::FirstNode => roll_back_form(host, pending).await,
            Part::Founder => form::roll_back_joiner(host, *attempt).await,
            Part::Joiner => roll_back_join(host, *attempt).await,
            Part::Restarts => start_with(host, stage, parent.as_deref(), WhichConfig::Back).await,
            Part::Reloads | Part::EditsDatacenter | Part::Watches | Part::None => Ok(()),
        }
    }
}

fn checked(result: Result<(), StageError>) -> Event {
    match result {
        Err(StageError::Path(fault)) if fault.is_conclusive() => {
            Event::UnusablePath(fault.to_string())
        }
        other => Event::Checks(other.map_err(|error| error.to_string())),
    }
}

/// Logs the failure of an effect that has no event.
fn logged(result: Result<(), StageError>) -> Option<Event> {
    if let Err(error) = result {
        tracing::warn!(%error, "an action of the stage failed");
    }
    None
}
