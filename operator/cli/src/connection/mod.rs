//! Connects to the API server that kubectl would connect to, with the same credentials.

mod client;
pub mod completion;
pub mod field_owner;
mod flags;
mod kubeconfig;
mod login;
pub mod node_server;
mod proxy;

use std::time::Duration;

use anyhow::Context as _;
use kube::{Client, Config};

pub use self::flags::{Connection, GivenClient, Token};
use self::login::Login;

/// The API server itself ends a request after one minute.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(70);

/// Runs a command that uses the API server. Offline commands start neither a runtime nor TLS.
pub fn online<T>(work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    // With a second provider in the dependency tree, rustls would panic unless one is chosen here.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let result = runtime.block_on(work);
    // Dropping the runtime would wait for a DNS lookup that has outlasted the request timeout.
    runtime.shutdown_background();
    result
}

impl Connection {
    /// Logs in, and returns a client and the namespace to work in.
    pub async fn connect(&self) -> anyhow::Result<(Client, String)> {
        if let Some(GivenClient(client)) = &self.client {
            return Ok((client.clone(), client.default_namespace().to_owned()));
        }
        let kubeconfig::Selected { mut config, proxy_url } = kubeconfig::select(self)?;
        let namespace = config.default_namespace.clone();
        if self.namespace.is_none() {
            crate::output::terms::set_default_namespace(&namespace);
        }
        let proxy = proxy::choose(&config.cluster_url, proxy_url.as_deref(), |name| {
            std::env::var(name).ok()
        })?;
        let login = Login::start(&mut config.auth_info, self).await?;
        let timeout = Some(self.request_timeout.unwrap_or(DEFAULT_TIMEOUT));
        let timeout = timeout.filter(|timeout| !timeout.is_zero());
        let client = client::build(&config, proxy.as_ref(), login, timeout);
        Ok((client.context("cannot use the kubeconfig")?, namespace))
    }

    /// The server, CA and namespace that the flags and the kubeconfig select. Does not log in.
    pub fn config(&self) -> anyhow::Result<Config> {
        Ok(kubeconfig::select(self)?.config)
    }
}
