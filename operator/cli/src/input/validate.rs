//! Validates an object as the API server does when it creates one with strict field validation.
//!
//! The schema and the CEL rules come from the generated CRD, so a new field or rule needs no change
//! here. kube applies the defaults and evaluates the rules.

use std::cell::OnceCell;

use anyhow::{Context as _, Result, bail};
use kube::core::cel::{self, CompiledSchema};
use kube::{Resource, ResourceExt as _};
use serde::Serialize;
use serde_json::{Value, json};

use super::schema::{Checker, Violation};

const DNS_LABEL: &str = "[a-z0-9]([-a-z0-9]*[a-z0-9])?";
const LABEL_PART: &str = "[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?";
/// kube's `isCIDR` accepts decimal numbers with leading zeros. The API server's does not.
const STRICT_CIDR: &str = "(isCIDR(self) && !self.matches('(^|[.:])0[0-9]+[.]|[./]0[0-9]+(/|$)'))";

/// The validator of one kind.
#[derive(Debug)]
pub struct Validator {
    schema: Value,
    /// Compiled on first use, because parsing CEL is the slowest part of validation.
    rules: OnceCell<CompiledSchema>,
    checker: Checker,
}

/// The result of validating one object.
#[derive(Debug)]
pub struct Validated {
    /// The object with its defaults, and without null and unknown fields.
    pub object: Value,
    /// The violations outside `status`.
    pub violations: Vec<Violation>,
    /// The violations in `status`. The API server refuses unknown fields there. It ignores the
    /// other violations, because it drops the status of an object that is applied.
    pub in_status: Vec<Violation>,
}

impl Validator {
    /// Builds the validator for the CRD of this kind.
    pub fn new(kind: &str) -> Result<Self> {
        let mut crds = pvecm_crds::install::definitions().into_iter();
        let crd = crds.find(|crd| crd.spec.names.kind == kind);
        let schema = crd.and_then(|crd| crd.spec.versions.into_iter().next()?.schema);
        let schema = schema.with_context(|| format!("there is no schema for {kind}"))?;
        let mut schema = serde_json::to_value(schema.open_api_v3_schema)?;
        tighten_cidr_rules(&mut schema);
        // A CRD leaves these fields to the API server.
        schema["properties"]["apiVersion"] = json!({"type": "string"});
        schema["properties"]["kind"] = json!({"type": "string"});
        schema["properties"]["metadata"] = metadata();
        if let Some(required) = schema["required"].as_array_mut() {
            required.push("metadata".into());
        }
        Ok(Self { schema, rules: OnceCell::new(), checker: Checker::default() })
    }

    /// Validates one object.
    pub fn validate(&mut self, json: &Value) -> Validated {
        let mut object = json.clone();
        let all = self.checker.check(&self.schema, &mut object).into_iter();
        let (in_status, mut violations): (Vec<_>, Vec<_>) =
            all.partition(|violation| violation.path.split('.').next() == Some("status"));
        let object = cel::apply_defaults(&self.schema, &object);
        // The rules assume that types and bounds hold, and only the bounds limit their cost.
        if violations.is_empty() {
            violations = self.broken_rules(&object, None);
        }
        Validated { object, violations, in_status }
    }

    /// Checks the rules that compare an object with the stored one, such as an immutable name.
    pub fn check_update<K: Resource<DynamicType = ()> + Serialize>(old: &K, new: &K) -> Result<()> {
        let kind = K::kind(&());
        let violations = Self::new(&kind)?.broken_rules(&json!(new), Some(&json!(old)));
        match violations.first() {
            Some(violation) => bail!("{kind} {}: {violation}", new.name_any()),
            None => Ok(()),
        }
    }

    fn broken_rules(&self, object: &Value, old: Option<&Value>) -> Vec<Violation> {
        let rules = self.rules.get_or_init(|| cel::compile_schema(&self.schema));
        let applied =
            json!({"metadata": {"name": object["metadata"]["name"]}, "spec": object["spec"]});
        let errors = cel::validate_compiled(rules, &applied, old).err().into_iter().flatten();
        let mut violations: Vec<_> =
            errors.map(|error| Violation::new(error.field_path, error.message)).collect();
        // kube visits the fields in random order.
        violations.sort_by(|a, b| a.path.cmp(&b.path));
        violations
    }
}

fn tighten_cidr_rules(schema: &mut Value) {
    match schema {
        Value::String(text) => *text = text.replace("isCIDR(self)", STRICT_CIDR),
        Value::Array(items) => items.iter_mut().for_each(tighten_cidr_rules),
        Value::Object(fields) => fields.values_mut().for_each(tighten_cidr_rules),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// The API server's rules for `metadata`, as a schema.
fn metadata() -> Value {
    let subdomain = format!("{DNS_LABEL}([.]{DNS_LABEL})*");
    let qualified = format!("^({subdomain}/)?{LABEL_PART}$");
    let string = json!({"type": "string"});
    let integer = json!({"type": "integer"});
    let time = json!({"type": "string", "format": "date-time"});
    let opaque = json!({"type": "object", "additionalProperties": {}});
    let owner = json!({
        "type": "object",
        "required": ["apiVersion", "kind", "name", "uid"],
        "properties": {
            "apiVersion": string, "kind": string, "name": string, "uid": string,
            "controller": {"type": "boolean"}, "blockOwnerDeletion": {"type": "boolean"},
        },
    });
    let labels = json!({
        "type": "object",
        "propertyNames": {"pattern": qualified},
        "additionalProperties": {"type": "string", "pattern": format!("^({LABEL_PART})?$")},
    });
    let annotations = json!({
        "type": "object",
        "propertyNames": {"pattern": format!("(?i-u){qualified}")},
        "additionalProperties": {"type": "string", "maxLength": 256 << 10},
    });
    json!({
        "type": "object",
        "required": ["name"],
        "properties": {
            "name": {"type": "string", "maxLength": 253, "pattern": format!("^{subdomain}$")},
            "namespace": {"type": "string", "maxLength": 63, "pattern": format!("^({DNS_LABEL})?$")},
            "labels": labels,
            "annotations": annotations,
            "finalizers": {"type": "array", "items": {"type": "string", "pattern": qualified}},
            "ownerReferences": {"type": "array", "items": owner},
            "managedFields": {"type": "array", "items": opaque},
            "generateName": string, "resourceVersion": string, "selfLink": string, "uid": string,
            "generation": integer, "deletionGracePeriodSeconds": integer,
            "creationTimestamp": time, "deletionTimestamp": time,
        },
    })
}
