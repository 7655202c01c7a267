//! What any daemon has to say about its own failure.

use super::facts::{HostFacts, Program, ProgramFault, UnitState};
use crate::health::evidence::quote_errors;
use crate::reason::STEP;
use crate::reason::code::Code;
use crate::situation::problem::{Problem, Subject};

/// systemd refuses to start a unit that has just failed several times.
pub(super) fn start_command(unit: &str) -> String {
    format!("systemctl reset-failed {unit}; systemctl start {unit}")
}

impl UnitState {
    /// How its last run failed, with its last errors.
    pub fn quoted_failure(&self) -> Option<String> {
        let failure = self.failure.as_ref()?;
        let errors = quote_errors(&self.log);
        Some(if errors.is_empty() {
            failure.clone()
        } else {
            format!("{failure} and logged: {errors}")
        })
    }

    /// Adds the unit's evidence to a problem, and makes the command that starts it the next step.
    pub(super) fn explain(&self, facts: &HostFacts<'_>, problem: Problem, start: &str) -> Problem {
        let mut sentences = Vec::from_iter(self.quoted_failure().map(|it| format!("It {it}.")));
        for (unit, state) in &self.failed_needs {
            sentences
                .extend(state.quoted_failure().map(|it| format!("It needs {unit}, which {it}.")));
        }
        if sentences.is_empty() {
            sentences.push("It was stopped, and did not fail.".to_owned());
        }
        let evidence = format!("{} {}", problem.evidence, sentences.join(" "));
        let problem = problem.because(evidence.trim_start());
        if self.log.is_empty() && self.failed_needs.is_empty() {
            return problem.then_run(start);
        }
        let next = format!("remove the cause that the log names, and then run {STEP}");
        problem.then_use(next, [facts.shell(start)])
    }
}

/// The problem of a daemon whose program would not start.
pub(super) fn broken_package(facts: &HostFacts<'_>, program: Program) -> Option<Problem> {
    let fault = facts.inspection.program_faults.get(&program)?;
    let node = facts.name();
    let name = program.name();
    let unit = program.unit();
    let headline = format!("{name} cannot start on {node}");
    let problem = Problem::new(Code::PackageBroken, Subject::node(node).part(unit), headline);
    let start = start_command(unit);
    Some(match fault {
        ProgramFault::Missing => problem
            .because(format!("The program {name} is not installed."))
            .then_run(&format!("apt install --reinstall {} && {start}", program.package())),
        ProgramFault::NotExecutable(path) => problem
            .because(format!("{path} is not executable."))
            .then_run(&format!("chmod 755 {path} && {start}")),
        ProgramFault::LacksLibrary(library) => {
            problem.because(format!("The program lacks the library {library}.")).then_use(
                format!("reinstall the package of {library}, and then run {STEP}"),
                [facts.shell(&start)],
            )
        }
    })
}
