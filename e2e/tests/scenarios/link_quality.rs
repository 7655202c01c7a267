//! A network's quality is measured before corosync uses it. If it is outside the limits, the change
//! is refused with the measurements.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use pvecm_e2e::lab::{Lab, Options};
use pvecm_e2e::network::Network;
use pvecm_e2e::wait::wait_until;
use serde_json::json;

use crate::full_restart::ask;
use crate::networks::everywhere;
use crate::support::{
    CLUSTER, HOSTS, apply, changes, condition, formed, get, lab, now_ms, two_links,
    undisturbed_but_for, wait_ready, wait_stalled, with_links,
};

const SOON: Duration = Duration::from_secs(60);

#[test]
fn refuses_packet_loss_a_low_mtu_and_duplicate_addresses() -> Result<()> {
    let lab = Lab::up(Options { hosts: 4, ..Options::scenario("fitness") }, &mut |_| ())?;
    apply(&lab, &with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}])))?;
    wait_ready(&lab, SOON)?;
    let began = now_ms();
    let n3 = lab.host("n3")?;
    let stranger = lab.host("n4")?;

    let lossy = "INPUT -i net1 -m statistic --mode nth --every 20 --packet 0 -j DROP";
    n3.sh(&format!("iptables -A {lossy}"))?;
    refused(&lab, &["packet loss is ", "above the limit of 1%"])?;
    n3.sh(&format!("iptables -D {lossy}"))?;

    n3.switch_takes(1400, Network::Net1)?;
    // Both ends of a path measure it, so n3 is either the reporting host or the peer.
    refused(&lab, &["packets of 1500 bytes", "n3", "via net1", "1400 bytes get through"])?;
    n3.switch_takes(1500, Network::Net1)?;

    // The agent is stopped, so that no status reveals the duplicate address.
    stranger.sh("systemctl stop pvecm-agent; ip addr add 10.51.0.3/24 dev net1")?;
    let interface = stranger.run(&["ip", "-o", "link", "show", "dev", "net1"])?;
    let mut words = interface.split_whitespace().skip_while(|word| *word != "link/ether");
    let mac = words.nth(1).context("no MAC address")?;
    refused(&lab, &["10.51.0.3", "also used by another machine", mac])?;
    stranger.sh("ip addr del 10.51.0.3/24 dev net1")?;

    let clock = Instant::now();
    apply(&lab, &two_links())?;
    wait_ready(&lab, SOON)?;
    println!("measured, added and ready in {:.1} s", clock.elapsed().as_secs_f64());
    ensure!(conf_on_n1(&lab)?.contains("ring1_addr"), "the link is still missing");
    let members = ["n1", "n2", "n3"];
    members.iter().try_for_each(|host| undisturbed_but_for(&lab, host, began, &[]))
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn hosts_that_drop_ping_form_a_cluster_and_refuse_unfit_links() -> Result<()> {
    let lab = lab("noping")?;
    everywhere(
        &lab,
        "iptables -A INPUT -p icmp -j DROP; ip address add fd51::$i/64 dev net1 nodad
        ip6tables -A INPUT -p icmpv6 --icmpv6-type echo-request -j DROP",
    )?;
    apply(&lab, &with_links(&json!([{"number": 0, "network": "10.50.0.0/24"}])))?;
    wait_ready(&lab, 2 * SOON)?;
    let began = now_ms();
    let n3 = lab.host("n3")?;

    let passing = "1400 bytes get through";
    for (network, iptables) in [("10.51.0.0/24", "iptables"), ("fd51::/64", "ip6tables")] {
        let lossy = "INPUT -i net1 -p tcp -m statistic --mode nth --every 20 --packet 0 -j DROP";
        n3.sh(&format!("{iptables} -A {lossy}"))?;
        refused_in(&lab, network, &["above the limit of 1% (measured on TCP port 22"])?;
        n3.sh(&format!("{iptables} -D {lossy}"))?;

        n3.switch_takes(1400, Network::Net1)?;
        refused_in(&lab, network, &[passing, "measured on TCP port 22"])?;
        everywhere(&lab, &format!("{iptables} -A INPUT -i net1 -p tcp -j DROP"))?;
        refused_in(&lab, network, &[passing])?;
        n3.switch_takes(1500, Network::Net1)?;
    }
    n3.cut(Network::Net1)?;
    refused(&lab, &["is unreachable"])?;
    n3.heal(Network::Net1)?;
    HOSTS.iter().try_for_each(|host| undisturbed_but_for(&lab, host, began, &[]))
}

/// A measurement on request has the same code and limits as the check before a change.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_sound_link_passes_under_cpu_load_and_no_process_measures_it() -> Result<()> {
    let lab = formed("busy")?;
    everywhere(&lab, "systemd-run -p RuntimeMaxSec=300 sh -c 'while :; do :; done'")?;
    // The page faults of the agent's children that have exited.
    let children = || {
        let stat = "cut -d' ' -f11 /proc/$(systemctl show -P MainPID pvecm-agent)/stat";
        lab.hosts().iter().map(|host| host.sh(stat)).collect::<Result<Vec<_>>>()
    };
    let measure = || {
        let printed = ask(&lab, &["status", CLUSTER, "--links", "--measure"])?;
        ensure!(printed.matches(" ms ").count() == 3 * 6, "not measured:\n{printed}");
        ensure!(!printed.contains("Lossy") && !printed.contains("limit"), "unfit:\n{printed}");
        Ok(())
    };
    (0..20).try_for_each(|_| measure())?;

    // The same request also starts the trials, which run ssh. A host without pvecm runs no trials.
    everywhere(&lab, "mv /usr/bin/pvecm /usr/bin/pvecm.hidden")?;
    let mut without_children = 0;
    for _ in 0..20 {
        let before = children()?;
        measure()?;
        without_children += usize::from(children()? == before);
    }
    everywhere(&lab, "mv /usr/bin/pvecm.hidden /usr/bin/pvecm")?;
    // An agent also runs programs for other reasons, such as `sshd -T`.
    println!("no agent started a process in {without_children} of 20 measurements");
    ensure!(without_children >= 10, "the agents start processes to measure");
    Ok(())
}

/// Covers both passive monitoring and measurements on request.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn reports_a_lossy_link_and_missing_firewall_rules() -> Result<()> {
    let lab = lab("linkclass")?;
    // knet pings five times a second at most.
    let often = json!({"pingIntervalMillis": 200, "pingTimeoutMillis": 2000});
    let link = |number: u32, network: &str| {
        let mut link = json!({"number": number, "network": network});
        link.as_object_mut().into_iter().for_each(|link| {
            link.extend(often.as_object().cloned().unwrap_or_default());
        });
        link
    };
    let links = json!([link(0, "10.50.0.0/24"), link(1, "10.51.0.0/24")]);
    apply(&lab, &with_links(&links))?;
    wait_ready(&lab, 2 * SOON)?;
    let began = now_ms();
    let n3 = lab.host("n3")?;

    // Drop randomly. Pings and replies alternate, so dropping every 20th packet would hit only
    // pings or only replies.
    let lossy = "INPUT -i net1 -p udp -m statistic --mode random --probability 0.05 -j DROP";
    n3.sh(&format!("iptables -A {lossy}"))?;
    let clock = Instant::now();
    wait_until(4 * SOON, "both ends of link 1 to be reported as lossy", || {
        let reported = faults(&lab)?;
        let ends = [("n1", "n3"), ("n3", "n1"), ("n2", "n3"), ("n3", "n2")];
        let is_reported =
            |(from, to): &(&str, &str)| reported.contains(&format!("1 {from} {to} Lossy"));
        if ends.iter().all(is_reported) { Ok(()) } else { Err(format!("{reported:?}")) }
    })?;
    println!("reported as lossy after {:.0} s", clock.elapsed().as_secs_f64());
    let (healthy, reason, message) = condition(&lab, "LinksHealthy")?;
    ensure!(healthy == "False" && reason == "LinksDegraded", "{healthy} {reason}: {message}");
    ensure!(condition(&lab, "Ready")?.0 == "True", "a lossy link must not affect Ready");

    n3.sh(&format!("iptables -D {lossy}"))?;
    let clock = Instant::now();
    wait_until(2 * SOON, "link 1 to be good again", || {
        let reported = faults(&lab)?;
        if reported.is_empty() { Ok(()) } else { Err(format!("{reported:?}")) }
    })?;
    println!("good again after {:.0} s", clock.elapsed().as_secs_f64());
    ensure!(condition(&lab, "LinksHealthy")?.0 == "True", "LinksHealthy is still false");

    let printed = ask(&lab, &["status", CLUSTER, "--links", "--measure"])?;
    println!("{printed}");
    ensure!(printed.contains("LINK   FROM   n1     n2     n3\n"), "no matrix");
    ensure!(printed.matches(" ms ").count() == 3 * 12, "not measured");

    let closed = "INPUT -i net1 -p udp --dport 5406 -j DROP";
    n3.sh(&format!("iptables -A {closed}"))?;
    let rules = "`IN ACCEPT -p udp -dport 5405:5412 -source 10.51.0.0/24` and `OUT ACCEPT -p udp \
                 -dport 5405:5412 -dest 10.51.0.0/24`";
    wait_until(2 * SOON, "the rules that are missing to be named", || {
        let cluster = get(&lab, &["pvecluster", CLUSTER]).map_err(|error| format!("{error:#}"))?;
        let links = cluster["status"]["links"].to_string();
        if links.contains(rules) { Ok(()) } else { Err(links) }
    })?;
    println!("{}", condition(&lab, "Ready")?.2);
    n3.sh(&format!("iptables -D {closed}"))?;
    wait_ready(&lab, SOON)?;
    HOSTS.iter().try_for_each(|host| undisturbed_but_for(&lab, host, began, &[]))
}

/// Returns the link faults in the cluster's status as "number from to class".
fn faults(lab: &Lab) -> Result<Vec<String>, String> {
    let cluster = get(lab, &["pvecluster", CLUSTER]).map_err(|error| format!("{error:#}"))?;
    let links = cluster["status"]["links"].as_array().cloned().unwrap_or_default();
    let word = |fault: &serde_json::Value, key: &str| {
        fault[key].as_str().map_or_else(|| fault[key].to_string(), str::to_owned)
    };
    let reported = |fault: &serde_json::Value| {
        ["number", "from", "to", "class"].map(|key| word(fault, key)).join(" ")
    };
    Ok(links.iter().map(reported).collect())
}

fn conf_on_n1(lab: &Lab) -> Result<String> {
    lab.host("n1")?.run(&["cat", "/etc/pve/corosync.conf"])
}

fn refused(lab: &Lab, words: &[&str]) -> Result<()> {
    refused_in(lab, "10.51.0.0/24", words)
}

/// Adds link 1 to the spec, expects a refusal that contains `words`, and removes the link again.
fn refused_in(lab: &Lab, network: &str, words: &[&str]) -> Result<()> {
    let newest = || -> Result<i64> {
        Ok(changes(lab)?.last().and_then(|last| last["spec"]["number"].as_i64()).unwrap_or(0))
    };
    let before = conf_on_n1(lab)?;
    let known = newest()?;
    let link0 = json!({"number": 0, "network": "10.50.0.0/24"});
    apply(lab, &with_links(&json!([link0, {"number": 1, "network": network}])))?;
    let ended = wait_until(SOON, "the change to end", || {
        let all = changes(lab).map_err(|error| format!("{error:#}"))?;
        let last = all
            .into_iter()
            .find(|change| change["spec"]["number"].as_i64() > Some(known))
            .unwrap_or_default();
        let ended = !last["status"]["outcome"].is_null();
        if ended { Ok(last) } else { Err(last["status"].to_string()) }
    })?;
    let message = ended["status"]["message"].as_str().unwrap_or_default();
    println!("{}: {message}", ended["status"]["outcome"]);
    for word in words {
        ensure!(message.contains(word), "`{word}` is not in: {message}");
    }
    if message.contains("is unusable for corosync") {
        let stalled = wait_stalled(lab, "RolledBack")?;
        ensure!(stalled.contains(message), "the cluster's status lacks the figures: {stalled}");
        ensure!(ended["spec"]["number"] == newest()?, "the change was tried again");
    }
    ensure!(conf_on_n1(lab)? == before, "something was written");
    apply(lab, &with_links(&json!([link0])))?;
    wait_ready(lab, SOON).map(drop)
}
