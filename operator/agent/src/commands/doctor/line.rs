//! One line of the output of `doctor`.

use std::fmt;

use pvecmctl::terminal;

/// The width of the grade and the subject.
pub(super) const SENTENCE_COLUMN: usize = 17;

/// How a check ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Grade {
    /// The check passed.
    Fine,
    /// Worth knowing, but no immediate action is needed.
    Note,
    /// The administrator must act.
    Wrong,
}

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    pub(super) grade: Grade,
    pub(super) what: &'static str,
    pub(super) sentence: String,
}

impl Line {
    pub(super) fn fine(what: &'static str, sentence: impl Into<String>) -> Self {
        Self { grade: Grade::Fine, what, sentence: sentence.into() }
    }

    pub(super) fn note(what: &'static str, sentence: impl Into<String>) -> Self {
        Self { grade: Grade::Note, what, sentence: sentence.into() }
    }

    pub(super) fn wrong(what: &'static str, sentence: impl Into<String>) -> Self {
        Self { grade: Grade::Wrong, what, sentence: sentence.into() }
    }

    /// The line for a terminal of this width. It stays whole for a script.
    pub(super) fn fitted(&self, width: Option<usize>) -> String {
        let text = self.to_string();
        let Some(width) = width else { return text };
        let indent = " ".repeat(SENTENCE_COLUMN);
        let lines = text.lines().map(|line| terminal::wrap(line, width, "", &indent));
        lines.collect::<Vec<_>>().join("\n")
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let grade = match self.grade {
            Grade::Fine => "ok",
            Grade::Note => "note",
            Grade::Wrong => "WRONG",
        };
        write!(f, "{grade:<5} {:<10} {}", self.what, self.sentence)
    }
}
