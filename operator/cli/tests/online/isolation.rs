//! Objects with extreme or unreadable values never crash the plugin or fail a list.

use pvecm_compat::{PREVIOUS, stored};
use pvecm_crds::cases::extreme;
use pvecm_crds::{PveChange, PveCluster, PveHost};
use serde_json::{Value, from_value, json};

use crate::plugin::Plugin;
use crate::server::{Server, stored_objects};

/// Commands that show the cluster `prod`. Each random seed runs one of them, and the command that
/// lists the modified object.
const COMMANDS: [&str; 7] = [
    "plan prod",
    "status prod",
    "explain prod",
    "whatif prod",
    "import prod",
    "status prod --links",
    "status prod --check",
];

/// The command that lists this object, and whether the object is unreadable.
fn listing(object: Value) -> (&'static str, bool) {
    match object["kind"].as_str().unwrap() {
        "PveCluster" => ("status -A", from_value::<PveCluster>(object).is_err()),
        "PveHost" => ("hosts -o json", from_value::<PveHost>(object).is_err()),
        _ => ("history -A", from_value::<PveChange>(object).is_err()),
    }
}

#[test]
fn extreme_values_fail_no_list_and_an_unreadable_object_is_named() {
    let valid = extreme::cluster_objects(&stored(PREVIOUS, "objects.yaml")).unwrap();
    let mut unreadable = 0;
    for (seed, command) in extreme::seeds(56).zip(COMMANDS.into_iter().cycle()) {
        let mut objects = valid.clone();
        let index = extreme::mutate_one(&mut objects, seed);
        let bad = objects[index].clone();
        let name = format!("pve/{} cannot be read", bad["metadata"]["name"].as_str().unwrap());
        let plugin = Plugin::new(&Server::with(objects).url());
        let (list, is_unreadable) = listing(bad);
        let listed = plugin.run(list);
        assert_eq!(listed.code, Some(0), "seed {seed}: {listed:?}");
        assert_eq!(listed.stderr.contains(&name), is_unreadable, "seed {seed}: {listed:?}");
        unreadable += u32::from(is_unreadable);
        for command in [command, "hosts -o wide"] {
            let output = plugin.run(command);
            assert!(matches!(output.code, Some(0..=3)), "seed {seed}, {command}: {output:?}");
        }
    }
    assert!(unreadable > 2, "only {unreadable} objects were unreadable");
}

#[test]
fn a_bad_host_of_another_cluster_changes_no_answer() {
    let mut objects = stored_objects();
    let without = Plugin::new(&Server::with(objects.clone()).url());
    let absence = json!({"kind": "Away", "because": "repair", "until": "9999-12-31T23:59:59Z"});
    for (name, spec) in [("x1", json!({"absence": absence})), ("x2.example.org", json!({}))] {
        let claim = json!({"cluster": {"name": "other", "uid": "u-2"}});
        objects.push(json!({"kind": "PveHost", "metadata": {"name": name, "namespace": "pve"},
                            "spec": spec, "status": claim}));
    }
    let with = Plugin::new(&Server::with(objects).url());
    for command in ["plan prod", "whatif prod", "import prod"] {
        let before = without.run(command);
        let after = with.run(command);
        assert_eq!((after.code, &after.stdout), (before.code, &before.stdout), "{after:?}");
    }
    assert!(with.run("hosts").success().contains("spec.absence.until"));
    with.run("host back x1").success();
}
