//! The server's settings, as stored in `config.yaml`.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, ToSocketAddrs as _};
use std::num::NonZeroU16;
use std::{fmt, fs};

use rustls::pki_types::DnsName;
use serde::Deserialize;

use crate::{Component, PageSettings};

const DEFAULT_PORT: NonZeroU16 = NonZeroU16::new(6443).expect("it is not zero");
const DEFAULT_BACKUPS: NonZeroU16 = NonZeroU16::new(14).expect("it is not zero");

/// Why settings are invalid.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The text is not valid YAML, or a key or value is wrong.
    #[error(transparent)]
    Syntax(#[from] serde_yaml::Error),
    /// An address has a scheme, a port or an invalid character.
    #[error("`{0}` is neither an IP address nor a DNS name; write it without scheme and port")]
    NotAnAddress(String),
    /// An address only works on this machine.
    #[error("hosts cannot reach this machine at `{0}`; use its address in their network")]
    Local(String),
    /// The page cannot listen on this port.
    #[error("the page cannot use port {0}; set `page.port` to a free port above 1023")]
    PagePort(u16),
}

/// An IP address or DNS name at which other machines can reach the server.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum Address {
    /// An IPv4 or IPv6 address.
    Ip(IpAddr),
    /// A DNS name.
    Dns(String),
}

impl TryFrom<String> for Address {
    type Error = ConfigError;

    fn try_from(text: String) -> Result<Self, ConfigError> {
        match text.parse::<IpAddr>() {
            Ok(ip) if ip.is_loopback() || ip.is_unspecified() => Err(ConfigError::Local(text)),
            Ok(ip) => Ok(Self::Ip(ip)),
            Err(_) if text.eq_ignore_ascii_case("localhost") => Err(ConfigError::Local(text)),
            Err(_) if DnsName::try_from(text.as_str()).is_ok() => Ok(Self::Dns(text)),
            Err(_) => Err(ConfigError::NotAnAddress(text)),
        }
    }
}

/// The address that this machine's name resolves to. On a node, that is the management address.
fn management_address() -> Option<IpAddr> {
    let name = fs::read_to_string("/proc/sys/kernel/hostname").ok()?;
    let resolved = (name.trim(), 0).to_socket_addrs().ok()?;
    resolved.map(|socket| socket.ip()).find(|ip| !ip.is_loopback())
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ip(ip) => ip.fmt(f),
            Self::Dns(name) => name.fmt(f),
        }
    }
}

/// The server's settings.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Config {
    /// The address that enrolment gives to agents. A server on a node has none, and follows that node's.
    pub address: Option<Address>,
    /// The API server's port.
    #[serde(default = "default_port")]
    pub port: NonZeroU16,
    /// The only address at which other machines can connect. By default, they can at all addresses.
    pub listen_address: Option<IpAddr>,
    /// pveproxy's `LISTEN_IP`, if the web page follows that. It is no key of the file.
    #[serde(skip)]
    pub pveproxy_address: Option<IpAddr>,
    /// More addresses for the API server's certificate.
    #[serde(default)]
    pub extra_addresses: Vec<Address>,
    /// The number of backups to keep.
    #[serde(default = "default_backups")]
    pub keep_backups: NonZeroU16,
    /// Flags that follow the built-in ones.
    #[serde(default)]
    pub extra_arguments: BTreeMap<Component, Vec<String>>,
    /// The web page.
    #[serde(default)]
    pub page: PageSettings,
}

const fn default_port() -> NonZeroU16 {
    DEFAULT_PORT
}

const fn default_backups() -> NonZeroU16 {
    DEFAULT_BACKUPS
}

impl Config {
    /// Returns the default settings for a server at this address.
    pub const fn new(address: Address) -> Self {
        Self {
            address: Some(address),
            port: DEFAULT_PORT,
            listen_address: None,
            pveproxy_address: None,
            extra_addresses: Vec::new(),
            keep_backups: DEFAULT_BACKUPS,
            extra_arguments: BTreeMap::new(),
            page: PageSettings::OFF,
        }
    }

    /// Parses the content of `config.yaml`.
    pub fn parse(text: &str) -> Result<Self, ConfigError> {
        let config: Self = serde_yaml::from_str(text)?;
        let PageSettings { enabled, port, .. } = config.page;
        if enabled && (port < 1024 || port == config.port.get()) {
            return Err(ConfigError::PagePort(port));
        }
        match config.listen_address {
            Some(ip) if ip.is_loopback() || ip.is_unspecified() => {
                Err(ConfigError::Local(ip.to_string()))
            }
            Some(_) | None => Ok(config),
        }
    }

    /// Returns a commented `config.yaml` with the default settings.
    pub fn template(address: Option<&Address>) -> String {
        let address = match address {
            Some(address) => format!("address: \"{address}\""),
            None => "#address: pvecm.example.net".to_owned(),
        };
        format!(
            "# Settings of pvecm-server. After editing, run: systemctl restart pvecm-server

# The IP address or DNS name at which the hosts reach this machine. Enrolled hosts keep the
# address and port that they were given. On a Proxmox VE node, leave the address out: the server
# and the hosts then follow the node's management address.
{address}
#port: {DEFAULT_PORT}

# Accept connections from other machines only at this IP address, which the hosts must use.
# Without it, the server follows LISTEN_IP in /etc/default/pveproxy.
#listenAddress: 192.0.2.1

# More addresses or names for the certificate. It already has all addresses of this machine.
#extraAddresses: [pvecm.example.net]

# The number of backups that are kept in /var/backups/pvecm-server.
#keepBackups: {DEFAULT_BACKUPS}

# The web page. `pvecmctl login` prints a link that logs you in.
page:
  enabled: true

# More flags for etcd, apiserver, controller-manager or operator.
#extraArguments:
#  operator: [\"--listen=[::]:8080\"]
"
        )
    }

    /// Returns the address at which other machines reach the server now. A node whose name does not
    /// resolve has only its loopback address, and its server still starts.
    pub fn current_address(&self) -> Address {
        let of_node = || Address::Ip(management_address().unwrap_or(Ipv4Addr::LOCALHOST.into()));
        self.address.clone().unwrap_or_else(of_node)
    }

    /// Returns the API server's URL for agents and administrators.
    pub fn url(&self) -> String {
        match self.current_address() {
            Address::Ip(IpAddr::V6(ip)) => format!("https://[{ip}]:{}", self.port),
            address @ (Address::Ip(IpAddr::V4(_)) | Address::Dns(_)) => {
                format!("https://{address}:{}", self.port)
            }
        }
    }

    /// Returns the name or address at which browsers reach the web page.
    pub fn page_host(&self) -> String {
        let address = || self.pveproxy_address.map_or_else(|| self.current_address(), Address::Ip);
        self.page.name().map_or_else(|| address().to_string(), str::to_owned)
    }

    /// Returns the only address at which the web page listens, if it has one.
    pub fn page_listen_address(&self) -> Option<IpAddr> {
        self.pveproxy_address.or(self.listen_address)
    }

    /// Returns the URL of the web page, if it is switched on.
    pub fn page_url(&self) -> Option<String> {
        let host = self.page_host();
        let host = if host.contains(':') { format!("[{host}]") } else { host };
        self.page.enabled.then(|| format!("https://{host}:{}/", self.page.port))
    }

    /// Returns the API server's URL for the server's own services, which must not depend on the
    /// network.
    pub fn local_url(&self) -> String {
        format!("https://127.0.0.1:{}", self.port)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_template_has_the_defaults_for_every_kind_of_address() {
        for (address, url) in [
            ("192.0.2.1", "https://192.0.2.1:6443"),
            ("2001:db8::", "https://[2001:db8::]:6443"),
            ("pvecm.example.net", "https://pvecm.example.net:6443"),
        ] {
            let address = Address::try_from(address.to_owned()).unwrap();
            let config = Config::parse(&Config::template(Some(&address))).unwrap();
            assert_eq!(config.url(), url);
            assert_eq!(config.page_url(), Some(url.replace("6443", "8016/")));
            assert_eq!(Config { page: PageSettings::OFF, ..config }, Config::new(address));
        }
    }

    #[test]
    fn the_examples_in_the_template_are_valid() {
        let template = Config::template(None);
        let lines = template.lines().filter(|line| !line.starts_with("# ") || line.contains('['));
        let text = lines.map(|line| line.trim_start_matches('#')).collect::<Vec<_>>().join("\n");
        let config = Config::parse(&text).unwrap();
        assert_eq!(config.extra_arguments[&Component::Operator], ["--listen=[::]:8080"]);
        assert_eq!(config.extra_addresses.len(), 1);
    }

    #[test]
    fn invalid_settings_are_rejected_with_the_reason() {
        for (text, reason) in [
            ("address: 127.0.0.1", "hosts cannot reach"),
            ("address: localhost", "hosts cannot reach"),
            ("address: https://a:6443", "without scheme and port"),
            ("address: 192.0.2.300", "neither an IP address"),
            ("listenAddress: 127.0.0.1", "hosts cannot reach"),
            ("listenAddress: 0.0.0.0", "hosts cannot reach"),
            ("listenAddress: pve1", "listenAddress: invalid IP address"),
            ("address: a\nkeepBackups: 0", "keepBackups"),
            ("address: a\nprot: 1", "unknown field `prot`"),
            ("address: a\nextraArguments: {kubelet: []}", "unknown variant `kubelet`"),
        ] {
            let error = Config::parse(text).unwrap_err().to_string();
            assert!(error.contains(reason), "{text}: {error}");
        }
    }
}
