//! Carries a host's guests and storages through its join (ADR 24).
//!
//! The staged files are the only state. The join stages them before it replaces the database, and
//! its rollback discards them. Files that are still staged when the stage has ended therefore
//! belong into /etc/pve. Each is unstaged once it is verified there.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::string::FromUtf8Error;

use pvecm_core::pve::guest_import::files::{GuestContents, ImportFile, ImportFiles, Placement};
use pvecm_core::pve::guest_import::storage::{self, StorageConflict};
use pvecm_core::pve::guest_import::{GuestImport, listed};
use pvecm_core::pve::history::guest::{
    Arrival, ImportRefusal, Operation, Refusal, Timeline, Whereabouts, permit,
};
use pvecm_core::pve::history::paths::{USED_GUEST_IDS, cluster_lock};
use pvecm_core::pve::references::ReferenceKind;
use pvecm_core::situation::catalog::{self, Catalog, NODE_FILES};

use crate::host::catalog::read_catalog;
use crate::host::used_ids::UsedIds;
use crate::host::{backup_import, guest_rule};
use crate::ports::{Content, Host};

const LOCK_TIMEOUT_MS: u64 = 5_000;

/// The staged catalog of the host's own database.
const CATALOG: &str = "catalog.json";
/// The staged list of the IDs that the host's guests have had.
const USED_IDS: &str = "used-guest-ids";
/// pmxcfs refuses a larger file.
const MOST_BYTES: usize = 1 << 20;

/// Why guests cannot be imported.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// A file could not be read or written.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The operator asks for an import that the administrator has not.
    #[error("`spec.importGuests` of this host's PveHost is not set")]
    NotRequested,
    /// The host has something else than the administrator approved.
    #[error("the guests or storages of this host have changed since the join was planned")]
    Changed,
    /// Proxmox VE does not run this guest, and would after the import.
    #[error(
        "guest {guest} is in /etc/pve/nodes/{node}, not in this host's directory; move its \
         configuration there only if {node} is a former name of this host, and otherwise {}move it \
         out of /etc/pve",
        if *.may_run { "first shut the guest down here, and then " } else { "" }
    )]
    OtherDirectory {
        /// Its ID.
        guest: u32,
        /// The name of that directory.
        node: String,
        /// The rule refuses to take its configuration away.
        may_run: bool,
    },
    /// The rule for guests refuses it.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// Another join would replace the staged files.
    #[error("an earlier import is unfinished; see /var/lib/pvecm-agent/import")]
    Unfinished,
    /// The cluster cannot take these guests.
    #[error("{}", listed(.0))]
    Guests(Vec<ImportRefusal>),
    /// The cluster cannot take these storages.
    #[error("{}", listed(.0))]
    Storages(Vec<StorageConflict>),
    /// The guests refer to things that are missing or different in the cluster.
    #[error("{}", .0.join("; "))]
    References(Vec<String>),
    /// storage.cfg cannot be edited without damage.
    #[error("storage.cfg is not valid UTF-8: {0}")]
    NotUtf8(#[from] FromUtf8Error),
    /// Another host took the lock.
    #[error("lost the lock on /etc/pve/{0}")]
    LostLock(&'static str),
    /// A write did not last.
    #[error("a file differs in /etc/pve after it was written")]
    NotVerified,
}

/// Reads the files to import from the host's own database. They must be exactly the planned ones.
pub fn collect(host: &Host, planned: &GuestImport) -> Result<ImportFiles, ImportError> {
    let read = |file| host.guest_files.read_guest_file(file);
    let owners = host.node_files.guests()?;
    let storage_cfg = text(read(ImportFile::Storages)?)?;
    let storages = storage::storages(&storage_cfg, &host.machine.hostname());
    if GuestImport::of(owners.keys().copied().collect(), &storages) != *planned {
        return Err(ImportError::Changed);
    }
    let mut files = ImportFiles::from([(ImportFile::Storages, storage_cfg.into_bytes())]);
    for (id, owner) in owners {
        let vm = ImportFile::Vm(id);
        let container = ImportFile::Container(id);
        let (file, config) = match (read(vm)?, read(container)?) {
            (Some(config), _) => (vm, config),
            (None, Some(config)) => (container, config),
            (None, None) => return Err(in_other_directory(host, id, owner)),
        };
        let timeline = Timeline::of_file(id, &configuration_path(host, id, file), &config);
        permit(&timeline, Operation::Carry, &Whereabouts::default())?;
        files.insert(file, config);
        let rules = ImportFile::Firewall(id);
        files.extend(read(rules)?.map(|bytes| (rules, bytes)));
    }
    Ok(files)
}

/// The directory is left from a rename of this host, or from a node of its former cluster.
fn in_other_directory(host: &Host, guest: u32, node: String) -> ImportError {
    let name = host.machine.hostname();
    let whereabouts = guest_rule::own_whereabouts(host);
    let removal =
        permit(&Timeline::on_node(guest, &node), Operation::Separate(&name), &whereabouts);
    ImportError::OtherDirectory { guest, node, may_run: removal.is_err() }
}

/// Copies the files to the local disk. That takes a while, so they are compared again afterwards.
pub fn stage(host: &Host, planned: &GuestImport) -> Result<(), ImportError> {
    let files = collect(host, planned)?;
    host.guest_files.stage(&files)?;
    stage_node_files(host)?;
    if collect(host, planned)? == files { Ok(()) } else { Err(ImportError::Changed) }
}

fn stage_node_files(host: &Host) -> io::Result<()> {
    for name in NODE_FILES {
        if let Some(bytes) = host.guest_files.read_path(&node_path(host, name))? {
            host.guest_files.stage_named(name, Some(&bytes))?;
        }
    }
    if let Some(used) = host.guest_files.read_path(USED_GUEST_IDS)? {
        host.guest_files.stage_named(USED_IDS, Some(&used))?;
    }
    let catalog = read_catalog(host, &BTreeSet::new())?;
    backup_import::stage(host, &catalog)?;
    host.guest_files.stage_named(CATALOG, Some(&serde_json::to_vec(&catalog)?))
}

fn node_path(host: &Host, name: &str) -> String {
    format!("nodes/{}/{name}", host.machine.hostname())
}

fn configuration_path(host: &Host, id: u32, file: ImportFile) -> String {
    let kind = if file == ImportFile::Container(id) { "lxc" } else { "qemu-server" };
    node_path(host, &format!("{kind}/{id}.conf"))
}

/// Removes all staged files.
pub fn discard(host: &Host) -> io::Result<()> {
    host.guest_files.stage(&ImportFiles::new())
}

/// On a member, checks that nothing in /etc/pve, and no process in the cluster, belongs to these
/// guest IDs.
pub fn check_ids_free(
    host: &Host,
    planned: &GuestImport,
    whereabouts: &Whereabouts,
) -> Result<(), ImportError> {
    let owners = host.node_files.guests()?;
    let nothing = GuestContents::default();
    let mut conflicts = Vec::new();
    for &id in &planned.guests {
        let firewall = host.guest_files.read_guest_file(ImportFile::Firewall(id))?;
        let found = GuestContents { config: None, firewall };
        let owner = owners.get(&id).map(String::as_str);
        let arrival = Arrival { id, staged: &nothing, found: &found, owner };
        conflicts.extend(arrival.placement(Operation::Admit, whereabouts).err());
    }
    refuse(conflicts)
}

/// Checks the staged files against the cluster's /etc/pve, while the join can still be rolled back.
pub fn check_staged(host: &Host) -> Result<(), ImportError> {
    merged_storages(host)?;
    let owners = host.node_files.guests()?;
    let mut conflicts = Vec::new();
    for guest in staged_guests(host)? {
        conflicts.extend(guest.placement(host, &owners, &Whereabouts::default())?.err());
    }
    refuse(conflicts)
}

/// Resolves the staged guests' references in the cluster's /etc/pve, while the join can still be
/// rolled back. The operator compared two reports, which may have been outdated.
pub fn check_references(
    host: &Host,
    planned: &GuestImport,
    accepted: &BTreeSet<String>,
) -> Result<(), ImportError> {
    let Some(own) = staged_catalog(host)? else { return Ok(()) };
    let cluster = read_catalog(host, &BTreeSet::new())?;
    let found = catalog::conflicts(&own, &cluster, &host.machine.hostname(), &planned.guests);
    let open = found.into_iter().filter(|conflict| !conflict.is_accepted(accepted));
    let problems: Vec<_> = open.map(|conflict| conflict.problem).collect();
    if problems.is_empty() { Ok(()) } else { Err(ImportError::References(problems)) }
}

/// An agent that was upgraded during the join has staged none.
fn staged_catalog(host: &Host) -> io::Result<Option<Catalog>> {
    let Some(staged) = host.guest_files.read_staged_named(CATALOG)? else { return Ok(None) };
    Ok(Some(serde_json::from_slice(&staged)?))
}

/// Writes the staged files into /etc/pve. A guest with a conflict stays staged, and does not hold
/// up the others. A storage with a conflict holds up all guests, which might use it.
pub async fn import(host: &Host) -> Result<(), ImportError> {
    host.guest_files.flush()?;
    import_node_files(host)?;
    import_used_ids(host)?;
    merged_storages(host)?;
    let conflicts = import_guests(host)?;
    // The import counts as finished once the storages are unstaged, so they come last.
    backup_import::import(host, &staged_catalog(host)?.unwrap_or_default())?;
    import_storages(host).await?;
    refuse(conflicts)?;
    Ok(discard(host)?)
}

fn refuse(conflicts: Vec<ImportRefusal>) -> Result<(), ImportError> {
    if conflicts.is_empty() { Ok(()) } else { Err(ImportError::Guests(conflicts)) }
}

/// These come first, because host.fw selects the firewall that filters the running guests.
fn import_node_files(host: &Host) -> Result<(), ImportError> {
    for name in NODE_FILES {
        let Some(staged) = host.guest_files.read_staged_named(name)? else { continue };
        host.guest_files.write_node_file(name, &staged)?;
        host.guest_files.flush()?;
        if host.guest_files.read_path(&node_path(host, name))? != Some(staged) {
            return Err(ImportError::NotVerified);
        }
        host.guest_files.stage_named(name, None)?;
    }
    Ok(())
}

/// With `next-id: unique=1`, no new guest gets one of these IDs, under which old backups may exist.
fn import_used_ids(host: &Host) -> Result<(), ImportError> {
    let Some(own) = host.guest_files.read_staged_named(USED_IDS)? else { return Ok(()) };
    let name = cluster_lock(USED_GUEST_IDS).unwrap_or_default();
    let lock = host.history.lock_cluster(&name, LOCK_TIMEOUT_MS)?;
    let cluster = host.guest_files.read_path(USED_GUEST_IDS)?.unwrap_or_default();
    let all = UsedIds::of(&[&cluster, &own]).to_bytes();
    if all.len() > MOST_BYTES {
        tracing::warn!("the used guest IDs are not imported, because the list would exceed 1 MiB");
    } else if all != cluster {
        if !lock.is_own() {
            return Err(ImportError::LostLock(USED_GUEST_IDS));
        }
        host.history.write_path(USED_GUEST_IDS, &Content::File(all))?;
        host.guest_files.flush()?;
    }
    Ok(host.guest_files.stage_named(USED_IDS, None)?)
}

fn import_guests(host: &Host) -> Result<Vec<ImportRefusal>, ImportError> {
    let owners = host.node_files.guests()?;
    let mut written = Vec::new();
    let mut conflicts = Vec::new();
    for guest in staged_guests(host)? {
        let path = configuration_path(host, guest.id, guest.file);
        let (_lock, whereabouts) = guest_rule::lock(host, guest.id, &path);
        match guest.placement(host, &owners, &whereabouts)? {
            Ok(Placement::Free) => {
                guest.write(host)?;
                written.push(guest);
            }
            Ok(Placement::Imported) => written.push(guest),
            Err(conflict) => conflicts.push(conflict),
        }
    }
    host.guest_files.flush()?;
    for guest in written {
        if guest.placement(host, &owners, &Whereabouts::default())? != Ok(Placement::Imported) {
            return Err(ImportError::NotVerified);
        }
        host.guest_files.unstage(guest.file)?;
        host.guest_files.unstage(ImportFile::Firewall(guest.id))?;
        tracing::info!(guest = guest.id, "imported a guest");
    }
    Ok(conflicts)
}

async fn import_storages(host: &Host) -> Result<(), ImportError> {
    if merged_storages(host)?.is_some() {
        let lock = host.node_files.lock_references(ReferenceKind::Storage, LOCK_TIMEOUT_MS).await?;
        if let Some(merged) = merged_storages(host)? {
            if !lock.is_own() {
                return Err(ImportError::LostLock("storage.cfg"));
            }
            host.guest_files.write_guest_file(ImportFile::Storages, merged.as_bytes())?;
        }
    }
    host.guest_files.flush()?;
    if merged_storages(host)?.is_some() {
        return Err(ImportError::NotVerified);
    }
    Ok(host.guest_files.unstage(ImportFile::Storages)?)
}

/// The cluster's storage.cfg with the staged storages, or `None` if it has them all.
fn merged_storages(host: &Host) -> Result<Option<String>, ImportError> {
    let Some(own) = host.guest_files.read_staged(ImportFile::Storages)? else { return Ok(None) };
    let cluster = text(host.guest_files.read_guest_file(ImportFile::Storages)?)?;
    let own = String::from_utf8(own)?;
    let node = host.machine.hostname();
    let catalog = staged_catalog(host)?.unwrap_or_default();
    let needed = catalog.needed_storages(&storage::storages(&own, &node));
    let merged = storage::merge_needed(&cluster, &own, &node, &needed);
    Ok(Some(merged.map_err(ImportError::Storages)?).filter(|merged| *merged != cluster))
}

fn text(file: Option<Vec<u8>>) -> Result<String, FromUtf8Error> {
    String::from_utf8(file.unwrap_or_default())
}

/// A guest whose configuration is staged.
struct StagedGuest {
    id: u32,
    file: ImportFile,
    contents: GuestContents,
}

fn staged_guests(host: &Host) -> io::Result<Vec<StagedGuest>> {
    let mut guests = Vec::new();
    for file in host.guest_files.staged()? {
        let Some(id) = file.guest() else { continue };
        let config = host.guest_files.read_staged(file)?;
        let firewall = host.guest_files.read_staged(ImportFile::Firewall(id))?;
        guests.push(StagedGuest { id, file, contents: GuestContents { config, firewall } });
    }
    Ok(guests)
}

impl StagedGuest {
    fn placement(
        &self,
        host: &Host,
        owners: &BTreeMap<u32, String>,
        whereabouts: &Whereabouts,
    ) -> io::Result<Result<Placement, ImportRefusal>> {
        let name = host.machine.hostname();
        let config = host.guest_files.read_guest_file(self.file)?;
        let firewall = host.guest_files.read_guest_file(ImportFile::Firewall(self.id))?;
        // `owners` may be older than the file that was just read.
        let owner = if config.is_some() { Some(&name) } else { owners.get(&self.id) };
        let owner = owner.map(String::as_str);
        let found = GuestContents { config, firewall };
        let arrival = Arrival { id: self.id, staged: &self.contents, found: &found, owner };
        Ok(arrival.placement(Operation::Import(&name), whereabouts))
    }

    /// Writes the firewall rules first, so that the guest never exists without them.
    fn write(&self, host: &Host) -> io::Result<()> {
        let GuestContents { config, firewall } = &self.contents;
        for (file, bytes) in [(ImportFile::Firewall(self.id), firewall), (self.file, config)] {
            if let Some(bytes) = bytes {
                host.guest_files.write_guest_file(file, bytes)?;
            }
        }
        Ok(())
    }
}
