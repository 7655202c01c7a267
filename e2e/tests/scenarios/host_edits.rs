//! Addresses and names of hosts whose only interface carries management, corosync and the agent's connection.

mod interruptions;
mod own_kernel;
mod refusals;
mod rename;
mod uses;

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::hosts::interfaces;
use pvecm_e2e::{Lab, Options, binaries, command};
use serde_json::json;

use crate::qdevice::kept_quorum;
use crate::support::{
    HOSTS, WRITES, apply_editable, assert_no_alarm, changes, in_lab, now_ms, wait_for, wait_ready,
    with_links,
};

const MOVE: &str = "network move 10.60.0.0/24 --gateway 10.60.0.254 --yes";
/// A stand-in for a guest: a network namespace on the bridge, which pings the router.
const GUEST: &str = "ip netns add guest; ip link add veth100i0 address fe:00:00:00:01:00 type veth peer name eth0 netns guest
    ip link set veth100i0 master vmbr0 up; ip -n guest address add 10.70.0.100/24 dev eth0; ip -n guest link set eth0 up
    ip netns exec guest ping -c1 -w10 10.70.0.254
    ip netns exec guest ping -i 0.05 10.70.0.254 > /root/pings 2>&1 < /dev/null &
    echo $! > /root/guest.pid";

#[test]
fn the_cluster_moves_to_another_subnet_and_gets_a_second_link() -> Result<()> {
    let lab = cluster(Options::scenario("subnet"))?;
    let installed = lab.host("n2")?.sh("cat /etc/network/interfaces")?;
    lab.host("n2")?.sh(GUEST)?;
    expect(&lab, "migration set --network 10.49.0.0/24 --yes", 0, &["Ready"])?;
    let began = now_ms();
    let clock = Instant::now();
    expect(
        &lab,
        MOVE,
        1,
        &[
            "Add addresses",
            "Move link 0",
            "Use the new",
            "The new addresses are in use",
            "needs approval",
        ],
    )?;
    for name in HOSTS {
        lab.host(name)?
            .sh("ip address | grep 10.49.0 && ! grep -F 10.49. /etc/hosts /etc/pve/.members")?;
    }
    approve(&lab)?;
    wait_ready(&lab, Duration::from_secs(90))?;
    println!("the move took {:?}", clock.elapsed());
    kept_quorum(&lab, &HOSTS, began)?;
    ensure!(
        lab.host("n2")?.sh("cat /etc/network/interfaces")? == installed.replace("10.49.", "10.60.")
    );
    lab.host("n1")?.sh("grep 10.60.0.0/24 /etc/pve/datacenter.cfg; openssl x509 -in /etc/pve/nodes/n3/pve-ssl.pem -noout -text | grep 10.60.0.3")?;

    expect(
        &lab,
        "link add 10.52.0.0/24 --interface net2 --mtu 1400 --yes --verbose",
        0,
        &["10.52.0.3 to net2 of n3", "Ready"],
    )?;
    // ifupdown2 agrees with the result.
    let state = "ip -brief -4 address; ip route; cat /sys/class/net/net2/mtu";
    let before = lab.host("n2")?.sh(state)?;
    lab.host("n2")?
        .sh("ifreload -a; ifquery --check vmbr0 net2 | grep -E '(address|mtu) .*pass'")?;
    ensure!(lab.host("n2")?.sh(state)? == before && !before.contains("10.49"), "{before}");
    guest_lost_no_ping(&lab)?;
    assert_no_alarm(&lab)?;

    HOSTS.iter().try_for_each(|name| lab.host(name)?.power_off())?;
    HOSTS.iter().try_for_each(|name| lab.host(name)?.power_on())?;
    for (name, number) in HOSTS.into_iter().zip(1..) {
        wait_for(&lab, name, WRITES)?;
        lab.host(name)?.sh(&format!("ip address | grep 10.52.0.{number}/; ip link show net2 | grep 'mtu 1400'; ip route | grep 'default via 10.60.0.254'; ! ip address | grep -F 10.49."))?;
    }
    wait_ready(&lab, Duration::from_secs(60)).map(drop)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn one_node_gets_another_address_in_its_subnet() -> Result<()> {
    let lab = cluster(Options::scenario("address"))?;
    let began = now_ms();
    expect(
        &lab,
        "node address n3 10.49.0.33 --yes",
        1,
        &["Move link 0 to 10.49.0.33 on n3", "needs approval"],
    )?;
    approve(&lab)?;
    wait_ready(&lab, Duration::from_secs(60))?;
    kept_quorum(&lab, &HOSTS, began)?;
    lab.host("n1")?.sh("grep -w 10.49.0.33 /etc/hosts && grep -w 10.49.0.33 /etc/pve/.members")?;
    lab.host("n3")?.sh("ip route | grep default && ! ip address | grep 10.49.0.3/ && ! grep 10.49.0.3/ /etc/network/interfaces")?;
    assert_no_alarm(&lab)
}

/// A cluster of n1, n2 and n3, which allow host edits. The router has an address in each subnet.
fn cluster(options: Options) -> Result<Lab> {
    let lab = Lab::up(options, &mut |_| ())?;
    for address in ["10.60.0.254/24", "10.70.0.254/24"] {
        command::run(in_lab(&lab, "ip").args(["address", "add", address, "dev", "br-mgmt"]))?;
    }
    for host in lab.hosts().iter().filter(|host| !host.is_witness()) {
        interfaces::install(host)?;
        host.sh("pvecm-agent host-edits allow; systemctl restart pvecm-agent")?;
    }
    apply_first_spec(&lab)?;
    Ok(lab)
}

/// The agents have just restarted, and their first reports may change the plan between the two
/// readings of `kubectl pvecm apply`. That command would then rightly refuse.
fn apply_first_spec(lab: &Lab) -> Result<()> {
    apply_editable(lab, &with_links(&json!([{"number": 0, "network": "10.49.0.0/24"}])))?;
    wait_ready(lab, Duration::from_secs(120)).map(drop)
}

/// Runs the plugin, and checks its exit code and that it prints these phrases in this order.
fn expect(lab: &Lab, arguments: &str, code: i32, phrases: &[&str]) -> Result<()> {
    let mut plugin = in_lab(lab, binaries::find("kubectl-pvecm")?);
    plugin.env("KUBECONFIG", lab.control_plane()?.kubeconfig()).args(arguments.split(' '));
    let output = command::output(&mut plugin)?;
    let text = output.stdout + &output.stderr;
    println!("$ kubectl pvecm {arguments}\n{text}");
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let rest = phrases.iter().try_fold(&*words, |rest, it| Some(rest.split_once(it)?.1));
    ensure!(
        output.code == code && rest.is_some(),
        "`kubectl pvecm {arguments}` should exit with {code} and print {phrases:?}, but it \
         exited with {} and printed:\n{text}",
        output.code
    );
    Ok(())
}

/// Approves the change that waits.
fn approve(lab: &Lab) -> Result<()> {
    let all = changes(lab)?;
    let open =
        all.iter().find(|it| it["status"]["outcome"].is_null()).context("no change is open")?;
    expect(
        lab,
        &format!("approve {} --yes", open["metadata"]["name"].as_str().unwrap_or_default()),
        0,
        &[],
    )
}

fn guest_lost_no_ping(lab: &Lab) -> Result<()> {
    lab.host("n2")?.sh("kill -INT $(cat /root/guest.pid)")?;
    wait_for(lab, "n2", "grep transmitted /root/pings")?;
    let summary = lab.host("n2")?.sh("grep transmitted /root/pings")?;
    println!("the guest: {summary}");
    let numbers: Vec<u32> = summary.split(' ').filter_map(|word| word.parse().ok()).collect();
    // The last answer may still have been on its way.
    let last = lab.host("n2")?.sh("grep -o 'icmp_seq=[0-9]*' /root/pings | tail -n1")?;
    let is_complete = matches!(numbers[..], [sent, received, ..] if sent > 100 && sent - received <= 1 && last.trim() == format!("icmp_seq={received}"));
    ensure!(is_complete, "{summary}");
    Ok(())
}
