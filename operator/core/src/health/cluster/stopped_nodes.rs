//! A cause hides its symptoms. Accepting it must not hide that a node does not work.

use super::view::{Cluster, Member};
use crate::reason::code::Effect;
use crate::situation::problem::Problem;

/// Marks the causes that stand for a node which is not in the cluster or has no /etc/pve.
pub(super) fn mark_causes(cluster: &Cluster<'_>, problems: &mut [Problem]) {
    let main = cluster.main_partition();
    for member in &cluster.members {
        let has_own_problem = problems
            .iter()
            .any(|it| !it.code.can_be_accepted() && it.subject.concerns(member.name()));
        let is_away = member.host.is_some_and(|(_, view)| view.absence.is_some());
        if has_own_problem || is_away {
            continue;
        }
        let is_missing = main.is_none_or(|main| !main.members.contains(&member.node.id));
        for problem in &mut *problems {
            problem.stops_node |= stands_for(problem, *member, is_missing);
        }
    }
}

fn stands_for(problem: &Problem, member: Member<'_>, is_missing: bool) -> bool {
    let (here, anywhere) = problem.code.symptoms();
    let hides = |effect| here.iter().chain(anywhere).any(|symptom| symptom.effect() == effect);
    let explains_absence = problem.code.effect() == Effect::Link || hides(Effect::Absence);
    let lacks_files = member.view.is_some_and(|view| !view.pmxcfs_writable);
    let is_its = problem.subject.node.is_none() || problem.subject.concerns(member.name());
    is_its && (is_missing && explains_absence || lacks_files && hides(Effect::Files))
}
