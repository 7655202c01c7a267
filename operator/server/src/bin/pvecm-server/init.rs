//! `init`: creates the settings, the certificates and root's kubeconfig.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use pvecm_server::files::PRIVATE;
use pvecm_server::{Address, Config, kubeconfig};
use serde_json::Value;

use crate::confinement::{self, Confinement};
use crate::installation::{self, ADMIN_KUBECONFIG, CONFIG, SETTINGS, STATE};
use crate::network::{self, LocalAddress};
use crate::services;

const ROOT_KUBE_DIRECTORY: &str = "/root/.kube";
const ROOT_KUBECONFIG: &str = "/root/.kube/config";

/// Only a Proxmox VE host has this directory. /etc/pve itself may hang.
const NODE_DATABASE: &str = "/var/lib/pve-cluster";
/// On a node, the server leaves the other cores and the memory to corosync and the guests.
const NODE_LIMITS: [&str; 4] =
    ["--runtime", "system-pvecm.slice", "CPUQuota=100%", "MemoryMax=1536M"];

/// Creates what is missing. `starting` means that no service runs, so all certificates are renewed.
pub fn run(starting: bool) -> Result<()> {
    if let Some(reason) = installation::retirement() {
        eprintln!("Warning: {reason}");
    }
    installation::create_directory(SETTINGS, 0o755)?;
    installation::create_directory(STATE, 0o755)?;
    let addresses = network::addresses()?;
    if !Path::new(CONFIG).exists() {
        create_config(&addresses)?;
    }
    if starting {
        follow_pveproxy(&addresses)?;
    }
    let mut config = installation::config()?;
    ensure!(
        config.address.is_some() || is_node(),
        "{CONFIG} has no `address`, and this machine is no Proxmox VE node; add the line `address: ADDRESS`"
    );
    if starting && config.address.is_none() {
        services::systemctl("set-property", &NODE_LIMITS)?;
    }
    let pki = installation::pki();
    if starting || !pki.exists() {
        config.extra_addresses.extend(addresses.iter().map(|address| Address::Ip(address.ip)));
        pki.issue(&config, Timestamp::now())?;
    }
    if starting {
        crate::page::prepare(&config)?;
    }
    // A command on a node has to go on while the node's address changes.
    let url = if config.address.is_some() { config.url() } else { config.local_url() };
    let admin = kubeconfig::to_yaml(pki.local_kubeconfig(&url), &config)?;
    installation::write(ADMIN_KUBECONFIG, admin.as_bytes(), PRIVATE)?;
    // The server must start even if root's home directory is read-only.
    if let Err(error) = configure_root(&admin, &url, kubeconfig::tls_server_name(&config)) {
        eprintln!("{error:#}. To use this server, run: export KUBECONFIG={ADMIN_KUBECONFIG}");
    }
    Ok(())
}

fn follow_pveproxy(addresses: &[LocalAddress]) -> Result<()> {
    installation::remove(confinement::RECORD)?;
    let own: Vec<_> = addresses.iter().map(|address| address.ip).collect();
    let pveproxy = Path::new(confinement::PVEPROXY);
    let Some(found) = Confinement::find(&installation::config()?, pveproxy, &own)? else {
        return Ok(());
    };
    installation::write(confinement::RECORD, &serde_json::to_vec(&found)?, 0o644)
}

fn is_node() -> bool {
    Path::new(NODE_DATABASE).exists()
}

fn create_config(addresses: &[LocalAddress]) -> Result<()> {
    if is_node() {
        return installation::write(CONFIG, Config::template(None).as_bytes(), 0o644);
    }
    let address = addresses.first().with_context(|| {
        format!("this machine has no network address; write `address: ADDRESS` into {CONFIG}")
    })?;
    let text = Config::template(Some(&Address::Ip(address.ip)));
    installation::write(CONFIG, text.as_bytes(), 0o644)?;
    eprintln!("Hosts will reach this server at {}. To change that, edit {CONFIG}.", address.ip);
    if address.dynamic {
        eprintln!("Warning: that address is assigned dynamically. Make sure that it stays.");
    }
    Ok(())
}

/// Creates root's kubeconfig. In an existing one, only the URL of this server's own entry is
/// updated.
fn configure_root(admin: &str, url: &str, tls_name: Option<&str>) -> Result<()> {
    if fs::symlink_metadata(ROOT_KUBECONFIG).is_err() {
        installation::create_directory(ROOT_KUBE_DIRECTORY, 0o700)?;
        return installation::write(ROOT_KUBECONFIG, admin.as_bytes(), PRIVATE);
    }
    let existing = fs::read_to_string(ROOT_KUBECONFIG).unwrap_or_default();
    let known = own_url(&existing)
        .with_context(|| format!("{ROOT_KUBECONFIG} exists already and was left unchanged"))?;
    if known != url {
        let mut kubectl = installation::kubectl(ROOT_KUBECONFIG);
        kubectl.args(["config", "set-cluster", kubeconfig::NAME, "--server", url]);
        kubectl.args(tls_name.map(|name| format!("--tls-server-name={name}")));
        installation::output(&mut kubectl, "")
            .with_context(|| format!("cannot update {ROOT_KUBECONFIG}"))?;
    }
    Ok(())
}

/// Returns the URL of the entry that `init` has written. An entry for another machine's server has
/// the same name, but contains its CA instead of a path.
fn own_url(kubeconfig: &str) -> Option<String> {
    let config: Value = serde_yaml::from_str(kubeconfig).ok()?;
    let entry = config["clusters"].as_array()?.iter().find(|it| it["name"] == kubeconfig::NAME)?;
    let authority = Path::new(entry["cluster"]["certificate-authority"].as_str()?);
    let url = entry["cluster"]["server"].as_str()?;
    (authority == installation::pki().path("ca.crt")).then(|| url.to_owned())
}

#[cfg(test)]
mod tests {
    use pvecm_server::Pki;

    use super::*;

    #[test]
    fn only_the_entry_of_this_server_is_recognised() {
        let written = |pki: Pki| pki.local_kubeconfig("https://a:1").to_string();
        assert_eq!(own_url(&written(installation::pki())).as_deref(), Some("https://a:1"));
        for other in [&written(Pki::at("/elsewhere")), "", "clusters: null", "{"] {
            assert_eq!(own_url(other), None, "{other}");
        }
    }
}
