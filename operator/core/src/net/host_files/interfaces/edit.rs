//! Edits the stanzas. Every line that an edit does not concern keeps its bytes.

use std::net::IpAddr;

use ipnet::IpNet;

use super::lines::{Line, is_gap, line_end, open_end};
use super::own_file::is_own;
use super::splice::Splice;
use super::{NetworkFiles, Stanza, finished};
use crate::net::host_files::{EditRefusal, Files};

/// The options that describe the network of the `address` above them.
const NETWORK_OPTIONS: [&str; 3] = ["netmask", "broadcast", "network"];

impl Stanza {
    fn network_options<'a>(&'a self, address: &'a Line) -> impl Iterator<Item = &'a Line> {
        let below = self.options.iter().filter(|line| line.bytes.start > address.bytes.start);
        let own = below.take_while(|line| !line.sets("address"));
        own.filter(|line| NETWORK_OPTIONS.iter().any(|option| line.sets(option)))
    }
}

impl NetworkFiles {
    /// The files that differ from `before`, which they were read from. An empty one is to be removed.
    pub(crate) fn changed_files(mut self, before: &Files) -> Result<Files, EditRefusal> {
        self.place_own_file()?;
        let mut changed = Files::new();
        for (path, text) in self.texts {
            let old = before.get(path).map_or("", String::as_str);
            if text == finished(old) {
                continue;
            }
            let text = match (text.strip_suffix(line_end(old)), open_end(old)) {
                (Some(body), Some(end)) => format!("{body}{end}"),
                (None, _) | (_, None) => text,
            };
            changed.insert(path, text);
        }
        Ok(changed)
    }

    /// A new line in a stanza: below an address and its network's options, or else below the head.
    fn insert(&self, stanza: &Stanza, address: Option<&Line>, option: &str) -> Splice {
        let above = address.map(|line| stanza.network_options(line).last().unwrap_or(line));
        let Line { path, bytes, .. } = above.unwrap_or(&stanza.head);
        let indent = address.or(stanza.options.first()).map_or("\t", Line::indent);
        let text = format!("{indent}{option}{}", line_end(self.text(path)));
        Splice { path, bytes: bytes.end..bytes.end, text }
    }

    /// Puts an address into a stanza of the interface that has none, where the web interface shows it.
    /// Otherwise it gets a stanza in the agent's file.
    pub(crate) fn add(&mut self, interface: &str, address: IpNet) -> Result<(), EditRefusal> {
        let is_free = |stanza: &&Stanza| {
            stanza.is_writable()
                && stanza.has_method(address.addr().is_ipv6(), "manual")
                && stanza.lines("address").next().is_none()
        };
        let Some(stanza) = self.stanzas_of(interface).find(is_free) else {
            return self.add_to_own_file(interface, address);
        };
        let mut head = stanza.head.with_word(3, "static");
        if !stanza.is_auto {
            let indent = stanza.head.indent();
            let end = line_end(self.text(stanza.head.path));
            let words = head.trim_start_matches(is_gap);
            head = format!("{indent}auto {interface}{end}{indent}{words}");
        }
        let line = self.insert(stanza, None, &format!("address {address}"));
        self.apply(vec![stanza.head.replace(head), line]);
        Ok(())
    }

    /// Changes the interface's MTU where it is set, or else adds it to its first stanza.
    pub(crate) fn set_mtu(&mut self, interface: &str, bytes: u32) {
        let option = self.mtu_option(interface);
        let stanzas: Vec<_> = self.stanzas_of(interface).filter(|it| it.is_writable()).collect();
        let lines = stanzas.iter().flat_map(|stanza| &stanza.options);
        let known = lines.filter(|line| line.sets("mtu") || line.sets("ovs-mtu"));
        let mut splices: Vec<_> = known.map(|line| line.set_value(&bytes)).collect();
        if let (None, Some(first)) = (self.value(interface, option), stanzas.first()) {
            // Proxmox VE's parser knows only the spelling `ovs_mtu`.
            let line = format!("{} {bytes}", option.replace('-', "_"));
            splices.push(self.insert(first, first.lines("address").next(), &line));
        }
        self.apply(splices);
    }

    /// Replaces a gateway with one in the stanza of `address`. Returns the old one with its interface.
    /// That is the interface of `address` if it has a gateway, because others may belong to a VRF.
    pub(crate) fn set_gateway(
        &mut self,
        address: IpAddr,
        gateway: IpAddr,
    ) -> Option<(String, IpAddr)> {
        let (target, address) = self.find(address)?;
        let (stanza, line) = self
            .options("gateway")
            .filter(|(stanza, line)| stanza.is_writable() && is_of_family(line, gateway))
            .min_by_key(|(stanza, _)| stanza.interface != target.interface)?;
        let old = (stanza.interface.clone(), line.address()?);
        let text = line.with_word(1, &gateway.to_string());
        self.apply(if std::ptr::eq(stanza, target) {
            vec![line.replace(text)]
        } else {
            vec![line.remove(), self.insert(target, Some(address), text.trim())]
        });
        Some(old)
    }

    /// Removes `old`. If that is in a file of the administrator, its successor `new` takes its line.
    pub(crate) fn replace_address(&mut self, old: IpAddr, new: IpNet) -> Option<()> {
        let former = self.find(old)?;
        let successor = self.find(new.addr())?;
        let ((kept, kept_line), (dropped, dropped_line), mut splices) = if is_own(former.1.path) {
            (successor, former, Vec::new())
        } else {
            (former, successor, self.rewrite_address(former.0, former.1, new))
        };
        if is_own(dropped_line.path) && dropped.lines("address").count() == 1 {
            let gateways = dropped.lines("gateway");
            splices.extend(gateways.map(|it| self.insert(kept, Some(kept_line), it.text.trim())));
            splices.push(self.remove_own_stanza(dropped));
        } else {
            splices.extend(dropped.network_options(dropped_line).map(Line::remove));
            splices.push(dropped_line.remove());
        }
        self.apply(splices);
        Some(())
    }

    /// ifupdown2 pairs the addresses of an interface with their options by position, across its stanzas.
    /// So an option gets a new value, because its removal would shift those of later addresses.
    fn rewrite_address(&self, stanza: &Stanza, address: &Line, new: IpNet) -> Vec<Splice> {
        let mut splices = Vec::new();
        let mut has_netmask = false;
        for line in stanza.network_options(address) {
            has_netmask |= line.sets("netmask");
            splices.push(if line.sets("broadcast") {
                line.set_value(&new.broadcast())
            } else if line.sets("network") {
                line.set_value(&new.network())
            } else if line.address().is_some() {
                line.set_value(&new.netmask())
            } else {
                line.set_value(&new.prefix_len())
            });
        }
        let is_bare = has_netmask && address.word(1).is_some_and(|word| !word.contains('/'));
        splices.push(if is_bare {
            address.set_value(&new.addr())
        } else {
            address.set_value(&new)
        });

        // With a peer, the new address would get no route to its network.
        let lines =
            |option| self.stanzas_of(&stanza.interface).flat_map(move |it| it.lines(option));
        let position = lines("address").take_while(|line| !std::ptr::eq(*line, address)).count();
        let mut peers = lines("pointopoint").skip(position);
        match (peers.next(), peers.next()) {
            (Some(peer), None) => splices.push(peer.remove()),
            (Some(peer), Some(_)) => splices.push(peer.set_value(&new)),
            (None, _) => {}
        }
        splices
    }
}

fn is_of_family(line: &Line, other: IpAddr) -> bool {
    line.address().is_some_and(|address| address.is_ipv4() == other.is_ipv4())
}
