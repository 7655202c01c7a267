//! What corosync, pmxcfs and corosync-qdevice need, in the order in which they need it.
//!
//! The first check that fails is the cause. The later ones would only name its symptoms, such as a
//! file that corosync refuses because a name in it is unknown. All run whether the daemon does or not,
//! so a restart does not change the cause. The planner sees only that cause, and so restarts no daemon
//! that cannot start.

use super::facts::{HostFacts, Program};
use super::{corosync, names, pmxcfs, units};
use crate::situation::problem::Problem;

type Check = fn(&HostFacts<'_>) -> Option<Problem>;

const COROSYNC: &[Check] = &[
    // The other facts about a corosync that hangs are old.
    corosync::hang,
    // A node that the cluster has removed needs nothing else.
    corosync::block,
    |facts| units::broken_package(facts, Program::Corosync),
    corosync::mask,
    |facts| pmxcfs::unwritable_disk(facts).filter(|_| facts.inspection.is_disk_shared),
    names::unresolved_ring_names,
    corosync::authkey,
    corosync::refusal,
    corosync::newer_peers,
    corosync::stop,
];

const PMXCFS: &[Check] = &[
    |facts| units::broken_package(facts, Program::Pmxcfs),
    pmxcfs::unwritable_disk,
    names::unresolved_own_name,
    pmxcfs::damaged_database,
    pmxcfs::occupied_mount_point,
    pmxcfs::daemon,
];

/// Its certificate and QNetd are judged with the reports of the other nodes.
const QDEVICE: &[Check] =
    &[|facts| units::broken_package(facts, Program::Qdevice), corosync::ended_qdevice];

pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    let first_failure = |checks: &[Check]| checks.iter().find_map(|check| check(facts));
    [COROSYNC, PMXCFS, QDEVICE].into_iter().filter_map(first_failure).collect()
}
