//! `pvecm-lab`: the binary behind `cargo xtask lab`.

mod cli;
mod demo;

use clap::Parser;

use nix::sys::signal::{SigHandler, Signal, signal};

fn main() -> std::process::ExitCode {
    // Restore the default SIGPIPE handling, so that `lab status | head` exits quietly.
    // SAFETY: the default disposition runs no code of ours.
    let _unchanged_on_error = unsafe { signal(Signal::SIGPIPE, SigHandler::SigDfl) };
    match cli::Arguments::parse().run() {
        Ok(code) => code,
        Err(error) => {
            eprintln!("error: {error:#}");
            std::process::ExitCode::FAILURE
        }
    }
}
