//! `pvecm-agent copy`: writes the outside copy, and restores a new installation from it (ADR 40).

mod archive;
mod contents;
mod enable;
mod files;
mod format;
mod outside;
mod rehearsal;
mod release;
mod restore;
mod sandbox;
mod share;
mod source;
mod start;
#[cfg(test)]
mod stored_tests;
#[cfg(test)]
mod tests;
mod write;

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use futures::executor::block_on;
use pvecm_core::ids::text::escape;
use pvecm_core::pve::outside_copy::restore::merge_storages;
use pvecm_core::pve::outside_copy::sheet::key_name;
use pvecm_core::pve::outside_copy::storage::STORAGES;

use self::contents::{AGENT, Contents};
use self::enable::Enable;
use self::release::ReleaseGuests;
use self::restore::{UNWRITTEN, Unwritten};
use self::source::Source;
use super::files::ask_on_terminal;
use crate::history::recorder::Recorder;
use crate::history::store::Cause;
use crate::host::outside_copy::record::Record;
use crate::host::outside_copy::{RESTORED, hold};
use crate::ports::{Arrival, Host};

const UNCHANGED: &str = "nothing was changed";

/// The `copy` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Write copies to a storage from now on, and write the recovery sheet.
    #[command(after_help = "Example: pvecmctl copy enable nas")]
    Enable(Enable),
    /// Stop writing copies. The existing ones and the key stay.
    #[command(after_help = "Example: pvecmctl copy disable")]
    Disable,
    /// Write a copy now, unless the newest one is current, and rehearse its restore.
    #[command(after_help = "Example: pvecmctl copy write")]
    Write {
        /// Report the result only to the agent, rehearse only if that is due, and exit with 0.
        #[arg(long)]
        quiet: bool,
    },
    /// Check that the sheet opens a copy, and rehearse its restore. Changes nothing.
    #[command(after_help = "Example: pvecmctl copy verify /mnt/pve/nas --sheet sheet.txt")]
    Verify(Source),
    /// Put a copy on this host, which must be a new installation with an old node's name.
    #[command(after_help = "Example: pvecmctl copy restore /mnt/nas --sheet sheet.txt")]
    Restore {
        #[command(flatten)]
        source: Source,
        /// Do not ask.
        #[arg(short, long)]
        yes: bool,
    },
    /// After a restore: list what would start and what is missing, and then let guests and jobs start.
    #[command(after_help = "Example: pvecmctl copy release-guests")]
    ReleaseGuests(ReleaseGuests),
    /// Start this node's guests as they are released. For the unit pvecm-agent-held-guests.
    #[command(hide = true)]
    StartReleased,
    /// Print what this node's status says about the held guests. For the agent.
    #[command(hide = true)]
    ReportHeld,
    /// Restore the archive from the input on a second pmxcfs. For `write` and `verify`.
    #[command(hide = true)]
    Rehearse { cluster: String },
}

impl Command {
    /// Runs the command on this machine.
    pub fn run(self) -> Result<()> {
        let host = &Host::real()?;
        let needs_root = !matches!(self, Self::Verify(_));
        ensure!(!needs_root || nix::unistd::geteuid().is_root(), "run this command as root");
        match self {
            Self::Enable(enable) => enable.run(host),
            Self::Disable => enable::disable(host),
            Self::Write { quiet } => write::write_now(host, quiet),
            Self::Verify(source) => verify(host, &source),
            Self::Restore { source, yes } => restore(host, &source, yes),
            Self::ReleaseGuests(release) => release.run(host, &mut std::io::stdout()),
            Self::StartReleased => start::start_released(host),
            Self::ReportHeld => Ok(serde_json::to_writer(std::io::stdout(), &hold::report(host)?)?),
            Self::Rehearse { cluster } => sandbox::rehearse(host, &cluster),
        }
    }
}

/// A sheet that opens only earlier copies has failed its test. Only a node of the cluster knows that.
fn verify(host: &Host, source: &Source) -> Result<()> {
    let (manifest, copy) = source.open()?;
    let key = key_name(&manifest.recipient);
    let record = host.ask(crate::ports::Source::Pmxcfs, Record::read);
    if let Ok(Ok(Some(record))) = record {
        ensure!(
            !record.replaced.contains(&key),
            "the key {key} was replaced; repeat the command with the sheet of the key {}, which later \
             copies need",
            key_name(&record.copy.recipient)
        );
    }
    if !nix::unistd::geteuid().is_root() || !Path::new(sandbox::PMXCFS).exists() {
        println!("Its restore was not rehearsed, because that needs root on a Proxmox VE host.");
        return Ok(());
    }
    rehearsal::run(&manifest.cluster, &copy).context(rehearsal::FAILED)?;
    println!("{}", rehearsal::PASSED);
    Ok(())
}

fn restore(host: &Host, source: &Source, is_agreed: bool) -> Result<()> {
    let name = host.machine.hostname();
    let (manifest, copy) = source.open().context(UNCHANGED)?;
    let check = || {
        restore::check_host(host, &manifest.cluster, &copy)?;
        restore::check_old_members(host, &manifest.cluster, &copy)
    };
    check().context(UNCHANGED)?;
    println!("{name} gets the copy's guests, users, storages and firewall rules.");
    println!("No guest starts and no job runs until you release them.");
    let installed = Contents::of_database(host)?.pve_text(STORAGES);
    for note in merge_storages(&installed, &copy.pve_text(STORAGES), &name).notes {
        println!("{note}");
    }
    println!("No old node answers, but one may be out of reach. All must be off or reinstalled.");
    ensure!(is_agreed || ask_on_terminal("Restore this copy?")?, UNCHANGED);
    if let Some(saved) = copy.file(&format!("{AGENT}host-files/{name}.json")) {
        super::host_files::offer(saved, is_agreed)?;
    }
    // Time has passed, and the restored networks may reach further.
    check().context("/etc/pve was not changed")?;
    Recorder::record_now(host, Cause::Write)
        .context("/etc/pve was not changed, because its history cannot keep the present files")?;
    let unwritten = write_files(host, &manifest.cluster, &copy)
        .context("the restore is unfinished; run the command again")?;
    if unwritten.is_empty() {
        println!("/etc/pve is restored. Its history has the files that were replaced.");
    }
    for file in &unwritten {
        println!("Not restored: {}", escape::line(&file.error.to_string()));
    }
    if let Some(note) = restore::change_of_id(&Contents::of_database(host)?, &copy) {
        println!("{note}");
    }
    print_next_steps(&copy)?;
    ensure!(
        unwritten.is_empty(),
        "/etc/pve has refused the files above, and all others are restored; the refused ones are in \
         {RESTORED}/{UNWRITTEN}"
    );
    Ok(())
}

fn write_files(host: &Host, cluster: &str, copy: &Contents) -> Result<Vec<Unwritten>> {
    let unwritten = restore::write_cluster_files(host, cluster, copy)?;
    restore::keep_for_rebuild(copy, &unwritten, Path::new(RESTORED))?;
    // As after a join, the host needs a certificate from the cluster's authority.
    block_on(host.trust.share(Arrival::Joined))?;
    host.trust.reload_daemons()?;
    Ok(unwritten)
}

fn print_next_steps(copy: &Contents) -> Result<()> {
    for note in restore::locked_guests(copy) {
        println!("{note}");
    }
    if copy.pve_file("ceph.conf").is_some() {
        println!(
            "The copy has Ceph's configuration and keys. The monitors' data was on the system disks."
        );
        println!(
            "Do not create OSDs on the old disks. Follow \"Recovery using OSDs\" in Ceph's manual."
        );
    }
    if copy.config()?.is_some() {
        println!("Next: install Proxmox VE on the other nodes, and run `pvecmctl rebuild`.");
    } else {
        println!("Next: once the guests' disks are back, run `pvecmctl copy release-guests`.");
    }
    Ok(())
}
