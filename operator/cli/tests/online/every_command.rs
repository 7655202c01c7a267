//! Properties of the output of every command. The commands are enumerated from clap.

use std::io::pipe;

use serde_json::{Value, json};
use tokio::net::TcpSocket;

use crate::plugin::{Output, Plugin};
use crate::server::{Server, failure, one_cluster};

/// The arguments with which each command is run. Any other command is run without arguments.
const ARGUMENTS: &[(&str, &[&str])] = &[
    ("accept", &["SingleLink"]),
    ("adopt", &["n1"]),
    ("apply", &["-f prod.yaml", "-f prod.yaml --yes --timeout 0s"]),
    ("approve", &["prod"]),
    ("conf convert", &["ring-pair.conf --to knet -o json", "trap.conf --to knet"]),
    ("conf diff", &["corosync.conf device.conf"]),
    ("conf edit", &["corosync.conf --set totem.token=5000 --write"]),
    ("conf lint", &["corosync.conf", "corosync.conf -o json"]),
    ("conf show", &["corosync.conf", "corosync.conf -o yaml"]),
    ("copy enable", &["nas"]),
    ("create", &["new n1 n2"]),
    ("edit", &["prod"]),
    ("explain", &["prod"]),
    ("link add", &["10.9.0.0/24 --dry-run"]),
    ("link move", &["0 10.9.0.0/24 --dry-run -o yaml"]),
    ("link prefer", &["0"]),
    ("link remove", &["0"]),
    ("maintenance abort", &["--timeout 0s"]),
    ("maintenance begin", &["n1 --timeout 0s"]),
    ("maintenance each", &["--timeout 0s -- true"]),
    ("maintenance end", &["--timeout 0s"]),
    ("maintenance reboot", &["--timeout 0s"]),
    ("maintenance resume", &["--timeout 0s"]),
    ("maintenance upgrade", &["--timeout 0s"]),
    ("migration set", &["--network none"]),
    ("network move", &["10.9.0.0/24 --gateway 10.9.0.254"]),
    ("node add", &["n4"]),
    ("node address", &["n3 10.9.0.33"]),
    ("node remove", &["n3"]),
    ("node rename", &["n3 backup1"]),
    ("qdevice add", &["w1"]),
    ("repair", &["prod --timeout 1s"]),
    ("history", &["prod", "prod -o wide"]),
    ("host away", &["n2 --because repair"]),
    ("host back", &["n3"]),
    ("host dead", &["n3 --because fire"]),
    ("host enrol", &["n4", "--ssh n4"]),
    ("host remove", &["n4"]),
    ("host replace", &["n3 --because fire --timeout 0s"]),
    ("host revoke", &["n4"]),
    ("hosts", &["", "-o wide", "-o json", "-o yaml"]),
    ("import", &["prod", "prod -o json", "prod --conf corosync.conf"]),
    ("merge-check", &["n3 prod", "n3 prod -o json"]),
    ("notify test", &["prod --timeout 0s"]),
    ("pause", &["prod"]),
    ("plan", &["prod --diff", "prod -f prod.yaml", "-f prod.yaml --conf corosync.conf --diff"]),
    ("recover", &["prod --survivors n1,n2 --dead n3 --because fire --timeout 0s"]),
    ("report", &["prod"]),
    ("resume", &["prod"]),
    (
        "status",
        &[
            "prod",
            "prod -o json",
            "prod --links --measure --timeout 0s",
            "prod --check",
            "prod --history",
        ],
    ),
    ("whatif", &["prod", "--conf corosync.conf"]),
];

const SPEC: &str = "
apiVersion: pvecm.io/v1alpha1
kind: PveCluster
metadata: {name: prod}
spec:
  nodes: [{name: n1}, {name: n2}, {name: n3}]
  links: [{number: 0, network: 10.0.0.0/24}]
";

/// Clears the screen, rings the bell and starts a new line.
const HOSTILE: &str = "\x1b[2J\u{9b}2J\x07\r\nFORGED";

/// Fragments of `Debug` output and of kube's own messages.
const DEBUG: [&str; 8] =
    ["Some(", "None,", "Status {", "Error {", "Error(", "Os {", "ApiError", "ServiceError"];

/// The commands below `path`. Shell completion lists them from clap's definition.
fn commands(plugin: &Plugin, path: &str) -> Vec<String> {
    let candidates = plugin.command(&format!("__complete help {path}")).arg("").output().unwrap();
    let candidates = String::from_utf8(candidates.stdout).unwrap();
    let names = candidates.lines().filter_map(|line| Some(line.split_once('\t')?.0));
    let names = names.filter(|name| !name.starts_with('-') && !["help", "enroll"].contains(name));
    let below: Vec<_> =
        names.flat_map(|name| commands(plugin, &format!("{path} {name}"))).collect();
    if below.is_empty() { vec![path.trim().to_owned()] } else { below }
}

fn command_lines(plugin: &Plugin) -> Vec<String> {
    plugin.write("prod.yaml", SPEC);
    let commands = commands(plugin, "");
    assert!(commands.len() > 20 && commands.contains(&"host back".to_owned()), "{commands:?}");
    let mut lines = Vec::new();
    // `ui` runs until it is interrupted, unless it fails at the start.
    for command in commands.into_iter().filter(|command| command != "ui") {
        let listed = ARGUMENTS.iter().find(|(name, _)| *name == command);
        let runs = listed.map_or(&[""][..], |(_, runs)| runs);
        lines.extend(runs.iter().map(|arguments| format!("{command} {arguments}")));
    }
    lines
}

fn is_offline(line: &str) -> bool {
    line.starts_with("conf ") || line.starts_with("completion") || line.contains("--conf")
}

#[track_caller]
fn assert_clean(line: &str, output: &Output) {
    let both = format!("{}{}", output.stdout, output.stderr);
    assert!(!both.contains("Usage:"), "`{line}` needs an entry in ARGUMENTS: {output:?}");
    assert!(matches!(output.code, Some(0..=3)), "`{line}` crashed: {output:?}");
    let control = both.chars().find(|one| one.is_control() && !matches!(one, '\n' | '\t'));
    assert_eq!(control, None, "`{line}` prints a control character: {output:?}");
    assert!(!both.contains("\nFORGED"), "`{line}` prints a forged line: {output:?}");
    let dump = DEBUG.iter().find(|fragment| both.contains(**fragment));
    assert_eq!(dump, None, "`{line}` prints a debug representation: {output:?}");
}

/// Every command that needs the server must fail with one short line that contains `expected`.
#[track_caller]
fn assert_every_command_fails(plugin: &Plugin, expected: &str) {
    let lines = [command_lines(plugin), vec!["ui".to_owned()]].concat();
    for line in lines.iter().filter(|line| !is_offline(line)) {
        let output = plugin.run(line);
        assert_clean(line, &output);
        // `check` reports the failure as one of its results.
        if line.starts_with("check") {
            assert_eq!(output.code, Some(1), "{output:?}");
            continue;
        }
        let (code, message) =
            if line.contains("--check") { (3, &output.stdout) } else { (2, &output.stderr) };
        assert_eq!((output.code, message.lines().count()), (Some(code), 1), "`{line}`: {output:?}");
        assert!(message.contains(expected) && message.len() < 300, "`{line}`: {output:?}");
    }
}

fn answering(response: (u16, String)) -> Plugin {
    Plugin::new(&Server::start(move |_| response.clone()).url())
}

#[test]
fn a_server_that_is_down_is_named() {
    // The port stays reserved for this test, but refuses connections.
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let url = format!("http://{}", socket.local_addr().unwrap());
    let expected = format!("cannot reach the API server at {url}: Connection refused; check");
    assert_every_command_fails(&Plugin::new(&url), &expected);
}

#[test]
fn missing_crds_are_named() {
    let plugin = answering((404, "404 page not found\n".to_owned()));
    assert_every_command_fails(&plugin, "CRDs are not installed at http://127.0.0.1:");
}

#[test]
fn rejected_credentials_and_missing_permissions_have_a_next_step() {
    let unauthorized = answering(failure(401, "Unauthorized", "Unauthorized"));
    assert_every_command_fails(&unauthorized, "rejected your credentials; log in again");
    let forbidden = answering(failure(403, "Forbidden", &format!("User \"{HOSTILE}\" cannot get")));
    assert_every_command_fails(&forbidden, "cannot get; check --namespace");
}

#[test]
fn a_failing_server_and_a_web_page_are_summarised() {
    let failing = answering(failure(500, "InternalError", "etcdserver: request timed out"));
    assert_every_command_fails(&failing, "(etcdserver: request timed out); try again later");
    let page = "<html>\n<h1>Bad Gateway</h1>\n".repeat(100);
    assert_every_command_fails(&answering((502, page.clone())), "HTTP 502 (<html> <h1>Bad Gateway");
    assert_every_command_fails(&answering((200, page)), "the response is not JSON");
}

#[test]
fn an_unusable_kubeconfig_is_named() {
    let server = Server::with(one_cluster());
    let cluster = json!({"server": server.url(), "certificate-authority": "/no/ca.pem"});
    let plugin = Plugin::with_kubeconfig(&cluster, &json!({}));
    assert_every_command_fails(&plugin, "cannot read /no/ca.pem: No such file");
    plugin.write("kubeconfig", "users:\n- name: [\n  token: secret\n");
    assert_every_command_fails(&plugin, "cannot use the kubeconfig");
    assert!(!plugin.run("hosts").stderr.contains("secret"));
}

#[test]
fn a_wrong_namespace_or_an_unknown_host_gives_one_line() {
    let plugin = Plugin::new(&Server::with(one_cluster()).url());
    for line in command_lines(&plugin).iter().filter(|line| !is_offline(line)) {
        let output = plugin.run(&format!("-n other {line}"));
        assert_clean(line, &output);
        assert!(output.code != Some(2) || output.stderr.lines().count() == 1, "{output:?}");
    }
    let expected = "\"n9\" not found; list them with `kubectl get pvehosts -A`";
    plugin.run("host back n9").assert_error(expected);
    plugin.run("status prdo").assert_error("the only one in pve is prod");
    plugin.run("status prod -n other").assert_error("`kubectl pvecm status -A`");
}

/// Appends control characters to each field that contains free text.
fn poison(value: &mut Value, key: &str) {
    const FREE_TEXT: [&str; 12] = [
        "evidence",
        "headline",
        "next",
        "agentVersion",
        "because",
        "corosyncVersion",
        "disk",
        "interruption",
        "message",
        "sentence",
        "summary",
        "waiting",
    ];
    match value {
        Value::String(text) if FREE_TEXT.contains(&key) => text.push_str(HOSTILE),
        Value::Array(items) => items.iter_mut().for_each(|item| poison(item, key)),
        Value::Object(fields) => fields.iter_mut().for_each(|(key, field)| poison(field, key)),
        _ => {}
    }
}

#[test]
fn control_characters_in_objects_and_files_are_escaped() {
    let mut objects = one_cluster();
    for object in &mut objects {
        poison(object, "");
    }
    let plugin = Plugin::new(&Server::with(objects).url());
    for file in ["corosync.conf", "ring-pair.conf"] {
        let hostile = plugin.read(file).replace("cluster_name: ", "cluster_name: \x1b[2J\x07");
        plugin.write(file, &hostile.replace("name: n2", "name: n\x1b[1A2"));
    }
    for line in command_lines(&plugin) {
        assert_clean(&line, &plugin.run(&line));
    }
    let escaped = r"\x1b[2J\u009b2J\x07\r\nFORGED";
    assert!(plugin.run("status prod").success().contains(escaped));
}

#[test]
fn control_characters_in_arguments_are_escaped() {
    let plugin = Plugin::new(&Server::with(one_cluster()).url());
    for command in ["status", "approve", "host back", "conf show", "explain --reason", "hosts -o"] {
        assert_clean(command, &plugin.run(&format!("{command} {HOSTILE}")));
    }
}

#[test]
fn a_closed_pipe_changes_no_exit_code() {
    let url = Server::with(one_cluster()).url();
    let reading = Plugin::new(&url);
    let closed = Plugin::new(&url);
    closed.write("prod.yaml", SPEC);
    let mut lines = command_lines(&reading);
    lines.extend(
        ["conf edit corosync.conf --set totem.token=5000 --write", "--help"].map(String::from),
    );
    for line in lines {
        let (reader, writer) = pipe().unwrap();
        drop(reader);
        let mut command = closed.command(&line);
        let status = command.stdout(writer.try_clone().unwrap()).stderr(writer).status().unwrap();
        assert_eq!(status.code(), reading.run(&line).code, "{line}");
    }
    assert!(closed.read("corosync.conf").contains("token: 5000"));
}

#[test]
fn every_help_fits_100_columns() {
    let plugin = Plugin::new(&Server::with(Vec::new()).url());
    for command in commands(&plugin, "").into_iter().chain(["", "host", "conf"].map(String::from)) {
        for flag in ["-h", "--help"] {
            let help = plugin.run(&format!("{command} {flag}")).success();
            let widest = help.lines().max_by_key(|line| line.chars().count()).unwrap();
            assert!(widest.chars().count() <= 100, "{command} {flag}: {widest}");
        }
    }
}
