//! The marker file with which the agent runs before its host is enrolled (ADR 37).

use std::path::Path;
use std::{fs, io};

/// The package creates it at its first installation. The agent's unit names it too.
pub(crate) const MARKER: &str = "/etc/pvecm-agent/no-server";

/// Whether the agent works without a server. A bootstrap file takes precedence.
pub(crate) fn applies(bootstrap: &Path) -> bool {
    Path::new(MARKER).exists() && !bootstrap.exists()
}

/// Removes the marker, so that the loss of the bootstrap file is an error from now on.
pub(crate) fn end() -> io::Result<()> {
    match fs::remove_file(MARKER) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
