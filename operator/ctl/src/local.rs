//! Runs a command's program on this machine.

use std::env;
use std::ffi::OsString;
use std::fs::File;
use std::io::ErrorKind;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use anyhow::anyhow;
use pvecm_core::node::succession::REPLACEMENT_STEPS;
use pvecm_core::reason::Program;

use crate::commands::Target;

const SERVER_KUBECONFIG: &str = "/etc/pvecm-server/admin.kubeconfig";
/// The server's package contains that of the agent.
const AGENT_PACKAGE: &str = "/usr/share/pvecm-server/pvecm-agent.deb";

const fn program(target: Target) -> &'static str {
    match target {
        Target::Agent => "pvecm-agent",
        Target::Plugin => "kubectl-pvecm",
        Target::Server => "pvecm-server",
        Target::Kubectl => "kubectl",
    }
}

/// Whether the program is in the PATH.
pub fn is_installed(target: Target) -> bool {
    let path = env::var_os("PATH").unwrap_or_default();
    env::split_paths(&path).any(|directory| directory.join(program(target)).is_file())
}

/// Replaces this process, and returns only if that fails.
pub fn exec(target: Target, arguments: &[OsString]) -> anyhow::Error {
    let name = program(target);
    let mut command = Command::new(name);
    // A program's usage and advice have the name under which it was started.
    match target {
        Target::Agent | Target::Plugin => command.arg0(Program::Front.name()),
        Target::Server => command.arg0(format!("{} server", Program::Front)),
        Target::Kubectl => &mut command,
    };
    // Root's own kubeconfig may be that of another Kubernetes.
    if env::var_os("KUBECONFIG").is_none() && File::open(SERVER_KUBECONFIG).is_ok() {
        command.env("KUBECONFIG", SERVER_KUBECONFIG);
    }
    let error = command.args(arguments).exec();
    match (error.kind(), target) {
        (ErrorKind::NotFound, Target::Agent) if Path::new(AGENT_PACKAGE).exists() => {
            anyhow!("this machine has no agent; on a node, run `apt install {AGENT_PACKAGE}` first")
        }
        (ErrorKind::NotFound, Target::Agent) => {
            anyhow!("this machine has no agent; run the command on a node")
        }
        (ErrorKind::NotFound, _) => {
            anyhow!("the server's node has no {name}. {REPLACEMENT_STEPS}")
        }
        _ => anyhow!("cannot start {name}: {error}"),
    }
}
