//! Lists the repository's files, including those that are not committed yet.

use std::collections::BTreeMap;
use std::process::Command;

use anyhow::Result;
use pvecm_lab_tools::command;

use crate::cargo;

/// The hash of each file's content, by its path in the repository.
pub type Hashes = BTreeMap<String, String>;

/// Returns the paths of all regular files that Git does not ignore.
pub fn paths() -> Result<Vec<String>> {
    let listed = command::run(git().args(["ls-files", "-z", "-co", "--exclude-standard"]))?;
    let files = listed.split('\0').filter(|path| cargo::root().join(path).is_file());
    Ok(files.map(str::to_owned).collect())
}

/// Hashes the present content of these files.
pub fn hashes() -> Result<Hashes> {
    let paths = paths()?;
    let mut hash = git();
    hash.args(["hash-object", "--no-filters", "--stdin-paths"]);
    let hashes = command::run_with_input(&mut hash, paths.join("\n").as_bytes())?;
    Ok(paths.into_iter().zip(hashes.lines().map(str::to_owned)).collect())
}

fn git() -> Command {
    let mut git = Command::new("git");
    // In a CI container the tree belongs to another user.
    git.current_dir(cargo::root()).args(["-c", "safe.directory=*"]);
    git
}
