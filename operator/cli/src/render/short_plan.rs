//! The plan of a short command: what changes, what is interrupted, what is lost, and how long it takes.

use pvecm_core::change::Risk;
use pvecm_crds::condition::reason;

use super::plan_output::{PlanOutput, StageView};
use crate::output::{Text, Tone};

/// `known` has the remarks that hold without this edit too, and are left out.
pub fn render(answer: &PlanOutput, known: &[String]) -> Text {
    let (mut text, mut facts) = (Text::default(), Vec::new());
    let stages = || answer.changes().flat_map(|change| &change.stages);
    match answer.changes().count() {
        0 => {
            let tone = if answer.reason == reason::AS_WANTED { Tone::Good } else { Tone::Warning };
            text.verdict(&answer.cluster, tone, format!("no changes; {}", answer.sentence));
        }
        count => {
            let changes =
                if count == 1 { "1 change".to_owned() } else { format!("{count} changes") };
            text.verdict(
                &answer.cluster,
                Tone::Progress,
                format!("{changes}, {}", duration(stages())),
            );
            add(&mut facts, "Changes", answer.changes().map(|change| change.summary.clone()));
            let interrupting = answer.changes().filter(|change| change.risk > Risk::Live);
            if !add(
                &mut facts,
                "Interrupts",
                interrupting.map(|change| change.interruption.to_string()),
            ) {
                facts.push(("Interrupts", "nothing".to_owned()));
            }
        }
    }
    add(&mut facts, "Loses", stages().filter_map(losses));
    let keys = stages().flat_map(|stage| &stage.sealing_keys);
    add(&mut facts, "Trusts", keys.map(|(host, key)| format!("the sealing key {key} of {host}")));
    let unplanned = answer.outlook.iter().filter_map(|outlook| outlook.blocked_by.clone());
    add(&mut facts, "Then waits", unplanned);
    let is_news = |remark: &&String| {
        !known.contains(remark)
            && !answer.changes().any(|change| change.summary.contains(remark.as_str()))
    };
    add(&mut facts, "Note", answer.waiting_for.iter().filter(is_news).cloned());
    add(&mut facts, "Not known", answer.not_known.iter().cloned());
    facts.extend(answer.plan.as_ref().map(|_| ("Stages", "are listed with --verbose".to_owned())));
    text.facts(&facts);
    text
}

/// Adds each value once, with the label before the first. Returns whether there was one.
fn add(
    facts: &mut Vec<(&'static str, String)>,
    label: &'static str,
    values: impl Iterator<Item = String>,
) -> bool {
    let before = facts.len();
    for value in values {
        if facts[before..].iter().all(|(_, known)| *known != value) {
            facts.push((if facts.len() == before { label } else { "" }, value));
        }
    }
    facts.len() > before
}

/// The planner appends what is lost to the summary of the stage that loses it.
fn losses(stage: &StageView) -> Option<String> {
    let (_, remarks) = stage.summary.split_once("; ")?;
    (remarks.contains(" lose") || remarks.contains("losses")).then(|| remarks.to_owned())
}

/// A rough estimate from the lab's times for three nodes.
fn duration<'a>(stages: impl Iterator<Item = &'a StageView>) -> String {
    let secs: u32 = stages.map(|stage| if stage.risk == Risk::Live { 3 } else { 12 }).sum();
    match secs {
        ..=90 => format!("about {} s", secs.next_multiple_of(10)),
        _ => format!("about {} min", secs.div_ceil(60)),
    }
}
