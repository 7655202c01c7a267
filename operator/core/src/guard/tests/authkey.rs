//! Tests of the authkey guards.

use std::collections::BTreeMap;

use super::{adding, starting, verdict};
use crate::change::{Action, Probe, Risk, Stage};
use crate::guard::Refusal;
use crate::ids::{Fingerprint, HostName};
use crate::plan::tests::world::{World, host};
use crate::situation::observed::KeyView;

/// Three nodes that rotate their authkey. Stages: stage the new key, switch to it.
pub(super) fn rotating() -> World {
    let mut world = World::running(3, &[0, 1]);
    world.desired.key_generation = 2;
    world
}

fn receivers(stage: &mut Stage) -> &mut BTreeMap<HostName, String> {
    match &mut stage.actions.get_mut(&host(1)).unwrap()[0] {
        Action::MakeAuthkey { receivers } => receivers,
        other => panic!("{other:?}"),
    }
}

#[test]
fn accepts_the_planners_rotation() {
    assert_eq!(verdict(&rotating(), |_| ()), Ok(()));
}

#[test]
fn refuses_a_new_authkey_for_the_wrong_recipient() {
    refuses!(rotating(), Refusal::WrongRecipient { stage: 1, .. }, |stages| {
        receivers(&mut stages[0]).insert(host(2), "age1other".to_owned());
    });
    refuses!(rotating(), Refusal::WrongRecipient { stage: 1, .. }, |stages| {
        receivers(&mut stages[0]).insert(host(9), "age1n9".to_owned());
    });
}

#[test]
fn refuses_a_rotation_that_leaves_out_a_member() {
    let half = |spoil: fn(&mut Vec<Stage>)| {
        let refused = Refusal::ExchangeHalf { stage: 2, host: host(3) };
        assert_eq!(verdict(&rotating(), spoil), Err(refused));
    };
    half(|stages| {
        stages[1].actions.remove(&host(3));
    });
    half(|stages| {
        let other = Action::ExchangeAuthkey { generation: 9 };
        stages[1].actions.insert(host(3), vec![other]);
    });
    half(|stages| {
        stages[0].actions.remove(&host(3));
    });
    half(|stages| {
        receivers(&mut stages[0]).remove(&host(3));
    });
}

#[test]
fn refuses_a_rotation_without_a_staged_key() {
    let mut world = rotating();
    world.desired.key_generation = 1;
    refuses!(world, Refusal::ExchangeHalf { stage: 1, .. }, |stages| {
        stages.remove(0);
    });
}

#[test]
fn refuses_an_unrequested_rotation() {
    let mut world = adding();
    world.desired.key_generation = 1;
    world.host(2).authkey.as_mut().unwrap().generation = 1;
    refuses!(world, Refusal::ExchangeUnwanted { stage: 1 }, |stages| {
        let exchange = |n| (host(n), vec![Action::ExchangeAuthkey { generation: 1 }]);
        stages[0].actions = (1..=3).map(exchange).collect();
    });
}

#[test]
fn refuses_a_rotation_without_an_authkey_probe() {
    refuses!(rotating(), Refusal::Unproven { stage: 2, .. }, |stages| {
        stages[1].probes.retain(|probe| *probe != Probe::AuthkeyTaken {});
    });
}

#[test]
fn refuses_a_rotation_declared_as_live() {
    refuses!(rotating(), Refusal::RiskHidden { stage: 2 }, |stages| {
        stages[1].risk = Risk::Live;
    });
}

#[test]
fn refuses_rotation_actions_in_the_wrong_stage() {
    refuses!(rotating(), Refusal::ActionMisplaced { stage: 1, .. }, |stages| {
        let exchange = Action::ExchangeAuthkey { generation: 2 };
        stages[0].actions.insert(host(2), vec![exchange]);
    });
    refuses!(rotating(), Refusal::ActionMisplaced { stage: 2, .. }, |stages| {
        stages[1].actions.insert(host(2), vec![Action::LayAuthkey {}]);
    });
}

#[test]
fn refuses_any_reload_while_authkeys_differ() {
    for world in [adding(), rotating(), starting()] {
        let mut plan = super::proposed(&world);
        let mut world = world;
        world.host(3).authkey.as_mut().unwrap().fingerprint = Fingerprint::of(b"other");
        let refused = Err(Refusal::AuthkeysDiffer { host: host(3) });
        let stages = std::mem::take(&mut plan.stages);
        let plan =
            crate::change::Plan::proposed(plan.parent, plan.generation, plan.summary, stages);
        assert_eq!(world.prove(plan).map(drop), refused);
    }
}

#[test]
fn ignores_a_foreign_authkey_on_a_joiner() {
    let mut world = starting();
    let fingerprint = Fingerprint::of(b"other");
    world.host(4).authkey = Some(KeyView { fingerprint, generation: 3 });
    assert_eq!(verdict(&world, |_| ()), Ok(()));
}

#[test]
fn an_unreported_authkey_blocks_only_a_rotation() {
    let plan = super::proposed(&rotating());
    let mut world = rotating();
    world.host(2).authkey = None;
    let refused = Err(Refusal::AuthkeysDiffer { host: host(2) });
    assert_eq!(world.prove(plan).map(drop), refused);

    let mut world = adding();
    world.host(2).authkey = None;
    assert_eq!(verdict(&world, |_| ()), Ok(()));
}
