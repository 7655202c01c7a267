//! Serves `/live`, `/ready` and `/metrics`. Liveness and readiness reflect the operator process,
//! never a Proxmox VE cluster.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use axum::routing::get;
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::leader::Leadership;
use crate::metrics::Metrics;

/// The state that the routes report.
#[derive(Debug, Clone)]
pub struct Serving {
    pub metrics: Arc<Metrics>,
    /// Whether this process leads.
    pub leadership: Leadership,
    /// True once all stores are filled.
    pub warm: watch::Receiver<bool>,
}

/// Binds the address. In a pod, `[::]` also accepts IPv4. It fails on a kernel without IPv6, and
/// `0.0.0.0` is then used instead.
pub async fn listen<L, F: Future<Output = io::Result<L>>>(
    address: SocketAddr,
    bind: impl Fn(SocketAddr) -> F,
) -> io::Result<L> {
    match bind(address).await {
        Err(_) if address.ip() == Ipv6Addr::UNSPECIFIED => {
            bind((Ipv4Addr::UNSPECIFIED, address.port()).into()).await
        }
        bound => bound,
    }
}

/// Serves until `stop` resolves.
pub async fn serve(
    listener: TcpListener,
    serving: Serving,
    stop: impl Future<Output = ()> + Send + 'static,
) -> io::Result<()> {
    let routes = Router::new()
        .route("/live", get(async || "ok\n"))
        .route("/ready", get(ready))
        .route("/metrics", get(exposition))
        .with_state(serving);
    axum::serve(listener, routes).with_graceful_shutdown(stop).await
}

async fn ready(State(serving): State<Serving>) -> impl IntoResponse {
    if *serving.warm.borrow() {
        (StatusCode::OK, "ok\n")
    } else {
        (StatusCode::SERVICE_UNAVAILABLE, "the watch caches are not synced yet\n")
    }
}

async fn exposition(State(serving): State<Serving>) -> impl IntoResponse {
    const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    match serving.metrics.render(serving.leadership.holds()) {
        Ok(text) => Ok(([(CONTENT_TYPE, OPEN_METRICS)], text)),
        Err(_) => Err(StatusCode::INTERNAL_SERVER_ERROR),
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader, Write as _};
    use std::net::TcpStream;

    use super::*;

    fn succeeds(server: SocketAddr, method_and_path: &str) -> bool {
        let mut connection = TcpStream::connect(server).unwrap();
        write!(connection, "{method_and_path} HTTP/1.1\r\nHost: test\r\n\r\n").unwrap();
        let status = BufReader::new(connection).lines().next().unwrap().unwrap();
        status == "HTTP/1.1 200 OK"
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn the_operator_keeps_its_routes() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let server = listener.local_addr().unwrap();
        let (_sender, warm) = watch::channel(true);
        let state = Serving { metrics: Arc::default(), leadership: Leadership::always(), warm };
        tokio::spawn(serve(listener, state, std::future::pending()));
        assert!(!succeeds(server, "GET /no-such-route"));
        let routes = pvecm_compat::listed("routes").into_iter();
        pvecm_compat::assert_kept("routes", routes.filter(|route| succeeds(server, route)));
    }

    #[tokio::test]
    async fn without_ipv6_only_the_wildcard_address_falls_back_to_ipv4() {
        let ipv4_only = async |address: SocketAddr| {
            if address.is_ipv4() { Ok(address) } else { Err(io::ErrorKind::Unsupported.into()) }
        };
        let bound = listen("[::]:8080".parse().unwrap(), ipv4_only).await;
        assert_eq!(bound.unwrap().to_string(), "0.0.0.0:8080");
        assert!(listen("[::1]:8080".parse().unwrap(), ipv4_only).await.is_err());
    }
}
