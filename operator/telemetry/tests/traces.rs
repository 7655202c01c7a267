//! Tests the spans that a collector receives.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use axum::Router;
use axum::body::Bytes;
use axum::http::StatusCode;
use axum::routing::post;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use prost::Message as _;
use pvecm_telemetry::traces::{self, Place, Span};
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::time::timeout;

const UID: &str = "0f8fad5b-d9cb-469f-a165-70867728950e";

#[tokio::test]
async fn spans_with_the_same_change_uid_form_one_trace() {
    let (requests, mut inbox) = mpsc::unbounded_channel();
    let take = async move |body: Bytes| {
        requests.send(ExportTraceServiceRequest::decode(body).unwrap()).unwrap();
        StatusCode::OK
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let collector = format!("http://{}/", listener.local_addr().unwrap());
    let routes = Router::new().route("/v1/traces", post(take));
    tokio::spawn(async move { axum::serve(listener, routes).await });

    assert!(!traces::are_wanted());
    traces::start(Some(&collector), "pvecm-agent", Some("pve/n1".to_owned()));
    let places = [("act", Place::Within(2)), ("stage", Place::Stage(2)), ("change", Place::Change)];
    for (name, place) in places {
        let now = SystemTime::now();
        let fields = vec![("change", 7.into())];
        let error = (name == "act").then(|| "the probes failed".to_owned());
        let time = (now, now);
        traces::tell(Span { change: UID, place, name: name.into(), time, fields, error });
    }

    let mut spans = BTreeMap::new();
    while spans.len() < places.len() {
        let request = timeout(Duration::from_secs(10), inbox.recv()).await.unwrap().unwrap();
        for of in request.resource_spans {
            assert_eq!(of.resource.unwrap().attributes.len(), 2, "program and host");
            let received = of.scope_spans.into_iter().flat_map(|scope| scope.spans);
            spans.extend(received.map(|span| (span.name.clone(), span)));
        }
    }
    let trace = u128::from_str_radix(&UID.replace('-', ""), 16).unwrap().to_be_bytes();
    assert!(spans.values().all(|span| span.trace_id == trace), "{spans:?}");
    let [act, stage, change] = ["act", "stage", "change"].map(|name| &spans[name]);
    assert!(change.parent_span_id.is_empty());
    assert_eq!(stage.parent_span_id, change.span_id);
    assert_eq!(act.parent_span_id, stage.span_id);
    assert_eq!(act.status.as_ref().unwrap().message, "the probes failed");
}
