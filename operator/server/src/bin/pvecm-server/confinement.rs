//! Follows `LISTEN_IP` of pveproxy, so that the server does not open a node whose administrator has
//! confined Proxmox VE's own interface to one address.

use std::fs;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, ToSocketAddrs as _};
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result};
use pvecm_server::Config;
use serde::{Deserialize, Serialize};

pub const PVEPROXY: &str = "/etc/default/pveproxy";
/// Written at each start of the server. A service that restarts alone must agree with the others,
/// although pveproxy's file may have changed.
pub const RECORD: &str = "/etc/pvecm-server/confinement.json";

/// The addresses of a server without `listenAddress`, on a node whose pveproxy is confined.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Confinement {
    /// `None` if the address by which the agents arrive is not known.
    api: Option<IpAddr>,
    page: IpAddr,
}

impl Confinement {
    /// `None` if the settings decide, or if pveproxy listens on all addresses.
    pub fn find(config: &Config, pveproxy: &Path, own: &[IpAddr]) -> Result<Option<Self>> {
        if config.listen_address.is_some() || !pveproxy.is_file() {
            return Ok(None);
        }
        let value = listen_ip(pveproxy)?;
        if value.is_empty() {
            return Ok(None);
        }
        // pveproxy does not listen at all if the value is invalid.
        let page = resolve(&value).first().copied().unwrap_or(Ipv4Addr::LOCALHOST.into());
        if page.is_unspecified() {
            return Ok(None);
        }
        // The agents keep the address that they were given, even if pveproxy has another one.
        let mut candidates = resolve(&config.current_address().to_string());
        candidates.sort_by_key(|ip| *ip != page);
        let api = candidates.into_iter().chain([page]).find(|ip| own.contains(ip));
        Ok(Some(Self { api, page }))
    }

    /// What the last start of the server has found.
    pub fn recorded() -> Result<Option<Self>> {
        match fs::read(RECORD) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            bytes => Ok(Some(serde_json::from_slice(&bytes?)?)),
        }
    }

    /// Confines settings that have no `listenAddress`.
    pub const fn apply(&self, config: &mut Config) {
        if config.listen_address.is_none() {
            config.listen_address = self.api;
            config.pveproxy_address = Some(self.page);
        }
    }
}

/// pveproxy lets bash evaluate its file too.
fn listen_ip(pveproxy: &Path) -> Result<String> {
    let mut bash = Command::new("bash");
    bash.env_remove("LISTEN_IP").args(["-c", r#". "$0" >&2; printf %s "$LISTEN_IP""#]);
    let output = bash.arg(pveproxy).output().context("cannot start bash")?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

fn resolve(name: &str) -> Vec<IpAddr> {
    (name, 0).to_socket_addrs().into_iter().flatten().map(|socket| socket.ip()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const OF_AGENTS: &str = "192.0.2.1";
    const OTHER: &str = "198.51.100.1";

    /// The addresses of the API server and of the page, and the host in the page's links.
    fn confined(settings: &str, pveproxy: &str) -> [String; 3] {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(file.path(), pveproxy).unwrap();
        let mut config = Config::parse(settings).unwrap();
        let own = [OF_AGENTS, OTHER].map(|ip| ip.parse().unwrap());
        if let Some(confinement) = Confinement::find(&config, file.path(), &own).unwrap() {
            confinement.apply(&mut config);
        }
        let shown = |ip: Option<IpAddr>| ip.map_or("all".to_owned(), |ip| ip.to_string());
        [shown(config.listen_address), shown(config.page_listen_address()), config.page_host()]
    }

    #[test]
    fn the_page_follows_pveproxy_and_the_agents_keep_their_address() {
        for (pveproxy, expected) in [
            ("LISTEN_IP=192.0.2.1", [OF_AGENTS; 3]),
            ("IP=198.51.100.1\nexport LISTEN_IP=\"$IP\" # office", [OF_AGENTS, OTHER, OTHER]),
            ("LISTEN_IP='127.0.0.1'", [OF_AGENTS, "127.0.0.1", "127.0.0.1"]),
            ("LISTEN_IP=0.0.0.0", ["all", "all", OF_AGENTS]),
            ("#LISTEN_IP=192.0.2.1\nPOLICY=allow", ["all", "all", OF_AGENTS]),
        ] {
            assert_eq!(confined("address: 192.0.2.1", pveproxy), expected, "{pveproxy}");
        }
    }

    #[test]
    fn the_servers_own_setting_comes_first() {
        let settings = "{address: 192.0.2.1, listenAddress: 192.0.2.1}";
        assert_eq!(confined(settings, "LISTEN_IP=198.51.100.1"), [OF_AGENTS; 3]);
    }

    #[test]
    fn behind_a_translated_address_the_api_server_follows_pveproxy() {
        assert_eq!(confined("address: 203.0.113.1", "LISTEN_IP=198.51.100.1"), [OTHER; 3]);
    }
}
