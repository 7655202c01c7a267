//! The agent restores each copy on a second pmxcfs, and the host notices nothing of that.

use anyhow::{Result, ensure};
use pvecm_e2e::hosts::interfaces::Layout;
use pvecm_e2e::{Host, Lab, Options};

use super::{ENABLE, MOUNT, SECRET, furnished};
use crate::server::refuses;
use crate::support::wait_for;

const REPORT: &str = "pvecmctl doctor | tr -s ' \\n' ' '";
/// The first pmxcfs is the host's own.
const SECOND_PMXCFS: &str = "pgrep --exact pmxcfs | grep -vx $(cat /run/pve-cluster.pid)";
/// What a rehearsal must leave as it was.
const STATE: &str = "cat /run/pve-cluster.pid /etc/pve/cluster-id /etc/hosts; hostname; ls /etc/pve /etc/corosync
    pvecmctl files log -n 1; qm status 100; findmnt --noheadings --types fuse,fuse.pmxcfs,ramfs --output target
    lsns --noheadings --type pid --output type; cat /proc/[0-9]*/mountinfo | grep -c '/var/lib .* ramfs' || true";

fn enabled(options: Options) -> Result<Lab> {
    let lab = furnished(options)?;
    lab.host("n1")?.sh(&format!("{MOUNT}; {ENABLE} --sheet /run/sheet.txt"))?;
    wait_for(&lab, "n1", &format!("{REPORT} | grep 'restored in a rehearsal'"))?;
    Ok(lab)
}

/// pmxcfs limits a file to 1 MiB, and the list of the held guests has this guest's name.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_copy_that_does_not_restore_is_a_problem_that_names_the_file() -> Result<()> {
    let own_kernel = vec![("n1".to_owned(), Layout::Bond)];
    let lab = enabled(Options { own_kernel, ..Options::scenario("rehearsal-fails") })?;
    let n1 = lab.host("n1")?;
    let guest = "/etc/pve/local/qemu-server/999.conf";
    n1.sh(&format!("(printf 'name: '; head -c 600000 /dev/zero | tr '\\0' '\"') > /run/guest; cp /run/guest {guest}"))?;
    // An upgrade of pmxcfs makes the unit rehearse.
    n1.sh("touch /usr/bin/pmxcfs; systemctl start pvecm-agent-copy")?;
    let named = "cannot write /etc/pve/pvecm-held-guests.part-2.json";
    wait_for(&lab, "n1", &format!("{REPORT} | grep '{named}.*CopyRehearsalFailed'"))?;
    refuses(&n1, "pvecmctl copy verify /mnt/pve/nas --sheet /run/sheet.txt", named)?;
    n1.sh(&format!("rm {guest}; systemctl start pvecm-agent-copy"))?;
    wait_for(&lab, "n1", &format!("{REPORT} | grep 'restored in a rehearsal'"))
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_rehearsal_that_hangs_or_is_killed_leaves_nothing() -> Result<()> {
    let lab = enabled(Options::scenario("rehearsal-hangs"))?;
    let n1 = lab.host("n1")?;
    n1.sh("systemctl stop pvecm-agent; qm set 100 --delete net0; qm start 100
           for id in $(seq 1000 3000); do echo 'cores: 1' > /etc/pve/local/qemu-server/$id.conf; done")?;
    refuses(&n1, "pvecm-agent copy rehearse n1", "only the agent runs this")?;
    let before = n1.sh(STATE)?;
    for (end, says) in [
        ("kill -KILL $(systemctl show --value -p MainPID write)".to_owned(), ""),
        (format!("kill -KILL $({SECOND_PMXCFS})"), "/etc/pve/"),
        (
            "timeout 300 sh -c 'while systemctl -q is-active write; do sleep 1; done'".to_owned(),
            "240 s",
        ),
    ] {
        hang_in_a_write(&n1)?;
        n1.sh(&end)?;
        wait_for(&lab, "n1", &format!("! {SECOND_PMXCFS} && ! pgrep -f 'copy [r]ehearse'"))?;
        wait_for(
            &lab,
            "n1",
            &format!("! systemctl is-active write && grep '{says}' /run/write.log"),
        )?;
        let after = n1.sh(STATE)?;
        ensure!(after == before, "after `{end}`:\n{after}\ninstead of:\n{before}");
    }
    let places =
        "/etc /root /tmp /var --exclude-dir=pve --exclude='config.db*' --exclude=history.db";
    n1.sh(&format!(
        "! grep -rlsD skip {SECRET} {places}; test $(find /var -name config.db | wc -l) = 1"
    ))?;
    n1.sh("pvecmctl copy write | grep 'A rehearsal has restored it'; systemctl start pvecm-agent")
        .map(drop)
}

/// Stops the second pmxcfs while the restore waits for it. systemd must not do the cleaning up.
fn hang_in_a_write(host: &Host<'_>) -> Result<()> {
    host.write_file(
        "/run/stop",
        format!(
            "until pid=$({SECOND_PMXCFS}) && test -e /proc/$pid/root/etc/pve/pvecm-guests-held; do
               sleep 0.01
             done
             kill -STOP $pid"
        )
        .as_bytes(),
        0o700,
    )?;
    host.sh("rm -f /run/write.log; systemd-run --collect --unit=write -p KillMode=process -p StandardOutput=file:/run/write.log \
               pvecm-agent copy write
             timeout 60 sh /run/stop")
        .map(drop)
}
