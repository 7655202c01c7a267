//! The server's keys and certificates, in one directory that only root can read.
//!
//! A renewal replaces certificates and keeps their keys. Each file is therefore valid on its own
//! after a power cut, and agents that know an earlier certificate of the CA still trust the server.

mod profile;
#[cfg(test)]
mod tests;

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use rcgen::{Issuer, KeyPair, PublicKeyData as _};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use x509_cert::Certificate;
use x509_cert::der::{DecodePem as _, Encode as _};
use x509_cert::time::Time;

use crate::{Config, files, kubeconfig};
use profile::{Authority, DAY, Leaf};

/// Leaves a quarter of a year to notice that the renewal fails.
const RENEW_LEAF_DAYS: i32 = 90;
/// More than the lifetime of a leaf, so that no kubeconfig outlives the CA that it contains.
const RENEW_AUTHORITY_DAYS: i32 = 730;

/// Only a start renews the certificate of the page. The other certificates cause one every 275 days.
const RENEW_PAGE_DAYS: i32 = 300;

const TOKEN_KEY: &str = "service-accounts.key";
const TOKEN_PUBLIC_KEY: &str = "service-accounts.pub";
const MANAGER_KUBECONFIG: &str = "controller-manager.kubeconfig";

/// Why a key or certificate is not available.
#[derive(Debug, thiserror::Error)]
pub enum PkiError {
    /// A file cannot be read.
    #[error("cannot read {}", .0.display())]
    Read(PathBuf, #[source] io::Error),
    /// A file cannot be written.
    #[error("cannot write {}", .0.display())]
    Write(PathBuf, #[source] io::Error),
    /// A file does not contain the expected key or certificate.
    #[error("{} is damaged; restore a backup with `pvecmctl server restore FILE`", .0.display())]
    Damaged(PathBuf),
    /// A key on which the enrolled hosts depend is gone.
    #[error(
        "{} is missing, and a new key would lock out every host; restore a backup with \
         `pvecmctl server restore FILE`",
        .0.display()
    )]
    Lost(PathBuf),
    /// rcgen failed.
    #[error("cannot create a key or certificate")]
    Create(#[from] rcgen::Error),
}

/// The files on which enrolled hosts depend, in PEM. All others can be created again.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Identity {
    ca_certificate: String,
    ca_key: String,
    service_account_key: String,
}

impl std::fmt::Debug for Identity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Identity").finish_non_exhaustive()
    }
}

impl Identity {
    /// Whether both keys can be parsed, and the certificate belongs to the CA's key.
    pub fn is_valid(&self) -> bool {
        let certified = Certificate::from_pem(&self.ca_certificate)
            .and_then(|certificate| certificate.tbs_certificate.subject_public_key_info.to_der());
        let key = KeyPair::from_pem(&self.ca_key).map(|key| key.subject_public_key_info());
        certified.is_ok_and(|certified| key.is_ok_and(|key| key == certified))
            && KeyPair::from_pem(&self.service_account_key).is_ok()
    }
}

/// The directory with the keys and certificates.
#[derive(Debug, Clone)]
pub struct Pki {
    directory: PathBuf,
}

impl Pki {
    /// Creates a handle without touching the directory.
    pub fn at(directory: impl Into<PathBuf>) -> Self {
        Self { directory: directory.into() }
    }

    pub fn directory(&self) -> &Path {
        &self.directory
    }

    /// The path of a file in the directory.
    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.join(name)
    }

    /// Whether [`Self::issue`] has completed at least once.
    pub fn exists(&self) -> bool {
        self.path(MANAGER_KUBECONFIG).exists()
    }

    /// Creates the missing keys, renews the CAs if they are due, and issues all other certificates.
    pub fn issue(&self, config: &Config, now: Timestamp) -> Result<(), PkiError> {
        let _lock = self.lock()?;
        let token_key = self.permanent_key(TOKEN_KEY, TOKEN_PUBLIC_KEY)?;
        self.write(TOKEN_PUBLIC_KEY, &token_key.public_key_pem())?;
        for authority in Authority::ALL {
            let name = authority.name();
            let key = self.permanent_key(&format!("{name}.key"), &format!("{name}.crt"))?;
            if self.is_due(name, RENEW_AUTHORITY_DAYS, now) {
                let certificate = authority.params(now).self_signed(&key)?;
                self.write(&format!("{name}.crt"), &certificate.pem())?;
            }
        }
        for leaf in Leaf::ALL {
            let key = self.key_or_new(&format!("{}.key", leaf.name()))?;
            let issuer = self.issuer(leaf.authority(), now)?;
            let certificate = leaf.params(config, now)?.signed_by(&key, &issuer)?;
            self.write(&format!("{}.crt", leaf.name()), &certificate.pem())?;
        }
        // The garbage collector deletes objects of every kind, so a narrower role gains nothing.
        let user = "system:kube-controller-manager";
        let manager = self.portable_kubeconfig(&config.local_url(), user, now)?;
        self.write(MANAGER_KUBECONFIG, &manager.to_string())
    }

    /// Creates `page.crt` for this name or address, unless it has one that lasts. A browser warns again
    /// about every new certificate. It is self-signed, because the page could pose as the API server
    /// with one of the CA.
    pub fn issue_for_page(&self, host: &str, now: Timestamp) -> Result<(), PkiError> {
        let _lock = self.lock()?;
        let is_for_host = self.read("page.host").is_ok_and(|known| known == host);
        let has_key = self.path("page.key").exists();
        if is_for_host && has_key && !self.is_due("page", RENEW_PAGE_DAYS, now) {
            return Ok(());
        }
        let certificate = profile::page(host, now)?.self_signed(&self.key_or_new("page.key")?)?;
        self.write("page.crt", &certificate.pem())?;
        self.write("page.host", host)
    }

    /// The SHA-256 fingerprint of `page.crt`, as browsers show it.
    pub fn page_fingerprint(&self) -> Result<String, PkiError> {
        let damaged = |_| PkiError::Damaged(self.path("page.crt"));
        let certificate = Certificate::from_pem(self.read("page.crt")?).map_err(damaged)?;
        let digest = Sha256::digest(certificate.to_der().map_err(damaged)?);
        let bytes: Vec<_> = digest.iter().map(|byte| format!("{byte:02X}")).collect();
        Ok(bytes.join(":"))
    }

    /// Whether a certificate expires soon, is not valid yet, or cannot be read.
    pub fn needs_renewal(&self, now: Timestamp) -> bool {
        Authority::ALL.iter().any(|it| self.is_due(it.name(), RENEW_AUTHORITY_DAYS, now))
            || Leaf::ALL.iter().any(|it| self.is_due(it.name(), RENEW_LEAF_DAYS, now))
    }

    /// Returns the time at which the first certificate expires.
    pub fn expiry(&self) -> Result<Timestamp, PkiError> {
        let names =
            Authority::ALL.map(Authority::name).into_iter().chain(Leaf::ALL.map(Leaf::name));
        let mut first = Timestamp::MAX;
        for name in names {
            first = first.min(self.validity(name)?.1);
        }
        Ok(first)
    }

    /// Reads the files that a backup needs.
    pub fn identity(&self) -> Result<Identity, PkiError> {
        Ok(Identity {
            ca_certificate: self.read("ca.crt")?,
            ca_key: self.read("ca.key")?,
            service_account_key: self.read(TOKEN_KEY)?,
        })
    }

    /// Writes the files of a backup. [`Self::issue`] then creates the others.
    pub fn import(&self, identity: &Identity) -> Result<(), PkiError> {
        let _lock = self.lock()?;
        self.write("ca.key", &identity.ca_key)?;
        self.write("ca.crt", &identity.ca_certificate)?;
        self.write(TOKEN_KEY, &identity.service_account_key)
    }

    /// Returns the administrator's kubeconfig for this machine. It names the certificates by path,
    /// so it stays valid when they are renewed.
    pub fn local_kubeconfig(&self, url: &str) -> Value {
        let [authority, certificate, key] =
            ["ca.crt", "admin.crt", "admin.key"].map(|name| self.path(name));
        kubeconfig::with_paths(url, &authority, &certificate, &key)
    }

    /// Returns a self-contained kubeconfig with a new key and full permissions, valid for a year.
    pub fn portable_kubeconfig(
        &self,
        url: &str,
        user: &str,
        now: Timestamp,
    ) -> Result<Value, PkiError> {
        let key = KeyPair::generate()?;
        let issuer = self.issuer(Authority::Kubernetes, now)?;
        let certificate = profile::administrator(user, now).signed_by(&key, &issuer)?.pem();
        let authority = self.read("ca.crt")?;
        Ok(kubeconfig::with_certificate(url, &authority, &certificate, &key.serialize_pem()))
    }

    /// Returns a self-contained kubeconfig that authenticates with a token.
    pub fn token_kubeconfig(&self, url: &str, token: &str) -> Result<Value, PkiError> {
        Ok(kubeconfig::with_token(url, &self.read("ca.crt")?, token))
    }

    pub(crate) fn read(&self, name: &str) -> Result<String, PkiError> {
        fs::read_to_string(self.path(name)).map_err(|error| PkiError::Read(self.path(name), error))
    }

    fn write(&self, name: &str, text: &str) -> Result<(), PkiError> {
        files::replace(&self.path(name), text.as_bytes(), files::PRIVATE)
            .map_err(|error| PkiError::Write(self.path(name), error))
    }

    /// Creates and locks the directory. Two processes must not both create a missing key.
    fn lock(&self) -> Result<File, PkiError> {
        let locked = || {
            files::create_directory(&self.directory, 0o700)?;
            let directory = File::open(&self.directory)?;
            directory.lock().map(|()| directory)
        };
        locked().map_err(|error| PkiError::Write(self.directory.clone(), error))
    }

    fn key(&self, name: &str) -> Result<KeyPair, PkiError> {
        KeyPair::from_pem(&self.read(name)?).map_err(|_| PkiError::Damaged(self.path(name)))
    }

    fn key_or_new(&self, name: &str) -> Result<KeyPair, PkiError> {
        if !self.path(name).exists() {
            self.write(name, &KeyPair::generate()?.serialize_pem())?;
        }
        self.key(name)
    }

    /// Like [`Self::key_or_new`], but fails if the file `public` shows that there was a key before.
    fn permanent_key(&self, name: &str, public: &str) -> Result<KeyPair, PkiError> {
        if self.path(public).exists() && !self.path(name).exists() {
            return Err(PkiError::Lost(self.path(name)));
        }
        self.key_or_new(name)
    }

    fn issuer(&self, of: Authority, now: Timestamp) -> Result<Issuer<'static, KeyPair>, PkiError> {
        Ok(Issuer::new(of.params(now), self.key(&format!("{}.key", of.name()))?))
    }

    fn is_due(&self, name: &str, days_before_expiry: i32, now: Timestamp) -> bool {
        let lasts = |(from, until)| from <= now && now + DAY * days_before_expiry < until;
        !self.validity(name).is_ok_and(lasts)
    }

    fn validity(&self, name: &str) -> Result<(Timestamp, Timestamp), PkiError> {
        let name = format!("{name}.crt");
        let damaged = || PkiError::Damaged(self.path(&name));
        let certificate = Certificate::from_pem(self.read(&name)?).map_err(|_| damaged())?;
        let timestamp = |time: Time| {
            Timestamp::UNIX_EPOCH.checked_add(time.to_unix_duration()).map_err(|_| damaged())
        };
        let validity = certificate.tbs_certificate.validity;
        Ok((timestamp(validity.not_before)?, timestamp(validity.not_after)?))
    }
}
