//! The status files of pve-ha-manager's two daemons: the CRM's `manager_status` and an LRM's
//! `lrm_status`.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;

use super::state::{Arming, DisarmObstacle, Evacuation, HaFiles, HaState};

/// Both daemons rewrite their file at least every 10 s. After this time without a write, the daemon
/// does not run or has no quorum, and a watchdog that it still had open has expired.
const OUTDATED_AFTER_SECS: i64 = 60;

/// Both status files of one host, parsed.
#[derive(Debug)]
pub(super) struct Status<'a> {
    files: &'a HaFiles,
    manager: ManagerStatus,
    lrm: LrmStatus,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct ManagerStatus {
    master_node: Option<String>,
    timestamp: Option<i64>,
    node_status: BTreeMap<String, String>,
    service_status: BTreeMap<String, Service>,
    disarm: Option<Disarm>,
    node_request: BTreeMap<String, BTreeMap<String, serde_json::Value>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Service {
    node: Option<String>,
    /// The node to which the service is migrating.
    target: Option<String>,
    state: String,
}

#[derive(Debug, Deserialize)]
struct Disarm {
    state: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct LrmStatus {
    state: Option<String>,
    mode: String,
    timestamp: Option<i64>,
}

/// Both files are written through a rename. Proxmox VE reads an empty file as a missing one.
fn parse<T: serde::de::DeserializeOwned + Default>(text: Option<&str>) -> Option<T> {
    match text.map(str::trim).filter(|text| !text.is_empty()) {
        None => Some(T::default()),
        Some(text) => serde_json::from_str(text).ok(),
    }
}

impl Service {
    fn is_frozen(&self) -> bool {
        self.state == "freeze"
    }

    /// Whether an LRM takes its lock for this service, now or after the CRM's next round.
    fn needs_lock(&self) -> bool {
        !matches!(self.state.as_str(), "stopped" | "error")
    }
}

impl<'a> Status<'a> {
    /// `None` if a file cannot be parsed.
    pub fn parse(files: &'a HaFiles) -> Option<Self> {
        let manager = parse(files.manager_status.as_deref())?;
        Some(Self { files, manager, lrm: parse(files.lrm_status.as_deref())? })
    }

    /// `None` for an unknown state.
    pub fn arming(&self) -> Option<Arming> {
        match self.manager.disarm.as_ref().map(|disarm| disarm.state.as_str()) {
            None => Some(Arming::Armed),
            Some("disarming") => Some(Arming::Disarming),
            Some("disarmed") => Some(Arming::Disarmed),
            Some(_) => None,
        }
    }

    /// `None` for an unknown state.
    pub fn state(&self, arming: Arming) -> Option<HaState> {
        let (lrm_watchdog, without_watchdog) = match self.lrm.state.as_deref() {
            None => (false, HaState::Absent),
            Some("wait_for_agent_lock") => (false, HaState::Idle),
            // After the lock is lost, the watchdog stays open and expires.
            Some("active" | "maintenance" | "lost_agent_lock") => {
                (!self.lrm_released_lock(), HaState::Idle)
            }
            Some(_) => return None,
        };
        Some(match arming {
            _ if lrm_watchdog => HaState::Active,
            Arming::Disarmed if without_watchdog == HaState::Idle => HaState::Disarmed,
            Arming::Armed | Arming::Disarming if self.has_services() || self.is_master() => {
                HaState::Active
            }
            Arming::Armed | Arming::Disarming | Arming::Disarmed => without_watchdog,
        })
    }

    /// Whether commands stay queued until a resource is added. Without resources, the other CRMs leave
    /// them to the last master while the file lists it as online, even if it has left the cluster.
    pub fn is_dormant(&self) -> bool {
        let ManagerStatus { master_node, timestamp, service_status, .. } = &self.manager;
        let is_awaited =
            |master: &str| master != self.files.node && self.node_state(master) == Some("online");
        let has_master = self.files.manager_lock && !self.is_outdated(*timestamp);
        service_status.is_empty() && !has_master && master_node.as_deref().is_some_and(is_awaited)
    }

    /// Why `disarm-ha` would freeze all guests and then not finish.
    pub fn obstacle(&self, arming: Arming) -> Option<DisarmObstacle> {
        let has_resources = !self.manager.service_status.is_empty();
        if arming == Arming::Disarmed {
            None
        } else if self.node_state(&self.files.node) == Some("online") && !self.lrm_runs() {
            Some(DisarmObstacle::LrmStopped)
        } else if has_resources && self.is_outdated(self.manager.timestamp) {
            Some(DisarmObstacle::CrmStopped)
        } else {
            let mut services = self.manager.service_status.values();
            services.any(|service| self.is_busy(service)).then_some(DisarmObstacle::ResourcesBusy)
        }
    }

    /// This node and the maintenance mode of HA.
    pub fn evacuation(&self) -> Evacuation {
        let node = &self.files.node;
        let services = &self.manager.service_status;
        let is_here =
            |it: &Service| it.needs_lock() && [&it.node, &it.target].contains(&&Some(node.clone()));
        let commands = self.files.crm_commands.iter().flat_map(|it| it.lines());
        let queued = commands
            .filter_map(|line| line.strip_suffix(node.as_str())?.strip_suffix("-node-maintenance "))
            .next_back();
        let is_requested = self.is_maintenance_requested(node);
        let has_arrival = services.values().any(|it| it.target.as_ref() == Some(node));
        Evacuation {
            is_unsettled: has_arrival || self.node_state(node) == Some("maintenance"),
            has_resources: !services.is_empty(),
            is_requested: queued.map_or(is_requested, |verb| verb == "enable"),
            remaining: services
                .iter()
                .filter(|(_, it)| is_here(it))
                .map(|(id, _)| id.clone())
                .collect(),
        }
    }

    /// Whether the LRM of this host runs and is not shutting down.
    pub fn lrm_runs(&self) -> bool {
        self.has_fresh_lrm() && !self.lrm_exits()
    }

    pub fn has_fresh_lrm(&self) -> bool {
        self.lrm.state.is_some() && !self.is_outdated(self.lrm.timestamp)
    }

    /// The CRM's state for a node; `None` if the CRM does not list the node.
    pub fn node_state(&self, node: &str) -> Option<&str> {
        self.manager.node_status.get(node).map(String::as_str)
    }

    /// The node and the state of a resource; `None` if the CRM does not list it.
    pub fn service(&self, resource: &str) -> Option<(&str, &str)> {
        let service = self.manager.service_status.get(resource)?;
        Some((service.node.as_deref()?, &service.state))
    }

    /// The guests whose resource is in this state.
    pub fn guests_in(&self, state: &str) -> BTreeSet<u32> {
        let services = self.manager.service_status.iter().filter(|(_, it)| it.state == state);
        services.filter_map(|(resource, _)| resource.rsplit(':').next()?.parse().ok()).collect()
    }

    /// The nodes that are in maintenance mode, or for which it is requested.
    pub fn nodes_in_maintenance(&self) -> BTreeSet<String> {
        let nodes = self.manager.node_status.iter();
        let in_mode = |(node, state): &(&String, &String)| {
            *state == "maintenance" || self.is_maintenance_requested(node)
        };
        nodes.filter(in_mode).map(|(node, _)| node.clone()).collect()
    }

    fn is_maintenance_requested(&self, node: &str) -> bool {
        self.manager.node_request.get(node).is_some_and(|it| it.contains_key("maintenance"))
    }

    fn lrm_exits(&self) -> bool {
        matches!(self.lrm.mode.as_str(), "restart" | "shutdown")
    }

    /// An LRM that exits cleanly leaves its last state in the file and releases its lock. In
    /// maintenance mode it closes its watchdog after the last guest has left, and then releases the
    /// lock too.
    fn lrm_released_lock(&self) -> bool {
        let in_maintenance = self.lrm.state.as_deref() == Some("maintenance");
        (self.lrm_exits() || in_maintenance) && !self.files.agent_lock
    }

    /// Whether the LRM is about to open its watchdog. A restarting LRM reports the idle state for
    /// some seconds, and its services are frozen meanwhile. Frozen services therefore count, unless
    /// the LRM has exited and has not come back.
    fn has_services(&self) -> bool {
        let stays_stopped = self.lrm_exits() && self.is_outdated(self.lrm.timestamp);
        let node = Some(&self.files.node);
        let services = self.manager.service_status.values();
        services
            .filter(|service| service.node.as_ref() == node || service.target.as_ref() == node)
            .any(|service| service.needs_lock() && !(stays_stopped && service.is_frozen()))
    }

    /// Whether the CRM master's watchdog is on this host. `master_node` stays in the file after the
    /// master has gone idle, and a crashed master leaves its lock behind. A restarting master
    /// releases the lock for some seconds, and takes it again if there are services.
    fn is_master(&self) -> bool {
        let ManagerStatus { master_node, timestamp, service_status, .. } = &self.manager;
        master_node.as_ref() == Some(&self.files.node)
            && !self.is_outdated(*timestamp)
            && (self.files.manager_lock || !service_status.is_empty())
    }

    /// The CRM defers disarming while a service is fenced, recovered or moved. A service on a node
    /// that has just failed would be frozen instead of recovered.
    fn is_busy(&self, service: &Service) -> bool {
        let node_state = service.node.as_deref().and_then(|node| self.node_state(node));
        let node_failed = matches!(node_state, Some("unknown" | "fence"));
        matches!(service.state.as_str(), "fence" | "recovery" | "migrate" | "relocate")
            || node_failed && service.needs_lock() && !service.is_frozen()
    }

    fn is_outdated(&self, timestamp: Option<i64>) -> bool {
        let age = self.files.now_secs.zip(timestamp).map(|(now, then)| now.saturating_sub(then));
        age.is_some_and(|age| age > OUTDATED_AFTER_SECS)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::pve::ha::{DisarmObstacle, Ha, HaFiles, HaState};

    const NOW: i64 = 1_774_567_000;

    /// The `manager_status` of a running master on n1.
    fn manager(services: &Value) -> Value {
        json!({
            "master_node": "n1", "timestamp": NOW - 4, "service_status": services,
            "node_status": {"n1": "online", "n2": "online", "n3": "online"},
        })
    }

    fn guest_on(node: &str, state: &str) -> Value {
        manager(&json!({"vm:100": {"node": node, "state": state, "uid": "mZ1q"}}))
    }

    fn lrm(state: &str, mode: &str, age: i64) -> Value {
        json!({"state": state, "mode": mode, "results": {}, "timestamp": NOW - age})
    }

    fn waiting() -> Value {
        lrm("wait_for_agent_lock", "active", 2)
    }

    fn files(node: &str, manager: &Value, lrm: &Value) -> HaFiles {
        HaFiles {
            node: node.to_owned(),
            manager_status: Some(manager.to_string()),
            lrm_status: Some(lrm.to_string()),
            manager_lock: true,
            now_secs: Some(NOW),
            ..HaFiles::default()
        }
    }

    fn on_n2(manager: &Value, lrm: &Value) -> Ha {
        Ha::read(&files("n2", manager, lrm))
    }

    #[test]
    fn a_restarting_lrm_is_never_idle() {
        let steps = [
            ("freeze", lrm("active", "restart", 1)),
            ("freeze", waiting()),
            ("started", waiting()),
        ];
        for (service, lrm) in steps {
            assert_eq!(on_n2(&guest_on("n2", service), &lrm).state, HaState::Active, "{lrm}");
        }
    }

    #[test]
    fn a_waiting_lrm_is_idle_only_without_a_service_that_needs_its_lock() {
        let state = |manager: Value| on_n2(&manager, &waiting()).state;
        assert_eq!(state(guest_on("n3", "started")), HaState::Idle);
        assert_eq!(state(guest_on("n2", "stopped")), HaState::Idle);
        assert_eq!(state(guest_on("n2", "error")), HaState::Idle);
        assert_eq!(state(guest_on("n2", "request_start")), HaState::Active);
        let arriving = json!({"vm:100": {"node": "n3", "target": "n2", "state": "migrate"}});
        assert_eq!(state(manager(&arriving)), HaState::Active);
    }

    #[test]
    fn an_lrm_that_stays_stopped_is_idle_although_its_services_are_frozen() {
        let stopped = lrm("active", "restart", 61);
        assert_eq!(on_n2(&guest_on("n2", "freeze"), &stopped).state, HaState::Idle);
    }

    #[test]
    fn the_crm_master_is_active_while_it_runs() {
        let state = |manager: &Value, manager_lock| {
            Ha::read(&HaFiles { manager_lock, ..files("n1", manager, &waiting()) }).state
        };
        let mut busy = guest_on("n3", "started");
        let empty = manager(&json!({}));
        assert_eq!(state(&busy, true), HaState::Active);
        assert_eq!(state(&busy, false), HaState::Active, "it restarts");
        assert_eq!(state(&empty, true), HaState::Active);
        assert_eq!(state(&empty, false), HaState::Idle, "it has gone idle");
        busy["timestamp"] = json!(NOW - 61);
        assert_eq!(state(&busy, true), HaState::Idle, "it has crashed and left its lock");
    }

    #[test]
    fn services_and_the_master_count_until_ha_is_fully_disarmed() {
        let state = |disarm: &str| {
            let mut manager = guest_on("n1", "started");
            manager["disarm"] = json!({"mode": "ignore", "state": disarm});
            Ha::read(&files("n1", &manager, &lrm("wait_for_agent_lock", "disarm", 1))).state
        };
        assert_eq!(state("disarming"), HaState::Active);
        assert_eq!(state("disarmed"), HaState::Disarmed);
    }

    #[test]
    fn an_online_node_whose_lrm_does_not_run_prevents_disarming() {
        let mut manager = guest_on("n3", "started");
        let stopped = lrm("wait_for_agent_lock", "restart", 1);
        let killed = lrm("wait_for_agent_lock", "active", 61);
        for lrm in [&stopped, &killed, &json!({})] {
            assert_eq!(on_n2(&manager, lrm).obstacle, Some(DisarmObstacle::LrmStopped), "{lrm}");
        }
        assert_eq!(on_n2(&manager, &waiting()).obstacle, None);
        manager["node_status"]["n2"] = json!("maintenance");
        assert_eq!(on_n2(&manager, &killed).obstacle, None, "the CRM waits for online nodes only");
    }

    #[test]
    fn a_missing_master_and_guests_in_transit_prevent_disarming() {
        let obstacle = |manager: &Value| on_n2(manager, &waiting()).obstacle;
        for state in ["fence", "recovery", "migrate", "relocate"] {
            assert_eq!(obstacle(&guest_on("n3", state)), Some(DisarmObstacle::ResourcesBusy));
        }
        let mut manager = guest_on("n3", "started");
        manager["node_status"]["n3"] = json!("unknown");
        assert_eq!(obstacle(&manager), Some(DisarmObstacle::ResourcesBusy));
        manager["timestamp"] = json!(NOW - 61);
        assert_eq!(obstacle(&manager), Some(DisarmObstacle::CrmStopped));
    }
}
