//! Faults that cost quorum whatever the agents do. Each run shows the loss, and then the way back.
//! The invariants hold throughout, so there is no split brain, and no guest is lost or runs twice.

use std::time::Duration;

use pvecm_agent::ports::DiskFile;
use pvecm_core::conf::{Document, edit};
use pvecm_core::ids::Digest;
use pvecm_sim::invariants::stages::KnownStage;
use pvecm_sim::model::{Host, World};
use pvecm_sim::run::pause;
use pvecm_sim::workload::spec_edits::LinkSpec;
use serde_json::Value;

use super::script::Script;

const N1: usize = 0;
const N2: usize = 1;
const N3: usize = 2;

/// Plays the steps on nodes with one guest each. All guests must run after the cluster has converged.
fn play(nodes: usize, steps: impl AsyncFnOnce(&mut Script)) {
    Script::play("none", nodes, async |script| {
        script.shared.with(|world| (0..nodes).for_each(|at| world.create_guest(at)));
        steps(script).await;
        script.converge().await;
        script.shared.with(|world| {
            let running: Vec<_> = world.hosts.iter().map(|it| it.running_guests.len()).collect();
            assert_eq!(running, vec![1; nodes]);
        });
    });
}

fn set_connected(world: &mut World, at: usize, networks: std::ops::Range<u8>, connected: bool) {
    for network in networks {
        let others = (0..world.hosts.len()).filter(|other| *other != at);
        others.for_each(|other| world.network.set(network, at, other, connected));
    }
    world.disturb("networks turned", at);
    world.settle();
}

fn has_no_quorum(world: &mut World) -> bool {
    !world.hosts.iter().any(Host::quorate)
}

fn is_writable_everywhere(world: &mut World) -> bool {
    world.hosts.iter().all(Host::writable)
}

fn problems(world: &World, code: &str) -> Vec<Value> {
    world.listed_faults().into_iter().filter(|it| it["code"] == code).collect()
}

fn running_key(world: &World, at: usize) -> Option<Vec<u8>> {
    Some(world.hosts[at].daemon.as_ref()?.key.clone())
}

#[test]
fn a_link_that_fails_during_a_slow_removal_of_the_other_costs_quorum_until_the_rollback() {
    play(3, async |script| {
        let link = LinkSpec { network: 1, priority: None, port: None };
        script.edit(|_, desired| _ = desired.links.entry(1).or_insert(link));
        script.converge().await;
        script.edit(|world, desired| {
            world.hosts[N1].stall.delays_rename = true;
            desired.links.remove(&1);
        });
        script.until("the write", |world| world.hosts[N1].renames).await;
        script.shared.with(|world| (0..3).for_each(|at| set_connected(world, at, 0..1, false)));
        pause(&script.shared, 25_000).await;
        script.shared.with(|world| world.hosts[N1].stall.delays_rename = false);

        script.until("the loss of quorum", has_no_quorum).await;
        script.until("quorum on link 1", is_writable_everywhere).await;
        script.until("the report", |world| !problems(world, "LinkDown").is_empty()).await;
        script.shared.with(|world| {
            assert_eq!(problems(world, "LinkDown")[0]["link"], 0);
            assert!(world.outcomes().contains_key("RolledBack"), "{:?}", world.outcomes());
            world.heal();
        });
    });
}

#[test]
fn an_outdated_node_that_reconnects_gives_quorum_only_for_a_moment() {
    play(3, async |script| {
        script.shared.with(|world| {
            world.power_off(N2);
            set_connected(world, N2, 0..4, false);
        });
        pause(&script.shared, 10_000).await;
        script.shared.with(|world| {
            let file = Document::parse(&world.hosts[N1].disk[&DiskFile::Conf]);
            world.land(N1, Some(&edit::bump(&file).unwrap().to_bytes()));
            world.reload(N1).unwrap();
            world.power_off(N3);
            // Otherwise the boot check or the agent would fetch the newer file in time.
            world.hosts[N2].api_cut = true;
            world.hosts[N2].stall.delays_agent = true;
            world.power_on(N2);
        });
        script.until("corosync on n2", |world| world.hosts[N2].daemon.is_some()).await;
        pause(&script.shared, 30_000).await;
        script.shared.with(|world| set_connected(world, N2, 0..4, true));

        script.until("the moment of quorum", |world| world.hosts[N1].quorate()).await;
        script.until("its end", has_no_quorum).await;
        script.shared.with(|world| {
            assert!(world.hosts[N2].exit_reason.is_some());
            world.hosts[N2].stall.delays_agent = false;
            world.heal();
        });
        script.until("quorum without n3", |world| world.hosts[N2].writable()).await;
        script.shared.with(|world| world.power_on(N3));
    });
}

#[test]
fn a_node_that_returns_during_the_rollback_of_an_authkey_drops_out_and_comes_back() {
    play(3, async |script| {
        let old = script.shared.with(|world| running_key(world, N3));
        script.edit(|_, desired| desired.key = 1);
        script.until("the new key", |world| running_key(world, N3) != old).await;
        script.shared.with(|world| {
            world.hosts[N1].stall.delays_rename = true;
            set_connected(world, N3, 0..4, false);
        });
        let writes_rollback = |world: &mut World| {
            let n1 = &world.hosts[N1];
            n1.renames && n1.disk.get(&DiskFile::Authkey) == old.as_ref()
        };
        script.until("the rollback", writes_rollback).await;
        // A running agent would install the old key within milliseconds of the return.
        script.shared.with(|world| {
            world.kill_agent(N3);
            world.hosts[N3].stall.delays_agent = true;
            set_connected(world, N3, 0..4, true);
        });
        script.until("the return of n3", is_writable_everywhere).await;
        script.shared.with(|world| world.hosts[N1].stall.delays_rename = false);

        script.until("the loss of n3", |world| !world.hosts[N3].quorate()).await;
        script.shared.with(|world| {
            assert_ne!(running_key(world, N3), running_key(world, N1));
            world.hosts[N3].stall.delays_agent = false;
        });
        script.until("quorum on all nodes", is_writable_everywhere).await;
        script.shared.with(|world| {
            let mut log = world.trace.log().iter();
            let loss = log.find(|it| it.ends_with("quorate false") && !it.contains(" 3 quorate"));
            assert_eq!(loss, None);
        });
    });
}

/// Rotates the authkey until exactly two of four hosts know that a rotation is committed. That lasts
/// for a millisecond or two, and not in every rotation. Returns these hosts.
#[expect(clippy::panic, reason = "it fails the test")]
async fn rotate_until_two_hosts_have_confirmed(script: &mut Script) -> Vec<usize> {
    let confirmed = |world: &mut World| {
        let file = Digest::of(&world.hosts[N1].disk[&DiskFile::Conf]);
        world.stages.writing(file).map(KnownStage::confirmed_by).unwrap_or_default()
    };
    for generation in 1..=30 {
        let old = script.shared.with(|world| running_key(world, N1));
        script.edit(|_, desired| desired.key = generation);
        script.until("the new key", |world| running_key(world, N1) != old).await;
        for _ in 0..10_000 {
            let hosts = script.shared.with(confirmed);
            match hosts.len() {
                0 | 1 => tokio::time::sleep(Duration::from_millis(1)).await,
                2 => return hosts,
                _ => break,
            }
        }
        script.until("the end of the rotation", |world| !world.has_open_change()).await;
    }
    panic!("no rotation had such a moment");
}

#[test]
fn halves_with_different_authkeys_are_told_which_key_to_copy() {
    play(4, async |script| {
        let dead = rotate_until_two_hosts_have_confirmed(script).await;
        script.shared.with(|world| {
            for at in &dead {
                world.power_off(*at);
            }
            // The survivors never receive the last votes.
            (0..4).for_each(|at| world.kill_agent(at));
        });
        pause(&script.shared, 20_000).await;
        script.shared.with(|world| dead.iter().for_each(|at| world.declare_permanently_dead(*at)));
        let has_given_up = |world: &mut World| {
            world
                .hosts
                .iter()
                .all(|host| !host.disk.contains_key(&DiskFile::OldAuthkey) || host.off)
        };
        script.until("the end of the rotation", has_given_up).await;
        script.shared.with(|world| {
            for at in &dead {
                world.declare(*at, None);
                world.power_on(*at);
            }
        });

        pause(&script.shared, 90_000).await;
        script.shared.with(|world| {
            assert!(has_no_quorum(world));
            let differing = problems(world, "AuthkeyDiffers");
            assert_eq!(differing, world.listed_faults());
            // Both nodes of the other half get the key of n1. The simulated administrator runs that.
            let copy =
                "root@10.0.0.1:/etc/corosync/authkey /etc/corosync/authkey.fetched && systemctl stop";
            let has_step = |it: &&Value| it["next"].as_str().is_some_and(|it| it.contains(copy));
            let told: Vec<_> =
                differing.iter().filter(has_step).filter_map(|it| it["node"].as_str()).collect();
            let is_other = |at: &usize| dead.contains(at) != dead.contains(&N1);
            let others: Vec<_> =
                (0..4).filter(is_other).map(|at| world.hosts[at].name.as_str()).collect();
            assert_eq!(told, others, "{differing:#?}");
        });
    });
}
