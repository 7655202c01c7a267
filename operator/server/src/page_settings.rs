//! The section `page` of `config.yaml`.

use std::path::{Path, PathBuf};

use rustls::pki_types::DnsName;
use serde::Deserialize;

/// The settings of the web page.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PageSettings {
    /// Whether the server serves the page.
    pub enabled: bool,
    pub port: u16,
    name: Option<Name>,
    tls: Option<Tls>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
struct Tls {
    certificate: LocalFile,
    key: LocalFile,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
struct Name(String);

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "PathBuf")]
struct LocalFile(PathBuf);

#[derive(Debug, thiserror::Error)]
enum Invalid {
    #[error("`{0}` is not a DNS name; write it without scheme and port")]
    Name(String),
    #[error("`{}` is a relative path; write the whole path", .0.display())]
    Relative(PathBuf),
    #[error("{} is gone when the cluster fails; copy it to /etc/pvecm-server", .0.display())]
    InCluster(PathBuf),
}

impl TryFrom<String> for Name {
    type Error = Invalid;

    fn try_from(text: String) -> Result<Self, Invalid> {
        if DnsName::try_from(text.as_str()).is_ok() {
            Ok(Self(text))
        } else {
            Err(Invalid::Name(text))
        }
    }
}

impl TryFrom<PathBuf> for LocalFile {
    type Error = Invalid;

    fn try_from(path: PathBuf) -> Result<Self, Invalid> {
        if path.is_relative() {
            Err(Invalid::Relative(path))
        } else if path.starts_with("/etc/pve") {
            Err(Invalid::InCluster(path))
        } else {
            Ok(Self(path))
        }
    }
}

impl Default for PageSettings {
    fn default() -> Self {
        Self::OFF
    }
}

impl PageSettings {
    /// A file without the section has these settings, so an upgrade opens no port.
    pub const OFF: Self = Self { enabled: false, port: 8016, name: None, tls: None };

    /// The DNS name for links, if it is not the server's address.
    pub(crate) fn name(&self) -> Option<&str> {
        self.name.as_ref().map(|name| name.0.as_str())
    }

    /// The administrator's own certificate, and its key.
    pub fn own_files(&self) -> Option<[&Path; 2]> {
        self.tls.as_ref().map(|tls| [&*tls.certificate.0, &*tls.key.0])
    }
}

#[cfg(test)]
mod tests {
    use crate::Config;

    #[test]
    fn the_page_is_off_unless_the_file_switches_it_on() {
        let url = |text| Config::parse(text).unwrap().page_url();
        assert_eq!(url("address: a"), None);
        assert_eq!(url("address: a\nport: 8016"), None);
        let named = url("address: a\npage: {enabled: true, name: b.example, port: 9000}");
        assert_eq!(named.unwrap(), "https://b.example:9000/");
    }

    #[test]
    fn invalid_settings_of_the_page_are_rejected_with_the_reason() {
        for (setting, reason) in [
            ("port: 443", "cannot use port 443"),
            ("port: 6443", "cannot use port 6443"),
            ("name: 'https://b'", "without scheme and port"),
            ("tls: {certificate: /a}", "missing field `key`"),
            ("tls: {certificate: a, key: /b}", "relative path"),
            ("tls: {certificate: /etc/pvecm-server/a, key: /etc/pve/b}", "/etc/pve/b is gone"),
        ] {
            let text = format!("address: a\npage: {{enabled: true, {setting}}}");
            let error = Config::parse(&text).unwrap_err().to_string();
            assert!(error.contains(reason), "{setting}: {error}");
        }
    }
}
