//! Runs the measured operator: the release binary from the image, with the chart's arguments.

use std::fs;
use std::path::PathBuf;

use anyhow::Result;
use nix::sys::signal::Signal;
use pvecm_e2e::{Lab, binaries, chart};
use serde_json::Value;

use crate::process::Process;

/// The name under which the lab's supervisor runs the first operator pod.
const FIRST: &str = "operator";

/// The release build of the operator, running in a lab.
#[derive(Debug)]
pub struct ReleaseOperator<'lab> {
    lab: &'lab Lab,
    rendered: Vec<Value>,
}

impl<'lab> ReleaseOperator<'lab> {
    /// Creates a handle without starting anything.
    pub fn new(lab: &'lab Lab) -> Result<Self> {
        Ok(Self { lab, rendered: chart::read(&chart::rendered()?)? })
    }

    /// Starts a pod.
    pub fn start(&self, pod: u16) -> Result<()> {
        self.lab.operator()?.start_program(&binaries::shipped_operator()?, pod, &self.rendered)
    }

    /// Stops the first pod gracefully. It releases its Lease, so the next leader need not wait.
    pub fn stop(&self) -> Result<()> {
        self.lab.supervisor().end(FIRST, Signal::SIGTERM)
    }

    /// The process of the first pod.
    pub fn process(&self) -> Result<Process> {
        let pid = self.lab.supervisor().outer_pid(FIRST)?;
        Ok(Process::new(PathBuf::from(format!("/proc/{pid}"))))
    }

    /// Counts how often the first pod has listed all hosts.
    pub fn lists(&self) -> Result<usize> {
        let log = fs::read_to_string(self.lab.state().log(FIRST))?;
        let is_list = |line: &&str| line.contains("list complete") && line.contains("PveHost");
        Ok(log.lines().filter(is_list).count())
    }

    /// Sends an HTTP GET request to a pod.
    pub fn ask(&self, pod: u16, path: &str) -> Result<String, String> {
        let response = self.lab.operator().and_then(|operator| operator.ask(pod, path));
        response.map_err(|error| format!("{error:#}"))
    }

    /// Returns a pod's metrics if they contain `line`.
    pub fn metrics_with(&self, pod: u16, line: &str) -> Result<String, String> {
        let metrics = self.ask(pod, "/metrics")?;
        if metrics.lines().any(|found| found == line) {
            Ok(metrics)
        } else {
            Err(format!("no {line}"))
        }
    }
}
