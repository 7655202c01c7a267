//! Questions on the terminal.

use std::io::{IsTerminal as _, stdin};

use anyhow::Context as _;

use crate::output;

/// Asks a question and returns the reply; `None` if there is no terminal.
pub type Ask<'a> = &'a mut dyn FnMut(&str) -> anyhow::Result<Option<String>>;

/// The [`Ask`] that reads standard input.
pub fn ask(question: &str) -> anyhow::Result<Option<String>> {
    if !stdin().is_terminal() {
        return Ok(None);
    }
    output::prompt(format!("{question}: "))?;
    let mut line = String::new();
    stdin().read_line(&mut line).context("cannot read the reply")?;
    Ok(Some(line.trim().to_owned()))
}
