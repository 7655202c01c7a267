//! Quotes what a program has printed. A list of known causes is never complete, but the program that
//! fails usually names the cause itself.
//!
//! A quote appears in API objects, mails and terminals. So it is one line of bounded length, without
//! control characters, backticks or anything that looks like a secret.

mod routine;
mod secrets;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

pub(super) use routine::is_routine;

/// Two quotes and their sentences fit into the 1024 characters of a problem's evidence.
pub const MOST_CHARS: usize = 380;
/// An earlier line belongs to another failure.
const BURST_SECS: u64 = 5;
/// The words by which an error is told from the other lines of a log.
const ERROR_WORDS: [&str; 13] = [
    "error",
    "crit",
    "fail",
    "fatal",
    "cannot",
    "can't",
    "unable",
    "denied",
    "no such",
    "not ",
    "bad ",
    "invalid",
    "permission",
];
/// What sshd and pveproxy log while they work.
const ROUTINE: [&str; 13] = [
    "Accepted publickey",
    "session opened",
    "session closed",
    "pam_env(",
    "Received disconnect",
    "Disconnected from",
    "Connection closed by",
    "Server listening",
    "Received SIGHUP",
    "eceived signal",
    "worker",
    "starting server",
    "server shutdown",
];

/// A daemon at the far end of a trial.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Server {
    /// It answers logins.
    Sshd,
    /// It answers handshakes.
    Pveproxy,
}

/// What each node's servers have logged about a failed trial.
pub type ServerLogs = BTreeMap<(String, Server), String>;

/// One entry of the journal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogLine {
    /// The ID of the process that wrote it.
    pub process: u32,
    /// Its time in seconds since 1970.
    pub secs: u64,
    /// The message.
    pub text: String,
}

impl LogLine {
    /// Whether systemd wrote it.
    pub const fn is_of_systemd(&self) -> bool {
        self.process == 1
    }
}

/// The programs' own lines from the last seconds of a log.
pub fn last_burst(log: &[LogLine]) -> Vec<String> {
    let end = log.last().map_or(0, |line| line.secs);
    let is_own_and_late = |line: &&LogLine| !line.is_of_systemd() && line.secs + BURST_SECS >= end;
    log.iter().filter(is_own_and_late).map(|line| line.text.clone()).collect()
}

/// Quotes a server's last complaints. Connections from outside the `cluster` are left out, because
/// their errors have other causes, and their user names may be mistyped passwords.
pub fn quote_server(log: &[LogLine], cluster: &[IpNet]) -> String {
    let is_foreign = |word: &str| {
        word.trim_matches([':', ',', '"', '[', ']']).parse().is_ok_and(|ip: IpAddr| {
            !ip.is_unspecified() && !ip.is_loopback() && !cluster.iter().any(|it| it.contains(&ip))
        })
    };
    let foreign = log.iter().filter(|line| line.text.split([' ', '=']).any(is_foreign));
    let foreign: BTreeSet<u32> = foreign.map(|line| line.process).collect();
    let is_complaint = |line: &&LogLine| {
        !foreign.contains(&line.process) && !ROUTINE.iter().any(|it| line.text.contains(it))
    };
    let complaints: Vec<LogLine> = log.iter().filter(is_complaint).cloned().collect();
    quote(&last_burst(&complaints).join("\n"))
}

/// Quotes the first errors of a daemon's last lines, because later ones follow from them. Without an
/// error, quotes the last line.
pub(super) fn quote_errors(log: &[String]) -> String {
    let is_error = |line: &&str| {
        !is_routine(line) && ERROR_WORDS.iter().any(|word| line.to_lowercase().contains(word))
    };
    let lines = distinct_lines(&log.join("\n"));
    let mut errors: Vec<&str> = lines.iter().map(String::as_str).filter(is_error).take(3).collect();
    if errors.is_empty() {
        errors.extend(lines.last().map(String::as_str));
    }
    quote(&errors.join("\n"))
}

/// Quotes a program's output, without a full stop. If that is too long, its first line and its last
/// lines stay.
pub fn quote(output: &str) -> String {
    let mut lines = distinct_lines(output);
    let length = |lines: &[String]| lines.iter().map(|it| it.chars().count() + 2).sum::<usize>();
    while lines.len() > 2 && length(&lines) > MOST_CHARS {
        lines.remove(1);
    }
    lines.join(". ")
}

/// The lines that may be shown. Any two of them fit into a quote.
fn distinct_lines(output: &str) -> Vec<String> {
    const MOST_LINES: usize = 200;
    let mut lines: Vec<String> = Vec::new();
    for line in secrets::hide(output).iter().rev().take(MOST_LINES).rev() {
        // OpenSSH frames its warnings with this sign.
        let text = line.trim_matches([' ', '@', '.']);
        let text: String = text.chars().take(MOST_CHARS / 2 - 2).collect();
        // A daemon may write each line both to syslog and, with a prefix, to its error output.
        let is_known = |known: &String| known.ends_with(&text) || text.ends_with(known.as_str());
        if !text.is_empty() && !lines.iter().any(is_known) {
            lines.push(text);
        }
    }
    lines
}
