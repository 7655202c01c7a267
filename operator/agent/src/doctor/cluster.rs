//! The lines of `doctor` about the cluster as a whole, as this host sees it. No I/O.

use pvecm_core::adopt::read_alone;
use pvecm_core::conf::{Config, Node};
use pvecm_core::diagnosis::{Problem, QdeviceFault};
use pvecm_core::node::state::{CorosyncView, HostState};
use pvecm_core::qdevice::{CertificateView, DeviceView};

use super::facts::Facts;
use super::line::Line;

/// Returns one line for each problem, with its repair.
pub(super) fn problems(facts: &Facts) -> Vec<Line> {
    let seen = &facts.seen;
    let Some(file) = seen.pmxcfs_conf.as_ref().or(seen.disk_conf.as_ref()) else {
        return Vec::new();
    };
    let findings = read_alone(&String::from_utf8_lossy(file)).into_iter();
    let refusals = findings.filter(|finding| finding.kind.refuses());
    let mut lines: Vec<_> = refusals.map(|found| Line::wrong("conf", found.sentence)).collect();
    if let Some((config, corosync)) = file.config().zip(seen.corosync.as_ref()) {
        let problems = diagnose(seen, config, corosync).into_iter();
        lines.extend(problems.filter_map(|problem| line(&problem, is_managed(facts))));
    }
    lines
}

fn diagnose(seen: &HostState, config: &Config, corosync: &CorosyncView) -> Vec<Problem> {
    let (online, offline): (Vec<&Node>, Vec<&Node>) =
        config.nodes.iter().partition(|node| corosync.members.contains(&node.id));
    // corosync answers queries a moment before it reports its first membership.
    if online.is_empty() {
        return Vec::new();
    }
    let has_qdevice = config.quorum.device.is_some();
    let absent = offline.iter().map(|node| seen.node_directories.absent(&node.name));
    let mut problems: Vec<_> = absent.collect();
    if !corosync.quorate && !offline.is_empty() {
        let votes = online.iter().map(|node| node.votes()).fold(0, u32::saturating_add);
        problems.push(Problem::NoQuorum { votes, has_qdevice });
    }
    let device = device(seen, corosync);
    problems.extend(Problem::of_qdevice(has_qdevice, [(seen.hostname.as_str(), &device)]));
    problems.extend(seen.node_directories.leftovers());
    problems
}

fn device(seen: &HostState, corosync: &CorosyncView) -> DeviceView {
    let certificate = seen.certificates.in_use.as_ref().filter(|stored| stored.is_issued());
    DeviceView {
        enabled: seen.device_enabled,
        alive: corosync.device.alive,
        casts: corosync.device.casts,
        certificate: certificate.map(|stored| CertificateView {
            authority: stored.authority,
            generation: stored.generation,
        }),
        ..DeviceView::default()
    }
}

fn is_managed(facts: &Facts) -> bool {
    let reached = facts.reach.as_ref().and_then(|reach| reach.as_ref().ok());
    let status = reached.and_then(|reached| reached.host.status.as_ref());
    status.is_some_and(|status| status.cluster.is_some())
}

fn line(problem: &Problem, is_managed: bool) -> Option<Line> {
    let operator = "; a PveCluster manages this host, so read `kubectl pvecm explain` first";
    let message = format!("{problem}{}", if is_managed { operator } else { "" });
    match problem {
        Problem::Offline(_) => Some(Line::note("nodes", message)),
        Problem::NeverJoined(_) => Some(Line::wrong("nodes", message)),
        Problem::NoQuorum { .. } => Some(Line::wrong("quorum", message)),
        Problem::LeftoverDirectory { .. } => Some(Line::note("nodes", problem.to_string())),
        // The operator keeps the certificates while an odd number of nodes needs no QDevice.
        Problem::Qdevice { fault: QdeviceFault::CertificateLeft, .. } => {
            (!is_managed).then(|| Line::note("qdevice", message))
        }
        Problem::Qdevice { .. } => Some(Line::wrong("qdevice", message)),
    }
}
