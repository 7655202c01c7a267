//! Checks that the reference pages match the CRDs and the help texts, and that the examples in the
//! documentation are valid.

#![expect(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a test ends at the first thing that goes wrong"
)]

mod examples;
mod kinds;
mod reasons;

use std::fs;
use std::path::{Path, PathBuf};

fn docs_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../operator/docs")
}

/// Compares a page with its generated contents. With `UPDATE_GUIDE` set, rewrites the page instead.
fn check_page(page: &str, generated: &str) {
    let path = docs_dir().join(page);
    if std::env::var_os("UPDATE_GUIDE").is_some() {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, generated).unwrap();
        return;
    }
    let stored = fs::read_to_string(&path).unwrap_or_default();
    assert!(stored == generated, "{page} is outdated: run this test with UPDATE_GUIDE set");
}

/// Formats a table cell: one line, with the column separator escaped.
fn cell(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ").replace('|', "\\|")
}
