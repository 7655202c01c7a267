//! A model of a cluster: what the hosts report, and how a plan changes that.

use std::collections::{BTreeMap, BTreeSet};

use crate::change::{Action, ConfText, Course, Plan, Proposed, Proven, Risk, Stage};
use crate::conf::quorum::{expected, is_quorate, needed_by};
use crate::conf::{
    Config, Formation, LinkOptions, LoggingOptions, NodeEntry, TotemOptions, form, values_at_start,
};
use crate::guard::{Refusal, prove};
use crate::health::HostHealth;
use crate::ids::{ConfigVersion, Fingerprint, HostName, LinkNumber, NodeId};
use crate::plan::tests::qdevice::device_votes;
use crate::plan::{Proposal, propose};
use crate::pve::datacenter::{DatacenterView, Traffic};
use crate::pve::ha::HaState;
use crate::pve::inventory::InventoryState;
use crate::situation::Situation;
use crate::situation::desired::{
    Approval, DesiredCluster, DesiredLink, DesiredNode, Drift, HighAvailability, MaxRisk, Removal,
    Rollout,
};
use crate::situation::join_requirements::Fitness;
use crate::situation::observed::{Absence, Claim, FileView, HostView, KeyView, ObservedCluster};
use crate::situation::qdevice::DeviceView;

pub(crate) type Reports = BTreeMap<HostName, HostHealth>;

/// A spec and the reports of its hosts.
#[derive(Debug, Clone)]
pub(crate) struct World {
    pub desired: DesiredCluster,
    pub observed: ObservedCluster,
}

pub(crate) fn id(id: u32) -> NodeId {
    NodeId::try_from(id).unwrap()
}

pub(crate) fn link(number: u32) -> LinkNumber {
    LinkNumber::try_from(number).unwrap()
}

pub(crate) fn host(number: u32) -> HostName {
    format!("n{number}").parse().unwrap()
}

pub(crate) fn read(conf: &ConfText) -> Config {
    Config::parse(&conf.text).unwrap()
}

impl World {
    pub(crate) const fn situation(&self) -> Situation<'_> {
        Situation::new(&self.desired, &self.observed)
    }

    /// This world, with these results of the hosts' own checks.
    pub fn reporting(&self, reports: &Reports) -> Self {
        let mut world = self.clone();
        for (host, health) in reports {
            world.observed.hosts.get_mut(host).unwrap().health = health.clone();
        }
        world
    }

    /// Runs the planner on this world.
    pub fn propose(&self) -> Proposal {
        propose(self.situation())
    }

    /// Runs the guards on a plan for this world.
    pub fn prove(&self, plan: Plan<Proposed>) -> Result<Plan<Proven>, Refusal> {
        prove(plan, self.situation())
    }

    /// A spec of nodes n1, n2 ... with one link, and as many hosts without any cluster.
    pub fn new(nodes: u32) -> Self {
        let node = |n| DesiredNode {
            name: format!("n{n}").parse().unwrap(),
            host: host(n),
            node_id: None,
            votes: None,
            addresses: BTreeMap::new(),
        };
        let desired = DesiredCluster {
            name: "prod".parse().unwrap(),
            nodes: (1..=nodes).map(node).collect(),
            links: vec![wanted_link(0, None)],
            totem: TotemOptions::default(),
            logging: LoggingOptions::default(),
            datacenter: BTreeMap::new(),
            device: None,
            key_generation: 0,
            removes_obsolete_keys: false,
            dissolves: false,
            rollout: Rollout {
                approval: Approval::Automatic,
                max_risk: MaxRisk::Live,
                high_availability: HighAvailability::RequireIdle,
                confirm_timeout_secs: 30,
                drift: Drift::Correct,
                removal: Removal::default(),
                paused: false,
            },
            generation: 1,
        };
        let hosts = (1..=nodes).map(|n| (host(n), empty_host(n))).collect();
        Self { desired, observed: ObservedCluster { hosts, ..ObservedCluster::default() } }
    }

    /// Like `new`, with all nodes running in a cluster, one vote each, at version 7.
    pub fn running(nodes: u32, links: &[u32]) -> Self {
        let mut world = Self::new(nodes);
        world.desired.links = links.iter().map(|number| wanted_link(*number, None)).collect();
        world.install(&(1..=nodes).map(|n| (n, 1)).collect::<Vec<_>>(), links);
        world
    }

    /// Starts a cluster of these nodes, given as number and votes.
    pub fn install(&mut self, nodes: &[(u32, u32)], links: &[u32]) {
        let address = |n: u32, l: u32| (link(l), format!("10.0.{l}.{n}"));
        let entry = |(n, votes): &(u32, u32)| NodeEntry {
            name: format!("n{n}").parse().unwrap(),
            id: id(*n),
            votes: *votes,
            addresses: links.iter().map(|l| address(*n, *l)).collect(),
        };
        let text = form(&Formation {
            cluster_name: self.desired.name.clone(),
            version: ConfigVersion(7),
            nodes: nodes.iter().map(entry).collect(),
            links: links.iter().map(|l| (link(*l), LinkOptions::default())).collect(),
            totem: TotemOptions::default(),
            logging: LoggingOptions::default(),
        });
        let text = String::from_utf8(text.unwrap()).unwrap();
        let ids: BTreeSet<_> = nodes.iter().map(|(n, _)| id(*n)).collect();
        self.activate(&ConfText::new(ConfigVersion(7), text), &ids);
    }

    /// Leaves one node as after an interrupted join: in the nodelist, but without any cluster
    /// state.
    pub fn unstarted(mut self, number: u32) -> Self {
        let links = self.text().links();
        self.observed.hosts.insert(host(number), empty_host(number));
        for view in self.observed.hosts.values_mut().filter(|view| view.pmxcfs_file.is_some()) {
            view.node_directories.never_joined.insert(format!("n{number}").parse().unwrap());
            view.members.remove(&id(number));
            view.ring = Some("1.9".to_owned());
            view.link_faults.extend(links.iter().map(|link| (*link, id(number))));
        }
        self
    }

    /// Powers one node off and declares it away.
    pub fn away(mut self, number: u32) -> Self {
        let links = self.text().links();
        let absence = Absence { is_dead: false, because: "new board".to_owned() };
        let host = self.host(number);
        (host.absence, host.connected) = (Some(absence), false);
        for (_, view) in self.observed.hosts.iter_mut().filter(|(_, view)| view.connected) {
            view.members.remove(&id(number));
            view.ring = Some("1.9".to_owned());
            view.link_faults.extend(links.iter().map(|link| (*link, id(number))));
        }
        self
    }

    /// Powers these nodes off and declares them dead. The others keep quorum if they have enough
    /// votes.
    pub fn without(mut self, dead: &[u32]) -> Self {
        let text = self.text();
        let dead: BTreeSet<_> = dead.iter().map(|number| id(*number)).collect();
        let up: BTreeSet<_> =
            text.nodes.iter().map(|node| node.id).filter(|id| !dead.contains(id)).collect();
        let votes = text.nodes.iter().map(|node| (node.id, u64::from(node.votes())));
        let present = votes.clone().filter(|(id, _)| up.contains(id)).map(|(_, votes)| votes).sum();
        let quorate = is_quorate(present, votes.map(|(_, votes)| votes).sum());
        let faults: BTreeSet<_> = text
            .links()
            .into_iter()
            .flat_map(|link| dead.iter().map(move |id| (link, *id)))
            .collect();
        for node in &text.nodes {
            let mut hosts = self.observed.hosts.values_mut();
            let view = hosts.find(|host| host.hostname == node.name.as_str()).unwrap();
            if dead.contains(&node.id) {
                view.connected = false;
                view.absence =
                    Some(Absence { is_dead: true, because: "PDU port 7 off".to_owned() });
                continue;
            }
            (view.quorate, view.pmxcfs_writable) = (quorate, quorate);
            view.members.clone_from(&up);
            view.ring = Some("1.9".to_owned());
            view.link_faults.clone_from(&faults);
        }
        self
    }

    pub fn host(&mut self, number: u32) -> &mut HostView {
        self.observed.hosts.get_mut(&host(number)).unwrap()
    }

    pub fn node(&mut self, number: usize) -> &mut DesiredNode {
        &mut self.desired.nodes[number - 1]
    }

    /// Applies a plan as the hosts would, and asserts that every intermediate state has quorum.
    pub fn apply<S>(&mut self, plan: &Plan<S>) {
        for stage in &plan.stages {
            self.carry_out(stage);
            let back = stage.back.as_ref().map_or(ConfigVersion(0), |back| back.version);
            let reserved = self.observed.reserved_version;
            self.observed.reserved_version = reserved.max(stage.config.version).max(back);
        }
    }

    fn carry_out(&mut self, stage: &Stage) {
        let forms = stage.actions.values().flatten().any(|a| *a == Action::FormCluster {});
        let mut up: BTreeSet<_> = stage.group.keys().copied().collect();
        // Rolling back a recovery loses quorum again.
        let back = stage.back.as_ref().filter(|_| stage.risk != Risk::Recovery);
        for text in [Some(&stage.config), back].into_iter().flatten() {
            // The first host of a new cluster has quorum only once the others have started.
            if !up.is_empty() && !forms {
                self.stays_quorate(text, &up);
            }
        }
        up.extend(stage.joining.keys());
        match stage.course {
            Course::Local if forms => {
                up = read(&stage.config).nodes.iter().map(|node| node.id).collect();
                assert_eq!(up.len(), 1);
            }
            Course::Local => {
                self.act_on_device(stage);
                return self.act_locally(stage);
            }
            Course::Datacenter => return self.write_datacenter(stage),
            Course::Write => {
                self.exchange(stage);
                self.record_tombstones(stage);
                self.reload(&stage.config);
            }
            Course::Outage => {
                let started = values_at_start(&read(&stage.config));
                for view in self.observed.hosts.values_mut() {
                    view.started_with.clone_from(&started);
                }
            }
            Course::Start => self.connect(stage),
            Course::Restart => self.restart(stage),
        }
        self.stays_quorate(&stage.config, &up);
        self.activate(&stage.config, &up);
        self.report_never_joined(&stage.config);
    }

    /// The members see that a listed node has no directory yet.
    fn report_never_joined(&mut self, conf: &ConfText) {
        let waiting = self.observed.hosts.values().filter(|view| view.is_empty());
        let waiting: BTreeSet<_> = waiting.map(|view| view.hostname.clone()).collect();
        let listed = read(conf).nodes.into_iter().map(|node| node.name);
        let listed: BTreeSet<_> = listed.filter(|name| waiting.contains(name.as_str())).collect();
        for view in self.observed.hosts.values_mut().filter(|view| view.quorate) {
            view.node_directories.never_joined.clone_from(&listed);
        }
    }

    /// Every member derives the same file. Its other lines do not matter here.
    fn write_datacenter(&mut self, stage: &Stage) {
        for (host, actions) in &stage.actions {
            let [Action::WriteDatacenterConfig(write)] = actions.as_slice() else { panic!() };
            let view = self.observed.hosts.get_mut(host).unwrap();
            let before = view.datacenter.clone().unwrap();
            assert_eq!(before.digest, write.parent);
            let line = |traffic| match write.lines.get(&traffic) {
                Some(line) => *line,
                None => before.line(traffic).unwrap(),
            };
            let lines = Traffic::ALL.map(|traffic| (traffic, line(traffic)));
            self.observed.left_datacenter.extend(write.lines.clone());
            let text = lines
                .iter()
                .filter_map(|(traffic, line)| Some(format!("{}: {}\n", traffic.key(), (*line)?)));
            view.datacenter = Some(DatacenterView::of(text.collect::<String>().as_bytes()));
        }
    }

    /// Applies local actions, such as those of a leaving host.
    fn act_locally(&mut self, stage: &Stage) {
        for (host, actions) in &stage.actions {
            let view = self.observed.hosts.get_mut(host).unwrap();
            if actions.iter().any(Action::stops_for_good) {
                view.stop();
                let running = self.observed.hosts.values().filter(|v| v.running_version.is_some());
                let names: BTreeSet<_> = running.map(|view| view.hostname.clone()).collect();
                let up = read(&stage.config).nodes.into_iter();
                let up = up.filter(|node| names.contains(node.name.as_str())).map(|node| node.id);
                let up = up.collect();
                self.stays_quorate(&stage.config, &up);
                self.activate(&stage.config, &up);
            } else if actions.contains(&Action::LeaveCluster {}) {
                assert_eq!(view.running_version, None, "corosync is still running");
                view.stop();
                (view.disk_file, view.pmxcfs_writable) = (None, true);
                view.inventory_state = InventoryState::Read;
                view.tombstones.clear();
            } else if actions.iter().any(Action::leaves_for_good) {
                view.stop();
                view.disk_file = None;
                view.pmxcfs_writable = true;
                view.inventory_state = InventoryState::Read;
                view.tombstones.clear();
            }
            let view = self.observed.hosts.get_mut(host).unwrap();
            if actions.iter().any(Action::leaves_for_good) {
                view.ha = HaState::Absent;
            }
            if let [Action::SetExpectedVotes { .. }] = actions.as_slice() {
                (view.quorate, view.pmxcfs_writable) = (true, true);
            }
            for action in actions {
                if let Action::CleanReferences { node, references } = action {
                    let mut views = self.observed.hosts.values_mut();
                    let view = views.find(|view| view.hostname == node.as_str()).unwrap();
                    view.references.retain(|one| !references.contains(one));
                }
            }
        }
    }

    fn record_tombstones(&mut self, stage: &Stage) {
        for (host, actions) in &stage.actions {
            let view = self.observed.hosts.get_mut(host).unwrap();
            view.tombstones.extend(actions.iter().filter_map(|action| match action {
                Action::Bury(tombstone) => Some(tombstone.clone()),
                _other => None,
            }));
        }
    }

    fn exchange(&mut self, stage: &Stage) {
        for (host, actions) in &stage.actions {
            if let [Action::ExchangeAuthkey { generation }] = **actions {
                let fingerprint = Fingerprint::of(&generation.to_be_bytes());
                let key = KeyView { fingerprint, generation };
                self.observed.hosts.get_mut(host).unwrap().authkey = Some(key);
            }
        }
    }

    /// Connects a joining node to all nodes, and gives it the records of removed nodes
    /// (tombstones).
    fn connect(&mut self, stage: &Stage) {
        for (host, actions) in &stage.actions {
            if let [Action::Join { tombstones }, ..] = actions.as_slice() {
                self.observed.hosts.get_mut(host).unwrap().tombstones.clone_from(tombstones);
            }
        }
        for view in self.observed.hosts.values_mut() {
            view.link_faults.retain(|(_, node)| !stage.joining.contains_key(node));
        }
    }

    /// A restart applies the keys that a reload does not change.
    fn restart(&mut self, stage: &Stage) {
        let started = values_at_start(&read(&stage.config));
        for host in stage.joining.values() {
            self.observed.hosts.get_mut(host).unwrap().started_with.clone_from(&started);
        }
    }

    /// Models a reload. corosync rejects a new address on an existing link and ignores a new port.
    /// A broken link stays broken.
    fn reload(&mut self, new: &ConfText) {
        let old = self.text();
        let new = read(new);
        let links = old.links();
        let away = self.absent(&new);
        let faulty = |link: &&LinkNumber| {
            let mut views = self.observed.hosts.values();
            views.any(|view| {
                let mut faults = view.link_faults.iter();
                faults.any(|(faulty, to)| faulty == *link && !away.contains(to))
            })
        };
        let mut staying = links.iter().filter(|link| new.links().contains(link));
        for link in staying.clone() {
            assert_eq!(old.port(*link), new.port(*link), "link {link}");
            for node in &old.nodes {
                let staying = new.node(node.id).into_iter();
                let mut links = staying.map(|new| new.addresses.get(link));
                assert!(links.all(|address| address == node.addresses.get(link)));
            }
        }
        let dropped = new.nodes.len() < old.nodes.len();
        if new.links().is_superset(&links) {
            assert!(
                new.token_in_force_millis() >= old.token_in_force_millis()
                    || self.sets_token()
                    || dropped
            );
        } else {
            assert!(staying.any(|link| !faulty(&link)), "no working link is left");
            assert_eq!(new.token_in_force_millis(), old.token_in_force_millis());
        }
        for view in self.observed.hosts.values_mut().filter(|view| view.connected) {
            view.link_faults.retain(|(link, _)| new.links().contains(link));
            // Nodes that are away do not answer on a new link either.
            for to in &away {
                view.link_faults.extend(new.links().into_iter().map(|link| (link, *to)));
            }
        }
    }

    /// Returns the nodes that are declared away and disconnected.
    fn absent(&self, config: &Config) -> BTreeSet<NodeId> {
        let is_away = |view: &HostView| !view.connected && view.declared_away().is_some();
        let away = self.observed.hosts.values().filter(|view| is_away(view));
        let names: BTreeSet<_> = away.map(|view| view.hostname.as_str()).collect();
        let nodes = config.nodes.iter().filter(|node| names.contains(node.name.as_str()));
        nodes.map(|node| node.id).collect()
    }

    fn sets_token(&self) -> bool {
        let totem = &self.desired.totem;
        totem.token_millis.is_some() || totem.token_coefficient_millis.is_some()
    }

    /// Edits the current configuration on all hosts, without changing its version.
    pub fn rewrite(&mut self, change: impl Fn(&str) -> String) -> ConfText {
        let file = self.host(1).pmxcfs_file.clone().unwrap();
        let conf = ConfText::new(file.version.unwrap(), change(&file.text.unwrap()));
        for view in self.observed.hosts.values_mut().filter(|view| view.pmxcfs_file.is_some()) {
            let file = Some(FileView::from(&conf));
            (view.pmxcfs_file, view.disk_file) = (file.clone(), file);
        }
        conf
    }

    /// Returns the current configuration.
    pub fn text(&self) -> Config {
        let file = self.observed.hosts.values().find_map(|view| view.pmxcfs_file.clone()).unwrap();
        Config::parse(&file.text.unwrap()).unwrap()
    }

    /// Asserts that `up` has quorum. The QDevice's votes count only if all of these nodes receive
    /// them.
    fn stays_quorate(&self, conf: &ConfText, up: &BTreeSet<NodeId>) {
        let config = read(conf);
        let of_device = device_votes(&config);
        let votes = config.nodes.iter().map(|node| (node.id, node.votes())).collect();
        let mut present = config.nodes.iter().filter(|node| up.contains(&node.id));
        let of_nodes: u64 = present.clone().map(|node| u64::from(node.votes())).sum();
        let views = || self.observed.hosts.values();
        let casts = |name: &str| views().any(|view| view.hostname == name && view.device.casts);
        let cast = present.all(|node| casts(node.name.as_str()));
        let there = of_nodes + if cast { of_device } else { 0 };
        let needed = needed_by(up.len(), expected(&votes) + of_device, config.quorum.two_node);
        assert!(there >= needed, "{there} votes of\n{}", conf.text);
    }

    fn activate(&mut self, conf: &ConfText, up: &BTreeSet<NodeId>) {
        let mut members =
            self.observed.hosts.values().filter(|view| view.connected && view.quorate);
        let first = KeyView { fingerprint: Fingerprint::of(b"key"), generation: 0 };
        let key = members.find_map(|view| view.authkey).unwrap_or(first);
        for node in read(conf).nodes.iter().filter(|node| up.contains(&node.id)) {
            let mut hosts = self.observed.hosts.values_mut();
            let host = hosts.find(|host| host.hostname == node.name.as_str()).unwrap();
            let file = Some(FileView::from(conf));
            (host.pmxcfs_file, host.disk_file) = (file.clone(), file);
            host.running_version = Some(conf.version);
            if host.started_with.is_empty() {
                host.started_with = values_at_start(&read(conf));
            }
            host.authkey = host.authkey.or(Some(key));
            (host.quorate, host.pmxcfs_writable) = (true, true);
            host.inventory_state = InventoryState::Read;
            host.members.clone_from(up);
            host.ring = Some(format!("1.{}", up.len()));
        }
    }
}

impl HostView {
    /// Stops corosync and pmxcfs.
    pub fn stop(&mut self) {
        (self.running_version, self.pmxcfs_file, self.ring) = (None, None, None);
        (self.quorate, self.pmxcfs_writable) = (false, false);
        self.inventory_state = InventoryState::NotMounted;
        self.members.clear();
        // The HA files are below /etc/pve.
        self.ha = HaState::Unknown;
    }
}

pub(crate) fn wanted_link(number: u32, priority: Option<u8>) -> DesiredLink {
    let network = Some(format!("10.0.{number}.0/24").parse().unwrap());
    let options = LinkOptions { priority, ..LinkOptions::default() };
    DesiredLink { number: link(number), network, options, limits: None }
}

fn empty_host(number: u32) -> HostView {
    let address = |site, l| format!("10.{site}.{l}.{number}/24").parse().unwrap();
    let addresses = (0..8).flat_map(|l| [address(0, l), address(1, l)]);
    HostView {
        connected: true,
        unreadable: None,
        claim: Claim::Ours,
        paused: false,
        witness: false,
        hostname: format!("n{number}"),
        machine_id: Some(format!("machine{number}")),
        sealing_key: Some(format!("age1n{number}")),
        authkey: None,
        addresses: addresses.collect(),
        inventory_state: InventoryState::Read,
        guests: BTreeSet::new(),
        absence: None,
        references: BTreeSet::new(),
        node_directories: crate::situation::host_faults::NodeDirectories::default(),
        node_settings: BTreeSet::new(),
        shared_storages: BTreeSet::new(),
        device: DeviceView::default(),
        lives_alone: false,
        may_share: BTreeSet::new(),
        import: crate::pve::guest_import::ImportView::default(),
        health: HostHealth::default(),
        catalog: None,
        settings: None,
        pmxcfs_file: None,
        disk_file: None,
        datacenter: Some(DatacenterView::of(b"")),
        running_file: None,
        idle: None,
        running_version: None,
        started_with: BTreeMap::new(),
        pmxcfs_writable: true,
        quorate: false,
        ring: None,
        members: BTreeSet::new(),
        link_faults: BTreeSet::new(),
        lossy_links: BTreeSet::new(),
        cards: BTreeMap::new(),
        storage_servers: BTreeMap::new(),
        drift: Vec::new(),
        ha: HaState::Absent,
        can_disarm: false,
        tombstones: BTreeSet::new(),
        applied: None,
        fitness: Fitness::assumed(),
    }
}

/// Moves a link in the spec to the hosts' second network for it.
pub(crate) fn moved(wanted: &mut DesiredLink) {
    wanted.network = Some(format!("10.1.{}.0/24", wanted.number).parse().unwrap());
}
