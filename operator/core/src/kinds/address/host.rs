//! What an edit of its addresses changes on a host, and when the host refuses it.

mod mtu;

use std::net::IpAddr;

use ipnet::IpNet;

pub use self::mtu::MtuRefusal;
use crate::change::MovedName;
use crate::ids::NodeName;
use crate::kinds::trust::host::corrected_hosts;
use crate::net::host_files::{
    Changes, EditRefusal, Files, HOSTS, INTERFACES, KernelStep, NetworkFiles, OWN_INTERFACES,
    OWN_INTERFACES_BESIDE, PENDING_INTERFACES, name_address,
};

/// The files that an edit reads.
pub const PATHS: &[&str] =
    &[INTERFACES, OWN_INTERFACES, OWN_INTERFACES_BESIDE, PENDING_INTERFACES, HOSTS];
/// The state of a host before an edit.
#[derive(Debug, Clone, Copy)]
pub struct Machine<'a> {
    /// Its host name.
    pub name: &'a str,
    /// Those of [`PATHS`], and those that they source.
    pub files: &'a Files,
    /// The kernel's addresses.
    pub addresses: &'a [IpNet],
}

/// The interface that gets an address.
#[derive(Debug, Clone, Copy)]
pub struct Interface<'a> {
    pub name: &'a str,
    /// Whether it is switched on.
    pub is_up: bool,
    /// Its present MTU.
    pub mtu: u32,
}

impl Interface<'_> {
    /// Switches it on. An interface that is down finds no carrier.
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
        let mut files = self.network_files()?;
        let name = nic.name;
        if let Some(master) = files.master_of(name) {
            return Err(EditRefusal::IsPort(name.to_owned(), master.to_owned()));
        }
        if files.is_dynamic(name, address.addr().is_ipv6()) {
            return Err(EditRefusal::Dynamic(name.to_owned()));
        }
        let is_known = files.holders(address.addr()).any(|(interface, _)| interface == name);
        match replaces {
            Some(old) => {
                if !is_known {
                    files.add_to_own_file(name, address)?;
                }
                self.begin_move(&mut files, name, old, address.addr())?;
            }
            None if is_known => {}
            None => files.add(name, address)?,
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
        Ok(Changes { files: files.changed_files(self.files)?, steps })
    }

    fn begin_move(
        &self,
        files: &mut NetworkFiles,
        interface: &str,
        old: IpAddr,
        new: IpAddr,
    ) -> Result<(), EditRefusal> {
        if name_address(self.files, self.name) != Some(old) {
            return Err(EditRefusal::NotInHosts(self.name.to_owned(), old));
        }
        for address in [old, new] {
            // A routed setup repeats the card's address on a bridge, where it would stay behind.
            let mut holders: Vec<_> = files.holders(address).collect();
            holders.sort_by_key(|(holder, _)| *holder != interface);
            if let Some((holder, path)) = holders.get(1) {
                let users = vec![format!("a second `address` line, that of {holder} in {path}")];
                return Err(EditRefusal::InUse { what: address.to_string(), users });
            }
            if files.interface_of(address).as_deref() != Some(interface) {
                return Err(EditRefusal::NotInFiles(address));
            }
        }
        let mut moving = files.moving();
        if moving.is_empty() {
            moving.push(old);
        }
        if !moving.contains(&new) {
            moving.push(new);
        }
        files.set_moving(&moving);
        Ok(())
    }

    /// Makes all steps of a move on a copy, so that none is refused after the first. Returns the files
    /// as they would be at the end.
    pub fn try_move(
        &self,
        nic: Interface<'_>,
        old: IpAddr,
        new: IpNet,
        gateway: Option<IpAddr>,
    ) -> Result<Files, EditRefusal> {
        let mut files = self.files.clone();
        let addresses = &[self.addresses, &[new]].concat();
        files.extend(self.add(nic, new, None, Some(old))?.files);
        let mut former = NetworkFiles::read(&files).moving();
        former.retain(|address| *address != new.addr());
        let added = Machine { files: &files, addresses, ..*self };
        let node =
            self.name.parse().map_err(|_| EditRefusal::NotInHosts(self.name.to_owned(), old))?;
        files.extend(added.switch(&node, &former, new.addr(), gateway)?.files);
        files.extend(Machine { files: &files, addresses, ..*self }.remove(&former)?.files);
        files.retain(|_, text| !text.is_empty());
        Ok(files)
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
        let mut files = self.network_files()?;
        let network = self.running(to)?;
        let interface = files.interface_of(to).ok_or(EditRefusal::NotInFiles(to))?;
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
            let old = files.set_gateway(to, address);
            let pairs = [(interface, address), old.ok_or(EditRefusal::NoGateway(address))?];
            changes
                .steps
                .push(pairs.map(|(interface, address)| KernelStep::Gateway { interface, address }));
        }
        changes.files.extend(files.changed_files(self.files)?);
        Ok(changes)
    }

    /// Removes former management addresses. Their successor takes their place in the administrator's file.
    pub fn remove(&self, addresses: &[IpAddr]) -> Result<Changes, EditRefusal> {
        let mut files = self.network_files()?;
        let mut steps = Vec::new();
        let moving = files.moving();
        for old in addresses.iter().copied() {
            let is_former = |(new, former): &(&IpAddr, &[IpAddr])| {
                former.contains(&old) && name_address(self.files, self.name) == Some(**new)
            };
            let new = self.running(
                *moving.split_first().filter(is_former).ok_or(EditRefusal::NotMoving(old))?.0,
            )?;
            let interface = files.interface_of(old).ok_or(EditRefusal::NotInFiles(old))?;
            files.replace_address(old, new).ok_or(EditRefusal::NotInFiles(new.addr()))?;
            let Ok(old) = self.running(old) else { continue };
            // A gateway outside the old network, such as fe80::1, does not depend on the address.
            let is_lost = |gateway: &IpAddr| old.contains(gateway) && !new.contains(gateway);
            let mut gateways = files.gateways().filter(|(holder, _)| *holder == interface);
            if let Some((_, gateway)) = gateways.find(|(_, gateway)| is_lost(gateway)) {
                return Err(EditRefusal::GatewayOutside(gateway, new));
            }
            let [add, remove] = adding(&interface, old);
            steps.push([remove, add]);
        }
        let rest: Vec<_> =
            moving.into_iter().filter(|address| !addresses.contains(address)).collect();
        files.set_moving(if rest.len() > 1 { &rest } else { &[] });
        Ok(Changes { files: files.changed_files(self.files)?, steps })
    }
}

#[cfg(test)]
mod tests;
