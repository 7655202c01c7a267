//! Plans the rename of one node: its checks, the new name in corosync.conf, and then the host.
//!
//! HA's CRM takes the nodes' names from corosync.conf, and an LRM takes its own from the host. While the
//! two differ, the CRM waits for an LRM that does not exist, and HA cannot be disarmed.

use super::host::obstacles;
use crate::change::{HostEdit, Plan, Proposed, Risk};
use crate::conf::edit;
use crate::ids::{HostName, NodeName};
use crate::kinds::common::plan::baseline::{Member, away_nodes, present};
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::host_stage::{add_stage, allowing, on_all_members};
use crate::kinds::common::plan::preflight::guests_unknown;
use crate::reason::{Cause, Obstacle};
use crate::situation::renames::{OpenRename, Progress};

/// Plans the next rename of a member, or else of a host that has yet to join.
pub(crate) fn plan(
    context: PlanContext<'_>,
    of_member: bool,
) -> Result<Option<Plan<Proposed>>, Obstacle> {
    let PlanContext { situation, baseline } = context;
    let due = situation.desired.nodes.iter().find_map(|node| {
        let is_member = !situation.observed.hosts.get(&node.host)?.is_empty();
        let rename = situation.open_rename(&node.host).filter(|_| is_member == of_member)?;
        Some((node, rename))
    });
    let Some((node, rename)) = due else { return Ok(None) };
    let member = present(node, situation)?;
    let OpenRename { from, to, progress, .. } = rename;
    let mut stages = Stages { builder: PlanBuilder::new(context)?, rename };
    if progress != Progress::PeersLeft {
        refuse_references(context, member, rename)?;
        allowing(member)?;
        stages.check();
    }
    if of_member {
        away_nodes::refuse(baseline, "Rename a node")?;
        stages.rename_member()?;
    } else {
        stages.rename_host(vec![(&node.host, stages.edit())]);
    }
    let summary = if progress == Progress::PeersLeft {
        format!("Correct /etc/hosts: {from} is now called {to}")
    } else {
        format!("Rename {from} to {to}")
    };
    Ok(Some(stages.builder.finish(summary)))
}

/// The stages of one rename.
struct Stages<'a> {
    builder: PlanBuilder<'a>,
    rename: OpenRename<'a>,
}

impl Stages<'_> {
    fn edit(&self) -> HostEdit {
        HostEdit::Rename { from: self.rename.from.clone(), to: self.rename.to.clone() }
    }

    fn check(&mut self) {
        let host = self.rename.host;
        let edit = self.edit();
        let summary =
            format!("Check that nothing on {host} depends on the name {}", self.rename.from);
        add_stage(&mut self.builder, summary, [(host, edit)], true);
    }

    fn rename_member(&mut self) -> Result<(), Obstacle> {
        let OpenRename { from, to, progress, .. } = self.rename;
        let baseline = self.builder.context().baseline;
        let is_ha_armed = baseline.up().any(|(_, member)| member.view.ha.may_reset());
        match progress {
            Progress::NotBegun => self.list_new_name(is_ha_armed)?,
            Progress::OnlyListed if is_ha_armed => {
                self.list_as(from)?;
                self.list_new_name(is_ha_armed)?;
            }
            Progress::OnlyListed | Progress::FilesLeft => {}
            Progress::OnlyOnHost => return self.list_as(to),
            Progress::PeersLeft => {
                self.correct_peers();
                return Ok(());
            }
        }
        self.rename_host(on_all_members(&self.builder, &self.edit()));
        Ok(())
    }

    /// The risk of these stages has HA disarmed before them.
    fn list_new_name(&mut self, is_ha_armed: bool) -> Result<(), Obstacle> {
        if is_ha_armed {
            // HA may move a guest to the node until it is disarmed.
            self.check();
            self.builder.raise(Risk::NodeRestart, 0);
        }
        self.list_as(self.rename.to)?;
        self.builder.raise(Risk::NodeRestart, 0);
        Ok(())
    }

    fn list_as(&mut self, name: &NodeName) -> Result<(), Obstacle> {
        let baseline = self.builder.context().baseline;
        let Some((id, _)) = baseline.up().find(|(_, member)| member.node.host == *self.rename.host)
        else {
            return Ok(());
        };
        let summary = format!("Name node {id} {name} in corosync.conf");
        let links = self.builder.links().clone();
        self.builder.write(summary, &links, |document| edit::set_name(document, *id, name))
    }

    fn rename_host(&mut self, edits: Vec<(&HostName, HostEdit)>) {
        let host = self.rename.host;
        let to = self.rename.to;
        let summary = format!(
            "Set the host name {to} on {host}, restart pve-cluster, move its guests, and renew its certificate"
        );
        add_stage(&mut self.builder, summary, edits, false);
    }

    fn correct_peers(&mut self) {
        let OpenRename { host, from, to, .. } = self.rename;
        let peers = self.builder.context().situation.peers_with_old_name(host);
        let edits: Vec<_> = peers.into_iter().map(|peer| (peer, self.edit())).collect();
        let summary =
            format!("Replace {from} with {to} in /etc/hosts of the members that still have it");
        add_stage(&mut self.builder, summary, edits, false);
    }
}

fn refuse_references(
    context: PlanContext<'_>,
    Member { node, view }: Member<'_>,
    rename: OpenRename<'_>,
) -> Result<(), Obstacle> {
    let from = rename.from.as_str();
    let mut found = Vec::new();
    // The inventory lists the users of the host name, which stays on the way back.
    if rename.progress != Progress::OnlyOnHost {
        let inventory = view.inventory().ok_or_else(|| guests_unknown(&node.host, view))?;
        found = obstacles(inventory.references, inventory.node_settings);
    }
    let own = context
        .baseline
        .config
        .nodes
        .iter()
        .filter(|it| it.name == node.name)
        .flat_map(|it| &it.addresses);
    let by_name = own.filter(|(_, address)| address.split('.').next() == Some(from));
    found.extend(by_name.map(|(link, address)| format!("the address {address} on link {link}")));
    if found.is_empty() {
        return Ok(());
    }
    let message = format!(
        "{from} cannot be renamed while its name is used by {}; change that first",
        found.join("; ")
    );
    Obstacle::stop(Cause::NameInUse, message)
}
