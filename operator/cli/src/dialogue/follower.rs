//! Follows a cluster while the operator works on it.
//!
//! The API server may run on a node or in a guest of that cluster, so it may be down for a while.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Context as _;
use kube::{Api, Client};
use pvecm_crds::{PveChange, PveCluster};
use tokio::time::{Instant, sleep, timeout};

use super::{approval, user};
use crate::exit::Refusal;
use crate::exit::failure::{describe, is_denied, is_outage};
use crate::output::{self, terms};
use crate::source::live::{self, ClusterSnapshot};

const INTERVAL: Duration = Duration::from_millis(500);
const READ_TIMEOUT: Duration = Duration::from_secs(20);
/// The hosts confirm a stage at different moments. A shorter wait for some of them is no news.
const DELAY: Duration = Duration::from_secs(10);

/// The context of the refusal with which a follower ends if its cluster is gone.
#[derive(Debug, thiserror::Error)]
#[error("the cluster cannot be followed")]
pub struct Deleted;

/// Reads one cluster again and again, and prints the progress.
pub struct Follower<'a> {
    client: &'a Client,
    namespace: &'a str,
    name: &'a str,
    timeout: Duration,
    uses_stderr: bool,
    /// The follower's clock. It stands still between two calls, so a question takes no time.
    waited: Duration,
    has_read: bool,
    active_at: Duration,
    printed: BTreeSet<String>,
    printed_at: Duration,
    /// What the user is told about a long wait.
    awaited: String,
}

impl<'a> Follower<'a> {
    pub fn new(client: &'a Client, namespace: &'a str, name: &'a str, timeout: Duration) -> Self {
        Self {
            client,
            namespace,
            name,
            timeout,
            uses_stderr: false,
            waited: Duration::ZERO,
            has_read: false,
            active_at: Duration::ZERO,
            printed: BTreeSet::new(),
            printed_at: Duration::ZERO,
            awaited: format!("the cluster {name}"),
        }
    }

    /// Keeps the progress out of standard output.
    pub fn on_stderr(self) -> Self {
        Self { uses_stderr: true, ..self }
    }

    /// The next state of the cluster's object. `None` once the time is up.
    pub async fn next_cluster(&mut self) -> anyhow::Result<Option<PveCluster>> {
        self.next(async |cluster| Ok(cluster)).await
    }

    /// Like [`Self::next_cluster`], with the hosts and the changes.
    pub async fn next_snapshot(&mut self) -> anyhow::Result<Option<ClusterSnapshot>> {
        let Self { client, namespace, .. } = *self;
        Box::pin(self.next(async |cluster| live::snapshot_of(client, namespace, cluster).await))
            .await
    }

    async fn next<T>(
        &mut self,
        complete: impl AsyncFn(PveCluster) -> anyhow::Result<T>,
    ) -> anyhow::Result<Option<T>> {
        let Self { client, namespace, name, .. } = *self;
        let api = Api::namespaced(client.clone(), namespace);
        let read = async || match live::get::<PveCluster>(&api, name).await? {
            Some(cluster) => complete(cluster).await.map(Some),
            None => Ok(None),
        };
        while !self.has_read || self.pause().await {
            self.has_read = true;
            let result = self.timed(timeout(READ_TIMEOUT, read())).await;
            match result
                .with_context(|| format!("the {} does not answer", terms::server()))
                .flatten()
            {
                Ok(Some(state)) => return Ok(Some(state)),
                Ok(None) => {
                    let refusal =
                        Refusal(format!("the {} was deleted", terms::cluster(namespace, name)));
                    return Err(refusal).context(Deleted);
                }
                Err(error) => self.report_retry(&error)?,
            }
        }
        Ok(None)
    }

    /// Repeats a request while the API server is down. Sending it twice must do no harm.
    pub async fn retry<T>(
        &mut self,
        request: impl AsyncFn() -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let mut was_down = false;
        loop {
            let error = match self.timed(Box::pin(request())).await {
                Ok(value) => return Ok(value),
                Err(error) => error,
            };
            // An API server that has just started does not know its roles yet.
            was_down = is_outage(&error) || was_down && is_denied(&error);
            if !was_down || !self.pause().await {
                return Err(error);
            }
            self.report_retry(&error)?;
        }
    }

    /// Approves exactly this change.
    pub async fn approve(&mut self, change: &PveChange) -> anyhow::Result<()> {
        let Self { client, namespace, .. } = *self;
        self.retry(async || approval::grant(client, namespace, change, &user::name()).await).await
    }

    /// Prints what the cluster is doing, unless that has been printed.
    pub fn report(&mut self, line: String) -> anyhow::Result<()> {
        self.mark_active();
        if output::is_brief() || self.printed.contains(&line) {
            return Ok(());
        }
        let timed = user::Progress { secs: self.waited.as_secs(), line: line.clone() };
        self.printed.insert(line);
        self.printed_at = self.waited;
        if self.uses_stderr {
            output::note(timed);
            return Ok(());
        }
        user::show_progress(timed)
    }

    /// Names what a long wait is for from now on. `None` is the cluster as a whole.
    pub fn wait_for(&mut self, awaited: Option<String>) {
        self.awaited = awaited.unwrap_or_else(|| format!("the cluster {}", self.name));
    }

    /// Prints why nothing has been printed for a while, so that the command does not seem to hang.
    pub fn report_delay(&mut self, line: String) -> anyhow::Result<()> {
        if self.waited < self.printed_at + DELAY { Ok(()) } else { self.report(line) }
    }

    /// Does not count the time since the last read against the timeout.
    pub const fn extend(&mut self) {
        self.timeout = self.timeout.saturating_add(INTERVAL);
    }

    pub const fn mark_active(&mut self) {
        self.active_at = self.waited;
    }

    /// The time since something last happened. An outage of the API server starts it again.
    pub const fn quiet_time(&self) -> Duration {
        self.waited.saturating_sub(self.active_at)
    }

    fn report_retry(&mut self, error: &anyhow::Error) -> anyhow::Result<()> {
        self.report(format!("retrying: {}", describe(error)))
    }

    /// Returns whether there was time left.
    async fn pause(&mut self) -> bool {
        let has_time = self.waited < self.timeout;
        if has_time {
            self.timed(sleep(INTERVAL)).await;
        }
        has_time
    }

    async fn timed<T>(&mut self, work: impl Future<Output = T>) -> T {
        let began = Instant::now();
        let result = output::waiting_for(&self.awaited, work).await;
        self.waited += began.elapsed();
        result
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::rc::Rc;

    use super::*;
    use crate::fake;

    /// The output for lines that are reported at these times. Those that begin with `still` are delays.
    async fn printed(is_brief: bool, reports: &[(u64, &str)]) -> String {
        let client = fake::client(&fake::server(&[]));
        let all = Rc::new(RefCell::new(String::new()));
        let follow = async {
            let mut follower = Follower::new(&client, "pve", "prod", Duration::ZERO);
            for &(secs, line) in reports {
                follower.waited = Duration::from_secs(secs);
                let report = if line.starts_with("still") {
                    Follower::report_delay
                } else {
                    Follower::report
                };
                report(&mut follower, line.to_owned()).unwrap();
            }
        };
        let shared = Rc::clone(&all);
        let receiver = move |text: &output::Text| shared.borrow_mut().push_str(&text.to_string());
        output::divert(receiver, output::briefly(is_brief, follow)).await;
        all.take()
    }

    #[tokio::test]
    async fn no_line_is_printed_twice_and_only_a_long_wait_is_named() {
        let reports = [
            (0, "planned"),
            (1, "approved"),
            (2, "planned"),
            (3, "stage 1"),
            (4, "still n2, n3"),
            (14, "still n3"),
            (50, "stage 1"),
            (60, "still n3"),
        ];
        let expected = "   0 s  planned\n   1 s  approved\n   3 s  stage 1\n  14 s  still n3\n";
        assert_eq!(printed(false, &reports).await, expected);
        assert_eq!(printed(true, &reports).await, "");
    }
}
