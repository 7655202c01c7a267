//! Faults of a node's own network, and of the paths between nodes.

use anyhow::Result;
use pvecm_e2e::network::Network::{self, Net0, Net1};
use pvecm_e2e::{Lab, command, wait_until};
use serde_json::Value;

use crate::health::Step::{Call, Cut, Heal, Sh};
use crate::health::{Fault, SLOW, USUAL};
use crate::support::get;

/// No link between two nodes may go down in four rows, because it is then reported as flapping.
pub const CONNECTIONS: &[Fault] = &[
    Fault {
        inject: &[Cut("n3", Net1)],
        causes: &["NoCarrier n3"],
        says: "Link 1 of n3 is down",
        repair: &[Heal("n3", Net1)],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n2", "ip link set net0 down")],
        causes: &["InterfaceDown n2"],
        says: "net0 is switched off",
        ..USUAL
    },
    Fault {
        inject: &[Sh("n3", "ip addr flush dev net0; ip addr add 10.50.0.33/24 dev net0")],
        causes: &["AddressMissing n3"],
        says: "n3 is listed as 10.50.0.3 on link 0, but has 10.50.0.33",
        repair: &[Sh("n3", "ip addr flush dev net0; ip addr add 10.50.0.3/24 dev net0")],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n1", "ip addr flush dev net0; ip addr add 10.50.0.1/31 dev net0")],
        causes: &["WrongPrefix n1"],
        says: "set 10.50.0.1/24",
        repair: &[Sh("n1", "ip addr flush dev net0; ip addr add 10.50.0.1/24 dev net0")],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n2", "ip route del 10.51.0.0/24")],
        causes: &["NoRoute n2"],
        says: "no route to n1 and n3 on link 1",
        repair: &[Sh("n2", "ip route add 10.51.0.0/24 dev net1")],
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n3",
            "ip link add vmbr0 up type bridge; ip addr flush dev net1; ip addr add 10.51.0.3/24 dev vmbr0",
        )],
        causes: &["BridgeWithoutPort n3"],
        says: "vmbr0 on n3 has no port",
        repair: &[Sh("n3", "ip link set net1 master vmbr0")],
        ..USUAL
    },
    Fault {
        inject: &[Call(|lab| in_vlan(lab, "n1", &[Net0], false))],
        causes: &["LinkDown n1"],
        says: "Link 0 of n1 is down",
        repair: &[Call(|lab| in_vlan(lab, "n1", &[Net0], true))],
        ..USUAL
    },
    Fault {
        inject: &[Call(|lab| in_vlan(lab, "n2", &[Net0, Net1], false))],
        causes: &["NodeCutOff n2"],
        says: "n2 is cut off",
        repair: &[Call(|lab| in_vlan(lab, "n2", &[Net0, Net1], true))],
        ..USUAL
    },
];

/// These rows would add a fourth outage to a link of [`CONNECTIONS`], so they have their own cluster.
pub const TRAFFIC: &[Fault] = &[
    Fault {
        // Each peer has its own rule. If their packets alternate, one rule hits only one peer.
        inject: &[Sh(
            "n3",
            "iptables -A INPUT -i net0 -s 10.50.0.1,10.50.0.2 \
             -m statistic --mode nth --every 10 --packet 0 -j DROP",
        )],
        causes: &["LinkLossy n3"],
        says: "Link 0 of n3 loses packets",
        within: SLOW,
        repair: &[Sh("n3", "iptables -F INPUT")],
    },
    Fault {
        inject: &[Sh("w1", "ip addr add 10.51.0.1/24 dev net1")],
        causes: &["DuplicateAddress n1"],
        says: "Another machine uses 10.51.0.1",
        within: SLOW,
        repair: &[Sh("w1", "ip addr del 10.51.0.1/24 dev net1")],
    },
    Fault {
        inject: &[Sh("n2", "iptables -A INPUT -i net1 -p udp -j DROP")],
        causes: &["LinkBlocked n2"],
        says: "UDP port 5406",
        repair: &[Sh("n2", "iptables -F INPUT")],
        ..USUAL
    },
];

/// The outages of the other rows would count too, so this one has its own cluster.
pub const FLAPS: &[Fault] = &[Fault {
    inject: &[Call(flap)],
    causes: &["LinkFlaps n1"],
    says: "Link 0 of n1 went down",
    repair: &[Heal("n1", Net0)],
    ..USUAL
}];

fn flap(lab: &Lab) -> Result<()> {
    let n1 = lab.host("n1")?;
    let is_down_for = |agents: usize| {
        wait_until(SLOW, &format!("{agents} agents to see the link down"), || {
            let hosts = get(lab, &["pvehosts"]).map_err(|error| error.to_string())?;
            let has_fault = |host: &&Value| {
                let mut faults = host["status"]["linkFaults"].as_array().into_iter().flatten();
                faults.any(|fault| fault["class"] != "Lossy")
            };
            let seen = hosts["items"].as_array().into_iter().flatten().filter(has_fault).count();
            if seen == agents { Ok(()) } else { Err(format!("{seen} agents")) }
        })
    };
    for _ in 0..4 {
        n1.cut(Net0)?;
        is_down_for(3)?;
        n1.heal(Net0)?;
        is_down_for(0)?;
    }
    // n1 inspects its interfaces only after the link has returned, and reports the result later.
    wait_until(SLOW, "the last outage to end", || {
        let read = |object| get(lab, object).map_err(|error| error.to_string());
        let host = read(&["pvehost", "n1"][..])?;
        let clusters = read(&["pveclusters"][..])?;
        let findings = &host["status"]["health"]["findings"];
        let open = format!("{findings} {}", clusters["items"][0]["status"]["problems"]);
        if open.contains("NoCarrier") { Err(open) } else { Ok(()) }
    })
}

/// Moves a host's switch ports into their VLANs or out of them. The host keeps its carrier.
fn in_vlan(lab: &Lab, host: &str, networks: &[Network], is_in: bool) -> Result<()> {
    networks.iter().try_for_each(|network| {
        let setting = if is_in { format!("master br-{network}") } else { "nomaster".to_owned() };
        let arguments = format!("link set {host}-{network} {setting}");
        command::run(lab.supervisor().enter("ip").args(arguments.split(' '))).map(drop)
    })
}
