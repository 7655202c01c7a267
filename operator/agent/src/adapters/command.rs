//! Runs programs with a timeout.

use std::io::{Read as _, Seek as _, Write as _};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::ports::CommandError;

/// The timeout of a short command.
pub(super) const TIMEOUT: Duration = Duration::from_secs(45);

/// Builds a command that runs a Proxmox VE tool in a transient unit. These tools exceed the memory
/// limit of the agent's unit.
pub(super) fn in_own_unit(program: &Path) -> Command {
    let mut command = transient_unit();
    // A tool may start a daemon, such as the DHCP client of a container. It must outlive the unit.
    command.arg("--property=KillMode=process").arg(program);
    command
}

/// The start of such a command, to which options of systemd-run and then the program are added.
pub(super) fn transient_unit() -> Command {
    let mut command = Command::new("systemd-run");
    command.args(["--quiet", "--collect", "--wait", "--pipe"]);
    command
}

/// Runs a short command to completion. The error contains the cause from its stderr.
pub(super) fn run(command: Command) -> Result<(), CommandError> {
    run_within(command, TIMEOUT)
}

/// Runs a command to completion with this timeout. The error contains the cause from its stderr.
pub fn run_within(command: Command, timeout: Duration) -> Result<(), CommandError> {
    run_with_input(command, Stdio::null(), timeout)
}

/// Like [`run_within`], with this standard input.
pub fn run_with_input(
    mut command: Command,
    input: Stdio,
    timeout: Duration,
) -> Result<(), CommandError> {
    command.stdin(input).stdout(Stdio::null());
    finish(command, timeout).map(drop)
}

/// Like [`run_within`], with this standard input. That must fit into a pipe's buffer. Returns the
/// error output.
pub(super) fn feed_within(
    mut command: Command,
    input: &str,
    timeout: Duration,
) -> Result<String, CommandError> {
    let (reader, mut writer) = std::io::pipe()?;
    writer.write_all(input.as_bytes())?;
    drop(writer);
    command.stdin(reader).stdout(Stdio::null());
    error_output(&mut finish(command, timeout)?)
}

/// A child of the program may keep the pipe open, so only what is there already is read.
fn error_output(child: &mut Child) -> Result<String, CommandError> {
    let mut log = Vec::new();
    if let Some(mut pipe) = child.stderr.take() {
        nix::fcntl::fcntl(&pipe, nix::fcntl::F_SETFL(nix::fcntl::OFlag::O_NONBLOCK))
            .map_err(std::io::Error::from)?;
        let _would_block = pipe.read_to_end(&mut log);
    }
    Ok(String::from_utf8_lossy(&log).into_owned())
}

/// Like [`run_within`], and returns the standard output. That must fit into a pipe's buffer.
pub(super) fn output_within(command: Command, timeout: Duration) -> Result<String, CommandError> {
    Ok(outputs_within(command, timeout)?.0)
}

/// Like [`output_within`], and returns the error output too.
pub(super) fn outputs_within(
    mut command: Command,
    timeout: Duration,
) -> Result<(String, String), CommandError> {
    command.stdin(Stdio::null()).stdout(Stdio::piped());
    let mut child = finish(command, timeout)?;
    let output = child.stdout.take().map(std::io::read_to_string).transpose()?;
    Ok((output.unwrap_or_default(), error_output(&mut child)?))
}

/// Runs a short command, and returns a standard output of any length.
pub(super) fn long_output(command: Command) -> Result<String, CommandError> {
    long_output_within(command, TIMEOUT)
}

/// Like [`long_output`], with this timeout.
pub(super) fn long_output_within(
    mut command: Command,
    timeout: Duration,
) -> Result<String, CommandError> {
    let mut file = tempfile::tempfile()?;
    command.stdin(Stdio::null()).stdout(file.try_clone()?);
    finish(command, timeout)?;
    file.rewind()?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Runs a command until it has succeeded.
fn finish(mut command: Command, timeout: Duration) -> Result<Child, CommandError> {
    let mut child = command.stderr(Stdio::piped()).spawn()?;
    let end = Instant::now() + timeout;
    loop {
        match child.try_wait()? {
            Some(status) if status.success() => return Ok(child),
            Some(status) => {
                let output = error_output(&mut child).unwrap_or_default();
                let stderr = cause(&output).map(str::to_owned);
                return Err(CommandError::Failed { status, stderr, output });
            }
            None if Instant::now() >= end => {
                // This kills only the client. A job that it queued in systemd continues.
                let _ = child.kill();
                let _ = child.wait();
                return Err(CommandError::TimedOut(timeout));
            }
            None => std::thread::sleep(Duration::from_millis(10)),
        }
    }
}

/// The line of a program's error output that names the cause. Most programs print it last. corosync
/// prints it as its first error, and ends with a line that only gives its exit status. systemctl ends
/// with a pointer to the journal.
fn cause(output: &str) -> Option<&str> {
    let mut lines = output.lines().map(str::trim).filter(|line| !line.is_empty());
    let mut errors = lines.clone().filter_map(|line| line.split_once(" error   ["));
    let logged = errors.find_map(|(_time, rest)| Some(rest.split_once("] ")?.1));
    logged.or_else(|| lines.rfind(|line| !line.starts_with("See \"systemctl status")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failure(stderr: &str) -> String {
        let mut command = Command::new("sh");
        command.args(["-c", r#"printf %s "$0" >&2; exit 8"#, stderr]);
        run(command).unwrap_err().to_string()
    }

    #[test]
    fn returns_the_output_of_a_command() {
        let mut command = Command::new("echo");
        command.arg("one");
        assert_eq!(output_within(command, TIMEOUT).unwrap(), "one\n");
    }

    #[test]
    fn a_failure_of_systemctl_is_reported_with_the_result_of_its_job() {
        let stderr = "Job for a.service failed.\nSee \"systemctl status a.service\" for details.\n";
        assert_eq!(cause(stderr), Some("Job for a.service failed."));
    }

    #[test]
    fn a_failure_of_corosync_is_reported_with_its_first_error() {
        let stderr = "\
Dec 26 01:07:21.945 notice  [MAIN  ] Corosync Cluster Engine starting up
Dec 26 01:07:21.946 error   [MAIN  ] failed to parse bindnet address '2001:db8::2'
Dec 26 01:07:21.958 error   [MAIN  ] Corosync Cluster Engine exiting with status 8 at main.c:1417.
";
        let cause = "failed to parse bindnet address '2001:db8::2'";
        assert_eq!(failure(stderr), format!("exit status: 8: {cause}"));
    }

    #[test]
    fn a_failure_of_another_program_is_reported_with_its_last_line() {
        assert_eq!(failure("working\nno such unit\n\n"), "exit status: 8: no such unit");
        assert_eq!(failure(""), "exit status: 8");
    }
}
