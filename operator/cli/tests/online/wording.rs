//! A question names what it affects, and the user of `pvecmctl` gets no terms of Kubernetes.

use serde_json::{Value, json};

use crate::plugin::{Output, Plugin};
use crate::server::Server;
use crate::ui::fixture;

const CHANGE: usize = 1;
const TECHNICAL: [&str; 6] =
    ["PveCluster", "-n pve", "NodeRestart", "rollout.", "ffsplit", "kubectl"];

/// A cluster with link 0 and a waiting change. Its nodes also have addresses in 10.7.0.0/24.
fn objects() -> Vec<Value> {
    let mut objects = fixture::objects(3, 1);
    for (id, host) in (1..).zip(&mut objects[2..]) {
        let spare = json!({"interface": "eth7", "cidr": format!("10.7.0.{id}/24")});
        host["status"]["addresses"].as_array_mut().unwrap().push(spare);
        host["status"]["datacenter"] = json!({"digest": "0".repeat(64)});
        host["status"]["health"] = json!({"runningGuests": [100 * id]});
    }
    objects
}

fn idle() -> Plugin {
    let mut objects = objects();
    objects.remove(CHANGE);
    Plugin::new(&Server::with(objects).url())
}

/// The waiting change has this risk, and replaces a part of corosync.conf.
fn waiting(summary: &str, risk: &str, [old, new]: [&str; 2]) -> Plugin {
    let mut objects = objects();
    let plan = &mut objects[CHANGE]["spec"]["plan"];
    (plan["summary"], plan["risk"]) = (json!(summary), json!(risk));
    let stage = &mut plan["stages"][0];
    (stage["summary"], stage["risk"]) = (json!(summary), json!(risk));
    stage["back"] = stage["config"].clone();
    let text = stage["config"]["text"].as_str().unwrap().replace(old, new);
    let digest = pvecm_core::ids::Digest::of(text.as_bytes()).to_string();
    stage["config"] = json!({"version": 8, "digest": digest, "text": text});
    Plugin::new(&Server::with(objects).url())
}

#[track_caller]
fn assert_plain(output: &Output, expected: &str) {
    assert!(output.words().contains(expected), "no `{expected}` in {output:?}");
    for term in TECHNICAL {
        assert!(!output.stdout.contains(term), "`{term}` in {output:?}");
    }
}

#[test]
fn the_question_about_a_new_link_has_its_network_and_addresses() {
    let output = idle().run_in_terminal("link add 10.7.0.0/24", "n");
    let addresses = "link 1 gets 10.7.0.1 on n1, 10.7.0.2 on n2, 10.7.0.3 on n3, in 10.7.0.0/24";
    assert_plain(&output, addresses);
    assert_plain(&output, "Apply this to prod and approve the changes above?");
    let output = idle().run_as_pvecmctl("link add 10.0.0.0/24 --yes --timeout 0s");
    assert_plain(&output, "no changes");
    assert!(!output.stdout.contains("stored"), "{output:?}");
}

#[test]
fn the_history_has_the_addresses_of_a_change() {
    let plugin = waiting("Move link 0", "Live", ["10.0.0.3", "10.7.0.3"]);
    let expected = "Move link 0; link 0 gets 10.7.0.3 on n3; link 0 loses 10.0.0.3 on n3";
    assert_plain(&plugin.run_as_pvecmctl("history"), expected);
}

#[test]
fn a_restart_names_the_running_guests_and_the_terms_of_the_api_need_verbose() {
    let plugin = waiting("Set the cipher", "NodeRestart", ["5000", "6000"]);
    let guests = "Guests running: 100 on n1; 200 on n2; 300 on n3";
    assert_plain(&plugin.run_as_pvecmctl("plan"), guests);
    assert_plain(&plugin.run_as_pvecmctl("plan"), "`pvecmctl approve prod-7`");
    assert_plain(&plugin.run_in_terminal("approve", "n"), guests);
    for output in [plugin.run_as_pvecmctl("plan --verbose"), plugin.run("plan")] {
        let words = output.words();
        assert!(words.contains("NodeRestart") && words.contains("prod-7 -n pve"), "{output:?}");
    }
    let output = plugin.run_as_pvecmctl("plan -n pve");
    assert!(output.stdout.contains("approve prod-7 -n pve"), "{output:?}");
}

#[test]
fn a_new_qdevice_is_named_by_its_host_and_not_by_its_algorithm() {
    let device = "quorum {\n device {\n model: net\n votes: 1\n net {\n algorithm: ffsplit\n host: 10.7.0.9\n }\n }\n";
    let plugin = waiting("Use w1 as QDevice with ffsplit", "Live", ["quorum {\n", device]);
    let expected = "Add the QDevice (on n1, n2, n3); the QDevice's host is 10.7.0.9";
    assert_plain(&plugin.run_as_pvecmctl("history"), expected);
}

#[test]
fn a_typo_in_a_network_leads_to_the_networks_of_the_nodes_first() {
    for command in ["link add", "migration set --network"] {
        let output = idle().run_as_pvecmctl(&format!("{command} 10.70.0.0/24"));
        assert_eq!(output.code, Some(1), "{output:?}");
        let expected = format!(
            "All nodes have addresses in 10.0.0.0/24 (link 0), 10.7.0.0/24 Next: pvecmctl {command} 10.7.0.0/24"
        );
        assert_plain(&output, &expected);
    }
    let output = idle().run("link add 10.70.0.0/24");
    let last = output.stdout.lines().find(|line| line.contains("--allow-host-edits"));
    assert!(last.is_some_and(|line| line.starts_with("Or:")), "{output:?}");
}

#[test]
fn evidence_and_values_are_verbatim_and_only_the_advice_is_renamed() {
    let mut objects = objects();
    objects.remove(CHANGE);
    let quote = "It logged: kubectl pvecm plan -n pve failed for `kubectl pvecm x`.";
    objects[0]["status"]["problems"] = json!([{
        "code": "DaemonFailed", "severity": "Warning", "headline": "Broken", "evidence": quote,
        "next": "run `kubectl pvecm repair -n pve`",
    }]);
    objects[0]["status"]["drift"] = json!([{"hosts": ["n1"], "key": "k", "disk": "`kubectl y`"}]);
    let plugin = Plugin::new(&Server::with(objects).url());
    let status = plugin.run_as_pvecmctl("status").words();
    for expected in [quote, "`kubectl y`", "run `pvecmctl repair`"] {
        assert!(status.contains(expected), "no {expected} in {status}");
    }
    plugin.write("corosync.conf", "totem {\n  version: kubectl pvecm x\n}\n");
    let lint = plugin.run_as_pvecmctl("conf lint corosync.conf").words();
    assert!(lint.contains("`kubectl pvecm x`"), "{lint}");
}

#[test]
fn commands_without_backticks_name_the_readers_program() {
    for arguments in ["--help", "link add --help", "link add", "delnode"] {
        let output = idle().run_as_pvecmctl(arguments);
        let text = format!("{}{}", output.stdout, output.stderr);
        assert!(text.contains("pvecmctl") && !text.contains("kubectl pvecm"), "{text}");
    }
}
