//! Brings the copy up to date. The newest copy on the storage is the only state, so any node can go on.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow, ensure};
use pvecm_core::ids::Digest;
use pvecm_core::pve::outside_copy::restore::GUESTS_HELD;
use pvecm_core::pve::outside_copy::storage::place;
use pvecm_crds::outside_copy::OutsideCopy;
use ring::rand::SystemRandom;
use ring::signature::Ed25519KeyPair;

use super::contents::{Contents, PVE};
use super::format::{Author, Manifest, SignedCopy};
use super::share::{Directory, open_mounted};
use crate::STATE_FOLDER;
use crate::ports::{Content, Host};

/// The copy that has the present files.
#[derive(Debug)]
pub struct Current {
    pub path: PathBuf,
    pub manifest: Manifest,
    pub is_new: bool,
}

pub fn update(host: &Host, copy: &OutsideCopy) -> Result<Current> {
    ensure!(
        host.pmxcfs.writable(),
        "/etc/pve is not writable, so it may be outdated; run `pvecmctl doctor`"
    );
    let mut contents = Contents::of_database(host)?;
    ensure!(
        contents.pve_file(GUESTS_HELD).is_none(),
        "the restore is not finished; the copies go on after `pvecmctl copy release-guests`"
    );
    let place = place(&contents.pve_text("storage.cfg"), &copy.storage, &host.machine.hostname())?;
    let _stays_mounted = open_mounted(&place)?;
    contents.add_agent_files(host, Path::new(STATE_FOLDER), copy)?;
    write_if_changed(host, copy, contents, Path::new(&place.path))
}

pub fn write_if_changed(
    host: &Host,
    copy: &OutsideCopy,
    mut contents: Contents,
    storage: &Path,
) -> Result<Current> {
    let recipient = copy.recipient.parse();
    let recipient =
        recipient.map_err(|_| anyhow!("the recipient {} has a typing error", copy.recipient))?;
    let cluster = match contents.config()? {
        Some(config) => config.cluster_name.to_string(),
        None => host.machine.hostname(),
    };
    // Each sheet has its own directory and signing key, so a new sheet leaves the older copies alone.
    let sheet_id = &Digest::of(copy.recipient.as_bytes()).to_string()[..8];
    let directory =
        Directory::create(storage, &format!("{}-{sheet_id}", cluster.replace('/', "_")))?;
    let shown = directory.0.display();
    let newest = directory.newest().with_context(|| format!("cannot list {shown}"))?;
    let key = signing_key(host, &mut contents, sheet_id, newest.is_some())?;
    let author = Author { cluster, recipient, key };
    // A damaged copy is not current, so a new one follows.
    if let Some(path) = newest
        && let Ok(SignedCopy { manifest, .. }) = SignedCopy::read(&path)
    {
        ensure!(
            manifest.signer == author.signer(),
            "{} was signed by another cluster; give each cluster its own key",
            path.display()
        );
        if manifest.contents_digest == contents.digest() {
            return Ok(Current { path, manifest, is_new: false });
        }
    }
    let (now, keep_daily) = (host.clock.time(), copy.keep_daily.unwrap_or(30).try_into()?);
    let bytes = author.encode(&contents, now)?;
    let manifest = SignedCopy::decode(&bytes)?.manifest;
    let path = directory
        .add(&bytes, now, keep_daily)
        .with_context(|| format!("cannot write to {shown}"))?;
    Ok(Current { path, manifest, is_new: true })
}

/// Reads the key, or creates it for the first copy. A later key would not match the sheet.
fn signing_key(
    host: &Host,
    contents: &mut Contents,
    sheet_id: &str,
    has_copies: bool,
) -> Result<Ed25519KeyPair> {
    let path = format!("priv/pvecm-copy-{sheet_id}.key");
    if contents.pve_file(&path).is_none() && !has_copies {
        let _lock = host.history.lock_cluster("pvecm-copy-key", 10_000)?;
        let generated = Ed25519KeyPair::generate_pkcs8(&SystemRandom::new());
        let generated = generated.ok().context("cannot generate a signing key")?.as_ref().to_vec();
        // Another node may have been first.
        let key = Content::File(host.guest_files.read_path(&path)?.unwrap_or(generated));
        host.history.write_path(&path, &key)?;
        contents.0.insert(format!("{PVE}{path}"), key);
    }
    Ed25519KeyPair::from_pkcs8(contents.pve_file(&path).unwrap_or_default()).map_err(|_| {
        anyhow!(
            "the signing key is missing or damaged; run `pvecmctl files restore /etc/pve/{path}`"
        )
    })
}
