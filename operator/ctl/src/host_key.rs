//! Makes ssh trust the host key that Proxmox VE has on record for a node (facts/pve.md 1.3).

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::NamedTempFile;

/// Proxmox VE ignores root's own list, so that may have an outdated key, which ssh would prefer.
pub const WITHOUT_USERS_KEYS: &str = "-oUserKnownHostsFile=/dev/null";

/// The file with a node's key. It does not exist before Proxmox VE 8.2, or while /etc/pve is down.
#[must_use]
pub fn file_of(node: &str) -> PathBuf {
    format!("/etc/pve/nodes/{node}/ssh_known_hosts").into()
}

/// The options of ssh that trust only the key in this file. Without the file, ssh looks the node's
/// name up in its usual lists.
#[must_use]
pub fn options(node: &str, file: &Path) -> Vec<String> {
    let mut options = vec![format!("-oHostKeyAlias={node}")];
    if file.is_file() {
        // ssh never writes to the global file.
        options.push(format!("-oGlobalKnownHostsFile={}", file.display()));
        options.push(WITHOUT_USERS_KEYS.to_owned());
    }
    options
}

/// A copy of a node's key from the agent's history of /etc/pve, if /etc/pve does not have it now.
pub(crate) fn from_history(node: &str) -> Option<NamedTempFile> {
    let own = file_of(node);
    if own.is_file() {
        return None;
    }
    // Before Proxmox VE 8.2, one file has the keys of all nodes.
    let keys = newest_version(&own).or_else(|| newest_version(Path::new("priv/known_hosts")))?;
    // The disk may be the reason why /etc/pve is down.
    let mut copy = NamedTempFile::with_prefix_in("pvecmctl-", "/run").ok()?;
    copy.write_all(&keys).ok()?;
    Some(copy)
}

fn newest_version(path: &Path) -> Option<Vec<u8>> {
    let mut agent = Command::new("pvecm-agent");
    let output = agent.args(["files", "show", "--at", "0s"]).arg(path).output().ok()?;
    output.status.success().then_some(output.stdout)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clusters_key_replaces_the_users_only_if_it_is_there() {
        let file = NamedTempFile::new().unwrap();
        let global = format!("-oGlobalKnownHostsFile={}", file.path().display());
        assert_eq!(options("n1", file.path()), ["-oHostKeyAlias=n1", &global, WITHOUT_USERS_KEYS]);
        assert_eq!(options("n1", &file.path().join("missing")), ["-oHostKeyAlias=n1"]);
    }
}
