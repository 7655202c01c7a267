//! The simulated processes of agents and operators, which can be killed at any point.

use pvecm_agent::ports::CorosyncEvent;
use tokio::sync::mpsc::UnboundedSender;
use tokio::task::AbortHandle;

use super::World;

/// The panic payload that unwinds a simulated process when it is killed.
#[derive(Debug, Clone, Copy)]
pub struct Crash;

/// A running operator.
#[derive(Debug)]
pub struct OperatorProcess {
    /// The unique ID of this simulated process.
    pub pid: u64,
    /// The tasks that are aborted when it exits.
    pub tasks: Vec<AbortHandle>,
}

/// A running agent.
#[derive(Debug)]
pub struct AgentProcess {
    /// The unique ID of this simulated process.
    pub pid: u64,
    /// Whether it is connected to corosync.
    connected: bool,
    events: UnboundedSender<CorosyncEvent>,
    /// The tasks that are aborted when it exits.
    tasks: Vec<AbortHandle>,
}

impl AgentProcess {
    /// Creates a simulated process that is not yet connected to corosync.
    pub fn new(pid: u64, events: UnboundedSender<CorosyncEvent>) -> Self {
        Self { pid, connected: false, events, tasks: Vec::new() }
    }

    /// Adds a task that is aborted when the simulated process exits.
    pub fn owns(&mut self, task: AbortHandle) {
        self.tasks.retain(|task| !task.is_finished());
        self.tasks.push(task);
    }

    pub(super) fn notify(&self, event: CorosyncEvent) {
        if self.connected {
            // The receiver is gone only while the simulated process exits.
            let _ = self.events.send(event);
        }
    }
}

impl World {
    /// Whether this simulated agent or boot check process is still running.
    pub fn is_running(&self, at: usize, pid: u64) -> bool {
        let host = &self.hosts[at];
        host.boot_check == Some(pid) || host.agent.as_ref().is_some_and(|agent| agent.pid == pid)
    }

    /// Kills the agent or the boot check, whichever has this process ID.
    pub fn kill_process(&mut self, at: usize, pid: u64) {
        if self.hosts[at].boot_check == Some(pid) {
            self.hosts[at].boot_check = None;
        } else {
            self.kill_agent(at);
        }
    }

    /// Connects the agent to corosync, shortly after either of them has started.
    pub fn connect_agent(&mut self, at: usize) {
        let wait = self.rng.between(1, 250);
        self.later(wait, move |world| {
            if world.hosts[at].daemon.is_none() {
                return;
            }
            if let Some(agent) = &mut world.hosts[at].agent {
                agent.connected = true;
                world.notify(at);
                world.announce_agents(at);
            }
        });
    }

    /// Kills the agent.
    pub fn kill_agent(&mut self, at: usize) {
        let Some(agent) = self.hosts[at].agent.take() else { return };
        self.note("agent ends", at, || agent.pid.to_string());
        agent.tasks.iter().for_each(AbortHandle::abort);
        self.hosts[at].local_lock = None;
        if self.hosts[at].daemon.is_some() {
            self.announce_agents(at);
        }
    }

    /// Whether this simulated operator process is still running.
    pub fn operates(&self, index: usize, pid: u64) -> bool {
        self.operators[index].as_ref().is_some_and(|operator| operator.pid == pid)
    }

    /// Kills an operator.
    pub fn kill_operator(&mut self, index: usize) {
        let Some(operator) = self.operators[index].take() else { return };
        self.note("operator ends", index, || operator.pid.to_string());
        operator.tasks.iter().for_each(AbortHandle::abort);
    }
}
