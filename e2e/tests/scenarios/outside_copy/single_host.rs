//! A host that has only the agent's package.

use anyhow::{Result, ensure};
use pvecm_e2e::hosts::interfaces::Layout;
use pvecm_e2e::{Host, Lab, Level, Options, agents, binaries};

use super::{
    COPIES, ENABLE, FILES, MOUNT, NO_GUEST_HAS_RUN, RELEASE, RESTORE, Saved, furnish, types,
};
use crate::server::refuses;
use crate::support::wait_for;

/// Stands in for a share that hangs: its newest copy is a pipe, so the writer's `open` never returns.
const HANG: &str = "mkdir -p /run/nas/pvecm-copies/$(cat directory)
    mkfifo /run/nas/pvecm-copies/$(cat directory)/2001-01-01_00-00-00_UTC.tar
    mount --bind /run/nas /mnt/pve/nas";
const ANSWER: &str = "pipe=$(echo /run/nas/*/*/*.tar); exec 3<> $pipe; rm $pipe";

fn furnished(options: Options) -> Result<Lab> {
    let lab = Lab::up(Options { hosts: 1, level: Level::Hosts, ..options }, &mut |_| ())?;
    furnish(&lab.host("n1")?)?;
    agents::put(&lab.host("n1")?, &binaries::package()?)?;
    wait_for(&lab, "n1", "pvecmctl host-files show")?;
    Ok(lab)
}

#[test]
fn a_wiped_host_is_restored_and_its_guest_waits() -> Result<()> {
    let lab = furnished(Options::scenario("copy-single"))?;
    let n1 = lab.host("n1")?;
    refuses(&n1, ENABLE, "/mnt/pve/nas is not mounted")?;
    n1.sh(MOUNT)?;
    types(&n1, ENABLE)?;
    let (saved, files) = (Saved::take(&n1, "copy-single")?, n1.sh(FILES)?);
    saved.put(&n1)?;
    types(&n1, "pvecmctl copy verify copy.tar --sheet sheet.txt")?;
    refuses(&n1, &format!("{RESTORE} --yes"), "n1 has guests (100)")?;

    n1.crash()?;
    lab.wipe("n1")?;
    n1.boot()?;
    agents::put(&n1, &binaries::package()?)?;
    saved.put(&n1)?;
    types(&n1, RESTORE)?;
    ensure!(n1.sh(FILES)? == files, "the files differ from\n{files}");
    waits_after_a_boot(&lab, &n1)?;
    n1.sh(&format!("mkdir -p /mnt/pve/nas; {MOUNT}"))?;
    types(&n1, RELEASE)?;
    wait_for(&lab, "n1", "qm status 100 | grep running")?;
    wait_for(&lab, "n1", "pvecmctl copy verify /mnt/pve/nas/pvecm-copies/* --sheet sheet.txt")?;
    wait_for(&lab, "n1", "pvecmctl doctor")
}

/// The hold also outlasts a time without /etc/pve.
fn waits_after_a_boot(lab: &Lab, host: &Host<'_>) -> Result<()> {
    host.power_off()?;
    host.power_on()?;
    let waits = "systemctl status pve-guests | grep '[0-9] sleep 2'";
    wait_for(lab, "n1", waits)?;
    host.sh("systemctl stop pve-cluster")?;
    wait_for(lab, "n1", &format!("{waits} > pause"))?;
    wait_for(lab, "n1", &format!("{waits} | grep -vFf pause"))?;
    host.sh("systemctl start pve-cluster")?;
    wait_for(lab, "n1", "pvecmctl doctor | grep 'No guest starts by itself'")?;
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
    let (mount, unfinished) =
        ("modprobe loop; mount -o loop nas.img /mnt/pve/nas", "/mnt/pve/nas/*/*/.pvecm-*");
    n1.sh(&format!("systemctl disable --now pvecm-agent; {mount}; {ENABLE}; sync"))?;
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
