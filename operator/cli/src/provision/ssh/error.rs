//! The ways in which a session fails, each with its fix.

use std::io;

use super::Destination;

/// The exit code of `ssh` for its own errors. Any other code comes from the host.
const SSH_FAILED: i32 = 255;
/// apt prints its reasons last.
const LAST_LINES: usize = 8;

/// A failure of `ssh`, or of a command on the host.
#[derive(Debug, thiserror::Error)]
pub enum SshError {
    #[error("cannot start ssh: {0}; install the OpenSSH client")]
    Spawn(io::Error),
    #[error("ssh cannot resolve the name in {0}; check it, or use the host's address")]
    UnknownName(Destination),
    #[error("cannot reach {destination}: {cause}; check that the host is on, and its firewall")]
    Unreachable { destination: Destination, cause: String },
    #[error(
        "the host key of {0} has changed; if you expect that, run `ssh {0}`, which shows how to \
         remove the old key"
    )]
    HostKeyChanged(Destination),
    #[error("the host key of {0} is not known; run `ssh {0}` once and verify its fingerprint")]
    HostKeyUnknown(Destination),
    #[error(
        "the login as {0} was refused; add your key with `ssh-copy-id {0}`, and check \
         PermitRootLogin in the host's /etc/ssh/sshd_config"
    )]
    LoginRefused(Destination),
    #[error(
        "ssh has offered {0} too many keys; name one with `IdentityFile` and `IdentitiesOnly yes` in ~/.ssh/config"
    )]
    TooManyKeys(Destination),
    #[error("the user on {0} is not root; log in as root")]
    NotRoot(Destination),
    #[error("the connection to {destination} failed: {cause}")]
    Connection { destination: Destination, cause: String },
    #[error("cannot {action}: {cause}")]
    Command { action: &'static str, cause: String },
    #[error("cannot {action}: the host did not finish within {minutes} minutes")]
    Timeout { action: &'static str, minutes: u64 },
}

impl SshError {
    /// Explains why a session ended. OpenSSH has one exit code for all its errors, so its messages
    /// are the only way to tell them apart. It does not translate them.
    pub(super) fn of_exit(
        destination: Destination,
        action: &'static str,
        code: Option<i32>,
        stderr: &str,
    ) -> Self {
        let lines: Vec<_> = stderr.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
        let Some(last) = lines.last() else {
            let cause = "the session ended without a message".to_owned();
            return Self::Connection { destination, cause };
        };
        if code != Some(SSH_FAILED) {
            let cause = lines[lines.len().saturating_sub(LAST_LINES)..].join(" ");
            return Self::Command { action, cause };
        }
        if stderr.contains("REMOTE HOST IDENTIFICATION HAS CHANGED") {
            Self::HostKeyChanged(destination)
        } else if last.contains("Host key verification failed") {
            Self::HostKeyUnknown(destination)
        } else if stderr.contains("Too many authentication failures") {
            Self::TooManyKeys(destination)
        } else if stderr.contains("Permission denied (") {
            Self::LoginRefused(destination)
        } else if last.contains("Could not resolve hostname") {
            Self::UnknownName(destination)
        } else if let Some(cause) = last.strip_prefix("ssh: connect to ") {
            Self::Unreachable { destination, cause: cause.to_owned() }
        } else {
            Self::Connection {
                destination,
                cause: lines[lines.len().saturating_sub(2)..].join(" "),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(code: i32, stderr: &str) -> String {
        SshError::of_exit("n1".parse().unwrap(), "install", Some(code), stderr).to_string()
    }

    #[test]
    fn each_failure_of_ssh_has_its_own_message() {
        let changed = "@ WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! @\r\n\
                       Host key verification failed.\r\n";
        for (stderr, start) in [
            (changed, "the host key of root@n1 has changed"),
            ("Host key verification failed.\r\n", "the host key of root@n1 is not known"),
            ("root@n1: Permission denied (publickey).\r\n", "the login as root@n1 was refused"),
            (
                "Received disconnect: Too many authentication failures\r\nDisconnected\r\n",
                "ssh has offered root@n1 too many keys",
            ),
            (
                "ssh: connect to host jump port 22: refused\r\nConnection closed\r\n",
                "the connection to root@n1 failed: ssh: connect to host jump",
            ),
            ("ssh: Could not resolve hostname n1: unknown\r\n", "ssh cannot resolve the name"),
            (
                "ssh: connect to host n1 port 22: No route to host\r\n",
                "cannot reach root@n1: host n1 port 22: No route to host;",
            ),
            ("Welcome\nTimeout, server n1 not responding.\r\n", "the connection to root@n1 failed"),
        ] {
            let message = message(SSH_FAILED, stderr);
            assert!(message.starts_with(start), "{message}");
        }
    }

    #[test]
    fn a_failed_command_is_not_taken_for_a_failure_of_ssh() {
        let stderr = "1\n2\n3\n\n4\n5\n6\n7\n8\nPermission denied (13)\n";
        assert_eq!(message(1, stderr), "cannot install: 2 3 4 5 6 7 8 Permission denied (13)");
    }
}
