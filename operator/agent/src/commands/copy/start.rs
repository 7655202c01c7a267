//! Does what pve-guests has skipped at this boot, for each guest as soon as it is released.

use std::collections::{BTreeMap, BTreeSet};
use std::process::{Child, Command};
use std::thread;
use std::time::Duration;

use anyhow::{Context as _, Result};
use pvecm_core::pve::outside_copy::hold::Hold;

use crate::host::outside_copy::hold::read_hold;
use crate::ports::Host;

const POLL: Duration = Duration::from_secs(2);
/// A release also brings the backup jobs back. `startall` passes over a guest that one of them has
/// locked, and succeeds.
const ATTEMPTS: u8 = 3;

pub(super) fn start_released(host: &Host) -> Result<()> {
    let node = host.machine.hostname();
    let mut starts = Starts::default();
    let mut pvesh: Option<Child> = None;
    loop {
        // Without quorum, the database may be outdated.
        if let Some(hold) = host.pmxcfs.writable().then(|| read_hold(host).ok()).flatten() {
            let is_idle = pvesh.as_mut().map(Child::try_wait).transpose()? != Some(None);
            let running = host.guests.running_guests().unwrap_or_default();
            let waiting = starts.waiting(&hold, &node, &running);
            if is_idle && waiting.is_empty() && !hold.is_active() {
                return Ok(());
            }
            if is_idle && let Some(ids) = starts.attempt(&waiting) {
                let call = ["--nooutput", "create", "/nodes/localhost/startall", "--vms", &ids];
                pvesh = Some(Command::new("pvesh").args(call).spawn().context("cannot run pvesh")?);
            }
        }
        thread::sleep(POLL);
    }
}

/// How often each guest's start was tried. A guest that has run has no attempt left.
#[derive(Debug, Default)]
struct Starts(BTreeMap<u32, u8>);

impl Starts {
    /// The guests that have not run yet, each with whether a backup has locked it.
    fn waiting(&mut self, hold: &Hold, node: &str, running: &BTreeSet<u32>) -> Vec<(u32, bool)> {
        let mut guests = hold.to_start_on(node);
        guests.retain(|&(id, is_in_backup)| {
            let attempts = self.0.entry(id).or_default();
            // The backup of a stopped virtual machine runs a paused QEMU.
            if running.contains(&id) && !is_in_backup {
                *attempts = ATTEMPTS;
            }
            *attempts < ATTEMPTS
        });
        guests
    }

    /// The list for `startall`. A guest's first attempt ignores the lock, because `startall` removes
    /// that of a backup which no longer runs.
    fn attempt(&mut self, waiting: &[(u32, bool)]) -> Option<String> {
        let mut ids = Vec::new();
        for &(id, is_in_backup) in waiting {
            let attempts = self.0.entry(id).or_default();
            if *attempts == 0 || !is_in_backup {
                *attempts += 1;
                ids.push(id.to_string());
            }
        }
        (!ids.is_empty()).then(|| ids.join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOCKED: &str = "lock: backup\nonboot: 1\n";
    const UNLOCKED: &str = "onboot: 1\n";

    fn is_started(starts: &mut Starts, config: &str, runs: bool) -> bool {
        let files = [("nodes/n1/qemu-server/100.conf".to_owned(), config.to_owned())];
        let running = runs.then_some(100).into_iter().collect();
        let waiting = starts.waiting(&Hold::new(files.into()).unwrap(), "n1", &running);
        starts.attempt(&waiting).is_some()
    }

    #[test]
    fn a_guest_starts_after_the_backup_that_has_locked_it() {
        let mut starts = Starts::default();
        assert!(is_started(&mut starts, LOCKED, true));
        assert!((0..10).all(|_| !is_started(&mut starts, LOCKED, true)));
        assert!(is_started(&mut starts, UNLOCKED, false));
    }

    #[test]
    fn a_guest_that_has_run_or_keeps_failing_stays_off() {
        let mut starts = Starts::default();
        assert!(is_started(&mut starts, UNLOCKED, false));
        assert!(!is_started(&mut starts, UNLOCKED, true));
        assert!(!is_started(&mut starts, UNLOCKED, false));

        let mut starts = Starts::default();
        assert_eq!((0..10).filter(|_| is_started(&mut starts, UNLOCKED, false)).count(), 3);
        assert!(!is_started(&mut Starts::default(), "name: without-onboot\n", false));
    }
}
