//! Ends `adopt` with the link that logs a browser in to the web page.

use std::fs::File;
use std::io::{IsTerminal as _, stdout};
use std::path::Path;
use std::process::Command;

use crate::connection::Connection;
use crate::exit::failure::SERVER_SETTINGS;
use crate::output;

/// Prints nothing unless root uses the pvecm-server of this machine. A failure does not affect the adoption.
///
/// The link is as good as root's password, so a script's log must not get it. Ansible and CI jobs may
/// have a terminal, but they pass `--yes`.
pub(super) fn print(connection: &Connection, has_yes: bool) {
    let is_root_on_server = File::open(Path::new(SERVER_SETTINGS).join("admin.kubeconfig")).is_ok();
    let (true, Ok(config)) = (is_root_on_server, connection.config()) else { return };
    let url = config.cluster_url.to_string();
    let mut login = Command::new("pvecm-server");
    login.args(["login", "--if-serving", url.trim_end_matches('/')]);
    if has_yes || !stdout().is_terminal() || !login.status().is_ok_and(|status| status.success()) {
        output::note("For a link to the web page, run `pvecm-server login`");
    }
}
