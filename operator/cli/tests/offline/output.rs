//! Exit codes, streams and output formats of the other offline commands.

use crate::sandbox::Sandbox;

#[test]
fn lint_exits_with_1_for_harm_and_0_for_advice() {
    let sandbox = Sandbox::new();
    let advised = sandbox.conf("lint corosync.conf");
    assert_eq!((advised.code, advised.stderr.as_str()), (0, ""));
    assert!(advised.stdout.contains("pve advice"), "{}", advised.stdout);
    assert_eq!(sandbox.conf("lint trap.conf").code, 1);
    assert_eq!(sandbox.conf("lint ring-pair.conf --reader pmxcfs").code, 0);
    assert_eq!(sandbox.conf("lint ring-pair.conf --reader pmxcfs --reader corosync3").code, 1);
    assert_eq!(sandbox.conf("lint --datacenter datacenter.cfg").code, 1);
}

#[test]
fn json_findings_are_an_array_of_flat_objects() {
    let sandbox = Sandbox::new();
    let ended = sandbox.conf("lint trap.conf --reader pmxcfs -o json");
    let findings: serde_json::Value = serde_json::from_str(&ended.stdout).unwrap();
    let first = findings[0].as_object().unwrap();
    let keys: Vec<&String> = first.keys().collect();
    assert_eq!(keys, ["code", "effect", "line", "message", "reader"]);
    assert_eq!(first["code"], "pmxcfs-other-version");
    assert_eq!((&first["effect"], &first["line"]), (&"misreads".into(), &1.into()));
    let yaml = sandbox.conf("lint trap.conf --reader pmxcfs -o yaml").stdout;
    assert!(yaml.starts_with("- code: pmxcfs-other-version\n"), "{yaml}");
    assert_eq!(sandbox.conf("lint corosync.conf -o json --reader pmxcfs").stdout, "[]\n");
}

#[test]
fn every_lint_code_has_an_explanation() {
    let sandbox = Sandbox::new();
    let unknown = sandbox.conf("lint --explain no-such-code");
    assert_eq!((unknown.code, unknown.stdout.as_str()), (2, ""));
    let (_, known) = unknown.stderr.trim_end().split_once("valid codes: ").unwrap();
    for code in known.split(", ") {
        let page = sandbox.conf(&format!("lint --explain {code}"));
        assert_eq!((page.code, page.stderr.as_str()), (0, ""), "{code}");
        assert!(page.stdout.starts_with(&format!("{code}: ")), "{}", page.stdout);
        assert!(page.stdout.contains("\nSource: "), "{}", page.stdout);
    }
    for code in ["comment-in-value", "pve-comment-cut", "pmxcfs-other-version"] {
        assert!(known.split(", ").any(|other| other == code), "{code} is not listed");
    }
}

#[test]
fn unreadable_input_is_named_and_exits_with_2() {
    let sandbox = Sandbox::new();
    let ended = sandbox.conf("lint nowhere.conf");
    assert_eq!((ended.code, ended.stdout.as_str()), (2, ""));
    let expected = "error: cannot read nowhere.conf: No such file or directory (os error 2)\n";
    assert_eq!(ended.stderr, expected);
    for arguments in ["show .", "diff corosync.conf nowhere", "edit nowhere", "convert . --to knet"]
    {
        assert_eq!(sandbox.conf(arguments).code, 2, "{arguments}");
    }
    sandbox.write("huge", &"#\n".repeat(600_000));
    let ended = sandbox.conf("show huge");
    assert_eq!(ended.code, 2);
    assert!(ended.stderr.contains("larger than 1 MiB"), "{}", ended.stderr);
    for arguments in ["lint", "lint corosync.conf --reader pve5", "convert corosync.conf --to udpu"]
    {
        assert_eq!(sandbox.conf(arguments).code, 2, "{arguments}");
    }
    assert_eq!(sandbox.conf("diff - -").code, 2, "only one file can be standard input");
}

#[test]
fn show_skips_and_reports_lines_that_corosync_rejects() {
    let sandbox = Sandbox::new();
    sandbox
        .write("broken.conf", &sandbox.read("corosync.conf").replace("secauth: on", "secauth on"));
    let ended = sandbox.conf("show broken.conf");
    assert_eq!(ended.code, 1);
    assert!(ended.stdout.starts_with("cluster                  prod\n"), "{}", ended.stdout);
    assert!(ended.stderr.contains("corosync refuses this file: line 40"), "{}", ended.stderr);
    let json = sandbox.conf("show corosync.conf -o json");
    let overview: serde_json::Value = serde_json::from_str(&json.stdout).unwrap();
    assert_eq!((json.code, &overview["clusterName"]), (0, &"prod".into()));
}

#[test]
fn diff_exits_with_1_only_when_files_differ() {
    let sandbox = Sandbox::new();
    let same = sandbox.conf("diff corosync.conf corosync.conf");
    assert_eq!((same.code, same.stdout.as_str(), same.stderr.as_str()), (0, "", ""));
    let text = sandbox.read("corosync.conf").replace("rack 4", "rack 5");
    let comment = sandbox.conf_with("diff corosync.conf -", &text);
    assert_eq!(comment.code, 1);
    assert!(comment.stdout.ends_with("reload: has nothing to do\n"), "{}", comment.stdout);
    let json = sandbox.conf("diff corosync.conf ring-pair.conf -o json");
    let diff: serde_json::Value = serde_json::from_str(&json.stdout).unwrap();
    assert_eq!((json.code, diff["changes"].as_array().map(Vec::is_empty)), (1, Some(false)));
}

#[test]
fn convert_prints_only_the_file_on_stdout_and_refuses_incomplete_input() {
    let sandbox = Sandbox::new();
    let ended = sandbox.conf("convert ring-pair.conf --to knet");
    assert_eq!(ended.code, 0);
    assert!(ended.stdout.starts_with("totem {\n") && ended.stdout.contains("transport: knet"));
    assert!(ended.stdout.contains("config_version: 13"), "the version is incremented");
    assert!(ended.stderr.contains("note: corosync must be stopped on all nodes"));
    let again = sandbox.conf_with("convert - --to knet", &ended.stdout);
    assert_eq!((again.code, &again.stdout), (0, &ended.stdout), "{}", again.stderr);
    let nameless = sandbox.read("ring-pair.conf").replace("    name: a\n", "");
    let refused = sandbox.conf_with("convert - --to knet", &nameless);
    assert_eq!((refused.code, refused.stdout.as_str()), (1, ""));
    assert!(refused.stderr.starts_with("refused: <stdin>: line 19: "), "{}", refused.stderr);
    let json = sandbox.conf("convert ring-pair.conf --to knet -o json").stdout;
    let report: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(report["text"], ended.stdout);
}

#[test]
fn output_has_no_colours_without_a_terminal() {
    let sandbox = Sandbox::new();
    assert!(!sandbox.conf("lint trap.conf").stdout.contains('\x1b'));
}

#[test]
fn a_closed_pipe_is_not_an_error() {
    let sandbox = Sandbox::new();
    let ended = sandbox.shell(
        "kubectl pvecm conf lint --explain nothing; kubectl pvecm conf show corosync.conf | true",
    );
    assert!(!ended.stdout.contains("cannot write"), "{}", ended.stdout);
}

#[test]
fn an_import_goes_to_stdout_and_a_refusal_writes_no_object() {
    let sandbox = Sandbox::new();
    let written = sandbox.shell("kubectl pvecm import prod --conf corosync.conf -o json 2>found");
    assert_eq!(written.code, 0);
    let object: serde_json::Value = serde_json::from_str(&written.stdout).unwrap();
    assert_eq!(
        (&object["kind"], &object["metadata"]["name"]),
        (&"PveCluster".into(), &"prod".into())
    );
    assert_eq!(object["spec"].get("rollout"), None, "defaults are omitted");
    assert!(sandbox.read("found").contains("n1: /etc/pve version"), "{}", sandbox.read("found"));
    let refused = sandbox.shell("kubectl pvecm import old --conf ring-pair.conf");
    assert_eq!(refused.code, 1);
    assert!(refused.stdout.lines().all(|line| line.starts_with('#')), "{}", refused.stdout);
    let json = sandbox.shell("kubectl pvecm import old --conf ring-pair.conf -o json 2>found");
    assert_eq!((json.code, json.stdout.as_str()), (1, ""));
    assert_eq!(sandbox.shell("kubectl pvecm import old --conf nowhere").code, 2);
}

#[test]
fn whatif_exits_with_1_for_a_fatal_failure_and_2_for_invalid_input() {
    let sandbox = Sandbox::new();
    let whatif = |words: &str| sandbox.shell(&format!("kubectl pvecm whatif {words}"));
    assert_eq!(whatif("--conf corosync.conf --lose n1").code, 0);
    assert_eq!(whatif("--conf corosync.conf --lose n1,n2").code, 1);
    assert_eq!(whatif("--conf two-node.conf --partition n1/n2").code, 1);
    let json = whatif("--conf device.conf --lose n1,n2 -o json");
    let answer: serde_json::Value = serde_json::from_str(&json.stdout).unwrap();
    let failure = &answer["failures"][0];
    assert_eq!(
        (json.code, &failure["survived"], &failure["splitBrain"]),
        (0, &true.into(), &false.into())
    );
    assert_eq!(failure["parts"][0]["members"][0]["hasDevice"], true);
    let refused = whatif("--conf corosync.conf --lose n7");
    assert_eq!(
        (refused.code, refused.stdout.as_str()),
        (2, "error: there is no node `n7`: the nodes are n1, n2, n3\n")
    );
    assert_eq!(whatif("--conf nowhere").code, 2);
    assert_eq!(whatif("prod --conf corosync.conf").code, 2, "a cluster or a file");
    assert_eq!(whatif("--conf corosync.conf --all-pairs --lose n1").code, 2);
}

#[test]
fn help_tells_what_the_commands_do() {
    let sandbox = Sandbox::new();
    let helps =
        ["--help", "lint --help", "show --help", "diff --help", "edit --help", "convert --help"];
    let pages = helps.map(|help| {
        let page = sandbox.conf(help);
        assert_eq!(page.code, 0);
        format!("$ kubectl pvecm conf {help}\n{}", page.stdout)
    });
    insta::assert_snapshot!(pages.join("\n"));
}
