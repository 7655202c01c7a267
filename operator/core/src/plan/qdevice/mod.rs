//! Plans how the QDevice is added, removed or moved to another witness, and takes it out before members or
//! votes change.
//!
//! Its daemons may cast votes only while every text that may be in force has the same device. While a new
//! text spreads, one part of the cluster would count votes that the other part knows nothing of. So the
//! daemons stop before the text changes and start after it, and in between the nodes alone form the majority
//! (ADR 0015).

mod source;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::baseline::Baseline;
use super::builder::PlanBuilder;
use super::join::sealing_key;
use super::managed_keys::ManagedKeys;
use super::report::{Blocker, Obstacle};
use super::votes;
use crate::change::{Action, Plan, Proposed};
use crate::conf::{Config, Node, QuorumDevice, edit};
use crate::desired::DesiredCluster;
use crate::ids::HostName;
use crate::observed::ObservedCluster;
use crate::qdevice::{
    AlgorithmWish, Authority, CertificateView, DesiredDevice, DeviceView, DeviceWish, Voter,
};
use crate::quorum::{expected, is_quorate, parts_meet};
use source::Source;

/// What is to be done about the device.
#[derive(Debug)]
pub(super) enum Goal<'a> {
    /// There is to be none.
    Off,
    /// It is to be this one.
    On(Box<DesiredQdevice<'a>>),
    /// What is to be cannot be said. What is due before it does not wait for that.
    Unclear(Obstacle),
}

/// A device, and who is behind it.
#[derive(Debug)]
pub(super) struct DesiredQdevice<'a> {
    source: Source<'a>,
    address: IpAddr,
    entry: QuorumDevice,
    generation: u32,
}

/// What is not as it is wanted; `None`: nothing, or the spec does not speak of a device.
pub(super) fn goal<'a>(
    desired: &'a DesiredCluster,
    observed: &'a ObservedCluster,
    ground: &Baseline<'_>,
) -> Option<Goal<'a>> {
    let wish = desired.device.as_ref()?;
    let wanted = match wanted(wish, desired, (observed, &ground.config)) {
        Err(obstacle) => return Some(Goal::Unclear(obstacle)),
        Ok(None) => {
            let is_left =
                |device: &DeviceView| is_there(device) || forgets(wish) && has_any(device);
            let any = ground.up().any(|(_, member)| is_left(&member.view.device));
            return (any || ground.config.quorum.device.is_some()).then_some(Goal::Off);
        }
        Ok(Some(wanted)) => wanted,
    };
    let is_so = |device: &DeviceView| {
        wanted.certificate_of(device) == CertificateProgress::InUse && device.enabled
    };
    let all = ground.up().all(|(_, member)| is_so(&member.view.device));
    let is_written = ground.config.quorum.device.as_ref() == Some(&wanted.entry);
    (!all || !is_written).then(|| Goal::On(Box::new(wanted)))
}

impl Goal<'_> {
    /// Whether it brings back a QDevice that was set up before and is disabled on some member now.
    pub fn restores_votes(&self, ground: &Baseline<'_>) -> bool {
        let is_disabled = |device: &DeviceView| device.certificate.is_some() && !device.enabled;
        matches!(self, Self::On(_))
            && ground.up().any(|(_, member)| is_disabled(&member.view.device))
    }

    /// What it does, in words.
    pub fn summary(&self) -> String {
        match self {
            Self::Off => "take the QDevice away".to_owned(),
            Self::On(wanted) => {
                format!("have {} vote as QDevice, {}", wanted.source, words(&wanted.entry))
            }
            Self::Unclear(_) => "the QDevice".to_owned(),
        }
    }
}

/// The keys in which a text has not the device that is wanted. One that cannot be said is the plan's to tell.
pub(super) fn wishes(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    ground: &Baseline<'_>,
) -> ManagedKeys {
    let Some(wish) = &desired.device else { return ManagedKeys::new() };
    let Ok(wanted) = wanted(wish, desired, (observed, &ground.config)) else {
        return ManagedKeys::new();
    };
    let pairs = |device: Option<&QuorumDevice>| {
        let pairs = device.into_iter().flat_map(QuorumDevice::pairs);
        pairs.collect::<BTreeMap<_, _>>()
    };
    let now = pairs(ground.config.quorum.device.as_ref());
    let then = pairs(wanted.as_ref().map(|wanted| &wanted.entry));
    let keys: BTreeSet<_> = now.keys().chain(then.keys()).copied().collect();
    let differing = keys.into_iter().filter(|key| now.get(key) != then.get(key));
    differing.map(|key| (format!("quorum.device.{key}"), then.get(key).cloned())).collect()
}

/// Plans the way there.
pub(super) fn plan(
    desired: &DesiredCluster,
    observed: &ObservedCluster,
    ground: &Baseline<'_>,
    goal: &Goal<'_>,
) -> Result<Plan<Proposed>, Obstacle> {
    votes::refuse_options(desired, ground)?;
    let mut builder = PlanBuilder::new(desired, observed, ground)?;
    match goal {
        Goal::Off => {
            take_off(&mut builder, observed)?;
            put_away(&mut builder, desired, observed);
        }
        Goal::On(wanted) => put_on(&mut builder, wanted, observed)?,
        Goal::Unclear(obstacle) => return Err(obstacle.clone()),
    }
    let members = super::hosts(ground.up().map(|(_, member)| member.node));
    Ok(builder.finish(format!("On {members}: {}", goal.summary())))
}

/// The stages after which a plan that moves members or votes has to do with nodes alone.
pub(super) fn out_of_the_way(
    builder: &mut PlanBuilder<'_>,
    observed: &ObservedCluster,
) -> Result<(), Obstacle> {
    if builder.config().quorum.device.is_none() {
        return Ok(());
    }
    if !nodes_are_enough(builder) {
        let sentence = "the members that run have quorum by the vote of the QDevice alone, and what is due takes \
                        it away for a while: start the others first; one that was installed anew is powered off, and \
                        joins again by `kubectl pvecm host replace`";
        return Obstacle::stop(Blocker::NotQuorate, sentence);
    }
    take_off(builder, observed)
}

/// Whether a dead node can only be taken off together with the device: the remaining nodes are quorate only
/// by the device's votes, and by their own once neither the dead node nor the device is expected. While that
/// text spreads, a part that still counts the device's votes and a part that no longer does must not both be
/// quorate.
pub(super) fn is_removed_with_dead_nodes(
    builder: &PlanBuilder<'_>,
    dead: &HostName,
) -> Result<bool, Obstacle> {
    let Some(device) = &builder.config().quorum.device else { return Ok(false) };
    if nodes_are_enough(builder) {
        return Ok(false);
    }
    let of_nodes = expected(&votes::of(builder.config()));
    let running = u64::try_from(builder.group().len()).unwrap_or(u64::MAX);
    let left = of_nodes.saturating_sub(1);
    if !parts_meet((of_nodes, device.votes_of(of_nodes)), left, running) {
        let sentence = format!(
            "those that run have quorum by the votes of the QDevice alone, and while {dead} and the device are taken off \
             the list, one node with those votes and the others without them could both be quorate: bring {dead} back, \
             and change the algorithm or the list while all nodes run"
        );
        return Obstacle::stop(Blocker::NotQuorate, sentence);
    }
    if !is_quorate(running, left) {
        let sentence = format!(
            "those that run have quorum by the votes of the QDevice alone, and without it and {dead} they would have \
             {running} of {left} votes: bring one of the dead back first"
        );
        return Obstacle::stop(Blocker::NotQuorate, sentence);
    }
    Ok(true)
}

/// Whether the nodes that run have quorum with the device's votes expected and not cast.
fn nodes_are_enough(builder: &PlanBuilder<'_>) -> bool {
    let votes = votes::of(builder.config());
    let up = votes.iter().filter(|(id, _)| builder.group().contains_key(id));
    let present = up.map(|(_, votes)| u64::from(*votes)).sum();
    is_quorate(present, expected(&votes) + votes::of_device(builder.config()))
}

/// Adds the stages that bring the device back at the end of such a plan, if the spec wants one. A later plan
/// does it if the witness cannot do its part now, or if other nodes are still to join or leave.
pub(super) fn back(
    builder: &mut PlanBuilder<'_>,
    desired: &DesiredCluster,
    observed: &ObservedCluster,
) -> Result<(), Obstacle> {
    let Some(wish) = &desired.device else { return Ok(()) };
    let listed: BTreeSet<_> = builder.config().nodes.iter().map(|node| &node.name).collect();
    let is_missing = |node: &Node| !builder.group().contains_key(&node.id);
    if listed != desired.nodes.iter().map(|node| &node.name).collect()
        || builder.config().nodes.iter().any(is_missing)
    {
        return Ok(());
    }
    match wanted(wish, desired, (observed, builder.config())) {
        Ok(Some(wanted)) if wanted.is_at_hand(builder, observed).is_ok() => {
            put_on(builder, &wanted, observed)
        }
        Ok(_) | Err(_) => Ok(()),
    }
}

/// What is to be said of a device that is as it is wanted.
pub(super) fn remarks(desired: &DesiredCluster) -> Vec<String> {
    let Some(DeviceWish::Present(DesiredDevice { voter, algorithm, .. })) = &desired.device else {
        return Vec::new();
    };
    let voter = match voter {
        Voter::Managed { witness, .. } => witness.to_string(),
        Voter::External { address, .. } => source::at(*address),
    };
    let nodes = desired.nodes.len();
    let remark = match algorithm {
        AlgorithmWish::Auto if nodes % 2 == 1 => Some(format!(
            "with an odd number of nodes, {nodes}, {voter} does not vote, and there is no QDevice"
        )),
        AlgorithmWish::Lms if nodes > 1 => Some(format!(
            "with lms {voter} has {} votes of {}: all nodes but one may fail while it is there, and none while it \
             is not",
            nodes - 1,
            2 * nodes - 1
        )),
        AlgorithmWish::Auto | AlgorithmWish::FfSplit | AlgorithmWish::Lms => None,
    };
    remark.into_iter().collect()
}

/// The device that the spec wants of these nodes.
fn wanted<'a>(
    wish: &'a DeviceWish,
    desired: &DesiredCluster,
    (observed, config): (&'a ObservedCluster, &Config),
) -> Result<Option<DesiredQdevice<'a>>, Obstacle> {
    let DeviceWish::Present(device) = wish else { return Ok(None) };
    let Some(entry) = entry(device.algorithm, desired, config)? else { return Ok(None) };
    let (source, address) = Source::of(&device.voter, desired, observed)?;
    let entry = QuorumDevice { host: Some(address.to_string()), ..entry };
    Ok(Some(DesiredQdevice { source, address, entry, generation: device.generation }))
}

/// How a device votes for these nodes; `None`: none is wanted of them. Each daemon ends at its start where a node
/// has other votes than one, and with `ffsplit` where the device has (corosync.md 8.2).
fn entry(
    algorithm: AlgorithmWish,
    desired: &DesiredCluster,
    config: &Config,
) -> Result<Option<QuorumDevice>, Obstacle> {
    let unfit = |sentence: String| Obstacle::stop(Blocker::DeviceUnfit, sentence);
    if let Some(node) = desired.nodes.iter().find(|node| node.votes.is_some_and(|votes| votes != 1))
    {
        let (name, votes) = (&node.name, node.votes.unwrap_or_default());
        return unfit(format!(
            "the spec gives {name} {votes} votes: with a QDevice every node has one"
        ));
    }
    let nodes = config.nodes.len();
    let is_even = nodes.is_multiple_of(2);
    let (name, device_votes) = match algorithm {
        AlgorithmWish::FfSplit if !desired.nodes.len().is_multiple_of(2) => {
            return unfit(format!(
                "ffsplit is for an even number of nodes, and the spec names {}: say Auto, or LMS",
                desired.nodes.len()
            ));
        }
        AlgorithmWish::Auto | AlgorithmWish::FfSplit if is_even => ("ffsplit", Some(1)),
        AlgorithmWish::Lms if nodes > 1 => ("lms", None),
        AlgorithmWish::Auto | AlgorithmWish::FfSplit | AlgorithmWish::Lms => return Ok(None),
    };
    if let Some(node) = config.nodes.iter().find(|node| node.votes() != 1) {
        let (name, votes) = (&node.name, node.votes());
        return unfit(format!(
            "{name} has {votes} votes, and with a QDevice every node has one: say so in the spec"
        ));
    }
    Ok(Some(QuorumDevice {
        model: "net".to_owned(),
        votes: device_votes,
        host: None,
        algorithm: Some(name.to_owned()),
        tls: Some("on".to_owned()),
    }))
}

/// How far a node is with its certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CertificateProgress {
    /// The daemon starts with it.
    InUse,
    /// It lies beside and is issued.
    Laid,
    /// It is not there, or not issued.
    Not,
}

impl DesiredQdevice<'_> {
    /// Whether it votes once it is on the list. Nobody looks into a Secret for nodes that vote by it already: it may be
    /// deleted when all have their certificates.
    fn is_at_hand(
        &self,
        builder: &PlanBuilder<'_>,
        observed: &ObservedCluster,
    ) -> Result<Option<&Authority>, Obstacle> {
        let is_same = |before: &QuorumDevice| before.host == self.entry.host;
        let has_one =
            |device: &DeviceView| self.certificate_of(device) == CertificateProgress::InUse;
        let goes_on = matches!(self.source, Source::Secret { .. })
            && builder.device_before().is_some_and(is_same)
            && members(builder, observed).iter().all(|(_, device)| has_one(device));
        match self.source.is_ready() {
            Ok(authority) => Ok(Some(authority)),
            Err(_) if goes_on => Ok(None),
            Err(why) => Err(why),
        }
    }

    fn certificate_of(&self, device: &DeviceView) -> CertificateProgress {
        let authority = self.source.authority();
        // A witness that says nothing of its own certificate has not said that it has another one.
        let fits = |held: &CertificateView| {
            held.generation >= self.generation
                && authority.is_none_or(|authority| authority.fingerprint == held.authority)
        };
        let laid = device.laid.as_ref().filter(|laid| fits(&laid.certificate));
        if device.certificate.as_ref().is_some_and(fits) && !self.source.has_revoked(device) {
            CertificateProgress::InUse
        } else if laid.is_some_and(|laid| laid.request.is_none()) {
            CertificateProgress::Laid
        } else {
            CertificateProgress::Not
        }
    }
}

/// The stages that put it on, whatever is there now.
fn put_on(
    builder: &mut PlanBuilder<'_>,
    wanted: &DesiredQdevice<'_>,
    observed: &ObservedCluster,
) -> Result<(), Obstacle> {
    let authority = wanted.is_at_hand(builder, observed)?;
    let members = members(builder, observed);
    let held = |want: CertificateProgress| {
        let those = members.iter().filter(|(_, device)| wanted.certificate_of(device) == want);
        those.map(|(host, _)| host.clone()).collect::<Vec<_>>()
    };
    // Who asks for a certificate tries the address first. So a wrong one is found while the old device still votes.
    let moves = builder.device_before().is_some_and(|before| before.host != wanted.entry.host);
    let asking = if moves {
        builder.group().values().cloned().collect()
    } else {
        held(CertificateProgress::Not)
    };
    if let Some(authority) = authority.filter(|_| !asking.is_empty()) {
        certify(builder, (wanted, authority), (&asking, observed))?;
    }
    let written = builder.config().quorum.device.as_ref() == Some(&wanted.entry);
    let starting: Vec<_> = if written {
        let laid = [asking, held(CertificateProgress::Laid)].concat();
        let off = members.iter().filter(|(_, device)| !device.enabled).map(|(host, _)| host);
        let starts = |host: &&HostName| laid.contains(host) || off.clone().any(|off| off == *host);
        members.iter().map(|(host, _)| host).filter(starts).cloned().collect()
    } else {
        stop(builder, observed);
        let links = builder.links().clone();
        let summary = format!("Add the QDevice at {}: {}", wanted.address, words(&wanted.entry));
        builder.write(summary, &links, |text| edit::set_device(text, &wanted.entry))?;
        members.iter().map(|(host, _)| host.clone()).collect()
    };
    if !starting.is_empty() {
        let summary =
            format!("Start corosync-qdevice on {}, until its votes count", list(&starting));
        builder.local(summary, each(&starting, &Action::StartDevice {}));
    }
    Ok(())
}

/// The stages in which these hosts get a certificate each.
fn certify(
    builder: &mut PlanBuilder<'_>,
    (wanted, authority): (&DesiredQdevice<'_>, &Authority),
    (asking, observed): (&[HostName], &ObservedCluster),
) -> Result<(), Obstacle> {
    let DesiredQdevice { source, address, entry: _, generation } = wanted;
    let cluster = builder.config().cluster_name.clone();
    let (witness, generation) = (*address, *generation);
    let (hosts, authority) = (list(asking), authority.certificate.clone());
    match source {
        Source::Witness(name, _) => {
            let request = Action::RequestCertificate { cluster, authority, witness, generation };
            let summary = format!("Make keys on {hosts} and ask {name} for certificates");
            builder.local(summary, each(asking, &request));
            let summary = format!("Take the certificates that {name} issued on {hosts}");
            builder.local(summary, each(asking, &Action::TakeCertificate {}));
        }
        Source::Secret { name, .. } => {
            let import = |host: &HostName| {
                let (cluster, authority) = (cluster.clone(), authority.clone());
                let recipient = sealing_key(host, observed.hosts.get(host))?;
                let import = Action::ImportCertificate {
                    cluster,
                    authority,
                    witness,
                    generation,
                    recipient,
                };
                Ok((host.clone(), vec![import]))
            };
            let actions = asking.iter().map(import).collect::<Result<_, Obstacle>>()?;
            let summary =
                format!("Take the certificate for {source} from the Secret {name} on {hosts}");
            builder.local(summary, actions);
        }
    }
    Ok(())
}

fn words(entry: &QuorumDevice) -> String {
    entry.algorithm.clone().unwrap_or_default()
}

/// The stages that take it off, whatever is there now.
fn take_off(builder: &mut PlanBuilder<'_>, observed: &ObservedCluster) -> Result<(), Obstacle> {
    stop(builder, observed);
    if builder.config().quorum.device.is_some() {
        let links = builder.links().clone();
        builder.write("Take the QDevice out".to_owned(), &links, edit::remove_device)?;
    }
    Ok(())
}

/// Daemons whose device the text has no more.
pub(super) fn stop_without_text(builder: &mut PlanBuilder<'_>, observed: &ObservedCluster) {
    stop(builder, observed);
}

/// Nobody stops twice in one plan: what was stopped before the text lost its device is off.
fn stop(builder: &mut PlanBuilder<'_>, observed: &ObservedCluster) {
    if builder.has_action(&Action::StopDevice {}) {
        return;
    }
    let members = members(builder, observed);
    let running = members.iter().filter(|(_, device)| is_there(device));
    let running: Vec<_> = running.map(|(host, _)| host.clone()).collect();
    if !running.is_empty() {
        let summary = format!("Stop corosync-qdevice on {}", list(&running));
        builder.local(summary, each(&running, &Action::StopDevice {}));
    }
}

/// Keys and certificates go only where no device is wanted at all.
fn put_away(builder: &mut PlanBuilder<'_>, desired: &DesiredCluster, observed: &ObservedCluster) {
    if !desired.device.as_ref().is_some_and(forgets) {
        return;
    }
    let members = members(builder, observed);
    let holding = members.iter().filter(|(_, device)| has_any(device));
    let holding: Vec<_> = holding.map(|(host, _)| host.clone()).collect();
    if !holding.is_empty() {
        let summary = format!("Put the certificates of the QDevice away on {}", list(&holding));
        builder.local(summary, each(&holding, &Action::PutDeviceAway {}));
    }
}

fn forgets(wish: &DeviceWish) -> bool {
    match wish {
        DeviceWish::Absent => true,
        DeviceWish::Present(_) => false,
    }
}

const fn is_there(device: &DeviceView) -> bool {
    device.enabled || device.alive
}

const fn has_any(device: &DeviceView) -> bool {
    device.certificate.is_some() || device.laid.is_some()
}

/// The members of the draft, with what they say of the device.
fn members(builder: &PlanBuilder<'_>, observed: &ObservedCluster) -> Vec<(HostName, DeviceView)> {
    let device = |host: &HostName| observed.hosts.get(host).map(|view| view.device.clone());
    let members = builder.group().values();
    members.map(|host| (host.clone(), device(host).unwrap_or_default())).collect()
}

fn each(hosts: &[HostName], action: &Action) -> BTreeMap<HostName, Vec<Action>> {
    hosts.iter().map(|host| (host.clone(), vec![action.clone()])).collect()
}

fn list(hosts: &[HostName]) -> String {
    hosts.iter().map(HostName::to_string).collect::<Vec<_>>().join(", ")
}
