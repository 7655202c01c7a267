//! Runs nextest, and counts its results for the final summary line.

use std::fmt;
use std::io::{self, BufRead as _, BufReader, Write as _, stdout};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};

/// The totals of several runs of nextest.
#[derive(Debug, Default)]
pub struct Count {
    /// Tests that nextest reports as passed, including those that returned early.
    ok: usize,
    failed: usize,
    /// Tests that returned early for lack of a prerequisite. nextest cannot report them as skipped.
    returned_early: usize,
    /// Tests that were not started for lack of a prerequisite.
    pub not_started: usize,
    /// The beginning of each failed test's errors, and the list of the failed tests. They are repeated
    /// with the totals, because thousands of lines may follow, and a CI service may keep only the last.
    failures: Vec<String>,
}

/// The prefix of the line that a test prints when it skips itself for lack of a prerequisite.
const SKIPPED: &str = "skipped: ";

/// The number of lines of a failure that are repeated at the end.
const LINES_OF_A_FAILURE: usize = 80;

impl fmt::Display for Count {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.failures.iter().try_for_each(|line| writeln!(f, "{line}"))?;
        let passed = self.ok.saturating_sub(self.returned_early);
        write!(f, "{passed} passed, {} failed", self.failed)?;
        match self.returned_early + self.not_started {
            0 => Ok(()),
            skipped => write!(f, ", {skipped} skipped"),
        }
    }
}

impl Count {
    /// Runs nextest, forwards its output and counts the results.
    pub fn add(&mut self, nextest: Command) -> Result<()> {
        self.add_and_report(nextest, |_| Ok(()))
    }

    /// Like [`Self::add`], and reports the name of each test that nextest prints as passed.
    pub fn add_and_report(
        &mut self,
        mut nextest: Command,
        report_passed: impl Fn(&str) -> Result<()>,
    ) -> Result<()> {
        let (output, writer) = io::pipe()?;
        nextest.stdout(writer.try_clone()?).stderr(writer);
        let mut child = nextest.spawn().context("cannot start nextest")?;
        // The command holds the pipe open.
        drop(nextest);
        let mut reader = Reader { count: self, lines_to_repeat: 0, has_failed: false };
        for line in BufReader::new(output).split(b'\n') {
            let line = line.context("cannot read nextest's output")?;
            let line = String::from_utf8_lossy(&line);
            writeln!(stdout(), "{line}")?;
            if let Some(name) = reader.read(&line) {
                report_passed(name)?;
            }
        }
        let status = child.wait().context("cannot wait for nextest")?;
        ensure!(status.success(), "tests have failed or could not run (nextest: {status})");
        Ok(())
    }

    /// Adds the totals of runs at the same time.
    pub fn include(&mut self, other: Self) {
        let Self { ok, failed, returned_early, not_started, failures } = other;
        self.ok += ok;
        self.failed += failed;
        self.returned_early += returned_early;
        self.not_started += not_started;
        self.failures.extend(failures);
    }
}

/// Follows the output of one run.
struct Reader<'count> {
    count: &'count mut Count,
    lines_to_repeat: usize,
    /// Whether the output is that of a failed test.
    has_failed: bool,
}

impl Reader<'_> {
    /// Returns a test's name if the line says that it has passed.
    fn read<'line>(&mut self, line: &'line str) -> Option<&'line str> {
        match status(line) {
            Some(("Summary", totals)) => self.read_totals(totals),
            // A test that leaves a process behind has passed too.
            Some(("PASS" | "LEAK", test)) => {
                (self.has_failed, self.lines_to_repeat) = (false, 0);
                return test.rsplit(' ').next();
            }
            Some(("SLOW", _)) => {}
            Some(_failure) => {
                (self.has_failed, self.lines_to_repeat) = (true, 0);
                self.count.failures.push(line.to_owned());
            }
            None => self.read_output(line),
        }
        None
    }

    /// Reads `5 tests run: 4 passed (1 slow), 1 failed, 7 skipped`. Whatever ran and did not pass has failed.
    fn read_totals(&mut self, totals: &str) {
        let number = |text: &str| text.split([' ', '/']).next()?.parse::<usize>().ok();
        let (ran, results) = totals.split_once(": ").unwrap_or_default();
        let passed = number(results).unwrap_or_default();
        self.count.ok += passed;
        self.count.failed += number(ran).unwrap_or_default().saturating_sub(passed);
        self.lines_to_repeat = 0;
    }

    fn read_output(&mut self, line: &str) {
        self.count.returned_early += usize::from(line.starts_with(SKIPPED));
        if self.has_failed && line == "── stderr ──" {
            self.lines_to_repeat = LINES_OF_A_FAILURE;
        } else if self.lines_to_repeat > 0 {
            self.lines_to_repeat -= 1;
            self.count.failures.push(line.to_owned());
        }
    }
}

/// Splits a line such as `    PASS [  12.345s] (1/7) pvecm-scenarios::scenarios drift::reverts` into its
/// first word and what follows the duration. nextest aligns that word to the right of twelve columns.
fn status(line: &str) -> Option<(&str, &str)> {
    let (word, rest) = line.split_at_checked(12)?;
    let (duration, rest) = rest.strip_prefix(" [")?.split_once("s] ")?;
    let is_duration = duration.trim_start_matches([' ', '>']).parse::<f64>().is_ok();
    is_duration.then_some((word.trim_start(), rest))
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    const OUTPUT: &str = "\
────────────
        PASS [  41.020s] (1/4) pvecm-scenarios::scenarios sample::first
── stderr ──
lab: a remark
        SLOW [>600.000s] (───) pvecm-scenarios::scenarios sample::second
        FAIL [ 612.300s] (2/4) pvecm-scenarios::scenarios sample::second
── stdout ──
running 1 test
── stderr ──
Error: n1 lost quorum
        LEAK [   9.000s] (3/4) pvecm-scenarios::scenarios sample::third
skipped: sample::third: the hosts' glibc is too old
     Summary [ 700.000s] 3/4 tests run: 2 passed (1 slow, 1 leaky), 1 failed, 7 skipped
";

    /// A stand-in for nextest.
    fn printing(output: &str, code: u8) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", &format!("printf %s \"$0\" >&2; exit {code}"), output]);
        command
    }

    #[test]
    fn passed_tests_are_reported_and_a_failure_is_repeated_with_the_totals() {
        let mut count = Count::default();
        let passed = RefCell::new(Vec::new());
        let report = |name: &str| {
            passed.borrow_mut().push(name.to_owned());
            Ok(())
        };
        count.add_and_report(printing(OUTPUT, 100), report).unwrap_err();
        assert_eq!(passed.into_inner(), ["sample::first", "sample::third"]);
        count
            .add(printing("     Summary [   1.000s] 1 test run: 1 passed, 0 skipped\n", 0))
            .unwrap();
        let expected = "        FAIL [ 612.300s] (2/4) pvecm-scenarios::scenarios sample::second\n\
                        Error: n1 lost quorum\n2 passed, 1 failed, 1 skipped";
        assert_eq!(count.to_string(), expected);
    }

    #[test]
    fn only_the_beginning_of_a_long_failure_is_repeated() {
        let journal = "Error: n1 lost quorum\n".repeat(2 * LINES_OF_A_FAILURE);
        let mut count = Count::default();
        count.add(printing(&OUTPUT.replace("Error: n1 lost quorum\n", &journal), 100)).unwrap_err();
        assert_eq!(count.failures.len(), 1 + LINES_OF_A_FAILURE);
    }
}
