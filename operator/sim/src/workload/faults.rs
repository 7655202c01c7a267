//! Fault injection: the kinds of faults and their rates.

use crate::invariants::causes::Cause;
use crate::model::{Mode, World};
use crate::rng::Rng;

/// Fault probabilities, in thousandths.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Rates {
    /// An API request fails, is lost or is duplicated.
    pub api: u64,
    /// A request takes seconds.
    pub api_slow: u64,
    /// An agent is killed before or after a side effect, such as a write.
    pub agent_crash: u64,
    /// The operator is killed before or after a write.
    pub operator_crash: u64,
    /// A random step of the run injects a host or network fault.
    pub hosts: u64,
    /// A random step of the run edits corosync.conf manually.
    pub manual_edit: u64,
    /// If not zero, two operators run.
    pub rivals: u64,
}

impl Rates {
    /// All faults at once.
    pub const ALL: Self = Self {
        api: 40,
        api_slow: 15,
        agent_crash: 4,
        operator_crash: 15,
        hosts: 500,
        manual_edit: 150,
        rivals: 1,
    };
    const NONE: Self = Self {
        api: 0,
        api_slow: 0,
        agent_crash: 0,
        operator_crash: 0,
        hosts: 0,
        manual_edit: 0,
        rivals: 0,
    };
    /// The preset fault rates, by their command-line names.
    pub const KINDS: [(&str, Self); 7] = [
        ("none", Self::NONE),
        ("api", Self { api: Self::ALL.api, api_slow: Self::ALL.api_slow, ..Self::NONE }),
        ("agents", Self { agent_crash: Self::ALL.agent_crash, ..Self::NONE }),
        ("operators", Self { operator_crash: Self::ALL.operator_crash, rivals: 1, ..Self::NONE }),
        ("hosts", Self { hosts: Self::ALL.hosts, ..Self::NONE }),
        ("persons", Self { manual_edit: 400, ..Self::NONE }),
        ("all", Self::ALL),
    ];

    /// Chooses random fault rates. A quarter of the seeds have no faults, five in twelve have one
    /// type of fault, and the rest have all types.
    pub fn drawn(rng: &mut Rng) -> Self {
        let place = rng.below(12);
        let kind = if place < 3 { 0 } else { usize::try_from(place - 2).unwrap_or(0) };
        Self::KINDS.get(kind).map_or(Self::ALL, |(_, rates)| *rates)
    }

    /// Returns the preset with this name.
    pub fn named(name: &str) -> Result<Self, String> {
        let known = Self::KINDS.iter().find(|(kind, _)| *kind == name);
        let names = Self::KINDS.map(|(kind, _)| kind).join(", ");
        known.map(|(_, rates)| *rates).ok_or_else(|| format!("expected one of {names}"))
    }
}

impl World {
    /// Injects one random fault.
    pub fn fault(&mut self) {
        let at = self.rng.index(self.hosts.len());
        let other = self.rng.index(self.hosts.len());
        match self.rng.below(15) {
            0 => self.cut_link(at, other),
            1 => self.isolate(at),
            2 | 3 => {
                self.network.reconnect_all();
                self.disturb("network restored", at);
                self.settle();
            }
            4 => {
                self.disturb("agent killed", at);
                self.kill_agent(at);
            }
            5 => self.power_cut(at),
            6 => {
                self.hosts[at].read_only = !self.hosts[at].read_only;
                self.disturb("read-only turned", at);
            }
            7 => {
                self.hosts[at].slow = !self.hosts[at].slow;
                self.disturb("slow turned", at);
            }
            8 => self.hosts[at].api_cut = !self.hosts[at].api_cut,
            9 => self.restart_pmxcfs(at),
            10 => self.crash_corosync(at),
            11 => self.forget_lock(at),
            12 => self.hosts[at].lags = !self.hosts[at].lags,
            13 => self.upgrade_agents(),
            _backup => self.lose_history(),
        }
    }

    /// Injects a fault on a joining host, which passes through more intermediate states than any
    /// other.
    pub fn fault_of_joiner(&mut self, at: usize) {
        match self.rng.below(4) {
            0 => self.isolate(at),
            1 => self.power_cut(at),
            2 => self.crash_corosync(at),
            _link => self.cut_link(at, 0),
        }
    }

    /// Restarts all agents, as a package upgrade does. Only their state files (ledgers) survive.
    fn upgrade_agents(&mut self) {
        self.disturb("all agents restarted", 0);
        (0..self.hosts.len()).for_each(|at| self.kill_agent(at));
    }

    fn crash_corosync(&mut self, at: usize) {
        // systemd does not restart a corosync that was stopped.
        if self.hosts[at].daemon.is_none() {
            return;
        }
        self.disturb("corosync killed", at);
        self.kill_corosync(at);
        self.later(4_000, move |world| {
            let _refused = world.start_corosync(at);
        });
    }

    fn cut_link(&mut self, a: usize, b: usize) {
        if a == b {
            return;
        }
        let networks: Vec<u8> = self.hosts[a].addresses.keys().copied().collect();
        if let Some(network) = self.rng.pick(&networks).copied() {
            self.network.set(network, a, b, false);
            self.disturb("link cut", a);
            self.settle();
        }
    }

    fn isolate(&mut self, at: usize) {
        let networks: Vec<u8> = self.hosts[at].addresses.keys().copied().collect();
        let only_one = self.rng.chance(600);
        let chosen = self.rng.index(networks.len());
        for (index, network) in networks.into_iter().enumerate() {
            for other in 0..self.hosts.len() {
                if other != at && (!only_one || index == chosen) {
                    self.network.set(network, at, other, false);
                }
            }
        }
        self.disturb("host cut off", at);
        self.settle();
    }

    fn restart_pmxcfs(&mut self, at: usize) {
        if self.hosts[at].mode != Mode::Cluster {
            return;
        }
        self.disturb("pmxcfs killed", at);
        self.record_cause(Cause::Reload(at));
        self.end_pmxcfs(at);
        self.later(1_500, move |world| world.start_pmxcfs(at));
    }

    /// Takes a backup of the API server.
    pub fn keep_history(&mut self) {
        self.backup = Some(self.api.backup());
    }

    /// Restores the API server from its last backup.
    fn lose_history(&mut self) {
        if let Some(backup) = self.backup.take() {
            self.note("API server restored from a backup", 0, String::new);
            self.checks.restored_at = Some(self.now());
            self.api.restore(&backup);
            self.backup = Some(backup);
        }
    }

    /// Removes the lock on corosync.conf while another process holds it.
    fn forget_lock(&mut self, at: usize) {
        if self.hosts[at].db.lock.is_some() {
            self.disturb("lock taken away", at);
            self.drop_lock(at);
        }
    }

    /// Ends all faults.
    pub fn heal(&mut self) {
        // Sometimes restart all agents, so that an isolated host returns to peers that have lost
        // their in-memory state.
        if self.rates.hosts > 0 && self.rng.chance(300) {
            self.upgrade_agents();
        }
        // Restore a backup from the middle of an earlier change. That is the worst case, because it
        // asks the hosts to repeat an old stage. By chance alone it would happen once in thousands
        // of seeds.
        if self.backup.as_ref().is_some_and(|backup| self.api.has_overtaken(backup)) {
            self.lose_history();
        }
        self.disturb("healed", 0);
        if self.rates.api_slow > 0 {
            self.checks.slow_until = Some(self.now());
        }
        self.rates = Rates::default();
        self.healed = true;
        self.network.reconnect_all();
        for host in &mut self.hosts {
            host.read_only = false;
            host.slow = false;
            host.lags = false;
            host.api_cut = false;
        }
        self.settle();
    }
}
