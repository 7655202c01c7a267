//! `pvecm-server`: sets up, starts, checks, backs up and restores the standalone server.

mod archive;
mod backup;
mod cli;
mod confinement;
mod database;
mod forward;
mod init;
mod installation;
mod key_change;
mod login_objects;
mod logins;
mod manifests;
mod network;
mod page;
mod ports;
mod restore;
mod services;
mod status;
mod tuning;

use std::process::ExitCode;

use clap::Parser as _;

fn main() -> ExitCode {
    cli::Cli::parse().run().unwrap_or_else(|error| {
        let prefix = if error.is::<restore::Declined>() { "" } else { "error: " };
        eprintln!("{prefix}{error:#}");
        ExitCode::from(2)
    })
}
