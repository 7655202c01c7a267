//! Ends the hold after a restore, guest by guest.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::thread;

use anyhow::{Context as _, Result, bail, ensure};
use pvecm_core::pve::guest_import::listed;
use pvecm_core::pve::history::paths::cluster_lock;
use pvecm_core::pve::outside_copy::hold::{HELD_FILES, Hold};
use pvecm_core::pve::outside_copy::inventory::Inventory;
use pvecm_core::pve::outside_copy::listing::NodeVolumes;

use crate::commands::files::ask_on_terminal;
use crate::host::outside_copy::hold::{list_volumes, read_hold, write_all};
use crate::ports::Host;

const UNCHANGED: &str = "nothing was released";

/// The arguments of `copy release-guests`.
#[derive(Debug, Default, clap::Args)]
pub struct ReleaseGuests {
    /// Release these guests too, although the list says that they stay held.
    #[arg(long, value_name = "ID,...", value_delimiter = ',')]
    pub(super) anyway: Vec<u32>,
    /// Only print the list.
    #[arg(long)]
    pub(super) dry_run: bool,
    /// Do not ask.
    #[arg(short, long)]
    pub(super) yes: bool,
}

impl ReleaseGuests {
    /// Fails if a guest stays held.
    pub(super) fn run(&self, host: &Host, out: &mut dyn Write) -> Result<()> {
        ensure!(host.pmxcfs.writable(), "/etc/pve is not writable; run `pvecmctl doctor`");
        let hold = read_hold(host).context("cannot read config.db")?;
        if !hold.is_active() {
            return Ok(writeln!(out, "No guests are held.")?);
        }
        let volumes = volumes_of_all_nodes(host, &hold);
        let inventory = self.decide(&hold, &volumes)?;
        let list = describe(&hold, &inventory)?;
        write!(out, "{list}")?;
        if self.dry_run {
            return Ok(());
        }
        let staying = listed(inventory.obstacles.keys());
        let next = "bring back what is missing, and repeat the command. To release a guest as it is, add --anyway ID";
        ensure!(!inventory.ready.is_empty() || staying.is_empty(), "{UNCHANGED}; {next}");
        let question = "Are the old nodes off, and may these guests and jobs start?";
        ensure!(self.yes || ask_on_terminal(question)?, UNCHANGED);

        let locks = HELD_FILES.iter().filter_map(|file| cluster_lock(file.path));
        let locks: BTreeSet<String> = locks.collect();
        let locks = locks.iter().map(|name| host.history.lock_cluster(name, 10_000));
        let _locks = locks.collect::<Result<Vec<_>, _>>().context(UNCHANGED)?;
        let hold = read_hold(host)?;
        let now = self.decide(&hold, &volumes)?;
        ensure!(
            describe(&hold, &now)? == list,
            "{UNCHANGED}, because the list has changed; repeat the command"
        );
        let writes = hold.release(&inventory.ready)?.writes;
        write_all(host, writes).context("the release is unfinished; repeat the command")?;
        if !staying.is_empty() {
            writeln!(out, "Released: {}.", listed(&inventory.ready))?;
            bail!("these guests stay held: {staying}; {next}");
        }
        Ok(writeln!(out, "The guests may start. Their jobs and the outside copies go on.")?)
    }

    fn decide(&self, hold: &Hold, volumes: &BTreeMap<String, NodeVolumes>) -> Result<Inventory> {
        let waiting = hold.held_ids();
        if let Some(id) = self.anyway.iter().find(|id| !waiting.contains(id)) {
            bail!("{UNCHANGED}: guest {id} is not held; remove it from --anyway");
        }
        Ok(hold.inventory(volumes, &self.anyway))
    }
}

/// A member that does not answer has the error of SSH in its listings.
fn volumes_of_all_nodes(host: &Host, hold: &Hold) -> BTreeMap<String, NodeVolumes> {
    let mut nodes: BTreeMap<_, _> =
        host.node_files.node_addresses().into_iter().map(|(node, at)| (node, Some(at))).collect();
    nodes.insert(host.machine.hostname(), None);
    thread::scope(|scope| {
        let list = |(node, address)| {
            scope.spawn(move || (String::clone(node), list_volumes(host, hold, node, address)))
        };
        let listings: Vec<_> =
            nodes.iter().map(|(node, address)| (node, *address)).map(list).collect();
        listings.into_iter().filter_map(|listing| listing.join().ok()).collect()
    })
}

fn describe(hold: &Hold, inventory: &Inventory) -> Result<String> {
    let mut lines = inventory.sentences();
    let release = hold.release(&inventory.ready)?;
    lines.extend(release.remarks.iter().map(|remark| format!("The {remark}.")));
    if !inventory.ready.is_empty() {
        lines.push(format!("These guests are released: {}.", listed(&inventory.ready)));
    }
    let effects = [release.effects, hold.starts_at_boot(&inventory.ready)].concat();
    if !effects.is_empty() {
        lines.push("After the release:".to_owned());
        lines.extend(effects.iter().map(|effect| format!("  - {effect}")));
    }
    Ok(lines.iter().flat_map(|line| [line, "\n"]).collect())
}
