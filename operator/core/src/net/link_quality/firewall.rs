//! Suggests firewall rules for a path that works, but on which corosync's packets are blocked.

use std::fmt;

use ipnet::IpNet;

/// The ports of the eight links, as in Proxmox VE's built-in firewall rules.
const DEFAULT_PORTS: std::ops::RangeInclusive<u16> = 5405..=5412;

/// The path to one other node on one link.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Passage {
    /// The UDP port of the link.
    pub port: u16,
    /// This host's address.
    pub own: String,
    /// The other node's address.
    pub other: String,
    /// The network of this host's address, if known.
    pub network: Option<IpNet>,
}

impl Passage {
    /// The Proxmox VE firewall rules that allow this traffic in and out. If outgoing traffic is
    /// dropped by default, the built-in rules only allow link 0 (facts/pve.md 8).
    pub fn rules(&self) -> [String; 2] {
        let Self { port, other, network, .. } = self;
        let ports = if DEFAULT_PORTS.contains(port) {
            format!("{}:{}", DEFAULT_PORTS.start(), DEFAULT_PORTS.end())
        } else {
            port.to_string()
        };
        let others = network.map_or_else(|| other.clone(), |network| network.trunc().to_string());
        [("IN", "source"), ("OUT", "dest")]
            .map(|(dir, end)| format!("{dir} ACCEPT -p udp -dport {ports} -{end} {others}"))
    }

    /// Explains why a reachable node is not connected. If it is not a member, its
    /// corosync may simply not be running.
    pub fn blocked(&self, name: &str, is_member: bool) -> String {
        let other = &self.other;
        let or = if is_member {
            "only one direction works, or "
        } else {
            "corosync is not running there, or "
        };
        format!("{name} is reachable at {other}, but corosync receives nothing from it: {or}{self}")
    }
}

impl fmt::Display for Passage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { port, own, other, .. } = self;
        let [enters, leaves] = self.rules();
        write!(
            f,
            "UDP port {port} is blocked between {own} and {other}; if the Proxmox VE firewall is \
             enabled, add the rules `{enters}` and `{leaves}` on both hosts"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rules_name_the_ports_and_the_network() {
        let mut path = Passage {
            port: 5406,
            own: "10.1.0.1".to_owned(),
            other: "10.1.0.3".to_owned(),
            network: Some("10.1.0.1/24".parse().unwrap()),
        };
        let needs = "UDP port 5406 is blocked between 10.1.0.1 and 10.1.0.3; if the Proxmox VE \
                     firewall is enabled, add the rules `IN ACCEPT -p udp -dport 5405:5412 \
                     -source 10.1.0.0/24` and `OUT ACCEPT -p udp -dport 5405:5412 -dest \
                     10.1.0.0/24` on both hosts";
        let answers = "n3 is reachable at 10.1.0.3, but corosync receives nothing from it:";
        assert_eq!(
            path.blocked("n3", true),
            format!("{answers} only one direction works, or {needs}")
        );
        let or = "corosync is not running there, or";
        assert_eq!(path.blocked("n3", false), format!("{answers} {or} {needs}"));
        (path.port, path.network) = (6000, None);
        let rules = ["IN ACCEPT -p udp -dport 6000 -source", "OUT ACCEPT -p udp -dport 6000 -dest"];
        assert_eq!(path.rules(), rules.map(|rule| format!("{rule} 10.1.0.3")));
    }
}
