//! The blockers for changes of links, keys, the transport, datacenter.cfg and the QDevice.

use super::case::{Case, blocked, converge};
use super::joins::{add_address, specify_address};
use crate::conf::{Cipher, Hash, IpVersion, LinkMode, Transport};
use crate::ids::Fingerprint;
use crate::plan::tests::datacenter::{line, on_lan, set_file};
use crate::plan::tests::quorum_options::growing;
use crate::plan::tests::rescue;
use crate::plan::tests::restore::cluster;
use crate::plan::tests::transport::{on_udpu, to_knet};
use crate::plan::tests::world::{World, id, link, moved, wanted_link};
use crate::pve::datacenter::{Traffic, TransferType, TransferWish};
use crate::reason::Cause;
use crate::situation::join_requirements::Feature;
use crate::situation::observed::KeyView;
use crate::situation::qdevice::{AlgorithmWish, SecretView, Voter};

pub(super) fn cases() -> Vec<Case> {
    [links(), keys(), totem(), datacenter(), qdevice()].into_iter().flatten().collect()
}

/// Cuts a link between n1 and n2.
pub(super) fn cut(world: &mut World, number: u32) {
    world.host(1).link_faults.insert((link(number), id(2)));
}

/// Three nodes whose spec removes link 1.
pub(super) fn removing_link() -> World {
    let mut world = World::running(3, &[0, 1]);
    world.desired.links.pop();
    world
}

fn set_links(world: &mut World, numbers: &[u32]) {
    world.desired.links = numbers.iter().map(|number| wanted_link(*number, None)).collect();
}

fn links() -> Vec<Case> {
    vec![
        blocked(Cause::LinkNotConnected, growing(), |w| cut(w, 0))
            .fix("Repair the network", World::repair_links),
        blocked(Cause::LinkNotConnected, World::running(3, &[0, 1, 2]), |w| {
            set_links(w, &[0, 1]);
            cut(w, 1);
        })
        .fix("remove the link from the spec", |w| set_links(w, &[0])),
        blocked(Cause::LastLink, removing_link(), |w| cut(w, 0))
            .fix("Repair the remaining link", World::repair_links)
            .fix("put the removed link back", |w| set_links(w, &[0, 1]))
            .fix("remove it from the spec too, and add one", |w| set_links(w, &[2])),
        blocked(Cause::NotQuorate, rescue::cut(cluster()), |_| ())
            .fix("add a link on another network", |w| set_links(w, &[0, 1])),
        blocked(Cause::LossyLinkPreferred, rescue::lossy(), |w| {
            w.desired.links[1] = wanted_link(1, Some(1));
        })
        .fix("a higher `priority`", |w| w.desired.links[1] = wanted_link(1, Some(2))),
        blocked(Cause::NoSpareLink, World::running(3, &[0, 1, 2, 3, 4, 5, 6, 7]), |w| {
            moved(&mut w.desired.links[0]);
            (1..8).for_each(|number| cut(w, number));
        })
        .fix("Repair another link", |w| w.host(1).link_faults.retain(|(at, _)| *at != link(6)))
        .fix("remove all links that are down", |w| w.desired.links.truncate(1)),
        blocked(Cause::AddressTaken, cluster(), |w| {
            add_address(w, 3, "10.0.0.33/24");
            specify_address(w, 3, "10.0.0.33");
            add_address(w, 2, "10.0.0.3/24");
            specify_address(w, 2, "10.0.0.3");
        })
        .fix("move that other node first", |w| {
            specify_address(w, 2, "10.0.0.2");
            converge(w).unwrap();
            specify_address(w, 2, "10.0.0.3");
        }),
    ]
}

pub(super) fn replace_key(world: &mut World) {
    world.host(3).authkey.as_mut().unwrap().fingerprint = Fingerprint::of(b"other");
}

pub(super) fn copy_key(world: &mut World) {
    world.host(3).authkey = world.host(1).authkey;
}

fn set_keys(world: &mut World, key: Option<KeyView>) {
    world.observed.hosts.values_mut().for_each(|view| view.authkey = key);
}

fn keys() -> Vec<Case> {
    let mut rotating = cluster();
    rotating.desired.key_generation = 1;
    vec![
        blocked(Cause::AuthkeysDiffer, cluster(), replace_key)
            .fix("Copy /etc/corosync/authkey", copy_key),
        blocked(Cause::AuthkeyUnknown, rotating.clone(), |w| w.host(3).authkey = None)
            .fix("copy it from another member", copy_key),
        blocked(Cause::AuthkeyUnknown, to_knet(3), |w| set_keys(w, None))
            .fix("create it with `corosync-keygen`", |w| set_keys(w, cluster().host(1).authkey)),
        blocked(Cause::AuthkeyElsewhere, rotating, |w| {
            w.rewrite(|text| text.replace("totem {\n", "totem {\n  keyfile: /etc/other\n"));
        })
        .fix("remove that line", |w| w.write_by_hand(&cluster().document())),
    ]
}

fn totem() -> Vec<Case> {
    vec![
        blocked(Cause::OldTransport, on_udpu(3), |w| set_links(w, &[0, 1])).fix(
            "Set `totem.transport: Knet`",
            |w| {
                w.desired.totem.transport = Some(Transport::Knet);
            },
        ),
        blocked(Cause::OldTransport, to_knet(3).without(&[3]), |_| ())
            .fix("remove a lost one with `pvecm delnode`", |w| w.delnode(3)),
        blocked(Cause::OldTransport, to_knet(3).without(&[2, 3]), |_| ()).fix(
            "`pvecm expected` before each",
            |w| {
                w.force_quorum();
                w.delnode(2);
                w.delnode(3);
            },
        ),
        blocked(Cause::OldTransport, World::running(3, &[0, 1]), |w| {
            w.desired.totem.transport = Some(Transport::Udpu);
        })
        .fix("list link 0 alone, and set cipher and hash", |w| {
            set_links(w, &[0]);
            (w.desired.totem.cipher, w.desired.totem.hash) = (Some(Cipher::None), Some(Hash::None));
        }),
        blocked(Cause::QuorumOptionsNotSupported, World::running(2, &[0]), |w| {
            w.update(|w| w.with_options("last_man_standing: 1"));
            w.desired.totem.link_mode = Some(LinkMode::Active);
        })
        .fix("Remove other options", |w| w.write_by_hand(&World::running(2, &[0]).document())),
        blocked(Cause::ConfigNotUnderstood, cluster(), |w| {
            let keys = "totem {\n  rrp_mode: none\n  interface {\n    linknumber: 1\n  }\n";
            w.rewrite(|text| text.replace("totem {\n", keys));
            w.desired.removes_obsolete_keys = true;
        })
        .fix("unset that field", |w| w.desired.removes_obsolete_keys = false),
        blocked(Cause::LaterChangeRefused, cluster(), |w| {
            w.desired.links[0].options.priority = Some(5);
            w.desired.totem.ip_version = Some(IpVersion::Ipv6);
        })
        .fix("take the refused part out", |w| w.desired.totem.ip_version = None),
    ]
}

fn set_pve_cluster(world: &mut World, version: &str) {
    for view in world.observed.hosts.values_mut() {
        view.fitness.pmxcfs_version = Some(version.to_owned());
    }
}

pub(super) fn choose_other_network(world: &mut World) {
    let other = TransferWish::Line(line(TransferType::Secure, Some("10.1.3.0/24")));
    world.desired.datacenter.insert(Traffic::Migration, other);
}

fn datacenter() -> Vec<Case> {
    vec![
        blocked(Cause::DatacenterUnknown, on_lan(""), |w| w.host(2).datacenter = None)
            .fix("the members report", |w| set_file(w, "")),
        blocked(Cause::DatacenterNotUnderstood, on_lan("migration: plain\n"), |_| ())
            .fix("Correct the line", |w| set_file(w, "migration: insecure\n"))
            .fix("remove it", |w| set_file(w, "")),
        blocked(Cause::TransferNetworkUnfit, on_lan(""), |w| add_address(w, 2, "10.1.2.99/24"))
            .fix("exactly one address", |w| w.heal(3))
            .fix("different network", choose_other_network),
        blocked(Cause::ReplicationNotSupported, on_lan(""), |w| {
            set_pve_cluster(w, "8.1.2");
            let secure = TransferWish::Type(TransferType::Secure);
            w.desired.datacenter.insert(Traffic::Replication, secure);
        })
        .fix("Remove `replication`", |w| {
            w.desired.datacenter.retain(|it, _| *it == Traffic::Migration);
        })
        .fix("upgrade every member", |w| set_pve_cluster(w, "9.0.6")),
    ]
}

/// Two nodes whose spec adds a QDevice.
pub(super) fn adding_qdevice() -> World {
    World::running(2, &[0]).witnessed(AlgorithmWish::Auto)
}

fn enrol_witness(world: &mut World) {
    world.observed.witness = adding_qdevice().observed.witness;
}

fn qdevice() -> Vec<Case> {
    let mut weighted = adding_qdevice();
    weighted.install(&[(1, 2), (2, 1)], &[0]);
    vec![
        blocked(Cause::HostMissing, adding_qdevice(), |w| w.observed.witness = None)
            .fix("add `--witness`", enrol_witness),
        blocked(Cause::NotAWitness, adding_qdevice(), |w| w.witness().is_witness = false)
            .fix("Enrol a machine outside the cluster", enrol_witness),
        blocked(Cause::WitnessNotReady, adding_qdevice(), |w| w.witness().serves = false)
            .fix("the agent sets up QNetd", |w| w.witness().serves = true),
        blocked(Cause::AddressMissing, adding_qdevice(), |w| w.witness().addresses.clear())
            .fix("A witness needs an address", enrol_witness),
        blocked(Cause::AddressAmbiguous, adding_qdevice(), |w| {
            w.witness().addresses.push("10.8.0.9".parse().unwrap());
        })
        .fix("`quorum.device.address`", |w| {
            let witness = "w1".parse().unwrap();
            let address = "10.8.0.9".parse().ok();
            w.wanted().voter = Voter::Managed { witness, address };
        }),
        blocked(Cause::DeviceNameTaken, adding_qdevice(), |w| {
            w.witness().names.insert("PROD".parse().unwrap(), "other/prod".to_owned());
        })
        .fix("Use another witness", enrol_witness)
        .fix("A name becomes free", |w| w.witness().names.clear()),
        blocked(Cause::SecretUnusable, adding_qdevice().lent(), |w| {
            w.observed.secret = Some(SecretView::Unusable("a key is missing".to_owned()));
        })
        .fix("Correct the Secret", |w| w.update(World::lent)),
        blocked(Cause::QdeviceNotInstalled, cluster().witnessed(AlgorithmWish::Lms), |w| {
            w.host(2).fitness.features.remove(&Feature::Qdevice);
        })
        .fix("apt install corosync-qdevice", |w| {
            w.host(2).fitness.features.extend([Feature::Qdevice]);
        }),
        blocked(Cause::DeviceUnfit, weighted, |_| ())
            .fix("Set `votes: 1`", |w| w.node(1).votes = Some(1)),
        blocked(Cause::DeviceUnfit, cluster().witnessed(AlgorithmWish::FfSplit), |_| ())
            .fix("Set `algorithm: Auto`", |w| w.wanted().algorithm = AlgorithmWish::Auto)
            .fix("LMS also works", |w| w.wanted().algorithm = AlgorithmWish::Lms),
    ]
}
