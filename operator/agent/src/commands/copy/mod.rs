//! `pvecm-agent copy`: writes the outside copy, and restores a new installation from it (ADR 40).

mod archive;
mod contents;
mod format;
mod restore;
mod share;
#[cfg(test)]
mod tests;
mod write;

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use age::secrecy::ExposeSecret as _;
use age::x25519::Identity;
use anyhow::{Context as _, Result, ensure};
use futures::executor::block_on;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use pvecm_core::pve::guest_import::listed;
use pvecm_core::pve::outside_copy::restore::GUESTS_HELD;
use pvecm_core::pve::outside_copy::sheet::{self, Owner};
use pvecm_crds::outside_copy::OutsideCopy;

use self::contents::{AGENT, Contents};
use self::format::SignedCopy;
use self::share::Directory;
use self::write::Current;
use super::files::ask_on_terminal;
use crate::adapters::is_old_member;
use crate::history::recorder::Recorder;
use crate::history::store::Cause;
use crate::host::outside_copy::{Settings, record_attempt, settings, store_settings};
use crate::ports::{Arrival, DiskFile, Host};

/// `pvecmctl rebuild` reads this directory.
const RESTORED: &str = "/var/lib/pvecm-agent/restored";
const UNCHANGED: &str = "nothing was changed";

/// The `copy` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Write copies to a storage from now on, and print the recovery sheet. For a host without a server.
    Enable {
        /// The ID of a storage that has a directory, such as an NFS share.
        storage: String,
        /// Keep the last copy of this many days [default: 30].
        #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(i32).range(1..=3650))]
        keep_daily: Option<i32>,
        /// Replace a sheet that was lost or has leaked. The earlier copies need the earlier sheet.
        #[arg(long)]
        new_key: bool,
    },
    /// Stop writing copies. The existing ones stay. For a host without a server.
    Disable,
    /// Write a copy now, unless the newest one is current.
    Write {
        /// Report the result only to the agent, and exit with 0.
        #[arg(long)]
        quiet: bool,
    },
    /// Check that a copy is whole, and that the sheet opens it.
    Verify(Source),
    /// Put a copy on this host, which must be a new installation with an old node's name.
    Restore {
        #[command(flatten)]
        source: Source,
        /// Do not ask.
        #[arg(short, long)]
        yes: bool,
    },
    /// After a restore: let HA start its guests, and let guests start at boot.
    ReleaseGuests {
        /// Do not ask.
        #[arg(short, long)]
        yes: bool,
    },
}

/// A copy with its sheet.
#[derive(Debug, clap::Args)]
pub struct Source {
    /// The copy, or its directory for the newest one.
    copy: PathBuf,
    /// The recovery sheet.
    #[arg(long, value_name = "FILE")]
    sheet: PathBuf,
}

impl Command {
    /// Runs the command on this machine.
    pub fn run(self) -> Result<()> {
        let host = &Host::real()?;
        let needs_root = !matches!(self, Self::Verify(_));
        ensure!(!needs_root || nix::unistd::geteuid().is_root(), "run this command as root");
        match self {
            Self::Enable { storage, keep_daily, new_key } => {
                enable(host, storage, keep_daily, new_key)
            }
            Self::Disable => {
                own_settings(host)?;
                host.disk.remove(DiskFile::CopySettings)?;
                println!("This host writes no further copy. The existing ones stay.");
                Ok(())
            }
            Self::Write { quiet } => write_now(host, quiet),
            Self::Verify(source) => source.open().map(drop),
            Self::Restore { source, yes } => restore(host, &source, yes),
            Self::ReleaseGuests { yes } => release_guests(host, yes),
        }
    }
}

/// The settings that a command may replace, which damaged ones are too.
fn own_settings(host: &Host) -> Result<Option<OutsideCopy>> {
    let Ok(Some(settings)) = settings(host) else { return Ok(None) };
    ensure!(
        !settings.is_from_spec,
        "the cluster's server manages the copy; see `pvecmctl copy enable --help`"
    );
    Ok(Some(settings.copy))
}

/// The settings are stored last, so that no copies are written for a key that was never shown.
fn enable(host: &Host, storage: String, keep_daily: Option<i32>, new_key: bool) -> Result<()> {
    let known = own_settings(host)?;
    let key = (new_key || known.is_none()).then(Identity::generate);
    let mut copy = known.unwrap_or_default();
    (copy.storage, copy.keep_daily) = (storage, keep_daily.or(copy.keep_daily));
    if let Some(key) = &key {
        copy.recipient = key.to_public().to_string();
    }
    let Current { path, manifest, .. } =
        write::update(host, &copy).context("the settings are unchanged")?;
    eprintln!("The newest copy is {}.", path.display());
    let owner = Owner::new(&manifest.cluster, &manifest.signer);
    match key {
        Some(key) => print!("{}", owner.sheet(key.to_string().expose_secret())),
        None => eprintln!("Your recovery sheet stays valid. If you have lost it, add --new-key."),
    }
    Ok(store_settings(host, &Settings { copy, is_from_spec: false })?)
}

fn write_now(host: &Host, is_quiet: bool) -> Result<()> {
    let settings =
        settings(host).context("cannot read the settings; run `pvecmctl copy enable STORAGE`")?;
    let copy =
        settings.context("this host writes no copies; run `pvecmctl copy enable STORAGE`")?.copy;
    let result = write::update(host, &copy);
    record_attempt(host, &copy, |status| {
        status.failure = result.as_ref().err().map(|error| format!("{error:#}"));
        if let Ok(Current { manifest, .. }) = &result {
            status.written_at = Some(Time(manifest.written_at));
            status.signer = Some(manifest.signer.clone());
        }
    })?;
    if !is_quiet {
        let Current { path, is_new, .. } = result?;
        println!(
            "{} {}",
            if is_new { "Wrote" } else { "Nothing has changed since" },
            path.display()
        );
    }
    Ok(())
}

impl Source {
    /// Checks and describes the copy. Returns the name of its cluster, and its files.
    fn open(&self) -> Result<(String, Contents)> {
        let sheet = read_sheet(&self.sheet);
        let (owner, key) =
            sheet.with_context(|| format!("cannot read the sheet {}", self.sheet.display()))?;
        let mut path = self.copy.clone();
        if path.is_dir() {
            path = Directory(path).newest()?.with_context(|| {
                format!("{} has no copy; name a directory inside pvecm-copies", self.copy.display())
            })?;
        }
        let refused = || format!("cannot use {}", path.display());
        let copy = SignedCopy::read(&path).with_context(refused)?;
        let contents = copy.open(&owner, &key).with_context(refused)?;
        let time = copy.manifest.written_at.strftime("%F %T UTC");
        println!("This copy of {} is whole, and was written at {time}.", owner.cluster);
        println!("Nodes:  {}", listed(contents.nodes(&owner.cluster)?));
        println!("Guests: {}", contents.guests().count());
        Ok((owner.cluster, contents))
    }
}

fn read_sheet(path: &Path) -> Result<(Owner, String)> {
    let mut bytes = Vec::new();
    File::open(path)?.take(1 << 16).read_to_end(&mut bytes)?;
    // A sheet is ASCII, so this also reads the UTF-16 that PowerShell writes.
    bytes.retain(|byte| (1..128).contains(byte));
    Ok(sheet::parse(&String::from_utf8_lossy(&bytes))?)
}

fn restore(host: &Host, source: &Source, is_agreed: bool) -> Result<()> {
    let (name, (cluster, copy)) = (host.machine.hostname(), source.open().context(UNCHANGED)?);
    let check = || {
        restore::check_host(host, &cluster, &copy)?;
        restore::check_old_members(host, &copy, is_old_member)
    };
    check().context(UNCHANGED)?;
    println!(
        "{name} gets the copy's guests, users, storages, firewall rules and jobs. No guest starts."
    );
    println!("No old node answers, but one may be out of reach. All must be off or reinstalled.");
    ensure!(is_agreed || ask_on_terminal("Restore this copy?")?, UNCHANGED);
    if let Some(saved) = copy.file(&format!("{AGENT}host-files/{name}.json")) {
        super::host_files::offer(saved, is_agreed)?;
    }
    // Time has passed, and the restored networks may reach further.
    check().context("/etc/pve was not changed")?;
    Recorder::record_now(host, Cause::Write)
        .context("/etc/pve was not changed, because its history cannot keep the present files")?;
    write_files(host, &copy).context("the restore is unfinished; run the command again")?;
    println!("/etc/pve is restored. Its history has the files that were replaced.");
    print_next_steps(&copy)
}

fn write_files(host: &Host, copy: &Contents) -> Result<()> {
    restore::write_cluster_files(host, copy)?;
    // As after a join, the host needs a certificate from the cluster's authority.
    block_on(host.trust.share(Arrival::Joined))?;
    host.trust.reload_daemons()?;
    restore::keep_for_rebuild(copy, Path::new(RESTORED))
}

fn print_next_steps(copy: &Contents) -> Result<()> {
    for note in restore::locked_guests(copy) {
        println!("{note}");
    }
    if copy.config()?.is_some() {
        println!("Next: install Proxmox VE on the other nodes, and run `pvecmctl rebuild`.");
    } else {
        println!("Next: once the guests' disks are back, run `pvecmctl copy release-guests`.");
    }
    Ok(())
}

fn release_guests(host: &Host, is_agreed: bool) -> Result<()> {
    ensure!(host.pmxcfs.writable(), "/etc/pve is not writable; run `pvecmctl doctor`");
    if host.guest_files.read_path(GUESTS_HELD)?.is_none() {
        println!("No guests are held.");
        return Ok(());
    }
    println!(
        "HA starts its guests at once. Guests with `onboot` start at their node's next boot, or at"
    );
    println!(
        "once if it has booted since the restore. Their disks must be back, and the old nodes off."
    );
    ensure!(is_agreed || ask_on_terminal("Let the guests start?")?, UNCHANGED);
    restore::release_guests(host)?;
    println!("The guests may start.");
    Ok(())
}
