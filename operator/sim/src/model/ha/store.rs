//! The HA files in /etc/pve, and their contents as the agent reads them.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::pve::ha::HaFiles;

use crate::model::{Mode, World};

/// The HA files of one pmxcfs database.
#[derive(Debug, Clone, Default)]
pub struct HaStore {
    /// Counts the writes.
    pub version: u64,
    /// `ha/resources.cfg`.
    pub(super) resources: BTreeSet<u32>,
    /// `ha/manager_status`.
    pub(super) manager: ManagerStatus,
    /// `ha/crm_commands`.
    pub(super) commands: Vec<HaCommand>,
    /// `nodes/*/lrm_status`, by host index.
    pub(super) lrms: BTreeMap<usize, LrmStatus>,
    /// `priv/lock/ha_*_lock`.
    pub(super) locks: BTreeMap<HaLock, Lease>,
}

/// A command for the CRM.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HaCommand {
    /// `disarm-ha freeze`.
    Disarm,
    /// `arm-ha`.
    Arm,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum HaLock {
    Manager,
    Agent(usize),
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Lease {
    pub process: u64,
    pub renewed: u64,
}

#[derive(Debug, Clone, Default)]
pub(super) struct ManagerStatus {
    /// `None`: no CRM has written the file yet.
    pub master: Option<usize>,
    pub written: u64,
    pub nodes: BTreeMap<usize, NodeState>,
    pub services: BTreeMap<u32, Service>,
    pub disarm: Option<DisarmState>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Service {
    pub node: usize,
    pub state: ServiceState,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct LrmStatus {
    pub state: LrmState,
    pub mode: LrmMode,
    /// The file is in the directory of the host's new name.
    pub has_new_name: bool,
    pub written: u64,
}

/// Defines an enum whose variants have a name in the HA files.
macro_rules! states {
    ($name:ident { $($variant:ident = $word:literal),+ }) => {
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(super) enum $name { $($variant),+ }

        impl $name {
            const fn name(self) -> &'static str {
                match self { $(Self::$variant => $word),+ }
            }
        }
    };
}

states!(NodeState { Online = "online", Unknown = "unknown", Fence = "fence", Gone = "gone" });
states!(ServiceState {
    Started = "started",
    Freeze = "freeze",
    Fence = "fence",
    Recovery = "recovery"
});
states!(DisarmState { Disarming = "disarming", Disarmed = "disarmed" });
states!(LrmState {
    Waiting = "wait_for_agent_lock",
    Active = "active",
    LostLock = "lost_agent_lock"
});
states!(LrmMode {
    Active = "active",
    Restart = "restart",
    Shutdown = "shutdown",
    Disarm = "disarm"
});

impl ManagerStatus {
    /// The states of the services that are assigned to a node.
    pub fn services_on(&self, node: usize) -> impl Iterator<Item = ServiceState> {
        let assigned = self.services.values().filter(move |service| service.node == node);
        assigned.map(|service| service.state)
    }

    /// Whether a node has a service for which its LRM must hold the lock.
    pub fn has_active_service(&self, node: usize) -> bool {
        self.services_on(node).any(|state| state != ServiceState::Freeze)
    }

    fn render(&self) -> Option<String> {
        let master = self.master? + 1;
        let node =
            |(at, state): (&usize, &NodeState)| format!(r#""n{}":"{}""#, at + 1, state.name());
        let service = |(id, Service { node, state }): (&u32, &Service)| {
            format!(r#""vm:{id}":{{"node":"n{}","state":"{}"}}"#, node + 1, state.name())
        };
        let nodes = self.nodes.iter().map(node).collect::<Vec<_>>().join(",");
        let services = self.services.iter().map(service).collect::<Vec<_>>().join(",");
        let disarm = self.disarm.map(DisarmState::name);
        let disarm =
            disarm.map(|state| format!(r#""disarm":{{"mode":"freeze","state":"{state}"}},"#));
        let disarm = disarm.unwrap_or_default();
        let secs = self.written / 1_000;
        Some(format!(
            r#"{{{disarm}"master_node":"n{master}","node_status":{{{nodes}}},"service_status":{{{services}}},"timestamp":{secs}}}"#
        ))
    }
}

impl LrmStatus {
    fn render(&self) -> String {
        let mode = self.mode.name();
        let state = self.state.name();
        let secs = self.written / 1_000;
        format!(r#"{{"mode":"{mode}","results":{{}},"state":"{state}","timestamp":{secs}}}"#)
    }
}

impl HaStore {
    /// Whether a guest is an HA resource.
    pub fn manages(&self, guest: u32) -> bool {
        self.resources.contains(&guest)
    }

    /// `ha/resources.cfg`, if there are resources.
    pub fn resources_cfg(&self) -> Option<Vec<u8>> {
        let sections = self.resources.iter().map(|id| format!("vm: {id}\n\tstate started\n"));
        (!self.resources.is_empty()).then(|| sections.collect::<Vec<_>>().join("\n").into_bytes())
    }
}

impl World {
    /// The HA files as a host reads them. An unmounted /etc/pve is an empty directory.
    pub fn ha_files(&self, at: usize) -> HaFiles {
        let host = &self.hosts[at];
        let now_secs = Some(self.time().as_second());
        let unmounted = HaFiles { node: host.name.clone(), now_secs, ..HaFiles::default() };
        if host.mode == Mode::Down {
            return unmounted;
        }
        let store = &host.db.ha;
        let line = |command: &HaCommand| match command {
            HaCommand::Disarm => "disarm-ha freeze\n",
            HaCommand::Arm => "arm-ha\n",
        };
        HaFiles {
            manager_status: store.manager.render(),
            crm_commands: Some(store.commands.iter().map(line).collect()),
            lrm_status: store.lrms.get(&at).map(LrmStatus::render),
            agent_lock: store.locks.contains_key(&HaLock::Agent(at)),
            manager_lock: store.locks.contains_key(&HaLock::Manager),
            ..unmounted
        }
    }
}
