//! The rule for joins, renames and separations. The agent's tests cover the restores.

use super::*;
use crate::pve::guest_import::files::{GuestConflict, GuestContents, Placement};

const ON_N1: &str = "nodes/n1/qemu-server/100.conf";

/// n1, n2 and n3 have answered, and these run guest 100.
fn running_on(nodes: &[&str]) -> Whereabouts {
    let mut whereabouts = Whereabouts::default();
    for node in ["n1", "n2", "n3"] {
        let running = nodes.contains(&node).then_some(100);
        whereabouts.running.insert(node.to_owned(), Some(running.into_iter().collect()));
    }
    whereabouts
}

/// Why the rule refuses an operation on guest 100 of n1. Empty if it does not.
fn refusal(config: &str, operation: Operation<'_>, whereabouts: &Whereabouts) -> String {
    let permitted =
        permit(&Timeline::of_file(100, ON_N1, config.as_bytes()), operation, whereabouts);
    permitted.err().map(|refusal| refusal.to_string()).unwrap_or_default()
}

#[test]
fn a_running_or_hibernated_guest_is_carried_but_not_one_in_a_task() {
    let carry = |config| refusal(config, Operation::Carry, &running_on(&["n1"]));
    for idle in ["name: a\n", "lock: suspended\n", "#lock: backup\n[snap]\nlock: snapshot\n"] {
        assert_eq!(carry(idle), "", "{idle}");
    }
    assert!(carry("name: a\nlock: backup\n").contains("has `lock: backup`"));
}

#[test]
fn a_configuration_follows_its_renamed_host_unless_a_task_holds_the_lock_file() {
    let mut whereabouts = running_on(&["n1"]);
    assert_eq!(refusal("lock: backup\n", Operation::Follow, &whereabouts), "");
    whereabouts.busy.insert(100);
    assert!(refusal("", Operation::Follow, &whereabouts).contains("in use by a task"));
}

#[test]
fn a_separation_leaves_no_guest_on_the_other_side_than_its_configuration() {
    let separate = |config, leaving, running: &[&str]| {
        refusal(config, Operation::Separate(leaving), &running_on(running))
    };
    assert_eq!(separate("", "n1", &["n1"]), "");
    assert_eq!(separate("lock: migrate\n", "n3", &["n1", "n2"]), "");
    assert!(separate("", "n1", &["n2"]).contains("runs on n2 without its configuration"));
    assert!(separate("", "n3", &["n3"]).contains("runs on n3 without its configuration"));
    assert!(separate("lock: migrate\n", "n3", &["n1", "n3"]).contains("has `lock: migrate`"));
}

#[test]
fn only_the_leaving_node_has_to_answer() {
    let mut whereabouts = running_on(&[]);
    whereabouts.running.insert("n3".to_owned(), None);
    assert_eq!(refusal("", Operation::Separate("n1"), &whereabouts), "");
    assert!(refusal("", Operation::Separate("n3"), &whereabouts).contains("may run on n3"));
}

fn contents(config: Option<&str>, firewall: Option<&str>) -> GuestContents {
    GuestContents { config: config.map(Vec::from), firewall: firewall.map(Vec::from) }
}

#[test]
fn an_imported_guest_never_replaces_or_inherits_a_file() {
    let place = |staged_rules, config, rules, owner| {
        let staged = contents(Some("vm"), staged_rules);
        let found = contents(config, rules);
        let arrival = Arrival { id: 100, staged: &staged, found: &found, owner };
        arrival.placement(Operation::Import("n3"), &running_on(&["n3"]))
    };
    let rules = Some("rules");
    assert_eq!(place(rules, None, None, None), Ok(Placement::Free));
    assert_eq!(place(rules, None, rules, None), Ok(Placement::Free));
    assert_eq!(place(rules, Some("vm"), rules, Some("n3")), Ok(Placement::Imported));
    let taken = |node: &str| Err(GuestConflict::IdTaken(100, node.to_owned()).into());
    assert_eq!(place(rules, None, None, Some("n1")), taken("n1"));
    assert_eq!(place(rules, Some("other"), rules, Some("n3")), taken("n3"));
    let leftover = Err(GuestConflict::LeftoverFirewall(100).into());
    assert_eq!(place(rules, None, Some("old"), None), leftover);
    assert_eq!(place(None, None, Some("old"), None), leftover);
}

#[test]
fn a_move_by_hand_has_a_condition_unless_the_node_is_known_to_run_nothing() {
    assert!(advice::move_guests("n1", &running_on(&[])).starts_with("move the files"));
    for whereabouts in [running_on(&["n1"]), Whereabouts::default()] {
        assert!(advice::move_guests("n1", &whereabouts).starts_with("only if n1 is off"));
    }
}
