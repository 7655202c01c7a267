//! Keeps other local users and other web sites away from the user's Kubernetes credentials.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Redirect, Response};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use http::header::{self, HeaderName};
use http::uri::Authority;
use http::{HeaderMap, HeaderValue, Method, StatusCode};
use subtle::ConstantTimeEq as _;

const COOKIE: &str = "pvecm";

/// The port may be any, because an SSH tunnel can change it.
const LOOPBACK_NAMES: [&str; 3] = ["127.0.0.1", "localhost", "[::1]"];

const RESPONSE_HEADERS: [(HeaderName, &str); 6] = [
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
         connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
    ),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::CACHE_CONTROL, "no-store"),
    // With `no-referrer`, browsers would send `Origin: null` with the page's own form.
    (header::REFERRER_POLICY, "same-origin"),
    (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
    (HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
];

/// The secrets of one run. It has no `Debug`, so that they cannot be printed by mistake.
pub struct Access {
    /// The secret in the printed address.
    token: String,
    /// The value of the cookie.
    session: String,
    /// The random directory of all pages, and the path of the cookie. Browsers do not separate
    /// cookies by port, so with the path `/` any other local web server would receive it.
    prefix: String,
    /// The address of the first page, relative to `prefix`.
    start: String,
}

/// The reason why a request is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
enum Refusal {
    /// A web site can point its own name at 127.0.0.1 (DNS rebinding).
    #[error("Refused: this page is served only as 127.0.0.1 or localhost.")]
    ForeignHost,
    #[error("Refused: the request does not come from this page.")]
    ForeignOrigin,
    #[error(
        "Refused: open the complete address that the command printed. It changes at every \
         start."
    )]
    NoToken,
}

enum Admission {
    /// The request has the token, and gets the cookie.
    SignIn,
    /// The request has the cookie.
    Serve,
}

impl Access {
    /// Generates new secrets. The printed address leads to the page `start`.
    pub fn new(start: String) -> Result<Self, getrandom::Error> {
        let prefix = format!("/{}", random::<12>()?);
        Ok(Self { token: random::<24>()?, session: random::<24>()?, prefix, start })
    }

    /// The address to print.
    pub fn url(&self, listener: SocketAddr) -> String {
        format!("http://{listener}/?token={}", self.token)
    }

    /// The path that all pages are below, without a trailing slash.
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    fn admit(&self, request: &Request) -> Result<Admission, Refusal> {
        let headers = request.headers();
        let host = loopback_host(headers).ok_or(Refusal::ForeignHost)?;
        let is_read = [Method::GET, Method::HEAD].contains(request.method());
        // `SameSite` is not enough: a page on another port of this machine is the same site.
        let is_own_origin = match headers.get(header::ORIGIN) {
            Some(origin) => *origin == *format!("http://{host}"),
            None => is_read,
        };
        if !is_own_origin {
            return Err(Refusal::ForeignOrigin);
        }
        let (admission, is_known) = if request.uri().path() == "/" {
            let token = request.uri().query().and_then(|query| query.strip_prefix("token="));
            (Admission::SignIn, token.is_some_and(|token| is_same(token, &self.token)))
        } else {
            (
                Admission::Serve,
                cookies(headers, COOKIE).any(|session| is_same(session, &self.session)),
            )
        };
        is_known.then_some(admission).ok_or(Refusal::NoToken)
    }

    fn sign_in(&self) -> Response {
        let Self { session, prefix, start, .. } = self;
        let cookie = format!("{COOKIE}={session}; Path={prefix}/; HttpOnly; SameSite=Strict");
        ([(header::SET_COOKIE, cookie)], Redirect::to(&format!("{prefix}/{start}"))).into_response()
    }
}

/// The middleware that every request passes.
pub async fn guard(State(access): State<Arc<Access>>, request: Request, next: Next) -> Response {
    let response = match access.admit(&request) {
        Ok(Admission::Serve) => next.run(request).await,
        Ok(Admission::SignIn) => access.sign_in(),
        Err(refusal) => (StatusCode::FORBIDDEN, refusal.to_string()).into_response(),
    };
    with_security_headers(response)
}

/// Forbids foreign scripts, frames and caching.
pub fn with_security_headers(mut response: Response) -> Response {
    for (name, value) in RESPONSE_HEADERS {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

fn loopback_host(headers: &HeaderMap) -> Option<Authority> {
    let host = Authority::try_from(headers.get(header::HOST)?.as_bytes()).ok()?;
    (LOOPBACK_NAMES.contains(&host.host()) && !host.as_str().contains('@')).then_some(host)
}

/// The values of all cookies with this name. Another local server can add one.
pub fn cookies<'a>(headers: &'a HeaderMap, name: &'a str) -> impl Iterator<Item = &'a str> {
    let cookies = headers.get_all(header::COOKIE).into_iter();
    let cookies = cookies.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let cookies = cookies.filter_map(|cookie| str::from_utf8(cookie).ok());
    cookies.filter_map(move |cookie| cookie.trim().strip_prefix(name)?.strip_prefix('='))
}

fn is_same(given: &str, secret: &str) -> bool {
    given.as_bytes().ct_eq(secret.as_bytes()).into()
}

fn random<const BYTES: usize>() -> Result<String, getrandom::Error> {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes)?;
    Ok(BASE64_URL_SAFE_NO_PAD.encode(bytes))
}
