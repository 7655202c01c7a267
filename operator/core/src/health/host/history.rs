//! Databases that diverge, the writes that their merge has lost, deleted directories, and damage to what the agent stores.

use super::facts::HostFacts;
use crate::conf::quorum::is_quorate;
use crate::ids::text::shell;
use crate::pve::history::Shortened;
use crate::pve::history::loss::{Deletion, DeletionKind, LossDetails, LostWrite, Removal};
use crate::reason::code::Code;
use crate::situation::problem::{Problem, Subject, listed};

/// In bytes. The status has room for 256, and a mail's subject should be shorter.
const LONGEST_HEADLINE: usize = 160;

pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    let mut found = Vec::from_iter(forced_quorum(facts));
    found.extend(deleted_log(facts));
    found.extend(lost_state(facts));
    let Some(history) = facts.history else { return found };
    let deletion = facts.loss_details.and_then(|details| details.deletion.as_ref());
    found.extend(deletion.map(|deletion| deleted_files(facts, deletion)));
    let is_deleted = |write: &LostWrite| deletion.is_some_and(|it| it.writes.contains(&write.id));
    let merged = history.lost.iter().filter(|write| !is_deleted(write));
    let (guests, files): (Vec<_>, Vec<_>) = merged.partition(|it| it.item.guest().is_some());
    found.extend(lost_writes(facts, Code::GuestChangesLost, &guests));
    found.extend(lost_writes(facts, Code::FileChangesLost, &files));
    if let Some(failure) = &history.failure {
        let name = facts.name();
        let headline = format!("The history of /etc/pve on {name} has stopped");
        let problem = facts.problem(Code::HistoryStopped, headline);
        let evidence =
            format!("It records no change, and finds no lost write. The agent says: {failure}.");
        found.push(problem.because(evidence).then_run("pvecm-agent files status"));
    }
    found.extend(history.shortened.as_ref().map(|why| shortened(facts, why)));
    found
}

fn shortened(facts: &HostFacts<'_>, why: &Shortened) -> Problem {
    let headline =
        format!("The history of /etc/pve on {} is shorter than its period", facts.name());
    let evidence = match why {
        Shortened::Full { files: 1, shortest } => format!(
            "It has reached `spec.fileHistory.maxSizeMiB`, so /etc/pve/{shortest} has lost its oldest \
             versions. The other files have lost none."
        ),
        Shortened::Full { files, .. } => format!(
            "It has reached `spec.fileHistory.maxSizeMiB`, so the {files} busiest files have lost their \
             oldest versions."
        ),
        Shortened::Emptied(time) => {
            format!("Its file was empty at {time}, so the earlier versions are lost on this node.")
        }
    };
    let problem = facts.problem(Code::HistoryShortened, headline);
    problem.because(evidence).then_run("pvecm-agent files status")
}

fn lost_state(facts: &HostFacts<'_>) -> Option<Problem> {
    facts.ledger.is_incomplete.then(|| {
        let headline = format!("The agent on {} has lost its state file", facts.name());
        let evidence = "ledger.json was damaged. The agent still records the history of /etc/pve. It \
                        changes nothing until its server says that no change is running.";
        let problem = facts.problem(Code::AgentStateLost, headline);
        problem.because(evidence).then_run("pvecm-agent doctor")
    })
}

/// pmxcfs holds no lock on its database, so another program believes that the log is its own.
fn deleted_log(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    facts.inspection.is_log_deleted.then(|| {
        let headline = format!("The write-ahead log of config.db on {name} was deleted");
        let evidence = "`sqlite3 config.db` does that, as in some backup scripts. They should copy \
                        /etc/pve instead. A crash would lose the node's latest changes, and the \
                        history of /etc/pve records late or not at all.";
        let problem = facts.problem(Code::DatabaseLogDeleted, headline);
        problem.because(evidence).then_run("systemctl restart pve-cluster")
    })
}

/// Every node has seen the deletion, so the problem is about no single node.
fn deleted_files(facts: &HostFacts<'_>, deletion: &Deletion) -> Problem {
    let Deletion { directory, at, node, version, guests, kind, .. } = deletion;
    let name = facts.name();
    let path = format!("/etc/pve/{directory}");
    let place = node.as_ref().map(|node| format!(" on {node}")).unwrap_or_default();
    let mut evidence = format!("That happened{place} at {at}.");
    let mut headline = format!("{path} was deleted");
    if *kind == DeletionKind::OlderDatabase {
        "/etc/pve has gone back to an older state".clone_into(&mut headline);
        evidence = format!("That happened at {at}, as when an old config.db is put back.");
    } else if directory.is_empty() {
        "Everything in /etc/pve was deleted".clone_into(&mut headline);
    }
    if !guests.is_empty() {
        let guests = listed(guests.iter().map(|id| format!("guest {id}")));
        evidence += &format!(" It took the configuration of {guests}.");
    }
    let path = shell::word(&path);
    evidence += &format!(
        " The history on {name} has the files. If the deletion was meant, `pvecm-agent files \
         dismiss {path}` there ends this report."
    );
    let selection = match kind {
        DeletionKind::MemberDirectory => format!("{path} --version {version}"),
        DeletionKind::StandaloneDirectory | DeletionKind::OlderDatabase => "--lost".to_owned(),
    };
    Problem::new(Code::FilesDeleted, Subject::default(), headline)
        .because(evidence)
        .then(format!("run `pvecm-agent files restore {selection}` on {name}"))
}

/// The guest or file that a lost change had deleted.
fn deleted_by(write: &LostWrite, details: &LossDetails) -> Option<String> {
    if details.removals.get(&write.id) == Some(&Removal::Deleted) {
        return Some(write.item.to_string());
    }
    details.deleted_files.get(&write.id).map(|path| format!("/etc/pve/{path}"))
}

/// Says that the changes to these items were lost, or their deletions.
fn headline_of_loss(items: &str, count: usize, are_all_deletions: bool) -> String {
    match (are_all_deletions, count) {
        (false, _) => format!("Changes to {items} were lost"),
        (true, 1) => format!("The deletion of {items} was lost"),
        (true, _) => format!("The deletions of {items} were lost"),
    }
}

/// All nodes of the losing side report the same writes, so the problem is about no single node.
fn lost_writes(facts: &HostFacts<'_>, code: Code, lost: &[&LostWrite]) -> Option<Problem> {
    let name = facts.name();
    let subject = Subject::default().part(&lost.first()?.id);
    let deleted: Vec<String> =
        lost.iter().filter_map(|write| deleted_by(write, facts.loss_details?)).collect();
    let names: Vec<String> = lost.iter().map(|write| write.item.to_string()).collect();
    let are_all_deletions = deleted == names;
    let items = listed(names);
    let mut headline = headline_of_loss(&items, lost.len(), are_all_deletions);
    let mut evidence = format!(
        "The nodes changed /etc/pve while they were apart, and pmxcfs kept only the database with \
         more writes. The history on {name} has the lost versions."
    );
    if headline.len() > LONGEST_HEADLINE {
        let files =
            if lost.len() == 1 { "a file".to_owned() } else { format!("{} files", lost.len()) };
        headline = headline_of_loss(&format!("{files} in /etc/pve"), lost.len(), are_all_deletions);
        evidence += &format!(" They are those of {items}.");
    }
    if !deleted.is_empty() {
        evidence += &format!(" The lost side had deleted {}.", listed(deleted));
    }
    let conflicts: Vec<_> =
        lost.iter().filter(|it| it.conflict.is_some()).map(|it| &it.item).collect();
    if !conflicts.is_empty() {
        evidence += &format!(" You have to choose a version of {}.", listed(conflicts));
    }
    let next = format!("run `pvecm-agent files restore --lost` on {name}");
    Some(Problem::new(code, subject, headline).because(evidence).then(next))
}

/// `pvecm expected` gives quorum to a partition that the nodelist gives none.
fn forced_quorum(facts: &HostFacts<'_>) -> Option<Problem> {
    let corosync = facts.state.corosync.as_ref().filter(|corosync| corosync.quorate)?;
    let config = facts.config().filter(|it| Some(it.version) == facts.state.running_version())?;
    let of_nodes: u64 = config.nodes.iter().map(|node| u64::from(node.votes())).sum();
    let all =
        of_nodes + config.quorum.device.as_ref().map_or(0, |device| device.votes_of(of_nodes));
    let votes = corosync.votes?;
    let name = facts.name();
    let lowers_itself = corosync.values.get("quorum.last_man_standing").is_some_and(|it| it == "1");
    let is_declared =
        lowers_itself || config.quorum.two_node || config.quorum.expected_votes.is_some();
    let is_forced = u64::from(votes.expected) < of_nodes && !is_quorate(votes.total.into(), all);
    // A recovery lowers the votes too, and restores them by itself.
    (is_forced && !is_declared && facts.ledger.lowered.is_none()).then(|| {
        facts
            .problem(Code::QuorumForced, format!("Quorum is forced on {name}"))
            .because(format!(
                "Its partition has {} of {all} votes, but `pvecm expected` has lowered the expected \
                 votes to {}. If the missing nodes have changed /etc/pve too, pmxcfs drops the \
                 changes of one side when they meet.",
                votes.total, votes.expected
            ))
            .then("bring the missing nodes back, which restores the expected votes")
    })
}
