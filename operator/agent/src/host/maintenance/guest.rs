//! Finds a guest, wherever it is now.

use std::collections::BTreeSet;
use std::io;
use std::net::IpAddr;

use pvecm_core::pve::guest_config::GuestConfig;
use pvecm_core::rollout::maintenance::orders::Capacity;

use crate::ports::Host;

/// A guest with its present configuration.
pub struct Guest {
    pub node: String,
    pub is_container: bool,
    pub config: GuestConfig,
}

/// `None` if the cluster has no such guest.
pub fn find(host: &Host, id: u32) -> io::Result<Option<Guest>> {
    let Some(node) = host.node_files.guests()?.remove(&id) else { return Ok(None) };
    for (directory, is_container) in [("qemu-server", false), ("lxc", true)] {
        let path = format!("nodes/{node}/{directory}/{id}.conf");
        if let Some(bytes) = host.guest_files.read_path(&path)? {
            return Ok(Some(Guest { node, is_container, config: GuestConfig::new(&bytes) }));
        }
    }
    Err(io::Error::other(format!("the configuration of guest {id} is being replaced")))
}

/// This node's room for guests. A guest whose use cannot be measured counts with all its memory.
pub fn capacity(host: &Host, running: &BTreeSet<u32>) -> io::Result<Capacity> {
    let mut capacity = host.orders.capacity(running)?;
    for unmeasured in capacity.guests.iter_mut().filter(|it| it.mebibytes == 0) {
        let guest = find(host, unmeasured.guest)?;
        unmeasured.mebibytes = guest.map_or(0, |it| it.config.memory_mebibytes());
    }
    Ok(capacity)
}

/// The address for a login to a node. `None` for this one.
pub fn address_of(host: &Host, node: &str) -> io::Result<Option<IpAddr>> {
    if node == host.machine.hostname() {
        return Ok(None);
    }
    let address = host.node_files.node_addresses().remove(node);
    address.map(Some).ok_or_else(|| io::Error::other(format!("the address of {node} is unknown")))
}
