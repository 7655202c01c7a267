//! The parts of a join that bring the host's guests and storages into the cluster (ADR 24).

use std::collections::BTreeMap;

use crate::change::Action;
use crate::ids::HostName;
use crate::kinds::common::plan::baseline;
use crate::kinds::common::plan::baseline::{Baseline, Member};
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::pve::guest_import::{GuestImport, ImportState, listed, storage};
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::situation::desired::DesiredCluster;
use crate::situation::observed::ObservedCluster;

/// A joining host that has asked to keep its guests.
pub struct Importer<'a> {
    joiner: Member<'a>,
    /// The member whose report stands for the cluster's /etc/pve.
    member: Member<'a>,
    import: GuestImport,
}

impl<'a> Importer<'a> {
    /// Returns `None` if the host has not asked for an import. [`super::review`] refuses a
    /// finished plan that has conflicts.
    pub fn of(joiner: Member<'a>, baseline: &Baseline<'a>) -> Option<Self> {
        let (_, member) = baseline.up().next().filter(|_| joiner.view.import.is_requested)?;
        let import = GuestImport::of(joiner.view.guests.clone(), &joiner.view.import.storages);
        Some(Self { joiner, member: *member, import })
    }

    /// Adds the stage in which both sides check their own /etc/pve, which has more than their
    /// reports show.
    pub fn check(&self, builder: &mut PlanBuilder<'_>) {
        let host = &self.joiner.node.host;
        let member = &self.member.node.host;
        let summary = format!("Check on {host} and {member} that the guests can be imported");
        let check =
            |host: &HostName| (host.clone(), vec![Action::CheckImport(self.import.clone())]);
        builder.local(summary, BTreeMap::from([check(host), check(member)]));
    }

    /// Adds the import to the last stage, which starts the host.
    pub fn import(self, builder: &mut PlanBuilder<'_>) {
        let own = &self.joiner.view.import.storages;
        let cluster = &self.member.view.import.storages;
        let added: Vec<_> = storage::added(own, cluster).map(|storage| storage.name).collect();
        let common = self.import.storages.iter().filter(|name| !added.contains(name));
        let parts = [
            ("import guests with their firewall rules", listed(&self.import.guests)),
            ("add storages for this node only", listed(&added)),
            ("use the cluster's storages", listed(common)),
        ];
        let parts = parts.iter().filter(|(_, items)| !items.is_empty());
        let parts: Vec<_> = parts.map(|(what, items)| format!("{what} ({items})")).collect();
        let action = Action::ImportGuests(self.import);
        builder.extend(&parts.join("; "), &self.joiner.node.host, action);
    }
}

/// Reports a member whose staged files are not in /etc/pve yet. Its join is incomplete until then.
pub fn unfinished(desired: &DesiredCluster, observed: &ObservedCluster) -> Option<Obstacle> {
    desired.nodes.iter().find_map(|node| {
        let view = baseline::view(node, observed).filter(|view| view.connected)?;
        let (blocker, what) = match &view.import.state {
            ImportState::Idle => return None,
            ImportState::Pending => (Cause::ImportPending, "is importing its guests".to_owned()),
            ImportState::Failed(why) => {
                (Cause::ImportFailed, format!("failed to import its guests: {why}"))
            }
        };
        Some(Obstacle::new(blocker, format!("{} {what}", node.host)))
    })
}
