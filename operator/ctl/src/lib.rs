//! `pvecmctl`, the administrator's one command. It parses no flag: it finds the program that has a
//! command, and runs it on this machine or on the server's node (ADR 38).

pub mod commands;
mod completion;
pub mod forward;
mod help;
pub mod host_key;
mod local;
mod location;
pub mod sheet_file;
pub mod terminal;
pub mod time;

use std::ffi::OsString;
use std::io::{self, Write as _};
use std::path::Path;
use std::process::ExitCode;

use anyhow::{Result, bail};
use pvecm_core::ids::text::shell;

use crate::commands::Target;
use crate::location::Location;

const INSTALLATION: &str = "On one node, run `apt install ./pvecm-server_*.deb` and then `pvecmctl \
    adopt`. Without a server, `pvecmctl doctor` checks this host, and `pvecmctl help` lists the rest";
const COROSYNC_CONF: &str = "/etc/corosync/corosync.conf";

/// Runs the command that the program's arguments name.
pub fn main() -> ExitCode {
    let words: Vec<OsString> = std::env::args_os().skip(1).collect();
    run(&words).unwrap_or_else(|error| {
        // Monitoring systems read standard output, and 2 would mean that the cluster has failed.
        if ["status", "--check"].iter().all(|word| words.iter().any(|it| it == word)) {
            print(&format!("PVECM UNKNOWN - {error:#}\n"));
            return ExitCode::from(3);
        }
        eprintln!("error: {error:#}");
        ExitCode::from(2)
    })
}

fn run(words: &[OsString]) -> Result<ExitCode> {
    let texts: Vec<&str> = words.iter().map(|it| it.to_str().unwrap_or_default()).collect();
    match texts.as_slice() {
        [] | ["help" | "-h" | "--help"] if has_only_the_agent() => print(&help::without_server()),
        [] | ["help" | "-h" | "--help"] => print(&help::everyday()),
        ["help" | "-h" | "--help", "--all"] => print(&help::all()),
        ["-V" | "--version"] => print(concat!("pvecmctl ", env!("CARGO_PKG_VERSION"), "\n")),
        ["help", ..] => return start(&[words[1..].to_vec(), vec!["--help".into()]].concat()),
        [completion::REQUEST, typed @ ..] => match completion::candidates(typed) {
            Some(candidates) => print(&candidates),
            None => return start(words),
        },
        [first, rest @ ..] if let Some(meant) = commands::ending_with(first) => {
            let line = shell::line(meant.split(' ').chain(rest.iter().copied()));
            bail!("there is no command `{first}`; did you mean `pvecmctl {line}`?")
        }
        _ => return start(words),
    }
    Ok(ExitCode::SUCCESS)
}

fn has_only_the_agent() -> bool {
    matches!(Location::find(Path::new("/")), Ok(Location::Nowhere))
        && !local::is_installed(Target::Plugin)
}

/// A closed pipe is no error, because a reader such as `head` has seen enough.
fn print(text: &str) {
    let _closed = io::stdout().write_all(text.as_bytes());
}

fn start(words: &[OsString]) -> Result<ExitCode> {
    let (target, arguments) = commands::route(words);
    if target == Target::Agent {
        return Err(local::exec(target, arguments));
    }
    let first = words.first().map(|word| word.to_string_lossy()).unwrap_or_default();
    match Location::find(Path::new("/"))? {
        Location::Here => Err(local::exec(target, arguments)),
        Location::Nowhere
            if commands::works_without_server(words) && local::is_installed(Target::Agent) =>
        {
            Err(local::exec(Target::Agent, arguments))
        }
        // A host that is enrolled and in no cluster has a copy of its own.
        Location::Remote(_)
            if commands::is_copy_setting(words) && !Path::new(COROSYNC_CONF).exists() =>
        {
            Err(local::exec(Target::Agent, arguments))
        }
        // A stale record on the server's former node must not send the command around in a circle.
        _ if forward::is_forwarded() => Err(local::exec(target, arguments)),
        Location::Remote(server) if server.node.is_some() => forward::run(&server, words),
        // With another Kubernetes, the administrator may have put the plugin on this machine.
        _ if local::is_installed(target) => Err(local::exec(target, arguments)),
        Location::Remote(server) => forward::run(&server, words),
        Location::Nowhere if commands::exists(&first) || first.starts_with('-') => {
            bail!("this command needs the server, and this host has none. {INSTALLATION}")
        }
        Location::Nowhere => {
            bail!("there is no command `{first}`; see `pvecmctl help`")
        }
    }
}
