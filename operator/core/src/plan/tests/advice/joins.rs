//! The blockers for a host that is to join. n3 joins n1 and n2 in most cases.

use super::case::{Case, blocked, converge};
use super::manual_procedures::separated_manually;
use crate::kinds::common::plan::qdevice_takeover::Takeover;
use crate::plan::tests::forecast::with_corosync;
use crate::plan::tests::inventory::removed_manually;
use crate::plan::tests::quorum_options::growing;
use crate::plan::tests::restore::file;
use crate::plan::tests::world::{World, host, id, link, wanted_link};
use crate::pve::ha::HaState;
use crate::pve::inventory::InventoryState;
use crate::reason::Cause;
use crate::situation::join_requirements::root_login_refusal;
use crate::situation::observed::Claim;
use crate::situation::qdevice::{AlgorithmWish, DeviceWish};

pub(super) fn cases() -> Vec<Case> {
    [hosts(), requirements(), addresses(), quorum_options()].into_iter().flatten().collect()
}

fn hosts() -> Vec<Case> {
    vec![
        blocked(Cause::HostMissing, growing(), |w| drop(w.observed.hosts.remove(&host(3))))
            .fix("Enrol it", |w| w.enrol(3)),
        blocked(Cause::HostMissing, growing(), |w| w.node(3).host = host(9))
            .fix("correct the node's name or hostRef", |w| w.node(3).host = host(3)),
        blocked(Cause::HostNotConnected, growing(), |w| w.host(3).connected = false)
            .fix("can be removed from the spec", |w| w.unlist(3)),
        blocked(Cause::HostClaimed, growing(), |w| w.host(3).claim = Claim::Other("b".into()))
            .fix("Remove the host from this spec", |w| w.unlist(3))
            .fix("releases the host", |w| w.host(3).claim = Claim::Free),
        blocked(Cause::HostIsWitness, growing(), |w| w.host(3).witness = true)
            .fix("remove it from `spec.nodes`", |w| w.unlist(3)),
        blocked(Cause::NameMismatch, growing(), |w| w.node(3).name = "m3".parse().unwrap())
            .fix("correct the node's name", |w| w.node(3).name = "n3".parse().unwrap()),
        blocked(Cause::SeparatedManually, separated_manually(), |_| ())
            .fix("Remove the node from the spec", |w| w.unlist(4)),
        blocked(Cause::HostNotEmpty, removed_manually(), |w| w.list(4))
            .fix("Remove the host from the spec", |w| w.unlist(4))
            .fix("add the host to the spec again", |w| {
                w.unlist(4);
                converge(w).unwrap();
                w.list(4);
            }),
        blocked(Cause::ForeignCluster, growing(), |w| {
            let text = w.host(1).disk_file.clone().unwrap().text.unwrap();
            w.host(3).disk_file = Some(file(&text.replace("name: prod", "name: test")));
        })
        .fix("Remove the host from the spec", |w| w.unlist(3)),
        blocked(Cause::ConfigNotUnderstood, growing(), |w| {
            w.host(3).disk_file = Some(file("totem {\n"));
        })
        .fix("delete the leftover corosync.conf", |w| w.host(3).disk_file = None),
        blocked(Cause::SealingKeyMissing, growing(), |w| w.host(3).sealing_key = None)
            .fix("with its first report", |w| w.enrol(3)),
        blocked(Cause::NodeIdTaken, growing(), |w| w.node(3).node_id = Some(id(2)))
            .fix("Leave `nodeId` out", |w| w.node(3).node_id = None)
            .fix("choose another ID", |w| w.node(3).node_id = Some(id(7))),
    ]
}

fn resolve(world: &mut World, address: &str) {
    world.host(3).fitness.name_addresses = Some([address.parse().unwrap()].into());
}

fn requirements() -> Vec<Case> {
    vec![
        blocked(Cause::GuestsOnJoiner, growing(), |w| w.host(3).guests = [100].into())
            .fix("ack up the guests", |w| w.host(3).guests.clear()),
        blocked(Cause::GuestsUnknown, growing(), |w| {
            w.host(3).inventory_state = InventoryState::Unreadable;
        })
        .fix("`systemctl restart pve-cluster`", |w| w.enrol(3)),
        blocked(Cause::ReadOnly, growing(), |w| w.host(3).pmxcfs_writable = false)
            .fix("`systemctl restart pve-cluster`", |w| w.host(3).pmxcfs_writable = true),
        blocked(Cause::NameNotResolved, growing(), |w| resolve(w, "127.0.1.1"))
            .fix("give its name an address of the host", |w| resolve(w, "10.0.0.3")),
        blocked(Cause::NameNotResolved, growing(), |w| resolve(w, "10.0.0.77"))
            .fix("remove its other addresses", |w| resolve(w, "10.0.0.3")),
        blocked(Cause::SshMissing, growing(), |w| w.host(3).fitness.lacks_ssh = true)
            .fix("Start the SSH server", |w| w.host(3).fitness.lacks_ssh = false),
        blocked(Cause::RootLoginRefused, growing(), |w| {
            w.host(3).fitness.root_login_refusal =
                root_login_refusal("permitrootlogin no\n").map(|it| it.to_string());
        })
        .fix("`PermitRootLogin prohibit-password` is enough", |w| {
            let refusal =
                root_login_refusal("permitrootlogin prohibit-password\n").map(|it| it.to_string());
            w.host(3).fitness.root_login_refusal = refusal;
        }),
        blocked(Cause::ClocksDiffer, growing(), |w| {
            w.host(1).fitness.clock_ahead_secs = Some(0);
            w.host(3).fitness.clock_ahead_secs = Some(37);
        })
        .fix("Correct the wrong clock", |w| w.host(3).fitness.clock_ahead_secs = Some(0)),
        blocked(Cause::VersionsDiffer, growing(), |w| {
            with_corosync(w, &["3.1.9", "3.1.9", "2.4.4"]);
        })
        .fix("Upgrade the older side", |w| with_corosync(w, &["3.1.9"; 3])),
        blocked(Cause::HaNotIdle, growing(), |w| w.host(3).ha = HaState::Active)
            .fix("stop the two daemons only there", |w| w.host(3).ha = HaState::Idle),
    ]
}

pub(super) fn add_address(world: &mut World, number: u32, address: &str) {
    world.host(number).addresses.insert(address.parse().unwrap());
}

pub(super) fn specify_address(world: &mut World, number: usize, address: &str) {
    world.node(number).addresses.insert(link(0), address.to_owned());
}

fn addresses() -> Vec<Case> {
    vec![
        blocked(Cause::AddressMissing, growing(), |w| {
            w.host(3).addresses = ["10.1.0.3/24".parse().unwrap()].into();
        })
        .fix("Give the host an address", |w| add_address(w, 3, "10.0.0.3/24"))
        .fix("set one in the node's `addresses`", |w| specify_address(w, 3, "10.1.0.3")),
        blocked(Cause::AddressMissing, World::new(3), |w| w.desired.links.clear())
            .fix("one entry in `links`", |w| w.desired.links.push(wanted_link(0, None))),
        blocked(Cause::AddressAmbiguous, growing(), |w| add_address(w, 3, "10.0.0.200/24"))
            .fix("Set the right address", |w| specify_address(w, 3, "10.0.0.3"))
            .fix("narrow the link's network", |w| {
                w.desired.links[0].network = Some("10.0.0.0/25".parse().unwrap());
            }),
        blocked(Cause::AddressNotOnHost, growing(), |w| specify_address(w, 3, "10.0.0.77"))
            .fix("Configure the address on the host", |w| add_address(w, 3, "10.0.0.77/24"))
            .fix("correct the spec", |w| specify_address(w, 3, "10.0.0.3")),
        blocked(Cause::AddressTaken, growing(), |w| {
            w.host(3).addresses = ["10.0.0.1/24".parse().unwrap()].into();
        })
        .fix("Correct the address", |w| w.enrol(3)),
    ]
}

fn quorum_options() -> Vec<Case> {
    let mut with_qdevice = growing();
    with_qdevice.unlist(3);
    let with_qdevice = with_qdevice.voting(AlgorithmWish::Auto);
    vec![
        blocked(Cause::QuorumOptionsNotSupported, growing(), |w| {
            w.update(|w| w.with_options("two_node: 1\nlast_man_standing: 1"));
        })
        .fix("Remove other options", |w| {
            w.write_by_hand(&growing().with_options("two_node: 1").document());
        }),
        blocked(Cause::QuorumOptionsNotSupported, with_qdevice, |w| {
            (w.desired.device, w.observed.witness) = (None, None);
            w.list(3);
        })
        .fix("add the setting from the message", |w| {
            let takeover = Takeover::of(&w.text()).unwrap();
            w.desired.device = Some(DeviceWish::Present(takeover.desired()));
        }),
    ]
}
