//! A host's network configuration and its name, in the runs that edit them.

use std::collections::BTreeMap;
use std::net::IpAddr;

use pvecm_core::net::host_files::{INTERFACES, KernelStep, OWN_INTERFACES};

use super::host::Host;

/// The last byte of the router in every network.
pub const ROUTER: u8 = 254;
/// The last byte of a machine in every network that answers, and forwards nothing.
pub const PRINTER: u8 = 253;

impl Host {
    /// Changes the kernel. Network `n` is 10.0.n.0/24.
    pub fn change_kernel(&mut self, step: &KernelStep) {
        match step {
            KernelStep::AddAddress { interface, address } => {
                self.add_address(interface, address.addr());
            }
            KernelStep::RemoveAddress { address, .. } => {
                self.addresses.retain(|_, own| *own != address.addr().to_string());
            }
            KernelStep::Gateway { address, .. } => self.settings.gateway = Some(*address),
            KernelStep::Hostname(name) => self.hostname.clone_from(name),
            KernelStep::Link { .. } | KernelStep::Mtu { .. } => {}
        }
    }

    fn add_address(&mut self, interface: &str, address: IpAddr) {
        self.addresses.insert(network_of(address), address.to_string());
        self.settings.interfaces.insert(network_of(address), interface.to_owned());
    }

    /// What a boot would make of the files, read without the product's parser.
    pub fn configured(&self) -> (Vec<(String, IpAddr)>, Option<IpAddr>) {
        let texts = [INTERFACES, OWN_INTERFACES]
            .into_iter()
            .filter_map(|path| self.settings.files.get(path));
        let mut interface = "";
        let mut addresses = Vec::new();
        let mut gateway = None;
        for line in texts.flat_map(|text| text.lines()) {
            match line.split([' ', '\t', '/']).filter(|it| !it.is_empty()).collect::<Vec<_>>()[..] {
                ["iface", name, ..] => interface = name,
                ["address", text, ..] => {
                    addresses.extend(text.parse().ok().map(|ip| (interface.to_owned(), ip)));
                }
                ["gateway", text] => gateway = text.parse().ok(),
                _ => {}
            }
        }
        (addresses, gateway)
    }

    /// Sets the network up from the files.
    pub fn start_networking(&mut self) {
        let (addresses, gateway) = self.configured();
        (self.addresses, self.settings.gateway) = (BTreeMap::new(), gateway);
        for (interface, address) in addresses {
            self.add_address(&interface, address);
        }
    }

    /// Whether its gateway is a router in one of its networks.
    pub fn is_routed(&self) -> bool {
        self.settings.gateway.is_some_and(|ip| {
            last_byte(ip) == ROUTER && self.addresses.contains_key(&network_of(ip))
        })
    }
}

fn bytes(address: IpAddr) -> [u8; 4] {
    match address {
        IpAddr::V4(address) => address.octets(),
        IpAddr::V6(_) => [0; 4],
    }
}

fn network_of(address: IpAddr) -> u8 {
    bytes(address)[2]
}

/// The host part of an address.
pub fn last_byte(address: IpAddr) -> u8 {
    bytes(address)[3]
}
