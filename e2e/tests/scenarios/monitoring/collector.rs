//! A minimal OpenTelemetry collector in a lab's control network.

use std::fs::File;
use std::net::TcpListener as StdListener;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;

use anyhow::{Context, Result};
use axum::Router;
use axum::body::Bytes;
use axum::http::StatusCode;
use axum::routing::post;
use nix::sched::{CloneFlags, setns};
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use prost::Message as _;
use pvecm_e2e::lab::Lab;
use pvecm_e2e::network::CONTROL_ADDRESS;
use tokio::net::TcpListener;

/// The collector's endpoint.
pub const COLLECTOR: &str = "http://10.49.0.254:4318";

/// A received span, with its IDs in hexadecimal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Span {
    /// The sender: the binary, and for an agent also the host.
    pub by: String,
    pub trace: String,
    pub id: String,
    pub parent: String,
    pub name: String,
}

/// Listens as long as the test runs.
pub fn listen(lab: &Lab) -> Result<Receiver<Span>> {
    let network = File::open(format!("/proc/{}/ns/net", lab.supervisor().pid()))?;
    let (spans, received) = channel();
    let (ready, is_ready) = channel();
    thread::spawn(move || {
        // A network namespace applies per thread, so the collector needs its own.
        let bound = setns(network, CloneFlags::CLONE_NEWNET).context("the lab's network");
        let bound = bound.and_then(|()| Ok(StdListener::bind((CONTROL_ADDRESS, 4318))?));
        let (listener, outcome) = match bound {
            Ok(listener) => (Some(listener), Ok(())),
            Err(error) => (None, Err(error)),
        };
        let _ignored = ready.send(outcome);
        listener.map(|listener| serve(listener, spans))
    });
    is_ready.recv()??;
    Ok(received)
}

fn serve(listener: StdListener, spans: Sender<Span>) -> Result<()> {
    listener.set_nonblocking(true)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let take = async move |body: Bytes| match ExportTraceServiceRequest::decode(body) {
            Ok(request) => {
                read(&request).for_each(|span| drop(spans.send(span)));
                StatusCode::OK
            }
            Err(_) => StatusCode::BAD_REQUEST,
        };
        let routes = Router::new().route("/v1/traces", post(take));
        Ok(axum::serve(TcpListener::from_std(listener)?, routes).await?)
    })
}

fn read(request: &ExportTraceServiceRequest) -> impl Iterator<Item = Span> {
    let digits = |text: String, byte: &u8| text + &format!("{byte:02x}");
    let hex = move |bytes: &[u8]| bytes.iter().fold(String::new(), digits);
    request.resource_spans.iter().flat_map(move |of| {
        let own = of.resource.iter().flat_map(|resource| &resource.attributes);
        let own = own.filter_map(|attribute| attribute.value.as_ref()?.value.as_ref());
        let by: Vec<String> = own.map(|value| format!("{value:?}")).collect();
        let by = by.join(" ");
        of.scope_spans.iter().flat_map(|scope| &scope.spans).map(move |span| Span {
            by: by.clone(),
            trace: hex(&span.trace_id),
            id: hex(&span.span_id),
            parent: hex(&span.parent_span_id),
            name: span.name.clone(),
        })
    })
}
