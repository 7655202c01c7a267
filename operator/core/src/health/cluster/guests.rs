//! What the problems mean for the guests, and the bad rows of the table of guests.

use std::collections::{BTreeMap, BTreeSet};

use super::view::{Cluster, Member};
use crate::pve::guest_needs::NeedKind;
use crate::pve::ha::HaState;
use crate::reason::code::{Code, Effect, Severity};
use crate::reason::{Means, STEP};
use crate::situation::guest_table::{Guest, Hindrance, Recovery};
use crate::situation::problem::{Problem, Subject, listed};
use crate::whatif::guests_of_failed_node;

/// The most groups of guests that one problem describes.
const MOST_SENTENCES: usize = 6;
/// The task of any other lock may have left a disk or a snapshot half done.
const HARMLESS_LOCKS: [&str; 2] = ["migrate", "backup"];

/// Names the guests of the nodes that are off, and of those that HA is about to reset.
pub(super) fn add_effects(cluster: &Cluster<'_>, problems: &mut [Problem]) {
    for problem in problems.iter_mut() {
        if let (Code::NodeOffline | Code::NodeAway, Some(node)) =
            (problem.code, &problem.subject.node)
        {
            problem.evidence += &of_absent_node(cluster, node).unwrap_or_default();
        }
    }
    let is_fenced = |member: &Member<'_>| {
        member.view.is_some_and(|view| !view.quorate && view.ha == HaState::Active)
    };
    let mut fenced: Vec<Member<'_>> = cluster.members.iter().copied().filter(is_fenced).collect();
    let has_quorum = cluster.main_partition().is_some_and(|main| main.quorate);
    for problem in problems.iter_mut().filter(|it| it.severity != Severity::Risk) {
        let is_loss = !has_quorum && problem.severity == Severity::Critical;
        let is_cause = matches!(problem.code.effect(), Effect::Absence | Effect::Link);
        let (its, others): (Vec<_>, Vec<_>) = fenced
            .into_iter()
            .partition(|member| is_loss || is_cause && problem.subject.concerns(member.name()));
        fenced = others;
        problem.evidence += &of_reset(cluster, &its).unwrap_or_default();
    }
}

/// `None` if the node has no guests, or they are unknown.
fn of_absent_node(cluster: &Cluster<'_>, node: &str) -> Option<String> {
    let guests: BTreeSet<u32> = cluster.guests.guests_of(node)?.iter().map(|it| it.id).collect();
    guests.first()?;
    let mut text = format!(" It has {}.", cluster.guests.named(&guests));
    // Without quorum no guest starts, which the problem says already.
    if let Some(main) = cluster.main_partition().filter(|main| main.quorate) {
        let inside = cluster.members.iter().filter(|it| main.members.contains(&it.node.id));
        let remaining: Vec<&str> = inside.map(Member::name).collect();
        let states = cluster.running().map(|(_, view)| view.ha);
        let rows = guests_of_failed_node(&cluster.guests, node, &remaining, states);
        for row in rows.iter().take(MOST_SENTENCES) {
            text += &format!(" {}.", row.message);
        }
        if rows.len() > MOST_SENTENCES {
            text += " `ha-manager status` shows the others.";
        }
    }
    Some(text)
}

/// HA's files still show an open watchdog after the reset, but no guest runs then.
fn of_reset(cluster: &Cluster<'_>, nodes: &[Member<'_>]) -> Option<String> {
    let running = nodes.iter().filter_map(|member| member.health?.running_guests.as_ref());
    let guests: BTreeSet<u32> = running.flatten().copied().collect();
    guests.first()?;
    Some(format!(
        " HA's watchdog resets {} about 60 s after the loss of quorum, which stops {}.",
        listed(nodes.iter().map(Member::name)),
        cluster.guests.named(&guests)
    ))
}

/// The guests with each hindrance.
type Groups<'a> = BTreeMap<Hindrance<'a>, Vec<Guest<'a>>>;

/// At most three risks for each node. A node without quorum may have old files.
pub(super) fn risks(cluster: &Cluster<'_>) -> Vec<Problem> {
    let mut found = Vec::new();
    for (member, _) in cluster.running().filter(|(_, view)| view.quorate) {
        let node = member.name();
        let others = cluster.members.iter().map(Member::name).filter(|name| *name != node);
        let others: Vec<&str> = others.collect();
        let [mut locked, mut unfit, mut unrecoverable]: [Groups<'_>; 3] = Default::default();
        for guest in cluster.guests.guests_of(node).unwrap_or_default() {
            if let Some(why) = guest.hindrance_on(node).filter(|why| why.is_certain) {
                let groups = if why.need.kind == NeedKind::Lock { &mut locked } else { &mut unfit };
                groups.entry(why).or_default().push(guest);
            } else if let Recovery::Impossible(why) | Recovery::Uncertain(why) =
                guest.recovery(&others)
                && why.is_certain
                && !others.is_empty()
            {
                unrecoverable.entry(why).or_default().push(guest);
            }
        }
        found.extend(stale_locks(node, &locked));
        found.extend(cannot_start(node, &unfit));
        found.extend(cannot_recover(node, &unrecoverable));
    }
    found
}

/// All guests of the groups, and a sentence for each of the first groups. `None` without a group.
fn describe(groups: &Groups<'_>) -> Option<(String, String)> {
    let table = groups.values().flatten().next()?.table;
    let named = |guests: &[Guest<'_>]| table.named(&guests.iter().map(|it| it.id).collect());
    let sentences = groups.iter().take(MOST_SENTENCES);
    let sentences: Vec<_> =
        sentences.map(|(why, it)| format!("For {}, {why}.", named(it))).collect();
    let all: Vec<Guest<'_>> = groups.values().flatten().copied().collect();
    Some((named(&all), sentences.join(" ")))
}

fn stale_locks(node: &str, groups: &Groups<'_>) -> Option<Problem> {
    let (guests, evidence) = describe(groups)?;
    let (why, first) = groups.first_key_value()?;
    let first = first.first()?;
    let id = first.id;
    let headline = format!("A task that has ended has left {guests} on {node} locked");
    let check = if HARMLESS_LOCKS.contains(&why.need.name.as_str()) {
        format!("check that guest {id} runs on no other node")
    } else {
        format!("check the disks and snapshots of guest {id}")
    };
    let command = format!("{} unlock {id}", first.program());
    let unlock = Means::Shell { command, nodes: vec![node.to_owned()] };
    let problem = Problem::new(Code::StaleEntry, Subject::node(node), headline)
        .because(format!("{evidence} A locked guest does not start, and gets no backup."));
    Some(problem.then_use(format!("{check}, and then run {STEP}"), [unlock]))
}

fn cannot_start(node: &str, groups: &Groups<'_>) -> Option<Problem> {
    let (guests, evidence) = describe(groups)?;
    let headline = format!("{node} cannot start {guests}");
    let problem = Problem::new(Code::GuestCannotStart, Subject::node(node), headline);
    Some(problem.because(evidence).then(format!("give {node} what it lacks, or change {guests}")))
}

fn cannot_recover(node: &str, groups: &Groups<'_>) -> Option<Problem> {
    let (guests, evidence) = describe(groups)?;
    let headline = format!("HA may be unable to recover {guests} if {node} fails");
    let next = match groups.first_key_value()?.0.need.kind {
        NeedKind::StrictRule | NeedKind::SeparationRule => "let that HA rule allow another node",
        NeedKind::LocalDisk => {
            "move the disks to a shared storage, or replicate them to each node that HA may choose"
        }
        NeedKind::Unknown
        | NeedKind::Lock
        | NeedKind::PreferenceRule
        | NeedKind::Storage
        | NeedKind::Mapping
        | NeedKind::Bridge
        | NeedKind::LocalResource
        | NeedKind::NoLiveMigration
        | NeedKind::HostProcessor => {
            "give the other nodes what they lack, or exclude them with a strict HA rule"
        }
    };
    let problem = Problem::new(Code::GuestCannotStart, Subject::node(node).part("HA"), headline);
    Some(problem.because(evidence).then(next))
}
