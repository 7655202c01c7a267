//! Checks the properties on every prefix of every seed, without a fuzzer.

#![expect(clippy::unwrap_used, reason = "a test stops at the first failure")]

use std::fs;
use std::path::Path;

/// The seeds of a target.
fn seeds(target: &str) -> Vec<Vec<u8>> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("seeds").join(target);
    let files =
        fs::read_dir(directory).unwrap().map(|entry| fs::read(entry.unwrap().path()).unwrap());
    let files: Vec<_> = files.collect();
    assert!(!files.is_empty(), "{target} has no seeds");
    files
}

fn all_prefixes(target: &str, property: impl Fn(&[u8])) {
    for seed in seeds(target) {
        (0..=seed.len()).for_each(|end| property(&seed[..end]));
    }
}

#[test]
fn corosync_conf_properties_hold_for_all_seed_prefixes() {
    all_prefixes("corosync-conf", pvecm_fuzz::corosync_conf);
}

#[test]
fn datacenter_cfg_properties_hold_for_all_seed_prefixes() {
    all_prefixes("datacenter-cfg", pvecm_fuzz::datacenter_cfg);
}

#[test]
fn property_string_properties_hold_for_all_seed_prefixes() {
    all_prefixes("property-string", pvecm_fuzz::property_string);
}

#[test]
fn interfaces_properties_hold_for_all_seed_prefixes() {
    all_prefixes("interfaces", pvecm_fuzz::interfaces);
}

#[test]
fn hosts_properties_hold_for_all_seed_prefixes() {
    all_prefixes("hosts", pvecm_fuzz::hosts);
}
