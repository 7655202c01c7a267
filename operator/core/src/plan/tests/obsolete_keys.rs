//! The removal of the keys that only corosync 2 used.

use super::goldens::{blocks, proven, round, settles};
use super::world::World;
use crate::change::Risk;
use crate::reason::Cause;

#[test]
fn removes_the_keys_of_corosync_2_only_on_request() {
    let mut world = World::running(3, &[0]);
    let clean = world.rewrite(str::to_owned).text;
    let ring = "    bindnetaddr: 10.0.0.1\n    mcastaddr: 239.1.1.1\n    ringnumber: 0\n";
    world.rewrite(|text| {
        text.replace("    linknumber: 0\n", ring)
            .replace("totem {\n", "totem {\n  rrp_mode: none\n")
    });
    settles(&world);
    world.desired.removes_obsolete_keys = true;
    let plan = proven(&world);
    let [stage] = plan.stages.as_slice() else { panic!("{plan:?}") };
    assert!(stage.summary.ends_with(": bindnetaddr, mcastaddr, ringnumber, rrp_mode"));
    assert_eq!(stage.risk, Risk::Live);
    assert_eq!(stage.config.text, clean.replace("config_version: 7", "config_version: 8"));
    round(&mut world);
    settles(&world);
}

#[test]
fn a_section_without_addresses_blocks_only_if_there_are_keys_to_remove() {
    let mut world = World::running(3, &[0]);
    world.desired.removes_obsolete_keys = true;
    let unused = "  interface {\n    linknumber: 1\n  }\n  ip_version";
    world.rewrite(|text| text.replace("  ip_version", unused));
    settles(&world);
    world.rewrite(|text| text.replace("totem {\n", "totem {\n  rrp_mode: none\n"));
    assert!(blocks(&world, Cause::ConfigNotUnderstood).contains("obsoleteKeys"));
}
