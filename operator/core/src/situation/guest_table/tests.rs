use std::collections::BTreeMap;

use super::{GuestTable, named_guests};
use crate::plan::tests::world::World;
use crate::pve::guest_config::GuestConfig;
use crate::pve::guest_needs::{GuestReport, NeedKind, NodeGuests, Placement, PlacementFiles};
use crate::pve::node_settings::SettingKind;
use crate::pve::references::ReferenceKind;
use crate::situation::host_health::HostHealth;

const STORAGES: &str = "lvmthin: thin\n\nzfspool: tank\n\nnfs: nas\n\nrbd: pair\n\tnodes n1,n2\n\n\
                        nfs: off\n\tdisable\n";
const MAPPINGS: &str = "gpu\n\tmap id=10de:1,node=n1,path=0000:01:00\n\tmap node=n2,path=0000:02:00\n\n\
                        other\n\tmap node=n3,path=0000:02:00\n";

/// Three nodes. Guest 100 is on n1, 101 on n2 and 102 on n3. Only n1 and n2 have vmbr1.
fn table(config: &str, texts: &[(ReferenceKind, &str)]) -> GuestTable {
    let defaults = [
        (ReferenceKind::Storage, STORAGES),
        (ReferenceKind::HaResource, "vm: 100\n\nvm: 101\n\nvm: 102\n"),
    ];
    let files = PlacementFiles {
        references: defaults.iter().chain(texts).map(|(kind, it)| (*kind, (*it).into())).collect(),
        mappings: [(SettingKind::PciMapping, MAPPINGS.to_owned())].into(),
    };
    let mut health = BTreeMap::new();
    for (node, id, config) in [("n1", 100, config), ("n2", 101, ""), ("n3", 102, "")] {
        let mut guests = NodeGuests::default();
        Placement::new(&files).add(&mut guests, id, false, &GuestConfig::new(config.as_bytes()));
        let bridge = if node == "n3" { "vmbr0" } else { "vmbr1" };
        let interfaces = Some(["vmbr0".to_owned(), bridge.to_owned()].into());
        let mut report = GuestReport { interfaces, ..GuestReport::default() };
        report.add(node, guests);
        let report = HostHealth { guests: Some(report), ..HostHealth::default() };
        health.insert(node.parse().unwrap(), report);
    }
    GuestTable::new(&World::running(3, &[0]).observed, &health)
}

fn fate(config: &str, texts: &[(ReferenceKind, &str)]) -> String {
    let table = table(config, texts);
    table.fates("n1", &["n2", "n3"]).unwrap().iter().map(ToString::to_string).collect()
}

const ANYWHERE: &str = "HA recovers guest 100 on one of n2 and n3";

#[test]
fn a_guest_starts_where_its_disks_bridges_and_devices_are() {
    let cannot = |why| format!("HA cannot recover guest 100, because {why}");
    let may_fail = |why| format!("HA may fail to recover guest 100, because {why}");
    for (config, expected) in [
        ("scsi0: nas:100/vm-100-disk-0.raw\nnet0: virtio=0,bridge=vmbr0", ANYWHERE.to_owned()),
        ("ide2: none,media=cdrom\nunused0: thin:vm-100-disk-1\nserial0: socket", ANYWHERE.into()),
        (
            "ide0: thin:vm-100-cloudinit,media=cdrom\n[old]\nscsi0: thin:vm-100-disk-0",
            ANYWHERE.into(),
        ),
        ("mp0: /srv,mp=/srv,shared=1\nlock: backup", ANYWHERE.into()),
        ("template: 1", String::new()),
        ("scsi0: thin:vm-100-disk-0", cannot("a disk is on the local storage thin")),
        ("rootfs: local:100/vm-100-disk-0.raw", cannot("a disk is on the local storage local")),
        ("scsi0: off:100/vm-100-disk-0.raw", cannot("the storage off is not enabled on n2")),
        ("net0: virtio=0,bridge=vmbr7", cannot("n2 lacks the bridge vmbr7")),
        ("net0: virtio=0,bridge=vmbr1", may_fail("n3 lacks the bridge vmbr1")),
        ("scsi0: pair:vm-100-disk-0", may_fail("the storage pair is not enabled on n3")),
        ("hostpci0: mapping=gpu", may_fail("n3 lacks the resource mapping gpu")),
        ("hostpci0: 0000:01:00,pcie=1", may_fail("n2 may lack 0000:01:00")),
        ("ide2: local:iso/a.iso,media=cdrom", may_fail("n2 may lack local:iso/a.iso")),
    ] {
        assert_eq!(fate(config, &[]), expected, "{config}");
    }
}

#[test]
fn a_replica_counts_only_on_the_ends_of_an_enabled_job() {
    let disk = "scsi0: tank:vm-100-disk-0";
    let job = (ReferenceKind::ReplicationJob, "local: 100-0\n\ttarget n2\n\tsource n1\n");
    let prefers =
        (ReferenceKind::HaRule, "node-affinity: a\n\tnodes n1:2,n2\n\tresources vm:100\n");
    assert!(fate(disk, &[job]).ends_with("because n3 has no replica of a disk on tank"));
    assert_eq!(fate(disk, &[job, prefers]), "HA recovers guest 100 on n2");
    let disabled = (ReferenceKind::ReplicationJob, "local: 100-0\n\ttarget n2\n\tdisable\n");
    for fate in [fate(disk, &[disabled]), fate(&format!("{disk},replicate=0"), &[job])] {
        assert!(fate.ends_with("because a disk is on the local storage tank"), "{fate}");
    }
}

#[test]
fn the_rules_of_ha_limit_its_choice() {
    let pin = "node-affinity: pin\n\tnodes n1\n\tresources vm:100\n";
    let apart = "resource-affinity: apart\n\taffinity negative\n\tresources vm:100,vm:101";
    let inherited = "node-affinity: pin\n\tnodes n1\n\tresources ct:200\n\tstrict 1\n\n\
                     resource-affinity: with\n\taffinity positive\n\tresources ct:200,vm:100\n";
    let preferred = "node-affinity: b\n\tnodes n2:1,n3\n\tresources vm:100\n";
    for (rules, end) in [
        (pin.to_owned(), ANYWHERE),
        (format!("{pin}\tstrict 1\n"), "because the HA rule pin allows only n1"),
        (format!("{pin}\tstrict 1\n\tdisable 1\n"), ANYWHERE),
        (inherited.to_owned(), "because the HA rule pin allows only n1"),
        (apart.to_owned(), "HA recovers guest 100 on n3"),
        (format!("{apart},vm:102\n"), "too few nodes are free"),
        (format!("{apart}\n\n{preferred}"), "too few nodes are free"),
    ] {
        let fate = fate("", &[(ReferenceKind::HaRule, &rules)]);
        assert!(fate.ends_with(end), "{rules}: {fate}");
    }
    let group = (ReferenceKind::HaGroup, "group: old\n\tnodes n1\n\trestricted 1\n");
    let member = (ReferenceKind::HaResource, "vm: 100\n\tgroup old\n");
    assert!(fate("", &[group, member]).ends_with("the HA rule old allows only n1"));

    let table = table("", &[(ReferenceKind::HaRule, apart)]);
    let contested = table.fates("n1", &["n3"]).unwrap()[0].to_string();
    assert!(contested.starts_with("HA may fail to recover guest 100"), "{contested}");
}

#[test]
fn onboot_counts_only_for_a_guest_that_ha_does_not_manage() {
    for (resources, at_boot, by_ha) in [
        ("", true, false),
        ("vm: 100\n", false, true),
        ("vm: 100\n\tstate stopped\n", false, false),
        ("vm: 100\n\tstate ignored\n", true, false),
    ] {
        let table = table("onboot: 1", &[(ReferenceKind::HaResource, resources)]);
        let guest = table.guests_of("n1").unwrap()[0];
        assert_eq!((guest.is_started_at_boot(), guest.is_started_by_ha()), (at_boot, by_ha));
        assert!(table.guests_of("n4").is_none());
    }
}

#[test]
fn only_the_lock_of_a_backup_marks_a_guest_as_being_backed_up() {
    assert_eq!(table("lock: backup", &[]).in_backup(), [100].into());
    assert!(table("lock: migrate", &[]).in_backup().is_empty());
}

#[test]
fn a_report_marks_what_it_has_no_room_for() {
    let files = PlacementFiles::default();
    let placement = Placement::new(&files);
    let mut guests = NodeGuests::default();
    for id in 0..3000 {
        let config = GuestConfig::new(format!("net0: bridge=vmbr{id}").as_bytes());
        placement.add(&mut guests, id, false, &config);
    }
    let mut report = GuestReport::default();
    report.add("n1", guests.clone());
    report.add("n2", guests);
    assert_eq!(report.nodes.keys().collect::<Vec<_>>(), ["n1"]);
    let needs = &report.nodes["n1"].needs;
    let (first, unknown) = needs.first_key_value().unwrap();
    assert_eq!((needs.len(), first.kind), (GuestReport::MOST_NEEDS + 1, NeedKind::Unknown));
    assert_eq!(unknown.len(), 3000 - GuestReport::MOST_NEEDS);
}

#[test]
fn a_need_that_the_api_would_refuse_is_unknown() {
    let long = "x".repeat(300);
    let many: Vec<String> = (0..65).map(|number| format!("n{number}")).collect();
    for (config, nodes) in [
        (format!("ide2: thin:iso/{long}.iso"), "n2".to_owned()),
        ("scsi0: odd:a".to_owned(), long),
        ("scsi0: odd:a".to_owned(), many.join(",")),
    ] {
        let storages = format!("{STORAGES}\nrbd: odd\n\tnodes {nodes}\n");
        let fate = fate(&config, &[(ReferenceKind::Storage, &storages)]);
        assert!(fate.ends_with("the agent has not reported every need"), "{fate}");
    }
}

#[test]
fn a_thousand_guests_fit_into_a_line() {
    assert_eq!(
        named_guests(&(100..1100).chain([2000, 2001]).collect()),
        "guests 100-1099, 2000, 2001"
    );
    let scattered = named_guests(&(0..1000).map(|n| 100 + 2 * n).collect());
    assert!(scattered.ends_with("112, 114 and 992 more"), "{scattered}");
}
