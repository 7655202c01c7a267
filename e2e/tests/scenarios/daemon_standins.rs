//! Checks that the lab's stand-ins for Proxmox VE's daemons behave as e2e/README.md says, on a
//! cluster without the operator. With `PVECM_HOST_OVERLAY`, the real daemons must pass them too.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::{Host, Lab, Level, Options, ha, wait_until};

use crate::ha_standin::cluster;

const DEADLINE: Duration = Duration::from_secs(60);
const CLUSTER_FW: &str = "/etc/pve/firewall/cluster.fw";
const SERVED: &str = "timeout 5 openssl s_client -connect 10.50.0.1:8006 </dev/null | openssl x509";
const NEED_ETC_PVE: [&str; 5] =
    ["pvestatd", "pve-firewall", "pve-ha-crm", "pve-ha-lrm", "pvescheduler"];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_node_serves_its_certificate_and_its_daemons_need_etc_pve() -> Result<()> {
    let options = Options { level: Level::Hosts, hosts: 1, ..Options::scenario("daemons") };
    let lab = Lab::up(options, &mut |_| ())?;
    let n1 = lab.host("n1")?;
    lrm_status_is_rewritten(&n1)?;
    certificate_changes_at_a_reload(&n1)?;

    n1.sh("systemctl stop pve-cluster; touch /etc/pve/stray")?;
    n1.crash()?;
    n1.power_on()?;
    // The real pveproxy delays the later units by 80 s.
    wait_until(DEADLINE * 3, "the last unit to fail", || {
        n1.sh("systemctl is-failed pvescheduler").map_err(|error| format!("{error:#}"))
    })?;
    n1.sh("rm /etc/pve/stray; systemctl reset-failed pve-cluster; systemctl start pve-cluster")?;
    // It chose the file while /etc/pve was missing, so it does not see the custom certificate.
    wait_for_certificate(&n1, "/etc/pve/local/pve-ssl.pem")?;
    n1.sh("systemctl is-active pvedaemon; systemctl is-failed pve-guests")?;
    for unit in NEED_ETC_PVE {
        n1.sh(&format!("systemctl is-failed {unit}"))?;
    }
    n1.sh(&format!("systemctl start {}", NEED_ETC_PVE.join(" ")))?;
    lrm_status_is_rewritten(&n1)
}

fn lrm_status_is_rewritten(host: &Host<'_>) -> Result<()> {
    wait_for(host, "cp /etc/pve/local/lrm_status /root/lrm_status")?;
    wait_for(host, "! cmp /etc/pve/local/lrm_status /root/lrm_status")?;
    let status = ha::lrm_status(host)?;
    ensure!(status["state"] == "wait_for_agent_lock" && status["mode"] == "active", "{status}");
    Ok(())
}

fn certificate_changes_at_a_reload(host: &Host<'_>) -> Result<()> {
    wait_for_certificate(host, "/etc/pve/local/pve-ssl.pem")?;
    host.sh("cp /etc/pve/local/pve-ssl.pem /root/old.pem; pvecm updatecerts --force")?;
    wait_for_certificate(host, "/root/old.pem")?;
    host.sh("systemctl reload pveproxy")?;
    wait_for_certificate(host, "/etc/pve/local/pve-ssl.pem")?;
    host.sh("cd /etc/pve/local; cp pve-ssl.key pveproxy-ssl.key
        openssl req -x509 -new -key pveproxy-ssl.key -subj /CN=custom -out pveproxy-ssl.pem
        systemctl reload pveproxy")?;
    wait_for_certificate(host, "/etc/pve/local/pveproxy-ssl.pem")
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_firewall_admits_corosync_the_local_network_and_its_rules() -> Result<()> {
    const OWN_RULE: &str = "INPUT -p tcp --dport 9 -j DROP";
    let lab = cluster("firewall")?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let enable = |rest: &str| {
        n1.write_file(CLUSTER_FW, format!("[OPTIONS]\nenable: 1\n{rest}").as_bytes(), 0o640)
    };
    n1.sh(&format!("iptables -A {OWN_RULE}"))?;

    enable("")?;
    wait_for_ports(&n2, &["10.50.0.1/22", "10.50.0.1/8006"])?;
    n2.sh("! ping -c1 -W1 10.50.0.1")?;
    n1.sh(
        "iptables -C PVEFW-HOST-IN -s 10.50.0.2 -d 10.50.0.1 -p udp --dport 5404:5405 -j RETURN",
    )?;

    // The alias replaces the detected network. A wide rule for another port does not help.
    enable(
        "[ALIASES]\nlocal_network 10.51.0.0/24\n\
         [RULES]\nIN ACCEPT -source 10.0.0.0/8 -p tcp -dport 9100\n|IN SSH(ACCEPT)\n",
    )?;
    wait_for_ports(&n2, &["10.51.0.1/22", "10.51.0.1/8006"])?;

    enable("[ALIASES]\nPeer 10.51.0.2\n[IPSET management]\ndc/peer\n[RULES]\nIN SSH(DROP)\n")?;
    let of_host = b"[RULES]\nIN ACCEPT -i net1 -p tcp -dport 22,23 -log nolog # a comment\n";
    n1.write_file("/etc/pve/local/host.fw", of_host, 0o640)?;
    wait_for_ports(&n2, &["10.50.0.1/8006", "10.51.0.1/22", "10.51.0.1/8006"])?;

    n1.run(&["rm", CLUSTER_FW])?;
    wait_for(&n1, "! iptables -S | grep PVEFW")?;
    n1.sh(&format!("iptables -C {OWN_RULE}")).map(drop)
}

/// Waits until a host reaches exactly these of n1's ports for SSH and the API, in two networks.
fn wait_for_ports(host: &Host<'_>, expected: &[&str]) -> Result<()> {
    const PROBE: &str = "for port in 10.5{0,1}.0.1/{22,8006}; do
        if timeout 1 bash -c \": </dev/tcp/$port\"; then echo $port; fi; done";
    wait_until(DEADLINE, &format!("only {expected:?} to be open"), || {
        let open = host.run(&["bash", "-c", PROBE]).map_err(|error| format!("{error:#}"))?;
        if open.lines().eq(expected.iter().copied()) { Ok(()) } else { Err(open) }
    })
}

fn wait_for_certificate(host: &Host<'_>, path: &str) -> Result<()> {
    wait_for(host, &format!("{SERVED} | cmp - {path}"))
}

fn wait_for(host: &Host<'_>, script: &str) -> Result<()> {
    wait_until(DEADLINE, script, || host.sh(script).map(drop).map_err(|error| format!("{error:#}")))
}
