//! Repairs that need a rescue link.

use pvecm_agent::ports::DiskFile;
use pvecm_sim::model::World;
use pvecm_sim::run::pause;
use pvecm_sim::workload::spec_edits::LinkSpec;
use pvecm_sim::workload::spec_options::{DeviceMode, DeviceSpec};

use super::script::Script;

/// corosync-qdevice exits with the stalled corosync, and the rescue waits minutes for the other node.
#[test]
fn the_last_node_gets_its_qdevice_vote_back_after_a_rescue_restarts_corosync() {
    Script::play("ha,qdevice", 2, async |script| {
        let device = DeviceSpec { witness: 2, mode: DeviceMode::Auto, generation: 0 };
        script.edit(|_, desired| desired.options.device = Some(device));
        script.converge().await;
        script.edit(|world, desired| {
            desired.links.values().for_each(|link| world.network.set(link.network, 0, 1, false));
            world.disturb("links fail", 0);
            world.settle();
        });
        pause(&script.shared, 15_000).await;
        let link = LinkSpec { network: 2, priority: None, port: None };
        script.edit(|_, desired| _ = desired.links.insert(2, link));
        script.until("the approval", World::approve_rescue).await;
        let disk = script.shared.with(|world| {
            let n2 = &mut world.hosts[1];
            n2.stall.in_ring = n2.daemon.as_ref().map(|daemon| daemon.ring);
            n2.disk.clone()
        });
        script.until("the new file on n2", |world| world.hosts[1].disk != disk).await;
        script.shared.with(|world| world.power_off(0));
        script
            .until("the restart", |world| world.counts.contains_key("stalled corosync restarted"))
            .await;
        pause(&script.shared, 90_000).await;
        script.shared.with(|world| {
            assert_eq!(world.counts.get("host fenced"), None, "{:?}", world.checks.broken);
            assert!(world.hosts[1].writable());
        });
    });
}

/// A manual edit leaves this state, and so does a repair that the other nodes refuse.
#[test]
fn the_cluster_follows_a_node_that_alone_lists_its_new_address() {
    Script::play("repairs", 3, async |script| {
        script.edit(|world, desired| {
            desired.options.repairs = true;
            world.disturb("a fault that needs a repair", 2);
            world.power_off(2);
            let n3 = &mut world.hosts[2];
            let mut text = String::from_utf8(n3.disk[&DiskFile::Conf].clone()).unwrap();
            for (network, address) in &mut n3.addresses {
                let new = format!("10.0.{network}.103");
                text = text.replace(address.as_str(), &new);
                *address = new;
            }
            let text = text.replace("config_version: ", "config_version: 1");
            n3.disk.insert(DiskFile::Conf, text.into_bytes());
            world.power_on(2);
        });
        script.until("quorum on n3", |world| world.hosts[2].writable()).await;
        script.converge().await;
    });
}

/// A rescue would end the stage, but the other nodes die before it is approved.
#[test]
fn a_survivor_leaves_the_stage_of_an_ended_change_for_the_recovery_of_its_quorum() {
    Script::play("none", 3, async |script| {
        script.edit(|world, desired| {
            // Without this vote, the others stay in the stage.
            world.kill_agent(1);
            world.hosts[1].stall.delays_agent = true;
            desired.links.insert(2, LinkSpec { network: 2, priority: None, port: None });
        });
        let is_prepared = |line: &String| line.contains(" 3 phase") && line.contains("Prepared");
        script.until("the stage on n3", |world| world.trace.log().iter().any(is_prepared)).await;
        script.shared.with(|world| {
            for network in [0, 1] {
                (0..3).for_each(|at| world.network.set(network, at, (at + 1) % 3, false));
            }
            world.hosts[1].stall.delays_agent = false;
            world.disturb("links fail", 0);
            world.settle();
        });
        let is_next = |line: &String| line.contains("POST Change prod-2");
        script.until("the rescue's plan", |world| world.trace.log().iter().any(is_next)).await;
        script.shared.with(|world| (0..2).for_each(|at| world.power_off(at)));
        pause(&script.shared, 30_000).await;
        script.shared.with(|world| (0..2).for_each(|at| world.declare_permanently_dead(at)));
        script.until("the approval", |world| world.approve("Recovery")).await;
        script.until("the recovery", |world| world.outcomes().contains_key("Succeeded")).await;
        assert!(script.shared.with(|world| world.hosts[2].writable()));
    });
}
