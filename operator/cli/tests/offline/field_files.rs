//! Files as they are found on real clusters: upgraded, edited manually, or mistyped.

use std::fmt::Write as _;

use crate::sandbox::Sandbox;

/// Runs `kubectl pvecm ARGUMENTS` and checks the exit code and parts of the output.
#[track_caller]
fn check(sandbox: &Sandbox, arguments: &str, code: i32, parts: &[&str]) {
    let ended = sandbox.shell(&format!("kubectl pvecm {arguments}"));
    assert_eq!(ended.code, code, "{arguments}:\n{}", ended.stdout);
    let output = ended.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(output.contains(part), "{arguments}: no `{part}` in:\n{}", ended.stdout);
    }
}

#[test]
fn ringnumber_zero_is_advice_and_does_not_block_an_edit() {
    let sandbox = Sandbox::new();
    for file in ["ringnumber-zero.conf", "upgraded-from-pve5.conf"] {
        check(&sandbox, &format!("conf lint {file}"), 0, &["[ringnumber-ignored]"]);
        let edit = format!("conf edit {file} --add-link 1 --network 10.1.0.0/24");
        check(&sandbox, &edit, 0, &["ring1_addr: 10.1.0.2", "config_version: 8"]);
    }
}

#[test]
fn a_missing_config_version_can_be_added() {
    let sandbox = Sandbox::new();
    sandbox.write("bare.conf", &sandbox.read("corosync.conf").replace("  config_version: 7\n", ""));
    let edit = "conf edit bare.conf --set totem.token=5000";
    check(&sandbox, edit, 1, &["add `--set totem.config_version=N`"]);
    check(&sandbox, &format!("{edit} --set totem.config_version=0"), 1, &["pmxcfs-no-version"]);
    check(&sandbox, &format!("{edit} --set totem.config_version=12 --write"), 0, &[]);
    assert!(sandbox.read("bare.conf").contains("config_version: 12\n"));
    check(&sandbox, "conf lint bare.conf", 0, &[]);
}

#[test]
fn a_file_from_proxmox_ve_5_is_shown_as_corosync_3_reads_it() {
    let expected = ["transport knet*", "aes256/sha256", "token 3000* ms"];
    check(&Sandbox::new(), "conf show upgraded-from-pve5.conf", 0, &expected);
}

#[test]
fn the_split_brain_of_expected_votes_one_is_named() {
    let sandbox = Sandbox::new();
    let finding = "two partitions can be quorate (split brain)";
    check(&sandbox, "conf lint expected-votes-one.conf", 1, &[finding, "[expected-votes-too-low]"]);
    check(&sandbox, "import demo --conf expected-votes-one.conf", 0, &[finding]);
    check(
        &sandbox,
        "whatif --conf expected-votes-one.conf",
        1,
        &["SPLIT BRAIN is possible", finding],
    );
}

#[test]
fn a_mistyped_address_is_not_accepted_as_a_host_name() {
    let sandbox = Sandbox::new();
    let finding = "`192.0.2.300` is neither an address nor a host name";
    check(&sandbox, "conf lint mistyped-address.conf", 1, &[finding, "[address-unusable]"]);
    check(&sandbox, "import demo --conf mistyped-address.conf", 1, &[finding]);
    check(&sandbox, "whatif --conf mistyped-address.conf", 2, &[finding]);
}

#[test]
fn qnetd_on_a_member_is_named() {
    let sandbox = Sandbox::new();
    let finding = "the QNetd host `192.0.2.1` is node `a`, so the QDevice's vote is lost";
    check(&sandbox, "conf lint qnetd-on-a-member.conf", 0, &[finding]);
    check(&sandbox, "import demo --conf qnetd-on-a-member.conf", 0, &[finding]);
    check(&sandbox, "whatif --conf qnetd-on-a-member.conf", 1, &["not survived: a lost", finding]);
}

#[test]
fn an_address_that_is_edited_in_place_gets_a_warning() {
    let edit = "conf edit corosync.conf --set 'nodelist.node[2].ring0_addr=10.0.0.33' --write";
    check(
        &Sandbox::new(),
        edit,
        0,
        &["warning: ", "10.0.0.33", "every node rejects the whole file"],
    );
}

#[test]
fn a_cluster_name_with_an_underscore_has_a_way_out() {
    let sandbox = Sandbox::new();
    let file = "cluster-name-underscore.conf";
    let rename = "--set totem.cluster_name=my-lab --write --allow-reload";
    check(&sandbox, &format!("import my-lab --conf {file}"), 1, &[rename]);
    check(&sandbox, &format!("conf edit {file} {rename}"), 0, &[]);
    check(&sandbox, &format!("import my-lab --conf {file}"), 0, &["kind: PveCluster"]);
}

fn large_cluster(votes: impl Iterator<Item = u32>, option: &str) -> String {
    let mut text = format!(
        "totem {{\n version: 2\n cluster_name: large\n config_version: 1\n}}\n\
         quorum {{\n provider: corosync_votequorum\n{option}\n}}\nnodelist {{\n"
    );
    for (id, votes) in (1..).zip(votes) {
        let keys = format!("name: n{id}\nnodeid: {id}\nquorum_votes: {votes}");
        writeln!(text, "node {{\n{keys}\nring0_addr: 10.0.0.{id}\n}}").unwrap();
    }
    text + "}\n"
}

#[test]
fn whatif_does_not_exit_0_without_checking_the_partitions_of_a_large_cluster() {
    let sandbox = Sandbox::new();
    let whatif = "whatif --conf large.conf --lose n1";
    sandbox.write("large.conf", &large_cluster([1; 20].into_iter(), ""));
    check(&sandbox, whatif, 0, &[]);
    sandbox.write("large.conf", &large_cluster([1; 20].into_iter(), "two_node: 1"));
    check(&sandbox, whatif, 1, &["SPLIT BRAIN is possible"]);
    sandbox.write("large.conf", &large_cluster(1..=20, ""));
    check(&sandbox, whatif, 1, &["NOT CHECKED"]);
}

#[test]
fn every_reason_of_a_host_has_a_help_page() {
    let sandbox = Sandbox::new();
    for reason in ["DoesNotAnswer", "ChangeRefused", "Refused", "LinkFaults", "NotReady"] {
        check(&sandbox, &format!("explain --reason {reason}"), 0, &[reason]);
    }
}
