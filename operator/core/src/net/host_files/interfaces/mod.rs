//! /etc/network/interfaces and the files that it sources, read as ifupdown2 reads them. Like ifupdown2,
//! the reader skips a line that it does not understand.

mod edit;
mod layers;
mod lines;
mod own_file;
mod pattern;
mod splice;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

pub use layers::MissingCard;
use lines::Line;
pub use own_file::{OWN_INTERFACES, OWN_INTERFACES_BESIDE};
use pattern::Pattern;

use super::Files;

pub const INTERFACES: &str = "/etc/network/interfaces";

/// An `iface` line with the options below it.
#[derive(Debug, Clone)]
struct Stanza {
    /// For an alias such as `vmbr0:1`, this is `vmbr0`.
    interface: String,
    head: Line,
    options: Vec<Line>,
    /// An `auto` line above it lists the interface. One below it has no effect.
    is_auto: bool,
}

impl Stanza {
    fn lines<'a>(&'a self, option: &'a str) -> impl Iterator<Item = &'a Line> {
        self.options.iter().filter(move |line| line.sets(option))
    }

    fn has_method(&self, is_ipv6: bool, method: &str) -> bool {
        self.head.word(2) == Some(family(is_ipv6)) && self.head.word(3) == Some(method)
    }

    /// The unit for host edits can write only below /etc.
    fn is_writable(&self) -> bool {
        self.head.path.starts_with("/etc/")
    }
}

const fn family(is_ipv6: bool) -> &'static str {
    if is_ipv6 { "inet6" } else { "inet" }
}

/// A `source` or `source-directory` line.
#[derive(Debug, Clone)]
struct Source {
    line: Line,
    pattern: Pattern,
    /// How many stanzas were read before it.
    stanzas_before: usize,
}

/// A host's network configuration.
#[derive(Debug, Clone, Default)]
pub struct NetworkFiles {
    /// The contents, each with a finished last line.
    texts: Files,
    /// In the order in which they are read.
    stanzas: Vec<Stanza>,
    sources: Vec<Source>,
}

impl NetworkFiles {
    /// `files` must also have the sourced files, see [`Self::sourced_paths`].
    pub fn read(files: &Files) -> Self {
        let texts = files.iter().map(|(path, text)| (*path, finished(text))).collect();
        let mut network = Self { texts, ..Self::default() };
        network.parse();
        network
    }

    /// The paths that the files read so far source. `list` returns the names in a directory.
    pub fn sourced_paths(&self, list: impl Fn(&str) -> Vec<String>) -> BTreeSet<String> {
        self.sources.iter().flat_map(|source| source.pattern.expand(&list)).collect()
    }

    fn text(&self, path: &str) -> &str {
        self.texts.get(path).map_or("", String::as_str)
    }

    fn parse(&mut self) {
        (self.stanzas, self.sources) = (Vec::new(), Vec::new());
        self.parse_file(INTERFACES, &mut BTreeSet::new(), &mut BTreeSet::new());
    }

    /// Reads each file once, so a file may source itself.
    fn parse_file(
        &mut self,
        path: &'static str,
        seen: &mut BTreeSet<&'static str>,
        auto: &mut BTreeSet<String>,
    ) {
        if !seen.insert(path) {
            return;
        }
        let mut is_in_stanza = false;
        for line in lines::split(path, self.text(path)) {
            let keyword = line.word(0).unwrap_or_default();
            if let Some(pattern) = Pattern::of(&line) {
                let paths: Vec<_> =
                    self.texts.keys().copied().filter(|path| pattern.matches(path)).collect();
                self.sources.push(Source { line, pattern, stanzas_before: self.stanzas.len() });
                for path in paths {
                    self.parse_file(path, seen, auto);
                }
                is_in_stanza = false;
            } else if let ("iface", Some(name)) = (keyword, line.word(1)) {
                let interface = name.split(':').next().unwrap_or(name).to_owned();
                let is_auto = auto.contains(&interface) || auto.contains("all");
                self.stanzas.push(Stanza { interface, head: line, options: Vec::new(), is_auto });
                is_in_stanza = true;
            } else if keyword == "auto" {
                auto.extend(line.words().skip(1).map(str::to_owned));
                is_in_stanza = false;
            } else if keyword == "vlan" || keyword.split('-').next() == Some("allow") {
                is_in_stanza = false;
            } else if is_in_stanza && let Some(stanza) = self.stanzas.last_mut() {
                stanza.options.extend(line.word(1).is_some().then_some(line));
            }
        }
    }

    fn stanzas_of<'a>(&'a self, interface: &str) -> impl Iterator<Item = &'a Stanza> {
        self.stanzas.iter().filter(move |stanza| stanza.interface == interface)
    }

    /// Each line with this option, and its stanza.
    fn options<'a>(&'a self, option: &'a str) -> impl Iterator<Item = (&'a Stanza, &'a Line)> {
        let stanzas = self.stanzas.iter();
        stanzas.flat_map(move |stanza| stanza.lines(option).map(move |line| (stanza, line)))
    }

    /// ifupdown2 joins the stanzas of an interface, and takes the first value of an option.
    fn value<'a>(&'a self, interface: &str, option: &'a str) -> Option<&'a str> {
        self.stanzas_of(interface).find_map(|stanza| stanza.lines(option).next()?.word(1))
    }

    fn address_lines(&self, address: IpAddr) -> impl Iterator<Item = (&Stanza, &Line)> {
        self.options("address").filter(move |(_, line)| line.address() == Some(address))
    }

    /// The interface and the file of each line that sets an address.
    pub(crate) fn holders(&self, address: IpAddr) -> impl Iterator<Item = (&str, &'static str)> {
        self.address_lines(address).map(|(stanza, line)| (stanza.interface.as_str(), line.path))
    }

    /// The line of an address, if an edit can change it.
    fn find(&self, address: IpAddr) -> Option<(&Stanza, &Line)> {
        self.address_lines(address).find(|(stanza, _)| stanza.is_writable())
    }

    /// The interface of an address that an edit can change.
    pub(crate) fn interface_of(&self, address: IpAddr) -> Option<String> {
        self.find(address).map(|(stanza, _)| stanza.interface.clone())
    }

    /// Each gateway with its interface.
    pub(crate) fn gateways(&self) -> impl Iterator<Item = (String, IpAddr)> {
        let lines = self.options("gateway");
        lines.filter_map(|(stanza, line)| Some((stanza.interface.clone(), line.address()?)))
    }

    /// ifupdown2 ignores `mtu` on an interface of Open vSwitch.
    fn mtu_option(&self, interface: &str) -> &'static str {
        if self.value(interface, "ovs-type").is_some() { "ovs-mtu" } else { "mtu" }
    }

    pub(crate) fn mtu(&self, interface: &str) -> Option<u32> {
        self.value(interface, self.mtu_option(interface))?.parse().ok()
    }

    pub(crate) fn mtus(&self) -> BTreeMap<String, u32> {
        let names = self.options("mtu").chain(self.options("ovs-mtu"));
        let names = names.map(|(stanza, _)| &stanza.interface);
        names.filter_map(|name| Some((name.clone(), self.mtu(name)?))).collect()
    }

    pub(crate) fn is_dynamic(&self, interface: &str, is_ipv6: bool) -> bool {
        let mut stanzas = self.stanzas_of(interface);
        stanzas.any(|it| it.has_method(is_ipv6, "dhcp") || it.has_method(is_ipv6, "dhcp6"))
    }
}

/// The text with a finished last line.
fn finished(text: &str) -> String {
    match lines::open_end(text) {
        Some(end) => format!("{}{}", &text[..text.len() - end.len()], lines::line_end(text)),
        None => text.to_owned(),
    }
}
