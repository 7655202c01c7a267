//! Works on hosts through the system's `ssh`, with the user's configuration, keys and known hosts.
//!
//! A [`Session`] is one login that lasts for the whole command, so `ssh` asks for a password at
//! most once per host. `remote.sh` is the host's side. The script, the package and the token all
//! travel on standard input.

mod error;
mod facts;
mod session;

use std::fmt;
use std::str::FromStr;

pub use self::error::SshError;
pub use self::facts::{Enrolled, Facts, Installed, Prompt, QnetdCertificates, Reach, Upload};
pub use self::session::{Session, cluster_trust};

/// A host as `ssh` takes it: `HOST`, `USER@HOST` or an `ssh://` URL. The default user is root.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Destination {
    text: String,
    /// The user gave only a name, which may be that of an enrolled host.
    is_bare: bool,
}

/// An argument that `ssh` would not read as a host.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a host such as pve1, root@192.0.2.1 or ssh://root@pve1:2222")]
pub struct InvalidDestination;

impl Destination {
    const LOCAL: &str = "localhost";

    /// This machine, on which the commands run without `ssh`.
    pub fn local() -> Self {
        Self { text: Self::LOCAL.to_owned(), is_bare: false }
    }

    /// Root on a host whose name or address was reported by a host, not typed by the user.
    pub fn root_at(host: &str) -> Result<Self, InvalidDestination> {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || ".:-".contains(c);
        if !host.chars().all(is_plain) {
            return Err(InvalidDestination);
        }
        format!("root@{host}").parse()
    }

    /// The name, if the user gave nothing else.
    pub fn bare_name(&self) -> Option<&str> {
        self.text.strip_prefix("root@").filter(|_| self.is_bare)
    }

    /// The name or address, if the user is root and the port is the usual one.
    fn host(&self) -> Option<&str> {
        self.text.strip_prefix("root@")
    }

    fn is_local(&self) -> bool {
        self.text == Self::LOCAL
    }
}

impl FromStr for Destination {
    type Err = InvalidDestination;

    fn from_str(text: &str) -> Result<Self, InvalidDestination> {
        let host = text.rsplit('@').next().unwrap_or_default();
        let is_option = text.starts_with('-') || host.starts_with('-');
        if host.is_empty() || is_option || !text.chars().all(|c| c.is_ascii_graphic()) {
            return Err(InvalidDestination);
        }
        let is_bare = !text.contains(['@', '/']);
        let text = match text.strip_prefix("ssh://") {
            _ if text.contains('@') || text == Self::LOCAL => text.to_owned(),
            Some(rest) => format!("ssh://root@{rest}"),
            None => format!("root@{text}"),
        };
        Ok(Self { text, is_bare })
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_user_is_root() {
        for (typed, used) in [
            ("pve1", "root@pve1"),
            ("toor@pve1", "toor@pve1"),
            ("fd00::1", "root@fd00::1"),
            ("ssh://pve1:2222", "ssh://root@pve1:2222"),
        ] {
            assert_eq!(typed.parse::<Destination>().unwrap().to_string(), used);
        }
    }

    #[test]
    fn only_plain_localhost_is_used_without_ssh() {
        assert!("localhost".parse::<Destination>().unwrap().is_local());
        assert!(!"root@localhost".parse::<Destination>().unwrap().is_local());
        assert!(!Destination::root_at("localhost").unwrap().is_local());
    }

    #[test]
    fn options_and_shell_syntax_are_not_hosts() {
        for typed in ["", "root@", "-v", "root@-v", "pve1 true", "pve1\n"] {
            assert_eq!(typed.parse::<Destination>(), Err(InvalidDestination), "{typed}");
        }
        for reported in ["", "-v", "a@b", "$(true)"] {
            assert_eq!(Destination::root_at(reported), Err(InvalidDestination), "{reported}");
        }
    }
}
