//! The API objects that the agent has received, and the questions that it asks about them.

use std::collections::BTreeMap;
use std::sync::Arc;

use pvecm_core::ids::{ChangeNumber, LinkNumber};
use pvecm_core::net::link_quality::Limits;
use pvecm_core::node::ledger::Ledger;
use pvecm_core::node::repair::{ChangeState, Pause};
use pvecm_crds::change::Action;
use pvecm_crds::convert::limits_to_core;
use pvecm_crds::host::{HostCluster, PveHostStatus, Role};
use pvecm_crds::{PveChange, PveHost, decode};
use tokio::time::Instant;

use crate::host::ledger_file::{LedgerError, LedgerFile};

/// Each PveChange by name. One that cannot be fully decoded has only its readable fields.
pub type Changes = BTreeMap<String, Arc<PveChange>>;

/// An update from the API server.
#[derive(Debug, Clone)]
pub enum ApiUpdate {
    /// The host's own object.
    Host(Box<PveHost>),
    /// All `PveChange` objects of the namespace.
    Changes(Changes),
}

/// The latest updates from the API server.
#[derive(Debug)]
pub(crate) struct ApiCache {
    host: Option<Box<PveHost>>,
    changes: Changes,
    knows_changes: bool,
    has_server: bool,
    /// The agent's start.
    created: Instant,
}

impl Default for ApiCache {
    fn default() -> Self {
        Self {
            host: None,
            changes: Changes::new(),
            knows_changes: false,
            has_server: true,
            created: Instant::now(),
        }
    }
}

impl ApiCache {
    /// The cache of a host that is not enrolled. It stays empty.
    pub fn without_server() -> Self {
        Self { has_server: false, ..Self::default() }
    }

    pub const fn has_server(&self) -> bool {
        self.has_server
    }

    /// Stores an update. Returns whether it may release a stage to this host. Most updates of the
    /// PveHost only echo the agent's own status.
    pub fn update(&mut self, update: ApiUpdate) -> bool {
        match update {
            ApiUpdate::Host(host) => {
                let is_echo = self.host().is_some_and(|known| {
                    known.spec == host.spec && cluster_of(known) == cluster_of(&host)
                });
                let is_news = !is_echo || decode::check(&*host).is_err();
                self.host = Some(host);
                is_news
            }
            ApiUpdate::Changes(changes) => {
                (self.changes, self.knows_changes) = (changes, true);
                true
            }
        }
    }

    /// This host's PveHost, once it has been received.
    pub fn host(&self) -> Option<&PveHost> {
        self.host.as_deref()
    }

    /// The status that the API server has for this host.
    pub fn status(&self) -> Option<&PveHostStatus> {
        self.host()?.status.as_ref()
    }

    /// The cluster that manages this host.
    pub fn cluster(&self) -> Option<&HostCluster> {
        cluster_of(self.host()?)
    }

    pub fn is_witness(&self) -> bool {
        self.host().is_some_and(|host| host.spec.role == Role::Witness)
    }

    /// The link limits that the cluster's spec overrides.
    pub fn link_limits(&self) -> BTreeMap<LinkNumber, Limits> {
        self.cluster().and_then(|cluster| limits_to_core(&cluster.limits).ok()).unwrap_or_default()
    }

    /// What is known about `spec.paused`. A host that is not enrolled counts as paused, because the
    /// administrator has not agreed to any repair there.
    pub fn pause(&self, ledger: &Ledger) -> Pause {
        match self.host() {
            _ if ledger.is_incomplete => Pause::Paused,
            Some(host) if host.spec.paused => Pause::Paused,
            Some(host) if decode::check(host).is_err() => Pause::Unreadable,
            Some(_) => Pause::Active,
            None if !self.has_server => Pause::Paused,
            None => Pause::Unknown { was_paused: ledger.paused, waited: self.created.elapsed() },
        }
    }

    /// Stores `spec.paused` for the next start of the agent.
    pub fn store_pause(&self, ledger_file: &mut LedgerFile) -> Result<(), LedgerError> {
        let paused = self.host().map(|host| host.spec.paused);
        match paused.filter(|paused| *paused != ledger_file.ledger().paused) {
            Some(paused) => ledger_file.change(|ledger| ledger.paused = paused),
            None => Ok(()),
        }
    }

    /// Lets a ledger that replaces a damaged one count, once no change is running. It then refuses all
    /// changes that have ended, so none runs twice.
    pub fn complete_ledger(&self, ledger_file: &mut LedgerFile) -> Result<(), LedgerError> {
        let is_idle = self.host.is_some() && self.knows_changes && !self.has_running_change();
        if !ledger_file.ledger().is_incomplete || self.has_server && !is_idle {
            return Ok(());
        }
        tracing::info!("ledger.json is complete again");
        let highest = ChangeNumber(self.last_ended_change().unsigned_abs());
        ledger_file.change(|ledger| (ledger.is_incomplete, ledger.highest) = (false, highest))
    }

    /// The changes of the namespace. Empty until they have been received.
    pub const fn changes(&self) -> &Changes {
        &self.changes
    }

    pub const fn knows_changes(&self) -> bool {
        self.knows_changes
    }

    /// Whether the hosts of this host's cluster have begun a change that has not ended.
    pub fn has_running_change(&self) -> bool {
        self.unreleased_stages().is_some()
    }

    /// How many stages of the running change are not released yet. `None` if no change runs.
    pub fn unreleased_stages(&self) -> Option<usize> {
        let (change, released) = self.running_change()?;
        Some(change.spec.plan.stages.len().saturating_sub(released))
    }

    /// Whether a change runs, and has more left to do than to clean up a removed host.
    pub fn is_changing_members(&self) -> bool {
        let Some((change, released)) = self.running_change() else { return false };
        let Some([last]) = change.spec.plan.stages.get(released - 1..) else { return true };
        !matches!(&last.actions[..], [host] if host.actions == [Action::LeaveCluster {}])
    }

    /// The running change, and the number of its released stages.
    fn running_change(&self) -> Option<(&PveChange, usize)> {
        let uid = &self.cluster()?.uid;
        let own = self.changes.values().filter(|change| change.spec.cluster_ref.uid == *uid);
        own.filter(|change| change.outcome().is_none()).find_map(|change| {
            let released = usize::try_from(change.status.as_ref()?.released_stage).ok()?;
            (released > 0).then_some((&**change, released))
        })
    }

    /// The number of the last change of this host's cluster that has ended, or 0.
    pub fn last_ended_change(&self) -> i64 {
        let is_own = |change: &&Arc<PveChange>| {
            self.cluster().is_some_and(|cluster| cluster.uid == change.spec.cluster_ref.uid)
        };
        let ended = self.changes.values().filter(is_own).filter(|it| it.outcome().is_some());
        ended.map(|change| change.spec.number).max().unwrap_or(0)
    }

    /// The changes with this number, of the cluster with this UID or of any cluster for `None`.
    pub fn numbered<'a>(
        &'a self,
        change: ChangeNumber,
        cluster_uid: Option<&'a str>,
    ) -> impl Iterator<Item = &'a PveChange> {
        self.changes.values().map(AsRef::as_ref).filter(move |object: &&PveChange| {
            object.spec.number == number(change.0)
                && cluster_uid.is_none_or(|uid| uid == object.spec.cluster_ref.uid)
        })
    }

    /// The state of a change. The arguments are those of [`Self::numbered`].
    pub fn change_state(&self, change: ChangeNumber, cluster_uid: Option<&str>) -> ChangeState {
        let found = || self.numbered(change, cluster_uid);
        if !self.knows_changes {
            ChangeState::Unknown
        } else if found().any(|object| object.outcome().is_none()) {
            ChangeState::Open
        } else if found().next().is_some() {
            ChangeState::Ended
        } else {
            ChangeState::Missing
        }
    }
}

fn cluster_of(host: &PveHost) -> Option<&HostCluster> {
    host.status.as_ref()?.cluster.as_ref()
}

/// Converts to the API's signed integers, saturating at the maximum.
pub(crate) fn number(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}
