//! Converts the steps of a problem.

use pvecm_core::reason::{Means, Precondition, Step};

use crate::limited;
use crate::problem::{Problem, ProblemStep};

impl From<&Step> for ProblemStep {
    fn from(step: &Step) -> Self {
        let list = |texts: &[String]| texts.iter().take(64).map(|text| limited(text)).collect();
        let preconditions =
            step.preconditions.iter().take(8).map(|it| it.name().to_owned()).collect();
        let stored = Self { preconditions, text: limited(&step.words), ..Self::default() };
        match &step.means {
            Means::Command(words) => Self { command: list(words), ..stored },
            Means::Shell { command, nodes } => {
                Self { shell_command: Some(limited(command)), nodes: list(nodes), ..stored }
            }
            in_words => Self { text: limited(&format!("{}{in_words}", step.words)), ..stored },
        }
    }
}

impl Problem {
    /// The next step as data.
    pub fn next_steps(&self) -> Vec<Step> {
        let steps: Option<Vec<_>> = self.steps.iter().map(|stored| self.step(stored)).collect();
        // Show the sentence if there are no steps, or if one has an unknown precondition.
        let steps = steps.filter(|steps| !steps.is_empty() || self.next.is_empty());
        steps.unwrap_or_else(|| vec![Step::new(&self.next, Means::Manual)])
    }

    /// `None` if a precondition is unknown.
    fn step(&self, stored: &ProblemStep) -> Option<Step> {
        let means = match stored.shell_command.clone() {
            Some(command) => Means::Shell { command, nodes: stored.nodes.clone() },
            None if stored.command.is_empty() => Means::Manual,
            None => Means::Command(stored.command.clone()),
        };
        let disk = Precondition::WritableDisk(self.node.clone().unwrap_or_default());
        let known = [Precondition::Quorum, Precondition::NoRunningChange, disk];
        let mut step = Step::new(&stored.text, means);
        for name in &stored.preconditions {
            step.preconditions.push(known.iter().find(|it| it.name() == name)?.clone());
        }
        Some(step)
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::health::{self, Code, Subject};

    use super::*;

    fn stored(steps: Vec<Step>) -> Problem {
        let subject = Subject { node: Some("n3".to_owned()), ..Subject::default() };
        let mut found = health::Problem::new(Code::CorosyncStopped, subject, "").then("any words");
        found.steps = steps;
        Problem::from(&found)
    }

    #[test]
    fn steps_pass_through_a_status_whatever_its_sentence_says() {
        let shell = Means::Shell { command: "true".to_owned(), nodes: vec!["n3".to_owned()] };
        let mut steps = vec![
            Step::new("a", Means::command("repair prod")),
            Step::new("b", shell),
            Step::new("c", Means::Manual),
        ];
        steps[0].preconditions = vec![Precondition::Quorum, Precondition::NoRunningChange];
        steps[1].preconditions = vec![Precondition::WritableDisk("n3".to_owned())];
        assert_eq!(health::Problem::from(&stored(steps.clone())).steps, steps);
    }

    #[test]
    fn a_command_is_not_offered_without_a_precondition_of_a_later_release() {
        let mut problem = stored(vec![Step::new("", Means::command("repair prod"))]);
        problem.steps[0].preconditions.push("Daylight".to_owned());
        assert_eq!(problem.next_steps(), [Step::new("any words", Means::Manual)]);
    }
}
