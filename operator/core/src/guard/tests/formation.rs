//! Plans that form a cluster of several nodes at once.

use super::*;

#[test]
fn refuses_a_formation_that_deviates_from_the_procedure() {
    let spoilers: [fn(&mut Vec<Stage>); 9] = [
        |stages| _ = stages.remove(0),
        |stages| _ = stages.pop(),
        |stages| _ = stages[0].actions.remove(&host(3)),
        |stages| _ = stages[0].actions.get_mut(&host(1)).unwrap().pop(),
        |stages| rewrite(&mut stages[0].config, |text| text.replace("10.0.0.3", "10.1.0.3")),
        |stages| _ = stages[1].joining.remove(&id(3)),
        |stages| _ = stages[1].actions.insert(host(2), vec![Action::FormCluster {}]),
        |stages| _ = stages[1].probes.remove(0),
        // n2 would keep its database, and n1 would lose its guests.
        |stages| {
            let start = &mut stages[1];
            let join = start.actions.insert(host(2), vec![Action::FormCluster {}]).unwrap();
            start.actions.insert(host(1), join);
            start.group = [(id(2), host(2))].into();
            start.joining = [(id(1), host(1)), (id(3), host(3))].into();
        },
    ];
    assert_eq!(verdict(&World::new(3), |_| ()), Ok(()));
    for spoil in spoilers {
        refuses!(World::new(3), Refusal::FormationUnsafe { .. }, spoil);
    }
    refuses!(World::new(3), Refusal::Unproven { stage: 2, .. }, |stages| {
        stages[1].probes.pop();
    });
}

#[test]
fn refuses_a_formation_whose_hosts_changed_after_planning() {
    let after = |spoil: Spoil| {
        let mut world = World::new(3);
        let plan = proposed(&world);
        spoil(&mut world);
        world.prove(plan).map(drop)
    };
    assert_eq!(after(|world| world.host(1).guests = [100].into()), Ok(()));
    let has_guests = Refusal::ViewNotSound { host: host(3), why: "has guests" };
    assert_eq!(after(|world| world.host(3).guests = [100].into()), Err(has_guests));
    let other_key = after(|world| world.host(2).sealing_key = Some("age1other".to_owned()));
    assert_eq!(other_key, Err(Refusal::WrongRecipient { stage: 1, to: host(2) }));
    let clocks = after(|world| {
        world.host(2).fitness.clock_ahead_secs = Some(4);
        world.host(3).fitness.clock_ahead_secs = Some(-4);
    });
    assert!(matches!(clocks, Err(Refusal::FormationUnsafe { .. })), "{clocks:?}");
}
