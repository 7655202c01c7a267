//! Reads the released stage from the API objects. [`pvecm_core::node::select`] decides whether this
//! host runs it.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use pvecm_core::change::{Parent, Stage};
use pvecm_core::ids::{ChangeNumber, Digest, HostName};
use pvecm_core::node::ledger::{AskedBy, Ledger};
use pvecm_core::node::select::{NotAdmitted, Release, Selected};
use pvecm_crds::convert::{ConvertError, plan_stages};
use pvecm_crds::decode::Unreadable;
use pvecm_crds::{PveChange, PveHost};

/// A stage that the operator has released to the hosts, and that this host has to work on.
#[derive(Debug, Clone)]
pub struct Released {
    pub change: ChangeNumber,
    /// Digest of its plan.
    pub digest: Digest,
    /// The cluster and spec generation that requested the change.
    pub asked_by: AskedBy,
    /// The stage's number, counted from 1.
    pub number: u32,
    pub stage: Stage,
    /// The configuration before the stage. `None` if there is no cluster yet.
    pub parent: Option<Parent>,
    /// High availability is disarmed for this stage, or by it.
    pub disarmed: bool,
    /// The change adds a rescue link, so it has needed an approval.
    pub is_rescue: bool,
    /// The secret that was encrypted for this host.
    pub sealed: Option<String>,
    /// The certificate that the witness (QNetd host) issued for this host, in PEM.
    pub certificate: Option<String>,
    /// When the members stop waiting for the joining host, by that host's clock.
    pub join_deadline: Option<Timestamp>,
}

impl Released {
    /// Why this host must not begin its join at `now`. A joining host cannot ask the members
    /// whether the stage still runs. Its own state file does not help either if it was disconnected
    /// while they rolled the stage back, and the API server has been restored from a backup since.
    pub fn missed_join(&self, me: &HostName, now: Timestamp) -> Option<ChangeRefusal> {
        let joins = self.stage.joining.values().any(|host| host == me);
        let deadline = self.join_deadline.filter(|deadline| joins && now > *deadline)?;
        Some(ChangeRefusal::MissedJoin {
            host: me.clone(),
            change: self.change,
            stage: self.number,
            deadline,
        })
    }
}

/// Why this host does not work on a change.
#[derive(Debug, thiserror::Error)]
pub enum ChangeRefusal {
    /// The PveChange has fields that this agent cannot decode.
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    /// The ledger does not admit the change.
    #[error(transparent)]
    NotAdmitted(#[from] NotAdmitted),
    /// The plan has invalid values.
    #[error("cannot parse change {change}: {source}")]
    InvalidPlan {
        change: ChangeNumber,
        /// The cause.
        source: Box<ConvertError>,
    },
    /// The members no longer wait for this host to join.
    #[error(
        "{host} does not begin stage {stage} of change {change}: the deadline for its join was \
         {deadline}; pvecm-operator plans the join again when this change has ended"
    )]
    MissedJoin {
        host: HostName,
        change: ChangeNumber,
        /// The stage's number.
        stage: u32,
        /// When the members stopped waiting.
        deadline: Timestamp,
    },
}

/// The result of [`select`].
#[derive(Debug)]
pub enum Choice {
    /// There is nothing to do.
    Nothing,
    /// This host refuses the change for this reason.
    Refuse(ChangeRefusal),
    /// This host has to run this stage.
    Work(Box<Released>),
}

/// Looks for a stage that waits for this host in the newest change of its cluster.
pub fn select(
    me: &HostName,
    host: &PveHost,
    changes: &BTreeMap<String, Arc<PveChange>>,
    ledger: &Ledger,
) -> Choice {
    let Some(change) = newest(host, changes) else { return Choice::Nothing };
    match released_stage(me, &change, ledger) {
        Ok(Some(released)) => Choice::Work(Box::new(released)),
        Ok(None) => Choice::Nothing,
        Err(refusal) => Choice::Refuse(refusal),
    }
}

fn released_stage(
    me: &HostName,
    object: &PveChange,
    ledger: &Ledger,
) -> Result<Option<Released>, ChangeRefusal> {
    let spec = &object.spec;
    let status = object.status.clone().unwrap_or_default();
    let number = u32::try_from(status.released_stage).unwrap_or(0);
    if number == 0 || status.outcome.is_some() {
        return Ok(None);
    }
    pvecm_crds::decode::check(object)?;
    let change = change_number(object);
    let release = Release { change, digest: spec.plan.digest(), stage: number };
    if !release.is_unfinished(ledger)? {
        return Ok(None);
    }
    let (parent, stages) = plan_stages(&spec.plan)
        .map_err(|error| ChangeRefusal::InvalidPlan { change, source: Box::new(error) })?;
    let Some(Selected { stage, parent, disarmed }) = release.select(me, parent, &stages, ledger)
    else {
        return Ok(None);
    };
    let sealed = status.sealed.into_iter().find(|secret| secret.host == me.as_str());
    let certificate = status.certificates.into_iter().find(|issued| issued.host == me.as_str());
    Ok(Some(Released {
        change,
        digest: release.digest,
        asked_by: asked_by(object),
        number,
        stage,
        parent,
        disarmed,
        is_rescue: spec.plan.adds_rescue_link(),
        sealed: sealed.map(|secret| secret.data),
        certificate: certificate.map(|issued| issued.certificate),
        join_deadline: status.join_deadline.map(|time| time.0),
    }))
}

pub(super) fn change_number(change: &PveChange) -> ChangeNumber {
    ChangeNumber(u64::try_from(change.spec.number).unwrap_or(0))
}

pub(super) fn asked_by(change: &PveChange) -> AskedBy {
    let spec = &change.spec;
    AskedBy { cluster_uid: spec.cluster_ref.uid.clone(), generation: spec.plan.generation }
}

/// Returns the newest change of the cluster that manages this host, among those that have started.
/// After the API server was restored from a backup, a newer one may wait behind it.
pub fn newest(
    host: &PveHost,
    changes: &BTreeMap<String, Arc<PveChange>>,
) -> Option<Arc<PveChange>> {
    let cluster = host.status.as_ref()?.cluster.as_ref()?;
    let ours = changes.values().filter(|change| {
        let of = &change.spec.cluster_ref;
        let has_started = change.status.as_ref().is_some_and(|status| status.released_stage > 0);
        of.name == cluster.name && of.uid == cluster.uid && has_started
    });
    ours.max_by_key(|change| change.spec.number).cloned()
}
