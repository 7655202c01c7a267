//! The network of a host as on Proxmox VE: ifupdown2, and the bridge `vmbr0`.

use anyhow::Result;
use clap::ValueEnum;
use serde::{Deserialize, Serialize};

use super::{Host, own_kernel};
use crate::network::{CONTROL_ADDRESS, Network};

const RESET_UNIT: &str = include_str!("units/lab-nics.service");
/// Proxmox VE orders the network before its daemons. Debian's package does not.
const ORDER: &str = "[Unit]\nWants=network.target\nAfter=local-fs.target\nBefore=network.target network-online.target\n";
/// The last option makes Debian's ifupdown2 keep the guests' ports at a reload, as Proxmox's does.
pub const BRIDGE_OPTIONS: &str =
    "\tbridge-stp off\n\tbridge-fd 0\n\tbridge-ports-condone-regex ^(tap|veth|fwpr)\n";
const SPARE_CARDS: &str =
    "iface net0 inet manual\n\niface net1 inet manual\n\niface net2 inet manual\n\n";

/// The interfaces that [`install`] gives a host with its own kernel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
pub enum Layout {
    /// `vmbr0` has the management address. Its port is `bond0`, an active-backup bond of `eno1` and
    /// `eno2`.
    Bond,
    /// The only card is `eno1`, below a VLAN-aware `vmbr0`. `vmbr0.10` has the management address,
    /// and `net0` to `net2` are the VLANs 20 to 22.
    Vlans,
    /// `vmbr0` is a bridge of Open vSwitch with the management address. Its port is `eno1`.
    OpenVswitch,
}

impl Layout {
    /// The host's cards and their networks, as `lab-switch` reads them.
    fn cards(self) -> &'static str {
        match self {
            Self::Bond => "eno1:mgmt net0:net0 net1:net1 net2:net2 eno2:mgmt",
            Self::Vlans => "eno1:trunk",
            Self::OpenVswitch => "eno1:mgmt net0:net0 net1:net1 net2:net2",
        }
    }
}

/// Moves the management address to a bridge, takes all other addresses away, and makes the nodes'
/// names resolve to the management network.
pub fn install(host: &Host<'_>) -> Result<()> {
    let layout = host.machine.own_kernel;
    if layout == Some(Layout::OpenVswitch) {
        host.run(&["systemctl", "enable", "--now", "openvswitch-switch"])?;
    }
    host.run(&["sed", "-i", "s/^10.50/10.49/", "/etc/hosts"])?;
    configure(host, layout.map(Layout::cards), &stanzas(layout, &host.address(Network::Mgmt)))
}

/// Hands a new host's network to ifupdown2 with these stanzas. A host with its own kernel needs
/// `cards`, as `lab-switch` reads them.
pub fn configure(host: &Host<'_>, cards: Option<&str>, stanzas: &str) -> Result<()> {
    let text =
        format!("auto lo\niface lo inet loopback\n\n{stanzas}source /etc/network/interfaces.d/*\n");
    host.write_file("/etc/network/interfaces", text.as_bytes(), 0o644)?;
    host.write_file("/etc/systemd/system/networking.service.d/lab.conf", ORDER.as_bytes(), 0o644)?;
    let units = if let Some(cards) = cards {
        own_kernel::replace_cards(host, cards)?;
        "networking"
    } else {
        host.write_file("/etc/systemd/system/lab-nics.service", RESET_UNIT.as_bytes(), 0o644)?;
        "lab-nics networking"
    };
    // Debian 13 no longer has the directory in which ifupdown2 writes a table.
    host.sh(&format!(
        "mkdir -p /etc/iproute2/rt_tables.d; \
         systemctl unmask --no-reload networking; systemctl enable {units}; \
         systemctl start networking; systemctl restart pve-cluster"
    ))?;
    host.sync()
}

/// Without a layout, the stanzas are those that Proxmox VE's installer writes.
fn stanzas(layout: Option<Layout>, address: &str) -> String {
    let management = format!("inet static\n\taddress {address}/24\n\tgateway {CONTROL_ADDRESS}\n");
    let bridge = format!("auto vmbr0\niface vmbr0 {management}");
    match layout {
        None => format!(
            "iface mgmt inet manual\n\n{bridge}\tbridge-ports mgmt\n{BRIDGE_OPTIONS}\n{SPARE_CARDS}"
        ),
        Some(Layout::Bond) => format!(
            "auto eno1\niface eno1 inet manual\n\nauto eno2\niface eno2 inet manual\n\n\
             auto bond0\niface bond0 inet manual\n\tbond-slaves eno1 eno2\n\tbond-miimon 100\n\
             \tbond-mode active-backup\n\n\
             {bridge}\tbridge-ports bond0\n{BRIDGE_OPTIONS}\n{SPARE_CARDS}"
        ),
        Some(Layout::Vlans) => format!(
            "iface eno1 inet manual\n\nauto vmbr0\niface vmbr0 inet manual\n\tbridge-ports eno1\n\
             {BRIDGE_OPTIONS}\tbridge-vlan-aware yes\n\tbridge-vids 10 20-22\n\n\
             auto vmbr0.10\niface vmbr0.10 {management}\n{}",
            [0, 1, 2].map(vlan_stanza).concat()
        ),
        Some(Layout::OpenVswitch) => format!(
            "auto eno1\niface eno1 inet manual\n\tovs_type OVSPort\n\tovs_bridge vmbr0\n\n\
             {bridge}\tovs_type OVSBridge\n\tovs_ports eno1\n\n{SPARE_CARDS}"
        ),
    }
}

fn vlan_stanza(network: u8) -> String {
    let name = format!("net{network}");
    let vlan = 20 + network;
    format!("auto {name}\niface {name} inet manual\n\tvlan-id {vlan}\n\tvlan-raw-device vmbr0\n\n")
}
