//! Approves one change. The plan of a change is immutable.

use anyhow::Context as _;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client, Resource as _, ResourceExt as _};
use pvecm_crds::PveChange;
use pvecm_crds::change::{Outcome, Risk};
use serde_json::{Value, json};

use crate::connection::field_owner::FIELD_MANAGER;

/// The annotation with the login that has approved a change. The approver writes it, so it is no proof.
pub const APPROVED_BY: &str = "pvecm.io/approved-by";

/// The result of an attempt to approve a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Approval {
    /// The change is now approved.
    Granted,
    /// The change was approved before. Nothing was written.
    AlreadyGranted,
    /// The change has ended. Nothing was written.
    Ended(Outcome),
}

/// Only `recover` approves such a change by itself.
pub fn removes_dead_nodes(change: &PveChange) -> bool {
    change.spec.plan.risk == Risk::Recovery && !change.spec.plan.reconnects()
}

/// Approves exactly this change, unless it has ended.
pub async fn approve_change(
    client: &Client,
    namespace: &str,
    change: &PveChange,
    approver: &str,
) -> anyhow::Result<Approval> {
    if let Some(outcome) = change.outcome() {
        return Ok(Approval::Ended(outcome));
    }
    if change.spec.approved {
        return Ok(Approval::AlreadyGranted);
    }
    grant(client, namespace, change, approver).await?;
    Ok(Approval::Granted)
}

/// Sets `spec.approved` on exactly this object.
pub(super) async fn grant(
    client: &Client,
    namespace: &str,
    change: &PveChange,
    approver: &str,
) -> anyhow::Result<()> {
    let name = change.name_any();
    let api: Api<PveChange> = Api::namespaced(client.clone(), namespace);
    // The operator owns the field only because it created the object, so the apply is forced.
    let forced = PatchParams::apply(FIELD_MANAGER).force();
    api.patch(&name, &forced, &Patch::Apply(&approval(change, approver)))
        .await
        .with_context(|| format!("cannot approve {name}"))?;
    Ok(())
}

/// The UID ties the approval to this plan, and not to a later change of the same name.
fn approval(change: &PveChange, approver: &str) -> Value {
    json!({
        "apiVersion": PveChange::api_version(&()), "kind": PveChange::kind(&()),
        "metadata": {"name": change.name_any(), "uid": change.uid(), "annotations": {APPROVED_BY: approver}},
        "spec": {"approved": true},
    })
}
