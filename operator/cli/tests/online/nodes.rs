//! A dry run of a command that edits a `PveHost` plans with that edit, and stores nothing.

use serde_json::{Value, json};

use crate::plugin::{Output, Plugin};
use crate::server::Server;
use crate::ui::fixture;

/// The idle cluster of n1 to n3, where n3 has guest 300, and the standalone host n4 with guest 400.
fn objects() -> Vec<Value> {
    let mut objects = fixture::objects(3, 1);
    objects.remove(1);
    objects[3]["status"]["guests"] = json!([300]);
    let mut n4 = objects[3].clone();
    n4["metadata"] = json!({"name": "n4", "namespace": "pve", "uid": "h-4", "generation": 1});
    n4["status"] = json!({
        "hostname": "n4", "protocolLevel": 1, "conditions": n4["status"]["conditions"], "guests": [400],
        "addresses": [{"interface": "eth0", "cidr": "10.0.0.4/24"}], "nameAddresses": ["10.0.0.4"],
        "pmxcfs": {"mounted": true, "writable": true}, "files": {},
    });
    objects.push(n4);
    for (id, host) in (1..).zip(&mut objects[1..]) {
        let status = &mut host["status"];
        status["catalog"] = json!({"complete": true});
        status["ha"] = json!({"state": "Idle", "canDisarm": false});
        status["machineId"] = json!(format!("{id:032}"));
        status["sealingKey"] = json!(format!("age1key{id}"));
        if id < 4 {
            status["authkey"] = json!({"fingerprint": "4cd05b4b9fde0b02", "generation": 1});
        }
    }
    objects
}

fn dry_run(command: &str) -> Output {
    dry_run_with(objects(), command)
}

fn dry_run_with(objects: Vec<Value>, command: &str) -> Output {
    let server = Server::with(objects);
    let output = Plugin::new(&server.url()).run(&format!("{command} --dry-run"));
    for request in server.take_requests() {
        let is_stored = request.method != "GET" && request.path.contains("pvehosts");
        assert!(!is_stored, "{request:?}");
    }
    output
}

#[test]
fn a_dry_run_plans_a_join_with_guests() {
    assert_eq!(dry_run("node add n4").code, Some(1));
    let output = dry_run("node add n4 --with-guests --verbose");
    assert_eq!(output.code, Some(0), "{output:?}");
    assert!(output.words().contains("import guests with their firewall rules (400)"), "{output:?}");
}

#[test]
fn a_dry_run_plans_a_separation() {
    assert!(dry_run("node remove n3").words().contains("migrate guest 300 offline"));
    let output = dry_run("node remove n3 --standalone");
    assert_eq!(output.code, Some(0), "{output:?}");
    assert!(output.words().contains("standalone"), "{output:?}");
}

#[test]
fn a_separation_names_a_storage_to_share_that_the_node_does_not_share() {
    let separate = |storages: &str| {
        let mut objects = objects();
        objects[3]["status"]["sharedStorages"] = json!(["nas"]);
        dry_run_with(objects, &format!("node remove n3 --standalone {storages}"))
    };
    let misspelled = separate("--share-storage nas --share-storage bakup");
    assert_eq!(misspelled.code, Some(0), "{misspelled:?}");
    assert!(misspelled.stderr.contains("shared storage bakup"), "{misspelled:?}");
    assert!(!separate("--share-storage nas").stderr.contains("shared storage"));
}

#[test]
fn a_printed_spec_comes_with_the_fields_that_the_host_needs() {
    let output = dry_run("node remove n3 --standalone -o yaml");
    assert!(output.stdout.contains("kind: PveCluster"), "{output:?}");
    let note = "first set `afterRemoval: LiveAlone` in the spec of the PveHost n3";
    assert!(output.stderr.contains(note), "{output:?}");
}

#[test]
fn a_removal_does_not_use_the_options_of_an_earlier_one() {
    let remove = |flags: &str| {
        let mut objects = objects();
        objects[3]["spec"] = json!({"afterRemoval": "LiveAlone", "sharedStorages": ["nas"]});
        objects[3]["status"]["sharedStorages"] = json!(["nas"]);
        dry_run_with(objects, &format!("node remove n3 {flags}"))
    };
    for (flags, code, shown) in
        [("", 0, "migrate guest 300"), ("--standalone", 1, "--share-storage nas")]
    {
        let output = remove(flags);
        assert_eq!(output.code, Some(code), "{output:?}");
        assert!(output.words().contains(shown), "{output:?}");
    }
    assert_eq!(remove("--standalone --share-storage nas").code, Some(0));
}

#[test]
fn a_join_does_not_use_the_option_of_an_earlier_one() {
    let mut objects = objects();
    objects[4]["spec"] = json!({"importGuests": true});
    let output = dry_run_with(objects, "node add n4");
    assert_eq!(output.code, Some(1), "{output:?}");
    assert!(output.words().contains("--with-guests"), "{output:?}");
}

#[test]
fn the_only_node_with_the_storage_of_the_outside_copy_stays() {
    let remove = |names_others: bool| {
        let mut objects = objects();
        let recipient = format!("age1{}", "q".repeat(58));
        objects[0]["spec"]["outsideCopy"] = json!({"storage": "usb", "recipient": recipient});
        objects[3]["spec"] = json!({"afterRemoval": "LiveAlone"});
        objects[3]["status"]["references"] =
            json!([{"kind": "Storage", "name": "usb", "namesOthers": names_others}]);
        let server = Server::with(objects);
        Plugin::new(&server.url()).run("node remove n3 --standalone --timeout 0s --yes").stderr
    };
    let refusal = "only n3 has usb";
    assert!(remove(false).contains(refusal), "{}", remove(false));
    assert!(!remove(true).contains(refusal));
}

#[test]
fn a_join_that_loses_settings_needs_its_option() {
    let mut objects = objects();
    objects[4]["status"]["catalog"]["unimported"] = json!(["users (ann@pve)"]);
    objects[4]["status"]["guests"] = json!([]);
    // The mock stores no edit, so the spec lists the host already.
    objects[0]["spec"]["nodes"].as_array_mut().unwrap().push(json!({"name": "n4"}));
    let add = |flags: &str| {
        let server = Server::with(objects.clone());
        Plugin::new(&server.url()).run(&format!("node add n4 --timeout 0s --yes{flags}"))
    };
    let refusal = "not applied: n4 loses its users (ann@pve)";
    let refused = add("").stderr;
    assert!(refused.contains(refusal), "{refused}");
    assert!(refused.contains("--yes --allow-lost-settings`"), "{refused}");
    let allowed = add(" --allow-lost-settings");
    assert!(
        allowed.words().contains("ann@pve") && !allowed.stderr.contains(refusal),
        "{allowed:?}"
    );
}
