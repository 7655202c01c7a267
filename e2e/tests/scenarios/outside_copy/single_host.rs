//! A host that has only the agent's package.

use anyhow::{Result, ensure};
use pvecm_e2e::hosts::interfaces::Layout;
use pvecm_e2e::{Host, Lab, Options, agents, binaries};

use super::{
    COPIES, ENABLE, FILES, MOUNT, NO_GUEST_HAS_RUN, RELEASE, RESTORE, Saved, furnished,
    output_of_typing, return_disks, typed_from_paper, types,
};
use crate::server::refuses;
use crate::support::wait_for;

/// Stands in for a share that hangs: its newest copy is a pipe, so the writer's `open` never returns.
const HANG: &str = "mkdir -p /run/nas/pvecm-copies/$(cat directory)
    mkfifo /run/nas/pvecm-copies/$(cat directory)/2001-01-01_00-00-00_UTC.tar
    mount --bind /run/nas /mnt/pve/nas";
const ANSWER: &str = "pipe=$(echo /run/nas/*/*/*.tar); exec 3<> $pipe; rm $pipe";
const JOB: &str = r"printf 'vzdump: often\n\tschedule */1\n\tall 1\n\tstorage local\n\tprune-backups keep-last=1\n' > /etc/pve/jobs.cfg";
const CLUSTER_ID: &str = "grep -xE '[a-z2-7]{20}' /etc/pve/cluster-id";
/// HA keeps this guest stopped, although it has `onboot`.
const KEPT_STOPPED: &str =
    "echo 'onboot: 1' > /etc/pve/local/qemu-server/103.conf; ha-manager add vm:103 --state stopped";
const BACKUPS: &str = "ls /var/lib/vz/dump";

#[test]
fn a_wiped_host_is_restored_and_its_guest_waits() -> Result<()> {
    let lab = furnished(Options::scenario("copy-single"))?;
    let n1 = lab.host("n1")?;
    refuses(&n1, ENABLE, "/mnt/pve/nas is not mounted")?;
    n1.sh(MOUNT)?;
    n1.sh(&format!("systemctl stop pvescheduler; {JOB}"))?;
    n1.sh("qm create 101 --onboot 1 --memory 32 --scsi0 local:1")?;
    n1.sh(KEPT_STOPPED)?;
    let old_id = n1.sh(CLUSTER_ID)?;
    the_sheet_stays_out_of_a_log_and_is_listed(&lab, &n1)?;
    types(&n1, ENABLE)?;
    let mut saved = Saved::take(&n1, "copy-single")?;
    saved.sheet = typed_from_paper(&saved.sheet);
    let files = n1.sh(FILES)?;
    saved.put(&n1)?;
    let verified = output_of_typing(&n1, "pvecmctl copy verify /mnt/pve/nas --sheet sheet.txt")?;
    ensure!(verified.contains("A rehearsal has restored it"), "it was not rehearsed");
    wait_for(&lab, "n1", "pvecmctl doctor | tr -s ' \\n' ' ' | grep 'restored in a rehearsal'")?;
    refuses(&n1, &format!("{RESTORE} --yes"), "n1 has guests (100, 101, 103)")?;

    n1.crash()?;
    lab.wipe("n1")?;
    n1.boot()?;
    agents::put(&n1, &binaries::package()?)?;
    saved.put(&n1)?;
    n1.sh("mkdir -p /var/lib/vz/dump; cd /var/lib/vz/dump
           touch vzdump-qemu-100-2020_01_01-00_00_00.vma vzdump-qemu-100-2020_01_02-00_00_00.vma")?;
    let backups = n1.sh(BACKUPS)?;
    restores_all_but_the_cluster_id(&n1, &old_id)?;
    ensure!(n1.sh(FILES)? == files, "the files differ from\n{files}");
    waits_after_a_boot(&lab, &n1)?;
    n1.sh(&format!("mkdir -p /mnt/pve/nas; {MOUNT}"))?;
    return_disks(&n1)?;
    n1.sh("cd /var/lib/vz/images; mkdir 102; mv 101/* 102/vm-102-disk-0.raw")?;
    let list = n1.sh(&format!("{RELEASE} --dry-run"))?;
    for part in [
        "vm-101-disk-0.raw is missing",
        "n1 lists no backup of it",
        "vm-102-disk-0.raw on n1",
        "`onboot` (100)",
        "often` of jobs.cfg runs without the held guests (101)",
    ] {
        ensure!(list.contains(part), "{list}");
    }
    ensure!(n1.sh(BACKUPS)? == backups, "a job has run");
    starts_a_released_guest_after_its_backup(&lab, &n1)?;
    n1.sh("qm status 101 | grep stopped")?;
    wait_for(&lab, "n1", &format!("! {BACKUPS} | grep 2020"))?;
    n1.sh(&format!("! {BACKUPS} | grep qemu-101"))?;

    return_disks(&n1)?;
    types(&n1, RELEASE)?;
    wait_for(&lab, "n1", &format!("qm status 101 | grep running && {BACKUPS} | grep qemu-101"))?;
    wait_for(&lab, "n1", "pvecmctl copy verify /mnt/pve/nas/pvecm-copies/* --sheet sheet.txt")?;
    wait_for(&lab, "n1", "pvecmctl doctor")?;
    n1.sh("grep 'state stopped' /etc/pve/ha/resources.cfg; qm status 103 | grep stopped")?;
    n1.sh("systemctl show -p ExecStop pvecm-agent-held-guests | grep stopall
           systemctl is-active pvecm-agent-held-guests")
        .map(drop)
}

/// The two locks stand in for a backup that begins between the release and the guest's start.
fn starts_a_released_guest_after_its_backup(lab: &Lab, host: &Host<'_>) -> Result<()> {
    host.sh("systemd-run --unit=backup flock /run/vzdump.lock sleep infinity")?;
    host.sh("qm set 100 --lock backup")?;
    refuses(host, &format!("{RELEASE} --yes"), "these guests stay held: 101")?;
    wait_for(lab, "n1", "journalctl -u pvecm-agent-start-released | grep lock")?;
    host.sh("qm status 100 | grep stopped; qm unlock 100; systemctl stop backup")?;
    wait_for(lab, "n1", "qm status 100 | grep running")
}

/// The second run keeps the key.
fn the_sheet_stays_out_of_a_log_and_is_listed(lab: &Lab, host: &Host<'_>) -> Result<()> {
    for _twice in 0..2 {
        host.sh(&format!("{ENABLE} > log 2>&1; ! grep -e AGE-SECRET -e 'Line 1' log"))?;
    }
    host.sh("test $(stat --format=%a pvecm-sheet-*.txt) = 600")?;
    wait_for(lab, host.name(), "pvecmctl doctor | grep SheetOnNode")?;
    host.sh("mv pvecm-sheet-*.txt sheet.txt").map(drop)
}

/// Only pmxcfs writes that file, so the new installation keeps its own ID.
fn restores_all_but_the_cluster_id(host: &Host<'_>, old_id: &str) -> Result<()> {
    let printed = output_of_typing(host, RESTORE)?;
    let new_id = host.sh(CLUSTER_ID)?;
    ensure!(new_id != old_id, "the new installation has the old ID");
    for id in [old_id.trim(), new_id.trim()] {
        ensure!(printed.contains(id), "the output does not name the ID {id}");
    }
    refuses(host, "pvecmctl files restore /etc/pve/cluster-id --yes", "pmxcfs")
}

/// An upgrade of pve-manager restarts pvescheduler, and waits for that.
fn waits_after_a_boot(lab: &Lab, host: &Host<'_>) -> Result<()> {
    host.power_off()?;
    host.power_on()?;
    wait_for(
        lab,
        "n1",
        "systemctl is-active pve-cluster pvestatd && timeout 20 systemctl restart pvescheduler",
    )?;
    agents::put(host, &binaries::package()?)?;
    host.sh("systemctl restart pve-cluster")?;
    wait_for(lab, "n1", "pvecmctl doctor | grep 'Guests and their jobs are held'")?;
    host.sh(NO_GUEST_HAS_RUN).map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_share_that_is_unmounted_or_hangs_is_a_problem_and_blocks_nothing() -> Result<()> {
    let lab = furnished(Options::scenario("copy-share"))?;
    let n1 = lab.host("n1")?;
    n1.sh(&format!("{MOUNT}; {ENABLE}; ls /mnt/pve/nas/* > directory; umount /mnt/pve/nas"))?;
    let is_listed = |text: &str| {
        wait_for(
            &lab,
            "n1",
            &format!(
                "pvecmctl doctor > report || tr -s ' \\n' ' ' < report | grep '{text}'; grep WRONG report"
            ),
        )?;
        n1.sh("cat report").map(|report| println!("{report}"))
    };
    is_listed("nas is not mounted")?;
    ensure!(n1.sh("ls -A /mnt/pve/nas")?.trim().is_empty(), "a file went to the root disk");
    let agent = n1.sh("systemctl show -p MainPID pvecm-agent")?;
    n1.sh(HANG)?;
    is_listed("has not finished")?;
    n1.sh("qm set 100 --name meanwhile")?;
    wait_for(&lab, "n1", "grep -aq meanwhile /var/lib/pvecm-agent/history.db")?;
    ensure!(n1.sh("systemctl show -p MainPID pvecm-agent")? == agent, "the agent has restarted");
    n1.sh(ANSWER)?;
    wait_for(&lab, "n1", &format!("{COPIES}; pvecmctl doctor"))
}

/// The storage is ext4 on a host with its own kernel, which loses what it has not synced.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_power_cut_during_a_write_leaves_the_earlier_copies_whole() -> Result<()> {
    let own_kernel = vec![("n1".to_owned(), Layout::Bond)];
    let lab = furnished(Options { own_kernel, ..Options::scenario("copy-power") })?;
    let n1 = lab.host("n1")?;
    n1.sh("mkfs.ext4 nas.img 16M")?;
    let mount = "modprobe loop; mount -o loop nas.img /mnt/pve/nas";
    let unfinished = "/mnt/pve/nas/*/*/.pvecm-*";
    // The image is on the system disk, which only a storage that already has copies may be.
    n1.sh(&format!(
        "systemctl disable --now pvecm-agent; {MOUNT}; {ENABLE} --sheet sheet.txt; cp -r /mnt/pve/nas/* /tmp
         umount /mnt/pve/nas; {mount}; cp -r /tmp/pvecm-copies /mnt/pve/nas; sync"
    ))?;
    n1.sh("head -c 900000 /dev/urandom > /etc/pve/large; pvecmctl copy write")?;
    let earlier = n1.sh(COPIES)?;
    // The writer has the lowest priority, so the loop sees its temporary file.
    n1.sh(&format!(
        "echo 1 > /etc/pve/edit; chrt --idle 0 pvecm-agent copy write > /dev/null 2>&1 &
         timeout 120 bash -c 'exec 9<> <(:); until compgen -G \"{unfinished}\"; do read -t 0.001 -u 9; done
         kill -STOP $0' $!; ls {unfinished}"
    ))?;
    n1.crash()?;
    n1.boot()?;
    n1.sh(mount)?;
    ensure!(
        earlier.lines().count() == 2 && n1.sh(COPIES)? == earlier,
        "the copies differ from {earlier}"
    );
    n1.sh(&format!(
        "echo 2 > /etc/pve/edit; pvecmctl copy write
         for copy in $({COPIES}); do pvecmctl copy verify $copy --sheet sheet.txt; done; ! ls {unfinished}"
    ))
    .map(drop)
}
