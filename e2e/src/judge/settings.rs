//! Finds jobs and settings that have vanished, and secrets in a command's output.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};

use crate::hosts::Shell;

/// Prints each line of these files, after its file and its section. A rename edits the names of nodes.
const LIST_SETTINGS: &str = r#"cd /etc/pve; test -L local
    for file in jobs.cfg storage.cfg user.cfg; do
        [ ! -e $file ] || awk '/^[a-z]+: / { section = $0 }
            NF && $1 !~ /^nodes?$/ { print FILENAME ": " section ": " $0 }' $file
    done"#;

/// Prints the storages' passwords, and corosync's key in the two usual encodings.
const LIST_SECRETS: &str = r"cat /etc/pve/priv/storage/*.pw 2> /dev/null || true
    [ ! -e /etc/corosync/authkey ] || {
        head -c 24 /etc/corosync/authkey | base64
        head -c 24 /etc/corosync/authkey | od -An -tx1 -w24 | tr -d ' '
    }";

/// Parts of a private key, of a recovery sheet, of a host's token and of a login link.
const MARKS: [&str; 5] = ["PRIVATE KEY", "AGE-SECRET-KEY", " Line 1", "eyJhbGciOi", "token="];

fn record(directory: &Path, host: &dyn Shell) -> PathBuf {
    directory.join(format!("settings-{}.txt", host.name()))
}

/// Records the jobs, storages and users that a host has now. The judge then requires them on that host.
pub fn remember_settings(directory: &impl AsRef<Path>, host: &dyn Shell) -> Result<()> {
    Ok(fs::write(record(directory.as_ref(), host), host.sh(LIST_SETTINGS)?)?)
}

pub(super) fn compare(directory: &Path, host: &dyn Shell) -> Result<()> {
    let record = record(directory, host);
    if !record.exists() {
        return Ok(());
    }
    let before = fs::read_to_string(record)?;
    let now = host.sh(LIST_SETTINGS)?;
    let gone = &before.lines().collect::<BTreeSet<_>>() - &now.lines().collect();
    ensure!(gone.is_empty(), "these settings are gone: {gone:?}");
    Ok(())
}

/// Fails if a text has one of this host's secrets, or anything in the form of a key or token.
pub fn check_for_secrets(host: &dyn Shell, text: &str) -> Result<()> {
    let secrets = host.sh(LIST_SECRETS)?;
    let mut secrets = secrets.lines().filter(|line| !line.is_empty()).chain(MARKS);
    ensure!(!secrets.any(|secret| text.contains(secret)), "a secret was printed in:\n{text}");
    Ok(())
}
