//! The names and numbers of a lab's machines.

use super::Layout;
use crate::network::Network;

/// The last address byte of the first witness (corosync-qnetd host), well above those of the nodes.
pub const WITNESS_NUMBER: u8 = 101;

/// Name and number of one machine of a lab.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Machine {
    /// Host name: `n1`, `n2`, ..., `w1`.
    pub name: String,
    /// The last byte of its addresses.
    pub number: u8,
    /// Its layout if it has its own kernel, or `None` for a container.
    pub own_kernel: Option<Layout>,
    /// The Debian packages that it has besides those of every node.
    pub packages: Vec<String>,
}

/// Lists the machines of a lab with the given numbers of hosts and witnesses.
pub fn machines(hosts: u8, witnesses: u8) -> Vec<Machine> {
    let nodes = (1..=hosts).map(|number| Machine {
        name: format!("n{number}"),
        number,
        own_kernel: None,
        packages: Vec::new(),
    });
    let witness = |at| Machine {
        name: format!("w{}", at + 1),
        number: WITNESS_NUMBER + at,
        own_kernel: None,
        packages: Vec::new(),
    };
    nodes.chain((0..witnesses).map(witness)).collect()
}

/// Returns the /etc/hosts that all machines share. Each name resolves to the address on the first
/// cluster network, as Proxmox VE's installer would write it.
pub fn hosts_file(machines: &[Machine]) -> String {
    let names =
        machines.iter().map(|m| format!("{} {}\n", Network::Net0.address(m.number), m.name));
    format!("127.0.0.1 localhost\n{}", names.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_file_maps_each_machine_to_its_net0_address() {
        let text = hosts_file(&machines(2, 1));
        let want = "127.0.0.1 localhost\n10.50.0.1 n1\n10.50.0.2 n2\n10.50.0.101 w1\n";
        assert_eq!(text, want);
    }
}
