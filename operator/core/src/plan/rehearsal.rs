//! Lists every obstacle of a move or a rename, on all nodes, before any change starts (ADR 31).

use std::collections::{BTreeMap, BTreeSet};

use super::next::Next;
use super::pending::Motive;
use crate::ids::HostName;
use crate::kinds::common::plan::host_stage::edits_not_allowed;
use crate::reason::{Cause, Field, Obstacle, STEP};
use crate::situation::Situation;
use crate::situation::problem::listed;
use crate::situation::rehearsal::{Intent, Rehearsal};

/// A longer list would not fit into a condition.
const MOST_PLACES: usize = 40;

type Planned = Result<Option<Next>, Obstacle>;
/// The name of each node that has answered, with its answer.
type Answers<'a> = [(&'a str, &'a Rehearsal)];

/// Adds what the hosts have found to the planner's result. A repair does not wait for them.
pub(super) fn review(planned: Planned, situation: Situation<'_>) -> Planned {
    let follows_spec =
        !matches!(&planned, Ok(next) if next.as_ref().is_none_or(|it| it.motive != Motive::Spec));
    let Some(intent) = situation.intent().filter(|_| follows_spec) else { return planned };
    let mut answers = Vec::new();
    let mut awaited = Vec::new();
    for (host, answer) in situation.rehearsals(&intent) {
        let name = situation.observed.hosts[host].hostname.as_str();
        match answer {
            Some(answer) => answers.push((name, answer)),
            None => awaited.push(name),
        }
    }
    let locked = locked_hosts(situation, &intent);
    let own =
        planned.as_ref().err().filter(|it| it.cause != Cause::EditsNotAllowed || locked.is_none());
    let found = [own.cloned(), locked, refusals(&answers, own), uses(&answers, &intent)];
    if let Some(all) = found.into_iter().flatten().reduce(Obstacle::along_with) {
        return Err(all);
    }
    if awaited.is_empty() {
        return planned;
    }
    let message = format!(
        "waiting for the search of {} for other users of the former addresses and names",
        listed(awaited)
    );
    Obstacle::stop(Cause::SearchRunning, message)
}

/// The hosts that have to edit their files, and do not allow that.
fn locked_hosts(
    Situation { desired, observed, .. }: Situation<'_>,
    intent: &Intent,
) -> Option<Obstacle> {
    let names =
        intent.moves.iter().map(|it| &it.node).chain(intent.renames.iter().map(|it| &it.from));
    let names: BTreeSet<&str> = names.map(crate::ids::NodeName::as_str).collect();
    let is_locked = |host: &&HostName| {
        let view = observed.hosts.get(*host);
        view.is_some_and(|view| names.contains(view.hostname.as_str()) && view.settings.is_none())
    };
    let hosts: Vec<_> = desired.nodes.iter().map(|node| &node.host).filter(is_locked).collect();
    (!hosts.is_empty()).then(|| edits_not_allowed(&hosts))
}

/// All nodes need the same gateway, so that is said once, and only if the planner's obstacle lacks it.
fn refusals(answers: &Answers<'_>, of_planner: Option<&Obstacle>) -> Option<Obstacle> {
    let mut nodes_by_text: BTreeMap<&String, Vec<&str>> = BTreeMap::new();
    for (node, answer) in answers {
        answer.refusals.iter().for_each(|text| nodes_by_text.entry(text).or_default().push(node));
    }
    let others = nodes_by_text.into_iter().map(|(text, nodes)| {
        Obstacle::new(Cause::HostRefusesEdit, format!("{}: {text}", listed(&nodes)))
    });
    let cure = Field::of_cluster("management.gateway").choose();
    let gateway = answers.iter().find_map(|(node, answer)| {
        let text = answer.gateway_refusal.as_ref()?;
        Some(Obstacle::new(Cause::HostRefusesEdit, format!("{node}: {text}; {STEP}")))
    });
    let is_said = of_planner.is_some_and(|it| it.cures.contains(&cure));
    let gateway = gateway.filter(|_| !is_said).map(|it| it.cured_by([cure]));
    gateway.into_iter().chain(others).take(MOST_PLACES).reduce(Obstacle::along_with)
}

fn uses(answers: &Answers<'_>, intent: &Intent) -> Option<Obstacle> {
    // For each place: what it has, and the nodes on which it has that.
    let mut places: BTreeMap<&String, [BTreeSet<&str>; 2]> = BTreeMap::new();
    for (node, answer) in answers {
        for found in &answer.uses {
            let [texts, nodes] = places.entry(&found.place).or_default();
            texts.insert(&found.what);
            nodes.insert(node);
        }
    }
    let describe = |(place, [texts, nodes]): (&&String, &[BTreeSet<&str>; 2])| {
        let is_shared = place.starts_with("/etc/pve/");
        let on = if is_shared { String::new() } else { format!(" on {}", listed(nodes)) };
        format!("{place}{on} has {}", listed(texts))
    };
    let mut lines: Vec<String> = places.iter().take(MOST_PLACES).map(describe).collect();
    lines.first()?;
    lines.extend((places.len() > MOST_PLACES).then(|| "and there are more".to_owned()));
    let cure = Field::of_cluster("acceptedUses")
        .add(places.keys().take(MOST_PLACES).map(|it| (*it).clone()).collect());
    let (cause, what) = if intent.moves.is_empty() {
        (Cause::NameInUse, "name")
    } else {
        (Cause::AddressInUse, "address")
    };
    let message = format!(
        "the former {what} is still in use: {}; change each place first, or if it can stay as it is, {STEP}",
        lines.join("; ")
    );
    Some(Obstacle::new(cause, message).cured_by([cure]))
}
