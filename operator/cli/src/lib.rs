//! `kubectl-pvecm`, the kubectl plugin. It writes objects as the field manager `pvecm`.

// The print macros panic on a closed pipe and escape nothing. Use `output`.
#![deny(clippy::print_stdout, clippy::print_stderr)]

mod cli;
mod commands;
mod connection;
mod dialogue;
#[cfg(test)]
mod docs_test;
mod exit;
#[cfg(test)]
mod fake;
mod input;
mod output;
mod provision;
mod source;
mod ui;

use std::ffi::OsString;
use std::process::ExitCode;

use clap::error::ContextKind;
use clap::{CommandFactory as _, FromArgMatches as _};
use pvecm_core::reason::Program;

pub use crate::cli::embedded::{check_status, edit_spec};
use crate::cli::help;
use crate::connection::completion;
pub use crate::exit::{MonitoringState, Verdict};
use crate::output::program;

/// Runs the command that the program's arguments name.
pub fn main() -> ExitCode {
    pvecmctl::terminal::measure();
    exit::code(run())
}

fn run() -> anyhow::Result<Verdict> {
    if let Some(words) = completion::request() {
        output::print_bytes(completion::candidates(cli::Args::command(), words)?.as_bytes())?;
        return Ok(Verdict::Fine);
    }
    match parse(std::env::args_os()) {
        Ok(args) => args.run(),
        Err(error) => usage(error),
    }
}

fn parse(words: impl IntoIterator<Item: Into<OsString> + Clone>) -> Result<cli::Args, clap::Error> {
    let command = match program::current() {
        Program::Front => help::shortened(cli::Args::command()),
        Program::Plugin => help::grouped(cli::Args::command()),
    };
    cli::Args::from_arg_matches(&command.try_get_matches_from(words)?)
}

/// Prints a usage error, or the help or version that clap also returns as an error.
fn usage(error: clap::Error) -> anyhow::Result<Verdict> {
    // clap quotes a wrong argument verbatim, so the message comes from the escaped arguments.
    let words = std::env::args_os()
        .map(|word| pvecm_core::ids::text::escape::line(&word.to_string_lossy()));
    let words: Vec<_> = words.collect();
    let error = parse(&words).err().unwrap_or(error);
    let unknown = error.get(ContextKind::InvalidSubcommand).map(ToString::to_string);
    if let Some(advice) = unknown.and_then(|word| help::equivalent(&words, &word)) {
        anyhow::bail!(advice);
    }
    if error.use_stderr()
        && ["status", "--check"].iter().all(|word| words.iter().any(|w| w == word))
    {
        let message = error.to_string();
        return commands::status::check::usage_error(message.lines().next().unwrap_or_default());
    }
    if program::current() == Program::Plugin {
        error.exit();
    }
    let text = help::for_reader(&error.to_string());
    if error.use_stderr() {
        output::note_text(&text.into_bytes().into());
        std::process::exit(error.exit_code());
    }
    output::print_bytes(text.as_bytes()).map(|()| Verdict::Fine)
}
