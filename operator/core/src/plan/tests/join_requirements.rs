//! What `pvecm` and Proxmox VE require of a node: its name, root's SSH login, and the version for a
//! setting.

use super::goldens::{blocks, proven};
use super::world::{World, link, moved, wanted_link};
use crate::plan::State;
use crate::plan::adopt::adopt;
use crate::pve::datacenter::{DatacenterView, Traffic, TransferType, TransferWish};
use crate::reason::Cause;
use crate::situation::join_requirements::root_login_refusal;

/// A cluster of n1 and n2 that n3 is to join.
fn joining() -> World {
    let mut world = World::new(3);
    world.install(&[(1, 1), (2, 1)], &[0]);
    world
}

fn resolves(world: &mut World, number: u32, addresses: &[&str]) {
    let addresses = addresses.iter().map(|address| address.parse().unwrap());
    world.host(number).fitness.name_addresses = Some(addresses.collect());
}

fn remarks(world: &World) -> String {
    world.propose().report.waiting_for.join("\n")
}

fn state(world: &World) -> State {
    world.propose().report.state
}

#[test]
fn a_host_that_refuses_roots_key_neither_joins_nor_forms_a_cluster() {
    for (mut world, number) in [(joining(), 3), (World::new(3), 3), (World::new(3), 1)] {
        proven(&world);
        world.host(number).fitness.root_login_refusal =
            root_login_refusal("permitrootlogin no\n").map(|it| it.to_string());
        let message = blocks(&world, Cause::RootLoginRefused);
        assert!(message.starts_with(&format!("on n{number}, sshd refuses")), "{message}");
        assert!(message.contains("`PermitRootLogin no`"), "{message}");
    }
}

#[test]
fn a_host_whose_name_resolves_to_a_foreign_address_neither_joins_nor_forms_a_cluster() {
    for (mut world, number) in [(joining(), 3), (World::new(3), 3), (World::new(3), 1)] {
        let own = format!("10.0.0.{number}");
        resolves(&mut world, number, &["127.0.1.1", &own, "fe80::1"]);
        proven(&world);
        for addresses in [&["192.0.2.7"][..], &[&own, "192.0.2.7"]] {
            resolves(&mut world, number, addresses);
            let message = blocks(&world, Cause::NameNotResolved);
            let start = format!("the name n{number} resolves to 192.0.2.7 on n{number}");
            assert!(message.starts_with(&start), "{message}");
        }
    }
}

#[test]
fn the_guards_refuse_a_joiner_that_changed_after_the_join_was_planned() {
    let spoilers: [fn(&mut World); 2] = [
        |world| resolves(world, 3, &["192.0.2.7"]),
        |world| {
            world.host(3).fitness.root_login_refusal =
                root_login_refusal("permitrootlogin no\n").map(|it| it.to_string());
        },
    ];
    for spoil in spoilers {
        let mut world = joining();
        let join = proven(&world);
        spoil(&mut world);
        let refusal = world.prove(join).unwrap_err();
        assert_eq!(refusal.cause().reason(), "ViewNotSound", "{refusal}");
    }
}

#[test]
fn a_member_with_either_fault_is_reported_and_blocks_nothing() {
    let mut world = World::running(3, &[0]);
    resolves(&mut world, 2, &["192.0.2.7"]);
    world.host(1).fitness.root_login_refusal =
        root_login_refusal("permitrootlogin no\n").map(|it| it.to_string());
    assert_eq!(state(&world), State::Settled);
    let remarks = remarks(&world);
    assert!(remarks.contains("the name n2 resolves to 192.0.2.7 on n2"), "{remarks}");
    assert!(remarks.contains("on n1, sshd refuses root's key"), "{remarks}");
    world.desired.links.push(wanted_link(1, None));
    proven(&world);
}

#[test]
fn a_plan_warns_when_a_link_leaves_the_addresses_of_the_host_names() {
    let after = |edit: fn(&mut World)| {
        let mut world = World::running(3, &[0, 1]);
        (1..=3).for_each(|n| resolves(&mut world, n, &[&format!("10.0.0.{n}")]));
        edit(&mut world);
        proven(&world);
        remarks(&world)
    };
    let leaves = "link 0 leaves the addresses that these host names resolve to:";
    let all = format!("{leaves} n1 (10.0.0.1), n2 (10.0.0.2), n3 (10.0.0.3).");
    assert!(after(|world| moved(&mut world.desired.links[0])).contains(&all));
    assert!(after(|world| _ = world.desired.links.remove(0)).contains(&all));
    let one = after(|world| _ = world.node(2).addresses.insert(link(0), "10.1.0.2".to_owned()));
    assert!(one.contains(&format!("{leaves} n2 (10.0.0.2).")), "{one}");
    assert_eq!(after(|world| moved(&mut world.desired.links[1])), "");
    assert_eq!(after(|world| world.desired.links[0].options.port = Some(5500)), "");
}

/// Three members. n2 has this pve-cluster and the others 9.0.6.
fn with_version(version: &str, datacenter: &str) -> World {
    let mut world = World::running(3, &[0]);
    for (number, version) in [(1, "9.0.6"), (2, version), (3, "9.0.6")] {
        world.host(number).fitness.pmxcfs_version = Some(version.to_owned());
        world.host(number).datacenter = Some(DatacenterView::of(datacenter.as_bytes()));
    }
    world
}

#[test]
fn replication_is_refused_while_a_member_does_not_know_the_key() {
    let wanting = |version: &str, datacenter: &str, setting: TransferWish| {
        let mut world = with_version(version, datacenter);
        world.desired.datacenter.insert(Traffic::Replication, setting);
        world
    };
    let secure = TransferWish::Type(TransferType::Secure);
    for (version, datacenter) in [("8.1.2", ""), ("9.0.0", ""), ("8.1.2", "replication: secure\n")]
    {
        let world = wanting(version, datacenter, secure);
        let message = blocks(&world, Cause::ReplicationNotSupported);
        assert!(message.contains("pve-cluster 9.0.1"), "{message}");
        assert!(message.contains(&format!("n2 has {version}")), "{message}");
    }
    proven(&wanting("9.0.1", "", secure));
    proven(&wanting("9.1.0~beta1", "", secure));
    proven(&wanting("8.1.2", "replication: secure\n", TransferWish::NoLine));
    let mut world = with_version("8.1.2", "");
    world.desired.datacenter.insert(Traffic::Migration, secure);
    proven(&world);
}

#[test]
fn import_leaves_out_a_replication_line_that_a_member_ignores() {
    let imported = |version: &str| {
        let mut world = with_version(version, "replication: secure\n");
        world.desired = adopt(&world.observed.hosts, None).desired.unwrap();
        assert_eq!(state(&world), State::Settled);
        world.desired.datacenter.contains_key(&Traffic::Replication)
    };
    assert!(imported("9.0.1"));
    assert!(!imported("8.1.2"));
}
