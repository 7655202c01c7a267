//! Makes ssh trust the host key that Proxmox VE has on record for a node (facts/pve.md 1.3).

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use tempfile::NamedTempFile;

/// Proxmox VE ignores root's own list, so that may have an outdated key, which ssh would prefer.
pub const WITHOUT_USERS_KEYS: &str = "-oUserKnownHostsFile=/dev/null";
/// Before Proxmox VE 8.2, this file has the keys of all nodes.
const ALL_KEYS: &str = "/etc/pve/priv/known_hosts";
const READ_WITHIN: Duration = Duration::from_secs(3);
/// The agent first waits for pmxcfs too.
const HISTORY_WITHIN: Duration = Duration::from_secs(30);

/// A program has neither printed anything nor ended in time.
#[derive(Debug)]
pub(crate) struct Hangs;

/// The file with a node's key. It does not exist before Proxmox VE 8.2, or while /etc/pve is down.
pub fn file_of(node: &str) -> PathBuf {
    format!("/etc/pve/nodes/{node}/ssh_known_hosts").into()
}

/// The options of ssh that trust only the key in this file. Without a file, ssh looks the node's
/// name up in its usual lists.
pub fn options(node: &str, file: Option<&Path>) -> Vec<String> {
    let mut options = vec![format!("-oHostKeyAlias={node}")];
    if let Some(file) = file {
        // ssh never writes to the global file.
        options.push(format!("-oGlobalKnownHostsFile={}", file.display()));
        options.push(WITHOUT_USERS_KEYS.to_owned());
    }
    options
}

/// A copy of a node's key from /etc/pve, or else from the agent's history of it. Fails if /etc/pve
/// hangs and the history has none, because ssh's usual list may be a link into /etc/pve.
pub(crate) fn copy_of(node: &str) -> Result<Option<NamedTempFile>, Hangs> {
    let own = file_of(node);
    let present = output_of(Command::new("cat").arg(&own), READ_WITHIN);
    if matches!(present, Ok(Some(_))) {
        return present;
    }
    for path in [own.as_path(), Path::new(ALL_KEYS)] {
        let mut agent = Command::new("pvecm-agent");
        agent.args(["files", "show", "--at", "0s"]).arg(path);
        if let Ok(Some(copy)) = output_of(&mut agent, HISTORY_WITHIN) {
            return Ok(Some(copy));
        }
    }
    present
}

/// The output of a program that prints it with one write, or `None` if it prints nothing.
///
/// A process that waits for pmxcfs may be impossible to kill. So this one never touches /etc/pve,
/// shares no stream with the program, and does not wait for its end.
fn output_of(program: &mut Command, limit: Duration) -> Result<Option<NamedTempFile>, Hangs> {
    // The disk may be the reason why /etc/pve is down.
    let file = NamedTempFile::with_prefix_in("pvecmctl-", "/run").or_else(|_| NamedTempFile::new());
    let started = file.and_then(|file| {
        let child =
            program.stdin(Stdio::null()).stdout(file.reopen()?).stderr(Stdio::null()).spawn()?;
        Ok((file, child))
    });
    let Ok((file, mut child)) = started else { return Ok(None) };
    let deadline = Instant::now() + limit;
    while Instant::now() < deadline {
        let has_ended = !matches!(child.try_wait(), Ok(None));
        let has_output = file.as_file().metadata().is_ok_and(|it| it.len() > 0);
        if has_ended || has_output {
            return Ok(has_output.then_some(file));
        }
        sleep(Duration::from_millis(5));
    }
    let _has_ended_meanwhile = child.kill();
    Err(Hangs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clusters_key_replaces_the_users_only_if_it_is_there() {
        let global = "-oGlobalKnownHostsFile=/key";
        let with_key = options("n1", Some(Path::new("/key")));
        assert_eq!(with_key, ["-oHostKeyAlias=n1", global, WITHOUT_USERS_KEYS]);
        assert_eq!(options("n1", None), ["-oHostKeyAlias=n1"]);
    }

    #[test]
    fn a_program_that_hangs_before_or_after_its_output_is_not_waited_for() {
        let run = |script: &str, seconds| {
            output_of(Command::new("sh").args(["-c", script]), Duration::from_secs(seconds))
        };
        let file = run("echo key; exec sleep 5", 60).unwrap().unwrap();
        assert_eq!(std::fs::read_to_string(file).unwrap(), "key\n");
        assert!(run("exit 1", 60).unwrap().is_none());
        assert!(run("exec sleep 60", 1).is_err());
    }
}
