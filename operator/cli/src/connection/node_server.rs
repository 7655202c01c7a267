//! This machine as the node that runs the server (ADR 32).

use std::fs;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};

use anyhow::Context as _;
use kube::Config;
use pvecm_core::ids::text::decode;
use pvecm_crds::bootstrap::NODE_SERVER_NAME;

use crate::exit::failure::SERVER_SETTINGS;

const DEFAULT_PAGE_PORT: u64 = 8016;

/// The port of the kubeconfig's server, if that runs on this node.
pub fn local_port(config: &Config) -> Option<u16> {
    let is_local = config.tls_server_name.as_deref() == Some(NODE_SERVER_NAME)
        && config.cluster_url.host() == Some("127.0.0.1");
    config.cluster_url.port_u16().filter(|_| is_local)
}

/// The name that this machine has as a node.
fn own_name() -> String {
    let name = fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    name.trim().split('.').next().unwrap_or_default().to_owned()
}

/// The URL at which the hosts reach this node's server.
pub fn url_for_hosts(port: u16) -> anyhow::Result<String> {
    let name = own_name();
    let resolved = (name.as_str(), port).to_socket_addrs().into_iter().flatten();
    let address: Option<IpAddr> = resolved.map(|socket| socket.ip()).find(|ip| !ip.is_loopback());
    let address = address.with_context(|| {
        format!("the name {name} resolves to no address; correct /etc/hosts, or pass --server https://ADDRESS:{port}")
    })?;
    Ok(format!("https://{}", SocketAddr::new(address, port)))
}

/// The port of the web page, if this machine's server serves it.
pub fn page_port() -> Option<u16> {
    let text = decode(&fs::read(format!("{SERVER_SETTINGS}/config.yaml")).ok()?);
    let page = serde_yaml::from_str::<serde_json::Value>(&text).ok()?.get("page")?.clone();
    let port = page["port"].as_u64().unwrap_or(DEFAULT_PAGE_PORT);
    port.try_into().ok().filter(|_| page["enabled"] == true)
}
