//! The lab's networks: four isolated bridges, with one veth pair ("cable") per host and network.
//!
//! Host number `i` has 10.49.0.i on its management NIC, and 10.50.0.i, 10.51.0.i and 10.52.0.i on
//! the three cluster networks. Each host's NICs are in a network namespace that persists while the
//! host is off, so its addresses and cable states are kept.

use std::fmt;
use std::str::FromStr;

use anyhow::{Context, Result};

use crate::command;
use crate::supervisor::Supervisor;

/// The address of the control plane on the management network.
pub const CONTROL_ADDRESS: &str = "10.49.0.254";

/// One of a host's four networks. Its name is also the name of the NIC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Network {
    /// The management network, through which hosts reach the API server.
    Mgmt,
    /// First cluster network, 10.50.0.0/24.
    Net0,
    /// Second cluster network, 10.51.0.0/24.
    Net1,
    /// Third cluster network, 10.52.0.0/24.
    Net2,
}

impl Network {
    /// All networks, in the order of their subnets.
    pub const ALL: [Self; 4] = [Self::Mgmt, Self::Net0, Self::Net1, Self::Net2];

    /// The NIC's name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Mgmt => "mgmt",
            Self::Net0 => "net0",
            Self::Net1 => "net1",
            Self::Net2 => "net2",
        }
    }

    /// The address of the host with this number.
    pub fn address(self, number: u8) -> String {
        let second = match self {
            Self::Mgmt => 49,
            Self::Net0 => 50,
            Self::Net1 => 51,
            Self::Net2 => 52,
        };
        format!("10.{second}.0.{number}")
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Network {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|network| network.name() == name);
        found.ok_or_else(|| format!("unknown network `{name}`; use mgmt, net0, net1 or net2"))
    }
}

/// Creates the bridges. Only the management bridge has an address, [`CONTROL_ADDRESS`].
pub fn create_bridges(supervisor: &Supervisor) -> Result<()> {
    let bridge = |network| {
        // With snooping, a bridge would drop multicast packets for groups that it has not learned
        // yet.
        format!("link add br-{network} type bridge mcast_snooping 0\nlink set br-{network} up\n")
    };
    let bridges = Network::ALL.map(bridge).concat();
    let batch = format!("link set lo up\n{bridges}addr add {CONTROL_ADDRESS}/24 dev br-mgmt\n");
    ip_batch(supervisor, &[], &batch).context("could not create the lab's bridges")
}

/// Creates a host's network namespace with its four NICs.
pub fn create_nics(supervisor: &Supervisor, host: &str, number: u8) -> Result<()> {
    // The switch's ports have no link-local address. A cut would remove it, and a browser in the lab
    // aborts its requests whenever an address changes.
    let cable = |network| {
        format!(
            "link add {host}-{network} type veth peer name {network} netns {host}\n\
             link set {host}-{network} master br-{network} addrgenmode none\n\
             link set {host}-{network} up\n"
        )
    };
    let nic = |network: Network| {
        let address = network.address(number);
        format!("addr add {address}/24 dev {network}\nlink set {network} up\n")
    };
    let outside = format!("netns add {host}\n{}", Network::ALL.map(cable).concat());
    let inside = format!("link set lo up\n{}", Network::ALL.map(nic).concat());
    ip_batch(supervisor, &[], &outside)
        .and_then(|()| ip_batch(supervisor, &["-n", host], &inside))
        .with_context(|| format!("could not create the NICs of {host}"))
}

/// Hands a host's NICs over to its own kernel, by bridging each to a tap device. One more tap device
/// gets `control_address`.
pub(crate) fn create_taps(
    supervisor: &Supervisor,
    host: &str,
    control_address: &str,
) -> Result<()> {
    // User Mode Linux drops frames that are still to be segmented, so large transfers would stall.
    let up = "gso_max_segs 1 up";
    let tap = |network| {
        format!(
            "addr flush dev {network}\nlink add br-{network} up type bridge mcast_snooping 0\n\
             tuntap add tap-{network} mode tap\nlink set tap-{network} master br-{network} {up}\n\
             link set {network} master br-{network}\n"
        )
    };
    let batch = format!(
        "{}tuntap add tap-control mode tap\naddr add {control_address} dev tap-control\n\
         link set tap-control {up}\n",
        Network::ALL.map(tap).concat()
    );
    ip_batch(supervisor, &["-n", host], &batch)
        .with_context(|| format!("could not create the tap devices of {host}"))
}

/// Connects or disconnects a host's cable. A disconnected NIC loses its carrier.
pub fn set_cable(supervisor: &Supervisor, host: &str, network: Network, up: bool) -> Result<()> {
    let state = if up { "up" } else { "down" };
    ip_batch(supervisor, &[], &format!("link set {host}-{network} {state}\n"))
        .with_context(|| format!("could not set the cable of {host} to {network} {state}"))
}

/// Sets the MTU of the switch's end of a host's cable.
pub fn set_switch_mtu(
    supervisor: &Supervisor,
    host: &str,
    network: Network,
    bytes: u32,
) -> Result<()> {
    ip_batch(supervisor, &[], &format!("link set {host}-{network} mtu {bytes}\n"))
        .with_context(|| format!("could not set the MTU of the switch for {host} on {network}"))
}

/// Whether a host's cable is connected.
pub fn has_cable(supervisor: &Supervisor, host: &str, network: Network) -> Result<bool> {
    let cable = format!("{host}-{network}");
    let output = command::run(supervisor.enter("ip").args(["-o", "link", "show", "dev", &cable]))?;
    Ok(output.split(['<', '>']).nth(1).is_some_and(|flags| flags.split(',').any(|f| f == "UP")))
}

fn ip_batch(supervisor: &Supervisor, options: &[&str], batch: &str) -> Result<()> {
    let mut ip = supervisor.enter("ip");
    ip.args(options).args(["-batch", "-"]);
    command::run_with_input(&mut ip, batch.as_bytes()).map(|_| ())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_end_in_the_host_number() {
        let addresses: Vec<_> = Network::ALL.iter().map(|n| n.address(3)).collect();
        assert_eq!(addresses, ["10.49.0.3", "10.50.0.3", "10.51.0.3", "10.52.0.3"]);
    }

    #[test]
    fn error_for_an_unknown_network_lists_the_valid_ones() {
        assert_eq!("net2".parse(), Ok(Network::Net2));
        let error = "net3".parse::<Network>().unwrap_err();
        assert_eq!(error, "unknown network `net3`; use mgmt, net0, net1 or net2");
    }
}
