//! `pvecm-agent`: see the library.

use std::panic;
use std::process::{self, ExitCode};

use clap::Parser;

fn main() -> ExitCode {
    abort_on_panic();
    pvecmctl::terminal::measure();
    pvecm_agent::commands::cli::Cli::parse().run().unwrap_or_else(|error| {
        let prefix = if error.is::<pvecm_agent::commands::Declined>() { "" } else { "error: " };
        eprintln!("{prefix}{error:#}");
        ExitCode::FAILURE
    })
}

/// A panic would otherwise end only its own thread or task, and leave an agent that half works.
/// After an abort, systemd restarts the agent, and it resumes from its ledger.
fn abort_on_panic() {
    let report = panic::take_hook();
    panic::set_hook(Box::new(move |details| {
        report(details);
        process::abort();
    }));
}
