//! Converts problems, and what a host reports for the health checks.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use kube::ResourceExt as _;
use pvecm_core::health::{self, Code, Effect, Outages, PathTest, Subject};
use pvecm_core::ids::{LinkNumber, NodeId};
use pvecm_core::net::link_quality::Large;
use pvecm_core::pve::tasks::LongTask;
use pvecm_core::reason::{self as advice, Means, STEP};
use pvecm_core::rollout::maintenance::run::Run;

use super::file_history::{database_to_core, lost_write_to_core, offer_to_core, removal_to_core};
use super::guest_table::{guest_report, ids_to_core};
use crate::cluster::{PveCluster, PveClusterStatus};
use crate::condition::{kind, reason};
use crate::host::{self, HostHealth, HostNotifications, LinkClass, PathResult, PveHostStatus};
use crate::maintenance::MaintenanceState;
use crate::problem::{AcceptedProblem, Problem, Severity, TimelineEntry};

/// A permission to go down that is held for longer may have been forgotten.
const LONGEST_MAINTENANCE_SECS: i64 = 60 * 60;

impl From<&health::Problem> for Problem {
    fn from(problem: &health::Problem) -> Self {
        let Subject { node, peer, link, component, .. } = problem.subject.clone();
        let short = |text: &String, most| text.chars().take(most).collect::<String>();
        let entry = |entry: &advice::TimelineEntry| TimelineEntry {
            time: entry.time.as_ref().map(|time| short(time, 32)),
            text: short(&entry.text, 256),
        };
        Self {
            code: problem.code.name().to_owned(),
            severity: problem.severity,
            node,
            peer,
            link: link.map(|link| link.get().into()),
            component: component.map(|text| short(&text, 256)),
            headline: short(&problem.headline, 256),
            evidence: crate::limited(&problem.evidence),
            recent_edits: Vec::new(),
            timeline: problem.timeline.iter().take(20).map(entry).collect(),
            local_time: problem.local_time.as_ref().map(|time| short(time, 64)),
            next: crate::limited(&problem.next),
            steps: problem.steps.iter().take(16).map(Into::into).collect(),
            since: None,
            until: None,
        }
    }
}

impl From<&Problem> for health::Problem {
    fn from(stored: &Problem) -> Self {
        let mut subject = Subject::default();
        (subject.node, subject.peer) = (stored.node.clone(), stored.peer.clone());
        (subject.link, subject.component) = (stored.link.and_then(link), stored.component.clone());
        let problem = Self::new(Code::named(&stored.code), subject, &stored.headline);
        let mut problem = problem.because(&stored.evidence);
        (problem.next, problem.steps) = (stored.next.clone(), stored.next_steps());
        problem.severity = stored.severity;
        problem.local_time.clone_from(&stored.local_time);
        problem.timeline = stored.timeline.iter().map(Into::into).collect();
        problem
    }
}

impl From<&TimelineEntry> for advice::TimelineEntry {
    fn from(TimelineEntry { time, text }: &TimelineEntry) -> Self {
        time.as_ref().map_or_else(|| Self::remark(text), |time| Self::event(time, text))
    }
}

impl Problem {
    /// The timeline of a reboot. Without one, each line of the evidence is a remark.
    pub fn timeline_entries(&self) -> Vec<advice::TimelineEntry> {
        if self.timeline.is_empty() {
            return self.evidence.lines().map(advice::TimelineEntry::remark).collect();
        }
        self.timeline.iter().map(Into::into).collect()
    }
}

impl From<&health::Warning> for host::DaemonWarning {
    fn from(health::Warning { daemon, text, count }: &health::Warning) -> Self {
        let count = i32::try_from(*count).unwrap_or(i32::MAX);
        Self { daemon: daemon.clone(), text: text.clone(), count }
    }
}

impl From<&host::DaemonWarning> for health::Warning {
    fn from(host::DaemonWarning { daemon, text, count }: &host::DaemonWarning) -> Self {
        Self { daemon: daemon.clone(), text: text.clone(), count: count.unsigned_abs() }
    }
}

impl From<&AcceptedProblem> for health::Acceptance {
    fn from(AcceptedProblem { code, node, at }: &AcceptedProblem) -> Self {
        let mut acceptance = Self::new(code.clone(), node.clone());
        acceptance.happened_secs = at.as_ref().map(|time| time.0.as_second());
        acceptance
    }
}

fn link(number: i32) -> Option<LinkNumber> {
    u32::try_from(number).ok()?.try_into().ok()
}

fn path(number: i32, node_id: i64) -> Option<(LinkNumber, NodeId)> {
    link(number).zip(u32::try_from(node_id).ok()?.try_into().ok())
}

/// A host's input for the health checks. Invalid entries are skipped, because they only feed advice.
pub fn host_health(status: &PveHostStatus) -> health::HostHealth {
    let mut health = health::HostHealth::default();
    // The count of outages reports a link that flaps.
    let degraded =
        status.link_faults.iter().filter(|it| it.class != LinkClass::Broken && !it.flaps);
    health.degraded = degraded
        .filter_map(|it| {
            let figures = it.message.clone().unwrap_or_else(|| "it exceeds its limit".to_owned());
            Some((path(it.link, it.node_id)?, (it.class.into(), figures)))
        })
        .collect();
    for fault in status.link_faults.iter().filter(|it| it.class == LinkClass::Broken) {
        health.link_evidence.extend(path(fault.link, fault.node_id).zip(fault.message.clone()));
    }
    let Some(reported) = &status.health else { return health };
    health.checks_itself = true;
    health.runs_server = reported.runs_server;
    health.long_tasks = LongTask::among(&reported.long_tasks);
    health.interfaces =
        reported.interfaces.iter().map(|it| (it.name.clone(), it.port_of.clone())).collect();
    health.has_outside_copy = reported.known_copy.as_ref().is_some_and(|known| known.is_enabled);
    health.rehearsals =
        reported.rehearsals.as_ref().map(|it| it.answers.iter().map(Into::into).collect());
    health.findings = reported.findings.iter().map(Into::into).collect();
    let test = |it: &host::PathTest| {
        let bytes = |bytes: Option<i32>| u32::try_from(bytes?).ok();
        let test = match it.result {
            PathResult::Answers => PathTest::Answers,
            PathResult::OnlySmall => PathTest::OnlySmall(Large {
                mtu: bytes(it.mtu_bytes)?,
                passes: bytes(it.passing_bytes),
            }),
            PathResult::Silent => PathTest::Silent,
            PathResult::NoRoute => PathTest::NoRoute,
        };
        Some((path(it.link, it.node_id)?, test))
    };
    health.tests = reported.path_tests.iter().filter_map(test).collect();
    let outages = |it: &host::LinkOutages| {
        Some((
            path(it.link, it.node_id)?,
            Outages { is_recent: it.recent, count: it.count.try_into().ok()? },
        ))
    };
    health.outages = reported.outages.iter().filter_map(outages).collect();
    health.newest_guests = newest_guests(reported);
    health.lost_writes = reported.lost_writes.iter().filter_map(lost_write_to_core).collect();
    health.lost_removals = reported.lost_writes.iter().filter_map(removal_to_core).collect();
    health.restorable_guests = reported.guest_changes.iter().filter_map(offer_to_core).collect();
    health.database = reported.database.as_ref().map(database_to_core);
    health.warnings = reported.warnings.iter().map(Into::into).collect();
    health.guests = reported.guest_table.as_ref().map(guest_report);
    health.running_guests = reported.running_guests.as_deref().map(ids_to_core);
    let refused = status.conditions.iter().find(|it| it.reason == reason::CHANGE_REFUSED);
    health.refusal = refused.map(|condition| condition.message.clone());
    health
}

fn newest_guests(reported: &HostHealth) -> Option<BTreeMap<u32, i64>> {
    let guests = reported.newest_guests.as_ref()?.iter();
    Some(guests.filter_map(|it| Some((it.id.try_into().ok()?, it.written_seconds))).collect())
}

impl HostHealth {
    /// The report of these findings and tests.
    pub fn new(
        findings: &[health::Problem],
        tests: &BTreeMap<(LinkNumber, NodeId), PathTest>,
    ) -> Self {
        let test = |((link, node), test): (&(LinkNumber, NodeId), &PathTest)| {
            let (result, large) = match test {
                PathTest::Answers => (PathResult::Answers, None),
                PathTest::OnlySmall(large) => (PathResult::OnlySmall, Some(large)),
                PathTest::Silent => (PathResult::Silent, None),
                PathTest::NoRoute => (PathResult::NoRoute, None),
            };
            host::PathTest {
                link: link.get().into(),
                node_id: node.get().into(),
                result,
                mtu_bytes: large.and_then(|large| large.mtu.try_into().ok()),
                passing_bytes: large.and_then(|large| large.passes?.try_into().ok()),
            }
        };
        Self {
            findings: findings.iter().take(32).map(Into::into).collect(),
            path_tests: tests.iter().take(512).map(test).collect(),
            ..Self::default()
        }
    }
}

impl PveClusterStatus {
    /// The node that has the permission to be down.
    pub fn excused_node(&self) -> Option<&str> {
        let held = self.maintenance.as_ref()?;
        matches!(held.state, MaintenanceState::Granted | MaintenanceState::Returning)
            .then_some(held.node.as_str())
    }

    /// Whether a problem only says that this node is down.
    pub fn is_planned(&self, problem: &Problem) -> bool {
        let code = Code::named(&problem.code);
        let is_down = matches!(code.effect(), Effect::Absence | Effect::Files)
            || matches!(code, Code::AgentSilent | Code::DaemonStopped | Code::DaemonFailed);
        is_down
            && problem.severity != Severity::Critical
            && self.excused_node().is_some_and(|node| problem.node.as_deref() == Some(node))
    }
}

impl PveCluster {
    /// The time until the permission to go down has been held for too long. `None` if no node has it.
    pub fn maintenance_time_left(&self, now: Timestamp) -> Option<Duration> {
        let held = self.maintenance()?;
        let left = held.since.0.as_second() + LONGEST_MAINTENANCE_SECS - now.as_second();
        matches!(held.state, MaintenanceState::Granted | MaintenanceState::Evacuating)
            .then(|| Duration::from_secs(left.try_into().unwrap_or(0)))
    }

    /// The problem of a permission that is held for too long, or after which something is not back. The
    /// permission stays, because its node may still go down at any moment.
    pub fn maintenance_problem(&self, now: Timestamp) -> Option<health::Problem> {
        let held = self.maintenance()?;
        let node = &held.node;
        let end = self.maintenance_command("end");
        let subject = Subject { node: Some(node.clone()), ..Subject::default() };
        let problem = |headline| health::Problem::new(Code::MaintenanceTooLong, subject, headline);
        if held.state != MaintenanceState::Overdue {
            self.maintenance_time_left(now).filter(Duration::is_zero)?;
            let is_of_run = self.maintenance_run().is_some_and(Run::is_under_way);
            let end = if is_of_run { self.maintenance_command("abort") } else { end };
            let problem = problem(format!("{node} has been in maintenance for more than an hour"))
                .because("Meanwhile no change starts, and no other node may go down.")
                .then_use(
                    format!("when the work on {node} is over, run {STEP}"),
                    [Means::command(end)],
                );
            return Some(problem);
        }
        held.missing.first()?;
        let without = Means::command(format!("{end} --without {}", held.missing.join(",")));
        let problem = problem(format!("Not everything is back after the maintenance of {node}"))
            .because(format!(
                "Still missing: {}. Meanwhile no other node may go down.",
                held.missing.join(", ")
            ))
            .then_use(format!("start what is missing; to go on without it, run {STEP}"), [without]);
        Some(problem)
    }
}

/// What the cluster's agents need for notifications, from its spec and its last status. `None` if
/// they send none.
pub(super) fn notifications(cluster: &PveCluster) -> Option<HostNotifications> {
    let delay_seconds = cluster.spec.notification_delay_seconds()?;
    let accepted = cluster.spec.accepted_problems.clone();
    let mut notifications =
        HostNotifications { delay_seconds, accepted, ..HostNotifications::default() };
    let Some(status) = &cluster.status else { return Some(notifications) };
    notifications.page_url.clone_from(&status.page_url);
    notifications.announcement = super::maintenance_run::announcement(cluster);
    let is_expected =
        |state| matches!(state, MaintenanceState::Granted | MaintenanceState::Returning);
    let is_too_long = status.problems.iter().any(|it| it.code == Code::MaintenanceTooLong.name());
    let maintained =
        cluster.maintenance().filter(|it| is_expected(it.state) && !is_too_long).map(|it| &it.node);
    let absent =
        status.nodes.iter().filter(|node| node.absence.is_some() || Some(&node.name) == maintained);
    notifications.quiet_nodes = absent.take(64).map(|node| node.name.clone()).collect();
    let waits = status
        .conditions
        .iter()
        .find(|it| it.type_ == kind::READY && it.reason == reason::WAITING_FOR_APPROVAL);
    let waiting = waits.zip(status.change.as_ref()).map(|(condition, change)| {
        let subject = Subject { component: Some(change.name.clone()), ..Subject::default() };
        let name = cluster.name_any();
        let namespace = cluster.namespace().unwrap_or_default();
        let problem = health::Problem::new(
            Code::ChangeWaiting,
            subject,
            format!("The change {} waits for approval", change.name),
        )
        .because(format!("{}.", condition.message))
        .then_use(
            format!("review it with {STEP}"),
            [Means::command(format!("plan {name} --diff -n {namespace}"))],
        );
        Problem::from(&problem)
    });
    let own = status.problems.iter().filter(|it| Code::named(&it.code).needs_operator()).cloned();
    notifications.problems = waiting.into_iter().chain(own).take(32).collect();
    Some(notifications)
}
