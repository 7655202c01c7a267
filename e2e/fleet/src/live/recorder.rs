//! Follows a host's recorder from outside the host. It starts no process and parses only new lines,
//! so waiting takes almost no CPU time from the cluster that is being timed.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::path::PathBuf;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::Host;
use pvecm_e2e::record::Record;
use pvecm_e2e::record::event::{CmapValue, Event, Line};

/// The timeout of every wait in a script.
pub const TIMEOUT: Duration = Duration::from_secs(120);
/// The lab's `wait_until` pauses at least 50 ms, which would count as time of the scripts.
const POLL: Duration = Duration::from_millis(5);

/// A host's state after the last line of its record.
#[derive(Debug, Default)]
pub struct State {
    pub quorate: bool,
    /// The number of nodes in its partition.
    pub members: usize,
    /// Whether /etc/pve is writable.
    pub writable: bool,
    /// The `config_version` that its corosync runs.
    pub version: Option<u64>,
}

impl State {
    fn update(&mut self, event: Event) {
        match event {
            Event::Started => *self = Self::default(),
            Event::CorosyncLost => *self = Self { writable: self.writable, ..Self::default() },
            Event::Quorum { quorate, members, .. } => {
                (self.quorate, self.members) = (quorate, members.len());
            }
            Event::Writable { writable } => self.writable = writable,
            Event::Cmap { key, value: Some(CmapValue::Number(version)) }
                if key == "totem.config_version" =>
            {
                self.version = Some(version);
            }
            Event::Alive
            | Event::CorosyncConnected
            | Event::Membership { .. }
            | Event::Cmap { .. } => {}
        }
    }
}

/// The reader of one host's record.
#[derive(Debug)]
pub struct Recorder {
    path: PathBuf,
    file: BufReader<File>,
    /// The beginning of a line that is still being written.
    partial: String,
    state: State,
}

impl Recorder {
    pub fn open(host: Host<'_>) -> Result<Self> {
        let path = format!("/proc/{}/root/var/log/pvecm-recorder.jsonl", host.leader()?);
        let file = File::open(&path).with_context(|| format!("could not open {path}"))?;
        let (partial, state) = Default::default();
        Ok(Self { path: path.into(), file: BufReader::new(file), partial, state })
    }

    /// Reads the lines that were added since the last call.
    pub fn catch_up(&mut self) -> Result<&State> {
        while self.file.read_line(&mut self.partial)? > 0 && self.partial.ends_with('\n') {
            self.state.update(serde_json::from_str::<Line>(&self.partial)?.event);
            self.partial.clear();
        }
        Ok(&self.state)
    }

    /// Waits until the host's state meets a condition.
    pub fn wait(&mut self, condition: impl Fn(&State) -> bool) -> Result<()> {
        let deadline = Instant::now() + TIMEOUT;
        while !condition(self.catch_up()?) {
            ensure!(Instant::now() < deadline, "still {:?} after {TIMEOUT:?}", self.state);
            sleep(POLL);
        }
        Ok(())
    }

    /// Returns the time without quorum since `from_ms`. For a host that was not a member then, it
    /// counts from the host's first quorum.
    pub fn without_quorum(&self, from_ms: u64, was_member: bool) -> Result<Duration> {
        let record = Record::parse(&fs::read_to_string(&self.path)?)?;
        let first = if was_member { Some(from_ms) } else { record.first_quorate_after(from_ms) };
        let gaps = record.quorum_gaps(first.context("the host never had quorum")?, now_ms());
        // A gap that is shorter than the recorder's resolution must not add up to zero.
        Ok(Duration::from_millis(gaps.iter().map(|gap| (gap.to_ms - gap.from_ms).max(1)).sum()))
    }
}

/// Milliseconds since 1970, the recorders' clock.
pub fn now_ms() -> u64 {
    jiff::Timestamp::now().as_millisecond().unsigned_abs()
}
