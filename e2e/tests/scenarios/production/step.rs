//! One step of the production scenario: its actions, and the checks that follow them.

use std::collections::BTreeSet;
use std::time::Duration;
use std::{fs, thread};

use anyhow::{Context as _, Result, anyhow, ensure};
use pvecm_e2e::operator::repository;
use pvecm_e2e::{Lab, ha, judge, wait_until};
use serde::Deserialize;

use super::page::Press;
use super::site;
use crate::health;
use crate::qdevice::kept_quorum;
use crate::ssh::workstation::{expect_of_pvecmctl, pvecm_on};
use crate::support::{condition, faults, judge, kubectl, now_ms, wait_for};

/// The time for everything that one command starts.
const DEADLINE: Duration = Duration::from_mins(8);

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Step {
    pub name: String,
    /// Whether the short form has this step.
    #[serde(default)]
    pub short: bool,
    #[serde(rename = "do")]
    actions: Vec<Action>,
    /// The hosts that must work together afterwards.
    #[serde(default = "all_nodes")]
    members: Vec<String>,
    /// The hosts that must work alone afterwards.
    #[serde(default)]
    standalone: Vec<String>,
    /// The members that may lack quorum during the step.
    #[serde(default)]
    interrupts: Vec<String>,
    /// Whether the step must raise no alarm.
    #[serde(default)]
    quiet: bool,
}

#[derive(Deserialize)]
#[serde(untagged, deny_unknown_fields, rename_all_fields = "camelCase")]
enum Action {
    /// Runs `pvecmctl` on the desk. Other actions call that host `desk`.
    Plugin {
        run: String,
        #[serde(default)]
        exit: i32,
        #[serde(default)]
        says: Vec<String>,
        /// The hosts that the command reboots. A lab host stays off until it is switched on.
        #[serde(default)]
        reboots: Vec<String>,
    },
    /// Uses a button of the server's page.
    Page(Press),
    /// Approves each change that waits, until the reason or message of `Ready` has this text.
    Approve {
        approve_until: String,
    },
    Kubectl {
        kubectl: String,
    },
    Script {
        on: Vec<String>,
        sh: String,
    },
    Wait {
        on: Vec<String>,
        until: String,
    },
    RememberGuests {
        remember_guests_of: Vec<String>,
    },
    Crash {
        crash: Vec<String>,
    },
    Boot {
        boot: String,
    },
    /// Like `Crash`, and the kernel's network devices of the host answer no more either.
    Unplug {
        unplug: String,
    },
    PlugIn {
        plug_in: String,
    },
    /// Runs the plugin until it has rebooted the desk, which is the last of these hosts.
    Start {
        start: String,
        reboots: Vec<String>,
    },
    Reinstall {
        reinstall: String,
    },
}

fn all_nodes() -> Vec<String> {
    ["n1", "n2", "n3", "n4"].map(String::from).to_vec()
}

impl Step {
    pub fn all() -> Result<Vec<Self>> {
        Self::of_file("steps.yaml")
    }

    /// Reads the file at run time, so that an edit of a step needs no compilation.
    pub fn of_file(name: &str) -> Result<Vec<Self>> {
        let path = repository().join("e2e/tests/scenarios/production").join(name);
        serde_yaml::from_str(&fs::read_to_string(&path)?)
            .with_context(|| format!("cannot parse {}", path.display()))
    }

    /// The plugin's command lines.
    pub fn command_lines(&self) -> Vec<&str> {
        let mut lines = Vec::new();
        for action in &self.actions {
            if let Action::Plugin { run, .. } | Action::Start { start: run, .. } = action {
                lines.push(run.as_str());
            }
        }
        lines
    }

    /// Adds the output of `pvecmctl` and the text of the page to `printed`.
    pub fn run(&self, lab: &Lab, printed: &mut Vec<String>) -> Result<()> {
        let began = now_ms();
        let earlier_alarms = self.quiet.then(|| alarms(lab)).transpose()?;
        self.actions.iter().try_for_each(|action| action.run(lab, printed))?;
        judge(lab, &self.members.iter().map(String::as_str).collect::<Vec<_>>())?;
        self.standalone.iter().try_for_each(|name| judge(lab, &[name]))?;
        let steady = self.members.iter().filter(|name| !self.interrupts.contains(name));
        kept_quorum(lab, &steady.map(String::as_str).collect::<Vec<_>>(), began)?;
        let expired = ha::expired_watchdogs(lab)?;
        ensure!(expired.is_empty(), "the watchdog would have reset {expired:?}");
        if let Some(earlier) = earlier_alarms {
            let new = &alarms(lab)? - &earlier;
            ensure!(new.is_empty(), "a false alarm: {new:?}");
        }
        Ok(())
    }
}

/// The codes of the problems that are listed, or have been.
fn alarms(lab: &Lab) -> Result<BTreeSet<String>> {
    let problems = [faults(lab, "problems")?, faults(lab, "problemHistory")?].concat();
    Ok(problems.iter().map(|problem| problem["code"].to_string()).collect())
}

impl Action {
    fn run(&self, lab: &Lab, printed: &mut Vec<String>) -> Result<()> {
        let host = |name: &str| if name == "desk" { site::desk(lab) } else { lab.host(name) };
        match self {
            Self::Plugin { run, exit, says, reboots } => {
                let says: Vec<&str> = says.iter().map(String::as_str).collect();
                with_reboots(lab, reboots, || {
                    printed.push(expect_of_pvecmctl(&site::desk(lab)?, run, *exit, &says)?);
                    Ok(())
                })
            }
            Self::Page(press) => press.run(lab, printed),
            Self::Approve { approve_until } => approve_all(lab, approve_until),
            Self::Kubectl { kubectl: line } => {
                kubectl(lab, &line.split(' ').collect::<Vec<_>>()).map(drop)
            }
            Self::Script { on, sh } => on.iter().try_for_each(|name| host(name)?.sh(sh).map(drop)),
            Self::Wait { on, until } => {
                on.iter().try_for_each(|name| wait_for(lab, host(name)?.name(), until))
            }
            Self::RememberGuests { remember_guests_of: names } => names
                .iter()
                .try_for_each(|name| judge::remember_guests(lab.state(), &lab.host(name)?)),
            Self::Crash { crash } => crash.iter().try_for_each(|name| lab.host(name)?.crash()),
            Self::Boot { boot } => lab.host(boot)?.boot(),
            Self::Unplug { unplug } => health::crash(lab, unplug),
            Self::PlugIn { plug_in } => health::boot(lab, plug_in),
            Self::Start { start, reboots } => {
                host("desk")?.sh(&format!("systemd-run --uid=root kubectl-pvecm {start}"))?;
                boot_after_shutdown(lab, reboots, || false)
            }
            Self::Reinstall { reinstall } => {
                lab.wipe(reinstall)?;
                lab.host(reinstall)?.boot()?;
                site::set_up_node(lab, &lab.host(reinstall)?)
            }
        }
    }
}

/// Runs a command, and switches each of these hosts on again once the command has shut it down.
fn with_reboots(
    lab: &Lab,
    names: &[String],
    command: impl FnOnce() -> Result<()> + Send,
) -> Result<()> {
    thread::scope(|scope| {
        let running = scope.spawn(command);
        let rebooted = boot_after_shutdown(lab, names, || running.is_finished());
        running.join().map_err(|_| anyhow!("the command panicked"))?.and(rebooted)
    })
}

fn boot_after_shutdown(
    lab: &Lab,
    names: &[String],
    has_command_ended: impl Fn() -> bool,
) -> Result<()> {
    for name in names {
        let host = lab.host(name)?;
        wait_until(DEADLINE, &format!("the reboot of {name}"), || {
            let is_over = has_command_ended() || matches!(host.is_on(), Ok(false));
            is_over.then_some(()).ok_or_else(|| "it is on".to_owned())
        })?;
        ensure!(!host.is_on()?, "{name} has not rebooted");
        host.boot()?;
    }
    Ok(())
}

fn approve_all(lab: &Lab, goal: &str) -> Result<()> {
    wait_until(DEADLINE, &format!("`{goal}` in the condition Ready"), || {
        let (_, reason, message) = condition(lab, "Ready").map_err(|error| format!("{error:#}"))?;
        if reason == goal || message.contains(goal) {
            return Ok(());
        }
        if reason == "WaitingForApproval" {
            // The change may be replaced meanwhile. The next round then approves the new one.
            site::desk(lab)
                .and_then(|desk| pvecm_on(&desk, "approve --yes"))
                .map_err(|error| format!("{error:#}"))?;
        }
        Err(format!("{reason}: {message}"))
    })
}
