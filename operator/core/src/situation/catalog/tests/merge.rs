//! The comparison of two clusters before a node moves.

use super::*;
use crate::situation::catalog::{HostComparison, Node, compare_clusters};

const NAS: &str = "nfs: nas\n\tserver 10.0.0.9\n\texport /vm\n\tpath /mnt/pve/nas\n";

/// Compares n2 and n3, which have 100, 101 and 102, with n1, which has 100 and 101.
fn compare(old: Database<'_>, new: Database<'_>) -> Vec<HostComparison> {
    let mut join = Join::of(&[], &[]);
    join.install(1, new, &[(100, "n1"), (101, "n1"), (90, "gone")]);
    for number in [2, 3] {
        join.install(number, old, &[(100, "n2"), (101, "n3"), (102, "n3")]);
    }
    let nodes = join.world.observed.hosts.iter().map(|(name, view)| {
        Node::new(name.as_str(), view, view.catalog.as_ref().unwrap().catalog())
    });
    let nodes: Vec<_> = nodes.collect();
    compare_clusters(&nodes[1..], &nodes[..1])
}

#[test]
fn each_duplicate_gets_its_own_id_that_nothing_on_either_side_names() {
    let found = compare(&[], &[]);
    assert_eq!(found[0].conflicts[0].problem, "guest ID 100 is also in use on n1");
    assert_eq!(
        found[0].conflicts[0].remedy,
        "back up guest 100 on n2, restore it there as 103, which is free on both sides, check it, \
         and remove the original; a restore drops snapshots; do this before both sides share a \
         storage"
    );
    assert_has(&found[1].conflicts[0].remedy, "guest 101 on n3, restore it there as 104");
    let job = [("jobs.cfg", "vzdump: a\n\tvmid 103\n")];
    assert_has(&compare(&job, &[("firewall/104.fw", "")])[0].conflicts[0].remedy, "as 105");
    let last = [("firewall/999999999.fw", "")];
    assert_has(&compare(&[], &last)[0].conflicts[0].remedy, "as 103");
}

#[test]
fn a_storage_that_both_sides_reach_has_to_be_left_before_a_restore() {
    for theirs in [NAS.to_owned(), NAS.replace("nas", "filer")] {
        let found = compare(&[(STORAGES, NAS)], &[(STORAGES, &theirs)]);
        assert_has(&found[0].conflicts[0].remedy, "both sides reach nas");
    }
    let found = compare(&[(STORAGES, NAS)], &[(STORAGES, &NAS.replace("/vm", "/other"))]);
    assert!(!found[0].conflicts[0].remedy.contains("both sides reach"));
}

#[test]
fn the_other_conflicts_follow_the_duplicates() {
    let found = compare(&[(STORAGES, NAS)], &[("firewall/102.fw", "")]);
    let problems: Vec<_> = found[1].conflicts.iter().map(|it| it.problem.as_str()).collect();
    assert_eq!(
        problems,
        [
            "guest ID 101 is also in use on n1",
            "the cluster has files of guest 102 left in /etc/pve/firewall",
            "the shared storage nas is not defined in the cluster",
        ]
    );
}

#[test]
fn two_nvme_subsystems_are_two_storages_and_two_of_an_unknown_type_may_be_one() {
    let is_common = |own: &str| {
        let found = compare(&[(STORAGES, own)], &[(STORAGES, &own.replace("one", "two"))]);
        found[0].conflicts[0].remedy.contains("both sides reach")
    };
    assert!(!is_common("nvmeof: san\n\tsubsysnqn nqn.one\n"));
    assert!(is_common("future: san\n\tarray one\n"));
}

#[test]
fn a_free_id_is_one_that_proxmox_accepts_and_has_not_used() {
    let remedy = |old: Database<'_>| compare(old, &[])[0].conflicts[0].remedy.clone();
    let next_id = |value: &str| remedy(&[("datacenter.cfg", &format!("next-id: {value}\n"))]);
    assert_has(&next_id("lower=500,enforce=1"), "as 500,");
    assert_has(&remedy(&[("virtual-guest/used-guest-ids", "100-140\n120\n")]), "as 141,");
    for value in ["upper=103,enforce=1", "future=1", "enforce=future"] {
        assert_has(&next_id(value), "under an ID that is free on both sides");
    }
}
