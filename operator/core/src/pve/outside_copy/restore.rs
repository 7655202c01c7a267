//! Which files of /etc/pve a copy has, and which of them a new installation gets. All paths are relative
//! to /etc/pve.

use std::collections::BTreeSet;

use super::held_guests::is_part_of_list;
use super::hold::is_held_file;
use super::old_machines::OLD_MACHINES;
use super::storage::STORAGES;
use crate::pve::history::paths::{CLUSTER_ID, is_recorded, node_of};
use crate::pve::sections::{Section, sections};

/// The keys with which root may log in to every node.
pub const AUTHORIZED_KEYS: &str = "priv/authorized_keys";
/// The key and the settings of the outside copy, which all nodes share.
pub const COPY_RECORD: &str = "priv/pvecm-copy.json";

/// The file with the private key that signs the copies for the key with this name.
pub fn signing_key_path(key_name: &str) -> String {
    format!("priv/pvecm-copy-{key_name}.key")
}

/// The name of the key whose copies a file signs.
pub fn signed_key_name(path: &str) -> Option<&str> {
    path.strip_prefix("priv/pvecm-copy-")?.strip_suffix(".key")
}

/// Whether a copy has this path. Proxmox VE replaces the key of its tickets daily, even on an idle
/// cluster. The record changes after a copy is written, and a restore makes a new one.
pub fn is_copied(path: &str) -> bool {
    let left_out = ["authkey.pub", "authkey.pub.old", "priv/authkey.key", COPY_RECORD];
    is_recorded(path) && !left_out.contains(&path)
}

/// Whether a restore writes this path unchanged. The others identify the old machines, would start
/// corosync, a guest or a job, belong to pmxcfs, or are merged with those of the new installation.
pub fn is_restored_as_is(path: &str) -> bool {
    let of_machine = ["/ssh_known_hosts", "/pve-ssl.key", "/pve-ssl.pem"];
    let is_of_machine = node_of(path).is_some() && of_machine.iter().any(|it| path.ends_with(it));
    let others =
        ["corosync.conf", "priv/known_hosts", AUTHORIZED_KEYS, STORAGES, OLD_MACHINES, CLUSTER_ID];
    let is_of_hold = is_held_file(path) || is_part_of_list(path);
    !is_of_machine && !is_of_hold && !others.contains(&path)
}

/// The storages after a restore, and what the administrator should know about them.
#[derive(Debug)]
pub struct Storages {
    pub text: String,
    pub notes: Vec<String>,
}

/// Adds the storages of a new installation to those of the copy. They exist only on its `node`.
pub fn merge_storages(installed: &str, copied: &str, node: &str) -> Storages {
    let mut text = copied.to_owned();
    let mut notes = Vec::new();
    for own in sections(installed) {
        let name = own.name;
        match sections(copied).find(|old| old.name == name) {
            None => {
                let lines = own.properties().filter(|(key, _, _)| *key != "nodes");
                let lines: Vec<&str> = lines.map(|(_, _, line)| line).collect();
                text += &format!("\n{}: {name}\n{}\n\tnodes {node}\n", own.kind, lines.join("\n"));
                notes
                    .push(format!("The new installation's storage {name} stays, only for {node}."));
            }
            Some(old) if backing(&old) != backing(&own) => notes.push(format!(
                "The storage {name} gets the copy's definition, which names another place than \
                 that of the new installation."
            )),
            Some(_) => {}
        }
    }
    let known: BTreeSet<&str> = sections(installed).map(|storage| storage.name).collect();
    for old in sections(copied).filter(|it| it.is_of(node) && !it.is_shared()) {
        if !known.contains(old.name) && old.name != "local" {
            notes.push(format!(
                "The new installation lacks the copy's local storage {} ({}). Import or create it \
                 on {node}, and check it with `pvesm status`.",
                old.name, old.kind
            ));
        }
    }
    Storages { text, notes }
}

fn backing<'a>(storage: &Section<'a>) -> (&'a str, [Option<&'a str>; 4]) {
    (storage.kind, ["path", "pool", "vgname", "thinpool"].map(|key| storage.value(key)))
}
