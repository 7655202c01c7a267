//! Reads an interface and what lies below it from /sys/class/net. Only /etc/network/interfaces
//! shows what lies below Open vSwitch.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use pvecm_core::health::host::{Bond, Interface};
use pvecm_core::net::host_files::NetworkFiles;

/// Proxmox VE names the ports of guests and of their firewalls like this.
const GUEST_PORTS: [&str; 5] = ["tap", "veth", "fwpr", "fwln", "fwbr"];
/// A VLAN on a bridge on a VLAN on a bond has five levels.
const MOST_LEVELS: usize = 8;
const IFF_UP: u32 = 1;

pub(super) fn read(root: &Path, files: &NetworkFiles, name: &str) -> Option<Interface> {
    let flags = value(root, name, "flags")?;
    let mut interface = Interface {
        is_up: u32::from_str_radix(flags.trim_start_matches("0x"), 16).ok()? & IFF_UP != 0,
        mtu: value(root, name, "mtu")?.parse().ok()?,
        master: master(root, name),
        ..Interface::default()
    };
    if value(root, name, "uevent").is_some_and(|text| text.lines().any(|it| it == "DEVTYPE=vlan")) {
        interface.vlan_parent = lower_interfaces(root, name).pop();
    }
    descend(root, files, name, MOST_LEVELS, &mut interface);
    // A guest's port gives a bridge carrier, although no card has any.
    interface.has_carrier = interface.cards.iter().any(|card| has_carrier(root, card));
    Some(interface)
}

/// The other ends of a container engine's veth pairs come and go, and are no bridges.
pub(super) fn names(root: &Path) -> Option<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    for entry in fs::read_dir(root).ok()? {
        let name = entry.ok()?.file_name().to_string_lossy().into_owned();
        let is_veth = || name.starts_with("veth") && !root.join(&name).join("bridge").is_dir();
        if !is_of_guest(&name) && !is_veth() {
            names.insert(name);
        }
    }
    Some(names)
}

/// The host's own interfaces, each with its master.
pub(super) fn list(root: &Path) -> BTreeMap<String, Option<String>> {
    let names = names(root).unwrap_or_default().into_iter();
    // The directory also has the file `bonding_masters`.
    let own = names.filter(|name| name != "lo" && root.join(name).is_dir());
    own.map(|name| (name.clone(), master(root, &name))).collect()
}

fn has_carrier(root: &Path, card: &str) -> bool {
    value(root, card, "carrier").as_deref() == Some("1")
}

fn value(root: &Path, name: &str, file: &str) -> Option<String> {
    Some(fs::read_to_string(root.join(name).join(file)).ok()?.trim().to_owned())
}

/// A VRF is a master too, but its members have addresses.
fn master(root: &Path, name: &str) -> Option<String> {
    let directory = root.join(name);
    let link = fs::read_link(directory.join("master")).ok()?;
    let master = link.file_name()?.to_str()?;
    if master == "ovs-system" {
        return Some("its Open vSwitch bridge".to_owned());
    }
    let is_port = ["brport", "bonding_slave"].iter().any(|kind| directory.join(kind).exists());
    is_port.then(|| master.to_owned())
}

fn lower_interfaces(root: &Path, name: &str) -> Vec<String> {
    let entries = fs::read_dir(root.join(name)).into_iter().flatten().flatten();
    let lower = entries
        .filter_map(|entry| Some(entry.file_name().to_str()?.strip_prefix("lower_")?.to_owned()));
    lower.filter(|port| !is_of_guest(port)).collect()
}

fn descend(
    root: &Path,
    files: &NetworkFiles,
    name: &str,
    levels: usize,
    interface: &mut Interface,
) {
    let uplinks = files.switch_uplinks(name);
    let is_bridge = !uplinks.is_empty() || root.join(name).join("bridge").is_dir();
    let mut lower = lower_interfaces(root, name);
    lower.extend(uplinks.into_iter().filter(|uplink| root.join(uplink).exists()));
    let first_word = |file: &str| Some(value(root, name, file)?.split(' ').next()?.to_owned());
    if let Some(mode) = first_word("bonding/mode") {
        let is_lacp_slow = first_word("bonding/lacp_rate").as_deref() == Some("slow");
        interface.bond = Some(Bond { name: name.to_owned(), mode, is_lacp_slow });
        interface.failed_cards =
            lower.iter().filter(|card| !has_carrier(root, card)).cloned().collect();
    }
    if lower.is_empty() && is_bridge {
        interface.lacks_port = true;
    } else if lower.is_empty() || levels == 0 {
        interface.cards.insert(name.to_owned());
    } else {
        for below in lower {
            descend(root, files, &below, levels - 1, interface);
            interface.below.insert(below);
        }
    }
}

fn is_of_guest(port: &str) -> bool {
    let has_id = |rest: &str| rest.bytes().take_while(u8::is_ascii_digit).count() >= 3;
    GUEST_PORTS.iter().any(|prefix| port.strip_prefix(prefix).is_some_and(has_id))
}

#[cfg(test)]
mod tests {
    use pvecm_core::net::host_files::INTERFACES;

    use super::*;

    fn sysfs(files: &[(&str, &str)]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in
            [("vmbr0/flags", "0x1003"), ("vmbr0/mtu", "1500"), ("vmbr0/bridge/stp_state", "0")]
                .iter()
                .chain(files)
        {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, format!("{text}\n")).unwrap();
        }
        root
    }

    #[test]
    fn finds_the_bond_and_its_cards_below_a_bridge() {
        let root = sysfs(&[
            ("vmbr0/lower_bond0", ""),
            ("bond0/bonding/mode", "802.3ad 4"),
            ("bond0/bonding/lacp_rate", "slow 0"),
            ("bond0/lower_eno1", ""),
            ("bond0/lower_eno2", ""),
            ("eno1/carrier", "0"),
            ("eno2/carrier", "1"),
        ]);
        let found = read(root.path(), &NetworkFiles::default(), "vmbr0").unwrap();
        assert!(found.is_up && found.has_carrier && !found.lacks_port);
        assert_eq!(Vec::from_iter(found.cards), ["eno1", "eno2"]);
        assert_eq!(Vec::from_iter(found.failed_cards), ["eno1"]);
        assert_eq!(
            found.bond,
            Some(Bond { name: "bond0".into(), mode: "802.3ad".into(), is_lacp_slow: true })
        );
    }

    #[test]
    fn finds_the_cards_below_open_vswitch() {
        let text = "iface vmbr0\n ovs_type OVSIntPort\n ovs_bridge vmbr1\n\
            iface vmbr1\n ovs_type OVSBridge\n ovs_ports vmbr0 bond0\n\
            iface bond0\n ovs_type OVSBond\n ovs_bonds eno1 eno2\n";
        let files = NetworkFiles::read(&[(INTERFACES, text.to_owned())].into());
        for carrier in ["0", "1"] {
            let root = sysfs(&[("vmbr0/carrier", "1"), ("eno1/carrier", carrier)]);
            fs::remove_dir_all(root.path().join("vmbr0/bridge")).unwrap();
            let found = read(root.path(), &files, "vmbr0").unwrap();
            assert_eq!(found.has_carrier, carrier == "1");
            assert_eq!(Vec::from_iter(found.cards), ["eno1"]);
        }
    }

    #[test]
    fn finds_the_master_of_a_port_and_the_parent_of_a_vlan() {
        for (kind, master) in [("brport/state", Some("upper")), ("of_a_vrf", None)] {
            let root = sysfs(&[
                ("ring/flags", "0x1003"),
                ("ring/mtu", "1500"),
                ("ring/uevent", "DEVTYPE=vlan\nINTERFACE=ring"),
                ("ring/lower_vmbr0", ""),
                ("vmbr0/lower_eno1", ""),
                (&format!("ring/{kind}"), ""),
            ]);
            std::os::unix::fs::symlink("../upper", root.path().join("ring/master")).unwrap();
            let found = read(root.path(), &NetworkFiles::default(), "ring").unwrap();
            assert_eq!(found.master.as_deref(), master);
            assert_eq!(found.vlan_parent.as_deref(), Some("vmbr0"));
            assert_eq!(Vec::from_iter(found.below), ["eno1", "vmbr0"]);
        }
    }

    #[test]
    fn the_port_of_a_guest_is_no_card() {
        let root = sysfs(&[("vmbr0/lower_tap100i0", ""), ("tap100i0/carrier", "1")]);
        let found = read(root.path(), &NetworkFiles::default(), "vmbr0").unwrap();
        assert!(found.lacks_port && !found.has_carrier);
    }

    #[test]
    fn lists_the_hosts_own_interfaces_with_their_masters() {
        let others =
            ["lo/mtu", "tap100i0/mtu", "fwbr100i0/mtu", "bonding_masters", "eno1/brport/state"];
        let root = sysfs(&others.map(|path| (path, "")));
        std::os::unix::fs::symlink("../vmbr0", root.path().join("eno1/master")).unwrap();
        let expected = [("eno1".to_owned(), Some("vmbr0".to_owned())), ("vmbr0".to_owned(), None)];
        assert_eq!(list(root.path()), expected.into());
    }
}
