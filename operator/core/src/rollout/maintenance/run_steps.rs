//! The next state of a run.

use std::collections::BTreeSet;

use super::orders::{Action, Findings, Order, OrderState};
use super::permission::{MaintenanceState, Permission};
use super::permit::Judge;
use super::preflight::packages;
use super::run::{Run, RunKind, RunState, Step};
use crate::situation::problem::listed;

/// The hosts may report the failure of an order before they report that it was not needed.
const STUCK_FOR_SECS: i64 = 15;
/// pvescheduler has started a job this long after its time.
const JOB_STARTS_WITHIN_SECS: i64 = 75;
/// HA begins to move a guest back within this time, unless a rule prefers another node.
const HA_RETURNS_WITHIN_SECS: i64 = 25;

const MOST_LINES: usize = 256;

/// Why a step has not ended.
enum Halt {
    Wait(String),
    /// A wait for a known time, which the timeout does not end.
    Sleep(String),
    Stop(String),
}

impl Judge<'_> {
    /// The run for the next status.
    pub fn next_run(&self) -> Option<Run> {
        let mut run = match self.requested_run() {
            Some(run) => run,
            None => self.continued_run(self.maintenance.run.clone()?),
        };
        run.orders = self.orders(&run);
        run.report.truncate(MOST_LINES);
        run.report.iter_mut().for_each(|line| *line = shortened(line));
        Some(run)
    }

    fn continued_run(&self, run: Run) -> Run {
        let inputs = &self.maintenance.inputs;
        let used = |run: Run| Run { token: run.token + 1, since_seconds: self.now_secs, ..run };
        // Before its approval, only a run of the spec is announced.
        let is_reverted = run.is_announced && inputs.of_spec.as_ref() != Some(&run.request);
        match run.state {
            RunState::Refused | RunState::Aborted | RunState::Done => run,
            _ if inputs.abort == Some(run.token) => aborted(used(run)),
            RunState::WaitingForApproval if is_reverted => aborted(used(run)),
            RunState::WaitingForApproval if inputs.resume == Some(run.token) => {
                let state = RunState::Running;
                let message = "it was approved".to_owned();
                Run { state, message, report: Vec::new(), is_announced: true, ..used(run) }
            }
            RunState::Stopped if inputs.resume == Some(run.token) => {
                Run { state: RunState::Running, message: "it was resumed".to_owned(), ..used(run) }
            }
            RunState::WaitingForApproval | RunState::Stopped => run,
            RunState::Checking => self.check_run(run),
            // This comes before any progress, so that a server from a backup reboots no node.
            RunState::Running if self.now_secs - run.since_seconds >= run.timeout_secs() => {
                let why = format!("no progress for {} s: {}", run.timeout_secs(), run.message);
                self.stopped(run, &why)
            }
            RunState::Running => self.advanced(run),
        }
    }

    fn advanced(&self, mut run: Run) -> Run {
        let idle_secs = self.now_secs - run.since_seconds;
        let (message, is_busy) = match self.take_step(&mut run, idle_secs) {
            Ok(()) => (run.doing(), true),
            Err(Halt::Stop(why)) => return self.stopped(run, &why),
            Err(Halt::Sleep(why)) => (why, true),
            Err(Halt::Wait(why)) => (why, self.is_busy(&run)),
        };
        let message = shortened(&message);
        if message != run.message || is_busy && idle_secs >= run.timeout_secs() / 3 {
            run.since_seconds = self.now_secs;
        }
        Run { message, ..run }
    }

    /// A node whose guests have not all left gets them back, so nothing is left half done.
    fn stopped(&self, run: Run, why: &str) -> Run {
        let step = if run.step == Step::Empty { Step::Check } else { run.step };
        let message = shortened(why);
        Run { state: RunState::Stopped, step, message, since_seconds: self.now_secs, ..run }
    }

    /// Whether an order runs anywhere, or a task on the present node.
    fn is_busy(&self, run: &Run) -> bool {
        self.maintenance.nodes.iter().any(|(name, facts)| {
            let is_present = run.remaining.first() == Some(name);
            facts.work.as_ref().is_some_and(|work| {
                let waits = work.results.iter().any(|it| it.state == OrderState::Waiting);
                work.is_working || work.busy.is_some() && (is_present || waits)
            })
        })
    }

    fn take_step(&self, run: &mut Run, idle_secs: i64) -> Result<(), Halt> {
        let node = run.remaining.first().cloned().unwrap_or_default();
        match run.step {
            Step::Download => self.download(run)?,
            Step::Check => self.await_turn(run, &node, idle_secs)?,
            Step::Empty => {
                self.require_permission(run, &node, idle_secs)?;
                let before = self.maintenance.comeback.before.iter().flat_map(|it| &it.guests);
                run.guests = before.copied().collect();
                match run.request.kind {
                    RunKind::Upgrade => run.step = Step::Install,
                    RunKind::Reboot => self.begin_reboot(run, &node)?,
                }
            }
            Step::Install => self.install(run, &node)?,
            Step::Reboot => self.await_boot(run, &node)?,
            Step::Return => self.await_guests(run, &node, idle_secs)?,
        }
        Ok(())
    }

    /// The approval may be days younger than the plan, so the nodes are judged again.
    fn download(&self, run: &mut Run) -> Result<(), Halt> {
        for order in self.orders(run) {
            self.outcome(run, &order)?;
        }
        let found = self.preflight(&run.request, &run.remaining, Some(&run.stopped_guests));
        match found.map_err(|it| Halt::Wait(it.0))?.obstacles {
            obstacles if obstacles.is_empty() => run.step = Step::Check,
            obstacles => (run.state, run.report) = (RunState::Refused, obstacles),
        }
        Ok(())
    }

    /// A backup job skips a guest that is on another node, or on its way there.
    fn await_turn(&self, run: &mut Run, node: &str, idle_secs: i64) -> Result<(), Halt> {
        if let Some(held) = &self.maintenance.permission {
            return Err(held_up(run, held, idle_secs));
        }
        let findings = self.outcome(run, &run.order(node, Action::Check))?;
        let started = findings.backup_due_seconds.map(|due| due + JOB_STARTS_WITHIN_SECS);
        if started.is_some_and(|started| self.now_secs < started) {
            return Err(Halt::Sleep(format!("{node}: waiting for a backup job that is due")));
        }
        run.step = Step::Empty;
        Ok(())
    }

    fn require_permission(&self, run: &Run, node: &str, idle_secs: i64) -> Result<(), Halt> {
        match &self.maintenance.permission {
            Some(held) if is_free(held, node) => Ok(()),
            Some(held) => Err(held_up(run, held, idle_secs)),
            None => Err(Halt::Wait(run.doing())),
        }
    }

    fn install(&self, run: &mut Run, node: &str) -> Result<(), Halt> {
        let order = run.order(node, Action::Install);
        let result = self.maintenance.work_of(node).and_then(|work| work.result(&order));
        let kept = result.and_then(|it| it.findings.as_ref()).map(|it| &it.kept_files);
        let kept = kept.filter(|files| !files.is_empty());
        let kept = kept.map(|files| format!("{node}: kept the edited {}", listed(files)));
        run.report.extend(kept.filter(|line| !run.report.contains(line)));
        let findings = self.outcome(run, &order)?;
        if findings.needs_reboot {
            self.begin_reboot(run, node)?;
        } else {
            run.step = Step::Return;
        }
        if findings.packages > 0 {
            run.report.push(format!("{node}: installed {}", packages(findings.packages)));
        }
        Ok(())
    }

    fn begin_reboot(&self, run: &mut Run, node: &str) -> Result<(), Halt> {
        let unknown = || Halt::Wait(format!("{node}: its agent reports no boot ID"));
        run.boot_id = Some(self.boot_id(node).ok_or_else(unknown)?.to_owned());
        run.step = Step::Reboot;
        Ok(())
    }

    fn boot_id(&self, node: &str) -> Option<&str> {
        self.maintenance.nodes.get(node)?.boot_id.as_deref()
    }

    fn await_boot(&self, run: &mut Run, node: &str) -> Result<(), Halt> {
        let is_online = self.standing.member(node).is_some_and(|it| it.is_online);
        match self.boot_id(node) {
            Some(id) if run.boot_id.as_deref() != Some(id) => {
                run.report.push(format!("{node}: rebooted"));
                (run.step, run.boot_id) = (Step::Return, None);
                Ok(())
            }
            Some(_) if is_online => {
                let held = self.maintenance.permission.as_ref();
                if let Some(held) = held.filter(|it| !is_free(it, node)) {
                    return Err(held_up(run, held, 0));
                }
                self.outcome(run, &run.order(node, Action::Reboot))?;
                Err(Halt::Wait(run.doing()))
            }
            Some(_) | None => {
                let held = self.maintenance.permission.iter();
                let down: BTreeSet<u32> = held.flat_map(|it| it.guests.staying()).collect();
                let guests = if down.is_empty() {
                    "its guests run on the other nodes".to_owned()
                } else {
                    format!("its guests run on the other nodes, except {}", self.named(&down))
                };
                Err(Halt::Wait(format!("waiting for {node} to boot, while {guests}")))
            }
        }
    }

    fn named(&self, guests: &BTreeSet<u32>) -> String {
        self.maintenance.comeback.table.named(guests)
    }

    fn await_guests(&self, run: &mut Run, node: &str, idle_secs: i64) -> Result<(), Halt> {
        if let Some(held) = self.maintenance.permission.as_ref().filter(|it| it.node == node) {
            return Err(held_up(run, held, idle_secs));
        }
        let mut before: BTreeSet<u32> = run.guests.iter().copied().collect();
        let away = match self.maintenance.comeback.running_on(node) {
            Some(at_home) => &before - at_home,
            None if before.is_empty() => BTreeSet::new(),
            None if run.is_aborted => {
                run.report.push(format!("{node}: it is not known which guests it runs"));
                before.clear();
                BTreeSet::new()
            }
            None => return Err(Halt::Wait(format!("{node}: its agent reports no guests"))),
        };
        if !away.is_empty() {
            let waiting = format!("{node}: waiting for {}", self.named(&away));
            if run.message != waiting || idle_secs < HA_RETURNS_WITHIN_SECS {
                return Err(Halt::Wait(waiting));
            }
            run.report.push(format!("{node}: no longer runs {}", self.named(&away)));
        } else if !before.is_empty() {
            run.report.push(format!("{node}: runs {} as before", self.named(&before)));
        }
        run.guests.clear();
        if run.boot_id.take().is_some_and(|old| self.boot_id(node).is_some_and(|now| now != old)) {
            run.report.push(format!("{node}: rebooted"));
        }
        if run.is_aborted {
            run.report.push(format!("not completed: {}", listed(&run.remaining)));
            run.state = RunState::Aborted;
        } else {
            run.remaining.retain(|it| it != node);
            run.step = Step::Check;
        }
        if run.remaining.is_empty() {
            run.state = RunState::Done;
        }
        Ok(())
    }

    fn outcome(&self, run: &Run, order: &Order) -> Result<Findings, Halt> {
        let result = self.maintenance.work_of(&order.node).and_then(|work| work.result(order));
        let unanswered = || Halt::Wait(format!("the agent of {} has not answered", order.node));
        let result = result.ok_or_else(unanswered)?;
        match result.state {
            OrderState::Done => Ok(result.findings.clone().unwrap_or_default()),
            OrderState::Failed => Err(Halt::Stop(result.message.clone())),
            OrderState::Waiting if !result.message.is_empty() => {
                Err(Halt::Wait(result.message.clone()))
            }
            OrderState::Waiting | OrderState::Running => Err(Halt::Wait(run.doing())),
        }
    }

    /// An upgrade and a reboot are ordered only while the node has the permission. The upgrade's own lock
    /// of dpkg is an objection, so that order does not depend on the permission's message.
    fn orders(&self, run: &Run) -> Vec<Order> {
        let held = self.maintenance.permission.as_ref();
        let Some(node) = run.remaining.first() else { return Vec::new() };
        let granted = held.filter(|it| it.node == *node && it.state == MaintenanceState::Granted);
        let is_idle = self.maintenance.work_of(node).is_some_and(|work| work.busy.is_none());
        match (run.state, run.step, granted) {
            (RunState::Checking, ..) => run.check_orders(),
            (RunState::Running, Step::Download, _) if run.request.kind == RunKind::Upgrade => {
                run.remaining.iter().map(|node| run.order(node, Action::Download)).collect()
            }
            (RunState::Running, Step::Check, _) if held.is_none() => {
                vec![run.order(node, Action::Check)]
            }
            (RunState::Running, Step::Install, Some(_)) => vec![run.order(node, Action::Install)],
            (RunState::Running, Step::Reboot, Some(held)) if is_free(held, node) && is_idle => {
                let guests = held.guests.staying().into_iter().collect();
                let boot_id = run.boot_id.clone();
                vec![Order { guests, boot_id, ..run.order(node, Action::Reboot) }]
            }
            _ => Vec::new(),
        }
    }
}

impl Run {
    /// What the present step does.
    fn doing(&self) -> String {
        let node = self.remaining.first().filter(|_| !self.has_ended());
        let Some(node) = node else { return String::new() };
        match self.step {
            Step::Download => "downloading the packages".to_owned(),
            Step::Check => format!("{node}: checking"),
            Step::Empty => format!("{node}: moving its guests away"),
            Step::Install => format!("{node}: installing the packages"),
            Step::Reboot => format!("{node}: rebooting"),
            Step::Return => format!("{node}: bringing its guests home"),
        }
    }
}

/// A message that the API server would refuse or shorten would look like progress in each reconcile.
fn shortened(text: &str) -> String {
    text.chars().take(1024).collect()
}

fn aborted(mut run: Run) -> Run {
    if !run.is_under_way() {
        return Run { state: RunState::Aborted, report: Vec::new(), is_announced: false, ..run };
    }
    if run.state == RunState::Stopped {
        run.report.push(format!("it had stopped: {}", run.message));
    }
    let run = Run { state: RunState::Running, step: Step::Return, is_aborted: true, ..run };
    Run { message: run.doing(), ..run }
}

/// Whether the node has the permission, and would get it again.
fn is_free(held: &Permission, node: &str) -> bool {
    held.node == node && held.state == MaintenanceState::Granted && held.message.is_empty()
}

fn held_up(run: &Run, held: &Permission, idle_secs: i64) -> Halt {
    let why = match held.message.as_str() {
        "" if run.step == Step::Check => format!("{} is in maintenance", held.node),
        "" => run.doing(),
        why if why.contains(&held.node) => why.to_owned(),
        why => format!("{}: {why}", held.node),
    };
    let has_lasted = run.message == shortened(&why) && idle_secs >= STUCK_FOR_SECS;
    if held.is_stuck && has_lasted { Halt::Stop(why) } else { Halt::Wait(why) }
}
