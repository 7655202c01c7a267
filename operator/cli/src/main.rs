//! `kubectl-pvecm`: what people type. Every write is made as field manager `pvecm`.

mod cli;
mod cluster;
mod completion;
mod conf;
mod diff;
#[cfg(test)]
mod docs_test;
mod exit;
mod field_owner;
mod help;
mod host;
mod output;

use std::process::ExitCode;

use clap::Parser;

fn main() -> anyhow::Result<ExitCode> {
    if let Some(words) = completion::question() {
        output::print_bytes(completion::answer(words)?.as_bytes())?;
        return Ok(ExitCode::SUCCESS);
    }
    cli::Args::parse().run()
}
