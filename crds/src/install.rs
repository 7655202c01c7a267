//! The CRDs, in installation order.

use std::collections::BTreeMap;

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceDefinition, JSON, JSONSchemaProps, JSONSchemaPropsOrArray,
};
use kube::CustomResourceExt as _;
use serde_json::json;

use crate::{PveChange, PveCluster, PveHost};

/// All three CRDs.
pub fn definitions() -> Vec<CustomResourceDefinition> {
    let mut reported = [PveCluster::crd(), PveHost::crd()];
    for status in reported.iter_mut().filter_map(status) {
        // kstatus, which Flux uses, treats an object without a status as ready. No spec has
        // generation 0, so this default reads as "in progress".
        status.default = Some(JSON(json!({"observedGeneration": 0})));
        status.properties.iter_mut().flat_map(BTreeMap::values_mut).for_each(make_atomic);
    }
    let mut all: Vec<_> = reported.into_iter().chain([PveChange::crd()]).collect();
    all.iter_mut().filter_map(schema).for_each(unwrap_descriptions);
    all
}

fn schema(definition: &mut CustomResourceDefinition) -> Option<&mut JSONSchemaProps> {
    definition.spec.versions.first_mut()?.schema.as_mut()?.open_api_v3_schema.as_mut()
}

fn status(definition: &mut CustomResourceDefinition) -> Option<&mut JSONSchemaProps> {
    schema(definition)?.properties.as_mut()?.get_mut("status")
}

/// Joins the lines of each paragraph. `kubectl explain` wraps at its own width, and would keep the
/// line breaks of the doc comments too.
fn unwrap_descriptions(schema: &mut JSONSchemaProps) {
    if let Some(text) = &mut schema.description {
        let paragraphs: Vec<_> = text.split("\n\n").map(|it| it.replace('\n', " ")).collect();
        *text = paragraphs.join("\n\n");
    }
    schema.properties.iter_mut().flat_map(BTreeMap::values_mut).for_each(unwrap_descriptions);
    if let Some(JSONSchemaPropsOrArray::Schema(entry)) = &mut schema.items {
        unwrap_descriptions(entry);
    }
}

/// Marks the parts of a status as atomic for server-side apply. Each part has a single writer, and
/// so does each entry of a keyed list. Unless they are atomic, the API server records an owner for
/// every field. Those `managedFields` are half of the object, and are sent with every list.
fn make_atomic(part: &mut JSONSchemaProps) {
    let has_keys = part.x_kubernetes_list_map_keys.is_some();
    match &mut part.items {
        Some(JSONSchemaPropsOrArray::Schema(entry)) if has_keys => make_atomic(entry),
        None if part.properties.is_some() => part.x_kubernetes_map_type = Some("atomic".to_owned()),
        Some(_) | None => {}
    }
}

/// The name of this CRD's file in `crds/yaml`.
pub fn file_name(definition: &CustomResourceDefinition) -> String {
    format!("{}.yaml", definition.spec.names.plural)
}
