//! A move and a rename with HA armed, interrupted by power cuts that lose what was not synced.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::hosts::{Layout, interfaces};
use pvecm_e2e::{Lab, Options, command, ha};
use serde_json::json;

use super::expect;
use super::interruptions::{drive, hold};
use crate::support::{
    WRITES, apply_editable, condition, for_own_kernels, in_lab, wait_for, wait_ready, with_links,
};

/// Adds an IPv6 address beside the one through which the agent reaches the API server, and makes the
/// names resolve to it.
const USE_IPV6: &str = r"address=fd49::$(hostname | tr -d n)/64
    interface=$(ip -o -4 address show to 10.49.0.0/24 | cut -d' ' -f2)
    printf 'iface %s inet6 static\n\taddress %s\n\tgateway fe80::1\n' $interface $address >> /etc/network/interfaces
    ip address add $address dev $interface nodad; sed -i 's/^10.49.0./fd49::/' /etc/hosts
    systemctl restart pve-cluster; sync";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn ipv4_on_a_bond_and_a_vlan() -> Result<()> {
    let lab = lab("cut-ipv4", Layout::Vlans)?;
    form(&lab, "10.49.0.0/24")?;
    move_and_rename(&lab, "10.60.0.0/24 --gateway 10.60.0.254", ["10.49.0.", "10.60.0."])
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn ipv6_on_a_bond_and_open_vswitch() -> Result<()> {
    let lab = lab("cut-ipv6", Layout::OpenVswitch)?;
    lab.on_every_host(|host| host.sh(USE_IPV6).map(drop))?;
    form(&lab, "fd49::/64")?;
    move_and_rename(&lab, "fd60::/64", ["fd49::", "fd60::"])
}

/// n1 has a bond. The container n2 runs the HA guest, because a node with one cannot be renamed.
fn lab(name: &str, of_n3: Layout) -> Result<Lab> {
    let own_kernel = vec![("n1".to_owned(), Layout::Bond), ("n3".to_owned(), of_n3)];
    let lab = Lab::up(Options { own_kernel, ..Options::scenario(name) }, &mut |_| ())?;
    command::run(in_lab(&lab, "ip").args(["address", "add", "10.60.0.254/24", "dev", "br-mgmt"]))?;
    lab.on_every_host(|host| {
        interfaces::install(host)?;
        host.sh(": > /etc/resolv.conf; pvecm-agent host-edits allow")?;
        ha::install_on(host)?;
        host.sync()
    })?;
    Ok(lab)
}

fn form(lab: &Lab, network: &str) -> Result<()> {
    let mut spec = with_links(&json!([{"number": 0, "network": network}]));
    spec["spec"]["rollout"]["highAvailability"] = json!("Disarm");
    apply_editable(lab, &for_own_kernels(spec))?;
    wait_ready(lab, Duration::from_secs(180))?;
    ha::add_guest(&lab.host("n2")?, 100)
}

fn move_and_rename(lab: &Lab, target: &str, [old, new]: [&str; 2]) -> Result<()> {
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    hold(&n1, "open", "useAddress")?;
    expect(lab, &format!("network move {target} --yes --timeout 1s"), 1, &["applied"])?;
    cut_power_when_held(lab, "n1")?;
    n1.sh(&format!("grep '^{old}1 ' /etc/hosts"))?;
    finish(lab)?;
    for (host, number) in [(&n1, 1), (&n3, 3)] {
        host.sh(&format!("ip address | grep {new}{number}/ && ! ip address | grep -F {old}"))?;
    }

    n3.sh("echo 'name: web' > /etc/pve/local/qemu-server/300.conf; sync")?;
    hold(&n3, "committed", "rename")?;
    expect(lab, "node rename n3 backup1 --yes --timeout 1s", 1, &["applied"])?;
    cut_power_when_held(lab, "n3")?;
    finish(lab)?;
    n3.sh(&format!(
        "ip address | grep {new}3/ && grep web /etc/pve/nodes/backup1/qemu-server/300.conf"
    ))?;
    wait_for(lab, "n2", r#"grep '"state": *"active"' /etc/pve/nodes/n2/lrm_status"#)?;
    let expired = ha::expired_watchdogs(lab)?;
    ensure!(expired.is_empty(), "the watchdog would have reset {expired:?}");
    Ok(())
}

fn cut_power_when_held(lab: &Lab, name: &str) -> Result<()> {
    let host = lab.host(name)?;
    drive(lab, "the edit", || host.sh("test -e /root/held").is_ok())?;
    host.crash()?;
    host.boot()?;
    // The power cut may have undone the script's removal of this file.
    host.sh("rm -f /root/hold")?;
    wait_for(lab, name, WRITES)
}

fn finish(lab: &Lab) -> Result<()> {
    drive(lab, "the cluster to be ready", || condition(lab, "Ready").is_ok_and(|it| it.0 == "True"))
}
