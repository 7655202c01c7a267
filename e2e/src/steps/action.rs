//! The actions of a step.

use std::thread;
use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use serde::Deserialize;

use super::{Site, present, status};
use crate::command::Output;
use crate::judge;
use crate::wait::wait_until;

/// The time for everything that one command starts.
const CHANGES: Duration = Duration::from_mins(8);
/// The time in which the script of an `until` must succeed.
const CONDITION: Duration = Duration::from_secs(150);

#[derive(Debug, Deserialize)]
#[serde(untagged, deny_unknown_fields, rename_all_fields = "camelCase")]
pub(super) enum Action<Own> {
    /// Runs `pvecmctl` on the desk.
    Plugin {
        run: String,
        #[serde(default)]
        exit: i32,
        #[serde(default)]
        says: Vec<String>,
        /// The hosts that the command reboots.
        #[serde(default)]
        reboots: Vec<String>,
    },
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
    RememberSettings {
        remember_settings_of: String,
    },
    Crash {
        crash: Vec<String>,
    },
    Boot {
        boot: String,
    },
    /// Runs the plugin until it has rebooted the desk, which is the last of these hosts.
    Start {
        start: String,
        reboots: Vec<String>,
    },
    Own(Own),
}

impl<Own> Action<Own> {
    pub fn command_line(&self) -> Option<&str> {
        if let Self::Plugin { run, .. } | Self::Start { start: run, .. } = self {
            Some(run)
        } else {
            None
        }
    }

    /// Adds the output of `pvecmctl` to `printed`.
    pub fn run(&self, site: &impl Site<OwnAction = Own>, printed: &mut Vec<String>) -> Result<()> {
        match self {
            Self::Plugin { run, exit, says, reboots } => {
                let says: Vec<&str> = says.iter().map(String::as_str).collect();
                let command = || matching(site.pvecmctl(run)?, *exit, &says);
                printed.push(with_reboots(site, reboots, command)?);
                Ok(())
            }
            Self::Approve { approve_until } => approve_all(site, approve_until),
            Self::Kubectl { kubectl: line } => {
                site.kubectl(&line.split(' ').collect::<Vec<_>>()).map(drop)
            }
            Self::Script { on, sh } => {
                on.iter().try_for_each(|name| site.host(name)?.sh(sh).map(drop))
            }
            Self::Wait { on, until } => on.iter().try_for_each(|name| wait_for(site, name, until)),
            Self::RememberGuests { remember_guests_of: names } => present(site, names)
                .iter()
                .try_for_each(|name| judge::remember_guests(&site.directory(), &site.host(name)?)),
            Self::RememberSettings { remember_settings_of: name } => {
                judge::remember_settings(&site.directory(), &site.host(name)?)
            }
            Self::Crash { crash } => crash.iter().try_for_each(|name| site.crash(name)),
            Self::Boot { boot } => site.boot(boot),
            Self::Start { start, reboots } => {
                site.host("desk")?.sh(&format!("systemd-run --uid=root kubectl-pvecm {start}"))?;
                await_reboots(site, reboots, &|| false)
            }
            Self::Own(action) => site.act(action, printed),
        }
    }
}

/// Returns a command's output, if it has this exit code and these phrases in this order.
pub fn matching(output: Output, code: i32, phrases: &[&str]) -> Result<String> {
    let words = output.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    let rest = phrases.iter().try_fold(&*words, |rest, it| Some(rest.split_once(it)?.1));
    ensure!(
        output.code == code && rest.is_some(),
        "expected the exit code {code} and the phrases {phrases:?}, but got {} and:\n{}{}",
        output.code,
        output.stdout,
        output.stderr
    );
    Ok(output.stdout)
}

fn wait_for(site: &impl Site, name: &str, script: &str) -> Result<()> {
    let host = site.host(name)?;
    wait_until(CONDITION, &format!("`{script}` on {name}"), || {
        host.sh(script).map(drop).map_err(|error| format!("{error:#}"))
    })
}

/// Runs a command, and follows the reboots that it causes meanwhile.
fn with_reboots(
    site: &impl Site,
    names: &[String],
    command: impl FnOnce() -> Result<String> + Send,
) -> Result<String> {
    thread::scope(|scope| {
        let running = scope.spawn(command);
        let rebooted = await_reboots(site, names, &|| running.is_finished());
        let printed = running.join().map_err(|_| anyhow!("the command panicked"))??;
        rebooted.map(|()| printed)
    })
}

fn await_reboots(site: &impl Site, names: &[String], has_ended: &dyn Fn() -> bool) -> Result<()> {
    present(site, names).iter().try_for_each(|name| site.await_reboot(name, has_ended))
}

fn approve_all(site: &impl Site, goal: &str) -> Result<()> {
    wait_until(CHANGES, &format!("`{goal}` in the condition Ready"), || {
        let clusters = status::clusters(site).map_err(|error| format!("{error:#}"))?;
        let (_, reason, message) = status::condition(&clusters["items"][0], "Ready");
        if reason == goal || message.contains(goal) {
            return Ok(());
        }
        if reason == "WaitingForApproval" {
            // The change may be replaced meanwhile. The next round then approves the new one.
            site.pvecmctl("approve --yes").map_err(|error| format!("{error:#}"))?;
        }
        Err(format!("{reason}: {message}"))
    })
}
