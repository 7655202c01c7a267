//! `pvecm-agent take-over NODE`: gives this node guests of a node that an administrator has confirmed
//! to be off.
//!
//! HA fails in every round if the file of one of its guests is not where it expects it (facts/pve.md 7).
//! So a file moves only while HA ignores its guest.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::{Context as _, ensure};
use pvecm_core::ids::NodeName;
use pvecm_core::pve::chores::{ha_states, with_ha_states};
use pvecm_core::pve::ha::{Ha, HaState};
use pvecm_core::pve::latin1;
use pvecm_core::pve::references::ReferenceKind;

use super::order::programs::Programs;
use crate::adapters::free_name;
use crate::host::maintenance::guest::{self, Guest};
use crate::host::observe::observe;
use crate::kinds::remove::{LOCK_WITHIN_MS, do_chores, edit_references, stranded_jobs};
use crate::ports::Host;

const ROOT: &str = "/etc/pve";
/// If the node was HA's master, its lock has to expire first.
const HA_FOLLOWS_WITHIN: Duration = Duration::from_secs(240);

#[derive(Debug, clap::Args)]
pub struct Args {
    /// The node that is off.
    node: NodeName,
    /// Move the configurations of these guests here.
    #[arg(long, value_delimiter = ',')]
    guests: Vec<u32>,
    /// Start those of them. HA starts its own.
    #[arg(long, value_delimiter = ',')]
    start: Vec<u32>,
    /// Move the configurations of these guests to the archive of removed nodes.
    #[arg(long, value_delimiter = ',')]
    archive: Vec<u32>,
    /// The node never returns. Take its templates, and take it out of rules, storages and jobs.
    #[arg(long)]
    is_gone: bool,
}

impl Args {
    /// Prints a line for each guest that needs attention.
    pub async fn run(&self) -> anyhow::Result<()> {
        let host = &Host::real()?;
        let log = tempfile::NamedTempFile::new_in("/run")?;
        let programs = Programs::logging_to(log.path().to_owned())?;
        self.require_absent(host)?;
        let resources = host.node_files.read_references(ReferenceKind::HaResource)?;
        let mut states = ha_states(&latin1::decode(&resources.unwrap_or_default()));
        let owners = host.node_files.guests()?;
        states.retain(|id, _| {
            owners.get(id).is_some_and(|owner| owner == self.node.as_str())
                && (self.guests.contains(id) || self.archive.contains(id))
        });
        ensure!(
            states.is_empty() || Ha::read(&host.ha.files()).state != HaState::Disarmed,
            "HA is disarmed, and would not follow its guests; run `ha-manager crm-command arm-ha`"
        );
        request_states(host, &states.keys().map(|id| (*id, "ignored".to_owned())).collect())
            .await?;
        let moved =
            await_release(host, &states).and_then(|()| self.move_files(host, &states, &programs));
        request_states(host, &states).await?;
        for (id, guest) in moved? {
            let program = if guest.is_container { "pct" } else { "qm" };
            if self.start.contains(&id)
                && !states.contains_key(&id)
                && let Err(error) = programs.run(program, &["start", &id.to_string()])
            {
                println!("guest {id} has moved, but has not started: {error:#}");
            }
        }
        if self.is_gone {
            self.take_templates(host)?;
            for job in stranded_jobs(host, self.node.as_str())? {
                println!("{job}");
            }
            do_chores(host, self.node.as_str(), &ReferenceKind::ALL).await?;
        }
        Ok(())
    }

    fn require_absent(&self, host: &Host) -> anyhow::Result<()> {
        let state = observe(host);
        let own = &state.hostname;
        let corosync = state.corosync.as_ref().filter(|it| it.quorate && state.writable);
        let corosync = corosync.with_context(|| format!("{own} has no quorum"))?;
        let config = state.pmxcfs_conf.as_ref().and_then(|file| file.config());
        let config = config.with_context(|| format!("{own} cannot read corosync.conf"))?;
        let is_seen = config.nodes.iter().any(|it| it.name == self.node && corosync.sees(it.id));
        ensure!(!is_seen, "{} is not off, because corosync on {own} reaches it", self.node);
        Ok(())
    }

    /// Returns the guests that have moved here. HA may have recovered one meanwhile.
    fn move_files(
        &self,
        host: &Host,
        of_ha: &BTreeMap<u32, String>,
        programs: &Programs,
    ) -> anyhow::Result<Vec<(u32, Guest)>> {
        self.require_absent(host)?;
        let mut moved = Vec::new();
        for &id in self.guests.iter().chain(&self.archive) {
            let found = guest::find(host, id)?.filter(|it| it.node == self.node.as_str());
            let Some(guest) = found else { continue };
            if self.guests.contains(&id) {
                take(host, id, &guest)?;
                moved.push((id, guest));
                continue;
            }
            let kept = archive(Path::new(ROOT), id, &guest)?;
            if of_ha.contains_key(&id) {
                let kind = if guest.is_container { "ct" } else { "vm" };
                programs.run("ha-manager", &["remove", &format!("{kind}:{id}")])?;
            }
            println!(
                "restore guest {id} from a backup. Its last configuration is {}",
                kept.display()
            );
        }
        Ok(moved)
    }

    fn take_templates(&self, host: &Host) -> anyhow::Result<()> {
        let mut left = host.node_files.guests()?;
        left.retain(|_, owner| owner == self.node.as_str());
        for id in left.into_keys() {
            let Some(guest) = guest::find(host, id)? else { continue };
            ensure!(
                guest.config.is_template(),
                "{} also has guest {id}; run the command again",
                self.node
            );
            take(host, id, &guest)?;
            println!("the template {id} has moved here");
        }
        Ok(())
    }
}

async fn request_states(host: &Host, states: &BTreeMap<u32, String>) -> anyhow::Result<()> {
    if states.is_empty() {
        return Ok(());
    }
    let edit = |text: &str| Ok(with_ha_states(text, states));
    Ok(edit_references(host, ReferenceKind::HaResource, LOCK_WITHIN_MS, edit).await?)
}

/// The status is missing for a moment while the master replaces it, so two readings have to agree.
fn await_release(host: &Host, of_ha: &BTreeMap<u32, String>) -> anyhow::Result<()> {
    let began = Instant::now();
    let mut was_released = of_ha.is_empty();
    loop {
        let files = host.ha.files();
        let held = of_ha.keys().find(|id| files.crm_manages(**id) != Some(false));
        match held {
            None if was_released => return Ok(()),
            Some(id) => ensure!(
                began.elapsed() < HA_FOLLOWS_WITHIN,
                "HA does not release guest {id}; run `ha-manager status`"
            ),
            None => {}
        }
        was_released = held.is_none();
        thread::sleep(Duration::from_millis(300));
    }
}

fn configuration(root: &Path, node: &str, id: u32, guest: &Guest) -> PathBuf {
    let directory = if guest.is_container { "lxc" } else { "qemu-server" };
    root.join(format!("nodes/{node}/{directory}/{id}.conf"))
}

fn take(host: &Host, id: u32, guest: &Guest) -> anyhow::Result<()> {
    let [from, to] = [&guest.node, &host.machine.hostname()]
        .map(|node| configuration(Path::new(ROOT), node, id, guest));
    fs::rename(&from, to).with_context(|| format!("cannot move {}", from.display()))
}

/// The firewall rules go too, because a new guest may get the ID.
fn archive(root: &Path, id: u32, guest: &Guest) -> anyhow::Result<PathBuf> {
    let directory = root.join(format!("priv/pvecm-removed/{}-guests", guest.node));
    fs::create_dir_all(&directory)?;
    let kept = free_name(&directory.join(format!("{id}.conf")));
    fs::rename(configuration(root, &guest.node, id, guest), &kept)?;
    let rules = root.join(format!("firewall/{id}.fw"));
    if rules.exists() {
        fs::rename(rules, free_name(&directory.join(format!("{id}.fw"))))?;
    }
    Ok(kept)
}
