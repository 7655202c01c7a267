//! Splits a file into the lines and words that ifupdown2 sees.

use std::net::IpAddr;
use std::ops::Range;

const LINE_ENDS: [char; 2] = ['\r', '\n'];

/// A line that is neither empty nor a comment, together with its continuations.
#[derive(Debug, Clone)]
pub(super) struct Line {
    pub path: &'static str,
    /// Its place in the file, with its line end.
    pub bytes: Range<usize>,
    pub text: String,
}

/// ifupdown2 replaces each backslash, and all white space around it, with one space. It does so
/// anywhere in a line, and also in a comment.
pub(super) fn is_gap(c: char) -> bool {
    c.is_whitespace() || c == '\\'
}

pub(super) fn split(path: &'static str, text: &str) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut start = 0;
    let mut at = 0;
    while at < text.len() {
        let gap_start = text[at..].find(is_gap).map_or(text.len(), |found| at + found);
        at = text[gap_start..].find(|c| !is_gap(c)).map_or(text.len(), |found| gap_start + found);
        let gap = &text[gap_start..at];
        let Some((first, last)) = gap.find(LINE_ENDS).zip(gap.rfind(LINE_ENDS)) else { continue };
        if gap.contains('\\') {
            continue;
        }
        let end = gap_start + first + line_end(gap).len();
        let line = Line { path, bytes: start..end, text: text[start..end].to_owned() };
        if line.word(0).is_some_and(|word| !word.starts_with('#')) {
            lines.push(line);
        }
        start = gap_start + last + 1;
    }
    lines
}

/// The first line end in a text, which new lines get too.
pub(super) fn line_end(text: &str) -> &'static str {
    match text.find(LINE_ENDS).map(|at| &text[at..]) {
        Some(rest) if rest.starts_with("\r\n") => "\r\n",
        Some(rest) if rest.starts_with('\r') => "\r",
        Some(_) | None => "\n",
    }
}

/// What follows the last word of a text whose last line is unfinished. An appended line would become
/// a part of that line.
pub(super) fn open_end(text: &str) -> Option<&str> {
    let end = &text[text.trim_end_matches(is_gap).len()..];
    (!text.is_empty() && (end.contains('\\') || !end.contains(LINE_ENDS))).then_some(end)
}

impl Line {
    pub fn words(&self) -> impl Iterator<Item = &str> {
        self.text.split(is_gap).filter(|word| !word.is_empty())
    }

    pub fn word(&self, index: usize) -> Option<&str> {
        self.words().nth(index)
    }

    /// Whether the line sets this option. `_` and `-` are the same in its name.
    pub fn sets(&self, option: &str) -> bool {
        self.word(0).is_some_and(|word| word.replace('_', "-") == option)
    }

    /// The value as an address, without its prefix length.
    pub fn address(&self) -> Option<IpAddr> {
        self.word(1)?.split('/').next()?.parse().ok()
    }

    pub fn indent(&self) -> &str {
        &self.text[..self.text.len() - self.text.trim_start_matches([' ', '\t']).len()]
    }

    /// The text with one word replaced.
    pub fn with_word(&self, index: usize, new: &str) -> String {
        let mut text = String::new();
        let mut count = 0;
        for piece in self.text.split_inclusive(is_gap) {
            let word = piece.trim_end_matches(is_gap);
            text.push_str(if !word.is_empty() && count == index { new } else { word });
            text.push_str(&piece[word.len()..]);
            count += usize::from(!word.is_empty());
        }
        text
    }
}
