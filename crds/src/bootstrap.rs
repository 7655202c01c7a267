//! The bootstrap file with the agent's API credentials. `kubectl pvecm host enrol` creates it, and
//! the agent reads it at startup.

use std::fmt;
use std::net::IpAddr;

use http::Uri;
use pvecm_core::ids::HostName;
use serde::{Deserialize, Serialize};

/// Where the agent looks for the file.
pub const BOOTSTRAP_PATH: &str = "/etc/pvecm-agent/bootstrap.yaml";

/// The name in the certificate of a server that runs on a node. Clients verify this name, because the
/// node's address can change (ADR 32).
pub const NODE_SERVER_NAME: &str = "pvecm-server";

/// The file with which an agent keeps a replaced server from starting. It has the reason and the next step.
pub const SERVER_RETIRED_PATH: &str = "/var/lib/pvecm-server/retired";

/// The file in which an agent stores the addresses that the server's node has or had, as JSON.
pub const SERVER_ADDRESSES_PATH: &str = "/var/lib/pvecm-agent/server-addresses.json";

/// The `ServiceAccount` of a host's agent.
pub fn account_name(host: &HostName) -> String {
    format!("pvecm-host-{host}")
}

/// The bootstrap file. It contains a token, so only root may read it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Bootstrap {
    /// The API server's address as the host reaches it, for example `https://192.0.2.1:6443`.
    pub server: String,
    /// The name in the API server's certificate, if it differs from `server`, as it does behind a
    /// forwarded port or a load balancer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_server_name: Option<String>,
    /// The CA certificates that verify the API server, in PEM.
    pub certificate_authority: String,
    /// The namespace of the host's objects.
    pub namespace: String,
    /// The name of the host's `PveHost` and of its heartbeat Lease.
    pub host: HostName,
    /// The initial token of the host's ServiceAccount.
    pub token: String,
    /// Seconds between two heartbeats.
    pub heartbeat_seconds: u32,
    /// The lifetime in seconds that the agent requests for each renewed token.
    pub expiration_seconds: i64,
    /// Seconds after a change's last stage until the hosts re-arm HA on their own, if the change
    /// disarmed it and the operator has not returned.
    #[serde(default = "arm_after_seconds")]
    pub arm_after_seconds: u32,
}

/// The default of [`Bootstrap::arm_after_seconds`].
pub const fn arm_after_seconds() -> u32 {
    300
}

impl Bootstrap {
    /// Whether the server runs on a node, and so can move and be replaced.
    pub fn has_server_on_node(&self) -> bool {
        self.tls_server_name.as_deref() == Some(NODE_SERVER_NAME)
    }

    /// The hosts and ports at which the server may be, the most likely first. Only a server on a node
    /// has more than one. `stored` is the content of [`SERVER_ADDRESSES_PATH`].
    pub fn endpoints(&self, stored: &[IpAddr]) -> Vec<(String, u16)> {
        let Ok(url) = self.server.parse::<Uri>() else { return Vec::new() };
        // URLs put IPv6 addresses in brackets.
        let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
        let port = url.port_u16().unwrap_or(443);
        if self.has_server_on_node() && host.parse().is_ok_and(|ip| stored.contains(&ip)) {
            stored.iter().map(|ip| (ip.to_string(), port)).collect()
        } else {
            vec![(host.to_owned(), port)]
        }
    }
}

impl fmt::Debug for Bootstrap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { server, certificate_authority: _, namespace, host, token: _, .. } = self;
        write!(f, "Bootstrap({namespace}/{host} at {server}, secrets left out)")
    }
}
