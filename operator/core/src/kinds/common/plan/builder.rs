//! Builds the stages of a plan in order, with their configurations, their versions and the checks
//! that confirm them (probes).
//!
//! A writing stage reserves two values of `config_version`: one for its configuration and the next
//! for its rollback configuration, even if that is never used. So every host rolls back to the same
//! bytes, and no version ever names two configurations.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::context::PlanContext;
use super::temporary_timers;
use crate::change::dropped_keys::naming_dropped_keys;
use crate::change::{
    Action, ConfText, Course, Parent, Plan, Probe, Proposed, Risk, Stage, Tombstone,
};
use crate::conf::{
    Config, Document, EditError, QuorumDevice, changed_values, derived_pings, edit,
    ping_timeout_millis, values_at_start,
};
use crate::ids::{ConfigVersion, HostName, LinkNumber, NodeId, NodeName};
use crate::net::link_quality::Limits;
use crate::pve::datacenter::DatacenterWrite;
use crate::pve::references::{Reference, ReferenceKind};
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::situation::Situation;
use crate::situation::desired::{DesiredCluster, DesiredLink};
use crate::situation::observed::ObservedCluster;

/// Returns the first version that is neither used nor reserved. A whole plan must fit above it.
pub(crate) fn first_free(observed: &ObservedCluster) -> Result<ConfigVersion, Obstacle> {
    const ROOM: u64 = 1 << 16;
    let highest = observed.highest_version();
    if highest.0 > u64::MAX - ROOM {
        let message =
            format!("a host has config_version {highest}, which is too high to increment");
        return Obstacle::stop(Cause::VersionExhausted, message);
    }
    Ok(highest.next())
}

/// The shortest timeout of a stage in which isolated members form a ring again. It must not be
/// rolled back for being slow: 32 nodes need 38 s to form a membership (corosync.md 3).
pub(crate) fn formation_secs(nodes: usize) -> u32 {
    30 + 2 * u32::try_from(nodes).unwrap_or(u32::MAX / 4)
}

/// Returns a local stage without hosts, from which all others are built.
pub(crate) const fn empty_stage(
    desired: &DesiredCluster,
    summary: String,
    config: ConfText,
) -> Stage {
    Stage {
        summary,
        risk: Risk::Live,
        course: Course::Local,
        group: BTreeMap::new(),
        joining: BTreeMap::new(),
        config,
        back: None,
        actions: BTreeMap::new(),
        probes: Vec::new(),
        limits: BTreeMap::new(),
        confirm_timeout_secs: desired.rollout.confirm_timeout_secs,
    }
}

/// A plan under construction, with the configuration that its stages produce so far.
#[derive(Debug)]
pub(crate) struct PlanBuilder<'a> {
    context: PlanContext<'a>,
    group: BTreeMap<NodeId, HostName>,
    conf: ConfText,
    document: Cow<'a, Document>,
    config: Cow<'a, Config>,
    next: ConfigVersion,
    connected: BTreeSet<LinkNumber>,
    tombstones_so_far: BTreeSet<Tombstone>,
    stages: Vec<Stage>,
}

impl<'a> PlanBuilder<'a> {
    /// Starts from the current configuration.
    pub fn new(context: PlanContext<'a>) -> Result<Self, Obstacle> {
        let PlanContext { situation: Situation { observed, .. }, baseline } = context;
        Ok(Self {
            context,
            group: baseline.up().map(|(id, m)| (*id, m.node.host.clone())).collect(),
            conf: baseline.conf.clone(),
            document: Cow::Borrowed(&baseline.document),
            config: Cow::Borrowed(&baseline.config),
            next: first_free(observed)?,
            connected: baseline.connected_links(),
            tombstones_so_far: baseline
                .up()
                .flat_map(|(_, m)| &m.view.tombstones)
                .cloned()
                .collect(),
            stages: Vec::new(),
        })
    }

    /// The input that the plan is made from.
    pub const fn context(&self) -> PlanContext<'a> {
        self.context
    }

    /// The QDevice in the configuration that the plan starts from.
    pub fn device_before(&self) -> Option<&QuorumDevice> {
        self.context.baseline.config.quorum.device.as_ref()
    }

    /// The corosync.conf after the last stage.
    pub fn document(&self) -> &Document {
        &self.document
    }

    /// The parsed configuration after the last stage.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// The links that connect every pair of nodes when the plan starts.
    pub fn links(&self) -> &BTreeSet<LinkNumber> {
        &self.connected
    }

    /// The members that run after the last stage.
    pub fn group(&self) -> &BTreeMap<NodeId, HostName> {
        &self.group
    }

    /// Whether any stage has this action on any host.
    pub fn has_action(&self, action: &Action) -> bool {
        self.stages.iter().any(|stage| stage.has_action(action))
    }

    /// The number of stages so far.
    pub fn stages(&self) -> usize {
        self.stages.len()
    }

    /// Adds a stage that applies an edited configuration on all members. Afterwards, `links` must
    /// connect every pair of nodes.
    pub fn write(
        &mut self,
        summary: String,
        links: &BTreeSet<LinkNumber>,
        change: impl FnOnce(&Document) -> Result<Document, EditError>,
    ) -> Result<(), Obstacle> {
        let version = self.next;
        let rollback_version = self.next.next();
        let edited =
            change(&self.document).and_then(|document| edit::set_version(&document, version));
        let edited = edited.map_err(|error| not_editable(&error))?;
        let back = edit::set_version(&self.document, rollback_version)
            .map_err(|error| not_editable(&error))?;
        let config = Config::read(&edited).map_err(|error| not_editable(&error.into()))?;

        let changed = changed_values(&self.config, &config);
        let set = changed.set.into_iter().map(|(key, value)| (key, Some(value)));
        let gone = changed.gone.into_iter().map(|key| (key, None));
        let values = set.chain(gone).map(|(key, value)| Probe::RunningValue { key, value });
        let connected = links.iter().map(|link| Probe::LinkConnected { link: *link });
        let membership = Probe::Membership { nodes: self.group.keys().copied().collect() };

        self.conf = conf_text(version, &edited)?;
        self.stages.push(Stage {
            risk: Risk::of_reload(&self.config, &config, false),
            probes: values.chain(connected).chain([membership]).collect(),
            back: Some(conf_text(rollback_version, &back)?),
            limits: limits(self.context.situation.desired, &config),
            ..self.stage(summary, Course::Write)
        });
        (self.document, self.config, self.next) =
            (Cow::Owned(edited), Cow::Owned(config), rollback_version.next());
        Ok(())
    }

    /// Adds a check to the last stage, unless it has that check already.
    pub fn probe(&mut self, probe: Probe) {
        if let Some(stage) = self.stages.last_mut().filter(|stage| !stage.probes.contains(&probe)) {
            stage.probes.insert(0, probe);
        }
    }

    /// Adds an action to the last stage, and its description to that stage's summary.
    pub fn extend(&mut self, description: &str, host: &HostName, action: Action) {
        if let Some(stage) = self.stages.last_mut() {
            stage.summary.extend(["; ", description]);
            stage.actions.entry(host.clone()).or_default().push(action);
        }
    }

    /// Adds a second reload if the token timeout has changed. corosync only recomputes the ping
    /// times that derive from it at the following reload (corosync.md 5.4).
    pub fn follow_token(
        &mut self,
        before_millis: u32,
        links: &BTreeSet<LinkNumber>,
    ) -> Result<(), Obstacle> {
        let pings = derived_pings(&self.config);
        if self.config.token_in_force_millis() == before_millis || pings.is_empty() {
            return Ok(());
        }
        let summary = "Reload again to update the ping times for the new token timeout";
        self.write(summary.to_owned(), links, |document| Ok(document.clone()))?;
        let pings = pings.into_iter();
        let pings = pings.map(|(key, value)| Probe::RunningValue { key, value: Some(value) });
        if let Some(stage) = self.stages.last_mut() {
            stage.probes.splice(0..0, pings);
        }
        Ok(())
    }

    /// Adds the stages that switch all members to the new authkey. Any reload makes corosync read
    /// the key.
    pub fn exchange(
        &mut self,
        summary: String,
        links: &BTreeSet<LinkNumber>,
        generation: u32,
    ) -> Result<(), Obstacle> {
        let switch = self.stages.len();
        self.switch_encryption(summary, links, |document| Ok(document.clone()))?;
        let actions = self.group.values().map(|host| {
            let exchange = Action::ExchangeAuthkey { generation };
            (host.clone(), vec![exchange])
        });
        // Allow time for the write, and for knet's ping timeout, which must pass before the links
        // count as verified.
        let needed_secs = 10 + ping_timeout_millis(&self.config).div_ceil(1000);
        if let Some(stage) = self.stages.get_mut(switch) {
            stage.risk = Risk::of_reload(&self.config, &self.config, true);
            stage.actions = actions.collect();
            stage.probes.push(Probe::AuthkeyTaken {});
            stage.confirm_timeout_secs = stage.confirm_timeout_secs.max(needed_secs);
        }
        Ok(())
    }

    /// Like [`Self::write`], for a reload that changes the authkey or the cipher. Its file has timers
    /// that tolerate a late node, and a further stage removes them.
    pub fn switch_encryption(
        &mut self,
        summary: String,
        links: &BTreeSet<LinkNumber>,
        change: impl FnOnce(&Document) -> Result<Document, EditError>,
    ) -> Result<(), Obstacle> {
        let lasting = change(&self.document).map_err(|error| not_editable(&error))?;
        self.write(summary, links, |_| temporary_timers::for_key_switch(&lasting))?;
        if edit::same_apart_from_version(self.document.as_bytes(), lasting.as_bytes()) {
            return Ok(());
        }
        let summary = "Restore the timers, which were shortened for the switch".to_owned();
        self.write(summary, links, |_| Ok(lasting))
    }

    /// Adds a stage that stops corosync on all members and starts it with an edited configuration.
    pub fn outage(
        &mut self,
        summary: String,
        change: impl FnOnce(&Document) -> Result<Document, EditError>,
    ) -> Result<(), Obstacle> {
        let links = self.connected.clone();
        self.write(summary, &links, change)?;
        let started = values_at_start(&self.config).into_iter();
        let started = started.map(|(key, value)| Probe::StartedWith { key, value });
        let needs = formation_secs(self.group.len());
        if let Some(stage) = self.stages.last_mut() {
            (stage.course, stage.risk) = (Course::Outage, Risk::Outage);
            stage.probes.splice(0..0, started);
            stage.confirm_timeout_secs = stage.confirm_timeout_secs.max(needs);
        }
        Ok(())
    }

    /// Adds a stage of actions that individual hosts run without coordination.
    pub fn local(&mut self, summary: String, actions: BTreeMap<HostName, Vec<Action>>) {
        let stage = self.stage(summary, Course::Local);
        self.stages.push(Stage { group: BTreeMap::new(), actions, ..stage });
    }

    /// Gives the last stage at least this risk and this timeout.
    pub fn raise(&mut self, risk: Risk, timeout_secs: u32) {
        if let Some(stage) = self.stages.last_mut() {
            stage.risk = stage.risk.max(risk);
            stage.confirm_timeout_secs = stage.confirm_timeout_secs.max(timeout_secs);
        }
    }

    /// Adds a stage that starts a host which the previous stage added to the nodelist. Both stages
    /// share one rollback configuration.
    pub fn start(&mut self, summary: String, id: NodeId, host: HostName) {
        let back = self.stages.last().and_then(|stage| stage.back.clone());
        self.start_or(summary, id, host, back);
    }

    /// Adds a stage that starts a host which an earlier change added to the nodelist. A rollback
    /// removes the host from the nodelist.
    pub fn start_listed(
        &mut self,
        summary: String,
        id: NodeId,
        host: HostName,
    ) -> Result<(), Obstacle> {
        let back = edit::shorten_list(&self.document, [id]);
        let back = back.and_then(|document| edit::set_version(&document, self.next));
        let back = conf_text(self.next, &back.map_err(|error| not_editable(&error))?)?;
        self.next = self.next.next();
        self.start_or(summary, id, host, Some(back));
        Ok(())
    }

    /// Like [`Self::start_listed`], beside a QDevice. A rollback leaves the host in the nodelist,
    /// because the number of nodes must not change while the QDevice votes.
    pub fn start_beside_qdevice(
        &mut self,
        summary: String,
        id: NodeId,
        host: HostName,
    ) -> Result<(), Obstacle> {
        let back = edit::set_version(&self.document, self.next);
        let back = conf_text(self.next, &back.map_err(|error| not_editable(&error))?)?;
        self.next = self.next.next();
        self.start_or(summary, id, host, Some(back));
        Ok(())
    }

    fn start_or(&mut self, summary: String, id: NodeId, host: HostName, back: Option<ConfText>) {
        let links = self.config.links();
        let connected = links.into_iter().map(|link| Probe::LinkConnected { link });
        let nodes = self.group.keys().copied().chain([id]).collect::<BTreeSet<_>>();
        let membership = Probe::Membership { nodes: nodes.into_iter().collect() };
        let join = Action::Join { tombstones: self.tombstones_so_far.clone() };
        let stage = Stage {
            joining: BTreeMap::from([(id, host.clone())]),
            back,
            actions: BTreeMap::from([(host.clone(), vec![join])]),
            probes: connected.chain([membership]).collect(),
            ..self.stage(summary, Course::Start)
        };
        self.stages.push(stage);
        self.group.insert(id, host);
    }

    /// Adds a stage that restarts corosync on one member while the others verify the result. A
    /// rollback restores `origin` with the current votes, so temporary votes are kept.
    pub fn restart(&mut self, id: NodeId, origin: &Document) -> Result<(), Obstacle> {
        let Some(host) = self.group.get(&id).cloned() else { return Ok(()) };
        let back = edit::with_votes(origin, &self.config);
        let back = back.and_then(|document| edit::set_version(&document, self.next));
        let back = conf_text(self.next, &back.map_err(|error| not_editable(&error))?)?;
        let started = values_at_start(&self.config).into_iter();
        let started = started.map(|(key, value)| Probe::StartedWith { key, value });
        let connected = self.connected.iter().map(|link| Probe::LinkConnected { link: *link });
        let membership = Probe::Membership { nodes: self.group.keys().copied().collect() };
        let mut stage = Stage {
            risk: Risk::NodeRestart,
            joining: BTreeMap::from([(id, host.clone())]),
            back: Some(back),
            probes: started.chain(connected).chain([membership]).collect(),
            ..self.stage(format!("Restart corosync on {host}"), Course::Restart)
        };
        stage.group.remove(&id);
        stage.actions.insert(host, vec![Action::RestartCorosync {}]);
        self.stages.push(stage);
        self.next = self.next.next();
        Ok(())
    }

    /// Adds a stage in which a remaining member removes references to a leaving node from /etc/pve.
    pub fn clean(&mut self, id: NodeId, node: &NodeName, references: BTreeSet<Reference>) {
        let mut staying = self.group.iter().filter(|(member, _)| **member != id);
        let Some(host) = staying.next().map(|(_, host)| host.clone()) else { return };
        let files = items(&references).join("; ");
        let summary = format!("Remove references to {node} on {host} ({files})");
        let clean = Action::CleanReferences { node: node.clone(), references };
        self.local(summary, BTreeMap::from([(host, vec![clean])]));
    }

    /// Adds a stage that stops a leaving member. Its votes are still expected afterwards.
    /// For a host that becomes standalone, `alone` lists the storages that it may keep sharing.
    pub fn stop(&mut self, id: NodeId, host: &HostName, alone: Option<BTreeSet<String>>) {
        self.group.remove(&id);
        let summary = format!("Stop corosync and pmxcfs on {host}");
        let action = match alone {
            None => Action::StopCorosync {},
            Some(shared_storages) => Action::StopToSeparate { shared_storages },
        };
        self.local(summary, BTreeMap::from([(host.clone(), vec![action])]));
        let risk = self.leaving_risk();
        if let Some(stage) = self.stages.last_mut() {
            stage.risk = risk;
        }
    }

    /// Adds a stage that clears the cluster's state from a removed host, or from the last member.
    /// The last member stops in this stage. Any other host has stopped before.
    pub fn leave(&mut self, summary: String, host: &HostName, action: Action) {
        self.local(summary, BTreeMap::from([(host.clone(), vec![action])]));
        let is_last = self.group.values().any(|member| member == host);
        let risk = self.leaving_risk();
        if let Some(stage) = self.stages.last_mut().filter(|_| is_last) {
            stage.risk = risk;
        }
    }

    const fn leaving_risk(&self) -> Risk {
        if self.context.situation.desired.dissolves { Risk::Dissolution } else { Risk::NodeRestart }
    }

    /// Adds a stage that lowers the expected votes to those of the running members.
    pub fn lower(&mut self, votes: u32, dead: &BTreeSet<NodeId>) {
        let hosts: Vec<_> = self.group.values().map(HostName::to_string).collect();
        let device = self.config.quorum.device.as_ref().map_or("", |_| " without the QDevice");
        let summary =
            format!("Lower the expected votes to {votes}{device} on {}", hosts.join(", "));
        let lower = Action::SetExpectedVotes { votes, dead: dead.clone() };
        let actions = self.group.values().map(|host| (host.clone(), vec![lower.clone()])).collect();
        self.local(summary, actions);
        if let Some(stage) = self.stages.last_mut() {
            stage.risk = Risk::Recovery;
        }
    }

    /// Adds a stage that removes a stopped node from the nodelist and records the removal
    /// (tombstone).
    pub fn remove(&mut self, gone: &Tombstone) -> Result<(), Obstacle> {
        let risk = self.leaving_risk();
        self.remove_from_nodelist(std::slice::from_ref(gone), risk)
    }

    /// Removes a stopped node and the QDevice in one write, because there would be no quorum for a
    /// second one. corosync drops the QDevice's vote before it lowers the expected votes, so quorum
    /// is lost briefly (seen with 3.1.7).
    pub fn remove_with_device(&mut self, gone: &Tombstone) -> Result<(), Obstacle> {
        let risk = self.leaving_risk().max(Risk::Outage);
        self.remove_from_nodelist(std::slice::from_ref(gone), risk)?;
        if let Some(stage) = self.stages.last_mut() {
            stage.summary.push_str(" (quorum is lost briefly)");
        }
        Ok(())
    }

    /// Removes all dead nodes in one write. If one stayed in the nodelist, the next reload would
    /// lose quorum again (corosync.md 9.2).
    pub fn remove_dead(&mut self, gone: &[Tombstone]) -> Result<(), Obstacle> {
        self.remove_from_nodelist(gone, Risk::Recovery)
    }

    /// Also removes the QDevice and `two_node`, which the remaining nodes do not need for quorum.
    fn remove_from_nodelist(&mut self, gone: &[Tombstone], risk: Risk) -> Result<(), Obstacle> {
        let links = self.connected.clone();
        let quorum = &self.config.quorum;
        let device = quorum.device.as_ref().map(|_| ", and remove the QDevice".to_owned());
        let two_node = quorum.two_node.then(|| ", and remove `two_node`".to_owned());
        let names = gone.iter().map(|gone| format!("{} (node {})", gone.name, gone.node_id));
        let names = names.collect::<Vec<_>>().join(", ");
        let options: String = device.into_iter().chain(two_node).collect();
        let summary = format!("Remove {names} from the nodelist{options}");
        let ids = gone.iter().map(|gone| gone.node_id);
        self.write(summary, &links, |document| {
            edit::shorten_list(&edit::count_nodes_alone(document)?, ids)
        })?;
        self.add_tombstones(gone, risk);
        Ok(())
    }

    /// Adds a stage that records the removal of a node which is already out of the nodelist. It
    /// only increments the version, because the members agree on a record only in a write.
    pub fn record_removal(&mut self, gone: &Tombstone) -> Result<(), Obstacle> {
        let links = self.connected.clone();
        let summary = format!("Record the removal of {} (node {})", gone.name, gone.node_id);
        self.write(summary, &links, |document| Ok(document.clone()))?;
        self.add_tombstones(std::slice::from_ref(gone), Risk::Live);
        Ok(())
    }

    fn add_tombstones(&mut self, gone: &[Tombstone], risk: Risk) {
        let record =
            |host: &HostName| (host.clone(), gone.iter().cloned().map(Action::Bury).collect());
        if let Some(stage) = self.stages.last_mut() {
            stage.risk = stage.risk.max(risk);
            stage.actions = stage.group.values().map(record).collect();
        }
    }

    /// Adds a stage in which one member archives a removed node's files in /etc/pve.
    pub fn sweep(&mut self, gone: &Tombstone) {
        let Some(host) = self.group.values().next().cloned() else { return };
        let summary = format!("Archive the files of {} in /etc/pve on {host}", gone.name);
        self.local(summary, BTreeMap::from([(host, vec![Action::Sweep(gone.clone())])]));
    }

    /// Adds a stage that changes lines of datacenter.cfg.
    pub fn datacenter(&mut self, summary: String, write: &DatacenterWrite) {
        let action = Action::WriteDatacenterConfig(write.clone());
        let actions = self.group.values().map(|host| (host.clone(), vec![action.clone()]));
        let stage = Stage {
            actions: actions.collect(),
            probes: vec![Probe::Membership { nodes: self.group.keys().copied().collect() }],
            ..self.stage(summary, Course::Datacenter)
        };
        self.stages.push(stage);
    }

    /// Returns the finished plan.
    pub fn finish(self, summary: String) -> Plan<Proposed> {
        let ConfText { version, digest, .. } = self.context.baseline.conf;
        Plan::proposed(
            Some(Parent { version, digest }),
            self.context.situation.desired.generation,
            naming_dropped_keys(summary, &self.stages),
            self.stages,
        )
    }

    fn stage(&self, summary: String, course: Course) -> Stage {
        let stage = empty_stage(self.context.situation.desired, summary, self.conf.clone());
        Stage { course, group: self.group.clone(), ..stage }
    }
}

/// Formats the references as one `file: entries` item per file.
fn items(references: &BTreeSet<Reference>) -> Vec<String> {
    let of = |kind: ReferenceKind| {
        let those = references.iter().filter(|reference| reference.kind == kind);
        let names: Vec<&str> = those.map(|reference| reference.name.as_str()).collect();
        (!names.is_empty()).then(|| format!("{}: {}", kind.file(), names.join(", ")))
    };
    ReferenceKind::ALL.into_iter().filter_map(of).collect()
}

/// Serialises an edited document. Edits are ASCII, so invalid UTF-8 comes from the original.
pub(crate) fn conf_text(version: ConfigVersion, document: &Document) -> Result<ConfText, Obstacle> {
    let text = String::from_utf8(document.to_bytes()).map_err(|error| {
        let message = format!("the current corosync.conf is not valid UTF-8: {error}");
        Obstacle::new(Cause::ConfigNotUnderstood, message)
    })?;
    Ok(ConfText::new(version, text))
}

pub(crate) fn not_editable(error: &EditError) -> Obstacle {
    let message = format!("the current corosync.conf cannot be edited: {error}");
    Obstacle::new(Cause::ConfigNotUnderstood, message)
}

/// Returns the quality limits that the spec sets for each link. A temporary link gets the limits of
/// the link whose network it is in.
pub(crate) fn limits(desired: &DesiredCluster, config: &Config) -> BTreeMap<LinkNumber, Limits> {
    let stated = || desired.links.iter().filter_map(|link| Some((link, link.limits?)));
    let is_in = |link: LinkNumber, wanted: &DesiredLink| {
        let mut addresses = config.nodes.iter().filter_map(|node| node.addresses.get(&link));
        let ip = addresses.find_map(|address| address.parse().ok());
        wanted.network.zip(ip).is_some_and(|(network, ip): (_, IpAddr)| network.contains(&ip))
    };
    let of = |link: LinkNumber| {
        let mut by_number = stated().filter(|(wanted, _)| wanted.number == link);
        let by_network = || stated().find(|(wanted, _)| is_in(link, wanted));
        Some((link, by_number.next().or_else(by_network)?.1))
    };
    if stated().next().is_none() {
        return BTreeMap::new();
    }
    config.links().into_iter().filter_map(of).collect()
}
