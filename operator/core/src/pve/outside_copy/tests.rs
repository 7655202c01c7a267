use std::collections::BTreeSet;

use super::restore::ha_resources;
use super::sheet::{Owner, parse};
use super::storage::{expired, place, writer};

const STORAGES: &str = "nfs: nas\n\tserver 192.0.2.9\n\ndir: usb\n\tpath /media/usb/pve\n\tis_mountpoint /media/usb\n\
    \tnodes n2\n\npbs: remote\n\tserver 192.0.2.8\n";

fn names(names: &[&str]) -> BTreeSet<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

#[test]
fn a_sheet_is_read_as_printed_and_as_typed_on_windows() {
    let (owner, key) = (Owner::new("prod", "c2ln"), "AGE-SECRET-KEY-1ABCD".to_owned());
    let typed = "cluster: prod \r\n#signer:c2ln\r\n  age-secret-key-1ab cd\r\n";
    for text in [&owner.sheet(&key), typed] {
        assert_eq!(parse(text), Ok((owner.clone(), key.clone())));
    }
    assert_eq!(parse(&key).unwrap_err().to_string(), "it has no line with `cluster:`");
}

#[test]
fn a_storage_needs_a_directory_on_this_node() {
    let mount_point = |id| place(STORAGES, id, "n2").unwrap().mount_point.unwrap();
    assert_eq!([mount_point("nas"), mount_point("usb")], ["/mnt/pve/nas", "/media/usb"]);
    for (id, cause) in [("usb", "not enabled on n1"), ("remote", "type pbs"), ("x", "no storage x")]
    {
        assert!(place(STORAGES, id, "n1").unwrap_err().to_string().contains(cause), "{id}");
    }
}

#[test]
fn one_node_tries_even_if_none_has_the_storage() {
    assert_eq!(writer(STORAGES, "usb", &names(&["n1", "n2", "n3"])).unwrap(), "n2");
    assert_eq!(writer(STORAGES, "usb", &names(&["n1", "n3"])).unwrap(), "n1");
}

#[test]
fn a_busy_day_after_a_long_pause_keeps_the_earlier_days() {
    let (day, today) = (86_400, 900 * 86_400);
    let times = [1, day, day + 1, 2 * day].into_iter().chain(today..today + 11).collect();
    assert_eq!(expired(&times, 3), [today, day, 1]);
}

#[test]
fn a_release_keeps_a_resource_that_was_defined_meanwhile() {
    let held = "vm: 100\n\tstate started\n\nct: 101\n\tmax_restart 2\n";
    assert_eq!(ha_resources("", held), held);
    assert_eq!(
        ha_resources("vm: 100\n\tstate stopped\n", held),
        held.replace("started", "stopped")
    );
}
