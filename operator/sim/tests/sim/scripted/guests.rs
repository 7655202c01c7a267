//! Guests that run while their node becomes standalone, or boots although it was declared dead.

use pvecm_sim::model::World;
use pvecm_sim::run::pause;
use pvecm_sim::workload::spec_options::{DeviceMode, DeviceSpec};

use super::script::Script;

const N1: usize = 0;
const N2: usize = 1;
const N3: usize = 2;
const MOVED: u32 = 200;
const KEPT: u32 = 201;

fn whereabouts(world: &mut World) -> [Vec<usize>; 2] {
    [MOVED, KEPT].map(|id| world.hosts_running(id))
}

async fn start_two_guests_on_n3(script: &mut Script) {
    script.edit(|world, desired| {
        desired.options.repairs = true;
        world.create_guest(N3);
        world.create_guest(N3);
    });
    pause(&script.shared, 5_000).await;
    assert_eq!(script.shared.with(whereabouts), [[N3], [N3]]);
}

#[test]
fn a_node_that_is_cut_off_does_not_start_the_guest_that_was_taken_from_it() {
    Script::play("none", 3, async |script| {
        start_two_guests_on_n3(script).await;
        script.shared.with(|world| {
            world.disturb("a fault that needs a repair", N3);
            world.cut_off_for_good(N3, &mut script.desired);
        });
        let is_refused =
            |world: &mut World| world.stalled().as_deref() == Some("GuestWouldRunTwice");
        script.until("the refusal", is_refused).await;
        script.converge().await;
        assert!(script.shared.with(|world| world.hosts[N3].db.conf.is_none()));
        assert_eq!(script.shared.with(whereabouts), [[N1], [N3]]);
    });
}

/// Without this, the run above would also pass if no guest ever started.
#[test]
fn a_configuration_that_is_taken_from_a_running_guest_breaks_the_invariant() {
    Script::play("none", 3, async |script| {
        start_two_guests_on_n3(script).await;
        script.shared.with(|world| {
            world.edit_db(N1, |db| _ = db.guests.insert(MOVED, N1)).expect("n1 has quorum");
            world.start_guests();
            let violation = world.checks.broken.take();
            assert_eq!(violation.as_deref(), Some("guest 200 runs twice: on n3 and on n1"));
        });
    });
}

/// n1 and n2 have n3 as their witness. n1 dies, and its guest is moved to n2.
async fn move_the_guest_of_a_dead_node(script: &mut Script) {
    let device = DeviceSpec { witness: N3, mode: DeviceMode::Auto, generation: 0 };
    script.edit(|world, desired| {
        desired.options.device = Some(device);
        world.create_guest(N1);
    });
    script.converge().await;
    script.shared.with(|world| world.power_off(N1));
    pause(&script.shared, 10_000).await;
    script.shared.with(|world| {
        world.declare_permanently_dead(N1);
        world.take_guest_from(N1);
        world.start_guests();
        assert_eq!(world.hosts_running(MOVED), [N2]);
    });
}

fn boot_n1_while_n2_is_cut_off(world: &mut World) {
    world.isolate_group(&[N2]);
    world.power_on(N1);
}

/// This is a known limit, of which `host dead` and its guide warn.
#[test]
fn a_dead_node_that_boots_before_its_removal_can_start_a_guest_twice() {
    Script::play("qdevice", 2, async |script| {
        move_the_guest_of_a_dead_node(script).await;
        script.shared.with(boot_n1_while_n2_is_cut_off);
        pause(&script.shared, 30_000).await;
        let violation = script.shared.with(|world| world.checks.broken.take());
        assert_eq!(violation.as_deref(), Some("guest 200 runs twice: on n2 and on n1"));
    });
}

#[test]
fn a_dead_node_that_boots_after_its_removal_starts_no_guest() {
    Script::play("qdevice", 2, async |script| {
        move_the_guest_of_a_dead_node(script).await;
        script.edit(|_, desired| _ = desired.nodes.remove(&N1));
        script.converge().await;
        script.shared.with(boot_n1_while_n2_is_cut_off);
        script.until("the boot check", |world| world.hosts[N1].is_blocked()).await;
        pause(&script.shared, 30_000).await;
        assert_eq!(script.shared.with(|world| world.hosts_running(MOVED)), [N2]);
    });
}
