//! Renames a member with its guests, and a host whose name a member has.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::Options;

use super::interruptions::{drive, hold};
use super::{cluster, expect};
use crate::qdevice::kept_quorum;
use crate::support::{HOSTS, WRITES, assert_no_alarm, condition, now_ms, wait_for, wait_ready};

const GUESTS: &str = r"cd /etc/pve/local; printf 'name: web\n\n[snap]\nparent: x \n' > qemu-server/100.conf
    printf 'hostname: db' > lxc/101.conf; printf '[OPTIONS]\nenable: 0\n' > host.fw
    printf 'dir: own\n\tpath /mnt\n\tnodes n1,n3\n' > /etc/pve/storage.cfg";
const DIGESTS: &str = "cd /etc/pve/local; sha256sum qemu-server/* lxc/* host.fw";
/// Makes the unit that starts the guests record those that it finds.
const PVE_GUESTS: &str = "[Service]\n\
    ExecStart=/bin/sh -c '(cd /etc/pve/local; sha256sum qemu-server/* lxc/* host.fw) > /root/started'\n";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_node_keeps_its_guests_under_a_new_name() -> Result<()> {
    let lab = cluster(Options { hosts: 4, ..Options::scenario("rename") })?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    let n4 = lab.host("n4")?;
    let began = now_ms();
    wait_for(&lab, "n3", "test -d /etc/pve/local/lxc")?;
    n3.sh(GUESTS)?;
    let guests = n3.sh(DIGESTS)?;
    n3.sh(r"printf 'local: 100-0\n\ttarget n3\n' > /etc/pve/replication.cfg")?;
    wait_for(&lab, "n3", "pvecm-agent observe --once | grep 100-0")?;
    expect(&lab, "node rename n3 backup1 --yes", 1, &["100-0 in /etc/pve/replication.cfg"])?;
    n3.sh("rm /etc/pve/replication.cfg")?;
    drive(&lab, "the removal of the job", || {
        expect(&lab, "node rename n3 backup1 --dry-run", 0, &[]).is_ok()
    })?;
    n3.sh(
        "ip address add 10.52.0.3/24 dev net2; echo 'nameserver 10.49.0.253' > /etc/resolv.conf",
    )?;
    expect(&lab, "node rename n3 backup1 --yes", 1, &["reverse lookup of 10.52.0.3"])?;
    n3.sh("echo '10.52.0.3 storage' >> /etc/hosts")?;
    expect(&lab, "node rename n3 backup1 --yes", 0, &["Ready"])?;
    ensure!(
        n3.sh(DIGESTS)? == guests && n3.sh("hostname; cat /etc/hostname")? == "backup1\nbackup1\n"
    );
    n1.sh("cd /etc/pve; test ! -e nodes/n3; grep n1,backup1 storage.cfg; grep 'name: backup1' corosync.conf; grep backup1 .members
        openssl verify -CAfile pve-root-ca.pem -verify_hostname backup1 nodes/backup1/pve-ssl.pem
        ssh -oBatchMode=yes -oHostKeyAlias=backup1 -oUserKnownHostsFile=nodes/backup1/ssh_known_hosts backup1 true")?;

    // A second host that is called n1 joins with its guest.
    n4.sh("sed -i '/ n1$/d; s/ n4$/ n1/' /etc/hosts; echo n1 > /etc/hostname; hostname n1; systemctl restart pve-cluster pvecm-agent
        systemctl restart pve-ha-lrm pve-ha-crm; rm -r /etc/pve/nodes/n4; pvecm updatecerts; echo 'name: own' > /etc/pve/local/qemu-server/200.conf")?;
    drive(&lab, "the report of n4", || {
        expect(&lab, "node add n4 --dry-run", 2, &["already has a node n1"]).is_ok()
    })?;
    expect(
        &lab,
        "node add n4 --name second --with-guests --yes",
        0,
        &["Rename n1 to second", "Ready"],
    )?;
    n1.sh("grep own /etc/pve/nodes/second/qemu-server/200.conf; grep '10.49.0.1 n1' /etc/hosts; test -s /etc/pve/nodes/n1/pve-ssl.pem")?;
    kept_quorum(&lab, &HOSTS, began)?;
    assert_no_alarm(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_interrupted_rename_ends_before_the_guests_start() -> Result<()> {
    let lab = cluster(Options::scenario("renamecut"))?;
    let n3 = lab.host("n3")?;
    wait_for(&lab, "n3", "test -d /etc/pve/local/lxc")?;
    n3.sh(GUESTS)?;
    let guests = n3.sh(DIGESTS)?;
    n3.write_file(
        "/etc/systemd/system/pve-guests.service.d/lab.conf",
        PVE_GUESTS.as_bytes(),
        0o644,
    )?;
    n3.sh("systemctl disable pvecm-agent")?;
    for (state, name) in [("open", "n3\n"), ("committed", "backup1\n")] {
        hold(&n3, state, "rename")?;
        if state == "open" {
            expect(&lab, "node rename n3 backup1 --yes --timeout 1s", 1, &["applied"])?;
        }
        drive(&lab, "the new host name", || n3.sh("test -e /root/held").is_ok())?;
        n3.crash()?;
        n3.boot()?;
        ensure!(
            n3.sh("hostname")? == name && n3.sh("cat /root/started; rm /root/started")? == guests,
            "{state}"
        );
        wait_for(&lab, "n3", WRITES)?;
        n3.sh("systemctl start pvecm-agent")?;
    }
    drive(&lab, "the end of the rename", || {
        condition(&lab, "Ready").is_ok_and(|(status, ..)| status == "True")
    })?;
    wait_ready(&lab, Duration::from_secs(30))?;
    n3.sh("test ! -e /etc/pve/nodes/n3; test ! -e /var/lib/pvecm-agent/renaming").map(drop)
}
