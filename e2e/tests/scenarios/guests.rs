//! Guests that run: no restore harms one, and none goes missing unnoticed. The administrator here
//! says yes to every question and follows every hint.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::judge::{excuse_kills, remember_guests};
use pvecm_e2e::{Host, Lab, wait_until};
use serde_json::{Value, json};

use crate::approval::plugin;
use crate::server::refuses;
use crate::support::{
    CLUSTER, HOSTS, assert_no_alarm, delete_node_directory, faults, formed, judge, start_container,
    wait_for,
};

/// A guest's problem is listed only after it has outlasted a migration's last steps.
const REPORTED_WITHIN: Duration = Duration::from_secs(75);

#[test]
fn a_running_guest_survives_restores_and_the_deletion_of_its_directory() -> Result<()> {
    let lab = formed("guests")?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let n3 = lab.host("n3")?;
    lab.on_every_host(|host| host.sh("ip link add vmbr0 up type bridge").map(drop))?;
    n2.sh("qm create 101 --name web --memory 32 --net0 virtio,bridge=vmbr0; qm start 101")?;
    n3.sh(&start_container(301, r"hostname: db\nnet0: name=eth0,bridge=vmbr0"))?;
    let before_migration = recorded_moment(&lab, "301")?;
    // A guest without an operating system never confirms a hot-unplug, so it is stopped first.
    n2.sh("qm stop 101; qm set 101 --delete net0; qm start 101")?;
    n2.sh("qm set 101 --cores 64; qm migrate 101 n3 --online")?;

    // A restore that moved the configuration back would let n2 start the guest a second time.
    try_restore(&n1, &format!("/etc/pve/nodes --at '{before_migration}' --delete"))?;
    n2.sh("! qm start 101")?;
    n3.sh("qm status 101 | grep running; ! grep cores /etc/pve/local/qemu-server/101.conf")?;
    n3.sh("qm status 101 --verbose | grep tap101i0")?;
    remember_guests(lab.state(), &n3)?;
    judge(&lab, &HOSTS)?;
    assert_no_alarm(&lab)?;

    // A history may miss a version that lasts less than two seconds. A command records it at once.
    lab.on_every_host(|host| host.sh("pvecm-agent files log 101").map(drop))?;
    delete_node_directory(&n1, "n3")?;
    let deletion = wait_for_problem(&lab, "FilesDeleted")?.to_string();
    ensure!(deletion.contains("guest 101") && deletion.contains("guest 301"), "{deletion}");
    let authority = n1.sh("cat /etc/pve/pve-root-ca.pem")?;
    repair_and_follow_its_hint(&lab)?;
    ensure!(n1.sh("cat /etc/pve/pve-root-ca.pem")? == authority, "the CA was replaced");
    judge(&lab, &HOSTS)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_restore_spares_a_locked_guest_and_a_new_guest_with_an_old_id() -> Result<()> {
    let lab = formed("guests-locks")?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    n2.sh("qm create 101 --cores 2; qm start 101")?;
    recorded_moment(&lab, "101")?;
    n2.sh("qm set 101 --cores 64")?;
    wait_for(&lab, "n1", "pvecm-agent files show 101 | grep 'cores: 64'")?;
    n2.sh("systemd-run --unit=backup --setenv=STANDIN_TASK_SECONDS=20 vzdump 101")?;
    wait_for(&lab, "n1", "grep 'lock: backup' /etc/pve/nodes/n2/qemu-server/101.conf")?;
    try_restore(&n1, "101")?;
    n2.sh("grep 'lock: backup' /etc/pve/local/qemu-server/101.conf")?;
    wait_for(&lab, "n2", "! systemctl is-active backup")?;
    n2.sh("STANDIN_TASK_SECONDS=4 qm snapshot 101 daily")?;

    // The last edit is the wrong number of cores, and not one of the tasks after it.
    try_restore(&n1, "101")?;
    n2.sh("cd /etc/pve/local/qemu-server; grep -x 'cores: 2' 101.conf; ! grep lock: 101.conf")?;

    n2.sh("qm create 106 --name old")?;
    let before_destruction = recorded_moment(&lab, "106")?;
    n2.sh("qm destroy 106; qm create 106 --name new; qm start 106")?;
    remember_guests(lab.state(), &n2)?;
    let refusal = try_restore(&n1, &format!("106 --at '{before_destruction}'"))?;
    ensure!(refusal.contains("--as-id"), "{refusal}");
    judge(&lab, &HOSTS)?;
    assert_no_alarm(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_restore_takes_back_settings_and_leaves_the_volumes() -> Result<()> {
    let lab = formed("guests-settings")?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let file = "/etc/pve/local/qemu-server/101.conf";
    n2.sh("qm create 101 --memory 512 --scsi1 local:1; qm start 101")?;
    let at_first = recorded_moment(&lab, "101")?;
    // A history that only polls can miss a version that lasts less than two seconds.
    let record = || lab.on_every_host(|host| host.sh("pvecm-agent files log 101").map(drop));
    let change = |command: &str| n2.sh(command).and_then(|_| record());
    change("qm set 101 --memory 64 --delete scsi1")?;
    change("qm disk move 101 scsi0 nas")?;

    // The guest's own node calls `qm` without SSH.
    let printed = try_restore(&n2, "101")?;
    for part in ["In effect now: memory, scsi1.", "scsi0 keeps the volume nas:"] {
        ensure!(printed.contains(part), "{printed}");
    }
    n2.sh(&format!("grep scsi1 /run/pve-standin/101.hardware; ! grep PENDING {file}"))?;
    record()?;

    change("qm set 101 --memory 64; qm stop 101; qm start 101")?;
    let printed = try_restore(&n1, "101")?;
    ensure!(printed.contains("Waiting for its next start: memory."), "{printed}");

    change("qm suspend 101 --todisk 1")?;
    ensure!(try_restore(&n1, &format!("101 --at '{at_first}'"))?.contains("is hibernated"));
    change("qm start 101; qm stop 101; qmrestore $(vzdump 101) 101 --force 1; qm start 101")?;
    ensure!(try_restore(&n1, "101")?.contains("was restored from a backup"));

    n2.sh("qm create 102")?;
    recorded_moment(&lab, "102")?;
    n2.sh("qm destroy 102")?;
    ensure!(try_restore(&n1, "102")?.contains("was destroyed, which has deleted its disks"));

    n2.sh("qm migrate 101 n3 --online")?;
    remember_guests(lab.state(), &lab.host("n3")?)?;
    judge(&lab, &HOSTS)?;
    assert_no_alarm(&lab)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_restore_after_a_failed_unplug_claims_no_disk_that_the_process_lacks() -> Result<()> {
    let lab = formed("guests-unplug")?;
    let n2 = lab.host("n2")?;
    let has_disk = || n2.sh("qm status 101 --verbose").map(|status| status.contains("\tscsi1:"));
    // A guest with this name does not answer, so it keeps the controller of a disk that QEMU has dropped.
    n2.sh("echo 'name: noacpi' > /etc/pve/local/qemu-server/101.conf
           qm set 101 --memory 32 --scsihw virtio-scsi-pci --boot order=virtio0 \
               --virtio0 local:0.01 --scsi1 local:0.01
           qm start 101")?;
    wait_for(&lab, "n2", "pvecm-agent files show 101 | grep scsi1")?;
    ensure!(has_disk()?, "the guest has started without scsi1");
    refuses(&n2, "qm set 101 --delete scsi1", "hotplug problem")?;
    wait_for(&lab, "n2", "pvecm-agent files show 101 | grep 'delete: scsi1'")?;

    let printed = try_restore(&n2, "101")?;
    let lists_disk = |heading: &str| {
        printed.lines().any(|line| line.trim().starts_with(heading) && line.contains("scsi1"))
    };
    ensure!(!has_disk()?, "the process has the disk again");
    ensure!(
        !lists_disk("In effect now") && lists_disk("Not confirmed by its process"),
        "{printed}"
    );
    n2.sh("qm stop 101; qm start 101")?;
    ensure!(has_disk()?, "a start has not brought the disk back");
    judge(&lab, &HOSTS)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_restore_leaves_a_container_its_dhcp_client() -> Result<()> {
    let lab = formed("guests-dhcp")?;
    let n2 = lab.host("n2")?;
    let interface = "name=eth0,bridge=vmbr0,host-managed=1,hwaddr=BC:24:11:00:03:01";
    n2.sh(&format!("pct create 301 --net0 {interface},ip=dhcp; pct start 301"))?;
    recorded_moment(&lab, "301")?;
    n2.sh(&format!("pct set 301 --net0 {interface},ip=192.0.2.9/24"))?;
    wait_for(&lab, "n2", "pvecm-agent files show 301 | grep 192.0.2.9")?;

    try_restore(&n2, "301")?;
    wait_for(&lab, "n2", "! systemctl list-units --no-legend 'run-*.service' | grep pct")?;
    n2.sh("grep -x sleep /proc/$(cat /var/lib/lxc/301/hook/dhclient4-eth0.pid)/comm")?;
    judge(&lab, &HOSTS)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_guest_that_runs_twice_is_reported_and_a_long_migration_is_not() -> Result<()> {
    let lab = formed("guests-twice")?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    n1.sh("qm create 101; qm start 101")?;
    let seconds = REPORTED_WITHIN.as_secs();
    n1.sh(&format!("STANDIN_TASK_SECONDS={seconds} qm migrate 101 n2 --online"))?;
    assert_no_alarm(&lab)?;

    n1.sh("mv /etc/pve/nodes/n2/qemu-server/101.conf /etc/pve/local/qemu-server/")?;
    wait_for_problem(&lab, "GuestWithoutConfig")?;
    n1.sh("qm start 101")?;
    let twice = wait_for_problem(&lab, "GuestRunsTwice")?;
    ensure!(twice.to_string().contains("shut guest 101 down on n2"), "{twice}");
    n2.sh("systemctl stop guest-101")?;
    excuse_kills(lab.state(), &n2)?;
    wait_for_no_problem(&lab)
}

/// Waits until the history of n1 has a new guest. Returns a time after that version, and before any
/// later write.
fn recorded_moment(lab: &Lab, id: &str) -> Result<String> {
    wait_for(lab, "n1", &format!("pvecm-agent files show {id} | grep net0"))?;
    // pmxcfs stamps its writes with whole seconds.
    Ok(lab.host("n1")?.sh("sleep 1; date '+%F %T'; sleep 1")?.trim().to_owned())
}

/// Runs a restore that may refuse, and returns what it has printed.
fn try_restore(host: &Host<'_>, arguments: &str) -> Result<String> {
    let command = format!("pvecm-agent files restore {arguments} --yes");
    let output = host.exec(&["sh", "-c", &command])?;
    let printed = format!("$ {command}\n{}{}", output.stdout, output.stderr);
    ensure!(output.code != 2, "the command line is wrong: {printed}");
    ensure!(!printed.contains("does not answer"), "all agents run, but {printed}");
    println!("{printed}");
    Ok(printed)
}

/// `repair` restores the guests. The other files never pass through the API, so it prints a command.
fn repair_and_follow_its_hint(lab: &Lab) -> Result<()> {
    let output = plugin(lab, &lab.control_plane()?.kubeconfig(), &["repair", CLUSTER, "--yes"])?;
    let printed = format!("{}{}", output.stdout, output.stderr);
    println!("$ kubectl pvecm repair\n{printed}");
    ensure!(!printed.contains(": Healthy"), "files are still missing");
    lab.host("n3")?.sh("qm status 101; pct status 301")?;

    let words = printed.split_whitespace().collect::<Vec<_>>().join(" ");
    let hint = words.rsplit_once("`pvecm-agent files restore ").map(|(_, hint)| hint);
    let hint = hint.and_then(|hint| hint.split_once("` on "));
    let (arguments, rest) = hint.context("repair names no command and node")?;
    let node = HOSTS.into_iter().find(|name| rest.starts_with(name)).context("no such node")?;
    try_restore(&lab.host(node)?, arguments)?;
    wait_for_no_problem(lab)
}

fn wait_for_problem(lab: &Lab, code: &str) -> Result<Value> {
    let problem = wait_until(REPORTED_WITHIN, code, || {
        let problems = faults(lab, "problems").map_err(|error| format!("{error:#}"))?;
        let found = problems.iter().find(|problem| problem["code"] == code);
        found.cloned().ok_or_else(|| json!(problems).to_string())
    })?;
    println!("{problem:#}");
    Ok(problem)
}

fn wait_for_no_problem(lab: &Lab) -> Result<()> {
    wait_until(REPORTED_WITHIN, "all problems to end", || match faults(lab, "problems") {
        Ok(problems) if problems.is_empty() => Ok(()),
        other => Err(format!("{other:?}")),
    })
}
