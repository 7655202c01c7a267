//! The ports of a server on the node `n1`. The scenario in `keys` runs these steps, which saves a lab.

use anyhow::{Result, ensure};
use pvecm_e2e::{Host, server};

use super::{documented, refuses};
use crate::ssh::workstation::expect_on;

const MANAGEMENT: &str = "10.49.0.1";
/// The ports of the API server and of the page, once they are confined.
const PORTS: [u16; 2] = [7443, 8016];

pub fn the_installation_names_a_taken_port(node: &Host<'_>) -> Result<()> {
    node.sh("systemd-run /usr/sbin/sshd -D -p 6443 -o PidFile=none")?;
    node.sh(&format!("echo LISTEN_IP={MANAGEMENT} > /etc/default/pveproxy"))?;
    server::upload(node)?;
    let output = node.sh(documented("apt install --yes ./pvecm-server_*.deb")?)?;
    for phrase in ["port 6443 is in use by sshd", "set `port`"] {
        ensure!(output.contains(phrase), "no `{phrase}` in:\n{output}");
    }
    ensure!(!output.contains("adopt"), "the installation advises a step that fails:\n{output}");
    // A restart would otherwise interrupt etcd's first start.
    node.sh("systemctl is-active pvecm-server-etcd").map(drop)
}

pub fn a_confined_server_adopts_the_cluster(node: &Host<'_>, other: &Host<'_>) -> Result<()> {
    restart_with(node, "port: 7443")?;
    expect_on(node, "adopt --yes", 0, &["Ready"])?;
    only_an_administrator_at_a_terminal_gets_a_link(node)?;
    listens_only_at_the_management_address(node, other)?;
    node.sh("rm /etc/default/pveproxy")?;
    restart_with(node, &format!("listenAddress: {MANAGEMENT}"))?;
    listens_only_at_the_management_address(node, other)
}

fn restart_with(node: &Host<'_>, setting: &str) -> Result<()> {
    node.sh(&format!(
        "echo '{setting}' >> /etc/pvecm-server/config.yaml
         systemctl restart pvecm-server; pvecm-server status --wait 120 ||
             {{ journalctl --unit 'pvecm-server*' --lines 60; false; }}"
    ))
    .map(drop)
}

fn listens_only_at_the_management_address(node: &Host<'_>, other: &Host<'_>) -> Result<()> {
    let connect = |address, port| format!("timeout 5 bash -c ': < /dev/tcp/{address}/{port}'");
    for port in PORTS {
        other.sh(&connect(MANAGEMENT, port))?;
        // The firewall does not keep a node from its own addresses.
        refuses(node, &connect("127.0.0.2", port), "Connection refused")?;
    }
    Ok(())
}

fn only_an_administrator_at_a_terminal_gets_a_link(node: &Host<'_>) -> Result<()> {
    let on_terminal =
        |line| format!("echo y | script --quiet --return --command '{line}' /dev/null");
    for (script, has_link) in [
        ("pvecmctl adopt --yes 2>&1".to_owned(), false),
        (on_terminal("pvecmctl adopt --yes"), false),
        (on_terminal("pvecmctl adopt"), true),
    ] {
        let output = node.sh(&script)?;
        ensure!(output.contains("login?link=") == has_link, "`{script}` printed:\n{output}");
    }
    Ok(())
}

pub fn a_purge_lists_the_firewall_rules(node: &Host<'_>) -> Result<()> {
    let output = node.sh(documented("apt purge --yes pvecm-server")?)?;
    for port in PORTS {
        let rule = format!("IN ACCEPT -source 10.49.0.0/24 -p tcp -dport {port}");
        ensure!(output.contains(&rule), "{output}");
    }
    Ok(())
}
