//! The report of an acceptance run: one Markdown file that can be made public.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result};
use regex_lite::Regex;

use super::plan::{Planned, Work};
use super::survey::Survey;
use crate::command;
use crate::operator::repository;

/// The run reads no secret on purpose, but a daemon's journal or a command's error may quote one.
const SECRETS: [&str; 4] = [
    r"(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?(-----END [A-Z ]*PRIVATE KEY-----|$)",
    // Tokens, keys and tickets. A path has dots or shorter parts.
    r"[A-Za-z0-9+_=-]{40,}[A-Za-z0-9+/._=-]*",
    r#"(?i)(password|passphrase|secret|token)"?(=|: *)\S+"#,
    // The password in a URL.
    r"://[^/\s:@]+:[^/\s@]+@",
];

pub enum Outcome {
    NotRun,
    Skipped(&'static str),
    /// It has begun. The report keeps this if the run is interrupted.
    Interrupted,
    Passed {
        time: Duration,
    },
    Failed {
        time: Duration,
        evidence: String,
    },
}

pub struct Report {
    file: PathBuf,
    versions: String,
    steps: Vec<(String, Outcome)>,
}

impl Report {
    /// Fails if the package cannot be read.
    pub fn new(file: PathBuf, package: &Path, survey: &Survey, steps: &[Planned]) -> Result<Self> {
        let mut show = Command::new("dpkg-deb");
        let package = command::run(show.arg("--show").arg(package))?.replace('\t', " ");
        let mut git = Command::new("git");
        git.current_dir(repository()).args(["describe", "--always", "--dirty"]);
        let source = command::run(&mut git).unwrap_or_else(|_| "an unknown commit".to_owned());
        let versions = format!(
            "- {}, with the steps of {}, on {}\n{}",
            package.trim(),
            source.trim(),
            jiff::Timestamp::now().strftime("%F"),
            survey.describe()
        );
        let outcome = |step: &Planned| match step.work {
            Work::Skip(lack) => Outcome::Skipped(lack),
            Work::Install | Work::Run(_) | Work::Remove => Outcome::NotRun,
        };
        let steps = steps.iter().map(|step| (step.name.clone(), outcome(step))).collect();
        Ok(Self { file, versions, steps })
    }

    pub fn file(&self) -> &Path {
        &self.file
    }

    /// Records the outcome of a step, and writes the file.
    pub fn set(&mut self, index: usize, outcome: Outcome) -> Result<()> {
        self.steps[index].1 = outcome;
        fs::write(&self.file, self.render()?)
            .with_context(|| format!("cannot write the report to {}", self.file.display()))
    }

    pub fn summary(&self) -> String {
        let count = |is: fn(&Outcome) -> bool| self.steps.iter().filter(|it| is(&it.1)).count();
        let passed = count(|it| matches!(it, Outcome::Passed { .. }));
        let skipped = count(|it| matches!(it, Outcome::Skipped(_)));
        let mut steps = self.steps.iter();
        let last = steps.find(|it| !matches!(it.1, Outcome::Passed { .. } | Outcome::Skipped(_)));
        let verdict = match last {
            None => "No step has failed.".to_owned(),
            Some((name, Outcome::Failed { .. })) => format!("The step `{name}` has failed."),
            Some((name, _)) => format!("The run has not ended. It stopped at the step `{name}`."),
        };
        format!("{verdict} Steps: {}. Passed: {passed}. Skipped: {skipped}.", self.steps.len())
    }

    fn render(&self) -> Result<String> {
        let mut text = format!(
            "# Acceptance run of pvecm-operator\n\n{}\n\n{}\n\
             | Step | Result | Seconds |\n|---|---|--:|\n",
            self.summary(),
            self.versions
        );
        let mut failure = String::new();
        for (name, outcome) in &self.steps {
            let _ = match outcome {
                Outcome::NotRun => writeln!(text, "| {name} | not run | |"),
                Outcome::Skipped(lack) => writeln!(text, "| {name} | skipped: needs {lack} | |"),
                Outcome::Interrupted => writeln!(text, "| {name} | interrupted | |"),
                Outcome::Passed { time } => {
                    writeln!(text, "| {name} | passed | {} |", time.as_secs())
                }
                Outcome::Failed { time, evidence } => {
                    let evidence = without_secrets(evidence)?;
                    failure = format!("\n## Evidence of `{name}`\n\n````text\n{evidence}\n````\n");
                    writeln!(text, "| {name} | **failed** | {} |", time.as_secs())
                }
            };
        }
        Ok(text + &failure)
    }
}

fn without_secrets(text: &str) -> Result<String> {
    let secret = Regex::new(&SECRETS.map(|pattern| format!("(?:{pattern})")).join("|"))?;
    Ok(secret.replace_all(text, "[removed]").into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(outcomes: Vec<Outcome>) -> Report {
        let steps = outcomes.into_iter().zip(1..).map(|(it, number)| (format!("s{number}"), it));
        Report { file: PathBuf::new(), versions: String::new(), steps: steps.collect() }
    }

    const PASSED: Outcome = Outcome::Passed { time: Duration::ZERO };

    #[test]
    fn a_skipped_step_has_not_passed() {
        let summary = report(vec![PASSED, Outcome::Skipped("--witness")]).summary();
        assert_eq!(summary, "No step has failed. Steps: 2. Passed: 1. Skipped: 1.");
    }

    #[test]
    fn an_interrupted_run_is_no_success() {
        for second in [Outcome::Interrupted, Outcome::NotRun] {
            let summary = report(vec![PASSED, second]).summary();
            assert!(summary.starts_with("The run has not ended. It stopped at the step `s2`."));
        }
    }

    #[test]
    fn the_evidence_keeps_paths_and_loses_secrets() {
        let kept = "cannot read /etc/pve/nodes/pve1/qemu-server/100.conf";
        let evidence = format!(
            "{kept}\npassword=hunter2 \"token\": \"hunter3\" https://me:hunter4@proxy/\n\
             Bearer {}.hunter5.hunter6\n-----BEGIN OPENSSH PRIVATE KEY-----\nhunter7\n",
            "eyJh".repeat(10)
        );
        let text =
            report(vec![Outcome::Failed { time: Duration::ZERO, evidence }]).render().unwrap();
        assert!(text.contains(kept) && !text.contains("hunter"), "{text}");
    }
}
