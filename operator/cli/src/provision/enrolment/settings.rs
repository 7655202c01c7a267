//! The settings that an agent gets at enrolment, and their flags.

use anyhow::Context as _;
use http::Uri;
use pvecm_crds::bootstrap::NODE_SERVER_NAME;

use super::authority::Authority;
use crate::connection::{Connection, node_server};
use crate::input::Input;

/// The flags that go into the bootstrap file.
#[derive(Debug, clap::Args)]
pub struct SettingsArgs {
    /// Seconds between two heartbeats of the agent.
    #[arg(long, default_value_t = 30, value_name = "SECONDS",
          value_parser = clap::value_parser!(u32).range(1..=600))]
    heartbeat: u32,
    /// Seconds after the last stage of a change until the hosts re-arm high availability
    /// themselves, if the change disarmed it and the operator is unreachable.
    #[arg(long, default_value_t = pvecm_crds::bootstrap::arm_after_seconds(),
          value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(5..=3600))]
    arm_after: u32,
    /// The API server's address as seen from the host. Default: the one in the kubeconfig.
    #[arg(long, value_name = "URL")]
    server: Option<String>,
    /// The name in the API server's certificate, if it differs from the address. Default
    /// without --server: the one in the kubeconfig.
    #[arg(long, value_name = "NAME")]
    tls_server_name: Option<String>,
    /// A PEM file with the CA certificates that the host trusts for the API server. Default: those
    /// of the kubeconfig and the cluster's own.
    #[arg(long, value_name = "FILE")]
    certificate_authority: Option<Input>,
    /// Let changes edit the addresses, the gateway and the name of the hosts that are reached by SSH.
    #[arg(long)]
    allow_host_edits: bool,
}

/// The settings of an agent, with the defaults from the kubeconfig.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The namespace of the host's objects.
    pub namespace: String,
    /// Seconds between two heartbeats.
    pub heartbeat_secs: u32,
    /// Seconds after which the hosts re-arm HA on their own, if a change disarmed it and the
    /// operator is unreachable.
    pub arm_after_secs: u32,
    /// The API server as the host reaches it.
    pub server: String,
    /// The name in the API server's certificate, if it differs from `server`.
    pub tls_server_name: Option<String>,
    /// The CA certificates that the host is to trust.
    pub authority: Authority,
    /// The host is to allow edits of its addresses and name.
    pub allows_host_edits: bool,
    /// The server runs on this machine, which is a node.
    pub is_server_here: bool,
}

impl SettingsArgs {
    /// Fills in the defaults. Does not contact the API server.
    pub fn resolve(&self, connection: &Connection) -> anyhow::Result<Settings> {
        let read = |file: &Input| {
            Authority::from_pem(&file.bytes()?)
                .with_context(|| format!("cannot use {file} as --certificate-authority"))
        };
        let given = self.certificate_authority.as_ref().map(read).transpose()?;
        let config = connection.config()?;
        let local_port = node_server::local_port(&config);
        let authority =
            given.unwrap_or_else(|| Authority::Kubeconfig(config.root_cert.unwrap_or_default()));
        let known_as =
            config.tls_server_name.filter(|name| self.server.is_none() || name == NODE_SERVER_NAME);
        let server = match (&self.server, local_port) {
            (Some(given), _) => given.clone(),
            (None, Some(port)) => node_server::url_for_hosts(port)?,
            (None, None) => config.cluster_url.to_string(),
        };
        Ok(Settings {
            namespace: config.default_namespace,
            heartbeat_secs: self.heartbeat,
            arm_after_secs: self.arm_after,
            server: server.trim_end_matches('/').to_owned(),
            tls_server_name: self.tls_server_name.clone().or(known_as),
            authority,
            allows_host_edits: self.allow_host_edits,
            is_server_here: local_port.is_some(),
        })
    }
}

impl Settings {
    /// The host and TCP port of the API server.
    pub fn endpoint(&self) -> anyhow::Result<(String, u16)> {
        let url = self.server.parse::<Uri>().ok().filter(|url| url.scheme().is_some());
        let endpoint = url.and_then(|url| {
            let host = url.host()?.trim_matches(['[', ']']).to_owned();
            let default = if url.scheme_str() == Some("http") { 80 } else { 443 };
            Some((host, url.port_u16().unwrap_or(default)))
        });
        endpoint.with_context(|| {
            format!("{} is not a URL; pass --server https://ADDRESS:6443", self.server)
        })
    }
}
