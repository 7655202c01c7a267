//! The parsed plan that the guards read.
//!
//! Replays the plan to find the configuration and the running nodes before each stage. Every
//! corosync.conf is parsed again from its bytes, so the guards do not rely on the planner's model.

use std::collections::{BTreeMap, BTreeSet};

use crate::change::Kind;
use crate::change::{Action, ConfText, HostEdit, Plan, Proposed, Stage};
use crate::conf::quorum::{Votes, expected};
use crate::conf::with_braces_restored;
use crate::conf::{Config, Document, Node, edit};
use crate::ids::{HostName, NodeId, NodeName};
use crate::reason::refusal::Refusal;
use crate::situation::Situation;
use crate::situation::desired::DesiredNode;
use crate::situation::observed::{HostView, ObservedCluster};
use crate::situation::removed_nodes::has_left;
use crate::situation::separation::separates;

/// All data that the safety checks on a plan (guards) may read.
#[derive(Debug)]
pub(crate) struct GuardInput<'a> {
    /// Its spec is the [target](Situation::target).
    pub situation: Situation<'a>,
    pub plan: &'a Plan<Proposed>,
    /// The nodes that were removed from the spec.
    leaving: &'a [DesiredNode],
    /// The spec's nodes and the leaving nodes, by name.
    named: BTreeMap<&'a NodeName, &'a DesiredNode>,
    /// Leaving members that have already stopped or were declared dead.
    pub stopped: BTreeSet<NodeId>,
    /// Members that were declared away and are unreachable.
    pub away: BTreeSet<NodeId>,
    /// The corosync.conf that the plan starts from.
    pub parent: Option<ParsedConfig>,
    /// The nodes of `parent` that are expected to be running.
    pub members: BTreeSet<NodeId>,
    pub steps: Vec<Step<'a>>,
}

/// A stage with its configurations parsed.
#[derive(Debug)]
pub(crate) struct Step<'a> {
    /// Counted from 1.
    pub number: usize,
    pub stage: &'a Stage,
    /// The configuration before the stage. `None` until the cluster is created.
    pub before: Option<ParsedConfig>,
    pub config: ParsedConfig,
    pub back: Option<ParsedConfig>,
    /// The members before the stage, including one that restarts or stops in it.
    pub running: BTreeSet<NodeId>,
    /// The nodes that stop permanently in this stage.
    pub stops: BTreeSet<NodeId>,
}

/// A corosync.conf as bytes, as a syntax tree and as typed settings.
#[derive(Debug, Clone)]
pub(crate) struct ParsedConfig {
    pub conf: ConfText,
    pub document: Document,
    pub config: Config,
}

impl ParsedConfig {
    fn read(conf: &ConfText, stage: usize) -> Result<Self, Refusal> {
        let document = Document::parse(conf.text.as_bytes());
        let config = Config::read(&document)
            .map_err(|error| Refusal::TextNotUnderstood { stage, why: error.to_string() })?;
        Ok(Self { conf: conf.clone(), document, config })
    }

    /// Whether this file is the other one apart from its version.
    pub fn is_renumbered(&self, other: Result<Document, edit::EditError>) -> bool {
        let other = other.and_then(|other| edit::set_version(&other, self.conf.version));
        other.is_ok_and(|other| other.as_bytes() == self.document.as_bytes())
    }

    pub fn ids(&self) -> BTreeSet<NodeId> {
        self.config.nodes.iter().map(|node| node.id).collect()
    }

    pub fn votes(&self) -> Votes {
        self.config.nodes.iter().map(|node| (node.id, node.votes())).collect()
    }

    /// Returns the votes that corosync expects from the QDevice.
    pub fn device_votes(&self) -> u64 {
        let device = self.config.quorum.device.as_ref();
        device.map_or(0, |device| device.votes_of(expected(&self.votes())))
    }

    /// Returns the keys and values that stand directly in the `quorum` section.
    pub fn quorum_keys(&self) -> BTreeMap<&[u8], &[u8]> {
        let Some(section) = self.document.top("quorum") else { return BTreeMap::new() };
        section.keys().map(|(key, value)| (key, value.bytes)).collect()
    }

    /// Whether the `quorum` section contains only `provider` and the `known` keys and subsections.
    pub fn has_only(&self, known: &[&[u8]]) -> bool {
        let section = self.document.top("quorum");
        section.is_some_and(|section| {
            let keys = section.keys().map(|(key, _)| key).filter(|key| *key != b"provider");
            let mut names = keys.chain(section.all_sections().map(|inner| inner.name()));
            names.all(|name| known.contains(&name))
        })
    }
}

impl<'a> GuardInput<'a> {
    /// Parses all configurations of a plan.
    pub fn read(
        plan: &'a Plan<Proposed>,
        situation: Situation<'a>,
        leaving: &'a [DesiredNode],
    ) -> Result<Self, Refusal> {
        let Situation { desired, observed, .. } = situation;
        if plan.stages.is_empty() {
            return Err(Refusal::EmptyPlan);
        }
        if plan.generation != desired.generation {
            let plan = plan.generation;
            let spec = desired.generation;
            return Err(Refusal::WrongGeneration { plan, spec });
        }
        let parent = read_parent(plan, observed)?;
        let members = BTreeSet::new();
        let stopped = BTreeSet::new();
        let away = BTreeSet::new();
        let nodes = desired.nodes.iter().chain(leaving);
        let mut named: BTreeMap<_, _> = nodes.map(|node| (&node.name, node)).collect();
        for (_, action) in plan.stages.iter().flat_map(Stage::host_actions) {
            // The spec has the name that corosync.conf lists, and the plan may write the other one.
            if let HostEdit::Rename { from, to } = &action.edit
                && let Some(node) = named.get(to).or_else(|| named.get(from)).copied()
            {
                named.entry(from).or_insert(node);
                named.entry(to).or_insert(node);
            }
        }
        let steps = Vec::new();
        let mut case =
            Self { situation, plan, leaving, named, stopped, away, parent, members, steps };
        case.stopped = case.stopped();
        case.away = left_out(&case);
        case.members = case.members();
        let mut before = case.parent.clone();
        let mut running = case.members.clone();
        for (number, stage) in (1..).zip(&plan.stages) {
            let config = ParsedConfig::read(&stage.config, number)?;
            let back =
                stage.back.as_ref().map(|back| ParsedConfig::read(back, number)).transpose()?;
            let after = config.clone();
            let going = case.stopping(stage, &config);
            let members = running.clone();
            running.extend(stage.joining.keys());
            running.retain(|id| !going.contains(id));
            case.steps.push(Step {
                number,
                stage,
                before,
                config,
                back,
                running: members,
                stops: going,
            });
            before = Some(after).filter(|_| !stage.prepares_formation());
        }
        Ok(case)
    }

    /// Returns the leaving members that report corosync as stopped or were declared dead.
    fn stopped(&self) -> BTreeSet<NodeId> {
        let listed = self.parent.iter().flat_map(|parent| &parent.config.nodes);
        let has_stopped = |view: &HostView| {
            view.connected && view.running_version.is_none() || view.declared_dead().is_some()
        };
        let stopped = listed.filter(|listed| {
            let leaver = self.leaving.iter().find(|node| node.name == listed.name);
            leaver.and_then(|node| self.view(node)).is_some_and(has_stopped)
        });
        stopped.map(|node| node.id).collect()
    }

    /// Returns the nodes in the nodelist before the plan, except those that have stopped, are away
    /// or have no cluster state. A listed host has no cluster state if its join ended before
    /// corosync started.
    fn members(&self) -> BTreeSet<NodeId> {
        let has_nothing =
            |name| self.node(name).and_then(|node| self.view(node)).is_some_and(HostView::is_empty);
        let listed = self.parent.iter().flat_map(|parent| &parent.config.nodes);
        let is_down = |id| self.stopped.contains(id) || self.away.contains(id);
        let run = listed.filter(|n| !is_down(&n.id) && !has_nothing(&n.name));
        run.map(|node| node.id).collect()
    }

    /// Returns the nodes that stop permanently in a stage.
    fn stopping(&self, stage: &Stage, config: &ParsedConfig) -> BTreeSet<NodeId> {
        let stops = |node: &&DesiredNode| {
            let actions = stage.actions.get(&node.host);
            actions.is_some_and(|actions| actions.iter().any(Action::stops_for_good))
        };
        let nodes = config.config.nodes.iter();
        let stopping = nodes.filter(|node| self.node(&node.name).is_some_and(|node| stops(&node)));
        stopping.map(|node| node.id).collect()
    }

    /// Finds a node by name, among the spec's nodes and the leaving nodes.
    pub fn node(&self, name: &NodeName) -> Option<&'a DesiredNode> {
        self.named.get(name).copied()
    }

    /// Returns the spec's nodes and the leaving nodes.
    pub fn nodes(&self) -> impl Iterator<Item = &'a DesiredNode> {
        self.situation.desired.nodes.iter().chain(self.leaving)
    }

    /// Whether the plan forms a cluster of several nodes at once, or has a part of that.
    pub fn forms_jointly(&self) -> bool {
        self.steps.iter().any(|step| step.stage.prepares_formation() || step.forms())
    }

    /// Whether the plan recovers lost quorum by lowering the expected votes.
    pub fn recovers(&self) -> bool {
        self.steps.iter().any(|step| step.lowers().next().is_some())
    }

    /// Whether the plan is a recovery and this configuration still lists a dead node.
    pub fn is_before_recovery(&self, parsed: &ParsedConfig) -> bool {
        self.recovers() && !parsed.ids().is_disjoint(&self.stopped)
    }

    /// Returns all dead nodes if the plan removes one of them from the nodelist. The others are
    /// removed by later plans, and their votes are already missing.
    ///
    /// Returns all stopped nodes if the plan only reverts drift or starts corosync-qdevice, because
    /// their removal has to wait for that.
    pub fn dead_awaiting_removal(&self) -> BTreeSet<NodeId> {
        let are_dead = self.stopped.iter().all(|id| self.is_dead(*id));
        let mut dropped = self.steps.iter().flat_map(Step::dropped);
        let drops_stopped = dropped.any(|id| self.stopped.contains(&id));
        let only_refreshes = self.steps.iter().all(Step::only_refreshes);
        let is_pending = drops_stopped && are_dead || only_refreshes || self.only_starts_qdevice();
        if is_pending { self.stopped.clone() } else { BTreeSet::new() }
    }

    /// Whether the plan does nothing but start corosync-qdevice.
    pub fn only_starts_qdevice(&self) -> bool {
        self.steps.iter().all(|step| {
            let mut actions = step.stage.actions.values();
            step.stage.is_local() && actions.all(|actions| *actions == [Action::StartDevice {}])
        })
    }

    /// Whether a listed node was declared dead.
    pub fn is_dead(&self, id: NodeId) -> bool {
        self.listed(id).is_some_and(|view| view.declared_dead().is_some())
    }

    /// Returns the host report of a node that is in the nodelist before the plan.
    pub fn listed(&self, id: NodeId) -> Option<&'a HostView> {
        let listed = self.parent.as_ref()?.config.node(id)?;
        self.view(self.node(&listed.name)?)
    }

    /// Whether a host's node was removed from the spec.
    pub fn leaves(&self, host: &HostName) -> bool {
        self.leaving.iter().any(|node| node.host == *host)
    }

    /// Whether a host in the spec left the cluster earlier and still has cluster state.
    pub fn has_left(&self, host: &HostName) -> bool {
        let mut named = self.situation.desired.nodes.iter().filter(|node| node.host == *host);
        named.any(|node| has_left(node, self.situation.observed))
    }

    /// Returns the storages that a host may keep sharing, if it becomes standalone after leaving.
    pub fn separates(&self, host: &HostName) -> Option<BTreeSet<String>> {
        let node = self.nodes().find(|node| node.host == *host)?;
        separates(self.situation.desired, node, self.situation.observed)
    }

    /// Whether a host is leaving, or archives its cluster state in this plan without joining again.
    pub fn goes(&self, host: &HostName) -> bool {
        let own = self.steps.iter().filter_map(|step| step.stage.actions.get(host));
        let archives = own.flatten().any(Action::leaves_for_good);
        let joins = self.joining().values().any(|joiner| *joiner == host);
        self.leaves(host) || archives && !joins
    }

    /// Whether a node was declared away (temporarily off), so that no stage waits for it.
    pub fn is_away(&self, node: &DesiredNode) -> bool {
        let mut listed = self.parent.iter().flat_map(|parent| &parent.config.nodes);
        listed.any(|listed| listed.name == node.name && self.away.contains(&listed.id))
    }

    /// Returns the report of a node's host.
    pub fn view(&self, node: &DesiredNode) -> Option<&'a HostView> {
        self.situation.observed.hosts.get(&node.host)
    }

    /// Returns the number of the stage that refreshes a host's stale local corosync.conf.
    pub fn refreshed(&self, host: &HostName) -> Option<usize> {
        self.stage_of(host, &Action::RefreshStaleConfig {})
    }

    /// Returns the number of the stage in which a host reloads corosync.
    pub fn reloaded(&self, host: &HostName) -> Option<usize> {
        self.stage_of(host, &Action::Reload {})
    }

    fn stage_of(&self, host: &HostName, action: &Action) -> Option<usize> {
        let acts = |step: &&Step<'_>| {
            step.stage.actions.get(host).is_some_and(|actions| actions.contains(action))
        };
        self.steps.iter().find(acts).map(|step| step.number)
    }

    /// Returns the nodes that join in any stage.
    pub fn joining(&self) -> BTreeMap<NodeId, &'a HostName> {
        let starts = self.steps.iter().filter(|step| step.stage.starts_hosts());
        let all = starts.flat_map(|step| &step.stage.joining);
        all.map(|(id, host)| (*id, host)).collect()
    }
}

impl Step<'_> {
    /// Whether the stage only brings disks or daemons in line with /etc/pve.
    pub fn only_refreshes(&self) -> bool {
        let mut actions = self.stage.actions.values().flatten();
        self.stage.is_local()
            && actions.all(|it| matches!(it, Action::RefreshStaleConfig {} | Action::Reload {}))
    }

    /// Whether this stage writes a new corosync.conf.
    pub fn writes(&self) -> bool {
        self.stage.reloads() || self.stage.restarts_all()
    }

    /// Whether all hosts of a new cluster start in this stage.
    pub fn forms(&self) -> bool {
        self.stage.kind().forms()
    }

    /// Returns the actions that lower the expected votes, with their hosts.
    pub fn lowers(&self) -> impl Iterator<Item = (&HostName, &Action)> {
        let all = self.stage.actions_with_hosts();
        all.filter(|(_, action)| matches!(action, Action::SetExpectedVotes { .. }))
    }

    /// Returns the nodes that this stage removes from the nodelist.
    pub fn dropped(&self) -> BTreeSet<NodeId> {
        let before = self.before.as_ref().map(ParsedConfig::ids).unwrap_or_default();
        before.difference(&self.config.ids()).copied().collect()
    }

    /// Returns the nodes that are up during the whole stage.
    pub fn staying(&self) -> BTreeSet<NodeId> {
        let mut staying = self.running.clone();
        staying.retain(|id| !self.stage.joining.contains_key(id) && !self.stops.contains(id));
        staying
    }

    /// Returns the nodes that are up during the stage. The nodes that create a cluster count as up.
    pub fn up(&self, text: &ParsedConfig) -> BTreeSet<NodeId> {
        match self.before {
            Some(_) => self.staying(),
            None if self.forms() || self.stage.prepares_formation() => text.ids(),
            None if text.config.nodes.len() == 1 => text.ids(),
            None => BTreeSet::new(),
        }
    }

    /// Returns the stage's configuration and its rollback configuration.
    pub fn configs(&self) -> impl Iterator<Item = &ParsedConfig> {
        [&self.config].into_iter().chain(&self.back)
    }
}

fn read_parent(
    plan: &Plan<Proposed>,
    observed: &ObservedCluster,
) -> Result<Option<ParsedConfig>, Refusal> {
    let Some(parent) = plan.parent else {
        return Ok(None);
    };
    let mut files = observed
        .hosts
        .values()
        .flat_map(|host| host.pmxcfs_file.iter().chain(&host.disk_file).chain(&host.running_file));
    let content =
        files.find_map(|file| file.text.as_ref().filter(|_| file.digest == parent.digest));
    let content = content.ok_or(Refusal::ParentUnknown)?;
    let conf = ConfText::new(parent.version, content.clone());
    // Only a restart of all nodes can start from a file that corosync refuses.
    let reunites = plan.stages.iter().all(|stage| stage.change_kind() == Kind::Reunite);
    let read = match reunites.then(|| with_braces_restored(content)).flatten() {
        Some(text) => {
            ParsedConfig { conf, ..ParsedConfig::read(&ConfText::new(parent.version, text), 0)? }
        }
        None => ParsedConfig::read(&conf, 0)?,
    };
    if read.config.version != parent.version || read.conf.digest != parent.digest {
        return Err(Refusal::ParentUnknown);
    }
    Ok(Some(read))
}

/// Returns the nodes that a plan may leave out. Such a node is declared away, has no heartbeat and
/// has no link to any running member. The declaration alone may be wrong. A node that still runs
/// could be cut off by links that were never checked with it, and its vote would be lost.
fn left_out(case: &GuardInput<'_>) -> BTreeSet<NodeId> {
    let Some(parent) = &case.parent else { return BTreeSet::new() };
    let is_offline =
        |view: &HostView| view.declared_away().is_some() && !view.connected && !view.is_empty();
    let away = parent.config.nodes.iter().filter(|listed| {
        let node = case.situation.desired.nodes.iter().find(|node| node.name == listed.name);
        node.and_then(|node| case.view(node)).is_some_and(is_offline)
    });
    away.filter(|listed| !is_heard(case, parent, listed)).map(|listed| listed.id).collect()
}

fn is_heard(case: &GuardInput<'_>, parent: &ParsedConfig, away: &Node) -> bool {
    let links = parent.config.links();
    let others = parent.config.nodes.iter().filter(|node| node.id != away.id);
    let views = others.filter_map(|node| case.view(case.node(&node.name)?));
    // The report of a disconnected host is outdated.
    let mut running = views.filter(|view| view.connected && view.running_version.is_some());
    // The `hosts` module already checks that no member has the node in its corosync membership.
    running.any(|view| links.iter().any(|link| !view.link_faults.contains(&(*link, away.id))))
}

/// Returns the running members of the current configuration, with their reports.
pub(crate) fn members<'a>(case: &GuardInput<'a>) -> BTreeMap<&'a HostName, &'a HostView> {
    let listed = case.parent.iter().flat_map(|parent| &parent.config.nodes);
    let running = listed.filter(|node| case.members.contains(&node.id));
    let nodes = running.filter_map(|node| case.node(&node.name));
    nodes.filter_map(|node| Some((&node.host, case.view(node)?))).collect()
}

/// Whether an action matches how the host is meant to leave. `declared` is the action's set of
/// shared storages. `None` means that the action archives the host's database, which would lose any
/// guests.
pub(crate) fn matches_declaration(
    case: &GuardInput<'_>,
    host: &HostName,
    declared: Option<&BTreeSet<String>>,
) -> bool {
    match (case.separates(host), declared) {
        (None, None) => true,
        (Some(accepted), Some(declared)) => accepted == *declared,
        (None, Some(_)) | (Some(_), None) => false,
    }
}

/// Whether the cluster is being dissolved and this host is the only one in the stage's nodelist.
pub(crate) fn is_last_node(case: &GuardInput<'_>, step: &Step<'_>, host: &HostName) -> bool {
    let [node] = step.config.config.nodes.as_slice() else { return false };
    case.situation.desired.dissolves && case.node(&node.name).is_some_and(|node| node.host == *host)
}
