//! Adds, removes or moves the QDevice, and removes it temporarily while members or votes change.
//!
//! corosync-qdevice may only provide votes while every possibly active configuration has the same
//! QDevice. Otherwise one partition could count votes that the other does not expect. So the
//! daemons stop before the configuration changes and start after it. In between, the nodes alone
//! form the majority (ADR 0015).

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::source;
use super::source::Source;
use crate::change::{Action, Plan, Proposed};
use crate::conf::quorum::{expected, is_quorate, parts_meet};
use crate::conf::{Config, Node, QuorumDevice, edit};
use crate::ids::HostName;
use crate::kinds::common::plan::baseline::{Baseline, sealing_key};
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::managed_keys::ManagedKeys;
use crate::kinds::common::plan::quorum_options;
use crate::reason::{Cause, Cure, Field, Obstacle, Remark, STEP};
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;
use crate::situation::qdevice::{
    AlgorithmWish, Authority, CertificateView, DesiredDevice, DeviceView, DeviceWish, Voter,
};

/// The pending change of the QDevice.
#[derive(Debug)]
pub(crate) enum Goal<'a> {
    /// Remove it.
    Off,
    /// Add or update it.
    On(Box<DesiredQdevice<'a>>),
    /// The desired QDevice cannot be determined. Earlier pending changes do not wait for that.
    Unclear(Obstacle),
}

/// The desired QDevice and its QNetd server.
#[derive(Debug)]
pub(crate) struct DesiredQdevice<'a> {
    source: Source<'a>,
    address: IpAddr,
    entry: QuorumDevice,
    generation: u32,
}

/// Returns the pending change, or `None` if the QDevice matches the spec or is unmanaged.
pub(crate) fn goal(context: PlanContext<'_>) -> Option<Goal<'_>> {
    let PlanContext { situation: Situation { desired, .. }, baseline } = context;
    let setting = desired.device.as_ref()?;
    let wanted = match wanted(context, &baseline.config) {
        Err(obstacle) => return Some(Goal::Unclear(obstacle)),
        Ok(None) => {
            let is_left =
                |device: &DeviceView| is_active(device) || is_absent(setting) && has_any(device);
            let any = baseline.up().any(|(_, member)| is_left(&member.view.device));
            let is_in_file = baseline.config.quorum.device.is_some()
                || is_absent(setting) && baseline.document.suspended_qdevice().is_some();
            return (any || is_in_file).then_some(Goal::Off);
        }
        Ok(Some(wanted)) => wanted,
    };
    let is_applied = |device: &DeviceView| {
        wanted.certificate_of(device) == CertificateProgress::InUse && device.enabled
    };
    let all = baseline.up().all(|(_, member)| is_applied(&member.view.device));
    let is_written = baseline.config.quorum.device.as_ref() == Some(&wanted.entry);
    (!all || !is_written).then(|| Goal::On(Box::new(wanted)))
}

impl Goal<'_> {
    /// Whether it brings back a QDevice that was set up before and is disabled on some member now.
    pub fn restores_votes(&self, baseline: &Baseline<'_>) -> bool {
        let is_disabled = |device: &DeviceView| device.certificate.is_some() && !device.enabled;
        matches!(self, Self::On(_))
            && baseline.up().any(|(_, member)| is_disabled(&member.view.device))
    }

    /// Describes the change for the report.
    pub fn summary(&self) -> String {
        match self {
            Self::Off => "Remove the QDevice".to_owned(),
            Self::On(wanted) => {
                format!("Use {} as QDevice with {}", wanted.source, algorithm_name(&wanted.entry))
            }
            Self::Unclear(_) => "Configure the QDevice".to_owned(),
        }
    }
}

/// Returns the QDevice keys that differ from the spec. Errors are left to the plan to report.
pub(crate) fn differing_keys(context: PlanContext<'_>) -> ManagedKeys {
    let PlanContext { situation: Situation { desired, .. }, baseline } = context;
    if desired.device.is_none() {
        return ManagedKeys::new();
    }
    let Ok(wanted) = wanted(context, &baseline.config) else {
        return ManagedKeys::new();
    };
    let pairs = |device: Option<&QuorumDevice>| {
        let pairs = device.into_iter().flat_map(QuorumDevice::pairs);
        pairs.collect::<BTreeMap<_, _>>()
    };
    let now = pairs(baseline.config.quorum.device.as_ref());
    let then = pairs(wanted.as_ref().map(|wanted| &wanted.entry));
    let keys: BTreeSet<_> = now.keys().chain(then.keys()).copied().collect();
    let differing = keys.into_iter().filter(|key| now.get(key) != then.get(key));
    differing.map(|key| (format!("quorum.device.{key}"), then.get(key).cloned())).collect()
}

/// Plans the change.
pub(crate) fn plan(context: PlanContext<'_>, goal: &Goal<'_>) -> Result<Plan<Proposed>, Obstacle> {
    match goal {
        Goal::Off => quorum_options::refuse(context)?,
        Goal::On(_) | Goal::Unclear(_) => quorum_options::refuse_unremovable(context)?,
    }
    let mut builder = PlanBuilder::new(context)?;
    match goal {
        Goal::Off if context.situation.desired.device.as_ref().is_some_and(is_absent) => {
            remove_for_good(&mut builder)?;
        }
        Goal::Off => tear_down(&mut builder)?,
        Goal::On(wanted) => set_up(&mut builder, wanted)?,
        Goal::Unclear(obstacle) => return Err(obstacle.clone()),
    }
    let members = context.baseline.hosts_up();
    Ok(builder.finish(format!("{} (on {members})", goal.summary())))
}

/// Plans the start of corosync-qdevice on the members that lack quorum without it, as after they
/// were off during the last stage of its setup.
pub(crate) fn start_for_quorum(
    context: PlanContext<'_>,
) -> Result<Option<Plan<Proposed>>, Obstacle> {
    let PlanContext { situation: Situation { desired, observed, .. }, baseline } = context;
    let lacking = baseline.up().filter(|(_, member)| observed.needs_qdevice_start(member.view));
    let hosts: Vec<_> = lacking.map(|(_, member)| member.node.host.clone()).collect();
    if hosts.is_empty() {
        return Ok(None);
    }
    let names = list(&hosts);
    if desired.device.is_none() {
        let cure = Cure::run_on(&hosts, "systemctl enable --now corosync-qdevice");
        let message = format!(
            "corosync-qdevice is disabled on {names}, which costs quorum there; the spec does not \
             manage the QDevice, so {STEP}"
        );
        return Err(Obstacle::new(Cause::QuorumNeedsQdevice, message).cured_by([cure]));
    }
    let mut builder = PlanBuilder::new(context)?;
    start(&mut builder, &hosts);
    Ok(Some(builder.finish(format!("Restore quorum on {names} with the QDevice's votes"))))
}

/// Adds stages that remove the QDevice, so that the rest of the plan only deals with node votes.
pub(crate) fn suspend(builder: &mut PlanBuilder<'_>) -> Result<(), Obstacle> {
    if builder.config().quorum.device.is_none() {
        return Ok(());
    }
    if !nodes_are_enough(builder) {
        let message = "the running members only have quorum with the vote of the QDevice, which \
                       this change removes temporarily; start the other nodes first";
        return Obstacle::stop(Cause::QuorumNeedsQdevice, message);
    }
    quorum_options::remove(builder)?;
    tear_down(builder)
}

/// Whether a dead node can only be removed together with the QDevice. That is the case if the
/// survivors need the QDevice's votes now, but are quorate alone once both are removed. While that
/// configuration spreads, a partition that still counts the QDevice's votes and one that does not
/// must not both be quorate.
pub(crate) fn is_removed_with_dead_nodes(
    builder: &PlanBuilder<'_>,
    dead: &HostName,
) -> Result<bool, Obstacle> {
    let Some(device) = &builder.config().quorum.device else { return Ok(false) };
    if nodes_are_enough(builder) {
        return Ok(false);
    }
    let of_nodes = expected(&builder.config().node_votes());
    let running = u64::try_from(builder.group().len()).unwrap_or(u64::MAX);
    let left = of_nodes.saturating_sub(1);
    if !parts_meet((of_nodes, device.votes_of(of_nodes)), left, running) {
        let message = format!(
            "the running members only have quorum with the QDevice's votes; while {dead} and the \
             QDevice are removed, one node with those votes and the others without them could \
             both be quorate; bring {dead} back, and change the algorithm or the nodes while all \
             are running"
        );
        return Obstacle::stop(Cause::QuorumNeedsQdevice, message);
    }
    if !is_quorate(running, left) {
        let message = format!(
            "the running members only have quorum with the QDevice's votes; without it and {dead} \
             they would have {running} of {left} votes; bring a dead node back first"
        );
        return Obstacle::stop(Cause::QuorumNeedsQdevice, message);
    }
    let mut up = builder.context().baseline.up();
    if running < left && up.any(|(_, member)| member.view.started_with_wait_for_all()) {
        let message = format!(
            "corosync still uses `wait_for_all`, so quorum would not return after {dead} and the \
             QDevice are removed; restart corosync on the running members first"
        );
        return Obstacle::stop(Cause::QuorumNeedsQdevice, message);
    }
    Ok(true)
}

/// Whether the running nodes would lose quorum without the QDevice's votes.
pub(crate) fn is_needed_for_quorum(builder: &PlanBuilder<'_>) -> bool {
    builder.config().quorum.device.is_some() && !nodes_are_enough(builder)
}

/// Whether the running nodes have quorum while the QDevice's votes are expected but missing.
fn nodes_are_enough(builder: &PlanBuilder<'_>) -> bool {
    let votes = builder.config().node_votes();
    let up = votes.iter().filter(|(id, _)| builder.group().contains_key(id));
    let present = up.map(|(_, votes)| u64::from(*votes)).sum();
    is_quorate(present, expected(&votes) + builder.config().qdevice_votes())
}

/// Adds the stages that restore the QDevice at the end of a plan, if the spec has one. A later plan
/// does this instead if the witness is not ready, or if other nodes are still to join or leave.
pub(crate) fn restore(builder: &mut PlanBuilder<'_>) -> Result<(), Obstacle> {
    let context = builder.context();
    let listed: BTreeSet<_> = builder.config().nodes.iter().map(|node| &node.name).collect();
    let is_missing = |node: &Node| !builder.group().contains_key(&node.id);
    if listed != context.situation.desired.nodes.iter().map(|node| &node.name).collect()
        || builder.config().nodes.iter().any(is_missing)
    {
        return Ok(());
    }
    match wanted(context, builder.config()) {
        Ok(Some(wanted)) if wanted.check_ready(builder).is_ok() => set_up(builder, &wanted),
        Ok(_) | Err(_) => Ok(()),
    }
}

/// Returns notes on the consequences of the QDevice settings.
pub(crate) fn remark(desired: &DesiredCluster) -> Option<Remark> {
    let Some(DeviceWish::Present(DesiredDevice { voter, algorithm, .. })) = &desired.device else {
        return None;
    };
    let voter = match voter {
        Voter::Managed { witness, .. } => witness.to_string(),
        Voter::External { address, .. } => source::at(*address),
    };
    let nodes = desired.nodes.len();
    match algorithm {
        AlgorithmWish::Auto if nodes % 2 == 1 => Some(Remark::note(format!(
            "with an odd number of nodes ({nodes}), there is no QDevice and {voter} does not vote"
        ))),
        AlgorithmWish::Lms if nodes > 1 => Some(Remark::warning(format!(
            "with lms {voter} has {} votes of {}: all nodes but one may fail while it is \
             reachable, and none while it is not",
            nodes - 1,
            2 * nodes - 1
        ))),
        AlgorithmWish::Auto | AlgorithmWish::FfSplit | AlgorithmWish::Lms => None,
    }
}

/// Returns the QDevice that the spec asks for with these nodes.
fn wanted<'a>(
    PlanContext { situation: Situation { desired, observed, .. }, baseline }: PlanContext<'a>,
    config: &Config,
) -> Result<Option<DesiredQdevice<'a>>, Obstacle> {
    let Some(DeviceWish::Present(device)) = &desired.device else { return Ok(None) };
    let Some(entry) = entry(device.algorithm, desired, config)? else { return Ok(None) };
    let (source, address) = Source::of(&device.voter, desired, observed)?;
    let tls = if baseline.document.qdevice_requires_tls() { "required" } else { "on" };
    let entry =
        QuorumDevice { host: Some(address.to_string()), tls: Some(tls.to_owned()), ..entry };
    Ok(Some(DesiredQdevice { source, address, entry, generation: device.generation }))
}

/// Returns the `device` section for these nodes, or `None` if they get no QDevice. corosync-qdevice
/// exits at startup unless every node has one vote. With `ffsplit`, the QDevice must have one vote
/// too (corosync.md 8.2).
fn entry(
    algorithm: AlgorithmWish,
    desired: &DesiredCluster,
    config: &Config,
) -> Result<Option<QuorumDevice>, Obstacle> {
    let unfit = |message: String| Obstacle::stop(Cause::DeviceUnfit, message);
    if let Some(node) = desired.nodes.iter().find(|node| node.votes.is_some_and(|votes| votes != 1))
    {
        let name = &node.name;
        let votes = node.votes.unwrap_or_default();
        return unfit(format!(
            "the spec gives {name} {votes} votes, but a QDevice requires one vote per node"
        ));
    }
    let nodes = config.nodes.len();
    let is_even = nodes.is_multiple_of(2);
    let (name, device_votes) = match algorithm {
        AlgorithmWish::FfSplit if !desired.nodes.len().is_multiple_of(2) => {
            return unfit(format!(
                "ffsplit needs an even number of nodes, but the spec names {}; use Auto or LMS",
                desired.nodes.len()
            ));
        }
        AlgorithmWish::Auto | AlgorithmWish::FfSplit if is_even => ("ffsplit", Some(1)),
        AlgorithmWish::Lms if nodes > 1 => ("lms", None),
        AlgorithmWish::Auto | AlgorithmWish::FfSplit | AlgorithmWish::Lms => return Ok(None),
    };
    if let Some(node) = config.nodes.iter().find(|node| node.votes() != 1) {
        let name = &node.name;
        let votes = node.votes();
        let cure = Field::of_cluster(format!("nodes[{name}].votes")).set(1);
        let message =
            format!("{name} has {votes} votes, but a QDevice requires one vote per node; {STEP}");
        return Err(Obstacle::new(Cause::DeviceUnfit, message).cured_by([cure]));
    }
    Ok(Some(QuorumDevice {
        model: "net".to_owned(),
        votes: device_votes,
        host: None,
        algorithm: Some(name.to_owned()),
        tls: None,
    }))
}

/// The state of a node's client certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CertificateProgress {
    /// The daemon starts with it.
    InUse,
    /// It is issued and staged.
    Staged,
    /// It is missing or not issued yet.
    Missing,
}

impl DesiredQdevice<'_> {
    /// Checks that the QDevice will vote once it is configured. A Secret is not needed if all nodes
    /// already have a certificate, unless QNetd moves. So it may be deleted afterwards, and a
    /// QDevice that was taken over returns without one.
    fn check_ready(&self, builder: &PlanBuilder<'_>) -> Result<Option<&Authority>, Obstacle> {
        check_package(builder)?;
        let is_same = |before: &QuorumDevice| before.host == self.entry.host;
        let has_one =
            |device: &DeviceView| self.certificate_of(device) == CertificateProgress::InUse;
        let goes_on = matches!(self.source, Source::Secret { .. })
            && builder.device_before().is_none_or(is_same)
            && members(builder).iter().all(|(_, device)| has_one(device));
        match self.source.is_ready() {
            Ok(authority) => Ok(Some(authority)),
            Err(_) if goes_on => Ok(None),
            Err(why) => Err(why),
        }
    }

    fn certificate_of(&self, device: &DeviceView) -> CertificateProgress {
        let authority = self.source.authority();
        // If the witness reports no CA, assume that it has not changed.
        let fits = |certificate: &CertificateView| {
            certificate.generation >= self.generation
                && authority.is_none_or(|authority| authority.fingerprint == certificate.authority)
        };
        let laid = device.laid.as_ref().filter(|laid| fits(&laid.certificate));
        if device.certificate.as_ref().is_some_and(fits) && !self.source.has_revoked(device) {
            CertificateProgress::InUse
        } else if laid.is_some_and(|laid| laid.request.is_none()) {
            CertificateProgress::Staged
        } else {
            CertificateProgress::Missing
        }
    }
}

/// Neither Proxmox VE nor the agent depends on corosync-qdevice.
fn check_package(builder: &PlanBuilder<'_>) -> Result<(), Obstacle> {
    let hosts = &builder.context().situation.observed.hosts;
    let lacks =
        |host: &&HostName| hosts.get(*host).is_some_and(|it| it.fitness.lacks_qdevice_package());
    let lacking: Vec<_> = builder.group().values().filter(lacks).cloned().collect();
    if lacking.is_empty() {
        return Ok(());
    }
    let cure = Cure::run_on(&lacking, "apt install corosync-qdevice");
    let message = format!("corosync-qdevice is not installed on {}; {STEP}", list(&lacking));
    Err(Obstacle::new(Cause::QdeviceNotInstalled, message).cured_by([cure]))
}

/// Adds the stages that set up the QDevice, from any state.
fn set_up(builder: &mut PlanBuilder<'_>, wanted: &DesiredQdevice<'_>) -> Result<(), Obstacle> {
    let authority = wanted.check_ready(builder)?;
    let members = members(builder);
    let hosts_in = |want: CertificateProgress| {
        let those = members.iter().filter(|(_, device)| wanted.certificate_of(device) == want);
        those.map(|(host, _)| host.clone()).collect::<Vec<_>>()
    };
    // A certificate request tests the address first, so a wrong one is found while the old QDevice
    // still votes.
    let moves = builder.device_before().is_some_and(|before| before.host != wanted.entry.host);
    let requesting = if moves {
        builder.group().values().cloned().collect()
    } else {
        hosts_in(CertificateProgress::Missing)
    };
    if let Some(authority) = authority.filter(|_| !requesting.is_empty()) {
        certify(builder, wanted, authority, &requesting)?;
    }
    let written = builder.config().quorum.device.as_ref() == Some(&wanted.entry);
    let starting: Vec<_> = if written {
        let laid = [requesting, hosts_in(CertificateProgress::Staged)].concat();
        let off = members.iter().filter(|(_, device)| !device.enabled).map(|(host, _)| host);
        let starts = |host: &&HostName| laid.contains(host) || off.clone().any(|off| off == *host);
        members.iter().map(|(host, _)| host).filter(starts).cloned().collect()
    } else {
        quorum_options::remove(builder)?;
        stop(builder);
        let links = builder.links().clone();
        let mut summary =
            format!("Add the QDevice at {}: {}", wanted.address, algorithm_name(&wanted.entry));
        if builder.document().suspended_qdevice().is_some() {
            summary.push_str(", with its earlier settings");
        }
        builder.write(summary, &links, |document| edit::set_device(document, &wanted.entry))?;
        members.iter().map(|(host, _)| host.clone()).collect()
    };
    if !starting.is_empty() {
        start(builder, &starting);
    }
    Ok(())
}

fn start(builder: &mut PlanBuilder<'_>, hosts: &[HostName]) {
    let summary = format!("Start corosync-qdevice on {} and wait for its votes", list(hosts));
    builder.local(summary, each(hosts, &Action::StartDevice {}));
}

/// Adds the stages that give each of these hosts a certificate.
fn certify(
    builder: &mut PlanBuilder<'_>,
    wanted: &DesiredQdevice<'_>,
    authority: &Authority,
    requesting: &[HostName],
) -> Result<(), Obstacle> {
    let DesiredQdevice { source, address, entry: _, generation } = wanted;
    let cluster = builder.config().cluster_name.clone();
    let witness = *address;
    let generation = *generation;
    let hosts = list(requesting);
    let authority = authority.certificate.clone();
    match source {
        Source::Witness(name, _) => {
            let request = Action::RequestCertificate { cluster, authority, witness, generation };
            let summary = format!("Generate keys on {hosts} and ask {name} for certificates");
            builder.local(summary, each(requesting, &request));
            let summary = format!("Install the certificates from {name} on {hosts}");
            builder.local(summary, each(requesting, &Action::TakeCertificate {}));
        }
        Source::Secret { name, .. } => {
            let observed = builder.context().situation.observed;
            let import = |host: &HostName| {
                let cluster = cluster.clone();
                let authority = authority.clone();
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
            let actions = requesting.iter().map(import).collect::<Result<_, Obstacle>>()?;
            let summary =
                format!("Import the certificate for {source} from the Secret {name} on {hosts}");
            builder.local(summary, actions);
        }
    }
    Ok(())
}

fn algorithm_name(entry: &QuorumDevice) -> String {
    entry.algorithm.clone().unwrap_or_default()
}

const REMOVAL: &str = "Remove the QDevice from corosync.conf";

/// Adds the stages that remove the QDevice, from any state. Its settings stay for its return.
fn tear_down(builder: &mut PlanBuilder<'_>) -> Result<(), Obstacle> {
    stop(builder);
    if builder.config().quorum.device.is_some() {
        let links = builder.links().clone();
        builder.write(REMOVAL.to_owned(), &links, edit::suspend_device)?;
    }
    Ok(())
}

/// Adds the stages that remove the QDevice with its settings and certificates.
fn remove_for_good(builder: &mut PlanBuilder<'_>) -> Result<(), Obstacle> {
    stop(builder);
    if builder.config().quorum.device.is_some() || builder.document().suspended_qdevice().is_some()
    {
        let links = builder.links().clone();
        builder.write(REMOVAL.to_owned(), &links, edit::discard_device)?;
    }
    archive_certificates(builder);
    Ok(())
}

/// Adds a stage that stops corosync-qdevice, unless the plan already has one.
pub(crate) fn stop(builder: &mut PlanBuilder<'_>) {
    if builder.has_action(&Action::StopDevice {}) {
        return;
    }
    let members = members(builder);
    let running = members.iter().filter(|(_, device)| is_active(device));
    let running: Vec<_> = running.map(|(host, _)| host.clone()).collect();
    if !running.is_empty() {
        let summary = format!("Stop corosync-qdevice on {}", list(&running));
        builder.local(summary, each(&running, &Action::StopDevice {}));
    }
}

fn archive_certificates(builder: &mut PlanBuilder<'_>) {
    let members = members(builder);
    let holding = members.iter().filter(|(_, device)| has_any(device));
    let holding: Vec<_> = holding.map(|(host, _)| host.clone()).collect();
    if !holding.is_empty() {
        let summary = format!("Archive the QDevice certificates on {}", list(&holding));
        builder.local(summary, each(&holding, &Action::PutDeviceAway {}));
    }
}

fn is_absent(setting: &DeviceWish) -> bool {
    match setting {
        DeviceWish::Absent => true,
        DeviceWish::Present(_) => false,
    }
}

const fn is_active(device: &DeviceView) -> bool {
    device.enabled || device.alive
}

const fn has_any(device: &DeviceView) -> bool {
    device.certificate.is_some() || device.laid.is_some()
}

/// Returns the members after the last stage, with their QDevice reports.
fn members(builder: &PlanBuilder<'_>) -> Vec<(HostName, DeviceView)> {
    let observed = builder.context().situation.observed;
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
