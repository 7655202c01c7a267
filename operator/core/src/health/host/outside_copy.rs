//! An outside copy that is falling behind, and guests that wait after its restore.

use super::facts::HostFacts;
use crate::reason::code::Code;
use crate::situation::problem::{Problem, Subject};

pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    let mut found = Vec::new();
    if let Some(failure) = &facts.inspection.copy_failure {
        let headline = format!("{} cannot write the outside copy", facts.name());
        let evidence = format!("The newest copy may be too old. The agent says: {failure}.");
        let problem = facts.problem(Code::OutsideCopyFailed, headline).because(evidence);
        let next = format!("correct that, and run `pvecm-agent copy write` on {}", facts.name());
        found.push(problem.then(next));
    }
    if facts.inspection.are_guests_held {
        // Every node sees the same file, so the problem is about no single node.
        let headline = "No guest starts by itself since the restore";
        let evidence =
            "HA has no resources, and guests do not start at boot. No outside copy is written.";
        let next = "once all nodes and the guests' disks are back, run `pvecm-agent copy \
                    release-guests` on any node";
        found.push(
            Problem::new(Code::GuestsHeld, Subject::default(), headline)
                .because(evidence)
                .then(next),
        );
    }
    found
}
