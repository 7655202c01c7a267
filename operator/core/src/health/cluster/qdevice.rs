//! The QDevice.

use super::view::{Cluster, Member};
use crate::reason::STEP;
use crate::reason::code::Code;
use crate::situation::host_faults::QdeviceFault;
use crate::situation::observed::HostView;
use crate::situation::problem::{Problem, Subject, listed};

pub(super) fn check(cluster: &Cluster<'_>) -> Vec<Problem> {
    let Some(main) = cluster.main_partition() else { return Vec::new() };
    // QNetd rightly gives no vote to a node outside the main partition.
    let inside = || cluster.running().filter(|(_, view)| view.members == main.members);
    let mut found: Vec<_> =
        inside().filter_map(|(member, view)| of_node(cluster, member, view)).collect();
    let cut_off: Vec<&str> =
        inside().filter(|(_, view)| view.device.unreachable).map(|(it, _)| it.name()).collect();
    found.extend(unreachable(cluster, &cut_off, cut_off.len() == inside().count()));
    found
}

fn of_node(cluster: &Cluster<'_>, member: Member<'_>, view: &HostView) -> Option<Problem> {
    let name = member.name();
    if cluster.found.iter().any(|it| it.subject.concerns(name) && cluster.keeps_qdevice_down(it)) {
        return None;
    }
    let problem = |code, headline: String| Problem::new(code, Subject::node(name), headline);
    Some(match QdeviceFault::of(cluster.config.quorum.device.is_some(), &view.device)? {
        QdeviceFault::NoCertificate => {
            let problem = problem(
                Code::QdeviceNoCertificate,
                format!("{name} has no certificate for the QDevice"),
            )
            .because(
                "corosync.conf expects the QDevice's vote, but corosync-qdevice cannot start.",
            );
            match cluster.repair() {
                Some(repair) => problem.then_use(format!("run {STEP}"), [repair]),
                None => problem.then("run `pvecm qdevice remove` while all nodes are online, and set it up again if you need it"),
            }
        }
        // The agent restarts an enabled daemon.
        QdeviceFault::Stopped => stopped(member).tentative(view.device.enabled),
        // It has no vote for some seconds after each change of the membership.
        QdeviceFault::NoVote => {
            problem(Code::QdeviceNoVote, format!("The QDevice gives no vote to {name}"))
                .because("corosync-qdevice runs there.")
                .then_run("systemctl restart corosync-qdevice; corosync-qdevice-tool -s")
                .tentative(true)
        }
        QdeviceFault::DaemonLeft => {
            problem(Code::QdeviceLeftover, format!("corosync-qdevice is enabled on {name}"))
                .because("corosync.conf has no QDevice, so it was only half removed.")
                .then_run(
                    "systemctl disable --now corosync-qdevice && rm -rf /etc/corosync/qdevice",
                )
        }
        // The operator keeps the certificates while an odd number of nodes needs no QDevice.
        QdeviceFault::CertificateLeft
            if cluster.scope.cluster.is_some() || cluster.scope.may_be_managed =>
        {
            return None;
        }
        QdeviceFault::CertificateLeft => problem(
            Code::QdeviceLeftover,
            format!(
                "{name} has the \
            certificate of a former QDevice"
            ),
        )
        .because("It would get in the way of `pvecm qdevice setup`.")
        .then_run("rm -rf /etc/corosync/qdevice"),
    })
}

/// The node's own finding has the evidence, if there is any.
fn stopped(member: Member<'_>) -> Problem {
    let name = member.name();
    let subject = Subject::node(member.name());
    let mut findings = member.health.into_iter().flat_map(|health| &health.findings);
    if let Some(finding) = findings.find(|it| it.code == Code::QdeviceStopped) {
        return Problem { subject, ..finding.clone() };
    }
    let headline = format!("corosync-qdevice is stopped or disabled on {name}");
    Problem::new(Code::QdeviceStopped, subject, headline)
        .because("The node does not count the QDevice's vote.")
        .then_run("systemctl enable --now corosync-qdevice")
}

fn unreachable(cluster: &Cluster<'_>, nodes: &[&str], is_all: bool) -> Option<Problem> {
    let address =
        cluster.config.quorum.device.as_ref()?.host.as_ref().filter(|_| !nodes.is_empty())?;
    let problem = |subject: Subject, headline| {
        Problem::new(Code::QnetdUnreachable, subject.part("witness"), headline)
    };
    let port = cluster.observed.qnetd_port();
    let evidence = format!("TCP port {port} does not answer to {}.", listed(nodes));
    let witness = cluster.observed.witness.as_ref().filter(|witness| witness.connected);
    let state = if cluster.scope.witness_warnings.is_empty() { "is stopped" } else { "has failed" };
    Some(match witness.map(|witness| witness.serves) {
        Some(false) => problem(
            Subject::default(),
            format!("corosync-qnetd {state} on the witness {address}"),
        )
        .because(format!("{evidence} The cluster lacks its vote."))
        .then(
            "run `systemctl unmask corosync-qnetd; systemctl reset-failed corosync-qnetd; \
             systemctl start corosync-qnetd` on the witness",
        ),
        None if is_all => {
            problem(Subject::default(), format!("The witness {address} gives no vote"))
                .because(evidence)
                .then("switch the witness on, and check that corosync-qnetd runs there and that no firewall drops that port")
        }
        Some(true) | None => {
            let subject = if let [only] = nodes { Subject::node(only) } else { Subject::default() };
            problem(subject, format!("{} cannot reach the witness {address}", listed(nodes)))
                .because(evidence)
                .then("check the network and the firewall between them")
        }
    })
}
