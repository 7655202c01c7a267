//! Faults of two nodes with one link and a witness. n3 is a spare machine.

use anyhow::Result;
use pvecm_e2e::Lab;
use pvecm_e2e::network::Network::Net0;

use crate::health::Step::{Boot, Call, Crash, Sh};
use crate::health::{Fault, SLOW, USUAL};

pub const ALL: &[Fault] = &[
    Fault {
        inject: &[Sh("w1", "systemctl mask --now corosync-qnetd")],
        causes: &["QnetdUnreachable"],
        says: "corosync-qnetd is stopped on the witness",
        repair: &[Sh("w1", "systemctl unmask corosync-qnetd; systemctl start corosync-qnetd")],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n2", "systemctl disable --now corosync-qdevice")],
        causes: &["QdeviceStopped n2"],
        says: "does not count the QDevice",
        ..USUAL
    },
    Fault {
        inject: &[Crash("w1"), Crash("n2")],
        causes: &["QnetdUnreachable", "NodeOffline n2"],
        says: "switch the witness on",
        repair: &[Boot("w1"), Boot("n2")],
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n1 n2",
            "ip addr flush dev net0; ip addr add 10.60.0.$(hostname | tr -d n)/24 dev net0",
        )],
        causes: &["AddressMissing n1", "AddressMissing n2"],
        says: "n1 is listed as 10.50.0.1 on link 0",
        repair: &[Sh(
            "n1 n2",
            "ip addr flush dev net0; ip addr add 10.50.0.$(hostname | tr -d n)/24 dev net0",
        )],
        ..USUAL
    },
    Fault {
        inject: &[Sh("n1 n2", "ip link set net0 mtu 9000"), Sh("n2", "systemctl restart corosync")],
        causes: &["PathMtu n1"],
        says: "Packets above 1500 bytes are dropped",
        repair: &[Call(allow_jumbo_frames)],
        ..USUAL
    },
    Fault {
        inject: &[Call(clone_disk)],
        causes: &["DuplicateIdentity n2"],
        says: "Two machines use the identity of n2",
        within: SLOW,
        repair: &[Crash("n3")],
    },
    Fault {
        inject: &[Call(edit_address)],
        causes: &["RunsOldAddresses n1"],
        says: "corosync on n1 runs other addresses than on n2",
        ..USUAL
    },
];

fn allow_jumbo_frames(lab: &Lab) -> Result<()> {
    ["n1", "n2"].iter().try_for_each(|host| lab.host(host)?.switch_takes(9000, Net0))
}

/// Gives n3 the agent's identity of n2.
fn clone_disk(lab: &Lab) -> Result<()> {
    let files = lab.host("n2")?.sh("tar c /etc/pvecm-agent /var/lib/pvecm-agent | base64")?;
    let n3 = lab.host("n3")?;
    n3.write_file("/root/clone", files.as_bytes(), 0o600)?;
    n3.sh("systemctl stop pvecm-agent; rm -r /var/lib/pvecm-agent; base64 -d clone | tar x -C /; \
           systemctl start pvecm-agent")
        .map(drop)
}

/// Changes the address of n2 in place, and restarts only its corosync.
fn edit_address(lab: &Lab) -> Result<()> {
    let n2 = lab.host("n2")?;
    n2.sh("ip addr add 10.50.0.22/24 dev net0")?;
    n2.sh(r"cd /etc/pve; awk '/config_version/ { sub(/[0-9]+/, $2 + 1) } { sub(/0[.]2$/, 0.22); print }' corosync.conf > corosync.conf.new; mv corosync.conf.new corosync.conf")?;
    n2.sh("timeout 20 sh -c 'until grep -q 10.50.0.22 /etc/corosync/corosync.conf; do sleep 0.2; done'; \
           systemctl restart corosync").map(drop)
}
