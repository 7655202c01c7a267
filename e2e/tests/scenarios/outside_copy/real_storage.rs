//! A real NFS export and a real btrfs. Only a host with its own kernel may mount them, because a share
//! whose server is gone can hang the kernel.

use anyhow::{Result, ensure};
use pvecm_e2e::hosts::interfaces::{self, Layout};
use pvecm_e2e::{Host, Lab, Level, Options, agents, binaries};

use super::{ENABLE, RELEASE, return_disks, typed_from_paper};
use crate::server::refuses;
use crate::support::wait_for;

const EXPORT: &str =
    "mkdir -p /srv/pve; echo '/srv/pve *(rw,no_root_squash,insecure,fsid=7)' > /etc/exports
    modprobe nfsd; systemctl start nfs-server";
const STORAGE: &str =
    "nfs: nas\\n\\tpath /mnt/pve/nas\\n\\texport /srv/pve\\n\\tcontent backup\\n\\tserver";
const ADDRESSES: &str = "ip -4 -brief address | cut -d@ -f1 | awk '{print $1}' | sort";

fn lab(name: &str, nodes: &[&str]) -> Result<Lab> {
    let own_kernel = nodes.iter().map(|node| ((*node).to_owned(), Layout::Bond)).collect();
    let hosts = nodes.len().try_into()?;
    Lab::up(
        Options { hosts, own_kernel, level: Level::Hosts, ..Options::scenario(name) },
        &mut |_| (),
    )
}

fn mount_share(host: &Host<'_>, server: &str) -> Result<()> {
    host.sh(&format!(
        "printf '{STORAGE} {server}\\n' > /etc/pve/storage.cfg
         mkdir -p /mnt/pve/nas; mount -t nfs {server}:/srv/pve /mnt/pve/nas"
    ))
    .map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_typed_sheet_restores_from_nfs_and_a_silent_server_blocks_nothing() -> Result<()> {
    let lab = lab("copy-nfs", &["n1", "n2"])?;
    let n1 = lab.host("n1")?;
    let nas = lab.host("n2")?;
    nas.sh(EXPORT)?;
    interfaces::install(&n1)?;
    agents::put(&n1, &binaries::package()?)?;
    wait_for(&lab, "n1", "pvecmctl host-files show")?;
    n1.sh(&format!("qm create 100 --onboot 1; {EXPORT}"))?;
    mount_share(&n1, "10.49.0.1")?;
    refuses(&n1, ENABLE, "is served by 10.49.0.1, which is a node")?;
    n1.sh("umount /mnt/pve/nas")?;
    mount_share(&n1, "10.49.0.2")?;
    let sheet = n1.sh(&format!("{ENABLE} --sheet -"))?;

    n1.crash()?;
    lab.wipe("n1")?;
    n1.boot()?;
    let installed =
        "auto vmbr0\niface vmbr0 inet static\n\taddress 10.49.0.1/24\n\tbridge-ports nic0\n\n";
    interfaces::configure(&n1, Some("- - - - - nic0:mgmt nic1:net2"), installed)?;
    agents::put(&n1, &binaries::package()?)?;
    n1.write_file("/root/sheet.txt", typed_from_paper(&sheet).as_bytes(), 0o600)?;
    let commands = sheet.lines().filter_map(|line| line.strip_prefix("#      "));
    let commands: Vec<&str> = commands.filter(|it| it.contains("/mnt/copies")).collect();
    let [mkdir, mount, verify, restore] = commands[..] else { anyhow::bail!("{commands:?}") };
    n1.sh(&format!("{mkdir}; {mount}; {verify}"))?;
    a_wrong_card_is_rolled_back(&n1, restore)?;
    answer(&n1, restore, "y y nic0 none y")?;

    mount_share(&n1, "10.49.0.2")?;
    return_disks(&n1)?;
    n1.sh(&format!("{RELEASE} --yes; pvecmctl copy write; {verify}"))?;
    the_server_falls_silent(&lab, &n1, &nas)
}

/// Runs a command at a terminal with these answers, and returns its output.
fn answer(host: &Host<'_>, command: &str, answers: &str) -> Result<String> {
    let output = host.sh(&format!(
        "printf '%s\\n' {answers} | timeout 400 script --quiet --command '{command}' /dev/null"
    ))?;
    println!("{output}");
    Ok(output)
}

/// With a share mounted, the networking service takes no interface down.
fn a_wrong_card_is_rolled_back(host: &Host<'_>, restore: &str) -> Result<()> {
    let before = host.sh(&format!("{ADDRESSES}; ls /sys/class/net /sys/class/net/vmbr0/brif"))?;
    let output = answer(host, restore, "y y nic1 none y n")?;
    ensure!(output.contains("was rolled back"), "the wrong card was accepted");
    let after = host.sh(&format!("{ADDRESSES}; ls /sys/class/net /sys/class/net/vmbr0/brif"))?;
    ensure!(after == before, "the interfaces were\n{before}\nand are\n{after}");
    Ok(())
}

fn the_server_falls_silent(lab: &Lab, host: &Host<'_>, nas: &Host<'_>) -> Result<()> {
    nas.sh("iptables -I INPUT -s 10.49.0.1 -j DROP")?;
    // An agent checks the copy soon after its start.
    host.sh("qm set 100 --name meanwhile; systemctl restart pvecm-agent")?;
    let restarted = host.sh("systemctl show -p MainPID pvecm-agent")?;
    wait_for(lab, "n1", "pvecmctl doctor | tr -s ' \\n' ' ' | grep 'has not finished'")?;
    host.sh("grep -aq meanwhile /var/lib/pvecm-agent/history.db*")?;
    ensure!(
        host.sh("systemctl show -p MainPID pvecm-agent")? == restarted,
        "the agent has restarted"
    );
    nas.sh("iptables -D INPUT 1")?;
    wait_for(lab, "n1", "! pvecmctl doctor | grep OutsideCopyFailed")?;
    host.sh(
        "for copy in /mnt/pve/nas/*/*/*.tar; do pvecmctl copy verify $copy --sheet sheet.txt; done",
    )
    .map(drop)
}

/// The two file systems are in memory, so that they share no disk with the root.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_subvolume_beside_the_system_is_refused_unless_it_has_copies() -> Result<()> {
    let lab = lab("copy-btrfs", &["n1"])?;
    let n1 = lab.host("n1")?;
    agents::put(&n1, &binaries::package()?)?;
    n1.sh("modprobe --all loop btrfs; mkdir -p /run/images /mnt/system /mnt/other /var/lib/vz
           mount -t tmpfs images /run/images
           for name in system other; do
               truncate -s 200M /run/images/$name; mkfs.btrfs --quiet /run/images/$name
               mount -o loop /run/images/$name /mnt/$name; btrfs subvolume create /mnt/$name/copies
           done
           btrfs subvolume create /mnt/system/vz; mount --bind /mnt/system/vz /var/lib/vz
           printf 'btrfs: nas\\n\\tpath /mnt/system/copies\\n\\nbtrfs: usb\\n\\tpath /mnt/other/copies\\n' > /etc/pve/storage.cfg")?;
    refuses(&n1, ENABLE, "shares the disk loop0 with the system")?;
    n1.sh("pvecmctl copy enable usb; cp -r /mnt/other/copies/pvecm-copies /mnt/system/copies/")?;
    n1.sh(&format!(
        "{ENABLE} 2>&1 | grep Warning; echo edit > /etc/pve/mark; pvecmctl copy write | grep Wrote"
    ))?;
    wait_for(&lab, "n1", "pvecmctl doctor | grep CopyNotOutside")
}
