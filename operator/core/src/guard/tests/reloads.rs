//! Tests of the guards on link moves, totem settings and restarts.

use super::{adding, edited, rewrite, verdict};
use crate::change::{Action, Course, Probe, Risk, Stage};
use crate::conf::{Cipher, Config, Debugging, Hash, IP_VERSION, IpVersion, LINK_MODE, LinkMode};
use crate::conf::{TotemOptions, edit, values_at_start};
use crate::guard::Refusal;
use crate::ids::NodeId;
use crate::plan::tests::world::{World, host, id, link, moved};

/// Three nodes whose only link moves to another network, with link 1 as the temporary link.
fn moving() -> World {
    let mut world = World::running(3, &[0]);
    moved(&mut world.desired.links[0]);
    world
}

/// Three nodes that remove link 0 permanently.
pub(super) fn losing_zero() -> World {
    let mut world = World::running(3, &[0, 1]);
    world.desired.links.remove(0);
    world
}

fn encrypting() -> World {
    let mut world = World::running(3, &[0]);
    (world.desired.totem.cipher, world.desired.totem.hash) =
        (Some(Cipher::Aes128), Some(Hash::Sha512));
    world
}

pub(super) fn timing() -> World {
    let mut world = World::running(3, &[0]);
    world.desired.totem.token_millis = Some(1000);
    world
}

/// Two nodes that change the link mode. After the write, each restarts while the other has a
/// temporary extra vote.
pub(super) fn restarting() -> World {
    let mut world = World::running(2, &[0]);
    world.desired.totem.link_mode = Some(LinkMode::Active);
    world
}

/// Three nodes that change `ip_version`, which needs a full restart.
pub(super) fn stopping() -> World {
    let mut world = World::running(3, &[0]);
    world.desired.totem.ip_version = Some(IpVersion::Ipv4);
    world
}

fn debug_logging() -> World {
    let mut world = World::running(2, &[0]);
    world.desired.logging.debug = Some(Debugging::Trace);
    world
}

#[test]
fn refuses_a_logging_change_without_a_probe() {
    refuses!(debug_logging(), Refusal::Unproven { stage: 1, .. }, |stages| {
        let asks = |probe: &Probe| match probe {
            Probe::RunningValue { key, .. } => key == "logging.debug",
            _other => false,
        };
        assert!(stages[0].probes.iter().any(asks));
        stages[0].probes.retain(|probe| !asks(probe));
    });
}

#[test]
fn accepts_the_planners_link_and_totem_changes() {
    for world in
        [moving(), losing_zero(), encrypting(), timing(), restarting(), debug_logging(), stopping()]
    {
        assert_eq!(verdict(&world, |_| ()), Ok(()));
    }
}

#[test]
fn refuses_a_move_over_an_unverified_link() {
    let unseen =
        |number| move |probe: &Probe| *probe != Probe::LinkConnected { link: link(number) };
    refuses!(moving(), Refusal::NoVerifiedLink { stage: 2, .. }, |stages| {
        stages[0].probes.retain(unseen(1));
    });
    refuses!(moving(), Refusal::NoVerifiedLink { stage: 4, .. }, |stages| {
        stages[2].probes.retain(unseen(0));
    });
}

#[test]
fn refuses_a_move_that_edits_addresses_in_place() {
    refuses!(moving(), Refusal::AddressMoves { stage: 2, .. }, |stages| {
        stages.truncate(2);
        let addresses = (1..=3).map(|n| (id(n), format!("10.1.0.{n}"))).collect();
        let move_at_once = |text: &_| {
            let old = edit::remove_link(text, link(1)).unwrap();
            edit::set_addresses(&old, link(0), &addresses).unwrap()
        };
        let version = stages[1].config.version;
        let first = stages[0].config.text.clone();
        rewrite(&mut stages[1].config, |_| first);
        edited(&mut stages[1].config, |text| {
            edit::set_version(&move_at_once(text), version).unwrap()
        });
    });
}

#[test]
fn refuses_a_port_change_on_an_existing_link() {
    refuses!(adding(), Refusal::PortMoves { stage: 1, link: l } if l == link(0), |stages| {
        rewrite(&mut stages[0].config, |text| {
            text.replace("linknumber: 0", "linknumber: 0\n    mcastport: 5500")
        });
    });
}

#[test]
fn refuses_two_links_on_one_socket() {
    let n1: NodeId = id(1);
    refuses!(adding(), Refusal::SharedSocket { stage: 1, node, .. } if node == n1, |stages| {
        rewrite(&mut stages[0].config, |text| {
            let text = text.replace("10.0.1.", "10.0.0.");
            text.replace("linknumber: 1", "linknumber: 1\n    mcastport: 5405")
        });
    });
}

#[test]
fn refuses_lost_or_unrequested_encryption() {
    let plain = Refusal::CryptoMoves { stage: 1, cipher: Cipher::None, hash: Hash::None };
    let lost = verdict(&adding(), |stages| {
        rewrite(&mut stages[0].config, |text| text.replace("  secauth: on\n", ""));
    });
    assert_eq!(lost, Err(plain));
    refuses!(encrypting(), Refusal::CryptoMoves { stage: 1, hash: Hash::Sha256, .. }, |stages| {
        stages.truncate(1);
        rewrite(&mut stages[0].config, |text| text.replace("sha512", "sha256"));
    });
}

#[test]
fn refuses_an_unrequested_shorter_token_timeout() {
    let refusal = Refusal::TokenShrinks { stage: 1, from_millis: 3125, to_millis: 3000 };
    let with_zero = |stages: &mut Vec<Stage>| {
        rewrite(&mut stages[0].config, |text| text.replace("  token: 3125\n", ""));
    };
    assert_eq!(verdict(&losing_zero(), with_zero), Err(refusal.clone()));
    // Also refused if the spec sets the timeout, because that value is scaled by the node count.
    let mut managed = losing_zero();
    managed.desired.totem.token_millis = Some(3000);
    assert_eq!(verdict(&managed, with_zero), Err(refusal.clone()));
    let unasked = verdict(&adding(), |stages| {
        rewrite(&mut stages[0].config, |text| {
            text.replace("token_coefficient: 125", "token_coefficient: 0")
        });
    });
    assert_eq!(unasked, Err(refusal));
}

#[test]
fn refuses_a_token_change_without_a_later_ping_probe() {
    refuses!(timing(), Refusal::PingsLate { stage: 1 }, |stages| stages.truncate(1));
    refuses!(timing(), Refusal::PingsLate { stage: 1 }, |stages| {
        let ping = |probe: &Probe| match probe {
            Probe::RunningValue { key, .. } => key.ends_with("knet_ping_timeout"),
            _other => false,
        };
        stages[1].probes.retain(|probe| !ping(probe));
    });
}

#[test]
fn a_pinned_token_timeout_needs_a_runtime_probe() {
    refuses!(losing_zero(), Refusal::Unproven { stage: 1, .. }, |stages| {
        let token = |probe: &Probe| match probe {
            Probe::RunningValue { key, .. } => key == "runtime.config.totem.token",
            _other => false,
        };
        stages[0].probes.retain(|probe| !token(probe));
    });
}

#[test]
fn refuses_a_restart_that_costs_quorum() {
    refuses!(restarting(), Refusal::NotQuorate { stage: 2, present: 1, expected: 2 }, |stages| {
        stages.remove(1);
        stages.truncate(2);
        let text = stages[0].config.clone();
        stages[1].config = text;
        edited(stages[1].back.as_mut().unwrap(), |text| edit::set_votes(text, id(2), 1).unwrap());
    });
}

#[test]
fn restart_rollback_must_keep_the_temporary_vote() {
    refuses!(restarting(), Refusal::WrongWayBack { stage: 3 }, |stages| {
        edited(stages[2].back.as_mut().unwrap(), |text| edit::set_votes(text, id(2), 1).unwrap());
    });
    refuses!(restarting(), Refusal::NoWayBack { stage: 3 }, |stages| stages[2].back = None);
}

#[test]
fn refuses_restarts_with_other_quorum_options() {
    let mut world = World::running(3, &[0]);
    world.desired.totem.link_mode = Some(LinkMode::Active);
    let plan = world.propose().plan.unwrap();
    world.rewrite(|text| text.replace("votequorum\n", "votequorum\n  two_node: 1\n"));
    let mut plan = plan;
    let file = world.host(1).pmxcfs_file.clone().unwrap();
    plan.parent.as_mut().unwrap().digest = file.digest;
    for text in
        plan.stages.iter_mut().flat_map(|s| [Some(&mut s.config), s.back.as_mut()]).flatten()
    {
        rewrite(text, |text| text.replace("votequorum\n", "votequorum\n  two_node: 1\n"));
    }
    let verdict = world.prove(plan).map(drop);
    assert_eq!(verdict, Err(Refusal::ArithmeticUnknown { stage: 2 }));
}

#[test]
fn refuses_a_start_time_change_that_skips_a_restart() {
    let missing = Refusal::RestartMissing { stage: 1, node: id(2) };
    assert_eq!(verdict(&restarting(), |stages| stages.truncate(4)), Err(missing));
}

#[test]
fn refuses_a_restart_declared_as_live() {
    refuses!(restarting(), Refusal::RiskHidden { stage: 3 }, |stages| {
        stages[2].risk = Risk::Live;
    });
}

#[test]
fn refuses_new_encryption_declared_as_live() {
    refuses!(encrypting(), Refusal::RiskHidden { stage: 1 }, |stages| {
        stages[0].risk = Risk::Live;
    });
}

#[test]
fn refuses_a_restart_without_a_probe() {
    let started = |probe: &Probe| matches!(probe, Probe::StartedWith { .. });
    refuses!(restarting(), Refusal::Unproven { stage: 3, .. }, |stages| {
        stages[2].probes.retain(|probe| !started(probe));
    });
}

#[test]
fn refuses_a_restart_in_the_wrong_stage_or_of_two_hosts() {
    let restart = || vec![Action::RestartCorosync {}];
    let misplaced = |stage: usize, spoil: fn(&mut Stage)| {
        let result = verdict(&restarting(), |stages| spoil(&mut stages[stage - 1]));
        assert!(
            matches!(result, Err(Refusal::ActionMisplaced { .. } | Refusal::WrongGroup { .. })),
            "{result:?}"
        );
    };
    misplaced(3, |stage| _ = stage.actions.insert(host(2), vec![Action::RestartCorosync {}]));
    misplaced(3, |stage| _ = stage.joining.insert(id(2), host(2)));
    let result = verdict(&restarting(), |stages| {
        stages[1].actions.insert(host(1), restart());
    });
    assert_eq!(result, Err(Refusal::ActionMisplaced { stage: 2, host: host(1) }));
}

#[test]
fn refuses_a_restart_with_a_reused_rollback_version() {
    refuses!(restarting(), Refusal::VersionNotAbove { stage: 3, .. }, |stages| {
        let version = stages[2].config.version;
        let back = stages[2].back.as_mut().unwrap();
        edited(back, |text| edit::set_version(text, version).unwrap());
        back.version = version;
    });
}

#[test]
fn refuses_a_reload_where_a_full_restart_is_needed() {
    refuses!(stopping(), Refusal::StopMissing { stage: 1 }, |stages| {
        stages[0].course = Course::Write;
    });
}

#[test]
fn refuses_a_needless_full_restart() {
    refuses!(timing(), Refusal::OutageNotNeeded { stage: 1 }, |stages| {
        (stages[0].course, stages[0].risk) = (Course::Outage, Risk::Outage);
        let started = values_at_start(&Config::parse(&stages[0].config.text).unwrap());
        let started = started.into_iter();
        stages[0].probes.extend(started.map(|(key, value)| Probe::StartedWith { key, value }));
    });
    refuses!(stopping(), Refusal::OutageNotNeeded { stage: 1 }, |stages| {
        let mode = TotemOptions { link_mode: Some(LinkMode::Active), ..TotemOptions::default() };
        let active = |probe: &mut Probe| match probe {
            Probe::StartedWith { key, value } if *key == LINK_MODE => "active".clone_into(value),
            _other => {}
        };
        edited(&mut stages[0].config, |text| edit::set_totem(text, &mode).unwrap());
        stages[0].probes.iter_mut().for_each(active);
        let value = Some("active".to_owned());
        stages[0].probes.push(Probe::RunningValue { key: LINK_MODE.to_owned(), value });
    });
}

#[test]
fn repeats_a_full_restart_only_if_a_daemon_has_the_old_value() {
    let mut world = stopping();
    let planned = world.propose();
    world.apply(&planned.plan.unwrap());
    world.host(2).started_with.insert(IP_VERSION.to_owned(), "ipv6".to_owned());
    let plan = world.propose().plan.unwrap();
    let prove = |world: &World| world.prove(plan.clone()).map(drop);
    assert_eq!(prove(&world), Ok(()));
    world.host(2).started_with.insert(IP_VERSION.to_owned(), "ipv4".to_owned());
    assert_eq!(prove(&world), Err(Refusal::OutageNotNeeded { stage: 1 }));
}

#[test]
fn refuses_a_full_restart_with_a_lower_risk() {
    for risk in [Risk::Live, Risk::NodeRestart] {
        refuses!(stopping(), Refusal::RiskHidden { stage: 1 }, |stages| stages[0].risk = risk);
    }
}

#[test]
fn refuses_a_full_restart_without_a_probe() {
    refuses!(stopping(), Refusal::Unproven { stage: 1, .. }, |stages| {
        stages[0].probes.retain(|probe| !matches!(probe, Probe::StartedWith { .. }));
    });
}

#[test]
fn refuses_a_full_restart_without_rollback_or_without_a_member() {
    refuses!(stopping(), Refusal::NoWayBack { stage: 1 }, |stages| stages[0].back = None);
    refuses!(stopping(), Refusal::WrongGroup { stage: 1 }, |stages| {
        stages[0].group.remove(&id(3));
    });
}

#[test]
fn refuses_a_full_restart_with_other_quorum_options() {
    let mut world = stopping();
    let mut plan = world.propose().plan.unwrap();
    world.rewrite(|text| text.replace("votequorum\n", "votequorum\n  two_node: 1\n"));
    let file = world.host(1).pmxcfs_file.clone().unwrap();
    plan.parent.as_mut().unwrap().digest = file.digest;
    for text in
        plan.stages.iter_mut().flat_map(|s| [Some(&mut s.config), s.back.as_mut()]).flatten()
    {
        rewrite(text, |text| text.replace("votequorum\n", "votequorum\n  two_node: 1\n"));
    }
    let verdict = world.prove(plan).map(drop);
    assert_eq!(verdict, Err(Refusal::ArithmeticUnknown { stage: 1 }));
}
