//! Does this node's part of its maintenance: asks Ceph, keeps `noout` on its OSDs, and tells HA.

use std::collections::BTreeSet;
use std::time::Duration;

use pvecm_core::pve::ha::Evacuation;
use pvecm_crds::limited;
use pvecm_crds::maintenance::{CephReport, CephTask, MaintenanceAnswer, MaintenanceTask};
use tokio::time::Instant;

use crate::components::env::Env;
use crate::host::ceph::noout::{self, Goal};
use crate::host::ceph::query::{self, CephError};
use crate::host::job::Job;
use crate::host::maintenance::{obstacles, orders};
use crate::kinds::ha_rules;
use crate::ports::{Host, Source};

/// The pause between two rounds while the operator waits for an answer, the same with Ceph, and otherwise.
const INTERVAL: Duration = Duration::from_millis(500);
const CEPH_INTERVAL: Duration = Duration::from_secs(3);
const IDLE_INTERVAL: Duration = Duration::from_secs(10);
/// An OSD that is still down after this time has failed, and Ceph should replace it.
const OSD_STARTS_WITHIN: Duration = Duration::from_mins(15);
/// A server that stays silent for this long will not end the maintenance.
pub(super) const SERVER_RETURNS_WITHIN: Duration = Duration::from_hours(1);

/// What the operator wants from this node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Request {
    /// The agent has received its PveHost. The other fields say nothing without it.
    is_known: bool,
    is_paused: bool,
    task: Option<MaintenanceTask>,
    ceph: Option<CephTask>,
}

impl Request {
    fn of(env: &Env) -> Self {
        let claim = env.api.cluster();
        Self {
            is_known: env.api.host().is_some() || !env.api.has_server(),
            is_paused: env.api.host().is_some_and(|it| it.spec.paused),
            task: claim.and_then(|claim| claim.maintenance),
            ceph: claim.and_then(|claim| claim.maintenance_ceph),
        }
    }

    const fn is_active(self) -> bool {
        self.task.is_some() || self.ceph.is_some()
    }

    const fn is_return(self) -> bool {
        matches!(self.task, Some(MaintenanceTask::Return | MaintenanceTask::ReturnToHa))
    }

    fn sets_noout(self) -> bool {
        self.ceph.is_some_and(|ceph| ceph.sets_noout)
    }

    /// `age` is the time since the request changed or the agent started.
    fn goal(self, age: Duration) -> Goal {
        if !self.is_known && age < SERVER_RETURNS_WITHIN {
            Goal::ClearAfterBoot
        } else if !self.sets_noout() || self.is_return() && age >= OSD_STARTS_WITHIN {
            Goal::Clear
        } else if self.is_return() {
            Goal::ClearWhenUp
        } else if self.is_paused {
            Goal::Keep
        } else {
            Goal::Set
        }
    }
}

/// The result of one round.
#[derive(Debug)]
struct Round {
    request: Request,
    answer: Option<MaintenanceAnswer>,
    ceph: Option<CephReport>,
    running_guests: Option<BTreeSet<u32>>,
    ended: Option<Instant>,
}

/// The last round and the next one. Rounds are jobs, because `ceph` can hang.
#[derive(Debug, Default)]
pub(super) struct MaintenanceWork {
    last: Option<Round>,
    job: Job<Round>,
    /// The present request, and when it arrived.
    request: Option<(Request, Instant)>,
    has_flags: bool,
}

impl MaintenanceWork {
    /// Returns the running guests when a round has ended. The operator records them with the answer, so
    /// they must not be older than that.
    pub fn update(&mut self, env: &Env) -> Option<BTreeSet<u32>> {
        let request = Request::of(env);
        let finished = self.job.collect();
        if finished.is_some() || self.request.is_none() {
            self.has_flags = noout::may_be_set(&env.host);
        }
        if let Some(round) = finished {
            self.last = Some(Round { ended: Some(Instant::now()), ..round });
        }
        self.last.take_if(|last| last.request.task != request.task);
        self.request.take_if(|(known, _)| *known != request);
        let (_, arrived) = *self.request.get_or_insert_with(|| (request, Instant::now()));
        let pause = match request.task {
            Some(_) if self.last.as_ref().is_some_and(|last| last.ceph.is_some()) => CEPH_INTERVAL,
            Some(_) => INTERVAL,
            None => IDLE_INTERVAL,
        };
        let is_current = self.last.as_ref().is_some_and(|last| {
            last.request == request && last.ended.is_some_and(|at| at.elapsed() < pause)
        });
        if (request.is_active() || self.has_flags) && !is_current && !self.job.is_running() {
            let goal = request.goal(arrived.elapsed());
            self.job.start(&env.host, round(env.host.clone(), request, goal));
        }
        self.last.as_mut()?.running_guests.take()
    }

    pub fn answer(&self) -> Option<MaintenanceAnswer> {
        self.last.as_ref()?.answer.clone()
    }

    pub fn ceph(&self) -> Option<CephReport> {
        self.request.filter(|(request, _)| request.is_active())?;
        self.last.as_ref()?.ceph.clone()
    }

    pub async fn ended(&self) {
        self.job.ended().await;
    }
}

/// Ceph is asked last, because the administrator may overrule its objection.
async fn round(host: Host, request: Request, goal: Goal) -> Round {
    let mut own = prepare(&host, request).await;
    let is_ready = own.is_none();
    if is_ready && let Some(task) = request.task {
        own = tell_ha(&host, task);
    }
    let is_listed = request.ceph.is_some_and(|ceph| ceph.lists_daemons);
    let has_ceph = is_listed || !query::own_daemons(&host).is_empty();
    let mut ceph = None;
    if own.is_none() && request.is_active() && has_ceph {
        let mut report = CephReport::default();
        let failure = ask_ceph(&host, request, goal, &mut report).await.err();
        report.objection = failure.map(|error| limited(&error.to_string()));
        ceph = Some(report);
    } else if goal != Goal::Set {
        clear_noout(&host, goal);
    }
    let answer = request.task.map(|task| {
        // A node that is back holds back no change, whatever Ceph says.
        let objection = ceph.as_ref().filter(|_| !request.is_return());
        let objection = objection.and_then(|report| report.objection.as_deref());
        let mut answer = MaintenanceAnswer::new(task, own.as_deref().or(objection));
        answer.ceph_objects = answer.obstacle.is_some().then_some(objection.is_some());
        answer.awaits_ha = request.is_return() && is_ready && own.is_some();
        answer
    });
    Round { request, answer, ceph, running_guests: host.guests.running_guests(), ended: None }
}

fn clear_noout(host: &Host, goal: Goal) {
    if let Err(error) = noout::apply(host, goal) {
        tracing::warn!(%error, "cannot clear Ceph's flag noout yet");
    }
}

/// Returns what keeps the node from its task, apart from HA's daemons and Ceph.
async fn prepare(host: &Host, request: Request) -> Option<String> {
    if let Some(why) = obstacle(host, request.task?, request.is_paused) {
        return Some(why);
    }
    if !request.is_return() {
        return None;
    }
    // A node whose removal was given up gets its rules back before its guests.
    if request.is_paused {
        let why =
            format!("{} is paused, so its agent restores no HA rule", host.machine.hostname());
        return ha_rules::are_saved(host).then_some(why);
    }
    let error = ha_rules::restore(host).await.err()?;
    Some(format!("{} cannot restore the HA rules that name it: {error:#}", host.machine.hostname()))
}

/// The daemons are reported only with their flags in order, so no maintenance ends with a flag left.
async fn ask_ceph(
    host: &Host,
    request: Request,
    goal: Goal,
    report: &mut CephReport,
) -> Result<(), CephError> {
    let daemons = request.task.map(|_| query::daemons_up(host)).transpose()?;
    let flagged = noout::apply(host, goal)?;
    report.daemons = daemons.map(|up| up.into_iter().take(4096).collect());
    report.noout_osds = request.sets_noout().then(|| flagged.into_iter().take(256).collect());
    if goal == Goal::Keep {
        return Err(CephError::Paused(host.machine.hostname()));
    }
    if request.is_return() { Ok(()) } else { query::check_stop(host).await }
}

/// What keeps a task from being done, apart from HA and Ceph.
fn obstacle(host: &Host, task: MaintenanceTask, is_paused: bool) -> Option<String> {
    let name = host.machine.hostname();
    match task {
        MaintenanceTask::Evacuate | MaintenanceTask::ReturnToHa if is_paused => {
            Some(format!("{name} is paused, so its agent gives HA no command"))
        }
        MaintenanceTask::Check => {
            obstacles::pending_network(host).or_else(|| obstacles::busy(host))
        }
        MaintenanceTask::Evacuate => None,
        // An order to reboot ends only after the shutdown has begun.
        MaintenanceTask::Return | MaintenanceTask::ReturnToHa => {
            orders::unfinished(host).or_else(|| obstacles::installation(host)).or_else(|| {
                let is_in_transition = host.inspector.is_in_transition();
                is_in_transition.then(|| format!("{name} is starting or shutting down"))
            })
        }
    }
}

fn tell_ha(host: &Host, task: MaintenanceTask) -> Option<String> {
    let is_on = match task {
        MaintenanceTask::Evacuate => true,
        MaintenanceTask::ReturnToHa => false,
        MaintenanceTask::Check | MaintenanceTask::Return => return None,
    };
    let name = host.machine.hostname();
    match host.ask(Source::Pmxcfs, |host| host.ha.files().evacuation()) {
        Ok(Some(now)) => set_ha_mode(host, &name, &now, is_on),
        Ok(None) | Err(_) => Some(format!("{name} cannot read the state of HA")),
    }
}

/// The LRM reports the mode before the node is empty, so this waits for the resources themselves.
fn set_ha_mode(host: &Host, name: &str, now: &Evacuation, is_on: bool) -> Option<String> {
    if now.is_requested != is_on
        && (now.has_resources || !is_on)
        && let Err(error) = host.ha.set_maintenance(name, is_on)
    {
        return Some(error.to_string());
    }
    if is_on {
        return now.remaining.first().map(|id| format!("HA has not moved {id} off {name} yet"));
    }
    // The next node must not be emptied while this one cannot take guests, or its own are on their way.
    (now.has_resources && now.is_unsettled).then(|| {
        format!("HA is still ending its maintenance mode, or moving guests back to {name}")
    })
}

#[cfg(test)]
mod tests {
    use pvecm_core::pve::ha::HaFiles;

    use super::*;
    use crate::testing::FakeHost;

    #[test]
    fn a_paused_host_gives_ha_no_command() {
        for task in [MaintenanceTask::Evacuate, MaintenanceTask::ReturnToHa] {
            assert!(obstacle(&FakeHost::fresh().host(), task, true).unwrap().contains("is paused"));
        }
    }

    fn request(task: Option<MaintenanceTask>) -> Request {
        let ceph = CephTask { sets_noout: true, ..CephTask::default() };
        Request { is_known: true, is_paused: false, task, ceph: Some(ceph) }
    }

    #[test]
    fn no_flag_is_kept_forever_for_a_failed_osd_or_a_silent_server() {
        let goals =
            |request: Request| [0, 15, 60].map(|age| request.goal(Duration::from_mins(age)));
        assert_eq!(goals(request(None)), [Goal::Set; 3]);
        assert_eq!(goals(Request { ceph: None, ..request(None) }), [Goal::Clear; 3]);
        let returns = request(Some(MaintenanceTask::Return));
        assert_eq!(goals(returns), [Goal::ClearWhenUp, Goal::Clear, Goal::Clear]);
        let silent = Request::default();
        assert_eq!(goals(silent), [Goal::ClearAfterBoot, Goal::ClearAfterBoot, Goal::Clear]);
    }

    #[tokio::test]
    async fn a_hanging_ceph_keeps_a_node_up_and_reports_no_daemon_while_a_flag_may_be_left() {
        let fake = FakeHost::fresh();
        fake.start_osd();
        fake.world().ceph.hangs_at = Some("ok-to-stop");
        let check = round(fake.host(), request(Some(MaintenanceTask::Check)), Goal::Set).await;
        assert!(check.answer.unwrap().is_ceph_objection());
        fake.world().ceph.hangs_at = Some("unset-group");
        let returns = request(Some(MaintenanceTask::Return));
        let back = round(fake.host(), returns, Goal::ClearWhenUp).await;
        assert_eq!((back.answer.unwrap().obstacle, back.ceph.unwrap().daemons), (None, None));
    }

    #[test]
    fn ha_is_told_once_and_its_guests_are_awaited() {
        let fake = FakeHost::fresh();
        let step = |manager: &str, commands: &str, is_on| {
            let manager_status = Some(manager.to_owned());
            let crm_commands = Some(commands.to_owned());
            let files = HaFiles {
                manager_status,
                crm_commands,
                node: "n1".to_owned(),
                ..HaFiles::default()
            };
            set_ha_mode(&fake.host(), "n1", &files.evacuation().unwrap(), is_on)
        };
        let here = r#"{"service_status": {"vm:100": {"node": "n1", "state": "started"}}}"#;
        let moved = r#"{"service_status": {"vm:100": {"node": "n2", "state": "started"}}, "node_request": {"n1": {"maintenance": 1}}}"#;
        assert_eq!(step("{}", "", true), None);
        assert_eq!(step(here, "", true).unwrap(), "HA has not moved vm:100 off n1 yet");
        assert!(step(here, "enable-node-maintenance n1\n", true).is_some());
        assert_eq!(
            [step(moved, "", true), step(moved, "", false), step(here, "", false)],
            [None, None, None]
        );
        assert_eq!(fake.world().health.maintenance_commands, ["enable n1", "disable n1"]);
        let in_mode = r#"{"service_status": {"vm:100": {"node": "n2", "state": "started"}}, "node_status": {"n1": "maintenance"}}"#;
        let returning =
            r#"{"service_status": {"vm:100": {"node": "n2", "target": "n1", "state": "migrate"}}}"#;
        for manager in [in_mode, returning] {
            assert!(step(manager, "", false).unwrap().contains("back to n1"), "{manager}");
        }
    }
}
