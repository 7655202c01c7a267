//! Runs a command on the server's node, with the SSH trust that Proxmox VE sets up between nodes
//! (facts/pve.md 1.3).

use std::env;
use std::ffi::OsString;
use std::io::{IsTerminal as _, stdin, stdout};
use std::net::IpAddr;
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::path::Path;
use std::process::{Command, ExitCode};

use anyhow::{Context as _, Result, bail};
use pvecm_core::ids::text::shell;
use pvecm_core::node::succession::REPLACEMENT_STEPS;
use tempfile::NamedTempFile;

use crate::commands::{Target, is_copy_setting, route};
use crate::completion::REQUEST;
use crate::host_key;
use crate::location::Server;
use crate::sheet_file::STANDARD_OUTPUT;

/// This variable is set on the server's node.
const IS_FORWARDED: &str = "PVECMCTL_FORWARDED";
/// The user's variables that the commands read.
const VARIABLES: [&str; 5] = ["NO_COLOR", "CLICOLOR_FORCE", "COLUMNS", "VISUAL", "EDITOR"];
/// The exit code of ssh for its own errors. None of our commands has it.
const SSH_FAILED: u8 = 255;
const SSH_OPTIONS: [&str; 7] = [
    "BatchMode=yes",
    "ConnectTimeout=8",
    "ServerAliveInterval=5",
    "ServerAliveCountMax=6",
    "UpdateHostKeys=no",
    "ControlPath=none",
    "LogLevel=ERROR",
];
/// On a terminal, Ctrl-C reaches the command as a key. If the signal ends the command, ssh would
/// report a failure of its own, so a shell turns that into the exit code 130.
const WITH_TERMINAL: [&str; 4] = ["sh", "-c", r#"trap : INT; pvecmctl "$@"; exit $?"#, "sh"];
/// Without a terminal, sshd leaves the command running when its client is gone.
const WITHOUT_TERMINAL: [&str; 4] = ["setpriv", "--pdeathsig", "INT", "pvecmctl"];

/// Whether another node has sent this command.
pub(crate) fn is_forwarded() -> bool {
    env::var_os(IS_FORWARDED).is_some()
}

/// Runs these arguments of `pvecmctl`, or says where to run them.
pub(crate) fn run(server: &Server, words: &[OsString]) -> Result<ExitCode> {
    let texts: Vec<_> = words.iter().map(|word| word.to_string_lossy()).collect();
    let texts: Vec<&str> = texts.iter().map(AsRef::as_ref).collect();
    let typed = shell::line(&texts);
    let (node, address) = reachable_node(server, &texts, &typed)?;
    let there = format!("Log in to {node}, which has the server, and run `pvecmctl {typed}`");
    let terminals = (stdin().is_terminal(), stdout().is_terminal());
    let is_only_help =
        own_words(&texts).iter().any(|it| ["-h", "--help", "--help-all", REQUEST].contains(it));
    let checked: &[&str] = if is_only_help { &[] } else { &texts };
    if let Some(why) = obstacle(checked).or_else(|| lost_question(checked, terminals)) {
        bail!("{why}. {there}");
    }
    if let Some(file) = local_file(checked) {
        bail!(
            "the command runs on {node}, which cannot read this node's {file}. Pass `-` and add \
             `< {}`, or copy the file to {node} and run the command there",
            shell::word(file)
        );
    }
    let has_terminal = terminals == (true, true);
    if has_terminal {
        eprintln!("On {node}, which has the server:");
    }
    // ssh would otherwise consume the input of the script that calls this program.
    let streams = texts.iter().filter(|it| matches!(value(it), "-" | "/dev/stdin")).count();
    let reads_input = streams > usize::from(sheet_file(&texts) == Some(STANDARD_OUTPUT));
    let Ok(key) = host_key::copy_of(node) else {
        bail!(
            "/etc/pve does not answer on this node, so the host key of {node} is unknown. {there}"
        );
    };
    let mut ssh = login(node, key.as_ref().map(NamedTempFile::path));
    ssh.arg(if has_terminal { "-t" } else { "-T" });
    ssh.args((!has_terminal && !reads_input).then_some("-n"));
    ssh.arg(format!("root@{address}")).arg(remote_line(words, has_terminal)?);
    let status = ssh.status().context("cannot start ssh")?;
    match status.code().and_then(|code| u8::try_from(code).ok()) {
        Some(SSH_FAILED) | None => bail!(
            "the SSH connection to {node} has failed. The login needs pve-cluster there, because \
             /etc/pve has root's keys. If a change has begun, it goes on. {there}"
        ),
        Some(code) => Ok(ExitCode::from(code)),
    }
}

fn reachable_node<'a>(
    server: &'a Server,
    words: &[&str],
    typed: &str,
) -> Result<(&'a str, IpAddr)> {
    let host = server.endpoints.first().map_or("an invalid address", |(host, _)| host.as_str());
    if server.is_replaceable && !server.answers() {
        let node = server.node.as_ref().map(|(name, _)| format!(" on {name}")).unwrap_or_default();
        if server.is_in_maintenance {
            bail!(
                "the server{node} is down for the maintenance of its node, which goes on after the \
                 boot. Run `pvecmctl {typed}` again in some minutes. If the node does not boot, \
                 `pvecmctl doctor` has the next step"
            );
        }
        bail!(
            "the server{node} at {host} does not answer. Run `pvecmctl doctor`, which works \
             without it, and names recent edits of the firewall. {REPLACEMENT_STEPS}"
        );
    }
    let Some((node, address)) = &server.node else {
        let workstation = match route(words).0 {
            Target::Plugin if !server.is_replaceable => format!(
                ". If that is your own Kubernetes, run `kubectl pvecm {typed}` on your workstation"
            ),
            Target::Plugin | Target::Agent | Target::Server | Target::Kubectl => String::new(),
        };
        bail!(
            "the server at {host} is no other node of this host's cluster. Log in to it, and run \
             `pvecmctl {typed}`{workstation}"
        );
    };
    Ok((node.as_str(), *address))
}

/// Why these arguments would do something else on the server's node than the user means.
pub fn obstacle(words: &[&str]) -> Option<&'static str> {
    let own = own_words(words);
    if own.contains(&"maintenance") && own.contains(&"each") && !own.contains(&"--dry-run") {
        Some("a reboot of this node would interrupt the command")
    } else if own.iter().any(|word| word.rsplit('@').next() == Some("localhost")) {
        Some("`localhost` would be the server's node, not this one")
    } else if own.first() == Some(&"ui") {
        Some("the page would listen on the loopback address of the server's node")
    } else if is_copy_setting(own) && sheet_file(own).is_some_and(|it| it != STANDARD_OUTPUT) {
        Some("the file of --sheet would be on the server's node")
    } else {
        None
    }
}

/// The value of `--sheet`.
fn sheet_file<'a>(words: &[&'a str]) -> Option<&'a str> {
    let at = words.iter().position(|word| word.starts_with("--sheet"))?;
    words[at].strip_prefix("--sheet=").or_else(|| words.get(at + 1).copied())
}

/// `approve` does not ask without a terminal, and a terminal would garble redirected output.
fn lost_question(words: &[&str], terminals: (bool, bool)) -> Option<&'static str> {
    let asks = words.contains(&"approve") && !words.iter().any(|it| matches!(*it, "-y" | "--yes"));
    (asks && terminals == (true, false))
        .then_some("with its output redirected, `approve` cannot ask from this node")
}

/// An argument that means a file of this node. A file of that name on the server's node may be an
/// outdated spec, or another node's corosync.conf.
fn local_file<'a>(words: &[&'a str]) -> Option<&'a str> {
    let mut previous = "";
    for &word in own_words(words) {
        let file = value(word);
        let is_spec = matches!(previous, "-f" | "--file") || word.starts_with("--file=");
        let is_shared = file.starts_with("/etc/pve/") && !file.starts_with("/etc/pve/local/");
        if !is_shared && !matches!(file, "-" | "/dev/stdin") {
            // A word such as `prod` is a name, whichever files this directory has.
            let exists = file.contains(['.', '/']) && Path::new(file).is_file();
            if exists || is_spec && Path::new(file).is_relative() {
                return Some(file);
            }
        }
        previous = word;
    }
    None
}

/// The words after `--` are another program's.
fn own_words<'a, 'b>(words: &'b [&'a str]) -> &'b [&'a str] {
    words.split(|word| *word == "--").next().unwrap_or_default()
}

/// The value in `--file=VALUE` or `-fVALUE`, or else the word itself.
fn value(word: &str) -> &str {
    match word.strip_prefix("--") {
        Some(flag) => flag.split_once('=').map_or(word, |(_, value)| value),
        None => word.strip_prefix("-f").filter(|value| !value.is_empty()).unwrap_or(word),
    }
}

/// ssh with its options. It ends with this process, and so interrupts the command.
fn login(node: &str, key_file: Option<&Path>) -> Command {
    let mut ssh = Command::new("setpriv");
    ssh.args(["--pdeathsig", "TERM", "ssh", "-e", "none"]);
    ssh.args(SSH_OPTIONS.map(|option| format!("-o{option}")));
    ssh.args(host_key::options(node, key_file));
    ssh
}

/// ssh joins its arguments for root's shell, so each is quoted.
fn remote_line(words: &[OsString], has_terminal: bool) -> Result<OsString> {
    let mut line: Vec<OsString> =
        vec!["exec".into(), "env".into(), format!("{IS_FORWARDED}=1").into()];
    let set = |name: &str| Some(OsString::from(format!("{name}={}", env::var(name).ok()?)));
    line.extend(VARIABLES.into_iter().filter_map(set));
    line.extend(if has_terminal { WITH_TERMINAL } else { WITHOUT_TERMINAL }.map(OsString::from));
    let line = shlex::bytes::try_join(line.iter().chain(words).map(|word| word.as_bytes()))?;
    Ok(OsString::from_vec(line))
}

#[cfg(test)]
mod tests {
    use std::fs::{self, Permissions};
    use std::os::unix::fs::PermissionsExt as _;
    use std::process::Output;

    use super::*;

    /// Runs the line as sshd does, with this script as the server's `pvecmctl`.
    fn on_server(script: &str, words: &[OsString], has_terminal: bool) -> Output {
        let directory = tempfile::tempdir().unwrap();
        let source = directory.path().join("source");
        let program = directory.path().join("pvecmctl");
        fs::write(&source, format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(&source, Permissions::from_mode(0o755)).unwrap();
        // Another thread's child may still have the written file open, which forbids running it.
        assert!(Command::new("cp").arg(source).arg(program).status().unwrap().success());
        let path = format!("{}:/usr/bin:/bin", directory.path().display());
        let line = remote_line(words, has_terminal).unwrap();
        Command::new("bash").env("PATH", path).arg("-c").arg(line).output().unwrap()
    }

    #[test]
    fn arguments_and_the_exit_code_arrive_unchanged() {
        let words: [&[u8]; 10] = [
            b"two  words",
            b"it's",
            b"\"a\"\\",
            b"$HOME `id` $(id)",
            b"",
            b"*",
            b"~",
            b"a\nb;c",
            b"{a,b}!",
            b"\xff\xc3\xa4",
        ];
        let expected: Vec<u8> =
            words.iter().flat_map(|word| [*word, b"|1|".as_slice()].concat()).collect();
        let words = words.map(|word| OsString::from_vec(word.to_vec()));
        for has_terminal in [false, true] {
            let script = format!(r#"printf "%s|${IS_FORWARDED}|" "$@"; exit 7"#);
            let output = on_server(&script, &words, has_terminal);
            assert_eq!((&output.stdout, output.status.code()), (&expected, Some(7)));
        }
    }

    #[test]
    fn a_signal_on_a_terminal_becomes_an_exit_code() {
        assert_eq!(on_server("kill -TERM $$", &[], true).status.code(), Some(143));
    }

    fn split(line: &str) -> Vec<&str> {
        line.split(' ').collect()
    }

    #[test]
    fn a_command_that_would_mean_another_machine_is_not_forwarded() {
        for line in ["maintenance each -- reboot", "qdevice add root@localhost", "ui prod"] {
            assert!(obstacle(&split(line)).is_some(), "{line}");
        }
        for line in
            ["maintenance begin n2", "maintenance each --dry-run -- reboot", "qdevice add root@w1"]
        {
            assert_eq!(obstacle(&split(line)), None, "{line}");
        }
    }

    #[test]
    fn a_sheet_is_forwarded_only_if_it_is_printed() {
        for (flag, is_forwarded) in
            [("--sheet -", true), ("--sheet=-", true), ("--sheet a", false), ("--sheet=a", false)]
        {
            let line = format!("copy enable nas {flag}");
            assert_eq!(obstacle(&split(&line)).is_none(), is_forwarded, "{line}");
        }
    }

    #[test]
    fn approve_is_not_forwarded_without_its_question() {
        assert!(lost_question(&["approve"], (true, false)).is_some());
        assert_eq!(lost_question(&["approve", "--yes"], (true, false)), None);
        assert_eq!(lost_question(&["approve"], (true, true)), None);
        assert_eq!(lost_question(&["approve"], (false, false)), None);
    }

    #[test]
    fn a_file_of_this_node_is_not_looked_up_on_the_servers_node() {
        for (line, expected) in [
            ("conf edit Cargo.toml --write", Some("Cargo.toml")),
            ("whatif --conf=Cargo.toml", Some("Cargo.toml")),
            ("apply -fCargo.toml", Some("Cargo.toml")),
            ("apply -f missing.yaml", Some("missing.yaml")),
            ("apply -f -", None),
            ("apply -f /tmp/an-edit-that-the-server-has-kept.yaml", None),
            ("conf lint /etc/pve/corosync.conf", None),
            ("link add 10.1.0.0/24", None),
        ] {
            assert_eq!(local_file(&split(line)), expected, "{line}");
        }
    }

    #[test]
    fn a_server_that_cannot_be_used_gives_the_next_step() {
        let error = |server: &Server| {
            reachable_node(server, &["status"], "status").unwrap_err().to_string()
        };
        let endpoints = vec![("kube.example".to_owned(), 443)];
        let outside = error(&Server {
            endpoints,
            node: None,
            is_replaceable: false,
            is_in_maintenance: false,
        });
        assert!(outside.contains("at kube.example is no other node"), "{outside}");
        assert!(outside.contains("`kubectl pvecm status` on your workstation"), "{outside}");
        let off = |is_in_maintenance| {
            error(&Server {
                endpoints: Vec::new(),
                node: None,
                is_replaceable: true,
                is_in_maintenance,
            })
        };
        assert!(off(true).contains("down for the maintenance") && !off(true).contains("replace"));
        let off = off(false);
        assert!(off.ends_with(REPLACEMENT_STEPS), "{off}");
    }
}
