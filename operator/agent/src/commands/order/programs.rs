//! Runs the programs of an order. They have no terminal, and get no input.

use std::fs::{self, File};
use std::io::{Read as _, Seek as _};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use anyhow::{Context as _, bail};

/// Each question gets its default, and each edited file stays.
const UNATTENDED: [(&str, &str); 5] = [
    ("APT_LISTCHANGES_FRONTEND", "none"),
    ("DEBIAN_FRONTEND", "noninteractive"),
    ("LC_ALL", "C.UTF-8"),
    ("NEEDRESTART_MODE", "l"),
    ("UCF_FORCE_CONFFOLD", "1"),
];

/// The output goes to a file. With a pipe, a program would die together with this process.
#[derive(Debug)]
pub struct Programs {
    log: PathBuf,
}

impl Programs {
    pub fn logging_to(log: PathBuf) -> anyhow::Result<Self> {
        File::create(&log).with_context(|| format!("cannot create {}", log.display()))?;
        Ok(Self { log })
    }

    /// Returns all that the program has printed.
    pub fn run(&self, program: &str, words: &[&str]) -> anyhow::Result<String> {
        let log = File::create(&self.log)?;
        self.finish(program, words, log.try_clone()?, log)?;
        self.logged()
    }

    /// Returns its standard output.
    pub fn output(&self, program: &str, words: &[&str]) -> anyhow::Result<String> {
        let mut output = tempfile::tempfile_in("/run")?;
        self.finish(program, words, output.try_clone()?, File::create(&self.log)?)?;
        let mut bytes = Vec::new();
        output.rewind()?;
        output.read_to_end(&mut bytes)?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    fn finish(&self, program: &str, words: &[&str], out: File, errors: File) -> anyhow::Result<()> {
        let mut command = Command::new(program);
        command.args(words).envs(UNATTENDED).stdin(Stdio::null()).stdout(out).stderr(errors);
        let status = command.status().with_context(|| format!("cannot run {program}"))?;
        if status.success() {
            return Ok(());
        }
        match cause(&self.logged()?) {
            // Proxmox VE prints this if the worker of a task has died.
            Some(cause) if cause == "got unexpected control message:" => {
                bail!("its task was killed")
            }
            Some(cause) if status.code().is_some() => bail!("{program} says: {cause}"),
            Some(_) | None => bail!("{program} has ended with {status}"),
        }
    }

    /// What the last program has printed.
    pub fn logged(&self) -> anyhow::Result<String> {
        Ok(String::from_utf8_lossy(&fs::read(&self.log)?).into_owned())
    }
}

/// The first error of dpkg, apt or a task of Proxmox VE. Later ones only follow from it.
fn cause(log: &str) -> Option<String> {
    let lines: Vec<&str> = log.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    if let Some(pair) = lines.windows(2).find(|pair| pair[0].starts_with("dpkg: error")) {
        return Some(pair.join(" "));
    }
    let error = |line: &&str| {
        line.strip_prefix("E: ").or_else(|| Some(line.split_once("ERROR: ")?.1)).map(str::to_owned)
    };
    let cause = lines.iter().find_map(error).or_else(|| Some((*lines.last()?).to_owned()))?;
    Some(without_credentials(cause.trim_end_matches('.')))
}

/// A package source may have a password in its URL.
fn without_credentials(line: &str) -> String {
    let word = |word: &str| match word.split_once("://") {
        Some((scheme, rest)) => format!("{scheme}://{}", rest.rsplit('@').next().unwrap_or(rest)),
        None => word.to_owned(),
    };
    line.split(' ').map(word).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_error_is_the_cause() {
        let of_apt = "Hit:1 a\nE: Failed to fetch https://me:secret@example.org/x 401\nE: Some index files failed\n";
        assert_eq!(cause(of_apt).unwrap(), "Failed to fetch https://example.org/x 401");
        let of_dpkg =
            "dpkg: error processing package a (--configure):\n exit status 1\nE: Sub-process\n";
        assert_eq!(
            cause(of_dpkg).unwrap(),
            "dpkg: error processing package a (--configure): exit status 1"
        );
        let of_task = "2027-01-09 10:00:00 ERROR: no route\n2027-01-09 10:00:01 ERROR: aborted\nmigration aborted\n";
        assert_eq!(cause(of_task).unwrap(), "no route");
        assert_eq!(cause("VM is locked (migrate)\n").unwrap(), "VM is locked (migrate)");
    }
}
