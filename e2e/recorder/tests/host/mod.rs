//! A test host in separate namespaces, which runs a real corosync and the recorder.

use std::fs::read_to_string;
use std::io::Write;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use pvecm_e2e::record::Record;
use tempfile::TempDir;

/// A generous timeout for busy machines. A single-node membership normally forms in 0.5 s.
const DEADLINE: Duration = Duration::from_secs(30);

/// A test host. Dropping it kills all its processes.
#[derive(Debug)]
pub struct Host {
    unshare: Child,
    commands: ChildStdin,
    directory: TempDir,
}

impl Host {
    /// Starts a host with the recorder running and corosync stopped.
    pub fn new() -> Self {
        assert!(nix::unistd::geteuid().is_root(), "this test creates namespaces; run it as root");
        let directory = tempfile::tempdir().expect("the machine has a temporary directory");
        let mut unshare = Command::new("unshare")
            .args(["-n", "-m", "-u", "-i", "-p", "--fork", "--kill-child", "--mount-proc"])
            .args(["bash", concat!(env!("CARGO_MANIFEST_DIR"), "/tests/host/host.sh")])
            .arg(env!("CARGO_BIN_EXE_pvecm-recorder"))
            .arg(directory.path())
            .stdin(Stdio::piped())
            .spawn()
            .expect("util-linux has unshare");
        let commands = unshare.stdin.take().expect("stdin is piped");
        Self { unshare, commands, directory }
    }

    /// Sends a command to host.sh, and returns the time at which it was sent.
    pub fn send(&mut self, command: &str) -> u64 {
        let sent_ms = now_ms();
        writeln!(self.commands, "{command}").expect("host.sh reads until its input ends");
        sent_ms
    }

    /// Polls the record until `query` returns a value.
    pub fn wait<T>(&self, what: &str, query: impl Fn(&Record) -> Option<T>) -> T {
        let start = Instant::now();
        loop {
            if let Some(value) = query(&self.record()) {
                return value;
            }
            let late = start.elapsed() > DEADLINE;
            assert!(!late, "timed out waiting for {what}\n{}", self.all_logs());
            sleep(Duration::from_millis(20));
        }
    }

    /// Reads the current record, which is empty before the recorder's first line.
    pub fn record(&self) -> Record {
        Record::parse(&self.text("record.jsonl")).expect("the recorder writes valid lines")
    }

    fn all_logs(&self) -> String {
        ["record.jsonl", "recorder.log", "corosync.log"].map(|name| self.text(name)).join("\n")
    }

    fn text(&self, name: &str) -> String {
        read_to_string(self.directory.path().join(name)).unwrap_or_default()
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        // --kill-child kills the host's PID 1, which ends all its other processes.
        let _ = self.unshare.kill();
        let _ = self.unshare.wait();
    }
}

/// Milliseconds since the Unix epoch, as in the record.
pub fn now_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).expect("the clock is after 1970");
    since.as_millis().try_into().expect("the time fits into 64 bits")
}
