//! `pvecmctl` on n2, while the server is on n1.

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::Lab;

use crate::support::{CLUSTER, judge, wait_for};
use crate::wording;

const NODES: [&str; 3] = ["n1", "n2", "n3"];
const CTRL_C: &str = r"\003";
const ADD_LINK: &str = "pvecmctl link add 10.51.0.0/24 --interface net1";

/// Runs `$1` on a terminal, and types `$3` once the screen shows `$2`.
const TERMINAL: &str = r#": > screen
shows() { for _ in $(seq 1500); do grep -qF -e "$1" -e 'exit code' screen && break; sleep 0.2; done; }
{ shows "$2"; printf "$3"; shows 'exit code'; } |
    NO_COLOR=1 SHELL=/bin/sh timeout 300 env --default-signal script --quiet --command "trap : INT; $1; echo exit code \$?" /dev/null > screen
cat screen"#;

/// Goes on after a chapter has failed, so that one run shows all failures.
pub fn run(lab: &Lab) -> Result<()> {
    let chapters = [reads, adds_a_link, restores_a_guest, repairs, loses_the_server];
    let failures: Vec<_> = chapters.iter().filter_map(|chapter| chapter(lab).err()).collect();
    ensure!(failures.is_empty(), "{failures:#?}");
    Ok(())
}

/// Runs a line on n2 without a terminal, and checks its exit code and a phrase.
fn expect(lab: &Lab, line: &str, code: i32, phrase: &str) -> Result<String> {
    let script = format!("exec 2>&1; {line}; echo exit code $?");
    check(line, lab.host("n2")?.run(&["sh", "-c", &script])?, code, phrase)
}

/// Like [`expect`] on a terminal, where the keys are typed after the first question.
fn answer(lab: &Lab, line: &str, keys: &str, code: i32, phrase: &str) -> Result<String> {
    let screen = lab.host("n2")?.run(&["sh", "-c", TERMINAL, "sh", line, "[y/N]", keys])?;
    ensure!(screen.contains("[y/N]"), "`{line}` has asked nothing:\n{screen}");
    check(line, screen, code, phrase)
}

fn check(line: &str, output: String, code: i32, phrase: &str) -> Result<String> {
    println!("n2# {line}\n{output}");
    let has_code = output.trim_end().ends_with(&format!("exit code {code}"));
    ensure!(has_code && output.contains(phrase), "`{line}`: expected {code} and `{phrase}`");
    wording::check(&output)?;
    Ok(output)
}

fn reads(lab: &Lab) -> Result<()> {
    let n2 = lab.host("n2")?;
    n2.sh("! command -v kubectl && ! command -v kubectl-pvecm && ! command -v pvecm-server")?;
    // Proxmox VE ignores this file, so an outdated key there goes unnoticed.
    n2.sh(r#"echo "n1 $(cat /etc/ssh/ssh_host_ed25519_key.pub)" > /root/.ssh/known_hosts"#)?;
    expect(lab, "pvecmctl status", 0, "`pvecmctl link add NETWORK")?;
    expect(lab, "pvecmctl restore 200", 2, "`pvecmctl files restore 200`")?;
    expect(lab, "pvecmctl doctor", 0, "checks passed")?;
    expect(lab, "pvecmctl status wrong", 2, &format!("is {CLUSTER}"))?;
    expect(lab, "pvecmctl help link add", 0, "Usage: pvecmctl link add")?;
    expect(lab, "pvecmctl __complete link a", 0, "add\t")?;
    expect(lab, "pvecmctl login 'Anna B' --read-only", 2, "'Anna B'")?;
    expect(lab, "pvecmctl login anna", 0, "https://10.49.0.1:8016/")?;
    expect(lab, r#"pvecmctl explain --reason "it's  \"a\" \$b""#, 1, r#"`it's  "a" $b`"#)?;
    expect(lab, "pvecmctl export > spec.yaml; pvecmctl apply -f spec.yaml", 2, "< spec.yaml")?;
    expect(lab, &format!("pvecmctl plan {CLUSTER} -f - < spec.yaml"), 0, "")?;

    let watch = "pvecmctl status --watch";
    let screen = n2.run(&["sh", "-c", TERMINAL, "sh", watch, CLUSTER, CTRL_C])?;
    check(watch, screen, 130, CLUSTER)?;
    expect(lab, &format!("timeout --foreground 10 {watch}"), 124, CLUSTER)?;
    wait_for(lab, "n1", "! pgrep -f 'status --watc[h]'")
}

fn adds_a_link(lab: &Lab) -> Result<()> {
    answer(lab, ADD_LINK, CTRL_C, 130, "interrupted: nothing was changed")?;
    answer(lab, ADD_LINK, r"n\n", 1, "")?;
    lab.host("n2")?.sh("! grep ring1_addr /etc/pve/corosync.conf")?;
    answer(lab, ADD_LINK, r"y\n", 0, "")?;
    lab.host("n3")?.sh("corosync-cfgtool -s | grep 10.51.0.3")?;
    let add = "pvecmctl node add root@10.49.0.4 --yes";
    expect(lab, add, 1, &format!("{add} --allow-host-edits"))?;
    lab.host("n4")?.sh("! command -v pvecm-agent").map(drop)
}

fn restores_a_guest(lab: &Lab) -> Result<()> {
    let n2 = lab.host("n2")?;
    let file = "/etc/pve/local/qemu-server/200.conf";
    n2.sh(&format!("echo 'cores: 2' > {file}; pvecmctl files log 200; rm {file}"))?;
    answer(lab, "pvecmctl files restore 200", CTRL_C, 130, "")?;
    let output = answer(lab, "pvecmctl files restore 200", r"y\n", 0, "Restored")?;
    n2.sh(&format!("grep 'cores: 2' {file}"))?;
    let undo = output.lines().find_map(|line| line.split_once("To undo that: "));
    answer(lab, undo.context("no step to undo it")?.1, r"y\n", 0, "Restored")?;
    n2.sh(&format!("test ! -e {file}")).map(drop)
}

fn repairs(lab: &Lab) -> Result<()> {
    // The command runs on the damaged node, which has the server's host key only in its history.
    lab.host("n2")?.sh("systemctl stop pve-cluster
        head -c 8192 /dev/urandom > /var/lib/pve-cluster/config.db
        systemctl start pve-cluster || true")?;
    wait_for(lab, "n2", "pvecmctl status | grep 'on n2 is damaged'")?;
    answer(lab, "pvecmctl repair", r"y\ny\n", 0, "Healthy")?;
    judge(lab, &NODES)?;

    // Every access to /etc/pve blocks now.
    lab.host("n2")?.sh("systemctl kill --signal=SIGSTOP pve-cluster")?;
    wait_for(lab, "n3", "pvecmctl status | grep 'on n2 does not answer'")?;
    expect(lab, "timeout --signal=KILL 280 pvecmctl repair --yes", 0, "Healthy")?;
    judge(lab, &NODES)
}

fn loses_the_server(lab: &Lab) -> Result<()> {
    lab.host("n1")?.crash()?;
    let replace = "`apt install /var/lib/pvecm-agent/pvecm-server.deb` and then `pvecmctl adopt`";
    expect(lab, "pvecmctl status", 2, replace)?;
    expect(lab, "pvecmctl login", 2, "the server on n1 at 10.49.0.1 does not answer")?;
    expect(lab, "pvecmctl status --check", 3, "PVECM UNKNOWN")?;
    wait_for(lab, "n2", "mkdir /etc/pve/without-n1")?;
    expect(lab, "pvecmctl files log", 0, "without-n1")?;
    expect(lab, "pvecmctl doctor", 1, "`pvecmctl adopt`").map(drop)
}
