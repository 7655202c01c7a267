//! The spec as a file has it. Unlike the type, a file can leave out a field that has a default.

use serde_json::{Value, json};

use crate::cluster::{PveCluster, PveClusterSpec};

/// The spec without `rollout.paused`.
pub fn without_pause(spec: &PveClusterSpec) -> Value {
    let mut spec = json!(spec);
    if let Some(rollout) = spec["rollout"].as_object_mut() {
        rollout.remove("paused");
    }
    spec
}

/// Whether the `PveCluster` in a file mentions `rollout.paused`.
pub fn states_pause(object: &Value) -> bool {
    !object["spec"]["rollout"]["paused"].is_null()
}

/// The object without the fields of its spec that have their default.
pub fn without_defaults(cluster: &PveCluster) -> Value {
    let mut object = json!(cluster);
    let defaults = json!(PveClusterSpec::of_nodes(Vec::new(), Vec::new()));
    remove_equal(&mut object["spec"]["rollout"], &defaults["rollout"]);
    remove_equal(
        &mut object["spec"],
        &json!({"rollout": {}, "deletionPolicy": defaults["deletionPolicy"]}),
    );
    object
}

fn remove_equal(section: &mut Value, defaults: &Value) {
    if let Some(fields) = section.as_object_mut() {
        fields.retain(|name, value| defaults[name] != *value);
    }
}
