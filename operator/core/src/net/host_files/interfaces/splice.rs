//! Replaces parts of the files' texts.

use std::ops::Range;

use super::NetworkFiles;
use super::lines::Line;

/// New text for a part of a file.
#[derive(Debug)]
pub(super) struct Splice {
    pub path: &'static str,
    pub bytes: Range<usize>,
    pub text: String,
}

impl Line {
    pub(super) fn replace(&self, text: String) -> Splice {
        Splice { path: self.path, bytes: self.bytes.clone(), text }
    }

    pub(super) fn set_value(&self, value: &impl ToString) -> Splice {
        self.replace(self.with_word(1, &value.to_string()))
    }

    pub(super) fn remove(&self) -> Splice {
        self.replace(String::new())
    }
}

impl NetworkFiles {
    pub(super) fn apply(&mut self, mut splices: Vec<Splice>) {
        splices.sort_by_key(|splice| (splice.bytes.start, splice.bytes.end));
        for Splice { path, bytes, text } in splices.into_iter().rev() {
            self.texts.entry(path).or_default().replace_range(bytes, &text);
        }
        self.parse();
    }
}
