//! The guests' processes (facts/pve.md 8.1), and the invariant that no guest runs twice.
//!
//! Every guest starts as soon as Proxmox VE would allow that, so a configuration in the wrong place has
//! its worst effect. A start draws no random number and is not in the trace.

use super::World;

impl World {
    /// The name of the directory of host `of`, in the database of host `at`.
    pub fn directory_name(&self, at: usize, of: usize) -> &str {
        self.hosts[at].db.renamed.get(&of).unwrap_or(&self.hosts[of].name)
    }

    /// Starts the guests in each host's own directory. A start looks only for a local process.
    pub fn start_guests(&mut self) {
        for at in 0..self.hosts.len() {
            let host = &self.hosts[at];
            let has_own_directory = self.directory_name(at, at) == host.hostname;
            if !has_own_directory || host.runs_local_pmxcfs || !self.can_commit(at) {
                continue;
            }
            let own = host.db.guests.iter().filter(|(_, directory)| **directory == at);
            let mut stopped: Vec<u32> = own.map(|(id, _)| *id).collect();
            stopped.retain(|id| !host.running_guests.contains(id));
            stopped.retain(|id| !host.db.ha.manages(*id) || host.ha.has_active_lrm());
            for id in stopped {
                self.start_guest(id, at);
            }
        }
    }

    /// Invariant: no guest starts while it runs on another host.
    fn start_guest(&mut self, id: u32, at: usize) {
        if let Some(other) = self.hosts_running(id).first() {
            self.broken(format!("guest {id} runs twice: on n{} and on n{}", other + 1, at + 1));
        }
        self.hosts[at].running_guests.insert(id);
    }

    /// Shuts a guest down on one host.
    pub fn stop_guest(&mut self, id: u32, at: usize) {
        self.hosts[at].running_guests.remove(&id);
    }

    /// The hosts on which a guest runs.
    pub fn hosts_running(&self, id: u32) -> Vec<usize> {
        (0..self.hosts.len()).filter(|at| self.hosts[*at].running_guests.contains(&id)).collect()
    }
}
