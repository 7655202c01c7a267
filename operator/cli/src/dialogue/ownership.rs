//! The field managers of a spec.
//!
//! A server-side apply removes only the fields that its own manager owns. After `kubectl apply` or
//! `kubectl edit`, a node that is deleted from the file would therefore stay in the spec. As
//! kubectl and Flux do, `apply` first transfers those fields to its own manager.

use std::collections::BTreeSet;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{FieldsV1, ManagedFieldsEntry};
use kube::{Resource as _, ResourceExt as _};
use pvecm_crds::PveCluster;
use serde_json::{Value, json};

use crate::connection::field_owner::FIELD_MANAGER;

/// The manager of `kubectl apply --server-side`, which therefore has no conflict with the plugin.
pub(super) const MANAGER: &str = "kubectl";

const SPEC: &str = "f:spec";

/// The managers of the spec other than kubectl and this plugin.
pub fn foreign_managers(cluster: &PveCluster) -> Vec<&str> {
    let owners = cluster.managed_fields().iter().filter(|entry| is_transferred(entry));
    let names = owners.filter_map(|entry| entry.manager.as_deref());
    let foreign = |name: &&str| !name.starts_with("kubectl") && *name != "before-first-apply";
    names.filter(foreign).collect::<BTreeSet<_>>().into_iter().collect()
}

/// The managed fields with the spec transferred to [`MANAGER`]; `None` if it has all of it already.
pub(super) fn transferred(cluster: &PveCluster) -> Option<Vec<ManagedFieldsEntry>> {
    let mut entries = cluster.managed_fields().to_vec();
    let mut fields = json!({});
    for entry in entries.iter_mut().filter(|entry| is_transferred(entry)) {
        let owned = entry.fields_v1.as_mut().and_then(|owned| owned.0.as_object_mut());
        merge(&mut fields[SPEC], owned?.remove(SPEC)?);
    }
    fields.get(SPEC)?;
    entries.retain(|entry| entry.fields_v1.as_ref().is_some_and(|owned| owned.0 != json!({})));
    let own = entries.iter_mut().find(|entry| is_own(entry));
    match own.and_then(|entry| entry.fields_v1.as_mut()) {
        Some(owned) => merge(&mut owned.0, fields),
        None => entries.push(ManagedFieldsEntry {
            manager: Some(MANAGER.to_owned()),
            operation: Some("Apply".to_owned()),
            api_version: Some(PveCluster::api_version(&()).into_owned()),
            fields_type: Some("FieldsV1".to_owned()),
            fields_v1: Some(FieldsV1(fields)),
            ..ManagedFieldsEntry::default()
        }),
    }
    Some(entries)
}

fn is_own(entry: &ManagedFieldsEntry) -> bool {
    entry.manager.as_deref() == Some(MANAGER) && entry.operation.as_deref() == Some("Apply")
}

/// Whether `apply` takes over this manager's fields. The manager of `kubectl pvecm pause` keeps its
/// field, so that applying a file does not end a pause.
fn is_transferred(entry: &ManagedFieldsEntry) -> bool {
    let owns_spec = entry.fields_v1.as_ref().is_some_and(|owned| owned.0.get(SPEC).is_some());
    owns_spec && !is_own(entry) && entry.manager.as_deref() != Some(FIELD_MANAGER)
}

/// The union of two field sets. An empty object stands for the field itself, which is written as
/// the key `.` once the field has children.
fn merge(into: &mut Value, from: Value) {
    match (into, from) {
        (Value::Object(into), Value::Object(from)) => {
            if into.is_empty() != from.is_empty() {
                into.insert(".".to_owned(), json!({}));
            }
            for (key, value) in from {
                merge(into.entry(key).or_insert(Value::Null), value);
            }
        }
        (into, from) => *into = from,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake;

    fn cluster(entries: &[(&str, &str, Value)]) -> PveCluster {
        let entry = |(manager, operation, fields): &(&str, &str, Value)| json!({"manager": manager, "operation": operation, "fieldsV1": fields});
        let mut cluster = fake::cluster();
        cluster["metadata"]["managedFields"] = entries.iter().map(entry).collect();
        serde_json::from_value(cluster).unwrap()
    }

    #[test]
    fn the_spec_is_transferred_but_metadata_and_a_pause_are_not() {
        let pause = json!({"f:spec": {"f:rollout": {"f:paused": {}}}});
        let applied = json!({"f:metadata": {"f:labels": {}}, "f:spec": {"f:totem": {}}});
        let cluster = cluster(&[
            ("kubectl-client-side-apply", "Update", applied),
            ("kubectl-edit", "Update", json!({"f:spec": {"f:totem": {"f:tokenMillis": {}}}})),
            ("pvecm", "Apply", pause.clone()),
        ]);
        assert_eq!(foreign_managers(&cluster), [""; 0]);
        let entries = transferred(&cluster).unwrap().into_iter();
        let owners: Vec<_> = entries.map(|entry| json!([entry.manager, entry.fields_v1])).collect();
        let expected = [
            json!(["kubectl-client-side-apply", {"f:metadata": {"f:labels": {}}}]),
            json!(["pvecm", pause]),
            json!(["kubectl", {"f:spec": {"f:totem": {".": {}, "f:tokenMillis": {}}}}]),
        ];
        assert_eq!(owners, expected);
    }

    #[test]
    fn only_another_tool_that_owns_part_of_the_spec_is_foreign() {
        let spec = json!({"f:spec": {"f:nodes": {}}});
        let status = json!({"f:status": {}});
        let own = cluster(&[("kubectl", "Apply", spec.clone()), ("operator", "Apply", status)]);
        assert_eq!((foreign_managers(&own), transferred(&own)), (Vec::new(), None));
        let flux = cluster(&[("kustomize-controller", "Apply", spec)]);
        assert_eq!(foreign_managers(&flux), ["kustomize-controller"]);
    }
}
