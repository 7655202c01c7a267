//! The parts of a join that bring the host's guests and storages into the cluster (ADR 24).

use std::collections::BTreeMap;

use super::preflight::guests_unknown;
use crate::change::Action;
use crate::desired::DesiredCluster;
use crate::feature::Feature;
use crate::guest_import::{GuestImport, ImportState, listed, storage};
use crate::ids::HostName;
use crate::observed::ObservedCluster;
use crate::plan::baseline::{self, Baseline, Member};
use crate::plan::builder::PlanBuilder;
use crate::plan::report::{Blocker, Obstacle};
use crate::references::ReferenceKind;

/// What every host loses when it joins, apart from storages.
const REPLACED: &str = "users, permissions, pools, jobs, HA, SDN, resource mappings, certificates, \
                        datacenter.cfg, cluster.fw and host.fw";

/// A joining host that has asked to keep its guests.
pub struct Importer<'a> {
    joiner: Member<'a>,
    /// The member whose report stands for the cluster's /etc/pve.
    member: Member<'a>,
    import: GuestImport,
}

impl<'a> Importer<'a> {
    /// Returns `None` if the host has not asked for an import. Refuses all conflicts by name.
    pub fn of(joiner: Member<'a>, baseline: &Baseline<'a>) -> Result<Option<Self>, Obstacle> {
        let first = baseline.up().next().filter(|_| joiner.view.import.is_requested);
        let Some((_, member)) = first else { return Ok(None) };
        let import = GuestImport::of(joiner.view.guests.clone(), &joiner.view.import.storages);
        let importer = Self { joiner, member: *member, import };
        let mut conflicts = importer.guest_conflicts(baseline)?;
        conflicts.extend(importer.storage_conflicts());
        if conflicts.is_empty() {
            return Ok(Some(importer));
        }
        let (host, conflicts) = (&joiner.node.host, conflicts.join("; "));
        let message = format!("{host} cannot join with its guests: {conflicts}");
        Obstacle::stop(Blocker::ImportConflict, message)
    }

    fn guest_conflicts(&self, baseline: &Baseline<'_>) -> Result<Vec<String>, Obstacle> {
        let mut conflicts = Vec::new();
        for (_, Member { node, view }) in baseline.up() {
            let known = view.inventory().ok_or_else(|| guests_unknown(&node.host, view))?;
            let taken = listed(known.guests.intersection(&self.import.guests));
            if !taken.is_empty() {
                conflicts.push(format!("{} has the same guest IDs: {taken}", node.host));
            }
        }
        Ok(conflicts)
    }

    fn storage_conflicts(&self) -> Vec<String> {
        let (own, cluster) = (self.joiner.view, self.member.view);
        // An older agent reports no storages. The plan is refused for that agent afterwards.
        if ![own, cluster].iter().all(|view| view.fitness.supports(Feature::GuestImport)) {
            return Vec::new();
        }
        let found = storage::conflicts(&own.import.storages, &cluster.import.storages);
        let mut conflicts: Vec<_> = found.iter().map(ToString::to_string).collect();
        let ceph = own.references.iter().filter(|it| it.kind == ReferenceKind::CephService);
        let ceph = listed(ceph.map(|service| &service.name));
        if !ceph.is_empty() {
            conflicts.push(format!("it runs the Ceph services {ceph}"));
        }
        conflicts
    }

    /// Adds the stage in which both sides check their own /etc/pve, which has more than their
    /// reports show.
    pub fn check(&self, builder: &mut PlanBuilder<'_>) {
        let (host, member) = (&self.joiner.node.host, &self.member.node.host);
        let summary = format!(
            "Check on {host} and {member} that the guests can be imported; {host} loses its {}",
            self.losses()
        );
        let check =
            |host: &HostName| (host.clone(), vec![Action::CheckImport(self.import.clone())]);
        builder.local(summary, BTreeMap::from([check(host), check(member)]));
    }

    fn losses(&self) -> String {
        let unused = self.joiner.view.import.storages.iter().filter(|storage| !storage.is_used);
        match listed(unused.map(|storage| &storage.name)).as_str() {
            "" => REPLACED.to_owned(),
            unused => format!("{REPLACED}, and the storages that it does not use ({unused})"),
        }
    }

    /// Adds the import to the last stage, which starts the host.
    pub fn import(self, builder: &mut PlanBuilder<'_>) {
        let (own, cluster) = (&self.joiner.view.import.storages, &self.member.view.import.storages);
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
            ImportState::Pending => (Blocker::ImportPending, "is importing its guests".to_owned()),
            ImportState::Failed(why) => {
                (Blocker::ImportFailed, format!("failed to import its guests: {why}"))
            }
        };
        Some(Obstacle::new(blocker, format!("{} {what}", node.host)))
    })
}
