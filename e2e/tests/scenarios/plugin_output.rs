//! The plugin's output for a running cluster.

use std::fs::{self, File, OpenOptions};
use std::os::unix::fs::{OpenOptionsExt as _, symlink};
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use pvecm_e2e::binaries;
use pvecm_e2e::command;
use pvecm_e2e::controlplane::tools::{self, Tool};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;

use crate::approval::plugin;
use crate::support::{CLUSTER, HOSTS, apply_sample, formed, in_lab, wait_ready};

const SOON: Duration = Duration::from_secs(30);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn watch_follows_a_change_and_the_report_has_no_secrets() -> Result<()> {
    let lab = formed("screen")?;
    let admin = lab.control_plane()?.kubeconfig();
    let ask = |words: &[&str]| plugin(&lab, &admin, &[words, &["--namespace", "pve"]].concat());

    let names = ask(&["hosts", CLUSTER, "-o", "name"])?;
    let expected = HOSTS.map(|host| format!("pvehost.pvecm.io/{host}\n")).concat();
    ensure!(names.stdout == expected, "{names:?}");
    println!("{}", ask(&["hosts", "-o", "wide"])?.stdout);
    let names = ask(&["history", CLUSTER, "-o", "name"])?;
    ensure!(names.stdout == format!("pvechange.pvecm.io/{CLUSTER}-1\n"), "{names:?}");

    follows(&lab)?;
    reported(&lab)?;
    completed(&lab)
}

/// Checks that `status --watch` shows each state exactly once while a link is added.
fn follows(lab: &Lab) -> Result<()> {
    let seen = lab.state().join("watched.txt");
    let mut watching = in_lab(lab, binaries::find("kubectl-pvecm")?);
    watching.args(["status", CLUSTER, "--namespace", "pve", "--watch"]);
    watching.env("KUBECONFIG", lab.control_plane()?.kubeconfig());
    let mut watching =
        watching.stdout(File::create(&seen)?).stderr(Stdio::null()).spawn().context("no watch")?;
    let followed = follow(lab, || Ok(fs::read_to_string(&seen)?));
    watching.kill()?;
    watching.wait()?;
    followed
}

fn follow(lab: &Lab, seen: impl Fn() -> Result<String>) -> Result<()> {
    let shown = |what: &str| {
        wait_until(SOON, &format!("`{what}` on the screen"), || {
            let text = seen().map_err(|error| format!("{error:#}"))?;
            if text.contains(what) { Ok(()) } else { Err(text) }
        })
    };
    shown("three-nodes: Ready\n")?;
    apply_sample(lab, "three-nodes-two-links.yaml")?;
    wait_ready(lab, SOON)?;
    shown("0=10.50.0.1 1=10.51.0.1")?;
    let text = seen()?;
    println!("{text}");
    ensure!(text.contains(": Change in progress") && text.contains(", stage 1 of "), "{text}");
    let screens: Vec<_> = text.split("---\n").collect();
    ensure!(screens.windows(2).all(|pair| pair[0] != pair[1]), "shown twice: {text}");
    ensure!(!text.contains('\x1b'), "colours in a pipe: {text}");
    Ok(())
}

fn reported(lab: &Lab) -> Result<()> {
    let admin = lab.control_plane()?.kubeconfig();
    let archive = lab.state().join("report.tar.gz");
    let path = archive.to_string_lossy();
    let report =
        || plugin(lab, &admin, &["report", CLUSTER, "--namespace", "pve", "--output", &path]);
    let output = report()?;
    println!("{}", output.stdout.trim());
    ensure!(output.success() && output.stdout.contains("3 hosts"), "{output:?}");
    let again = report()?;
    ensure!(again.code == 2 && again.stderr.contains("File exists"), "overwritten: {again:?}");

    let dir = lab.state().join("report");
    fs::create_dir(&dir)?;
    command::run(Command::new("tar").arg("-xzf").arg(&archive).arg("-C").arg(&dir))?;
    let text = command::run(Command::new("grep").args(["-r", "."]).arg(&dir))?;
    for part in ["cluster.yaml:", "hosts/n3.yaml:", "changes/three-nodes-1.yaml:", "versions.txt:"]
    {
        ensure!(text.contains(part), "no {part} in the report");
    }
    ensure!(text.contains("reason: ChangeSucceeded"), "no events in the report");
    ensure!(!text.contains("BEGIN AGE"), "a secret in the report");
    Ok(())
}

/// Checks kubectl's shell completion with the plugin and its `completion` script on the PATH.
fn completed(lab: &Lab) -> Result<()> {
    let admin = lab.control_plane()?.kubeconfig();
    let dir = lab.state().join("bin");
    fs::create_dir(&dir)?;
    symlink(tools::path(Tool::Kubectl)?, dir.join("kubectl"))?;
    symlink(binaries::find("kubectl-pvecm")?, dir.join("kubectl-pvecm"))?;
    let program = plugin(lab, &admin, &["completion"])?.stdout;
    let mut options = OpenOptions::new();
    let made = options.write(true).create_new(true).mode(0o755);
    std::io::Write::write_all(
        &mut made.open(dir.join("kubectl_complete-pvecm"))?,
        program.as_bytes(),
    )?;
    let mut shell = in_lab(lab, "kubectl");
    shell.args(["__complete", "pvecm", "-n", "pve", "status", "th"]);
    let path = std::env::var("PATH").unwrap_or_default();
    shell.env("PATH", format!("{}:{path}", dir.display())).env("KUBECONFIG", &admin);
    let offered = command::run(&mut shell)?;
    ensure!(offered.lines().next() == Some(CLUSTER), "offered: {offered}");
    Ok(())
}
