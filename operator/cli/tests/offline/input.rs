//! Files as people and tools write them, and files that are too large.

use std::fs;

use crate::sandbox::{Ended, Sandbox};

const PLAN: &str = "plan -f {} --conf corosync.conf --hosts hosts.yaml --diff";

/// Each command line that reads a file, with a sample that fits in place of `{}`.
fn file_flags() -> impl Iterator<Item = (&'static str, &'static str)> {
    let lines = include_str!("file_flags.txt").lines().filter(|line| !line.starts_with('#'));
    lines.map(|line| line.split_once(' ').unwrap())
}

fn offline_flags() -> impl Iterator<Item = (&'static str, &'static str)> {
    file_flags().filter(|(sample, _)| *sample != "none")
}

/// Runs a command line with 1 GB of address space.
fn run(sandbox: &Sandbox, command: &str, file: &str) -> Ended {
    sandbox.shell(&format!("ulimit -v 1000000; kubectl pvecm {}", command.replace("{}", file)))
}

fn run_on(sandbox: &Sandbox, command: &str, bytes: impl AsRef<[u8]>) -> Ended {
    fs::write(sandbox.path("saved"), bytes).unwrap();
    run(sandbox, command, "saved")
}

#[track_caller]
fn assert_says(ended: &Ended, code: i32, expected: &str) {
    let words = ended.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(ended.code == code && words.contains(expected), "{code}, {expected}: {ended:?}");
}

fn utf16(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(bytes).collect()
}

#[test]
fn every_file_flag_refuses_endless_and_oversized_input() {
    let sandbox = Sandbox::new();
    fs::File::create(sandbox.path("large")).unwrap().set_len(4 << 30).unwrap();
    for (_, command) in file_flags() {
        for file in ["/dev/zero", "large", "- < /dev/zero"] {
            assert_says(&run(&sandbox, command, file), 2, "MiB, the limit");
        }
    }
}

#[test]
fn every_file_flag_reads_standard_input() {
    let sandbox = Sandbox::new();
    for (sample, command) in offline_flags() {
        let from_file = run_on(&sandbox, command, sandbox.read(sample));
        assert!(from_file.code < 2, "{command}: {from_file:?}");
        let piped = run(&sandbox, command, "- < saved");
        let stdout = piped.stdout.replace("<stdin>", "saved");
        assert_eq!(Ended { stdout, ..piped }, from_file, "{command}");
    }
    let twice = run(&sandbox, "plan -f - --hosts {}", "- < spec.yaml");
    assert_says(&twice, 2, "only one file can come from standard input");
}

#[test]
fn yaml_that_would_exhaust_memory_or_the_stack_is_refused() {
    let sandbox = Sandbox::new();
    let level = |n: usize| format!("a{n}: &a{n} [{}]\n", format!("*a{},", n - 1).repeat(9));
    let laughs = format!("a0: &a0 x\n{}", (1..30).map(level).collect::<String>());
    let long = format!("a: &a {}\nb: [{}]", "x".repeat(200_000), "*a,".repeat(10_000));
    for (text, expected) in [
        (laughs, "anchors and aliases copy too many values"),
        (long, "anchors and aliases copy too many values"),
        ("- ".repeat(100), "nested too deeply"),
        (format!("{{\"a\": [{}1]}}", "{},".repeat(110_000)), "too many values"),
    ] {
        assert_says(&run_on(&sandbox, PLAN, text), 2, expected);
    }
}

#[test]
fn more_than_64_nodes_are_refused() {
    let sandbox = Sandbox::new();
    let conf = |nodes: u32| {
        let node = |n| format!("node {{\nname: n{n}\nnodeid: {n}\nring0_addr: 10.0.0.{n}\n}}\n");
        let added: String = (4..=nodes).map(node).collect();
        sandbox.read("corosync.conf").replace("nodelist {\n", &format!("nodelist {{\n{added}"))
    };
    for command in ["whatif --conf {}", "import prod --conf {}", "plan -f spec.yaml --conf {}"] {
        assert_says(&run_on(&sandbox, command, conf(65)), 2, "lists 65 nodes; the limit is 64");
    }
    assert_says(&run_on(&sandbox, "import prod --conf {}", conf(64)), 0, "name: n64");
}

#[test]
fn import_does_not_write_an_object_that_the_api_server_would_refuse() {
    let ended = run(&Sandbox::new(), "import prod..a --conf {}", "corosync.conf");
    assert_says(&ended, 1, "would refuse the PveCluster: metadata.name");
}

#[test]
fn objects_give_the_same_result_however_they_were_saved() {
    let sandbox = Sandbox::new();
    let namespace = "apiVersion: v1\nkind: Namespace\nmetadata: {name: pve}\n";
    let yaml = offline_flags().filter(|(sample, _)| ["spec.yaml", "hosts.yaml"].contains(sample));
    for (sample, command) in yaml {
        let text = sandbox.read(sample);
        let clean = run_on(&sandbox, command, &text);
        assert_eq!(clean.code, 0, "{command}: {clean:?}");
        let json: serde_json::Value = pvecm_crds::yaml::read(&text).unwrap();
        let items = json.get("items").cloned().unwrap_or_else(|| serde_json::json!([json]));
        let each = || items.as_array().unwrap().iter().map(|item| format!("{item:#}\n"));
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        for bytes in [
            utf16(&windows, u16::to_le_bytes),
            utf16(&windows, u16::to_be_bytes),
            windows.into_bytes(),
            text.replace('\n', "\r").into_bytes(),
            [b"# M\xfcller\n", text.trim_end().as_bytes()].concat(),
            format!("---\n{namespace}---\n\u{feff}{text}...\n---\n").into_bytes(),
            format!("{{\"apiVersion\": \"v1\", \"kind\": \"List\", \"items\": {items}}}").into(),
            each().collect::<String>().replace("  ", "\t").into_bytes(),
            each().collect::<Vec<_>>().join("---\n").into_bytes(),
        ] {
            let shown = bytes.escape_ascii().to_string();
            assert_eq!(run_on(&sandbox, command, bytes), clean, "{command}: {shown}");
        }
    }
}

#[test]
fn a_configuration_in_another_encoding_gets_one_line_that_names_it() {
    let sandbox = Sandbox::new();
    let configs =
        offline_flags().filter(|(sample, _)| !["spec.yaml", "hosts.yaml"].contains(sample));
    for (sample, command) in configs {
        let text = sandbox.read(sample);
        let marked = format!("\u{feff}{text}");
        for (bytes, cause) in [
            (utf16(&marked, u16::to_le_bytes), "UTF-16"),
            (utf16(&marked, u16::to_be_bytes), "UTF-16"),
            (marked.into_bytes(), "byte order mark"),
            (text.replace('\n', "\r").into_bytes(), "carriage return"),
        ] {
            let ended = run_on(&sandbox, command, bytes);
            assert_says(&ended, if command.contains("conf lint") { 1 } else { 2 }, cause);
            assert_eq!(ended.stdout.lines().count(), 1, "{command}: {ended:?}");
        }
    }
    assert_says(&run(&sandbox, "conf lint --explain file-encoding", ""), 0, "PowerShell");
    let latin1 = [b"\n# M\xfcller\n", sandbox.read("corosync.conf").as_bytes()].concat();
    assert_says(&run_on(&sandbox, "import prod --conf {}", latin1), 2, "saved:2: the line is not");
}

#[test]
fn line_endings_of_a_configuration_do_not_change_the_result() {
    let sandbox = Sandbox::new();
    for (sample, command) in [
        ("corosync.conf", "conf show {}"),
        ("corosync.conf", "conf lint {}"),
        ("corosync.conf", "whatif --conf {}"),
        ("corosync.conf", "import prod --conf {} -o json 2>/dev/null"),
        ("datacenter.cfg", "conf lint --datacenter {}"),
    ] {
        let text = sandbox.read(sample);
        let clean = run_on(&sandbox, command, &text);
        assert_eq!(run_on(&sandbox, command, text.replace('\n', "\r\n")), clean, "{command}");
        assert_eq!(run_on(&sandbox, command, text.trim_end()), clean, "{command}");
    }
}

#[test]
fn an_empty_file_is_named_as_such() {
    let sandbox = Sandbox::new();
    for text in ["", "\n# only a comment\n"] {
        assert_says(&run_on(&sandbox, "conf show {}", text), 1, "saved contains no configuration");
        assert_says(&run_on(&sandbox, PLAN, text), 2, "contains no PveCluster: it is empty");
    }
}

#[test]
fn a_mistake_in_a_spec_is_reported_with_its_field() {
    let sandbox = Sandbox::new();
    for (right, wrong, code, expected) in [
        ("tokenMillis", "tokenMilis", 1, "tokenMilis: unknown field; did you mean `tokenMillis`?"),
        ("name: n1", "name: n1, link0: a", 1, "spec.nodes[0].link0: unknown field; the fields"),
        ("n3", "n2", 1, "spec.nodes[2]: duplicate entry with name: \"n2\""),
        ("5000", "5", 1, "spec.totem.tokenMillis: must be at least 126, but is 5"),
        ("5000", "'5000'", 2, "tokenMillis: must be an integer, but is the string \"5000\""),
        ("n3", "no", 2, "spec.nodes[2].name: must be a string, but is read as false; put it in"),
        ("/24", "", 1, "spec.links[0].network: "),
        ("tokenMillis: 5000", "transport: knet", 2, "did you mean `Knet`?"),
        ("PveCluster", "PVECluster", 2, "did you mean `PveCluster`?"),
        ("v1alpha1", "v1", 2, "apiVersion: must be pvecm.io/v1alpha1"),
        ("prod", "Prod", 1, "metadata.name: must match"),
        ("5000", "1, tokenMillis: 5000", 0, "saved:8: `tokenMillis` is set twice"),
    ] {
        let spec = sandbox.read("spec.yaml").replace(right, wrong);
        assert_says(&run_on(&sandbox, PLAN, spec), code, expected);
    }
    let spec = sandbox.read("spec.yaml").replace("/24", "");
    assert_says(&run_on(&sandbox, "plan -f {} -o json", spec), 1, "\"reason\": \"InvalidSpec\"");
}

#[test]
fn merge_keys_give_the_plan_of_the_expanded_spec() {
    let sandbox = Sandbox::new();
    let plan = |nodes: &str| {
        let spec = sandbox.read("spec.yaml").replace("{name: n1}, {name: n2}, {name: n3}", nodes);
        run_on(&sandbox, PLAN, spec.replace("  totem: {tokenMillis: 5000}\n", ""))
    };
    let expanded = plan("{name: n1}, {name: n2, votes: 2}, {name: n3, votes: 2}");
    assert_eq!(plan("{name: n1}, &n {name: n2, votes: 2}, {<<: *n, name: n3}"), expanded);
    assert_ne!(plan("{name: n1}, {name: n2, votes: 2}, {name: n3}"), expanded);
}

#[test]
fn a_host_list_may_have_a_newer_status_but_no_mistake_in_a_spec() {
    let sandbox = Sandbox::new();
    let command = "import prod --conf corosync.conf --known {}";
    let hosts = sandbox.read("hosts.yaml");
    let newer = hosts.replace("status:\n", "status:\n    future: 1\n");
    assert_says(
        &run_on(&sandbox, command, newer),
        0,
        "warning: saved:1: PveHost n1: status.future",
    );
    let typo = hosts.replace("spec: {}", "spec: {rol: Witness}");
    assert_says(&run_on(&sandbox, command, typo), 1, "did you mean `role`?");
    assert_says(&run_on(&sandbox, command, hosts.replace("n2", "n1")), 2, "the PveHost n1 twice");
    assert_says(&run(&sandbox, command, "spec.yaml"), 2, "contains no PveHost");
}

#[test]
fn a_probable_mistake_is_a_warning_with_its_line_and_overlapping_links_are_an_error() {
    let sandbox = Sandbox::new();
    let spec = sandbox.read("spec.yaml");
    let misspelled = format!("{spec}  acceptedProblems:\n  - code: SshStoped\n");
    let warning =
        "warning: saved:10: PveCluster prod: spec.acceptedProblems[0].code: no problem has";
    assert_says(&run_on(&sandbox, PLAN, misspelled), 0, warning);
    let overlapping = spec.replace("links: [", "links: [{number: 7, network: 10.0.0.0/8}, ");
    assert_says(&run_on(&sandbox, PLAN, overlapping), 1, "the networks of two links overlap");
}
