//! `cargo xtask acceptance`: builds what the run needs, and hands over to the lab's program.

use std::process::ExitCode;

use anyhow::Result;

use crate::step::step;
use crate::{cargo, package, packages};

/// Builds the server's release package too, unless the arguments name one or only ask for help.
pub fn run(mut arguments: Vec<String>) -> Result<ExitCode> {
    packages::ensure_for_building()?;
    packages::install(&["openssh-client"])?;
    step("building the acceptance run", || {
        cargo::build_binaries(&["pvecm-lab", "pvecm-recorder"], &[])
    })?;
    let needs_no_build = |it: &String| it == "--help" || it == "-h" || it.starts_with("--package");
    if !arguments.is_empty() && !arguments.iter().any(needs_no_build) {
        package::build_both(package::Build::Release)?;
    }
    arguments.insert(0, "acceptance".to_owned());
    cargo::lab(&arguments)
}
