//! Keeps failed logins below the limit of fail2ban, which bans after five log lines in ten minutes.
//!
//! The count is in /run, so that it holds for `doctor` and across restarts of the agent.

use std::fs;
use std::path::PathBuf;
use std::time::UNIX_EPOCH;

use pvecm_core::health::trials::{Failure, Outcome};

const DIRECTORY: &str = "/run/pvecm-agent/refused-logins";
/// sshd logs some refusals twice.
const MOST: usize = 2;
/// fail2ban's ten minutes, and the longest login.
const WINDOW_SECS: u64 = 660;

/// The recent failed logins at one node. Each line has a time and an error.
pub(super) struct Refusals(PathBuf);

impl Refusals {
    pub fn of(node: &str) -> Self {
        Self(PathBuf::from(DIRECTORY).join(node))
    }

    /// Call for a node that bans no address, so that `doctor` and `try` do not repeat an old failure.
    pub fn forget(&self) {
        let _there_was_none = fs::remove_file(&self.0);
    }

    /// Logs in, unless that has failed too often. Then returns the last failure.
    pub fn limit(&self, log_in: impl FnOnce() -> Outcome) -> Outcome {
        self.limit_at(UNIX_EPOCH.elapsed().unwrap_or_default().as_secs(), log_in)
    }

    fn limit_at(&self, now_secs: u64, log_in: impl FnOnce() -> Outcome) -> Outcome {
        let text = fs::read_to_string(&self.0).unwrap_or_default();
        let is_recent = |(secs, _): &(&str, &str)| {
            secs.parse().is_ok_and(|secs: u64| now_secs.abs_diff(secs) < WINDOW_SECS)
        };
        let recent: Vec<_> =
            text.lines().filter_map(|it| it.split_once(' ')).filter(is_recent).collect();
        if let Some((_, error)) = recent.get(MOST - 1) {
            let note =
                "The login is repeated only twice in ten minutes, so that the node bans no other";
            return Err(Failure { error: format!("{error}. {note}"), ..Failure::of_ssh(error) });
        }
        let outcome = log_in();
        if let Some(failure) = outcome.as_ref().err().filter(|it| it.has_reached_daemon()) {
            let earlier: String =
                recent.iter().flat_map(|(secs, error)| [secs, " ", error, "\n"]).collect();
            let written = fs::create_dir_all(self.0.parent().unwrap_or(&self.0)).and_then(|()| {
                fs::write(&self.0, format!("{earlier}{now_secs} {}\n", failure.error))
            });
            if let Err(error) = written {
                tracing::warn!(%error, "cannot count a failed login");
            }
        }
        outcome
    }
}

#[cfg(test)]
mod tests {
    use pvecm_core::health::trials::Stop;

    use super::*;

    #[test]
    fn a_refused_login_is_made_twice_in_ten_minutes_and_an_unanswered_one_always() {
        let directory = tempfile::tempdir().unwrap();
        let made = |node: &str, error: &str, stop: Stop| {
            let refusals = Refusals(directory.path().join(node));
            let mut made = Vec::new();
            for secs in (0..900).step_by(100) {
                let outcome = refusals.limit_at(secs, || {
                    made.push(secs);
                    Err(Failure::of_ssh(error))
                });
                assert_eq!(outcome.unwrap_err().stop, stop);
            }
            made
        };
        assert_eq!(made("n2", "Permission denied (publickey)", Stop::Denied), [0, 100, 700, 800]);
        let silent = "ssh: connect to host n3 port 22: Connection timed out";
        assert_eq!(made("n3", silent, Stop::NoAnswer(22)).len(), 9);
    }
}
