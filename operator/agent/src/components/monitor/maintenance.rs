//! Answers the operator's task for this node's maintenance: asks Ceph, and tells HA.

use std::time::Duration;

use pvecm_core::pve::ha::Evacuation;
use pvecm_crds::maintenance::{CEPH_OBJECTS, MaintenanceAnswer, MaintenanceTask};
use tokio::time::Instant;

use crate::components::env::Env;
use crate::host::job::Job;
use crate::ports::{Host, Source};

const INTERVAL: Duration = Duration::from_secs(3);

/// The last answer and the next one.
#[derive(Debug, Default)]
pub(super) struct MaintenanceWork {
    answer: Option<MaintenanceAnswer>,
    job: Job<MaintenanceAnswer>,
    started: Option<Instant>,
}

impl MaintenanceWork {
    pub fn update(&mut self, env: &Env) {
        let task = env.api.cluster().and_then(|claim| claim.maintenance);
        self.answer =
            self.job.collect().or_else(|| self.answer.take()).filter(|it| Some(it.task) == task);
        let is_due =
            self.answer.is_none() || self.started.is_none_or(|at| at.elapsed() >= INTERVAL);
        let Some(task) = task.filter(|_| is_due && !self.job.is_running()) else { return };
        self.started = Some(Instant::now());
        let host = env.host.clone();
        let is_paused = env.api.host().is_some_and(|it| it.spec.paused);
        self.job.start(&env.host, async move { answer(&host, task, is_paused) });
    }

    pub fn answer(&self) -> Option<MaintenanceAnswer> {
        self.answer.clone()
    }

    pub async fn ended(&self) {
        self.job.ended().await;
    }
}

/// Ceph is asked last, because the administrator may overrule its objection.
fn answer(host: &Host, task: MaintenanceTask, is_paused: bool) -> MaintenanceAnswer {
    let own = obstacle(host, task, is_paused);
    let goes_down = matches!(task, MaintenanceTask::Check | MaintenanceTask::Evacuate);
    let objection =
        if own.is_none() && goes_down { ceph(host, &host.machine.hostname()) } else { None };
    let mut answer = MaintenanceAnswer::new(task, own.as_deref().or(objection.as_deref()));
    answer.ceph_objects = answer.obstacle.is_some().then_some(objection.is_some());
    answer
}

fn obstacle(host: &Host, task: MaintenanceTask, is_paused: bool) -> Option<String> {
    let name = host.machine.hostname();
    let tell_ha = |is_on| match host.ask(Source::Pmxcfs, |host| host.ha.files().evacuation()) {
        Ok(Some(now)) => set_ha_mode(host, &name, &now, is_on),
        Ok(None) | Err(_) => Some(format!("{name} cannot read the state of HA")),
    };
    let transition = || {
        host.inspector.is_in_transition().then(|| format!("{name} is starting or shutting down"))
    };
    match task {
        MaintenanceTask::Evacuate | MaintenanceTask::ReturnToHa if is_paused => {
            Some(format!("{name} is paused, so its agent gives HA no command"))
        }
        MaintenanceTask::Check => None,
        MaintenanceTask::Evacuate => tell_ha(true),
        MaintenanceTask::Return => transition(),
        MaintenanceTask::ReturnToHa => transition().or_else(|| tell_ha(false)),
        _ => Some(format!("the agent of {name} is too old")),
    }
}

/// A manager has no such check.
fn ceph(host: &Host, name: &str) -> Option<String> {
    let services = host.machine.ceph_services();
    ["mon", "osd", "mds"].into_iter().find_map(|kind| {
        let ids: Vec<&str> =
            services.iter().filter_map(|it| it.strip_prefix(kind)?.strip_prefix('.')).collect();
        ids.first()?;
        let why = host.inspector.ceph_objection(kind, &ids)?;
        Some(format!("{CEPH_OBJECTS} {kind} {} of {name}: {why}", ids.join(", ")))
    })
}

/// The LRM reports the mode before the node is empty, so this waits for the resources themselves.
fn set_ha_mode(host: &Host, name: &str, now: &Evacuation, is_on: bool) -> Option<String> {
    if now.is_requested != is_on
        && (now.has_resources || !is_on)
        && let Err(error) = host.ha.set_maintenance(name, is_on)
    {
        return Some(error.to_string());
    }
    now.remaining
        .first()
        .filter(|_| is_on)
        .map(|id| format!("HA has not moved {id} off {name} yet"))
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
    }
}
