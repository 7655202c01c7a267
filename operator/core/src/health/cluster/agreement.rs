//! What the nodes must have in common: authkey, corosync.conf and time.

use std::cmp::Reverse;

use super::view::{Cluster, Member};
use crate::conf::host_drift::HostDrift;
use crate::health::host::{START_COROSYNC, fetch_authkey};
use crate::reason::code::Code;
use crate::reason::{Means, STEP, Step};
use crate::situation::host_health::HostHealth;
use crate::situation::observed::HostView;
use crate::situation::problem::{Problem, Subject, listed};

const COPY: &str = "cp /etc/pve/corosync.conf /etc/corosync/";
/// A smaller offset does no harm, and a slow API server can feign one.
const CLOCK_TOLERANCE_SECS: u64 = 60;
/// Proxmox VE rejects a ticket that seems to be this far in the future.
const TICKET_TOLERANCE_SECS: u64 = 300;

pub(super) fn check(cluster: &Cluster<'_>) -> Vec<Problem> {
    let mut found = authkeys(cluster);
    found.extend(disagreement(cluster));
    for member in &cluster.members {
        found.extend(clock(cluster, *member));
        let Some(view) = member.view else { continue };
        found.extend(old_addresses(cluster, *member, view));
        found.extend(files(*member, view));
    }
    found
}

/// The right key is the one of a quorate node, or else the most common one.
fn authkeys(cluster: &Cluster<'_>) -> Vec<Problem> {
    let members = cluster.members.iter().filter(|_| !cluster.config.key_elsewhere);
    let keys: Vec<_> = members
        .filter_map(|it| Some((*it, it.view?.authkey?.fingerprint, it.view?.quorate)))
        .collect();
    let count = |key| keys.iter().filter(|(_, other, _)| *other == key).count();
    let right = keys.iter().min_by_key(|(_, key, quorate)| (!quorate, Reverse(count(*key))));
    let Some((source, right, _)) = right else { return Vec::new() };
    let address = source.node.addresses.values().next().map_or("", String::as_str);
    let differs = keys.iter().filter(|(_, key, _)| key != right).map(|(member, _, is_quorate)| {
        let name = member.name();
        let other = source.name();
        let evidence = if *is_quorate {
            "corosync still uses the old key. Its next reload or start locks the node out."
        } else {
            "The other nodes cannot decrypt its packets. It must take their /etc/pve together with the key."
        };
        let shares_database =
            *is_quorate && source.view.is_some_and(|view| view.members.contains(&member.node.id));
        Problem::new(
            Code::AuthkeyDiffers,
            Subject::node(name),
            format!("{name} has another authkey than {other}"),
        )
        .because(evidence)
        .then_run(&fetch_authkey(other, address, shares_database))
    });
    differs.collect()
}

/// With quorum, /etc/pve says which file is right.
fn disagreement(cluster: &Cluster<'_>) -> Option<Problem> {
    if cluster.running().any(|(_, view)| view.quorate) {
        return None;
    }
    let mut files = cluster
        .running()
        .filter_map(|(member, view)| Some((member.name(), view.disk_file.as_ref()?)));
    let (name, file) = files.next()?;
    // A node that has only missed a change is cut off for another reason.
    let (other, _) =
        files.find(|(_, it)| it.digest != file.digest && it.version == file.version)?;
    let problem = Problem::new(
        Code::ConfigsDisagree,
        Subject::default(),
        format!("{name} and {other} have different corosync.conf files"),
    );
    let words = format!("repair {}", cluster.scope.cluster.as_deref().unwrap_or_default());
    let evidence = format!("Both have the version {}.", file.version.unwrap_or_default());
    Some(
        problem
            .because(evidence)
            .then_use(format!("choose one with {STEP}"), [cluster.plugin(&words)]),
    )
}

/// corosync refuses a reload that changes an address, but a restart applies it.
fn old_addresses(cluster: &Cluster<'_>, member: Member<'_>, view: &HostView) -> Option<Problem> {
    fn edited(view: &HostView) -> Option<&HostDrift> {
        view.drift.iter().find(|it| it.is_of_old_address())
    }
    let HostDrift { key, disk, running, .. } = edited(view)?;
    let name = member.name();
    let digest = |view: &HostView| view.disk_file.as_ref().map(|file| file.digest);
    let runs_file = |other: &HostView| {
        digest(other) == digest(view)
            && other.running_version == other.disk_file.as_ref().and_then(|file| file.version)
    };
    let (restarted, _) =
        cluster.running().find(|(_, other)| runs_file(other) && edited(other).is_none())?;
    let (old, new) = running.as_ref().zip(disk.as_ref())?;
    let problem = Problem::new(
        Code::RunsOldAddresses,
        Subject::node(name),
        format!("corosync on {name} runs other addresses than on {}", restarted.name()),
    );
    let evidence =
        format!("It still has {old} for {key}. Its file has {new}, which only a restart applies.");
    Some(problem.because(evidence).then_run("systemctl restart corosync"))
}

fn files(member: Member<'_>, view: &HostView) -> Option<Problem> {
    let name = member.name();
    let Some(disk) = &view.disk_file else {
        let problem = Problem::new(
            Code::ConfigDiffers,
            Subject::node(name),
            format!("{name} has no corosync.conf in /etc/corosync"),
        );
        let problem = problem.because("corosync runs, but would not start again.").then_run(COPY);
        return view
            .running_version
            .and(view.pmxcfs_file.as_ref())
            .map(|_| problem.tentative(true));
    };
    let version = |file: &crate::situation::observed::FileView| file.version.unwrap_or_default();
    // Without quorum, /etc/pve may be the older copy.
    if let Some(shared) =
        view.pmxcfs_file.as_ref().filter(|it| view.quorate && it.digest != disk.digest)
    {
        let problem = Problem::new(
            Code::ConfigDiffers,
            Subject::node(name),
            format!("{name} has its own corosync.conf"),
        );
        let evidence = format!(
            "/etc/corosync has version {}, and /etc/pve has another file with version {}.",
            version(disk),
            version(shared)
        );
        let runs_other = view.running_version.is_some_and(|it| Some(it) != shared.version);
        let reload = if runs_other { " && corosync-cfgtool -R" } else { "" };
        return Some(
            problem.because(evidence).then_run(&format!("{COPY}{reload}")).tentative(true),
        );
    }
    let running = view.running_version.filter(|running| *running != version(disk))?;
    let problem = Problem::new(
        Code::ConfigNotLoaded,
        Subject::node(name),
        format!("corosync on {name} has not loaded its corosync.conf"),
    );
    let evidence =
        format!("It runs version {running}, and the file has version {}.", version(disk));
    // The agent repeats a missed reload by itself.
    Some(problem.because(evidence).then_run("corosync-cfgtool -R").tentative(true))
}

/// A corosync exits at its start if any member runs a higher version. If its own file is the cluster's,
/// that member is the cause.
pub(super) fn explain_exits(cluster: &mut Cluster<'_>) {
    let main = cluster.main_partition().filter(|main| main.quorate);
    let Some(shared) = main.and_then(|main| main.pmxcfs_file.as_ref()) else { return };
    let ahead =
        cluster.running().filter(|(_, it)| it.quorate && it.running_version > shared.version);
    let ahead: Vec<&str> = ahead.map(|(member, _)| member.name()).collect();
    let is_wrongly_outrun = |member: &&Member<'_>| {
        let disk = member.view.and_then(|view| view.disk_file.as_ref());
        disk.is_some_and(|file| file.digest == shared.digest)
            && member.health.is_some_and(HostHealth::is_outrun)
    };
    let nodes: Vec<String> =
        cluster.members.iter().filter(is_wrongly_outrun).map(|it| it.name().to_owned()).collect();
    let is_cause = |it: &&mut Problem| {
        matches!(it.code, Code::ConfigDiffers | Code::ConfigNotLoaded)
            && ahead.iter().any(|node| it.subject.concerns(node))
    };
    // The nodes can start only after the last of those members has reloaded.
    let Some(cause) = cluster.found.iter_mut().rfind(is_cause).filter(|_| !nodes.is_empty()) else {
        return;
    };
    let exited = listed(&nodes);
    let member = cause.subject.node.as_deref().unwrap_or_default();
    cause.evidence = format!(
        "{} corosync has exited on {exited}, because {member} runs the higher version.",
        cause.evidence
    );
    let start = Means::Shell { command: START_COROSYNC.to_owned(), nodes: nodes.clone() };
    cause.add_steps(vec![Step::new(", and then ", start)]);
    cause.is_tentative = false;
    cluster.found.retain(|it| {
        it.code != Code::CorosyncOutdated || !nodes.iter().any(|node| it.subject.concerns(node))
    });
}

fn clock(cluster: &Cluster<'_>, member: Member<'_>) -> Option<Problem> {
    let ahead = *cluster.scope.clocks_ahead.get(member.host?.0)?;
    let name = member.name();
    let secs = ahead.unsigned_abs();
    (secs >= CLOCK_TOLERANCE_SECS).then(|| {
        let minutes = (secs + 30) / 60;
        let direction = if ahead > 0 { "ahead" } else { "behind" };
        let evidence = if secs > TICKET_TOLERANCE_SECS {
            "Logins fail between it and the other nodes, because tickets allow a difference of 5 minutes."
        } else {
            "From a difference of 5 minutes, logins fail between it and the other nodes."
        };
        Problem::new(Code::ClockOffset, Subject::node(name), format!("The clock of {name} is {minutes} min {direction}"))
            .because(evidence)
            .then_run("systemctl restart chrony")
    })
}
