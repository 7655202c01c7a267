//! Brings the copy up to date. The newest copy on the storage is the only state, so any node can go on.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use jiff::SignedDuration;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_core::ids::text::shell;
use pvecm_core::pve::outside_copy::hold::GUESTS_HELD;
use pvecm_core::pve::outside_copy::restore::signing_key_path;
use pvecm_core::pve::outside_copy::sheet::key_name;
use pvecm_core::pve::outside_copy::storage::{STORAGES, place};
use pvecm_crds::outside_copy::{DEFAULT_KEEP_DAILY, OutsideCopy};
use ring::rand::SystemRandom;
use ring::signature::Ed25519KeyPair;

use super::contents::{Contents, PVE};
use super::files::{Files as _, LiveFiles};
use super::format::{Author, Manifest, SignedCopy};
use super::outside::Disks;
use super::rehearsal;
use super::share::{Directory, has_copies, open_mounted};
use crate::STATE_FOLDER;
use crate::host::outside_copy::database::with_snapshot;
use crate::host::outside_copy::record::{Record, Standing, signer_of};
use crate::host::outside_copy::settings::{record_attempt, settings};
use crate::ports::{Content, Host};

/// The nodes' clocks may differ by this much before a copy counts as written in the future.
const CLOCK_TOLERANCE: SignedDuration = SignedDuration::from_hours(1);

/// The copy that has the present files.
#[derive(Debug)]
pub struct Current {
    pub path: PathBuf,
    pub manifest: Manifest,
    pub is_new: bool,
    /// Why the storage would be lost together with the cluster.
    pub weakness: Option<String>,
}

/// `copy write`. The agent reads the result from the note.
pub fn write_now(host: &Host, is_quiet: bool) -> Result<()> {
    let result = write_as_configured(host);
    let Ok(Some(settings)) = settings(host) else {
        return if is_quiet { Ok(()) } else { result.map(drop) };
    };
    let copy = &settings.copy;
    record_attempt(host, copy, |attempt| {
        attempt.status.failure = result.as_ref().err().map(|error| format!("{error:#}"));
        if let Ok(Current { manifest, weakness, .. }) = &result {
            attempt.status.written_at = Some(Time(manifest.written_at));
            attempt.status.signer = Some(manifest.signer.clone());
            attempt.weakness.clone_from(weakness);
        }
    })?;
    let Current { path, manifest, is_new, .. } = match result {
        Err(_) if is_quiet => return Ok(()),
        result => result?,
    };
    if !is_quiet {
        println!(
            "{} {}",
            if is_new { "Wrote" } else { "Nothing has changed since" },
            path.display()
        );
    } else if !rehearsal::is_due(host, copy, is_new) {
        return Ok(());
    }
    let rehearse = || with_files(host, copy, |files| rehearsal::run(&manifest.cluster, &files));
    match rehearsal::recorded(host, copy, rehearse)? {
        _ if is_quiet => {}
        Ok(()) => println!("{}", rehearsal::PASSED),
        Err(error) => return Err(error.context(rehearsal::FAILED)),
    }
    Ok(())
}

/// Gives `work` all that a copy has now.
fn with_files<T>(
    host: &Host,
    copy: &OutsideCopy,
    mut work: impl FnMut(LiveFiles<'_>) -> Result<T>,
) -> Result<T> {
    with_snapshot(host, |snapshot| {
        let mut files = LiveFiles::new(snapshot)?;
        files.few.add_agent_files(host, Path::new(STATE_FOLDER), copy)?;
        work(files)
    })
}

fn write_as_configured(host: &Host) -> Result<Current> {
    const ENABLE: &str = "`pvecmctl copy enable STORAGE`";
    ensure_current(host)?;
    let (settings, record) = match Standing::settle(host)? {
        Standing::On(settings, record) => (settings, record),
        Standing::Off(_) => bail!("this host writes no copies; run {ENABLE}"),
        Standing::Left(cluster) => {
            bail!("the copy has stayed with the cluster {cluster}; run {ENABLE}")
        }
        Standing::Displaced(own, _) => bail!(
            "this host's own copy has ended, because /etc/pve no longer has its key {}, as after a \
             join. That sheet opens no later copy; run `/usr/bin/pvecm-agent copy disable` here to \
             confirm that",
            key_name(&own.recipient)
        ),
    };
    let current = update(host, &settings.copy, record.as_ref())?;
    if settings.is_from_spec {
        let signer = Some(current.manifest.signer.clone());
        let new = Record::new(settings.copy, true, signer, record.clone());
        if Some(&new) != record.as_ref() {
            new.store(host)?;
        }
    }
    Ok(current)
}

fn ensure_current(host: &Host) -> Result<()> {
    ensure!(
        host.pmxcfs.writable(),
        "/etc/pve is not writable, so it may be outdated; run `pvecmctl doctor`"
    );
    Ok(())
}

pub fn update(host: &Host, copy: &OutsideCopy, record: Option<&Record>) -> Result<Current> {
    ensure_current(host)?;
    with_files(host, copy, |files| write_to_storage(host, copy, record, files))
}

fn write_to_storage(
    host: &Host,
    copy: &OutsideCopy,
    record: Option<&Record>,
    files: LiveFiles<'_>,
) -> Result<Current> {
    let contents = &files.few;
    ensure!(
        contents.pve_file(GUESTS_HELD).is_none(),
        "the restore is not finished; the copies go on after `pvecmctl copy release-guests`"
    );
    let node = host.machine.hostname();
    let place = place(&contents.pve_text(STORAGES), &copy.storage, &node)?;
    let _stays_mounted = open_mounted(&place)?;
    let path = std::fs::canonicalize(&place.path)?;
    let disks = Disks::read(Path::new("/")).context("cannot read this node's mounts")?;
    let weakness = disks.weakness(&place, &path, &contents.members(&node)?);
    // A bad place is better than none, so copies that have begun go on.
    if let Some(why) = weakness.as_ref().filter(|_| !has_copies(&path, &key_name(&copy.recipient)))
    {
        bail!(
            "{why}, so the copies would be lost with the cluster; choose a storage on another machine or disk"
        );
    }
    let current = write_if_changed(host, copy, record, files, Path::new(&place.path))?;
    Ok(Current { weakness, ..current })
}

pub fn write_if_changed(
    host: &Host,
    copy: &OutsideCopy,
    record: Option<&Record>,
    mut files: LiveFiles<'_>,
    storage: &Path,
) -> Result<Current> {
    let recipient = copy.recipient.parse();
    let recipient =
        recipient.map_err(|_| anyhow!("the recipient {} has a typing error", copy.recipient))?;
    let cluster = match files.few.config()? {
        Some(config) => config.cluster_name.to_string(),
        None => host.machine.hostname(),
    };
    // Each sheet has its own directory and signing key, so a new sheet leaves the older copies alone.
    let sheet_id = &key_name(&copy.recipient);
    if let Some(record) = record.filter(|record| record.replaced.contains(sheet_id)) {
        bail!(
            "the key {sheet_id} was replaced by {}, so its sheet may be gone or have leaked; run \
             `pvecmctl copy enable {} --new-key`, or give the spec a new recipient. The present one is {}",
            key_name(&record.copy.recipient),
            shell::word(&copy.storage),
            record.copy.recipient
        );
    }
    let on_sheet =
        record.filter(|it| it.copy.recipient == copy.recipient).and_then(|it| it.signer.as_ref());
    let directory =
        Directory::create(storage, &format!("{}-{sheet_id}", cluster.replace('/', "_")))?;
    let shown = directory.0.display();
    let newest = directory.newest().with_context(|| format!("cannot list {shown}"))?;
    let key = signing_key(host, &mut files.few, sheet_id, on_sheet, newest.is_some())?;
    let author = Author { cluster, recipient, key };
    let now = host.clock.time();
    let digest = files.digest()?;
    // A damaged copy is not current, so a new one follows.
    if let Some(path) = newest
        && let Ok(SignedCopy { manifest, .. }) = SignedCopy::read(&path)
    {
        ensure!(
            manifest.signer == author.signer(),
            "{} was signed by another cluster; give each cluster its own key",
            path.display()
        );
        if manifest.contents_digest == digest && manifest.written_at <= now + CLOCK_TOLERANCE {
            return Ok(Current { path, manifest, is_new: false, weakness: None });
        }
    }
    let keep_daily = copy.keep_daily.unwrap_or(DEFAULT_KEEP_DAILY).try_into()?;
    let (path, manifest) = directory
        .add(|output| author.write(output, &files, digest, now), now, keep_daily)
        .with_context(|| format!("cannot write to {shown}"))?;
    Ok(Current { path, manifest, is_new: true, weakness: None })
}

/// Reads the key, or creates it for the first copy. A later key would not match the sheet.
fn signing_key(
    host: &Host,
    contents: &mut Contents,
    sheet_id: &str,
    on_sheet: Option<&String>,
    has_copies: bool,
) -> Result<Ed25519KeyPair> {
    let path = signing_key_path(sheet_id);
    if contents.pve_file(&path).is_none() && !has_copies && on_sheet.is_none() {
        let _lock = host.history.lock_cluster("pvecm-copy-key", 10_000)?;
        let generated = Ed25519KeyPair::generate_pkcs8(&SystemRandom::new());
        let generated = generated.ok().context("cannot generate a signing key")?.as_ref().to_vec();
        // Another node may have been first.
        let key = Content::File(host.guest_files.read_path(&path)?.unwrap_or(generated));
        host.history.write_path(&path, &key)?;
        contents.0.insert(format!("{PVE}{path}"), key);
    }
    let key = Ed25519KeyPair::from_pkcs8(contents.pve_file(&path).unwrap_or_default()).ok();
    key.filter(|key| on_sheet.is_none_or(|signer| *signer == signer_of(key))).with_context(|| {
        format!(
            "the signing key is missing or is not that of the sheet; run `pvecmctl files restore \
             /etc/pve/{path}`, or make a new sheet with `pvecmctl copy enable STORAGE --new-key`"
        )
    })
}
