//! Runs the tasks that talk to the API server.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use pvecm_crds::bootstrap::Bootstrap;
use pvecm_crds::host::PveHostStatus;
use tokio::sync::{mpsc, watch as latest};
use tokio::task::JoinSet;

use super::cache::ApiUpdate;
use super::connect::client;
use super::{publish, token, watch};

/// The channels between the API tasks and the agent's loop.
#[derive(Debug, Clone)]
pub struct AgentChannels {
    /// Updates from the API server.
    pub wanted: mpsc::UnboundedSender<ApiUpdate>,
    /// The status to publish.
    pub status: latest::Receiver<Option<PveHostStatus>>,
    /// The token's expiry time.
    pub token_expiry: Arc<latest::Sender<Option<jiff::Timestamp>>>,
}

/// Runs the API tasks, and restarts them when the CA changes, the API server was restored from a
/// backup or moves, or the host has lost an address. Returns only if no client can be built.
pub async fn serve(
    bootstrap: Arc<Bootstrap>,
    path: PathBuf,
    outlets: AgentChannels,
) -> anyhow::Result<()> {
    loop {
        let client = client(&bootstrap, &path)?;
        let mut tasks = JoinSet::new();
        tasks.spawn(watch::watch_host(client.clone(), bootstrap.clone(), outlets.wanted.clone()));
        if bootstrap.has_server_on_node() {
            tasks.spawn(watch::watch_clusters(client.clone(), bootstrap.clone()));
        }
        let (published_in, published) = latest::channel(false);
        tasks.spawn(publish::publish(
            client.clone(),
            bootstrap.clone(),
            outlets.status.clone(),
            published_in,
        ));
        tokio::select! {
            () = publish::heartbeat(client.clone(), bootstrap.clone(), published) => {}
            () = watch::watch_changes(client.clone(), bootstrap.clone(), outlets.wanted.clone()) => {}
            () = address_lost(outlets.status.clone()) => {}
            () = token::renew_periodically(&client, &bootstrap, &outlets.token_expiry) => {}
        }
        tasks.shutdown().await;
    }
}

/// Completes when the host no longer has an address or a gateway. A connection that used it would hang
/// until its timeout.
async fn address_lost(mut status: latest::Receiver<Option<PveHostStatus>>) {
    let mut known = BTreeSet::new();
    status.mark_changed();
    while status.changed().await.is_ok() {
        let addresses = |status: &PveHostStatus| {
            let gateways = status.settings.iter().flat_map(|it| &it.gateways);
            status.addresses.iter().map(|it| &it.cidr).chain(gateways).cloned().collect()
        };
        let now: BTreeSet<String> =
            status.borrow_and_update().as_ref().map(addresses).unwrap_or_default();
        if !now.is_superset(&known) {
            return;
        }
        known = now;
    }
    std::future::pending::<()>().await;
}
