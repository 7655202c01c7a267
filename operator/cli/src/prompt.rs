//! Questions on the terminal.

use std::io::{IsTerminal as _, stdin};

use anyhow::Context as _;

use crate::exit::Verdict;
use crate::{dialogue, output};

/// Asks a question and returns the reply; `None` if there is no terminal.
pub type Ask<'a> = &'a mut dyn FnMut(&str) -> anyhow::Result<Option<String>>;

/// Whether questions can be asked.
pub fn has_terminal() -> bool {
    stdin().is_terminal() || dialogue::is_with_page()
}

/// The user's login on this machine, also under sudo.
pub fn login() -> String {
    std::env::var("SUDO_USER")
        .or_else(|_| std::env::var("USER"))
        .unwrap_or_else(|_| "root".to_owned())
}

/// The [`Ask`] that reads standard input.
pub fn ask(question: &str) -> anyhow::Result<Option<String>> {
    if !has_terminal() {
        return Ok(None);
    }
    output::prompt(question)?;
    let mut line = String::new();
    stdin().read_line(&mut line).context("cannot read the reply")?;
    Ok(Some(line.trim().to_owned()))
}

/// Asks a question whose default is no. `None` means that there is no terminal.
pub fn confirm(ask: Ask<'_>, question: &str) -> anyhow::Result<Option<bool>> {
    let reply = ask(&format!("{question} [y/N]"))?;
    Ok(reply.map(|reply| matches!(reply.to_lowercase().as_str(), "y" | "yes")))
}

/// Asks whether to start. Unless the user agrees, returns the command's verdict.
pub fn require_consent(question: &str) -> anyhow::Result<Option<Verdict>> {
    Ok(match confirm(&mut ask, question)? {
        Some(true) => None,
        Some(false) => Some(Verdict::refused("nothing was changed")),
        None => Some(Verdict::refused("nothing was changed: no terminal to ask on; pass --yes")),
    })
}

/// Asks for one of these options, by its number or its text. `None` without a terminal or a valid reply.
pub fn choose(question: &str, options: &[String]) -> anyhow::Result<Option<usize>> {
    let numbered: Vec<_> =
        (1..).zip(options).map(|(number, it)| format!("{number}: {it}")).collect();
    let reply = ask(&format!("{question} [{}]", numbered.join(", ")))?;
    Ok(reply.and_then(|reply| {
        (0..options.len()).find(|at| reply == options[*at] || reply == (at + 1).to_string())
    }))
}
