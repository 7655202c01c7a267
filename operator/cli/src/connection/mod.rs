//! Connects to the API server that kubectl would connect to, with the same credentials.

mod client;
mod kubeconfig;
mod login;
mod proxy;

use std::time::Duration;

use anyhow::Context as _;
use kube::{Client, Config};

use self::login::Login;
use crate::duration;
use crate::input::Input;

/// The API server itself ends a request after one minute.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(70);

/// The flags that select the API server, the namespace and the user.
#[derive(Debug, Clone, Default, clap::Args)]
#[command(next_help_heading = "Connection options", next_display_order = 100)]
pub struct Connection {
    /// The namespace of the clusters and hosts [default: that of the kubeconfig's context].
    #[arg(short, long, global = true)]
    pub namespace: Option<String>,
    /// The kubeconfig context to use.
    #[arg(long, global = true)]
    pub context: Option<String>,
    /// The kubeconfig to use [default: the files in `KUBECONFIG`, or ~/.kube/config].
    #[arg(long, global = true, value_name = "FILE")]
    pub kubeconfig: Option<Input>,
    /// The user or ServiceAccount to impersonate.
    #[arg(long = "as", global = true, value_name = "USER")]
    pub as_user: Option<String>,
    /// A group to impersonate. Can be repeated.
    #[arg(long, global = true, value_name = "GROUP")]
    pub as_group: Vec<String>,
    /// The UID to impersonate.
    #[arg(long, global = true, value_name = "UID")]
    pub as_uid: Option<String>,
    /// How long to wait for each response, such as 5s or 2m. 0 means no limit [default: 70s].
    #[arg(long, global = true, value_name = "DURATION", value_parser = duration::parse_timeout)]
    pub request_timeout: Option<Duration>,
}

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
        let kubeconfig::Selected { mut config, proxy_url } = kubeconfig::select(self)?;
        let namespace = config.default_namespace.clone();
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
