//! `backup`: saves etcd's keys at one revision, with the server's keys and settings.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use etcd_client::{Client, GetOptions, ResponseHeader};
use pvecm_server::files::PRIVATE;

use crate::archive::{Archive, Entry, OWN_KEYS};
use crate::installation::{self, BACKUPS};

/// The keys per request. A plan can have 1.5 MB.
const PAGE: i64 = 100;

/// Sorts by time, and has no colon, which scp would take for a host name.
const NAME_FORMAT: &str = "%Y%m%dT%H%M%S%.3fZ.json.gz";

/// Writes a backup and returns its path.
pub fn run(file: Option<PathBuf>) -> Result<PathBuf> {
    if let Some(file) = file {
        ensure!(file.symlink_metadata().is_err(), "{} exists; name a new file", file.display());
        installation::write(&file, &take()?.encode()?, PRIVATE)?;
        return Ok(file);
    }
    let keep = installation::config()?.keep_backups.get().into();
    let file = store()?;
    prune(Path::new(BACKUPS), keep, &file)?;
    Ok(file)
}

/// Writes a backup if the newest one has other clusters or hosts, so that a new server does not wait a day
/// for its first one. A server that is down is no failure of this check.
pub fn run_if_hosts_differ() -> Result<()> {
    let Ok(present) = installation::with_etcd(clusters_and_hosts) else { return Ok(()) };
    let newest = list(Path::new(BACKUPS))?.pop().map(fs::read).transpose()?;
    let saved = newest.and_then(|bytes| Archive::decode(&bytes).ok()).map(|it| it.entries);
    let saved = saved.into_iter().flatten().map(|entry| entry.key);
    let saved: BTreeSet<String> = saved.filter(|key| is_cluster_or_host(key)).collect();
    // The backup of a server that has lost its objects must not become the newest one.
    if present != saved && !present.is_empty() && installation::ensure_data_is_complete().is_ok() {
        run(None)?;
    }
    Ok(())
}

fn is_cluster_or_host(key: &str) -> bool {
    let resource = key.strip_prefix(OWN_KEYS).and_then(|rest| rest.split('/').next());
    matches!(resource, Some("pveclusters" | "pvehosts"))
}

async fn clusters_and_hosts(mut client: Client) -> Result<BTreeSet<String>> {
    let found =
        client.get(OWN_KEYS, Some(GetOptions::new().with_prefix().with_keys_only())).await?;
    let keys = found.kvs().iter().filter_map(|pair| pair.key_str().ok());
    Ok(keys.filter(|key| is_cluster_or_host(key)).map(str::to_owned).collect())
}

/// Writes a backup into the backup directory without deleting any.
pub fn store() -> Result<PathBuf> {
    let archive = take()?;
    installation::create_directory(BACKUPS, 0o700)?;
    let file = Path::new(BACKUPS).join(archive.created.strftime(NAME_FORMAT).to_string());
    installation::write(&file, &archive.encode()?, PRIVATE)?;
    Ok(file)
}

fn take() -> Result<Archive> {
    installation::ensure_data_is_complete()?;
    let entries = installation::with_etcd(read_all)
        .context("cannot read etcd; see `pvecmctl server status`")?;
    let archive =
        Archive::new(installation::config_text()?, installation::pki().identity()?, entries);
    // A useless backup must not displace a good one.
    archive.check().context("this server cannot be backed up")?;
    Ok(archive)
}

async fn read_all(client: Client) -> Result<Vec<Entry>> {
    let mut client = client.kv_client().max_decoding_message_size(usize::MAX);
    let mut entries = Vec::new();
    let mut from = vec![0];
    let mut revision = None;
    loop {
        let options = GetOptions::new().with_from_key().with_limit(PAGE);
        let page = client.get(from, Some(options.with_revision(revision.unwrap_or(0)))).await?;
        revision = revision.or(page.header().map(ResponseHeader::revision));
        // Only events and the API server's own registration expire. They would stay forever.
        for pair in page.kvs().iter().filter(|pair| pair.lease() == 0) {
            entries.push(Entry { key: pair.key_str()?.to_owned(), value: pair.value().to_vec() });
        }
        match page.kvs().last() {
            Some(last) if page.more() => from = [last.key(), &[0]].concat(),
            _ => return Ok(entries),
        }
    }
}

/// Lists the backups that [`store`] has written, the oldest first.
pub fn list(directory: &Path) -> Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.with_context(|| format!("cannot read {}", directory.display()))?,
    };
    let mut files = Vec::new();
    for entry in entries {
        let entry = entry?;
        if jiff::fmt::strtime::parse(NAME_FORMAT, entry.file_name().as_encoded_bytes()).is_ok() {
            files.push(entry.path());
        }
    }
    files.sort();
    Ok(files)
}

/// Deletes the oldest backups. `newest` stays even if the clock was set back.
fn prune(directory: &Path, keep: usize, newest: &Path) -> Result<()> {
    let others = list(directory)?.into_iter().rev().filter(|file| file != newest);
    others.skip(keep - 1).try_for_each(installation::remove)
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::*;

    #[test]
    fn pruning_keeps_the_newest_backups_and_foreign_files() {
        let directory = tempfile::tempdir().unwrap();
        let file = |second: i64| {
            let name = Timestamp::from_second(second).unwrap().strftime(NAME_FORMAT);
            directory.path().join(name.to_string())
        };
        let foreign = directory.path().join("0-before-the-move.json.gz");
        for path in (1..=5).map(file).chain([foreign.clone()]) {
            fs::write(path, "").unwrap();
        }
        prune(directory.path(), 4, &file(5)).unwrap();
        assert_eq!(list(directory.path()).unwrap(), [2, 3, 4, 5].map(file));
        // The clock was set back, so the latest backup has the oldest name.
        prune(directory.path(), 2, &file(2)).unwrap();
        assert_eq!(list(directory.path()).unwrap(), [2, 5].map(file));
        assert!(foreign.exists());
    }
}
