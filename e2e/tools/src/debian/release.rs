//! The Debian releases that a lab's hosts can run.

use std::process::Command;
use std::str::FromStr;
use std::{env, fmt, fs};

use anyhow::{Context, Result, bail};

use crate::command;

const VARIABLE: &str = "PVECM_DEBIAN";

/// A Debian release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Release {
    /// The base of Proxmox VE 8.
    Debian12,
    /// The base of Proxmox VE 9.
    Debian13,
}

impl Release {
    /// The release that `PVECM_DEBIAN` names, or else Debian 13.
    pub fn from_environment() -> Result<Self> {
        match env::var(VARIABLE).ok().filter(|name| !name.is_empty()) {
            Some(name) => name.parse().context(VARIABLE),
            None => Ok(Self::Debian13),
        }
    }

    /// Its code name.
    pub const fn suite(self) -> &'static str {
        match self {
            Self::Debian12 => "bookworm",
            Self::Debian13 => "trixie",
        }
    }

    /// Why its hosts cannot run the binaries that this machine builds. `None` if they can.
    pub fn incompatibility(self) -> Result<Option<String>> {
        self.incompatibility_with(&command::run(Command::new("getconf").arg("GNU_LIBC_VERSION"))?)
    }

    fn incompatibility_with(self, glibc: &str) -> Result<Option<String>> {
        let own = match self {
            Self::Debian12 => 36,
            Self::Debian13 => 41,
        };
        let minor = glibc.trim().split('.').nth(1).and_then(|minor| minor.parse::<u32>().ok());
        let minor = minor.with_context(|| format!("cannot read the glibc version `{glibc}`"))?;
        Ok((minor > own).then(|| {
            format!(
                "this machine builds binaries for glibc 2.{minor}, but {self} hosts have 2.{own}; \
                 run this on a {self} machine"
            )
        }))
    }
}

impl FromStr for Release {
    type Err = anyhow::Error;

    fn from_str(name: &str) -> Result<Self> {
        match name {
            "12" | "bookworm" => Ok(Self::Debian12),
            "13" | "trixie" => Ok(Self::Debian13),
            _ => bail!("the lab has no Debian release `{name}`; use bookworm or trixie"),
        }
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Debian12 => "Debian 12",
            Self::Debian13 => "Debian 13",
        })
    }
}

/// The code name of the machine's own release.
pub(super) fn of_machine() -> Result<String> {
    let text = fs::read_to_string("/etc/os-release").context("cannot read /etc/os-release")?;
    let name = text.lines().find_map(|line| line.strip_prefix("VERSION_CODENAME="));
    name.map(str::to_owned).context("/etc/os-release has no VERSION_CODENAME; the lab needs Debian")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_run_the_binaries_of_their_own_and_of_older_releases() {
        let why = |release: Release, glibc| release.incompatibility_with(glibc).unwrap();
        assert_eq!(why(Release::Debian12, "glibc 2.36\n"), None);
        assert_eq!(why(Release::Debian13, "glibc 2.36\n"), None);
        assert_eq!(why(Release::Debian13, "glibc 2.41\n"), None);
        let too_new = why(Release::Debian12, "glibc 2.41\n").unwrap();
        assert!(too_new.contains("glibc 2.41, but Debian 12 hosts have 2.36"), "{too_new}");
    }

    #[test]
    fn an_unknown_release_is_refused_with_the_known_ones() {
        assert_eq!("bookworm".parse::<Release>().unwrap(), Release::Debian12);
        let error = "sid".parse::<Release>().unwrap_err().to_string();
        assert!(error.ends_with("`sid`; use bookworm or trixie"), "{error}");
    }
}
