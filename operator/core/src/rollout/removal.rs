//! Whether the removal of a node has finished (ADR 35).
//!
//! A node leaves the nodelist before it archives its authkey. In between, the cluster matches its
//! spec, although a machine outside of it can still read and forge corosync's traffic.

use super::records::OpenChange;
use super::state::ManagedCluster;
use crate::change::Action;
use crate::ids::HostName;
use crate::reason::code::Code;
use crate::reason::{Means, STEP};
use crate::situation::observed::{Claim, HostView};
use crate::situation::problem::{Problem, Subject};
use crate::situation::removed_nodes::{is_listed, is_off_and_unlisted, was_removed_by_operator};

impl ManagedCluster {
    /// Whether a removal still needs the `PveHost` of this host, and the access that it gives the
    /// agent.
    pub fn is_removing(&self, host: &HostName) -> bool {
        // A change that has begun continues even if the node is put back into the spec.
        if self.running_change().is_some_and(|change| removes(change, host)) {
            return true;
        }
        let Some(view) = self.observed.hosts.get(host) else { return false };
        // A machine that stays off never archives its files, so its claim is never released.
        // Its authkey counts as replaced only if a quorate member reports the present one.
        let is_key_known =
            self.observed.current().any(|(_, it)| it.quorate && it.authkey.is_some());
        let is_gone = !self.awaits_heartbeats
            && is_key_known
            && is_off_and_unlisted(view, &self.observed)
            && !self.has_current_authkey(view);
        self.has_left_spec(host, view) && !is_gone
    }

    /// The removals that have left the cluster's authkey or files on a machine outside of the nodelist.
    pub fn removal_problems(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        for (host, view) in &self.observed.hosts {
            problems.extend(self.interrupted_removal(host, view));
            let findings = view.connected.then_some(&view.health.findings);
            let own =
                findings.into_iter().flatten().filter(|it| it.code == Code::RemovalUnfinished);
            problems.extend(own.filter(|_| !is_listed(&self.observed, &view.hostname)).cloned());
        }
        for (host, node) in &self.unconfirmed_removals {
            let is_removed = self.observed.tombstones().any(|gone| gone.name.as_str() == node)
                && !is_listed(&self.observed, node);
            if is_removed && !self.observed.hosts.contains_key(host) {
                problems.push(self.abandoned_removal(node));
            }
        }
        problems
    }

    /// The problem of a removed host that the cluster still manages.
    fn interrupted_removal(&self, host: &HostName, view: &HostView) -> Option<Problem> {
        let cluster = &self.cluster.as_ref()?.name;
        let node = &view.hostname;
        let is_unfinished = self.has_left_spec(host, view)
            && self.has_current_authkey(view)
            && !is_listed(&self.observed, node)
            && was_removed_by_operator(view, &self.observed);
        // The operator rotates the authkey of a dead host by itself.
        let is_under_way = view.declared_dead().is_some()
            || self.running_change().is_some() && (view.connected || self.awaits_heartbeats);
        if !is_unfinished || is_under_way {
            return None;
        }
        let namespace = &self.namespace;
        let (next, command) = if view.connected {
            (format!("see what it waits for with {STEP}"), format!("plan {cluster}"))
        } else {
            let next = format!(
                "switch {node} on, and run `pvecm-agent doctor` there. If it is gone permanently: {STEP}"
            );
            (next, format!("host dead {host} --because \"...\""))
        };
        let command = Means::command(format!("{command} -n {namespace}"));
        let evidence = "It has left the nodelist, but it still has the cluster's authkey.";
        Some(unfinished(node).because(evidence).then_use(next, [command]))
    }

    /// The problem of a removed host that no longer reports to this cluster.
    fn abandoned_removal(&self, node: &str) -> Problem {
        let keys = self.observed.hosts.values().filter_map(|view| view.authkey);
        let next = keys.map(|key| key.generation).max().unwrap_or(0).saturating_add(1);
        unfinished(node)
            .because(
                "It has left the nodelist, but has not confirmed that it gave up the cluster's \
                 authkey. Its agent no longer reports to this cluster.",
            )
            .then(format!("replace the authkey: set `totem.keyGeneration: {next}` in the spec"))
    }

    fn running_change(&self) -> Option<&OpenChange> {
        self.open.as_ref().filter(|change| change.released > 0)
    }

    fn has_left_spec(&self, host: &HostName, view: &HostView) -> bool {
        let Some(cluster) = &self.cluster else { return false };
        view.claim == Claim::Ours && !cluster.hosts.contains(host.as_str())
    }

    /// Whether a host's last report has the authkey of a quorate member.
    fn has_current_authkey(&self, view: &HostView) -> bool {
        let Some(own) = view.authkey else { return false };
        let members = self.observed.current().filter(|(_, member)| member.quorate);
        let mut keys = members.filter_map(|(_, member)| member.authkey);
        keys.any(|key| key.fingerprint == own.fingerprint)
    }
}

fn removes(change: &OpenChange, host: &HostName) -> bool {
    let actions = change.stages.iter().filter_map(|stage| stage.actions.get(host));
    actions.flatten().any(Action::leaves_for_good)
}

fn unfinished(node: &str) -> Problem {
    let headline = format!("The removal of {node} is unfinished");
    Problem::new(Code::RemovalUnfinished, Subject::default().part(node), headline)
}
