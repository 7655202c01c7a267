//! Runs commands as root on a host of any kind.

use std::process::Command;

use anyhow::{Context, Result};

use crate::command::{self, Output};

/// A host of the lab, or one that is reached over SSH.
pub trait Shell: Sync {
    /// The name that scenarios and steps use for the host, such as `n1`.
    fn name(&self) -> &str;

    /// Builds a command that runs `argv` on the host, in root's home directory.
    fn command(&self, argv: &[&str]) -> Result<Command>;

    /// Runs a command. A non-zero exit code is not an error; see [`Output::success`].
    fn exec(&self, argv: &[&str]) -> Result<Output> {
        command::output(&mut self.command(argv)?)
    }

    /// Runs a command and returns its standard output. Fails if the command fails.
    fn run(&self, argv: &[&str]) -> Result<String> {
        command::run(&mut self.command(argv)?).with_context(|| format!("on {}", self.name()))
    }

    /// Like [`Self::run`], for a shell script.
    fn sh(&self, script: &str) -> Result<String> {
        self.run(&["sh", "-ec", script])
    }

    /// Atomically writes a file, and creates its directory if needed.
    fn write_file(&self, path: &str, content: &[u8], mode: u32) -> Result<()> {
        let script = "mkdir -p \"$(dirname \"$1\")\" && t=$(mktemp \"$1.XXXXXX\") && cat > \"$t\" \
                      && chmod \"$2\" \"$t\" && mv \"$t\" \"$1\"";
        let mode = format!("{mode:o}");
        let mut command = self.command(&["sh", "-ec", script, "sh", path, &mode])?;
        command::run_with_input(&mut command, content)
            .map(drop)
            .with_context(|| format!("could not write {path} on {}", self.name()))
    }
}

impl<Inner: Shell + ?Sized> Shell for Box<Inner> {
    fn name(&self) -> &str {
        Inner::name(self)
    }

    fn command(&self, argv: &[&str]) -> Result<Command> {
        Inner::command(self, argv)
    }
}
