//! Turns the problems of a cluster into findings.

use super::finding::{Findings, Kind};
use crate::health::{Code, Effect, Problem, Severity};
use crate::ids::NodeName;

/// `renamed` has the nodes whose wrong host name is already a finding.
pub(super) fn add(problems: &[Problem], renamed: &[NodeName], found: &mut Findings) {
    let is_known = |problem: &&Problem| {
        matches!(problem.code, Code::NodeRenamed | Code::NotEnrolled)
            && renamed.iter().any(|name| problem.subject.concerns(name.as_str()))
    };
    for problem in problems.iter().filter(|problem| !is_known(problem)) {
        found.add(kind(problem), problem.to_string());
    }
}

fn kind(problem: &Problem) -> Kind {
    let differences = [Code::ConfigDiffers, Code::ConfigNotLoaded, Code::AuthkeyDiffers];
    let is_unknown =
        [Code::AgentSilent, Code::NotEnrolled, Code::DuplicateIdentity].contains(&problem.code);
    let is_down = matches!(problem.code.effect(), Effect::Absence | Effect::Files)
        && problem.code != Code::NodeAway;
    if differences.contains(&problem.code) {
        Kind::Difference
    } else if is_unknown || is_down || problem.severity == Severity::Critical {
        Kind::Refusal
    } else {
        Kind::Risk
    }
}
