//! Faults whose cause only the kernel can tell: a route, an address's flags and the cards below a link.

use pvecm_e2e::network::Network::Net0;

use crate::health::Step::{Cut, Heal, Next, Sh};
use crate::health::{Fault, SLOW, USUAL};

/// These need link 1 in `fd51::/64`.
pub const ADDRESSES: &[Fault] = &[
    Fault {
        inject: &[Sh(
            "n2",
            "ip link add vpn0 up type bridge; ip route add 10.50.0.0/24 dev vpn0 table 52
             ip rule add lookup 52 priority 5270",
        )],
        causes: &["WrongRoute n2"],
        says: "n2 sends link 0 through vpn0 instead of net0",
        ..USUAL
    },
    Fault {
        inject: &[
            Sh("w1", "ip address add fd51::3/64 dev net1 nodad"),
            Sh("n3", "ip address del fd51::3/64 dev net1; ip address add fd51::3/64 dev net1"),
        ],
        causes: &["DuplicateAddress n3"],
        says: "Another machine uses fd51::3",
        repair: &[Sh("w1", "ip address del fd51::3/64 dev net1"), Next],
        ..USUAL
    },
];

/// Puts link 1 of n2 on a bond. Its spare card has a carrier while the interface `cable` is up.
pub const MAKE_BOND: &str = "ip link add bond7 type bond mode active-backup miimon 100
    ip link add spare type veth peer name cable; ip link set cable up
    ip address flush dev net1; ip link set net1 down; ip link set net1 master bond7
    ip link set spare master bond7; ip link set bond7 up
    echo net1 > /sys/class/net/bond7/bonding/primary; ip address add 10.51.0.2/24 dev bond7";

/// Puts link 0 of n2 on a bridge of Open vSwitch.
pub const MAKE_SWITCH: &str = r"systemctl start openvswitch-switch
    printf 'iface vmbr7\n ovs_type OVSBridge\n ovs_ports net0\n' >> /etc/network/interfaces
    printf 'iface net0\n ovs_type OVSPort\n ovs_bridge vmbr7\n' >> /etc/network/interfaces
    ovs-vsctl add-br vmbr7 -- add-port vmbr7 net0; ip address flush dev net0
    ip link set vmbr7 up; ip address add 10.50.0.2/24 dev vmbr7";

pub const CARDS: &[Fault] = &[
    Fault {
        inject: &[Sh("n2", "ip link set cable down")],
        causes: &["BondDegraded n2"],
        says: "bond7 on n2 has no carrier on spare",
        within: SLOW,
        repair: &[Sh("n2", "ip link set cable up")],
    },
    Fault {
        inject: &[Sh(
            "n2",
            r"printf 'iface bond7\n address 10.51.0.2/24\n bond-slaves net1\n' >> /etc/network/interfaces
             ip link del spare; ip link set net1 nomaster; ip link set net1 down name enp7s0",
        )],
        causes: &["BridgeWithoutPort n2"],
        says: "replace net1 in /etc/network/interfaces",
        within: SLOW,
        repair: &[Sh(
            "n2",
            "sed -i s/net1/enp7s0/ /etc/network/interfaces; ip link set enp7s0 master bond7",
        )],
    },
    Fault {
        inject: &[Cut("n2", Net0)],
        causes: &["NoCarrier n2"],
        says: "Link 0 of n2 is down",
        repair: &[Heal("n2", Net0)],
        ..USUAL
    },
];
