//! One cluster of three real hosts with their agents.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_crds::bootstrap::BOOTSTRAP_PATH;
use pvecm_e2e::{Host, Lab, Options, wait_until};

use crate::process::Process;
use crate::release_operator::ReleaseOperator;
use crate::{Args, idle_load, row};

const SAMPLE: &str = "manifests/samples/three-nodes.yaml";

/// Measures the agent, and the operator that has nothing else.
pub fn measure(args: &Args) -> Result<()> {
    let lab = Lab::up(Options::scenario("bench-one"), &mut |_| ())?;
    let operator = ReleaseOperator::new(&lab)?;
    operator.stop()?;
    operator.start(0)?;
    wait_until(Duration::from_secs(60), "the operator", || operator.ask(0, "/ready"))?;
    // A lab's agents beat every two seconds, those of a fleet do not.
    let slower = format!(
        "sed -i 's/^heartbeatSeconds:.*/heartbeatSeconds: {}/' {BOOTSTRAP_PATH}; systemctl restart pvecm-agent",
        args.heartbeat
    );
    lab.hosts().iter().try_for_each(|host| host.sh(&slower).map(|_| ()))?;
    // The very processes that form the cluster are measured, with all that they keep of it.
    let sample = pvecm_e2e::operator::repository().join(SAMPLE);
    kubectl(&lab, &["apply", "-f", &sample.display().to_string()])?;
    kubectl(
        &lab,
        &["wait", "-f", &sample.display().to_string(), "--for=condition=Ready", "--timeout=120s"],
    )?;
    idle_load::wait(&lab, Duration::from_secs(120))?;
    let agent = agent(lab.host("n1")?)?;
    let operator = operator.process()?;
    let (seen, writes) =
        idle_load::watch(&lab, &[&agent, &operator], Duration::from_secs(args.rest))?;
    let [agent_rest, operator_rest] = seen[..] else { return Ok(()) };
    let memory = |(now, most): (f64, f64)| format!("{now:.1} MiB (at most {most:.1})");
    row("operator, 1 cluster: resident", "15 MiB", &memory(operator.memory()?));
    row("operator, 1 cluster: of a core at rest", "", &format!("{:.2} %", operator_rest.cpu));
    row("agent: resident", "12 MiB", &memory(agent.memory()?));
    row("agent: of a core at rest", "0.2 %", &format!("{:.2} %", agent_rest.cpu));
    let started = if agent_rest.started { "some" } else { "none" };
    row("agent: processes started at rest", "none", started);
    row("agent: written to disk at rest", "0 B", &format!("{} B", agent_rest.written));
    row("1 cluster: writes to the API at rest, Leases aside", "0", &writes.unexpected());
    Ok(())
}

/// The agent of a host, through that host's own /proc.
fn agent(host: Host<'_>) -> Result<Process> {
    let unit = host.run(&["systemctl", "show", "--property=MainPID", "--value", "pvecm-agent"])?;
    let pid: u32 = unit.trim().parse().context("systemctl tells no process id")?;
    Ok(Process::new(PathBuf::from(format!("/proc/{}/root/proc/{pid}", host.leader()?))))
}

fn kubectl(lab: &Lab, arguments: &[&str]) -> Result<()> {
    let said = lab.control_plane()?.kubectl(arguments)?;
    ensure!(said.success(), "kubectl {}: {}", arguments.join(" "), said.stderr.trim());
    Ok(())
}
