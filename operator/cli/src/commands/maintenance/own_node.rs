//! Lets `maintenance each` survive the reboot of the node that it runs on.
//!
//! That node's turn is the last, so the administrator's command never has to run unattended. After the
//! boot, a unit of the server only gives the permission back, and ends the run when everything is back.

use std::fs::{self, File};
use std::io::Write as _;

use anyhow::Context as _;
use kube::ResourceExt as _;
use pvecm_crds::PveHost;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::permission::{Flags, Gate};
use super::run_state::{self, REMAINING};
use crate::connection::Connection;
use crate::exit::Refusal;
use crate::output;
use crate::source::live::{self, ClusterSnapshot};

const RECORD: &str = "/var/lib/pvecm-server/maintenance.json";

/// A run whose last turn has begun.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct LastTurn {
    namespace: String,
    cluster: String,
    node: String,
    boot_id: String,
}

fn boot_id() -> String {
    fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default().trim().to_owned()
}

/// Whether an agent with this boot ID runs on this machine. Another cluster may have a node of its name.
fn is_this_boot(reported: &str) -> bool {
    reported == boot_id()
}

/// The name of this machine, if it is a node of the cluster.
pub fn name(snapshot: &ClusterSnapshot) -> Option<String> {
    let is_this = |host: &&PveHost| {
        host.status.as_ref().and_then(|status| status.boot_id.as_deref()).is_some_and(is_this_boot)
    };
    snapshot.hosts.values().find(is_this).map(live::node_name)
}

/// Call before the command for this node runs.
pub fn remember(gate: &Gate, node: &str) -> anyhow::Result<()> {
    let namespace = gate.editor.namespace.clone();
    let cluster = gate.editor.name.clone();
    let bytes = serde_json::to_vec(&LastTurn {
        namespace,
        cluster,
        node: node.to_owned(),
        boot_id: boot_id(),
    })?;
    let written =
        File::create(RECORD).and_then(|mut file| file.write_all(&bytes).and(file.sync_all()));
    written.with_context(|| format!("cannot write {RECORD}"))?;
    output::say(format!(
        "This command runs on {node}. If {node} reboots, the server ends the maintenance by itself afterwards. \
         `kubectl pvecm status` then names a guest or Ceph daemon that is not back."
    ))
}

/// Call when the run has ended, or when its command has failed.
pub fn forget() -> anyhow::Result<()> {
    fs::remove_file(RECORD).with_context(|| format!("cannot remove {RECORD}"))
}

/// Ends the run that a reboot has interrupted.
pub async fn finish(connection: &Connection, mut flags: Flags) -> anyhow::Result<()> {
    let bytes = fs::read(RECORD).with_context(|| format!("cannot read {RECORD}"))?;
    let turn: LastTurn =
        serde_json::from_slice(&bytes).with_context(|| format!("cannot parse {RECORD}"))?;
    // The command has only restarted the server, for example by an upgrade.
    if is_this_boot(&turn.boot_id) {
        return Ok(());
    }
    flags.cluster_name = Some(turn.cluster);
    let gate =
        Gate::open(&Connection { namespace: Some(turn.namespace), ..connection.clone() }, &flags)
            .await?;
    let cluster = gate.cluster().await?;
    // Anything else belongs to a later run.
    let remaining = cluster.annotations().get(REMAINING);
    if !remaining.is_some_and(|left| left.is_empty() || *left == turn.node) {
        return forget();
    }
    gate.annotate(|_| Ok(json!({REMAINING: ""}))).await?;
    gate.withdraw(&turn.node).await?;
    forget()?;
    output::say(format!("{} has rebooted; its maintenance ends when it is healthy", turn.node))?;
    match gate.await_return(&turn.node).await {
        Ok(()) => run_state::finish(&gate).await,
        // The run stays open for --resume. After a failure, systemd would start this unit again.
        Err(error) => output::say(error.downcast::<Refusal>()?.0),
    }
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{HISTORY_RELEASES, stored};
    use pvecm_crds::cases::lost;

    use super::*;

    /// The command of the last turn may upgrade the server before it reboots the node.
    #[test]
    fn the_last_turn_of_a_released_plugin_round_trips() {
        for release in HISTORY_RELEASES {
            let released = stored(release, "maintenance.json");
            let turn: LastTurn = serde_json::from_str(&released).unwrap();
            assert_eq!(lost(&serde_json::from_str(&released).unwrap(), &json!(turn)), [""; 0]);
        }
    }
}
