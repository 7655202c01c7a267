//! The machines from before a rebuild: old system disks that run, and nodes that are still missing.

use super::facts::HostFacts;
use crate::reason::code::Code;
use crate::reason::{Means, STEP};
use crate::situation::problem::{Problem, Subject, listed};

/// The problem of a host that is such a disk itself.
pub(super) fn own_disk(facts: &HostFacts<'_>) -> Option<Problem> {
    let peers = Some(&facts.sightings?.rebuilt_peers).filter(|peers| !peers.is_empty())?;
    let headline = format!("This is the old system disk of {}", facts.name());
    let evidence = format!(
        "The cluster was rebuilt: {} has a new SSH host key and the restored certificate authority, \
         and is not in this membership. This disk can start guests a second time.",
        listed(peers.first())
    );
    let next = "switch this machine off, and wipe or remove this disk. Do not enrol it, and copy no key to it";
    Some(facts.problem(Code::OldSystemDisk, headline).because(evidence).then(next))
}

/// Every member finds the same, so the subject has the other node as its component.
pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    let Some(sightings) = facts.sightings else { return Vec::new() };
    let mut found = Vec::new();
    for (node, address) in &sightings.old_disks {
        let headline = format!("The old system disk of {node} is running");
        let evidence = format!(
            "The machine at {address} has the SSH host key that {node} had before the rebuild. Old \
             disks can have quorum together or with the QDevice, and then start guests a second time."
        );
        let next = format!("switch the machine at {address} off, and wipe or remove that disk");
        let problem = Problem::new(Code::OldSystemDisk, Subject::default().part(node), headline);
        found.push(problem.because(evidence).then(next));
    }
    // This takes the place of the cluster's problem with the same subject, which advises a deletion.
    for node in &sightings.left_out {
        let headline = format!("{node} has not joined the rebuilt cluster");
        let problem =
            Problem::new(Code::LeftoverDirectory, Subject::default().part(node), headline);
        let next = format!("reinstall Proxmox VE as {node}, and run {STEP}");
        found.push(
            problem
                .because(format!(
                    "/etc/pve/nodes/{node} keeps its guests' configurations until then."
                ))
                .then_use(next, [Means::command(format!("node add root@{node}"))]),
        );
    }
    found
}
