//! The text form of a plan: a summary line, then one block of labelled values for each change.

use std::slice::from_ref;

use pvecm_core::change::Risk;
use pvecm_core::reason::Cause;
use pvecm_crds::condition::reason;

use super::affected::{self, RunningGuests};
use super::plan_output::{PlanOutput, PlanView};
use crate::output::{Text, Tone, label, terms};

/// Renders a plan. With `diffs`, each change is followed by the lines that its stages modify.
pub fn render(answer: &PlanOutput, diffs: bool) -> Text {
    let mut text = Text::default();
    let (tone, verdict) = verdict(answer);
    let offline = if answer.is_offline { " (offline)" } else { "" };
    text.verdict(format!("{}{offline}", answer.cluster), tone, verdict);
    if answer.stopped {
        let help = format!("`kubectl pvecm explain --reason {}`", answer.reason);
        text.facts(&[("Cause", answer.sentence.clone()), (label::HELP, help)]);
    }
    for (number, change) in (1..).zip(answer.changes()) {
        let name = change.change.as_ref().map(|name| format!(" ({name})")).unwrap_or_default();
        text.blank();
        text.styled(Tone::Heading, format!("Change {number}{name}: {}", change.summary));
        text.append(facts(change, start(change, number, answer), &answer.running_guests));
        if diffs {
            append_diffs(&mut text, change);
        }
    }
    let remarks = remarks(answer);
    if !remarks.is_empty() {
        text.blank();
        text.facts(&remarks);
    }
    if !answer.spec_diff.is_empty() {
        text.blank();
        text.file(&answer.spec_diff);
    }
    text
}

fn verdict(answer: &PlanOutput) -> (Tone, String) {
    if answer.stopped {
        return (Tone::Bad, blocked(answer));
    }
    let Some(risk) = answer.changes().map(|change| change.risk).max() else {
        return without_change(answer);
    };
    let count = answer.changes().count();
    let name = terms::risk(risk);
    let mut parts = vec![match &answer.outlook {
        Some(outlook) if count > 1 && risk > Risk::Live => {
            format!("{count} changes, highest risk {name} (change {})", outlook.riskiest_change)
        }
        _ if count > 1 => format!("{count} changes, risk {name}"),
        _ => format!("1 change, risk {name}"),
    }];
    match answer.changes().filter(|change| change.waits.is_some()).count() {
        0 => {}
        1 if count == 1 => parts.push("needs approval".to_owned()),
        1 => parts.push("1 needs approval".to_owned()),
        waiting => parts.push(format!("{waiting} need approval")),
    }
    if answer.reason == reason::PAUSED {
        parts.push("paused".to_owned());
    }
    if blocked_by(answer).is_some() {
        parts.push("more to follow".to_owned());
    }
    if risk == Risk::NodeRestart && terms::are_technical() {
        parts[0].push_str(" (a daemon restarts; no reboot)");
    }
    (if risk == Risk::Live { Tone::Progress } else { Tone::Warning }, parts.join(", "))
}

/// The verdict on a plan that has no change for the hosts.
pub(super) fn without_change(answer: &PlanOutput) -> (Tone, String) {
    let is_fine = answer.reason == reason::AS_WANTED && answer.ends.is_empty();
    let what = if answer.reason == Cause::HostNotEnrolled.reason() {
        "the changes are not known yet"
    } else if answer.spec_diff.is_empty() {
        "no changes"
    } else {
        "only settings change"
    };
    (if is_fine { Tone::Good } else { Tone::Warning }, format!("{what}; {}", answer.sentence))
}

/// The verdict on a plan that cannot start.
pub fn blocked(answer: &PlanOutput) -> String {
    terms::choose(format!("blocked ({})", answer.reason), "blocked".to_owned())
}

fn blocked_by(answer: &PlanOutput) -> Option<&String> {
    answer.outlook.as_ref()?.blocked_by.as_ref()
}

/// When the change with this number starts.
fn start(change: &PlanView, number: usize, answer: &PlanOutput) -> String {
    match (&change.waits, change.released) {
        (Some(_), _) if change.waits_by_policy && !terms::are_technical() => {
            "after approval".to_owned()
        }
        (Some(why), _) => format!("after approval, because {why}"),
        (None, 0) if number > 1 => format!("automatically after change {}", number - 1),
        (None, 0) if answer.stopped => "not while the cluster is blocked".to_owned(),
        (None, 0) if answer.reason == reason::PAUSED => "when the pause ends".to_owned(),
        (None, 0) => "automatically".to_owned(),
        (None, stage) => format!("already running, at stage {stage} of {}", change.stages.len()),
    }
}

fn facts(change: &PlanView, start: String, running: &RunningGuests) -> Text {
    let labels: Vec<_> =
        (1..=change.stages.len()).map(|number| format!("  Stage {number}")).collect();
    let approve = format!("  {}", label::APPROVE);
    let mut facts = Vec::new();
    for line in &change.addresses {
        facts.push((if facts.is_empty() { "  Addresses" } else { "" }, line.clone()));
    }
    let name = terms::choose(format!("{:?}: ", change.risk), String::new());
    facts.push(("  Risk", format!("{name}{}", change.interruption)));
    facts.extend(affected::guests(running, &change.interruption.hosts).map(|it| ("  Guests", it)));
    facts.push(("  Starts", start));
    facts.extend(change.approve_with.iter().map(|command| (&*approve, format!("`{command}`"))));
    facts.extend(rollback(change).map(|rollback| ("  Rollback", rollback)));
    let is_mixed = change.stages.iter().any(|stage| stage.risk != change.risk);
    for ((label, stage), planned) in labels.iter().zip(&change.stages).zip(&change.planned) {
        let summary = affected::summary(&stage.summary, from_ref(planned));
        let value = if is_mixed && stage.risk > Risk::Live {
            format!("{summary} ({})", terms::risk(stage.risk))
        } else {
            summary
        };
        facts.push((label.as_str(), value));
        for (host, key) in stage.sealing_keys.iter().filter(|_| terms::are_technical()) {
            facts.push((
                "",
                format!("sealing key of {host}: {key} (see `pvecm-agent doctor` there)"),
            ));
        }
    }
    let mut text = Text::default();
    text.facts(&facts);
    text
}

fn rollback(change: &PlanView) -> Option<String> {
    let timeouts = || change.stages.iter().map(|stage| stage.confirm_timeout_secs);
    let shortest = timeouts().min()?;
    let longest = timeouts().max()?;
    let seconds =
        if shortest == longest { longest.to_string() } else { format!("{shortest} to {longest}") };
    Some(format!("if a host does not confirm a stage within {seconds} s"))
}

fn append_diffs(text: &mut Text, change: &PlanView) {
    for (number, stage) in (1..).zip(&change.stages).filter(|(_, stage)| !stage.diff.is_empty()) {
        text.blank();
        if change.stages.len() > 1 {
            text.styled(Tone::Heading, format!("Diff of stage {number}"));
        }
        text.file(&stage.diff);
    }
}

fn remarks(answer: &PlanOutput) -> Vec<(&'static str, String)> {
    let unplanned = blocked_by(answer).map(|why| format!("cannot be planned yet: {why}"));
    let groups: [(&'static str, Vec<String>); 4] = [
        ("Ends", answer.ends.clone()),
        ("Next change", unplanned.into_iter().collect()),
        ("Pending", answer.unplanned().cloned().collect()),
        ("Not known", answer.not_known.clone()),
    ];
    let labelled = |(label, values): (&'static str, Vec<String>)| {
        std::iter::once(label).chain(std::iter::repeat("")).zip(values)
    };
    groups.into_iter().flat_map(labelled).collect()
}
