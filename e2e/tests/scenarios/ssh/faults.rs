//! `adopt` meets a fault or is killed. It leaves nothing half done, and a second run completes.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::network::Network;
use pvecm_e2e::{Lab, wait_until};

use super::token_watch::{TOKEN_START, without_leaks};
use super::workstation::{expect, lab_with_chart, learn_host_key, unmanaged_cluster};
use crate::adoption::footprint;
use crate::support::{CLUSTER, HOSTS, changes, get, kubectl, now_ms, undisturbed};

const ADOPT: &str = "adopt root@n1 --package pvecm-agent.deb --yes";
const SOON: Duration = Duration::from_secs(90);

/// The first line of each step.
const STEPS: [&str; 8] = [
    "n3: logging in",
    ": checking",
    ": installing",
    ": enrolling",
    ": waiting for the agent",
    "importing",
    "wrote ",
    " applied",
];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_fault_on_one_node_is_named_and_a_second_run_completes() -> Result<()> {
    on_unmanaged_cluster("sshfault", |lab| {
        failed_logins(lab)?;
        wrong_arguments(lab)?;
        // The package's postinst needs a directory there.
        let n3 = lab.host("n3")?;
        n3.sh("touch /etc/pvecm-agent")?;
        let failure = ["n3: failed: cannot install pvecm-agent", "run the command again"];
        expect(lab, ADOPT, 1, &failure)?;
        ensure!(kubectl(lab, &["get", "pveclusters", "-o", "name"])?.is_empty());
        n3.sh("rm /etc/pvecm-agent")?;
        // A name that does not resolve is replaced by the node's address.
        lab.host("w1")?.sh("sed -i '/ n3$/d' /etc/hosts")?;
        let plan = ["n3 (root@10.50.0.3)", "already enrolled (n1, n2)"];
        expect(lab, ADOPT, 0, &plan)?;
        completes(lab)
    })
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_second_run_completes_after_a_kill_at_each_step() -> Result<()> {
    on_unmanaged_cluster("sshkill", |lab| {
        for (index, step) in STEPS.into_iter().enumerate() {
            if index > 0 {
                unmanage(lab)?;
            }
            // Killing the whole process group also breaks the connections.
            kill_at(lab, step, index % 2 == 0)?;
            left_nothing_half_done(lab)?;
            completes(lab).with_context(|| format!("after a kill at `{step}`"))?;
        }
        Ok(())
    })
}

/// Runs `work`, and checks that it neither affects the cluster nor leaks a token.
fn on_unmanaged_cluster(name: &str, work: impl FnOnce(&Lab) -> Result<()>) -> Result<()> {
    let lab = lab_with_chart(name)?;
    unmanaged_cluster(&lab)?;
    let before = footprint(&lab, &HOSTS)?;
    let began = now_ms();
    without_leaks(&lab, || work(&lab))?;
    ensure!(footprint(&lab, &HOSTS)? == before, "a file of corosync has changed");
    undisturbed(&lab, &HOSTS, began)
}

fn failed_logins(lab: &Lab) -> Result<()> {
    let desk = lab.host("w1")?;
    let n2 = lab.host("n2")?;
    let n3 = lab.host("n3")?;
    n3.block_from(&desk, Network::Net0)?;
    is_refused(lab, ADOPT, "n3: failed: cannot reach root@n3")?;
    n3.heal(Network::Net0)?;

    let key = "/etc/ssh/ssh_host_ed25519_key";
    n2.sh(&format!("rm {key}*; ssh-keygen -A; systemctl restart ssh"))?;
    is_refused(lab, ADOPT, "n2: failed: the host key of root@n2 has changed")?;
    desk.sh("ssh-keygen -R n2")?;
    is_refused(lab, ADOPT, "n2: failed: the host key of root@n2 is not known")?;
    learn_host_key(&desk, &n2)?;

    let setting = "/etc/ssh/sshd_config.d/root.conf";
    n3.sh(&format!("echo PermitRootLogin no > {setting}; systemctl restart ssh"))?;
    is_refused(lab, ADOPT, "n3: failed: the login as root@n3 was refused")?;
    n3.sh(&format!("rm {setting}; systemctl restart ssh")).map(drop)
}

fn wrong_arguments(lab: &Lab) -> Result<()> {
    is_refused(
        lab,
        "adopt n1 --package pvecm-agent.deb",
        "n3 (root@n3) Steps install pvecm-agent",
    )?;
    is_refused(lab, "adopt n1 --yes", "with --package FILE")?;
    is_refused(lab, &format!("{ADOPT} localhost"), "w1: failed: it is not in the nodelist")?;
    is_refused(lab, "adopt localhost", "it is not in a cluster")?;
    let closed_port = format!("{ADOPT} --server https://10.49.0.254:1");
    is_refused(lab, &closed_port, "it cannot connect to the server")?;
    lab.host("w1")?.sh("head -c 200 pvecm-agent.deb > short.deb")?;
    is_refused(lab, "adopt n1 --package short.deb --yes", "cannot read the package")
}

fn is_refused(lab: &Lab, arguments: &str, message: &str) -> Result<()> {
    expect(lab, arguments, 1, &[message, "nothing was changed"])?;
    let objects = kubectl(lab, &["get", "pvehosts,pveclusters", "-o", "name"])?;
    ensure!(objects.is_empty(), "{objects} was created");
    for host in lab.hosts() {
        let traces = host.sh("ls -d /usr/bin/pvecm-agent /root/*.yaml 2>/dev/null || true")?;
        ensure!(traces.is_empty(), "{} has {traces}", host.name());
    }
    left_nothing_half_done(lab)
}

/// Waits until every session has ended, and checks for temporary files and broken packages.
fn left_nothing_half_done(lab: &Lab) -> Result<()> {
    let look = "pgrep -ax 'ssh|apt-get|dpkg' || true; pgrep -afx sh || true; \
                find /tmp -name 'pvecm-package*'; dpkg --audit";
    for host in lab.hosts() {
        wait_until(SOON, &format!("{} to be clean", host.name()), || match host.sh(look) {
            Ok(found) if found.is_empty() => Ok(()),
            other => Err(format!("{other:?}")),
        })?;
    }
    Ok(())
}

fn completes(lab: &Lab) -> Result<()> {
    let output = expect(lab, ADOPT, 0, &[&format!("{CLUSTER}: Ready")])?;
    ensure!(!output.contains(TOKEN_START), "a token was printed");
    let rollout = get(lab, &["pvecluster", CLUSTER])?["spec"]["rollout"].take();
    ensure!(rollout["approval"] == "Manual" && changes(lab)?.is_empty(), "{rollout}");
    lab.host("w1")?.run(&["grep", "approval: Manual", &format!("{CLUSTER}.yaml")])?;
    left_nothing_half_done(lab)
}

/// Starts `adopt`, and sends it SIGKILL when it prints `step`.
fn kill_at(lab: &Lab, step: &str, with_children: bool) -> Result<()> {
    let desk = lab.host("w1")?;
    let target = if with_children { "-$$" } else { "$$" };
    // The reader runs on the workstation, so that the signal follows the line at once.
    let script = format!(
        "exec kubectl-pvecm {ADOPT} --verbose > >(while read -r line; do echo \"$line\"; \
         [[ $line == *\"$1\"* ]] && echo killed && kill -KILL -- {target} && break; done) 2>&1"
    );
    let mut command = desk.command(&["setsid", "bash", "-c", &script, "bash", step])?;
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
    let lines = BufReader::new(child.stdout.take().context("no output")?).lines();
    let lines: Vec<_> = lines.collect::<Result<_, _>>()?;
    let status = child.wait()?;
    println!("$ kubectl pvecm {ADOPT}\n{}\n", lines.join("\n"));
    ensure!(status.code().is_none_or(|code| code > 128), "not killed at `{step}`: {status}");
    Ok(())
}

/// Returns to a cluster without agents, as the documentation describes.
fn unmanage(lab: &Lab) -> Result<()> {
    kubectl(lab, &["delete", "pvecluster", CLUSTER])?;
    for host in HOSTS {
        lab.host(host)?.run(&["dpkg", "--purge", "pvecm-agent"])?;
    }
    kubectl(lab, &["delete", "pvehosts", "--all", "--cascade=foreground"])?;
    lab.host("w1")?.run(&["rm", &format!("{CLUSTER}.yaml")]).map(drop)
}
