//! What an edit of its addresses changes on a host, and when the host refuses it.

use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;

use crate::change::MovedName;
use crate::ids::NodeName;
use crate::kinds::trust::host::corrected_hosts;
use crate::net::host_files::{
    Changes, EditRefusal, Files, HOSTS, INTERFACES, KernelStep, NetworkFiles, OWN_INTERFACES,
    PENDING_INTERFACES, name_address,
};

/// The files that an edit reads.
pub const PATHS: &[&str] = &[INTERFACES, OWN_INTERFACES, PENDING_INTERFACES, HOSTS];
const STORAGES: &str = "/etc/pve/storage.cfg";
const CLUSTER_FIREWALL: &str = "/etc/pve/firewall/cluster.fw";
const HOST_FIREWALL: &str = "/etc/pve/local/host.fw";
/// The files that may depend on a management address, and that no change edits.
pub const DEPENDENTS: &[&str] = &[
    STORAGES,
    "/etc/pve/ceph.conf",
    "/etc/pve/sdn/zones.cfg",
    "/etc/pve/sdn/controllers.cfg",
    "/etc/pve/sdn/fabrics.cfg",
    "/etc/default/pveproxy",
    CLUSTER_FIREWALL,
    HOST_FIREWALL,
];

/// The state of a host before an edit.
#[derive(Debug, Clone, Copy)]
pub struct Machine<'a> {
    /// Its host name.
    pub name: &'a str,
    /// Those of [`PATHS`].
    pub files: &'a Files,
    /// The kernel's addresses.
    pub addresses: &'a [IpNet],
}

/// The interface that gets an address.
#[derive(Debug, Clone, Copy)]
pub struct Interface<'a> {
    /// Its name.
    pub name: &'a str,
    /// Whether it is switched on.
    pub is_up: bool,
    /// Its present MTU.
    pub mtu: u32,
}

impl Interface<'_> {
    /// Switches it on. An interface that is down finds no carrier.
    #[must_use]
    pub fn up(&self) -> Option<[KernelStep; 2]> {
        (!self.is_up).then(|| {
            [true, false].map(|up| KernelStep::Link { interface: self.name.to_owned(), up })
        })
    }
}

/// Adds an address, and takes it away again.
fn adding(interface: &str, address: IpNet) -> [KernelStep; 2] {
    let interface = interface.to_owned();
    [
        KernelStep::AddAddress { interface: interface.clone(), address },
        KernelStep::RemoveAddress { interface, address },
    ]
}

impl Machine<'_> {
    fn network_files(&self) -> Result<NetworkFiles, EditRefusal> {
        if self.files.contains_key(PENDING_INTERFACES) {
            return Err(EditRefusal::PendingEdits);
        }
        Ok(NetworkFiles::read(self.files))
    }

    /// One of the kernel's addresses, with its prefix length.
    pub fn running(&self, address: IpAddr) -> Result<IpNet, EditRefusal> {
        self.addresses
            .iter()
            .copied()
            .find(|net| net.addr() == address)
            .ok_or(EditRefusal::NotMoving(address))
    }

    /// Adds an address. `replaces` makes it a future management address.
    pub fn add(
        &self,
        nic: Interface<'_>,
        address: IpNet,
        mtu: Option<u32>,
        replaces: Option<IpAddr>,
    ) -> Result<Changes, EditRefusal> {
        let (mut files, name) = (self.network_files()?, nic.name);
        if let Some(master) = files.master_of(name) {
            return Err(EditRefusal::IsPort(name.to_owned(), master));
        }
        if files.is_dynamic(name, address.addr().is_ipv6()) {
            return Err(EditRefusal::Dynamic(name.to_owned()));
        }
        let known = files.find(address.addr()).filter(|(_, interface)| interface == name);
        let place = known.map_or_else(|| files.add(name, address), |(place, _)| place);
        if place.is_own && !files.is_sourced_after(name) {
            return Err(EditRefusal::NotSourced);
        }
        if let Some(old) = replaces {
            if name_address(self.files, self.name) != Some(old) {
                return Err(EditRefusal::NotInHosts(self.name.to_owned(), old));
            }
            if files.find(old).is_none_or(|(other, interface)| {
                interface != name || !other.is_own && !place.is_own
            }) {
                return Err(EditRefusal::NotInFiles(old));
            }
            let mut moving =
                Some(files.moving()).filter(|it| !it.is_empty()).unwrap_or_else(|| vec![old]);
            moving.extend((!moving.contains(&address.addr())).then(|| address.addr()));
            files.set_moving(&moving);
        }
        let mut steps = Vec::new();
        if let Some(bytes) = mtu {
            files.set_mtu(name, bytes);
            steps.push(
                [bytes, nic.mtu].map(|bytes| KernelStep::Mtu { interface: name.to_owned(), bytes }),
            );
        }
        steps.extend(nic.up());
        steps.extend(self.running(address.addr()).is_err().then(|| adding(name, address)));
        Ok(Changes { files: files.texts().into(), steps })
    }

    /// Points a node's name at an address. On that node, it also becomes the address in use.
    pub fn switch(
        &self,
        node: &NodeName,
        from: &[IpAddr],
        to: IpAddr,
        gateway: Option<IpAddr>,
    ) -> Result<Changes, EditRefusal> {
        let moves: Vec<_> =
            from.iter().map(|from| MovedName { node: node.clone(), from: *from, to }).collect();
        let mut changes = Changes::default();
        changes
            .files
            .extend(self.files.get(HOSTS).map(|text| (HOSTS, corrected_hosts(text, &moves))));
        if node.as_str() != self.name {
            return Ok(changes);
        }
        if name_address(&changes.files, self.name) != Some(to) {
            return Err(EditRefusal::NotInHosts(self.name.to_owned(), to));
        }
        let (mut files, network) = (self.network_files()?, self.running(to)?);
        let (place, interface) = files.find(to).ok_or(EditRefusal::NotInFiles(to))?;
        let mut moving = files.moving();
        if !from.is_empty() && !moving.contains(&to) {
            return Err(EditRefusal::NotMoving(to));
        }
        moving.sort_by_key(|address| *address != to);
        files.set_moving(&moving);
        if let Some(address) =
            gateway.filter(|wanted| files.gateways().all(|(_, now)| now != *wanted))
        {
            if !network.contains(&address) {
                return Err(EditRefusal::GatewayOutside(address, network));
            }
            let old = files.gateways().find(|(_, old)| old.is_ipv4() == address.is_ipv4());
            let pairs = [(interface, address), old.ok_or(EditRefusal::NoGateway(address))?];
            changes
                .steps
                .push(pairs.map(|(interface, address)| KernelStep::Gateway { interface, address }));
            files.set_gateway(place, address);
        }
        changes.files.extend(files.texts());
        Ok(changes)
    }

    /// Removes former management addresses. Their successor takes their place in the main file.
    pub fn remove(&self, addresses: &[IpAddr]) -> Result<Changes, EditRefusal> {
        let (mut files, mut steps) = (self.network_files()?, Vec::new());
        let moving = files.moving();
        for old in addresses.iter().copied() {
            let is_former = |(new, former): &(&IpAddr, &[IpAddr])| {
                former.contains(&old) && name_address(self.files, self.name) == Some(**new)
            };
            let new = self.running(
                *moving.split_first().filter(is_former).ok_or(EditRefusal::NotMoving(old))?.0,
            )?;
            let (place, interface) = files.find(old).ok_or(EditRefusal::NotInFiles(old))?;
            let (successor, _) =
                files.find(new.addr()).ok_or_else(|| EditRefusal::NotInFiles(new.addr()))?;
            let (kept, dropped) =
                if place.is_own { (successor, place) } else { (place, successor) };
            if let Some(gateway) = files.gateway_at(place).or_else(|| files.gateway_at(successor)) {
                if !new.contains(&gateway) {
                    return Err(EditRefusal::GatewayOutside(gateway, new));
                }
                files.set_gateway(kept, gateway);
            }
            files.replace_address(kept, new);
            files.remove(dropped);
            steps.extend(self.running(old).ok().map(|old| {
                let [add, remove] = adding(&interface, old);
                [remove, add]
            }));
        }
        let rest: Vec<_> =
            moving.into_iter().filter(|address| !addresses.contains(address)).collect();
        files.set_moving(if rest.len() > 1 { &rest } else { &[] });
        Ok(Changes { files: files.texts().into(), steps })
    }
}

/// The addresses, networks and ranges in a line, each as its first and last address.
fn ranges(line: &str) -> impl Iterator<Item = (IpAddr, IpAddr)> {
    let words = line
        .split('#')
        .next()
        .unwrap_or_default()
        .split(|c: char| c.is_whitespace() || ",;=[]\"'".contains(c));
    // Ceph writes `v2:10.0.0.1:3300/0`.
    words.flat_map(|word| [word].into_iter().chain(word.split(':'))).filter_map(|word| {
        let (first, last) = word.split_once('-').unwrap_or((word, word));
        let network = word.parse().ok().map(|net: IpNet| (net.network(), net.broadcast()));
        network.or_else(|| first.parse().ok().zip(last.parse().ok()))
    })
}

fn covers(text: &str, address: IpAddr) -> bool {
    text.lines().flat_map(ranges).any(|(first, last)| (first..=last).contains(&address))
}

/// Refuses a move of the management address that would break something which no change edits. `files`
/// has [`DEPENDENTS`] and [`PATHS`].
pub fn check_dependents(
    files: &Files,
    server: Option<SocketAddr>,
    old: IpNet,
    new: IpNet,
) -> Result<(), EditRefusal> {
    let is_left_behind =
        |line: &str| ranges(line).any(|(first, _)| old.contains(&first) && !new.contains(&first));
    let has_firewall = files
        .get(CLUSTER_FIREWALL)
        .is_some_and(|text| text.lines().any(|it| it.replace(' ', "") == "enable:1"));
    let mut users = Vec::new();
    for (path, text) in files.iter().filter(|(path, _)| DEPENDENTS.contains(path)) {
        let is_firewall = [CLUSTER_FIREWALL, HOST_FIREWALL].contains(path);
        let mut section = "";
        for line in
            text.lines().filter(|_| !is_firewall || has_firewall && !covers(text, new.addr()))
        {
            if !line.starts_with(char::is_whitespace) {
                section = if line.contains(": ") { line } else { "" };
            }
            if covers(line, old.addr()) && !covers(line, new.addr())
                || *path == STORAGES && is_left_behind(line)
            {
                let of = if section.is_empty() || section == line {
                    String::new()
                } else {
                    format!(" of `{section}`")
                };
                users.push(format!("`{}`{of} in {path}", line.trim()));
            }
        }
    }
    let network = NetworkFiles::read(files);
    let commands = network.commands().filter(|line| is_left_behind(line));
    users.extend(commands.map(|line| format!("`{}` in {INTERFACES}", line.trim())));
    users.extend(
        server.filter(|it| it.ip() == old.addr()).map(|it| format!("the agents' API server, {it}")),
    );
    users.truncate(8);
    if users.is_empty() { Ok(()) } else { Err(EditRefusal::InUse { what: old.to_string(), users }) }
}

#[cfg(test)]
mod tests;
