//! Collects the replacements, insertions and removals of an edit.
//!
//! New lines copy the indentation and line ending of their neighbours. Every splice covers whole
//! lines, so the other lines need not be parsed again.

use std::borrow::Cow;

use memchr::memrchr;

use super::document::{Document, SectionView};
use super::reader::{Mark, Moved, Place, Reader};
use crate::conf::text::{Spliced, Splices, line_end};

/// Changes of a document, collected first and made in one pass.
#[derive(Debug)]
pub(super) struct Patch<'d> {
    document: &'d Document,
    splices: Splices,
}

impl<'d> Patch<'d> {
    pub(super) fn of(document: &'d Document) -> Self {
        Self { document, splices: Splices::default() }
    }

    /// Replaces a key's value and keeps the spacing around it.
    pub(super) fn replace_value(&mut self, key: &Mark, value: &str) {
        let bytes = self.document.as_bytes();
        let line = key.span();
        let old = key.value();
        // Proxmox VE needs a space after the colon, which a key without a value may lack.
        let space = if old.is_empty() { " " } else { "" };
        let before = &bytes[line.start..old.start];
        let after = &bytes[old.end..line.end];
        self.splices.replace(line, &[before, space.as_bytes(), value.as_bytes(), after]);
    }

    pub(super) fn remove(&mut self, line: &Mark) {
        self.splices.remove(line.span());
    }

    /// Removes a section and its contents.
    pub(super) fn remove_section(&mut self, view: &SectionView<'_>) {
        self.splices.remove(view.open().span().start..view.close().span().end);
    }

    /// Adds keys after `key`, in the style of its line.
    pub(super) fn insert_behind<S: AsRef<str>>(&mut self, key: &Mark, pairs: &[(&str, S)]) {
        let style = Style::of_line(&self.document.as_bytes()[key.span()]);
        self.insert_pairs(key.span().end, &style, pairs);
    }

    /// Adds keys after the last key of a section, or at its start if it has none.
    pub(super) fn insert_keys<S: AsRef<str>>(
        &mut self,
        view: &SectionView<'_>,
        pairs: &[(&str, S)],
    ) {
        if let Some(last) = view.places().next_back() {
            return self.insert_behind(last, pairs);
        }
        self.insert_pairs(view.open().span().end, &Style::inside(view), pairs);
    }

    /// Adds child sections after the last child with the same name and in its style. If there is
    /// none, adds them before the parent's closing line.
    pub(super) fn append_sections<S: AsRef<str>>(
        &mut self,
        parent: &SectionView<'d>,
        name: &str,
        sections: &[Vec<(&str, S)>],
    ) {
        let document = self.document;
        let bytes = self.document.as_bytes();
        let (at, style, inner) = if let Some(sibling) = parent.sections(name).next_back() {
            let style = Style::of_line(&bytes[sibling.open().span()]);
            (sibling.close().span().end, style, Style::inside(&sibling))
        } else {
            let style = Style::inside(parent);
            (parent.close().span().start, style.clone(), style.deeper(unit(document)))
        };
        self.begin_line(at);
        for pairs in sections {
            self.insert_line(at, &style, [name, " {", ""]);
            self.insert_lines(at, &inner, pairs);
            self.insert_line(at, &style, ["}", "", ""]);
        }
    }

    fn insert_pairs<S: AsRef<str>>(&mut self, at: usize, style: &Style<'_>, pairs: &[(&str, S)]) {
        self.begin_line(at);
        self.insert_lines(at, style, pairs);
    }

    /// Terminates the previous line, because the last line of a file may lack a newline.
    fn begin_line(&mut self, at: usize) {
        let bytes = self.document.as_bytes();
        if at > 0 && bytes[at - 1] != b'\n' {
            let start = memrchr(b'\n', &bytes[..at]).map_or(0, |end| end + 1);
            self.splices.replace(start..at, &[&bytes[start..at], b"\n"]);
        }
    }

    fn insert_lines<S: AsRef<str>>(&mut self, at: usize, style: &Style<'_>, pairs: &[(&str, S)]) {
        for (key, value) in pairs {
            self.insert_line(at, style, [key, ": ", value.as_ref()]);
        }
    }

    fn insert_line(&mut self, at: usize, style: &Style<'_>, [one, two, three]: [&str; 3]) {
        let words = [one.as_bytes(), two.as_bytes(), three.as_bytes()];
        let parts = [&style.indentation, words[0], words[1], words[2], style.line_end];
        self.splices.insert(at, &parts);
    }

    /// Returns the patched document. This equals parsing the new bytes, but is much faster because
    /// unchanged lines are not parsed again. No two changes may affect the same line.
    pub(super) fn apply(self) -> Document {
        let Self { document, splices } = self;
        let Spliced { bytes, changes } = splices.apply(document.as_bytes());
        // Skip the first and last entries, which are placeholders for the root section and not real
        // lines.
        let old = document.marks();
        let end = document.marks().len() - 1;
        let mut reader = Reader::new(&bytes, old.len() + changes.len());
        let mut at = 1;
        let mut moved = Moved { from: Place::FIRST, to: Place::FIRST };
        for (removed, inserted) in changes {
            let up_to = |place: usize, at: usize| {
                at + old[at..end].partition_point(|mark| mark.place().start < place)
            };
            let kept = at..up_to(removed.start, at);
            at = up_to(removed.end, kept.end);
            let known = old[kept.clone()].last().map_or(moved.from, Mark::next);
            reader.keep(old, kept, moved);

            let from = known.behind(&document.as_bytes()[known.start..removed.start]);
            let mut to = moved.place(from);
            // Each change inserts at most one line.
            if !inserted.is_empty() {
                reader.take(to, inserted.len(), true);
                to = to.next(inserted.len());
            }
            moved = Moved { from: from.behind(&document.as_bytes()[removed]), to };
        }
        reader.keep(old, at..end, moved);
        let read = reader.finish(moved.place(document.end()));
        Document::of(bytes, read)
    }
}

/// The indentation and line ending of a new line.
#[derive(Debug, Clone)]
struct Style<'d> {
    indentation: Cow<'d, [u8]>,
    line_end: &'static [u8],
}

impl<'d> Style<'d> {
    /// The style of an existing line.
    fn of_line(line: &'d [u8]) -> Self {
        let blank = line.iter().take_while(|byte| matches!(byte, b' ' | b'\t')).count();
        Self { indentation: Cow::Borrowed(&line[..blank]), line_end: line_end(line) }
    }

    /// The style of the lines directly inside a section.
    fn inside(view: &SectionView<'d>) -> Self {
        let document = view.document();
        let line = |mark: &Mark| Self::of_line(&document.as_bytes()[mark.span()]);
        match view.places().next_back() {
            Some(key) => line(key),
            None if view.line() == 0 => line(view.open()),
            None => line(view.open()).deeper(unit(document)),
        }
    }

    fn deeper(&self, unit: &[u8]) -> Self {
        let indentation = Cow::Owned([&self.indentation, unit].concat());
        Self { indentation, line_end: self.line_end }
    }
}

/// Returns one level of indentation, taken from the first key in a top-level section. Defaults to
/// two spaces, as Proxmox VE writes.
fn unit(document: &Document) -> &[u8] {
    let bytes = document.as_bytes();
    let first = document.root().all_sections().find_map(|view| view.places().next());
    let blank = |line: &[u8]| line.iter().take_while(|b| matches!(b, b' ' | b'\t')).count();
    match first.map(|key| &bytes[key.span()][..blank(&bytes[key.span()])]) {
        Some(indentation) if !indentation.is_empty() => indentation,
        _ => b"  ",
    }
}
