//! Finds the newest backup of a held guest whose disks are missing.

use super::files::Guest;
use super::listing::{Listing, NodeVolumes};
use crate::ids::text::shell;
use crate::pve::guest_config::{option, without_number};

/// The time in the name of a backup of this guest.
fn time_of<'a>(volume: &'a str, guest: &Guest<'_>) -> Option<&'a str> {
    let (_, name) = volume.split_once(":backup/")?;
    let id = guest.id;
    let [file, group] = if guest.is_container { ["lxc", "ct"] } else { ["qemu", "vm"] };
    let starts = [format!("vzdump-{file}-{id}-"), format!("{group}/{id}/")];
    starts.iter().find_map(|start| name.strip_prefix(start))?.get(..19)
}

/// The slots whose disks no backup has. A container's mount points are left out by default.
fn excluded_slots<'a>(guest: &'a Guest<'_>) -> Vec<&'a str> {
    let is_excluded = |(key, value): &(&str, &str)| match option(value, "backup") {
        Some(flag) => ["0", "no", "off", "false"].contains(&flag),
        None => without_number(key) == "mp" && !value.starts_with('/'),
    };
    guest.config.settings().filter(is_excluded).map(|(key, _)| key).collect()
}

/// Restores a backup in place.
fn command(guest: &Guest<'_>, volume: &str) -> String {
    let id = guest.id;
    let value = |wanted| guest.config.settings().find(|(key, _)| *key == wanted).map(|(_, it)| it);
    let storage = value("rootfs").and_then(|value| value.split_once(':'));
    let storage = storage.map(|(name, _)| name.trim_start_matches("volume="));
    let (program, restore) = match storage.map(shell::word) {
        Some(storage) => {
            ("pct", format!("pct restore {id} {volume} --storage {storage} --force 1"))
        }
        None => ("qm", format!("qmrestore {volume} {id} --force 1")),
    };
    if value("protection") == Some("1") {
        format!("{program} set {id} --protection 0 && {restore}")
    } else {
        restore
    }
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
pub(super) fn advice(
    guest: &Guest<'_>,
    volumes: &NodeVolumes,
    has_other_disks: bool,
    backup_time: fn(&str) -> Option<i64>,
) -> String {
    let Guest { id, node, .. } = guest;
    let backups = candidates(guest, volumes).into_iter();
    let newest =
        backups.filter_map(|volume| Some((backup_time(time_of(volume, guest)?)?, volume))).max();
    // An older backup must not pass as the newest, because its restore replaces the disks.
    if let Some((storage, _)) = volumes.iter().find(|(_, it)| matches!(it, Listing::Failed(_))) {
        return format!("{node} cannot list {storage}, which may have a backup");
    }
    let Some((time, volume)) = newest.map(|(time, it)| (time, shell::word(it))) else {
        return format!("{node} lists no backup of it");
    };
    let created = guest.config.creation_time().and_then(|secs| secs.parse::<i64>().ok());
    if created.is_some_and(|created| time < created) {
        return format!(
            "{node} lists no backup of it; {volume} is older than the guest, so it is of an earlier guest \
             with this ID"
        );
    }
    let lacks = match excluded_slots(guest).as_slice() {
        [] => String::new(),
        slots => format!(". Its backups leave out {}", slots.join(", ")),
    };
    if has_other_disks {
        return format!(
            "its newest backup is {volume}. A restore would also replace the disks that it may still have, \
             so restore that backup as a new guest, and move the missing disk from there{lacks}"
        );
    }
    format!(
        "`{}` on {node} restores its newest backup, with the settings of that time. `pvecmctl files \
         restore {id}` there then offers its later settings{lacks}",
        command(guest, &volume)
    )
}
