//! An edit that is refused, interrupted or rolled back leads on.

use pvecm_core::ids::Digest;
use pvecm_crds::PveClusterSpec;
use pvecm_crds::spec::file::without_pause;
use serde_json::{Value, json};

use crate::plugin::Plugin;
use crate::server::Server;
use crate::ui::fixture;

/// A cluster whose waiting change comes from this command.
fn edited_by(command: &str) -> Vec<Value> {
    let mut objects = fixture::objects(3, 1);
    let spec: PveClusterSpec = serde_json::from_value(objects[0]["spec"].clone()).unwrap();
    let spec = without_pause(&spec);
    let step = json!({"command": format!("pvecmctl {command}"), "generation": 1, "before": spec,
                      "wayBack": spec});
    let digest = Digest::of(spec.to_string().as_bytes()).to_string();
    let earlier = json!({"digest": digest, "steps": [step]}).to_string();
    objects[0]["metadata"]["annotations"] = json!({"pvecm.io/earlier-specs": earlier});
    objects
}

fn plugin(objects: Vec<Value>) -> Plugin {
    Plugin::new(&Server::with(objects).url())
}

#[test]
fn repeating_an_interrupted_command_continues_and_only_until_it_has_ended() {
    for command in ["link remove 1", "node remove n4"] {
        let mut objects = edited_by(&format!("{command} --timeout 1s --yes"));
        let output = plugin(objects.clone()).run_in_terminal(command, "n");
        assert!(output.words().contains("approve the changes above?"), "{output:?}");

        objects[0]["status"]["met"] = json!({"generation": 1, "configDigest": "0".repeat(64)});
        plugin(objects).run_as_pvecmctl(command).assert_error("the cluster has no");
    }
    plugin(edited_by("link remove 1")).run_as_pvecmctl("link remove 2").assert_error("no link 2");
}

#[test]
fn a_rollback_after_a_stage_that_stays_leads_to_undo_first() {
    let command = "link add 10.0.0.0/24 --timeout 0s";
    let mut objects = edited_by(command);
    objects[1]["status"] = json!({"releasedStage": 2, "outcome": "RolledBack"});
    let plugin = plugin(objects);
    let shown = plugin.run_as_pvecmctl(&format!("{command} --yes")).words();
    let steps = "Next `pvecmctl undo --in prod` takes the edit back Or fix the cause";
    assert!(shown.contains(steps), "{shown}");
    let shown = plugin.run_in_terminal(command, "y\ny").words();
    assert!(
        shown.contains("Take the edit back?") && shown.contains("undoing `pvecmctl"),
        "{shown}"
    );
}

#[test]
fn undo_removes_no_node_that_has_joined() {
    let mut objects = edited_by("node add n3");
    let annotation = &mut objects[0]["metadata"]["annotations"]["pvecm.io/earlier-specs"];
    let mut earlier: Value = serde_json::from_str(annotation.as_str().unwrap()).unwrap();
    for spec in ["before", "wayBack"] {
        earlier["steps"][0][spec]["nodes"].as_array_mut().unwrap().pop();
    }
    *annotation = earlier.to_string().into();
    let undo = |objects| plugin(objects).run_as_pvecmctl("undo --dry-run").stderr;
    assert!(!undo(objects.clone()).contains("has joined"));
    let spec = objects[0]["spec"].to_string();
    objects[0]["status"]["met"] =
        json!({"generation": 1, "configDigest": "0".repeat(64), "spec": spec});
    let shown = undo(objects);
    assert!(shown.contains("n3 has joined") && shown.contains("node remove n3"), "{shown}");
}

#[test]
fn an_edit_that_stalls_the_cluster_names_undo() {
    let command = "link add 10.0.0.0/24 --timeout 0s --yes";
    let mut objects = edited_by(command);
    objects.remove(1);
    let shown = |objects| plugin(objects).run_as_pvecmctl(command).words();
    assert!(!shown(objects.clone()).contains("undo"));
    let condition = &mut objects[0]["status"]["conditions"][0];
    (condition["type"], condition["reason"]) = (json!("Stalled"), json!("HaActive"));
    let shown = shown(objects);
    assert!(shown.contains("`pvecmctl undo --in prod` takes the edit back"), "{shown}");
}

#[test]
fn a_mistyped_interface_is_refused_before_anything_is_stored() {
    let mut objects = fixture::objects(3, 1);
    objects.remove(1);
    for (id, host) in (1..).zip(&mut objects[1..]) {
        let status = &mut host["status"];
        status["settings"] = json!({"nameAddress": format!("10.0.0.{id}")});
        status["health"] = json!({"interfaces": [{"name": "eth0"}, {"name": "eth1"}]});
    }
    let output = plugin(objects).run_as_pvecmctl("link add 10.7.0.0/24 --interface eth9 --yes");
    let cause = "n1, n2 and n3: there is no interface eth9; choose among eth0 and eth1";
    assert!(output.words().contains(cause), "{output:?}");
    assert!(output.stderr.contains("not applied"), "{output:?}");
}
