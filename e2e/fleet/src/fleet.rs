//! The operator with a whole fleet: at rest, after a broken watch, started anew, and taking over.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};
use pvecm_e2e::{Lab, Level, Options, wait_until};
use tokio::sync::watch;

use crate::objects::{Fleet, with_client};
use crate::release_operator::ReleaseOperator;
use crate::{Args, idle_load, row};

/// For whatever takes as long as there are clusters.
const LONG: Duration = Duration::from_secs(1800);

/// Writes the fleet and measures.
pub fn measure(args: &Args) -> Result<()> {
    let fleet = Fleet::new(args)?;
    let options = Options { hosts: 1, level: Level::Bare, ..Options::scenario("bench-fleet") };
    let lab = Lab::up(options, &mut |_| ())?;
    // A lab has at least one; here it would only take time from the others.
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
        let beating = scope.spawn(|| with_client(&lab, |client| fleet.beat(client, ended)));
        let measured = bench.run();
        end.send_replace(true);
        let beaten = beating.join().map_err(|_| anyhow!("the heartbeats panicked"))?;
        measured.and(beaten)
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
        let (process, duration) = (self.operator.process()?, Duration::from_secs(self.args.rest));
        let (seen, writes) = idle_load::watch(self.lab, &[&process], duration)?;
        let (now, most) = process.memory()?;
        let beat = self.args.heartbeat;
        row("operator: resident at rest", "120 MiB", &format!("{now:.1} MiB"));
        row("operator: most until then", "200 MiB", &format!("{most:.1} MiB"));
        let cpu = seen.first().map(|rest| rest.cpu).unwrap_or_default();
        let what = format!("operator: of a core at rest, a heartbeat every {beat} s");
        row(&what, "3 %", &format!("{cpu:.2} %"));
        // An API server that falls behind would make the operator look thrifty.
        let hosts = u64::from(self.args.clusters) * u64::from(self.args.hosts);
        let due = hosts * self.args.rest / u64::from(beat);
        row("Leases renewed in that time", &due.to_string(), &writes.leases.to_string());
        row("writes to the API at rest, Leases aside", "0", &writes.unexpected());
        Ok(())
    }

    /// An API server that starts anew knows of no older version: every watch begins with a list again.
    fn broken_watch(&self) -> Result<()> {
        let process = self.operator.process()?;
        process.forget_peak()?;
        let before = self.operator.lists()?;
        self.lab.control_plane()?.stop_api_server()?;
        self.lab.control_plane()?.start_api_server()?;
        wait_until(LONG, "the hosts to be listed again", || match self.operator.lists() {
            Ok(lists) if lists > before => Ok(()),
            lists => Err(format!("{lists:?} lists")),
        })?;
        idle_load::wait(self.lab, LONG)?;
        wait_until(LONG, "every cluster to be ready again", || self.are_ready())?;
        let (now, most) = process.memory()?;
        let seen = format!("{most:.1} MiB, {now:.1} afterwards");
        row("operator: most while everything is listed again", "200 MiB", &seen);
        Ok(())
    }

    fn cold_start(&self) -> Result<()> {
        self.operator.stop()?;
        let began = Instant::now();
        self.operator.start(0)?;
        wait_until(LONG, "a pass over every cluster", || self.are_seen(0))?;
        let (passed, own) = (seconds(began), self.operator.process()?.work()?.cpu_secs);
        let seen = format!("{passed}, with {own:.1} s of a core for the operator");
        row("every cluster looked at after a cold start", "10 s", &seen);
        wait_until(LONG, "every cluster to be ready again", || self.are_ready())?;
        row("every host heard and every cluster found ready after that", "", &seconds(began));
        idle_load::wait(self.lab, LONG)?;
        let (now, most) = self.operator.process()?.memory()?;
        let seen = format!("{most:.1} MiB, {now:.1} afterwards");
        row("operator: most after a cold start", "200 MiB", &seen);
        Ok(())
    }

    fn takeover(&self) -> Result<()> {
        self.operator.start(1)?;
        wait_until(LONG, "a second operator", || self.operator.ask(1, "/ready"))?;
        idle_load::wait(self.lab, LONG)?;
        let began = Instant::now();
        self.lab.operator()?.kill()?;
        wait_until(LONG, "the second operator to lead", || {
            self.operator.tells(1, "pvecm_operator_leader 1")
        })?;
        let leads = seconds(began);
        wait_until(LONG, "a pass over every cluster", || self.are_seen(1))?;
        let seen = format!("{leads}; every cluster looked at after {}", seconds(began));
        row("takeover after the leader was killed", "16 s", &seen);
        Ok(())
    }

    fn are_ready(&self) -> Result<(), String> {
        let told = self.operator.ask(0, "/metrics")?;
        let is_ready = |line: &&str| line.contains(r#"condition="Ready"} 1"#);
        self.all(told.lines().filter(is_ready).count())
    }

    /// The passes are counted as well: in its first moment a leader knows of no cluster that it has not seen.
    fn are_seen(&self, pod: u16) -> Result<(), String> {
        let told = self.operator.tells(pod, "pvecm_operator_unseen_clusters 0")?;
        let passes =
            told.lines().filter(|line| line.starts_with("pvecm_operator_reconciles_total"));
        let counts = passes.filter_map(|line| line.rsplit_once(' ')?.1.parse::<usize>().ok());
        self.all(counts.sum())
    }

    fn all(&self, count: usize) -> Result<(), String> {
        let wanted = usize::from(self.args.clusters);
        if count >= wanted { Ok(()) } else { Err(format!("{count} of {wanted}")) }
    }
}

fn seconds(since: Instant) -> String {
    format!("{:.1} s", since.elapsed().as_secs_f64())
}
