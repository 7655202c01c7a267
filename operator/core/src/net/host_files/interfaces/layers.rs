//! What the files put below an interface: ports, the parent of a VLAN, and Open vSwitch.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::NetworkFiles;

const PORT_LISTS: [&str; 6] =
    ["bridge-ports", "bond-slaves", "bond-ports", "slaves", "ovs-ports", "ovs-bonds"];
/// The options with which a port names its master.
const MASTERS: [&str; 2] = ["bond-master", "ovs-bridge"];
/// Beside the port lists, these options make ifupdown2 create the interface.
const CREATED: [&str; 3] = ["link-type", "vxlan-id", "tunnel-mode"];

/// One interface directly below another.
#[derive(Debug, Clone, Copy)]
struct Layer<'a> {
    upper: &'a str,
    lower: &'a str,
    /// The file that says so.
    path: &'static str,
}

/// A network card that the files name and the kernel lacks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MissingCard {
    pub name: String,
    /// The file that names it.
    pub path: &'static str,
}

impl NetworkFiles {
    /// An internal port of Open vSwitch is left out, because it is the place for an address.
    fn ports(&self) -> Vec<Layer<'_>> {
        let mut ports = Vec::new();
        for (stanza, line) in PORT_LISTS.iter().flat_map(|option| self.options(option)) {
            let is_name = |word: &&str| {
                !["none", "all", "regex", "glob"].contains(word) && !word.starts_with('#')
            };
            let names = line.words().skip(1).take_while(is_name);
            let upper = stanza.interface.as_str();
            let path = line.path;
            ports.extend(names.map(|lower| Layer { upper, lower, path }));
        }
        for (stanza, line) in MASTERS.iter().flat_map(|option| self.options(option)) {
            let lower = stanza.interface.as_str();
            let path = line.path;
            ports.extend(line.word(1).map(|upper| Layer { upper, lower, path }));
        }
        ports.retain(|port| self.value(port.lower, "ovs-type") != Some("OVSIntPort"));
        ports
    }

    /// The bridge or bond that has an interface as its port.
    pub(crate) fn master_of(&self, interface: &str) -> Option<&str> {
        self.ports().iter().find(|port| port.lower == interface).map(|port| port.upper)
    }

    /// The bridge of Open vSwitch that an interface is, or is an internal port of.
    pub(crate) fn switch_of<'a>(&'a self, interface: &'a str) -> Option<&'a str> {
        match self.value(interface, "ovs-type")? {
            "OVSBridge" => Some(interface),
            "OVSIntPort" => self.value(interface, "ovs-bridge"),
            _ => None,
        }
    }

    /// The interfaces through which a bridge or internal port of Open vSwitch reaches the network. The
    /// kernel does not show them.
    pub fn switch_uplinks(&self, interface: &str) -> BTreeSet<String> {
        let Some(switch) = self.switch_of(interface) else { return BTreeSet::new() };
        let ports = self.ports();
        let below = |upper| ports.iter().filter(move |it| it.upper == upper).map(|it| it.lower);
        let mut uplinks = BTreeSet::new();
        for port in below(switch) {
            match self.value(port, "ovs-type") {
                Some("OVSBond") => uplinks.extend(below(port).map(str::to_owned)),
                Some("OVSPort") | None => _ = uplinks.insert(port.to_owned()),
                Some(_) => {}
            }
        }
        uplinks
    }

    /// The parent of a VLAN, or the bridge of an internal port.
    fn parent_of<'a>(&'a self, interface: &'a str) -> Option<&'a str> {
        let switch = self.switch_of(interface).filter(|switch| *switch != interface);
        let by_name = interface.rsplit_once('.').map(|(parent, _)| parent);
        switch.or_else(|| self.value(interface, "vlan-raw-device")).or(by_name)
    }

    fn is_card(&self, interface: &str) -> bool {
        let mut creating = PORT_LISTS.iter().chain(&CREATED);
        !creating.any(|option| self.value(interface, option).is_some())
            && matches!(self.value(interface, "ovs-type"), None | Some("OVSPort"))
    }

    /// The first of the cards below an address, if the kernel has none of them. A bond or VLAN above
    /// them may be missing too, but only as a consequence.
    pub fn missing_card(
        &self,
        address: IpAddr,
        exists: impl Fn(&str) -> bool,
    ) -> Option<MissingCard> {
        let mut open = vec![self.holders(address).next()?];
        let ports = self.ports();
        let mut seen = BTreeSet::new();
        let mut cards = Vec::new();
        while let Some((name, path)) = open.pop() {
            if !seen.insert(name) {
                continue;
            }
            let own_ports = ports.iter().rev().filter(|port| port.upper == name);
            open.extend(own_ports.map(|port| (port.lower, port.path)));
            if let Some(parent) = self.parent_of(name) {
                open.push((parent, self.stanzas_of(name).next().map_or(path, |it| it.head.path)));
            } else if self.is_card(name) && ports.iter().all(|port| port.upper != name) {
                cards.push(MissingCard { name: name.to_owned(), path });
            }
        }
        if cards.iter().any(|card| exists(&card.name)) { None } else { cards.into_iter().next() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::host_files::INTERFACES;

    fn missing(text: &str, present: &[&str]) -> Option<String> {
        let text = text.replace("ADDRESS", "address 10.0.0.1/24");
        let network = NetworkFiles::read(&[(INTERFACES, text)].into());
        let card = network.missing_card([10, 0, 0, 1].into(), |name| present.contains(&name));
        card.map(|card| card.name)
    }

    #[test]
    fn a_renamed_card_is_found_below_every_kind_of_interface() {
        for text in [
            "iface eno1\n ADDRESS\n",
            "iface vmbr0\n ADDRESS\n bridge-ports bond0.5\niface bond0\n bond-slaves eno1 eno2\n",
            "iface bond0\n ADDRESS\n bond-slaves none\niface eno1\n bond-master bond0\n",
            "iface ring\n ADDRESS\n vlan-raw-device vmbr0\niface vmbr0\n bridge_ports eno1 vmbr0\n",
            "iface ring\n ADDRESS\n ovs_type OVSIntPort\n ovs_bridge vmbr0\n\
             iface vmbr0\n ovs_type OVSBridge\n ovs_ports ring bond0\n\
             iface bond0\n ovs_type OVSBond\n ovs_bonds eno1 eno2\n",
        ] {
            assert_eq!(missing(text, &["vmbr0"]).as_deref(), Some("eno1"), "{text}");
            assert_eq!(missing(text, &["eno1"]), None, "{text}");
        }
        assert_eq!(missing("iface vmbr0\n ADDRESS\n bridge-ports none\n", &[]), None);
    }
}
