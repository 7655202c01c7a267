//! The effective configuration of sshd. `sshd -T` resolves `Include` and `Match`, so no file is
//! parsed here.

use std::fs;
use std::net::IpAddr;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

use pvecm_core::situation::join_requirements::{RootLoginRefusal, root_login_refusal};

/// sshd rewrites its PID file at each start and reload. That covers files that are included from
/// other directories.
const WATCHED: [&str; 3] = ["/etc/ssh/sshd_config", "/etc/ssh/sshd_config.d", "/run/sshd.pid"];
/// Bounds the number of processes for one check.
const MAX_ADDRESSES: usize = 16;

/// Caches whether sshd refuses root's key. An idle agent starts no process, so `sshd -T` runs again
/// only after one of its inputs has changed.
#[derive(Debug, Default)]
pub(super) struct RootLogin(Mutex<Option<(Inputs, Option<RootLoginRefusal>)>>);

#[derive(Debug, PartialEq, Eq)]
struct Inputs {
    modified: [Option<SystemTime>; 3],
    addresses: Vec<IpAddr>,
}

impl RootLogin {
    /// Why sshd refuses root's key. The host's own addresses stand in for the other nodes, which
    /// share its networks.
    pub fn refusal(&self, addresses: Vec<IpAddr>) -> Option<RootLoginRefusal> {
        let modified = WATCHED.map(|path| fs::metadata(path).and_then(|file| file.modified()).ok());
        self.check(Inputs { modified, addresses }, effective_config)
    }

    fn check(
        &self,
        inputs: Inputs,
        config: impl Fn(IpAddr) -> Option<String>,
    ) -> Option<RootLoginRefusal> {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, refusal)) = last.as_ref().filter(|(checked, _)| *checked == inputs) {
            return refusal.clone();
        }
        // A `Match Address` block may admit root on the cluster's network alone, so one accepted
        // address is enough.
        let addresses = inputs.addresses.iter().take(MAX_ADDRESSES);
        let refusals: Option<Vec<_>> =
            addresses.map(|address| root_login_refusal(&config(*address)?)).collect();
        let refusal = refusals.and_then(|refusals| refusals.into_iter().next());
        *last = Some((inputs, refusal.clone()));
        refusal
    }
}

/// The settings for a login of root from this address. `None` if sshd is missing or fails.
fn effective_config(from: IpAddr) -> Option<String> {
    let sshd = Some(Path::new("/usr/sbin/sshd")).filter(|sshd| sshd.exists())?;
    let connection = format!("user=root,host={from},addr={from},laddr={from},lport=22");
    let mut command = Command::new("timeout");
    command.arg("2").arg(sshd).args(["-T", "-C", &connection]).stdin(Stdio::null());
    let output = command.output().ok()?;
    if !output.status.success() {
        let error = String::from_utf8_lossy(&output.stderr);
        tracing::warn!(error = error.trim(), "`sshd -T` failed, so root's login is not checked");
        return None;
    }
    String::from_utf8(output.stdout).ok()
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    fn inputs(modified: Option<SystemTime>) -> Inputs {
        let addresses = ["192.0.2.1", "10.0.0.1"].map(|address| address.parse().unwrap());
        Inputs { modified: [modified; 3], addresses: addresses.to_vec() }
    }

    #[test]
    fn root_is_refused_only_if_sshd_refuses_it_on_every_network() {
        let check = |outside: Option<&str>, inside: Option<&str>| {
            let config = |from: IpAddr| {
                let value = if from.to_string() == "10.0.0.1" { inside } else { outside };
                value.map(|value| format!("permitrootlogin {value}\n"))
            };
            RootLogin::default().check(inputs(None), config)
        };
        assert!(check(Some("no"), Some("no")).unwrap().cause.contains("`PermitRootLogin no`"));
        assert_eq!(check(Some("no"), Some("yes")), None);
        assert_eq!(check(None, None), None, "a failure of sshd -T is not a refusal");
    }

    #[test]
    fn sshd_runs_again_only_after_a_change() {
        let login = RootLogin::default();
        let runs = Cell::new(0);
        let config = |_| {
            runs.set(runs.get() + 1);
            Some("permitrootlogin yes\n".to_owned())
        };
        for (modified, expected) in [(None, 1), (None, 1), (Some(SystemTime::UNIX_EPOCH), 2)] {
            assert_eq!(login.check(inputs(modified), config), None);
            assert_eq!(runs.get(), expected);
        }
    }
}
