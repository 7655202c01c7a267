//! An upgrade from the previous release, one component at a time, and the documented downgrade. At every step
//! the cluster stays unchanged and can be changed.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::chart::{self, RELEASE};
use pvecm_e2e::lab::{Lab, Level, Options};
use pvecm_e2e::previous_release::Previous;
use pvecm_e2e::wait::wait_until;
use pvecm_e2e::{binaries, command};
use serde_json::{Value, json};

use crate::install::helm;
use crate::support::{
    CLUSTER, HOSTS, apply, assert_undisturbed, changes, current_conf, get, kubectl, now_ms,
    wait_ready, with_links,
};

const SOON: Duration = Duration::from_secs(60);

/// How long a newly installed component must leave the cluster unchanged.
const IDLE_PERIOD: Duration = Duration::from_secs(15);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn each_component_works_with_the_previous_release() -> Result<()> {
    let previous = Previous::find()?;
    let lab = formed_before(&previous, "previous")?;
    let began = now_ms();
    let package = binaries::package()?;

    lab.operator()?.kill()?;
    helm(&lab, &["upgrade", RELEASE, &chart::folder().display().to_string()])?;
    lab.operator()?.start_installed()?;
    manages(&lab, 11).context("the present operator with previous agents")?;
    assert_undisturbed(&lab, began)?;
    removes_and_adds_a_node(&lab).context("the present operator with previous agents")?;

    let began = now_ms();
    for (host, priority) in HOSTS.into_iter().zip(12..) {
        install(&lab, host, &package)?;
        manages(&lab, priority).with_context(|| format!("the present agent on {host}"))?;
    }

    // Downgrade the agents first, and then the operator. The CRDs stay.
    for host in HOSTS {
        install(&lab, host, &previous.package())?;
    }
    manages(&lab, 19).context("the previous agents are back")?;
    lab.operator()?.kill()?;
    start_before(&lab, &previous)?;
    manages(&lab, 20).context("the previous operator is back")?;
    assert_undisturbed(&lab, began)?;
    removes_and_adds_a_node(&lab).context("the previous operator is back")
}

/// The new defaults would revert the leftovers, and one of those reverts restarts corosync.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_upgrade_with_leftovers_and_default_policies_starts_no_change() -> Result<()> {
    let previous = Previous::find()?;
    let lab = formed_before(&previous, "leftovers")?;
    let mut plain = with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}]));
    plain["spec"] = json!({"nodes": plain["spec"]["nodes"], "links": plain["spec"]["links"]});
    let mut tuned = plain.clone();
    tuned["spec"]["totem"] = json!({"tokenCoefficientMillis": 300, "linkMode": "Active"});
    tuned["spec"]["rollout"] = json!({"maxRisk": "NodeRestart"});
    for spec in [&tuned, &plain] {
        apply(&lab, spec)?;
        wait_ready(&lab, Duration::from_secs(180))?;
    }
    let text = current_conf(&lab)?;
    let count = changes(&lab)?.len();
    ensure!(
        text.contains("token_coefficient: 300") && text.contains("link_mode: active"),
        "{text}"
    );

    let began = now_ms();
    lab.operator()?.kill()?;
    helm(&lab, &["upgrade", RELEASE, &chart::folder().display().to_string()])?;
    lab.operator()?.start_installed()?;
    is_left_alone(&lab).context("the present operator")?;
    HOSTS.iter().try_for_each(|host| install(&lab, host, &binaries::package()?))?;
    // Git applies the file again, which now gets the new defaults.
    apply(&lab, &plain)?;
    is_left_alone(&lab).context("the present agents")?;
    ensure!((current_conf(&lab)?, changes(&lab)?.len()) == (text, count), "a change has started");
    let problems = get(&lab, &["pvecluster", CLUSTER])?["status"]["problems"].to_string();
    ensure!(problems.contains("SettingLeftover"), "no leftover is listed: {problems}");
    assert_undisturbed(&lab, began)
}

/// Checks that the running mix of versions leaves the cluster unchanged, and can then apply a
/// change.
fn manages(lab: &Lab, priority: u8) -> Result<()> {
    is_left_alone(lab)?;
    changes_a_priority(lab, priority)
}

/// Removes and joins a node, which covers far more types of agent actions than changing a link
/// priority.
fn removes_and_adds_a_node(lab: &Lab) -> Result<()> {
    let before = changes(lab)?.len();
    let links = get(lab, &["pvecluster", CLUSTER])?["spec"]["links"].take();
    for nodes in [&HOSTS[..2], &HOSTS[..]] {
        let mut cluster = with_links(&links);
        cluster["spec"]["nodes"] = nodes.iter().map(|name| json!({"name": name})).collect();
        cluster["spec"]["rollout"]["maxRisk"] = json!("NodeRestart");
        apply(lab, &cluster)?;
        wait_ready(lab, Duration::from_secs(120))?;
        let text = lab.host("n1")?.run(&["cat", "/etc/pve/corosync.conf"])?;
        ensure!(text.matches("nodeid:").count() == nodes.len(), "expected {nodes:?} in:\n{text}");
    }
    for change in &changes(lab)?[before..] {
        ensure!(change["status"]["outcome"] == "Succeeded", "{}", change["status"]);
    }
    Ok(())
}

/// Starts a lab with the previous release and forms the sample cluster.
fn formed_before(previous: &Previous, name: &str) -> Result<Lab> {
    let options = Options { level: Level::Bare, ..Options::scenario(name) };
    let lab = Lab::up(options, &mut |_| ())?;
    helm(&lab, &["install", RELEASE, &Previous::chart().display().to_string()])?;
    kubectl(&lab, &["wait", "--for=condition=Established", "crd", "--all", "--timeout=30s"])?;
    lab.operator()?.give_account()?;
    start_before(&lab, previous)?;
    lab.install_previous_agents(previous)?;
    apply(&lab, &prioritised(10))?;
    wait_ready(&lab, Duration::from_secs(120))?;
    HOSTS.iter().try_for_each(|host| runs(&lab, host, &previous.package()))?;
    Ok(lab)
}

/// Starts the previous operator as its own chart configures it.
fn start_before(lab: &Lab, previous: &Previous) -> Result<()> {
    let rendered = chart::objects_of(&Previous::chart(), &[])?;
    lab.operator()?.start_program(&previous.operator(), 0, &rendered)
}

fn prioritised(priority: u8) -> Value {
    with_links(&json!([{"number": 0, "network": "10.50.0.0/24", "priority": priority}]))
}

/// Installs an agent's package on a host, and waits until it runs.
pub fn install(lab: &Lab, host: &str, package: &Path) -> Result<()> {
    lab.put_agent(host, package)?;
    runs(lab, host, package)
}

/// Waits until the agent's process is the binary of this package.
fn runs(lab: &Lab, host: &str, package: &Path) -> Result<()> {
    const PACKAGED: &str =
        r#"dpkg-deb --fsys-tarfile "$0" | tar -xO ./usr/bin/pvecm-agent | sha256sum"#;
    const RUNNING: &str = "sha256sum </proc/$(systemctl show --value -p MainPID pvecm-agent)/exe";
    let expected = command::run(Command::new("sh").args(["-c", PACKAGED]).arg(package))?;
    let host = lab.host(host)?;
    wait_until(SOON, &format!("{} to run on {}", package.display(), host.name()), || {
        let running = host.sh(RUNNING).map_err(|error| format!("{error:#}"))?;
        if running.trim() == expected.trim() { Ok(()) } else { Err(running) }
    })
}

/// Checks that the cluster stays ready, and that nothing is planned or written.
fn is_left_alone(lab: &Lab) -> Result<()> {
    let before = changes(lab)?.len();
    let text = current_conf(lab)?;
    wait_ready(lab, SOON)?;
    // Sleep on purpose: this checks that nothing happens.
    std::thread::sleep(IDLE_PERIOD);
    wait_ready(lab, SOON)?;
    ensure!(changes(lab)?.len() == before, "a change was made");
    ensure!(current_conf(lab)? == text, "the file was changed");
    Ok(())
}

fn changes_a_priority(lab: &Lab, priority: u8) -> Result<()> {
    apply(lab, &prioritised(priority))?;
    wait_ready(lab, SOON)?;
    let text = current_conf(lab)?;
    let expected = format!("knet_link_priority: {priority}");
    ensure!(text.contains(&expected), "{expected} was not applied:\n{text}");
    let all = changes(lab)?;
    let last = all.last().map(|change| &change["status"]["outcome"]);
    ensure!(last.is_some_and(|outcome| outcome == "Succeeded"), "{last:?}");
    Ok(())
}
