//! Backups, and their restoration onto a new machine.

use anyhow::{Context, Result, ensure};
use pvecm_e2e::{Host, Level, server};

use super::{Site, refuses};

const RESTORE: &str = "pvecmctl server restore /root/pvecm.json.gz";

#[test]
fn a_backup_restores_the_server_on_a_new_machine() -> Result<()> {
    let site = Site::up("server-restore", 1, Level::Hosts)?;
    let server = site.server()?;
    keeps_a_bounded_number(&server)?;
    site.types("pvecmctl server backup /root/pvecm.json.gz")?;
    refuses(&server, "pvecm-server backup /root/pvecm.json.gz", "exists")?;
    let copy = server.sh("base64 pvecm.json.gz")?;
    let objects = identities(&server)?;

    server.crash()?;
    site.lab.wipe("w1")?;
    server.boot()?;
    server::install(&server)?;
    server.write_file("/root/copy", copy.as_bytes(), 0o600)?;
    server.sh("base64 --decode copy > pvecm.json.gz; head --bytes=-9 pvecm.json.gz > short")?;
    refuses(&server, "pvecm-server restore --yes short", "it is damaged")?;
    refuses(&server, RESTORE, "confirm with --yes")?;
    server.sh("pvecm-server status")?;
    is_safe_to_interrupt(&server)?;

    println!("{}", site.types(&format!("{RESTORE} --yes"))?);
    ensure!(identities(&server)? == objects, "the objects differ from:\n{objects}");
    let settings = server.sh("cat /etc/pvecm-server/config.yaml")?;
    ensure!(settings.contains("\nkeepBackups: 2"), "{settings}");
    site.assert_manages(2)?;
    site.assert_quorum_was_kept()
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_lost_database_is_named_with_the_backup_of_its_first_day() -> Result<()> {
    let site = Site::up("server-loss", 1, Level::Hosts)?;
    let server = site.server()?;
    server.sh("systemctl is-active pvecm-server-backup-hosts.timer")?;
    server.sh("for _ in 1 2; do systemctl start pvecm-server-backup-hosts; done")?;
    let objects = identities(&server)?;
    // A mount point, on a file system that can be filled.
    let data = "/var/lib/pvecm-server/etcd";
    let on_own_disk = format!("mount -t tmpfs -o size=400M,mode=0700 etcd {data}");
    let truncation = format!("truncate --size=40K {data}/member/snap/db");
    for (damage, cause) in [(on_own_disk, "db is gone"), (truncation, "db is cut short")] {
        server.sh(&format!(
            "systemctl stop 'pvecm-server*'; {damage}; systemctl start pvecm-server"
        ))?;
        let said = server.sh("! pvecmctl server status")?;
        ensure!(said.contains(cause), "{said}");
        let step = said.split('`').nth(1).context("it names no command")?;
        println!("{said}{}", server.sh(&format!("{step} --yes"))?);
        ensure!(identities(&server)? == objects, "the objects differ from:\n{objects}");
    }
    server.sh(&format!("! cat /dev/zero > {data}/filler"))?;
    server.sh("pvecmctl server status | grep 'has 0 MiB free'")?;
    server.sh(&format!("rm {data}/filler; systemctl restart pvecm-server"))?;
    server.sh("pvecmctl server status --wait 120")?;
    site.assert_manages(2)
}

/// Lists objects from the beginning, the middle and the end of etcd's keys.
fn identities(server: &Host<'_>) -> Result<String> {
    let kinds = "crd,clusterroles,pveclusters,pvehosts,serviceaccounts,validatingadmissionpolicies";
    server.sh(&format!("kubectl get {kinds} -o custom-columns=:.metadata.name,:.metadata.uid"))
}

fn keeps_a_bounded_number(server: &Host<'_>) -> Result<()> {
    server.sh("echo 'keepBackups: 2' >> /etc/pvecm-server/config.yaml")?;
    server.sh("for _ in 1 2 3; do systemctl start pvecm-server-backup; done")?;
    let modes = server.sh("stat --format=%a /var/backups/pvecm-server/*")?;
    ensure!(modes == "600\n600\n", "{modes}");
    Ok(())
}

/// Cuts the power during a restore. The API server must not start on a part of the objects.
fn is_safe_to_interrupt(server: &Host<'_>) -> Result<()> {
    // etcd creates its directory again just before it receives the objects.
    server.sh(&format!(
        "{RESTORE} --yes >/dev/null 2>&1 &
         timeout 60 sh -c 'cd /var/lib/pvecm-server
             until [ -d replaced/etcd/member ] && [ -d etcd/member ]; do sleep 0.01; done'
         kill -KILL $!"
    ))?;
    server.crash()?;
    server.boot().with_context(|| {
        let jobs = server.sh("systemctl list-jobs; journalctl --boot --lines=40");
        format!("after the interrupted restore:\n{}", jobs.unwrap_or_default())
    })?;
    refuses(server, "pvecm-server status", "a restore has not finished")?;
    refuses(server, "pvecm-server backup", "a restore has not finished")?;
    refuses(server, "kubectl get --raw /readyz", "refused")
}
