//! The hosts of an acceptance run, as steps use them.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use serde::Deserialize;
use tempfile::TempDir;

use super::survey::{Facts, Survey};
use crate::command::Output;
use crate::hosts::root::RECORDER_UNIT;
use crate::hosts::{Shell, SshHost};
use crate::steps::Site;
use crate::wait::wait_until;
use crate::{binaries, judge};

const HOST_SCRIPT: &str = include_str!("host.sh");
/// The step `adopt` installs this file again.
const PACKAGE: &str = "/var/lib/pvecm-acceptance/pvecm-server.deb";
const RECORDER: &str = "/var/lib/pvecm-acceptance/pvecm-recorder";
const RECORDER_SERVICE: &str = "pvecm-acceptance-recorder.service";
/// It is in memory, because a power cut could leave a damaged line. A node that reboots in a step
/// then has no record of that step's beginning, which counts as lost quorum.
const RECORD_FILE: &str = "/run/pvecm-acceptance.jsonl";
/// A server's firmware takes minutes, and a node may have to wait for the others' turns.
const REBOOT: Duration = Duration::from_mins(20);
/// The time in which a node goes off after a power cut, or starts its last units.
const SETTLING: Duration = Duration::from_mins(2);
const JOURNAL: &str = "journalctl --output=short-iso --lines=60 --unit=corosync --unit=pve-cluster \
    --unit='pvecm-*' --unit='pve-ha-*' --unit=watchdog-mux --unit=corosync-qnetd";

/// The caller's commands for a node's power. They may have a password, so no error quotes them.
pub struct Power {
    pub off: String,
    pub on: String,
}

pub struct RemoteSite<'survey> {
    survey: &'survey Survey,
    power: Option<Power>,
    package: PathBuf,
    directory: TempDir,
    /// The last known boot of each host, by role.
    boot_ids: Mutex<BTreeMap<String, String>>,
}

impl<'survey> RemoteSite<'survey> {
    pub fn new(survey: &'survey Survey, power: Option<Power>, package: PathBuf) -> Result<Self> {
        let boot_ids = survey.hosts().map(|it| (it.host.role.clone(), it.boot_id.clone()));
        let boot_ids = Mutex::new(boot_ids.collect());
        Ok(Self { survey, power, package, directory: TempDir::new()?, boot_ids })
    }

    /// Lets the first node log in everywhere, starts the recorders, and installs the server.
    pub fn install(&self) -> Result<()> {
        let desk = self.desk();
        let key = desk.run(&["cat", "/root/.ssh/id_rsa.pub"])?;
        let mut known_hosts = String::new();
        for Facts { host, name, address, .. } in self.survey.hosts() {
            host.run(&["sh", "-c", HOST_SCRIPT, "host", "prepare", key.trim()])?;
            for host_key in host.sh("cat /etc/ssh/ssh_host_*_key.pub")?.lines() {
                let _ = writeln!(known_hosts, "{name},{address} {host_key}");
            }
        }
        desk.run(&["sh", "-c", r#"printf '\n%s' "$1" >> .ssh/known_hosts"#, "sh", &known_hosts])?;

        let recorder = read(&binaries::find("pvecm-recorder")?)?;
        let unit = RECORDER_UNIT
            .replace("/usr/local/bin/pvecm-recorder", RECORDER)
            .replace("/var/log/pvecm-recorder.jsonl", RECORD_FILE);
        for Facts { host, .. } in &self.survey.nodes {
            // What an earlier use of the host has left in its journal is no finding.
            judge::excuse_kills(&self.directory, host)?;
            judge::examine(&self.directory, std::slice::from_ref(host))?;
            host.write_file(RECORDER, &recorder, 0o755)?;
            host.run(&[RECORDER, "--version"]).context("build on the nodes' Debian release")?;
            let file = format!("/etc/systemd/system/{RECORDER_SERVICE}");
            host.write_file(&file, unit.as_bytes(), 0o644)?;
            host.run(&["systemctl", "enable", "--now", RECORDER_SERVICE])?;
        }
        desk.write_file(PACKAGE, &read(&self.package)?, 0o644)?;
        desk.sh(&format!("apt-get install --yes {PACKAGE}; pvecm-server status")).map(drop)
    }

    /// Removes the server and all that [`Self::install`] has written.
    pub fn remove(&self) -> Result<()> {
        self.desk().sh("apt-get purge --yes pvecm-server")?;
        for Facts { host, .. } in self.survey.hosts() {
            host.run(&["sh", "-c", HOST_SCRIPT, "host", "restore"])?;
        }
        // The hosts must be fit for another run.
        let nodes = self.survey.nodes.iter().map(|node| node.host.destination.clone());
        let witness = self.survey.witness.as_ref().map(|it| it.host.destination.as_str());
        Survey::take(&nodes.collect::<Vec<_>>(), witness, self.desk().config.as_deref()).map(drop)
    }

    /// What helps to understand a failed step.
    pub fn evidence(&self) -> String {
        let status = self.pvecmctl("status").map_or_else(|it| format!("{it:#}"), |it| it.stdout);
        let mut text = format!("\n$ pvecmctl status\n{status}");
        for Facts { host, name, .. } in self.survey.hosts() {
            let journal = host.sh(JOURNAL).unwrap_or_else(|error| format!("{error:#}"));
            let _ = write!(text, "\nThe end of the journal of {name}:\n{journal}");
        }
        text
    }

    fn desk(&self) -> &SshHost {
        &self.survey.nodes[0].host
    }

    /// With three nodes, the third stands in for `n4` where a step looks at the last node.
    fn find(&self, name: &str) -> Result<&SshHost> {
        let role = match name {
            "desk" => "n1",
            "n4" if self.survey.nodes.len() == 3 => "n3",
            _ => name,
        };
        let mut hosts = self.survey.hosts().map(|facts| &facts.host);
        hosts.find(|host| host.role == role).with_context(|| format!("no host is {name}"))
    }

    fn switch(&self, name: &str, flag: &str, choose: fn(&Power) -> &str) -> Result<()> {
        let power = self.power.as_ref().with_context(|| format!("the step needs {flag}"))?;
        let destination = shlex::try_quote(&self.find(name)?.destination)?;
        let line = choose(power).replace("{host}", &destination);
        let status = Command::new("timeout").args(["5m", "sh", "-c", &line]).status()?;
        ensure!(status.success(), "the command of {flag} has failed for {destination}: {status}");
        Ok(())
    }

    /// The ID of a boot that has ended and is not the last known one.
    fn new_boot(&self, host: &SshHost) -> Result<String> {
        let answer =
            host.sh("cat /proc/sys/kernel/random/boot_id; systemctl is-system-running || :")?;
        let boot_ids = self.boot_ids.lock().unwrap_or_else(PoisonError::into_inner);
        match answer.lines().collect::<Vec<_>>()[..] {
            [id, _] if boot_ids[&host.role] == id => bail!("it has not gone down"),
            [id, "running" | "degraded"] => Ok(id.to_owned()),
            _ => bail!("its boot has not ended"),
        }
    }
}

/// Real hosts have no actions of their own.
#[derive(Deserialize)]
pub enum NoAction {}

impl Site for RemoteSite<'_> {
    type OwnAction = NoAction;

    fn nodes(&self) -> Vec<String> {
        self.survey.nodes.iter().map(|node| node.host.role.clone()).collect()
    }

    fn host(&self, name: &str) -> Result<Box<dyn Shell + '_>> {
        Ok(Box::new(self.find(name)?.clone()))
    }

    fn directory(&self) -> PathBuf {
        self.directory.path().to_owned()
    }

    fn record_file(&self) -> &'static str {
        RECORD_FILE
    }

    fn pvecmctl(&self, arguments: &str) -> Result<Output> {
        println!("$ pvecmctl {arguments}");
        let output = self.desk().exec(&["sh", "-c", &format!("pvecmctl {arguments} 2>&1")])?;
        print!("{}", output.stdout);
        Ok(output)
    }

    fn kubectl(&self, arguments: &[&str]) -> Result<String> {
        self.desk().run(&[&["kubectl"], arguments].concat())
    }

    fn crash(&self, name: &str) -> Result<()> {
        self.switch(name, "--power-off", |power| &power.off)?;
        let host = self.find(name)?;
        wait_until(SETTLING, &format!("{} to go off", host.destination), || {
            if host.run(&["true"]).is_ok() { Err("it answers".to_owned()) } else { Ok(()) }
        })
    }

    fn boot(&self, name: &str) -> Result<()> {
        self.switch(name, "--power-on", |power| &power.on)?;
        self.await_reboot(name, &|| false)
    }

    fn await_reboot(&self, name: &str, has_command_ended: &dyn Fn() -> bool) -> Result<()> {
        let host = self.find(name)?;
        // A command may end some seconds before the node's last unit has started.
        wait_until(REBOOT, &format!("the reboot of {}", host.destination), || {
            let is_over = has_command_ended() || self.new_boot(host).is_ok();
            is_over.then_some(()).ok_or_else(|| "it is not back".to_owned())
        })?;
        let id = wait_until(SETTLING, &format!("the boot of {}", host.destination), || {
            self.new_boot(host).map_err(|error| format!("{error:#}"))
        })?;
        self.boot_ids.lock().unwrap_or_else(PoisonError::into_inner).insert(host.role.clone(), id);
        Ok(())
    }

    fn act(&self, action: &NoAction, _printed: &mut Vec<String>) -> Result<()> {
        match *action {}
    }
}

fn read(file: &Path) -> Result<Vec<u8>> {
    fs::read(file).with_context(|| format!("cannot read {}", file.display()))
}
