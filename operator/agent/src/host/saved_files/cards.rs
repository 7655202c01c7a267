//! The host's network cards, and their names in the files. A name is replaced wherever it is a whole
//! word, because `post-up` commands name cards too.

use std::collections::BTreeMap;

use crate::ports::Host;

const SYSFS: &str = "/sys/class/net/";
/// The kernel's numbers for Ethernet and `InfiniBand`.
const CARD_TYPES: [&str; 2] = ["1", "32"];

pub(crate) fn attribute(host: &Host, card: &str, name: &str) -> Option<String> {
    let text = host.settings.read_text(&format!("{SYSFS}{card}/{name}")).ok()??;
    Some(text.trim().to_owned())
}

/// The permanent MAC address of each card. A bond gives all its cards the same current one.
pub(crate) fn present(host: &Host) -> BTreeMap<String, String> {
    let read = |card: &str, name| attribute(host, card, name);
    let all = host.settings.list_directory(SYSFS);
    let mut names: Vec<_> = all.iter().filter(|it| read(it, "device/uevent").is_some()).collect();
    if names.is_empty() {
        // A container's cards have no device. Bridges, bonds and VLANs state their kind.
        let is_plain = |name: &str| read(name, "uevent").is_some_and(|it| !it.contains("DEVTYPE"));
        names.extend(all.iter().filter(|name| is_plain(name)));
    }
    let mut cards = BTreeMap::new();
    for name in names {
        if read(name, "type").is_some_and(|kind| CARD_TYPES.contains(&kind.as_str())) {
            let mac = read(name, "bonding_slave/perm_hwaddr").or_else(|| read(name, "address"));
            cards.extend(mac.map(|mac| (name.clone(), mac)));
        }
    }
    cards
}

/// A dot begins the number of a VLAN, and a colon an alias.
fn ends_name(c: char) -> bool {
    !c.is_alphanumeric() && !['_', '-'].contains(&c)
}

pub(crate) fn is_named(text: &str, card: &str) -> bool {
    text.split(ends_name).any(|word| word == card)
}

/// The first line that uses a card. Proxmox VE lists each unused card too, as `manual`.
pub(crate) fn first_use<'a>(text: &'a str, card: &str) -> Option<&'a str> {
    let mut stanza = "";
    for line in text.lines().map(str::trim).filter(|line| !line.starts_with('#')) {
        let words: Vec<_> = line.split_whitespace().collect();
        if let ["iface", name, ..] = words[..] {
            stanza = name;
        }
        match words[..] {
            ["auto" | "allow-hotplug" | "iface", ..] | [] => {}
            ["address" | "bond-master", ..] if is_named(stanza, card) => return Some(line),
            _ if is_named(line, card) => return Some(line),
            _ => {}
        }
        if words.last() == Some(&"dhcp") && is_named(line, card) {
            return Some(line);
        }
    }
    None
}

/// Replaces all names at once, so two cards may swap theirs.
pub(crate) fn renamed(text: &str, names: &BTreeMap<String, String>) -> String {
    let mut result = String::new();
    for piece in text.split_inclusive(ends_name) {
        let word = piece.trim_end_matches(ends_name);
        result.push_str(names.get(word).map_or(word, String::as_str));
        result.push_str(&piece[word.len()..]);
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_names_are_swapped_also_in_vlans_aliases_and_commands() {
        let names = [("eno1", "eno2"), ("eno2", "eno1")].map(|(a, b)| (a.into(), b.into())).into();
        assert_eq!(
            renamed("slaves eno1 eno2.5 eno10\niface eno1:0\n up cat /conf/eno2/x eno1", &names),
            "slaves eno2 eno1.5 eno10\niface eno2:0\n up cat /conf/eno1/x eno2"
        );
    }

    #[test]
    fn a_card_that_is_only_listed_is_unused() {
        let text = "auto a\niface a inet manual\n mtu 9000\n# a\niface b.5\n address 10.0.0.1/8\n\
            iface c inet dhcp\niface vmbr0\n bridge-ports d\n";
        assert_eq!(
            ["a", "b", "c", "d"].map(|card| first_use(text, card)),
            [None, Some("address 10.0.0.1/8"), Some("iface c inet dhcp"), Some("bridge-ports d")]
        );
    }
}
