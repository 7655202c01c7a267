//! The guide's steps for a cluster whose spec is in Git. The API server outlives the nodes.

use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::{Host, Lab, agents, binaries, command, wait_until};
use serde_json::{Value, json};

use super::{
    COPIES, FILES, MOUNT, NO_GUEST_HAS_RUN, RELEASE, RESTORE, Saved, furnish, return_disks, types,
};
use crate::approval::plugin;
use crate::support::{HOSTS, apply, judge, kubectl, lab, two_links, wait_for, wait_ready};

const FORMED_WITHIN: Duration = Duration::from_mins(3);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_committed_spec_writes_the_copies_and_forms_the_cluster_again() -> Result<()> {
    let lab = lab("copy-git")?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let (spec, saved) = commit(&lab)?;
    let files = n1.sh(FILES)?;
    lab.hosts().iter().try_for_each(Host::crash)?;
    kubectl(&lab, &["delete", "pvecluster,pvehost", "--all", "--timeout=2m"])?;
    lab.on_every_host(|host| {
        lab.wipe(host.name())?;
        host.boot()?;
        agents::put(host, &binaries::package()?)
    })?;

    saved.put(&n1)?;
    types(&n1, RESTORE)?;
    let of_n2 = n1.sh("cat /var/lib/pvecm-agent/restored/host-files/n2.json")?;
    n2.write_file("/root/NODE.json", of_n2.as_bytes(), 0o600)?;
    types(&n2, "pvecmctl host-files restore --from NODE.json")?;
    n2.sh("grep 4711 /etc/vzdump.conf")?;
    lab.on_every_host(|host| agents::connect(lab.supervisor(), &lab.control_plane()?, host))?;
    apply(&lab, &spec)?;
    wait_ready(&lab, FORMED_WITHIN)?;
    ensure!(n2.sh(FILES)? == files, "the files differ from\n{files}");
    lab.on_every_host(|host| host.sh(NO_GUEST_HAS_RUN).map(drop))?;
    judge(&lab, &HOSTS)?;

    n1.sh(&format!("mkdir -p /mnt/pve/nas; {MOUNT}"))?;
    let listed = |text: &str| {
        wait_until(FORMED_WITHIN, text, || {
            let status =
                kubectl(&lab, &["get", "pvecluster", "-o", "jsonpath={..status.problems}"]);
            let status = status.map_err(|error| format!("{error:#}"))?;
            if status.contains(text) { Ok(()) } else { Err(status) }
        })
    };
    listed("n2 will start its guests with `onboot` (200)")?;
    listed("vm-200-disk-0.raw is missing on n2")?;
    lab.on_every_host(return_disks)?;
    types(&n2, RELEASE)?;
    wait_for(&lab, "n1", "pvecmctl copy verify /mnt/pve/nas/pvecm-copies/* --sheet sheet.txt")
}

/// Forms the cluster, and adds a key that the product has never seen to its spec.
fn commit(lab: &Lab) -> Result<(Value, Saved)> {
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    let mut spec = two_links();
    n2.sh("echo 'bwlimit: 4711' > /etc/vzdump.conf")?;
    apply(lab, &spec)?;
    wait_ready(lab, FORMED_WITHIN)?;
    furnish(&n1)?;
    n1.sh(MOUNT)?;
    n2.sh("qm create 200 --onboot 1")?;
    wait_for(lab, "n1", "pvecmctl host-files show n2 | grep 4711")?;

    let key = command::run(&mut Command::new("age-keygen"))?;
    let recipient = key.split_whitespace().find(|word| word.starts_with("age1"));
    spec["spec"]["outsideCopy"] = json!({"storage": "nas", "recipient": recipient});
    apply(lab, &spec)?;
    wait_for(lab, "n1", COPIES)?;
    let has_signer = "--for=jsonpath={.status.health.outsideCopy.signer}";
    kubectl(lab, &["wait", "pvehost/n1", has_signer, "--timeout=1m"])?;
    let rest = plugin(lab, &lab.control_plane()?.kubeconfig(), &["copy", "sheet"])?.stdout;
    n1.write_file("/root/sheet.txt", format!("{key}\n{rest}").as_bytes(), 0o600)?;
    n1.sh("pvecmctl copy verify /mnt/pve/nas --sheet sheet.txt")?;
    let desk = tempfile::tempdir()?;
    let [key_file, sheet] =
        ["key.txt", "sheet.txt"].map(|it| desk.path().join(it).display().to_string());
    std::fs::write(&key_file, key)?;
    plugin(
        lab,
        &lab.control_plane()?.kubeconfig(),
        &["copy", "sheet", "--key", &key_file, "--sheet", &sheet],
    )?;
    n1.write_file("/root/sheet.txt", &std::fs::read(sheet)?, 0o600)?;
    Ok((spec, Saved::take(&n1, "copy-git")?))
}
