//! Collects the lint findings for one program that reads corosync.conf.

use super::{Code, Effect, Finding, Reader};

/// The findings so far for one program, such as corosync 3 or pmxcfs.
pub(super) struct Report {
    reader: Reader,
    findings: Vec<Finding>,
}

impl Report {
    pub(super) const fn new(reader: Reader) -> Self {
        Self { reader, findings: Vec::new() }
    }

    pub(super) fn into_findings(self) -> Vec<Finding> {
        self.findings
    }

    /// Whether any finding so far makes the program reject the file.
    pub(super) fn is_refused(&self) -> bool {
        self.findings.iter().any(|finding| finding.effect == Effect::Refuses)
    }

    pub(super) fn refuses(&mut self, code: &'static Code, line: Option<usize>, message: String) {
        self.add(Effect::Refuses, code, line, message);
    }

    pub(super) fn breaks(&mut self, code: &'static Code, line: Option<usize>, message: String) {
        self.add(Effect::Breaks, code, line, message);
    }

    pub(super) fn misreads(&mut self, code: &'static Code, line: Option<usize>, message: String) {
        self.add(Effect::Misreads, code, line, message);
    }

    pub(super) fn advises(&mut self, code: &'static Code, line: Option<usize>, message: String) {
        self.add(Effect::Advice, code, line, message);
    }

    fn add(&mut self, effect: Effect, code: &'static Code, line: Option<usize>, message: String) {
        self.findings.push(Finding { code, reader: self.reader, effect, line, message });
    }
}

/// Quotes bytes of the file for a message: in backticks, escaped, and cut after 60 characters.
pub(super) fn quoted(bytes: &[u8]) -> String {
    const MAX_CHARS: usize = 60;
    let text = String::from_utf8_lossy(bytes);
    let shown: String = text.chars().take(MAX_CHARS).flat_map(char::escape_debug).collect();
    let more = if text.chars().count() > MAX_CHARS { "..." } else { "" };
    format!("`{shown}{more}`")
}
