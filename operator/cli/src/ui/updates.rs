//! The server-sent events that keep an open page current.
//!
//! The content is read again at short intervals instead of being watched. A silent watch looks the
//! same as a dead connection, whereas each read proves that the page is current. The script closes
//! the stream of a hidden tab, so nothing is read while no page is visible.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::response::sse::Event;
use futures::Stream;
use serde_json::{Value, json};

use super::page::Page;
use super::source::Source;
use super::view;
use crate::exit::failure::describe;
use crate::exit::failure::is_denied;

const MIN_PAUSE: Duration = Duration::from_secs(1);
/// The script reports an outage after 15 s without an event.
const MAX_PAUSE: Duration = Duration::from_secs(5);
/// The pause as a multiple of the last read's duration. It limits the load from a large fleet.
const PAUSE_FACTOR: u32 = 5;

struct Subscription {
    source: Arc<Source>,
    page: Page,
    /// The HTML that the browser has.
    sent: Option<String>,
    pause: Duration,
}

/// One event for each read. `Update` in live.js describes their data.
pub fn stream(source: Arc<Source>, page: Page) -> impl Stream<Item = Result<Event, Infallible>> {
    let subscription = Subscription { source, page, sent: None, pause: Duration::ZERO };
    futures::stream::unfold(subscription, |mut subscription| async move {
        tokio::time::sleep(subscription.pause).await;
        let began = Instant::now();
        let update = subscription.update().await;
        subscription.pause = (began.elapsed() * PAUSE_FACTOR).clamp(MIN_PAUSE, MAX_PAUSE);
        let event = Event::default().retry(MIN_PAUSE).data(update.to_string());
        Some((Ok(event), subscription))
    })
}

impl Subscription {
    async fn update(&mut self) -> Value {
        let body = match self.source.read(&self.page).await {
            Ok(content) => view::body(&self.page, &content),
            Err(error) if self.source.visitor().is_some() && is_denied(&error) => {
                return json!({"outage": "The server does not accept this login.", "denied": true});
            }
            Err(error) => return json!({"outage": describe(&error)}),
        };
        let html = body.html.into_string();
        if self.sent.as_ref() == Some(&html) {
            return json!({"title": body.title});
        }
        json!({"title": body.title, "html": self.sent.insert(html)})
    }
}
