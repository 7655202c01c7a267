//! Runs a command that reads /etc/pve in a second process, so that the first one can always exit.
//!
//! A write to a hanging /etc/pve holds the kernel's lock of its directory. A thread that waits for
//! this lock cannot be killed. Its process then never ends, and the shell or a pipe waits for it.

use std::io::{self, BufRead, BufReader, Write};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode, Stdio};

use anyhow::{Context as _, bail};
use pvecmctl::terminal;
use serde::{Deserialize, Serialize};

/// This variable is set in the second process.
const IS_DETACHED: &str = "PVECM_AGENT_DETACHED";

/// The result of a command.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Answer {
    pub stdout: String,
    pub exit_code: u8,
}

/// Runs this program again with the same arguments, and prints what `command` returns there. After
/// an error, the exit code is `error_code`.
pub(crate) fn run(error_code: u8, command: impl FnOnce() -> anyhow::Result<Answer>) -> ExitCode {
    let report = |error: anyhow::Error| {
        eprintln!("error: {error:#}");
        Answer { stdout: String::new(), exit_code: error_code }
    };
    if std::env::var_os(IS_DETACHED).is_some() {
        println!("{}", serde_json::json!(command().unwrap_or_else(report)));
        return ExitCode::SUCCESS;
    }
    let answer = ask_second_process().unwrap_or_else(report);
    print!("{}", answer.stdout);
    ExitCode::from(answer.exit_code)
}

/// The second process shares none of this one's streams, and nothing waits for its end.
fn ask_second_process() -> anyhow::Result<Answer> {
    let (reader, writer) = io::pipe()?;
    let mut words = std::env::args_os();
    Command::new(std::env::current_exe()?)
        .arg0(words.next().unwrap_or_default())
        .args(words)
        .envs(terminal::width().map(|width| (terminal::COLUMNS, width.to_string())))
        .env(IS_DETACHED, "1")
        .stdin(Stdio::null())
        .stdout(writer.try_clone()?)
        .stderr(writer)
        .spawn()
        .context("cannot start a second pvecm-agent")?;
    read_answer(BufReader::new(reader), io::stderr())
}

/// Reads no further than the answer. The lines before it are errors and log entries.
fn read_answer(output: impl BufRead, mut log: impl Write) -> anyhow::Result<Answer> {
    for line in output.split(b'\n') {
        let line = line?;
        match serde_json::from_slice(&line) {
            Ok(answer) => return Ok(answer),
            Err(_) => writeln!(log, "{}", String::from_utf8_lossy(&line))?,
        }
    }
    bail!("the process that examines this host ended without a result")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_is_passed_on_and_nothing_after_the_answer_is_read() {
        let answer = Answer { stdout: "two\nlines\n".to_owned(), exit_code: 1 };
        let entries = "a warning\n{\"level\":\"WARN\"}\n";
        let output = format!("{entries}{}\nlater", serde_json::json!(answer));
        let mut unread = output.as_bytes();
        let mut log = Vec::new();
        assert_eq!(read_answer(&mut unread, &mut log).unwrap(), answer);
        assert_eq!(log, entries.as_bytes());
        assert_eq!(unread, b"later");
    }

    #[test]
    fn a_crash_is_an_error() {
        let error = read_answer(&b"panicked\n"[..], io::sink()).unwrap_err();
        assert!(error.to_string().contains("without a result"), "{error}");
    }
}
