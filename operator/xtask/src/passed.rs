//! Records what has passed in `cargo xtask test`, so that `--resume` can leave it out.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;

use anyhow::{Context as _, Result};

/// A file with one line for each step and scenario that has passed. Its first line identifies the
/// sources and options for which that holds. Each line is written at once, because a run may be killed.
#[derive(Debug)]
pub struct Passed {
    file: File,
    earlier: BTreeSet<String>,
}

impl Passed {
    /// Starts an empty record.
    pub fn start(path: &Path, key: &str) -> Result<Self> {
        let mut file =
            File::create(path).with_context(|| format!("cannot write {}", path.display()))?;
        writeln!(file, "{key}")?;
        Ok(Self { file, earlier: BTreeSet::new() })
    }

    /// Continues the record if it has this key, and otherwise starts an empty one.
    pub fn resume(path: &Path, key: &str) -> Result<Self> {
        let text = fs::read_to_string(path).unwrap_or_default();
        let mut lines = text.lines();
        if lines.next() != Some(key) {
            eprintln!("xtask: no earlier run had these sources and options, so everything runs");
            return Self::start(path, key);
        }
        let earlier: BTreeSet<String> = lines.map(str::to_owned).collect();
        eprintln!("xtask: leaving out {} steps and scenarios that have passed", earlier.len());
        Ok(Self { file: File::options().append(true).open(path)?, earlier })
    }

    /// The names of everything that passed before this run.
    pub fn earlier(&self) -> impl Iterator<Item = &str> {
        self.earlier.iter().map(String::as_str)
    }

    /// Records a step or a scenario.
    pub fn add(&self, name: &str) -> Result<()> {
        // A single write keeps the lines of concurrent steps apart.
        Ok((&self.file).write_all(format!("{name}\n").as_bytes())?)
    }

    /// Runs a step unless it passed before, and records its success.
    pub fn once(&self, name: &str, work: impl FnOnce() -> Result<()>) -> Result<()> {
        if self.earlier.contains(name) {
            return Ok(());
        }
        work()?;
        self.add(name)
    }
}

#[cfg(test)]
mod tests {
    use anyhow::bail;

    use super::*;

    /// Leaves a record in which `lints` has passed and `seeds` has failed.
    fn interrupted_run(path: &Path) {
        let first = Passed::start(path, "key").unwrap();
        first.once("lints", || Ok(())).unwrap();
        first.once("seeds", || bail!("a seed failed")).unwrap_err();
    }

    fn repeated_steps(passed: &Passed) -> Vec<&'static str> {
        let mut repeated = Vec::new();
        for name in ["lints", "seeds"] {
            let work = || {
                repeated.push(name);
                Ok(())
            };
            passed.once(name, work).unwrap();
        }
        repeated
    }

    #[test]
    fn a_resumed_run_repeats_only_what_has_not_passed() {
        let file = tempfile::NamedTempFile::new().unwrap();
        interrupted_run(file.path());
        assert_eq!(repeated_steps(&Passed::resume(file.path(), "key").unwrap()), ["seeds"]);
        assert!(repeated_steps(&Passed::resume(file.path(), "key").unwrap()).is_empty());
    }

    #[test]
    fn other_sources_or_a_new_run_repeat_everything() {
        let file = tempfile::NamedTempFile::new().unwrap();
        interrupted_run(file.path());
        assert_eq!(repeated_steps(&Passed::resume(file.path(), "other").unwrap()).len(), 2);
        assert_eq!(repeated_steps(&Passed::start(file.path(), "other").unwrap()).len(), 2);
    }
}
