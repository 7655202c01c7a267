//! The nodes, links and witness that the diagram shows, for a running cluster or for a file.

use std::collections::BTreeMap;
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::conf::Overview;
use pvecm_core::conf::overview::NodeView;
use pvecm_core::health::Code;
use pvecm_core::whatif::{Asked, Outcome};
use pvecm_crds::PveCluster;
use pvecm_crds::cluster::NodeStatus;
use pvecm_crds::host::AbsenceKind;

use super::mesh::{Mesh, Port, is_down_as_planned};
use super::state::{State, Tone};

/// The name of the witness in a what-if query.
pub const WITNESS: &str = "witness";

const CONFIGURED: State = State::new(Tone::Plain, "Configured");
const UNKNOWN: State = State::new(Tone::Unknown, "Unknown");
const FAILED: State = State::new(Tone::Bad, "Failed");
const IN_MAINTENANCE: State = State::new(Tone::Busy, "In maintenance");
const CUT: State = State::new(Tone::Bad, "Cut");

/// The content of the diagram.
#[derive(Debug)]
pub struct Topology {
    pub nodes: Vec<Node>,
    pub links: Vec<Link>,
    pub witness: Option<Witness>,
}

/// A node of the nodelist, or one that is about to join.
#[derive(Debug)]
pub struct Node {
    pub name: String,
    /// `None` before the node has joined.
    pub id: Option<i64>,
    pub votes: Option<u64>,
    pub state: State,
    /// The address and the state on each link, by link number.
    pub ports: BTreeMap<i32, (String, State)>,
}

/// One corosync link.
#[derive(Debug)]
pub struct Link {
    pub number: i32,
    /// The subnet, if the spec names it.
    pub network: Option<String>,
    pub state: State,
}

/// The host that provides the QDevice's vote.
#[derive(Debug)]
pub struct Witness {
    pub name: String,
    pub state: State,
}

impl Witness {
    /// What it is to the cluster.
    pub fn role(&self) -> &'static str {
        if self.state == IDLE { "Witness, not in use" } else { "QDevice witness" }
    }
}

impl Link {
    /// The name of this link in a what-if query.
    pub fn key(&self) -> String {
        format!("link:{}", self.number)
    }
}

impl Topology {
    /// The current state of a running cluster.
    pub fn of_cluster(cluster: &PveCluster, mesh: &Mesh<'_>) -> Self {
        let ports: BTreeMap<_, _> =
            mesh.links().into_iter().map(|link| (link, mesh.ports(link))).collect();
        let statuses = cluster.status.iter().flat_map(|status| &status.nodes);
        let has_quorum = statuses.clone().any(|node| node.online);
        let is_listed_offline = |node: &NodeStatus| {
            let mut problems = cluster.status.iter().flat_map(|status| &status.problems);
            problems.any(|it| {
                it.code == Code::NodeOffline.name() && it.node.as_ref() == Some(&node.name)
            })
        };
        let node = |node: &NodeStatus| {
            let port = |link: i32| Some(port_state(*ports.get(&link)?.get(&node.node_id?)?));
            let addresses = node.addresses.iter();
            let is_running =
                mesh.members.iter().any(|one| Some(one.id) == node.node_id && one.report.is_some());
            let is_planned = is_down_as_planned(cluster, node);
            let port = |link: i32| if is_planned { Some(IN_MAINTENANCE) } else { port(link) };
            let state = node_state(node, is_running, has_quorum || is_listed_offline(node));
            Node {
                name: node.name.clone(),
                id: node.node_id,
                votes: node.votes.and_then(|votes| votes.try_into().ok()),
                state: if is_planned { IN_MAINTENANCE } else { state },
                ports: addresses
                    .map(|one| (one.link, (one.address.clone(), port(one.link).unwrap_or(UNKNOWN))))
                    .collect(),
            }
        };
        let link = |(&number, ports): (&i32, &BTreeMap<i64, Port>)| {
            let spec = cluster.spec.links.iter().find(|link| link.number == number);
            // During a move, the spec's network is not the one that corosync uses.
            let running =
                statuses.clone().flat_map(|node| &node.addresses).filter(|it| it.link == number);
            let is_running = |network: &String| {
                let mut addresses =
                    running.clone().filter_map(|it| it.address.parse::<IpAddr>().ok());
                network
                    .parse()
                    .is_ok_and(|network: IpNet| addresses.all(|it| network.contains(&it)))
            };
            let network = spec.and_then(|link| link.network.clone()).filter(is_running);
            Link { number, network, state: link_state(mesh, ports) }
        };
        let mut nodes: Vec<_> = statuses.clone().map(node).collect();
        nodes.sort_by_key(|node| node.id.unwrap_or(i64::MAX));
        Self { nodes, links: ports.iter().map(link).collect(), witness: witness(cluster, mesh) }
    }

    /// The cluster that a corosync.conf describes.
    pub fn of_file(file: &Overview) -> Self {
        let port = |(link, address): (&u32, &String)| {
            Some((i32::try_from(*link).ok()?, (address.clone(), CONFIGURED)))
        };
        let node = |node: &NodeView| Node {
            name: node.name.clone().unwrap_or_else(|| "(no name)".to_owned()),
            id: node.id.map(i64::from),
            votes: Some(node.votes.value),
            state: CONFIGURED,
            ports: node.addresses.iter().filter_map(port).collect(),
        };
        let links = file.links.iter().filter(|link| link.nodes > 0);
        let links = links.filter_map(|link| i32::try_from(link.number).ok());
        let host = file.quorum.device.iter().find(|row| row.key == "quorum.device.net.host");
        let name = host.filter(|row| row.line.is_some()).map_or("QNetd", |row| &row.value);
        let has_device = file.quorum.votes.device_votes.is_some();
        Self {
            nodes: file.nodes.iter().map(node).collect(),
            links: links.map(|number| Link { number, network: None, state: CONFIGURED }).collect(),
            witness: has_device.then(|| Witness { name: name.to_owned(), state: CONFIGURED }),
        }
    }

    /// Shows the failures in `asked`, and their predicted result if there is one.
    pub fn fail(&mut self, asked: &Asked, outcome: Option<&Outcome>) {
        let is_lost = |name: &str| asked.lose.iter().any(|lost| lost == name);
        let parts = outcome.into_iter().flat_map(|outcome| &outcome.parts);
        let members = parts.flat_map(|part| &part.members);
        let is_split = outcome.is_some_and(Outcome::is_split_brain);
        for node in &mut self.nodes {
            node.state = match members.clone().find(|member| member.name == node.name) {
                _ if is_lost(&node.name) => FAILED,
                Some(member) if member.quorate && is_split => State::new(Tone::Bad, "Split brain"),
                Some(member) if member.quorate => State::new(Tone::Good, "Keeps quorum"),
                Some(_) => State::new(Tone::Warning, "Loses quorum"),
                None => node.state,
            };
            if is_lost(&node.name) {
                node.ports.clear();
            }
        }
        for link in self.links.iter_mut().filter(|link| asked.cut.contains(&link.key())) {
            link.state = CUT;
            let ends = self.nodes.iter_mut().filter_map(|node| node.ports.get_mut(&link.number));
            ends.for_each(|(_, state)| *state = CUT);
        }
        if let Some(witness) = self.witness.as_mut().filter(|_| is_lost(WITNESS)) {
            witness.state = FAILED;
        }
    }
}

/// A node is online if a quorate host sees it. Without quorum no node is, although they may run.
fn node_state(node: &NodeStatus, is_running: bool, is_offline: bool) -> State {
    let absence = node.absence.as_ref().map(|absence| absence.kind);
    let (tone, label) = match absence {
        _ if node.node_id.is_none() => (Tone::Plain, "Not joined"),
        _ if node.online && !is_running => (Tone::Warning, "Online, no report"),
        _ if node.online && node.message.is_some() => (Tone::Warning, "Online, degraded"),
        _ if node.online => (Tone::Good, "Online"),
        Some(AbsenceKind::Away) => (Tone::Warning, "Away"),
        Some(AbsenceKind::Dead) => (Tone::Bad, "Dead"),
        None if is_running => (Tone::Bad, "No quorum"),
        None if is_offline => (Tone::Bad, "Offline"),
        None => return UNKNOWN,
    };
    State::new(tone, label)
}

const fn port_state(port: Port) -> State {
    match port {
        Port::Unknown => UNKNOWN,
        Port::Good => State::new(Tone::Good, "Connected"),
        Port::Degraded => State::new(Tone::Warning, "Degraded"),
        Port::Down => State::new(Tone::Bad, "Down"),
    }
}

/// A node that is off is down on every link, which says nothing about the links.
fn link_state(mesh: &Mesh<'_>, ports: &BTreeMap<i64, Port>) -> State {
    let known = || {
        let running = mesh.members.iter().filter(|one| one.report.is_some() || one.node.online);
        running.filter_map(|one| ports.get(&one.id).copied()).filter(|port| *port != Port::Unknown)
    };
    match known().max().unwrap_or(Port::Unknown) {
        Port::Down if known().any(|port| port != Port::Down) => {
            State::new(Tone::Warning, "Partly down")
        }
        worst => port_state(worst),
    }
}

/// The state of a witness that the spec names and corosync does not use.
pub const IDLE: State = State::new(Tone::Plain, "Not in use");

fn witness(cluster: &PveCluster, mesh: &Mesh<'_>) -> Option<Witness> {
    let specified = cluster.spec.quorum.as_ref().and_then(|quorum| quorum.device.as_ref());
    let quorum = cluster.status.as_ref().and_then(|status| status.quorum.as_ref());
    let mut devices = mesh.members.iter().filter_map(|member| member.report?.device.as_ref());
    let state = match quorum.map(|quorum| (quorum.device, &quorum.device_missing_on)) {
        None => specified.map(|_| UNKNOWN)?,
        Some((None, _)) => specified.map(|_| IDLE)?,
        Some((Some(0), _)) => State::new(Tone::Bad, "No vote"),
        // corosync counts the vote for a while after the witness has failed.
        Some(_) if devices.any(|device| device.unreachable) => {
            State::new(Tone::Warning, "Unreachable")
        }
        Some((_, missing)) if missing.is_empty() => State::new(Tone::Good, "Voting"),
        Some(_) => State::new(Tone::Warning, "Votes for some nodes"),
    };
    let address = specified.and_then(|device| device.address.as_deref());
    let name = cluster.spec.witness().or(address).unwrap_or("QNetd");
    Some(Witness { name: name.to_owned(), state })
}
