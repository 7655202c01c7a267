//! Exchanges a link for a cookie, and has the API server judge that cookie for every request.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use axum::Router;
use axum::body::Body;
use axum::extract::{DefaultBodyLimit, RawQuery, Request, State};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use axum::routing::{get, post};
use futures::StreamExt as _;
use http::{HeaderMap, Method, StatusCode, header};
use k8s_openapi::api::core::v1::Secret;
use kube::api::DeleteParams;
use kube::{Api, Client};
use tokio::sync::broadcast;

use crate::connection::{Connection, Token};
use crate::exit::failure::is_denied;
use crate::output;
use crate::ui::access::{cookies, with_security_headers};
use crate::ui::page::Page;
use crate::ui::routes;
use crate::ui::run::Runs;
use crate::ui::source::{REQUEST_TIMEOUT, Source};
use crate::ui::view::entrance::{self, Entrance};
use crate::ui::visitor::Visitor;

/// With this prefix, browsers accept the cookie only from this host and only over HTTPS.
const COOKIE: &str = "__Host-pvecm";
/// The longest login. The token in the cookie has the true end.
const COOKIE_SECS: u32 = 365 * 86_400;
const MOST_BODY_BYTES: usize = 4 << 10;
const LONGEST_REQUEST: Duration = Duration::from_secs(30);

#[derive(Clone)]
struct Gate {
    connection: Arc<Connection>,
    runs: Runs,
    /// The token of each browser that logs out.
    logouts: broadcast::Sender<String>,
}

/// Only the routes below the check of the login are public.
pub fn router(connection: &Connection) -> Router {
    let gate = Gate {
        connection: Arc::new(connection.clone()),
        runs: Runs::default(),
        logouts: broadcast::Sender::new(16),
    };
    routes::pages("")
        .route("/", get(async || Redirect::to(&Page::HOME.href())))
        .layer(from_fn_with_state(gate.clone(), require_login))
        .merge(routes::assets(""))
        // A chat program that previews the link must not use it up.
        .route("/login", get(async || show(Entrance::Link)).post(log_in).with_state(gate.clone()))
        .route("/logout", post(log_out).with_state(gate))
        .layer(DefaultBodyLimit::max(MOST_BODY_BYTES))
        .layer(from_fn(guard))
}

async fn guard(request: Request, next: Next) -> Response {
    let response = if is_from_own_origin(&request) {
        let answer = tokio::time::timeout(LONGEST_REQUEST, next.run(request)).await;
        answer.unwrap_or_else(|_| show(Entrance::Unavailable))
    } else {
        show(Entrance::ForeignOrigin)
    };
    with_security_headers(response)
}

/// `SameSite` is not enough: a page on another port of this machine is the same site.
fn is_from_own_origin(request: &Request) -> bool {
    let headers = request.headers();
    let Some(origin) = headers.get(header::ORIGIN) else {
        return [Method::GET, Method::HEAD].contains(request.method());
    };
    let claimed = origin.as_bytes().strip_prefix(b"https://");
    headers.get(header::HOST).is_some_and(|host| claimed == Some(host.as_bytes()))
}

async fn require_login(State(gate): State<Gate>, mut request: Request, next: Next) -> Response {
    let Some(token) = cookies(request.headers(), COOKIE).find_map(checked_token) else {
        return show(Entrance::NoLogin);
    };
    let logout = gate.logout_of(token.clone());
    match gate.source_for(token).await {
        Ok(Some(source)) => {
            request.extensions_mut().insert(Arc::new(source));
            let is_stream = request.uri().path().starts_with("/events/");
            let response = next.run(request).await;
            if !is_stream {
                return response;
            }
            response.map(|body| Body::from_stream(body.into_data_stream().take_until(logout)))
        }
        Ok(None) => show(Entrance::NoLogin),
        Err(_) => show(Entrance::Unavailable),
    }
}

async fn log_in(State(gate): State<Gate>, RawQuery(query): RawQuery) -> Response {
    let Some(link) = query.and_then(|query| checked_token(query.strip_prefix("link=")?)) else {
        return show(Entrance::BadLink);
    };
    match gate.redeem(&link).await {
        Ok(token) => set_cookie(&token.0, COOKIE_SECS),
        Err(error) if is_denied(&error) || is_gone(&error) => show(Entrance::BadLink),
        Err(_) => show(Entrance::Unavailable),
    }
}

/// The other tabs got their streams while they had the cookie, so those have to end too.
async fn log_out(State(gate): State<Gate>, headers: HeaderMap) -> Response {
    if let Some(token) = cookies(&headers, COOKIE).find_map(checked_token) {
        let _no_tab_is_open = gate.logouts.send(token.0);
    }
    set_cookie("", 0)
}

impl Gate {
    /// Also ends if a logout was missed. A browser that still has its cookie then reconnects.
    fn logout_of(&self, token: Token) -> impl Future<Output = ()> + use<> {
        let mut logouts = self.logouts.subscribe();
        async move { while logouts.recv().await.is_ok_and(|other| other != token.0) {} }
    }

    fn connection(&self, token: &Token) -> Connection {
        Connection { bearer: Some(token.clone()), ..(*self.connection).clone() }
    }

    async fn client(&self, token: &Token) -> anyhow::Result<Client> {
        let request_timeout = Some(REQUEST_TIMEOUT);
        Ok(Connection { request_timeout, ..self.connection(token) }.connect().await?.0)
    }

    async fn source_for(&self, token: Token) -> anyhow::Result<Option<Source>> {
        let client = self.client(&token).await?;
        let visitor =
            Visitor::identify(&client, self.connection(&token), self.runs.clone()).await?;
        Ok(visitor.map(|visitor| Source::of_visitor(client, visitor)))
    }

    /// A link is a bootstrap token whose Secret has the token of the login. Only one request can delete
    /// that Secret.
    async fn redeem(&self, link: &Token) -> anyhow::Result<Token> {
        let id = link.0.split('.').next().unwrap_or_default();
        let name = format!("bootstrap-token-{id}");
        let secrets: Api<Secret> = Api::namespaced(self.client(link).await?, "kube-system");
        let stored = secrets.get(&name).await?.data.unwrap_or_default().remove("login");
        let token = String::from_utf8(stored.context("the link has no login")?.0)?;
        secrets.delete(&name, &DeleteParams::default()).await?;
        output::note(format!("the link of the login {id} was used"));
        Ok(Token(token))
    }
}

fn is_gone(error: &anyhow::Error) -> bool {
    matches!(error.downcast_ref(), Some(kube::Error::Api(status)) if status.is_not_found())
}

/// A part of a link ends up in the path of an API request.
fn checked_token(text: &str) -> Option<Token> {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "._-".contains(letter);
    (!text.is_empty() && text.chars().all(is_plain)).then(|| Token(text.to_owned()))
}

/// With `SameSite=Strict`, the link in a notification would arrive without the cookie.
fn set_cookie(value: &str, secs: u32) -> Response {
    let cookie =
        format!("{COOKIE}={value}; Max-Age={secs}; Path=/; Secure; HttpOnly; SameSite=Lax");
    ([(header::SET_COOKIE, cookie)], Redirect::to("/")).into_response()
}

fn show(page: Entrance) -> Response {
    let status = match page {
        Entrance::Link => StatusCode::OK,
        Entrance::NoLogin | Entrance::BadLink => StatusCode::UNAUTHORIZED,
        Entrance::ForeignOrigin => StatusCode::FORBIDDEN,
        Entrance::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
    };
    (status, Html(entrance::view(page).into_string())).into_response()
}

#[cfg(test)]
mod tests {
    use tower::ServiceExt as _;

    use super::*;
    use crate::input::Input;

    /// The status from a service that has no API server.
    async fn status(method: &str, path: &str, headers: &[(&str, &str)]) -> u16 {
        let kubeconfig = Some(Input::File("/nonexistent".into()));
        let service = router(&Connection { kubeconfig, ..Connection::default() });
        let mut request = Request::builder().method(method).uri(path).header("host", "a:8016");
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let response = service.oneshot(request.body(Body::empty()).unwrap()).await.unwrap();
        assert!(response.headers().contains_key(header::CONTENT_SECURITY_POLICY), "{path}");
        response.status().as_u16()
    }

    #[tokio::test]
    async fn no_page_is_served_without_a_login_that_the_api_server_has_confirmed() {
        for path in ["/", "/status", "/run?id=1", "/events/status", "/manual/README.md", "/a/b/c"] {
            assert_eq!(status("GET", path, &[]).await, 401, "{path}");
            assert_eq!(status("GET", path, &[("cookie", "__Host-pvecm=")]).await, 401, "{path}");
            assert_eq!(status("GET", path, &[("cookie", "__Host-pvecm=a")]).await, 503, "{path}");
        }
        assert_eq!(status("GET", "/assets/style.css", &[]).await, 200);
    }

    #[tokio::test]
    async fn a_form_needs_the_origin_of_the_page() {
        for (path, own) in [("/action?do=Undo", 401), ("/login?link=../a", 401), ("/logout", 303)] {
            assert_eq!(status("POST", path, &[("origin", "https://a:8016")]).await, own, "{path}");
            assert_eq!(status("POST", path, &[]).await, 403, "{path}");
            for origin in ["https://a:8006", "http://a:8016", "https://b:8016", "null"] {
                assert_eq!(status("POST", path, &[("origin", origin)]).await, 403, "{origin}");
            }
        }
    }
}
