//! Builds the findings for Proxmox VE's parser.

use crate::conf::lint::{Code, Effect, Finding, Reader};

pub(super) fn finding(
    code: &'static Code,
    effect: Effect,
    line: impl Into<Option<usize>>,
    message: String,
) -> Finding {
    Finding { code, reader: Reader::Pve, effect, line: line.into(), message }
}

/// Formats bytes of the file for a message, cut after 60 characters.
pub(super) fn shown(bytes: &[u8]) -> String {
    const MAX_CHARS: usize = 60;
    let text = String::from_utf8_lossy(bytes);
    match text.char_indices().nth(MAX_CHARS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.into_owned(),
    }
}
