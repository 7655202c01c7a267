//! `whatif` and the status say what HA then does, and their steps bring a guest back under HA.
//!
//! These scenarios use only Proxmox's own command lines, so they also run with its real programs.

mod cases;

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use pvecm_crds::problem::Problem;
use pvecm_e2e::network::Network;
use pvecm_e2e::{Host, Lab, ha, wait_until};
use serde_json::Value;

use self::cases::{ALL_IN_MAINTENANCE, Case, FAILED_GUEST, FROZEN, Fate, RULES};
use super::{SLOW, advice, boot, crash, problems, wait_healthy};
use crate::approval::plugin;
use crate::ha_standin::shut_down_for_reboot;
use crate::support::{HOSTS, formed, formed_of, judge, wait_for};

/// The real manager waits two minutes for a lock, and may first have to replace its master.
const RECOVERY: Duration = Duration::from_mins(6);
/// The real manager begins to fence a node after 60 s, and acts every 10 s.
const FENCING_BEGUN_SECONDS: u64 = 80;

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn whatif_follows_the_rules_the_maintenance_mode_and_the_state_error() -> Result<()> {
    let lab = formed_of("recovery-rules", 4)?;
    ha::install(&lab)?;
    let n4 = lab.host("n4")?;
    ha::add_guest(&lab.host("n1")?, cases::RIVAL)?;
    start_guests(&lab, &n4, RULES)?;
    enter_maintenance(&lab, &["n3"])?;
    n4.sh(&format!("pvecm-agent files log {FAILED_GUEST}"))?;
    fail_and_restore(&n4, FAILED_GUEST)?;

    let mut differences = Differences::predict(&lab, "n4", RULES);
    crash(&lab, "n4")?;
    differences.compare_with_ha(&lab)?;
    differences.finish()
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn whatif_promises_nothing_for_a_frozen_guest_or_with_all_nodes_in_maintenance() -> Result<()> {
    let lab = formed("recovery-none")?;
    ha::install(&lab)?;
    let n3 = lab.host("n3")?;
    start_guests(&lab, &n3, FROZEN)?;
    shut_down_for_reboot(&n3)?;
    // Its network namespace would still answer ping.
    Network::ALL.into_iter().try_for_each(|network| n3.cut(network))?;
    let mut frozen = Differences::predict(&lab, "n3", FROZEN);
    frozen.compare_with_ha(&lab)?;
    frozen.note(the_status_names_the_frozen_guest(&lab));

    boot(&lab, "n3")?;
    wait_for(&lab, "n3", &is_running(FROZEN[0].guest))?;
    let warned = a_forgotten_maintenance_mode_is_a_warning(&lab);
    enter_maintenance(&lab, &["n1", "n2"])?;
    let mut without_target = Differences::predict(&lab, "n3", ALL_IN_MAINTENANCE);
    crash(&lab, "n3")?;
    without_target.compare_with_ha(&lab)?;
    without_target.note(warned);
    without_target.note(frozen.finish());
    without_target.finish()
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_step_for_a_restored_guest_in_error_keeps_it_running() -> Result<()> {
    const PROCESS: &str = "cat /run/qemu-server/100.pid";
    let lab = formed("recovery-error")?;
    ha::install(&lab)?;
    let n2 = lab.host("n2")?;
    create_guest(&n2, 100)?;
    n2.sh("ha-manager add vm:100 --max_restart 3 --comment 'the web server'
           ha-manager rules add node-affinity home --nodes n2 --resources vm:100")?;
    wait_for(&lab, "n2", &format!("{}; pvecm-agent files log 100", is_running(100)))?;
    let process = n2.sh(PROCESS)?;
    fail_and_restore(&n2, 100)?;

    advice::follow(&lab, &wait_for_problem(&lab, "HaStateNotReached", "`error`")?)?;
    wait_for(&lab, "n2", "ha-manager status | grep 'vm:100 (n2, started)'")?;
    wait_healthy(&lab)?;
    n2.sh("cd /etc/pve/ha; grep 'resources vm:100' rules.cfg
           grep 'max_restart 3' resources.cfg; grep 'comment the web server' resources.cfg")?;
    judge(&lab, &HOSTS)?;
    n2.sh(&is_running(100))?;
    ensure!(n2.sh(PROCESS)? == process, "the guest was restarted");
    Ok(())
}

fn the_status_names_the_frozen_guest(lab: &Lab) -> Result<()> {
    let evidence = wait_for_problem(lab, "NodeOffline", "freeze")?.evidence;
    let is_named = evidence.contains(&format!("cannot recover guest {}", FROZEN[0].guest));
    ensure!(is_named && !evidence.contains("HA recovers"), "{evidence}");
    Ok(())
}

/// n3 is the last to enter it, so that its guest has nowhere to go.
fn a_forgotten_maintenance_mode_is_a_warning(lab: &Lab) -> Result<()> {
    enter_maintenance(lab, &HOSTS)?;
    let problem = wait_for_problem(lab, "HaMaintenanceMode", "")?;
    ensure!(problem.is_fault(), "it is only a risk: {problem:?}");
    ensure!(problem.next.contains("node-maintenance disable"), "{}", problem.next);
    // The guest would leave for a node that is back before its own.
    lab.host("n1")?.sh(&format!(
        "ha-manager rules add node-affinity home --nodes n3 --strict 1 --resources vm:{}",
        FROZEN[0].guest
    ))?;
    for problem in problems(lab)?.iter().filter(|it| it.code == problem.code) {
        advice::follow(lab, problem)?;
    }
    wait_for_nodes(lab, &HOSTS, "online")?;
    lab.host("n1")?.sh("rm /etc/pve/ha/rules.cfg")?;
    wait_healthy(lab)
}

/// The predictions for the loss of a node, and where they differ from the table or from HA.
struct Differences {
    cases: &'static [Case],
    /// The rows of `whatif`.
    predicted: Vec<Value>,
    found: Vec<String>,
}

impl Differences {
    /// Waits for the predictions of the table. Wrong ones are noted, so that HA is still compared with it.
    fn predict(lab: &Lab, lost: &str, cases: &'static [Case]) -> Self {
        let mut differences = Self { cases, predicted: Vec::new(), found: Vec::new() };
        let agreed = wait_until(SLOW, "the predictions of the table", || {
            differences.predicted = whatif(lab, lost).map_err(|error| format!("{error:#}"))?;
            let check = |case: &Case| case.check_prediction(differences.row(case)).err();
            let wrong: Vec<String> = cases.iter().filter_map(check).collect();
            let all = Value::from(differences.predicted.clone());
            if wrong.is_empty() { Ok(()) } else { Err(format!("{}\nin {all}", wrong.join("\n"))) }
        });
        differences.note(agreed);
        differences
    }

    fn row(&self, case: &Case) -> &Value {
        let has_guest = |row: &&Value| {
            row["guests"].as_array().is_some_and(|ids| ids.contains(&case.guest.into()))
        };
        self.predicted.iter().find(has_guest).unwrap_or(&Value::Null)
    }

    /// Call this once the node is off.
    fn compare_with_ha(&mut self, lab: &Lab) -> Result<()> {
        wait_until_settled(lab, self.cases)?;
        for case in self.cases {
            let nodes = nodes_that_run(lab, case.guest)?;
            println!("{}: runs on {nodes:?} after: {}", case.name, self.row(case)["message"]);
            self.found.extend(case.check_outcome(&nodes).err());
        }
        Ok(())
    }

    fn note(&mut self, result: Result<()>) {
        self.found.extend(result.err().map(|error| format!("{error:#}")));
    }

    fn finish(self) -> Result<()> {
        ensure!(self.found.is_empty(), "{}", self.found.join("\n"));
        Ok(())
    }
}

fn whatif(lab: &Lab, lost: &str) -> Result<Vec<Value>> {
    let arguments = ["whatif", "--lose", lost, "-o", "json"];
    let output = plugin(lab, &lab.control_plane()?.kubeconfig(), &arguments)?;
    let answer: Value = serde_json::from_str(&output.stdout).context(output.stderr)?;
    Ok(answer["failures"][0]["guests"].as_array().cloned().unwrap_or_default())
}

/// Waits until HA has had the time to fence the node, and has done all that it will do for its guests.
fn wait_until_settled(lab: &Lab, cases: &[Case]) -> Result<()> {
    let n1 = lab.host("n1")?;
    let fencing_has_begun = n1.sh("date +%s")?.trim().parse::<u64>()? + FENCING_BEGUN_SECONDS;
    wait_until(RECOVERY, "HA to settle", || {
        let status = ha::manager_status(&n1).map_err(|error| format!("{error:#}"))?;
        let is_settled = |case: &Case| {
            let service = &status["service_status"][format!("vm:{}", case.guest)];
            match service["state"].as_str() {
                Some("started") => nodes_that_run(lab, case.guest).is_ok_and(|it| !it.is_empty()),
                Some("recovery" | "freeze" | "error") | None => true,
                Some(_) => false,
            }
        };
        let is_late = status["timestamp"].as_u64().is_some_and(|at| at >= fencing_has_begun);
        if is_late && cases.iter().all(is_settled) { Ok(()) } else { Err(status.to_string()) }
    })
}

fn nodes_that_run(lab: &Lab, guest: u32) -> Result<Vec<String>> {
    let mut nodes = Vec::new();
    for host in lab.hosts() {
        if host.is_on()? && host.sh(&is_running(guest)).is_ok() {
            nodes.push(host.name().to_owned());
        }
    }
    Ok(nodes)
}

/// A script that is cheaper than the real `qm status`, and needs no configuration.
fn is_running(guest: u32) -> String {
    format!("pid=$(cat /run/qemu-server/{guest}.pid); test -n \"$pid\"; test -d /proc/$pid")
}

/// The guest has no disk and no interface, so every node can start it.
fn create_guest(host: &Host<'_>, guest: u32) -> Result<()> {
    host.sh(&format!("echo 'memory: 32' > /etc/pve/local/qemu-server/{guest}.conf")).map(drop)
}

fn start_guests(lab: &Lab, host: &Host<'_>, cases: &[Case]) -> Result<()> {
    for Case { guest, rule, fate, .. } in cases {
        create_guest(host, *guest)?;
        let start =
            if matches!(fate, Fate::Unmanaged) { "qm start " } else { "ha-manager add vm:" };
        host.sh(&format!("{start}{guest}"))?;
        if let Some((kind, options)) = rule.split_once(' ') {
            let own = format!("--resources vm:{guest}");
            let resources = if options.contains("--resources") { "" } else { &own };
            host.sh(&format!("ha-manager rules add {kind} rule-{guest} {options} {resources}"))?;
        }
    }
    cases.iter().try_for_each(|case| wait_for(lab, host.name(), &is_running(case.guest)))
}

/// Deletes a running guest's configuration until HA has given up on it.
fn fail_and_restore(host: &Host<'_>, guest: u32) -> Result<()> {
    host.sh(&format!("rm /etc/pve/local/qemu-server/{guest}.conf"))?;
    // `ha-manager status` calls a guest without a configuration `not found`, whatever its state.
    wait_until(SLOW, "HA to give up on the guest", || {
        let status = ha::manager_status(host).map_err(|error| format!("{error:#}"))?;
        let service = &status["service_status"][format!("vm:{guest}")];
        if service["state"] == "error" { Ok(()) } else { Err(service.to_string()) }
    })?;
    println!("{}", host.sh(&format!("pvecmctl files restore {guest} --yes"))?);
    host.sh(&is_running(guest)).map(drop)
}

fn enter_maintenance(lab: &Lab, nodes: &[&str]) -> Result<()> {
    for node in nodes {
        lab.host("n1")?.sh(&format!("ha-manager crm-command node-maintenance enable {node}"))?;
        wait_for_nodes(lab, &[node], "maintenance")?;
    }
    Ok(())
}

fn wait_for_nodes(lab: &Lab, nodes: &[&str], state: &str) -> Result<()> {
    let n1 = lab.host("n1")?;
    wait_until(SLOW, &format!("HA to list {nodes:?} as {state}"), || {
        let status = ha::manager_status(&n1).map_err(|error| format!("{error:#}"))?;
        let is_reached = nodes.iter().all(|node| status["node_status"][node] == state);
        if is_reached { Ok(()) } else { Err(status.to_string()) }
    })
}

/// Waits for a problem with this code that has these words in its evidence.
fn wait_for_problem(lab: &Lab, code: &str, words: &str) -> Result<Problem> {
    let problem = wait_until(SLOW, &format!("{code} with `{words}`"), || {
        let listed = problems(lab).map_err(|error| format!("{error:#}"))?;
        let found = listed.iter().find(|it| it.code == code && it.evidence.contains(words));
        found.cloned().ok_or_else(|| format!("{listed:?}"))
    })?;
    println!("{}. {} Next: {}", problem.headline, problem.evidence, problem.next);
    Ok(problem)
}
