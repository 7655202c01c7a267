//! A lab host after its first boot: its own keys, a filled /etc/pve, and the files of an overlay.

use std::collections::BTreeSet;
use std::fs;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::{Lab, Level, Options, binaries, wait_until};

use crate::support::{apply_sample, lab, wait_ready};

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn every_host_has_its_own_ssh_keys_and_certificate() -> Result<()> {
    let options = Options { level: Level::Hosts, hosts: 2, ..Options::scenario("first-boot") };
    let lab = Lab::up(options, &mut |_| ())?;
    let mut keys = BTreeSet::new();
    for host in lab.hosts() {
        host.sh("cd /etc/pve; openssl verify -CAfile pve-root-ca.pem local/pve-ssl.pem; test -d \
                 qemu-server/; grep . /root/.ssh/authorized_keys | cmp - /root/.ssh/id_rsa.pub")?;
        let bodies =
            host.sh("grep -ho 'AAAA[^ ]*' /root/.ssh/id_rsa.pub /etc/pve/local/ssh_known_hosts")?;
        keys.extend(bodies.lines().map(str::to_owned));
    }
    ensure!(keys.len() == 4, "the hosts share a key: {keys:?}");
    Ok(())
}

/// `PVECM_PMXCFS` supplies only the binary.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_node_has_the_libraries_of_a_real_pmxcfs() -> Result<()> {
    let options = Options { level: Level::Hosts, hosts: 1, ..Options::scenario("libraries") };
    let lab = Lab::up(options, &mut |_| ())?;
    let installed = lab.host("n1")?.run(&["/sbin/ldconfig", "--print-cache"])?;
    for library in ["libfuse.so.2", "libglib-2.0.so.0", "libsqlite3.so.0", "librrd.so.8"] {
        ensure!(installed.contains(library), "n1 lacks {library}");
    }
    Ok(())
}

/// A removed node has an empty pmxcfs database until pveproxy starts again.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_cluster_forms_on_hosts_with_an_empty_database() -> Result<()> {
    let lab = lab("empty-database")?;
    for host in lab.hosts() {
        host.sh("systemctl stop pve-cluster; rm /var/lib/pve-cluster/config.db*; systemctl \
                 start pve-cluster; test ! -e /etc/pve/priv")?;
    }
    apply_sample(&lab, "three-nodes.yaml")?;
    wait_ready(&lab, Duration::from_secs(120)).map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_overlay_adds_and_replaces_files_on_every_host() -> Result<()> {
    // The overlay adds a new file, and replaces one of Debian's and one of the lab's.
    let paths = ["opt/new/file", "etc/issue", "etc/tmpfiles.d/lab.conf"];
    let overlay = tempfile::tempdir()?;
    for path in paths.map(|path| overlay.path().join(path)) {
        fs::create_dir_all(path.parent().unwrap_or(&path))?;
        fs::write(path, "# overlay\n")?;
    }
    let name = Options::scenario("overlay").name;
    let mut holder = Command::new(binaries::own()?)
        .args(["up", "--bound", "--bare", "--hosts", "1", "--witnesses", "1", "--name", &name])
        .env("PVECM_HOST_OVERLAY", overlay.path())
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()?;
    let read = format!("cd /; cat {}; echo changed >etc/issue", paths.join(" "));
    for host in ["n1", "w1"] {
        let seen = wait_until(Duration::from_secs(120), &format!("{host} to be on"), || {
            let lab = Lab::open(&name).map_err(|error| format!("{error:#}"))?;
            let host = lab.host(host).map_err(|error| format!("{error:#}"))?;
            host.wait_until_booted()
                .and_then(|()| host.sh(&read))
                .map_err(|error| format!("{error:#}"))
        })?;
        ensure!(seen == "# overlay\n".repeat(paths.len()), "{host} has: {seen}");
    }
    ensure!(fs::read_to_string(overlay.path().join("etc/issue"))? == "# overlay\n");
    drop(holder.stdin.take());
    ensure!(holder.wait()?.success(), "the lab did not come up or go down");
    Ok(())
}
