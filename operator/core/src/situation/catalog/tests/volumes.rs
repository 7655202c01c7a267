//! The content types and templates that the volumes of a joining guest need.

use super::*;

const TEMPLATE: &str = "nodes/n2/qemu-server/200.conf";
const NAS: (&str, &str) = (STORAGES, "nfs: nas\n\tserver 10.0.0.9\n\tcontent images\n");
const BASE: &str = "template: 1\nscsi0: nas:200/base-200-disk-0.qcow2,size=8G\n";
const CLONE: &str = "scsi0: nas:200/base-200-disk-0.qcow2/100/vm-100-disk-0.qcow2,size=8G\n";
const NAMED_AFTER_200: &str = "guest 100 on n3 has a volume with the ID of guest 200 on n2";

/// `local` has every content type on n3, and only backups in the cluster.
fn with_fewer_types(path: &str, config: &str) -> Join {
    let cluster = "dir: local\n\tpath /var/lib/vz\n\tcontent backup\n";
    Join::of(&[(path, config)], &[(STORAGES, cluster)])
}

#[test]
fn an_unused_content_type_is_named_and_refuses_nothing() {
    let note = "the cluster's storage local lacks the content types images, iso, rootdir, snippets";
    assert_has(&with_fewer_types(VM, "scsi0: /dev/sdb").summaries(), note);
}

#[test]
fn a_content_type_that_a_guest_uses_is_required() {
    for (path, config, content) in [
        (VM, "scsi0: local:100/vm-100-disk-0.raw", "images"),
        (VM, "vmstatestorage: local", "images"),
        (VM, "ide2: local:iso/debian.iso,media=cdrom", "iso"),
        (VM, "[before]\nhookscript: local:snippets/a.sh", "snippets"),
        (VM, "[PENDING]\ncicustom: user=local:snippets/u.yml", "snippets"),
        (CONTAINER, "unused0: local:101/vm-101-disk-0.raw", "rootdir"),
    ] {
        let problem = format!("storage local lacks the content types {content} in the cluster");
        assert_has(&with_fewer_types(path, config).refusal(), &problem);
    }
}

#[test]
fn every_content_type_is_required_if_the_agent_does_not_say_which_are_unused() {
    let mut join = with_fewer_types(VM, "");
    join.world.host(3).catalog.as_mut().unwrap().report = CatalogReport::Read(Catalog::default());
    assert_has(&join.refusal(), "lacks the content types images, iso, rootdir, snippets");
}

#[test]
fn a_linked_clone_of_a_template_on_a_shared_storage_joins() {
    Join::of(&[(VM, CLONE), NAS], &[(TEMPLATE, BASE), NAS]).plan();
    let base = "template: 1\nscsi0: nas:base-100-disk-0\n";
    let clone = "scsi0: nas:base-100-disk-0/vm-200-disk-0\n";
    Join::of(&[(VM, base), NAS], &[(TEMPLATE, clone), NAS]).plan();
}

#[test]
fn a_linked_clone_is_refused_unless_its_base_is_known_to_be_that_of_the_template() {
    let local = (STORAGES, "dir: nas\n\tpath /nas\n\tcontent images\n");
    let elsewhere = (STORAGES, "nfs: nas\n\tserver 10.0.0.8\n\tcontent images\n");
    let no_template = BASE.replace("template: 1\n", "");
    let other_disk = BASE.replace("disk-0", "disk-1");
    let with_foreign_disk = format!("{CLONE}scsi1: nas:200/vm-200-disk-1.raw\n");
    let base_itself = "scsi0: nas:200/base-200-disk-0.qcow2\n";
    for (own, cluster) in [
        ([(VM, CLONE), local], [(TEMPLATE, BASE), local]),
        ([(VM, CLONE), elsewhere], [(TEMPLATE, BASE), NAS]),
        ([(VM, CLONE), NAS], [(TEMPLATE, no_template.as_str()), NAS]),
        ([(VM, CLONE), NAS], [(TEMPLATE, other_disk.as_str()), NAS]),
        ([(VM, with_foreign_disk.as_str()), NAS], [(TEMPLATE, BASE), NAS]),
        ([(VM, base_itself), NAS], [(TEMPLATE, BASE), NAS]),
    ] {
        assert_has(&Join::of(&own, &cluster).refusal(), NAMED_AFTER_200);
    }
}

/// A join in which `local` has these content types on n3 and in the cluster.
fn with_types(config: &str, own: &str, cluster: &str) -> Join {
    let [own, cluster] =
        [own, cluster].map(|types| format!("dir: local\n\tpath /var/lib/vz\n\tcontent {types}\n"));
    Join::of(&[(VM, config), (STORAGES, &own)], &[(STORAGES, &cluster)])
}

#[test]
fn a_generic_content_type_stands_for_its_volume_types() {
    let disk = "scsi0: local:100/vm-100-disk-0.raw";
    let memory = "[before]\nvmstate: local:100/vm-100-state-before.raw";
    assert_has(&with_types(disk, "vm-vol", "rootdir").refusal(), "types images in");
    assert_has(&with_types(disk, "images", "vm-state").refusal(), "types vm-vol in");
    assert_has(&with_types(memory, "images", "vm-vol").refusal(), "types vm-state in");
    with_types(disk, "images", "vm-vol").plan();
    with_types(disk, "vm-vol", "images").plan();
    with_types(memory, "images", "vm-vol,vm-state").plan();
}

#[test]
fn an_unknown_content_type_or_key_of_a_guest_may_be_in_use() {
    assert_has(&with_types("", "iso,future", "iso").refusal(), "types future in");
    with_types("", "iso,future", "future").plan();
    let future = "nvme0: local:100/vm-100-disk-0.raw,size=8G";
    assert_has(&with_types(future, "images", "iso").refusal(), "types images in");
}
