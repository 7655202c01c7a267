//! An outside copy that is falling behind, does not restore or is not outside, its sheet on a node, and guests that wait after its restore.

use super::facts::HostFacts;
use crate::ids::text::shell;
use crate::reason::STEP;
use crate::reason::code::Code;
use crate::situation::problem::{Problem, Subject, listed};

/// The limit of a problem's evidence in the API, less room for its ending.
const MOST_CHARS: usize = 900;
const RELEASE: &str = "pvecm-agent copy release-guests";

pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    let mut found = Vec::new();
    if let Some(failure) = &facts.inspection.copy_failure {
        let headline = format!("{} cannot write the outside copy", facts.name());
        let evidence = format!("The newest copy may be too old. The agent says: {failure}.");
        let problem = facts.problem(Code::OutsideCopyFailed, headline).because(evidence);
        let next = format!("correct that, and run `pvecm-agent copy write` on {}", facts.name());
        found.push(problem.then(next));
    }
    if let Some(failure) = &facts.inspection.rehearsal_failure {
        let headline = "The outside copy does not restore completely".to_owned();
        let evidence = format!("{} has rehearsed the restore, and says: {failure}.", facts.name());
        let problem = facts.problem(Code::CopyRehearsalFailed, headline).because(evidence);
        let next = format!(
            "correct that or upgrade the agent, and run `pvecm-agent copy write` on {}",
            facts.name()
        );
        found.push(problem.then(next));
    }
    if let Some(weakness) = &facts.inspection.copy_weakness {
        let headline = "The outside copy would be lost together with the cluster";
        let problem = Problem::new(Code::CopyNotOutside, Subject::default(), headline);
        let next =
            "choose a storage on another machine or disk for the copy. The sheet stays valid";
        found.push(problem.because(format!("It is still written, but {weakness}.")).then(next));
    }
    found.extend(sheet_on_node(facts));
    if facts.inspection.are_guests_held {
        found.extend(held_guests(facts));
    }
    found
}

fn sheet_on_node(facts: &HostFacts<'_>) -> Option<Problem> {
    let sheets = &facts.inspection.sheets;
    let first = shell::word(sheets.first()?);
    let headline = format!("A recovery sheet is still on {}", facts.name());
    let evidence = format!(
        "The private key of the outside copies is in {}. It would be lost together with the node.",
        listed(sheets)
    );
    Some(facts.problem(Code::SheetOnNode, headline).because(evidence).then_use(
        format!("print the sheet or put it into a password manager, and then run {STEP}"),
        [facts.shell(&format!("shred -u {first}"))],
    ))
}

fn held_guests(facts: &HostFacts<'_>) -> Vec<Problem> {
    let mut sentences = vec!["No outside copy is written meanwhile.".to_owned()];
    let effects = facts.hold.iter().flat_map(|hold| &hold.effects);
    sentences.extend(effects.map(|effect| format!("After the release, {effect}.")));
    // Every node sees the same files, so this problem is about no single node.
    let headline = "Guests and their jobs are held since the restore";
    let next =
        format!("once all nodes and the guests' disks are back, run `{RELEASE}` on any node");
    let problem = Problem::new(Code::GuestsHeld, Subject::default(), headline);
    let mut found = vec![problem.because(shortened(&sentences)).then(next)];
    if let Some(hold) = facts.hold.filter(|hold| !hold.of_node.is_empty()) {
        let headline = format!("The restored guests do not match the volumes on {}", facts.name());
        let next = format!("bring the volumes back or correct the guests, and run `{RELEASE}`");
        let problem = facts.problem(Code::GuestsHeld, headline);
        found.push(problem.because(shortened(&hold.of_node)).then(next));
    }
    found
}

fn shortened(sentences: &[String]) -> String {
    let text = sentences.join(" ");
    if text.len() <= MOST_CHARS {
        return text;
    }
    let start = &text[..text.floor_char_boundary(MOST_CHARS)];
    let whole_words = start.rsplit_once(' ').map_or(start, |(words, _)| words);
    format!("{whole_words} ... `{RELEASE} --dry-run` prints the whole list.")
}
