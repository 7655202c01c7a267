//! Puts a copy on a new installation, which stays a single host. The other nodes join it later.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder};
use std::io;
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
use pvecm_core::pve::outside_copy::restore::{
    AUTHORIZED_KEYS, COPY_RECORD, is_restored_as_is, merge_storages,
};
use pvecm_core::pve::outside_copy::storage::STORAGES;
use pvecm_crds::outside_copy::OutsideCopy;

use super::contents::{AGENT, Contents, PVE, SETTINGS};
use crate::adapters::replace_file;
use crate::host::outside_copy::hold::{content_of, hold_in, write_path};
use crate::host::outside_copy::old_machines::first_answering;
use crate::host::outside_copy::record::{Record, signer};
use crate::host::outside_copy::settings::{Settings, store_settings};
use crate::ports::{Content, DiskFile, Host, InterfaceAddress};

/// A file with more bytes is restored after the others.
const LARGE: usize = 64 << 10;
/// The directory in which a restore leaves the files that /etc/pve has refused.
pub const UNWRITTEN: &str = "unwritten";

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

/// A file that /etc/pve has refused.
#[derive(Debug)]
pub struct Unwritten {
    /// Its path below /etc/pve.
    path: String,
    content: Content,
    /// It names the file.
    pub error: io::Error,
}

/// Names the first few.
pub fn summary(unwritten: &[Unwritten]) -> String {
    let named: Vec<String> = unwritten.iter().take(3).map(|it| it.error.to_string()).collect();
    match unwritten.len() - named.len() {
        0 => format!("cannot write {}", named.join("; ")),
        others => format!("cannot write {}; and {others} more", named.join("; ")),
    }
}

/// Writes /etc/pve, and returns what that has refused. One file does not hold up the others. The guests
/// are held first, so none starts after an interruption.
pub fn write_cluster_files(host: &Host, cluster: &str, copy: &Contents) -> Result<Vec<Unwritten>> {
    let present = Contents::of_database(host)?;
    let mut unwritten = Vec::new();
    let mut write = |path: &str, content: &Content| match write_path(host, path, content) {
        Err(error) if path == GUESTS_HELD || !host.pmxcfs.writable() => Err(error),
        Err(error) => {
            unwritten.push(Unwritten { path: path.to_owned(), content: content.clone(), error });
            Ok(())
        }
        Ok(()) => Ok(()),
    };
    for (path, content) in hold_in(copy.below(PVE))?.begin()?.into_iter().map(content_of) {
        write(&path, &content)?;
    }
    let file = |text: &str| Content::File(latin1::encode(text));
    let [installed, copied] = [&present, copy].map(|files| files.pve_text(STORAGES));
    write(STORAGES, &file(&merge_storages(&installed, &copied, &host.machine.hostname()).text))?;
    let [installed, copied] = [&present, copy].map(|files| files.pve_text(AUTHORIZED_KEYS));
    write(AUTHORIZED_KEYS, &file(&authorized_keys(&installed, &copied, &copy.node_directories())))?;
    write(OLD_MACHINES, &file(&serde_json::to_string(&old_machines(host, cluster, copy)?)?))?;
    // If /etc/pve becomes full, the files that are left over are few and large.
    let mut files: Vec<_> = copy.below(PVE).filter(|(path, _)| is_restored_as_is(path)).collect();
    files.sort_by_key(|(path, _)| copy.pve_file(path).is_some_and(|bytes| bytes.len() > LARGE));
    for (path, content) in files {
        if present.0.get(&format!("{PVE}{path}")) != Some(content) {
            write(path, content)?;
        }
    }
    // The signing key is back too, so the same sheet opens the next copies.
    let copy: OutsideCopy = serde_json::from_slice(copy.file(SETTINGS).unwrap_or_default())?;
    let record = Record::new(copy.clone(), true, signer(host, &copy)?, None);
    write(COPY_RECORD, &Content::File(serde_json::to_vec(&record)?))?;
    store_settings(host, &Settings { copy, is_from_spec: false })?;
    Ok(unwritten)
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
/// The files that /etc/pve has refused go there too.
pub fn keep_for_rebuild(copy: &Contents, unwritten: &[Unwritten], directory: &Path) -> Result<()> {
    if directory.exists() {
        fs::remove_dir_all(directory)?;
    }
    let conf = copy.below(PVE).filter(|(path, _)| *path == "corosync.conf");
    let needed = copy.below(AGENT).chain(conf).map(|(name, it)| (directory.join(name), it));
    let refused =
        unwritten.iter().map(|it| (directory.join(UNWRITTEN).join(&it.path), &it.content));
    for (path, content) in needed.chain(refused) {
        let Content::File(bytes) = content else { continue };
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
