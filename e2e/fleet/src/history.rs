//! Times the writes of pmxcfs with and without the history of /etc/pve, in a large cluster.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::{Host, Lab, Options, wait_until};
use serde_json::json;

use crate::process::Process;
use crate::row;
use crate::sample_cluster::{form, kubectl};

const STORE: &str = "/var/lib/pvecm-agent/history.db";
/// The guests nearly fill it, so that the writes make the agent delete versions.
const BOUND_MIB: u64 = 9;
const ROUNDS: usize = 4;
const WRITES_PER_ROUND: usize = 200;

/// Shell functions that start no process. `write` gives a guest a configuration of 1 KiB.
const FUNCTIONS: &str = r#"exec 9<> <(:)
    write() { printf 'memory: %1016s' "$SRANDOM" > "/etc/pve/local/qemu-server/$1.conf"; }
    pause() { read -r -t "$1" -u 9 || true; }"#;

/// The options of `history`.
#[derive(Debug, Clone, clap::Args)]
pub struct Args {
    /// The number of guests.
    #[arg(long, default_value_t = 5000, value_parser = clap::value_parser!(u16).range(1..=5000))]
    guests: u16,
    /// Use the debug agent. It builds faster, but its figures are not representative.
    #[arg(long)]
    debug: bool,
}

/// Alternates rounds with and without the history, so that both see the same machine.
pub fn measure(args: &Args) -> Result<()> {
    let lab = Lab::up(Options::scenario("bench-history"), &mut |_| ())?;
    form(&lab)?;
    let host = lab.host("n1")?;
    bash(
        &host,
        &format!("for ((id = 100; id < 100 + {}; id++)); do write $id; done", args.guests),
    )?;
    let agent = Process::agent(host)?;
    let mut times = [Vec::new(), Vec::new()];
    for is_on in [false, true].into_iter().cycle().take(2 * ROUNDS) {
        switch(&lab, is_on)?;
        times[usize::from(is_on)].extend(time_writes(&host, args.guests)?);
    }
    let size: u64 = host.run(&["stat", "--format=%s", STORE])?.trim().parse()?;
    for times in &mut times {
        times.sort_unstable();
    }
    let build = if args.debug { "debug" } else { "release" };
    row(
        &format!("{} guests, ten writes a second, {build} agent", args.guests),
        "target",
        "measured",
    );
    for (name, percent) in [("median", 50), ("90th percentile", 90), ("99th percentile", 99)] {
        let [off, on] = times.each_ref().map(|times| f64::from(times[times.len() * percent / 100]));
        let measured =
            format!("{:+.1} % ({off} us without, {on} us with)", 100.0 * (on / off - 1.0));
        row(
            &format!("time of a write, {name}"),
            if percent == 50 { "+5 %" } else { "" },
            &measured,
        );
    }
    let (now, peak) = agent.memory()?;
    row("agent: resident memory", "25 MiB", &format!("{now:.1} MiB (peak {peak:.1})"));
    row("size of the history", &format!("{} KiB", BOUND_MIB << 10), &format!("{} KiB", size >> 10));
    measure_idle(&host, &agent)
}

/// Only the LRM's status file is written, as often as on three nodes.
fn measure_idle(host: &Host<'_>, agent: &Process) -> Result<()> {
    const SECS: u32 = 60;
    bash(host, "pause 5")?;
    let last_write = || host.run(&["stat", "--format=%y", STORE]);
    let before = agent.work()?;
    let written_at = last_write()?;
    bash(
        host,
        &format!(
            "for n in {{1..{}}}; do echo $n > /etc/pve/local/lrm_status; pause 1.5; done",
            SECS * 2 / 3
        ),
    )?;
    let after = agent.work()?;
    let store = if last_write()? == written_at { "not written" } else { "written" };
    row("the history when idle", "not written", store);
    row("agent: all writes when idle", "", &format!("{} B", after.written - before.written));
    let cpu = 100.0 * (after.cpu_secs - before.cpu_secs) / f64::from(SECS);
    row("agent: CPU when idle", "", &format!("{cpu:.2} %"));
    Ok(())
}

pub fn bash(host: &Host<'_>, script: &str) -> Result<String> {
    host.run(&["bash", "-ec", &format!("{FUNCTIONS}\n{script}")])
}

/// The time of each write in microseconds.
fn time_writes(host: &Host<'_>, guests: u16) -> Result<Vec<u32>> {
    let script = format!(
        "for n in {{1..{WRITES_PER_ROUND}}}; do began=${{EPOCHREALTIME/./}}; write $((100 + SRANDOM % {guests})); \
         echo $((${{EPOCHREALTIME/./}} - began)); pause 0.095; done"
    );
    let times: Vec<u32> = bash(host, &script)?.lines().map(str::parse).collect::<Result<_, _>>()?;
    ensure!(times.len() == WRITES_PER_ROUND, "only {} writes were timed", times.len());
    Ok(times)
}

/// Waits until every agent has the setting, and has caught up.
fn switch(lab: &Lab, is_on: bool) -> Result<()> {
    let patch = json!({"spec": {"fileHistory": {"enabled": is_on, "maxSizeMiB": BOUND_MIB}}});
    kubectl(
        lab,
        &["patch", "pvecluster", "three-nodes", "--type=merge", "-p", &patch.to_string()],
    )?;
    for host in lab.hosts() {
        wait_until(Duration::from_secs(60), "the setting", || {
            match host.exec(&["pvecm-agent", "files", "status"]) {
                Ok(status) if status.success() == is_on => Ok(()),
                other => Err(format!("{other:?}")),
            }
        })?;
    }
    Ok(())
}
