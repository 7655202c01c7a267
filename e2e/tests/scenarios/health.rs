//! Injects each fault of a table into a healthy cluster. The status must name its cause and nothing
//! else, the other screens must agree, and its steps must make the cluster work again.
//!
//! `PVECM_FAULT='WORDS|WORDS'` selects the rows that have any of these in their causes or their text.

mod advice;
mod authority;
mod fail2ban;
pub mod faults;
mod guests;
mod idle;
mod last_boot;
mod notifications;
mod recovery;
mod rows;
mod screens;
mod verdict;

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use pvecm_crds::problem::Problem;
use pvecm_e2e::hosts::Layout;
use pvecm_e2e::network::Network;
use pvecm_e2e::{Lab, Options, wait_until};
use serde_json::{Value, json};

use self::rows::{check_all, is_named, problems};
use crate::approval::plugin;
use crate::qdevice::with_qdevice;
use crate::support::{
    CLUSTER, apply, apply_editable, assert_no_alarm, condition, for_own_kernels, kubectl, lab,
    two_links, wait_ready, with_links,
};

/// A cause must be named within this time, or within [`SLOW`] for a check that runs rarely.
const PROMPT: Duration = Duration::from_secs(30);
const SLOW: Duration = Duration::from_secs(120);
/// A symptom that is listed a little later is wrong too.
const STAYS: Duration = Duration::from_secs(4);

/// One action of a fault or a repair.
#[derive(Clone, Copy)]
pub enum Step {
    /// A script on each of these hosts, which spaces separate.
    Sh(&'static str, &'static str),
    Cut(&'static str, Network),
    Heal(&'static str, Network),
    Crash(&'static str),
    Boot(&'static str),
    Call(fn(&Lab) -> Result<()>),
    /// All commands among the steps of the first problem, in their order.
    Next,
}

/// One row of the table.
pub struct Fault {
    inject: &'static [Step],
    /// All problems in their order, each as its code and its node.
    causes: &'static [&'static str],
    /// Words of the first problem.
    says: &'static str,
    within: Duration,
    /// What the next step asks for.
    repair: &'static [Step],
}

/// A fault that its printed command repairs.
const USUAL: Fault =
    Fault { inject: &[], causes: &[], says: "", within: PROMPT, repair: &[Step::Next] };

#[test]
fn two_unrelated_faults_are_two_problems_and_a_hanging_pmxcfs_is_not_ready() -> Result<()> {
    let lab = three_nodes("health")?;
    // Every installation has this line. Following it must not wait for /etc/pve.
    lab.host("n2")?.sh("echo 'source /etc/network/interfaces.d/*' >> /etc/network/interfaces
        pvecm-agent host-edits allow")?;
    for fault in faults::BRIEF {
        run(&lab, fault.inject)?;
        let problem = is_named(&lab, fault, STAYS)?;
        run_for(&lab, fault.repair, Some(&problem))?;
        wait_healthy(&lab)?;
    }
    let history = say(&lab, &["status", CLUSTER, "--history"])?;
    ensure!(history.contains("/etc/pve on n2 does not answer"), "{history}");
    let events = kubectl(&lab, &["get", "events", "-o", "custom-columns=:reason"])?;
    ensure!(events.contains("ProblemBegan") && events.contains("ProblemEnded"), "{events}");
    Ok(())
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn faults_of_the_network_are_named() -> Result<()> {
    check_all(|| three_nodes("health-net"), faults::network::CONNECTIONS)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn lost_misdirected_and_blocked_packets_are_named() -> Result<()> {
    check_all(|| three_nodes("health-loss"), faults::network::TRAFFIC)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_link_that_flaps_is_named() -> Result<()> {
    check_all(|| three_nodes("health-flap"), faults::network::FLAPS)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn faults_of_corosync_and_of_names_are_named() -> Result<()> {
    check_all(|| three_nodes("health-coro"), faults::corosync::ALL)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn faults_of_pmxcfs_are_named() -> Result<()> {
    check_all(|| three_nodes("health-cfs"), faults::pmxcfs::ALL)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn faults_of_trust_and_of_daemons_are_named() -> Result<()> {
    check_all(|| three_nodes("health-trust"), faults::trust::ALL)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn faults_without_a_check_of_their_own_fail_a_trial() -> Result<()> {
    check_all(|| three_nodes("health-trial"), faults::trials::UNFORESEEN)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn what_works_in_an_unusual_way_is_no_alarm_and_what_only_seems_to_work_is() -> Result<()> {
    let build = || {
        let lab = three_nodes("health-works")?;
        for setup in faults::trials::UNUSUAL {
            run(&lab, setup)?;
            let printed = say(&lab, &["check"])?;
            ensure!(printed.contains("3 nodes have just tried each other"), "{printed}");
            assert_no_alarm(&lab)?;
        }
        // The judge trusts only the cluster's authority.
        lab.host("n3")?.sh("pvecm updatecerts --force; systemctl reload pveproxy")?;
        Ok(lab)
    };
    check_all(build, faults::trials::HIDDEN)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_next_steps_work_without_quorum() -> Result<()> {
    check_all(|| three_nodes("health-quorum"), faults::without_quorum::ALL)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn faults_of_a_host_are_named_and_slow_guests_are_none() -> Result<()> {
    let build = || {
        let lab = lab("health-host")?;
        let mut spec = two_links();
        spec["spec"]["notifications"] = json!({"enabled": true});
        apply_editable(&lab, &spec)?;
        wait_healthy(&lab)?;
        lab.host("n1")?.sh(faults::host::SLOW_GUESTS)?;
        assert_no_alarm(&lab)?;
        Ok(lab)
    };
    check_all(build, faults::host::ALL)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_kernel_names_a_route_of_a_vpn_and_a_duplicate_ipv6_address() -> Result<()> {
    let build = || {
        let lab =
            Lab::up(Options { witnesses: 1, ..Options::scenario("health-routes") }, &mut |_| ())?;
        for number in 1..=3 {
            let host = lab.host(&format!("n{number}"))?;
            host.sh(&format!("ip address add fd51::{number}/64 dev net1 nodad"))?;
        }
        let links = json!([{"number": 0, "network": "10.50.0.0/24"}, {"number": 1, "network": "fd51::/64"}]);
        form(&lab, with_links(&links))?;
        Ok(lab)
    };
    check_all(build, faults::kernel::ADDRESSES)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_cards_below_a_bond_and_open_vswitch_on_an_own_kernel_are_named() -> Result<()> {
    let build = || {
        let own_kernel = vec![("n2".to_owned(), Layout::Bond)];
        let lab = Lab::up(Options { own_kernel, ..Options::scenario("health-bond") }, &mut |_| ())?;
        lab.host("n2")?.sh(faults::kernel::MAKE_BOND)?;
        lab.host("n2")?.sh(faults::kernel::MAKE_SWITCH)?;
        form(&lab, for_own_kernels(two_links()))?;
        Ok(lab)
    };
    check_all(build, faults::kernel::CARDS)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn faults_of_two_nodes_with_one_link_and_a_witness_are_named() -> Result<()> {
    check_all(|| pair_with_witness("health-pair"), faults::pair::ALL)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn corosync_and_the_linter_are_quoted() -> Result<()> {
    check_all(|| three_nodes("health-quote"), faults::quotes::OF_THREE_NODES)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn unforeseen_faults_of_corosync_pmxcfs_and_ssh_are_quoted() -> Result<()> {
    check_all(|| three_nodes("health-rare"), faults::quotes::UNFORESEEN)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_daemons_of_the_qdevice_are_quoted() -> Result<()> {
    check_all(|| pair_with_witness("health-qnetd"), faults::quotes::OF_THE_QDEVICE)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_first_precondition_that_fails_is_the_cause() -> Result<()> {
    check_all(|| three_nodes("health-first"), faults::evidence::CAUSES)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn doctor_needs_no_other_report_for_a_dropped_port_and_a_one_way_link() -> Result<()> {
    let build = || {
        let lab =
            Lab::up(Options { witnesses: 1, ..Options::scenario("health-way") }, &mut |_| ())?;
        let mut spec = with_qdevice(&lab, &["n1", "n2"], "w1", "Auto")?;
        spec["spec"]["links"] = json!([{"number": 0, "network": "10.51.0.0/24"}]);
        form(&lab, spec)?;
        Ok(lab)
    };
    check_all(build, faults::evidence::OF_A_PAIR)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn unforeseen_faults_of_units_and_cards_bring_their_evidence() -> Result<()> {
    check_all(|| three_nodes("health-units"), faults::evidence::OF_UNITS_AND_CARDS)
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn unforeseen_faults_of_sshd_bring_their_evidence() -> Result<()> {
    check_all(|| three_nodes("health-sshd"), faults::evidence::OF_SSHD)
}

/// A cluster of three nodes with two links, and w1 as a machine outside it.
pub fn three_nodes(name: &str) -> Result<Lab> {
    let lab = Lab::up(Options { witnesses: 1, ..Options::scenario(name) }, &mut |_| ())?;
    form(&lab, two_links())?;
    Ok(lab)
}

/// Two nodes with one link and the witness w1. n3 is a spare machine.
fn pair_with_witness(name: &str) -> Result<Lab> {
    let lab = Lab::up(Options { witnesses: 1, ..Options::scenario(name) }, &mut |_| ())?;
    form(&lab, with_qdevice(&lab, &["n1", "n2"], "w1", "Auto")?)?;
    Ok(lab)
}

/// Ends with the settings of `adopt`, so that the operator repairs nothing without an approval.
fn form(lab: &Lab, mut spec: Value) -> Result<()> {
    spec["spec"]["notifications"] = json!({"enabled": true});
    apply(lab, &spec)?;
    wait_ready(lab, SLOW)?;
    spec["spec"]["rollout"]["approval"] = json!("Manual");
    apply(lab, &spec)?;
    wait_healthy(lab)?;
    assert_no_alarm(lab)
}

fn wait_healthy(lab: &Lab) -> Result<()> {
    wait_until(SLOW, "the cluster to be ready and healthy", || {
        let both = ["Ready", "Healthy"].map(|kind| condition(lab, kind).unwrap_or_default());
        if both.iter().all(|it| it.0 == "True") { Ok(()) } else { Err(format!("{both:?}")) }
    })
}

/// The output of the plugin.
fn say(lab: &Lab, arguments: &[&str]) -> Result<String> {
    let output = plugin(lab, &lab.control_plane()?.kubeconfig(), arguments)?;
    Ok(output.stdout + &output.stderr)
}

pub fn run(lab: &Lab, steps: &[Step]) -> Result<()> {
    run_for(lab, steps, None)
}

fn run_for(lab: &Lab, steps: &[Step], problem: Option<&Problem>) -> Result<()> {
    steps.iter().try_for_each(|step| match *step {
        Step::Sh(hosts, script) => {
            hosts.split(' ').try_for_each(|it| lab.host(it)?.sh(script).map(drop))
        }
        Step::Cut(host, network) => lab.host(host)?.cut(network),
        Step::Heal(host, network) => lab.host(host)?.heal(network),
        Step::Crash(host) => crash(lab, host),
        Step::Boot(host) => boot(lab, host),
        Step::Call(function) => function(lab),
        Step::Next => advice::follow(lab, problem.context("no problem is listed")?),
    })
}

/// Cuts a host's power and its cables, because its network namespace would still answer ping.
pub fn crash(lab: &Lab, name: &str) -> Result<()> {
    let host = lab.host(name)?;
    host.crash()?;
    Network::ALL.into_iter().try_for_each(|network| host.cut(network))
}

pub fn boot(lab: &Lab, name: &str) -> Result<()> {
    let host = lab.host(name)?;
    Network::ALL.into_iter().try_for_each(|network| host.heal(network))?;
    host.boot()
}
