//! Fits a status into the bounds of its schema.
//!
//! The API server refuses a whole status for one value that is out of bounds, and many values come
//! from files and programs on a host. The bounds are read from the generated CRDs, so they cannot
//! differ from what the API server checks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{PveClusterStatus, PveHostStatus};

/// Strings whose `maxLength` is above this hold files or certificates, which are useless once they
/// are truncated.
const MAX_MESSAGE_CHARS: usize = 1024;

static HOST: LazyLock<Schema> = LazyLock::new(|| status(include_str!("../yaml/pvehosts.yaml")));
static CLUSTER: LazyLock<Schema> =
    LazyLock::new(|| status(include_str!("../yaml/pveclusters.yaml")));

/// A status that is within the bounds of its schema.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fitted {
    /// The status.
    pub json: Value,
    /// The paths of the fields that were shortened, padded, clamped or left out.
    pub adjusted: BTreeSet<String>,
}

/// Shortens or clamps the values in a host's status, so that the API server accepts it.
pub fn host_status(status: &PveHostStatus) -> Fitted {
    fitted(status, &HOST)
}

/// Shortens or clamps the values in a cluster's status, so that the API server accepts it.
pub fn cluster_status(status: &PveClusterStatus) -> Fitted {
    fitted(status, &CLUSTER)
}

fn fitted(status: &impl Serialize, schema: &Schema) -> Fitted {
    let mut json = serde_json::json!(status);
    let mut adjusted = BTreeSet::new();
    schema.fit(&mut json, "status", &mut adjusted);
    Fitted { json, adjusted }
}

fn status(crd: &str) -> Schema {
    let crd: Value = crate::yaml::read(crd).expect("the generated CRD is valid YAML");
    let root = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
    Schema::deserialize(&root["properties"]["status"]).expect("the CRD has a status schema")
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Schema {
    properties: BTreeMap<String, Self>,
    required: Vec<String>,
    items: Option<Box<Self>>,
    min_items: usize,
    max_items: Option<usize>,
    #[serde(rename = "x-kubernetes-list-map-keys")]
    keys: Vec<String>,
    min_length: usize,
    max_length: Option<usize>,
    minimum: Option<f64>,
    maximum: Option<f64>,
}

impl Schema {
    fn fit(&self, value: &mut Value, path: &str, adjusted: &mut BTreeSet<String>) {
        let is_adjusted = match value {
            Value::Object(fields) => {
                fields.retain(|name, field| self.fit_field(name, field, path, adjusted));
                false
            }
            Value::Array(items) => self.fit_list(items, path, adjusted),
            Value::String(text) => self.fit_string(text),
            Value::Number(number) => self.fit_number(number),
            Value::Null | Value::Bool(_) => false,
        };
        if is_adjusted {
            adjusted.insert(path.to_owned());
        }
    }

    /// Returns whether the field stays.
    fn fit_field(
        &self,
        name: &str,
        field: &mut Value,
        path: &str,
        adjusted: &mut BTreeSet<String>,
    ) -> bool {
        let Some(schema) = self.properties.get(name) else { return true };
        let path = format!("{path}.{name}");
        if !self.required.iter().any(|required| required == name) && schema.is_oversized_file(field)
        {
            adjusted.insert(path);
            return false;
        }
        schema.fit(field, &path, adjusted);
        true
    }

    fn is_oversized_file(&self, value: &Value) -> bool {
        let limit = self.max_length.filter(|limit| *limit > MAX_MESSAGE_CHARS);
        limit.zip(value.as_str()).is_some_and(|(limit, text)| text.chars().count() > limit)
    }

    fn fit_list(
        &self,
        items: &mut Vec<Value>,
        path: &str,
        adjusted: &mut BTreeSet<String>,
    ) -> bool {
        let Some(schema) = &self.items else { return false };
        let length = items.len();
        let mut seen = BTreeSet::new();
        items.retain_mut(|item| {
            schema.fit(item, path, adjusted);
            let key: Vec<String> = self.keys.iter().map(|key| item[key].to_string()).collect();
            !schema.has_short_list(item) && (key.is_empty() || seen.insert(key))
        });
        items.truncate(self.max_items.unwrap_or(usize::MAX));
        items.len() != length
    }

    /// Whether an entry has a list with fewer than `minItems` items. Such an entry is left out,
    /// because the missing items cannot be made up.
    fn has_short_list(&self, entry: &Value) -> bool {
        self.properties.iter().any(|(name, schema)| {
            entry[name].as_array().is_some_and(|items| items.len() < schema.min_items)
        })
    }

    /// Truncates or pads a string to its length limits. A name that is too short is padded and not
    /// dropped, because its entry may be what blocks the removal of a node.
    fn fit_string(&self, text: &mut String) -> bool {
        let length = text.chars().count();
        let fitting = length.clamp(self.min_length, self.max_length.unwrap_or(usize::MAX));
        if fitting != length {
            *text = text.chars().chain(std::iter::repeat('?')).take(fitting).collect();
        }
        fitting != length
    }

    #[expect(clippy::cast_possible_truncation, reason = "all bounds are integers below 2^53")]
    fn fit_number(&self, number: &mut serde_json::Number) -> bool {
        let Some(value) = number.as_i64() else { return false };
        let bound = |bound: Option<f64>, default| bound.map_or(default, |bound| bound as i64);
        let fitting = value.clamp(bound(self.minimum, i64::MIN), bound(self.maximum, i64::MAX));
        *number = fitting.into();
        fitting != value
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::change::ConfigText;

    #[test]
    fn each_kind_of_bound_is_met() {
        let digest = "0".repeat(64);
        let text = "#".repeat(ConfigText::LONGEST + 1);
        let status = serde_json::from_value(json!({
            "hostname": "ä".repeat(65),
            "guests": vec![50; 4097],
            "sharedStorages": [""],
            "files": {"disk": {"version": i64::MAX, "digest": digest, "text": text}},
            "missing": [{"name": "n2"}, {"name": "n2"}],
            "strayNames": [{"name": "n2", "here": [], "own": "10.0.0.2"}],
            "bootId": "unchanged",
        }));
        let Fitted { json, adjusted } = host_status(&status.unwrap());
        let expected = json!({
            "hostname": "ä".repeat(64),
            "guests": vec![50; 4096],
            "sharedStorages": ["?"],
            "files": {"disk": {"version": crate::LARGEST, "digest": digest}},
            "missing": [{"name": "n2"}],
            "strayNames": [],
            "bootId": "unchanged",
        });
        assert_eq!(json, expected);
        assert_eq!(adjusted.len(), 7, "{adjusted:?}");
        assert!(adjusted.contains("status.files.disk.text"), "{adjusted:?}");
    }
}
