//! What else uses an address or a name is listed before anything changes, and what is missed is undone.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::{Lab, Options};
use serde_json::json;

use super::interruptions::drive;
use super::{MOVE, cluster, expect};
use crate::support::{
    CLUSTER, changes, condition, kubectl, wait_for, wait_ready, wait_stalled_with,
};

const RENAME: &str = "node rename n3 backup1";
/// No code of the product names these files.
const PLACES: [(&str, &str); 5] = [
    ("n1", "/etc/backup-tool/targets.ini"),
    ("n1", "/etc/pve/inventory.txt"),
    ("n2", "/etc/cron.d/report"),
    ("n3", "/etc/exports"),
    ("n3", "/etc/systemd/system/exporter.env"),
];
const KERNEL: &str =
    "ip route add 10.9.0.0/16 via 10.49.0.77; ip rule add from 10.49.0.3 lookup 7 priority 100
    iptables -t nat -A POSTROUTING -s 10.8.0.0/16 -j SNAT --to-source 10.49.0.3
    systemd-run --unit=osd systemd-socket-activate --listen=10.49.0.3:6800 true";
const KERNEL_UNDONE: &str =
    "ip route del 10.9.0.0/16; ip rule del priority 100; iptables -t nat -F; systemctl stop osd";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn every_use_and_every_refusal_is_in_the_first_plan() -> Result<()> {
    let lab = cluster(Options::scenario("uses"))?;
    let count = changes(&lab)?.len();
    for command in [MOVE, RENAME] {
        expect(&lab, &format!("{command} --dry-run"), 0, &["search for other users"])?;
    }
    for (host, path) in PLACES {
        lab.host(host)?.sh(&format!(
            "mkdir -p $(dirname {path}); printf '# n3\\ntarget=10.49.0.3\\nhost=n3\\n' > {path}"
        ))?;
    }
    lab.host("n3")?.sh(KERNEL)?;
    lab.host("n2")?.sh("cp /etc/network/interfaces /etc/network/interfaces.new")?;
    for (command, line) in [(MOVE, 2), (RENAME, 3)] {
        let mut places = PLACES.map(|(_, path)| format!("{path}:{line}"));
        places.sort();
        let mut phrases: Vec<&str> = places.iter().map(String::as_str).collect();
        if command == MOVE {
            phrases.insert(0, "n2: /etc/network/interfaces.new has edits");
            phrases.extend([
                "nat:SNAT on n3",
                "route:10.9.0.0/16",
                "rule:100",
                "socket:systemd-socket",
            ]);
        }
        expect(&lab, &format!("{command} --dry-run"), 1, &phrases)?;
    }
    lab.host("n3")?.sh(KERNEL_UNDONE)?;
    lab.host("n2")?.sh("rm /etc/network/interfaces.new")?;
    the_operator_asks_too(&lab)?;
    ensure!(changes(&lab)?.len() == count, "a change was created");

    let accepted = PLACES.map(|(_, path)| format!(" --accept-use {path}")).concat();
    lab.host("n1")?.sh("printf 'nfs: nas\\n\\tserver n3\\n' > /etc/pve/storage.cfg")?;
    expect(&lab, &format!("{RENAME}{accepted} --yes"), 0, &["Ready"])?;
    lab.host("n1")?.sh("getent hosts n3 | grep 10.49.0.3").map(drop)
}

/// A spec from Git gets the same search.
fn the_operator_asks_too(lab: &Lab) -> Result<()> {
    let set = |address| {
        let patch =
            json!([{"op": "add", "path": "/spec/nodes/2/managementAddress", "value": address}]);
        kubectl(
            lab,
            &[
                "patch",
                "pvecluster",
                CLUSTER,
                "--field-manager=pvecm",
                "--type=json",
                "-p",
                &patch.to_string(),
            ],
        )
    };
    set("10.49.0.33")?;
    wait_stalled_with(lab, "AddressInUse", &["/etc/exports:2 on n3 has 10.49.0.3"])?;
    set("10.49.0.3")?;
    wait_ready(lab, Duration::from_secs(30)).map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_step_that_cuts_the_nodes_off_is_undone_and_a_foreign_certificate_stays() -> Result<()> {
    const RULE: &str = "INPUT -d 10.60.0.1 -p tcp --dport 8006 -j DROP";
    const CERTIFICATE: &str = "cat /etc/pve/nodes/n3/pve-ssl.pem";
    let lab = cluster(Options::scenario("cutoff"))?;
    let n1 = lab.host("n1")?;
    lab.host("n3")?.sh("cd /etc/pve/local; openssl req -x509 -new -key pve-ssl.key -days 90 -subj /CN=n3 -out pve-ssl.pem
        systemctl reload pveproxy")?;
    let foreign = n1.sh(CERTIFICATE)?;
    n1.sh(&format!("iptables -I {RULE}"))?;
    expect(&lab, MOVE, 1, &["port 8006 of 10.60.0.1 fails from there"])?;
    wait_for(&lab, "n2", "grep -F '\"10.49.0.1\"' /etc/pve/.members")?;
    n1.sh("grep '^10.49.0.1 ' /etc/hosts; ip route | grep 'default via 10.49.0.254'")?;
    n1.sh(&format!("iptables -D {RULE}"))?;
    drive(&lab, "the end of the move", || condition(&lab, "Ready").is_ok_and(|it| it.0 == "True"))?;
    ensure!(n1.sh(CERTIFICATE)? == foreign, "the certificate of n3 was replaced");
    // The judge trusts only the cluster's authority.
    lab.host("n3")?.sh("pvecm updatecerts --force; systemctl reload pveproxy").map(drop)
}
