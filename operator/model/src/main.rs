//! Explores every way in which the hosts of a stage can vote, with the product's own rules.

#[path = "../../core/src/protocol/outcome.rs"]
mod outcome;
mod stage;
#[path = "../../core/src/protocol/vote.rs"]
#[allow(dead_code, reason = "a part of the core's public API")]
mod vote;

use std::process::ExitCode;

use stateright::{Checker as _, Model as _};

use self::stage::Stage;

/// The most hosts in a stage, unless the first argument gives another number.
const HOSTS: usize = 3;

fn main() -> ExitCode {
    let hosts = std::env::args().nth(1).and_then(|text| text.parse().ok()).unwrap_or(HOSTS);
    if (2..=hosts).all(holds_for) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Checks each shape of a stage with this many hosts. Prints the number of states, or the shortest
/// run that breaks a property.
fn holds_for(hosts: usize) -> bool {
    Stage::all(hosts).into_iter().all(|stage| {
        let name = stage.to_string();
        let checker = stage.checker().spawn_bfs().join();
        let properties = checker.model().properties();
        let failure = properties.iter().find_map(|property| {
            let path = checker.discovery(property.name);
            match (property.expectation.discovery_is_failure(), path) {
                (true, Some(path)) => {
                    Some(format!("not so: {}; {:?}", property.name, path.into_actions()))
                }
                (false, None) => Some(format!("never reached: {}", property.name)),
                (true, None) | (false, Some(_)) => None,
            }
        });
        let count = || format!("{} states", checker.unique_state_count());
        println!("{name}: {}", failure.clone().unwrap_or_else(count));
        failure.is_none()
    })
}

#[test]
fn two_and_three_hosts_agree_and_decide() {
    assert!((2..=HOSTS).all(holds_for));
}
