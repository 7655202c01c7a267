//! Asks the other nodes and the API server until they answer. At boot the network often starts to
//! work only after the boot check has begun: LACP, spanning tree and routing daemons take seconds.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::ready;
use futures::stream::FuturesUnordered;
use futures::{Stream, StreamExt, stream};
use pvecm_core::node::boot_check::{Peer, Said};
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};

/// How long the others are asked once a ring interface has carrier.
pub(super) const ASK: Duration = Duration::from_millis(9_500);
/// A cluster has up to 64 nodes. This bounds the number of ssh processes.
const AT_ONCE: usize = 16;
/// The shortest timeout of one attempt.
const PER_ADDRESS: Duration = Duration::from_secs(3);
/// The pause between two attempts at one address, and the head start of each address over the
/// node's next one.
const PAUSE: Duration = Duration::from_millis(500);

/// Why an attempt brought no answer.
#[derive(Debug, thiserror::Error)]
pub enum NoAnswer {
    /// ssh could not connect, and printed this.
    #[error("unreachable: {0}")]
    Unreachable(String),
    /// The attempt did not end in time.
    #[error("unreachable: timeout")]
    TimedOut,
    /// The login failed, and ssh printed this.
    #[error("refused: {0}")]
    Refused(String),
    /// ssh could not be started, or printed too much.
    #[error("refused: cannot run ssh: {0}")]
    Ssh(#[source] std::io::Error),
    /// The node printed something other than its files.
    #[error("refused: cannot parse the answer")]
    InvalidAnswer,
}

impl NoAnswer {
    /// Whether the attempt is repeated, because the network may not be ready yet. A login is never
    /// repeated, because sshd and fail2ban block a source of failed logins.
    const fn is_temporary(&self) -> bool {
        match self {
            Self::Unreachable(_) | Self::TimedOut => true,
            Self::Refused(_) | Self::Ssh(_) | Self::InvalidAnswer => false,
        }
    }

    /// Whether this is the same temporary failure as `last`.
    fn repeats(&self, last: Option<&Self>) -> bool {
        match (self, last) {
            (Self::Unreachable(stderr), Some(Self::Unreachable(before))) => stderr == before,
            (Self::TimedOut, Some(Self::TimedOut)) => true,
            (_, _) => false,
        }
    }
}

/// Where the boot check gets its answers: the real network, or a simulated one.
pub trait Sources: Clone + Send + Sync {
    /// Asks one node at one address, once.
    fn peer(
        &self,
        peer: &Peer,
        address: &str,
    ) -> impl Future<Output = Result<Said, NoAnswer>> + Send;
    /// Asks the API server, once. `None`: it did not answer.
    fn api_server(&self) -> impl Future<Output = Option<Vec<Said>>> + Send;
}

/// The answers as they come. The stream does not end while a node is unreachable, so the caller
/// sets the deadline.
pub fn answers(sources: impl Sources, peers: Vec<Peer>) -> impl Stream<Item = Said> {
    let attempts = Attempts { slots: Arc::new(Semaphore::new(AT_ONCE)), timeout: patience(&peers) };
    let peers_done = Arc::new(AtomicBool::new(peers.is_empty()));
    let ask = |peer| ask_peer(sources.clone(), peer, attempts.clone());
    let from_peers: FuturesUnordered<_> = peers.into_iter().map(ask).collect();
    let done = peers_done.clone();
    let end = stream::once(async move {
        done.store(true, Ordering::Relaxed);
        None
    });
    let from_api = stream::once(ask_api_server(sources, peers_done)).flat_map(stream::iter);
    stream::select(from_peers.chain(end).filter_map(ready), from_api)
}

/// The limits that all attempts share.
#[derive(Clone)]
struct Attempts {
    slots: Arc<Semaphore>,
    timeout: Duration,
}

/// The timeout of one attempt: the total time, divided by the number of batches in which the
/// addresses are tried. It is as long as possible, because a busy node takes seconds to accept a
/// login. Without that node's answer, corosync would start on a host that was removed.
fn patience(peers: &[Peer]) -> Duration {
    let addresses: usize = peers.iter().map(|peer| peer.addresses.len()).sum();
    let turns = u32::try_from(addresses.div_ceil(AT_ONCE)).unwrap_or(u32::MAX);
    (ASK / turns.max(1)).max(PER_ADDRESS)
}

/// The first answer from any address of a node.
async fn ask_peer(sources: impl Sources, peer: Peer, attempts: Attempts) -> Option<Said> {
    let mut addresses = FuturesUnordered::new();
    let mut delay = Duration::ZERO;
    for address in &peer.addresses {
        let ask = ask_address(&sources, &peer, address, &attempts);
        addresses.push(async move {
            sleep(delay).await;
            ask.await
        });
        delay += PAUSE;
    }
    while let Some(answer) = addresses.next().await {
        if answer.is_some() {
            return answer;
        }
    }
    None
}

async fn ask_address(
    sources: &impl Sources,
    peer: &Peer,
    address: &str,
    attempts: &Attempts,
) -> Option<Said> {
    let mut last = None;
    loop {
        let slot = attempts.slots.acquire().await.ok()?;
        let answer = timeout(attempts.timeout, sources.peer(peer, address)).await;
        drop(slot);
        let error = match answer {
            Ok(Ok(said)) => return Some(said),
            Ok(Err(error)) => error,
            Err(_) => NoAnswer::TimedOut,
        };
        if !error.repeats(last.as_ref()) {
            log_failure(peer, address, &error);
        }
        if !error.is_temporary() {
            return None;
        }
        last = Some(error);
        sleep(PAUSE).await;
    }
}

fn log_failure(peer: &Peer, address: &str, error: &NoAnswer) {
    tracing::info!(name = peer.name.as_str(), address, %error, "no answer");
}

/// Gives up after one more attempt once all nodes have been reached: the network works then. The
/// API server may run in a guest that cannot start before corosync.
async fn ask_api_server(sources: impl Sources, peers_done: Arc<AtomicBool>) -> Vec<Said> {
    loop {
        let is_last = peers_done.load(Ordering::Relaxed);
        match sources.api_server().await {
            Some(said) => return said,
            None if is_last => return Vec::new(),
            None => sleep(PAUSE).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_attempt_has_all_the_time_that_no_other_address_needs() {
        let peers = |count: usize, addresses: usize| {
            let addresses = vec!["10.0.0.1".to_owned(); addresses];
            vec![Peer { name: "n1".parse().unwrap(), addresses }; count]
        };
        assert_eq!(patience(&peers(AT_ONCE, 1)), ASK);
        assert_eq!(patience(&peers(AT_ONCE, 2)), ASK / 2);
        assert_eq!(patience(&peers(AT_ONCE + 1, 1)), ASK / 2, "the last one has its turn");
        assert_eq!(patience(&peers(63, 2)), PER_ADDRESS);
        assert_eq!(patience(&[]), ASK);
    }
}
