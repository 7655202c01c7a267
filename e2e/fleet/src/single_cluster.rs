//! Measures one cluster of three lab hosts with real agents.

use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_crds::bootstrap::BOOTSTRAP_PATH;
use pvecm_e2e::{Lab, Options, wait_until};

use crate::process::Process;
use crate::release_operator::ReleaseOperator;
use crate::{Args, idle_load, row};

const SAMPLE: &str = "manifests/samples/three-nodes.yaml";

/// Measures the agent, and the operator with only this cluster.
pub fn measure(args: &Args) -> Result<()> {
    let lab = Lab::up(Options::scenario("bench-one"), &mut |_| ())?;
    let operator = ReleaseOperator::new(&lab)?;
    operator.stop()?;
    operator.start(0)?;
    wait_until(Duration::from_secs(60), "the operator", || operator.ask(0, "/ready"))?;
    // Replace the lab's two-second heartbeat with the fleet's interval.
    let slower = format!(
        "sed -i 's/^heartbeatSeconds:.*/heartbeatSeconds: {}/' {BOOTSTRAP_PATH}; systemctl \
         restart pvecm-agent",
        args.heartbeat
    );
    lab.hosts().iter().try_for_each(|host| host.sh(&slower).map(|_| ()))?;
    // Measure the same processes that create the cluster, including any memory that they retain
    // from that.
    form(&lab)?;
    idle_load::wait(&lab, Duration::from_secs(120))?;
    let agent = Process::agent(lab.host("n1")?)?;
    let operator = operator.process()?;
    let (loads, writes) =
        idle_load::watch(&lab, &[&agent, &operator], Duration::from_secs(args.rest))?;
    let [agent_load, operator_load] = loads[..] else { return Ok(()) };
    let memory = |(now, peak): (f64, f64)| format!("{now:.1} MiB (peak {peak:.1})");
    row("operator, 1 cluster: resident memory", "15 MiB", &memory(operator.memory()?));
    row("operator, 1 cluster: CPU when idle", "", &format!("{:.2} %", operator_load.cpu));
    row("agent: resident memory", "15 MiB", &memory(agent.memory()?));
    row("agent: CPU when idle", "0.5 %", &format!("{:.2} %", agent_load.cpu));
    let started = if agent_load.started { "some" } else { "none" };
    row("agent: processes started when idle", "none", started);
    row("agent: written to disk when idle", "0 B", &format!("{} B", agent_load.written));
    row("1 cluster: API writes when idle, excluding Leases", "0", &writes.unexpected());
    Ok(())
}

/// Forms the sample cluster.
pub fn form(lab: &Lab) -> Result<()> {
    let sample = pvecm_e2e::operator::repository().join(SAMPLE);
    kubectl(lab, &["apply", "-f", &sample.display().to_string()])?;
    kubectl(
        lab,
        &["wait", "-f", &sample.display().to_string(), "--for=condition=Ready", "--timeout=120s"],
    )
}

/// Runs kubectl and expects it to succeed.
pub fn kubectl(lab: &Lab, arguments: &[&str]) -> Result<()> {
    let output = lab.control_plane()?.kubectl(arguments)?;
    ensure!(output.success(), "kubectl {}: {}", arguments.join(" "), output.stderr.trim());
    Ok(())
}
