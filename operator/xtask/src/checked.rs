//! Remembers the state in which `cargo xtask check` last succeeded, so that the next run can leave out
//! what the edits since then cannot affect.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use anyhow::Result;

use crate::cargo;
use crate::nextest::Tests;
use crate::sources::Hashes;

/// The modification time of each test binary, by nextest's name for it.
type BuildTimes = BTreeMap<String, String>;

/// The sources and test binaries at one time.
#[derive(Debug, Default)]
pub struct Checked {
    sources: Hashes,
    binaries: BuildTimes,
}

impl Checked {
    /// The state of the last success. It is empty if there was none.
    pub fn last() -> Self {
        let stored = fs::read(path()).unwrap_or_default();
        let (sources, binaries) = serde_json::from_slice(&stored).unwrap_or_default();
        Self { sources, binaries }
    }

    /// The state with these sources, and the tests that were built from them.
    pub fn new(sources: Hashes, tests: &Tests) -> Result<Self> {
        let mut binaries = BuildTimes::new();
        for (name, path) in tests.binaries()? {
            let built = fs::metadata(path)?;
            binaries.insert(name, format!("{}.{}", built.mtime(), built.mtime_nsec()));
        }
        Ok(Self { sources, binaries })
    }

    /// Stores this state as that of the last success.
    pub fn save(&self) -> Result<()> {
        Ok(fs::write(path(), serde_json::to_vec(&(&self.sources, &self.binaries))?)?)
    }

    /// The edited Rust modules, if nothing else differs from this state. Cargo knows which tests
    /// a module affects. It does not know which tests read another file, or start a program.
    pub fn only_edited_modules<'now>(&self, now: &'now Hashes) -> Option<Vec<&'now str>> {
        let edited = now.iter().filter(|(path, hash)| self.sources.get(*path) != Some(hash));
        let edited: Vec<&str> = edited.map(|(path, _)| path.as_str()).collect();
        let mut deleted = self.sources.keys().filter(|path| !now.contains_key(*path));
        let only_modules =
            edited.iter().all(|path| is_module(path)) && deleted.all(|path| is_module(path));
        only_modules.then_some(edited)
    }

    /// The test binaries of this state that cargo has built since the earlier one.
    pub fn rebuilt_since(&self, earlier: &Self) -> Vec<&str> {
        let rebuilt =
            self.binaries.iter().filter(|(name, time)| earlier.binaries.get(*name) != Some(time));
        rebuilt.map(|(name, _)| name.as_str()).collect()
    }
}

fn is_module(path: &str) -> bool {
    let path = Path::new(path);
    path.extension().is_some_and(|extension| extension == "rs") && !path.ends_with("src/main.rs")
}

fn path() -> PathBuf {
    cargo::target().join("checked.json")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(entries: &[(&str, &str)]) -> BTreeMap<String, String> {
        entries.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn any_file_but_a_module_may_affect_every_test() {
        let module = "src/a.rs";
        let page = "guide.md";
        let program = "src/main.rs";
        let sources = map(&[(module, "1"), (page, "1"), (program, "1")]);
        let last = Checked { sources: sources.clone(), ..Checked::default() };
        assert_eq!(last.only_edited_modules(&sources), Some(vec![]));
        for (path, expected) in [(module, Some(vec![module])), (page, None), (program, None)] {
            let mut now = sources.clone();
            now.insert(path.to_owned(), "2".to_owned());
            assert_eq!(last.only_edited_modules(&now), expected, "{path} is edited");
            now.remove(path);
            assert_eq!(
                last.only_edited_modules(&now).is_some(),
                path == module,
                "{path} is deleted"
            );
        }
        assert_eq!(Checked::default().only_edited_modules(&sources), None);
    }

    #[test]
    fn new_and_rebuilt_binaries_are_tested() {
        let state = |binaries| Checked { binaries: map(binaries), ..Checked::default() };
        let earlier = state(&[("agent", "1.0"), ("core", "1.0")]);
        let now = state(&[("agent", "2.0"), ("core", "1.0"), ("new", "2.0")]);
        assert_eq!(now.rebuilt_since(&earlier), ["agent", "new"]);
    }
}
