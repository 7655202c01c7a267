//! The image's provenance, as an in-toto statement with an SLSA predicate.

use anyhow::Result;
use serde_json::{Value, json};

use crate::layout::hex;
use crate::{PACKAGE, stdout_of};

/// The source tree that the binary was built from.
#[derive(Debug)]
pub struct Tree {
    /// The commit.
    pub revision: String,
    /// The commit's time in RFC 3339 format, in the committer's time zone.
    pub committed: String,
    /// The tracked files with uncommitted changes. If there are any, the commit does not identify
    /// the source.
    changed: Vec<String>,
    lock: Vec<u8>,
    compiler: String,
}

impl Tree {
    /// Queries git and rustc.
    pub fn read() -> Result<Self> {
        let log = |format| stdout_of("git", &["log", "-1", format]);
        let changed = stdout_of("git", &["diff", "HEAD", "--name-only"])?;
        Ok(Self {
            revision: log("--format=%H")?,
            committed: log("--format=%cI")?,
            changed: changed.lines().map(str::to_owned).collect(),
            lock: std::fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/../../Cargo.lock"))?,
            compiler: stdout_of("rustc", &["--version"])?,
        })
    }
}

/// Builds the provenance statement of an image.
pub fn statement(digest: &str, target: &str, profile: &str, tree: &Tree) -> Value {
    json!({
        "_type": "https://in-toto.io/Statement/v1",
        "subject": [{"name": PACKAGE, "digest": {"sha256": digest}}],
        "predicateType": "https://slsa.dev/provenance/v1",
        "predicate": {
            "buildDefinition": {
                "buildType": "https://pvecm.io/build/cargo-xtask-image/v1",
                "externalParameters": {"target": target, "profile": profile},
                "internalParameters": {"changedSinceCommit": tree.changed},
                "resolvedDependencies": [
                    {"name": "source", "digest": {"gitCommit": tree.revision}},
                    {"name": "Cargo.lock", "digest": {"sha256": hex(&tree.lock)}},
                    {"name": "compiler", "annotations": {"version": tree.compiler}},
                ],
            },
            "runDetails": {
                "builder": {
                    "id": "https://pvecm.io/build/local",
                    "version": {PACKAGE: env!("CARGO_PKG_VERSION")},
                },
            },
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_statement_lists_commit_lock_file_and_uncommitted_files() {
        let tree = Tree {
            revision: "abc".to_owned(),
            committed: "2026-01-02T03:04:05Z".to_owned(),
            changed: vec!["README.md".to_owned()],
            lock: b"lock".to_vec(),
            compiler: "rustc 1".to_owned(),
        };
        let result = statement("12", "x86_64-unknown-linux-gnu", "release", &tree);
        assert_eq!(result["subject"][0]["digest"]["sha256"], "12");
        let build = &result["predicate"]["buildDefinition"];
        assert_eq!(build["resolvedDependencies"][0]["digest"]["gitCommit"], "abc");
        assert_eq!(build["resolvedDependencies"][1]["digest"]["sha256"], hex(b"lock"));
        assert_eq!(build["internalParameters"]["changedSinceCommit"], json!(["README.md"]));
    }
}
