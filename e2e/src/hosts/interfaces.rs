//! The network of a host as Proxmox VE's installer sets it up: ifupdown2, and one interface in `vmbr0`.

use anyhow::Result;

use super::Host;
use crate::network::{CONTROL_ADDRESS, Network};

const RESET_UNIT: &str = include_str!("units/lab-nics.service");
/// Proxmox VE orders the network before its daemons. Debian's package does not.
const ORDER: &str = "[Unit]\nWants=network.target\nAfter=local-fs.target\nBefore=network.target network-online.target\n";

/// Moves the management address to a bridge, takes all other addresses away, and makes the nodes'
/// names resolve to the management network.
pub fn install(host: &Host<'_>) -> Result<()> {
    let address = host.address(Network::Mgmt);
    // The last option makes Debian's ifupdown2 keep the guests' ports at a reload, as Proxmox's does.
    let text = format!(
        "auto lo\niface lo inet loopback\n\niface mgmt inet manual\n\nauto vmbr0\niface vmbr0 inet static\n\
         \taddress {address}/24\n\tgateway {CONTROL_ADDRESS}\n\tbridge-ports mgmt\n\tbridge-stp off\n\tbridge-fd 0\n\
         \tbridge-ports-condone-regex ^(tap|veth|fwpr)\n\niface net0 inet manual\n\niface net1 inet manual\n\n\
         iface net2 inet manual\n\nsource /etc/network/interfaces.d/*\n"
    );
    host.write_file("/etc/network/interfaces", text.as_bytes(), 0o644)?;
    host.write_file("/etc/systemd/system/lab-nics.service", RESET_UNIT.as_bytes(), 0o644)?;
    host.write_file("/etc/systemd/system/networking.service.d/lab.conf", ORDER.as_bytes(), 0o644)?;
    // Debian 13 no longer has the directory in which ifupdown2 writes a table.
    host.sh(
        "mkdir -p /etc/iproute2/rt_tables.d; sed -i s/^10.50/10.49/ /etc/hosts; systemctl unmask networking; systemctl enable lab-nics networking; \
         systemctl start networking; systemctl restart pve-cluster",
    )
    .map(drop)
}
