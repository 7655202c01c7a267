//! Chooses the stage that this host works on. A pure function of the API objects and the agent's
//! state file (ledger).

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use pvecm_core::change::{Parent, Stage, StageResult};
use pvecm_core::ids::{ChangeNumber, Digest, HostName};
use pvecm_core::node::ledger::{Admission, AskedBy, Ledger};
use pvecm_crds::convert::plan_stages;
use pvecm_crds::{PveChange, PveHost};

/// A stage that the operator has released to the hosts, and that this host has to work on.
#[derive(Debug, Clone)]
pub struct Released {
    /// The change.
    pub change: ChangeNumber,
    /// Digest of its plan.
    pub digest: Digest,
    /// The cluster and spec generation that requested the change.
    pub asked_by: AskedBy,
    /// The stage's number, counted from 1.
    pub number: u32,
    /// The stage.
    pub stage: Stage,
    /// The configuration before the stage. `None` if there is no cluster yet.
    pub parent: Option<Parent>,
    /// High availability is disarmed for this stage, or by it.
    pub disarmed: bool,
    /// The secret that was encrypted for this host.
    pub sealed: Option<String>,
    /// The certificate that the witness (QNetd host) issued for this host, in PEM.
    pub certificate: Option<String>,
    /// When the members stop waiting for the joining host, by that host's clock. An older operator
    /// does not set it.
    pub join_deadline: Option<Timestamp>,
}

impl Released {
    /// Why this host must not begin its join at `now`. A joining host cannot ask the members
    /// whether the stage still runs. Its own state file does not help either if it was disconnected
    /// while they rolled the stage back, and the API server has been restored from a backup since.
    #[must_use]
    pub fn missed_join(&self, me: &HostName, now: Timestamp) -> Option<String> {
        let joins = self.stage.joining.values().any(|host| host == me);
        let deadline = self.join_deadline.filter(|deadline| joins && now > *deadline)?;
        Some(format!(
            "{me} does not begin stage {} of change {}: the deadline for its join was {deadline}; \
             the operator plans the join again when this change has ended",
            self.number, self.change
        ))
    }
}

/// The result of [`select`].
#[derive(Debug, Clone)]
pub enum Choice {
    /// There is nothing to do.
    Nothing,
    /// This host refuses the change for this reason.
    Refuse(String),
    /// This host has to run this stage.
    Work(Box<Released>),
}

/// Looks for a stage that waits for this host in the newest change of its cluster.
#[must_use]
pub fn select(
    me: &HostName,
    host: &PveHost,
    changes: &BTreeMap<String, Arc<PveChange>>,
    ledger: &Ledger,
) -> Choice {
    let Some(change) = newest(host, changes) else { return Choice::Nothing };
    let status = change.status.clone().unwrap_or_default();
    let released = u32::try_from(status.released_stage).unwrap_or(0);
    if released == 0 || status.outcome.is_some() {
        return Choice::Nothing;
    }
    if let Err(error) = pvecm_crds::decode::check(&*change) {
        return Choice::Refuse(error.to_string());
    }
    let number = ChangeNumber(u64::try_from(change.spec.number).unwrap_or(0));
    let digest = change.spec.plan.digest();
    match ledger.admit(number, digest) {
        Admission::New | Admission::Known => {}
        Admission::Older => {
            let highest = ledger.highest;
            return Choice::Refuse(format!(
                "change {number} is older than change {highest}, which this host has already \
                 accepted"
            ));
        }
        Admission::Rewritten => {
            return Choice::Refuse(format!("change {number} was rewritten after it was accepted"));
        }
    }
    let last = ledger.last.as_ref().filter(|last| last.change == number);
    if last.is_some_and(|last| last.stage >= released) {
        return Choice::Nothing;
    }
    let (parent, stages) = match plan_stages(&change.spec.plan) {
        Ok(parsed) => parsed,
        Err(error) => return Choice::Refuse(format!("cannot parse change {number}: {error}")),
    };
    let sealed = status.sealed.into_iter().find(|s| s.host == me.as_str()).map(|s| s.data);
    let certificate = status.certificates.into_iter().find(|c| c.host == me.as_str());
    let certificate = certificate.map(|c| c.certificate);
    let join_deadline = status.join_deadline.map(|time| time.0);
    let cluster_uid = change.spec.cluster_ref.uid.clone();
    let asked_by = AskedBy { cluster_uid, generation: change.spec.plan.generation };
    let plan = (number, digest, parent, asked_by);
    pick(me, plan, (released, &stages), ledger).map_or(Choice::Nothing, |work| {
        Choice::Work(Box::new(Released { sealed, certificate, join_deadline, ..work }))
    })
}

/// Returns the newest change of the cluster that manages this host.
#[must_use]
pub fn newest(
    host: &PveHost,
    changes: &BTreeMap<String, Arc<PveChange>>,
) -> Option<Arc<PveChange>> {
    let cluster = host.status.as_ref()?.cluster.as_ref()?;
    let ours = changes.values().filter(|change| {
        let of = &change.spec.cluster_ref;
        of.name == cluster.name && of.uid == cluster.uid
    });
    ours.max_by_key(|change| change.spec.number).cloned()
}

type PlanHead = (ChangeNumber, Digest, Option<Parent>, AskedBy);

/// Returns the stage that the operator has released, if it involves this host and this host's
/// previous stage succeeded.
fn pick(me: &HostName, plan: PlanHead, at: (u32, &[Stage]), ledger: &Ledger) -> Option<Released> {
    let (change, digest, parent, asked_by) = plan;
    let (number, stages) = at;
    let index = usize::try_from(number).ok()?.checked_sub(1)?;
    let stage = stages.get(index)?;
    if !stage.concerns(me) {
        return None;
    }
    let last = ledger.last.as_ref().filter(|last| last.change == change);
    let before = stages[..index].iter().rposition(|earlier| earlier.concerns(me));
    let follows = match (before, last) {
        (None, None) => true,
        (Some(before), Some(last)) => {
            usize::try_from(last.stage).ok() == Some(before + 1)
                && last.result == StageResult::Confirmed
        }
        // A host that missed an earlier stage sits out the rest of the change. It takes part again
        // in the next one.
        (Some(_), None) | (None, Some(_)) => false,
    };
    let as_parent =
        |stage: &Stage| Parent { version: stage.config.version, digest: stage.config.digest };
    let parent = index.checked_sub(1).map(|before| as_parent(&stages[before])).or(parent);
    let disarmed = Stage::disarmed_by(&stages[..=index]);
    let stage = stage.clone();
    let (sealed, certificate) = (None, None);
    follows.then_some(Released {
        change,
        digest,
        asked_by,
        number,
        stage,
        parent,
        disarmed,
        sealed,
        certificate,
        join_deadline: None,
    })
}
