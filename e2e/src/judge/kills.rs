//! Finds the guests whose process has ended without a task of Proxmox VE that ends a guest.
//!
//! The journal has the runs of each guest, and the task log has their shutdowns. A run that has no end
//! in its boot was lost with the host, which is no kill. Proxmox's real containers are not covered.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use regex_lite::Regex;

use crate::hosts::Shell;

/// The tasks that end a guest's process, without their prefix `qm` or `vz`. `qmigrate` has one `m`.
const ENDING: [&str; 7] =
    ["shutdown", "stop", "reboot", "suspend", "rollback", "igrate", "migrate"];
/// The lines of qemu-server and systemd for QEMU, and of systemd for the stand-in.
const STARTED: &str = r"VM (\d+) started with PID|: Started guest-(\d+)\.service";
const ENDED: &str = r": (?:(\d+)\.scope|guest-(\d+)\.service): (?:Deactivated|Failed with)";
/// The stand-in for the watchdog ends a guest where the real one resets the host.
const FENCED: &str = r": ended (?:vm|ct):(\d+), whose LRM";
/// The watchdog's line follows the end of the process within this time.
const FENCED_SECONDS: u64 = 5;

/// A guest's process, with its times in Unix seconds.
#[derive(Debug, PartialEq, Eq)]
struct Run {
    guest: String,
    began: u64,
    ended: u64,
}

/// A line of the task log.
struct Task<'a> {
    kind: &'a str,
    /// Empty for a backup of several guests.
    guest: &'a str,
    began: u64,
    /// `None` while it runs.
    ended: Option<u64>,
    has_failed: bool,
}

/// Lets the judge accept the guests that were killed on a host until now.
pub fn excuse_kills(directory: &impl AsRef<Path>, host: &dyn Shell) -> Result<()> {
    host.run(&["journalctl", "--sync"])?;
    let now = host.run(&["date", "+%s"])?;
    Ok(fs::write(excuse_file(directory.as_ref(), host), now.trim())?)
}

pub(super) fn check(directory: &Path, host: &dyn Shell) -> Result<()> {
    let excuse = excuse_file(directory, host);
    let excused_until: u64 =
        if excuse.exists() { fs::read_to_string(excuse)?.parse()? } else { 0 };
    let journal = host.sh(
        "journalctl --output=short-unix | grep -E '^-- Boot|[0-9]\\.s(cope|ervice)|with PID|whose LRM' || true",
    )?;
    // A task moves from the first file to the second.
    let tasks =
        host.sh("cat /var/log/pve/tasks/active /var/log/pve/tasks/index* 2>/dev/null || true")?;
    let kills = killed(&journal, &tasks)?.into_iter().filter(|run| run.ended > excused_until);
    let kills: Vec<String> = kills
        .map(|run| format!("guest {} was killed without a shutdown at @{}", run.guest, run.ended))
        .collect();
    ensure!(kills.is_empty(), "{}", kills.join(", and "));
    Ok(())
}

fn excuse_file(directory: &Path, host: &dyn Shell) -> PathBuf {
    directory.join(format!("kills-excused-on-{}", host.name()))
}

/// The runs that no task has ended. A task accounts for only one run.
fn killed(journal: &str, task_log: &str) -> Result<Vec<Run>> {
    // The real log may list a task twice.
    let by_id: BTreeMap<&str, &str> =
        task_log.lines().filter_map(|line| line.split_once(' ')).collect();
    let mut tasks: Vec<Task<'_>> =
        by_id.into_iter().filter_map(|(id, result)| Task::parse(id, result)).collect();
    tasks.sort_by_key(|task| task.began);
    let mut killed = Vec::new();
    for run in ended_runs(journal)? {
        if let Some(at) = tasks.iter().position(|task| task.has_ended(&run)) {
            tasks.remove(at);
        } else if !tasks.iter().any(|task| task.has_started_for_backup(&run)) {
            killed.push(run);
        }
    }
    Ok(killed)
}

fn ended_runs(journal: &str) -> Result<Vec<Run>> {
    let started = Regex::new(STARTED)?;
    let ended = Regex::new(ENDED)?;
    let fenced = Regex::new(FENCED)?;
    let mut running = BTreeMap::new();
    let mut runs: Vec<Run> = Vec::new();
    for line in journal.lines() {
        if line.starts_with("-- Boot") {
            running.clear();
        }
        let Some(Ok(time)) = line.split('.').next().map(str::parse::<u64>) else { continue };
        if let Some(guest) = guest_in(line, &started) {
            running.insert(guest, time);
        } else if let Some(guest) = guest_in(line, &ended) {
            let run = |began| Run { guest: guest.to_owned(), began, ended: time };
            runs.extend(running.remove(guest).map(run));
        } else if let Some(guest) = guest_in(line, &fenced) {
            running.remove(guest);
            runs.retain(|run| run.guest != guest || run.ended + FENCED_SECONDS < time);
        }
    }
    Ok(runs)
}

fn guest_in<'a>(line: &'a str, pattern: &Regex) -> Option<&'a str> {
    pattern.captures(line)?.iter().skip(1).flatten().next().map(|id| id.as_str())
}

impl<'a> Task<'a> {
    /// The result is `END STATUS` in the index. In the list of active tasks a flag precedes it, or
    /// stands alone.
    fn parse(id: &'a str, result: &'a str) -> Option<Self> {
        let fields: Vec<&str> = id.split(':').collect();
        let ["UPID", _node, _process, _ticks, began, kind, guest, ..] = fields[..] else {
            return None;
        };
        let mut words = result.split(' ').skip_while(|word| word.len() == 1);
        let ended = words.next().and_then(|time| u64::from_str_radix(time, 16).ok());
        let has_failed = words.next().is_some_and(|word| !matches!(word, "OK" | "WARNINGS:"));
        Some(Self { kind, guest, began: u64::from_str_radix(began, 16).ok()?, ended, has_failed })
    }

    fn has_ended(&self, run: &Run) -> bool {
        let is_ending = self.kind.get(2..).is_some_and(|verb| ENDING.contains(&verb));
        let is_during = (run.began..=run.ended).contains(&self.began);
        is_ending && is_during && self.guest == run.guest && !self.has_failed
    }

    /// The backup of a stopped virtual machine starts QEMU, and ends it again.
    fn has_started_for_backup(&self, run: &Run) -> bool {
        let is_during = (self.began..=self.ended.unwrap_or(u64::MAX)).contains(&run.began);
        self.kind == "vzdump" && is_during && (self.guest.is_empty() || self.guest == run.guest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const QEMU: &str = "16.1 n1 qm[9]: VM 100 started with PID 12 using pve-qemu-kvm.\n\
        48.7 n1 systemd[1]: 100.scope: Deactivated successfully.\n";

    fn kills(journal: &str, tasks: &str) -> usize {
        killed(journal, tasks).unwrap().len()
    }

    fn task(kind: &str, guest: &str, result: &str) -> String {
        format!("UPID:n1:00000009:00000001:00000020:{kind}:{guest}:root@pam: {result}\n")
    }

    #[test]
    fn only_a_task_that_has_ended_this_guest_is_a_shutdown() {
        for result in ["0", "1 00000030 OK", "00000030 OK", "00000030 WARNINGS: 1"] {
            assert_eq!(kills(QEMU, &task("qmshutdown", "100", result)), 0, "{result}");
        }
        assert_eq!(kills(QEMU, &task("qmigrate", "100", "00000030 OK")), 0);
        assert_eq!(kills(QEMU, ""), 1);
        assert_eq!(kills(QEMU, &task("qmshutdown", "101", "00000030 OK")), 1);
        assert_eq!(kills(QEMU, &task("qmshutdown", "100", "00000030 VM is locked (backup)")), 1);
        assert_eq!(kills(QEMU, &task("vzdump", "100", "00000030 OK")), 1);
    }

    #[test]
    fn a_crash_of_the_host_and_a_reset_by_the_watchdog_are_no_kills() {
        assert_eq!(kills(&QEMU.replace("\n48", "\n-- Boot 7f --\n48"), ""), 0);
        let reset = "49.0 n1 watchdog-mux[5]: ended vm:100, whose LRM has lost its lock";
        assert_eq!(kills(&format!("{QEMU}{reset}"), ""), 0);
    }
}
