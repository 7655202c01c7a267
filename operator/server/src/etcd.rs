//! Connects to the server's etcd.

use std::time::Duration;

use etcd_client::{Certificate, Client, ConnectOptions, Identity, TlsOptions};

use crate::{Pki, PkiError};

/// etcd's client URL. The ports are not the usual ones, which another etcd may be using.
pub const URL: &str = "https://127.0.0.1:12379";

/// etcd's peer URL.
pub const PEER_URL: &str = "https://127.0.0.1:12380";

/// The ports of [`URL`] and [`PEER_URL`].
pub const PORTS: [u16; 2] = [12379, 12380];

const TIMEOUT: Duration = Duration::from_secs(20);

/// Why there is no client.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// A certificate or key cannot be read.
    #[error(transparent)]
    Credentials(#[from] PkiError),
    /// The client rejects the credentials or the URL.
    #[error("cannot create a client for etcd")]
    Client(#[source] Box<etcd_client::Error>),
}

/// Returns a client, which connects at its first request.
pub async fn connect(pki: &Pki) -> Result<Client, ConnectError> {
    let tls = TlsOptions::new()
        .ca_certificate(Certificate::from_pem(pki.read("etcd-ca.crt")?))
        .identity(Identity::from_pem(pki.read("etcd-client.crt")?, pki.read("etcd-client.key")?));
    let options =
        ConnectOptions::new().with_tls(tls).with_connect_timeout(TIMEOUT).with_timeout(TIMEOUT);
    Client::connect([URL], Some(options)).await.map_err(|error| ConnectError::Client(error.into()))
}
