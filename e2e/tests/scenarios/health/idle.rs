//! An idle cluster on a busy machine raises no alarm, and its agents cost little.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::{Host, Lab, wait_until};

use super::{say, three_nodes};
use crate::support::{CLUSTER, HOSTS, assert_no_alarm, get, now_ms};

const PERIOD: Duration = Duration::from_mins(20);
/// The agent reads all configurations of a thousand guests once in this time.
const GUESTS_PERIOD: Duration = Duration::from_secs(200);

/// Each guest has a configuration of 1 KiB, a process with 3 kB of arguments, and three sockets.
const THOUSAND_GUESTS: &str = r#"use Socket;
$^F = 100;
mkdir "/run/qemu-server";
sub put { open my $file, ">", $_[0] or die $!; print $file $_[1]; close $file or die $! }
for my $id (1000 .. 1999) {
    my $devices = "net0: bridge=vmbr7\nscsi0: local:$id/vm-$id-disk-0.raw\n";
    put "/etc/pve/local/qemu-server/$id.conf", '#' . "x" x 950 . "\nonboot: 1\n$devices";
    my $pid = fork // die $!;
    if (!$pid) {
        socket $sockets[$_], AF_UNIX, SOCK_STREAM, 0 for 0 .. 2;
        exec { "sleep" } "x" x 3000 . " /var/run/qemu-server/$id.pid", "infinity";
    }
    put "/run/qemu-server/$id.pid", "$pid\n";
}
sleep;
"#;

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn twenty_minutes_under_cpu_load_raise_no_alarm() -> Result<()> {
    let lab = three_nodes("health-idle")?;
    let burn = format!("systemd-run timeout {} sha256sum /dev/zero", PERIOD.as_secs());
    for host in HOSTS {
        lab.host(host)?.sh(&burn)?;
    }
    let n1 = lab.host("n1")?;
    let began = Instant::now();
    let first_second = now_ms() / 1000 + 30;
    let before = ticks(&n1)?;
    // The last change releases its objects within this time.
    lab.etcd()?.watch_writes(Duration::from_secs(30))?;
    let written = lab.etcd()?.watch_writes(PERIOD)?;
    let per_mille = (ticks(&n1)? - before) * 10 / began.elapsed().as_secs();
    let memory = agent(&n1, "grep -E 'VmRSS|RssAnon' status")?;
    println!("the agent of n1 used {per_mille} thousandths of a core\n{memory}");
    // The period has at most one of the hourly logins, which write nearly all of the lines.
    let journal =
        n1.sh(&format!("journalctl -q --since @{first_second} | grep -v sha256sum || true"))?;
    println!("the journal of n1 has grown by {} lines", journal.lines().count());
    ensure!(journal.lines().count() <= 60, "{journal}");
    assert_only_leases(&written)?;
    assert_nothing_was_sent(&lab)?;
    assert_no_alarm(&lab)
}

/// Only `cargo xtask test --release` has the agent for which the limits of memory and CPU time hold.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_thousand_guests_cost_little() -> Result<()> {
    let lab = three_nodes("health-many")?;
    let n1 = lab.host("n1")?;
    n1.write_file("/root/guests.pl", THOUSAND_GUESTS.as_bytes(), 0o644)?;
    n1.sh("ip link add vmbr7 type bridge
        systemd-run --unit=many-guests --property=TasksMax=infinity perl /root/guests.pl")?;
    wait_until(Duration::from_mins(5), "whatif to name all guests", || {
        let answer = say(&lab, &["whatif", "--lose", "n1"]).map_err(|error| error.to_string())?;
        if answer.contains("guests 1000-1999") { Ok(()) } else { Err(answer) }
    })?;
    // The history and the table of guests catch up within this time.
    lab.etcd()?.watch_writes(Duration::from_secs(60))?;
    let began = Instant::now();
    let before = ticks(&n1)?;
    let written = lab.etcd()?.watch_writes(GUESTS_PERIOD)?;
    let milliseconds = (ticks(&n1)? - before) * 10;
    let per_second = milliseconds.div_ceil(began.elapsed().as_secs());
    let kibibytes: u64 = agent(&n1, "awk '/VmRSS/ {print $2}' status")?.trim().parse()?;
    println!(
        "the agent has {kibibytes} KiB, and used {milliseconds} ms in {:.0?}",
        began.elapsed()
    );
    let host = get(&lab, &["pvehost", "n1"])?;
    let cluster = get(&lab, &["pvecluster", CLUSTER])?;
    // The judge would ask each running guest for its open volumes.
    n1.sh("systemctl stop many-guests")?;
    for (object, most) in [(host, 64_000), (cluster, 8_000)] {
        let bytes = object.to_string().len();
        let kind = &object["kind"];
        println!("{kind} has {bytes} bytes of JSON");
        ensure!(bytes <= most, "{kind} has more than {most} bytes");
    }
    assert_only_leases(&written)?;
    assert_no_alarm(&lab)?;
    let is_release = std::env::var_os("PVECM_RELEASE_OPERATOR").is_some();
    ensure!(!is_release || kibibytes < 30 * 1024, "the agent needs 30 MiB or more");
    ensure!(!is_release || per_second <= 10, "the agent needs more than 1% of a core");
    Ok(())
}

fn assert_only_leases(written: &[String]) -> Result<()> {
    // The API server compacts etcd, and Kubernetes notes that the lab runs no pods.
    let expected = ["leases/", "compact_rev_key", "/registry/deployments/"];
    let others: Vec<_> =
        written.iter().filter(|key| !expected.iter().any(|it| key.contains(it))).collect();
    ensure!(others.is_empty(), "written while idle: {others:?}");
    Ok(())
}

/// Runs a command in the agent's directory in /proc.
fn agent(host: &Host<'_>, command: &str) -> Result<String> {
    host.sh(&format!("cd /proc/$(systemctl show --value -p MainPID pvecm-agent); {command}"))
}

/// The CPU time of the agent and its children, in hundredths of a second.
fn ticks(host: &Host<'_>) -> Result<u64> {
    agent(host, "awk '{print $14 + $15 + $16 + $17}' stat")?.trim().parse().context("no CPU time")
}

fn assert_nothing_was_sent(lab: &Lab) -> Result<()> {
    for host in HOSTS {
        let log = lab.host(host)?.sh("journalctl -u pvecm-agent -o cat")?;
        ensure!(!log.contains("notification"), "{host} sent a notification:\n{log}");
    }
    Ok(())
}
