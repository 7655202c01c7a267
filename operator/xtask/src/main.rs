//! `cargo xtask`: the entry point for developers and continuous integration.

mod acceptance;
mod advisories;
mod bench;
mod cargo;
mod chart;
mod check;
mod checked;
mod count;
mod deny;
mod docs;
mod fuzz;
mod image;
mod javascript;
mod mutations;
mod nextest;
mod notices;
mod package;
mod packages;
mod passed;
mod prebuilt;
mod release;
mod shard;
mod sources;
mod step;
mod test;
mod workflows;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Result;
use clap::{Parser, Subcommand};

use crate::release::plugin::{self, Platform};

/// Build, test and package pvecm-operator.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Start a lab with three hosts and form a cluster from them with one apply.
    Demo,
    /// Run formatting, lints, and the tests without root that the edits since its last success affect.
    Check,
    /// Run everything that continuous integration runs.
    Test(test::Args),
    /// Start, stop or use a lab. See `cargo xtask lab help`.
    #[command(disable_help_flag = true)]
    Lab {
        /// The arguments for the lab.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Test the product on three or four fresh Proxmox VE hosts over SSH, and write a report.
    #[command(disable_help_flag = true)]
    Acceptance {
        /// The hosts and options. See `cargo xtask acceptance --help`.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Fuzz the parsers.
    Fuzz {
        /// The parser to fuzz. By default, all of them in turn.
        #[arg(value_parser = fuzz::TARGETS)]
        target: Option<String>,
        /// The duration per parser.
        #[arg(long, default_value_t = 60)]
        seconds: u32,
    },
    /// Run a benchmark in the lab.
    #[command(disable_help_flag = true)]
    Bench {
        /// The benchmark and its options. See `cargo xtask bench --help`.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Run the production operator and agents on simulated hosts, for one seed or many.
    #[command(disable_help_flag = true)]
    Sim {
        /// Run the mutation tests, which check that the simulation detects each injected bug.
        #[arg(long)]
        planted: bool,
        /// The arguments for the simulation. See `cargo xtask sim --help`.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<String>,
    },
    /// Regenerate the CRDs, the chart's copy of them and its README, and the files in manifests/
    /// that are rendered from the chart.
    Crds,
    /// Check and build the documentation in operator/docs, and print the path of its index.
    Docs,
    /// Build the Debian packages. Standard output is the path of the named one, or of the agent's.
    Package {
        /// Build only this package. By default, both.
        only: Option<package::Package>,
        /// Build the optimised release version.
        #[arg(long)]
        release: bool,
    },
    /// Build the operator's container image, SBOM and provenance, and print their paths.
    Image {
        /// Build the optimised release version.
        #[arg(long)]
        release: bool,
    },
    /// Build the plugin's optimised archive for one platform, and print its path.
    Plugin {
        /// The Rust target triple.
        #[arg(value_name = "TARGET", value_parser = Platform::of_target)]
        platform: Platform,
    },
    /// Write every file that a release publishes into a directory, and print its path.
    Release(release::Args),
    /// Check the shipped crates and Go modules for known vulnerabilities.
    Advisories {
        /// Use this copy of Go's database, and the database that cargo-deny downloaded last.
        #[arg(long, value_name = "DIRECTORY")]
        offline: Option<PathBuf>,
    },
}

fn main() -> Result<ExitCode> {
    step::start_counting();
    match Args::parse().command {
        Command::Demo => {
            packages::ensure()?;
            cargo::build_lab(&[])?;
            cargo::lab(&["demo".to_owned()])
        }
        Command::Check => check::run(),
        Command::Test(args) => test::run(&args),
        Command::Lab { arguments } => {
            packages::ensure()?;
            if arguments.first().is_some_and(|verb| verb == "up") {
                cargo::build_lab(&[])?;
            }
            cargo::lab(&arguments)
        }
        Command::Acceptance { arguments } => acceptance::run(arguments),
        Command::Fuzz { target, seconds } => {
            packages::ensure()?;
            fuzz::run(target.as_deref(), seconds).map(|()| ExitCode::SUCCESS)
        }
        Command::Bench { arguments } => bench::run(&arguments),
        Command::Sim { planted: true, arguments: _ } => {
            packages::ensure()?;
            mutations::run()
        }
        Command::Sim { planted: false, arguments } => {
            packages::ensure()?;
            cargo::simulate(&arguments)
        }
        Command::Crds => {
            packages::ensure()?;
            cargo::generate()
        }
        Command::Docs => docs::build().map(|()| ExitCode::SUCCESS),
        Command::Package { only, release } => {
            packages::ensure_for_building()?;
            let build = if release { package::Build::Release } else { package::Build::Debug };
            package::package(only, build).map(|()| ExitCode::SUCCESS)
        }
        Command::Image { release } => {
            packages::ensure_for_building()?;
            image::build(release).map(|()| ExitCode::SUCCESS)
        }
        Command::Plugin { platform } => plugin::build(platform).map(|path| print_path(&path)),
        Command::Release(args) => release::write(&args).map(|path| print_path(&path)),
        Command::Advisories { offline } => {
            advisories::check(offline.as_deref()).map(|()| ExitCode::SUCCESS)
        }
    }
}

fn print_path(path: &Path) -> ExitCode {
    println!("{}", path.display());
    ExitCode::SUCCESS
}
