//! Checks in the background whether a TCP port accepts connections.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

/// The kernel sends at least three SYN packets in this time, so a single lost packet does not count
/// as a failure.
const TIMEOUT: Duration = Duration::from_millis(3500);
/// The shortest time between two attempts. The agent asks every two seconds when it is idle.
const INTERVAL: Duration = Duration::from_millis(1500);

/// Probes an address for as long as it is asked about.
#[derive(Debug, Default)]
pub(super) struct TcpProbe(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// When the last attempt started.
    started: Option<Instant>,
    is_running: bool,
    /// The address of the last finished attempt, if it failed.
    failed: Option<SocketAddr>,
}

impl TcpProbe {
    /// Whether the last attempt to connect failed. Starts the next attempt if one is due, and never
    /// blocks.
    pub fn is_unreachable(&self, address: SocketAddr) -> bool {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if !state.is_running && state.started.is_none_or(|at| at.elapsed() >= INTERVAL) {
            let shared = self.0.clone();
            let attempt = thread::Builder::new().spawn(move || {
                let failed = fails(address).then_some(address);
                let mut state = shared.lock().unwrap_or_else(PoisonError::into_inner);
                (state.is_running, state.failed) = (false, failed);
            });
            (state.is_running, state.started) = (attempt.is_ok(), Some(Instant::now()));
        }
        state.failed == Some(address)
    }
}

/// A local error, such as a lack of file descriptors, is no evidence about the peer.
fn fails(address: SocketAddr) -> bool {
    const REMOTE: [ErrorKind; 4] = [
        ErrorKind::TimedOut,
        ErrorKind::ConnectionRefused,
        ErrorKind::HostUnreachable,
        ErrorKind::NetworkUnreachable,
    ];
    TcpStream::connect_timeout(&address, TIMEOUT).is_err_and(|error| REMOTE.contains(&error.kind()))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_port_is_unreachable_once_its_listener_is_gone() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let probe = TcpProbe::default();
        assert!(!fails(address));
        drop(listener);
        assert!(!probe.is_unreachable(address), "no attempt has finished yet");
        let deadline = Instant::now() + Duration::from_secs(20);
        while !probe.is_unreachable(address) {
            assert!(Instant::now() < deadline, "{address} still counts as reachable");
            thread::yield_now();
        }
    }
}
