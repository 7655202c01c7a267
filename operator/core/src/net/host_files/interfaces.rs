//! Reads and edits /etc/network/interfaces and the agent's own sourced file. Every line that an edit
//! does not concern keeps its bytes.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::ops::Range;

use ipnet::IpNet;

pub const INTERFACES: &str = "/etc/network/interfaces";
/// Proxmox VE's parser keeps one address per interface, so further ones go into this file.
pub const OWN_INTERFACES: &str = "/etc/network/interfaces.d/pvecm";
const HEADER: &str =
    "# Written by pvecm-agent. Proxmox VE's web interface does not show these addresses.\n";
/// Begins the comment with the management addresses during a move.
const MOVING: &str = "# management addresses:";
const PORT_LISTS: [&str; 5] = ["bridge-ports", "bond-slaves", "slaves", "ovs-ports", "ovs-bonds"];

/// One file, as lines with their ends.
#[derive(Debug, Clone)]
struct Interfaces(Vec<String>);

/// An `iface` line with the options below it.
#[derive(Debug, Clone)]
struct Stanza {
    name: String,
    is_ipv6: bool,
    method: String,
    lines: Range<usize>,
}

fn key(line: &str) -> String {
    line.split_whitespace().next().unwrap_or_default().replace('_', "-")
}

fn values(line: &str) -> impl Iterator<Item = &str> {
    line.split_whitespace().skip(1)
}

fn ends_stanza(line: &str) -> bool {
    let key = key(line);
    ["iface", "auto", "mapping"].contains(&key.as_str())
        || key.starts_with("allow-")
        || key.starts_with("source")
}

const fn family(is_ipv6: bool) -> &'static str {
    if is_ipv6 { "inet6" } else { "inet" }
}

impl Interfaces {
    fn parse(text: Option<&String>) -> Self {
        let lines = text.into_iter().flat_map(|text| text.split_inclusive('\n'));
        Self(
            lines
                .map(
                    |line| if line.ends_with('\n') { line.to_owned() } else { format!("{line}\n") },
                )
                .collect(),
        )
    }

    fn stanzas(&self) -> impl Iterator<Item = Stanza> {
        self.0.iter().enumerate().filter(|(_, line)| key(line) == "iface").filter_map(
            |(at, line)| {
                let mut words = values(line);
                let (name, is_ipv6) = (words.next()?.to_owned(), words.next() == Some("inet6"));
                let body =
                    self.0[at + 1..].iter().take_while(|line| !ends_stanza(line)).zip(at + 2..);
                let options =
                    body.filter(|(line, _)| !key(line).is_empty() && !key(line).starts_with('#'));
                let end = options.last().map_or(at + 1, |(_, end)| end);
                Some(Stanza {
                    name,
                    is_ipv6,
                    method: words.next().unwrap_or("static").to_owned(),
                    lines: at..end,
                })
            },
        )
    }

    /// The first value of each line with this key.
    fn option<'a>(
        &'a self,
        stanza: &Stanza,
        name: &'a str,
    ) -> impl Iterator<Item = &'a str> + use<'a> {
        let lines = self.0[stanza.lines.clone()].iter().filter(move |line| key(line) == name);
        lines.filter_map(|line| values(line).next())
    }

    /// The address of a stanza that has exactly one.
    fn address(&self, stanza: &Stanza) -> Option<IpAddr> {
        let mut all = self.option(stanza, "address");
        all.next().filter(|_| all.next().is_none())?.split('/').next()?.parse().ok()
    }

    /// Sets an option in the place of its old line, or else below the address. `None` removes it.
    fn set(&mut self, stanza: &Stanza, name: &str, value: Option<String>) {
        let find = |name: &str| stanza.lines.clone().find(|at| key(&self.0[*at]) == name);
        let indent = self.0[stanza.lines.clone()]
            .get(1)
            .map_or("\t", |line| &line[..line.len() - line.trim_start().len()]);
        let line = value.map(|value| format!("{}{name} {value}\n", indent.trim_end_matches('\n')));
        let behind = find("address").unwrap_or(stanza.lines.start) + 1;
        self.0.splice(find(name).map_or(behind..behind, |at| at..at + 1), line);
    }
}

/// Where a stanza is. It stays valid until a stanza is added or removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Place {
    pub is_own: bool,
    index: usize,
}

/// Both files.
#[derive(Debug, Clone)]
pub(crate) struct NetworkFiles {
    main: Interfaces,
    own: Interfaces,
}

impl NetworkFiles {
    pub fn read(files: &BTreeMap<&str, String>) -> Self {
        Self {
            main: Interfaces::parse(files.get(INTERFACES)),
            own: Interfaces::parse(files.get(OWN_INTERFACES)),
        }
    }

    /// The contents by path. The agent's file is empty if it has no stanza.
    pub fn texts(&self) -> [(&'static str, String); 2] {
        let is_needed = self.own.stanzas().next().is_some();
        [
            (INTERFACES, self.main.0.concat()),
            (OWN_INTERFACES, if is_needed { self.own.0.concat() } else { String::new() }),
        ]
    }

    fn stanzas(&self) -> impl Iterator<Item = (Place, &Interfaces, Stanza)> {
        [(false, &self.main), (true, &self.own)].into_iter().flat_map(|(is_own, file)| {
            file.stanzas()
                .enumerate()
                .map(move |(index, stanza)| (Place { is_own, index }, file, stanza))
        })
    }

    fn edit(&mut self, place: Place, edit: impl FnOnce(&mut Interfaces, &Stanza)) {
        let file = if place.is_own { &mut self.own } else { &mut self.main };
        let stanza = file.stanzas().nth(place.index);
        if let Some(stanza) = stanza {
            edit(file, &stanza);
        }
    }

    /// The stanza of an address, and the name of its interface.
    pub fn find(&self, address: IpAddr) -> Option<(Place, String)> {
        let found = self.stanzas().find(|(_, file, stanza)| file.address(stanza) == Some(address));
        found.map(|(place, _, stanza)| (place, stanza.name))
    }

    /// Each gateway with its interface.
    pub fn gateways(&self) -> impl Iterator<Item = (String, IpAddr)> {
        self.stanzas().filter_map(|(_, file, stanza)| {
            let gateway = file.option(&stanza, "gateway").next()?.parse().ok()?;
            Some((stanza.name, gateway))
        })
    }

    pub fn gateway_at(&self, place: Place) -> Option<IpAddr> {
        let (_, file, stanza) = self.stanzas().find(|(other, ..)| *other == place)?;
        file.option(&stanza, "gateway").next()?.parse().ok()
    }

    pub fn mtus(&self) -> BTreeMap<String, u32> {
        let mtu = |(_, file, stanza): (_, &Interfaces, Stanza)| {
            let bytes = file.option(&stanza, "mtu").next()?.parse().ok()?;
            Some((stanza.name, bytes))
        };
        self.stanzas().filter_map(mtu).collect()
    }

    /// The bridge or bond that lists an interface as its port.
    pub fn master_of(&self, interface: &str) -> Option<String> {
        let lists = |line: &String| {
            PORT_LISTS.contains(&key(line).as_str()) && values(line).any(|it| it == interface)
        };
        let master = self.stanzas().find(|(_, file, stanza)| {
            // An internal port of Open vSwitch is the place for an address.
            file.0[stanza.lines.clone()].iter().any(lists) && !self.is_internal_port(interface)
        });
        master.map(|(.., stanza)| stanza.name)
    }

    fn is_internal_port(&self, interface: &str) -> bool {
        let mut own = self.stanzas().filter(|(.., stanza)| stanza.name == interface);
        own.any(|(_, file, stanza)| {
            file.option(&stanza, "ovs-type").any(|kind| kind == "OVSIntPort")
        })
    }

    pub fn is_dynamic(&self, interface: &str, is_ipv6: bool) -> bool {
        self.stanzas()
            .any(|(.., it)| it.name == interface && it.is_ipv6 == is_ipv6 && it.method == "dhcp")
    }

    /// Whether the agent's file is read after this interface's stanzas. With another order, ifupdown2
    /// deletes all its addresses at the next reload and adds them again.
    pub fn is_sourced_after(&self, interface: &str) -> bool {
        let sources = |line: &String| {
            let path = values(line).next().unwrap_or_default().trim_end_matches(['*', '/']);
            key(line).starts_with("source")
                && ["/etc/network/interfaces.d", "interfaces.d"].contains(&path)
        };
        let last = self
            .main
            .stanzas()
            .filter(|it| it.name == interface)
            .last()
            .map_or(0, |it| it.lines.end);
        self.main.0[last..].iter().any(sources)
    }

    /// The lines that run a command, such as `post-up ip route add`.
    pub fn commands(&self) -> impl Iterator<Item = &String> {
        self.main.0.iter().filter(|line| ["up", "pre-up", "post-up"].contains(&key(line).as_str()))
    }

    /// Puts an address into the interface's stanza if that has none, where the web interface shows it.
    /// Otherwise it gets a stanza in the agent's file.
    pub fn add(&mut self, interface: &str, address: IpNet) -> Place {
        let is_ipv6 = address.addr().is_ipv6();
        let head = format!("iface {interface} {} static\n", family(is_ipv6));
        let is_free =
            |it: &Stanza| it.name == interface && it.is_ipv6 == is_ipv6 && it.method == "manual";
        let free = self
            .main
            .stanzas()
            .position(|it| is_free(&it) && self.main.option(&it, "address").count() == 0);
        let Some(index) = free else {
            if self.own.0.is_empty() {
                self.own.0.push(HEADER.to_owned());
            }
            self.own.0.extend([
                "\n".to_owned(),
                format!("auto {interface}\n"),
                head,
                format!("\taddress {address}\n"),
            ]);
            return Place { is_own: true, index: self.own.stanzas().count() - 1 };
        };
        let place = Place { is_own: false, index };
        let starts = |line: &String| key(line) == "auto" && values(line).any(|it| it == interface);
        let auto = (!self.main.0.iter().any(starts)).then(|| format!("auto {interface}\n"));
        self.edit(place, |file, stanza| {
            file.set(stanza, "address", Some(address.to_string()));
            file.0.splice(stanza.lines.start..=stanza.lines.start, auto.into_iter().chain([head]));
        });
        place
    }

    /// Sets the MTU in the interface's first stanza. ifupdown2 would reset it there at every reload.
    pub fn set_mtu(&mut self, interface: &str, bytes: u32) {
        let first = self.stanzas().find(|(.., it)| it.name == interface).map(|(place, ..)| place);
        if let Some(place) = first {
            self.edit(place, |file, stanza| file.set(stanza, "mtu", Some(bytes.to_string())));
        }
    }

    /// Makes this the only gateway of its family, in the stanza of an address in its network.
    pub fn set_gateway(&mut self, place: Place, gateway: IpAddr) {
        let all = self.stanzas().filter(|(.., it)| it.is_ipv6 == gateway.is_ipv6());
        for other in all.map(|(place, ..)| place).collect::<Vec<_>>() {
            let value = (other == place).then(|| gateway.to_string());
            self.edit(other, |file, stanza| file.set(stanza, "gateway", value));
        }
    }

    /// Replaces the address of a stanza, and drops the options that describe the old network.
    pub fn replace_address(&mut self, place: Place, address: IpNet) {
        let options = [
            ("address", Some(address.to_string())),
            ("netmask", None),
            ("network", None),
            ("broadcast", None),
        ];
        for (name, value) in options {
            self.edit(place, |file, stanza| file.set(stanza, name, value));
        }
    }

    /// Removes a stanza of the agent's file, with the two lines that [`Self::add`] wrote above it.
    pub fn remove(&mut self, place: Place) {
        self.edit(place, |file, stanza| {
            let above = file.0[..stanza.lines.start].iter().rev().take(2);
            let count = above.take_while(|line| ["auto", ""].contains(&key(line).as_str())).count();
            file.0.drain(stanza.lines.start - count..stanza.lines.end);
        });
    }

    pub fn moving(&self) -> Vec<IpAddr> {
        let list = self.own.0.iter().find_map(|line| line.strip_prefix(MOVING)).unwrap_or_default();
        list.split_whitespace().filter_map(|word| word.parse().ok()).collect()
    }

    pub fn set_moving(&mut self, addresses: &[IpAddr]) {
        self.own.0.retain(|line| !line.starts_with(MOVING));
        if !addresses.is_empty() {
            let list: Vec<_> = addresses.iter().map(IpAddr::to_string).collect();
            self.own.0.insert(self.own.0.len().min(1), format!("{MOVING} {}\n", list.join(" ")));
        }
    }
}
