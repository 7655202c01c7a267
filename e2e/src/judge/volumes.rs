//! Compares the volumes that a running guest has open with those that its configuration names.
//!
//! QEMU and the stand-in both keep a volume's file open. A volume on LVM or ZFS is a device.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};

use super::node::Node;

/// The keys whose volumes a guest's process opens, without their numbers.
const SLOTS: [&str; 7] = ["ide", "sata", "scsi", "virtio", "efidisk", "rootfs", "mp"];
/// The types of storage whose paths only `pvesm` knows.
const RESOLVED_BY_PVESM: [&str; 4] = ["lvm", "lvmthin", "zfspool", "btrfs"];

/// Checks a guest that runs on this node. Its ID has the form `vm:100`.
pub(super) fn check(node: &Node<'_>, id: &str) -> Result<()> {
    let directory = if id.starts_with("ct:") { "lxc" } else { "qemu-server" };
    let number = id.trim_start_matches("ct:").trim_start_matches("vm:");
    // A real container mounts its volumes. Only the stand-in has this file.
    let pid_file = format!("/run/{directory}/{number}.pid");
    if directory == "lxc" && !node.host.exec(&["test", "-e", &pid_file])?.success() {
        return Ok(());
    }
    // A file may be closed while the list is read.
    let open_files =
        node.host.sh(&format!("cd /proc/$(cat {pid_file})/fd; readlink -- * || true"))?;
    let configuration = node.read(&format!("local/{directory}/{number}.conf"))?;
    let used = open_volumes(&open_files);
    let ask_pvesm = |volume: &str| {
        let path = node.host.run(&["pvesm", "path", volume])?;
        Ok(node.host.run(&["realpath", "--canonicalize-missing", path.trim()])?.trim().to_owned())
    };
    let named = named_volumes(&configuration, &node.read("storage.cfg")?, ask_pvesm)?;
    ensure!(used == named, "{id} uses the volumes {used:?}, but its configuration names {named:?}");
    Ok(())
}

/// The paths of the volumes among a process's open files. That of a destroyed one ends in `(deleted)`.
fn open_volumes(open_files: &str) -> BTreeSet<String> {
    let is_volume = |path: &&str| {
        path.contains("/images/") || path.starts_with("/dev/dm-") || path.starts_with("/dev/zd")
    };
    open_files.lines().filter(is_volume).map(str::to_owned).collect()
}

/// The paths of the volumes in the slots of the main section. A pending change does not count.
fn named_volumes(
    configuration: &str,
    storages: &str,
    ask_pvesm: impl Fn(&str) -> Result<String>,
) -> Result<BTreeSet<String>> {
    let mut paths = BTreeSet::new();
    for line in configuration.lines().take_while(|line| !line.starts_with('[')) {
        let Some((key, value)) = line.split_once(':') else { continue };
        let volume = value.trim().split(',').next().unwrap_or_default();
        let Some((storage, name)) = volume.split_once(':') else { continue };
        let is_slot = SLOTS.contains(&key.trim_end_matches(char::is_numeric));
        if !is_slot || storage.starts_with('/') || name.starts_with("iso/") {
            continue;
        }
        let has_header =
            |kind: &&str| storages.lines().any(|it| it == format!("{kind}: {storage}"));
        paths.insert(if RESOLVED_BY_PVESM.iter().any(has_header) {
            ask_pvesm(volume)?
        } else {
            format!("{}/images/{name}", directory_of(storage, storages))
        });
    }
    Ok(paths)
}

/// The `path` of a storage in storage.cfg, or else its default.
fn directory_of(storage: &str, storages: &str) -> String {
    let mut section = "";
    for line in storages.lines() {
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            [kind, name] if kind.ends_with(':') => section = name,
            ["path", path] if section == storage => return path.to_owned(),
            _ => {}
        }
    }
    if storage == "local" { "/var/lib/vz".to_owned() } else { format!("/mnt/pve/{storage}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STORAGES: &str = "dir: slow\n\tpath /mnt/slow\n\ndir: fast\n\tpath /mnt/fast\n";
    const THIN_POOL: &str = "lvmthin: thin\n\tthinpool data\n";
    const OPEN_FILES: &str = "/dev/null\nsocket:[7]\n/var/lib/vz/template/iso/debian.iso\n\
        /mnt/fast/images/100/vm-100-disk-0.raw\n";

    fn named_in(configuration: &str, storages: &str) -> BTreeSet<String> {
        named_volumes(configuration, storages, |_| Ok("/dev/dm-6".to_owned())).unwrap()
    }

    #[test]
    fn a_volume_on_lvm_is_compared_by_its_device() {
        let named = named_in("scsi0: thin:vm-100-disk-0,size=1G\n", THIN_POOL);
        assert_eq!(named, open_volumes("/dev/kvm\n/dev/dm-6\n"));
        assert_ne!(named, open_volumes("/dev/kvm\n/dev/dm-7\n"));
    }

    #[test]
    fn only_the_volumes_in_the_slots_of_the_main_section_count() {
        let configuration = "ide2: local:iso/debian.iso,media=cdrom\n\
            net0: virtio=BC:24:11:00:00:01\nscsi0: fast:100/vm-100-disk-0.raw,size=1G\n\
            unused0: local:100/vm-100-disk-0.raw\n\n[PENDING]\nsata0: local:100/vm-100-disk-1.raw\n";
        assert_eq!(named_in(configuration, STORAGES), open_volumes(OPEN_FILES));
    }

    #[test]
    fn the_source_of_a_disk_move_is_another_volume() {
        let named = named_in("scsi0: local:100/vm-100-disk-0.raw,size=1G\n", STORAGES);
        assert_eq!(named, ["/var/lib/vz/images/100/vm-100-disk-0.raw".to_owned()].into());
        assert_ne!(named, open_volumes(OPEN_FILES));
    }
}
