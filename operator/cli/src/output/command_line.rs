//! The command that the user has typed, so that a message can repeat it.

use pvecm_core::ids::text::shell;

/// It is quoted for a shell.
pub fn typed() -> String {
    let words = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
    format!("{} {}", crate::output::program::current(), shell::line(words))
}
