//! Finds what a start needs in a guest's configuration. Snapshots and unused disks do not count.

use crate::pve::guest_config::{GuestConfig, VOLUME_KEYS, option, options, without_number};
use crate::pve::history::guest::keys;
use crate::pve::node_settings::SettingKind;
use crate::pve::schema::{Unknown, is_among};

/// One thing outside its configuration that a guest uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Use<'a> {
    /// A disk. `replicate=0` keeps it out of a replication.
    Disk {
        storage: &'a str,
        may_replicate: bool,
    },
    /// An ISO image or a snippet.
    File {
        storage: &'a str,
        volume: &'a str,
    },
    /// The drive of cloud-init, which Proxmox VE creates again on any node.
    Generated {
        storage: &'a str,
    },
    /// A device or a path of the host.
    Host(&'a str),
    Mapping(SettingKind, &'a str),
    Bridge(&'a str),
}

pub(super) fn uses(config: &GuestConfig) -> Vec<Use<'_>> {
    let mut found = Vec::new();
    for (key, value) in config.entries() {
        let mapping = |kind, name| option(value, name).map(|it| Use::Mapping(kind, it));
        let first_of = |names: &[&str]| names.iter().find_map(|name| option(value, name));
        match without_number(key) {
            "net" => found.extend(option(value, "bridge").map(Use::Bridge)),
            "hostpci" => found.extend(
                mapping(SettingKind::PciMapping, "mapping")
                    .or_else(|| first_of(&["", "host"]).map(Use::Host)),
            ),
            // QEMU starts without a USB device that is named by its port or its ID.
            "usb" => found.extend(mapping(SettingKind::UsbMapping, "mapping")),
            "virtiofs" => found.extend(
                first_of(&["", "dirid"]).map(|it| Use::Mapping(SettingKind::DirectoryMapping, it)),
            ),
            "dev" | "serial" | "parallel" => {
                found.extend(first_of(&["", "path"]).filter(|it| *it != "socket").map(Use::Host));
            }
            "cicustom" => found.extend(options(value).filter_map(|(_, it)| volume(it, value))),
            "args" => found.push(Use::Host("what the key `args` names")),
            "lxc.mount.entry" => found.push(Use::Host("the source of an `lxc.mount.entry`")),
            "unused" | "fleecing-images" => {}
            key if VOLUME_KEYS.contains(&key) => {
                found.extend(first_of(&["", "file", "volume"]).and_then(|it| volume(it, value)));
            }
            _ => {}
        }
    }
    found
}

/// A key that may need something of the node, or a value that may keep the guest from starting.
pub(super) fn unknown_in(config: &GuestConfig) -> Option<Unknown<'_>> {
    const LOCKS: &str = "backup clone create destroyed disk fstrim import migrate mounted rollback \
        snapshot snapshot-delete suspended suspending";
    config.settings().find_map(|(key, value)| {
        let values = match key {
            "lock" => LOCKS,
            "template" => "0 1",
            _ => return (!keys::is_known(key)).then_some(Unknown::Key(key)),
        };
        (!is_among(value, values)).then_some(Unknown::Value(key))
    })
}

/// `value` is the whole line, with the volume's options.
fn volume<'a>(volume: &'a str, value: &str) -> Option<Use<'a>> {
    if volume.starts_with('/') {
        return (option(value, "shared") != Some("1")).then_some(Use::Host(volume));
    }
    let (storage, name) = volume.split_once(':')?;
    Some(if name.contains("-cloudinit") {
        Use::Generated { storage }
    } else if name.starts_with("iso/") || name.starts_with("snippets/") {
        Use::File { storage, volume }
    } else {
        Use::Disk { storage, may_replicate: option(value, "replicate") != Some("0") }
    })
}
