//! While an administrator has declared a host temporarily absent (away), the other members apply
//! the changes that do not need it. The host catches up when it returns.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use pvecm_e2e::lab::Lab;
use pvecm_e2e::wait::wait_until;
use serde_json::{Value, json};

use crate::full_restart::ask;
use crate::removal::votes;
use crate::support::{
    CLUSTER, apply, changes, cmap, condition, formed, get, now_ms, record, undisturbed_but_for,
    wait_ready, wait_stalled_with, with_links,
};

/// Includes the 30 s for which a restarted API server denies status writes of changes.
const LONG: Duration = Duration::from_secs(90);
const PRESENT: [&str; 2] = ["n1", "n2"];
const FILE: &str = "/etc/corosync/corosync.conf";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn moves_a_link_while_a_host_is_away_and_defers_vote_changes() -> Result<()> {
    let lab = formed("away")?;
    send_away(&lab)?;
    wait_ready(&lab, LONG)?;
    // The host counts as present while its agent is connected or its corosync is a member.
    plugin_shows(&lab, "n3 is declared away (new board), but is online")?;
    lab.host("n3")?.run(&["systemctl", "stop", "pvecm-agent"])?;
    wait_disconnected(&lab)?;
    let moved = with_links(&json!([{"number": 0, "network": "10.52.0.0/24"}]));
    apply(&lab, &moved)?;
    wait_stalled_with(&lab, "HostNotConnected", &["has it in the membership"])?;
    ensure!(
        changes(&lab)?.len() == ended(&lab)?,
        "a change was created while n3 was still a member"
    );

    lab.host("n3")?.crash()?;
    let off = now_ms();
    let clock = Instant::now();
    moved_without_n3(&lab, "10.52.0.0/24")?;
    println!("moved without n3 {:.1} s after it lost power", clock.elapsed().as_secs_f64());
    for host in PRESENT {
        undisturbed_but_for(&lab, host, off, &[&[1, 2]])?;
        let file = lab.host(host)?.run(&["cat", FILE])?;
        for address in ["10.52.0.1", "10.52.0.2", "10.52.0.3"] {
            ensure!(file.contains(&format!("ring0_addr: {address}\n")), "{host}: {file}");
        }
    }
    plugin_shows(&lab, "n3 is declared away (new board)")?;

    let mut votes = moved.clone();
    votes["spec"]["nodes"][0]["votes"] = json!(2);
    apply(&lab, &votes)?;
    let message = wait_stalled_with(&lab, "HostAway", &["n3 (new board)"])?;
    println!("{message}");
    votes["spec"]["nodes"][0]["votes"] = json!(1);
    apply(&lab, &votes)?;

    // The link has moved, so n3 cannot reach its peers with its old configuration.
    let back = now_ms();
    lab.host("n3")?.boot()?;
    returns(&lab, back)?;
    ask(&lab, &["host", "back", "n3"])?;
    let object = get(&lab, &["pvehost", "n3"])?;
    ensure!(object["spec"]["absence"].is_null(), "{}", object["spec"]);
    wait_ready(&lab, LONG).map(|_| ())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_away_host_catches_up_with_a_token_change_without_the_api_server() -> Result<()> {
    let lab = formed("awaytoken")?;
    send_away(&lab)?;
    lab.host("n3")?.crash()?;
    is_away(&lab)?;
    let off = now_ms();
    let mut slower = with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}]));
    slower["spec"]["totem"] = json!({"tokenMillis": 5000});
    let known = changes(&lab)?.len();
    apply(&lab, &slower)?;
    succeeded(&lab, known)?;
    for host in PRESENT {
        undisturbed_but_for(&lab, host, off, &[])?;
        ensure!(cmap(&lab, host, "runtime.config.totem.token")? == "5125", "{host}");
    }
    lab.control_plane()?.stop_api_server()?;
    let back = now_ms();
    lab.host("n3")?.boot()?;
    wait_until(LONG, "n3 to be a member", || {
        let seen = votes(&lab.host("n3").map_err(|error| format!("{error:#}"))?);
        if seen == Some((3, 3)) { Ok(()) } else { Err(format!("{seen:?}")) }
    })?;
    ensure!(cmap(&lab, "n3", "totem.token")? == "5000", "n3 has another token");
    lab.control_plane()?.start_api_server()?;
    returns(&lab, back)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn an_away_host_may_return_in_any_stage_of_a_link_move() -> Result<()> {
    let lab = formed("awaymid")?;
    send_away(&lab)?;
    for stage in 1..=3_i64 {
        lab.host("n3")?.crash()?;
        is_away(&lab)?;
        let from = now_ms();
        let known = changes(&lab)?.len();
        let network = ["10.52.0.0/24", "10.50.0.0/24"][usize::from(stage % 2 == 0)];
        apply(&lab, &with_links(&json!([{"number": 0, "network": network}])))?;
        wait_until(LONG, &format!("stage {stage} to begin"), || {
            let all = changes(&lab).map_err(|error| format!("{error:#}"))?;
            let released = all.get(known).and_then(|c| c["status"]["releasedStage"].as_i64());
            if released >= Some(stage) { Ok(()) } else { Err(format!("{released:?}")) }
        })?;
        lab.host("n3")?.boot()?;
        wait_until(2 * LONG, "no change to be open", || {
            let open = changes(&lab).map_err(|error| format!("{error:#}"))?.len();
            let over = ended(&lab).map_err(|error| format!("{error:#}"))?;
            if open > known && open == over { Ok(()) } else { Err(format!("{over} of {open}")) }
        })?;
        let all = changes(&lab)?;
        let outcomes: Vec<_> = all[known..].iter().map(|c| &c["status"]["outcome"]).collect();
        println!("booted in stage {stage}: {outcomes:?}");
        for host in PRESENT {
            quorate_and_writable(&lab, host, from)?;
        }
        let took = wait_ready(&lab, 2 * LONG)?;
        println!("ready {:.1} s later", took.as_secs_f64());
    }
    Ok(())
}

fn send_away(lab: &Lab) -> Result<()> {
    let message = ask(lab, &["host", "away", "n3", "--because", "new board"])?;
    println!("{message}");
    Ok(())
}

/// Waits until the operator reports n3 as disconnected.
fn wait_disconnected(lab: &Lab) -> Result<()> {
    wait_until(LONG, "n3 to be disconnected", || {
        let (status, _, message) =
            condition(lab, "HostsConnected").map_err(|error| format!("{error:#}"))?;
        if status == "False" { Ok(()) } else { Err(message) }
    })
}

/// Waits until the cluster matches the spec on all hosts except n3.
fn is_away(lab: &Lab) -> Result<()> {
    wait_until(LONG, "not Ready because n3 is away", || {
        let (_, reason, message) = condition(lab, "Ready").map_err(|error| format!("{error:#}"))?;
        if reason == "HostAway" && message.contains("matches the spec on n1, n2") {
            Ok(())
        } else {
            Err(format!("{reason}: {message}"))
        }
    })
}

/// Like `is_away`, and checks that every node has an address in this network.
fn moved_without_n3(lab: &Lab, network: &str) -> Result<()> {
    is_away(lab)?;
    let status = get(lab, &["pvecluster", CLUSTER])?["status"].clone();
    let prefix = network.trim_end_matches("0/24");
    let is_there = |node: &Value| {
        node["addresses"][0]["address"].as_str().is_some_and(|a| a.starts_with(prefix))
    };
    let nodes = status["nodes"].as_array().cloned().unwrap_or_default();
    ensure!(nodes.len() == 3 && nodes.iter().all(is_there), "{status}");
    let absence = &nodes[2]["absence"];
    ensure!(*absence == json!({"kind": "Away", "because": "new board"}), "{absence}");
    Ok(())
}

/// Checks that both `status` and `explain` print `words`.
fn plugin_shows(lab: &Lab, words: &str) -> Result<()> {
    for verb in ["status", "explain"] {
        let message = ask(lab, &[verb, CLUSTER])?;
        ensure!(message.contains(words), "{verb}:\n{message}");
    }
    Ok(())
}

/// Checks that n3 got the current configuration before corosync started, without a reload on its
/// peers.
fn returns(lab: &Lab, back: u64) -> Result<()> {
    let took = wait_ready(lab, LONG)?;
    println!("ready {:.1} s after n3 had booted", took.as_secs_f64());
    let file = lab.host("n1")?.run(&["cat", FILE])?;
    ensure!(lab.host("n3")?.run(&["cat", FILE])? == file, "n3 has another file");
    for host in PRESENT {
        undisturbed_but_for(lab, host, back, &[&[1, 2, 3]])?;
        let mut versions = record(lab, host)?.config_versions(back, now_ms());
        // A joining node announces its own `config_version`.
        versions.retain(|change| change.node != Some(3));
        ensure!(versions.is_empty(), "{host} reloaded: {versions:?}");
    }
    Ok(())
}

fn succeeded(lab: &Lab, known: usize) -> Result<()> {
    wait_until(LONG, "the change to succeed", || {
        let all = changes(lab).map_err(|error| format!("{error:#}"))?;
        let outcome = all.get(known).map(|change| change["status"]["outcome"].clone());
        if outcome == Some(json!("Succeeded")) { Ok(()) } else { Err(format!("{outcome:?}")) }
    })
}

/// Counts the finished changes.
fn ended(lab: &Lab) -> Result<usize> {
    Ok(changes(lab)?.iter().filter(|change| change["status"]["outcome"].is_string()).count())
}

fn quorate_and_writable(lab: &Lab, host: &str, from: u64) -> Result<()> {
    let record = record(lab, host)?;
    let until = now_ms();
    let lost = record.quorum_gaps(from, until);
    ensure!(lost.is_empty(), "{host} lost quorum: {lost:?}");
    let read_only = record.read_only_gaps(from, until);
    ensure!(read_only.is_empty(), "{host}: /etc/pve was read-only: {read_only:?}");
    Ok(())
}
