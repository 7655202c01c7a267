//! The production lab's machines before the first command: four standalone nodes without DNS, and
//! `w1`, which is the witness and the administrator's workstation.

use anyhow::Result;
use pvecm_e2e::hosts::{Layout, interfaces};
use pvecm_e2e::network::CONTROL_ADDRESS;
use pvecm_e2e::{Host, Lab, Options, command, ha};

use crate::ssh::workstation::{install_plugin, pvecm};
use crate::support::{in_lab, journals};

/// Makes the lab's control network a router between the two management networks.
pub const ROUTER: &str =
    "ip address add 10.60.0.254/24 dev br-mgmt; echo 1 > /proc/sys/net/ipv4/ip_forward";

/// The nodes change their addresses and host keys, so the workstation remembers none.
const SSH_CONFIG: &str = "StrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nLogLevel ERROR\n";

pub fn options(name: &str, own_kernel: &[(&str, Layout)]) -> Options {
    let own_kernel = own_kernel.iter().map(|(host, layout)| ((*host).to_owned(), *layout));
    Options { hosts: 4, witnesses: 1, own_kernel: own_kernel.collect(), ..Options::scenario(name) }
}

pub fn build(options: Options) -> Result<Lab> {
    let lab = Lab::up(options, &mut |_| ())?;
    command::run(in_lab(&lab, "sh").args(["-ec", ROUTER]))?;
    install_plugin(&lab)?;
    let desk = lab.host("w1")?;
    desk.write_file("/root/.ssh/config", SSH_CONFIG.as_bytes(), 0o600)?;
    desk.sh(&format!(
        "sed -i s/^10.50/10.49/ /etc/hosts; ip route add 10.60.0.0/24 via {CONTROL_ADDRESS}"
    ))?;
    lab.on_every_host(|host| if host.is_witness() { Ok(()) } else { set_up_node(&lab, host) })?;
    Ok(lab)
}

/// Gives a new installation its network and HA, and lets the workstation log in.
pub fn set_up_node(lab: &Lab, node: &Host<'_>) -> Result<()> {
    interfaces::install(node)?;
    // This file stands in for root's password, which works without /etc/pve too.
    let key = lab.host("w1")?.run(&["cat", "/root/.ssh/id_rsa.pub"])?;
    node.write_file("/root/.ssh/authorized_keys2", key.as_bytes(), 0o600)?;
    node.sh(": > /etc/resolv.conf; pvecm-agent host-edits allow")?;
    ha::install_on(node)?;
    node.sync()
}

/// Prints what helps to understand a failed step.
pub fn print_state(lab: &Lab) {
    let _printed = pvecm(lab, "status");
    println!("{}", journals(lab, 40));
}
