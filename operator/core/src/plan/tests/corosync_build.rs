//! Hosts whose corosync 3.2 is a default build, which has only knet and always encrypts. Proxmox's
//! package is none.

use super::goldens::{round, settles};
use super::transport::{on_udpu, to_udpu};
use super::world::World;
use crate::conf::{Cipher, Hash};
use crate::guard::Refusal;
use crate::ids::Fingerprint;
use crate::plan::{State, propose};
use crate::reason::Cause;
use crate::situation::join_requirements::Feature;

pub(super) const DEFAULT_BUILD: &[Feature] =
    &[Feature::CorosyncEnforceEncryption, Feature::CorosyncWithoutUdpu];
const FULL_BUILD: &[Feature] = &[];

pub(super) fn upgrade(world: &mut World, hosts: &[u32], build: &[Feature]) {
    for number in hosts {
        let fitness = &mut world.host(*number).fitness;
        fitness.corosync_version = Some("3.2.0-pve1".to_owned());
        fitness.features.extend(build);
    }
}

/// Three members with corosync 3.1 and these lines instead of `secauth: on`, in a spec of `nodes`.
fn cluster(nodes: u32, lines: &str) -> World {
    let mut world = World::new(nodes);
    world.install(&[(1, 1), (2, 1), (3, 1)], &[0]);
    world.rewrite(|text| text.replace("  secauth: on\n", lines));
    for view in world.observed.hosts.values_mut() {
        view.fitness.corosync_version = Some("3.1.10-pve2".to_owned());
    }
    world
}

pub(super) fn set_crypto(world: &mut World, cipher: Cipher, hash: Hash) {
    (world.desired.totem.cipher, world.desired.totem.hash) = (Some(cipher), Some(hash));
}

fn remarks(world: &World) -> String {
    world.propose().report.waiting_for.join("\n")
}

#[track_caller]
fn refused(world: &World, cause: Cause) -> String {
    let obstacle = propose(world.situation()).obstacle.unwrap();
    assert_eq!(obstacle.cause, cause, "{obstacle:?}");
    obstacle.message
}

#[test]
fn nothing_is_forecast_for_an_upgrade() {
    for world in [cluster(3, ""), cluster(3, "  secauth: off\n"), on_udpu(3)] {
        assert_eq!(remarks(&world), "");
    }
}

#[test]
fn a_finished_upgrade_needs_no_warning() {
    for (lines, build) in [("", DEFAULT_BUILD), ("", FULL_BUILD), ("  secauth: off\n", FULL_BUILD)]
    {
        let mut world = cluster(3, lines);
        upgrade(&mut world, &[1, 2, 3], build);
        settles(&world);
        assert_eq!(remarks(&world), "");
    }
}

#[test]
fn after_a_split_only_the_nodes_without_quorum_change_their_package() {
    let mut world = cluster(3, "");
    upgrade(&mut world, &[3], DEFAULT_BUILD);
    world.host(3).quorate = false;
    let remark = remarks(&world);
    assert!(remark.contains("encrypts on n3 and not on n1, n2"), "{remark}");
    assert!(remark.contains("`apt install corosync=3.1.10-pve2` on n3"), "{remark}");

    upgrade(&mut world, &[2], DEFAULT_BUILD);
    (world.host(1).quorate, world.host(3).quorate) = (false, true);
    assert!(remarks(&world).ends_with("`apt install corosync=3.2.0-pve1` on n1"));
}

#[test]
fn explains_why_an_upgraded_member_does_not_start() {
    let mut world = cluster(3, "  secauth: off\n");
    upgrade(&mut world, &[3], DEFAULT_BUILD);
    world.host(3).running_version = None;
    let remark = remarks(&world);
    assert!(remark.contains("corosync on n3 is built to require encryption"), "{remark}");
}

#[test]
fn a_default_build_refuses_a_spec_without_encryption() {
    // The second cluster encrypts, although its file matches the spec on corosync 3.1.
    for mut world in [cluster(3, "  secauth: on\n"), cluster(3, ""), World::new(3)] {
        upgrade(&mut world, &[1, 2, 3], DEFAULT_BUILD);
        set_crypto(&mut world, Cipher::None, Hash::None);
        let message = refused(&world, Cause::EncryptionRequired);
        assert!(message.contains("on n1, n2, n3 is built to require encryption"), "{message}");

        set_crypto(&mut world, Cipher::Aes256, Hash::Sha256);
        let state = world.propose().report.state;
        assert!(matches!(state, State::Settled | State::Proposing), "{state:?}");
    }
}

#[test]
fn udpu_is_refused_only_for_a_build_that_is_known_to_lack_it() {
    let only_unencrypted: &[_] = &[Feature::CorosyncWithoutUdpu];
    for build in [DEFAULT_BUILD, only_unencrypted] {
        let mut world = to_udpu();
        upgrade(&mut world, &[1, 2, 3], build);
        assert!(refused(&world, Cause::TransportNotBuiltIn).contains("is built without udpu"));
    }
    for build in [FULL_BUILD, &[]] {
        let mut world = to_udpu();
        upgrade(&mut world, &[1, 2, 3], build);
        round(&mut world);
        settles(&world);
    }
}

#[test]
fn a_joiner_with_another_build_waits_until_the_file_has_a_cipher() {
    for (lines, members, joiner, problem) in [
        ("", FULL_BUILD, DEFAULT_BUILD, "encrypts on n4 and not on n1"),
        ("", DEFAULT_BUILD, FULL_BUILD, "encrypts on n1 and not on n4"),
        ("  secauth: off\n", FULL_BUILD, DEFAULT_BUILD, "is built to require encryption"),
    ] {
        let mut world = cluster(4, lines);
        upgrade(&mut world, &[1, 2, 3], members);
        upgrade(&mut world, &[4], joiner);
        let message = refused(&world, Cause::EncryptionRequired);
        assert!(message.starts_with("n4 cannot join") && message.contains(problem), "{message}");

        set_crypto(&mut world, Cipher::Aes256, Hash::Sha256);
        round(&mut world);
        round(&mut world);
        settles(&world);
    }
}

#[test]
fn an_interrupted_join_is_not_resumed_with_another_build() {
    let mut world = cluster(3, "").unstarted(3);
    upgrade(&mut world, &[1, 2], FULL_BUILD);
    upgrade(&mut world, &[3], DEFAULT_BUILD);
    assert!(refused(&world, Cause::EncryptionRequired).starts_with("n3 cannot join"));
}

#[test]
fn a_default_build_needs_matching_authkeys_without_encryption_settings() {
    let mut world = cluster(3, "");
    world.desired.totem.token_millis = Some(5000);
    world.host(2).authkey.as_mut().unwrap().fingerprint = Fingerprint::of(b"other");
    let proposed = world.propose().plan.unwrap();

    upgrade(&mut world, &[1, 2, 3], DEFAULT_BUILD);
    refused(&world, Cause::AuthkeysDiffer);
    let refusal = world.prove(proposed).unwrap_err();
    assert!(matches!(refusal, Refusal::AuthkeysDiffer { .. }), "{refusal}");
}
