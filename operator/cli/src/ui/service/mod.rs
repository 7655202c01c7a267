//! The page as a service of pvecm-server: over HTTPS, with logins, and without credentials of its own.

mod gate;
mod listener;

use std::net::IpAddr;
use std::path::Path;

use crate::connection::Connection;
use crate::exit::Verdict;

/// Serves until the process is stopped. `directory` has `tls.crt` and `tls.key`.
pub async fn run(
    directory: &Path,
    address: Option<IpAddr>,
    port: u16,
    connection: &Connection,
) -> anyhow::Result<Verdict> {
    let tls = listener::tls(directory)?;
    let listener = listener::bind(address, port).await?;
    match listener::serve(listener, tls, gate::router(connection)).await {}
}
