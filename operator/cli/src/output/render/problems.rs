//! The problems of a cluster in words. The operator has chosen and ordered them.

use jiff::tz::TimeZone;
use jiff::{Timestamp, Zoned};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_core::health::Code;
use pvecm_crds::cluster::PveClusterStatus;
use pvecm_crds::file_edit::FileEdit;
use pvecm_crds::problem::Problem;
use pvecmctl::time::zone;

use crate::output::{Text, Tone};

/// The problems other than risks.
pub fn faults(status: &PveClusterStatus) -> Vec<&Problem> {
    status.problems.iter().filter(|problem| problem.is_fault()).collect()
}

/// The faults, except that a node in maintenance is down.
pub fn incidents(status: &PveClusterStatus) -> Vec<&Problem> {
    faults(status).into_iter().filter(|problem| !status.is_planned(problem)).collect()
}

/// The first incident as the rest of a sentence, such as `n3 is offline, and 1 more`.
pub fn cause(status: &PveClusterStatus) -> Option<String> {
    let faults = incidents(status);
    let (first, others) = faults.split_first()?;
    let mut cause = first.headline.clone();
    let (word, _) = cause.split_once(' ').unwrap_or_default();
    let is_acronym = word.chars().skip(1).any(char::is_uppercase);
    let is_name =
        is_acronym || status.nodes.iter().any(|node| node.name == word.trim_end_matches(','));
    if let Some(letter) = cause.get_mut(..1).filter(|_| !is_name) {
        letter.make_ascii_lowercase();
    }
    Some(if others.is_empty() { cause } else { format!("{cause}, and {} more", others.len()) })
}

/// The local time of a moment, with its zone. Today's date is left out.
pub fn clock(Time(time): &Time, now: &Zoned) -> String {
    let time = time.to_zoned(now.time_zone().clone());
    let format = if time.date() == now.date() { "%H:%M" } else { "%Y-%m-%d %H:%M" };
    format!("{} {}", time.strftime(format), zone(&time))
}

/// The time between two moments, in the largest unit that fits twice.
pub fn span(Time(from): &Time, to: Timestamp) -> String {
    match (to.as_second() - from.as_second()).max(0) {
        secs @ ..120 => format!("{secs} s"),
        secs @ ..7200 => format!("{} min", secs / 60),
        secs @ ..172_800 => format!("{} h", secs / 3600),
        secs => format!("{} days", secs / 86_400),
    }
}

/// The current time in the user's zone.
pub fn now() -> Zoned {
    Timestamp::now().to_zoned(TimeZone::system())
}

/// The words `since 14:02 (6 min)`, with a space before them, unless the headline has its own time.
pub fn since(problem: &Problem, now: &Zoned) -> String {
    let is_state = problem.is_fault() && Code::named(&problem.code) != Code::LinkFlaps;
    let words = |since| format!(" since {} ({})", clock(since, now), span(since, now.timestamp()));
    problem.since.as_ref().filter(|_| is_state).map(words).unwrap_or_default()
}

/// Adds each problem with its next step.
pub fn add<'a>(text: &mut Text, problems: impl IntoIterator<Item = &'a Problem>, now: &Zoned) {
    for problem in problems {
        let Problem { code, headline, evidence, .. } = problem;
        text.evidence(0, &format!("{headline}{}. {evidence} ({code})", since(problem, now)));
        add_recent_edits(text, problem, now);
        text.indented(format!("Next: {}", problem.next));
    }
}

/// The sentences about an edit that came before a problem.
pub fn recent_edit(edit: &FileEdit, now: &Zoned) -> String {
    format!("At {}, {edit}. To take it back, {}.", clock(&edit.time, now), edit.undo)
}

fn add_recent_edits(text: &mut Text, problem: &Problem, now: &Zoned) {
    for edit in &problem.recent_edits {
        text.indented(format!("Recent edit: {}", recent_edit(edit, now)));
    }
}

/// Adds each reboot with the events that led to it.
pub fn add_reboots<'a>(text: &mut Text, problems: impl IntoIterator<Item = &'a Problem>) {
    for reboot in problems.into_iter().filter(|it| it.is_event()) {
        let Problem { code, node, headline, evidence, next, until, .. } = reboot;
        text.blank();
        text.line(format!("{headline}."));
        evidence.lines().for_each(|line| text.evidence(1, line));
        text.indented(format!("Next: {next}"));
        if until.is_none() {
            let node = node.as_ref().map(|node| format!(" --node {node}")).unwrap_or_default();
            let words = format!("accept {code}{node}");
            text.indented(format!("To dismiss it: `kubectl pvecm {words}`"));
        }
    }
}

/// The problems that neither are faults nor tell of a reboot.
pub fn risks(problems: &[Problem]) -> Vec<&Problem> {
    problems.iter().filter(|problem| !problem.is_fault() && !problem.is_event()).collect()
}

/// Adds the risks under a heading, with the codes by which they are accepted.
pub fn add_risks(text: &mut Text, problems: &[Problem]) {
    let risks = risks(problems);
    if !risks.is_empty() {
        text.blank();
        text.styled(Tone::Heading, "Risks (to live with one, run `kubectl pvecm accept CODE`)");
    }
    for risk @ Problem { code, headline, evidence, next, .. } in risks {
        text.evidence(0, &format!("{headline} ({code}). {evidence}"));
        add_recent_edits(text, risk, &now());
        text.indented(format!("Next: {next}"));
    }
}

/// The faults and the unplanned reboots of the last 30 days, the newest first.
pub fn history<'a>(status: &'a PveClusterStatus, now: &Zoned) -> Vec<&'a Problem> {
    let is_old = |Time(until): &Time| {
        now.timestamp().as_second() - until.as_second() > Problem::HISTORY_SECS
    };
    let mut all = incidents(status);
    all.extend(status.problem_history.iter().filter(|it| !it.until.as_ref().is_some_and(is_old)));
    all.extend(status.problems.iter().filter(|problem| problem.is_event()));
    all.sort_by_key(|it| (std::cmp::Reverse(it.since.clone()), &it.headline));
    all.dedup_by(|one, other| one.is_event() && one.headline == other.headline);
    all
}

/// The columns of [`history_row`].
pub const HISTORY_HEADER: [&str; 4] = ["Began", "Ended", "Lasted", "Problem"];

/// One problem of the history.
pub fn history_row(problem: &Problem, now: &Zoned) -> [String; 4] {
    let Problem { since, until, headline, .. } = problem;
    if let Some(since) = since.as_ref().filter(|_| problem.is_event()) {
        return [clock(since, now), String::new(), String::new(), headline.clone()];
    }
    let end = until.as_ref().map_or_else(|| now.timestamp(), |until| until.0);
    [
        since.as_ref().map(|since| clock(since, now)).unwrap_or_default(),
        until.as_ref().map_or("not yet".to_owned(), |until| clock(until, now)),
        since.as_ref().map(|since| span(since, end)).unwrap_or_default(),
        headline.clone(),
    ]
}

#[cfg(test)]
mod tests {
    use pvecm_crds::PveCluster;
    use serde_json::json;

    use super::*;
    use crate::fake;

    fn at(time: &str) -> Zoned {
        time.parse::<Timestamp>().unwrap().to_zoned(TimeZone::UTC)
    }

    fn status(cluster: serde_json::Value) -> PveClusterStatus {
        serde_json::from_value::<PveCluster>(cluster).unwrap().status.unwrap()
    }

    #[test]
    fn a_cause_keeps_the_capital_of_an_acronym() {
        let cause_of = |headline: &str| {
            let mut status = status(fake::with_dead_node());
            status.problems.retain(Problem::is_fault);
            status.problems[0].headline = headline.to_owned();
            cause(&status).unwrap()
        };
        for kept in ["TCP port 22 is blocked", "HA is idle", "QNetd is down"] {
            assert_eq!(cause_of(kept), kept);
        }
        assert_eq!(cause_of("Link 0 is down"), "link 0 is down");
    }

    #[test]
    fn a_reboot_has_the_command_that_dismisses_it() {
        let crash =
            json!({"code": "NodeCrashed", "severity": "Risk", "node": "n3", "headline": ""});
        let crash = serde_json::from_value::<Problem>(crash).unwrap();
        let mut text = Text::default();
        add_reboots(&mut text, [&crash]);
        let command = "kubectl pvecm accept NodeCrashed --node n3";
        assert!(text.to_string().contains(command), "{text}");
        assert_eq!(crate::docs_test::parse(command), None);
    }

    #[test]
    fn a_dead_node_is_two_lines() {
        let mut text = Text::default();
        add(&mut text, faults(&status(fake::with_dead_node())), &at("2026-01-01T14:08:30Z"));
        let expected = "\
n3 is offline since 14:02 UTC (6 min). It answers on no link, and its agent is silent. (NodeOffline)
  Next: switch it on
";
        assert_eq!(text.to_string(), expected);
    }

    #[test]
    fn the_history_has_current_problems_and_those_of_the_last_30_days() {
        let ended = |day: &str| {
            json!({"code": "LinkDown", "severity": "Warning", "headline": "Link 1 of n2 is down",
                   "since": format!("{day}T09:00:00Z"), "until": format!("{day}T12:00:00Z")})
        };
        let mut cluster = fake::with_dead_node();
        cluster["status"]["problemHistory"] = json!([ended("2025-12-20"), ended("2025-11-20")]);
        let status = status(cluster);
        let now = at("2026-01-01T14:03:00Z");
        let rows = history(&status, &now).into_iter().map(|it| history_row(it, &now).join(" | "));
        let expected = [
            "14:02 UTC | not yet | 60 s | n3 is offline",
            "2025-12-20 09:00 UTC | 2025-12-20 12:00 UTC | 3 h | Link 1 of n2 is down",
        ];
        assert_eq!(rows.collect::<Vec<_>>(), expected);
    }
}
