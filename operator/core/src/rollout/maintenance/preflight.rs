//! Checks all nodes of a run before the first one is touched, and makes its plan.

use std::collections::BTreeSet;

use super::harm::is_ha_active;
use super::orders::{Action, Findings, Order, OrderState};
use super::permit::{Hold, Judge, UNDECIDED};
use super::placement::Placer;
use super::run::{Run, RunKind, RunRequest, RunState, Step};

/// An agent that knows orders has received one within this time.
const ANSWERS_WITHIN_SECS: i64 = 60;

/// The report without which no plan can be made.
#[derive(Debug)]
pub(super) struct Outstanding(pub String);

/// What a node has answered to its check.
enum Verdict {
    Passed(Findings),
    Obstacle(String),
}

/// What the checks of the nodes have found.
#[derive(Debug, Default)]
pub(super) struct Preflight {
    pub obstacles: Vec<String>,
    pub lines: Vec<String>,
    pub stopped_guests: BTreeSet<u32>,
}

impl Judge<'_> {
    /// The run for a request that has not had one.
    pub(super) fn requested_run(&self) -> Option<Run> {
        let stored = self.maintenance.run.as_ref();
        let inputs = &self.maintenance.inputs;
        let (spec, annotation) =
            stored.map_or((0, 0), |it| (it.spec_generation, it.annotation_generation));
        let of_spec = inputs.of_spec.as_ref().filter(|it| it.generation > spec);
        let of_annotation = inputs.of_annotation.as_ref().filter(|it| it.generation > annotation);
        // The spec's request does not replace a plan that an administrator may be reading.
        let of_spec =
            of_spec.filter(|_| of_annotation.is_none() && stored.is_none_or(Run::has_ended));
        let request =
            of_annotation.or(of_spec).filter(|_| !stored.is_some_and(Run::is_under_way))?;
        Some(Run {
            request: request.clone(),
            state: RunState::Checking,
            step: Step::Download,
            message: "the agents have not answered yet".to_owned(),
            token: self.now_secs.max(stored.map_or(0, |it| it.token + 1)),
            since_seconds: self.now_secs,
            remaining: self.nodes_in_order(request),
            report: Vec::new(),
            stopped_guests: Vec::new(),
            guests: Vec::new(),
            boot_id: None,
            orders: Vec::new(),
            is_aborted: false,
            is_announced: of_spec.is_some(),
            spec_generation: of_spec.map_or(spec, |it| it.generation),
            annotation_generation: of_annotation.map_or(annotation, |it| it.generation),
        })
    }

    /// Older nodes come first, because a guest cannot always migrate to one. Among the others, the
    /// server's node comes last, so that a kernel that does not boot is noticed and reported.
    fn nodes_in_order(&self, request: &RunRequest) -> Vec<String> {
        if !request.nodes.is_empty() {
            let mut seen = BTreeSet::new();
            return request.nodes.iter().filter(|node| seen.insert(*node)).cloned().collect();
        }
        let present =
            self.standing.members.iter().filter(|it| it.is_online || !it.is_declared_absent);
        let mut nodes: Vec<String> = present.map(|it| it.name.clone()).collect();
        nodes.sort_by_key(|it| {
            self.maintenance.nodes.get(it).map(|it| (&it.version, it.runs_server))
        });
        nodes
    }

    /// Makes the plan, or refuses the run, once every node has answered.
    pub(super) fn check_run(&self, mut run: Run) -> Run {
        let waited = self.now_secs - run.since_seconds;
        let found = match self.plan(&mut run, waited) {
            Ok(found) => found,
            Err(Outstanding(message)) if waited < run.timeout_secs() => {
                return Run { message, ..run };
            }
            Err(Outstanding(message)) => {
                Preflight { obstacles: vec![message], ..Preflight::default() }
            }
        };
        let (state, report) = match (found.obstacles.is_empty(), run.remaining.is_empty()) {
            (false, _) => (RunState::Refused, found.obstacles),
            (true, true) => (RunState::Done, found.lines),
            (true, false) => (RunState::WaitingForApproval, found.lines),
        };
        let stopped_guests = found.stopped_guests.into_iter().collect();
        let message = String::new();
        let since_seconds = self.now_secs;
        Run { state, message, since_seconds, report, stopped_guests, ..run }
    }

    /// Takes the nodes without work out of the run.
    fn plan(&self, run: &mut Run, waited: i64) -> Result<Preflight, Outstanding> {
        let mut obstacles = Vec::new();
        let mut lines = Vec::new();
        let mut due = Vec::new();
        for order in run.check_orders() {
            let node = &order.node;
            match self.verdict(&order, waited)? {
                Verdict::Passed(findings) => {
                    let (line, has_work) = work_line(run.request.kind, node, &findings);
                    lines.push(line);
                    if has_work {
                        due.push(node.clone());
                        let of_ceph =
                            findings.ceph_objection.filter(|_| !run.request.options.ignore_ceph);
                        obstacles.extend(
                            of_ceph.map(|it| format!("{it}; to go on, pass --ignore-ceph")),
                        );
                    }
                }
                Verdict::Obstacle(why) => {
                    obstacles.push(why);
                    due.push(node.clone());
                }
            }
        }
        let mut found = self.preflight(&run.request, &due, None)?;
        run.remaining = due;
        lines.append(&mut found.lines);
        obstacles.append(&mut found.obstacles);
        Ok(Preflight { obstacles, lines, ..found })
    }

    fn verdict(&self, order: &Order, waited: i64) -> Result<Verdict, Outstanding> {
        let node = &order.node;
        Ok(match self.maintenance.work_of(node).and_then(|work| work.result(order)) {
            Some(it) if it.state == OrderState::Done => {
                Verdict::Passed(it.findings.clone().unwrap_or_default())
            }
            Some(it) if it.state == OrderState::Failed => Verdict::Obstacle(it.message.clone()),
            Some(_) => return Err(Outstanding(format!("{node} is being checked"))),
            None if !self.standing.member(node).is_some_and(|it| it.is_online) => {
                Verdict::Obstacle(format!("{node} is not online in this cluster"))
            }
            None if waited < ANSWERS_WITHIN_SECS => {
                return Err(Outstanding(format!("{node} has not answered yet")));
            }
            None => Verdict::Obstacle(format!(
                "the agent of {node} does not answer; run `kubectl pvecm host upgrade` if it is outdated"
            )),
        })
    }

    /// Judges the turn of each node as if it began now.
    pub(super) fn preflight(
        &self,
        request: &RunRequest,
        nodes: &[String],
        may_stop: Option<&[u32]>,
    ) -> Result<Preflight, Outstanding> {
        let mut found = Preflight::default();
        let mut objections = BTreeSet::new();
        if self.maintenance.inputs.has_other_run {
            objections.insert(
                "a run of `maintenance each` has not ended; run `kubectl pvecm maintenance abort`"
                    .to_owned(),
            );
        }
        objections.extend(self.maintenance.permission.as_ref().map(|it| {
            format!("{} is in maintenance; run `kubectl pvecm maintenance end`", it.node)
        }));
        let options = request.options;
        for (at, node) in nodes.iter().enumerate() {
            objections
                .extend(self.objection(node, options.allow_quorum_loss).map(|it| it.to_string()));
            let placer = Placer {
                options,
                moves_ha_guests: !options.no_ha && is_ha_active(self.observed),
                may_stop,
                upgraded: if request.kind == RunKind::Upgrade { &nodes[..at] } else { &[] },
                ..self.maintenance.placer()
            };
            match self.place(placer, node, &BTreeSet::new()) {
                Ok(placement) => {
                    found.obstacles.extend(placement.obstacles());
                    found.lines.extend(placement.effects());
                    found.stopped_guests.extend(placement.stopped());
                }
                Err(Hold::Objection(why) | Hold::Lasting(why)) => found.obstacles.push(why),
                Err(Hold::Pending(why)) if objections.is_empty() => return Err(Outstanding(why)),
                Err(Hold::Pending(_)) => {}
            }
        }
        found.obstacles.splice(..0, objections);
        if found.obstacles.is_empty() && self.is_undecided() {
            return Err(Outstanding(UNDECIDED.to_owned()));
        }
        Ok(found)
    }
}

impl Run {
    pub(super) fn check_orders(&self) -> Vec<Order> {
        let action = match self.request.kind {
            RunKind::Upgrade => Action::CheckPackages,
            RunKind::Reboot => Action::Check,
        };
        self.remaining.iter().map(|node| self.order(node, action)).collect()
    }

    pub(super) fn order(&self, node: &str, action: Action) -> Order {
        Order::new(&self.token.to_string(), node, action)
    }
}

/// A node's line in the plan, and whether it needs a turn.
fn work_line(kind: RunKind, node: &str, findings: &Findings) -> (String, bool) {
    let work = match (kind, findings.packages, findings.needs_reboot) {
        (RunKind::Reboot, ..) | (RunKind::Upgrade, 0, true) => "reboot".to_owned(),
        (RunKind::Upgrade, 0, false) => return (format!("{node}: up to date"), false),
        (RunKind::Upgrade, count, true) => format!("install {}, and reboot", packages(count)),
        (RunKind::Upgrade, count, false) => {
            format!("install {}, and reboot if that is needed", packages(count))
        }
    };
    let wait = findings.backup_due_seconds.map(|_| ", after the backup job that is due");
    (format!("{node}: {work}{}", wait.unwrap_or_default()), true)
}

pub(super) fn packages(count: u32) -> String {
    if count == 1 { "1 package".to_owned() } else { format!("{count} packages") }
}
