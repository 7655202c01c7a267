//! Merges the parts of several field managers, and applies the CRDs' validation rules.

use serde_json::Value;

use super::Kind;

/// Merges one manager's part into an object. Conditions are merged by type.
pub(super) fn merge(into: &mut Value, from: &Value, key: &str) {
    match (into, from) {
        (Value::Object(into), Value::Object(from)) => {
            for (key, value) in from {
                merge(into.entry(key.clone()).or_insert(Value::Null), value, key);
            }
        }
        (Value::Array(into), Value::Array(from)) if key == "conditions" => {
            into.retain(|old| from.iter().all(|new| new["type"] != old["type"]));
            into.extend(from.iter().cloned());
        }
        (into, from) => *into = from.clone(),
    }
}

/// The `metadata` fields that the server sets and that writes cannot change.
const OWN: [&str; 6] =
    ["name", "namespace", "uid", "generation", "resourceVersion", "deletionTimestamp"];

/// A field directly below `metadata`, `spec` or `status` that a write changes.
#[derive(Debug)]
pub(super) struct Edit {
    pub section: &'static str,
    pub key: String,
    /// The new value. Null removes the field.
    pub value: Value,
}

/// Returns the edits that result from replacing one manager's part. `parts` already contains the
/// new part.
pub(super) fn edits(object: &Value, old: &Value, new: &Value, parts: &[&Value]) -> Vec<Edit> {
    let mut edits = Vec::new();
    for section in ["metadata", "spec", "status"] {
        for key in differing(&old[section], &new[section]) {
            let mut value = Value::Null;
            for field in parts.iter().filter_map(|part| part[section].get(key)) {
                merge(&mut value, field, key);
            }
            let is_own = section == "metadata" && OWN.contains(&key.as_str());
            if !is_own && value != object[section][key] {
                edits.push(Edit { section, key: key.clone(), value });
            }
        }
    }
    edits
}

/// The fields in which two objects differ.
fn differing<'a>(old: &'a Value, new: &'a Value) -> Vec<&'a String> {
    let fields = |value: &'a Value| value.as_object().into_iter().flatten();
    // Fast path: both usually have the same keys, so no lookup is needed.
    if fields(old).map(|(key, _)| key).eq(fields(new).map(|(key, _)| key)) {
        let pairs = fields(old).zip(fields(new));
        return pairs.filter(|(was, is)| was.1 != is.1).map(|(was, _)| was.0).collect();
    }
    let gone = fields(old).filter(|(key, _)| new.get(key).is_none());
    fields(new).filter(|(key, value)| old[key] != **value).chain(gone).map(|(key, _)| key).collect()
}

impl Edit {
    /// Checks a PveChange's transition rules: the plan is immutable, `releasedStage` never
    /// decreases, and the outcome is final.
    pub fn check(&self, kind: Kind, object: &Value) -> Result<(), String> {
        let before = &object[self.section][&self.key];
        let goes_down = || self.value.as_i64().unwrap_or(0) < before.as_i64().unwrap_or(0);
        let why = match (kind, self.section, self.key.as_str()) {
            (Kind::Change, "spec", "plan") => "`plan` is immutable",
            (Kind::Change, "status", "releasedStage") if goes_down() => {
                "`status.releasedStage` must never go down"
            }
            (Kind::Change, "status", "outcome") if !before.is_null() => "`outcome` is final",
            _ => return Ok(()),
        };
        Err(why.to_owned())
    }

    pub fn make(self, object: &mut Value) {
        match (&mut object[self.section], self.value) {
            (Value::Object(fields), Value::Null) => _ = fields.remove(&self.key),
            (fields, value) => fields[self.key] = value,
        }
    }
}
