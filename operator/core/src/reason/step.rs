//! What an administrator can do next. It stays data until a terminal, the page or a mail prints it.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::cure::Cure;
use super::program::Program;
use crate::ids::text::shell;

/// Marks the place of a [`Means`] in the template of [`Step::fill`].
pub const STEP: char = '\u{fffc}';

/// One step of an advice. A list of steps prints as one sentence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// What has to hold before this step and those after it.
    pub preconditions: Vec<Precondition>,
    /// The words before the means. A manual step has only these.
    pub words: String,
    /// How the step is taken.
    pub means: Means,
}

/// How a step is taken.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Means {
    /// An edit of a spec.
    Edit(Cure),
    /// One of our commands, as typed after the program's name. The administrator fills in the words
    /// in capitals.
    Command(Vec<String>),
    /// A shell command.
    Shell {
        /// The command line.
        command: String,
        /// The nodes on which to run it. Empty if any member will do.
        nodes: Vec<String>,
    },
    /// Work that only the step's words describe.
    Manual,
}

/// A state without which a step would fail or do harm.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Precondition {
    /// The cluster has quorum.
    Quorum,
    /// The disk of this node is writable.
    WritableDisk(String),
    /// No change makes progress.
    NoRunningChange,
}

impl Step {
    /// A step without a precondition.
    pub fn new(words: impl Into<String>, means: Means) -> Self {
        Self { preconditions: Vec::new(), words: words.into(), means }
    }

    /// Puts each means in the place of one [`STEP`], as `format!` does with its arguments.
    pub fn fill(template: &str, means: impl IntoIterator<Item = impl Into<Means>>) -> Vec<Self> {
        let mut means = means.into_iter();
        let mut steps = Vec::new();
        for words in template.split(STEP) {
            let means = means.next().map_or(Means::Manual, Into::into);
            if !words.is_empty() || means != Means::Manual {
                steps.push(Self::new(words, means));
            }
        }
        steps
    }

    /// Like [`Self::fill`], where a command needs its verb as an edit has one.
    pub(super) fn fill_with_verbs(
        template: &str,
        means: impl IntoIterator<Item = impl Into<Means>>,
    ) -> Vec<Self> {
        let mut steps = Self::fill(template, means);
        for step in &mut steps {
            if matches!(step.means, Means::Command(_) | Means::Shell { .. }) {
                step.words.push_str("run ");
            }
        }
        steps
    }

    /// The wording of these steps in a status.
    pub fn sentence(steps: &[Self]) -> String {
        steps.iter().map(Self::to_string).collect()
    }

    /// The step as an entry of `cures` in the JSON output. `None` for a manual step.
    pub fn cure(&self) -> Option<Cure> {
        let (command, nodes) = match &self.means {
            Means::Edit(edit) => return Some(edit.clone()),
            Means::Manual => return None,
            Means::Command(words) => (command_line(words), [].as_slice()),
            Means::Shell { command, nodes } => (command.clone(), nodes.as_slice()),
        };
        Some(Cure::Run { command, hosts: nodes.iter().filter_map(|it| it.parse().ok()).collect() })
    }
}

impl Means {
    /// One of our commands, such as `link add NETWORK`.
    pub fn command(words: impl AsRef<str>) -> Self {
        Self::Command(words.as_ref().split_whitespace().map(str::to_owned).collect())
    }

    /// Whether it is our command with this first word.
    pub fn is_command(&self, name: &str) -> bool {
        matches!(self, Self::Command(words) if words.first().is_some_and(|first| first == name))
    }
}

impl Precondition {
    /// Its name in a status.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Quorum => "Quorum",
            Self::WritableDisk(_) => "WritableDisk",
            Self::NoRunningChange => "NoRunningChange",
        }
    }
}

/// A status is read with kubectl, so it names the plugin.
fn command_line(words: &[String]) -> String {
    format!("{} {}", Program::Plugin, shell::line(words))
}

impl From<Cure> for Means {
    fn from(cure: Cure) -> Self {
        let Cure::Run { command, hosts } = cure else { return Self::Edit(cure) };
        Self::Shell { command, nodes: hosts.iter().map(ToString::to_string).collect() }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for precondition in &self.preconditions {
            write!(f, "{precondition}")?;
        }
        write!(f, "{}{}", self.words, self.means)
    }
}

impl fmt::Display for Means {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Edit(edit) => write!(f, "{edit}"),
            Self::Command(words) => write!(f, "`{}`", command_line(words)),
            Self::Shell { command, nodes } if nodes.is_empty() => {
                write!(f, "`{command}` on a member")
            }
            Self::Shell { command, nodes } => write!(f, "`{command}` on {}", nodes.join(", ")),
            Self::Manual => Ok(()),
        }
    }
}

impl fmt::Display for Precondition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Quorum => f.write_str("first bring quorum back. Then "),
            Self::WritableDisk(node) => {
                write!(f, "first make the disk of {node} writable again. Then ")
            }
            Self::NoRunningChange => f.write_str(
                "wait while the running change makes progress, because it may have caused this. \
                 Otherwise ",
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reason::Field;

    #[test]
    fn a_template_becomes_steps_that_print_as_its_sentence() {
        let edit = Field::of_cluster("networks").choose();
        let means = [Means::command("link add NETWORK"), edit.clone().into()];
        let mut steps = Step::fill(&format!("use {STEP}, or {STEP} first"), means.clone());
        let found: Vec<_> = steps.iter().map(|step| &step.means).collect();
        assert_eq!(found, [&means[0], &Means::Edit(edit.clone()), &Means::Manual]);

        let run = Cure::Run { command: "kubectl pvecm link add NETWORK".into(), hosts: vec![] };
        assert_eq!(steps.iter().filter_map(Step::cure).collect::<Vec<_>>(), [run, edit]);

        steps[0].preconditions.push(Precondition::Quorum);
        assert_eq!(
            Step::sentence(&steps),
            "first bring quorum back. Then use `kubectl pvecm link add NETWORK`, or set \
             `spec.networks` first"
        );
        let sent = serde_json::to_string(&steps).unwrap();
        assert_eq!(serde_json::from_str::<Vec<Step>>(&sent).unwrap(), steps);
    }
}
