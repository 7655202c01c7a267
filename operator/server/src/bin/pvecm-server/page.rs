//! Prepares and starts the service of the web page, which is a mode of the plugin.

use std::convert::Infallible;
use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use pvecm_server::Config;
use pvecm_server::files::PRIVATE;

use crate::installation::{self, CONFIG};

pub const UNIT: &str = "pvecm-server-page.service";
/// The files that the unit loads. It does not start without this directory.
const DIRECTORY: &str = "/var/lib/pvecm-server/page";
const PLUGIN: &str = "/usr/bin/kubectl-pvecm";

/// The administrator's files are only linked, so a wrong one cannot stop the other services.
pub fn prepare(config: &Config) -> Result<()> {
    installation::remove(DIRECTORY)?;
    if !config.page.enabled {
        return Ok(());
    }
    let directory = Path::new(DIRECTORY);
    let pki = installation::pki();
    installation::create_directory(DIRECTORY, 0o700)?;
    pki.issue_for_page(&config.page_host(), Timestamp::now())?;
    let certificate = pki.path("page.crt");
    let key = pki.path("page.key");
    let [certificate, key] = config.page.own_files().unwrap_or([&certificate, &key]);
    for (name, target) in [("tls.crt", certificate), ("tls.key", key)] {
        symlink(target, directory.join(name))
            .with_context(|| format!("cannot create {DIRECTORY}/{name}"))?;
    }
    let anonymous = pki.token_kubeconfig(&config.local_url(), "")?;
    installation::write(directory.join("kubeconfig"), anonymous.to_string().as_bytes(), PRIVATE)
}

/// Names a missing file of the administrator, which systemd's own error does not.
pub fn check_certificate(config: &Config) -> Result<()> {
    for file in config.page.own_files().into_iter().flatten() {
        ensure!(file.is_file(), "{} is missing; correct `page.tls` in {CONFIG}", file.display());
    }
    Ok(())
}

/// Replaces this process with the service.
pub fn exec() -> Result<Infallible> {
    let config = installation::config()?;
    let mut plugin = Command::new(PLUGIN);
    // Under this name, the page's advice names the command that every node has.
    plugin.arg0("pvecmctl");
    plugin.args(["ui", "--port", &config.page.port.to_string(), "--service"]);
    let error = plugin.args(config.page_listen_address().map(|ip| format!("--listen={ip}"))).exec();
    Err(error).with_context(|| format!("cannot start {PLUGIN}"))
}
