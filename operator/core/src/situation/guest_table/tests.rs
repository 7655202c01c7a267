use serde_json::{Value, json};

use super::{GuestTable, named_guests};
use crate::plan::tests::world::World;
use crate::pve::guest_config::GuestConfig;
use crate::pve::guest_needs::{GuestReport, NeedKind, NodeGuests, Placement, PlacementFiles};
use crate::pve::ha::{HaFiles, Standing};
use crate::pve::node_settings::SettingKind;
use crate::pve::references::ReferenceKind;

const STORAGES: &str = "lvmthin: thin\n\nzfspool: tank\n\nnfs: nas\n\nrbd: pair\n\tnodes n1,n2\n\n\
                        nfs: off\n\tdisable\n";
const MAPPINGS: &str = "gpu\n\tmap id=10de:1,node=n1,path=0000:01:00\n\tmap node=n2,path=0000:02:00\n\n\
                        other\n\tmap node=n3,path=0000:02:00\n\nnew\n\tnew-key 1\n";

/// Three nodes. Guest 100 is on n1, 101 on n2 and 102 on n3. Only n1 and n2 have vmbr1.
fn table(config: &str, texts: &[(ReferenceKind, &str)]) -> GuestTable {
    let defaults = [
        (ReferenceKind::Storage, STORAGES),
        (ReferenceKind::HaResource, "vm: 100\n\nvm: 101\n\nvm: 102\n"),
    ];
    let files = PlacementFiles {
        references: defaults.iter().chain(texts).map(|(kind, it)| (*kind, (*it).into())).collect(),
        mappings: [(SettingKind::PciMapping, MAPPINGS.to_owned())].into(),
        nodes: ["n1", "n2", "n3"].map(str::to_owned).into(),
    };
    let mut world = World::running(3, &[0]);
    for (node, id, config) in [("n1", 100, config), ("n2", 101, ""), ("n3", 102, "")] {
        let mut guests = NodeGuests::default();
        Placement::new(&files).add(&mut guests, id, false, &GuestConfig::new(config.as_bytes()));
        let bridge = if node == "n3" { "vmbr0" } else { "vmbr1" };
        let interfaces = Some(["vmbr0".to_owned(), bridge.to_owned()].into());
        let mut report = GuestReport { interfaces, ..GuestReport::default() };
        report.add(node, guests);
        world.host(id - 99).health.guests = Some(report);
    }
    GuestTable::new(&world.observed)
}

fn fate(config: &str, texts: &[(ReferenceKind, &str)]) -> String {
    let table = table(config, texts);
    table.fates("n1", &["n2", "n3"]).unwrap().iter().map(ToString::to_string).collect()
}

const ANYWHERE: &str = "HA recovers guest 100 on one of n2 and n3";
const NOT_KNOWN: &str = "It is not known whether HA recovers guest 100, because ";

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
        (preferred.to_owned(), "HA recovers guest 100 on n2"),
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
fn a_negative_rule_names_the_nodes_to_avoid() {
    let avoid = |nodes: &str, strict: u8| {
        let rule = format!(
            "node-affinity: off\n\taffinity negative\n\tnodes {nodes}\n\tresources vm:100\n\tstrict {strict}\n"
        );
        fate("", &[(ReferenceKind::HaRule, &rule)])
    };
    assert_eq!([avoid("n3", 1), avoid("n3", 0)], ["HA recovers guest 100 on n2"; 2]);
    assert_eq!(avoid("n2,n3", 0), ANYWHERE);
    assert!(avoid("n2,n3", 1).ends_with("because the HA rule off allows only n1"));
}

#[test]
fn nothing_is_predicted_from_rules_that_ha_may_drop() {
    let on = |name: &str, nodes: &str| {
        format!("node-affinity: {name}\n\tnodes {nodes}\n\tresources vm:100,vm:101\n")
    };
    let affinity = |kind: &str, guests: &str| {
        format!("resource-affinity: {kind}\n\taffinity {kind}\n\tresources vm:100,{guests}\n")
    };
    for rules in [
        [on("a", "n2"), on("b", "n3")],
        [on("a", "n1,n2,n3"), "\taffinity negative\n".to_owned()],
        [on("a", "n2:1"), "\taffinity negative\n".to_owned()],
        [on("a", "n2:1,n3"), affinity("negative", "vm:101")],
        [on("a", "n2:1,n3"), affinity("positive", "vm:101")],
        [on("a", "n2"), affinity("negative", "vm:101")],
        [affinity("positive", "vm:101"), affinity("negative", "vm:101")],
        [affinity("negative", "vm:101,vm:102,vm:103"), String::new()],
    ] {
        let fate = fate("", &[(ReferenceKind::HaRule, &rules.concat())]);
        assert!(fate.starts_with(NOT_KNOWN) && fate.contains("HA may drop"), "{rules:?}: {fate}");
    }
}

#[test]
fn an_unknown_type_key_or_value_makes_the_recovery_not_known() {
    use ReferenceKind::{HaGroup, HaResource, HaRule, ReplicationJob, Storage};
    let disk = "scsi0: nas:100/vm-100-disk-0.raw\n";
    let in_group = (HaResource, "vm: 100\n\tgroup g\n");
    for (kind, entry, unknown_value) in [
        (HaResource, "vm: 100\n", "state paused"),
        (HaRule, "node-affinity: r\n\tnodes n2\n\tresources vm:100\n", "affinity neutral"),
        (HaRule, "node-affinity: r\n\tresources vm:100\n", "nodes n2:high"),
        (HaRule, "resource-affinity: r\n\taffinity negative\n\tresources vm:100\n", "disable 0"),
        (HaGroup, "group: g\n\tnodes n2\n", "restricted 2"),
        (ReplicationJob, "local: 100-0\n\ttarget n2\n", "remove_job remote"),
        (Storage, "nfs: nas\n", "disable later"),
    ] {
        assert!(fate(disk, &[in_group, (kind, entry)]).starts_with("HA recovers"), "{entry}");
        for (text, unknown) in [
            (format!("new-{entry}"), "the unknown type `new-"),
            (format!("{entry}\tnew-key 1\n"), "the unknown key `new-key`"),
            (format!("{entry}\t{unknown_value}\n"), "an unknown value of `"),
        ] {
            let fate = fate(disk, &[in_group, (kind, &text)]);
            assert!(fate.starts_with(NOT_KNOWN) && fate.contains(unknown), "{text}: {fate}");
        }
    }
    for (config, end) in [
        ("nvme0: nas:a", "a guest's configuration has the unknown key `nvme0`"),
        ("lock: new", "a guest's configuration has an unknown value of `lock`"),
        ("my password: a", "a guest's configuration has an unknown line"),
        ("hostpci0: mapping=new", "the resource mapping new has the unknown key `new-key`"),
    ] {
        assert_eq!(fate(config, &[]), format!("{NOT_KNOWN}{end}"));
    }
    assert_eq!(fate("#note: a\nlxc.idmap: u 0 1 1", &[]), ANYWHERE);
}

/// The fate of guest 100 after an edit of the CRM's usual status.
fn fate_with_status(rules: &str, edit: fn(&mut Value)) -> String {
    let mut status = json!({
        "master_node": "n2", "timestamp": 1, "node_request": {"n1": {}},
        "node_status": {"n1": "online", "n2": "online", "n3": "online"},
        "service_status": {"vm:100": {"node": "n1", "state": "started", "running": 1, "uid": "a"}},
    });
    edit(&mut status);
    let mut table = table("", &[(ReferenceKind::HaRule, rules)]);
    table.ha =
        Standing::read(&HaFiles { manager_status: Some(status.to_string()), ..HaFiles::default() });
    table.fates("n1", &["n2", "n3"]).unwrap()[0].to_string()
}

#[test]
fn ha_leaves_a_frozen_or_failed_guest_on_its_node() {
    assert_eq!(fate_with_status("", |_| {}), ANYWHERE);
    assert_eq!(
        fate_with_status("", |it| it["service_status"]["vm:100"]["state"] = json!("freeze")),
        "HA cannot recover guest 100, because a guest in the state `freeze` stays on its node"
    );
    assert_eq!(
        fate_with_status("", |it| it["service_status"]["vm:100"]["state"] = json!("error")),
        "HA cannot recover guest 100, because a guest in the state `error` stays on its node"
    );
}

#[test]
fn ha_recovers_no_guest_to_a_node_in_maintenance_mode() {
    let n2_is_out = |it: &mut Value| it["node_status"]["n2"] = json!("maintenance");
    let cannot = "HA cannot recover guest 100, because HA's maintenance mode is on for n2";
    assert_eq!(fate_with_status("", n2_is_out), "HA recovers guest 100 on n3");
    let only_n2 = "node-affinity: r\n\tnodes n1,n2\n\tresources vm:100\n\tstrict 1\n";
    assert_eq!(fate_with_status(only_n2, n2_is_out), cannot);
    let both = fate_with_status("", |it| {
        it["node_status"]["n2"] = json!("maintenance");
        it["node_request"]["n3"] = json!({"maintenance": 1});
    });
    assert_eq!(both, format!("{cannot} and n3"));
}

#[test]
fn a_node_without_an_lrm_starts_no_recovered_guest() {
    let mut table = table("", &[]);
    for (node, beginning) in [("n2", "HA may fail to recover"), ("n3", "HA cannot recover")] {
        table.without_lrm.insert(node.to_owned());
        let fate = table.fates("n1", &["n2", "n3"]).unwrap()[0].to_string();
        assert!(
            fate.starts_with(beginning) && fate.contains("pve-ha-lrm does not run on n2"),
            "{fate}"
        );
    }
}

#[test]
fn an_unknown_key_or_value_in_the_crms_status_makes_the_recovery_not_known() {
    let edits: [fn(&mut Value); 7] = [
        |it| it["new"] = json!(1),
        |it| it["service_status"]["vm:100"]["new"] = json!(1),
        |it| it["service_status"]["vm:100"]["state"] = json!("new"),
        |it| it["node_status"]["n2"] = json!("new"),
        |it| it["node_request"]["n2"] = json!({"new": 1}),
        |it| it["disarm"] = json!({"state": "new"}),
        |it| it["node_status"] = json!([]),
    ];
    for edit in edits {
        let fate = fate_with_status("", edit);
        assert!(fate.starts_with(&format!("{NOT_KNOWN}HA's status ")), "{fate}");
    }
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
