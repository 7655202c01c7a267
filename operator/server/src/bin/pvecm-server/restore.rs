//! `restore`: replaces the objects, keys and settings with those of a backup.

use std::fs;
use std::io::{self, IsTerminal as _};
use std::path::Path;
use std::process::{Command, ExitCode};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use etcd_client::Client;
use jiff::Timestamp;
use pvecm_server::{Address, Component, Config};

use crate::archive::{Archive, Entry};
use crate::installation::{self, CONFIG, ETCD_DATA, PKI, RESTORING, RETIRED, SETTINGS, STATE};
use crate::login_objects::is_login_key;
use crate::{backup, database, network, services, status};

/// Holds the files that the last restore has replaced.
const REPLACED: &str = "/var/lib/pvecm-server/replaced";
/// Lets etcd start although the restore has not finished, but not after a reboot.
const ALLOW_ETCD: &str = "/run/pvecm-server-restore";
const READY_WITHIN: Duration = Duration::from_secs(120);

pub fn run(file: &Path, confirmed: bool) -> Result<ExitCode> {
    let bytes = fs::read(file).with_context(|| format!("cannot read {}", file.display()))?;
    let archive =
        Archive::decode(&bytes).with_context(|| format!("cannot restore {}", file.display()))?;
    let config = Config::parse(&archive.config)?;
    describe(&archive, &config)?;
    if !confirmed {
        confirm()?;
    }
    // An interrupted restore has already tried this.
    if !Path::new(RESTORING).exists() {
        // The present state may be broken, which is often the reason for the restore.
        match backup::store() {
            Ok(file) => eprintln!("The present state is saved in {}.", file.display()),
            Err(error) => eprintln!("Continuing without a backup of the present state: {error}."),
        }
    }
    replace(&archive, &config).context("the restore has not finished; run it again")?;
    services::systemctl("restart", &[services::SERVER])?;
    status::run(READY_WITHIN)
}

fn describe(archive: &Archive, config: &Config) -> Result<()> {
    eprintln!(
        "Backup of {} by version {}, taken at {:.0}. Clusters: {}. Hosts: {}.",
        config.url(),
        archive.version,
        archive.created,
        archive.count("pveclusters"),
        archive.count("pvehosts"),
    );
    if config.page.enabled {
        eprintln!("A restore ends all logins to the web page. `pvecmctl login` prints a new link.");
    }
    if let Some(Address::Ip(ip)) = config.address
        && !network::addresses()?.iter().any(|address| address.ip == ip)
    {
        eprintln!("Warning: the hosts connect to {ip}, which is not an address of this machine.");
    }
    Ok(())
}

/// The administrator has answered no. That is no error, so only this sentence is printed.
#[derive(Debug, thiserror::Error)]
#[error("Nothing was restored.")]
pub struct Declined;

fn confirm() -> Result<()> {
    ensure!(io::stdin().is_terminal(), "nothing was restored; confirm with --yes");
    eprint!("Replace all objects, keys and settings of this server? [y/N] ");
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    ensure!(["y", "yes"].contains(&answer.trim().to_lowercase().as_str()), Declined);
    Ok(())
}

fn replace(archive: &Archive, config: &Config) -> Result<()> {
    let units = Component::ALL.map(services::unit);
    services::systemctl("stop", &[&[services::SERVER][..], &units].concat())?;
    installation::create_directory(SETTINGS, 0o755)?;
    installation::create_directory(STATE, 0o755)?;
    if !Path::new(RESTORING).exists() {
        installation::remove(REPLACED)?;
        installation::write(RESTORING, b"", 0o644)?;
    }
    installation::create_directory(REPLACED, 0o700)?;
    let aside = |name| Path::new(REPLACED).join(name);
    // etcd's own directory may be a mount point.
    installation::create_directory(&format!("{REPLACED}/etcd"), 0o700)?;
    set_aside(&Path::new(ETCD_DATA).join("member"), &aside("etcd/member"))?;
    installation::remove(database::WAS_FILLED)?;
    set_aside(Path::new(PKI), &aside("pki"))?;
    // /etc may be another file system, so this file is copied.
    if Path::new(CONFIG).exists() && !aside("config.yaml").exists() {
        fs::copy(CONFIG, aside("config.yaml")).with_context(|| format!("cannot copy {CONFIG}"))?;
    }

    installation::write(CONFIG, archive.config.as_bytes(), 0o644)?;
    let pki = installation::pki();
    pki.import(&archive.identity)?;
    pki.issue(config, Timestamp::now())?;
    installation::remove(RETIRED)?;
    installation::write(ALLOW_ETCD, b"", 0o644)?;
    services::systemctl("start", &[services::unit(Component::Etcd)])?;
    installation::remove(ALLOW_ETCD)?;
    installation::with_etcd(async |client| write_all(client, archive).await)?;
    installation::remove(RESTORING)
}

/// Moves a directory to `aside`. If an interrupted restore has already done so, the directory holds
/// only that restore's partial work and is deleted.
fn set_aside(directory: &Path, aside: &Path) -> Result<()> {
    if aside.exists() || !directory.exists() {
        return installation::remove(directory);
    }
    // `mv` also works between file systems.
    installation::output(Command::new("mv").arg(directory).arg(aside), "")
        .map(drop)
        .with_context(|| format!("cannot move {} to {}", directory.display(), aside.display()))
}

/// No login is restored. It may have been revoked since, which neither the backup nor a new machine knows.
fn restored_entries(archive: &Archive) -> impl Iterator<Item = &Entry> {
    archive.entries.iter().filter(|entry| !is_login_key(&entry.key))
}

async fn write_all(mut client: Client, archive: &Archive) -> Result<()> {
    for Entry { key, value } in restored_entries(archive) {
        let written = client.put(key.as_str(), value.as_slice(), None).await;
        written.with_context(|| format!("cannot write {key} to etcd"))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{PREVIOUS, stored_path};

    use super::*;

    #[test]
    fn everything_but_the_logins_is_restored() {
        let bytes = fs::read(stored_path(PREVIOUS, "server/backup.json.gz")).unwrap();
        let archive = Archive::decode(&bytes).unwrap();
        let mut left_out: Vec<&str> = archive.entries.iter().map(|it| it.key.as_str()).collect();
        left_out.retain(|key| restored_entries(&archive).all(|entry| entry.key != *key));
        let kinds = [
            "clusterrolebindings",
            "rolebindings/kube-system",
            "roles/kube-system",
            "serviceaccounts/kube-system",
        ];
        assert_eq!(left_out, kinds.map(|kind| format!("/registry/{kind}/pvecm-login.w2a8n9.anna")));
    }

    #[test]
    fn a_repeated_restore_keeps_the_original_data() {
        let root = tempfile::tempdir().unwrap();
        let data = root.path().join("etcd");
        let aside = root.path().join("aside");
        set_aside(&data, &aside).unwrap();
        for content in ["original", "partial"] {
            fs::create_dir(&data).unwrap();
            fs::write(data.join("db"), content).unwrap();
            set_aside(&data, &aside).unwrap();
            assert!(!data.exists());
            assert_eq!(fs::read_to_string(aside.join("db")).unwrap(), "original");
        }
    }
}
