//! Why /etc/pve does not work on this host, and the disk below it.

use super::facts::{DiskSpace, HostFacts, UnitState};
use crate::reason::STEP;
use crate::reason::code::Code;
use crate::situation::problem::Problem;

const MIB: u64 = 1 << 20;
const RESTART: &str = "systemctl restart pve-cluster";
const START: &str = "systemctl reset-failed pve-cluster; systemctl start pve-cluster";

pub(super) fn unwritable_disk(facts: &HostFacts<'_>) -> Option<Problem> {
    read_only_disk(facts).or_else(|| disk(facts).filter(|it| it.code == Code::DiskFull))
}

pub(super) fn nearly_full_disk(facts: &HostFacts<'_>) -> Option<Problem> {
    disk(facts).filter(|it| it.code == Code::DiskNearlyFull)
}

fn read_only_disk(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    facts.inspection.is_disk_read_only.then(|| {
        facts
            .problem(Code::DiskReadOnly, format!("The disk of config.db on {name} is read-only"))
            .because("pmxcfs cannot store changes. The kernel makes a file system read-only after an error of it or of its disk.")
            .then_use(
                format!(
                    "read the error with {STEP}, and repair the file system of /var/lib/pve-cluster \
                     or replace its disk. Then run {STEP}"
                ),
                ["journalctl -k -p err", RESTART].map(|command| facts.shell(command)),
            )
    })
}

/// A restart does not help on a read-only disk, so the problem says if that is not ruled out.
pub(super) fn daemon(facts: &HostFacts<'_>) -> Option<Problem> {
    let mut problem = daemon_fault(facts)?;
    if facts.inspection.is_mount_unknown {
        problem.evidence += " The agent cannot tell whether /var/lib/pve-cluster is read-only.";
    }
    Some(problem)
}

fn daemon_fault(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    let is_outdated = facts.inspection.has_left_group && facts.state.quorate();
    // A pmxcfs that leaves its group after a failed write stays writable, and the next write hangs.
    // That hang is only a symptom.
    let has_given_up = is_outdated && facts.state.writable;
    if facts.pmxcfs_hangs && !has_given_up {
        let problem =
            facts.problem(Code::PmxcfsHangs, format!("/etc/pve on {name} does not answer"));
        let evidence =
            "Guests keep running, but the web interface and every change on that node wait.";
        return Some(problem.because(evidence).then_run(RESTART));
    }
    if !facts.state.mounted {
        return facts.inspection.pmxcfs_unit.as_ref().map(|unit| not_mounted(facts, unit));
    }
    if facts.inspection.is_in_local_mode {
        let problem =
            facts.problem(Code::PmxcfsLocal, format!("pmxcfs on {name} runs in local mode"));
        let evidence = "It was started with `pmxcfs -l`, and shares no change with the other nodes. \
                        When it joins them again, pmxcfs drops the changes of one side.";
        return Some(problem.because(evidence).then_run(&format!("pkill -x pmxcfs; {START}")));
    }
    is_outdated.then(|| {
        let problem = facts.problem(Code::PmxcfsOutdated, format!("/etc/pve on {name} is outdated"));
        let evidence = "Its pmxcfs no longer follows the cluster. It does that after a failed write, \
                        as when the disk of config.db was full.";
        problem.because(evidence).then_run(RESTART)
    })
}

fn ended_unit<'a>(facts: &HostFacts<'a>) -> Option<&'a UnitState> {
    facts.inspection.pmxcfs_unit.as_ref().filter(|_| !facts.state.mounted && !facts.pmxcfs_hangs)
}

pub(super) fn damaged_database(facts: &HostFacts<'_>) -> Option<Problem> {
    ended_unit(facts).filter(|unit| unit.cannot_open_database())?;
    let name = facts.name();
    let problem = facts
        .problem(Code::DatabaseDamaged, format!("The database of /etc/pve on {name} is damaged"))
        .because("pmxcfs cannot open /var/lib/pve-cluster/config.db.");
    if facts.config().is_none_or(|config| config.nodes.len() < 2) {
        return Some(
            problem.then(format!("restore /var/lib/pve-cluster/config.db from a backup of {name}")),
        );
    }
    let command = format!("mv --backup=numbered /var/lib/pve-cluster/config.db* /root/ && {START}");
    let next = format!("if the other nodes have quorum, run {STEP}, which fetches their copy");
    Some(problem.then_use(next, [facts.shell(&command)]))
}

pub(super) fn occupied_mount_point(facts: &HostFacts<'_>) -> Option<Problem> {
    ended_unit(facts).filter(|_| facts.inspection.has_files_below_mount)?;
    let headline = format!("pmxcfs on {} cannot mount /etc/pve", facts.name());
    Some(
        facts
            .problem(Code::MountPointNotEmpty, headline)
            .because("The directory has files that were written while it was not mounted.")
            .then_run(&format!("mv -T --backup=numbered /etc/pve /root/pve-unmounted && {START}")),
    )
}

fn not_mounted(facts: &HostFacts<'_>, unit: &UnitState) -> Problem {
    let problem =
        facts.problem(Code::PmxcfsStopped, format!("pve-cluster is stopped on {}", facts.name()));
    if unit.is_masked {
        return problem
            .because("Its unit is masked.")
            .then_run(&format!("systemctl unmask pve-cluster && {START}"));
    }
    unit.explain(facts, problem, START)
}

/// The texts have no free space in them, because the status would be written whenever it changes.
fn disk(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    let DiskSpace { size, free } = facts.inspection.disk?;
    let free_up = format!("free space on the file system of /var/lib/pve-cluster on {name}");
    // ext4 keeps up to 16 MiB that it counts as free and gives to no file.
    if free < (size / 100).min(32 * MIB) {
        let problem =
            facts.problem(Code::DiskFull, format!("The disk of config.db on {name} is full"));
        let evidence = format!(
            "pmxcfs cannot store changes, so /etc/pve on {name} becomes outdated and writes hang."
        );
        let next = format!("{free_up}, then run {STEP}");
        Some(problem.because(evidence).then_use(next, [facts.shell(RESTART)]))
    } else if free < (size / 10).min(1024 * MIB) {
        let problem = facts.problem(
            Code::DiskNearlyFull,
            format!("The disk of config.db on {name} is nearly full"),
        );
        let limit = (size / 10).min(1024 * MIB).div_ceil(MIB);
        let evidence = format!(
            "Less than {limit} MiB are free. pmxcfs stops following the cluster once it is full."
        );
        Some(problem.because(evidence).then(free_up))
    } else {
        None
    }
}
