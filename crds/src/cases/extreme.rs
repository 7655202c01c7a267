//! Puts extreme values into objects. The values come from the CRD schema and satisfy it. CEL rules
//! are not applied, because objects that were stored before a rule existed need not satisfy it.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use fastrand::Rng;
use serde_json::{Map, Value, json};

use crate::install::definitions;
use crate::yaml::YamlError;

/// The API server accepts each of these as a `date-time`.
const DATES: [&str; 9] = [
    "9999-12-31T23:59:59Z",
    "9999-12-30T22:00:00Z",
    "0000-01-01T00:00:00Z",
    "0000-01-01T00:00:00+23:59",
    "1970-01-01T00:00:00Z",
    "2262-04-12T00:00:00Z",
    "2026-01-01T00:00:00+99:99",
    "2026-01-01T00:00:00.12345678901234567890Z",
    "2026-01-01t00:00:00z",
];

/// Sample strings, which are repeated or cut to the length that is needed.
const STRINGS: [&str; 12] = [
    "a",
    "0",
    "9",
    " ",
    "n1",
    "ä🦀",
    "\u{1b}[2J\n",
    "\0\u{7f}",
    "../",
    "0.0.0.0/0",
    "::/0",
    "f.ffffffffffffffff",
];

/// Longer strings and lists only make the tests slow.
const MAX_CHARS: u64 = 2000;
const MAX_ITEMS: u64 = 3;

static SCHEMAS: LazyLock<BTreeMap<String, Value>> = LazyLock::new(|| {
    let schema = |crd: Value| crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"].clone();
    definitions().into_iter().map(|crd| (crd.spec.names.kind.clone(), schema(json!(crd)))).collect()
});

/// The seeds of a property test: `0..default`, or as many as `PVECM_EXTREME_SEEDS` says.
pub fn seeds(default: u64) -> std::ops::Range<u64> {
    let count = std::env::var("PVECM_EXTREME_SEEDS").ok().and_then(|count| count.parse().ok());
    0..count.unwrap_or(default)
}

/// The cluster `prod` of a stored `List`, with its hosts and changes, in the namespace `pve`.
pub fn cluster_objects(list: &str) -> Result<Vec<Value>, YamlError> {
    let mut objects = super::listed(list)?;
    objects.retain(|object| object["kind"] != "PveCluster" || object["metadata"]["name"] == "prod");
    for object in &mut objects {
        object["metadata"]["namespace"] = "pve".into();
    }
    Ok(objects)
}

/// Replaces up to three fields in one of these objects, and returns the index of that object.
/// The other fields stay valid, so the values reach code that a wholly random object would not.
pub fn mutate_one(objects: &mut [Value], seed: u64) -> usize {
    let mut rng = Rng::with_seed(seed);
    let index = rng.usize(..objects.len());
    let object = &mut objects[index];
    let schema = &SCHEMAS[object["kind"].as_str().unwrap_or_default()]["properties"];
    // Few fields are dates, so a uniform choice would rarely find one.
    let mut generator = Generator { wants_date: seed.is_multiple_of(4), rng };
    for _ in 0..generator.rng.u8(1..=3) {
        let in_spec = generator.is_wanted(&schema["spec"]) && generator.rng.bool();
        let part = if in_spec { "spec" } else { "status" };
        generator.mutate(&mut object[part], &schema[part]);
    }
    index
}

struct Generator {
    rng: Rng,
    wants_date: bool,
}

impl Generator {
    fn is_wanted(&self, schema: &Value) -> bool {
        !self.wants_date || has_date(schema)
    }

    fn mutate(&mut self, value: &mut Value, schema: &Value) {
        let wanted: Vec<_> =
            properties(schema).filter(|(_, field)| self.is_wanted(field)).collect();
        let descends = self.rng.u8(..10) > 0 && schema["oneOf"].is_null();
        match (&mut *value, self.rng.choice(wanted)) {
            (Value::Object(fields), Some((name, field))) if descends => {
                self.mutate(fields.entry(name).or_insert(Value::Null), field);
            }
            (Value::Array(items), _) if descends && !items.is_empty() => {
                let index = self.rng.usize(..items.len());
                self.mutate(&mut items[index], &schema["items"]);
            }
            _ => *value = self.generate(schema),
        }
    }

    fn generate(&mut self, schema: &Value) -> Value {
        let variants = schema["enum"].as_array().into_iter().flatten();
        let variants: Vec<_> = variants.filter(|variant| !variant.is_null()).collect();
        if let Some(variant) = self.rng.choice(variants) {
            return variant.clone();
        }
        match schema["type"].as_str() {
            Some("string") => self.string(schema).into(),
            Some("integer") => self.integer(schema).into(),
            Some("boolean") => self.rng.bool().into(),
            Some("array") => self.list(schema),
            _ => self.object(schema),
        }
    }

    fn object(&mut self, schema: &Value) -> Value {
        let variant = schema["oneOf"].as_array().and_then(|variants| self.rng.choice(variants));
        let required = variant.unwrap_or(schema)["required"].as_array();
        let mut fields = Map::new();
        for (name, field) in properties(schema) {
            let is_required = required.is_some_and(|names| names.iter().any(|one| one == name));
            let is_chosen = self.wants_date && has_date(field) || self.rng.bool();
            if is_required || variant.is_none() && is_chosen {
                fields.insert(name.clone(), self.generate(field));
            }
        }
        fields.into()
    }

    fn list(&mut self, schema: &Value) -> Value {
        let least = schema["minItems"].as_u64().unwrap_or(0);
        let most = schema["maxItems"].as_u64().unwrap_or(MAX_ITEMS).min(MAX_ITEMS);
        let is_unique = schema["x-kubernetes-list-type"].is_string();
        let length = self.rng.u64(least..=if is_unique { 1 } else { most });
        (0..length).map(|_| self.generate(&schema["items"])).collect()
    }

    fn string(&mut self, schema: &Value) -> String {
        if schema["format"] == "date-time" {
            return DATES[self.rng.usize(..DATES.len())].to_owned();
        }
        // Every pattern in the CRDs accepts the first three strings.
        let choices = if schema["pattern"].is_null() { STRINGS.len() } else { 3 };
        let piece = STRINGS[self.rng.usize(..choices)];
        let least = schema["minLength"].as_u64().unwrap_or(0);
        let most = schema["maxLength"].as_u64().unwrap_or(MAX_CHARS).min(MAX_CHARS);
        let once = (piece.chars().count() as u64).clamp(least, most);
        let length = [least, once, once, most][self.rng.usize(..4)];
        piece.chars().cycle().zip(0..length).map(|(char, _)| char).collect()
    }

    #[expect(clippy::cast_possible_truncation, reason = "all bounds are integers below 2^53")]
    fn integer(&mut self, schema: &Value) -> i64 {
        let least = schema["minimum"].as_f64().map_or(i64::MIN, |bound| bound as i64);
        let most = schema["maximum"].as_f64().map_or(i64::MAX, |bound| bound as i64);
        [least, least + 1, most - 1, most, most][self.rng.usize(..5)].clamp(least, most)
    }
}

fn properties(schema: &Value) -> impl Iterator<Item = (&String, &Value)> {
    schema["properties"].as_object().into_iter().flatten()
}

fn has_date(schema: &Value) -> bool {
    schema["format"] == "date-time"
        || schema.get("items").is_some_and(has_date)
        || properties(schema).any(|(_, field)| has_date(field))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{PveHostStatus, bounds};

    /// Checks the generator of extreme values against the code that fits a status into its schema's
    /// bounds.
    #[test]
    fn a_generated_status_is_within_its_bounds() {
        let schema = &SCHEMAS["PveHost"]["properties"]["status"];
        let generate =
            |seed| Generator { rng: Rng::with_seed(seed), wants_date: false }.generate(schema);
        let readable = |json| serde_json::from_value::<PveHostStatus>(json).ok();
        let statuses: Vec<_> = seeds(100).map(generate).filter_map(readable).collect();
        assert!(statuses.len() > 10);
        for status in statuses {
            assert_eq!(bounds::host_status(&status).adjusted.first(), None);
        }
    }
}
