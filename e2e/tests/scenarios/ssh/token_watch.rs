//! Looks for ServiceAccount tokens where they must not be: in processes, logs and files.

use std::collections::BTreeSet;
use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use pvecm_e2e::Lab;

/// The start of every token: `{"alg":` in base64.
pub const TOKEN_START: &str = "eyJhbGciOi";
const SAMPLE_INTERVAL: Duration = Duration::from_millis(25);

/// Runs `work`, which must enrol a host. Meanwhile it samples the arguments and the environment of
/// the hosts' processes. Afterwards it searches their journals and files.
pub fn without_leaks(lab: &Lab, work: impl FnOnce() -> Result<()>) -> Result<()> {
    let hosts = lab.hosts();
    let leaders = hosts.iter().map(pvecm_e2e::Host::leader).collect::<Result<Vec<_>>>()?;
    let is_done = AtomicBool::new(false);
    let seen = thread::scope(|scope| {
        let sampler = scope.spawn(|| sample(&leaders, &is_done));
        let result = work();
        is_done.store(true, Ordering::Relaxed);
        result.and(sampler.join().map_err(|_| anyhow!("the sampler panicked")))
    })?;
    ensure!(seen.iter().any(|it| it.starts_with("pvecm-agent\0enrol\0")), "no enrolment was seen");
    let leaks = seen.iter().filter(|process| process.contains(TOKEN_START)).count();
    ensure!(leaks == 0, "{leaks} processes had a token");
    for host in hosts {
        let name = host.name();
        ensure!(!host.sh("journalctl --all")?.contains(TOKEN_START), "{name} has logged a token");
        let search = format!(
            "grep -rlsD skip {TOKEN_START} /etc /root /run /tmp /var/tmp /var/log /var/lib/pvecm* \
             /dev/shm | sort"
        );
        let expected = if host.exec(&["test", "-e", "/usr/bin/pvecm-agent"])?.success() {
            "/etc/pvecm-agent/bootstrap.yaml\n/var/lib/pvecm-agent/token\n"
        } else {
            ""
        };
        let found = host.sh(&search)?;
        ensure!(found == expected, "{name} has tokens in:\n{found}");
    }
    Ok(())
}

/// Collects the distinct command lines and environments in the hosts' own /proc.
fn sample(leaders: &[i32], is_done: &AtomicBool) -> BTreeSet<String> {
    let mut seen = BTreeSet::new();
    while !is_done.load(Ordering::Relaxed) {
        let lists =
            leaders.iter().filter_map(|it| fs::read_dir(format!("/proc/{it}/root/proc")).ok());
        let entries = lists.flatten().filter_map(Result::ok);
        let processes =
            entries.filter(|it| it.file_name().to_string_lossy().parse::<u32>().is_ok());
        let files =
            processes.flat_map(|it| ["cmdline", "environ"].map(|file| it.path().join(file)));
        let contents = files.filter_map(|file| fs::read(file).ok());
        seen.extend(contents.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()));
        thread::sleep(SAMPLE_INTERVAL);
    }
    seen
}
