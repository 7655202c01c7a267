//! One machine: what survives a power cut and what does not.

use std::collections::BTreeMap;

use pvecm_agent::ports::DiskFile;
use pvecm_core::boot_check::{Held, Idle, Said};
use pvecm_core::protocol::Attempt;

use super::agents::AgentProcess;
use super::corosync::Daemon;
use super::pmxcfs::Db;
use super::{HaDaemons, QdeviceFiles, Qnetd};
use crate::absence::Declaration;
use crate::stages::StageKey;

/// How pmxcfs runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// It does not run.
    Down,
    /// Alone: always writable.
    Local,
    /// With the other members: writable only with quorum.
    Cluster,
}

/// One machine.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "faults that are there or not, each by itself")]
pub struct Host {
    /// Its name: `n1`, `n2` ...
    pub name: String,
    /// It has power.
    pub up: bool,
    /// A person keeps it off.
    pub off: bool,
    /// What a person says of it.
    pub stated: Option<Declaration>,
    /// When it was declared dead last.
    pub dead_until: u64,
    /// Counts its starts.
    pub boot: u64,
    /// The life of the gate that runs before its corosync.
    pub gate: Option<u64>,
    /// What others told that gate, and while it holds corosync the one of an earlier boot.
    pub told: Vec<Said>,
    /// The file with which corosync must not be started, and why.
    pub held: Option<(Vec<u8>, Held)>,
    /// Why its corosync ended by itself.
    pub outrun: Option<Idle>,
    /// Addresses by network.
    pub cards: BTreeMap<u8, String>,
    /// /etc/corosync.
    pub disk: BTreeMap<DiskFile, Vec<u8>>,
    /// Without quorum: since when, and in which life of the agent.
    pub alone: Option<(u64, u64)>,
    /// A person changed the file on this disk.
    pub edited: bool,
    /// The agent's ledger.
    pub ledger: Option<Vec<u8>>,
    /// The running corosync.
    pub daemon: Option<Daemon>,
    /// How pmxcfs runs.
    pub mode: Mode,
    /// The agent runs `pmxcfs -l` in place of the service.
    pub runs_local_pmxcfs: bool,
    /// The systemd job that is about to start pmxcfs again. Stopping the unit cancels it.
    pub pmxcfs_restart: Option<u64>,
    /// The LRM and the CRM.
    pub ha: HaDaemons,
    /// The certificates of corosync-qdevice, and whether it is enabled.
    pub qdevice_files: QdeviceFiles,
    /// QNetd, if this host is the witness.
    pub qnetd: Option<Qnetd>,
    /// /etc/pve takes no writes although there is quorum.
    pub read_only: bool,
    /// Writes to /etc/pve take seconds.
    pub slow: bool,
    /// What other hosts write to /etc/pve arrives late.
    pub lags: bool,
    /// So many writes have yet to arrive.
    pub behind: u32,
    /// The ring in which pmxcfs is level with the others.
    pub synchronised: u64,
    /// pmxcfs's database.
    pub db: Db,
    /// It goes on alone with a guest.
    pub lives_on: bool,
    /// A person says that it may go on using the storage that all reach.
    pub may_share: bool,
    /// A database that was set aside.
    pub aside: Option<(Attempt, Db)>,
    /// /var/lock/pvecm.lock, by the life of the agent that holds it.
    pub local_lock: Option<u64>,
    /// The lock in /etc/pve that its agent took last, by its own note on the disk.
    pub noted_lock: Option<u64>,
    /// A rename of its agent is in the kernel. A process that was killed does not end before that does (facts/pve.md 3.4),
    /// and systemd starts no other.
    pub renames: bool,
    /// The running agent.
    pub agent: Option<AgentProcess>,
    /// The agent does not reach the API server.
    pub api_cut: bool,
    /// When it was heard there last.
    pub heard_at: u64,
    /// Since when it is heard there without a longer silence.
    pub heard_since: u64,
    /// The stage that it says it is at work on, and since when.
    pub works: Option<(StageKey, u64)>,
}

impl Host {
    /// A machine with power and nothing of a cluster.
    #[must_use]
    pub fn new(at: usize, networks: u8) -> Self {
        let card = |network: u8| (network, format!("10.0.{network}.{}", at + 1));
        Self {
            name: format!("n{}", at + 1),
            up: true,
            off: false,
            stated: None,
            dead_until: 0,
            boot: 1,
            gate: None,
            told: Vec::new(),
            held: None,
            outrun: None,
            cards: (0..networks).map(card).collect(),
            disk: BTreeMap::new(),
            alone: None,
            edited: false,
            ledger: None,
            daemon: None,
            mode: Mode::Local,
            runs_local_pmxcfs: false,
            pmxcfs_restart: None,
            ha: HaDaemons::default(),
            qdevice_files: QdeviceFiles::default(),
            qnetd: None,
            read_only: false,
            slow: false,
            lags: false,
            behind: 0,
            synchronised: 0,
            // A machine of its own has a database of its own, with its guests.
            db: Db { version: 3, ..Db::default() },
            lives_on: false,
            may_share: false,
            aside: None,
            local_lock: None,
            noted_lock: None,
            renames: false,
            agent: None,
            api_cut: false,
            heard_at: 0,
            heard_since: 0,
            works: None,
        }
    }

    /// The network of one of the own addresses.
    #[must_use]
    pub fn network_of(&self, address: &str) -> Option<u8> {
        self.cards.iter().find(|(_, own)| own.as_str() == address).map(|(network, _)| *network)
    }

    /// Whether the gate holds corosync: whatever else is written to the disk lifts that.
    #[must_use]
    pub fn is_held(&self) -> bool {
        let disk = self.disk.get(&DiskFile::Conf);
        self.held.as_ref().is_some_and(|(file, _)| disk == Some(file))
    }

    /// Whether the administrator has declared this host dead.
    #[must_use]
    pub fn is_declared_dead(&self) -> bool {
        self.stated.is_some_and(|stated| stated.dead)
    }

    /// Whether corosync says that this host is in the quorate part.
    #[must_use]
    pub fn quorate(&self) -> bool {
        self.daemon.as_ref().is_some_and(|daemon| daemon.quorate)
    }

    /// Whether corosync runs a file that does not list this host.
    #[must_use]
    pub fn runs_without_itself(&self) -> bool {
        let own = self.daemon.as_ref().and_then(|daemon| Some((daemon.config()?, daemon.id)));
        own.is_some_and(|(config, id)| config.node(id).is_none())
    }

    /// Whether /etc/pve takes writes now.
    #[must_use]
    pub fn writable(&self) -> bool {
        match self.mode {
            Mode::Down => false,
            Mode::Local => true,
            Mode::Cluster => {
                let level = |daemon: &Daemon| daemon.quorate && daemon.ring == self.synchronised;
                !self.read_only && self.daemon.as_ref().is_some_and(level)
            }
        }
    }
}
