//! Plans in which a host joins with its guests.

use super::*;
use crate::plan::tests::guest_import::{importing, set_storages};

#[test]
fn refuses_a_join_that_skips_a_part_of_the_import() {
    let spoilers: [fn(&mut Vec<Stage>); 4] = [
        |stages| _ = stages[0].actions.remove(&host(1)),
        |stages| _ = stages[0].actions.remove(&host(3)),
        |stages| _ = stages[3].actions.get_mut(&host(3)).unwrap().remove(0),
        |stages| {
            let import = stages[3].actions.get_mut(&host(3)).unwrap().pop().unwrap();
            stages[1].actions.get_mut(&host(3)).unwrap().push(import);
        },
    ];
    assert_eq!(verdict(&importing(), |_| ()), Ok(()));
    for spoil in spoilers {
        refuses!(importing(), Refusal::ImportUnsafe { .. }, spoil);
    }
    refuses!(importing(), Refusal::ViewNotSound { why: "has guests", .. }, |stages| {
        stages[3].actions.get_mut(&host(3)).unwrap().pop();
    });
}

#[test]
fn refuses_an_import_whose_hosts_changed_while_it_waited_for_approval() {
    let cases: [(&str, Spoil); 5] = [
        ("are not to be kept", |world| world.host(3).import.is_requested = false),
        ("have changed", |world| _ = world.host(3).guests.insert(102)),
        ("have changed", |world| set_storages(world, 3, "")),
        ("guest IDs", |world| _ = world.host(2).guests.insert(100)),
        ("a storage conflicts", |world| set_storages(world, 2, "dir: tank\n\tpath /tank\n")),
    ];
    for (message, spoil) in cases {
        let mut world = importing();
        let plan = proposed(&world);
        spoil(&mut world);
        let refusal = world.prove(plan).unwrap_err();
        assert_eq!(refusal.cause().reason(), "ImportUnsafe");
        assert!(
            refusal.to_string().contains(message) && !refusal.cause().is_temporary(),
            "{refusal}"
        );
    }
}

#[test]
fn refuses_a_plain_join_of_a_host_that_has_asked_for_an_import_since() {
    let mut world = joining();
    let plan = proposed(&world);
    world.host(2).import.is_requested = true;
    let refusal = Refusal::ImportUnsafe { host: host(2), why: "the plan imports nothing" };
    assert_eq!(world.prove(plan).map(drop), Err(refusal));
}
