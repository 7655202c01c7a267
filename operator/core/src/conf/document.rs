//! The bytes of a corosync.conf, and the sections and keys that corosync finds in them.
//!
//! A document is immutable. An edit splices the bytes into a new document, which preserves
//! everything else: comments, order, white space, CRLF, unknown keys and invalid UTF-8.

use std::fmt;
use std::ops::Range;

use super::reader::{Mark, Place, Read, Reader};
use super::scan::{Problem, Rare};
use crate::conf::text::lines;

/// A corosync.conf, kept byte for byte.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Document {
    bytes: Vec<u8>,
    /// The lines with a key or a section's opening or closing brace (marks), in file order. The
    /// list is flat so that deep nesting cannot overflow the stack. Its first and last entries
    /// represent the root.
    marks: Vec<Mark>,
    problems: Vec<Problem>,
}

impl Document {
    /// Parses any bytes. [`Document::problems`] lists the syntax errors.
    pub fn parse(bytes: &[u8]) -> Self {
        // Estimate the number of parsed lines: most lines are keys, and few are shorter than 20
        // bytes.
        let mut reader = Reader::new(bytes, bytes.len() / 20);
        let mut rare = Rare::new(bytes);
        let mut place = Place::FIRST;
        for line in lines(bytes) {
            reader.take(place, line.len(), rare.is_before(line.end));
            place = place.next(line.len());
        }
        Self::of(bytes.to_vec(), reader.finish(place))
    }

    /// Builds a document from bytes that are already parsed.
    pub(super) fn of(bytes: Vec<u8>, Read { marks, problems }: Read) -> Self {
        Self { bytes, marks, problems }
    }

    /// The lines of keys, and those that open or close a section.
    pub(super) fn marks(&self) -> &[Mark] {
        &self.marks
    }

    fn value_in(&self, mark: &Mark) -> Value<'_> {
        Value { bytes: &self.bytes[mark.value()], line: mark.place().line }
    }

    /// Returns the position after the last line.
    pub(super) fn end(&self) -> Place {
        self.root().close().place()
    }

    /// The bytes, exactly those that were parsed.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.bytes.clone()
    }

    /// The bytes, borrowed.
    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns all syntax errors in file order. corosync's own parser stops at the first.
    pub fn problems(&self) -> &[Problem] {
        &self.problems
    }

    /// Returns the root section, whose children are the top-level sections.
    pub fn root(&self) -> SectionView<'_> {
        SectionView { document: self, at: 0 }
    }

    /// The first top-level section of this name, if there is one.
    pub fn top(&self, name: &str) -> Option<SectionView<'_>> {
        self.root().sections(name).next()
    }

    /// The section at a path, if it is there.
    pub fn section(&self, path: &SectionPath) -> Option<SectionView<'_>> {
        path.steps
            .iter()
            .try_fold(self.root(), |view, step| view.sections(&step.name).nth(step.nth))
    }

    /// Returns the value of a key in the section at `path`. If the key is repeated, the last value
    /// wins, as in corosync and Proxmox VE (pve.md 2.1, 2.2).
    pub fn value(&self, path: &SectionPath, key: &str) -> Option<Value<'_>> {
        self.section(path)?.value(key)
    }
}

/// The path to a section: names from the root, each with an index among same-named siblings.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct SectionPath {
    steps: Vec<Step>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Step {
    name: String,
    nth: usize,
}

impl SectionPath {
    pub fn root() -> Self {
        Self::default()
    }

    /// The first top-level section of this name.
    pub fn top(name: &str) -> Self {
        Self::root().child(name, 0)
    }

    /// The `nth` section of this name inside, counted from 0.
    pub fn child(mut self, name: &str, nth: usize) -> Self {
        self.steps.push(Step { name: name.to_owned(), nth });
        self
    }
}

impl fmt::Display for SectionPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, step) in self.steps.iter().enumerate() {
            let dot = if at == 0 { "" } else { "." };
            write!(f, "{dot}{}", step.name)?;
            if step.nth > 0 {
                write!(f, "[{}]", step.nth)?;
            }
        }
        Ok(())
    }
}

/// A value as written in the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Value<'a> {
    /// The bytes as corosync reads them: trimmed, but including any trailing `# comment`.
    pub bytes: &'a [u8],
    /// The line, counted from 1.
    pub line: usize,
}

/// A section of a document, for reading.
#[derive(Debug, Clone, Copy)]
pub struct SectionView<'a> {
    document: &'a Document,
    at: usize,
}

impl<'a> SectionView<'a> {
    pub(super) fn document(&self) -> &'a Document {
        self.document
    }

    /// Returns the opening line. For the root, this is an empty placeholder before the first line.
    pub(super) fn open(&self) -> &'a Mark {
        &self.document.marks[self.at]
    }

    /// Returns the closing line. For the root or an unclosed section, this is an empty placeholder
    /// after the last line.
    pub(super) fn close(&self) -> &'a Mark {
        &self.document.marks[self.open().partner()]
    }

    /// The lines of its keys, in file order.
    pub(super) fn places(&self) -> impl DoubleEndedIterator<Item = &'a Mark> + use<'a> {
        let marks = &self.document.marks;
        self.inside().filter(|at| marks[*at].partner() == *at).map(|at| &marks[at])
    }

    fn inside(&self) -> Inside<'a> {
        Inside { marks: &self.document.marks, left: self.at + 1..self.open().partner() }
    }

    /// The name as written. It is empty for the root.
    pub fn name(&self) -> &'a [u8] {
        &self.document.bytes[self.open().name()]
    }

    /// The opening line, counted from 1. It is 0 for the root.
    pub fn line(&self) -> usize {
        self.open().place().line
    }

    /// Whether the section has a closing line. The root has none.
    pub fn is_closed(&self) -> bool {
        !self.close().span().is_empty()
    }

    /// The sections directly inside, in file order.
    pub fn all_sections(&self) -> impl DoubleEndedIterator<Item = SectionView<'a>> + use<'a> {
        let document = self.document;
        let is_section = |at: &usize| document.marks[*at].partner() != *at;
        self.inside().filter(is_section).map(|at| SectionView { document, at })
    }

    /// The sections of this name directly inside, in file order.
    pub fn sections<'n>(
        &self,
        name: &'n str,
    ) -> impl DoubleEndedIterator<Item = SectionView<'a>> + use<'a, 'n> {
        let is_it = move |section: &SectionView<'a>| {
            section.open().is_named(name.as_bytes(), &section.document.bytes)
        };
        self.all_sections().filter(is_it)
    }

    /// Returns the value of a key. If the key is repeated, the last value wins.
    pub fn value(&self, key: &str) -> Option<Value<'a>> {
        self.place(key).map(|mark| self.document.value_in(mark))
    }

    /// Returns the last line that sets the key.
    pub(super) fn place(&self, key: &str) -> Option<&'a Mark> {
        let bytes = &self.document.bytes;
        self.places().rfind(|mark| mark.is_named(key.as_bytes(), bytes))
    }

    /// All keys with their values, in file order, repeated ones included.
    pub fn keys(&self) -> impl DoubleEndedIterator<Item = (&'a [u8], Value<'a>)> + use<'a> {
        let document = self.document;
        self.places().map(|mark| (&document.bytes[mark.name()], document.value_in(mark)))
    }
}

/// The parsed lines directly inside a section: its keys, and the lines that open its subsections.
#[derive(Debug)]
struct Inside<'a> {
    marks: &'a [Mark],
    left: Range<usize>,
}

impl Iterator for Inside<'_> {
    type Item = usize;

    fn next(&mut self) -> Option<usize> {
        let at = self.left.start;
        (at < self.left.end).then(|| {
            self.left.start = self.marks[at].partner() + 1;
            at
        })
    }
}

impl DoubleEndedIterator for Inside<'_> {
    fn next_back(&mut self) -> Option<usize> {
        (self.left.start < self.left.end).then(|| {
            self.left.end = self.marks[self.left.end - 1].partner();
            self.left.end
        })
    }
}
