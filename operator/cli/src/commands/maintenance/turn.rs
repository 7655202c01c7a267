//! The turn of one node in `maintenance each`: the permission, the command, and the node's return.

use anyhow::Context as _;
use kube::Api;
use pvecm_crds::{PveCluster, PveHost};
use serde_json::json;
use tokio::process::Command;

use super::own_node;
use super::permission::{Gate, REMAINING};
use crate::exit::refuse;
use crate::output;
use crate::output::command_line::quoted;
use crate::provision::ssh::cluster_trust;
use crate::source::live;

/// ssh exits with this code if its connection ends, and also if it gets none.
const SSH_ERROR: i32 = 255;
const ADDRESS: &str = "{address}";
/// This is a variable in the administrator's script, and no placeholder.
const SHELL_VARIABLE: &str = "${address}";

/// The maintenance of one node.
pub struct Turn<'a> {
    gate: &'a Gate,
    pub node: &'a str,
    pub host: String,
    command: Vec<String>,
    /// The options that precede the arguments of `ssh`.
    trust: Vec<String>,
    /// This process and the server run on the node.
    pub is_own: bool,
}

impl<'a> Turn<'a> {
    /// Fills in the placeholders of the command.
    pub async fn prepare(
        gate: &'a Gate,
        node: &'a str,
        host: String,
        template: &[String],
        is_server_here: bool,
    ) -> anyhow::Result<Self> {
        let mut turn =
            Self { gate, node, host, command: Vec::new(), trust: Vec::new(), is_own: false };
        turn.is_own =
            is_server_here && turn.boot_id().await?.as_deref().is_some_and(own_node::is_this_boot);
        for word in template {
            let mut parts: Vec<_> =
                word.split(SHELL_VARIABLE).map(|part| part.replace("{}", node)).collect();
            for part in parts.iter_mut().filter(|part| part.contains(ADDRESS)) {
                *part = part.replace(ADDRESS, &turn.address().await?);
            }
            turn.command.push(parts.join(SHELL_VARIABLE));
        }
        Ok(turn)
    }

    /// Lets a login to the node accept the host key that the cluster knows, so that ssh does not ask.
    pub fn trust_host_key(&mut self, template: &[String]) {
        if logs_in_to_node(template) {
            self.trust = cluster_trust(self.node);
        }
    }

    /// The command, quoted for a shell.
    pub fn command_line(&self) -> String {
        self.command.iter().map(|word| quoted(word)).collect::<Vec<_>>().join(" ")
    }

    /// Runs the command with the permission, and waits until the node is healthy.
    pub async fn take(
        &self,
        has_permission: bool,
        moves_ha_guests: bool,
        later: &[String],
    ) -> anyhow::Result<()> {
        let Self { gate, node, .. } = *self;
        // Ceph and HA need some time to recover from the node before.
        if !has_permission {
            gate.begin(node, moves_ha_guests, gate.timeout).await?;
        }
        self.run_command().await?;
        gate.annotate(|_| Ok(json!({REMAINING: later.join(",")}))).await?;
        gate.end(node).await
    }

    async fn run_command(&self) -> anyhow::Result<()> {
        let Self { gate, node, command, .. } = self;
        let boot_id = self.boot_id().await?;
        if self.is_own {
            own_node::remember(gate, node)?;
        }
        output::say(format!("{node}: running {}", command.join(" ")))?;
        let result = Command::new(&command[0]).args(&self.trust).args(&command[1..]).status().await;
        // A shutdown ends the command with a signal.
        let may_reboot =
            result.as_ref().is_ok_and(|status| matches!(status.code(), None | Some(0 | SSH_ERROR)));
        if self.is_own && !may_reboot {
            own_node::forget()?;
        }
        match result {
            Ok(status) if status.success() => Ok(()),
            Ok(status) if status.code() == Some(SSH_ERROR) => {
                self.expect_boot(boot_id.as_deref()).await
            }
            // The command may have left the node half upgraded.
            Ok(status) => refuse!(
                "the command has failed for {node} ({status}), which stays in maintenance until `{}`",
                gate.end_command()
            ),
            Err(error) => {
                gate.withdraw(node).await?;
                Err(error).with_context(|| format!("cannot run {}", command[0]))
            }
        }
    }

    /// Tells a reboot from a failure of ssh. Once the permission is given back, the node's agent says
    /// whether it is shutting down. No other node gets the permission until this one is healthy.
    async fn expect_boot(&self, boot_id: Option<&str>) -> anyhow::Result<()> {
        let Self { gate, node, .. } = *self;
        output::note(format!("waiting to see whether {node} reboots"));
        if gate.withdraw(node).await.is_err() {
            refuse!("cannot end the maintenance of {node}; run `{}`", gate.end_command());
        }
        let mut follower = gate.editor.follower(gate.timeout).on_stderr();
        while let Some(cluster) = follower.next_cluster().await? {
            match self.has_rebooted(&cluster, boot_id).await {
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
    async fn has_rebooted(&self, cluster: &PveCluster, before: Option<&str>) -> Option<bool> {
        // The host is read last, so that its boot ID is not older than the end of the maintenance.
        let status = self.read_host().await.ok()??.status?;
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

    async fn boot_id(&self) -> anyhow::Result<Option<String>> {
        Ok(self.read_host().await?.and_then(|host| host.status?.boot_id))
    }

    async fn address(&self) -> anyhow::Result<String> {
        let node = self.node;
        let host = self.read_host().await?;
        let address = host.as_ref().and_then(live::management_address);
        address.map(str::to_owned).with_context(|| {
            format!("the address of {node} is unknown; run `pvecm-agent doctor` on {node}")
        })
    }

    async fn read_host(&self) -> anyhow::Result<Option<PveHost>> {
        let api = Api::namespaced(self.gate.editor.client.clone(), &self.gate.editor.namespace);
        self.gate.retry(|| live::get(&api, &self.host)).await
    }
}

/// Whether the command is `ssh` to the node itself. A login elsewhere needs that machine's key.
fn logs_in_to_node(template: &[String]) -> bool {
    let destination = template.iter().skip(1).find(|word| !word.starts_with('-'));
    let host = destination.and_then(|it| it.rsplit('@').next());
    template.first().is_some_and(|program| program == "ssh") && matches!(host, Some("{}" | ADDRESS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_login_to_the_node_itself_gets_its_host_key() {
        let is_login =
            |line: &str| logs_in_to_node(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        assert!(["ssh root@{address} reboot", "ssh -t {} reboot"].into_iter().all(is_login));
        assert!(
            !["ssh root@pdu cycle {}", "ansible {} -m reboot", "ssh"].into_iter().any(is_login)
        );
    }
}
