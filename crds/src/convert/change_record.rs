//! Converts `PveChange` objects for the operator's decision.

use std::collections::BTreeMap;
use std::fmt::Display;

use kube::ResourceExt as _;
use pvecm_core::change::PlanIdentity;
use pvecm_core::ids::ChangeNumber;
use pvecm_core::rollout::{ChangeRecord, OpenChange, Relayed};

use super::plan::plan_stages;
use crate::CHANGE_FINALIZER;
use crate::change::{Action, CertificateFor, PveChange, PveChangeStatus, SealedFor};
use crate::cluster::PveCluster;

/// An object with a value that its schema should have rejected.
#[derive(Debug, thiserror::Error)]
#[error("{kind} {name} is invalid: {cause}")]
pub struct InvalidObject {
    kind: String,
    name: String,
    cause: String,
}

impl InvalidObject {
    /// The error for this object.
    pub fn new<K: kube::Resource<DynamicType = ()>>(object: &K, cause: &dyn Display) -> Self {
        Self { kind: K::kind(&()).into_owned(), name: object.name_any(), cause: cause.to_string() }
    }
}

/// Converts the oldest change without an outcome. `changes` must be ordered by number.
pub fn open_change(
    changes: &[&PveChange],
    cluster: Option<&PveCluster>,
) -> Result<Option<OpenChange>, InvalidObject> {
    let Some(&object) = changes.iter().find(|change| change.outcome().is_none()) else {
        return Ok(None);
    };
    let invalid = |cause: &dyn Display| InvalidObject::new(object, cause);
    let spec = &object.spec;
    let not_started = PveChangeStatus::default();
    let status = object.status.as_ref().unwrap_or(&not_started);
    let (parent, stages) = plan_stages(&spec.plan).map_err(|cause| invalid(&cause))?;
    let is_newer = |other: &&PveChange| is_own(other, cluster) && other.spec.number > spec.number;
    let mut results = status.hosts.iter().filter(|host| host.stage == status.released_stage);
    let index = usize::try_from(status.released_stage - 1).ok();
    let is_voted_down = index.and_then(|index| stages.get(index)).is_some_and(|stage| {
        stage.is_voted_down(|host| {
            status.rollback_vote(host.as_str(), status.released_stage).is_some()
        })
    });
    Ok(Some(OpenChange {
        name: object.name_any(),
        number: ChangeNumber(u64::try_from(spec.number).map_err(|cause| invalid(&cause))?),
        digest: spec.plan.digest(),
        summary: spec.plan.summary.clone(),
        parent,
        generation: spec.plan.generation,
        approved: spec.approved,
        stages,
        released: u32::try_from(status.released_stage).map_err(|cause| invalid(&cause))?,
        is_deleted: !is_own(object, cluster) || object.metadata.deletion_timestamp.is_some(),
        overtaken: changes.iter().any(is_newer),
        secrets: status.sealed.iter().cloned().map(Into::into).collect(),
        certificates: status.certificates.iter().cloned().map(Into::into).collect(),
        shows_rollback: is_voted_down || results.any(|host| host.result.is_against()),
    }))
}

pub(super) fn change_record(change: &PveChange, cluster: Option<&PveCluster>) -> ChangeRecord {
    let plan = &change.spec.plan;
    let hosts = plan.stages.iter().flat_map(|stage| &stage.actions);
    let mut actions = hosts.flat_map(|host| &host.actions);
    let message = change.status.as_ref().and_then(|status| status.message.clone());
    ChangeRecord {
        name: change.name_any(),
        is_own: is_own(change, cluster),
        generation: plan.generation,
        number: ChangeNumber(change.spec.number.unsigned_abs()),
        disarms_ha: actions.any(|action| matches!(action, Action::DisarmHa {})),
        outcome: change.outcome(),
        message: message.unwrap_or_default(),
        has_finalizer: change.finalizers().iter().any(|name| name == CHANGE_FINALIZER),
        is_deleted: change.metadata.deletion_timestamp.is_some(),
    }
}

/// The identities of the plans that can delay a retry: those of the present spec, and the last one.
pub(super) fn plan_identities(
    changes: &[&PveChange],
    cluster: Option<&PveCluster>,
) -> BTreeMap<String, PlanIdentity> {
    let generation = cluster.and_then(|cluster| cluster.metadata.generation);
    let Some((last, earlier)) = changes.split_last() else { return BTreeMap::new() };
    let current = earlier.iter().filter(|change| Some(change.spec.plan.generation) == generation);
    current.chain([last]).filter_map(|it| Some((it.name_any(), it.plan_identity()?))).collect()
}

impl PveChange {
    /// What its plan achieves. `None` if the plan is invalid.
    pub fn plan_identity(&self) -> Option<PlanIdentity> {
        let (_, stages) = plan_stages(&self.spec.plan).ok()?;
        Some(PlanIdentity::of(&stages))
    }
}

/// Whether a change belongs to this cluster and not to an earlier one with the same name.
fn is_own(change: &PveChange, cluster: Option<&PveCluster>) -> bool {
    cluster.and_then(|cluster| cluster.metadata.uid.as_ref()) == Some(&change.spec.cluster_ref.uid)
}

impl From<SealedFor> for Relayed {
    fn from(SealedFor { host, data }: SealedFor) -> Self {
        Self { host, data }
    }
}

impl From<Relayed> for SealedFor {
    fn from(Relayed { host, data }: Relayed) -> Self {
        Self { host, data }
    }
}

impl From<CertificateFor> for Relayed {
    fn from(CertificateFor { host, certificate }: CertificateFor) -> Self {
        Self { host, data: certificate }
    }
}

impl From<Relayed> for CertificateFor {
    fn from(Relayed { host, data }: Relayed) -> Self {
        Self { host, certificate: data }
    }
}
