//! Extracts the sources of the previous release from the repository's history.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};

use crate::command;

/// The commit that this tree stays compatible with. It is built unchanged, so its agent reports the
/// version that the planner compares on real hosts. This tree has a higher version.
pub const COMMIT: &str = "e0d7b3d411c015204f499bded3caa057bda56ba7";

/// Extracts the commit's files, with the present time so that cargo reuses no crate of another
/// previous version.
pub fn check_out(source: &Path) -> Result<()> {
    let git = || {
        let mut git = Command::new("git");
        // The tree may belong to another user, as it does in a CI container.
        git.args(["-c", "safe.directory=*", "-C"])
            .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."));
        git
    };
    let known = command::output(git().args(["cat-file", "-e", &format!("{COMMIT}^{{commit}}")]))?;
    ensure!(
        known.success(),
        "the previous release is commit {COMMIT}, which is missing; use a Git clone, and run `git \
         fetch --unshallow` if it is shallow"
    );
    fs::create_dir_all(source)?;
    let archive = source.with_extension("tar");
    command::run(git().args(["archive", "--output"]).arg(&archive).arg(COMMIT))?;
    command::run(Command::new("tar").arg("-xmf").arg(&archive).arg("-C").arg(source))?;
    fs::remove_file(archive)?;
    Ok(())
}
