//! After a permanent loss of quorum, an administrator declares nodes dead and the survivor
//! recovers.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::Host;
use pvecm_e2e::lab::{Lab, Options};
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::approval::{plugin, wait_approval_request};
use crate::boot_check::trust_each_other;
use crate::full_restart::ask;
use crate::removal::{Votes, of, votes, wait_standalone};
use crate::support::{
    CLUSTER, WRITES, apply, apply_sample, changes, condition, get, kubectl, lab, now_ms, record,
    undisturbed_but_for, wait_ready,
};

/// Includes the 30 s for which a restarted API server denies status writes of changes.
const LONG: Duration = Duration::from_secs(90);
const WHY: [&str; 2] = ["--because", "room 2 burnt down"];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn one_survivor_of_three_recovers_and_the_dead_nodes_rejoin_later() -> Result<()> {
    let lab = lab("recovery")?;
    apply_sample(&lab, "three-nodes.yaml")?;
    wait_ready(&lab, LONG)?;
    trust_each_other(&lab)?;
    let [n1, n2, n3] = ["n1", "n2", "n3"].map(|name| lab.host(name));
    let n1 = n1?;
    let n2 = n2?;
    let n3 = n3?;
    n2.crash()?;
    n3.crash()?;
    wait_votes(&n1, (3, 1))?;
    wait_disconnected(&lab, &["n2", "n3"])?;
    ensure!(!writes(&n1)?, "/etc/pve is writable without quorum");

    switched_on_in_the_middle(&lab, &n1, &n2)?;
    recovers(&lab, &n1)?;
    assert_start_blocked(&lab, &[&n2, &n3])?;

    let back = now_ms();
    for name in ["n2", "n3"] {
        wait_standalone(&lab, name)?;
    }
    undisturbed_but_for(&lab, "n1", back, &[])?;
    for name in ["n2", "n3"] {
        take_back(&lab, name)?;
    }
    wait_until(2 * LONG, "all three to be members again", || match votes(&n1) {
        Some((3, 3)) => Ok(()),
        other => Err(format!("{other:?}, {:?}", condition(&lab, "Ready"))),
    })?;
    wait_ready(&lab, LONG)?;
    let nodes = get(&lab, &["pvecluster", CLUSTER])?["status"]["nodes"].clone();
    println!("{nodes}");
    let ids = nodes.as_array().context("no nodes")?.iter().map(|node| &node["nodeId"]);
    ensure!(ids.eq([&json!(1), &json!(4), &json!(5)]), "{nodes}");
    let lost = record(&lab, "n1")?.quorum_gaps(back, now_ms());
    ensure!(lost.is_empty(), "n1 lost quorum again: {lost:?}");
    Ok(())
}

/// Lets a machine join again that a recovery has removed.
pub(crate) fn take_back(lab: &Lab, name: &str) -> Result<()> {
    ask(lab, &["host", "back", name])?;
    ask(lab, &["node", "add", name, "--yes"]).map(drop)
}

/// n2 boots while the recovery waits for approval. It rejoins, and the recovery must not run.
fn switched_on_in_the_middle(lab: &Lab, n1: &Host<'_>, n2: &Host<'_>) -> Result<()> {
    let admin = lab.control_plane()?.kubeconfig();
    let line = ["--survivors", "n1", "--dead", "n2,n3"];
    let words = [&["recover", CLUSTER][..], &line, &WHY, &["--namespace", "pve"]].concat();
    let piped = plugin(lab, &admin, &words)?;
    println!("{}{}", piped.stdout, piped.stderr);
    ensure!(piped.code == 1 && piped.stderr.contains("--yes-they-are-off n2,n3"), "{piped:?}");
    ensure!(piped.stdout.starts_with("n2, n3 hold 2 of 3 votes: if they run"), "{piped:?}");

    let known = changes(lab)?.len();
    for name in ["n2", "n3"] {
        ask(lab, &[&["host", "dead", name][..], &WHY].concat())?;
    }
    wait_until(LONG, "the plan of the recovery", || {
        let all = changes(lab).map_err(|error| format!("{error:#}"))?;
        let plan = all.get(known).map(|change| change["spec"]["plan"].clone());
        let risk = plan.as_ref().map(|plan| &plan["risk"]);
        if risk == Some(&json!("Recovery")) { Ok(()) } else { Err(format!("{plan:?}")) }
    })?;
    n2.boot()?;
    wait_votes(n1, (3, 2))?;
    // The approval may fail, because the change may have ended already.
    let late = plugin(lab, &admin, &["approve", CLUSTER, "--namespace", "pve"])?;
    println!("{}{}", late.stdout, late.stderr);
    wait_until(LONG, "the recovery to end without starting", || {
        let all = changes(lab).map_err(|error| format!("{error:#}"))?;
        let status = all.get(known).map(|change| change["status"].clone()).unwrap_or_default();
        let is_over = status["outcome"].is_string() && status["outcome"] != "Succeeded";
        if is_over { Ok(()) } else { Err(status.to_string()) }
    })?;
    wait_until(LONG, "Ready to have the reason DeadIsSeen", || {
        let (_, found, output) = condition(lab, "Ready").map_err(|error| format!("{error:#}"))?;
        if found == "DeadIsSeen" { Ok(()) } else { Err(format!("{found}: {output}")) }
    })?;
    let refused = plugin(lab, &admin, &[&words[..], &["--yes-they-are-off", "n2,n3"]].concat())?;
    println!("{}{}", refused.stdout, refused.stderr);
    ensure!(refused.code == 1 && refused.stderr.contains("n2 is not dead"), "{refused:?}");
    ensure!(votes(n1) == Some((3, 2)), "the votes changed: {:?}", votes(n1));
    ensure!(writes(n1)?, "/etc/pve is read-only with n2 back");
    let text = n1.run(&["cat", "/etc/pve/corosync.conf"])?;
    ensure!(text.contains("name: n2") && text.contains("name: n3"), "{text}");
    n2.crash()?;
    wait_votes(n1, (3, 1))?;
    wait_disconnected(lab, &["n2", "n3"])
}

fn recovers(lab: &Lab, n1: &Host<'_>) -> Result<()> {
    let clock = Instant::now();
    let line = ["--survivors", "n1", "--dead", "n2,n3", "--yes-they-are-off", "n2,n3"];
    println!("{}", ask(lab, &[&["recover", CLUSTER][..], &line, &WHY].concat())?);
    wait_votes(n1, (1, 1))?;
    let cluster = get(lab, &["pvecluster", CLUSTER])?;
    let nodes = &cluster["spec"]["nodes"];
    ensure!(nodes.as_array().is_some_and(|it| it.len() == 1), "the spec still has {nodes}");
    let generation = &cluster["metadata"]["generation"];
    let observed = format!("--for=jsonpath={{.status.observedGeneration}}={generation}");
    kubectl(lab, &["wait", "pvecluster", CLUSTER, &observed, "--timeout=60s"])?;
    println!("quorate alone: {:.1} s", clock.elapsed().as_secs_f64());
    // The authkey rotation needs its own approval, because it is riskier than the spec's
    // `maxRisk: Live` allows.
    wait_until(LONG, "the authkey rotation to wait for approval", || {
        let (.., output) = condition(lab, "Reconciling").map_err(|error| format!("{error:#}"))?;
        let is_it = output.contains("Rotate the authkey") && output.contains("approve");
        if is_it { Ok(()) } else { Err(output) }
    })?;
    ask(lab, &["approve", CLUSTER])?;
    wait_until(LONG, "every change to have ended", || {
        let all = changes(lab).map_err(|error| format!("{error:#}"))?;
        let mut outcomes: Vec<_> = all.iter().map(|change| &change["status"]["outcome"]).collect();
        // The edit of the spec replaces a rotation that was planned before it.
        outcomes.retain(|outcome| *outcome != "Superseded");
        let is_done = outcomes.iter().all(|outcome| outcome.is_string())
            && outcomes.ends_with(&[&json!("Succeeded"), &json!("Succeeded")]);
        if is_done { Ok(()) } else { Err(format!("{outcomes:?}")) }
    })?;
    println!("recovered and authkey rotated: {:.1} s", clock.elapsed().as_secs_f64());
    ensure!(writes(n1)?, "/etc/pve is read-only");
    for path in ["/etc/pve/corosync.conf", "/etc/corosync/corosync.conf"] {
        let text = n1.run(&["cat", path])?;
        ensure!(!text.contains("name: n2") && !text.contains("name: n3"), "{path}: {text}");
    }
    Ok(())
}

/// Boots both dead nodes at once without the API server. Together they would have a majority of
/// their old nodelist.
fn assert_start_blocked(lab: &Lab, dead: &[&Host<'_>]) -> Result<()> {
    let began = now_ms();
    lab.control_plane()?.stop_api_server()?;
    dead.iter().try_for_each(|host| host.power_on())?;
    for host in dead {
        host.wait_until_booted()?;
        host.run(&["systemctl", "start", "corosync"])?;
        let state = host.exec(&["systemctl", "is-active", "corosync"])?.stdout;
        ensure!(state.trim() == "inactive", "corosync on {} is {state}", host.name());
    }
    undisturbed_but_for(lab, "n1", began, &[])?;
    lab.control_plane()?.start_api_server()
}

pub(crate) fn writes(host: &Host<'_>) -> Result<bool> {
    let wrote = host.exec(&["sh", "-c", WRITES])?;
    Ok(wrote.success())
}

pub(crate) fn wait_votes(host: &Host<'_>, expected: Votes) -> Result<()> {
    wait_until(LONG, &format!("votes {expected:?} on {}", host.name()), || match votes(host) {
        Some(seen) if seen == expected => Ok(()),
        other => Err(format!("{other:?}")),
    })
}

/// Waits until the operator reports these hosts as disconnected.
pub(crate) fn wait_disconnected(lab: &Lab, names: &[&str]) -> Result<()> {
    wait_until(2 * LONG, &format!("{} to be disconnected", names.join(", ")), || {
        for name in names {
            let host = get(lab, &["pvehost", name]).map_err(|error| format!("{error:#}"))?;
            let all = host["status"]["conditions"].as_array().cloned().unwrap_or_default();
            let is_connected = |c: &Value| c["type"] == "Connected" && c["status"] == "True";
            if all.iter().any(is_connected) {
                return Err(format!("{name} is connected"));
            }
        }
        Ok(())
    })
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn recovers_a_two_node_cluster_that_waits_for_all() -> Result<()> {
    let lab = Lab::up(Options { hosts: 2, ..Options::scenario("twonode") }, &mut |_| ())?;
    apply(&lab, &of(&["n1", "n2"]))?;
    wait_ready(&lab, LONG)?;
    let n1 = lab.host("n1")?;
    let n2 = lab.host("n2")?;
    // Add `two_node` manually. The spec does not manage it, so it stays.
    n1.sh("sed -e 's/^quorum {/quorum {\\n  two_node: 1/' -e 's/config_version: \
           .*/config_version: 90/' /etc/pve/corosync.conf > /etc/pve/corosync.conf.tmp && mv \
           /etc/pve/corosync.conf.tmp /etc/pve/corosync.conf")?;
    let flags =
        |host: &Host<'_>| host.exec(&["corosync-quorumtool", "-s"]).map(|output| output.stdout);
    for host in [&n1, &n2] {
        wait_until(LONG, "two_node to be applied", || {
            let output = flags(host).map_err(|error| format!("{error:#}"))?;
            if output.contains("2Node Quorate WaitForAll") { Ok(()) } else { Err(output) }
        })?;
    }
    wait_ready(&lab, LONG)?;
    n2.crash()?;
    wait_votes(&n1, (2, 1))?;
    ensure!(writes(&n1)?, "n1 has no quorum without n2: {}", flags(&n1)?);
    n1.crash()?;
    n1.boot()?;
    wait_votes(&n1, (2, 1))?;
    ensure!(!writes(&n1)?, "n1 does not wait for n2: {}", flags(&n1)?);
    wait_disconnected(&lab, &["n2"])?;
    wait_until(LONG, "Quorate to be false", || {
        let quorate = condition(&lab, "Quorate").map_err(|error| format!("{error:#}"))?;
        if quorate.0 == "False" { Ok(()) } else { Err(format!("{quorate:?}")) }
    })?;

    let line = ["--survivors", "n1", "--dead", "n2", "--yes-they-are-off", "n2"];
    println!("{}", ask(&lab, &[&["recover", CLUSTER][..], &line, &WHY].concat())?);
    wait_votes(&n1, (1, 1))?;
    wait_until(LONG, "the file without n2 and two_node", || {
        let text = n1.run(&["cat", "/etc/pve/corosync.conf"]).map_err(|e| format!("{e:#}"))?;
        let is_so = !text.contains("name: n2") && !text.contains("two_node");
        if is_so { Ok(()) } else { Err(text) }
    })?;
    ensure!(writes(&n1)?, "/etc/pve is read-only");
    let output = flags(&n1)?;
    ensure!(!output.contains("2Node") && output.contains("Quorate:          Yes"), "{output}");
    dissolve_survivor(&lab)
}

/// The last report of the dead n2 still shows the cluster, which must not block the dissolution.
fn dissolve_survivor(lab: &Lab) -> Result<()> {
    let mut cluster = of(&["n1"]);
    cluster["spec"]["deletionPolicy"] = "Dissolve".into();
    apply(lab, &cluster)?;
    let finalizer = "--for=jsonpath={.metadata.finalizers[0]}=pvecm.io/dissolve";
    kubectl(lab, &["wait", "pvecluster", CLUSTER, finalizer, "--timeout=60s"])?;
    kubectl(lab, &["delete", "pvecluster", CLUSTER, "--wait=false"])?;
    wait_approval_request(lab)?;
    ask(lab, &["approve", CLUSTER])?;
    kubectl(lab, &["wait", "pvecluster", CLUSTER, "--for=delete", "--timeout=60s"])?;
    lab.host("n1")?.sh(&format!("test ! -e /etc/pve/corosync.conf && {WRITES}")).map(drop)
}
