//! `cargo xtask acceptance`, against lab hosts that it reaches only over SSH.

mod site;

use std::process::Command;

use anyhow::{Result, ensure};
use pvecm_e2e::steps::matching;
use pvecm_e2e::{Host, binaries, command};

use self::site::{Site, destination};
use crate::support::{HOSTS, judge};

/// A host, the script that makes it unfit, the script that takes that back, and the reason given.
const UNFIT: [(&str, &str, &str, &str); 9] = [
    ("n2", "touch /etc/pve/local/lxc/7.conf", "rm /etc/pve/local/lxc/7.conf", "it has a guest"),
    (
        "n3",
        "cd /etc/pve/local/qemu-server; echo 'memory: 32' > 800.conf; qm start 800; rm 800.conf",
        "pid=$(cat /run/qemu-server/800.pid); kill $pid; timeout 20 tail --pid=$pid -f /dev/null",
        "a guest runs on it",
    ),
    ("n1", "touch /etc/corosync/authkey", "rm /etc/corosync/authkey", "it belongs to a cluster"),
    ("n3", "touch /etc/pve/ceph.conf", "rm /etc/pve/ceph.conf", "it has Ceph"),
    ("w1", "mkdir -p /var/lib/ceph/mon/ceph-a", "rm -r /var/lib/ceph", "it has Ceph"),
    (
        "w1",
        "touch /usr/bin/pvecm-server",
        "rm /usr/bin/pvecm-server",
        "pvecm-operator is installed",
    ),
    (
        "n2",
        r"cp /etc/pve/storage.cfg .; printf '\nnfs: nas\n' | cat storage.cfg - > /etc/pve/storage.cfg",
        "cat storage.cfg > /etc/pve/storage.cfg",
        "its storage nas may hold the disks of others",
    ),
    (
        "w1",
        "echo 'AuthorizedKeysFile .ssh/authorized_keys' > /etc/ssh/sshd_config.d/0.conf",
        "rm /etc/ssh/sshd_config.d/0.conf",
        "does not read .ssh/authorized_keys2",
    ),
    // The key in authorized_keys is gone with /etc/pve.
    (
        "n3",
        "cp .ssh/authorized_keys .ssh/authorized_keys2; systemctl stop pve-cluster",
        "systemctl start pve-cluster; rm .ssh/authorized_keys2",
        "/etc/pve is not mounted",
    ),
];

/// Lists the places in which the run and the product write. The daemons' own files are left out.
const FILES: &str = r"find /root /etc /usr/local /usr/bin /var/lib -path /var/lib/pve-cluster -prune -o \
    -path /var/lib/systemd -prune -o -path /var/lib/wtmpdb -prune -o -path /var/lib/rrdcached -prune -o \
    -type f ! -path '/etc/pve/.*' ! -name 'lrm_status*' ! -name 'pve-replication-state.*' \
    -printf '%p %s %T@\n' | sort";

fn arguments(nodes: &[&str], more: &[&str]) -> Vec<String> {
    let nodes = nodes.iter().map(|node| destination(node));
    nodes.chain(more.iter().map(|it| (*it).to_owned())).collect()
}

/// Checks that a run ends with these phrases, and has written nothing on any host.
fn is_refused(site: &Site, arguments: &[String], answer: &str, says: &[&str]) -> Result<()> {
    let files = || site.lab.hosts().iter().map(|host| host.sh(FILES)).collect::<Result<String>>();
    let before = files()?;
    matching(site.accept(arguments, answer)?, 1, says)?;
    let after = files()?;
    let written: Vec<&str> = after.lines().filter(|line| !before.contains(line)).collect();
    ensure!(after == before, "the refused run has written {written:?}");
    ensure!(site.report().is_err(), "the refused run has written a report");
    Ok(())
}

#[test]
fn a_host_that_may_be_in_use_is_refused_before_anything_is_written() -> Result<()> {
    let site = Site::build("refusals", 3, 1)?;
    let all = arguments(&HOSTS, &["--witness", &destination("w1")]);
    for (name, spoil, mend, reason) in UNFIT {
        let host = site.lab.host(name)?;
        host.sh(spoil)?;
        is_refused(&site, &all, "yes\n", &["no host was changed", &destination(name), reason])?;
        host.sh(mend)?;
    }
    let twice = arguments(&["n1", "n2", "n1"], &["--yes"]);
    is_refused(&site, &twice, "", &["are the same machine"])?;
    let absent = arguments(&["n1", "n2", "n4"], &["--yes"]);
    is_refused(&site, &absent, "", &[&format!("Make `ssh {} true` work", destination("n4"))])?;
    let plan = ["n2 is elm", "vmbr7", "tank", "node-add: skipped", "no host was changed"];
    is_refused(&site, &all, "y\n", &plan)?;
    is_refused(&site, &all, "", &plan)
}

/// The planted fault lets every command succeed. Only the judge sees it.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_fault_in_the_product_fails_its_step() -> Result<()> {
    const PLANT: &str = r#"dpkg-deb --raw-extract "$0" server; agent=server/usr/share/pvecm-server/pvecm-agent.deb
        dpkg-deb --raw-extract $agent agent
        sed -i '1a rm -f /etc/pve/firewall/101.fw' agent/DEBIAN/postinst
        dpkg-deb --build -Znone agent $agent; dpkg-deb --build -Znone server; rm -r agent server"#;
    let site = Site::build("planted", 3, 0)?;
    let mut plant = Command::new("sh");
    plant.current_dir(site.file("")).args(["-ec", PLANT]).arg(binaries::server_package()?);
    command::run(&mut plant)?;
    let package = format!("--package={}", site.file("server.deb").display());
    let [off, on] = site.power_options();
    let output = site.accept(&arguments(&HOSTS, &["--yes", &package, &off, &on]), "")?;
    matching(output, 1, &["The step `create` has failed", "Passed: 1."])?;

    let report = site.report()?;
    let parts = [
        "| create | **failed** |",
        "| guests | not run |",
        "| node-add | skipped: needs a fourth node |",
        "the firewall of vm:101 has changed",
        "The end of the journal of ash-3",
    ];
    ensure!(parts.iter().all(|part| report.contains(part)), "{report}");
    ensure!(!report.contains("hunter2"), "the report has the command for the power");
    // The failed run has left a real cluster, which another run must not touch.
    std::fs::remove_file(site.file("report.md"))?;
    matching(site.accept(&arguments(&HOSTS, &["--yes"]), "")?, 1, &["it belongs to a cluster"])?;
    ensure!(site.report().is_err(), "the refused run has written a report");
    site.lab.host("n1")?.sh("qm status 101 | grep running").map(drop)
}

/// The second run has only the least that a run needs, apart from the second network.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_run_passes_twice_on_the_same_hosts() -> Result<()> {
    let site = Site::build("accept", 4, 1)?;
    let nodes = ["n1", "n2", "n3", "n4"];
    let [off, on] = site.power_options();
    let everything = arguments(&nodes, &["--witness", &destination("w1"), &off, &on]);
    matching(site.accept(&everything, "yes\n")?, 0, &["No step has failed"])?;
    let report = site.report()?;
    println!("{report}");
    // Only the stand-in can run a container on this machine.
    let mut skipped = report.lines().filter(|line| line.contains("| skipped"));
    ensure!(skipped.all(|line| line.starts_with("| container")), "a step was skipped");
    for name in nodes {
        judge(&site.lab, &[name])?;
        is_left_clean(&site.lab.host(name)?)?;
    }

    let output = site.accept(&arguments(&["n4", "n2", "n1"], &["--yes"]), "")?;
    matching(output, 0, &["No step has failed"])?;
    let report = site.report()?;
    println!("{report}");
    ensure!(report.contains("| host-away | skipped: needs --power-off and --power-on |"));
    Ok(())
}

fn is_left_clean(host: &Host<'_>) -> Result<()> {
    let left =
        host.sh("ls -d /var/lib/pvecm-acceptance .ssh/authorized_keys2 /etc/pve/firewall/* || :")?;
    ensure!(left.is_empty(), "the run has left {left} on {}", host.name());
    Ok(())
}
