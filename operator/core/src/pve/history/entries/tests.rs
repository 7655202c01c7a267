use super::{changed, named, restore};

fn restored(path: &str, present: &str, earlier: &str, entry: &str) -> (String, String) {
    let restored = restore(path, present.as_bytes(), earlier.as_bytes(), entry);
    (String::from_utf8(restored.bytes).unwrap(), restored.left.join("\n"))
}

#[test]
fn one_section_returns_and_every_other_byte_stays() {
    let earlier = "dir: local\n\tpath /a\n\nnfs: nas\n\tserver old\n\ndir: usb\n\tpath /b\n";
    let others = "# Büro\ndir: local\n\tpath /edited\n";
    let with = |present: &str, entry| restored("storage.cfg", present, earlier, entry).0;
    let whole = format!("{others}\nnfs: nas\n\tserver old\n");
    assert_eq!(with(others, "nfs:nas"), whole);
    let later = "\ndir: new\n\tpath /c\n";
    assert_eq!(with(&format!("{others}\ncifs: nas\n\tx 1\n{later}"), "nfs:nas"), whole + later);
    assert_eq!(with(&format!("dir: new\n\tpath /c\n\n{others}"), "dir:new"), others);
}

const USERS: &str = "user:anna@pve:1:0:Anna:::::\nuser:ben@ldap:1:0:::::x:\nuser:root@pam:1:0::::::\n\n\
    group:old:anna@pve::\ngroup:ops:anna@pve,ben@ldap:Operators:\n\npool:ops::::\n\n\
    acl:1:/vms:anna@pve,ben@ldap:PVEAuditor,PVEVMUser:\n";

#[test]
fn a_deleted_user_returns_with_its_groups_and_permissions() {
    let present = "user:carl@pve:1:0::::::\nuser:root@pam:1:0::::::\n\ngroup:ops:carl@pve:Renamed:\n\n\
        acl:1:/:carl@pve:Administrator:\n";
    let (text, left) = restored("user.cfg", present, USERS, "user:anna@pve");
    let expected = "user:carl@pve:1:0::::::\nuser:root@pam:1:0::::::\nuser:anna@pve:1:0:Anna:::::\n\
        group:ops:anna@pve,carl@pve:Renamed:\n\n\nacl:1:/:carl@pve:Administrator:\n\
        acl:1:/vms:anna@pve:PVEAuditor:\nacl:1:/vms:anna@pve:PVEVMUser:\n";
    assert_eq!(text, expected);
    assert!(left.contains("`pveum passwd anna@pve`") && left.contains("group:old"), "{left}");
    let undone = restored("user.cfg", &text, present, "user:anna@pve").0;
    assert_eq!(changed("user.cfg", present.as_bytes(), undone.as_bytes()), [""; 0]);
}

#[test]
fn a_user_whose_second_factor_is_gone_cannot_log_in() {
    let (text, left) = restored("user.cfg", "", USERS, "user:ben@ldap");
    assert!(text.starts_with("user:ben@ldap:0:") && left.contains("disabled"), "{text}{left}");
    assert_eq!(restored("user.cfg", USERS, USERS, "user:ben@ldap"), (USERS.into(), String::new()));
}

#[test]
fn a_name_may_mean_several_entries() {
    assert_eq!(named("user.cfg", &[USERS.as_bytes()], "ops"), ["group:ops", "pool:ops"]);
    assert_eq!(named("user.cfg", &[USERS.as_bytes()], "pool:ops"), ["pool:ops"]);
}

#[test]
fn a_change_is_named_by_its_keys_or_entries_and_never_by_a_secret() {
    let guest = "nodes/n1/qemu-server/100.conf";
    let without_permission = USERS.replace("/vms:anna@pve,", "/vms:");
    for (path, old, new, names) in [
        (guest, "cores: 1\n", "cores: 2\ncipassword: x\n", "cipassword cores"),
        (guest, "cores: 1\n", "cores: 1\n[PENDING]\ncores: 2\n", "cores"),
        (guest, "cores: 1\n", "cores: 1\nlock: snapshot\n[a]\ncores: 1\n", "lock snapshots"),
        ("jobs.cfg", "vzdump: a\n\tall 1\n\nvzdump: b\n", "vzdump: b\n\nvzdump: a\n", "vzdump:a"),
        ("storage.cfg", "dir: a\n\tcontent iso,images\n", "dir: a\n\tcontent images,iso\n", ""),
        ("user.cfg", USERS, &without_permission, "user:anna@pve"),
        ("datacenter.cfg", "keyboard: de\n", "keyboard: en-us\n", "keyboard"),
        ("priv/storage/nas.pw", "old: secret", "new: secret", ""),
    ] {
        assert_eq!(changed(path, old.as_bytes(), new.as_bytes()).join(" "), names, "{path}");
    }
}
