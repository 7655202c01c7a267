//! The production lab's machines before the first command: four standalone nodes without DNS, and
//! the witness `w1`.

use anyhow::Result;
use pvecm_e2e::hosts::{Layout, interfaces};
use pvecm_e2e::network::CONTROL_ADDRESS;
use pvecm_e2e::{Host, Lab, Level, Options, command, ha, server};

use crate::ssh::workstation::{PACKAGE, install_plugin, pvecm_on};
use crate::support::{in_lab, journals};

/// Makes the lab's control network a router between the two management networks.
pub const ROUTER: &str =
    "ip address add 10.60.0.254/24 dev br-mgmt; echo 1 > /proc/sys/net/ipv4/ip_forward";

/// The nodes change their addresses and host keys, so the workstation remembers none.
const SSH_CONFIG: &str =
    "StrictHostKeyChecking accept-new\nUserKnownHostsFile /dev/null\nLogLevel ERROR\n";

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
pub fn set_up_node(lab: &Lab, node: &Host<'_>) -> Result<()> {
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
