//! Tests of the transport guards.

use super::{edited, rewrite, verdict};
use crate::change::{Course, Probe, Risk};
use crate::conf::edit;
use crate::conf::{Cipher, Hash, TRANSPORT, TotemOptions, Transport};
use crate::guard::Refusal;
use crate::plan::tests::transport::{on_udpu, to_knet, to_udpu};
use crate::plan::tests::world::{World, host};

fn timing() -> World {
    let mut world = World::running(3, &[0]);
    world.desired.totem.token_millis = Some(4000);
    world
}

/// Plans for knet, then runs the guards while the hosts report udpu.
fn on_old(world: &World) -> Result<(), Refusal> {
    let proposed = world.propose().plan.unwrap();
    let mut world = world.clone();
    for n in 1..=3 {
        world.host(n).started_with.insert(TRANSPORT.to_owned(), "udpu".to_owned());
    }
    world.prove(proposed).map(drop)
}

#[test]
fn accepts_the_planners_transport_changes() {
    for world in [to_knet(3), to_udpu()] {
        assert_eq!(verdict(&world, |_| ()), Ok(()));
    }
}

/// A reload cannot be verified on udpu, and knet settings would keep corosync from starting.
#[test]
fn refuses_a_live_change_on_udpu() {
    assert_eq!(on_old(&timing()), Err(Refusal::OldTransport { stage: 1 }));
    refuses!(to_knet(3), Refusal::OldTransport { stage: 1 }, |stages| {
        let udpu = stages[0].back.clone().unwrap();
        stages[0].course = Course::Write;
        stages[0].config.text = udpu.text.replace("config_version: 9", "config_version: 8");
        rewrite(&mut stages[0].config, str::to_owned);
    });
    let mut leaving = World::running(3, &[0]);
    leaving.desired.nodes.truncate(2);
    assert_eq!(on_old(&leaving), Err(Refusal::OldTransport { stage: 1 }));
}

/// The change stops every member, and udp and udpu are unencrypted.
#[test]
fn refuses_a_transport_that_is_not_in_the_spec() {
    let mut stays = to_knet(3);
    stays.desired.totem.transport = None;
    let proposed = to_knet(3).propose().plan.unwrap();
    let verdict = stays.prove(proposed).map(drop);
    assert_eq!(verdict, Err(Refusal::TransportUnwanted { stage: 1, to: Transport::Knet }));
}

/// A reload keeps the transport but drops the encryption (corosync.md 5.6).
#[test]
fn refuses_a_transport_change_by_reload() {
    refuses!(to_udpu(), Refusal::OldTransport { stage: 1 }, |stages| {
        stages[0].course = Course::Write;
    });
    let mut world = to_knet(3);
    for n in 1..=3 {
        world.host(n).started_with.remove(TRANSPORT);
    }
    refuses!(world, Refusal::OldTransport { stage: 1 }, |stages| stages[0].course = Course::Write);
}

/// The cluster cannot survive a second fault during a full restart, so it must change nothing else.
#[test]
fn refuses_unrelated_edits_in_a_transport_change() {
    refuses!(to_knet(3), Refusal::OutageNotNeeded { stage: 1 }, |stages| {
        let options = TotemOptions { consensus_millis: Some(9000), ..TotemOptions::default() };
        edited(&mut stages[0].config, |text| edit::set_totem(text, &options).unwrap());
        let value = |key: &str, value: &str| Probe::RunningValue {
            key: key.to_owned(),
            value: Some(value.to_owned()),
        };
        stages[0].probes.push(value("totem.consensus", "9000"));
        stages[0].probes.push(value("runtime.config.totem.consensus", "9000"));
    });
    refuses!(to_knet(3), Refusal::OutageNotNeeded { stage: 1 }, |stages| {
        rewrite(&mut stages[0].config, |text| text.replace("debug: off", "debug: on"));
        let value = Some("on".to_owned());
        stages[0].probes.push(Probe::RunningValue { key: "logging.debug".to_owned(), value });
    });
}

/// A daemon that starts without the right authkey reaches no peer.
#[test]
fn refuses_to_enable_encryption_if_a_member_has_no_authkey() {
    let world = to_knet(3);
    let proposed = world.propose().plan.unwrap();
    let mut lacking = world;
    lacking.host(2).authkey = None;
    let verdict = lacking.prove(proposed).map(drop);
    assert_eq!(verdict, Err(Refusal::AuthkeysDiffer { host: host(2) }));
}

/// The cluster would silently continue unencrypted (corosync.md 5.6).
#[test]
fn refuses_to_drop_encryption_unless_the_spec_says_so() {
    let kept = TotemOptions { cipher: None, hash: None, ..to_udpu().desired.totem };
    let mut world = to_udpu();
    let proposed = world.propose().plan.unwrap();
    world.desired.totem = kept;
    let verdict = world.prove(proposed).map(drop);
    let cipher = Cipher::None;
    let hash = Hash::None;
    assert_eq!(verdict, Err(Refusal::CryptoMoves { stage: 1, cipher, hash }));
}

/// corosync does not start with encryption on udpu.
#[test]
fn refuses_encryption_on_udpu() {
    refuses!(to_udpu(), Refusal::TextNotUnderstood { stage: 1, .. }, |stages| {
        rewrite(&mut stages[0].config, |text| text.replace("secauth: off", "secauth: on"));
    });
}

#[test]
fn refuses_a_transport_change_with_a_lower_risk_or_without_probes() {
    refuses!(to_knet(3), Refusal::RiskHidden { stage: 1 }, |stages| {
        stages[0].risk = Risk::NodeRestart;
    });
    refuses!(to_knet(3), Refusal::Unproven { stage: 1, .. }, |stages| {
        let is_it =
            |probe: &Probe| matches!(probe, Probe::StartedWith { key, .. } if key == TRANSPORT);
        stages[0].probes.retain(|probe| !is_it(probe));
    });
    refuses!(to_knet(3), Refusal::Unproven { stage: 1, .. }, |stages| {
        let is_it =
            |probe: &Probe| matches!(probe, Probe::RunningValue { key, .. } if key == TRANSPORT);
        stages[0].probes.retain(|probe| !is_it(probe));
    });
}

#[test]
fn repeats_a_transport_change_only_if_a_daemon_has_the_old_one() {
    let mut world = on_udpu(3);
    world.desired.totem.transport = Some(Transport::Knet);
    let first = world.propose().plan.unwrap();
    world.apply(&first);
    world.host(2).started_with.insert(TRANSPORT.to_owned(), "udpu".to_owned());
    let again = world.propose().plan.unwrap();
    let prove = |world: &World| world.prove(again.clone()).map(drop);
    assert_eq!(prove(&world), Ok(()));
    world.host(2).started_with.insert(TRANSPORT.to_owned(), "knet".to_owned());
    assert_eq!(prove(&world), Err(Refusal::OutageNotNeeded { stage: 1 }));
}
