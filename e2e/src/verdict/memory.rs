//! Finds an agent that has exceeded its unit's memory limit. A container host does not enforce that limit,
//! and a real host kills the agent.

use anyhow::{Result, ensure};

use crate::lab::Lab;

/// Prints the limit in bytes, and the peak of the agent's process in KiB.
const SCRIPT: &str = "systemctl show --value -p MemoryMax pvecm-agent
    sed -n 's/^VmHWM:[^0-9]*\\([0-9]*\\).*/\\1/p' /proc/$(systemctl show --value -p MainPID pvecm-agent)/status";

pub(super) fn check(lab: &Lab) -> Result<()> {
    for host in lab.hosts() {
        // The host or its agent does not run.
        let Ok(printed) = host.sh(SCRIPT) else { continue };
        let numbers: Vec<u64> = printed.lines().filter_map(|line| line.parse().ok()).collect();
        if let [limit, peak_kib] = numbers[..] {
            let [peak, limit] = [peak_kib >> 10, limit >> 20];
            ensure!(peak < limit, "the agent of {} has used {peak} of {limit} MiB", host.name());
        }
    }
    Ok(())
}
