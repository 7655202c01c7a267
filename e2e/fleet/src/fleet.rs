//! Measures the operator with a whole fleet: when idle, after a broken watch, after a cold start,
//! and during a leader takeover.
//!
//! The real operator runs against a real API server. The fleet's hosts exist only as the objects
//! that their agents would write, copied from a simulation run of the production agents
//! ([`crate::objects`]).

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use pvecm_e2e::{Lab, Level, Options, wait_until};
use tokio::sync::watch;

use crate::objects::{Fleet, with_client};
use crate::release_operator::ReleaseOperator;
use crate::{Args, idle_load, row};

/// The timeout for steps whose duration grows with the number of clusters.
const LONG: Duration = Duration::from_secs(1800);

/// Creates the fleet's objects and runs the measurements.
pub fn measure(args: &Args) -> Result<()> {
    let fleet = Fleet::new(args)?;
    let options = Options { hosts: 1, level: Level::Bare, ..Options::scenario("bench-fleet") };
    let lab = Lab::up(options, &mut |_| ())?;
    // A lab needs at least one host, but here it would only use CPU time.
    lab.host("n1")?.power_off()?;
    lab.operator()?.install()?;
    let began = Instant::now();
    with_client(&lab, |client| fleet.write(client))?;
    let size = format!("{} clusters x {} hosts", args.clusters, args.hosts);
    let changes =
        format!("{} changes each, {} B of status per host", args.changes, fleet.status_size());
    row(&size, "", &format!("{changes}; written in {:.0} s", began.elapsed().as_secs_f64()));
    let bench = Bench { lab: &lab, operator: ReleaseOperator::new(&lab)?, args };
    let (end, ended) = watch::channel(false);
    thread::scope(|scope| {
        let heartbeats = scope.spawn(|| with_client(&lab, |client| fleet.beat(client, ended)));
        let measured = bench.run();
        end.send_replace(true);
        let heartbeat_result =
            heartbeats.join().map_err(|_| anyhow!("the heartbeat thread panicked"))?;
        measured.and(heartbeat_result)
    })
}

struct Bench<'lab> {
    lab: &'lab Lab,
    operator: ReleaseOperator<'lab>,
    args: &'lab Args,
}

impl Bench<'_> {
    fn run(&self) -> Result<()> {
        let began = Instant::now();
        self.operator.start(0)?;
        wait_until(LONG, "every cluster to be ready", || self.are_ready())?;
        row("every cluster adopted and ready", "", &seconds(began));
        idle_load::wait(self.lab, LONG)?;
        self.rest()?;
        self.broken_watch()?;
        self.cold_start()?;
        self.takeover()
    }

    fn rest(&self) -> Result<()> {
        let process = self.operator.process()?;
        let duration = Duration::from_secs(self.args.rest);
        let (cpu, writes) = idle_load::watch(self.lab, &process, duration)?;
        let (now, peak) = process.memory()?;
        let beat = self.args.heartbeat;
        row("operator: resident memory when idle", "120 MiB", &format!("{now:.1} MiB"));
        row("operator: peak memory so far", "256 MiB", &format!("{peak:.1} MiB"));
        let what = format!("operator: CPU when idle, with a heartbeat every {beat} s");
        row(&what, "3 %", &format!("{cpu:.2} %"));
        // If the API server fell behind, the operator's CPU use would look too low.
        let hosts = u64::from(self.args.clusters) * u64::from(self.args.hosts);
        let expected = hosts * self.args.rest / u64::from(beat);
        row("Leases renewed in that time", &expected.to_string(), &writes.leases.to_string());
        row("API writes when idle, excluding Leases", "0", &writes.unexpected());
        Ok(())
    }

    /// Restarts the API server. It then has no older resource versions, so every watch must relist.
    fn broken_watch(&self) -> Result<()> {
        let process = self.operator.process()?;
        process.reset_peak()?;
        let before = self.operator.lists()?;
        self.lab.control_plane()?.stop_api_server()?;
        self.lab.control_plane()?.start_api_server()?;
        wait_until(LONG, "the hosts to be listed again", || match self.operator.lists() {
            Ok(lists) if lists > before => Ok(()),
            lists => Err(format!("{lists:?} lists")),
        })?;
        idle_load::wait(self.lab, LONG)?;
        wait_until(LONG, "every cluster to be ready again", || self.are_ready())?;
        let (now, peak) = process.memory()?;
        let result = format!("{peak:.1} MiB, {now:.1} afterwards");
        row("operator: peak memory during a relist", "256 MiB", &result);
        Ok(())
    }

    fn cold_start(&self) -> Result<()> {
        self.operator.stop()?;
        let began = Instant::now();
        self.operator.start(0)?;
        wait_until(LONG, "a reconcile of every cluster", || self.are_reconciled(0))?;
        let elapsed = seconds(began);
        let cpu_secs = self.operator.process()?.work()?.cpu_secs;
        let result = format!("{elapsed}, using {cpu_secs:.1} s of operator CPU time");
        row("every cluster reconciled after a cold start", "10 s", &result);
        wait_until(LONG, "every cluster to be ready again", || self.are_ready())?;
        row("every host connected and every cluster ready after that", "", &seconds(began));
        idle_load::wait(self.lab, LONG)?;
        let (now, peak) = self.operator.process()?.memory()?;
        let result = format!("{peak:.1} MiB, {now:.1} afterwards");
        row("operator: peak memory after a cold start", "256 MiB", &result);
        Ok(())
    }

    fn takeover(&self) -> Result<()> {
        self.operator.start(1)?;
        wait_until(LONG, "a second operator", || self.operator.ask(1, "/ready"))?;
        idle_load::wait(self.lab, LONG)?;
        let began = Instant::now();
        self.lab.operator()?.kill()?;
        wait_until(LONG, "the second operator to lead", || {
            self.operator.metrics_with(1, "pvecm_operator_leader 1")
        })?;
        let leads = seconds(began);
        wait_until(LONG, "a reconcile of every cluster", || self.are_reconciled(1))?;
        let result = format!("{leads}; every cluster reconciled after {}", seconds(began));
        row("takeover after the leader was killed", "16 s", &result);
        Ok(())
    }

    fn are_ready(&self) -> Result<(), String> {
        let metrics = self.operator.ask(0, "/metrics")?;
        let is_ready = |line: &&str| line.contains(r#"condition="Ready"} 1"#);
        self.all(metrics.lines().filter(is_ready).count())
    }

    /// Checks that a pod has reconciled every cluster. The `unseen_clusters` metric is not enough,
    /// because it is also 0 before a new leader has listed any clusters.
    fn are_reconciled(&self, pod: u16) -> Result<(), String> {
        let metrics = self.operator.metrics_with(pod, "pvecm_operator_unseen_clusters 0")?;
        let reconciles =
            metrics.lines().filter(|line| line.starts_with("pvecm_operator_reconciles_total"));
        let counts = reconciles.filter_map(|line| line.rsplit_once(' ')?.1.parse::<usize>().ok());
        self.all(counts.sum())
    }

    fn all(&self, count: usize) -> Result<(), String> {
        let total = usize::from(self.args.clusters);
        if count >= total { Ok(()) } else { Err(format!("{count} of {total}")) }
    }
}

fn seconds(since: Instant) -> String {
    format!("{:.1} s", since.elapsed().as_secs_f64())
}
