//! Finds the newest backup of a held guest whose disks are missing.

use super::hold::Guest;
use super::inventory::{Listing, NodeVolumes};

/// The time of a backup of this guest, as digits that sort. vzdump names a file in the node's local
/// time, and Proxmox Backup Server uses UTC.
fn time_of(volume: &str, guest: &Guest<'_>) -> Option<String> {
    let (_, name) = volume.split_once(":backup/")?;
    let id = guest.id;
    let starts = if guest.is_container {
        [format!("vzdump-lxc-{id}-"), format!("ct/{id}/")]
    } else {
        [format!("vzdump-qemu-{id}-"), format!("vm/{id}/")]
    };
    let time = starts.iter().find_map(|start| name.strip_prefix(start))?;
    let digits: String = time.chars().take(19).filter(char::is_ascii_digit).collect();
    (digits.len() == 14).then_some(digits)
}

/// The volumes in a node's listings that may be backups of this guest.
fn candidates<'a>(guest: &Guest<'_>, volumes: &'a NodeVolumes) -> Vec<&'a str> {
    let id = guest.id;
    let mut found = Vec::new();
    for (storage, listing) in volumes {
        let Listing::Volumes(listed) = listing else { continue };
        for name in ["vzdump-lxc-ID-", "vzdump-qemu-ID-", "ct/ID/", "vm/ID/"] {
            let start = format!("{storage}:backup/{}", name.replace("ID", &id.to_string()));
            let own = listed.range(start.clone()..).map(|(volume, _)| volume.as_str());
            found.extend(own.take_while(|volume| volume.starts_with(&start)));
        }
    }
    found
}

/// Names the newest backup that the guest's node lists. A restore replaces all disks, so its command is
/// given only if `has_other_disks` is false.
pub(super) fn advice(guest: &Guest<'_>, volumes: &NodeVolumes, has_other_disks: bool) -> String {
    let Guest { id, node, .. } = guest;
    let backups = candidates(guest, volumes).into_iter();
    let newest = backups.filter_map(|volume| Some((time_of(volume, guest)?, volume))).max();
    let Some(volume) = newest.and_then(|(_, volume)| shlex::try_quote(volume).ok()) else {
        let mut failed = volumes.iter().filter(|(_, it)| matches!(it, Listing::Failed(_)));
        return match failed.next() {
            Some((storage, _)) => format!("{node} cannot list {storage}, which may have a backup"),
            None => format!("{node} lists no backup of it"),
        };
    };
    if has_other_disks {
        return format!(
            "its newest backup is {volume}. A restore would also replace the disks that it still has, so \
             restore that backup as a new guest, and move the missing disk from there"
        );
    }
    let root = guest.config.settings().find(|(key, _)| *key == "rootfs");
    let storage = root.and_then(|(_, value)| value.split_once(':')).map(|(storage, _)| storage);
    let storage = storage.map(|name| name.trim_start_matches("volume="));
    let command = match storage.and_then(|name| shlex::try_quote(name).ok()) {
        Some(storage) => format!("pct restore {id} {volume} --storage {storage} --force 1"),
        None => format!("qmrestore {volume} {id} --force 1"),
    };
    format!("`{command}` on {node} restores its newest backup")
}
