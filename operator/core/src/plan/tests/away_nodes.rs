//! Members that an administrator has declared away.

use super::drift::edit_disk;
use super::goldens::{blocks, round, settles};
use super::world::{World, host, id, link, moved, read, wanted_link};
use crate::conf::{Cipher, Hash, IpVersion, LinkMode, LoggingOptions, Switch, TotemOptions};
use crate::reason::Cause;

/// n3 of three is away for repair, and the cluster matches the spec.
fn repair() -> World {
    World::running(3, &[0]).away(3)
}

#[test]
fn a_link_move_also_updates_the_entry_of_an_away_member() {
    let mut world = repair();
    moved(&mut world.desired.links[0]);
    insta::assert_snapshot!(round(&mut world));
    settles(&world);
    assert_eq!(world.text().nodes[2].addresses[&link(0)], "10.1.0.3");
}

#[test]
fn timing_logging_and_links_change_without_an_away_member() {
    let mut world = repair();
    world.desired.totem.token_millis = Some(5000);
    world.desired.logging =
        LoggingOptions { to_syslog: Some(Switch::Off), ..LoggingOptions::default() };
    world.desired.links.push(wanted_link(1, Some(9)));
    for _ in 0..3 {
        let output = round(&mut world);
        assert!(output.contains("(on n1, n2)"), "{output}");
    }
    settles(&world);
    world.desired.links.remove(0);
    let output = round(&mut world);
    assert!(output.contains("Remove link 0"), "{output}");
    settles(&world);
}

#[test]
fn the_report_names_an_away_member() {
    let report = repair().propose().report;
    assert_eq!(report.sentence, "prod matches the spec on n1, n2");
    assert_eq!(report.waiting_for, ["n3 is away (new board) and catches up when it returns"]);
}

#[test]
fn an_away_member_without_an_address_needs_one_in_the_spec() {
    let mut world = repair();
    moved(&mut world.desired.links[0]);
    world.host(3).addresses.clear();
    let message = blocks(&world, Cause::AddressMissing);
    assert!(message.contains("n3 is away") && message.contains("[n3].addresses`"), "{message}");
    // The interface for this address does not exist yet.
    world.node(3).addresses = [(link(0), "10.1.0.33".to_owned())].into();
    round(&mut world);
    settles(&world);
    assert_eq!(world.text().nodes[2].addresses[&link(0)], "10.1.0.33");
}

/// The declaration can be wrong, or the machine can be switched on before it is withdrawn.
#[test]
fn an_away_member_whose_corosync_runs_blocks_changes() {
    type Spoil = fn(&mut World);
    let spoils: [(Spoil, &str); 2] = [
        (|world| world.host(2).members.extend([id(3)]), "n2 has it in the membership"),
        (|world| world.host(1).link_faults.clear(), "link 0 from n1 to it is connected"),
    ];
    for (spoil, evidence) in spoils {
        let mut world = repair();
        world.desired.totem.token_millis = Some(5000);
        let before = world.propose().plan.unwrap();
        spoil(&mut world);
        let message = blocks(&world, Cause::HostNotConnected);
        assert!(message.contains(evidence) && message.contains("(new board)"), "{message}");
        assert!(world.prove(before).is_err());
    }
}

#[test]
fn a_reconnected_away_member_takes_part() {
    let mut world = World::running(3, &[0]);
    world.host(3).absence = repair().host(3).absence.clone();
    world.desired.totem.token_millis = Some(5000);
    let output = round(&mut world);
    assert!(output.contains("(on n1, n2, n3)"), "{output}");
    assert!(output.contains("kubectl pvecm host back n3"), "{output}");
    let mut world = World::running(3, &[0]);
    world.host(3).absence = repair().host(3).absence.clone();
    let report = world.propose().report;
    assert_eq!(report.sentence, "prod matches the spec on n1, n2, n3");
}

#[test]
fn a_node_joins_while_a_member_is_away_if_quorum_holds_throughout() {
    let joining = |members: u32| {
        let mut world = World::running(members, &[0]);
        let mut larger = World::new(members + 1);
        world.observed.hosts.insert(host(members + 1), larger.host(members + 1).clone());
        world.desired.nodes.extend(larger.desired.nodes.pop());
        world.away(members)
    };
    assert!(super::goldens::proven(&joining(4)).summary.contains("n5"));
    let message = blocks(&joining(3), Cause::HostAway);
    assert!(message.contains("the running members alone have no majority"), "{message}");
}

#[test]
fn changes_that_need_all_members_wait_for_an_away_member() {
    type Spoil = fn(&mut World);
    let spoils: [Spoil; 6] = [
        |world| drop(world.desired.nodes.remove(1)),
        |world| world.node(1).votes = Some(2),
        |world| world.desired.key_generation = 1,
        |world| world.desired.totem.link_mode = Some(LinkMode::Active),
        |world| world.desired.totem.ip_version = Some(IpVersion::Ipv4),
        |world| {
            let cipher = Some(Cipher::Aes256);
            let hash = Some(Hash::Sha512);
            world.desired.totem = TotemOptions { cipher, hash, ..TotemOptions::default() };
        },
    ];
    for (at, spoil) in spoils.into_iter().enumerate() {
        let mut world = World::running(4, &[0]).away(4);
        spoil(&mut world);
        let message = blocks(&world, Cause::HostAway);
        assert!(message.contains("n4 (new board)"), "{at}: {message}");
    }
}

#[test]
fn changes_that_work_without_an_away_member_come_first() {
    let mut world = repair();
    let cipher = Some(Cipher::Aes256);
    let hash = Some(Hash::Sha512);
    world.desired.totem =
        TotemOptions { cipher, hash, token_millis: Some(5000), ..TotemOptions::default() };
    let output = round(&mut world);
    assert!(output.contains("token 5000") && !output.contains(". Set cipher"), "{output}");
    let message = blocks(&world, Cause::HostAway);
    assert!(message.contains("n3 (new board)"), "{message}");
}

/// With two nodes, the remaining one has only half the votes.
#[test]
fn waits_if_quorum_needs_the_away_member() {
    let mut world = World::running(2, &[0]).away(2);
    (world.host(1).quorate, world.host(1).pmxcfs_writable) = (false, false);
    world.desired.totem.token_millis = Some(5000);
    blocks(&world, Cause::NotQuorate);
}

/// n1 lost power while quorate and is first in order, but its file is outdated.
#[test]
fn the_last_report_of_an_away_member_is_not_the_reference() {
    let mut world = World::running(3, &[0]).away(1);
    assert!(world.host(1).quorate);
    world.desired.totem.token_millis = Some(5000);
    for _ in 0..2 {
        let old = world.host(1).pmxcfs_file.clone();
        world.desired.totem.token_millis = world.desired.totem.token_millis.map(|token| token + 1);
        round(&mut world);
        assert_eq!(world.host(1).pmxcfs_file, old);
    }
    settles(&world);
}

#[test]
fn drift_is_corrected_without_an_away_member() {
    let mut world = repair();
    world.desired.totem.token_millis = Some(5000);
    round(&mut world);
    edit_disk(&mut world, 2);
    let output = round(&mut world);
    assert!(output.contains("Restore version 10 of corosync.conf on the disk of n2"), "{output}");
}

#[test]
fn a_node_that_never_joined_cannot_be_away() {
    let mut world = World::running(4, &[0]).unstarted(4).away(4);
    world.desired.totem.token_millis = Some(5000);
    blocks(&world, Cause::HostNotConnected);
}

#[test]
fn stages_exclude_an_away_member_but_keep_its_entry() {
    let mut world = repair();
    moved(&mut world.desired.links[0]);
    let plan = world.propose().plan.unwrap();
    for stage in &plan.stages {
        assert!(stage.group.keys().copied().eq([id(1), id(2)]), "{:?}", stage.group);
        assert_eq!(read(&stage.config).nodes.len(), 3, "its entry stays");
    }
}

#[test]
fn a_node_that_has_just_gone_off_is_not_called_connected() {
    let mut world = repair();
    (1..=2).for_each(|number| world.host(number).ring = Some("1.20".to_owned()));
    let survivor = world.host(1).clone();
    let absence = world.host(3).absence.clone();
    let ring = Some("1.10".to_owned());
    *world.host(3) = crate::situation::observed::HostView { ring, absence, ..survivor };
    let remarks =
        crate::kinds::common::plan::baseline::away_nodes::remarks(&world.desired, &world.observed);
    assert!(remarks[0].starts_with("n3 is away"), "{remarks:?}");
}
