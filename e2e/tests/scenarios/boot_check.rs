//! Before corosync starts, the agent's boot check updates or blocks a host that was off while its
//! cluster changed.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::Host;
use pvecm_e2e::lab::{Lab, Options};
use pvecm_e2e::network::Network;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::removal::{Votes, votes};
use crate::support::{
    CLUSTER, WRITES, apply, cluster_of, formed, get, knet, kubectl, now_ms, record,
    undisturbed_but_for, wait_ready,
};

const LONG: Duration = Duration::from_secs(60);
const PVE: &str = "/etc/pve/corosync.conf";
const DISK: &str = "/etc/corosync/corosync.conf";

/// While n5 is off, n3 and n4 are removed and the link is moved manually. n1 has two votes to keep
/// quorum.
#[test]
fn updates_an_outdated_host_and_blocks_removed_hosts_at_boot() -> Result<()> {
    let lab = Lab::up(Options { hosts: 5, ..Options::scenario("gate") }, &mut |_| ())?;
    let mut spec = cluster_of(&lab, &json!([{"number": 0, "network": "10.50.0.0/24"}]));
    spec["spec"]["nodes"][0]["votes"] = json!(2);
    apply(&lab, &spec)?;
    wait_ready(&lab, 2 * LONG)?;
    trust_each_other(&lab)?;
    pause(&lab)?;
    let [n1, n3, n4, n5] = ["n1", "n3", "n4", "n5"].map(|name| lab.host(name));
    let n1 = n1?;
    let n3 = n3?;
    let n4 = n4?;
    let n5 = n5?;
    let began = now_ms();
    n5.power_off()?;
    wait_votes(&n1, (6, 5))?;
    for (gone, left) in [(&n4, (5, 4)), (&n3, (4, 3))] {
        gone.crash()?;
        wait_votes(&n1, (left.0 + 1, left.1))?;
        edit(&n1, |text| without(text, gone.name()))?;
        wait_votes(&n1, left)?;
    }
    move_link(&lab, &n1)?;

    comes_back(&lab, "with the API server", (4, 4))?;
    n5.power_off()?;
    wait_votes(&n1, (4, 3))?;
    edit(&n1, |text| text.replace("totem {\n", "totem {\n  token: 4000\n"))?;
    lab.control_plane()?.stop_api_server()?;
    comes_back(&lab, "without the API server", (4, 4))?;

    removed_hosts_are_blocked(&lab)?;
    for host in ["n1", "n2"] {
        let lost = record(&lab, host)?.quorum_gaps(began, now_ms());
        ensure!(lost.is_empty(), "{host} lost quorum: {lost:?}");
    }
    lab.control_plane()?.start_api_server()?;
    println!("{}", wait_quorate_reason(&lab, "n4", "Held")?);
    // The boot check blocks only a start with the outdated corosync.conf. corosync must start with
    // a new one, such as from `pvecm add`.
    n4.sh(&format!("echo '# another one' >>{DISK}; systemctl start corosync"))?;
    n4.run(&["systemctl", "is-active", "corosync"]).map(drop)
}

/// Waits until root can log in between all hosts, with keys that only the agents distributed.
pub fn trust_each_other(lab: &Lab) -> Result<()> {
    for host in lab.hosts() {
        wait_until(LONG, "root to log in on every member", || {
            lets_in(lab, &host).map_err(|error| format!("{error:#}"))
        })?;
    }
    Ok(())
}

/// Logs in on every node as Proxmox VE does: with root's key and the host key from /etc/pve.
fn lets_in(lab: &Lab, host: &Host<'_>) -> Result<()> {
    for (n, other) in lab.hosts().iter().enumerate() {
        let name = other.name();
        let script = format!(
            "ssh -o BatchMode=yes -o HostKeyAlias={name} -o GlobalKnownHostsFile=none -o \
             UserKnownHostsFile=/etc/pve/nodes/{name}/ssh_known_hosts root@10.50.0.{} hostname",
            n + 1
        );
        let answer = host.sh(&script)?;
        ensure!(answer.trim() == name, "{} reached {answer} as {name}", host.name());
    }
    Ok(())
}

/// Boots the removed hosts twice while the API server is down. At the first boot, a member tells
/// them of their removal. At the second, no member is reachable, and the stored answer blocks
/// corosync's start.
fn removed_hosts_are_blocked(lab: &Lab) -> Result<()> {
    let n3 = lab.host("n3")?;
    let n4 = lab.host("n4")?;
    let booted = now_ms();
    assert_start_blocked(&[&n3, &n4], "with a survivor in reach")?;
    let staying = ["n1", "n2", "n5"];
    for host in staying {
        lab.host(host)?.cut(Network::Net0)?;
    }
    n3.crash()?;
    n4.crash()?;
    assert_start_blocked(&[&n3, &n4], "with no member in reach")?;
    for host in staying {
        lab.host(host)?.heal(Network::Net0)?;
        undisturbed_but_for(lab, host, booted, &[])?;
    }
    Ok(())
}

/// Shows the failure that the boot check prevents, then a cold start in which no host finds a
/// quorate peer.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn repairs_an_outdated_corosync_and_allows_a_cold_start() -> Result<()> {
    let lab = formed("outrun")?;
    trust_each_other(&lab)?;
    pause(&lab)?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    n3.run(&["systemctl", "mask", "pvecm-agent-gate"])?;
    n3.power_off()?;
    edit(&n1, |text| text.replace("totem {\n", "totem {\n  token: 4000\n"))?;
    n3.boot()?;
    let message = wait_quorate_reason(&lab, "n3", "Outrun")?;
    println!("{message}");
    let expected = "--property=ExecMainStatus,ExecMainCode,ActiveState,Result,ExecStop";
    let state = n3.run(&["systemctl", "show", "corosync", expected])?;
    println!("{state}");
    ensure!(state.contains("ExecMainStatus=0\n"), "{state}");
    let cluster = get(&lab, &["pvecluster", CLUSTER])?;
    ensure!(cluster["status"].to_string().contains("exited because"), "{}", cluster["status"]);
    // Once the boot check's unit is unmasked, the running agent starts the check by itself.
    n3.run(&["systemctl", "unmask", "pvecm-agent-gate"])?;
    wait_votes(&n1, (3, 3))?;
    same_files(&n1, &n3)?;

    for host in lab.hosts() {
        host.crash()?;
    }
    let power = Instant::now();
    for host in lab.hosts() {
        host.power_on()?;
    }
    for host in lab.hosts() {
        wait_votes(&host, (3, 3))?;
    }
    println!("cold start: all hosts joined {:.1} s after power-on", power.elapsed().as_secs_f64());
    Ok(())
}

/// Follows the troubleshooting page for a blocked host that the cluster lists again.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_repeated_check_unblocks_a_host_that_is_listed_again() -> Result<()> {
    let lab = formed("relisted")?;
    trust_each_other(&lab)?;
    pause(&lab)?;
    let n1 = lab.host("n1")?;
    let n3 = lab.host("n3")?;
    let all = n1.run(&["cat", PVE])?;
    n3.power_off()?;
    wait_votes(&n1, (3, 2))?;
    edit(&n1, |text| without(text, "n3"))?;
    wait_votes(&n1, (2, 2))?;
    assert_start_blocked(&[&n3], "removed")?;
    wait_quorate_reason(&lab, "n3", "Held")?;

    let [old, now] = [version(&all)?, version(&n1.run(&["cat", PVE])?)?];
    let [old, now] = [old, now].map(|version| format!("config_version: {version}\n"));
    edit(&n1, |_| all.replace(&old, &now))?;
    wait_votes(&n1, (3, 2))?;
    n3.sh("pvecm-agent gate && systemctl start corosync")?;
    wait_votes(&n1, (3, 3))
}

fn pause(lab: &Lab) -> Result<()> {
    let paused = json!({"spec": {"rollout": {"paused": true}}}).to_string();
    kubectl(lab, &["patch", "pvecluster", CLUSTER, "--type=merge", "-p", &paused]).map(drop)
}

fn wait_votes(host: &Host<'_>, expected: Votes) -> Result<()> {
    wait_until(LONG, &format!("votes {expected:?} on {}", host.name()), || match votes(host) {
        Some(seen) if seen == expected => Ok(()),
        other => Err(format!("{other:?}")),
    })
}

/// Edits corosync.conf as an administrator does: in /etc/pve, with the next version.
fn edit(host: &Host<'_>, change: impl FnOnce(&str) -> String) -> Result<()> {
    let text = host.run(&["cat", PVE])?;
    let version = version(&text)?;
    let next = change(&text).replace(
        &format!("config_version: {version}\n"),
        &format!("config_version: {}\n", version + 1),
    );
    host.write_file(PVE, next.as_bytes(), 0o640)
}

fn version(text: &str) -> Result<u64> {
    let line = text.lines().find_map(|line| line.trim().strip_prefix("config_version: "));
    line.context("no version")?.parse().context("no number")
}

fn without(text: &str, name: &str) -> String {
    let (head, rest) =
        text.split_once(&format!("  node {{\n    name: {name}\n")).unwrap_or((text, ""));
    let tail = rest.split_once("  }\n").map_or("", |(_, tail)| tail);
    format!("{head}{tail}")
}

/// Moves the link without interruption: the new link connects before the old one is removed.
fn move_link(lab: &Lab, n1: &Host<'_>) -> Result<()> {
    let both = |text: &str| {
        let line = |line: &str| match line.trim().strip_prefix("ring0_addr: 10.50.0.") {
            Some(number) => format!("{line}\n    ring1_addr: 10.51.0.{number}\n"),
            None => format!("{line}\n"),
        };
        text.lines().map(line).collect()
    };
    edit(n1, both)?;
    wait_until(LONG, "the new link", || {
        let up = knet(lab, "n1", 1, "connected").map_err(|error| format!("{error:#}"))?;
        if up.contains(&(2, 1)) { Ok(()) } else { Err(format!("{up:?}")) }
    })?;
    edit(n1, |text| {
        let kept = text.split_inclusive('\n').filter(|line| !line.contains("ring0_addr"));
        let text: String = kept.collect();
        text.replace("linknumber: 0\n", "linknumber: 1\n")
    })
}

/// Boots n5 and checks that it joins with one membership change and no reload.
fn comes_back(lab: &Lab, how: &str, all: Votes) -> Result<()> {
    let n1 = lab.host("n1")?;
    let n5 = lab.host("n5")?;
    let from = now_ms();
    let reloads = reloads(&n1)?;
    let power = Instant::now();
    n5.boot()?;
    wait_votes(&n1, all)?;
    println!("{how}: joined {:.1} s after power-on", power.elapsed().as_secs_f64());
    println!("{}", outcome(&n5)?);
    wait_until(LONG, "n5's /etc/pve to be writable", || {
        let wrote = n5.exec(&["sh", "-c", WRITES]);
        let wrote = wrote.map_err(|error| format!("{error:#}"))?;
        if wrote.success() { Ok(()) } else { Err(wrote.stderr) }
    })?;
    same_files(&n1, &n5)?;
    for host in ["n1", "n2"] {
        undisturbed_but_for(lab, host, from, &[&[1, 2, 5]])?;
    }
    ensure!(self::reloads(&n1)? == reloads, "n1 was made to reload");
    ensure!(self::reloads(&n5)? == 0, "n5 was made to reload");
    let kept = n5.run(&["ls", "/var/lib/pvecm-agent/replaced"])?;
    ensure!(kept.contains("corosync.conf."), "{kept}");
    Ok(())
}

fn same_files(one: &Host<'_>, other: &Host<'_>) -> Result<()> {
    let first = one.run(&["cat", PVE])?;
    for (host, path) in [(one, DISK), (other, PVE), (other, DISK)] {
        ensure!(host.run(&["cat", path])? == first, "{path} on {} differs", host.name());
    }
    Ok(())
}

fn reloads(host: &Host<'_>) -> Result<usize> {
    let journal = host.run(&["journalctl", "-b", "-u", "corosync", "-o", "cat"])?;
    Ok(journal.matches("Config reload requested").count())
}

/// Boots the hosts and checks that corosync starts neither at boot nor on request.
pub fn assert_start_blocked(hosts: &[&Host<'_>], how: &str) -> Result<()> {
    let power = Instant::now();
    hosts.iter().try_for_each(|host| host.power_on())?;
    for host in hosts {
        host.wait_until_booted()?;
        println!(
            "{how}: {} is up {:.1} s after power-on",
            host.name(),
            power.elapsed().as_secs_f64()
        );
        println!("{}", outcome(host)?);
        host.run(&["systemctl", "start", "corosync"])?;
        let state = host.exec(&["systemctl", "is-active", "corosync"])?.stdout;
        ensure!(state.trim() == "inactive", "corosync on {} is {state}", host.name());
    }
    Ok(())
}

/// Returns the last result that the boot check logged.
fn outcome(host: &Host<'_>) -> Result<String> {
    let words = "journalctl -b -u pvecm-agent-gate -t pvecm-agent -n 1 -o cat";
    let output = host.run(&words.split(' ').collect::<Vec<_>>())?;
    Ok(output.rsplit_once('=').map(|(_, outcome)| outcome.trim().to_owned()).unwrap_or_default())
}

/// Waits until a host's `Quorate` condition has this reason, and returns its message.
pub(crate) fn wait_quorate_reason(lab: &Lab, host: &str, reason: &str) -> Result<String> {
    wait_until(LONG, &format!("{host} to report {reason}"), || {
        let status = get(lab, &["pvehost", host]).map_err(|error| format!("{error:#}"))?;
        let conditions = status["status"]["conditions"].as_array().cloned().unwrap_or_default();
        let is_it = |c: &&Value| c["type"] == "Quorate" && c["reason"] == reason;
        let found = conditions.iter().find(is_it).map(|c| c["message"].to_string());
        found.ok_or_else(|| json!(conditions).to_string())
    })
}
