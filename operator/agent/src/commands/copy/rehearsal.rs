//! Tries the restore of a copy against this host's own pmxcfs, because a later Proxmox VE or a larger
//! cluster may refuse what worked before (ADR 43). [`super::sandbox`] is the process that does it.

use std::fs::{self, File};
use std::io::{self, BufWriter};
use std::os::unix::fs::MetadataExt as _;
use std::process::Command;
use std::{env, thread};

use anyhow::{Context as _, Result, anyhow, bail};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_crds::outside_copy::OutsideCopy;

use super::archive::pack;
use super::files::Files;
use super::sandbox::PMXCFS;
use crate::adapters::run_with_input;
use crate::host::outside_copy::settings::{
    Attempt, LONGEST_REHEARSAL, Rehearsal, last_attempt, record_attempt,
};
use crate::ports::{CommandError, Host};

pub const PASSED: &str = "A rehearsal has restored it completely, with this host's pmxcfs.";
pub const FAILED: &str = "a rehearsal could not restore the copy completely";
const LOCK: &str = "/run/pvecm-agent/rehearsal.lock";
const AFTER_SUCCESS: SignedDuration = SignedDuration::from_hours(24);
const AFTER_FAILURE: SignedDuration = SignedDuration::from_hours(1);

/// Restores these files of a cluster in the sandbox.
pub fn run(cluster: &str, files: &dyn Files) -> Result<()> {
    // Each of these programs is killed with its parent, and the last one is the first process of a PID
    // namespace. It never waits for pmxcfs, so nothing can keep it alive, and its end kills all others.
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL", "unshare", "--pid", "--mount-proc", "--kill-child"]);
    command.args(["setsid", "--fork", "--wait"]).arg(env::current_exe()?);
    command.args(["copy", "rehearse", "--", cluster]);
    let (reader, writer) = io::pipe()?;
    let (sent, ended) = thread::scope(|scope| {
        let sandbox = scope.spawn(|| run_with_input(command, reader.into(), LONGEST_REHEARSAL));
        (pack(files, 0, BufWriter::with_capacity(1 << 16, writer)), sandbox.join())
    });
    let is_cut_off = |error: &anyhow::Error| {
        error.downcast_ref().is_some_and(|it: &io::Error| it.kind() == io::ErrorKind::BrokenPipe)
    };
    match (sent, ended.map_err(|_| anyhow!("its thread has ended unexpectedly"))?) {
        (Err(error), _) if !is_cut_off(&error) => Err(error),
        (sent, Ok(())) => sent,
        (_, Err(CommandError::Failed { output, status, .. })) => match output.lines().last() {
            Some(line) => bail!("{}", line.trim_start_matches("error: ")),
            None => bail!("its process has ended with {status}"),
        },
        (_, Err(CommandError::TimedOut(limit))) => {
            bail!("it has not ended within the limit of {} s", limit.as_secs())
        }
        (_, Err(CommandError::Io(error))) => Err(error).context("cannot run setpriv"),
    }
}

/// Changes with an upgrade of pmxcfs or of the agent.
fn programs() -> String {
    let identity = |path| fs::metadata(path).ok().map(|file| (file.len(), file.ctime()));
    format!("{:?}", [PMXCFS, "/proc/self/exe"].map(identity))
}

/// Whether the agent rehearses now. `is_new` says that it has just written a copy.
pub fn is_due(host: &Host, copy: &OutsideCopy, is_new: bool) -> bool {
    let attempt = last_attempt(host, copy).unwrap_or_default();
    is_due_after(&attempt, &programs(), is_new, host.clock.time())
}

fn is_due_after(attempt: &Attempt, programs: &str, is_new: bool, now: Timestamp) -> bool {
    let Some(last) = attempt.rehearsal.as_ref().filter(|last| last.has_ended) else { return true };
    let age = now.duration_since(last.began).abs();
    let has_failed = attempt.status.rehearsal_failure.is_some();
    last.programs != programs
        || age >= AFTER_SUCCESS
        || has_failed && (is_new || age >= AFTER_FAILURE)
}

/// Runs a rehearsal, and returns the result that the status gets too.
pub fn recorded(
    host: &Host,
    copy: &OutsideCopy,
    rehearse: impl FnOnce() -> Result<()>,
) -> Result<Result<()>> {
    let lock = File::create(LOCK).with_context(|| format!("cannot create {LOCK}"))?;
    lock.lock()?;
    let began = host.clock.time();
    let note = |has_ended| Some(Rehearsal { began, programs: programs(), has_ended });
    record_attempt(host, copy, |attempt| {
        // This one may be killed for the same reason, and would then report nothing.
        if attempt.rehearsal.as_ref().is_some_and(|last| !last.has_ended) {
            attempt.status.rehearsal_failure = Some("the last rehearsal was killed".to_owned());
        }
        attempt.rehearsal = note(false);
    })?;
    let result = rehearse();
    record_attempt(host, copy, |attempt| {
        attempt.rehearsal = note(true);
        attempt.status.rehearsal_failure = result.as_ref().err().map(|error| format!("{error:#}"));
        if result.is_ok() {
            attempt.status.rehearsed_at = Some(Time(began));
        }
    })?;
    Ok(result)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rehearsal_is_due_at_first_after_an_upgrade_and_once_a_day() {
        let after = |hours| Timestamp::UNIX_EPOCH + SignedDuration::from_hours(hours);
        let mut attempt = Attempt::default();
        assert!(is_due_after(&attempt, "old", false, after(0)));
        let programs = "old".to_owned();
        attempt.rehearsal = Some(Rehearsal { began: after(0), programs, has_ended: true });
        assert!(!is_due_after(&attempt, "old", true, after(23)));
        assert!(is_due_after(&attempt, "old", false, after(24)));
        assert!(is_due_after(&attempt, "new", false, after(0)));

        attempt.status.rehearsal_failure = Some("refused".to_owned());
        assert!(!is_due_after(&attempt, "old", false, after(0)));
        assert!(is_due_after(&attempt, "old", true, after(0)));
        assert!(is_due_after(&attempt, "old", false, after(1)));
    }
}
