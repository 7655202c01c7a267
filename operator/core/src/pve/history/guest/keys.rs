//! What a restore knows about the keys of a guest's configuration. It changes no other key, because
//! an unknown one may be tied to the data on the disks, as `template` and `unprivileged` are.

use std::collections::BTreeSet;

use crate::pve::guest_config::{option, options, without_number};

/// The name of the notes, which are the lines that begin with `#`.
pub(super) const DESCRIPTION: &str = "description";
/// The name of the lines that are neither notes nor keys.
pub(super) const OTHER_LINES: &str = "other lines";

/// The settings of qemu-server 9 and pve-container 6 that name no disk, without their numbers.
const PLAIN: &str = "acpi affinity agent allow-ksm amd-sev audio autostart balloon bios boot bootdisk \
    cmode console cores cpu cpulimit cpuunits debug description dev entrypoint env features freeze \
    hookscript hostname hostpci hotplug hugepages intel-tdx ivshmem keephugepages keyboard kvm \
    localtime machine memory migrate_downtime migrate_speed name net numa onboot ostype parallel \
    protection reboot rng scsihw serial shares smbios sockets spice_enhancements startdate startup \
    swap tablet tags tdf timezone tty usb vcpus vga virtiofs vmgenid vmstatestorage watchdog";
/// A virtual machine reads these only when it boots.
const CLOUD_INIT: &str =
    "cicustom cipassword citype ciupgrade ciuser ipconfig nameserver searchdomain sshkeys";
/// The keys that attach a volume.
const SLOTS: &str = "efidisk ide mp rootfs sata scsi tpmstate virtio";
/// The options of a slot that describe the volume itself, and not its use.
pub(super) const OF_VOLUME: [&str; 2] = ["format", "size"];
/// The keys that a hibernation adds.
const SAVED_MEMORY: &str = "lock running-nets-host-mtu runningcpu runningmachine vmstate";
/// The other keys that Proxmox VE maintains itself.
const RECORDS: &str = "meta parent snaptime unused";

/// The keys that a restore never changes, apart from those of LXC itself.
const FIXED: &str = "arch args cdrom fleecing-images smp snapstate template unprivileged";

fn is_among(key: &str, list: &str) -> bool {
    list.split(' ').any(|known| known == without_number(key))
}

/// Whether Proxmox VE 8 or 9.3 has the key.
pub(crate) fn is_known(key: &str) -> bool {
    let is_fixed = is_among(key, FIXED) || key.starts_with("lxc.");
    is_plain(key) || is_slot(key) || is_record(key) || is_fixed
}

pub(super) fn is_plain(key: &str) -> bool {
    is_among(key, PLAIN) || is_cloud_init(key)
}

pub(super) fn is_cloud_init(key: &str) -> bool {
    is_among(key, CLOUD_INIT)
}

pub(super) fn is_slot(key: &str) -> bool {
    is_among(key, SLOTS)
}

pub(super) fn is_unused(key: &str) -> bool {
    without_number(key) == "unused"
}

/// Whether the key is no setting, but Proxmox VE's note of a task.
pub(super) fn is_record(key: &str) -> bool {
    is_among(key, RECORDS) || is_of_hibernation(key)
}

pub(super) fn is_of_hibernation(key: &str) -> bool {
    is_among(key, SAVED_MEMORY)
}

/// Proxmox VE never makes these pending.
pub(super) fn is_set_at_once(key: &str) -> bool {
    [DESCRIPTION, OTHER_LINES, "cipassword"].contains(&key)
}

/// The options of these slots describe the volume's content. Proxmox VE deletes the volume of a
/// cloud-init drive when a pending change replaces its line.
pub(super) fn has_fixed_options(key: &str, value: &str) -> bool {
    is_among(key, "efidisk tpmstate") || option(value, "media") == Some("cdrom")
}

/// The options in the value of a slot that say how the guest uses its volume.
pub(super) fn options_of_use(value: &str) -> BTreeSet<(&str, &str)> {
    options(value).filter(|(name, _)| !OF_VOLUME.contains(name)).collect()
}

/// The volume or device in the value of a slot. `None` for a CD drive, whose medium is a setting.
pub(super) fn volume(value: &str) -> Option<&str> {
    let volume = ["", "file", "volume"].into_iter().find_map(|name| option(value, name))?;
    let is_medium = option(value, "media") == Some("cdrom") && !volume.contains("cloudinit");
    (!is_medium).then_some(volume)
}
