//! The files and programs of the installed package.

use std::fs;
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, ensure};
use pvecm_server::{Config, Pki, files};

use crate::confinement::{self, Confinement};

pub const SETTINGS: &str = "/etc/pvecm-server";
pub const CONFIG: &str = "/etc/pvecm-server/config.yaml";
pub const ADMIN_KUBECONFIG: &str = "/etc/pvecm-server/admin.kubeconfig";

pub const STATE: &str = "/var/lib/pvecm-server";
pub const PKI: &str = "/var/lib/pvecm-server/pki";
pub const ETCD_DATA: &str = "/var/lib/pvecm-server/etcd";
/// Exists while etcd holds only a part of a backup. No service starts by itself then.
pub const RESTORING: &str = "/var/lib/pvecm-server/restoring";
/// The agent writes this file when another server has taken over. No service starts then.
pub const RETIRED: &str = "/var/lib/pvecm-server/retired";

pub const BACKUPS: &str = "/var/backups/pvecm-server";
pub const BINARIES: &str = "/usr/lib/pvecm-server/bin";

pub fn pki() -> Pki {
    Pki::at(PKI)
}

pub fn config_text() -> Result<String> {
    fs::read(CONFIG)
        .map(|bytes| encoding_rs::UTF_8.decode(&bytes).0.into_owned())
        .with_context(|| format!("cannot read {CONFIG}, which `pvecmctl server init` creates"))
}

/// The settings, confined as pveproxy was at the last start of the server.
pub fn config() -> Result<Config> {
    let mut config =
        Config::parse(&config_text()?).with_context(|| format!("{CONFIG} is invalid"))?;
    let recorded = Confinement::recorded().with_context(|| {
        format!("cannot read {}; run `systemctl restart pvecm-server`", confinement::RECORD)
    })?;
    if let Some(confinement) = recorded {
        confinement.apply(&mut config);
    }
    Ok(config)
}

/// Why the server no longer runs, and the next step.
pub fn retirement() -> Option<String> {
    fs::read_to_string(RETIRED).ok().map(|text| text.trim().to_owned())
}

/// Fails during a restore, and after an interrupted one.
pub fn ensure_data_is_complete() -> Result<()> {
    ensure!(
        !Path::new(RESTORING).exists(),
        "a restore has not finished; run `pvecmctl server restore FILE` again"
    );
    Ok(())
}

pub fn write(path: impl AsRef<Path>, content: &[u8], mode: u32) -> Result<()> {
    let path = path.as_ref();
    files::replace(path, content, mode).with_context(|| format!("cannot write {}", path.display()))
}

pub fn create_directory(path: &str, mode: u32) -> Result<()> {
    files::create_directory(Path::new(path), mode).with_context(|| format!("cannot create {path}"))
}

pub fn remove(path: impl AsRef<Path>) -> Result<()> {
    let path = path.as_ref();
    files::remove(path).with_context(|| format!("cannot remove {}", path.display()))
}

/// Returns a command for the package's own kubectl.
pub fn kubectl(kubeconfig: &str) -> Command {
    let mut kubectl = Command::new(Path::new(BINARIES).join("kubectl"));
    // The API server is on this machine.
    kubectl.env_remove("HTTPS_PROXY").env_remove("https_proxy");
    kubectl.arg("--kubeconfig").arg(kubeconfig);
    kubectl
}

/// Runs a command with a short input, and returns its output. The error is its last message.
pub fn output(command: &mut Command, input: &str) -> Result<String> {
    let program = command.get_program().display().to_string();
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().with_context(|| format!("cannot start {program}"))?;
    let written = child.stdin.take().map(|mut stdin| stdin.write_all(input.as_bytes()));
    let done = child.wait_with_output()?;
    let errors = String::from_utf8_lossy(&done.stderr);
    let message = errors.trim().lines().last().map(str::to_owned);
    ensure!(done.status.success(), message.unwrap_or(format!("{program}: {}", done.status)));
    written.transpose()?;
    Ok(String::from_utf8_lossy(&done.stdout).into_owned())
}

/// Runs requests to etcd.
pub fn with_etcd<T>(work: impl AsyncFnOnce(etcd_client::Client) -> Result<T>) -> Result<T> {
    with_etcd_as(&pki(), work)
}

/// Like [`with_etcd`], for a service that has only its own copies of the credentials.
pub fn with_etcd_as<T>(
    credentials: &Pki,
    work: impl AsyncFnOnce(etcd_client::Client) -> Result<T>,
) -> Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async { work(pvecm_server::etcd::connect(credentials).await?).await })
}
