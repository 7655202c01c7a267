//! Hosts that have only the agent's package: the cluster of n1 and n2, and the single host n3.

use anyhow::{Result, ensure};
use pvecm_e2e::network::Network::Net1;
use pvecm_e2e::{Host, Lab, Level, Options, agents, binaries, server};

use crate::adoption::{edit_by_hand, footprint, form, plain};
use crate::support::{CLUSTER, HOSTS, judge, now_ms, record, undisturbed, wait_for};

const PAIR: [&str; 2] = ["n1", "n2"];
const SENDMAIL: &str = "#!/bin/sh\ncat >> /root/mail\n";
const GUEST: &str = "/etc/pve/local/qemu-server/100.conf";
const MARKER: &str = "/etc/pvecm-agent/no-server";
const REINSTALL: &str = "dpkg --install /root/pvecm-agent.deb";
const IS_STOPPED: &str = "test $(systemctl is-active pvecm-agent) = inactive";
/// Every file of the cluster with its time, except the guest and what pmxcfs and the LRM rewrite.
const FILES: &str = "find /etc/pve /etc/corosync -ignore_readdir_race -type f ! -name '.*' \
    ! -name 'lrm_status*' ! -name 100.conf -printf '%p %T@ %s\\n' | sort";

#[test]
fn the_package_alone_restores_a_guest_and_sends_mail() -> Result<()> {
    work_without_a_server(&hosts("no-server", 3)?)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_later_adoption_keeps_the_history() -> Result<()> {
    let lab = hosts("no-server-adopt", 3)?;
    work_without_a_server(&lab)?;
    adoption_keeps_the_history(&lab.host("n1")?, &lab.host("n2")?)
}

fn work_without_a_server(lab: &Lab) -> Result<()> {
    let mut conf = plain(2, |n| format!("10.50.0.{n}\n    ring1_addr: 10.51.0.{n}"), "");
    conf = conf.replace("  ip_version", "  interface {\n    linknumber: 1\n  }\n  ip_version");
    form(lab, &PAIR, &conf)?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let n3 = lab.host("n3")?;
    for host in [&n2, &n3] {
        host.sh(&format!("echo 'name: precious' > {GUEST}"))?;
    }
    let before = files(lab)?;
    let began = now_ms();
    lab.on_every_host(|host| {
        host.write_file("/usr/sbin/sendmail", SENDMAIL.as_bytes(), 0o755)?;
        agents::put(host, &binaries::package()?)?;
        host.sh("ss --listening --tcp --udp --processes > ports; ! grep pvecm-agent ports")?;
        doctor(host, 0, "ok    health     no problem found")
    })?;

    n2.cut(Net1)?;
    n3.sh("systemctl stop pveproxy")?;
    for host in [&n2, &n3] {
        // A command would record the guest itself.
        wait_for(lab, host.name(), "grep -aq precious /var/lib/pvecm-agent/history.db")?;
        let restore =
            format!("rm {GUEST}; pvecmctl files restore 100 --yes 2>&1; grep precious {GUEST}");
        println!("{}", host.sh(&restore)?);
    }
    wait_for(lab, "n1", &format!("grep '^Subject: {CLUSTER}: Link 1' mail"))?;
    wait_for(lab, "n3", "grep '^Subject: n3: .*pveproxy' mail")?;
    doctor(&n1, 1, "WRONG health     Link 1")?;
    n3.sh("systemctl is-active pveproxy | grep -x inactive")?;
    an_upgrade_restarts_only_a_running_agent(&n3)?;
    let mail = n1.sh("cat mail")? + &n2.sh("test ! -e mail || cat mail")? + &n3.sh("cat mail")?;
    println!("{mail}");
    ensure!(mail.matches("Subject: ").count() == 2, "expected one mail for each problem");
    n2.heal(Net1)?;
    n3.sh("pvecmctl notify test && grep '^Subject: n3: test notification' mail")?;
    n3.sh("pvecmctl help > help; grep 'copy enable' help && ! grep qdevice help")?;
    n3.sh("! pvecmctl files restore precious 2> error; grep -x 'error: .* its ID, 100' error")?;
    n3.sh(&format!(
        "dpkg --purge pvecm-agent | grep 'no further outside copy'; {REINSTALL} | grep ^Next"
    ))?;

    let after = files(lab)?;
    ensure!(after == before, "files were written:\n{before}\n{after}");
    undisturbed(lab, &PAIR, began)?;
    for name in PAIR {
        let versions = record(lab, name)?.config_versions(began, now_ms());
        ensure!(versions.is_empty(), "{name} has loaded {versions:?}");
    }
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn doctor_on_the_sender_lists_what_its_mail_says_about_another_node() -> Result<()> {
    let lab = hosts("no-server-mail", 2)?;
    form(&lab, &PAIR, &plain(2, |n| format!("10.50.0.{n}"), ""))?;
    lab.on_every_host(|host| {
        host.write_file("/usr/sbin/sendmail", SENDMAIL.as_bytes(), 0o755)?;
        agents::put(host, &binaries::package()?)
    })?;
    let n2 = lab.host("n2")?;
    n2.sh(&format!("echo 'name: precious' > {GUEST}; qm start 100"))?;
    wait_for(&lab, "n2", "grep -aq precious /var/lib/pvecm-agent/history.db")?;
    n2.sh(&format!("rm {GUEST}"))?;
    wait_for(&lab, "n1", "grep 'n2 runs guest 100 without a configuration' mail")?;
    doctor(&lab.host("n1")?, 1, "WRONG health     n2 runs guest 100 without a configuration")?;
    n2.sh("pvecm-agent files restore 100 --yes")?;
    wait_for(&lab, "n1", "pvecmctl doctor | grep 'no problem found'")?;
    judge(&lab, &PAIR)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn neither_an_upgrade_nor_a_boot_starts_the_agent_of_an_earlier_package() -> Result<()> {
    let lab = hosts("no-server-old", 1)?;
    let n1 = lab.host("n1")?;
    agents::put(&n1, &binaries::package()?)?;
    // The packages of 0.1.0 leave an enabled unit that has never run, and no marker.
    n1.sh(&format!("systemctl stop pvecm-agent; rm -r {MARKER} /var/lib/pvecm-agent"))?;
    n1.sh(&format!("{REINSTALL}; {IS_STOPPED}"))?;
    n1.power_off()?;
    n1.boot()?;
    n1.sh(IS_STOPPED)?;
    let start = format!("touch {MARKER} && systemctl enable --now pvecm-agent");
    doctor(&n1, 0, "ok    health")?;
    n1.sh(&format!("pvecmctl doctor | grep -F '{start}'; {start}"))?;
    n1.sh("systemctl is-active pvecm-agent")?;
    n1.sh(&format!("dpkg --remove pvecm-agent; {REINSTALL}; systemctl is-active pvecm-agent"))?;
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_boot_check_leaves_an_outdated_corosync_conf_alone() -> Result<()> {
    let lab = hosts("no-server-gate", 3)?;
    form(&lab, &HOSTS, &plain(3, |n| format!("10.50.0.{n}"), ""))?;
    let n3 = lab.host("n3")?;
    agents::put(&n3, &binaries::package()?)?;
    n3.sh("systemctl stop corosync")?;
    edit_by_hand(&lab, str::to_owned)?;
    let before = footprint(&lab, &["n3"])?;
    n3.sh("systemctl restart pvecm-agent-gate")?;
    ensure!(footprint(&lab, &["n3"])? == before, "the boot check has written a file");
    n3.sh(&format!("rm {MARKER}; systemctl restart pvecm-agent-gate"))?;
    ensure!(footprint(&lab, &["n3"])? != before, "the boot check had nothing to fetch");
    Ok(())
}

fn hosts(name: &str, hosts: u8) -> Result<Lab> {
    Lab::up(Options { hosts, level: Level::Hosts, ..Options::scenario(name) }, &mut |_| ())
}

fn files(lab: &Lab) -> Result<String> {
    lab.hosts().iter().map(|host| host.sh(FILES)).collect()
}

fn doctor(host: &Host<'_>, code: i32, beginning: &str) -> Result<()> {
    let output = host.exec(&["pvecmctl", "doctor"])?;
    println!("{}# pvecmctl doctor\n{}{}", host.name(), output.stdout, output.stderr);
    ensure!(
        output.code == code && output.stdout.starts_with(beginning),
        "expected exit code {code} and `{beginning}` on {}",
        host.name()
    );
    Ok(())
}

fn an_upgrade_restarts_only_a_running_agent(host: &Host<'_>) -> Result<()> {
    let process = "systemctl is-active pvecm-agent; systemctl show --property=MainPID pvecm-agent";
    let before = host.sh(process)?;
    host.sh(REINSTALL)?;
    ensure!(host.sh(process)? != before, "the old program still runs");
    host.sh(&format!("systemctl stop pvecm-agent; {REINSTALL}; {IS_STOPPED}")).map(drop)
}

/// The first version of the guest is then in no place but the history.
fn adoption_keeps_the_history(n1: &Host<'_>, n2: &Host<'_>) -> Result<()> {
    n2.sh(&format!("echo 'name: spoiled' > {GUEST}"))?;
    let log = n2.sh("pvecmctl files log 100")?;
    server::install(n1)?;
    println!("{}", n1.sh("pvecmctl adopt --yes 2>&1")?);
    n2.sh(&format!(
        "test ! -e {MARKER}; pvecmctl doctor --verbose | grep 'managed by PveCluster'"
    ))?;
    ensure!(n2.sh("pvecmctl files log 100")? == log, "the history differs from:\n{log}");
    n2.sh(&format!("pvecmctl files restore 100 --yes; grep precious {GUEST}")).map(drop)
}
