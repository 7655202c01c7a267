//! The demo: creates a cluster of three hosts with one `kubectl apply`, and prints each step as it
//! happens.

mod narration;

use std::io::{IsTerminal, Write, stdout};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use pvecm_e2e::operator::repository;
use pvecm_e2e::state::StateDir;
use pvecm_e2e::{Lab, Level, Lifetime, Options};

use narration::{Narrator, Snapshot};

/// The default name of the demo's lab.
pub const NAME: &str = "demo";

const SAMPLE: &str = "manifests/samples/three-nodes.yaml";
const SAMPLE_TWO_LINKS: &str = "manifests/samples/three-nodes-two-links.yaml";
const READY_WITHIN: Duration = Duration::from_secs(180);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The maximum width of the progress line. If it wrapped, the next update could not erase it.
const LIVE_WIDTH: usize = 79;

/// Runs the demo, and leaves the lab running.
pub fn run(name: &str) -> Result<()> {
    let mut printer = Printer::new();
    if StateDir::of(name)?.path().exists() {
        printer.line("removing the lab of the previous demo")?;
        Lab::down(name)?;
    }
    let options = Options {
        name: name.to_owned(),
        hosts: 3,
        witnesses: 0,
        debian: None,
        level: Level::Full,
        lifetime: Lifetime::Detached,
        use_cluster: None,
        own_kernel: Vec::new(),
        packages: Vec::new(),
    };
    let mut result = Ok(());
    let lab = Lab::up(options, &mut |step| result = printer.line(step))?;
    result?;
    printer.line(&format!("kubectl apply -f {SAMPLE}"))?;
    kubectl(&lab, &["apply", "-f", &repository().join(SAMPLE).to_string_lossy()])?;
    let began = Instant::now();
    follow(&lab, &mut printer)?;
    let took = began.elapsed().as_secs_f64();
    printer.line(&format!("three hosts are one cluster, {took:.1} s after the apply"))?;
    println!("\n$ kubectl get pve\n{}", kubectl(&lab, &["get", "pve"])?);
    print!("{}", next_steps(name));
    Ok(())
}

/// Prints progress until the cluster is ready.
fn follow(lab: &Lab, printer: &mut Printer) -> Result<()> {
    let mut narrator = Narrator::default();
    let end = Instant::now() + READY_WITHIN;
    loop {
        let list = kubectl(lab, &["get", "pveclusters,pvechanges,pvehosts", "-o", "json"])?;
        let snapshot = Snapshot::parse(&list)?;
        for line in narrator.new_lines(&snapshot) {
            printer.line(&line)?;
        }
        if snapshot.is_ready() {
            return Ok(());
        }
        if Instant::now() >= end {
            let why = snapshot.stalled().unwrap_or_else(|| snapshot.now());
            let logs = lab.state().join("logs");
            bail!(
                "the cluster is not ready after {} s: {why}; logs: {}",
                READY_WITHIN.as_secs(),
                logs.display()
            );
        }
        printer.live(&snapshot.now())?;
        thread::sleep(POLL_INTERVAL);
    }
}

fn kubectl(lab: &Lab, arguments: &[&str]) -> Result<String> {
    let done = lab.control_plane()?.kubectl(arguments)?;
    ensure!(done.success(), "kubectl {}: {}", arguments.join(" "), done.stderr.trim());
    Ok(done.stdout)
}

fn next_steps(name: &str) -> String {
    let lab = |verb: &str, rest: &str| format!("  cargo xtask lab {verb} --name {name}{rest}\n");
    let link = format!(" -- apply -f {SAMPLE_TWO_LINKS}");
    format!(
        "The lab is still running. You can watch it in a browser, add a second link, inspect a \
         host, or remove it:\n\n{}{}{}{}",
        lab("ui", ""),
        lab("kubectl", &link),
        lab("exec", " n1 -- corosync-cfgtool -n"),
        lab("down", "")
    )
}

/// Prints lines with the elapsed time. On a terminal it also shows a progress line below them.
struct Printer {
    began: Instant,
    terminal: bool,
}

impl Printer {
    fn new() -> Self {
        Self { began: Instant::now(), terminal: stdout().is_terminal() }
    }

    fn line(&mut self, text: &str) -> Result<()> {
        self.clear_line()?;
        writeln!(stdout(), "{} {text}", self.clock()).context("cannot write to standard output")
    }

    fn live(&mut self, text: &str) -> Result<()> {
        if self.terminal {
            self.clear_line()?;
            let line: String =
                format!("{} ... {text}", self.clock()).chars().take(LIVE_WIDTH).collect();
            write!(stdout(), "{line}")?;
            stdout().flush()?;
        }
        Ok(())
    }

    fn clear_line(&self) -> Result<()> {
        if self.terminal {
            write!(stdout(), "\r\x1b[2K")?;
        }
        Ok(())
    }

    fn clock(&self) -> String {
        format!("[{:5.1} s]", self.began.elapsed().as_secs_f64())
    }
}
