//! The HTTP handlers.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Extension, Path, RawQuery};
use axum::middleware::from_fn_with_state;
use axum::response::{Html, IntoResponse, Redirect, Response, Sse};
use axum::routing::get;
use http::StatusCode;
use http::header::CONTENT_TYPE;

use super::access::{Access, guard};
use super::forms::{self, Refusal};
use super::manual::{File, Manual};
use super::page::{BadAddress, ClusterId, Page, View};
use super::source::{Content, Source};
use super::{updates, view};
use crate::exit::failure::describe;

/// The name, media type and content of each static file.
const ASSETS: [(&str, &str, &str); 3] = [
    ("style.css", "text/css; charset=utf-8", include_str!("../../web/style.css")),
    ("live.js", "text/javascript; charset=utf-8", include_str!("../../web/live.js")),
    ("icon.svg", "image/svg+xml", include_str!("../../web/icon.svg")),
];

/// All routes, behind the access check.
pub fn router(source: Source, access: Access) -> Router {
    pages(access.prefix())
        .merge(assets(access.prefix()))
        .layer(Extension(Arc::new(source)))
        .layer(from_fn_with_state(Arc::new(access), guard))
}

/// The routes with data. A layer must give each request its [`Source`].
pub fn pages(prefix: &str) -> Router {
    Router::new()
        .route(&format!("{prefix}/{{page}}"), get(show).post(submit))
        .route(&format!("{prefix}/events/{{page}}"), get(events))
        .route(&format!("{prefix}/manual/{{*path}}"), get(manual))
        .fallback(async || BadAddress::NoPage)
}

/// The route of the static files.
pub fn assets(prefix: &str) -> Router {
    Router::new().route(&format!("{prefix}/assets/{{name}}"), get(asset))
}

impl IntoResponse for BadAddress {
    fn into_response(self) -> Response {
        (StatusCode::NOT_FOUND, self.to_string()).into_response()
    }
}

async fn show(
    Extension(source): Extension<Arc<Source>>,
    Path(name): Path<String>,
    RawQuery(query): RawQuery,
) -> Result<Response, BadAddress> {
    let page = Page::parse(&name, &query.unwrap_or_default())?;
    Ok(document(&source, &page, None).await)
}

async fn submit(
    Extension(source): Extension<Arc<Source>>,
    Path(name): Path<String>,
    RawQuery(query): RawQuery,
    form: String,
) -> Result<Response, BadAddress> {
    let page = Page::parse(&name, &format!("{}&{form}", query.unwrap_or_default()))?;
    Ok(match forms::submit(&source, &page, &form).await {
        Ok(next) => Redirect::to(&next.href()).into_response(),
        Err(Refusal::Address(bad)) => return Err(bad),
        Err(refusal) => {
            (refusal.status(), document(&source, &page, Some(&refusal)).await).into_response()
        }
    })
}

async fn events(
    Extension(source): Extension<Arc<Source>>,
    Path(name): Path<String>,
    RawQuery(query): RawQuery,
) -> Result<Response, BadAddress> {
    let page = Page::parse(&name, &query.unwrap_or_default())?;
    Ok(Sse::new(updates::stream(source, page)).into_response())
}

async fn asset(Path(name): Path<String>) -> Result<Response, BadAddress> {
    let (_, media_type, content) =
        ASSETS.into_iter().find(|(known, ..)| *known == name).ok_or(BadAddress::NoPage)?;
    Ok(([(CONTENT_TYPE, media_type)], content).into_response())
}

async fn manual(Path(path): Path<String>) -> Result<Response, BadAddress> {
    Ok(match Manual::installed().and_then(|it| it.read(&path)).ok_or(BadAddress::NoPage)? {
        File::Page(content) => Html(view::manual(&path, &content).into_string()).into_response(),
        File::Image(bytes) => ([(CONTENT_TYPE, "image/png")], bytes).into_response(),
    })
}

/// The complete HTML of a page. If its content cannot be read, it has only the error, and the
/// live updates fill it in later.
async fn document(source: &Source, page: &Page, refusal: Option<&Refusal>) -> Response {
    let content = source.read(page).await;
    if let (Some(_), Ok(Content::Clusters { clusters, .. })) = (source.visitor(), &content)
        && let [only] = clusters.as_slice()
    {
        return Redirect::to(&ClusterId::of(only).page(View::STATUS).href()).into_response();
    }
    let body = content.as_ref().map(|content| view::body(page, content));
    let (status, html) = match &body {
        Ok(body) => (StatusCode::OK, view::document(source, body, refusal, None)),
        Err(error) => {
            let empty = view::Body::empty(page);
            let outage = describe(error);
            (StatusCode::BAD_GATEWAY, view::document(source, &empty, refusal, Some(&outage)))
        }
    };
    (status, Html(html.into_string())).into_response()
}
