//! Compares the guests' configurations and firewall rules with those that a scenario created, and
//! checks where the guests run.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};

use super::node::Node;
use super::{ha, volumes};
use crate::hosts::Shell;

/// The file with the remembered guests.
const RECORD: &str = "guests.json";

/// Prints the digest and the path of every guest's files.
const LIST_FILES: &str = r#"cd /etc/pve; test -L local; set --
    for file in nodes/*/qemu-server/*.conf nodes/*/lxc/*.conf firewall/[0-9]*.fw; do
        if [ -e "$file" ]; then set -- "$@" "$file"; fi
    done
    [ $# = 0 ] || exec sha256sum "$@""#;

/// Prints the guests that run on this host, found by the signs that `qm` and `pct` use.
const LIST_RUNNING: &str = r#"for file in /run/qemu-server/*.pid; do
        if [ -s "$file" ] && grep -qsF "$file" "/proc/$(cat "$file")/cmdline"; then
            echo "vm:$(basename "$file" .pid)"
        fi
    done
    sed -n 's|.* @/var/lib/lxc/\([0-9]*\)/command$|ct:\1|p' /proc/net/unix"#;

/// Guests by their IDs in the form that HA uses, such as `vm:100`.
type Guests = BTreeMap<String, Guest>;

#[derive(Debug, Serialize, Deserialize)]
struct Guest {
    /// The lab's name for the guest's host, which a rename does not change.
    host: String,
    configuration_digest: String,
    firewall_digest: Option<String>,
    /// Whether it ran when it was remembered.
    has_run: bool,
}

/// Records the guests that a host has now, in place of those that it had before. The judge then
/// requires them unchanged, and on this host unless HA manages them. Those that run now must keep running.
pub fn remember_guests(directory: &impl AsRef<Path>, host: &dyn Shell) -> Result<()> {
    let directory = directory.as_ref();
    let nodes = [Node::of(host)?];
    let mut guests = remembered(directory)?;
    guests.retain(|_, guest| guest.host != host.name());
    let running = running_on(&nodes[0])?;
    for (id, guest) in seen_by(&nodes[0], &nodes)? {
        let has_run = running.contains(&id);
        guests.insert(id, Guest { has_run, ..guest });
    }
    Ok(fs::write(directory.join(RECORD), serde_json::to_vec(&guests)?)?)
}

/// Checks that a node sees the remembered guests of all these nodes, and those that HA manages.
pub(super) fn compare(directory: &Path, node: &Node<'_>, nodes: &[Node<'_>]) -> Result<()> {
    let present = seen_by(node, nodes)?;
    let under_ha = ha::resources(node)?;
    for (id, before) in remembered(directory)? {
        let may_move = under_ha.contains(&id);
        if !may_move && !nodes.iter().any(|node| node.host.name() == before.host) {
            continue;
        }
        let now = present.get(&id).with_context(|| format!("{id} of {} is gone", before.host))?;
        ensure!(may_move || now.host == before.host, "{id} has moved to {}", now.host);
        ensure!(
            now.configuration_digest == before.configuration_digest,
            "the configuration of {id} has changed"
        );
        ensure!(now.firewall_digest == before.firewall_digest, "the firewall of {id} has changed");
    }
    Ok(())
}

/// Checks that a node runs only guests whose configuration it has, and all of those that ran before.
/// /etc/pve has each ID once, so no guest runs twice if all nodes pass.
pub(super) fn check_processes(directory: &Path, node: &Node<'_>) -> Result<()> {
    let own = seen_by(node, std::slice::from_ref(node))?;
    let running = running_on(node)?;
    for id in &running {
        ensure!(own.contains_key(id), "{id} runs here, but this node lacks its configuration");
    }
    for (id, before) in remembered(directory)? {
        let should_run = before.has_run && own.contains_key(&id);
        ensure!(!should_run || running.contains(&id), "{id} has stopped");
    }
    Ok(())
}

/// Checks that the configuration of each guest that runs on a node names the volumes that it uses.
pub(super) fn check_volumes(node: &Node<'_>) -> Result<()> {
    running_on(node)?.iter().try_for_each(|id| volumes::check(node, id))
}

fn running_on(node: &Node<'_>) -> Result<BTreeSet<String>> {
    Ok(node.host.sh(LIST_RUNNING)?.lines().map(str::to_owned).collect())
}

fn remembered(directory: &Path) -> Result<Guests> {
    let path = directory.join(RECORD);
    if path.exists() { Ok(serde_json::from_slice(&fs::read(path)?)?) } else { Ok(Guests::new()) }
}

/// The guests in the directories of `owners`, as one node sees them.
fn seen_by(node: &Node<'_>, owners: &[Node<'_>]) -> Result<Guests> {
    let listed = node.host.sh(LIST_FILES)?;
    let rows = listed.lines().filter_map(|line| line.split_once("  "));
    let digests: BTreeMap<&str, String> =
        rows.map(|(digest, path)| (path, digest.to_owned())).collect();
    let mut guests = Guests::new();
    for (path, digest) in &digests {
        let parts: Vec<&str> = path.trim_end_matches(".conf").split('/').collect();
        let ["nodes", name, directory, number] = parts[..] else { continue };
        let Some(owner) = owners.iter().find(|owner| owner.name == name) else { continue };
        let kind = if directory == "lxc" { "ct" } else { "vm" };
        let guest = Guest {
            host: owner.host.name().to_owned(),
            configuration_digest: digest.clone(),
            firewall_digest: digests.get(&*format!("firewall/{number}.fw")).cloned(),
            has_run: false,
        };
        guests.insert(format!("{kind}:{number}"), guest);
    }
    Ok(guests)
}
