//! Starts the operator and shuts it down in order: stop the queues, finish running reconciles,
//! release the lease.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use kube::runtime::events::Reporter;
use kube::{Client, Config};
use pvecm_telemetry::traces;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use crate::cache::{Notifiers, Source, watch_all};
use crate::client::MANAGER;
use crate::context::Context;
use crate::flags::Flags;
use crate::leader::{Claim, Leadership};
use crate::queue::Queue;
use crate::{cluster_controller, host_controller, http};

/// The number of concurrent cluster reconciles. Each mostly waits for the API server, with one
/// connection per host.
const CLUSTERS_AT_ONCE: usize = 8;
/// The number of concurrent host reconciles.
const HOSTS_AT_ONCE: usize = 8;
/// The read timeout. It exceeds the time after which the API server ends an idle watch.
const SILENT: Duration = Duration::from_secs(40);

/// Runs until SIGTERM or SIGINT.
pub async fn run(flags: Flags) -> anyhow::Result<()> {
    traces::start(flags.otlp_endpoint.as_deref(), "pvecm-operator", None);
    let config =
        Config::infer().await.context("cannot find a kubeconfig or in-cluster configuration")?;
    let client =
        Client::try_from(with_timeouts(config)).context("cannot create the Kubernetes client")?;
    let identity = flags.identity();
    let namespace = flags.lease_namespace.as_deref().unwrap_or(client.default_namespace());
    let (mut claim, leadership) =
        Claim::new(client.clone(), namespace, identity.clone(), flags.lease_times()?);
    let listener = http::listen(flags.listen, TcpListener::bind).await;
    let listener = listener.with_context(|| format!("cannot listen on {}", flags.listen))?;
    let stop = shutdown_signal()?;
    let (cluster_queue, clusters) = Queue::new();
    let (host_queue, host_triggers) = Queue::new();
    let beats = claim.heartbeats();
    let news = Notifiers { clusters: clusters.clone(), hosts: host_triggers, beats: beats.clone() };
    let (warm, is_warm) = watch::channel(false);
    let source = Source { client: client.clone(), restores: claim.restores() };
    let (stores, _watches) = watch_all(&source, &flags.namespaces, &news, warm);
    let reporter = Reporter { controller: MANAGER.to_owned(), instance: Some(identity) };
    let context = Context::new(
        client.clone(),
        leadership.clone(),
        reporter,
        Box::new(jiff::Timestamp::now),
        stores,
        beats,
        clusters,
    );
    if let Some(url) = &flags.page_url {
        context.page_url.get_or_init(|| url.clone());
    }
    let serving = http::Serving {
        metrics: context.metrics.clone(),
        leadership: leadership.clone(),
        warm: is_warm.clone(),
    };
    let serving = tokio::spawn(http::serve(listener, serving, stopped(stop.clone())));
    tokio::spawn(host_controller::mark_unreachable(news.clone()));
    tokio::spawn(start_over(leadership, news, context.clone()));
    let of_hosts = context.clone();
    tokio::join!(
        cluster_queue.run(CLUSTERS_AT_ONCE, stopped(stop.clone()), move |key| {
            cluster_controller::reconcile(key, context.clone())
        }),
        host_queue.run(HOSTS_AT_ONCE, stopped(stop.clone()), move |key| {
            host_controller::pass(key, of_hosts.clone())
        }),
        keep_once_warm(&mut claim, is_warm, stop),
    );
    claim.release().await;
    serving.await.context("the HTTP server ended")??;
    Ok(())
}

/// Makes the client notice an unresponsive API server. By default kube waits as long as TCP does,
/// about 15 minutes, and its retries delay reconciles, which have their own backoff.
fn with_timeouts(mut config: Config) -> Config {
    config.default_retry = false;
    config.read_timeout = Some(SILENT);
    config.reset_reader_on_write = true;
    config
}

/// Competes for the lease only after the caches are synced, so that a leader never decides from a
/// partial list.
async fn keep_once_warm(
    claim: &mut Claim,
    mut is_warm: watch::Receiver<bool>,
    stop: watch::Receiver<bool>,
) {
    tokio::select! {
        // An error means that the watches have ended, which happens only at shutdown.
        _ = is_warm.wait_for(|warm| *warm) => {}
        () = stopped(stop.clone()) => return,
    }
    claim.keep(stopped(stop)).await;
}

/// Reconciles all objects whenever this process becomes the leader.
pub async fn start_over(mut leadership: Leadership, news: Notifiers, context: Arc<Context>) {
    while leadership.gained().await.is_some() {
        let (clusters, hosts) = context.stores.everything();
        context.metrics.took_over(clusters.clone());
        for key in clusters {
            news.clusters.now(key);
        }
        for key in hosts {
            news.hosts.now(key);
        }
    }
}

/// Returns a flag that becomes true on SIGTERM or SIGINT.
fn shutdown_signal() -> anyhow::Result<watch::Receiver<bool>> {
    let mut terminate = signal(SignalKind::terminate()).context("cannot wait for SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("cannot wait for SIGINT")?;
    let (sender, receiver) = watch::channel(false);
    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        tracing::info!("shutting down");
        sender.send_replace(true);
    });
    Ok(receiver)
}

async fn stopped(mut stop: watch::Receiver<bool>) {
    // An error means that the sender was dropped, which happens only after it has sent `true`.
    let _ = stop.wait_for(|stop| *stop).await;
}

#[cfg(test)]
mod tests {
    use kube::Api;
    use kube::api::ListParams;
    use pvecm_crds::PveHost;
    use tokio::time::{Instant, timeout};

    use super::*;

    /// Otherwise a change would hang until the TCP timeout when one of several API servers loses
    /// power.
    #[tokio::test(start_paused = true)]
    async fn requests_to_an_unresponsive_api_server_time_out() {
        let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", silent.local_addr().unwrap());
        let client =
            Client::try_from(with_timeouts(Config::new(address.parse().unwrap()))).unwrap();
        let begun = Instant::now();
        let hosts: Api<PveHost> = Api::namespaced(client, "pve");
        let answer = timeout(Duration::from_secs(600), hosts.list(&ListParams::default())).await;
        assert!(answer.unwrap().is_err());
        assert!(begun.elapsed() >= SILENT, "{:?}", begun.elapsed());
    }
}
