//! Reads the resource use of a process from /proc.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};
use nix::unistd::{SysconfVar, sysconf};
use pvecm_e2e::Host;

/// One process, by its directory in /proc.
#[derive(Debug)]
pub struct Process(PathBuf);

/// The cumulative resource use of a process.
#[derive(Debug, Clone, Copy)]
pub struct Work {
    /// CPU time, in seconds.
    pub cpu_secs: f64,
    /// CPU time of the children that it has waited for, in seconds.
    pub child_cpu_secs: f64,
    /// Bytes written to disk.
    pub written: u64,
}

impl Process {
    /// Creates a handle from the process's directory in /proc.
    pub const fn new(directory: PathBuf) -> Self {
        Self(directory)
    }

    /// Finds a host's agent through that host's /proc.
    pub fn agent(host: Host<'_>) -> Result<Self> {
        Ok(Self::of_units(&host, "pvecm-agent.service")?.remove(0))
    }

    /// Finds the main processes of the units that match a pattern. Fails if none runs.
    pub fn of_units(host: &Host<'_>, pattern: &str) -> Result<Vec<Self>> {
        let shown = host.run(&["systemctl", "show", "--property=MainPID", "--value", pattern])?;
        let pids: Vec<&str> = shown.split_whitespace().filter(|pid| *pid != "0").collect();
        ensure!(!pids.is_empty(), "{pattern} does not run on {}", host.name());
        let directory = PathBuf::from(format!("/proc/{}/root/proc", host.leader()?));
        Ok(pids.into_iter().map(|pid| Self(directory.join(pid))).collect())
    }

    fn read(&self, file: &str) -> Result<String> {
        let path = self.0.join(file);
        fs::read_to_string(&path).with_context(|| format!("could not read {}", path.display()))
    }

    /// Returns the current and the peak resident memory, in MiB.
    pub fn memory(&self) -> Result<(f64, f64)> {
        let status = self.read("status")?;
        let mebibytes = |key| Ok::<_, anyhow::Error>(number_after(&status, key)? / 1024.0);
        Ok((mebibytes("VmRSS:")?, mebibytes("VmHWM:")?))
    }

    /// Resets the peak resident memory.
    pub fn reset_peak(&self) -> Result<()> {
        fs::write(self.0.join("clear_refs"), "5").context("could not reset the peak memory")
    }

    /// Returns the resource use since the process started.
    pub fn work(&self) -> Result<Work> {
        let stat = self.read("stat")?;
        let io = self.read("io")?;
        // The command name is in parentheses and may contain any character.
        let (_, rest) = stat.rsplit_once(") ").context("unexpected format of /proc/PID/stat")?;
        let rest: Vec<&str> = rest.split(' ').collect();
        let field = |number: usize| -> Result<f64> {
            // Fields are numbered as in proc(5), where the state is field 3.
            Ok(rest.get(number - 3).context("unexpected format of /proc/PID/stat")?.parse()?)
        };
        let ticks = sysconf(SysconfVar::CLK_TCK)?.context("CLK_TCK is not available")?;
        #[expect(clippy::cast_precision_loss, reason = "the value is 100")]
        let ticks = ticks as f64;
        let cpu_secs = (field(14)? + field(15)?) / ticks;
        let child_cpu_secs = (field(16)? + field(17)?) / ticks;
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a counter")]
        let whole = |count: f64| count as u64;
        let written = whole(number_after(&io, "write_bytes:")?);
        Ok(Work { cpu_secs, child_cpu_secs, written })
    }
}

/// Returns the number that follows `key`.
fn number_after(text: &str, key: &str) -> Result<f64> {
    let value = text.lines().find_map(|line| line.strip_prefix(key));
    let number = value.and_then(|value| value.split_whitespace().next());
    Ok(number.with_context(|| format!("{key} is missing in /proc"))?.parse()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_memory() {
        let own = Process::new("/proc/self".into());
        let (now, peak) = own.memory().unwrap();
        assert!(now > 0.5 && peak >= now, "{now} {peak}");
    }
}
