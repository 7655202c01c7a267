//! Fits each next step to the present state. A step may need quorum, a writable disk, or no change
//! that is running.

use super::view::Cluster;
use crate::conf::Document;
use crate::conf::lint::is_refused;
use crate::reason::code::{Code, Effect};
use crate::reason::{Means, Precondition, Step};
use crate::situation::observed::HostView;
use crate::situation::problem::Problem;

pub(super) fn fit(cluster: &Cluster<'_>, problems: &mut [Problem]) {
    let has_quorum = cluster.main_partition().is_some_and(|main| main.quorate);
    let is_of_disk = |it: &&Problem| matches!(it.code, Code::DiskFull | Code::DiskReadOnly);
    let unwritable: Vec<String> =
        problems.iter().filter(is_of_disk).filter_map(|it| it.subject.node.clone()).collect();
    for problem in problems {
        if has_quorum && has_refused_the_clusters_file(cluster, problem) {
            let correct = "correct /etc/pve/corosync.conf on a node with quorum, and raise its `config_version`";
            problem.set_steps(vec![Step::new(correct, Means::Manual)]);
        }
        let disk = problem.subject.node.as_ref().filter(|node| unwritable.contains(node));
        let precondition = match disk.filter(|_| writes_to_disk(problem.code)) {
            Some(node) => Precondition::WritableDisk(node.clone()),
            None if !has_quorum && needs_quorum(problem.code) => Precondition::Quorum,
            None if cluster.scope.is_changing && may_be_part_of_a_change(problem.code) => {
                Precondition::NoRunningChange
            }
            None => continue,
        };
        problem.require(precondition);
    }
}

fn has_refused_the_clusters_file(cluster: &Cluster<'_>, problem: &Problem) -> bool {
    let has_shared_file = |view: &HostView| {
        let files = view.pmxcfs_file.as_ref().zip(view.disk_file.as_ref());
        let text = view.disk_file.as_ref().and_then(|file| file.text.as_ref());
        files.is_none_or(|(shared, own)| shared.digest == own.digest)
            && text.is_none_or(|text| is_refused(&Document::parse(text.as_bytes())))
    };
    let mut own = cluster.members.iter().filter(|it| problem.subject.concerns(it.name()));
    problem.code == Code::ConfigRefused && own.any(|it| it.view.is_some_and(has_shared_file))
}

/// Whether the step edits /etc/pve, by itself or through a change.
const fn needs_quorum(code: Code) -> bool {
    matches!(
        code,
        Code::SingleLink
            | Code::NoMargin
            | Code::TwoNodeOption
            | Code::ExpectedVotesSet
            | Code::OldTransport
            | Code::TimersTooLong
            | Code::QdeviceNoCertificate
            | Code::GuestChangesLost
            | Code::FileChangesLost
            | Code::FilesDeleted
            | Code::StaleEntry
    )
}

/// Whether the step copies a file, or starts a daemon that writes one.
const fn writes_to_disk(code: Code) -> bool {
    let starts_daemon = matches!(code.effect(), Effect::Absence | Effect::Files | Effect::Vote);
    let edits_file =
        matches!(code, Code::ConfigDiffers | Code::HostNameUnresolved | Code::HostNameWrong);
    (starts_daemon || edits_file) && !matches!(code, Code::DiskFull | Code::DiskReadOnly)
}

/// Whether a stage causes this on purpose, so that the step would work against it.
const fn may_be_part_of_a_change(code: Code) -> bool {
    matches!(
        code,
        Code::CorosyncStopped
            | Code::ConfigDiffers
            | Code::ConfigNotLoaded
            | Code::RunsOldAddresses
            | Code::AuthkeyDiffers
            | Code::PmxcfsStopped
            | Code::PmxcfsLocal
            | Code::QdeviceStopped
            | Code::QdeviceLeftover
            | Code::MembersAddressStale
    )
}
