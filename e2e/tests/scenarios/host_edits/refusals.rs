//! Edits that a host refuses or takes back, each with its cause.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::network::Network;
use pvecm_e2e::{Lab, Options};

use super::{MOVE, apply_first_spec, approve, cluster, expect};
use crate::qdevice::kept_quorum;
use crate::support::{HOSTS, changes, kubectl, now_ms, wait_ready, wait_stalled};

const LINK: &str = "link add 10.52.0.0/24 --interface net2 --yes";
const STATE: &str = "cat /etc/hosts /etc/network/interfaces; ls /etc/network/interfaces.d; ip -o -4 address | cut -d' ' -f2-7; ip route";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_mistake_is_refused_or_rolled_back_with_its_cause() -> Result<()> {
    let lab = cluster(Options { witnesses: 1, ..Options::scenario("mistakes") })?;
    let n2 = lab.host("n2")?;
    let w1 = lab.host("w1")?;
    let began = now_ms();
    w1.sh("ip address add 10.60.0.2/24 dev mgmt; ip address add 10.60.0.101/24 dev mgmt")?;
    refused(&lab, MOVE, "n2: 10.60.0.2 is in use by the machine with the MAC address")?;
    w1.sh("ip address delete 10.60.0.2/24 dev mgmt; ip address replace 10.60.0.101/24 dev mgmt")?;
    refused(
        &lab,
        &MOVE.replace(".254", ".250"),
        "the gateway 10.60.0.250 does not answer on vmbr0",
    )?;
    refused(&lab, "network move 10.60.0.0/24 --yes", "pass --gateway")?;
    n2.cut(Network::Net2)?;
    refused(&lab, LINK, "n2: net2 has no carrier")?;
    n2.heal(Network::Net2)?;
    refused(&lab, &format!("{LINK} --mtu 9000"), "packets of the full MTU do not reach")?;
    refused(&lab, &LINK.replace("net2", "mgmt"), "mgmt is a port of vmbr0")?;
    n2.sh("cp /etc/network/interfaces /etc/network/interfaces.new")?;
    refused(&lab, LINK, "n2: /etc/network/interfaces.new has edits")?;
    n2.sh("rm /etc/network/interfaces.new; printf 'nfs: nas\\n\\tserver 10.49.0.200\\n' > /etc/pve/storage.cfg")?;
    refused(&lab, MOVE, "/etc/pve/storage.cfg:2 has 10.49.0.200")?;
    n2.sh("rm /etc/pve/storage.cfg")?;

    // The host itself decides, also while its PveHost still says that it allows edits.
    let before = n2.sh(STATE)?;
    n2.sh("mkdir -p /etc/systemd/system/pvecm-agent-host-edit.service.d; cd /etc/systemd/system/pvecm-agent-host-edit.service.d
        printf '[Service]\\nExecStartPre=/usr/bin/pvecm-agent host-edits deny\\n' > deny.conf; systemctl daemon-reload")?;
    expect(&lab, LINK, 1, &["does not allow edits"])?;
    let is_refused = changes(&lab)?
        .iter()
        .any(|it| it.to_string().contains("n2: this host does not allow edits"));
    ensure!(is_refused && n2.sh(STATE)? == before);
    n2.sh("rm -r /etc/systemd/system/pvecm-agent-host-edit.service.d; systemctl daemon-reload; pvecm-agent host-edits allow")?;
    kubectl(&lab, &["wait", "pvehost/n2", "--for=jsonpath={.status.settings.nameAddress}"])?;
    apply_first_spec(&lab)?;

    // This gateway answers and forwards nothing, which shows once the old address is gone.
    expect(&lab, &MOVE.replace(".254", ".101"), 1, &["needs approval"])?;
    let before =
        lab.host("n1")?.sh("cat /etc/network/interfaces /etc/network/interfaces.d/pvecm")?;
    approve(&lab)?;
    let cause = wait_stalled(&lab, "RolledBack")?;
    ensure!(
        cause.contains("n1: the server at 10.49.0.254:6443 does not answer after the edit"),
        "{cause}"
    );
    ensure!(lab.host("n1")?.sh("ip address | grep -q 10.49.0.1/; cat /etc/network/interfaces /etc/network/interfaces.d/pvecm")? == before);
    expect(&lab, MOVE, 1, &["the gateway 10.60.0.254", "needs approval"])?;
    approve(&lab)?;
    wait_ready(&lab, Duration::from_secs(90))?;
    kept_quorum(&lab, &HOSTS, began)
}

/// Checks that a command fails with this cause and leaves every host as it was.
fn refused(lab: &Lab, command: &str, cause: &str) -> Result<()> {
    let states = || HOSTS.iter().map(|name| lab.host(name)?.sh(STATE)).collect::<Result<Vec<_>>>();
    let before = states()?;
    expect(lab, command, 1, &[cause])?;
    let after = states()?;
    ensure!(after == before, "{before:#?} became {after:#?}");
    apply_first_spec(lab)
}
