//! Checks that every object and spec fragment in the documentation is valid.

use std::fs;
use std::path::Path;

use kube::CustomResourceExt;
use pvecm_crds::{PveChange, PveCluster, PveHost};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::docs_dir;

#[test]
fn every_example_in_the_docs_is_valid() {
    let mut faults = Vec::new();
    let mut objects = 0;
    for (page, example) in examples() {
        let errors = validate(&example);
        objects += usize::from(errors.is_some());
        faults.extend(errors.into_iter().flatten().map(|fault| format!("{page}: {fault}")));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert!(objects > 5, "the documentation has only {objects} example objects");
}

#[test]
fn an_invalid_example_is_reported() {
    let node = |rest: Value| json!({"kind": "PveCluster", "metadata": {"name": "c"}, "spec": rest});
    let cases = [
        (
            json!({"spec": {"rollout": {"drfit": "Report"}}}),
            ".spec.rollout.drfit: there is no such field",
        ),
        (json!({"links": [{"number": 8}]}), ".links[].number: 8 is out of bounds"),
        (
            json!({"rollout": {"drift": "Maybe"}}),
            ".rollout.drift: \"Maybe\" is not an allowed value",
        ),
        (node(json!({})), "missing field `nodes`"),
        (
            node(json!({"nodes": [{"name": "a", "nodeId": 1}, {"name": "b", "nodeId": 1}]})),
            "every `nodeId` must be given to one node only",
        ),
    ];
    for (example, expected) in cases {
        let faults = validate(&example).unwrap();
        assert!(faults.iter().any(|fault| fault.contains(expected)), "{example}: {faults:?}");
    }
    assert_eq!(validate(&json!({"image": {"tag": "x"}})), None);
}

/// Every YAML document in a fenced block of the documentation, with the path of its page.
fn examples() -> Vec<(String, Value)> {
    let mut found = Vec::new();
    let mut directories = vec![docs_dir()];
    while let Some(dir) = directories.pop() {
        for entry in fs::read_dir(dir).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                directories.push(path);
            } else if path.extension().is_some_and(|extension| extension == "md") {
                found.extend(of_page(&path));
            }
        }
    }
    found
}

fn of_page(path: &Path) -> Vec<(String, Value)> {
    let text = fs::read_to_string(path).unwrap();
    let blocks = text.split("```yaml\n").skip(1).filter_map(|rest| rest.split("```").next());
    let documents = blocks.flat_map(|block| block.split("---\n"));
    let read = |document: &str| match pvecm_crds::yaml::read(document) {
        Ok(value) => (path.display().to_string(), value),
        Err(error) => panic!("{}: {error:?}\n{document}", path.display()),
    };
    documents.filter(|document| !document.trim().is_empty()).map(read).collect()
}

/// The validation errors of an example, or `None` if it is not about these CRDs.
fn validate(example: &Value) -> Option<Vec<String>> {
    match example["kind"].as_str() {
        Some("PveCluster") => return Some(whole::<PveCluster>(example)),
        Some("PveHost") => return Some(whole::<PveHost>(example)),
        Some("PveChange") => return Some(whole::<PveChange>(example)),
        Some(_) => return None,
        None => {}
    }
    // A fragment of a cluster's spec, with or without the `spec` key.
    let root = schema::<PveCluster>();
    let part = example.get("spec").unwrap_or(example);
    let spec = &root["properties"]["spec"];
    let is_part = part.as_object()?.keys().any(|key| spec["properties"].get(key).is_some());
    let prefix = if example.get("spec").is_some() { ".spec" } else { "" };
    is_part.then(|| {
        let mut faults = Vec::new();
        walk(prefix, part, spec, &mut faults);
        faults
    })
}

fn schema<T: CustomResourceExt>() -> Value {
    let definition = serde_json::to_value(T::crd()).unwrap();
    definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"].clone()
}

/// Validates a whole object against the schema, the Rust type and the CEL rules.
fn whole<T: CustomResourceExt + Serialize + DeserializeOwned>(example: &Value) -> Vec<String> {
    let mut faults = Vec::new();
    let root = schema::<T>();
    for part in ["spec", "status"] {
        if let Some(value) = example.get(part) {
            walk(&format!(".{part}"), value, &root["properties"][part], &mut faults);
        }
    }
    let mut object = example.clone();
    object["apiVersion"] = json!("pvecm.io/v1alpha1");
    match serde_json::from_value::<T>(object) {
        Err(error) => faults.push(error.to_string()),
        Ok(object) => faults
            .extend(kube::core::cel::validate_cel(&object).err().map(|errors| errors.to_string())),
    }
    faults
}

/// Finds unknown fields, invalid enum values and numbers that are out of bounds.
fn walk(path: &str, value: &Value, schema: &Value, faults: &mut Vec<String>) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                let path = format!("{path}.{name}");
                match schema["properties"].get(name) {
                    Some(schema) => walk(&path, value, schema, faults),
                    None => faults.push(format!("{path}: there is no such field")),
                }
            }
        }
        Value::Array(items) => {
            for item in items {
                walk(&format!("{path}[]"), item, &schema["items"], faults);
            }
        }
        Value::Number(number) => {
            let bound = |name: &str| schema[name].as_f64();
            let number = number.as_f64().unwrap();
            let is_low = bound("minimum").is_some_and(|least| number < least);
            if is_low || bound("maximum").is_some_and(|most| number > most) {
                faults.push(format!("{path}: {number} is out of bounds"));
            }
        }
        scalar => {
            let allowed = schema["enum"].as_array();
            if allowed.is_some_and(|allowed| !allowed.contains(scalar)) {
                faults.push(format!("{path}: {scalar} is not an allowed value"));
            }
        }
    }
}
