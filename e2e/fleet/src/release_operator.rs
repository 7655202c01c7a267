//! The operator that is measured: the program of its image, started as the chart says.

use std::fs;
use std::path::PathBuf;

use anyhow::Result;
use nix::sys::signal::Signal;
use pvecm_e2e::{Lab, binaries, chart};
use serde_json::Value;

use crate::process::Process;

/// What a lab calls the first pod.
const FIRST: &str = "operator";

/// That operator in a lab.
#[derive(Debug)]
pub struct ReleaseOperator<'lab> {
    lab: &'lab Lab,
    rendered: Vec<Value>,
}

impl<'lab> ReleaseOperator<'lab> {
    /// A handle; starts nothing.
    pub fn new(lab: &'lab Lab) -> Result<Self> {
        Ok(Self { lab, rendered: chart::read(&chart::rendered()?)? })
    }

    /// Starts a pod.
    pub fn start(&self, pod: u16) -> Result<()> {
        self.lab.operator()?.start_program(&binaries::shipped_operator()?, pod, &self.rendered)
    }

    /// Ends the first pod. It gives its lease back, so that nobody waits for that.
    pub fn stop(&self) -> Result<()> {
        self.lab.supervisor().end(FIRST, Signal::SIGTERM)
    }

    /// The process of the first pod.
    pub fn process(&self) -> Result<Process> {
        let pid = self.lab.supervisor().outer_pid(FIRST)?;
        Ok(Process::new(PathBuf::from(format!("/proc/{pid}"))))
    }

    /// How often the first pod has listed all hosts.
    pub fn lists(&self) -> Result<usize> {
        let log = fs::read_to_string(self.lab.state().log(FIRST))?;
        let is_list = |line: &&str| line.contains("list complete") && line.contains("PveHost");
        Ok(log.lines().filter(is_list).count())
    }

    /// What a pod answers.
    pub fn ask(&self, pod: u16, path: &str) -> Result<String, String> {
        let answer = self.lab.operator().and_then(|operator| operator.ask(pod, path));
        answer.map_err(|error| format!("{error:#}"))
    }

    /// The metrics of a pod, if this line is among them.
    pub fn tells(&self, pod: u16, line: &str) -> Result<String, String> {
        let told = self.ask(pod, "/metrics")?;
        if told.lines().any(|told| told == line) { Ok(told) } else { Err(format!("no {line}")) }
    }
}
