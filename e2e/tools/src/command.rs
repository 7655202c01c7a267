//! Runs commands. Errors include the command line and its output.

use std::ffi::OsStr;
use std::io::Write;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, bail};

/// The exit code and output of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    /// Exit code, or 128 + the signal number, as in a shell.
    pub code: i32,
    /// Standard output as text.
    pub stdout: String,
    /// Standard error as text.
    pub stderr: String,
}

impl Output {
    /// Whether the command exited with 0.
    pub fn success(&self) -> bool {
        self.code == 0
    }
}

/// Runs a command to completion and returns its output, regardless of the exit code.
pub fn output(command: &mut Command) -> Result<Output> {
    let done = command
        .stdin(Stdio::null())
        .output()
        .with_context(|| format!("could not start {}", command_line(command)))?;
    Ok(captured(&done))
}

/// Runs a command with `input` on its standard input.
pub fn output_with_input(command: &mut Command, input: &[u8]) -> Result<Output> {
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .with_context(|| format!("could not start {}", command_line(command)))?;
    let pipe = child.stdin.take();
    let done = std::thread::scope(|scope| {
        // Write from a separate thread. Otherwise a child that prints before it has read all its
        // input could deadlock with this process.
        scope.spawn(move || pipe.map(|mut pipe| pipe.write_all(input)));
        child.wait_with_output()
    })?;
    Ok(captured(&done))
}

/// Runs a command that has to succeed, and returns its standard output.
pub fn run(command: &mut Command) -> Result<String> {
    let done = output(command)?;
    checked(command, done)
}

/// Like [`run`], with `input` on standard input.
pub fn run_with_input(command: &mut Command, input: &[u8]) -> Result<String> {
    let done = output_with_input(command, input)?;
    checked(command, done)
}

fn checked(command: &Command, done: Output) -> Result<String> {
    if done.success() {
        return Ok(done.stdout);
    }
    let details = if done.stderr.trim().is_empty() { &done.stdout } else { &done.stderr };
    bail!("`{}` failed with code {}: {}", command_line(command), done.code, details.trim())
}

fn captured(done: &std::process::Output) -> Output {
    use std::os::unix::process::ExitStatusExt;
    let code = done.status.code().or_else(|| done.status.signal().map(|s| 128 + s));
    Output {
        code: code.unwrap_or(-1),
        stdout: String::from_utf8_lossy(&done.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&done.stderr).into_owned(),
    }
}

fn command_line(command: &Command) -> String {
    std::iter::once(command.get_program())
        .chain(command.get_args())
        .map(OsStr::to_string_lossy)
        .collect::<Vec<_>>()
        .join(" ")
}

/// The `PATH` of every process in a lab. The caller's `PATH` could select other binaries.
pub const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
