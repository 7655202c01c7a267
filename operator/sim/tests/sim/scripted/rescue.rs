//! A rescue link on two nodes with a QDevice and HA.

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
