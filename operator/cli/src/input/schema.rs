//! Checks a value against the structural schema of a CRD.
//!
//! A general JSON Schema validator lacks what Kubernetes adds to it: null means absent, unknown
//! fields are errors, and lists have keys. A test fails when the CRDs use a keyword that this
//! module does not know.

use std::collections::{BTreeSet, HashMap};
use std::fmt;

use regex::Regex;
use serde_json::{Map, Value};

/// Longer values are shortened in messages, and get no suggestion.
const MAX_SHOWN: usize = 64;
/// RFC 3339, as the API server checks it after the date and the time of day.
const DATE_TIME: &str = "^[0-9-]{10}[Tt][0-9]{2}:[0-9]{2}:[0-5][0-9]([.,][0-9]+)?\
                         ([Zz]|[+-][0-9]{2}:[0-9]{2})$";

/// One reason to refuse an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// For example `spec.nodes[2].name`. Empty for the object as a whole.
    pub path: String,
    /// What is wrong there.
    pub message: String,
    /// Whether the schema does not have the field.
    pub is_unknown_field: bool,
}

impl Violation {
    /// A violation in a field that the schema has.
    pub const fn new(path: String, message: String) -> Self {
        Self { path, message, is_unknown_field: false }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.path.as_str() {
            "" => f.write_str(&self.message),
            path => write!(f, "{path}: {}", self.message),
        }
    }
}

/// Checks values, and keeps the compiled patterns between them.
#[derive(Debug, Default)]
pub struct Checker {
    patterns: HashMap<String, Option<Regex>>,
    violations: Vec<Violation>,
}

impl Checker {
    /// Removes null and unknown fields from `value`, and returns the violations.
    pub fn check(&mut self, schema: &Value, value: &mut Value) -> Vec<Violation> {
        self.value(schema, value, "");
        std::mem::take(&mut self.violations)
    }

    fn report(&mut self, path: &str, message: String) {
        self.violations.push(Violation::new(path.to_owned(), message));
    }

    fn value(&mut self, schema: &Value, value: &mut Value, path: &str) {
        // A schema without a type allows any value.
        if schema.get("type").is_none() {
            return;
        }
        if let Some(message) = wrong_type(schema, value).or_else(|| not_in_enum(schema, value)) {
            return self.report(path, message);
        }
        let message = match value {
            Value::Object(fields) => return self.object(schema, fields, path),
            Value::Array(items) => return self.list(schema, items, path),
            Value::String(text) => self.string(schema, text),
            Value::Number(number) => out_of_range(schema, number),
            Value::Bool(_) | Value::Null => None,
        };
        if let Some(message) = message {
            self.report(path, message);
        }
    }

    fn object(&mut self, schema: &Value, fields: &mut Map<String, Value>, path: &str) {
        let child = |name: &str| match path {
            "" => shortened(name),
            _ => format!("{path}.{}", shortened(name)),
        };
        fields.retain(|name, value| {
            // `kubectl apply` treats a null field as absent, even an unknown one.
            if value.is_null() {
                return false;
            }
            if let Some(message) = self.string(&schema["propertyNames"], name) {
                self.report(&child(name), format!("the key {message}"));
            }
            let declared = schema["properties"].get(name);
            let Some(field) = declared.or_else(|| schema.get("additionalProperties")) else {
                let path = child(name);
                let message = unknown_field(schema, name);
                self.violations.push(Violation { path, message, is_unknown_field: true });
                return false;
            };
            self.value(field, value, &child(name));
            true
        });
        for name in strings(&schema["required"]).filter(|name| !fields.contains_key(*name)) {
            self.report(&child(name), "is required".to_owned());
        }
    }

    fn list(&mut self, schema: &Value, items: &mut [Value], path: &str) {
        if let Some(bound) = broken_bound(items.len(), &schema["minItems"], &schema["maxItems"]) {
            return self.report(path, format!("has {} entries; it must have {bound}", items.len()));
        }
        let mut seen = BTreeSet::new();
        for (index, item) in items.iter_mut().enumerate() {
            let path = format!("{path}[{index}]");
            self.value(&schema["items"], item, &path);
            if let Some(identity) = identity(schema, item)
                && let Some(identity) = seen.replace(identity)
            {
                self.report(&path, format!("duplicate entry {}", shortened(&identity)));
            }
        }
    }

    fn string(&mut self, schema: &Value, text: &str) -> Option<String> {
        let length = text.chars().count();
        if let Some(bound) = broken_bound(length, &schema["minLength"], &schema["maxLength"]) {
            return Some(format!("has {length} characters; it must have {bound}"));
        }
        if let Some(pattern) = schema["pattern"].as_str()
            && !self.matches(pattern, text)
        {
            return Some(format!("must match `{pattern}`, but is \"{}\"", shortened(text)));
        }
        let has_date = || text[..19].parse::<jiff::civil::DateTime>().is_ok();
        let is_bad_time =
            schema["format"] == "date-time" && !(self.matches(DATE_TIME, text) && has_date());
        is_bad_time.then(|| {
            format!("must be a time such as 2026-01-31T12:00:00Z, but is \"{}\"", shortened(text))
        })
    }

    fn matches(&mut self, pattern: &str, text: &str) -> bool {
        let regex = self.patterns.entry(pattern.to_owned());
        let regex = regex.or_insert_with(|| Regex::new(pattern).ok());
        regex.as_ref().is_some_and(|regex| regex.is_match(text))
    }
}

fn wrong_type(schema: &Value, value: &Value) -> Option<String> {
    let (fits, expected) = match schema["type"].as_str()? {
        "object" => (value.is_object(), "a mapping"),
        "array" => (value.is_array(), "a list"),
        "string" => (value.is_string(), "a string"),
        "boolean" => (value.is_boolean(), "true or false"),
        "integer" => (value.is_i64(), "an integer"),
        _ => (value.is_number(), "a number"),
    };
    if fits {
        return None;
    }
    let actual = match value {
        Value::Object(_) => "a mapping".to_owned(),
        Value::Array(_) => "a list".to_owned(),
        Value::String(text) => format!("the string \"{}\"", shortened(text)),
        Value::Null => "empty".to_owned(),
        Value::Bool(_) | Value::Number(_) if schema["type"] == "string" => {
            format!("read as {value}; put it in quotes")
        }
        Value::Bool(_) | Value::Number(_) => value.to_string(),
    };
    Some(format!("must be {expected}, but is {actual}"))
}

fn not_in_enum(schema: &Value, value: &Value) -> Option<String> {
    let allowed = schema["enum"].as_array().filter(|allowed| !allowed.contains(value))?;
    let names: Vec<&str> = allowed.iter().filter_map(Value::as_str).collect();
    let given = value.as_str().map_or_else(|| value.to_string(), shortened);
    let hint = suggestion(&given, &names).unwrap_or_default();
    Some(format!("must be one of {}, but is \"{given}\"{hint}", names.join(", ")))
}

fn out_of_range(schema: &Value, number: &serde_json::Number) -> Option<String> {
    let limit = |keyword: &str, of_int32: i32| {
        schema[keyword].as_f64().or_else(|| (schema["format"] == "int32").then(|| of_int32.into()))
    };
    let value = number.as_f64()?;
    let low = limit("minimum", i32::MIN).filter(|minimum| value < *minimum);
    let high = limit("maximum", i32::MAX).filter(|maximum| value > *maximum);
    let low = low.map(|minimum| format!("must be at least {minimum}, but is {number}"));
    low.or_else(|| high.map(|maximum| format!("must be at most {maximum}, but is {number}")))
}

fn broken_bound(count: usize, minimum: &Value, maximum: &Value) -> Option<String> {
    let count = u64::try_from(count).unwrap_or(u64::MAX);
    let low = minimum.as_u64().filter(|minimum| count < *minimum);
    let high = maximum.as_u64().filter(|maximum| count > *maximum);
    low.map(|low| format!("at least {low}")).or_else(|| high.map(|high| format!("at most {high}")))
}

/// The part of an entry that must be unique in its list.
fn identity(list: &Value, item: &Value) -> Option<String> {
    match list["x-kubernetes-list-type"].as_str()? {
        "set" => Some(item.to_string()),
        "map" => {
            let keys = strings(&list["x-kubernetes-list-map-keys"]);
            let pairs = keys.map(|key| Some(format!("{key}: {}", item.get(key)?)));
            Some(format!("with {}", pairs.collect::<Option<Vec<_>>>()?.join(", ")))
        }
        _ => None,
    }
}

fn unknown_field(schema: &Value, name: &str) -> String {
    let known = schema["properties"].as_object().into_iter().flat_map(Map::keys);
    let known: Vec<&str> = known.map(String::as_str).collect();
    let all = || format!("; the fields here are {}", known.join(", "));
    format!("unknown field{}", suggestion(name, &known).unwrap_or_else(all))
}

/// The end of a message that proposes the nearest known name, if one is near.
pub fn suggestion(given: &str, known: &[&str]) -> Option<String> {
    let given = (given.len() <= MAX_SHOWN).then(|| given.to_lowercase())?;
    let scored =
        known.iter().map(|name| (strsim::jaro_winkler(&given, &name.to_lowercase()), name));
    let (score, name) = scored.max_by(|a, b| a.0.total_cmp(&b.0))?;
    (score > 0.8).then(|| format!("; did you mean `{name}`?"))
}

fn strings(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// Limits the length of user input in a message.
pub fn shortened(text: &str) -> String {
    match text.char_indices().nth(MAX_SHOWN) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}
