//! What the other interfaces of a host have against a new MTU.

use std::collections::BTreeMap;

use super::Machine;
use crate::health::host::Interface;
use crate::ids::LinkNumber;
use crate::net::host_files::NetworkFiles;

/// Why an interface cannot get an MTU.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MtuRefusal {
    #[error(
        "{vlan} cannot have the MTU {bytes}, because its parent {parent} has {most}; raise the MTU of \
         {parent} first"
    )]
    AboveParent { vlan: String, bytes: u32, parent: String, most: u32 },
    #[error(
        "the MTU {bytes} on {interface} would lower that of {carrier}, which link {link} uses; choose \
         an MTU of at least {least}"
    )]
    LowersLink { interface: String, bytes: u32, link: LinkNumber, carrier: String, least: u32 },
}

impl Machine<'_> {
    /// Refuses an MTU that the kernel would reject, or with which a running link would lose its large
    /// packets. `links` has the interface of each link, and `inspect` asks the kernel.
    pub fn check_mtu(
        &self,
        interface: &str,
        bytes: u32,
        links: &BTreeMap<LinkNumber, String>,
        inspect: impl Fn(&str) -> Option<Interface>,
    ) -> Result<(), MtuRefusal> {
        if let Some(parent) = inspect(interface).and_then(|found| found.vlan_parent)
            && let Some(most) = inspect(&parent).map(|found| found.mtu)
            && bytes > most
        {
            return Err(MtuRefusal::AboveParent {
                vlan: interface.to_owned(),
                bytes,
                parent,
                most,
            });
        }
        let files = NetworkFiles::read(self.files);
        let switch = files.switch_of(interface);
        // Open vSwitch gives an internal port without `ovs_mtu` the lowest MTU of its bridge.
        let follows = |other: &String| {
            other == interface
                || switch.is_some()
                    && files.switch_of(other) == switch
                    && files.mtu(other).is_none()
        };
        for (link, carrier) in links {
            let Some(Interface { mtu: least, below, .. }) = inspect(carrier) else { continue };
            if bytes < least && below.iter().chain([carrier]).any(follows) {
                let interface = interface.to_owned();
                let carrier = carrier.clone();
                return Err(MtuRefusal::LowersLink {
                    interface,
                    bytes,
                    link: *link,
                    carrier,
                    least,
                });
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::host_files::INTERFACES;

    const SWITCH: &str = "iface vmbr0\n ovs_type OVSBridge\n\
        iface ring\n ovs_type OVSIntPort\n ovs_bridge vmbr0\n\
        iface ceph\n ovs_type OVSIntPort\n ovs_bridge vmbr0\n ovs_mtu 1500\n";

    /// Every interface has the MTU 1500, and link 1 uses `carrier`.
    fn refusal(interface: &str, bytes: u32, carrier: &str) -> Option<String> {
        let inspect = |name: &str| {
            let vlan_parent = name.split_once('.').map(|(parent, _)| parent.to_owned());
            let below = vlan_parent.iter().cloned().collect();
            Some(Interface { mtu: 1500, vlan_parent, below, ..Interface::default() })
        };
        let files = [(INTERFACES, SWITCH.to_owned())].into();
        let links = [(LinkNumber::try_from(1_u32).unwrap(), carrier.to_owned())].into();
        let machine = Machine { name: "n1", files: &files, addresses: &[] };
        machine.check_mtu(interface, bytes, &links, inspect).err().map(|why| why.to_string())
    }

    #[test]
    fn the_mtu_of_a_running_link_is_not_lowered() {
        for (interface, carrier) in [("eno1", "eno1.20"), ("ceph", "ring"), ("ceph", "vmbr0.20")] {
            let why = refusal(interface, 1400, carrier).unwrap();
            assert!(why.contains(&format!("{carrier}, which link 1 uses")), "{why}");
            assert_eq!(refusal(interface, 9000, carrier), None);
        }
        for (interface, carrier) in [("eno1.30", "eno1.20"), ("eno2", "eno1"), ("ring", "ceph")] {
            assert_eq!(refusal(interface, 1400, carrier), None);
        }
    }

    #[test]
    fn a_vlan_gets_no_higher_mtu_than_its_parent() {
        assert!(refusal("eno1.30", 9000, "eno2").unwrap().contains("its parent eno1 has 1500"));
        assert_eq!(refusal("eno1.30", 1500, "eno2"), None);
    }
}
