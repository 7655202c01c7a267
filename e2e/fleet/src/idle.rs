//! Measures what the standalone server and an agent cost while a cluster is idle, by cluster size.

use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Result;
use pvecm_e2e::hosts::interfaces;
use pvecm_e2e::{Host, Lab, Level, Options, server};

use crate::process::Process;
use crate::row;

/// The agents repeat their handshakes with all other nodes in this period.
const PERIOD: Duration = Duration::from_mins(3);
/// The time in which the server returns the memory that forming the cluster has needed.
const SETTLING: Duration = Duration::from_mins(1);
/// An agent tries one login in this time.
const LOGIN_PERIOD: Duration = Duration::from_hours(1);
const SERVER: &str = "pvecm-server-*.service";
const AGENT: &str = "pvecm-agent.service";
/// The two ends of a login are children of these units.
const LOGIN: [&str; 2] = [AGENT, "ssh.service"];

/// The options of `idle`.
#[derive(Debug, Clone, clap::Args)]
pub struct Args {
    /// The sizes of the cluster.
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "3,16",
        value_parser = clap::value_parser!(u8).range(2..=16),
    )]
    hosts: Vec<u8>,
    /// Use the debug package. It builds faster, but its figures are not representative.
    #[arg(long)]
    debug: bool,
}

pub fn measure(args: &Args) -> Result<()> {
    let build = if args.debug { "debug" } else { "release" };
    for &size in &args.hosts {
        let lab = form(size)?;
        row(&format!("{size} hosts, {build} package"), "target", "measured");
        sleep(SETTLING);
        measure_rest(&lab)?;
        measure_login(&lab, size)?;
    }
    Ok(())
}

/// Installs the server on n1, and lets it make a cluster of all hosts.
fn form(size: u8) -> Result<Lab> {
    let options = Options { hosts: size, level: Level::Hosts, ..Options::scenario("bench-idle") };
    let lab = Lab::up(options, &mut |_| ())?;
    lab.on_every_host(interfaces::install)?;
    let first = lab.host("n1")?;
    server::install(&first)?;
    let mut command = "pvecmctl create idle --yes".to_owned();
    for host in lab.hosts() {
        server::allow_login(&first, &host)?;
        command += " root@";
        command += host.name();
    }
    first.sh(&command)?;
    Ok(lab)
}

/// The agent is that of n2, which does not run the server.
fn measure_rest(lab: &Lab) -> Result<()> {
    let first = lab.host("n1")?;
    let second = lab.host("n2")?;
    let server_before = cpu_time(&first, SERVER)?;
    let agent_before = cpu_time(&second, AGENT)?;
    let began = Instant::now();
    sleep(PERIOD);
    let server_used = cpu_time(&first, SERVER)?.saturating_sub(server_before);
    let agent_used = cpu_time(&second, AGENT)?.saturating_sub(agent_before);
    let elapsed = began.elapsed();

    let mut server_memory = 0.0;
    for process in Process::of_units(&first, SERVER)? {
        server_memory += process.memory()?.0;
    }
    let (agent_memory, _) = Process::agent(second)?.memory()?;
    row("server: resident memory", "350 MiB", &format!("{server_memory:.0} MiB"));
    row("server: CPU", "3 %", &format!("{:.2} %", percent(server_used, elapsed)));
    row("agent: resident memory", "25 MiB", &format!("{agent_memory:.1} MiB"));
    row("agent: CPU", "0.5 %", &format!("{:.2} %", percent(agent_used, elapsed)));
    Ok(())
}

/// Logins are too rare to wait for, so `check` makes every node log in to every other. That also
/// repeats the handshakes and measures the links, so the result is an upper bound.
fn measure_login(lab: &Lab, size: u8) -> Result<()> {
    let used = || -> Result<Duration> {
        let hosts = lab.hosts();
        hosts.iter().flat_map(|host| LOGIN.map(|unit| cpu_time(host, unit))).sum()
    };
    let before = used()?;
    lab.host("n1")?.run(&["pvecmctl", "check"])?;
    let pairs = u32::from(size) * u32::from(size - 1);
    let each = used()?.saturating_sub(before) / pairs;
    let share = percent(each, LOGIN_PERIOD);
    row("the hourly login: CPU of both ends", "", &format!("{each:.0?}, or {share:.4} %"));
    Ok(())
}

/// The CPU time of the units' main processes, and of their children that have ended.
fn cpu_time(host: &Host<'_>, units: &str) -> Result<Duration> {
    let processes = Process::of_units(host, units)?;
    let seconds = |process: &Process| process.work().map(|it| it.cpu_secs + it.child_cpu_secs);
    processes.iter().map(seconds).sum::<Result<f64>>().map(Duration::from_secs_f64)
}

fn percent(used: Duration, elapsed: Duration) -> f64 {
    used.div_duration_f64(elapsed) * 100.0
}
