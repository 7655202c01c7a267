//! How a command talks to the web page that has started it.
//!
//! The page reads the command's lines from a pipe, and writes each reply to its standard input.

use std::fmt;

/// The environment variable with the token of the page's user.
pub const TOKEN_VARIABLE: &str = "PVECM_PAGE_TOKEN";

/// Begins a line that is a question. Text from a host cannot, because control characters are escaped.
pub const QUESTION_MARK: char = '\u{5}';

/// A token for the API server. `Debug` does not show it.
#[derive(Clone)]
pub struct Token(pub String);

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Token").finish_non_exhaustive()
    }
}

/// The token of the user for whom the page has started this command.
pub fn token() -> Option<Token> {
    std::env::var(TOKEN_VARIABLE).ok().map(Token)
}

/// Whether the page has started this command.
pub fn is_with_page() -> bool {
    token().is_some()
}
