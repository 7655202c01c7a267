//! Observes writes to a lab's etcd, to check that the operator and the agents are quiet when idle.
//! The only key that it writes is unused.
//!
//! etcd listens on the loopback interface of the lab's control network, so all requests are sent
//! from that network namespace.

use std::future::Future;
use std::time::Duration;

use anyhow::{Context, Result};
use etcd_client::{Client, WatchOptions};
use pvecm_server::Pki;
use tokio::time::{Instant, timeout_at};

use crate::supervisor::Supervisor;

/// The maximum time that a watch may lag behind the writes.
const LAG: Duration = Duration::from_secs(10);

/// A handle on a lab's etcd.
#[derive(Clone, Debug)]
pub struct Etcd<'lab> {
    supervisor: &'lab Supervisor,
    pki: Pki,
}

impl<'lab> Etcd<'lab> {
    /// Creates a handle without connecting.
    pub fn new(supervisor: &'lab Supervisor, pki: Pki) -> Self {
        Self { supervisor, pki }
    }

    /// Returns etcd's revision, which every write increments.
    pub fn revision(&self) -> Result<i64> {
        self.with_client(async |mut client| revision(&mut client).await)
    }

    /// Watches for `duration`, and returns the key of each write in order.
    pub fn watch_writes(&self, duration: Duration) -> Result<Vec<String>> {
        self.with_client(async |client| watch(client, duration).await)
    }

    /// Advances etcd's revision by `writes`, to simulate hours of heartbeats.
    pub fn grow_older(&self, writes: u32) -> Result<()> {
        self.with_client(async |mut client| {
            for _ in 0..writes {
                client.put("/lab/age", "", None).await.context("cannot write to etcd")?;
            }
            Ok(())
        })
    }

    fn with_client<T: Send, F: Future<Output = Result<T>>>(
        &self,
        request: impl FnOnce(Client) -> F + Send,
    ) -> Result<T> {
        self.supervisor.within_network(|| {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(async { request(pvecm_server::etcd::connect(&self.pki).await?).await })
        })
    }
}

async fn revision(client: &mut Client) -> Result<i64> {
    let response = client.get("revision", None).await.context("cannot read etcd's revision")?;
    response.header().map(etcd_client::ResponseHeader::revision).context("etcd sent no header")
}

async fn watch(mut client: Client, duration: Duration) -> Result<Vec<String>> {
    let end = Instant::now() + duration;
    let first = revision(&mut client).await? + 1;
    let options = WatchOptions::new().with_all_keys().with_start_revision(first);
    let mut stream =
        client.watch("", Some(options)).await.context("cannot start a watch on etcd")?;
    let mut writes = Vec::new();
    while let Ok(message) = timeout_at(end, stream.message()).await {
        writes.extend(keys(&message?.context("etcd ended the watch")?));
    }
    // A watch lags, so wait until it has delivered all writes up to now.
    let last = revision(&mut client).await?;
    let deadline = Instant::now() + LAG;
    while writes.last().map_or(first - 1, |(at, _)| *at) < last {
        let message = timeout_at(deadline, stream.message())
            .await
            .context("timed out waiting for the etcd watch to catch up")??;
        writes.extend(keys(&message.context("etcd ended the watch")?));
    }
    Ok(writes.into_iter().take_while(|(at, _)| *at <= last).map(|(_, key)| key).collect())
}

/// Returns the revision and key of each write in a message.
fn keys(message: &etcd_client::WatchResponse) -> Vec<(i64, String)> {
    let written = message.events().iter().filter_map(etcd_client::Event::kv);
    written.map(|kv| (kv.mod_revision(), String::from_utf8_lossy(kv.key()).into_owned())).collect()
}
