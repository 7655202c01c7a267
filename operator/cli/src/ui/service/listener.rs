//! Accepts TLS connections, within limits that keep a stranger from using up the machine.

use std::convert::Infallible;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::Context as _;
use axum::Router;
use axum::serve::Listener;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

const MOST_CONNECTIONS: usize = 128;
const MOST_PER_ADDRESS: usize = 32;
const MOST_HEADER_BYTES: usize = 16 << 10;
/// For the handshake, and then for the headers of each request.
const PATIENCE: Duration = Duration::from_secs(10);

/// Reads the certificate and its key.
pub fn tls(directory: &Path) -> anyhow::Result<TlsAcceptor> {
    let unusable =
        |what: &str| format!("{what}; correct `page.tls` in /etc/pvecm-server/config.yaml");
    let chain = CertificateDer::pem_file_iter(directory.join("tls.crt"))
        .and_then(Iterator::collect)
        .with_context(|| unusable("the certificate is not a PEM file"))?;
    let key = PrivateKeyDer::from_pem_file(directory.join("tls.key"))
        .with_context(|| unusable("the key is not a PEM file without a password"))?;
    let config = ServerConfig::builder().with_no_client_auth().with_single_cert(chain, key);
    Ok(Arc::new(config.with_context(|| unusable("the certificate does not fit the key"))?).into())
}

/// Listens on one address, or else on all. A machine may have no IPv6.
pub async fn bind(address: Option<IpAddr>, port: u16) -> anyhow::Result<TcpListener> {
    let choices: Vec<SocketAddr> = match address {
        Some(address) => vec![(address, port).into()],
        None => vec![(Ipv6Addr::UNSPECIFIED, port).into(), (Ipv4Addr::UNSPECIFIED, port).into()],
    };
    TcpListener::bind(&choices[..]).await.with_context(|| {
        format!(
            "cannot listen on port {port}; check `page.port` and `listenAddress` in \
             /etc/pvecm-server/config.yaml"
        )
    })
}

/// Serves until the process is stopped.
pub async fn serve(mut listener: TcpListener, tls: TlsAcceptor, router: Router) -> Infallible {
    let mut open = OpenConnections::default();
    loop {
        let (stream, peer) = Listener::accept(&mut listener).await;
        if let Some(place) = open.admit(peer.ip()) {
            tokio::spawn(converse(stream, tls.clone(), router.clone(), place));
        }
    }
}

/// Errors are not logged, because any stranger can cause them.
async fn converse(stream: TcpStream, tls: TlsAcceptor, router: Router, _place: Arc<IpAddr>) {
    let Ok(Ok(stream)) = timeout(PATIENCE, tls.accept(stream)).await else { return };
    let _broken = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(PATIENCE)
        .max_header_size(MOST_HEADER_BYTES)
        .serve_connection(TokioIo::new(stream), TowerToHyperService::new(router))
        .await;
}

#[derive(Default)]
struct OpenConnections(Vec<Weak<IpAddr>>);

impl OpenConnections {
    /// The connection counts until the result is dropped.
    fn admit(&mut self, peer: IpAddr) -> Option<Arc<IpAddr>> {
        self.0.retain(|place| place.strong_count() > 0);
        let of_peer = self.0.iter().filter_map(Weak::upgrade).filter(|known| **known == peer);
        if self.0.len() >= MOST_CONNECTIONS || of_peer.count() >= MOST_PER_ADDRESS {
            return None;
        }
        let place = Arc::new(peer);
        self.0.push(Arc::downgrade(&place));
        Some(place)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_are_limited_for_each_address_and_in_all() {
        let mut open = OpenConnections::default();
        let mut flood =
            |host| (0..40).filter_map(|_| open.admit([192, 0, 2, host].into())).collect::<Vec<_>>();
        let places = [1, 2, 3, 4, 5].map(&mut flood);
        assert_eq!(places.each_ref().map(Vec::len), [32, 32, 32, 32, 0]);
        drop(places);
        assert_eq!(flood(5).len(), 32);
    }
}
