//! The list of problems, which an invariant compares with the hosts.

use pvecm_sim::run::pause;

use super::script::Script;

/// During a change, a declaration that lasts a minute has the same effect.
#[test]
fn a_node_that_is_off_is_listed_although_its_declaration_keeps_changing() {
    Script::play("none", 3, async |script| {
        script.shared.with(|world| {
            world.disturb("powered off", 2);
            world.power_off(2);
        });
        let away = Some(false);
        let undeclared = None;
        for declaration in [away, undeclared].repeat(25) {
            script.shared.with(|world| {
                world.declare(2, declaration);
                world.check_health();
            });
            pause(&script.shared, 3_000).await;
        }
    });
}
