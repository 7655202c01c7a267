//! Renames that have stopped halfway.

use super::view::{Cluster, Member};
use crate::ids::NodeName;
use crate::reason::STEP;
use crate::reason::code::{Code, Effect};
use crate::situation::problem::{Problem, Subject};
use crate::situation::renames::{OpenRename, Progress};

/// Adds a problem for each. It replaces the host's own finding, because the host does not know the spec.
pub(super) fn explain(cluster: &mut Cluster<'_>) {
    if cluster.scope.is_changing {
        return;
    }
    for rename in cluster.renames.clone() {
        let Some(problem) = unfinished(cluster, rename) else { continue };
        let node = &problem.subject.node;
        cluster.found.retain(|other| other.code != problem.code || other.subject.node != *node);
        cluster.found.push(problem);
    }
}

fn unfinished(
    cluster: &Cluster<'_>,
    OpenRename { from, to, progress, .. }: OpenRename<'_>,
) -> Option<Problem> {
    let name = cluster.scope.cluster.as_ref()?;
    let finish = format!("finish it with {STEP}");
    let mut commands = vec![cluster.plugin(&format!("retry {name}"))];
    let differs = |listed: &NodeName, own: &NodeName| {
        format!(
            "corosync.conf has the name {listed}. The host is still called {own}, and uses /etc/pve/nodes/{own}."
        )
    };
    let (listed, evidence, next) = match progress {
        Progress::NotBegun | Progress::PeersLeft => return None,
        Progress::OnlyListed => {
            commands.push(cluster.plugin(&format!("node rename {to} {from} --in {name}")));
            (to, differs(to, from), format!("{finish}, or undo it with {STEP}"))
        }
        Progress::OnlyOnHost => (from, differs(from, to), finish),
        Progress::FilesLeft => {
            let evidence = format!(
                "The host has its new name. Its guests may still be in /etc/pve/nodes/{from}."
            );
            (to, evidence, finish)
        }
    };
    // The rename cannot go on without the node and its /etc/pve, so their problems come first.
    cluster.running().find(|(member, _)| member.node.name == *listed)?;
    let mut own = cluster.found.iter().filter(|other| other.subject.concerns(listed.as_str()));
    if own
        .any(|other| other.code.effect() == Effect::Files || other.code == Code::HostNameUnresolved)
    {
        return None;
    }
    let headline = format!("The rename of {from} to {to} is unfinished");
    Some(
        Problem::new(Code::NodeRenamed, Subject::node(listed), headline)
            .because(evidence)
            .then_use(next, commands),
    )
}

/// Whether a member uses this directory in /etc/pve/nodes, although the nodelist lacks the name.
pub(super) fn is_directory_in_use(cluster: &Cluster<'_>, name: &NodeName) -> bool {
    let of_rename = |rename: &OpenRename<'_>| match rename.progress {
        Progress::OnlyListed | Progress::FilesLeft => rename.from == name,
        Progress::OnlyOnHost => rename.to == name,
        Progress::NotBegun | Progress::PeersLeft => false,
    };
    let has_host_name =
        |member: &Member<'_>| member.host.is_some_and(|(_, view)| view.hostname == name.as_str());
    cluster.renames.iter().any(of_rename)
        || cluster.members.iter().any(has_host_name)
        || cluster
            .observed
            .current()
            .any(|(_, view)| view.members.len() > 1 && view.hostname == name.as_str())
}
