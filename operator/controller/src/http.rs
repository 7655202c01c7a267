//! `/live`, `/ready` and `/metrics`. Says how this process is, never how a cluster is.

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

#[derive(Debug, Clone)]
struct Serving {
    metrics: Arc<Metrics>,
    leadership: Leadership,
    warm: watch::Receiver<bool>,
}

/// Serves until `stop` resolves. `warm` is true once all stores are filled.
pub async fn serve(
    listener: TcpListener,
    (metrics, leadership): (Arc<Metrics>, Leadership),
    warm: watch::Receiver<bool>,
    stop: impl Future<Output = ()> + Send + 'static,
) -> std::io::Result<()> {
    let routes = Router::new()
        .route("/live", get(async || "ok\n"))
        .route("/ready", get(ready))
        .route("/metrics", get(exposition))
        .with_state(Serving { metrics, leadership, warm });
    axum::serve(listener, routes).with_graceful_shutdown(stop).await
}

async fn ready(State(serving): State<Serving>) -> impl IntoResponse {
    if *serving.warm.borrow() {
        (StatusCode::OK, "ok\n")
    } else {
        (StatusCode::SERVICE_UNAVAILABLE, "the first lists have not arrived yet\n")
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
    use std::net::{SocketAddr, TcpStream};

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
        let state = (Arc::default(), Leadership::always());
        tokio::spawn(serve(listener, state, warm, std::future::pending()));
        assert!(!succeeds(server, "GET /no-such-route"));
        let routes = pvecm_compat::listed("routes").into_iter();
        pvecm_compat::assert_kept("routes", routes.filter(|route| succeeds(server, route)));
    }
}
