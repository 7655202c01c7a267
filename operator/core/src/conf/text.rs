//! Byte-exact editing of text files: splitting into lines, and replacing byte ranges.
//!
//! The editors of corosync.conf and datacenter.cfg share this code. It knows neither grammar.

use std::ops::Range;

use memchr::memchr_iter;

/// Splits bytes into lines, each with its terminator. Every byte belongs to exactly one line.
pub(crate) fn lines(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> + '_ {
    let mut start = 0;
    let ends = memchr_iter(b'\n', bytes).map(|at| at + 1);
    let rest = (!bytes.is_empty() && !bytes.ends_with(b"\n")).then_some(bytes.len());
    ends.chain(rest).map(move |end| {
        let span = start..end;
        start = end;
        span
    })
}

/// The line ending of an existing line, for use in a new one.
pub(crate) fn line_end(line: &[u8]) -> &'static [u8] {
    if line.ends_with(b"\r\n") { b"\r\n" } else { b"\n" }
}

/// Whether Perl's `\s` matches this byte. Proxmox VE's parsers use that class.
pub(crate) const fn is_perl_space(byte: u8) -> bool {
    matches!(byte, b' ' | b'\t' | b'\n' | b'\r' | 0x0b | 0x0c)
}

/// Replacements of bytes, collected first and applied in one pass.
#[derive(Debug)]
pub(crate) struct Splices {
    /// All replacement bytes, concatenated. An edit of every node has hundreds of pieces, and one
    /// buffer for each would dominate its cost.
    pieces: Vec<u8>,
    /// Pairs of a range in the original and the range in `pieces` that replaces it.
    splices: Vec<(Range<usize>, Range<usize>)>,
}

impl Default for Splices {
    /// Preallocates enough for an edit of a small cluster.
    fn default() -> Self {
        Self { pieces: Vec::with_capacity(256), splices: Vec::with_capacity(8) }
    }
}

impl Splices {
    /// Replaces a range with the concatenated `parts`.
    pub(crate) fn replace(&mut self, span: Range<usize>, parts: &[&[u8]]) {
        let start = self.pieces.len();
        for part in parts {
            self.pieces.extend_from_slice(part);
        }
        self.splices.push((span, start..self.pieces.len()));
    }

    pub(crate) fn remove(&mut self, span: Range<usize>) {
        self.replace(span, &[]);
    }

    /// Inserts the concatenated `parts` at an offset. Insertions at the same offset keep the order
    /// of the calls.
    pub(crate) fn insert(&mut self, at: usize, parts: &[&[u8]]) {
        self.replace(at..at, parts);
    }

    /// Applies all replacements, which must not overlap. An insertion at an offset comes before a
    /// replacement that starts there.
    pub(crate) fn apply(self, bytes: &[u8]) -> Spliced {
        let Self { pieces, splices: mut changes } = self;
        changes.sort_by_key(|(old, _)| (old.start, old.end));
        let mut out = Vec::with_capacity(bytes.len() + pieces.len());
        let mut done = 0;
        for (old, new) in &mut changes {
            out.extend_from_slice(&bytes[done..old.start]);
            let start = out.len();
            out.extend_from_slice(&pieces[new.clone()]);
            *new = start..out.len();
            done = old.end;
        }
        out.extend_from_slice(&bytes[done..]);
        Spliced { bytes: out, changes }
    }
}

/// The result of applying [`Splices`].
#[derive(Debug)]
pub(crate) struct Spliced {
    pub(crate) bytes: Vec<u8>,
    /// Each replaced range of the old bytes with its range in the new bytes, in order.
    pub(crate) changes: Vec<(Range<usize>, Range<usize>)>,
}
