//! Sends notifications about the problems that this host sees, also without the API server.
//!
//! The agents of a partition tell each other their findings and what was sent. The lowest node that
//! can send does so. `pvecm_core::health::notify` decides what is due.

mod test_message;

use std::time::Duration;

use pvecm_core::health::notify::{Bulletin, Journal, Message, Schedule, Settings, Situation};
use pvecm_core::health::{Code, Effect, Problem, Scope, Severity};
use pvecm_core::ids::NodeId;
use pvecm_core::node::succession::REPLACEMENT_STEPS;
use pvecm_core::reason::program::without_namespace;
use pvecm_crds::host::{NotificationTest, PveHostStatus};
use tokio::time::Instant;

use self::test_message::TestMessage;
use crate::SERVER_NAMESPACE;
use crate::components::env::Env;
use crate::components::exchange::{Exchange, Topic};
use crate::components::monitor::Monitors;
use crate::components::status::{build, own_view};
use crate::host::job::Job;
use crate::host::ledger_file::LedgerFile;
use crate::host::paths::any_answers;
use crate::ports::{Note, Notification, Source};

/// After a failure, another node gets this long to send.
const RETRY_AFTER: Duration = Duration::from_secs(60);

/// How often root's mail address is read, which the mail needs if /etc/pve does not work.
const RECIPIENT_INTERVAL: Duration = Duration::from_mins(10);

/// The operator ends the silence about a node in maintenance. It cannot if it runs on that node.
const LONGEST_SILENCE: Duration = Duration::from_mins(30);

/// One look at a host does not show these.
const FOUND_OVER_TIME: [Code; 6] = [
    Code::LinkFlaps,
    Code::LinkLossy,
    Code::LinkSlow,
    Code::Retransmits,
    Code::StatusDaemonStuck,
    Code::HaStateNotReached,
];

impl Topic for Bulletin {
    const KEY: &'static str = "health";
}

/// The state of this host's notifications.
#[derive(Debug)]
pub(crate) struct Notifications {
    /// These two are also in the ledger, but a full disk must not keep a notification from going out.
    settings: Option<Settings>,
    journal: Journal,
    schedule: Schedule,
    pub exchange: Exchange<Bulletin>,
    recipient_read_at: Option<Instant>,
    /// Its result is `None` if sending has failed.
    job: Job<Option<Journal>>,
    failed_at: Option<Instant>,
    started: Instant,
    test: TestMessage,
    diagnosis: Option<Diagnosis>,
    /// Since when the agent of the node in maintenance has been missing.
    missed_since: Option<Instant>,
}

/// The problems, with the facts in which they were found. Most turns of the agent's loop bring no new
/// fact, and the checks would be their largest cost.
#[derive(Debug)]
struct Diagnosis {
    settings: Settings,
    status: PveHostStatus,
    relayed: Vec<Problem>,
    problems: Vec<Problem>,
}

impl Diagnosis {
    fn new(env: &Env, settings: &Settings, status: PveHostStatus, relayed: Vec<Problem>) -> Self {
        let mut scope = Scope::default();
        if settings.is_managed() {
            (scope.namespace, scope.cluster) =
                (Some(settings.namespace.clone()), Some(settings.cluster.clone()));
        }
        scope.relayed = relayed;
        let problems = own_view::problems(&env.name, &env.state, status.clone(), &scope);
        let diagnosis =
            Self { settings: settings.clone(), status, relayed: scope.relayed, problems };
        if !settings.is_managed() {
            diagnosis.leave_note(env);
        }
        diagnosis
    }

    /// A message without a server refers to `doctor` on its sender, which has to list the same problems.
    fn leave_note(&self, env: &Env) {
        let lasting = self.problems.iter().filter(|it| FOUND_OVER_TIME.contains(&it.code));
        let noted: Vec<&Problem> =
            self.relayed.iter().chain(lasting).filter(|it| it.severity != Severity::Risk).collect();
        let bytes = serde_json::to_vec(&noted).unwrap_or_default();
        if let Err(error) = env.host.notes.write_note(Note::Problems, &bytes) {
            tracing::warn!(%error, "doctor will not list the problems of the other nodes");
        }
    }
}

impl Notifications {
    pub fn new(ledger_file: &LedgerFile) -> Self {
        Self {
            settings: ledger_file.ledger().notifications.clone(),
            journal: ledger_file.ledger().notified.clone(),
            schedule: Schedule::default(),
            exchange: Exchange::default(),
            recipient_read_at: None,
            job: Job::default(),
            failed_at: None,
            started: Instant::now(),
            test: TestMessage::default(),
            diagnosis: None,
            missed_since: None,
        }
    }

    /// Takes a message of another agent, if it is a bulletin.
    pub fn receive(&mut self, from: NodeId, bytes: &[u8]) {
        if let Some(bulletin) = self.exchange.receive(from, bytes) {
            self.journal.merge(&bulletin.journal);
        }
    }

    pub fn test_result(&self) -> Option<&NotificationTest> {
        self.test.result()
    }

    /// Completes when the result of a job can be collected.
    pub async fn job_ended(&self) {
        tokio::select! {
            biased;
            () = self.job.ended() => {}
            () = self.test.ended() => {}
        }
    }

    /// Sends the message that is due, if that falls to this node.
    pub fn update(
        &mut self,
        env: &Env,
        ledger_file: &mut LedgerFile,
        monitors: &Monitors,
        findings: &[Problem],
        in_stage: bool,
    ) {
        let can_read_targets = env.state.mounted && !env.silence.is_silent(Source::Pmxcfs);
        self.test.update(env, can_read_targets);
        match self.job.collect() {
            Some(Some(sent)) => self.journal.merge(&sent),
            Some(None) => self.failed_at = Some(Instant::now()),
            None => {}
        }
        if env.api.has_server() {
            self.follow_claim(env);
        } else {
            self.settings = settings_without_server(env);
        }
        self.store(ledger_file);
        if self.settings.is_none() {
            self.schedule = Schedule::default();
            return;
        }
        let may_try = self.failed_at.is_none_or(|at| at.elapsed() >= RETRY_AFTER);
        let can_send = may_try && !findings.iter().any(|it| it.code.effect() == Effect::Files);
        self.remember_recipient(env, can_read_targets);
        self.exchange.tell(
            env,
            Bulletin { findings: findings.to_vec(), can_send, journal: self.journal.clone() },
        );
        let due = self.due(env, monitors, findings, in_stage);
        let is_first = self
            .exchange
            .heard()
            .iter()
            .all(|(id, peer)| (!can_send, env.node_id()) < (!peer.can_send, Some(*id)));
        if let Some(message) = due.filter(|_| is_first && may_try && !self.job.is_running()) {
            self.send(env, message, can_read_targets);
        }
    }

    fn follow_claim(&mut self, env: &Env) {
        let Some(host) = env.api.host() else { return };
        self.settings = match env.api.cluster() {
            Some(claim) => claim.notifications.as_ref().map(|stated| Settings {
                namespace: host.metadata.namespace.clone().unwrap_or_default(),
                cluster: claim.name.clone(),
                delay_secs: stated.delay_seconds.try_into().unwrap_or_default(),
                quiet_nodes: stated.quiet_nodes.iter().cloned().collect(),
                accepted: stated.accepted.iter().map(Into::into).collect(),
            }),
            // A cluster runs on without its PveCluster.
            None => self.settings.take().filter(|it| !has_left(env, it)).map(Settings::orphaned),
        };
        if self.settings.is_none() {
            self.journal = Journal::default();
        }
        self.end_long_silence(env);
    }

    fn end_long_silence(&mut self, env: &Env) {
        let work = env.api.cluster().and_then(|claim| claim.maintenance_work.as_ref());
        let excused = work.and_then(|work| work.excused_node.as_deref());
        let nodes = env.config().into_iter().flat_map(|config| &config.nodes);
        let mut others = nodes.filter(|node| Some(node.id) != env.node_id());
        let missed = others.find(|it| {
            excused == Some(it.name.as_str()) && !self.exchange.heard().contains_key(&it.id)
        });
        self.missed_since = missed.map(|_| self.missed_since.unwrap_or_else(Instant::now));
        let is_overdue = self.missed_since.is_some_and(|since| since.elapsed() >= LONGEST_SILENCE);
        if let Some(settings) = self.settings.as_mut().filter(|_| is_overdue) {
            settings.quiet_nodes.retain(|node| excused != Some(node));
        }
    }

    fn store(&self, ledger_file: &mut LedgerFile) {
        let ledger = ledger_file.ledger();
        if ledger.notifications != self.settings || ledger.notified != self.journal {
            // The next iteration tries again.
            let _disk_is_full = ledger_file.change(|ledger| {
                (ledger.notifications, ledger.notified) =
                    (self.settings.clone(), self.journal.clone());
            });
        }
    }

    fn remember_recipient(&mut self, env: &Env, can_read: bool) {
        if can_read && self.recipient_read_at.is_none_or(|at| at.elapsed() >= RECIPIENT_INTERVAL) {
            self.recipient_read_at = Some(Instant::now());
            let _the_next_round_tries_again =
                env.host.ask(Source::Pmxcfs, |host| host.notifier.remember_recipient());
        }
    }

    fn due(
        &mut self,
        env: &Env,
        monitors: &Monitors,
        findings: &[Problem],
        in_stage: bool,
    ) -> Option<Message> {
        let settings = self.settings.as_ref().filter(|it| !has_left(env, it))?;
        let of_operator = env.api.cluster().and_then(|claim| claim.notifications.as_ref());
        let mut relayed: Vec<_> =
            of_operator.iter().flat_map(|it| &it.problems).map(Problem::from).collect();
        relayed.extend(self.exchange.heard().values().flat_map(|peer| peer.findings.clone()));
        let status = PveHostStatus {
            link_faults: monitors.link_faults(env),
            device: build::qdevice(&env.state, &*env.host.machine),
            health: Some(monitors.health(env, findings)),
            ..build::status(&env.state, &env.identity, None)
        };
        self.diagnosis
            .take_if(|it| it.settings != *settings || it.status != status || it.relayed != relayed);
        let Diagnosis { problems, .. } =
            self.diagnosis.get_or_insert_with(|| Diagnosis::new(env, settings, status, relayed));
        let nodes = env.config().iter().flat_map(|config| &config.nodes).collect::<Vec<_>>();
        let peers = nodes
            .iter()
            .filter(|node| self.exchange.heard().contains_key(&node.id))
            .map(|node| node.name.to_string());
        let situation = Situation {
            settings,
            node: &env.state.hostname,
            problems,
            lacks_quorum: env.state.corosync.is_some() && !env.state.quorate(),
            is_changing: in_stage || env.api.has_running_change(),
            heard: &peers.chain([env.state.hostname.clone()]).collect(),
            members: &nodes.iter().map(|node| node.name.to_string()).collect(),
            announcement: of_operator.and_then(|it| it.announcement.as_ref()),
            now: self.started.elapsed(),
            now_secs: env.host.clock.time().as_second(),
        };
        self.schedule.due(&self.journal, &situation)
    }

    fn send(
        &mut self,
        env: &Env,
        Message { severity, subject, mut body, entries }: Message,
        can_read_targets: bool,
    ) {
        let settings = env.api.cluster().and_then(|claim| claim.notifications.as_ref());
        if let Some(url) = settings.and_then(|settings| settings.page_url.as_ref()) {
            body.push_str(&format!("Or open the web page: {url}\n"));
        }
        let has_server_on_node = env.identity.has_server_on_node;
        if has_server_on_node {
            body = without_namespace(SERVER_NAMESPACE, &body);
        }
        let mut notification = Notification { severity, subject, body, can_read_targets };
        let host = env.host.clone();
        self.job.start(&env.host, async move {
            // The message advises commands that need the server.
            if has_server_on_node
                && severity.is_some()
                && let Err((at, _)) = any_answers(&host, &host.settings.api_server()).await
            {
                notification.body.push_str(&format!(
                    "\nThe server at {at} does not answer, so the commands that need it fail. {REPLACEMENT_STEPS}.\n"
                ));
            }
            let sent = host.notifier.notify(&notification);
            let result = sent.as_ref().map(ToString::to_string).map_err(ToString::to_string);
            tracing::info!(subject = notification.subject, ?result, "notification");
            sent.ok().map(|_| entries)
        });
    }
}

/// A host that has left its cluster has nothing to report about it.
fn has_left(env: &Env, settings: &Settings) -> bool {
    settings.is_managed() && env.state.disk_conf.is_none()
}

/// `None` on a machine that is no Proxmox VE host, such as a future witness.
fn settings_without_server(env: &Env) -> Option<Settings> {
    let is_node = env.state.disk_conf.is_some() || env.host.history.has_database();
    let name = env.config().map_or(env.state.hostname.as_str(), |it| it.cluster_name.as_str());
    is_node.then(|| Settings::without_server(name))
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{HOST_EDIT_RELEASES, stored};
    use pvecm_crds::cases::lost;
    use serde_json::Value;

    use super::{Bulletin, Topic as _};

    #[test]
    fn the_bulletins_of_released_agents_round_trip() {
        for release in HOST_EDIT_RELEASES {
            let released: Value = serde_json::from_str(&stored(release, "bulletin.json")).unwrap();
            let written = Bulletin::decode(released.to_string().as_bytes()).unwrap().encode();
            assert_eq!(lost(&released, &serde_json::from_slice(&written).unwrap()), [""; 0]);
        }
    }
}
