//! Communication with the API server: watches, status, heartbeat and token renewal. All of it may
//! fail for hours without endangering the host.

mod bootstrap_token;
pub(crate) mod cache;
mod change_history;
pub mod claim;
mod connect;
mod connectivity_check;
mod older_crd;
mod publish;
mod token;
mod watch;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use pvecm_crds::bootstrap::Bootstrap;
use pvecm_crds::host::PveHostStatus;
use tokio::sync::{mpsc, watch as latest};
use tokio::task::JoinSet;

pub use bootstrap_token::usable_token;
pub use cache::ApiUpdate;
pub use change_history::{left_by_changes, left_for};
use connect::client;
pub use connect::{read_bootstrap, renewed};
pub use connectivity_check::{ConnectivityError, ConnectivityInfo, reach, token_end};

/// The timeout of one API call.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);
/// The name under which the agent owns fields.
const FIELD_MANAGER: &str = "pvecm-agent";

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

/// Runs the API tasks, and restarts them when the CA changes or the API server was restored from a
/// backup. Returns only if no client can be built.
pub async fn serve(
    bootstrap: Arc<Bootstrap>,
    path: PathBuf,
    outlets: AgentChannels,
) -> anyhow::Result<()> {
    loop {
        let client = client(&bootstrap, &path)?;
        let own = || (client.clone(), bootstrap.clone());
        let mut tasks = JoinSet::new();
        tasks.spawn(watch::watch_host(own(), outlets.wanted.clone()));
        tasks.spawn(watch::watch_changes(own(), outlets.wanted.clone()));
        let (published_in, published) = latest::channel(false);
        tasks.spawn(publish::publish(own(), outlets.status.clone(), published_in));
        tokio::select! {
            () = publish::heartbeat(own(), published) => {}
            () = token::renew_periodically(&client, &bootstrap, &outlets.token_expiry) => {}
        }
        tasks.shutdown().await;
    }
}

/// A client and the bootstrap settings of its host.
type HostClient = (kube::Client, Arc<Bootstrap>);

/// Waits longer after every failure, up to half a minute.
#[derive(Debug, Default)]
struct Backoff(u32);

impl Backoff {
    async fn wait(&mut self) {
        let millis = 250_u64 << self.0.min(7);
        self.0 += 1;
        tokio::time::sleep(with_jitter(Duration::from_millis(millis.min(30_000)))).await;
    }

    fn reset(&mut self) {
        self.0 = 0;
    }
}

/// Runs an API call with a timeout.
async fn in_time<T>(
    call: impl Future<Output = Result<T, kube::Error>>,
) -> Result<T, anyhow::Error> {
    Ok(tokio::time::timeout(CALL_TIMEOUT, call).await??)
}

/// A random time between half of the pause and all of it. All agents lose the API server at the
/// same moment, and must not all retry at the same moment.
fn with_jitter(pause: Duration) -> Duration {
    pause.mul_f64(1.0 - fastrand::f64() / 2.0)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn agents_that_fail_together_retry_at_different_times() {
        let mut waits = BTreeSet::new();
        for _ in 0..20 {
            let start = tokio::time::Instant::now();
            Backoff(9).wait().await;
            waits.insert(start.elapsed().as_millis());
        }
        assert!(waits.len() > 10, "{waits:?}");
        assert!(waits.iter().all(|wait| (15_000..=30_001).contains(wait)), "{waits:?}");
    }
}
