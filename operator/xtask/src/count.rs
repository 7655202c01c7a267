//! Runs cargo's test runners, and counts their results for the final summary line.

use std::fmt;
use std::io::{BufRead as _, BufReader, Read, Write, stderr, stdout};
use std::process::{Command, Stdio};
use std::thread;

use anyhow::{Context as _, Result, ensure};

/// The totals of the test runners.
#[derive(Debug, Default)]
pub struct Count {
    /// Tests that the runner reports as ok, including those that returned early.
    ok: u64,
    failed: u64,
    /// Tests that returned early for lack of a prerequisite. The runner cannot report them as
    /// skipped.
    returned_early: u64,
    /// Tests that were not started for lack of a prerequisite.
    pub not_started: u64,
    /// Tests marked `#[ignore]`, which belong to `cargo xtask test --all`.
    pub ignored: u64,
    /// The messages of failed scenarios, and the names of all failed tests.
    failures: Vec<String>,
}

/// The prefix of the line that a test prints when it skips itself for lack of a prerequisite.
const SKIPPED: &str = "skipped: ";

/// The number of lines of a failure that are repeated at the end.
const LINES_OF_A_FAILURE: usize = 80;

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.failures.iter().try_for_each(|failure| writeln!(f, "{failure}"))?;
        write!(
            f,
            "{} passed, {} failed",
            self.ok.saturating_sub(self.returned_early),
            self.failed
        )?;
        match self.returned_early + self.not_started {
            0 => Ok(()),
            skipped => write!(f, ", {skipped} skipped"),
        }
    }
}

impl Count {
    /// Runs cargo's test runner, forwards its output and counts the results.
    pub fn add(&mut self, cargo: &mut Command) -> Result<()> {
        let mut child = cargo.stdout(Stdio::piped()).spawn().context("cannot start cargo")?;
        let output = child.stdout.take().context("cargo's standard output is not piped")?;
        let errors = child.stderr.take().map(|errors| thread::spawn(|| forward(errors, stderr())));
        let mut lines = Vec::new();
        for line in BufReader::new(output).lines() {
            let line = line.context("cannot read cargo's output")?;
            self.read(&line);
            writeln!(stdout(), "{line}")?;
            lines.push(line);
        }
        let done = child.wait().context("cannot wait for cargo")?;
        let failures = errors.and_then(|errors| errors.join().ok()).unwrap_or_default();
        if !done.success() {
            self.failures.extend(failures);
            self.failures.extend(failed_tests(&lines).map(|name| format!("failed: {name}")));
        }
        ensure!(done.success(), "{cargo:?} failed");
        Ok(())
    }

    /// Adds the totals of runners that ran at the same time.
    pub fn include(&mut self, other: Self) {
        let Self { ok, failed, returned_early, not_started, ignored, failures } = other;
        self.ok += ok;
        self.failed += failed;
        self.returned_early += returned_early;
        self.not_started += not_started;
        self.ignored += ignored;
        self.failures.extend(failures);
    }

    /// Counts a line such as `test result: ok. 3 passed; 0 failed; 1 ignored; ...`.
    fn read(&mut self, line: &str) {
        self.returned_early += u64::from(line.starts_with(SKIPPED));
        let Some((_, totals)) = line.split_once("test result: ") else { return };
        for part in totals.split(['.', ';']) {
            let mut words = part.split_whitespace();
            let (Some(number), Some(what)) = (words.next(), words.next()) else { continue };
            let Ok(number) = number.parse::<u64>() else { continue };
            match what {
                "passed" => self.ok += number,
                "failed" => self.failed += number,
                "ignored" => self.ignored += number,
                _ => {}
            }
        }
    }
}

/// The names that a test runner lists under `failures:`. A scenario's error does not name it.
fn failed_tests(lines: &[String]) -> impl Iterator<Item = &str> {
    let lists = lines.split(|line| line == "failures:").skip(1);
    lists.flat_map(|list| list.iter().map_while(|line| line.strip_prefix("    ")))
}

/// Forwards the tests' standard error and returns the failure messages. They are repeated with the
/// totals, because thousands of lines may follow a failure, and a CI service may keep only the last.
fn forward(errors: impl Read, mut to: impl Write) -> Vec<String> {
    let mut failures: Vec<String> = Vec::new();
    for line in BufReader::new(errors).lines().map_while(Result::ok) {
        let _ = writeln!(to, "{line}");
        match failures.last_mut() {
            _ if line.starts_with("Error: ") => failures.push(line),
            Some(failure) if failure.lines().count() < LINES_OF_A_FAILURE => {
                failure.push('\n');
                failure.push_str(&line);
            }
            _ => {}
        }
    }
    failures
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_messages_are_repeated_at_the_end() {
        let errors = format!(
            "Compiling\nError: n1 lost quorum\n\nCaused by:\n  0: x\n{}",
            "y\n".repeat(LINES_OF_A_FAILURE)
        );
        let errors = format!("{errors}Error: late\n");
        let mut forwarded = Vec::new();
        let failures = forward(errors.as_bytes(), &mut forwarded);
        assert_eq!(String::from_utf8(forwarded).unwrap(), errors);
        assert_eq!(failures.len(), 2);
        assert!(failures[0].starts_with("Error: n1 lost quorum\n\nCaused by:"), "{failures:?}");
        assert_eq!(failures[0].lines().count(), LINES_OF_A_FAILURE);
        assert_eq!(failures[1], "Error: late");
    }

    #[test]
    fn the_totals_follow_the_failure_of_an_earlier_runner() {
        let mut count = Count::default();
        let mut run =
            |script| count.add(Command::new("sh").args(["-c", script]).stderr(Stdio::piped()));
        run("echo 'Error: sample 1' >&2; exit 101").unwrap_err();
        run("echo 'Error: sample 2' >&2").unwrap();
        assert_eq!(count.to_string(), "Error: sample 1\n0 passed, 0 failed");
    }

    #[test]
    fn the_totals_name_the_failed_tests() {
        let output = r"    x\nfailures:\n\n    y\nfailures:\n    sample::a\n    sample::b\n\n";
        let mut count = Count::default();
        let script = format!("printf '{output}'; exit 101");
        count.add(Command::new("sh").args(["-c", &script])).unwrap_err();
        assert_eq!(count.to_string(), "failed: sample::a\nfailed: sample::b\n0 passed, 0 failed");
    }

    #[test]
    fn the_closing_line_of_a_test_runner_is_counted() {
        let mut count = Count::default();
        count.read("test result: ok. 12 passed; 0 failed; 3 ignored; 0 measured; 1 filtered out");
        count.read("test result: FAILED. 1 passed; 2 failed; 0 ignored; 0 measured");
        count.read("test something ... ok");
        assert_eq!((count.to_string().as_str(), count.ignored), ("13 passed, 2 failed", 3));
    }

    #[test]
    fn a_test_that_lacks_its_prerequisite_is_skipped_and_not_passed() {
        let mut count = Count { not_started: 4, ..Count::default() };
        count.read("skipped: verdicts needs /usr/sbin/corosync");
        count.read("test result: ok. 3 passed; 0 failed; 0 ignored");
        assert_eq!(count.to_string(), "2 passed, 0 failed, 5 skipped");
    }
}
