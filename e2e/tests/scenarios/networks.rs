//! Links are added and moved on every kind of network that corosync can use.

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::os::fd::AsRawFd as _;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, ensure};
use nix::libc;
use nix::sched::{CloneFlags, setns};
use pvecm_e2e::hosts::Layout;
use pvecm_e2e::lab::{Lab, Options};
use pvecm_e2e::network::Network;
use serde_json::json;

use crate::support::{
    apply, assert_undisturbed, changes, current_conf, for_own_kernels, formed, now_ms,
    wait_connected, wait_ready, with_links,
};

const SOON: Duration = Duration::from_secs(90);

/// A kind of network. Its scripts run on every host, whose number is `$i`.
#[derive(Clone, Copy)]
struct Kind {
    name: &'static str,
    setup: &'static str,
    /// Adds the host's address in the subnet with the prefix `$p`.
    address: &'static str,
    teardown: &'static str,
    is_ipv6: bool,
    /// The MTU of net1 and of its switch ports.
    mtu: u32,
}

const PLAIN: Kind = Kind {
    name: "",
    setup: "",
    address: "ip address add $p$i/24 dev net1",
    teardown: "",
    is_ipv6: false,
    mtu: 1500,
};
/// The address is on the interface `test0`.
const VIRTUAL: Kind =
    Kind { address: "ip address add $p$i/24 dev test0", teardown: "ip link del test0", ..PLAIN };
const ROUTED: Kind = Kind {
    address: "ip address add $p$i/32 dev lo
        for j in 1 2 3; do [ $j = $i ] || ip route add $p$j via 10.51.0.$j; done",
    ..PLAIN
};
const IPV6: Kind =
    Kind { address: "ip address add $p$i/64 dev net1 nodad", is_ipv6: true, ..PLAIN };

/// Drops everything on net1 but corosync's packets.
const ONLY_UDP: &str = "iptables -A INPUT -i net1 ! -p udp -j DROP";
const OPEN: &str = "iptables -F INPUT";

const INTERFACES: [Kind; 7] = [
    Kind { name: "a /32 on lo", ..ROUTED },
    Kind { name: TUN, setup: "ip link set test0 mtu 1420 up", ..VIRTUAL },
    Kind { name: "a label", address: "ip address add $p$i/24 dev net2 label net2:1", ..PLAIN },
    Kind {
        name: "a bridge",
        setup: "ip link add test0 up type bridge; ip link set net2 master test0",
        ..VIRTUAL
    },
    Kind { name: "MTU 1280", mtu: 1280, ..PLAIN },
    Kind { name: "MTU 9000", mtu: 9000, ..PLAIN },
    Kind { name: "IPv6", ..IPV6 },
];
const TUN: &str = "a tun device";

// Not every kernel has these interfaces, so their hosts run their own.
const DUMMY: Kind = Kind {
    name: "a /32 on a dummy interface",
    setup: "ip link add test0 up type dummy",
    address: "ip address add $p$i/32 dev test0
            for j in 1 2 3; do [ $j = $i ] || ip route add $p$j via 10.51.0.$j; done",
    ..VIRTUAL
};
/// The host's switch drops unknown VLANs. This makes its port tag VLAN 21, which is net1.
const VLAN: Kind = Kind {
    name: "a VLAN",
    setup: "bridge -n switch vlan add dev to-net1 vid 21
            ip link add link net1 name test0 up type vlan id 21",
    ..VIRTUAL
};
const BOND: Kind = Kind {
    name: "a bond on a bridge",
    setup: "ip link add test0 up type bridge; ip link add bond7 type bond mode active-backup
            ip link set net2 down; ip link set net2 master bond7
            ip link set bond7 master test0 up",
    teardown: "ip link del bond7; ip link del test0; ip link set net2 up",
    ..VIRTUAL
};

const FIREWALLS: [Kind; 3] = [
    Kind {
        name: "hosts that drop ICMP",
        setup: "iptables -A INPUT -p icmp -j DROP",
        teardown: OPEN,
        ..PLAIN
    },
    Kind { name: "hosts that accept only UDP", setup: ONLY_UDP, teardown: OPEN, ..PLAIN },
    Kind { name: "routed hosts that accept only UDP", setup: ONLY_UDP, teardown: OPEN, ..ROUTED },
];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn links_are_added_and_moved_on_common_networks() -> Result<()> {
    add_and_move_on(&formed("networks")?, INTERFACES.iter().chain(&FIREWALLS))
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_link_is_added_and_moved_on_a_dummy_interface() -> Result<()> {
    on_own_kernels("dummy", &DUMMY)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_link_is_added_and_moved_on_a_vlan() -> Result<()> {
    on_own_kernels("vlan", &VLAN)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_link_is_added_and_moved_on_a_bond() -> Result<()> {
    on_own_kernels("bond", &BOND)
}

fn on_own_kernels(lab_name: &str, kind: &Kind) -> Result<()> {
    // The layout is never installed, so the hosts keep the interfaces of a container.
    let own_kernel = ["n1", "n2", "n3"].map(|name| (name.to_owned(), Layout::Bond)).to_vec();
    let lab = Lab::up(Options { own_kernel, ..Options::scenario(lab_name) }, &mut |_| ())?;
    apply(&lab, &for_own_kernels(with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}]))))?;
    wait_ready(&lab, 2 * SOON)?;
    add_and_move_on(&lab, [kind])
}

fn add_and_move_on<'a>(lab: &Lab, kinds: impl IntoIterator<Item = &'a Kind>) -> Result<()> {
    let began = now_ms();
    for (kind, number) in kinds.into_iter().zip(60..) {
        add_and_move(lab, kind, number).context(kind.name)?;
    }
    assert_undisturbed(lab, began)
}

/// Adds link 1 in one subnet, moves it to another, and removes it.
fn add_and_move(lab: &Lab, kind: &Kind, number: u8) -> Result<()> {
    if kind.name == TUN {
        connect_by_tun(lab)?;
    }
    for host in lab.hosts() {
        host.switch_takes(kind.mtu, Network::Net1)?;
    }
    everywhere(lab, &format!("ip link set net1 mtu {}\n{}", kind.mtu, kind.setup))?;
    let link0 = json!({"number": 0, "network": "10.50.0.0/24"});
    for (half, action) in [(0, "added"), (1, "moved")] {
        let (prefix, network) = if kind.is_ipv6 {
            (format!("fd{number}:{}::", half + 1), "/64")
        } else {
            (format!("10.{number}.{half}."), "0/24")
        };
        everywhere(lab, &format!("p={prefix}\n{}", kind.address))?;
        let mut link1 = json!({"number": 1, "network": format!("{prefix}{network}")});
        if kind.name == TUN {
            // This test forwards the packets, which takes milliseconds on a busy machine.
            link1["limits"] = json!({"roundTripMillis": 200});
        }
        let clock = Instant::now();
        apply(lab, &with_links(&json!([link0, link1])))?;
        wait_ready(lab, SOON)?;
        println!("{}: {action} in {:.1} s", kind.name, clock.elapsed().as_secs_f64());
        wait_connected(lab, 1, SOON)?;
        let conf = current_conf(lab)?;
        ensure!(conf.contains(&format!("ring1_addr: {prefix}3\n")), "not {action}:\n{conf}");
    }
    apply(lab, &with_links(&json!([link0])))?;
    wait_ready(lab, SOON)?;
    for change in changes(lab)? {
        ensure!(change["status"]["outcome"] == "Succeeded", "{}", change["status"]);
    }
    everywhere(lab, kind.teardown)
}

/// Runs a script on every host, whose number is `$i`.
pub fn everywhere(lab: &Lab, script: &str) -> Result<()> {
    let mut hosts = lab.hosts().into_iter().zip(1..);
    hosts.try_for_each(|(host, i): (_, u8)| host.sh(&format!("i={i}\n{script}")).map(drop))
}

/// Gives every host the tun device `test0`, and forwards IPv4 packets by the last byte of their
/// destination until the devices are deleted.
fn connect_by_tun(lab: &Lab) -> Result<()> {
    let open = |host: &pvecm_e2e::Host<'_>| {
        let namespace = File::open(format!("/proc/{}/ns/net", host.leader()?))?;
        thread::spawn(move || open_tun(&namespace)).join().map_err(|_| anyhow!("it panicked"))?
    };
    let devices: Arc<[File]> = lab.hosts().iter().map(open).collect::<Result<_>>()?;
    for own in 0..devices.len() {
        let devices = devices.clone();
        thread::spawn(move || {
            let mut packet = [0; 2048];
            while let Ok(length) = (&devices[own]).read(&mut packet) {
                let to = usize::from(packet[19]).checked_sub(1).and_then(|at| devices.get(at));
                if let Some(mut to) = to.filter(|_| packet[0] >> 4 == 4) {
                    let _lost = to.write(&packet[..length]);
                }
            }
        });
    }
    Ok(())
}

/// Moves the calling thread into the network namespace, and creates the device there.
fn open_tun(namespace: &File) -> Result<File> {
    setns(namespace, CloneFlags::CLONE_NEWNET)?;
    let device = File::options().read(true).write(true).open("/dev/net/tun")?;
    let mut request = [0_u8; size_of::<libc::ifreq>()];
    let flags = i16::try_from(libc::IFF_TUN | libc::IFF_NO_PI)?;
    request[..5].copy_from_slice(b"test0");
    request[libc::IFNAMSIZ..][..2].copy_from_slice(&flags.to_ne_bytes());
    // SAFETY: TUNSETIFF reads and writes one `ifreq`, which is the size of the buffer.
    let result = unsafe { libc::ioctl(device.as_raw_fd(), libc::TUNSETIFF, request.as_mut_ptr()) };
    nix::errno::Errno::result(result).context("could not create a tun device")?;
    Ok(device)
}
