//! /etc/network/interfaces and /etc/hosts.

use std::net::IpAddr;

use pvecm_core::ids::NodeName;
use pvecm_core::kinds::address::host::{Interface, Machine};
use pvecm_core::kinds::rename::host::member_changes;
use pvecm_core::net::host_files::{
    Files, HOSTS, INTERFACES, NetworkFiles, OWN_INTERFACES, OWN_INTERFACES_BESIDE, Settings,
};

const SOURCED: &str = "/etc/network/interfaces.d/bridge";
const BRIDGE: Interface<'_> = Interface { name: "vmbr0", is_up: true, mtu: 1500 };

/// Checks that reading never panics, that a repeated edit changes nothing, and that a move leaves
/// nothing of its own behind. A zero byte separates the main file from one that it may source.
pub fn interfaces(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let (main, sourced) = text.split_once('\0').unwrap_or((&text, ""));
    let texts = [(INTERFACES, main), (SOURCED, sourced), (HOSTS, "10.0.0.1 n1\n")];
    let files: Files = texts.map(|(path, text)| (path, text.to_owned())).into();
    let (Ok(old), Ok(new)) = ("10.0.0.1/24".parse(), "10.0.0.77/24".parse()) else { return };
    let machine = Machine { name: "n1", files: &files, addresses: &[old] };
    let network = NetworkFiles::read(&files);
    let _ = (network.switch_uplinks(BRIDGE.name), network.missing_card(old.addr(), |_| false));
    // The agent takes such a `source` line for its own, and removes it.
    if main.contains(OWN_INTERFACES_BESIDE) {
        return;
    }

    if let Ok(added) = machine.add(BRIDGE, new, Some(9000), None) {
        let files = &files.clone().into_iter().chain(added.files).collect();
        let again = Machine { files, ..machine }.add(BRIDGE, new, Some(9000), None);
        assert_eq!(again.map(|it| it.files), Ok(Files::new()), "the edit must read back");
    }
    let Ok(moved) = machine.try_move(BRIDGE, old.addr(), new, None) else { return };
    for path in [OWN_INTERFACES, OWN_INTERFACES_BESIDE] {
        assert!(!moved.contains_key(path), "{path} must be gone");
    }
    let [before, after] = [&files, &moved].map(|files| Settings::of(files, "n1"));
    assert_eq!((before.gateways, before.mtus), (after.gateways, after.mtus));
    let back = Machine { files: &moved, addresses: &[new], ..machine };
    assert!(back.try_move(BRIDGE, new.addr(), old, None).is_ok(), "the way back must be open");
}

/// Checks that a rename keeps every name with its address, changes only lines that have the old name,
/// and gives the new name to all addresses that the planner waits for.
pub fn hosts(bytes: &[u8]) {
    let (Ok(from), Ok(to)) = ("n2".parse::<NodeName>(), "b1".parse::<NodeName>()) else { return };
    let files: Files = [(HOSTS, String::from_utf8_lossy(bytes).into_owned())].into();
    let renamed = member_changes(&files, "n1", &from, &to).files;
    let before = &files[HOSTS];
    let after = &renamed[HOSTS];
    assert_eq!(before.lines().count(), after.lines().count());
    for (old, new) in before.lines().zip(after.lines()).filter(|(old, new)| old != new) {
        assert!(old.to_ascii_lowercase().contains("n2"), "{old:?} is not a line of the node");
        let (words, comment) = old.split_at(old.find('#').unwrap_or(old.len()));
        let is_kept = |word| new.split(['#']).flat_map(str::split_whitespace).any(|it| it == word);
        assert!(words.split_whitespace().all(is_kept) && new.ends_with(comment), "{new:?}");
    }
    let known = Settings::of(&renamed, "n1").known_names;
    let addresses = |name: &str| -> Vec<IpAddr> {
        known.iter().filter(|(known, _)| known == name).map(|(_, address)| *address).collect()
    };
    let is_complete = known.len() < 256;
    if is_complete && !addresses("n2").is_empty() && !before.to_ascii_lowercase().contains("b1") {
        assert!(!addresses("b1").is_empty(), "the new name must be reported");
    }
}
