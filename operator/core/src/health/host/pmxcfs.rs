//! Why /etc/pve does not work on this host, and the disk below it.

use super::corosync::ending;
use super::facts::{DiskSpace, HostFacts, UnitState};
use crate::reason::code::Code;
use crate::situation::problem::Problem;

const MIB: u64 = 1 << 20;
const RESTART: &str = "systemctl restart pve-cluster";
const START: &str = "systemctl reset-failed pve-cluster; systemctl start pve-cluster";

pub(super) fn check(facts: &HostFacts<'_>) -> Vec<Problem> {
    let disk = facts.inspection.disk.and_then(|space| disk(facts, space));
    disk.into_iter().chain(read_only_disk(facts)).chain(daemon(facts)).collect()
}

fn read_only_disk(facts: &HostFacts<'_>) -> Option<Problem> {
    let name = facts.name();
    facts.inspection.is_disk_read_only.then(|| {
        facts
            .problem(Code::DiskReadOnly, format!("The disk of config.db on {name} is read-only"))
            .because("pmxcfs cannot store changes. The kernel makes a file system read-only after an error of it or of its disk.")
            .then(format!(
                "read the error with `journalctl -k -p err` on {name}, and repair the file system of \
                 /var/lib/pve-cluster or replace its disk"
            ))
    })
}

fn daemon(facts: &HostFacts<'_>) -> Option<Problem> {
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

fn not_mounted(facts: &HostFacts<'_>, unit: &UnitState) -> Problem {
    let name = facts.name();
    if unit.cannot_open_database() {
        let problem = facts.problem(
            Code::DatabaseDamaged,
            format!("The database of /etc/pve on {name} is damaged"),
        );
        let next = if facts.config().is_some_and(|config| config.nodes.len() > 1) {
            format!(
                "if the other nodes have quorum, run `mv --backup=numbered \
                 /var/lib/pve-cluster/config.db* /root/ && {START}` on {name}, which fetches their copy"
            )
        } else {
            format!("restore /var/lib/pve-cluster/config.db from a backup of {name}")
        };
        return problem.because("pmxcfs cannot open /var/lib/pve-cluster/config.db.").then(next);
    }
    if facts.inspection.has_files_below_mount {
        let problem = facts
            .problem(Code::MountPointNotEmpty, format!("pmxcfs on {name} cannot mount /etc/pve"));
        let command = format!("mv -T --backup=numbered /etc/pve /root/pve-unmounted && {START}");
        return problem
            .because("The directory has files that were written while it was not mounted.")
            .then_run(&command);
    }
    let problem = facts.problem(Code::PmxcfsStopped, format!("pve-cluster is stopped on {name}"));
    if unit.is_masked {
        return problem
            .because("Its unit is masked.")
            .then_run(&format!("systemctl unmask pve-cluster && {START}"));
    }
    problem.because(ending(unit)).then_run(START)
}

/// The texts have no free space in them, because the status would be written whenever it changes.
fn disk(facts: &HostFacts<'_>, DiskSpace { size, free }: DiskSpace) -> Option<Problem> {
    let name = facts.name();
    let free_up = format!("free space on the file system of /var/lib/pve-cluster on {name}");
    // ext4 keeps up to 16 MiB that it counts as free and gives to no file.
    if free < (size / 100).min(32 * MIB) {
        let problem =
            facts.problem(Code::DiskFull, format!("The disk of config.db on {name} is full"));
        let evidence = format!(
            "pmxcfs cannot store changes, so /etc/pve on {name} becomes outdated and writes hang."
        );
        Some(problem.because(evidence).then(format!("{free_up}, then run `{RESTART}` on {name}")))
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
