//! A cluster with a workstation that reboots its nodes over SSH.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use pvecm_e2e::{Host, Lab, Options, wait_until};
use serde_json::{Value, json};

use crate::ssh::workstation::{allow_login, install_plugin};
use crate::support::{CLUSTER, apply, cluster_of, for_own_kernels, get, wait_for, wait_ready};

pub const SOON: Duration = Duration::from_secs(180);
pub const REBOOT: &str = "--yes -- ssh root@{address} reboot";
pub const DRAIN: &str = "--drain 'ssh root@{address} pvenode migrateall {target} --maxworkers 1'";

/// Forms a cluster of these nodes. The workstation is `w1`.
pub fn up(options: Options, members: &[&str]) -> Result<Lab> {
    let lab = Lab::up(Options { witnesses: 1, ..options }, &mut |_| ())?;
    let links = json!([{"number": 0, "network": "10.50.0.0/24"}]);
    let mut cluster = for_own_kernels(cluster_of(&lab, &links));
    cluster["spec"]["nodes"] = members.iter().map(|name| json!({"name": name})).collect();
    apply(&lab, &cluster)?;
    wait_ready(&lab, SOON)?;
    install_plugin(&lab)?;
    allow_login(&lab, members)?;
    Ok(lab)
}

/// A lab host that reboots stays off. This switches each on again after `downtime` while `work` runs, and
/// returns their names in that order.
pub fn with_reboots(
    lab: &Lab,
    downtime: Duration,
    work: impl FnOnce() -> Result<()> + Send,
) -> Result<Vec<String>> {
    let mut running = lab.hosts();
    running.retain(|host| host.is_on().unwrap_or(false));
    std::thread::scope(|scope| {
        let work = scope.spawn(work);
        let mut rebooted = Vec::new();
        while !work.is_finished() {
            for host in &running {
                if !host.is_on()? {
                    std::thread::sleep(downtime);
                    host.boot()?;
                    rebooted.push(host.name().to_owned());
                }
            }
            std::thread::sleep(Duration::from_millis(200));
        }
        work.join().map_err(|_| anyhow!("the command panicked"))?.map(|()| rebooted)
    })
}

/// Starts the plugin on the workstation, to be killed with [`kill_plugin`].
pub fn start_plugin(lab: &Lab, arguments: &str) -> Result<()> {
    let script =
        format!("kubectl-pvecm {arguments} </dev/null >plugin.log 2>&1 & echo $! >plugin.pid");
    lab.host("w1")?.sh(&script).map(drop)
}

/// Kills that plugin, which must still run.
pub fn kill_plugin(lab: &Lab) -> Result<()> {
    println!("{}", lab.host("w1")?.sh("kill -KILL $(cat plugin.pid); cat plugin.log")?);
    Ok(())
}

/// Waits until a field of `status.maintenance` has this value.
pub fn wait_for_maintenance(lab: &Lab, field: &str, value: &Value) -> Result<()> {
    wait_until(SOON, &format!("the maintenance to have {field}: {value}"), || {
        let cluster = get(lab, &["pvecluster", CLUSTER]).map_err(|error| format!("{error:#}"))?;
        let held = &cluster["status"]["maintenance"];
        if held[field] == *value { Ok(()) } else { Err(held.to_string()) }
    })
}

/// Waits until the plan of a run has this phrase. The agents need some seconds to report a new guest.
pub fn wait_for_plan(lab: &Lab, arguments: &str, phrase: &str) -> Result<()> {
    wait_for(
        lab,
        "w1",
        &format!("kubectl-pvecm maintenance each --dry-run {arguments} | grep \"{phrase}\""),
    )
}

/// Starts a virtual machine whose disk is on a shared storage.
pub fn add_shared_guest(host: &Host<'_>, id: u32, options: &str) -> Result<()> {
    let script = format!(
        "grep -qs nas /etc/pve/storage.cfg || printf '\\ndir: nas\\n\\tpath /mnt/nas\\n\\tshared 1\\n' >> /etc/pve/storage.cfg
         qm create {id} --memory 32 --scsi0 nas:1 {options}; qm set {id} --delete net0; qm start {id}"
    );
    host.sh(&script).map(drop)
}

/// Fails unless each node has a process for exactly these guests.
pub fn require_running(lab: &Lab, expected: &[(&str, &str)]) -> Result<()> {
    const RUNNING: &str = "for file in /run/qemu-server/*.pid /run/lxc/*.pid; do
        if test -s $file && test -d /proc/$(cat $file); then basename $file .pid; fi; done | xargs";
    for (name, ids) in expected {
        let running = lab.host(name)?.sh(RUNNING)?;
        ensure!(running.trim() == *ids, "{name} runs `{}`, and not `{ids}`", running.trim());
    }
    Ok(())
}

/// Copies a file of e2e/ceph to a host.
pub fn copy_ceph_file(host: &Host<'_>, name: &str, to: &str) -> Result<()> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../ceph").join(name);
    host.write_file(to, &fs::read(path)?, 0o755)
}

/// Gives a node the stand-in for `ceph`, and a process in the place of osd.2.
pub fn install_recorded_ceph(host: &Host<'_>) -> Result<()> {
    const UNIT: &str =
        "[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n";
    const RECORDED: &str = "quorum_status mgr-dump fs-dump osd-dump.up osd-dump.up.noout \
                            osd-dump.down osd-dump.down.noout";
    copy_ceph_file(host, "replay", "/usr/bin/ceph")?;
    for name in RECORDED.split_whitespace() {
        copy_ceph_file(host, &format!("recorded/{name}.json"), &format!("/root/ceph/{name}.json"))?;
    }
    host.write_file("/etc/systemd/system/ceph-osd@.service", UNIT.as_bytes(), 0o644)?;
    // The directory of osd.3 is left over, and its service does not run.
    host.sh("for id in 2 3; do mkdir -p /var/lib/ceph/osd/ceph-$id; touch /var/lib/ceph/osd/ceph-$id/x; done
        systemctl enable --now ceph-osd@2; echo '[global]' > /etc/pve/ceph.conf")
        .map(drop)
}
