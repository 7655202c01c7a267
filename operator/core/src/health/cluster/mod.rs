//! The checks that compare the reports of several hosts, with one file for each subject.

mod advice;
mod agreement;
mod boots;
mod guests;
mod ha;
mod links;
mod membership;
mod qdevice;
mod quorum;
mod quotes;
mod renames;
mod risks;
mod stopped_nodes;
mod trials;
mod view;
mod without_quorum;

pub use view::{Scope, WaitingRepair};

use self::view::Cluster;
use crate::conf::{Config, with_braces_restored};
use crate::reason::code::Code;
use crate::reason::{Means, Step};
use crate::situation::problem::{Problem, without_symptoms};
use crate::situation::{NoSpec, Situation};

/// Lists what is wrong with the cluster that `config` describes, the most urgent problem first.
pub fn find_problems(
    config: &Config,
    situation: Situation<'_, NoSpec>,
    scope: &Scope,
) -> Vec<Problem> {
    let mut cluster = Cluster::new(config, situation, scope);
    if let Some(problems) = of_former_members(&cluster) {
        return problems;
    }
    // A node's own findings and these comparisons explain its absence and its broken links.
    cluster.found.extend(agreement::check(&cluster));
    cluster.found.extend(links::missing_addresses(&cluster));
    cluster.found.extend(links::prefixes(&cluster));
    cluster.found.extend(links::packet_sizes(&cluster));
    cluster.found.extend(membership::check(&cluster));
    cluster.found.extend(links::check(&cluster));
    cluster.found.extend(qdevice::check(&cluster));
    ha::check(&mut cluster);
    trials::reduce(&mut cluster);
    agreement::explain_exits(&mut cluster);
    boots::merge(&mut cluster);
    renames::explain(&mut cluster);
    cluster.found.extend(risks::check(&cluster));
    cluster.found.extend(guests::risks(&cluster));
    let mut problems = without_symptoms(std::mem::take(&mut cluster.found));
    quorum::rate(&cluster, &mut problems);
    stopped_nodes::mark_causes(&cluster, &mut problems);
    guests::add_effects(&cluster, &mut problems);
    for problem in &mut problems {
        quotes::add(&cluster, problem);
    }
    if let Some(name) = &scope.cluster {
        for problem in &mut problems {
            advise_repair(&cluster, name, problem);
        }
    }
    advice::fit(&cluster, &mut problems);
    if let Some(repair) = &scope.repair {
        for problem in &mut problems {
            offer(repair, problem);
        }
    }
    problems
}

/// An old system disk and a removed node still have a nodelist. If no other node runs, advice about
/// that cluster would do harm.
fn of_former_members(cluster: &Cluster<'_>) -> Option<Vec<Problem>> {
    let is_about_itself = |it: &&Problem| {
        matches!(it.code, Code::OldSystemDisk | Code::RemovalUnfinished)
            && it.subject.component.is_none()
    };
    let problems: Vec<Problem> = cluster.found.iter().filter(is_about_itself).cloned().collect();
    let is_old = |name: &str| problems.iter().any(|problem| problem.subject.concerns(name));
    let are_all_old = cluster.running().all(|(member, _)| is_old(member.name()));
    (are_all_old && !problems.is_empty()).then(|| without_symptoms(problems))
}

/// Advises the command `repair` where it does better than the node's own next step.
fn advise_repair(cluster: &Cluster<'_>, name: &str, problem: &mut Problem) {
    let repair = |words: &str| Step::new(words, cluster.plugin(&format!("repair {name}")));
    if cluster.scope.plans_repairs && may_have_moved(cluster, problem) {
        problem.set_steps(vec![repair("restore that address, or follow the new one with ")]);
    } else if problem.code == Code::GuestChangesLost || problem.is_of_own_authority() {
        let first = vec![repair("run "), Step::new(". Without the server, ", Means::Manual)];
        problem.set_steps([first, problem.steps.clone()].concat());
    } else if lacks_brace(cluster, problem) {
        problem.set_steps(vec![repair("restore the missing brace with ")]);
    }
}

/// Whether a missing address has a successor, or no node is known to have kept its own on that link.
fn may_have_moved(cluster: &Cluster<'_>, problem: &Problem) -> bool {
    let (Code::AddressMissing, Some(link)) = (problem.code, problem.subject.link) else {
        return false;
    };
    problem.subject.component.is_some()
        || cluster.members.iter().all(|member| links::network_of(*member, link).is_none())
}

/// Whether no node has quorum, and the repair can correct the file that corosync refuses.
fn lacks_brace(cluster: &Cluster<'_>, problem: &Problem) -> bool {
    let files = cluster.members.iter().filter_map(|member| member.view?.disk_file.as_ref());
    problem.code == Code::ConfigRefused
        && cluster.main_partition().is_none_or(|main| !main.quorate)
        && files
            .filter_map(|file| file.text.as_deref())
            .any(|it| with_braces_restored(it).is_some())
}

/// A repair that the operator has planned is safer than the manual one.
fn offer(WaitingRepair { nodes, repairs, command }: &WaitingRepair, problem: &mut Problem) {
    let is_on_its_nodes = problem.subject.node.as_ref().is_none_or(|node| nodes.contains(node));
    if repairs(problem.code) && is_on_its_nodes {
        problem.set_steps(vec![Step::new("approve the repair with ", command.clone())]);
    }
}
