//! The disks, devices, networks and backups of an imported guest.

use super::*;

const TANK: &str = "zfspool: tank\n\tpool tank\n\tcontent images\n";
const LOCAL: &str =
    "dir: local\n\tpath /var/lib/vz\n\tcontent backup,images,iso,rootdir,snippets\n";

#[test]
fn a_disabled_storage_is_refused_wherever_a_guest_names_it() {
    let disabled = format!("{TANK}\tdisable\n");
    let configs = [
        "scsi0: tank:vm-100-disk-0,size=8G",
        "efidisk0: efitype=4m,file=tank:vm-100-disk-1",
        "ide2: tank:iso/a=b.iso,media=cdrom",
        "unused3: tank:vm-100-disk-2",
        "name: a\n[PENDING]\nvirtio1: tank:vm-100-disk-3",
        "parent: a\n\n[a]\nvmstate: tank:vm-100-state-a",
        "hookscript: tank:snippets/hook.pl",
        "cicustom: user=local:snippets/u.yml,network=tank:snippets/n.yml",
        "vmstatestorage: tank",
        "rootfs: tank:subvol-100-disk-0",
        "mp0: /mnt/pve/tank/media,mp=/media",
    ];
    for config in configs {
        let own = [(VM, config), (STORAGES, &disabled)];
        assert_refused(&own, &[], "storage/tank of guest 100 is disabled on n3 and missing");
        let other = TANK.replace("pool tank", "pool rpool");
        assert_refused(&own, &[(STORAGES, &other)], "storage/tank of guest 100 is defined diff");
        Join::of(&own, &[(STORAGES, TANK)]).plan();
        Join::of(&[(VM, config), (STORAGES, TANK)], &[]).plan();
    }
    let unrelated = "#scsi0: tank:a\nscsihw: tank:a\nscsi1: /dev/disk/by-path/pci-0:1\nide2: none";
    Join::of(&[(VM, unrelated), (STORAGES, &disabled)], &[]).plan();
    let problem = "storage/tank of guest 100 is not defined on n3";
    assert_refused(&[(VM, configs[0])], &[(STORAGES, TANK)], problem);
}

#[test]
fn a_volume_with_the_id_of_a_guest_on_the_other_side_is_refused() {
    let own = [(VM, "scsi0: local:200/vm-200-disk-0.raw")];
    let problem = "guest 100 on n3 has a volume with the ID of guest 200 on n2";
    assert_has(&Join::of(&own, &[]).refusal(), problem);
    let cluster = [("nodes/n2/qemu-server/200.conf", "scsi0: nas:base-101-disk-0/vm-200-disk-0")];
    assert_has(&Join::of(&[], &cluster).refusal(), "the ID of guest 101 on n3");
}

#[test]
fn a_custom_cpu_model_has_to_be_the_same() {
    let models = ("virtual-guest/cpu-models.conf", "cpu-model: avx\n\tflags +avx\n");
    for config in ["cpu: custom-avx", "[a]\nrunningcpu: flags=+aes,cputype=custom-avx"] {
        let own = [(VM, config), models];
        assert_refused(&own, &[], "cpu-model/avx of guest 100 is missing in the cluster");
        let other = (models.0, "cpu-model: avx\n\tflags +avx2\n");
        assert_has(&Join::of(&own, &[other]).refusal(), "(flags +avx against +avx2)");
        Join::of(&own, &[models]).plan();
    }
}

#[test]
fn a_mapping_needs_the_same_device_for_this_node() {
    let kinds = [
        ("pci", "hostpci0: mapping=gpu,pcie=1"),
        ("usb", "usb1: mapping=gpu"),
        ("directory", "virtiofs0: gpu,cache=always"),
    ];
    for (kind, config) in kinds {
        let file = format!("mapping/{kind}.cfg");
        let own = [(VM, config), (&file, "gpu\n\tmap node=n3,path=a,id=1\n")];
        let problem = |what: &str| format!("{kind}-mapping/gpu of guest 100 is {what}");
        assert_refused(&own, &[], &problem("missing"));
        assert_refused(&own, &[(&file, "gpu\n\tmap node=n1,path=a,id=1\n")], &problem("not avail"));
        assert_refused(&own, &[(&file, "gpu\n\tmap node=n3,path=b,id=1\n")], &problem("defined"));
        let both = "gpu\n\tmap node=n1,path=b\n\tmap id=1,node=n3,path=a,description=x\n";
        Join::of(&own, &[(&file, both)]).plan();
    }
}

#[test]
fn a_vnet_has_to_reach_the_same_network() {
    let sdn = r#"{"vnets":{"ids":{"dmz":{"zone":"z","tag":20}}},
        "zones":{"ids":{"z":{"type":"vlan","bridge":"vmbr0"}}}}"#;
    let file = "sdn/.running-config";
    let own = [(CONTAINER, "net0: name=eth0,bridge=dmz"), (file, sdn)];
    let problem = |what: &str| format!("vnet/dmz of guest 101 is {what}");
    assert_refused(&own, &[], &problem("missing"));
    assert_refused(&own[..1], &[(file, sdn)], &problem("not defined on n3"));
    assert_refused(&own, &[(file, &sdn.replace("20", "30"))], &problem("defined differently"));
    let elsewhere = sdn.replace(r#""type""#, r#""nodes":{"n1":1},"type""#);
    assert_refused(&own, &[(file, &elsewhere)], &problem("not available to n3"));
    Join::of(&own, &[(file, &sdn.replace("20", r#""20""#))]).plan();
}

#[test]
fn a_file_in_etc_pve_is_refused() {
    let own = [(CONTAINER, "lxc.hook.pre-start: /etc/pve/hooks/a.sh --token secret")];
    assert_refused(&own, &[], "file/hooks/a.sh of guest 101 is not imported");
}

#[test]
fn a_retention_that_would_prune_the_hosts_backups_is_refused() {
    let keeps = |line: &str| format!("{LOCAL}\t{line}\n");
    let one = keeps("prune-backups keep-last=1");
    let problem = "retention/local is keep-all=1 on n3 and keep-last=1 in the cluster";
    assert_refused(&[], &[(STORAGES, &one)], problem);
    assert_refused(&[(STORAGES, LOCAL)], &[(STORAGES, &keeps("maxfiles 1"))], problem);
    Join::of(&[(STORAGES, &one)], &[(STORAGES, LOCAL)]).plan();
    let respelt = keeps("prune-backups keep-daily=0,keep-last=1");
    Join::of(&[(STORAGES, &one)], &[(STORAGES, &respelt)]).plan();
    let hidden = LOCAL.replace("backup,", "");
    assert_refused(&[(STORAGES, LOCAL)], &[(STORAGES, &hidden)], "retention/local is missing");

    let job = "vzdump: all\n\tall 1\n\tstorage local\n\tprune-backups keep-last=1\n";
    assert_refused(&[], &[("jobs.cfg", job)], "backup-job/all of the cluster saves all guests");
    Join::of(&[], &[("jobs.cfg", &format!("{job}\tnode n1\n"))]).plan();
}

#[test]
fn an_entry_that_still_names_an_imported_id_is_refused() {
    let cases = [
        ("jobs.cfg", "vzdump: daily\n\tvmid 200,100\n", "backup-job/daily"),
        ("jobs.cfg", "vzdump: daily\n\tall 1\n\texclude 100\n", "backup-job/daily"),
        ("vzdump.cron", "#\n0 1 * * * root vzdump 7 100 --quiet 1\n", "backup-job/vzdump.cron:2"),
        ("replication.cfg", "local: 100-0\n\ttarget n2\n", "replication-job/100-0"),
        ("ha/resources.cfg", "vm: 100\n\tstate stopped\n", "ha-resource/vm:100"),
        ("ha/rules.cfg", "node-affinity: a\n\tresources vm:100,ct:7\n", "ha-rule/a"),
        ("user.cfg", "pool:web:comment:100,200::\n", "pool/web"),
        ("user.cfg", "acl:1:/vms/100:ann@pve:PVEVMAdmin:\n", "permission/100"),
    ];
    for (file, text, name) in cases {
        assert_refused(&[], &[(file, text)], &format!("{name} of the cluster names guest 100"));
        Join::of(&[], &[(file, &text.replace("100", "300"))]).plan();
    }
}

#[test]
fn a_storage_conflict_names_the_key_and_advises_a_new_id_only_for_another_place() {
    let refusal = |line: &str| {
        let own =
            format!("{TANK}\t{line}\n").replace("\tpool tank\n\tcontent images\n\tpool", "\tpool");
        Join::of(&[(STORAGES, &own)], &[(STORAGES, TANK)]).refusal()
    };
    for line in ["blocksize 16k", "options vers=3"] {
        let message = refusal(line);
        assert_has(&message, &format!("differently in the cluster ({line} against unset)"));
        assert_has(&message, "keep its ID");
    }
    let message = refusal("pool rpool");
    assert_has(&message, "(pool rpool against tank); next step: give tank another ID on n3");
}

#[test]
fn only_keys_that_are_known_not_to_locate_a_storage_leave_it_the_same_place() {
    let advice = |own: &str, old, new| {
        Join::of(&[(STORAGES, own)], &[(STORAGES, &own.replace(old, new))]).refusal()
    };
    let nvme = "nvmeof: san\n\tsubsysnqn nqn.one\n\tportals 10.0.0.9\n";
    assert_has(&advice(nvme, "one", "two"), "give san another ID");
    assert_has(&advice(nvme, "0.9", "0.8"), "it is not known whether");
    assert_has(&advice("future: san\n\tarray one\n", "one", "two"), "it is not known whether");
    let nas = "nfs: nas\n\tserver s\n\toptions vers=3\n";
    assert_has(&advice(nas, "=3", "=4"), "is the same place");
}

#[test]
fn a_dedicated_vrf_and_unknown_keys_of_sdn_count() {
    let sdn = r#"{"vnets":{"ids":{"dmz":{"zone":"z"}}}, "zones":{"ids":{"z":{"type":"simple"}}},
        "subnets":{"ids":{"z-10.0.0.0-24":{"vnet":"dmz"}}}}"#;
    let file = "sdn/.running-config";
    let own = [(CONTAINER, "net0: name=eth0,bridge=dmz"), (file, sdn)];
    let with =
        |before: &str, key| sdn.replace(&format!("\"{before}\""), &format!("{key},\"{before}\""));
    let future = r#""future":"x""#;
    for (before, key) in
        [("type", r#""dedicated-vrf":1"#), ("type", future), ("zone", future), ("vnet", future)]
    {
        let problem = "vnet/dmz of guest 101 is defined differently";
        assert_refused(&own, &[(file, &with(before, key))], problem);
    }
    Join::of(&own, &[(file, &with("type", r#""ct-zone":7,"ipam":"pve""#))]).plan();
}

#[test]
fn an_unknown_key_of_a_mapping_counts() {
    let file = "mapping/pci.cfg";
    let gpu = "gpu\n\tmap node=n3,path=0000:01:00.0\n";
    let own = [(VM, "hostpci0: mapping=gpu"), (file, gpu)];
    let problem = "pci-mapping/gpu of guest 100 is defined differently";
    assert_refused(&own, &[(file, &format!("{gpu}\tfuture 1\n"))], problem);
    Join::of(&own, &[(file, &format!("{gpu}\tdescription ours\n"))]).plan();
}

#[test]
fn an_unknown_option_of_the_firewall_has_to_be_the_same() {
    let on = "[OPTIONS]\nenable: 1\n";
    let future = format!("{on}future: 1\n");
    let problem = "firewall/unknown-options differ";
    assert_refused(&[(CLUSTER_FW, on)], &[(CLUSTER_FW, &future)], problem);
    assert_refused(&[(CLUSTER_FW, &future)], &[(CLUSTER_FW, on)], problem);
    Join::of(&[(CLUSTER_FW, &future)], &[(CLUSTER_FW, &future)]).plan();
}
