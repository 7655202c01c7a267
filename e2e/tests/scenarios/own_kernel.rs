//! Hosts with their own kernel have what containers lack, and otherwise behave like them.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::hosts::own_kernel::set_card_cable;
use pvecm_e2e::hosts::{Layout, interfaces};
use pvecm_e2e::network::Network;
use pvecm_e2e::{Host, Lab, Level, Options, command, wait_until};

use crate::support::{now_ms, record};

const SOON: Duration = Duration::from_secs(60);
/// The management address of n1, which is a container.
const CONTAINER: &str = "10.49.0.1";

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn hosts_have_bonds_vlans_open_vswitch_delay_a_watchdog_and_power_cuts() -> Result<()> {
    let layouts = [("n2", Layout::Bond), ("n3", Layout::Vlans), ("n4", Layout::OpenVswitch)];
    let own_kernel = layouts.map(|(name, layout)| (name.to_owned(), layout)).to_vec();
    let options =
        Options { hosts: 4, own_kernel, level: Level::Hosts, ..Options::scenario("own-kernel") };
    let lab = Lab::up(options, &mut |_| ())?;
    let bond = lab.host("n2")?;
    let vlans = lab.host("n3")?;
    let open_vswitch = lab.host("n4")?;
    for host in [&lab.host("n1")?, &bond] {
        commands_keep_their_streams_and_codes(host).context(host.name().to_owned())?;
    }
    for host in [&bond, &vlans, &open_vswitch] {
        wait_reaches(host, "10.50.0.1")?;
        interfaces::install(host)?;
        wait_reaches(host, CONTAINER)?;
    }
    the_bond_fails_over(&bond)?;
    only_the_right_vlan_reaches_a_network(&vlans)?;
    netem_delays_packets(&bond)?;
    a_power_cut_loses_unsynced_data(&lab, &bond)?;
    the_watchdog_resets_the_host(&vlans)?;
    open_vswitch_forwards_after_a_reboot(&open_vswitch)?;
    bond.power_off()?;
    lab.wipe(bond.name())?;
    bond.boot()?;
    bond.sh("test ! -e synced")?;
    wait_reaches(&bond, "10.50.0.1")
}

fn commands_keep_their_streams_and_codes(host: &Host<'_>) -> Result<()> {
    let large = "0123456789\n".repeat(3_000_000);
    host.write_file("/root/large", large.as_bytes(), 0o600)?;
    ensure!(host.run(&["cat", "large"])? == large, "a large file changed on its way");
    let mut ignores_input = host.command(&["sh", "-c", "echo $WORD; echo error >&2; exit 7"])?;
    let done = command::output_with_input(ignores_input.env("WORD", "a b"), large.as_bytes())?;
    ensure!(done.code == 7 && done.stdout == "a b\n" && done.stderr == "error\n", "{done:?}");
    ensure!(host.exec(&["sh", "-c", "kill -9 $$"])?.code == 137);
    ensure!(host.exec(&["no-such-program"])?.code == 127);
    Ok(())
}

fn the_bond_fails_over(host: &Host<'_>) -> Result<()> {
    for (pulled, other) in [("eno1", "eno2"), ("eno2", "eno1")] {
        set_card_cable(host, pulled, false)?;
        wait_succeeds(host, &format!("grep -x {other} /sys/class/net/bond0/bonding/active_slave"))?;
        wait_reaches(host, CONTAINER)?;
        set_card_cable(host, pulled, true)?;
    }
    host.cut(Network::Mgmt)?;
    wait_succeeds(host, "grep -x 0 /sys/class/net/bond0/carrier")?;
    assert_unreachable(host, CONTAINER)?;
    host.heal(Network::Mgmt)?;
    wait_reaches(host, CONTAINER)
}

fn only_the_right_vlan_reaches_a_network(host: &Host<'_>) -> Result<()> {
    host.sh("ip -details link show net1 | grep '802.1Q id 21'")?;
    // By default, Linux would also answer for this address on net1, where the replies arrive.
    host.sh("sysctl net.ipv4.conf.all.arp_ignore=1; ip address add 10.51.0.3/24 dev net2")?;
    assert_unreachable(host, "10.51.0.1")?;
    host.sh("ip address flush dev net2; ip address add 10.51.0.3/24 dev net1")?;
    wait_reaches(host, "10.51.0.1")?;
    host.cut(Network::Net1)?;
    assert_unreachable(host, "10.51.0.1")?;
    wait_reaches(host, CONTAINER)
}

fn netem_delays_packets(host: &Host<'_>) -> Result<()> {
    let before = shortest_round_trip_ms(host)?;
    host.sh("tc qdisc add dev bond0 root netem delay 200ms")?;
    let after = shortest_round_trip_ms(host)?;
    ensure!(before < 200.0 && after >= 200.0, "{before} ms without the delay, {after} ms with it");
    Ok(())
}

fn a_power_cut_loses_unsynced_data(lab: &Lab, host: &Host<'_>) -> Result<()> {
    host.cut(Network::Net2)?;
    host.sh(
        "sysctl vm.dirty_writeback_centisecs=0; echo kept > synced; sync; echo lost > unsynced",
    )?;
    let after_sync = now_ms();
    let lines = host.sh("wc -l < /var/log/pvecm-recorder.jsonl")?;
    wait_succeeds(host, &format!("test $(wc -l < /var/log/pvecm-recorder.jsonl) -gt {lines}"))?;
    let recorded = host.sh("cat /var/log/pvecm-recorder.jsonl")?;
    host.crash()?;
    host.boot()?;
    let left = host.exec(&["cat", "synced", "unsynced"])?.stdout;
    ensure!(left == "kept\n", "the disk has {left:?}");
    let is_complete = host.sh("cat /var/log/pvecm-recorder.jsonl")?.starts_with(&recorded);
    ensure!(is_complete, "the power cut took lines from the record");
    ensure!(record(lab, host.name())?.first_writable_after(after_sync).is_some());
    host.sh("ip link set net2 up; grep -x 0 /sys/class/net/net2/carrier")?;
    wait_reaches(host, CONTAINER)
}

fn the_watchdog_resets_the_host(host: &Host<'_>) -> Result<()> {
    // This client last reported in 1970, so the stand-in for watchdog-mux stops feeding the softdog.
    host.sh("mkdir -p /run/watchdog-mux.clients; echo 1 0 > /run/watchdog-mux.clients/lrm")?;
    ensure!(!host.exec(&["sleep", "60"])?.success(), "a command outlived the watchdog");
    wait_off(host)?;
    host.boot()?;
    wait_reaches(host, CONTAINER)
}

fn open_vswitch_forwards_after_a_reboot(host: &Host<'_>) -> Result<()> {
    host.exec(&["reboot"])?;
    wait_off(host)?;
    host.boot()?;
    wait_reaches(host, CONTAINER)?;
    host.sh("ovs-vsctl del-port vmbr0 eno1")?;
    assert_unreachable(host, CONTAINER)
}

fn shortest_round_trip_ms(host: &Host<'_>) -> Result<f64> {
    let summary = host.run(&["ping", "-q", "-c5", "-i0.3", CONTAINER])?;
    let (_, times) = summary.split_once(" = ").context("ping printed no times")?;
    Ok(times.split('/').next().unwrap_or_default().parse()?)
}

fn assert_unreachable(host: &Host<'_>, address: &str) -> Result<()> {
    let ping = host.exec(&["ping", "-c1", "-w2", address])?;
    ensure!(ping.stdout.contains(" 0 received"), "{} to {address}: {ping:?}", host.name());
    Ok(())
}

fn wait_reaches(host: &Host<'_>, address: &str) -> Result<()> {
    wait_succeeds(host, &format!("ping -c1 -w1 {address}"))
}

fn wait_succeeds(host: &Host<'_>, script: &str) -> Result<()> {
    wait_until(SOON, script, || host.sh(script).map(drop).map_err(|error| format!("{error:#}")))
}

fn wait_off(host: &Host<'_>) -> Result<()> {
    wait_until(2 * SOON, &format!("{} to be off", host.name()), || match host.is_on() {
        Ok(false) => Ok(()),
        other => Err(format!("{other:?}")),
    })
}
