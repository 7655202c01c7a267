//! A host that is reached only over SSH.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result};

use super::Shell;
use crate::command;

/// A login must not ask, and must notice a host that has lost its power. A shared connection would
/// outlive the host's reboot.
const OPTIONS: [&str; 8] = [
    "BatchMode=yes",
    "ConnectTimeout=10",
    "ServerAliveInterval=5",
    "ServerAliveCountMax=12",
    "ControlPath=none",
    "ForwardAgent=no",
    "ClearAllForwardings=yes",
    "RequestTTY=no",
];
/// Ends a command that hangs. It is longer than the product's own time limits.
const TIME_LIMIT: &str = "40m";

/// A host at an SSH destination.
#[derive(Clone, Debug)]
pub struct SshHost {
    /// The name that steps use for it.
    pub role: String,
    /// The destination, as ssh takes it.
    pub destination: String,
    /// The file that replaces ssh's usual configuration.
    pub config: Option<PathBuf>,
}

impl Shell for SshHost {
    fn name(&self) -> &str {
        &self.role
    }

    fn command(&self, argv: &[&str]) -> Result<Command> {
        let path = format!("PATH={}", command::PATH);
        let prefix = ["env", &path, "LC_ALL=C.UTF-8", "timeout", TIME_LIMIT];
        let line = shlex::try_join(prefix.iter().chain(argv).copied())
            .context("a command has a zero byte")?;
        let mut ssh = Command::new("ssh");
        if let Some(config) = &self.config {
            ssh.arg("-F").arg(config);
        }
        ssh.args(OPTIONS.iter().flat_map(|option| ["-o", option]));
        ssh.args(["--", &self.destination, &line]);
        Ok(ssh)
    }
}
