//! Compares the guests' configurations and firewall rules with those that a scenario created.

use std::collections::BTreeMap;
use std::fs;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};

use super::ha;
use super::node::Node;
use crate::hosts::Host;
use crate::state::StateDir;

/// The file in the lab's directory with the remembered guests.
const RECORD: &str = "guests.json";

/// Prints the digest and the path of every guest's files.
const LIST_FILES: &str = r#"cd /etc/pve; test -L local; set --
    for file in nodes/*/qemu-server/*.conf nodes/*/lxc/*.conf firewall/[0-9]*.fw; do
        if [ -e "$file" ]; then set -- "$@" "$file"; fi
    done
    [ $# = 0 ] || exec sha256sum "$@""#;

/// Guests by their IDs in the form that HA uses, such as `vm:100`.
type Guests = BTreeMap<String, Guest>;

#[derive(Debug, Serialize, Deserialize)]
struct Guest {
    /// The lab's name for the guest's host, which a rename does not change.
    host: String,
    configuration_digest: String,
    firewall_digest: Option<String>,
}

/// Records the guests that a host has now, in place of those that it had before. The judge then
/// requires them unchanged, and on this host unless HA manages them.
pub fn remember_guests(lab: &StateDir, host: &Host<'_>) -> Result<()> {
    let nodes = [Node::of(host)?];
    let mut guests = remembered(lab)?;
    guests.retain(|_, guest| guest.host != host.name());
    guests.extend(seen_by(&nodes[0], &nodes)?);
    Ok(fs::write(lab.join(RECORD), serde_json::to_vec(&guests)?)?)
}

/// Checks that a node sees the remembered guests of all these nodes, and those that HA manages.
pub(super) fn compare(lab: &StateDir, node: &Node<'_>, nodes: &[Node<'_>]) -> Result<()> {
    let (present, under_ha) = (seen_by(node, nodes)?, ha::resources(node)?);
    for (id, before) in remembered(lab)? {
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

fn remembered(lab: &StateDir) -> Result<Guests> {
    let path = lab.join(RECORD);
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
        };
        guests.insert(format!("{kind}:{number}"), guest);
    }
    Ok(guests)
}
