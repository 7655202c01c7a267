//! The turn of one node in `maintenance each`: the permission, the drain, the command, and the node's return.

use anyhow::Context as _;
use kube::Api;
use pvecm_crds::{PveCluster, PveHost};
use serde_json::json;

use super::drain::{drain, require_empty};
use super::node_command::{ADDRESS, NodeCommand};
use super::own_node;
use super::permission::Gate;
use super::run_state::{COMMAND, REMAINING};
use crate::exit::refuse;
use crate::output;
use crate::source::live;

/// ssh exits with this code if its connection ends, and also if it gets none.
const SSH_ERROR: i32 = 255;

/// The maintenance of one node.
pub struct Turn<'a> {
    pub node: &'a str,
    pub host: String,
    pub drain: Option<NodeCommand>,
    pub command: NodeCommand,
    /// The digest of the command with its placeholders.
    pub digest: String,
    /// This process and the server run on the node.
    pub is_own: bool,
    /// The command must not run while a guest does.
    pub must_be_empty: bool,
    /// The turn lasts until the node has a new boot ID.
    pub must_reboot: bool,
}

impl Turn<'_> {
    /// Runs the commands with the permission, and waits until the node is healthy.
    pub async fn take(
        &self,
        gate: &Gate,
        has_permission: bool,
        later: &[String],
    ) -> anyhow::Result<()> {
        let node = self.node;
        // Ceph and HA need some time to recover from the node before.
        if !has_permission {
            Box::pin(gate.begin(node, gate.timeout)).await?;
        }
        if let Some(command) = &self.drain {
            drain(gate, node, command).await?;
        }
        // A drain, or the pause before --resume, may take hours.
        gate.require_no_objection(node).await?;
        if self.must_be_empty {
            require_empty(gate, node).await?;
            output::say(format!("{node}: no guest runs there"))?;
        }
        self.run_command(gate).await?;
        gate.annotate(|_| Ok(json!({REMAINING: later.join(","), COMMAND: self.digest}))).await?;
        gate.end(node).await
    }

    async fn run_command(&self, gate: &Gate) -> anyhow::Result<()> {
        let Self { node, command, .. } = self;
        let boot_id = self.read_host(gate).await?.and_then(|host| host.status?.boot_id);
        if self.is_own {
            own_node::remember(gate, node)?;
        }
        let result = command.run(node).await?;
        // A shutdown ends the command with a signal.
        let may_reboot =
            result.as_ref().is_ok_and(|status| matches!(status.code(), None | Some(0 | SSH_ERROR)));
        if self.is_own && !may_reboot {
            own_node::forget()?;
        }
        match result {
            Ok(status) if status.success() && self.must_reboot => {
                self.await_reboot(gate, boot_id.as_deref()).await
            }
            Ok(status) if status.success() => Ok(()),
            Ok(status) if status.code() == Some(SSH_ERROR) => {
                self.expect_boot(gate, boot_id.as_deref()).await
            }
            // The command may have left the node half upgraded.
            Ok(status) => refuse!(
                "the command has failed for {node} ({status}), which stays in maintenance until `{}`",
                gate.end_command()
            ),
            Err(error) => {
                gate.withdraw(node).await?;
                Err(error).with_context(|| format!("cannot run {}", command.program()))
            }
        }
    }

    /// The command may have scheduled the reboot for later. The node keeps the permission meanwhile, so
    /// that no guest returns to it and no other node goes down.
    async fn await_reboot(&self, gate: &Gate, before: Option<&str>) -> anyhow::Result<()> {
        let node = self.node;
        let mut follower = gate.editor.follower(gate.timeout).on_stderr();
        while follower.next_cluster().await?.is_some() {
            let boot_id = self.read_host(gate).await?.and_then(|host| host.status?.boot_id);
            if boot_id.is_some() && boot_id.as_deref() != before {
                return Ok(());
            }
            follower.report(format!("waiting: {node} has not rebooted yet"))?;
        }
        refuse!(
            "{node} has not rebooted in time; check its console, or pass --no-reboot if your command \
             does not reboot; {}",
            gate.stays(node)
        )
    }

    /// Tells a reboot from a failure of ssh. Once the permission is given back, the node's agent says
    /// whether it is shutting down. No other node gets the permission until this one is healthy.
    async fn expect_boot(&self, gate: &Gate, boot_id: Option<&str>) -> anyhow::Result<()> {
        let node = self.node;
        output::note(format!("waiting to see whether {node} reboots"));
        if gate.withdraw(node).await.is_err() {
            refuse!("cannot end the maintenance of {node}; run `{}`", gate.end_command());
        }
        let mut follower = gate.editor.follower(gate.timeout).on_stderr();
        while let Some(cluster) = follower.next_cluster().await? {
            match self.has_rebooted(gate, &cluster, boot_id).await {
                Some(true) => return Ok(()),
                Some(false) => refuse!(
                    "the command has failed for {node} (exit status: {SSH_ERROR}), and {node} does not \
                     reboot; if ssh cannot resolve the name, use {ADDRESS} in place of {{}}"
                ),
                None => {}
            }
        }
        refuse!("{node} has not booted in time; check its console")
    }

    /// `None` while the node is shutting down or silent.
    async fn has_rebooted(
        &self,
        gate: &Gate,
        cluster: &PveCluster,
        before: Option<&str>,
    ) -> Option<bool> {
        // The host is read last, so that its boot ID is not older than the end of the maintenance.
        let status = self.read_host(gate).await.ok()??.status?;
        if status.boot_id.is_some() && status.boot_id.as_deref() != before {
            return Some(true);
        }
        let Some(returning) = cluster.maintenance().filter(|held| held.node == self.node) else {
            return Some(false);
        };
        let answer = status.health?.maintenance?;
        let keeps_running = Some(answer.task) == returning.task() && answer.obstacle.is_none();
        keeps_running.then_some(false)
    }

    async fn read_host(&self, gate: &Gate) -> anyhow::Result<Option<PveHost>> {
        let api = Api::namespaced(gate.editor.client.clone(), &gate.editor.namespace);
        gate.retry(|| live::get(&api, &self.host)).await
    }
}
