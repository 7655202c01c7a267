//! The checks of all nodes before a run.

use super::site::{NODES, Site};
use crate::pve::ha::HaState;
use crate::pve::node_settings::SettingKind;
use crate::pve::references::ReferenceKind;
use crate::rollout::maintenance::Options;
use crate::rollout::maintenance::run::{RunState, Step};

/// The obstacles of an upgrade whose last node runs this guest.
fn refusal(id: u32, config: &'static str, edit: impl FnOnce(&mut Site)) -> String {
    let mut site = Site::new(&[(id, "n3", config)]);
    edit(&mut site);
    let report = site.request(Options::default());
    assert_eq!((site.run().state, &site.log[..]), (RunState::Refused, &[][..]), "{report}");
    report
}

fn under_ha(site: &mut Site) {
    site.files.references.insert(ReferenceKind::HaResource, "vm: 100\n\nct: 200\n".to_owned());
    site.case.world.host(1).ha = HaState::Active;
}

#[test]
fn a_guest_that_cannot_migrate_live_refuses_the_run_with_its_reason_and_its_option() {
    for (id, config, phrase) in [
        (
            100,
            "scsi0: local:100/disk.raw",
            "local storage local; to copy such disks, pass --with-local",
        ),
        (100, "usb0: host=1234:5678", "`usb0` binds a guest to its host; to let the reboot"),
        (100, "usb1: mapping=key", "--allow-shutdown"),
        (100, "virtiofs0: share", "--allow-shutdown"),
        (100, "ivshmem: size=8", "`ivshmem` binds"),
        (100, "net0: virtio=02:00:00:00:00:01,bridge=vmbr7", "the bridge vmbr7"),
        (200, "rootfs: nas:200/disk.raw", "a restart; to restart containers on another node"),
    ] {
        let report = refusal(id, config, |_| {});
        assert!(report.starts_with(&format!("n3 runs guest {id}, ")), "{report}");
        assert!(report.contains(phrase), "{report}");
    }
}

#[test]
fn only_a_mapped_device_that_is_marked_for_it_migrates_live() {
    let mapping = |site: &mut Site, flag: &str| {
        let nodes = NODES.map(|node| format!("\tmap node={node},path=0000:01:00\n")).concat();
        site.files.mappings.insert(SettingKind::PciMapping, format!("gpu\n{nodes}{flag}"));
    };
    let config = "hostpci0: mapping=gpu\nusb0: spice\nserial0: socket";
    assert!(refusal(100, config, |site| mapping(site, "")).contains("`hostpci0` binds"));
    let mut site = Site::new(&[(100, "n3", config)]);
    mapping(&mut site, "\tlive-migration-capable 1\n");
    assert!(site.request(Options::default()).contains("n3: migrate guest 100 live"));
}

#[test]
fn the_guests_of_ha_are_judged_too() {
    assert!(refusal(100, "usb0: host=1-2", under_ha).contains("`usb0` binds"));
    assert!(refusal(200, "", under_ha).contains("--allow-restart"));
    let pinned = refusal(100, "", |site| {
        under_ha(site);
        let rule = "node-affinity: pin\n\tnodes n3\n\tresources vm:100\n\tstrict 1\n";
        site.files.references.insert(ReferenceKind::HaRule, rule.to_owned());
        site.files.nodes = NODES.map(str::to_owned).into();
    });
    assert!(pinned.contains("the HA rule pin allows only n3"), "{pinned}");
}

#[test]
fn a_target_needs_the_memory_and_the_processor() {
    let others = |edit: fn(&mut Site, &str)| {
        move |site: &mut Site| ["n1", "n2"].map(|it| edit(site, it)).len()
    };
    let refused = |config, edit| refusal(100, config, |site| _ = others(edit)(site));
    let full = refused("", |site, node| site.capacity(node).free_mebibytes = 1024);
    assert!(full.contains("too little free memory"), "{full}");
    assert!(refused("", |site, node| site.capacity(node).vendor = "AMD".into()).contains("vendor"));
    let model = refused("cpu: host", |site, node| site.capacity(node).processor = "E5".into());
    assert!(model.contains("another processor"), "{model}");
}

#[test]
fn the_guests_are_spread_by_the_free_memory() {
    let mut site = Site::new(&[(100, "n1", ""), (101, "n1", ""), (102, "n1", "")]);
    site.capacity("n2").free_mebibytes = 1536;
    site.capacity("n3").free_mebibytes = 2816;
    site.request(Options::default());
    site.resume().until(|run| run.step == Step::Install);
    assert_eq!(site.places(), "100@n3 101@n3 102@n2");
}

#[test]
fn older_nodes_come_first_and_take_no_guest_that_they_would_refuse() {
    let mut site = Site::new(&[(100, "n1", "")]);
    site.facts("n1").version = vec![9, 3, 1];
    site.facts("n2").runs_server = true;
    assert!(site.request(Options::default()).contains("n1: migrate guest 100"));
    assert_eq!(site.run().remaining, ["n3", "n2", "n1"]);
    // The other nodes have found no newer packages after all.
    assert_eq!(site.resume().settle(), RunState::Stopped);
    assert!(site.run().message.contains("before 9.2.33"), "{}", site.run().message);
}

#[test]
fn every_obstacle_is_listed_at_once() {
    let mut site = Site::new(&[(200, "n2", "")]);
    site.failing = Some("the check of n1");
    site.findings.ceph_objection = Some("unsafe to stop osd.1".into());
    site.case.maintenance.inputs.has_other_run = true;
    let report = site.request(Options::default());
    for phrase in ["check of n1 has failed", "osd.1; to go on", "`maintenance each`", "guest 200"] {
        assert!(report.contains(phrase), "{report}");
    }
}
