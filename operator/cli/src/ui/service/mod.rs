//! The page as a service of pvecm-server: over HTTPS, with logins, and without credentials of its own.

mod gate;
mod listener;

use std::path::Path;

use crate::connection::Connection;
use crate::exit::Verdict;

/// Serves until the process is stopped. `directory` has `tls.crt` and `tls.key`.
pub async fn run(directory: &Path, port: u16, connection: &Connection) -> anyhow::Result<Verdict> {
    let tls = listener::tls(directory)?;
    match listener::serve(port, tls, gate::router(connection)).await? {}
}
