//! Status and heartbeat, by server-side apply.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::coordination::v1::Lease;
use kube::api::{Patch, PatchParams};
use kube::core::Request;
use kube::{Api, Client};
use pvecm_crds::bootstrap::Bootstrap;
use pvecm_crds::bounds::{self, Fitted};
use pvecm_crds::decode::Decoded;
use pvecm_crds::host::PveHostStatus;
use pvecm_crds::restore_detection::Revision;
use pvecm_crds::{PveHost, yaml};
use serde::de::IgnoredAny;
use serde_json::json;
use tokio::sync::watch;

use super::call::{RETRY, in_time, wait_to_retry};
use crate::host::backoff::Backoff;

/// The name under which the agent owns fields.
const FIELD_MANAGER: &str = "pvecm-agent";

/// Publishes the latest status whenever it changes. `published` is true while the API server has
/// the latest one.
pub(super) async fn publish(
    client: Client,
    bootstrap: Arc<Bootstrap>,
    mut status: watch::Receiver<Option<PveHostStatus>>,
    published: watch::Sender<bool>,
) {
    let api: Api<PveHost> = Api::namespaced(client, &bootstrap.namespace);
    let mut backoff = Backoff::new(RETRY);
    loop {
        let latest = status.borrow_and_update().clone();
        if let Some(latest) = latest {
            let accepted = apply(&api, bootstrap.host.as_str(), &latest).await;
            published.send_replace(accepted);
            if !accepted {
                wait_to_retry(&mut backoff).await;
                continue;
            }
        }
        backoff.reset();
        if status.changed().await.is_err() {
            return;
        }
    }
}

/// Returns whether the API server accepted the status.
async fn apply(api: &Api<PveHost>, host: &str, status: &PveHostStatus) -> bool {
    let failed = |error: &anyhow::Error| {
        tracing::warn!(error = format!("{error:#}"), "cannot publish the status");
    };
    patch_status(api, host, status).await.inspect_err(failed).is_ok()
}

async fn patch_status(
    api: &Api<PveHost>,
    host: &str,
    status: &PveHostStatus,
) -> anyhow::Result<()> {
    let Fitted { json: status, adjusted } = bounds::host_status(status);
    if !adjusted.is_empty() {
        tracing::warn!(fields = ?adjusted, "values are outside the CRD's limits and are adjusted");
    }
    let params = PatchParams::apply(FIELD_MANAGER).force();
    let object = json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost", "status": status});
    let hosts = Request::new(api.resource_url());
    let request = hosts.patch_subresource("status", host, &params, &Patch::Apply(object))?;
    let request = request.map(|body| yaml::escape_json(&body));
    // The answer is the whole object, which may have a field that cannot be decoded.
    in_time(api.clone().into_client().request::<IgnoredAny>(request)).await.map(drop)
}

/// Renews the host's Lease, but only while the latest status is published. The operator trusts the
/// status of a connected host, and a status from before a power cut would claim quorum. Returns
/// when the API server was restored from a backup, because watches then receive nothing.
pub(super) async fn heartbeat(
    client: Client,
    bootstrap: Arc<Bootstrap>,
    mut published: watch::Receiver<bool>,
) {
    let api: Api<Decoded<Lease>> = Api::namespaced(client, &bootstrap.namespace);
    let seconds = bootstrap.heartbeat_seconds.max(1);
    let mut ticks = tokio::time::interval(Duration::from_secs(u64::from(seconds)));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
    let mut revision = Revision::default();
    loop {
        ticks.tick().await;
        if published.wait_for(|published| *published).await.is_err() {
            // The agent is shutting down.
            return std::future::pending().await;
        }
        let renewed = renew(&api, bootstrap.host.as_str(), seconds).await;
        if revision.went_back(renewed.as_ref()) {
            return log_restore();
        }
    }
}

fn log_restore() {
    tracing::warn!("the API server was restored from a backup; restarting the watches");
}

async fn renew(api: &Api<Decoded<Lease>>, host: &str, seconds: u32) -> Option<Lease> {
    let params = PatchParams::apply(FIELD_MANAGER).force();
    let now = jiff::Timestamp::now();
    let object = json!({
        "apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
        "metadata": {"name": host},
        "spec": {
            "holderIdentity": host,
            "leaseDurationSeconds": seconds.saturating_mul(4),
            "renewTime": format!("{now:.6}"),
        },
    });
    let renewed = in_time(api.patch(host, &params, &Patch::Apply(object))).await;
    let missed = |error: &anyhow::Error| {
        tracing::warn!(error = format!("{error:#}"), "cannot renew the heartbeat");
    };
    renewed.inspect_err(missed).ok().map(Decoded::or_partial)
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::sync::Mutex;
    use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

    use http::{Request, Response};
    use kube::client::Body;

    use super::*;

    /// A mock API server that records requests and accepts a status only while `accepts` is set.
    #[derive(Clone, Default)]
    struct Server {
        accepts: Arc<AtomicBool>,
        leases: Arc<AtomicUsize>,
        version: Arc<AtomicUsize>,
        asked: Arc<Mutex<Vec<String>>>,
    }

    impl Server {
        fn client(&self) -> Client {
            let server = self.clone();
            let service = tower::service_fn(move |request: Request<Body>| {
                let answer = server.answer(request.uri().path());
                async move { Ok::<_, Infallible>(answer) }
            });
            Client::new(service, "pve")
        }

        fn answer(&self, path: &str) -> Response<Body> {
            self.asked.lock().unwrap().push(path.to_owned());
            let is_lease = path.contains("/leases/");
            self.leases.fetch_add(usize::from(is_lease), Ordering::Relaxed);
            let version = self.version.fetch_add(1, Ordering::Relaxed).to_string();
            let metadata = json!({"name": "n1", "resourceVersion": version});
            let object = json!({"metadata": metadata, "spec": {}});
            let (code, body) = if is_lease || self.accepts.load(Ordering::Relaxed) {
                (200, object)
            } else {
                (500, json!({"kind": "Status", "status": "Failure", "code": 500}))
            };
            let body = Body::from(serde_json::to_vec(&body).unwrap());
            Response::builder().status(code).body(body).unwrap()
        }

        fn beats(&self) -> usize {
            self.leases.load(Ordering::Relaxed)
        }
    }

    fn bootstrap() -> Arc<Bootstrap> {
        let text = json!({"server": "https://api", "certificateAuthority": "", "namespace": "pve",
            "host": "n1", "token": "", "heartbeatSeconds": 2, "expirationSeconds": 600});
        Arc::new(serde_json::from_value(text).unwrap())
    }

    #[tokio::test(start_paused = true)]
    async fn sends_no_heartbeat_until_the_latest_status_is_published() {
        let server = Server::default();
        let (sender, latest) = watch::channel(Some(PveHostStatus::default()));
        let (published_in, published) = watch::channel(false);
        tokio::spawn(publish(server.client(), bootstrap(), latest, published_in));
        tokio::spawn(heartbeat(server.client(), bootstrap(), published));
        let soon = Duration::from_secs(60);
        tokio::time::sleep(soon).await;
        assert!(!server.asked.lock().unwrap().is_empty(), "the status was not even sent");
        assert_eq!(server.beats(), 0);

        server.accepts.store(true, Ordering::Relaxed);
        tokio::time::sleep(soon).await;
        let beats_before = server.beats();
        assert!(beats_before >= 10, "{beats_before}");

        server.accepts.store(false, Ordering::Relaxed);
        sender.send_replace(Some(PveHostStatus::default()));
        tokio::time::sleep(soon).await;
        assert!(server.beats() <= beats_before + 1, "heartbeat sent with an outdated status");
    }

    #[tokio::test(start_paused = true)]
    async fn the_heartbeat_notices_that_the_api_server_was_restored_from_a_backup() {
        let server = Server::default();
        server.version.store(900, Ordering::Relaxed);
        let (_published_in, published) = watch::channel(true);
        let mut beating = tokio::spawn(heartbeat(server.client(), bootstrap(), published));
        let soon = Duration::from_secs(60);
        assert!(
            tokio::time::timeout(soon, &mut beating).await.is_err(),
            "the heartbeat stopped without a restore"
        );
        server.version.store(300, Ordering::Relaxed);
        assert!(tokio::time::timeout(soon, beating).await.is_ok(), "the restore was not noticed");
    }

    #[tokio::test]
    async fn an_odd_status_is_sent_within_the_bounds_and_an_unreadable_answer_is_no_failure() {
        let service = tower::service_fn(async |request: Request<Body>| {
            let body = request.into_body().collect_bytes().await.unwrap();
            let sent: serde_json::Value = serde_yaml::from_slice(&body).unwrap();
            assert_eq!(sent["status"]["hostname"], "\u{7f}".repeat(64));
            let answer = json!({"metadata": {}, "spec": {"role": "OfANewerVersion"}});
            Response::builder().body(Body::from(answer.to_string().into_bytes()))
        });
        let api = Api::namespaced(Client::new(service, "pve"), "pve");
        let status = PveHostStatus { hostname: Some("\u{7f}".repeat(65)), ..Default::default() };
        assert!(apply(&api, "n1", &status).await);
    }
}
