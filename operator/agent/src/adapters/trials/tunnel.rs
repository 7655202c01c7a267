//! Uses a forwarded socket during a login, as a live migration does.

use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::Duration;
use std::{fs, process, thread};

const DIRECTORY: &str = "/run/pvecm-agent";
/// Every node has this socket, and journald ignores a connection that sends nothing.
const FAR_END: &str = "/run/systemd/journal/stdout";
/// Less than sshd needs to start a session.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Connects once as soon as ssh listens. ssh logs it if the other node refuses that connection.
pub(super) struct Tunnel {
    path: String,
    /// The thread stops waiting when this is dropped.
    _is_wanted: Sender<()>,
}

impl Tunnel {
    pub fn to(node: &str) -> Option<Self> {
        fs::create_dir_all(DIRECTORY).ok()?;
        let path = format!("{DIRECTORY}/tunnel-{}-{node}", process::id());
        let (sender, receiver) = mpsc::channel();
        let socket = path.clone();
        let connect = move || {
            while receiver.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                if let Ok(stream) = UnixStream::connect(&socket) {
                    let _closed_already = stream.shutdown(Shutdown::Both);
                    return;
                }
            }
        };
        thread::Builder::new().spawn(connect).ok()?;
        Some(Self { path, _is_wanted: sender })
    }

    /// The option for ssh.
    pub fn option(&self) -> String {
        format!("LocalForward={} {FAR_END}", self.path)
    }
}

impl Drop for Tunnel {
    fn drop(&mut self) {
        let _never_bound = fs::remove_file(&self.path);
    }
}
