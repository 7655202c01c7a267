//! Finds the copy that belongs to a sheet, and opens it.

use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use age::x25519::Identity;
use anyhow::{Context as _, Result, anyhow, ensure};
use jiff::{SignedDuration, Timestamp};
use pvecm_core::ids::text::decode;
use pvecm_core::pve::outside_copy::sheet::{Keys, SignerMatch, key_name};
use pvecmctl::sheet_file::COPIES;

use super::contents::Contents;
use super::format::{Manifest, SignedCopy};
use super::share::Directory;

/// A copy with its sheet.
#[derive(Debug, clap::Args)]
pub struct Source {
    /// A copy. For the newest one, its directory or that of the storage.
    pub(super) copy: PathBuf,
    /// The recovery sheet.
    #[arg(long, value_name = "FILE")]
    pub(super) sheet: PathBuf,
}

impl Source {
    /// Checks and describes the copy. Returns its manifest and its files.
    pub(super) fn open(&self) -> Result<(Manifest, Contents)> {
        let sheet = read_sheet(&self.sheet);
        let (keys, identity) =
            sheet.with_context(|| format!("cannot read the sheet {}", self.sheet.display()))?;
        let key = key_name(&identity.to_public().to_string());
        let given = self.copy.display();
        ensure!(
            self.copy.exists(),
            "{given} does not exist; give a copy's file, or a storage's directory such as /mnt/pve/nas"
        );
        let path =
            if self.copy.is_dir() { newest(&self.copy, &key, &keys)? } else { self.copy.clone() };
        let refused = || format!("cannot use {}", path.display());
        let copy = SignedCopy::read(&path).with_context(refused)?;
        let contents = copy.open(&keys, &identity).with_context(refused)?;
        let Manifest { cluster, written_at, .. } = &copy.manifest;
        println!(
            "This copy of {cluster} is whole, and was written at {}.",
            written_at.strftime("%F %T UTC")
        );
        println!("File:   {}", path.display());
        println!("Key:    {key}");
        let addresses = contents.management_addresses()?;
        let nodes = contents.nodes(cluster)?.into_iter().map(|node| match addresses.get(&node) {
            Some(address) => format!("{node} ({address})"),
            None => node,
        });
        println!("Nodes:  {}", nodes.collect::<Vec<_>>().join(", "));
        println!("Guests: {}", contents.guests().count());
        Ok((copy.manifest, contents))
    }
}

fn read_sheet(path: &Path) -> Result<(Keys, Identity)> {
    let mut bytes = Vec::new();
    File::open(path)?.take(1 << 16).read_to_end(&mut bytes)?;
    let keys = Keys::parse(&decode(&bytes))?;
    let identity = keys.private_key.parse();
    Ok((keys, identity.map_err(|_| anyhow!("the line with `AGE-SECRET-KEY` has a typing error"))?))
}

/// A host that has formed a cluster or was renamed goes on in another directory, so all directories with
/// the key count. Other clusters may have the same key, but not the same signer.
fn newest(given: &Path, key: &str, keys: &Keys) -> Result<PathBuf> {
    let given = std::path::absolute(given)?;
    let has_key =
        |path: &PathBuf| path.to_string_lossy().trim_end_matches('/').ends_with(&format!("-{key}"));
    let mut parents = vec![given.clone(), given.join(COPIES)];
    parents.extend(given.parent().filter(|_| has_key(&given)).map(Path::to_owned));
    let entries = parents.iter().flat_map(fs::read_dir).flatten().flatten();
    let mut directories: Vec<PathBuf> = entries.map(|entry| entry.path()).filter(has_key).collect();
    directories.push(given.clone());
    let mut candidates = Vec::new();
    for directory in directories.into_iter().filter(|path| path.is_dir()) {
        let directory = Directory(directory);
        let Some(time) = directory.times()?.pop_last() else { continue };
        let path = directory.path(time);
        // A damaged copy takes part, so that an older one is never passed off as the newest.
        let copy = SignedCopy::read(&path).ok();
        let is_own =
            copy.is_none_or(|it| keys.signer_match(&it.manifest.signer) != SignerMatch::Other);
        let written = directory.written_secs(time);
        let is_possible =
            written <= (Timestamp::now() + SignedDuration::from_hours(24)).as_second();
        candidates.push((is_own, is_possible, written, path));
    }
    let (.., path) = candidates.into_iter().max().with_context(|| {
        format!(
            "{} has no copy for the sheet's key; name the directory that contains {COPIES}/*-{key}",
            given.display()
        )
    })?;
    Ok(path)
}
