//! Leaves the server's package on the nodes, so that any of them can replace a server on a node (ADR 32).

use std::path::Path;

use anyhow::{Context as _, ensure};
use tokio::process::Command;

use super::{progress, remark};
use crate::output::{note, waiting_for};
use crate::provision::ssh::{Facts, Session};

/// Prints the package that is installed on this machine.
const REPACK: &str = "/usr/lib/pvecm-server/repack";
const RETRY: &str = "to try again, run `kubectl pvecm host upgrade`";

/// Whether this machine has the package, and the host lacks this version. The plugin is a part of it.
pub fn is_missing(host: &Facts) -> bool {
    Path::new(REPACK).exists() && host.spare_version.as_deref() != Some(env!("CARGO_PKG_VERSION"))
}

/// Copies to one node at a time, because corosync may share the network. The cluster works without the
/// copies, so a failure is only reported.
pub async fn copy_to(nodes: Vec<&mut Session>) {
    if nodes.is_empty() {
        return;
    }
    let package = match waiting_for("the server's package to be packed", repack()).await {
        Ok(package) => package,
        Err(error) => {
            return note(format!("cannot copy the server's package: {error:#}; {RETRY}"));
        }
    };
    for session in nodes {
        let name = session.facts.hostname.clone();
        progress(&name, "storing the server's package, in case the server's node fails");
        let refusal = session.store_spare(&package).await;
        if let Some(cause) = refusal.unwrap_or_else(|error| Some(error.to_string())) {
            remark(name, format!("the server's package is not stored: {cause}; {RETRY}"));
        }
    }
}

async fn repack() -> anyhow::Result<Vec<u8>> {
    let done = Command::new(REPACK).output().await;
    let done = done.with_context(|| format!("cannot start {REPACK}"))?;
    ensure!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr).trim());
    Ok(done.stdout)
}
