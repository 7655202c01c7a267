//! What every component of the agent may read. Only the event loop updates it.

use std::collections::BTreeSet;

use pvecm_core::conf::Config;
use pvecm_core::ids::{ChangeNumber, HostName, NodeId};
use pvecm_core::node::ledger::BootTime;
use pvecm_core::node::repair::{ChangeState, Lookup};
use pvecm_core::node::state::HostState;

use crate::api::cache::ApiCache;
use crate::host::identity::Identity;
use crate::host::silence::Silence;
use crate::ports::Host;

/// The host, and the latest knowledge about it.
#[derive(Debug)]
pub(crate) struct Env {
    /// The ports.
    pub host: Host,
    /// The name of the PveHost.
    pub name: HostName,
    pub identity: Identity,
    /// The last observation.
    pub state: HostState,
    /// The sources whose part of `state` is old.
    pub silence: Silence,
    /// The nodes whose agents are in the agents' corosync process group.
    pub agents: BTreeSet<NodeId>,
    pub api: ApiCache,
}

impl Env {
    pub fn new(host: Host, name: HostName, identity: Identity) -> Self {
        let state = HostState::default();
        let agents = BTreeSet::new();
        let api = ApiCache::default();
        Self { host, name, identity, state, silence: Silence::default(), agents, api }
    }

    /// The configuration on disk, if it can be parsed.
    pub fn config(&self) -> Option<&Config> {
        self.state.disk_conf.as_ref()?.config()
    }

    /// This host's node ID, while corosync runs.
    pub fn node_id(&self) -> Option<NodeId> {
        self.state.corosync.as_ref()?.local
    }
}

impl Lookup for Env {
    fn now(&self) -> BootTime {
        self.host.clock.now()
    }

    fn owes_lock(&self) -> bool {
        self.host.pmxcfs.owes_lock()
    }

    fn change_state(&self, change: ChangeNumber, cluster_uid: Option<&str>) -> ChangeState {
        self.api.change_state(change, cluster_uid)
    }
}
