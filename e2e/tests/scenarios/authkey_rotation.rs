//! Authkey rotation keeps quorum, survives killed agents, and leaks no part of a key to objects or
//! logs.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::support::{
    HOSTS, apply, assert_all_followed_or_one_was_late, assert_undisturbed, changes, cmap, formed,
    get, knet, kubectl, now_ms, wait_ready, wait_stalled_with, with_links,
};

/// Long enough for a rollback and a retry.
const SOON: Duration = Duration::from_secs(120);
/// The time limit for reporting a manual edit on a disk.
const REPORT_LIMIT: Duration = Duration::from_secs(15);
const LINKS: &str = r#"[{"number": 0, "network": "10.50.0.0/24"}]"#;

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn rotates_the_authkey_without_leaking_it() -> Result<()> {
    let lab = formed("keys")?;
    let old = one_key(&lab)?;
    let began = now_ms();
    let edited = Instant::now();
    want_generation(&lab, 1)?;
    println!("exchanged and ready {:.1} s after the edit", edited.elapsed().as_secs_f64());
    let new = one_key(&lab)?;
    ensure!(old != new, "the key is still the old one");
    assert_all_followed_or_one_was_late(&lab, began)?;

    for host in HOSTS {
        let found = lab.host(host)?.sh("cd /etc/corosync && stat -c '%a %n' authkey*")?;
        ensure!(found.trim() == "400 authkey", "on {host} there is {found}");
    }
    let cluster = get(&lab, &["pvecluster", "three-nodes"])?;
    let status = &cluster["status"]["authkey"];
    ensure!(status["generation"] == 1, "status.authkey is {status}");
    for host in HOSTS {
        let reported = get(&lab, &["pvehost", host])?["status"]["authkey"].clone();
        ensure!(
            reported["fingerprint"] == status["fingerprint"],
            "{host} says {reported}, not {status}"
        );
        ensure!(reported["generation"] == 1, "{host} says {reported}");
        let running = cmap(&lab, host, "totem.config_version")?;
        let version = &cluster["status"]["configVersion"];
        let runs_it = running.parse::<i64>().is_ok_and(|running| *version == running);
        ensure!(runs_it, "{host} runs {running}, not {version}");
    }
    assert_not_leaked(&lab, &[old, new])?;
    rejoins_after_restart(&lab, "n3")
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn rotation_survives_an_agent_killed_before_the_reload() -> Result<()> {
    let lab = formed("keykill")?;
    for (generation, host) in (1..).zip(HOSTS) {
        let before = one_key(&lab)?;
        let began = now_ms();
        let kill = "set -e; old=$(sha256sum < /etc/corosync/authkey)
            until [ \"$(sha256sum < /etc/corosync/authkey)\" != \"$old\" ]; do :; done
            systemctl kill --signal=KILL pvecm-agent";
        let mut shell = lab.host(host)?.command(&["timeout", "60", "sh", "-c", kill])?;
        let killer = shell.stdin(Stdio::null()).spawn().context("cannot watch the key")?;
        let edited = Instant::now();
        want_generation(&lab, generation)?;
        let status = killer.wait_with_output().context("cannot wait for the kill script")?.status;
        ensure!(status.success(), "the agent of {host} was not killed: {status}");
        let ends = outcomes(&lab)?;
        println!(
            "agent of {host} killed: ready {:.1} s after the edit, changes so far {ends:?}",
            edited.elapsed().as_secs_f64()
        );
        ensure!(one_key(&lab)? != before, "the key is still the old one");
        assert_all_followed_or_one_was_late(&lab, began)?;
    }
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_different_authkey_on_one_disk_blocks_reloads() -> Result<()> {
    let lab = formed("keydrift")?;
    let began = now_ms();
    let n3 = lab.host("n3")?;
    n3.sh("cd /etc/corosync && cp -p authkey kept && head -c 256 /dev/urandom > odd && chmod \
           400 odd && mv odd authkey")?;
    let seen = Instant::now();
    wait_until(REPORT_LIMIT, "n3 to report a different key", || {
        let key = |host| get(&lab, &["pvehost", host]).map(|it| it["status"]["authkey"].clone());
        let keys = key("n1").and_then(|n1| Ok((n1, key("n3")?)));
        let (n1, n3) = keys.map_err(|error| format!("{error:#}"))?;
        if n1["fingerprint"] == n3["fingerprint"] { Err(n3.to_string()) } else { Ok(()) }
    })?;
    println!("the different key was reported after {:.1} s", seen.elapsed().as_secs_f64());
    let priority = json!([{"number": 0, "network": "10.50.0.0/24", "priority": 9}]);
    apply(&lab, &with_links(&priority))?;
    wait_stalled_with(&lab, "AuthkeysDiffer", &["n3"])?;
    n3.sh("cd /etc/corosync && mv kept authkey")?;
    wait_ready(&lab, SOON)?;
    let running = cmap(&lab, "n3", "totem.interface.0.knet_link_priority")?;
    ensure!(running == "9", "the priority is {running}");
    assert_undisturbed(&lab, began)
}

/// Delays every reload by 0.3 s, however busy the machine is. corosync opens the files in uidgid.d
/// before it reads the key, and `open` waits for the holder of a lease.
const DELAY_RELOADS: &str = r#"mkdir -p /etc/corosync/uidgid.d
    systemd-run chrt --rr 1 perl -MFcntl=F_SETLEASE,F_GETLEASE,F_WRLCK,F_UNLCK -e '
        sub pause { select undef, undef, undef, shift }
        @SIG{IO} = "IGNORE";
        open FILE, ">", "/etc/corosync/uidgid.d/empty" or die;
        for (1 .. 100) {
            pause 0.01 until fcntl FILE, F_SETLEASE, F_WRLCK;
            pause 0.01 while fcntl(FILE, F_GETLEASE, 0) == F_WRLCK;
            pause 0.3;
            fcntl FILE, F_SETLEASE, F_UNLCK;
            pause 0.05;
        }'"#;

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_node_that_reloads_late_stays_a_member() -> Result<()> {
    let lab = formed("keylate")?;
    let n1 = lab.host("n1")?;
    n1.sh(DELAY_RELOADS)?;
    // The main thread now switches the key before knet's thread has sent the last messages.
    for host in ["n2", "n3"] {
        lab.host(host)?.sh("pid=$(pidof corosync); core=$(cut -d' ' -f39 /proc/$pid/stat)
            taskset --all-tasks --cpu-list --pid $core $pid && chrt --rr --pid 1 $pid")?;
    }
    // In its first nine seconds, a link has a longer ping timeout (corosync.md 5.5).
    wait_until(SOON, "links with the usual ping timeout", || {
        let is_old = n1.sh("test $(ps -o etimes= -C corosync) -ge 8");
        is_old.map(drop).map_err(|error| format!("{error:#}"))
    })?;
    let began = now_ms();
    let before = link_failures(&lab)?;
    want_generation(&lab, 1)?;

    assert_undisturbed(&lab, began)?;
    let after = link_failures(&lab)?;
    ensure!(before == after, "a link went down: the counts were {before:?}, and are {after:?}");
    n1.sh("journalctl -u corosync | grep 'Unable to decrypt'").context("n1 was never late")?;
    let miss_count = cmap(&lab, "n1", "runtime.config.totem.miss_count_const")?;
    ensure!(miss_count == "5", "miss_count_const is still {miss_count}");
    let interval = cmap(&lab, "n1", "totem.interface.0.knet_ping_interval")?;
    ensure!(interval.is_empty(), "knet_ping_interval is still {interval}");
    Ok(())
}

/// How often each host has marked its link to each peer as down.
fn link_failures(lab: &Lab) -> Result<Vec<Vec<(u32, u64)>>> {
    HOSTS.iter().map(|host| knet(lab, host, 0, "down_count")).collect()
}

/// Edits the spec and waits until the cluster has rotated its authkey to this generation.
fn want_generation(lab: &Lab, generation: i32) -> Result<()> {
    let mut spec = with_links(&serde_json::from_str::<Value>(LINKS)?);
    spec["spec"]["totem"] = json!({"keyGeneration": generation});
    spec["spec"]["rollout"]["maxRisk"] = json!("NodeRestart");
    apply(lab, &spec)?;
    wait_ready(lab, SOON)?;
    let status = get(lab, &["pvecluster", "three-nodes"])?["status"]["authkey"].clone();
    ensure!(status["generation"] == generation, "status.authkey is {status}");
    Ok(())
}

/// A restarted corosync reads the key from disk. If it rejoins, its peers run with that key.
fn rejoins_after_restart(lab: &Lab, host: &str) -> Result<()> {
    let began = Instant::now();
    lab.host(host)?.run(&["systemctl", "restart", "corosync"])?;
    wait_until(SOON, &format!("{host} to rejoin"), || {
        let seen = lab.host(host).and_then(|host| host.exec(&["corosync-quorumtool", "-s"]));
        let seen = seen.map_err(|error| format!("{error:#}"))?.stdout;
        let is = |key: &str, value: &str| {
            seen.lines().any(|line| line.starts_with(key) && line.ends_with(&format!(" {value}")))
        };
        if is("Nodes:", "3") && is("Quorate:", "Yes") { Ok(()) } else { Err(seen) }
    })?;
    println!(
        "corosync on {host} rejoined {:.1} s after its restart",
        began.elapsed().as_secs_f64()
    );
    Ok(())
}

fn outcomes(lab: &Lab) -> Result<BTreeMap<String, usize>> {
    let mut ends = BTreeMap::new();
    for change in changes(lab)? {
        *ends.entry(change["status"]["outcome"].to_string()).or_default() += 1;
    }
    Ok(ends)
}

/// Returns the key that all hosts share, in hexadecimal.
fn one_key(lab: &Lab) -> Result<String> {
    let mut keys = Vec::new();
    for host in HOSTS {
        let hex = lab.host(host)?.sh("od -An -v -tx1 /etc/corosync/authkey | tr -d ' \\n'")?;
        keys.push(hex);
    }
    ensure!(keys[0].len() == 512, "the key has {} digits", keys[0].len());
    ensure!(keys.iter().all(|key| *key == keys[0]), "the hosts have different keys");
    Ok(keys.swap_remove(0))
}

/// Checks that no object or log contains a part of a key in any common encoding.
fn assert_not_leaked(lab: &Lab, keys: &[String]) -> Result<()> {
    let kinds = "pveclusters,pvehosts,pvechanges,events,leases,configmaps";
    let mut places = vec![
        ("the API".to_owned(), kubectl(lab, &["get", kinds, "-A", "-o", "yaml"])?),
        ("the operator's log".to_owned(), std::fs::read_to_string(lab.state().log("operator"))?),
    ];
    for host in HOSTS {
        let journal = lab.host(host)?.sh("journalctl --no-pager -o short-precise")?;
        places.push((format!("the journal of {host}"), journal));
    }
    for (place, text) in places {
        ensure!(text.len() > 200, "{place} is empty");
        let found = keys.iter().flat_map(|key| forms(key)).find(|form| text.contains(form));
        ensure!(found.is_none(), "{place} leaks a part of a key: {found:?}");
    }
    Ok(())
}

/// Returns parts of a key in hexadecimal, in base64 and as a list of numbers.
fn forms(hex: &str) -> Vec<String> {
    let byte = |at: usize| u8::from_str_radix(&hex[2 * at..2 * at + 2], 16).unwrap_or(0);
    let bytes: Vec<u8> = (0..hex.len() / 2).map(byte).collect();
    let list: Vec<String> = bytes.iter().map(u8::to_string).collect();
    // Base64 depends on the key's offset in the enclosing data, so try all three alignments.
    let base64 = (0..3).map(|from| BASE64_STANDARD.encode(&bytes[from..from + 30]));
    let hex = [hex[..32].to_owned(), hex[..32].to_uppercase(), hex[256..288].to_owned()];
    hex.into_iter().chain(base64).chain([list[..12].join(", "), list[..12].join(",")]).collect()
}
