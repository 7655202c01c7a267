//! A spec that sets every field.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::PveClusterSpec;
use crate::spec::fields::{self, Home};
use crate::spec::values::list_key;

/// A spec in which no field has its default. The validation rules would refuse this combination.
#[expect(clippy::expect_used, clippy::missing_panics_doc, reason = "a test reads this constant")]
pub fn full_spec() -> PveClusterSpec {
    crate::yaml::read(include_str!("full_spec.yaml")).expect("the file is a spec")
}

/// The values in a spec by their paths. A list without keys is one value.
pub fn leaves(spec: &Value) -> BTreeMap<String, Value> {
    let mut found = BTreeMap::new();
    add_leaves("spec", spec, &mut found);
    found
}

fn add_leaves(path: &str, value: &Value, found: &mut BTreeMap<String, Value>) {
    match value {
        Value::Object(section) => {
            for (name, inner) in section {
                add_leaves(&format!("{path}.{name}"), inner, found);
            }
        }
        Value::Array(items) if items.iter().all(Value::is_object) => {
            for (at, item) in items.iter().enumerate() {
                let key = list_key(item).unwrap_or_else(|| at.to_string());
                add_leaves(&format!("{path}[{key}]"), item, found);
            }
        }
        _leaf => _ = found.insert(path.to_owned(), value.clone()),
    }
}

/// The fields of [`full_spec`] that this spec has changed or lost, although corosync.conf does not have them.
pub fn lost_outside_of_corosync(spec: &Value) -> Vec<String> {
    let now = leaves(spec);
    let mut lost = leaves(&json!(full_spec()));
    lost.retain(|field, value| {
        let home = fields::row(field).map(|row| row.home);
        !matches!(home, Some(Home::Corosync | Home::Nodelist)) && now.get(field) != Some(value)
    });
    lost.into_keys().collect()
}
