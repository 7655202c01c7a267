//! Builds the HTTP client: proxy, TLS, credentials, timeout and retries.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use http::header::AUTHORIZATION;
use http::{Request, Response, StatusCode, Uri};
use hyper_util::client::legacy::connect::proxy::{SocksV5, Tunnel};
use hyper_util::client::legacy::connect::{Connect, HttpConnector};
use hyper_util::client::proxy::matcher::Intercept;
use hyper_util::rt::TokioExecutor;
use kube::client::retry::RetryPolicy;
use kube::client::{Body, ConfigExt as _};
use kube::core::Status;
use kube::{Client, Config, Resource as _};
use pvecm_crds::PveCluster;
use tower::{BoxError, ServiceBuilder, service_fn};

use super::login::Login;
use crate::exit::failure::RequestError;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
const SOCKS_PORT: u16 = 1080;
/// An overloaded server is asked again, but not for long: the user is waiting.
const RETRIES: u32 = 3;

/// A client for the server in `config`. `timeout` limits each request.
pub fn build(
    config: &Config,
    proxy: Option<&Intercept>,
    login: Option<Login>,
    timeout: Option<Duration>,
) -> Result<Client> {
    let server = config.cluster_url.to_string().trim_end_matches('/').to_owned();
    let route = match proxy.and_then(|proxy| proxy.uri().authority()) {
        Some(proxy) => format!("{server} through the proxy {proxy}"),
        None => server,
    };
    let session = Arc::new(Session { transport: transport(config, proxy)?, route, login, timeout });
    let retry = RetryPolicy::new(Duration::from_millis(50), Duration::from_secs(1), RETRIES, true)?;
    let send = service_fn(move |request| Arc::clone(&session).send(request));
    let service = ServiceBuilder::new().retry(retry).service(send);
    Ok(Client::new(service, &config.default_namespace))
}

fn transport(config: &Config, proxy: Option<&Intercept>) -> Result<Client> {
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
    let Some(proxy) = proxy else {
        return with_connector(config, config.rustls_https_connector_with_connector(tcp)?);
    };
    if matches!(proxy.uri().scheme_str(), Some("http" | "https")) {
        // `tls-server-name` is the name of the API server, not that of the proxy.
        let mut for_proxy = config.clone();
        for_proxy.tls_server_name = None;
        let to_proxy = for_proxy.rustls_https_connector_with_connector(tcp)?;
        let mut tunnel = Tunnel::new(proxy.uri().clone(), to_proxy);
        if let Some(credentials) = proxy.basic_auth() {
            tunnel = tunnel.with_auth(credentials.clone());
        }
        return with_connector(config, config.rustls_https_connector_with_connector(tunnel)?);
    }
    let host = proxy.uri().host().unwrap_or_default();
    let port = proxy.uri().port_u16().unwrap_or(SOCKS_PORT);
    let mut socks = SocksV5::new(format!("socks5://{host}:{port}").parse::<Uri>()?, tcp);
    if let Some((user, password)) = proxy.raw_auth() {
        socks = socks.with_auth(user.to_owned(), password.to_owned());
    }
    with_connector(config, config.rustls_https_connector_with_connector(socks)?)
}

fn with_connector<C>(config: &Config, connector: C) -> Result<Client>
where
    C: Connect + Clone + Send + Sync + 'static,
{
    let http = hyper_util::client::legacy::Client::builder(TokioExecutor::new());
    let service = ServiceBuilder::new()
        .layer(config.base_uri_layer())
        .option_layer(config.auth_layer()?)
        .layer(config.extra_headers_layer()?)
        .map_err(BoxError::from)
        .service(http.build::<C, Body>(connector));
    Ok(Client::new(service, &config.default_namespace))
}

/// Sends requests, and turns their failures into errors that name the server.
struct Session {
    transport: Client,
    /// The server and the proxy, for error messages.
    route: String,
    login: Option<Login>,
    timeout: Option<Duration>,
}

impl Session {
    async fn send(self: Arc<Self>, mut request: Request<Body>) -> Result<Response<Body>, BoxError> {
        if let Some(login) = &self.login
            && let Some(token) = login.authorization().await?
        {
            request.headers_mut().insert(AUTHORIZATION, token);
        }
        let Some(timeout) = self.timeout else { return Ok(self.exchange(request).await?) };
        let response = tokio::time::timeout(timeout, self.exchange(request)).await;
        Ok(response.map_err(|_| RequestError::Timeout { route: self.route.clone(), timeout })??)
    }

    /// Reads the whole response, so that the timeout covers its body. A watch has no end.
    async fn exchange(&self, request: Request<Body>) -> Result<Response<Body>, RequestError> {
        let query = request.uri().query().unwrap_or_default();
        let is_watch = query.split('&').any(|parameter| parameter == "watch=true");
        let is_ours = request.uri().path().split('/').nth(2) == Some(&*PveCluster::group(&()));
        let broken = |error| RequestError::unreachable(&self.route, &error);
        let response = self.transport.send(request).await.map_err(broken)?;
        if is_watch && response.status().is_success() {
            return Ok(response);
        }
        let (head, body) = response.into_parts();
        let body = body.collect_bytes().await.map_err(broken)?;
        // kube would report this as a missing object.
        if is_ours && head.status == StatusCode::NOT_FOUND && !names_an_object(&body) {
            return Err(RequestError::MissingCrds { route: self.route.clone() });
        }
        Ok(Response::from_parts(head, Body::from(body)))
    }
}

/// A 404 for a missing object names that object. A 404 for an unknown resource type names none.
fn names_an_object(body: &[u8]) -> bool {
    let details = serde_json::from_slice::<Status>(body).ok().and_then(|status| status.details);
    details.is_some_and(|details| !details.name.is_empty())
}
