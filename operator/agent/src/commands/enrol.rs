//! `pvecm-agent enrol FILE`: installs the output of `kubectl pvecm host enrol` and starts the
//! agent.
//!
//! The file is tested first. If the test fails, the current configuration stays in place.

use std::fs::{self, Permissions};
use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use pvecm_core::ids::text::decode;
use pvecm_core::node::succession::EnrolledServer;
use pvecm_crds::bootstrap::{BOOTSTRAP_PATH, Bootstrap};

use super::doctor::observe_once;
use crate::STATE_FOLDER;
use crate::adapters::server::{self, InstalledServer};
use crate::adapters::{hostname, replace_file, run_within};
use crate::api::{self, ConnectivityError, ConnectivityInfo};
use crate::components::succession::replaced_by;
use crate::host::no_server;
use crate::host::outside_copy::old_machines;
use crate::ports::{DiskFile, Host, LocalServer as _};

/// Far larger than a bootstrap file. Input that is piped in by mistake may be endless.
const LONGEST: u64 = 256 * 1024;
const KNOWN_WITHIN: Duration = Duration::from_secs(5);
const STARTS_WITHIN: Duration = Duration::from_secs(60);
const UNIT: &str = "pvecm-agent.service";

/// The arguments of `enrol`.
#[derive(Debug, clap::Args)]
pub struct Enrol {
    /// The file that `kubectl pvecm host enrol` printed; `-` is standard input.
    #[arg(required_unless_present = "check")]
    file: Option<std::path::PathBuf>,
    /// Change nothing. Exit with 0 if this host is enrolled and its server accepts it, and with 1 if not.
    #[arg(long, conflicts_with_all = ["file", "other_name"])]
    check: bool,
    /// Accept a file for a `PveHost` that has another name than this machine. A `PveCluster` then
    /// names it with `hostRef`.
    #[arg(long)]
    other_name: bool,
    /// The file's server replaces the present one for the whole cluster. For `kubectl pvecm adopt`.
    #[arg(long, hide = true)]
    replace_server: bool,
}

impl Enrol {
    /// Tests the file and installs it.
    pub async fn run(self) -> anyhow::Result<()> {
        ensure!(nix::unistd::geteuid().is_root(), "run this command as root");
        let Some(file) = self.file.filter(|_| !self.check) else { return check().await };
        let bootstrap = read(&text(&file)?, &hostname(), self.other_name)?;
        refuse_old_disk().await?;
        // The agent revokes a file's token, so the same file works again only with the agent's own.
        let token = api::usable_token(Path::new(STATE_FOLDER), &bootstrap)?;
        let tried = Bootstrap { token, ..bootstrap.clone() };
        let ConnectivityInfo { host: _, lacks } = reach(&tried).await.map_err(unchanged)?;
        if !lacks.is_empty() {
            bail!(unchanged(format!(
                "the host's ServiceAccount may not {}; run `pvecmctl host enrol {}` again to \
                 recreate its Role",
                lacks.join(", "),
                bootstrap.host
            )));
        }
        let former = api::read_bootstrap(Path::new(BOOTSTRAP_PATH)).ok();
        install(Path::new(BOOTSTRAP_PATH), &bootstrap)?;
        let recorded = record_server(&bootstrap, former.filter(|_| self.replace_server).as_ref());
        let Bootstrap { namespace, host, server, .. } = &bootstrap;
        println!(
            "installed {BOOTSTRAP_PATH}: this machine is PveHost {namespace}/{host} at {server}"
        );
        let unmarked =
            no_server::end().with_context(|| format!("cannot remove {}", no_server::MARKER));
        start().and(recorded).and(unmarked)
    }
}

/// Tests the present enrolment with the credentials that the agent uses.
async fn check() -> anyhow::Result<()> {
    let path = Path::new(BOOTSTRAP_PATH);
    ensure!(path.exists(), "this host is not enrolled");
    let bootstrap = api::renewed(&api::read_bootstrap(path)?, path);
    let ConnectivityInfo { host: _, lacks } = api::reach(&bootstrap).await?;
    let Bootstrap { namespace, host, server, .. } = &bootstrap;
    ensure!(lacks.is_empty(), "the ServiceAccount of {host} may not {}", lacks.join(", "));
    println!("this machine is PveHost {namespace}/{host} at {server}");
    Ok(())
}

/// A repair could give such a disk the authkey, and its database could then replace the cluster's.
async fn refuse_old_disk() -> anyhow::Result<()> {
    let host = Host::real()?;
    if host.disk.read(DiskFile::Conf)?.is_none() {
        return Ok(());
    }
    let state = observe_once(&host).await.state;
    match old_machines::search(&host, &state).rebuilt_peers.first() {
        None => Ok(()),
        Some(peer) => bail!(unchanged(format!(
            "this is the old system disk of {}, because {peer} was rebuilt from a copy; switch it off",
            state.hostname
        ))),
    }
}

/// Records which server the new one replaces, and retires that server if it runs on this host.
fn record_server(new: &Bootstrap, replaced: Option<&Bootstrap>) -> anyhow::Result<()> {
    let id = server::id_of(&new.certificate_authority);
    let now = jiff::Timestamp::now().as_second();
    let former = server::enrolled(replaced.unwrap_or(new))?;
    let record = EnrolledServer::new(id, new.server.clone(), now, Some(former));
    server::store_enrolled(&record).context("cannot record the server")?;
    if InstalledServer.id().is_some_and(|local| record.replaced.contains(&local)) {
        InstalledServer.retire(&replaced_by(&record))?;
    }
    Ok(())
}

/// Retries briefly, because the API server needs a moment to learn of a new ServiceAccount and its
/// permissions.
async fn reach(bootstrap: &Bootstrap) -> Result<ConnectivityInfo, ConnectivityError> {
    let end = Instant::now() + KNOWN_WITHIN;
    loop {
        let reached = api::reach(bootstrap).await;
        let may_come = match &reached {
            Ok(reached) => !reached.lacks.is_empty(),
            Err(ConnectivityError::Token { end, .. }) => end.is_none(),
            Err(unreached) => matches!(unreached, ConnectivityError::Forbidden { .. }),
        };
        if !may_come || Instant::now() >= end {
            return reached;
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

fn unchanged(why: impl std::fmt::Display) -> anyhow::Error {
    anyhow::anyhow!("{why}. Nothing was changed on this host")
}

fn text(file: &Path) -> anyhow::Result<String> {
    let is_stdin = file == Path::new("-");
    let name = if is_stdin { "standard input".into() } else { file.display().to_string() };
    let read = |from: &mut dyn std::io::Read| {
        let mut bytes = Vec::new();
        from.take(LONGEST).read_to_end(&mut bytes).map(|_| decode(&bytes))
    };
    let text = if is_stdin {
        read(&mut std::io::stdin().lock())
    } else {
        fs::File::open(file).and_then(|mut file| read(&mut file))
    };
    text.with_context(|| format!("cannot read the bootstrap file from {name}"))
}

/// Parses the file. Rejects one for another machine, which would let this host impersonate it.
fn read(text: &str, hostname: &str, other_name: bool) -> anyhow::Result<Bootstrap> {
    let understood = serde_yaml::from_str::<Bootstrap>(text);
    let bootstrap = understood.map_err(|why| {
        unchanged(format!(
            "the input is not the complete output of `pvecmctl host enrol NAME` ({why})"
        ))
    })?;
    let own = hostname.to_lowercase();
    let named = bootstrap.host.as_str();
    if own != named && !other_name {
        bail!(unchanged(format!(
            "this file is for {named}, and this machine is {own}; if this machine's PveHost \
             really is called {named}, add `--other-name`"
        )));
    }
    Ok(bootstrap)
}

/// Writes the file, readable by root only.
fn install(path: &Path, bootstrap: &Bootstrap) -> anyhow::Result<()> {
    let directory = path.parent().unwrap_or(Path::new("/"));
    let text = pvecm_crds::yaml::write(bootstrap)?;
    let written = fs::create_dir_all(directory)
        .and_then(|()| fs::set_permissions(directory, Permissions::from_mode(0o700)))
        .and_then(|()| replace_file(path, text.as_bytes(), 0o600));
    written.map_err(|why| unchanged(format!("cannot write {}: {why}", path.display())))
}

/// Restarts the agent's unit, which reports ready once the agent is running.
fn start() -> anyhow::Result<()> {
    if !Path::new("/run/systemd/system").is_dir() {
        println!("systemd is not running; start `pvecm-agent run` yourself");
        return Ok(());
    }
    let mut restart = Command::new("systemctl");
    restart.args(["--quiet", "--no-ask-password", "restart", UNIT]);
    run_within(restart, STARTS_WITHIN).map_err(|why| {
        anyhow::anyhow!(
            "the file is installed, but {UNIT} failed to start: {why}; see `journalctl -u {UNIT}`"
        )
    })?;
    println!("{UNIT} is running; run `pvecmctl doctor` to check this host");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = "server: https://192.0.2.1:6443\ncertificateAuthority: ''\nnamespace: \
                        pve\nhost: n1\ntoken: t\nheartbeatSeconds: 30\nexpirationSeconds: 600\n";

    fn refused(text: &str, hostname: &str) -> String {
        format!("{:#}", read(text, hostname, false).unwrap_err())
    }

    #[test]
    fn rejects_a_file_for_another_machine_without_other_name() {
        read(FILE, "N1", false).unwrap();
        let error = refused(FILE, "n2");
        assert!(error.contains("this file is for n1, and this machine is n2"), "{error}");
        assert!(error.ends_with("Nothing was changed on this host"), "{error}");
        read(FILE, "n2", true).unwrap();
    }

    #[test]
    fn rejects_a_truncated_file() {
        let error = refused(&FILE[..FILE.len() - 60], "n1");
        assert!(error.starts_with("the input is not the complete output"), "{error}");
    }

    #[test]
    fn installs_the_file_readable_by_its_owner_only() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("etc/bootstrap.yaml");
        fs::create_dir(directory.path().join("etc")).unwrap();
        fs::write(&path, "old").unwrap();
        let bootstrap = read(FILE, "n1", false).unwrap();
        install(&path, &bootstrap).unwrap();
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        assert_eq!((mode(&path), mode(path.parent().unwrap())), (0o600, 0o700));
        assert_eq!(api::read_bootstrap(&path).unwrap(), bootstrap);
        let error = install(Path::new("/proc/no/bootstrap.yaml"), &bootstrap).unwrap_err();
        assert!(format!("{error:#}").contains("cannot write /proc/no/bootstrap.yaml"), "{error:#}");
    }

    #[test]
    fn a_file_from_an_editor_of_windows_is_read_like_a_clean_one() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("n1.yaml");
        let marked = format!("\u{feff}{}", FILE.replace('\n', " \r\n").replace(": ", ":  "));
        let wide = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let shown = |bootstrap: Bootstrap| serde_yaml::to_string(&bootstrap).unwrap();
        let clean = shown(read(FILE, "n1", false).unwrap());
        for bytes in [marked.into_bytes(), wide] {
            fs::write(&path, bytes).unwrap();
            assert_eq!(shown(read(&text(&path).unwrap(), "n1", false).unwrap()), clean);
            assert_eq!(shown(api::read_bootstrap(&path).unwrap()), clean);
        }
    }
}
