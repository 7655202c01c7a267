//! Puts a copy on a new installation, which stays a single host. The other nodes join it later.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;

use anyhow::{Context as _, Result, bail, ensure};
use pvecm_core::node::root_keys::Revocation;
use pvecm_core::pve::guest_config::GuestConfig;
use pvecm_core::pve::guest_import::listed;
use pvecm_core::pve::history::paths::CLUSTER_ID;
use pvecm_core::pve::latin1;
use pvecm_core::pve::outside_copy::hold::{GUESTS_HELD, RESOURCES};
use pvecm_core::pve::outside_copy::old_machines::{OLD_MACHINES, OldMachine};
use pvecm_core::pve::outside_copy::restore::{AUTHORIZED_KEYS, is_restored_as_is, merge_storages};
use pvecm_core::pve::outside_copy::storage::STORAGES;
use pvecm_crds::outside_copy::OutsideCopy;

use super::contents::{AGENT, Contents, PVE, SETTINGS};
use crate::adapters::replace_file;
use crate::host::outside_copy::hold::{hold_in, write_all};
use crate::host::outside_copy::old_machines::first_answering;
use crate::host::outside_copy::record::{Record, signer};
use crate::host::outside_copy::settings::{Settings, store_settings};
use crate::ports::{Content, DiskFile, Host, InterfaceAddress};

/// Refuses a host that would lose something, or would not find its guests.
pub fn check_host(host: &Host, cluster: &str, copy: &Contents) -> Result<()> {
    let name = host.machine.hostname();
    let nodes = copy.nodes(cluster)?;
    ensure!(
        host.disk.read(DiskFile::Conf)?.is_none() && host.pmxcfs.read_conf()?.is_none(),
        "{name} is a member of a cluster; run the command on a new installation"
    );
    ensure!(
        host.pmxcfs.writable(),
        "/etc/pve is not writable; run `systemctl restart pve-cluster`"
    );
    let present = Contents::of_database(host)?;
    let mut guests = host.guests.running_guests().context("cannot tell which guests run here")?;
    // An interrupted restore has left some of the copy's own guests.
    let is_resumed = present.pve_file(GUESTS_HELD).is_some();
    for (id, path) in present.guests() {
        if !is_resumed || present.pve_file(path) != copy.pve_file(path) {
            guests.insert(id);
        }
    }
    ensure!(
        guests.is_empty(),
        "{name} has guests ({}); run the command on a new installation",
        listed(&guests)
    );
    ensure!(
        present.pve_text(RESOURCES.path).trim().is_empty(),
        "{name} has HA resources, which would start guests; run the command on a new installation"
    );
    ensure!(
        nodes.contains(&name),
        "the copy has no node {name}; install this host under one of its names: {}",
        listed(&nodes)
    );
    Ok(())
}

/// Refuses while a machine of the old cluster answers, because its guests would then run twice.
pub fn check_old_members(host: &Host, cluster: &str, copy: &Contents) -> Result<()> {
    let own: BTreeSet<_> =
        host.machine.addresses().iter().filter_map(InterfaceAddress::ip).collect();
    let machines = copy.machines(cluster)?;
    let keys: BTreeSet<String> = machines.iter().flat_map(|it| it.host_keys.clone()).collect();
    let addresses: BTreeSet<_> = machines.iter().flat_map(|it| it.addresses.clone()).collect();
    let authority = copy.pve_text("pve-root-ca.pem");
    let is_old = |address| {
        !host.trials.host_keys(address).is_disjoint(&keys)
            || host.trials.is_certified(address, &authority, "")
    };
    let Some(address) = first_answering(&(&addresses - &own), is_old) else { return Ok(()) };
    let nodes = machines.iter().filter(|machine| machine.addresses.contains(&address));
    bail!(
        "{} of the old cluster answers at {address}, so guests could run twice; run `pvecmctl repair` \
         there, or power it off",
        listed(nodes.map(|machine| &machine.node))
    )
}

/// Writes /etc/pve. The guests are held first, so none starts after an interruption.
pub fn write_cluster_files(host: &Host, cluster: &str, copy: &Contents) -> Result<()> {
    let present = Contents::of_database(host)?;
    let write =
        |path, text: String| host.history.write_path(path, &Content::File(latin1::encode(&text)));
    write_all(host, hold_in(copy.below(PVE))?.begin()?)?;
    for (path, content) in copy.below(PVE).filter(|(path, _)| is_restored_as_is(path)) {
        if present.0.get(&format!("{PVE}{path}")) != Some(content) {
            host.history.write_path(path, content)?;
        }
    }
    let [installed, copied] = [&present, copy].map(|files| files.pve_text(STORAGES));
    write(STORAGES, merge_storages(&installed, &copied, &host.machine.hostname()).text)?;
    let [installed, copied] = [&present, copy].map(|files| files.pve_text(AUTHORIZED_KEYS));
    write(AUTHORIZED_KEYS, authorized_keys(&installed, &copied, &copy.node_directories()))?;
    write(OLD_MACHINES, serde_json::to_string(&old_machines(host, cluster, copy)?)?)?;
    // The signing key is back too, so the same sheet opens the next copies.
    let copy: OutsideCopy = serde_json::from_slice(copy.file(SETTINGS).unwrap_or_default())?;
    Record::new(copy.clone(), true, signer(host, &copy)?, None).store(host)?;
    Ok(store_settings(host, &Settings { copy, is_from_spec: false })?)
}

/// Those of the copy, and those of earlier rebuilds. Installations from one image may share this host's ID.
fn old_machines(host: &Host, cluster: &str, copy: &Contents) -> Result<Vec<OldMachine>> {
    let mut machines: Vec<OldMachine> =
        serde_json::from_str(&copy.pve_text(OLD_MACHINES)).unwrap_or_default();
    machines.extend(copy.machines(cluster)?);
    let own_id = host.machine.machine_id();
    for machine in &mut machines {
        machine.machine_id.take_if(|id| Some(&*id) == own_id.as_ref());
    }
    Ok(machines)
}

/// Leaves what `rebuild` needs in a directory: corosync.conf, the spec, and the nodes' own files.
pub fn keep_for_rebuild(copy: &Contents, directory: &Path) -> Result<()> {
    if directory.exists() {
        fs::remove_dir_all(directory)?;
    }
    let conf = copy.below(PVE).filter(|(path, _)| *path == "corosync.conf");
    for (name, content) in copy.below(AGENT).chain(conf) {
        let (path, Content::File(bytes)) = (directory.join(name), content) else { continue };
        DirBuilder::new().recursive(true).mode(0o700).create(path.parent().unwrap_or(directory))?;
        replace_file(&path, bytes, 0o600)?;
    }
    Ok(())
}

/// Says what becomes of the ID of the copied cluster, if it had one.
pub fn change_of_id(installed: &Contents, copy: &Contents) -> Option<String> {
    let [new, old] = [installed, copy].map(|files| files.pve_text(CLUSTER_ID).trim().to_owned());
    let now = if new.is_empty() { "none".to_owned() } else { format!("the ID {new}") };
    (!old.is_empty() && old != new).then(|| {
        format!(
            "The cluster had the ID {old}, and now has {now}, because only pmxcfs can write one. \
             Backup software that uses the ID sees a new cluster."
        )
    })
}

/// One sentence for each guest that was copied with a lock.
pub fn locked_guests(copy: &Contents) -> Vec<String> {
    let mut notes = Vec::new();
    for (id, path) in copy.guests() {
        let program = if path.contains("/lxc/") { "pct" } else { "qm" };
        match GuestConfig::new(copy.pve_file(path).unwrap_or_default()).lock() {
            None => {}
            Some("suspended") => notes.push(format!(
                "Guest {id} is hibernated, and resumes at its next start. Do not unlock it, which would \
                 lose its saved memory."
            )),
            Some(lock) => notes.push(format!(
                "Guest {id} was copied with the lock `{lock}`. Check its disks, and run `{program} unlock {id}` on its node."
            )),
        }
    }
    notes
}

/// Adds the administrators' keys of a copy to the present ones. An old disk must not be able to log in,
/// so the keys of the `nodes` are left out.
pub fn authorized_keys(present: &str, copied: &str, nodes: &BTreeSet<String>) -> String {
    let mut lines: Vec<&str> = present.lines().collect();
    for line in copied.lines() {
        let is_of_node = nodes.iter().any(|node| Revocation::of_replaced(node, &[]).matches(line));
        if !is_of_node && !lines.contains(&line) {
            lines.push(line);
        }
    }
    lines.join("\n") + "\n"
}
