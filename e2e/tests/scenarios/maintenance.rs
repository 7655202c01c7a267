//! The permission for one node to go down. The administrator's command is a file that the test answers.

mod comeback;
mod failures;
mod real_ceph;
pub mod site;
mod upgrade;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Child;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::{Lab, Options, binaries, wait_until};

use crate::approval::plugin;
use crate::health::{crash, three_nodes};
use crate::qdevice::with_qdevice;
use crate::support::{apply, formed_of, in_lab, now_ms, record, wait_ready};

const SOON: Duration = Duration::from_secs(120);
const FIVE: [&str; 5] = ["n1", "n2", "n3", "n4", "n5"];

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_rolling_reboot_of_five_nodes_survives_interruptions() -> Result<()> {
    let lab = formed_of("rolling", 5)?;
    let turns = tempfile::tempdir()?;
    let began = now_ms();
    let mut each = start_each(&lab, turns.path(), &[])?;
    for name in FIVE {
        let turn = turns.path().join(name);
        let wait_for_turn = || {
            wait_until(SOON, &format!("the turn of {name}"), || {
                turn.exists().then_some(()).ok_or(String::new())
            })
        };
        wait_for_turn()?;
        if name == "n2" {
            lab.operator()?.kill()?;
            lab.operator()?.start()?;
            refused(&lab, "begin n4", "n2 is in maintenance")?;
            refused(&lab, "each --yes -- true", "another run has not ended")?;
        } else if name == "n3" {
            each.kill()?;
            each.wait()?;
            fs::remove_file(&turn)?;
            each = start_each(&lab, turns.path(), &["--resume"])?;
            wait_for_turn()?;
        }
        // The command ends while the node is down.
        lab.host(name)?.power_off()?;
        fs::remove_file(&turn)?;
        lab.host(name)?.boot()?;
    }
    let status =
        wait_until(SOON, "`each` to end", || each.try_wait().ok().flatten().ok_or(String::new()))?;
    ensure!(status.success(), "{status}");
    ensure!(fs::read_to_string(turns.path().join("log"))? == "n1\nn2\nn3\nn3\nn4\nn5\n");
    for name in FIVE {
        let changes = record(&lab, name)?.membership_changes(began, now_ms());
        // A corosync that starts or stops is alone for a moment.
        ensure!(
            changes.iter().all(|it| it.members.len() >= 4 || it.members.len() <= 1),
            "two nodes were down: {changes:?}"
        );
        ensure!(
            changes.iter().any(|it| it.members.len() == 4),
            "{name} saw no reboot: {changes:?}"
        );
    }
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn ceph_a_change_and_a_dead_node_each_keep_a_node_up() -> Result<()> {
    let lab = three_nodes("gate")?;
    let n1 = lab.host("n1")?;
    site::install_recorded_ceph(&n1)?;
    n1.sh("touch ceph/degraded")?;
    refused(&lab, "begin n1 --no-noout", "unsafe to stop osd(s)")?;
    let run = |words: &str| plugin(&lab, &kubeconfig(&lab), &words.split(' ').collect::<Vec<_>>());
    let forced = run("maintenance begin n1 --ignore-ceph --no-noout")?;
    ensure!(forced.success(), "{forced:?}");
    ensure!(run("maintenance end")?.success());
    n1.sh("grep -x 'osd ok-to-stop 2' ceph/asked; rm ceph/degraded; ! grep set-group ceph/asked")?;
    let both = std::thread::scope(|scope| {
        let second = scope.spawn(|| run("maintenance begin n2"));
        [run("maintenance begin n1").ok(), second.join().ok().and_then(Result::ok)]
    });
    ensure!(both.iter().flatten().filter(|it| it.success()).count() == 1, "{both:?}");
    let held = run("link prefer 0 --yes --force-conflicts --timeout 20s")?;
    ensure!(held.code == 1 && held.stdout.contains("no change starts during"), "{held:?}");
    ensure!(run("maintenance end")?.success());
    crate::support::wait_reason(&lab, "Reconciling", "WaitingForApproval")?;
    refused(&lab, "begin n1", "has not ended")?;
    ensure!(run("approve")?.success());
    wait_ready(&lab, SOON)?;
    crash(&lab, "n3")?;
    crate::support::wait_reason(&lab, "Healthy", "NodeOffline")?;
    refused(&lab, "begin n1", "n3 is offline")
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn one_of_two_nodes_may_go_down_only_while_the_qdevice_votes() -> Result<()> {
    let lab = Lab::up(Options { witnesses: 1, ..Options::scenario("gate-pair") }, &mut |_| ())?;
    apply(&lab, &with_qdevice(&lab, &["n1", "n2"], "w1", "Auto")?)?;
    wait_ready(&lab, SOON)?;
    for words in [&["maintenance", "begin", "n1"][..], &["maintenance", "end"]] {
        let output = plugin(&lab, &kubeconfig(&lab), words)?;
        ensure!(output.success(), "{output:?}");
    }
    crash(&lab, "w1")?;
    wait_until(SOON, "the failure to be listed", || {
        match crate::support::condition(&lab, "Healthy") {
            Ok((status, ..)) if status == "False" => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })?;
    refused(&lab, "begin n1", "the cluster has another problem")
}

fn refused(lab: &Lab, words: &str, why: &str) -> Result<()> {
    let words: Vec<&str> = ["maintenance"].into_iter().chain(words.split(' ')).collect();
    let output = plugin(lab, &kubeconfig(lab), &words)?;
    println!("{}", output.stderr);
    ensure!(output.code == 1 && output.stderr.contains(why), "expected `{why}`: {output:?}");
    Ok(())
}

/// The command creates a file with the node's name, and ends when that is gone.
fn start_each(lab: &Lab, turns: &Path, flags: &[&str]) -> Result<Child> {
    let script =
        "echo {} >> log; touch {}; timeout 300 sh -c 'while test -e {}; do sleep 0.1; done'";
    let mut command = in_lab(lab, binaries::find("kubectl-pvecm")?);
    command
        .env("KUBECONFIG", kubeconfig(lab))
        .current_dir(turns)
        .stdin(std::process::Stdio::null());
    command
        .args(["maintenance", "each", "--yes", "--timeout=3m"])
        .args(flags)
        .args(["--", "sh", "-c", script]);
    command.spawn().context("cannot start the plugin")
}

fn kubeconfig(lab: &Lab) -> PathBuf {
    lab.control_plane().map(|it| it.kubeconfig()).unwrap_or_default()
}
