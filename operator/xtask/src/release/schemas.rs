//! The JSON schemas of the three kinds, for editors and kubeconform.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use crate::chart;

/// Writes one file for each CRD. Its name is the one that kubeconform's templates expect.
pub fn write(directory: &Path) -> Result<()> {
    for text in chart::generated_crds()?.values() {
        let definition: Value = serde_yaml::from_str(text)?;
        let spec = &definition["spec"];
        let version = &spec["versions"][0];
        let name = |value: &Value| value.as_str().map(str::to_owned).context("a CRD lacks a name");
        let kind = name(&spec["names"]["kind"])?;
        let version_name = name(&version["name"])?;
        let mut schema = version["schema"]["openAPIV3Schema"].clone();
        make_strict(&mut schema);
        schema["$schema"] = json!("http://json-schema.org/draft-07/schema#");
        let properties = &mut schema["properties"];
        properties["apiVersion"] =
            json!({"const": format!("{}/{version_name}", name(&spec["group"])?)});
        properties["kind"] = json!({"const": kind});
        properties["metadata"] = json!({"type": "object"});
        let file = format!("{}_{version_name}.json", kind.to_lowercase());
        fs::write(directory.join(file), format!("{schema:#}\n"))?;
    }
    Ok(())
}

/// A CRD refuses unknown fields without saying so, and allows null with a keyword that JSON Schema lacks.
fn make_strict(schema: &mut Value) {
    if schema["nullable"] == true {
        schema["type"] = json!([schema["type"], "null"]);
    }
    if let Some(items) = schema.get_mut("items") {
        make_strict(items);
    }
    if let Some(properties) = schema.get_mut("properties").and_then(Value::as_object_mut) {
        properties.values_mut().for_each(make_strict);
        schema["additionalProperties"] = json!(false);
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use pvecm_lab_tools::command::{self, Output};

    use super::*;
    use crate::cargo;

    /// Validates each of our objects in a YAML stream with Debian's implementation of JSON Schema.
    fn validate(schemas: &Path, text: &str) -> Vec<Output> {
        let mut results = Vec::new();
        let documents = text.split("\n---\n").map(|it| serde_yaml::from_str::<Value>(it).unwrap());
        let unlisted = |it: Value| it["items"].as_array().cloned().unwrap_or_else(|| vec![it]);
        for object in documents.flat_map(unlisted) {
            if object["apiVersion"] != "pvecm.io/v1alpha1" {
                continue;
            }
            let kind = object["kind"].as_str().unwrap().to_lowercase();
            let instance = schemas.join("instance");
            fs::write(&instance, object.to_string()).unwrap();
            let mut check = Command::new("/usr/bin/python3");
            check.args(["-m", "jsonschema", "--instance"]).arg(instance);
            check.arg(schemas.join(format!("{kind}_v1alpha1.json")));
            results.push(command::output(&mut check).unwrap());
        }
        results
    }

    #[test]
    fn the_schemas_accept_every_sample_and_refuse_a_misspelled_field() {
        let schemas = tempfile::tempdir().unwrap();
        write(schemas.path()).unwrap();
        let manifests = cargo::root().join("manifests");
        let mut files = vec![cargo::root().join("operator/compat/stored/85b297fa/objects.yaml")];
        for directory in ["samples", "examples/flux/pve", "examples/argocd/pve"] {
            files.extend(
                fs::read_dir(manifests.join(directory)).unwrap().map(|it| it.unwrap().path()),
            );
        }
        let mut accepted = 0;
        for file in files {
            for result in validate(schemas.path(), &fs::read_to_string(&file).unwrap()) {
                assert!(result.success(), "{}: {}", file.display(), result.stderr);
                accepted += 1;
            }
        }
        assert!(accepted >= 14, "only {accepted} objects were checked");
        for (file, right, wrong) in [
            ("cluster.yaml", "approval:", "aproval:"),
            ("cluster.yaml", "network:", "netwrok:"),
            ("hosts.yaml", "role:", "rolle:"),
        ] {
            let text = fs::read_to_string(manifests.join("examples/flux/pve").join(file)).unwrap();
            let refused = validate(schemas.path(), &text.replace(right, wrong)).remove(0);
            assert!(!refused.success(), "{refused:?}");
            assert!(refused.stderr.contains(wrong.trim_end_matches(':')), "{refused:?}");
        }
    }
}
