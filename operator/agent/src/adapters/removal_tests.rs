//! Root keys and guest settings in /etc/pve after a node has left.

use std::fs;

use pvecm_core::change::Tombstone;
use pvecm_core::node::root_keys::{RootKey, key_digest};

use super::node_references::tests::{files, tombstone};
use super::pmxcfs::RealPmxcfs;
use crate::ports::NodeFiles;

const KEYS: &str = "priv/authorized_keys";
/// n1 and n4 were both installed as `pve` and renamed. An administrator has a key with the comment
/// `root@n4`.
const CLONES: &str = "ssh-rsa AAAAn1 root@pve\nssh-rsa AAAAn4 root@pve\nssh-rsa AAAAme root@n4\n";
const WITHOUT_N4: &str = "ssh-rsa AAAAn1 root@pve\nssh-rsa AAAAme root@n4\n";

fn root_keys() -> [RootKey; 2] {
    ["n1", "n4"].map(|node| {
        let digest = key_digest(&format!("AAAA{node}")).unwrap();
        RootKey { node: node.to_owned(), machine_id: None, digest }
    })
}

fn read(files: &RealPmxcfs, path: &str) -> Option<String> {
    fs::read_to_string(files.root().join(path)).ok()
}

#[test]
fn both_sides_revoke_root_keys_by_key_and_not_by_comment() {
    let (_root, cluster) = files(&[(KEYS, CLONES)]);
    cluster.sweep(&tombstone(), &root_keys()).unwrap();
    assert_eq!(read(&cluster, KEYS).unwrap(), WITHOUT_N4);
    let (_root, separated) = files(&[(KEYS, CLONES)]);
    separated.archive_other_nodes(&[tombstone().name].into(), &root_keys()).unwrap();
    assert_eq!(read(&separated, KEYS).unwrap(), WITHOUT_N4);
}

#[test]
fn the_restricted_key_of_a_dead_node_is_removed_when_its_replacement_joins() {
    let (_root, cluster) = files(&[(KEYS, CLONES)]);
    cluster.sweep(&Tombstone { keeps_key: Some(0), ..tombstone() }, &root_keys()).unwrap();
    let restricted = read(&cluster, KEYS).unwrap();
    assert!(restricted.contains("true\" ssh-rsa AAAAn4"), "{restricted}");
    let [n1, n4] = root_keys();
    let new = RootKey { digest: key_digest("AAAAnew").unwrap(), ..n4 };
    cluster.sweep(&tombstone(), &[n1, new]).unwrap();
    assert_eq!(read(&cluster, KEYS).unwrap(), WITHOUT_N4);
}

#[test]
fn a_separation_frees_guest_ids_without_their_acls_pools_and_firewall_rules() {
    let own_acl = "acl:1:/vms/100:eve@pve:PVEVMUser:\n";
    let users = format!("pool:web::100,400::\n{own_acl}acl:1:/vms/400:eve@pve:PVEVMAdmin:\n");
    for archive in ["priv/pvecm-removed/n4-4", "priv/pvecm-removed/n4"] {
        let (_root, real) = files(&[
            ("nodes/n1/qemu-server/100.conf", "vm"),
            ("nodes/n4/lxc/400.conf", "ct"),
            ("firewall/100.fw", "stays"),
            ("firewall/400.fw", "moves"),
            ("user.cfg", &users),
            (KEYS, ""),
        ]);
        if archive.ends_with("n4-4") {
            real.sweep(&Tombstone { lives_alone: true, ..tombstone() }, &[]).unwrap();
        } else {
            real.archive_other_nodes(&[tombstone().name].into(), &[]).unwrap();
        }
        assert_eq!(read(&real, "user.cfg").unwrap(), format!("pool:web::100::\n{own_acl}"));
        assert_eq!(read(&real, "firewall/400.fw"), None);
        assert_eq!(read(&real, "firewall/100.fw").unwrap(), "stays");
        assert_eq!(read(&real, &format!("{archive}/firewall/400.fw")).unwrap(), "moves");
        assert!(read(&real, &format!("{archive}/user.cfg")).unwrap().contains("/vms/400"));
    }
}
