//! Parses a file into marks, which locate its keys and the start and end of its sections.
//!
//! This module handles nesting, and [`scan`] handles single lines. Parsing never fails: a syntax
//! error is recorded as a [`Problem`], and parsing continues.

use std::ops::Range;

use super::scan::{Line, Problem, ProblemKind, is_storable, scan};
use crate::conf::text::lines;

/// The shortest and longest name that cmap stores (measured with corosync 3.1.7).
const SHORTEST_PATH: usize = 3;
const LONGEST_PATH: usize = 254;

/// The position of a line.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Place {
    /// The offset of its first byte.
    pub(super) start: usize,
    /// Its number, from 1.
    pub(super) line: usize,
}

impl Place {
    /// The first line of a file.
    pub(super) const FIRST: Self = Self { start: 0, line: 1 };

    /// Returns the position of the next line, given this line's length in bytes.
    pub(super) fn next(self, length: usize) -> Self {
        Self { start: self.start + length, line: self.line + 1 }
    }

    /// Returns the position after `text`, which starts at this line.
    pub(super) fn behind(self, text: &[u8]) -> Self {
        lines(text).fold(self, |place, line| place.next(line.len()))
    }
}

/// The offset between the old and new position of an unchanged run of lines.
#[derive(Debug, Clone, Copy)]
pub(super) struct Moved {
    /// The run's first line in the old file.
    pub(super) from: Place,
    /// The same line in the new file.
    pub(super) to: Place,
}

impl Moved {
    /// Maps a position in the old file to the new file.
    pub(super) fn place(self, old: Place) -> Place {
        let Self { from, to } = self;
        Place { start: old.start - from.start + to.start, line: old.line - from.line + to.line }
    }
}

/// A line that holds a key, or that opens or closes a section.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Mark {
    /// The root opens at line 0 and closes after the last line.
    place: Place,
    length: u16,
    /// Relative to the start of the line, as is `value`.
    name: Range<u16>,
    value: Range<u16>,
    /// The index of the matching opening or closing mark. A key's mark points to itself.
    partner: usize,
}

impl Mark {
    /// Returns the position of the next line.
    pub(super) fn next(&self) -> Place {
        self.place.next(usize::from(self.length))
    }

    /// The whole line with its terminator.
    pub(super) fn span(&self) -> Range<usize> {
        self.place.start..self.place.start + usize::from(self.length)
    }

    /// The name of the key or, where one is opened, of the section.
    pub(super) fn name(&self) -> Range<usize> {
        self.within(&self.name)
    }

    /// Returns whether the mark has this name in `text`. Comparing lengths first rejects most
    /// names.
    pub(super) fn is_named(&self, name: &[u8], text: &[u8]) -> bool {
        self.name.len() == name.len() && &text[self.name()] == name
    }

    /// The value of the key.
    pub(super) fn value(&self) -> Range<usize> {
        self.within(&self.value)
    }

    pub(super) fn place(&self) -> Place {
        self.place
    }

    /// Returns the index of the matching mark.
    pub(super) fn partner(&self) -> usize {
        self.partner
    }

    fn within(&self, range: &Range<u16>) -> Range<usize> {
        let start = self.place.start;
        start + usize::from(range.start)..start + usize::from(range.end)
    }
}

/// Converts an offset within a line to `u16`. It fits, because corosync limits the line length.
fn in_line(at: usize) -> u16 {
    u16::try_from(at).expect("corosync only accepts lines of at most 511 bytes")
}

/// An open section, with the length and validity of its cmap prefix.
#[derive(Debug, Clone, Copy)]
struct Open {
    /// The index of its opening line in the list of parsed lines (marks).
    at: usize,
    path_length: usize,
    storable: bool,
}

impl Open {
    const ROOT: Self = Self { at: 0, path_length: 0, storable: true };

    /// Returns the state for a child section.
    fn inner(self, at: usize, name: &[u8]) -> Self {
        let storable = self.storable && is_storable(name);
        Self { at, path_length: self.path_length(name.len()), storable }
    }

    /// Returns the length of a child's cmap path, given the length of its name.
    fn path_length(self, name: usize) -> usize {
        if self.at == Self::ROOT.at { name } else { self.path_length + 1 + name }
    }

    /// Returns whether a cmap path is too long. corosync counts a dot even at the top level.
    fn is_too_long(self, length: usize) -> bool {
        length + usize::from(self.at == Self::ROOT.at) > LONGEST_PATH
    }
}

/// The result of parsing a file.
#[derive(Debug)]
pub(super) struct Read {
    /// The parsed lines. The first and last entries are placeholders for the root section.
    pub(super) marks: Vec<Mark>,
    pub(super) problems: Vec<Problem>,
}

/// Consumes the lines of a file in order.
#[derive(Debug)]
pub(super) struct Reader<'a> {
    bytes: &'a [u8],
    read: Read,
    current: Open,
    /// The enclosing sections, outermost first.
    enclosing: Vec<Open>,
}

impl<'a> Reader<'a> {
    /// Creates a parser with capacity for about `marks` keys and braces.
    pub(super) fn new(bytes: &'a [u8], marks: usize) -> Self {
        let mut read = Read { marks: Vec::with_capacity(marks + 2), problems: Vec::new() };
        read.marks.push(Mark::default());
        Self { bytes, read, current: Open::ROOT, enclosing: Vec::new() }
    }

    /// Parses the next line, of `length` bytes. `rare` is whether it contains `{` or NUL.
    pub(super) fn take(&mut self, place: Place, length: usize, rare: bool) {
        let partner = self.read.marks.len();
        let mark = |name: Range<usize>, value: Range<usize>| Mark {
            place,
            length: in_line(length),
            name: in_line(name.start)..in_line(name.end),
            value: in_line(value.start)..in_line(value.end),
            partner,
        };
        let line = &self.bytes[place.start..place.start + length];
        let problem = match scan(line, rare) {
            Line::Ignored => None,
            Line::Open { name, problem } => problem.or(self.open(mark(name, 0..0))),
            Line::Close { problem } => problem.or(self.close(mark(0..0, 0..0))),
            Line::Key { name, value, storable } => self.key(mark(name, value), storable),
            Line::Bad(kind) => Some(kind),
        };
        self.note(place.line, problem);
    }

    /// Copies the parse results (marks) of the next, unchanged lines from the old document instead
    /// of parsing them again.
    pub(super) fn keep(&mut self, all: &[Mark], kept: Range<usize>, moved: Moved) {
        let first = self.read.marks.len();
        for mark in &all[kept.clone()] {
            let place = moved.place(mark.place);
            // If a section's opening and closing lines are both copied, their distance is
            // unchanged.
            if kept.contains(&mark.partner) {
                let partner = mark.partner - kept.start + first;
                self.read.marks.push(Mark { place, partner, ..mark.clone() });
                continue;
            }
            let is_closing = mark.partner < kept.start;
            let mark = Mark { place, ..mark.clone() };
            let problem = if is_closing { self.close(mark) } else { self.open(mark) };
            self.note(place.line, problem);
        }
    }

    fn note(&mut self, line: usize, problem: Option<ProblemKind>) {
        self.read.problems.extend(problem.map(|kind| Problem { line, kind }));
    }

    fn open(&mut self, mark: Mark) -> Option<ProblemKind> {
        let inner = self.current.inner(self.read.marks.len(), &self.bytes[mark.name()]);
        let too_long = self.current.is_too_long(inner.path_length);
        self.enclosing.push(std::mem::replace(&mut self.current, inner));
        self.read.marks.push(mark);
        too_long.then_some(ProblemKind::PathTooLong)
    }

    fn close(&mut self, mark: Mark) -> Option<ProblemKind> {
        let Some(outer) = self.enclosing.pop() else {
            return Some(ProblemKind::UnexpectedClosing);
        };
        self.end(mark);
        self.current = outer;
        None
    }

    /// Closes the current section.
    fn end(&mut self, mark: Mark) {
        let partner = self.current.at;
        self.read.marks[partner].partner = self.read.marks.len();
        self.read.marks.push(Mark { partner, ..mark });
    }

    fn key(&mut self, mark: Mark, storable: bool) -> Option<ProblemKind> {
        let length = self.current.path_length(mark.name.len());
        let fits = length >= SHORTEST_PATH && !self.current.is_too_long(length);
        self.read.marks.push(mark);
        (!fits || !storable || !self.current.storable).then_some(ProblemKind::BadKey)
    }

    /// Finishes parsing. `end` is the position after the last line.
    pub(super) fn finish(mut self, end: Place) -> Read {
        let mark = Mark { place: end, ..Mark::default() };
        while let Some(outer) = self.enclosing.pop() {
            let opened_at = self.read.marks[self.current.at].place.line;
            self.note(end.line - 1, Some(ProblemKind::MissingClosing { opened_at }));
            self.end(mark.clone());
            self.current = outer;
        }
        self.end(mark);
        self.read
    }
}
