//! Builds the Kubernetes client from the bootstrap file.
//!
//! The client is assembled from kube's parts instead of a kubeconfig. Kubeconfig support would add
//! exec plugins, a query language, regular expressions and a second YAML parser, a fifth of the
//! binary.

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use anyhow::{Context, ensure};
use futures::future::{BoxFuture, select_ok};
use futures::{FutureExt as _, TryFutureExt as _};
use http::header::AUTHORIZATION;
use http::{HeaderValue, Request, Uri};
use hyper_rustls::{FixedServerNameResolver, HttpsConnector, HttpsConnectorBuilder};
use hyper_timeout::TimeoutConnector;
use hyper_util::client::legacy::{self, connect::HttpConnector};
use hyper_util::rt::TokioExecutor;
use kube::Client;
use kube::client::Body;
use kube::client::middleware::BaseUriLayer;
use pvecm_core::ids::text::decode;
use pvecm_crds::bootstrap::Bootstrap;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tower::{BoxError, ServiceBuilder, ServiceExt as _, service_fn};

use super::bootstrap_token::{TOKEN, usable_token};
use super::call::CALL_TIMEOUT;
use crate::STATE_FOLDER;
use crate::adapters::replace_file;
use crate::adapters::server::endpoints;

/// The state file with the current CA.
pub(super) const AUTHORITY: &str = "ca.crt";

/// The read timeout, which is longer than an idle watch lasts. Without it, a server that vanished
/// is only noticed when TCP times out.
const IO_TIMEOUT: Duration = Duration::from_secs(40);

/// A firewall that starts, as on a node that has just joined, drops the server's packets on an older
/// connection until this host sends one. A watch sends nothing, and the other hosts wait only ten
/// seconds for a host that has missed the release of a stage.
const KEEPALIVE: Duration = Duration::from_secs(5);

/// How long one address of the server is tried alone, before the next one is tried too.
const HEAD_START: Duration = Duration::from_millis(500);

/// Reads the bootstrap file.
pub fn read_bootstrap(path: &Path) -> anyhow::Result<Bootstrap> {
    let bytes = fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
    serde_yaml::from_str(&decode(&bytes))
        .with_context(|| format!("cannot parse {}", path.display()))
}

/// Returns a client that reads its token from the state directory.
pub fn client(bootstrap: &Bootstrap, bootstrap_path: &Path) -> anyhow::Result<Client> {
    let state = Path::new(STATE_FOLDER);
    let authority = state.join(AUTHORITY);
    let token = state.join(TOKEN);
    if is_newer(bootstrap_path) {
        replace_file(&token, usable_token(state, bootstrap)?.as_bytes(), 0o600)?;
        replace_file(&authority, bootstrap.certificate_authority.as_bytes(), 0o644)?;
    }
    let authority = fs::read_to_string(&authority)
        .with_context(|| format!("cannot read {}", authority.display()))?;
    assemble(bootstrap, &authority, move || fs::read_to_string(&token))
}

/// Whether the bootstrap file is newer than the stored token, which means a new enrolment.
fn is_newer(bootstrap_path: &Path) -> bool {
    let written = |path: &Path| fs::metadata(path).and_then(|meta| meta.modified()).ok();
    written(&Path::new(STATE_FOLDER).join(TOKEN)) < written(bootstrap_path)
}

/// Returns the bootstrap settings with the most recently renewed token and CA.
pub fn renewed(bootstrap: &Bootstrap, bootstrap_path: &Path) -> Bootstrap {
    let mut now = bootstrap.clone();
    let stored = |name: &str| fs::read_to_string(Path::new(STATE_FOLDER).join(name)).ok();
    if is_newer(bootstrap_path) {
        now.token = usable_token(Path::new(STATE_FOLDER), bootstrap).unwrap_or(now.token);
    } else {
        now.token = stored(TOKEN).unwrap_or(now.token);
        now.certificate_authority = stored(AUTHORITY).unwrap_or(now.certificate_authority);
    }
    now
}

/// A client with exactly this token and these certificates. Nothing is read or written.
pub(super) fn client_of(bootstrap: &Bootstrap) -> anyhow::Result<Client> {
    let token = bootstrap.token.clone();
    assemble(bootstrap, &bootstrap.certificate_authority, move || Ok(token.clone()))
}

/// A client with the agent's current token that trusts only these certificates.
pub(super) fn client_trusting(bootstrap: &Bootstrap, authority: &str) -> anyhow::Result<Client> {
    assemble(bootstrap, authority, || fs::read_to_string(Path::new(STATE_FOLDER).join(TOKEN)))
}

/// Returns the API server's URL. It must use https, so that the token is never sent unencrypted.
pub(super) fn server(bootstrap: &Bootstrap) -> anyhow::Result<Uri> {
    let server = bootstrap.server.parse::<Uri>().ok();
    let server = server.filter(|server| server.scheme_str() == Some("https"));
    server.with_context(|| format!("`server` is {}, which is not an https URL", bootstrap.server))
}

/// Builds a client that reads the token before each request. It does not retry, because every
/// caller has its own backoff.
fn assemble(
    bootstrap: &Bootstrap,
    authority: &str,
    token: impl Fn() -> io::Result<String> + Clone + Send + 'static,
) -> anyhow::Result<Client> {
    let base = BaseUriLayer::new(server(bootstrap)?);
    let tls = tls(authority, bootstrap.tls_server_name.clone())?;
    let urls = urls(bootstrap)?;
    // The race includes the handshake, because another machine may have a former address.
    let mut connector = TimeoutConnector::new(service_fn(move |_: Uri| {
        first_success(urls.iter().map(|url| tls.clone().oneshot(url.clone())))
    }));
    connector.set_connect_timeout(Some(CALL_TIMEOUT));
    connector.set_read_timeout(Some(IO_TIMEOUT));
    connector.set_write_timeout(Some(IO_TIMEOUT));
    connector.set_reset_reader_on_write(true);
    let sign = move |mut request: Request<Body>| {
        let token = token().context("cannot read the token")?;
        request.headers_mut().insert(AUTHORIZATION, bearer(&token)?);
        Ok::<_, BoxError>(request)
    };
    let http = legacy::Builder::new(TokioExecutor::new()).build(connector);
    let service = ServiceBuilder::new().layer(base).filter(sign).service(http);
    Ok(Client::new(service, &bootstrap.namespace))
}

fn urls(bootstrap: &Bootstrap) -> anyhow::Result<Vec<Uri>> {
    let mut urls = Vec::new();
    for (host, port) in endpoints(bootstrap) {
        let host = if host.contains(':') { format!("[{host}]") } else { host };
        urls.push(format!("https://{host}:{port}").parse()?);
    }
    Ok(urls)
}

/// Starts the attempts one after the other, and returns the first success or the last error. There must
/// be at least one.
pub(super) fn first_success<'a, T: 'a, E: 'a>(
    attempts: impl Iterator<Item = impl Future<Output = Result<T, E>> + Send + 'a>,
) -> BoxFuture<'a, Result<T, E>> {
    let mut staggered = Vec::new();
    for (position, attempt) in (0..).zip(attempts) {
        staggered.push(tokio::time::sleep(HEAD_START * position).then(|()| attempt).boxed());
    }
    select_ok(staggered).map_ok(|(success, _others)| success).boxed()
}

fn bearer(token: &str) -> anyhow::Result<HeaderValue> {
    let header = HeaderValue::try_from(format!("Bearer {}", token.trim()));
    let mut header = header.context("the token is not one line of text")?;
    header.set_sensitive(true);
    Ok(header)
}

/// Trusts only `authority`, not the system's certificates.
fn tls(authority: &str, name: Option<String>) -> anyhow::Result<HttpsConnector<HttpConnector>> {
    const DAMAGED: &str = "the API server's CA certificate is damaged";
    let name = name.map(ServerName::try_from).transpose();
    let name = name.context("`tlsServerName` is not a valid host name")?;
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(authority.as_bytes()) {
        roots.add(certificate.context(DAMAGED)?).context(DAMAGED)?;
    }
    ensure!(!roots.is_empty(), "no CA certificate is configured for the API server");
    let config = ClientConfig::builder().with_root_certificates(roots).with_no_client_auth();
    let mut connector = HttpsConnectorBuilder::new().with_tls_config(config).https_only();
    if let Some(name) = name {
        connector = connector.with_server_name_resolver(FixedServerNameResolver::new(name));
    }
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    tcp.set_keepalive(Some(KEEPALIVE));
    // Linux waits this long after a probe, even after one that was answered. The default is 75 s.
    tcp.set_keepalive_interval(Some(KEEPALIVE));
    Ok(connector.enable_http1().wrap_connector(tcp))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_a_missing_or_damaged_ca() {
        let refused = |authority| tls(authority, None).unwrap_err().to_string();
        assert!(refused("").starts_with("no CA certificate"));
        let damaged = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        assert!(refused(damaged).ends_with("is damaged"));
    }

    #[test]
    fn rejects_an_invalid_tls_server_name() {
        let refused = tls("", Some("two words".to_owned())).unwrap_err();
        assert_eq!(refused.to_string(), "`tlsServerName` is not a valid host name");
    }

    #[test]
    fn trims_the_token_and_never_prints_it() {
        let header = bearer("secret\n").unwrap();
        assert_eq!(header, "Bearer secret");
        assert!(!format!("{header:?}").contains("secret"));
        assert!(!format!("{:#}", bearer("secret\nmore").unwrap_err()).contains("secret"));
    }
}
