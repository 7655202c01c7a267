//! The trace of a run: a hash that is equal for all runs of a seed, and optionally a readable log.

/// The steps of a run.
#[derive(Debug, Clone)]
pub struct Trace {
    hash: u64,
    steps: u64,
    log: Option<Vec<String>>,
}

impl Trace {
    /// Creates an empty trace. The log is optional, because it costs more than the run itself.
    pub fn new(log: bool) -> Self {
        Self { hash: 0xcbf2_9ce4_8422_2325, steps: 0, log: log.then(Vec::new) }
    }

    /// Records a step. Its time, label and host enter the hash, but its details do not.
    pub fn note(
        &mut self,
        now: u64,
        what: &'static str,
        at: u64,
        details: impl FnOnce() -> String,
    ) {
        self.steps += 1;
        let bytes = now.to_le_bytes().into_iter().chain(at.to_le_bytes()).chain(what.bytes());
        for byte in bytes {
            self.hash = (self.hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        }
        if let Some(lines) = &mut self.log {
            lines.push(format!("{now:>8} {:>3} {what} {}", at + 1, details()));
        }
    }

    /// The hash of all steps.
    pub const fn hash(&self) -> u64 {
        self.hash
    }

    /// The number of steps.
    pub const fn steps(&self) -> u64 {
        self.steps
    }

    /// The log, which is empty unless it was requested.
    pub fn log(&self) -> &[String] {
        self.log.as_deref().unwrap_or_default()
    }
}
