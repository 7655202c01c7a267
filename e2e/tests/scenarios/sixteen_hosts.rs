//! A large cluster forms and moves like a small one.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::Host;
use pvecm_e2e::lab::{Lab, Options};
use pvecm_e2e::network::Network;
use serde_json::json;

use crate::support::{
    apply, assert_undisturbed, changes, cluster_of, current_conf, now_ms, record, wait_ready,
};

const DEADLINE: Duration = Duration::from_secs(300);

/// The agent's sandbox can write here.
const STARTED: &str = "/run/started-by-agent";

/// Wraps the network tools that are installed, so that each start by the agent is logged to `$1`.
/// corosync is wrapped too. The agent checks every file with it, which shows that the log works.
const WRAP: &str = r#"mkdir /opt/wrapped
    for name in ping arping ip corosync; do
        path=$(command -v $name) || continue
        cp "$path" /opt/wrapped/$name
        rm "$path"
        cat >"$path" <<END
#!/bin/sh
if grep -q pvecm-agent.service /proc/self/cgroup; then echo $name >>$1; fi
exec /opt/wrapped/$name "\$@"
END
        chmod 755 "$path"
    done"#;

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn sixteen_hosts_form_and_move_without_losing_quorum() -> Result<()> {
    let lab = Lab::up(Options { hosts: 16, ..Options::scenario("sixteen") }, &mut |_| ())?;
    for host in lab.hosts() {
        host.run(&["sh", "-ec", WRAP, "sh", STARTED])?;
    }
    println!("16 hosts formed a cluster: {:.1} s", use_network(&lab, Network::Net0)?);
    let formed = now_ms();
    println!("16 hosts moved to another subnet: {:.1} s", use_network(&lab, Network::Net2)?);

    // This comes first, because a rolled-back formation also shows as a loss of quorum.
    for change in changes(&lab)? {
        ensure!(change["status"]["outcome"] == "Succeeded", "a change ended: {}", change["status"]);
    }
    assert_undisturbed(&lab, formed)?;
    let conf = current_conf(&lab)?;
    ensure!(conf.matches("_addr: ").count() == 16, "not one address per node in\n{conf}");
    for host in lab.hosts() {
        let expected = format!("ring0_addr: {}\n", host.address(Network::Net2));
        ensure!(conf.contains(&expected), "no {expected} in\n{conf}");
        assert_quorate_since_its_start(&lab, host.name())?;
        assert_no_network_tool_was_started(&host)?;
        assert_mtu_discovery_was_paused(&host)?;
    }
    Ok(())
}

/// Puts the only link into this network. Returns the seconds until the cluster is ready.
fn use_network(lab: &Lab, network: Network) -> Result<f64> {
    let links = json!([{"number": 0, "network": network.address(0) + "/24"}]);
    let mut cluster = cluster_of(lab, &links);
    // Use the default timeout, as an administrator would.
    cluster["spec"]["rollout"] = json!({});
    apply(lab, &cluster)?;
    Ok(wait_ready(lab, DEADLINE)?.as_secs_f64())
}

fn assert_quorate_since_its_start(lab: &Lab, host: &str) -> Result<()> {
    let record = record(lab, host)?;
    let first =
        record.first_quorate_after(0).with_context(|| format!("{host} never had quorum"))?;
    record.assert_quorate_throughout(host, first, now_ms())
}

/// The move removes two links. Without a pause corosync stalls only in some runs, so this reads
/// knet's log.
fn assert_mtu_discovery_was_paused(host: &Host<'_>) -> Result<()> {
    let log =
        host.sh("journalctl -u corosync -o cat | grep -o 'MTU manually set to: .*' | uniq")?;
    let values: Vec<&str> = log.lines().filter_map(|line| line.rsplit(' ').next()).collect();
    ensure!(values == ["0", "576", "0", "576", "0"], "knet_mtu on {}: {values:?}", host.name());
    Ok(())
}

fn assert_no_network_tool_was_started(host: &Host<'_>) -> Result<()> {
    let log = host.run(&["cat", STARTED])?;
    let started: BTreeSet<&str> = log.lines().collect();
    ensure!(started == ["corosync"].into(), "the agent on {} started {started:?}", host.name());
    Ok(())
}
