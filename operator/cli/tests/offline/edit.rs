//! Tests of `conf edit`.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink};

use crate::sandbox::{Ended, Sandbox};

const TOKEN: &str = "edit corosync.conf --set totem.token=5000";

#[track_caller]
fn assert_refused(ended: &Ended, words: &str) {
    assert_eq!((ended.code, ended.stdout.as_str()), (1, ""), "{}", ended.stderr);
    assert!(ended.stderr.contains("refused, nothing is changed"), "{}", ended.stderr);
    assert!(ended.stderr.contains(words), "{}", ended.stderr);
}

#[track_caller]
fn assert_usage(ended: &Ended, words: &str) {
    assert_eq!((ended.code, ended.stdout.as_str()), (2, ""), "{}", ended.stderr);
    assert!(ended.stderr.contains(words), "{}", ended.stderr);
}

#[test]
fn write_replaces_the_file_and_keeps_its_mode() {
    let sandbox = Sandbox::new();
    let path = sandbox.path("corosync.conf");
    let before = sandbox.names();
    fs::set_permissions(&path, Permissions::from_mode(0o640)).unwrap();
    let old = sandbox.read("corosync.conf");
    let ended = sandbox.conf(&format!("{TOKEN} --write"));
    assert_eq!((ended.code, ended.stdout.as_str(), ended.stderr.as_str()), (0, "", ""));
    let expected = old
        .replace("config_version: 7", "config_version: 8")
        .replace("  version: 2\n", "  version: 2\n  token: 5000\n");
    assert_eq!(sandbox.read("corosync.conf"), expected);
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o640);
    assert_eq!(sandbox.names(), before, "no other file is left behind");
}

#[test]
fn the_file_of_a_running_cluster_is_not_written() {
    let ended = Sandbox::new().conf("edit /etc/pve/absent.conf -w --set totem.token=5000");
    assert!(ended.code != 0 && ended.stderr.contains("--allow-reload"), "{}", ended.stderr);
}

#[test]
fn write_follows_a_symlink() {
    let sandbox = Sandbox::new();
    symlink("corosync.conf", sandbox.path("link.conf")).unwrap();
    assert_eq!(sandbox.conf("edit link.conf -w --set totem.token=5000").code, 0);
    assert!(sandbox.path("link.conf").is_symlink());
    assert!(sandbox.read("corosync.conf").contains("token: 5000"));
}

#[test]
fn a_refused_edit_writes_nothing() {
    let sandbox = Sandbox::new();
    let old = sandbox.read("corosync.conf");
    let before = inode(&sandbox);
    let ended = sandbox.conf("edit corosync.conf -w --set nodelist.node[2].nodeid=2");
    assert_refused(&ended, "nodeid-twice");
    let ended = sandbox.conf("edit corosync.conf -w --set totem.token=5 --remove-node n9");
    assert_refused(&ended, "there is no node n9; the nodes are n1, n2, n3");
    assert_eq!((sandbox.read("corosync.conf"), inode(&sandbox)), (old, before));
}

fn inode(sandbox: &Sandbox) -> u64 {
    fs::metadata(sandbox.path("corosync.conf")).unwrap().ino()
}

#[test]
fn a_no_op_edit_keeps_the_version_and_writes_nothing() {
    let sandbox = Sandbox::new();
    let old = sandbox.read("corosync.conf");
    let before = inode(&sandbox);
    let ended = sandbox.conf("edit corosync.conf --write --set totem.secauth=on");
    assert_eq!(ended.code, 0);
    assert_eq!(ended.stderr, "note: corosync.conf needs no change; config_version is unchanged\n");
    assert_eq!((sandbox.read("corosync.conf"), inode(&sandbox)), (old, before));
}

#[test]
fn applies_changes_in_command_line_order() {
    let sandbox = Sandbox::new();
    let add = "--add-link 1 --address n1=10.1.0.1 --address n2=10.1.0.2,n3=10.1.0.3";
    let then = "--add-link 2 --network 10.2.0.0/24 --remove-link 1 --priority 2=9";
    let ended = sandbox.conf(&format!("edit corosync.conf {add} {then}"));
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    let said = "note: link 2: node n1 gets 10.2.0.1\n";
    assert!(ended.stderr.starts_with(said), "{}", ended.stderr);
    assert!(!ended.stdout.contains("ring1_addr") && ended.stdout.contains("ring2_addr: 10.2.0.3"));
    assert!(ended.stdout.contains("config_version: 8"), "one edit, one version");
    let ended = sandbox.conf(&format!("edit corosync.conf --remove-link 1 {add}"));
    assert_refused(&ended, "there is no link 1");
}

#[test]
fn a_setting_may_stand_before_or_after_its_link() {
    let sandbox = Sandbox::new();
    let link = "--add-link 1 --network 10.1.0.0/24";
    let set = "--set totem.interface[1].knet_link_priority=9";
    let before = sandbox.conf(&format!("edit corosync.conf {set} {link}"));
    let after = sandbox.conf(&format!("edit corosync.conf {link} {set}"));
    assert!(after.stdout.contains("knet_link_priority: 9"), "{}", after.stderr);
    assert_eq!((before.code, before.stdout, before.stderr), (0, after.stdout, after.stderr));
}

#[test]
fn gives_a_link_another_network() {
    let sandbox = Sandbox::new();
    let ended = sandbox.conf("edit corosync.conf --move-link 0 --network 10.60.0.0/24");
    assert!(
        ended.stdout.contains("ring0_addr: 10.60.0.3") && !ended.stdout.contains("10.0.0."),
        "{}",
        ended.stderr
    );
    let ended = sandbox.conf("edit corosync.conf --move-link 0 --address n2=10.0.0.22");
    assert!(
        ended.stdout.contains("ring0_addr: 10.0.0.22")
            && ended.stdout.contains("ring0_addr: 10.0.0.3")
    );
    assert_refused(
        &sandbox.conf("edit corosync.conf --move-link 1 --network 10.60.0.0/24"),
        "there is no link 1",
    );
}

#[test]
fn an_explicit_address_overrides_a_derived_one() {
    let sandbox = Sandbox::new();
    let link = "edit corosync.conf --add-link 1 --network 10.1.0.0/24";
    let ended = sandbox.conf(&format!("{link} --address n3=10.1.0.99"));
    assert!(ended.stdout.contains("ring1_addr: 10.1.0.99"), "{}", ended.stderr);
    assert_eq!(ended.stderr.lines().count(), 2, "one note each for n1 and n2: {}", ended.stderr);
    let ended = sandbox.conf(&format!("{link} --address n3=10.8.0.99"));
    assert_refused(&ended, "10.8.0.99 of node n3 is not in 10.1.0.0/24");
    let ended = sandbox.conf(&format!("{link} --address n3=10.1.0.1"));
    assert_refused(&ended, "address 10.1.0.1 is already used");
    sandbox.write("wide.conf", &sandbox.read("corosync.conf").replace("10.0.0.3", "10.0.1.1"));
    let ended = sandbox.conf("edit wide.conf --add-link 1 --network 10.1.0.0/24");
    assert_refused(
        &ended,
        "nodes n1 and n3 are in different /24 subnets on link 0 (10.0.0.0/24 and \
         10.0.1.0/24)",
    );
}

#[test]
fn adds_a_node_with_the_lowest_free_id_and_removes_one_by_name() {
    let sandbox = Sandbox::new();
    let ended =
        sandbox.conf("edit corosync.conf --add-node name=n4,link0=10.0.0.4 --remove-node n2");
    assert_eq!(ended.stderr, "note: node n4 gets nodeid 4, the lowest free one\n");
    assert!(ended.stdout.contains("name: n4\n    nodeid: 4\n    quorum_votes: 1\n"));
    assert!(!ended.stdout.contains("name: n2"));
    let gone_first =
        "edit corosync.conf --remove-node n2 --add-node name=n4,votes=0,link0=10.0.0.4";
    let ended = sandbox.conf(gone_first);
    assert_eq!(
        ended.stderr.lines().next(),
        Some("note: node n4 gets nodeid 2, the lowest free one")
    );
}

#[test]
fn an_existing_finding_refuses_an_edit_only_if_it_is_fatal() {
    let sandbox = Sandbox::new();
    let text = sandbox.read("corosync.conf").replace("secauth: on", "secauth: on # c");
    sandbox.write("commented.conf", &text);
    let ended = sandbox.conf("edit commented.conf --set totem.token=5000");
    assert_eq!(ended.code, 0, "{}", ended.stderr);
    assert!(ended.stderr.contains("has it already: commented.conf:40: corosync3 misreads"));
    let ended = sandbox.conf("edit expected-votes-one.conf --set totem.token=5000");
    assert_refused(&ended, "the file has it already: expected-votes-one.conf:23: corosync3 breaks");
    sandbox.write("typo.conf", &sandbox.read("corosync.conf").replace("link_mode", "linkmode"));
    let ended = sandbox.conf("edit typo.conf --unset totem.linkmode --set totem.tokn=5000");
    assert_refused(&ended, "`tokn` is not a known key");
    let ended = sandbox.conf("edit commented.conf --set totem.secauth=on --set totem.token=5000");
    assert_eq!(ended.code, 0, "an edit that fixes the finding is accepted: {}", ended.stderr);
}

#[test]
fn json_output_is_one_object_for_accepted_and_refused_edits() {
    let sandbox = Sandbox::new();
    let report = |arguments: &str| -> serde_json::Value {
        serde_json::from_str(&sandbox.conf(arguments).stdout).unwrap()
    };
    let accepted = report(&format!("{TOKEN} -o json"));
    assert_eq!(accepted["changed"], true);
    assert_eq!(accepted["configVersion"], 8);
    assert!(accepted["text"].as_str().unwrap().contains("token: 5000"));
    let refused = report("edit corosync.conf --remove-link 0 -o json");
    assert_eq!(refused["changed"], false);
    assert_eq!(refused["configVersion"], 7);
    assert_eq!(refused["refused"], "cannot remove link 0: it is the only link");
    assert_eq!(refused["text"], sandbox.read("corosync.conf"));
}

#[test]
fn usage_errors_are_explained_and_exit_with_2() {
    let sandbox = Sandbox::new();
    let usage = |flags: &str, words: &str| {
        assert_usage(&sandbox.conf(&format!("edit corosync.conf {flags}")), words);
    };
    usage("--network 10.1.0.0/24", "`--network` and `--address` must follow an `--add-link`");
    usage("--set totem.token", "`totem.token` has no `=`; write it like `totem.token=5000`");
    usage("--set token=5", "`token` needs a section and a key, such as `totem.token`");
    usage("--set totem.config_version=9", "every edit raises config_version by one");
    usage("--set totem.interface[x].mcastport=1", "`[x]` is not an index; the first is 0");
    usage("--add-link 8", "link 8 does not exist: corosync has links 0 to 7");
    usage("--priority 1=256", "`256` is not a priority; use 0 to 255 or `default`");
    usage("--add-node nodeid=4", "a new node needs `name=...`");
    usage("--add-node name=n4,ring0=1", "a node has name, nodeid, votes and linkN, not `ring0`");
    assert_usage(&sandbox.conf("edit - --write"), "`--write` needs a file to replace");
    let two = "--add-link 1 --network 10.1.0.0/24 --network 10.2.0.0/24";
    usage(two, "link 1 is given two networks");
}
