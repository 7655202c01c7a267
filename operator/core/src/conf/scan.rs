//! Parses a single line of corosync.conf as corosync does (`coroparse.c:parse_section`).
//!
//! Nesting is handled in `reader`.

use std::ops::Range;

use memchr::{Memchr2, memchr, memchr2_iter};

/// corosync reads lines with `fgets` into a 512-byte buffer. A longer line is an error, even if it
/// is a comment.
const LONGEST_WITH_NEWLINE: usize = 511;

/// A syntax error, which makes corosync reject the whole file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {kind}")]
pub struct Problem {
    /// The line that corosync would report, counted from 1.
    pub line: usize,
    /// The kind of error.
    pub kind: ProblemKind,
}

/// The kinds of syntax error. Each variant quotes corosync's own message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ProblemKind {
    /// `Line too long`: more than 510 bytes, or a NUL byte inside.
    #[error("the line exceeds corosync's limit of 510 bytes or contains a NUL byte")]
    TooLong,
    /// `Missing section name before opening bracket '{'`.
    #[error("a section is opened without a name before `{{`")]
    NoSectionName,
    /// `Extra characters after opening bracket '{'`.
    #[error("unexpected text after `{{`")]
    TextAfterOpening,
    /// `Extra characters before or after closing bracket '}'`.
    #[error("unexpected text before or after `}}`")]
    TextBesideClosing,
    /// `Unexpected closing brace`.
    #[error("`}}` closes a section that was never opened")]
    UnexpectedClosing,
    /// `Missing closing brace`, found by corosync at the end of the file.
    #[error("the section opened on line {opened_at} is never closed")]
    MissingClosing {
        /// The line that opened the section, counted from 1.
        opened_at: usize,
    },
    /// `Can't store key "K" into icmap`: the key's full cmap path is not 3 to 253 bytes long, or
    /// has characters other than letters, digits and `._/:-`.
    #[error("invalid key name: its full path must be 3 to 253 letters, digits or `._/:-`")]
    BadKey,
    /// `Start of section makes total cmap path too long`.
    #[error("the section's full path exceeds corosync's limit of 254 bytes")]
    PathTooLong,
    /// `Line is not opening or closing section or key value`.
    #[error("expected `key: value`, `name {{` or `}}`")]
    Neither,
}

/// Finds the lines that contain `{` or NUL in one scan of the file. Most lines have neither, and
/// searching each line separately would cost a fifth of the parse time.
pub(super) struct Rare<'a> {
    places: Memchr2<'a>,
    next: Option<usize>,
}

impl<'a> Rare<'a> {
    /// Starts at the first line of a file.
    pub(super) fn new(bytes: &'a [u8]) -> Self {
        let mut places = memchr2_iter(0, b'{', bytes);
        Self { next: places.next(), places }
    }

    /// Returns whether the next line, which ends at `end`, contains such a byte.
    pub(super) fn is_before(&mut self, end: usize) -> bool {
        let found = self.next.is_some_and(|at| at < end);
        while self.next.is_some_and(|at| at < end) {
            self.next = self.places.next();
        }
        found
    }
}

/// A parsed line. Ranges are byte offsets from the start of the line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Line {
    /// Blank, or a comment.
    Ignored,
    /// Opens a section.
    Open { name: Range<usize>, problem: Option<ProblemKind> },
    /// Closes a section.
    Close { problem: Option<ProblemKind> },
    /// A key with its value, which may be empty. `storable` is whether cmap accepts the name.
    Key { name: Range<usize>, value: Range<usize>, storable: bool },
    /// A syntax error.
    Bad(ProblemKind),
}

/// Parses one line, including its terminator, as corosync 3.1 does. `rare` is whether the line
/// contains a [`Rare`] byte.
pub(super) fn scan(line: &[u8], rare: bool) -> Line {
    let nul = if rare { memchr(0, line) } else { None };
    let Some(end) = c_text_end(line, nul) else {
        return Line::Bad(ProblemKind::TooLong);
    };
    let start = blanks(&line[..end]);
    let end = end - trailing_blanks(&line[start..end]);
    let text = &line[start..end];
    match text {
        b"" | [b'#', ..] => return Line::Ignored,
        b"}" => return Line::Close { problem: None },
        _ => {}
    }
    if rare && let Some(brace) = memchr(b'{', text) {
        return scan_open(line, start, start + brace, end);
    }
    // Fast path: the valid name characters usually end right at the colon.
    let in_name = |byte: &u8| *byte != b':' && is_stored(*byte);
    let stored = text.iter().position(|byte| !in_name(byte)).unwrap_or(text.len());
    let colon = if text.get(stored) == Some(&b':') { Some(stored) } else { memchr(b':', text) };
    if let Some(colon) = colon {
        let length = colon - trailing_blanks(&text[..colon]);
        let value = start + colon + 1 + blanks(&text[colon + 1..])..end;
        return Line::Key { name: start..start + length, value, storable: stored == length };
    }
    let is_closing = memchr(b'}', text).is_some();
    if is_closing {
        return Line::Close { problem: Some(ProblemKind::TextBesideClosing) };
    }
    Line::Bad(ProblemKind::Neither)
}

fn scan_open(line: &[u8], start: usize, brace: usize, end: usize) -> Line {
    // corosync also strips trailing colons, so `totem: {` opens `totem`. It keeps the first byte.
    let is_lost = |byte: &&u8| is_blank(**byte) || **byte == b':';
    let lost = line[start..brace].iter().rev().take_while(is_lost).count();
    let name = start..(brace - lost).max((start + 1).min(brace));
    let problem = if name.is_empty() {
        Some(ProblemKind::NoSectionName)
    } else if brace + 1 + blanks(&line[brace + 1..end]) < end {
        Some(ProblemKind::TextAfterOpening)
    } else {
        None
    };
    Line::Open { name, problem }
}

/// Returns the length of the C string that corosync sees, without the line ending, or `None` if
/// corosync considers the line too long. That includes a NUL byte that hides the newline.
fn c_text_end(line: &[u8], nul: Option<usize>) -> Option<usize> {
    let terminated = line.last() == Some(&b'\n');
    if line.len() > LONGEST_WITH_NEWLINE || (!terminated && line.len() == LONGEST_WITH_NEWLINE) {
        return None;
    }
    let end = match nul {
        Some(0) => return Some(0),
        Some(_) if terminated => return None,
        Some(at) => at,
        None if terminated => line.len() - 1,
        None => line.len(),
    };
    Some(if line[..end].last() == Some(&b'\r') { end - 1 } else { end })
}

/// A lookup table for speed, since a file consists mostly of names.
const STORABLE: [bool; 256] = {
    let mut table = [false; 256];
    let mut byte = 0_u8;
    while byte < 128 {
        let stored =
            byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'/' | b':' | b'-');
        table[byte as usize] = stored;
        byte += 1;
    }
    table
};

fn is_stored(byte: u8) -> bool {
    STORABLE[usize::from(byte)]
}

/// Whether corosync can store a value under this part of a cmap name.
pub(super) fn is_storable(name: &[u8]) -> bool {
    name.iter().all(|byte| is_stored(*byte))
}

/// Returns whether corosync treats the byte as white space. Its source also lists 0xA0, but
/// compares it with a signed char, so 3.1.7 on amd64 does not match it. 3.1.9 does (both measured).
/// The parser follows 3.1.7, which refuses more files.
fn is_blank(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t')
}

/// Counts the leading white space.
fn blanks(text: &[u8]) -> usize {
    text.iter().position(|byte| !is_blank(*byte)).unwrap_or(text.len())
}

/// Counts the trailing white space.
fn trailing_blanks(text: &[u8]) -> usize {
    text.len() - text.iter().rposition(|byte| !is_blank(*byte)).map_or(0, |last| last + 1)
}
