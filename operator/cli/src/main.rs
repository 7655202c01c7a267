//! `kubectl-pvecm`, the kubectl plugin. It writes objects as the field manager `pvecm`.

// The print macros panic on a closed pipe and escape nothing. Use `output`.
#![deny(clippy::print_stdout, clippy::print_stderr)]

mod cli;
mod commands;
mod completion;
mod connection;
#[cfg(test)]
mod docs_test;
mod duration;
mod enrolment;
mod exit;
mod failure;
#[cfg(test)]
mod fake;
mod field_owner;
mod help;
mod input;
mod object_name;
mod output;
mod prompt;
mod provision;
mod render;
mod source;
mod ssh;
mod ui;

use std::process::ExitCode;

use clap::{CommandFactory as _, Parser as _};

use crate::exit::Verdict;

fn main() -> ExitCode {
    exit::code(run())
}

fn run() -> anyhow::Result<Verdict> {
    if let Some(words) = completion::request() {
        output::print_bytes(completion::candidates(cli::Args::command(), words)?.as_bytes())?;
        return Ok(Verdict::Fine);
    }
    match cli::Args::try_parse() {
        Ok(args) => args.run(),
        Err(error) => usage(error),
    }
}

/// Prints a usage error, or the help or version that clap also returns as an error.
fn usage(error: clap::Error) -> anyhow::Result<Verdict> {
    // clap quotes a wrong argument verbatim, so the message comes from the escaped arguments.
    let words = std::env::args_os().map(|word| output::escape::line(&word.to_string_lossy()));
    let words: Vec<_> = words.collect();
    let error = cli::Args::try_parse_from(&words).err().unwrap_or(error);
    if error.use_stderr()
        && ["status", "--check"].iter().all(|word| words.iter().any(|w| w == word))
    {
        let message = error.to_string();
        return commands::status::check::usage_error(message.lines().next().unwrap_or_default());
    }
    error.exit()
}
