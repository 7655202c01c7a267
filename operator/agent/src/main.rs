//! `pvecm-agent`: see the library.

use std::panic;
use std::process::{self, ExitCode};

use clap::Parser;

fn main() -> anyhow::Result<ExitCode> {
    abort_on_panic();
    pvecm_agent::commands::cli::Cli::parse().run()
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
