//! Builds the `PveCluster` that describes an existing cluster. This is the inverse of `desired`.
//!
//! An existing corosync.conf may have numbers that the API server would refuse. They are checked
//! against the CRD schema and omitted from the spec.

use std::fmt;

use kube::CustomResourceExt as _;
use pvecm_core::situation::desired::DesiredCluster;
use serde_json::Value;

use super::ConvertError;
use crate::cluster::PveCluster;
use crate::spec::describe;

/// A number from corosync.conf that is outside the spec's bounds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeftOut {
    /// The spec field for that setting.
    pub field: String,
    /// The number.
    pub value: String,
}

impl fmt::Display for LeftOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { field, value } = self;
        write!(f, "`{field}` does not accept {value}, so the spec omits it")
    }
}

/// Builds a `PveCluster` with this name and desired state. Also returns the numbers that it omits.
pub fn adopted(
    name: &str,
    desired: &DesiredCluster,
) -> Result<(PveCluster, Vec<LeftOut>), ConvertError> {
    let spec = describe::spec_of(name, desired);
    let not_written = |_| ConvertError::Number("spec");
    let mut value = serde_json::to_value(&spec).map_err(not_written)?;
    let schema = serde_json::to_value(PveCluster::crd()).map_err(not_written)?;
    let schema = &schema["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"];
    let mut left = Vec::new();
    fit(&mut value, schema, "spec", &mut left);
    let spec = serde_json::from_value(value).map_err(not_written)?;
    Ok((PveCluster::new(name, spec), left))
}

/// Removes the numbers that are outside the schema's bounds.
fn fit(value: &mut Value, schema: &Value, field: &str, left: &mut Vec<LeftOut>) {
    match value {
        Value::Object(fields) => fields.retain(|key, inner| {
            let schema = &schema["properties"][key.as_str()];
            let field = format!("{field}.{key}");
            fit(inner, schema, &field, left);
            let fits = is_within(inner, schema);
            if !fits {
                left.push(LeftOut { field, value: inner.to_string() });
            }
            fits
        }),
        Value::Array(items) => {
            for (at, item) in items.iter_mut().enumerate() {
                let key = [&item["name"], &item["number"]].into_iter().find(|key| !key.is_null());
                let key = key.map_or(at.to_string(), |key| key.to_string().replace('"', ""));
                fit(item, &schema["items"], &format!("{field}[{key}]"), left);
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

fn is_within(value: &Value, schema: &Value) -> bool {
    let Some(number) = value.as_f64() else { return true };
    schema["minimum"].as_f64().is_none_or(|least| number >= least)
        && schema["maximum"].as_f64().is_none_or(|most| number <= most)
}
