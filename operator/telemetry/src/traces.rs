//! One OpenTelemetry trace per `PveChange`, across the operator and the agents. No context is
//! propagated: the trace ID is the UID of the `PveChange`, and the shared span IDs are derived from
//! it.
//!
//! Tracing is off unless [`start`] is given a collector. One task then exports the spans that are
//! passed to [`tell`]. A span is created only when it has ended, because a stage may outlive the
//! process that started it.

use std::borrow::Cow;
use std::iter;
use std::sync::OnceLock;
use std::time::{Duration, SystemTime};

use anyhow::Context as _;
pub use opentelemetry::Value;
use opentelemetry::trace::{
    SpanContext, SpanId, SpanKind, Status, TraceFlags, TraceId, TraceState,
};
use opentelemetry::{InstrumentationScope, KeyValue};
use opentelemetry_http::hyper::HyperClient;
use opentelemetry_otlp::{SpanExporter, WithExportConfig as _, WithHttpConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkError;
use opentelemetry_sdk::trace::{SpanData, SpanEvents, SpanExporter as _, SpanLinks};
use tokio::sync::mpsc::{Receiver, Sender, channel};

/// The number of spans that are queued for a slow collector. Further spans are dropped.
const QUEUE_SIZE: usize = 512;
const TIMEOUT: Duration = Duration::from_secs(5);

static SPANS: OnceLock<Sender<SpanData>> = OnceLock::new();

/// The position of a span in the trace of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// The root span, which covers the whole change.
    Change,
    /// The span of this stage.
    Stage(u32),
    /// A part of this stage on one host.
    Within(u32),
}

/// A finished span of a change.
#[derive(Debug, Clone)]
pub struct Span<'a> {
    /// `metadata.uid` of the `PveChange`.
    pub change: &'a str,
    /// Its position in the trace.
    pub place: Place,
    /// The name of the operation.
    pub name: Cow<'static, str>,
    /// The start and end time.
    pub time: (SystemTime, SystemTime),
    /// Its attributes, with the same names as in the log.
    pub fields: Vec<(&'static str, Value)>,
    /// The error message, if the operation failed.
    pub error: Option<String>,
}

/// Starts exporting spans to `collector`, with `program` as the service name. Needs a Tokio
/// runtime. A failure is only logged.
pub fn start(collector: Option<&str>, program: &'static str, host: Option<String>) {
    let Some(collector) = collector.filter(|collector| !collector.is_empty()) else { return };
    if let Err(error) = connect(collector, program, host) {
        tracing::warn!(error = format!("{error:#}"), "tracing is disabled");
    }
}

fn connect(collector: &str, program: &'static str, host: Option<String>) -> anyhow::Result<()> {
    anyhow::ensure!(
        collector.starts_with("http://"),
        "the collector address {collector} must start with http://"
    );
    let mut exporter = SpanExporter::builder()
        .with_http()
        .with_http_client(HyperClient::with_default_connector(TIMEOUT, None))
        .with_endpoint(format!("{}/v1/traces", collector.trim_end_matches('/')))
        .build()
        .context("cannot create the OTLP exporter")?;
    let own = [("service.name", program.to_owned())].into_iter();
    let own = own.chain(host.map(|host| ("host", host)));
    let own = own.map(|(key, value)| KeyValue::new(key, value));
    exporter.set_resource(&Resource::builder_empty().with_attributes(own).build());
    let (spans, queue) = channel(QUEUE_SIZE);
    tokio::spawn(send(exporter, queue));
    SPANS.set(spans).map_err(|_| anyhow::anyhow!("tracing is already started"))
}

/// Whether tracing is enabled.
pub fn are_wanted() -> bool {
    SPANS.get().is_some()
}

/// Queues a span for export, if tracing is enabled.
pub fn tell(span: Span<'_>) {
    if let Some((spans, data)) = SPANS.get().zip(data(span)) {
        // A full queue means that the collector is not responding, which the export task has
        // logged.
        let _ = spans.try_send(data);
    }
}

async fn send(exporter: SpanExporter, mut queue: Receiver<SpanData>) {
    let mut is_healthy = true;
    while let Some(first) = queue.recv().await {
        let more = iter::from_fn(|| queue.try_recv().ok());
        let sent = exporter.export(iter::once(first).chain(more).collect()).await;
        if is_healthy {
            sent.as_ref().err().into_iter().for_each(log_failure);
        }
        is_healthy = sent.is_ok();
    }
}

fn log_failure(error: &OTelSdkError) {
    tracing::warn!(%error, "cannot export traces to the collector");
}

/// Converts a span. Returns `None` if the UID is not a UUID, which never happens with a real API
/// server.
fn data(span: Span<'_>) -> Option<SpanData> {
    let Span { change, place, name, time: (start_time, end_time), fields, error } = span;
    let digits = change.replace('-', "");
    let trace = TraceId::from_hex(&digits).ok()?;
    // The first bit of a UUID's second half is always set, so the derived IDs are distinct and
    // never 0.
    let half = u64::from_str_radix(digits.get(16..)?, 16).ok()?;
    let shared = |stage: u32| SpanId::from(half ^ u64::from(stage));
    let (id, parent_span_id) = match place {
        Place::Change => (shared(0), SpanId::INVALID),
        Place::Stage(stage) => (shared(stage), shared(0)),
        Place::Within(stage) => (SpanId::from(fastrand::u64(1..)), shared(stage)),
    };
    let flags = TraceFlags::SAMPLED;
    let state = TraceState::default();
    Some(SpanData {
        span_context: SpanContext::new(trace, id, flags, false, state),
        parent_span_id,
        parent_span_is_remote: matches!(place, Place::Within(_)),
        span_kind: SpanKind::Internal,
        name,
        start_time,
        end_time,
        attributes: fields.into_iter().map(|(key, value)| KeyValue::new(key, value)).collect(),
        dropped_attributes_count: 0,
        events: SpanEvents::default(),
        links: SpanLinks::default(),
        status: error.map_or(Status::Ok, Status::error),
        instrumentation_scope: InstrumentationScope::builder("pvecm").build(),
    })
}
