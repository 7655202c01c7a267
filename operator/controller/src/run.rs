//! Puts the parts together and takes them apart again in order: stop the queues, let the passes
//! that have begun end, give the lease back.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use kube::runtime::events::Reporter;
use kube::{Client, Config};
use pvecm_telemetry::traces;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use crate::client::MANAGER;
use crate::context::Context;
use crate::flags::Flags;
use crate::heartbeat::Heartbeats;
use crate::leader::{Claim, Leadership};
use crate::queue::Queue;
use crate::stores::{Notifiers, Source, watch_all};
use crate::{host_controller, http, reconcile};

/// Clusters that are worked on at once. A pass is mostly waiting for the API server, with a connection for each host.
const CLUSTERS_AT_ONCE: usize = 8;
/// Hosts that are written at once.
const HOSTS_AT_ONCE: usize = 8;
/// Longer than an idle watch, which the API server ends.
const SILENT: Duration = Duration::from_secs(40);

/// Runs until SIGTERM or SIGINT.
pub async fn run(flags: Flags) -> anyhow::Result<()> {
    traces::start(flags.otlp_endpoint.as_deref(), "pvecm-operator", None);
    let config = Config::infer().await.context("no way to a Kubernetes API server")?;
    let client = Client::try_from(impatient(config)).context("no client for that API server")?;
    let identity = flags.identity();
    let namespace = flags.lease_namespace.as_deref().unwrap_or(client.default_namespace());
    let (mut claim, leadership) =
        Claim::new(client.clone(), namespace, identity.clone(), flags.lease_times()?);
    let listener = http::listen(flags.listen, TcpListener::bind).await;
    let listener = listener.with_context(|| format!("cannot listen on {}", flags.listen))?;
    let stop = until_told()?;
    let (cluster_queue, clusters) = Queue::new();
    let (host_queue, host_triggers) = Queue::new();
    let beats = Arc::new(Heartbeats::default());
    let news = Notifiers { clusters: clusters.clone(), hosts: host_triggers, beats: beats.clone() };
    let (warm, is_warm) = watch::channel(false);
    let source = Source { client: client.clone(), restores: claim.restores() };
    let (stores, _watches) = watch_all(&source, &flags.namespaces, &news, warm);
    let reporter = Reporter { controller: MANAGER.to_owned(), instance: Some(identity) };
    let context = Context::new(
        (client.clone(), leadership.clone()),
        (reporter, Box::new(jiff::Timestamp::now)),
        stores,
        (beats, clusters),
    );
    let told_of = (context.metrics.clone(), leadership.clone());
    let serving = tokio::spawn(http::serve(listener, told_of, is_warm.clone(), told(stop.clone())));
    tokio::spawn(host_controller::mark_unreachable(news.clone()));
    tokio::spawn(start_over(leadership, news, context.clone()));
    let of_hosts = context.clone();
    tokio::join!(
        cluster_queue.run(CLUSTERS_AT_ONCE, told(stop.clone()), move |key| {
            reconcile::reconcile(key, context.clone())
        }),
        host_queue.run(HOSTS_AT_ONCE, told(stop.clone()), move |key| {
            host_controller::pass(key, of_hosts.clone())
        }),
        keep_once_warm(&mut claim, is_warm, stop),
    );
    claim.release().await;
    serving.await.context("the HTTP server ended")??;
    Ok(())
}

/// A client that notices when an API server is gone without a word. The library waits for an answer for as long as TCP
/// does, a quarter of an hour, and its own retries hold up a pass that has pauses of its own.
fn impatient(mut config: Config) -> Config {
    config.default_retry = false;
    config.read_timeout = Some(SILENT);
    config.reset_reader_on_write = true;
    config
}

/// Asks for the lease once all stores are filled: a leader must not decide from half a list.
async fn keep_once_warm(
    claim: &mut Claim,
    mut is_warm: watch::Receiver<bool>,
    stop: watch::Receiver<bool>,
) {
    tokio::select! {
        // An error means that the watches ended, which they do only at the end.
        _ = is_warm.wait_for(|warm| *warm) => {}
        () = told(stop.clone()) => return,
    }
    claim.keep(told(stop)).await;
}

/// Looks at everything once whenever this process becomes the one that writes.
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

/// True once the process is told to end.
fn until_told() -> anyhow::Result<watch::Receiver<bool>> {
    let mut terminate = signal(SignalKind::terminate()).context("cannot wait for SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("cannot wait for SIGINT")?;
    let (sender, receiver) = watch::channel(false);
    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        tracing::info!("told to end");
        sender.send_replace(true);
    });
    Ok(receiver)
}

async fn told(mut stop: watch::Receiver<bool>) {
    // An error means that the sender has gone, which it does only after the value.
    let _ = stop.wait_for(|stop| *stop).await;
}

#[cfg(test)]
mod tests {
    use kube::Api;
    use kube::api::ListParams;
    use pvecm_crds::PveHost;
    use tokio::time::{Instant, timeout};

    use super::*;

    /// The outage: one of several API servers loses power, and a change stands half-way until TCP gives up.
    #[tokio::test(start_paused = true)]
    async fn an_api_server_that_says_nothing_is_given_up() {
        let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", silent.local_addr().unwrap());
        let client = Client::try_from(impatient(Config::new(address.parse().unwrap()))).unwrap();
        let begun = Instant::now();
        let hosts: Api<PveHost> = Api::namespaced(client, "pve");
        let answer = timeout(Duration::from_secs(600), hosts.list(&ListParams::default())).await;
        assert!(answer.unwrap().is_err());
        assert!(begun.elapsed() >= SILENT, "{:?}", begun.elapsed());
    }
}
