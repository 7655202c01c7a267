//! Test support for the compatibility promise in `operator/docs/compatibility.md`.
//!
//! `stored/` has files that earlier versions wrote, and `names/` has lists of the public names that
//! they had. A test collects the names that the present code generates, with the functions of
//! [`names`], and calls [`assert_kept`].

pub mod advice;
pub mod names;
pub mod reference;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// The previous version, which is also the name of its directory in `stored/`.
pub const PREVIOUS: &str = "e0d7b3d4";

const FIRST: &str = "c930d4d";
const SECOND: &str = "485d7cfc";
const THIRD: &str = "d7d065f0";
const FOURTH: &str = "071cf263";
const FIFTH: &str = "85b297fa";

/// The versions whose directory in `stored/` has the agent's files and messages.
pub const RELEASES: [&str; 6] = [FIRST, SECOND, THIRD, FOURTH, FIFTH, PREVIOUS];

/// The versions whose directory in `stored/` also has the files of host edits, a bulletin and a
/// catalog.
pub const HOST_EDIT_RELEASES: [&str; 4] = [THIRD, FOURTH, FIFTH, PREVIOUS];

/// The versions whose directory in `stored/` also has the history of /etc/pve, the boot records, the
/// announcements, the files about a server on a node, the earlier specs and the web logins.
pub const HISTORY_RELEASES: [&str; 3] = [FOURTH, FIFTH, PREVIOUS];

/// The versions whose directory in `stored/` also has an outside copy, a node's saved files, and the
/// announcements about those, about guests and about failed trials.
pub const COPY_RELEASES: [&str; 2] = [FIFTH, PREVIOUS];

/// The versions whose directory in `stored/` also has a sheet with lines to type, the files of a
/// restore, the hosts' memory and the records of a maintenance. Their outside copy is of a cluster.
pub const MEMORY_RELEASES: [&str; 1] = [PREVIOUS];

/// The versions whose directory in `stored/` has the files of the standalone server.
pub const SERVER_RELEASES: [&str; 5] = [SECOND, THIRD, FOURTH, FIFTH, PREVIOUS];

/// Every version that has a directory in `stored/`, the oldest first. API objects outlive several
/// upgrades.
pub const VERSIONS: [&str; 7] = ["8a54704", FIRST, SECOND, THIRD, FOURTH, FIFTH, PREVIOUS];

/// If this variable is set, [`assert_kept`] adds the present names to the list. It never removes
/// one.
const RECORD: &str = "PVECM_RECORD_NAMES";

/// The path of a file that a version wrote.
pub fn stored_path(version: &str, file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("stored").join(version).join(file)
}

/// The content of a file that a version wrote.
pub fn stored(version: &str, file: &str) -> String {
    read(&stored_path(version, file))
}

/// The names in `names/LIST.txt`.
pub fn listed(list: &str) -> BTreeSet<String> {
    read(&list_path(list)).lines().map(str::to_owned).collect()
}

/// Asserts that every name in `names/LIST.txt` is among the present names. Additional names are
/// allowed.
#[track_caller]
pub fn assert_kept(list: &str, present: impl IntoIterator<Item = String>) {
    let present: BTreeSet<String> = present.into_iter().collect();
    let mut promised = listed(list);
    if std::env::var_os(RECORD).is_some() {
        promised.extend(present.iter().cloned());
        let lines: Vec<&str> = promised.iter().map(String::as_str).collect();
        fs::write(list_path(list), lines.join("\n") + "\n").expect("the list is writable");
    }
    assert!(!promised.is_empty(), "operator/compat/names/{list}.txt is empty");
    let missing: Vec<&str> = promised.difference(&present).map(String::as_str).collect();
    assert!(
        missing.is_empty(),
        "these entries of operator/compat/names/{list}.txt no longer exist. Users depend on them, \
         so restore them in the code (operator/docs/compatibility.md):\n{}",
        missing.join("\n")
    );
}

/// Asserts that a file of the repository has this content. With `UPDATE_GUIDE` set, writes it first.
#[track_caller]
pub fn assert_generated(file: &str, generated: &[u8]) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(file);
    if std::env::var_os("UPDATE_GUIDE").is_some() {
        fs::write(&path, generated).expect("the file is writable");
    }
    let is_current = fs::read(&path).is_ok_and(|committed| committed == generated);
    assert!(is_current, "{file} is outdated; run this test with UPDATE_GUIDE set");
}

fn list_path(list: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("names/{list}.txt"))
}

fn read(path: &Path) -> String {
    let content = fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()));
    content.expect("the file is checked in")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic(expected = "\nGET /ready")]
    fn a_missing_name_fails_and_is_named() {
        let present = listed("routes").into_iter().filter(|name| name != "GET /ready");
        assert_kept("routes", present);
    }
}
