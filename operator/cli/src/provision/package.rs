//! The agent's Debian package.

use std::path::Path;

use anyhow::ensure;

use super::HostError;
use crate::input::Input;
use crate::provision::ssh::{Installed, Session, Upload};

/// Where the standalone server keeps the package.
const DEFAULT_PATH: &str = "/usr/share/pvecm-server/pvecm-agent.deb";

/// The flag that names the package.
#[derive(Debug, clap::Args)]
pub struct PackageArg {
    /// The agent's Debian package [default: /usr/share/pvecm-server/pvecm-agent.deb].
    #[arg(long, value_name = "FILE")]
    package: Option<Input>,
}

/// The contents of the package. Without one, only hosts that have the agent can be enrolled.
pub struct Package(Option<Vec<u8>>);

impl PackageArg {
    /// Whether the flag is on the command line.
    pub const fn is_given(&self) -> bool {
        self.package.is_some()
    }

    /// Reads the package. Only the default one may be missing.
    pub fn read(&self) -> anyhow::Result<Package> {
        let default = Path::new(DEFAULT_PATH).exists().then(|| Input::from(DEFAULT_PATH));
        let Some(file) = self.package.clone().or(default) else { return Ok(Package(None)) };
        let bytes = file.package()?;
        ensure!(bytes.starts_with(b"!<arch>\ndebian-binary"), "{file} is not a Debian package");
        Ok(Package(Some(bytes)))
    }
}

impl Package {
    /// Whether there is a package.
    pub const fn exists(&self) -> bool {
        self.0.is_some()
    }

    /// Uploads the package, and returns its version if the host has to install it.
    pub async fn needed_version(&self, session: &mut Session) -> Result<Option<String>, HostError> {
        if session.facts.agent_version.is_some() && !self.exists() {
            return Ok(None);
        }
        let upload = self.upload(session).await?;
        Ok(match upload.installed {
            Installed::Missing | Installed::Outdated => Some(upload.version),
            Installed::Same | Installed::Newer => None,
        })
    }

    /// Copies the package to a host and checks that it fits. The host's dpkg reads it, because
    /// this machine may have none.
    pub async fn upload(&self, session: &mut Session) -> Result<Upload, HostError> {
        let bytes = self.0.as_ref().ok_or(HostError::NoPackage)?;
        let host = session.facts.architecture.clone().ok_or(HostError::NotDebian)?;
        let upload = session.upload(bytes).await?;
        if upload.name != "pvecm-agent" {
            return Err(HostError::WrongPackage(upload.name));
        }
        if upload.architecture != host {
            return Err(HostError::WrongArchitecture { package: upload.architecture, host });
        }
        Ok(upload)
    }
}
