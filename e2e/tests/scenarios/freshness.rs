//! The status, the metrics and `whatif` follow a failure within seconds. The agents use the default
//! heartbeat of 30 s, so no heartbeat expires during a measurement.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use pvecm_e2e::command::Output;
use pvecm_e2e::lab::{Lab, Level, Options};
use pvecm_e2e::network::Network;
use pvecm_e2e::wait::wait_until;
use pvecm_e2e::{agents, binaries};
use serde_json::json;

use crate::approval::plugin;
use crate::qdevice::with_qdevice;
use crate::support::{CLUSTER, apply, cmap_table, kubectl, two_links, wait_ready};

/// The time from a failure until it is shown.
const TARGET: Duration = Duration::from_secs(10);
/// The time allowed from corosync's detection of a failure until it is shown. It applies to a lost
/// node on a busy machine, where corosync's token and consensus timeouts alone take 8 s with three
/// nodes.
const AFTER_DETECTION: Duration = Duration::from_secs(4);
const DEADLINE: Duration = Duration::from_secs(60);
const FORMED: Duration = Duration::from_secs(180);

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_failed_link_node_or_operator_is_shown_with_the_default_heartbeat() -> Result<()> {
    let lab = lab("fresh", 3, 0)?;
    apply(&lab, &two_links())?;
    wait_ready(&lab, FORMED)?;
    let n3 = lab.host("n3")?;

    let link = Expected {
        failure: "link 1 of n3",
        corosync: ("stats.knet.node3.link1.connected", "0"),
        status: &["Link 1 from n1 to n3 is not connected", "Link 1 of n3 is down"],
        metric: ("link_faults", "} 4"),
        whatif: "link 1 is down between n1 and n3",
        after_detection: None,
    };
    measure(&lab, &link, || n3.cut(Network::Net1))?;
    n3.heal(Network::Net1)?;
    wait_ready(&lab, DEADLINE)?;

    let node = Expected {
        failure: "node n3",
        corosync: ("Total votes", "2"),
        status: &["2 of 3 votes, 2 needed; no node may fail"],
        metric: ("nodes_online", "} 2"),
        whatif: "Current fault: n3 is offline",
        after_detection: Some(AFTER_DETECTION),
    };
    measure(&lab, &node, || n3.crash())?;
    let status = ask(&lab, &["status", CLUSTER])?.stdout;
    let verdict = status.lines().next().unwrap_or_default();
    ensure!(verdict.contains("Degraded") && verdict.contains("n3"), "{status}");

    lab.operator()?.kill()?;
    warns_first(&lab, "old); run `kubectl pvecm check`")?;
    kubectl(&lab, &["delete", "lease", "pvecm-operator", "--namespace", "pvecm-system"])?;
    warns_first(&lab, "install the operator")
}

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn a_failed_witness_is_shown_with_the_default_heartbeat() -> Result<()> {
    let lab = lab("freshw", 2, 1)?;
    let mut spec = with_qdevice(&lab, &["n1", "n2"], "w1", "Auto")?;
    spec["spec"]["links"] = json!(two_links()["spec"]["links"]);
    apply(&lab, &spec)?;
    wait_ready(&lab, FORMED)?;
    let before = ask(&lab, &["whatif", CLUSTER])?;
    ensure!(before.success(), "{before:?}");

    let witness = Expected {
        failure: "the witness",
        corosync: ("Total votes", "2"),
        status: &["needed; no node may fail"],
        metric: ("failures_survived", "} 0"),
        whatif: "not survived: n1 lost; n2 lost",
        after_detection: None,
    };
    // A machine that loses power closes no connection, so disconnect the witness before killing its
    // processes.
    let w1 = lab.host("w1")?;
    measure(&lab, &witness, || w1.cut(Network::Mgmt).and_then(|()| w1.crash()))?;
    ensure!(ask(&lab, &["whatif", CLUSTER])?.code == 1);
    Ok(())
}

/// A lab whose agents are enrolled without the lab's short heartbeat.
fn lab(name: &str, hosts: u8, witnesses: u8) -> Result<Lab> {
    let options = Options { hosts, witnesses, level: Level::Bare, ..Options::scenario(name) };
    let lab = Lab::up(options, &mut |_| ())?;
    lab.operator()?.install()?;
    lab.operator()?.start()?;
    if witnesses > 0 {
        lab.install_qdevice_packages()?;
    }
    for host in lab.hosts() {
        agents::put(&host, &binaries::package()?)?;
        let mut enrol = vec!["host", "enrol", host.name()];
        enrol.extend(host.is_witness().then_some("--witness"));
        let bootstrap = ask(&lab, &enrol)?;
        ensure!(bootstrap.success(), "{}", bootstrap.stderr);
        host.write_file("/root/bootstrap.yaml", bootstrap.stdout.as_bytes(), 0o600)?;
        host.run(&["pvecm-agent", "enrol", "/root/bootstrap.yaml"])?;
    }
    Ok(lab)
}

fn ask(lab: &Lab, words: &[&str]) -> Result<Output> {
    plugin(lab, &lab.control_plane()?.kubeconfig(), &[words, &["--namespace", "pve"]].concat())
}

/// The output that corosync, the status and the metrics are expected to show after a failure.
struct Expected {
    failure: &'static str,
    /// A key of corosync's statistics or a line of `corosync-quorumtool` on n1, and its value.
    corosync: (&'static str, &'static str),
    /// One of these texts. `status` replaces a symptom with its cause as soon as that is known.
    status: &'static [&'static str],
    /// A part of the metric's name, and the end of its line.
    metric: (&'static str, &'static str),
    whatif: &'static str,
    /// The time allowed after corosync detects the failure, if that ends later than `TARGET`.
    after_detection: Option<Duration>,
}

/// Causes a failure, prints how long it takes to appear in each output, and checks those times.
fn measure(lab: &Lab, expected: &Expected, fail: impl FnOnce() -> Result<()>) -> Result<()> {
    let shows = |verb: &str, wanted: &[&str]| {
        let output = ask(lab, &[verb, CLUSTER])?;
        ensure!(wanted.iter().any(|text| output.stdout.contains(text)), "{output:?}");
        Ok(())
    };
    let checks: [&(dyn Fn() -> Result<()> + Sync); 4] = [
        &|| corosync_shows(lab, expected.corosync),
        &|| shows("status", expected.status),
        &|| metrics_show(lab, expected.metric),
        &|| shows("whatif", &[expected.whatif]),
    ];
    ensure!(checks.iter().all(|check| check().is_err()), "{} had failed already", expected.failure);
    let began = Instant::now();
    fail()?;
    let time = |check: &(dyn Fn() -> Result<()> + Sync)| {
        wait_until(DEADLINE, expected.failure, || check().map_err(|error| format!("{error:#}")))?;
        anyhow::Ok(began.elapsed())
    };
    let [corosync, status, metrics, whatif] = thread::scope(|scope| {
        let threads = checks.map(|check| scope.spawn(move || time(check)));
        threads.map(|thread| thread.join().expect("a check does not panic"))
    });
    let corosync = corosync?;
    let status = status?;
    let metrics = metrics?;
    let whatif = whatif?;
    println!(
        "{} failed: corosync {corosync:.1?}, status {status:.1?}, metrics {metrics:.1?}, whatif \
         {whatif:.1?}",
        expected.failure
    );
    let limit = expected.after_detection.map_or(TARGET, |after| TARGET.max(corosync + after));
    ensure!(status.max(metrics).max(whatif) <= limit, "not shown within {limit:.1?}");
    Ok(())
}

fn corosync_shows(lab: &Lab, (key, value): (&str, &str)) -> Result<()> {
    let printed = lab.host("n1")?.sh("corosync-quorumtool -s; corosync-cmapctl -m stats")?;
    let mut lines = printed.lines().filter_map(|line| line.split_once(':'));
    let in_quorumtool = lines.any(|(name, found)| name == key && found.trim() == value);
    let in_stats = cmap_table(&printed).get(key).is_some_and(|found| found == value);
    ensure!(in_quorumtool || in_stats, "{key} is not {value} on n1");
    Ok(())
}

fn metrics_show(lab: &Lab, (name, end): (&str, &str)) -> Result<()> {
    let metrics = lab.operator()?.ask(0, "/metrics")?;
    ensure!(metrics.lines().any(|line| line.contains(name) && line.ends_with(end)), "{metrics}");
    Ok(())
}

/// Waits until each command that shows the cluster starts with the warning that no operator is
/// running.
fn warns_first(lab: &Lab, advice: &str) -> Result<()> {
    for verb in ["status", "explain", "plan", "hosts", "whatif"] {
        wait_until(DEADLINE, &format!("the warning of {verb}"), || {
            let output = ask(lab, &[verb, CLUSTER]).map_err(|error| format!("{error:#}"))?;
            let first = output.stdout.lines().next().unwrap_or_default();
            let warns = first.contains("no operator is running") && first.contains(advice);
            if warns { Ok(()) } else { Err(format!("{output:?}")) }
        })?;
    }
    Ok(())
}
