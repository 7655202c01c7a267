//! The production lab's machines before the first command: four standalone nodes without DNS, and
//! the witness `w1`.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::command::Output;
use pvecm_e2e::hosts::{Layout, Shell, interfaces};
use pvecm_e2e::network::CONTROL_ADDRESS;
use pvecm_e2e::steps::Site;
use pvecm_e2e::{Host, Lab, Level, Options, command, ha, server, wait_until};
use serde::Deserialize;

use super::page::Press;
use crate::health;
use crate::ssh::workstation::{PACKAGE, install_plugin, pvecm_on, run_named};
use crate::support::{RECORD_FILE, in_lab, journals, kubectl};

/// Makes the lab's control network a router between the two management networks.
pub const ROUTER: &str =
    "ip address add 10.60.0.254/24 dev br-mgmt; echo 1 > /proc/sys/net/ipv4/ip_forward";

/// The nodes change their addresses and host keys, so the workstation remembers none.
const SSH_CONFIG: &str =
    "StrictHostKeyChecking accept-new\nUserKnownHostsFile /dev/null\nLogLevel ERROR\n";

/// The time until a command has shut a node down.
const SHUTDOWN: Duration = Duration::from_mins(8);

/// The production lab, as steps use it.
pub struct Production<'lab>(pub &'lab Lab);

/// The actions that only a lab allows.
#[derive(Deserialize)]
#[serde(untagged, deny_unknown_fields, rename_all_fields = "camelCase")]
pub enum LabAction {
    /// Uses a button of the server's page.
    Page(Press),
    /// Like `crash`, and the kernel's network devices of the host answer no more either.
    Unplug {
        unplug: String,
    },
    PlugIn {
        plug_in: String,
    },
    Reinstall {
        reinstall: String,
    },
}

impl Site for Production<'_> {
    type OwnAction = LabAction;

    fn nodes(&self) -> Vec<String> {
        ["n1", "n2", "n3", "n4"].map(String::from).to_vec()
    }

    fn host(&self, name: &str) -> Result<Box<dyn Shell + '_>> {
        Ok(Box::new(if name == "desk" { desk(self.0)? } else { self.0.host(name)? }))
    }

    fn directory(&self) -> PathBuf {
        self.0.state().path()
    }

    fn record_file(&self) -> &'static str {
        RECORD_FILE
    }

    fn pvecmctl(&self, arguments: &str) -> Result<Output> {
        run_named(&desk(self.0)?, "pvecmctl", arguments)
    }

    fn kubectl(&self, arguments: &[&str]) -> Result<String> {
        kubectl(self.0, arguments)
    }

    fn crash(&self, name: &str) -> Result<()> {
        self.0.host(name)?.crash()
    }

    fn boot(&self, name: &str) -> Result<()> {
        self.0.host(name)?.boot()
    }

    /// A lab's host stays off until it is switched on.
    fn await_reboot(&self, name: &str, has_command_ended: &dyn Fn() -> bool) -> Result<()> {
        let host = self.0.host(name)?;
        wait_until(SHUTDOWN, &format!("the reboot of {name}"), || {
            let is_over = has_command_ended() || matches!(host.is_on(), Ok(false));
            is_over.then_some(()).ok_or_else(|| "it is on".to_owned())
        })?;
        ensure!(!host.is_on()?, "{name} has not rebooted");
        host.boot()
    }

    fn act(&self, action: &LabAction, printed: &mut Vec<String>) -> Result<()> {
        match action {
            LabAction::Page(press) => press.run(self.0, printed),
            LabAction::Unplug { unplug } => health::crash(self.0, unplug),
            LabAction::PlugIn { plug_in } => health::boot(self.0, plug_in),
            LabAction::Reinstall { reinstall: name } => {
                self.0.wipe(name)?;
                self.boot(name)?;
                set_up_node(self.0, &self.0.host(name)?)
            }
        }
    }
}

pub fn options(name: &str, own_kernel: &[(&str, Layout)]) -> Options {
    let own_kernel = own_kernel.iter().map(|(host, layout)| ((*host).to_owned(), *layout));
    Options { hosts: 4, witnesses: 1, own_kernel: own_kernel.collect(), ..Options::scenario(name) }
}

/// The machine on which the administrator types: the server's node, or else the witness.
pub fn desk(lab: &Lab) -> Result<Host<'_>> {
    lab.host(if lab.options().level == Level::Full { "w1" } else { "n1" })
}

pub fn build(options: Options) -> Result<Lab> {
    let lab = Lab::up(options, &mut |_| ())?;
    command::run(in_lab(&lab, "sh").args(["-ec", ROUTER]))?;
    let desk = desk(&lab)?;
    let witness = lab.host("w1")?;
    desk.write_file("/root/.ssh/config", SSH_CONFIG.as_bytes(), 0o600)?;
    witness.sh(&format!(
        "sed -i s/^10.50/10.49/ /etc/hosts; ip route add 10.60.0.0/24 via {CONTROL_ADDRESS}"
    ))?;
    lab.on_every_host(|host| {
        if host.is_witness() { allow_login(&lab, host) } else { set_up_node(&lab, host) }
    })?;
    if desk.is_witness() {
        install_plugin(&lab)?;
    } else {
        server::install(&desk)?;
        desk.run(&["cp", "/usr/share/pvecm-server/pvecm-agent.deb", PACKAGE])?;
    }
    Ok(lab)
}

/// Gives a new installation its network and HA, and lets the workstation log in.
fn set_up_node(lab: &Lab, node: &Host<'_>) -> Result<()> {
    interfaces::install(node)?;
    allow_login(lab, node)?;
    node.sh(": > /etc/resolv.conf")?;
    ha::install_on(node)?;
    node.sync()
}

/// The file stands in for root's password, which works without /etc/pve too.
fn allow_login(lab: &Lab, host: &Host<'_>) -> Result<()> {
    let key = desk(lab)?.run(&["cat", "/root/.ssh/id_rsa.pub"])?;
    host.write_file("/root/.ssh/authorized_keys2", key.as_bytes(), 0o600)
}

/// Prints what helps to understand a failed step.
pub fn print_state(lab: &Lab) {
    let _printed = desk(lab).and_then(|desk| pvecm_on(&desk, "status"));
    println!("{}", journals(lab, 40));
}
