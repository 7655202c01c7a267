//! The width of the terminal, and text that fits it.

use std::sync::OnceLock;
use std::{env, io};

use textwrap::core::Word;
use textwrap::{Options, WordSeparator, WordSplitter};

/// The variable that overrides the terminal's own width.
pub const COLUMNS: &str = "COLUMNS";
/// No text reads well in fewer columns.
const NARROWEST: usize = 40;

static WIDTH: OnceLock<Option<usize>> = OnceLock::new();

/// Reads the width. Only a program's `main` calls this, so the terminal of a test has no effect.
pub fn measure() {
    let stated = env::var(COLUMNS).ok().and_then(|text| text.parse().ok());
    let measured =
        || terminal_size::terminal_size_of(io::stdout()).map(|(width, _)| width.0.into());
    WIDTH.get_or_init(|| stated.or_else(measured).map(|width: usize| width.max(NARROWEST)));
}

/// The number of columns. `None` if the output goes to a file or a pipe.
pub fn width() -> Option<usize> {
    WIDTH.get().copied().flatten()
}

/// Breaks a line at spaces. A command between backticks stays whole, so that it can be copied.
pub fn wrap(line: &str, width: usize, first_indent: &str, indent: &str) -> String {
    let options = Options::new(width)
        .break_words(false)
        .word_splitter(WordSplitter::NoHyphenation)
        .word_separator(WordSeparator::Custom(words))
        .initial_indent(first_indent)
        .subsequent_indent(indent);
    textwrap::fill(line, options).trim_end().to_owned()
}

fn words(line: &str) -> Box<dyn Iterator<Item = Word<'_>> + '_> {
    let mut unpaired = line.matches('`').count();
    let mut is_quoted = false;
    let ends_word = move |character: char| {
        if character == '`' {
            unpaired -= 1;
            is_quoted = !is_quoted && unpaired > 0;
        }
        character == ' ' && !is_quoted
    };
    Box::new(line.split_inclusive(ends_word).map(Word::from))
}
