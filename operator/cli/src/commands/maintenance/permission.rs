//! Requests the permission through the annotations of the `PveCluster`, and follows the operator's answer.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Context as _;
use kube::api::Patch;
use kube::{Api, ResourceExt as _};
use pvecm_core::rollout::maintenance::Options;
use pvecm_core::rollout::maintenance::comeback::CEPH;
use pvecm_crds::PveCluster;
use pvecm_crds::maintenance::{
    LEAVING_ANNOTATION, Maintenance, MaintenanceState, RETRY_ANNOTATION, WITHOUT_ANNOTATION,
};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::open_run;
use super::options::request;
use crate::commands::members::host_of;
use crate::connection::field_owner::own_patch;
use crate::connection::{Connection, completion};
use crate::dialogue::editor::Editor;
use crate::dialogue::wait;
use crate::exit::{Refusal, refuse};
use crate::input::{duration, object_name};
use crate::output::{self, interruption};
use crate::source::live::ClusterSnapshot;

/// The hosts may report the failure of a migration before they report that it was not needed.
const STUCK_FOR: Duration = Duration::from_secs(5);
/// A task of Proxmox VE or a move by HA may end within this time.
const UNSETTLED_FOR: Duration = Duration::from_secs(20);

/// The flags of all `maintenance` commands.
#[derive(Debug, Clone, clap::Args)]
pub struct Flags {
    /// The cluster [default: the only one].
    #[arg(long = "in", value_name = "CLUSTER")]
    #[arg(add = completion::clusters(), value_parser = object_name::parse::<PveCluster>)]
    pub cluster_name: Option<String>,
    /// How long to wait for each step of a node.
    #[arg(long, default_value = "15m", value_name = "DURATION", value_parser = duration::parse_timeout)]
    timeout: Duration,
}

/// A cluster whose permission a command asks for.
pub struct Gate {
    pub editor: Editor,
    pub timeout: Duration,
    pub options: Options,
}

impl Gate {
    pub async fn open(connection: &Connection, flags: &Flags) -> anyhow::Result<Self> {
        let editor = Editor::open(connection, flags.cluster_name.as_deref()).await?;
        // A wrong name or address must fail at once. Later requests outlast an outage.
        editor.cluster().await?;
        Ok(Self::new(editor, flags))
    }

    pub fn new(editor: Editor, flags: &Flags) -> Self {
        Self { editor, timeout: flags.timeout, options: Options::default() }
    }

    pub fn with(self, options: Options) -> Self {
        Self { options, ..self }
    }

    /// Repeats a request while the API server is down. It may run on the node, or in one of its guests.
    pub async fn retry<T>(
        &self,
        request: impl AsyncFn() -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        self.editor.follower(self.timeout).on_stderr().retry(request).await
    }

    pub async fn cluster(&self) -> anyhow::Result<Box<PveCluster>> {
        Box::pin(self.retry(|| self.editor.cluster())).await.map(Box::new)
    }

    pub async fn snapshot(&self) -> anyhow::Result<ClusterSnapshot> {
        Box::pin(self.retry(|| self.editor.snapshot())).await
    }

    pub fn end_command(&self) -> String {
        format!(
            "kubectl pvecm maintenance end --in {} -n {}",
            self.editor.name, self.editor.namespace
        )
    }

    /// The end of a message that leaves a node with the permission.
    pub fn stays(&self, node: &str) -> String {
        format!("{node} stays in maintenance until `{}`", self.end_command())
    }

    /// Writes annotations, provided that the object from which `edit` has computed them is still current.
    pub async fn annotate(
        &self,
        edit: impl Fn(&PveCluster) -> anyhow::Result<Value>,
    ) -> anyhow::Result<()> {
        let api: Api<PveCluster> =
            Api::namespaced(self.editor.client.clone(), &self.editor.namespace);
        let attempt = async || {
            let cluster = self.editor.cluster().await?;
            let patch = json!({"metadata": {"resourceVersion": cluster.resource_version(), "annotations": edit(&cluster)?}});
            let patched = api.patch(&self.editor.name, &own_patch(), &Patch::Merge(patch)).await;
            patched.map(drop).context("cannot annotate the PveCluster")
        };
        Box::pin(self.retry(|| wait::without_conflict(&attempt))).await
    }

    /// Gets the permission, or ends the command at the first refusal.
    pub async fn begin_at_once(&self, node: &str) -> anyhow::Result<()> {
        let snapshot = self.snapshot().await?;
        host_of(&snapshot.cluster.spec, node)?;
        open_run::require_no_run(&snapshot.cluster)?;
        interruption::leaves(format!(
            "{node} keeps its request to go down, and no change starts; end that with `{}`",
            self.end_command()
        ));
        Box::pin(self.begin(node, Duration::ZERO)).await?;
        output::say(format!("{node} may go down. Afterwards run `{}`", self.end_command()))
    }

    /// Requests the permission and waits for it. A refusal counts once it has lasted for `patience`, and
    /// the request is then withdrawn.
    pub async fn begin(&self, node: &str, patience: Duration) -> anyhow::Result<()> {
        let snapshot = self.snapshot().await?;
        host_of(&snapshot.cluster.spec, node)?;
        self.annotate(|cluster| match (cluster.maintenance_request(), cluster.maintenance()) {
            (Some(other), _) => {
                refuse!(
                    "{other} is in maintenance; when that is over, run `{}`",
                    self.end_command()
                )
            }
            (None, Some(last)) if is_returning(last) && (last.node != node || lacks_ceph(last)) => {
                refuse!(
                    "{} is not back from its maintenance: {}; to wait for it, run `{}`",
                    last.node,
                    last.message,
                    self.end_command()
                )
            }
            (None, _) => {
                let mut request = request(self.options, Some(node));
                request[WITHOUT_ANNOTATION] = Value::Null;
                Ok(request)
            }
        })
        .await?;
        Box::pin(self.await_answer(node, patience)).await
    }

    async fn await_answer(&self, node: &str, patience: Duration) -> anyhow::Result<()> {
        let began = Instant::now();
        let decided = self.follow(|now| match now.filter(|it| it.node == node)? {
            it if it.state == MaintenanceState::Granted => Some(Ok(())),
            it if it.state == MaintenanceState::Refused => {
                let is_final = it.is_stuck || began.elapsed() >= patience;
                is_final.then(|| Err(Refusal(it.message.clone())))
            }
            _ => None,
        });
        let Err(why) = decided.await? else { return self.mention_effects(node).await };
        let way_out = self.way_past_ceph(&why.0).await?;
        self.withdraw(node).await?;
        // The next request must not find this answer.
        let is_answer = |it: &Maintenance| it.node == node && it.state == MaintenanceState::Refused;
        let is_gone = |cluster: &PveCluster| !cluster.maintenance().is_some_and(is_answer);
        wait::until("the end of the request", self.timeout, || self.editor.cluster(), is_gone)
            .await?;
        if self.options.is_leaving {
            refuse!(
                "{node} cannot be emptied: {why}. It stays a member, and gets its guests and its HA rules back{way_out}"
            );
        }
        refuse!("{node} must not go down: {why}{way_out}")
    }

    /// Moves all guests off a node that is to leave, and takes it out of rules, storages and jobs.
    pub async fn empty(&self, node: &str) -> anyhow::Result<()> {
        let cluster = self.cluster().await?;
        open_run::require_no_run(&cluster)?;
        interruption::leaves(format!(
            "{node} goes on leaving its guests, rules, storages and jobs, but stays a member. Repeat the \
             command to remove it, or end this with `{}`",
            self.end_command()
        ));
        let annotations = cluster.annotations();
        if cluster.maintenance_request() == Some(node)
            && annotations.contains_key(LEAVING_ANNOTATION)
        {
            Box::pin(self.await_answer(node, UNSETTLED_FOR)).await?;
        } else {
            Box::pin(self.begin(node, UNSETTLED_FOR)).await?;
        }
        self.withdraw(node).await
    }

    /// Goes on with a permission that was given earlier. HA moves no guest afterwards.
    pub async fn keep(&self, node: &str) -> anyhow::Result<()> {
        self.annotate(|_| Ok(request(self.options, Some(node)))).await
    }

    /// The end of the message, if the operator has passed on an agent's report that Ceph objects.
    async fn way_past_ceph(&self, refusal: &str) -> anyhow::Result<&'static str> {
        let snapshot = self.snapshot().await?;
        let reports =
            snapshot.hosts.values().filter_map(|host| host.status.as_ref()?.health.as_ref());
        for health in reports {
            let answer = health.maintenance.as_ref().filter(|it| it.is_ceph_objection());
            let answered = answer.and_then(|it| it.obstacle.as_deref());
            let later = health.maintenance_ceph.as_ref().and_then(|it| it.objection.as_deref());
            if answered.or(later) == Some(refusal) {
                return Ok("; to go on anyway, pass --ignore-ceph");
            }
        }
        Ok("")
    }

    async fn mention_effects(&self, node: &str) -> anyhow::Result<()> {
        let snapshot = self.snapshot().await?;
        let Some(held) = snapshot.cluster.maintenance() else { return Ok(()) };
        let table = snapshot.guest_table();
        let mut by_target: BTreeMap<Option<&str>, BTreeSet<u32>> = BTreeMap::new();
        for it in held.guests.iter().flat_map(|guests| &guests.moves) {
            by_target.entry(it.target.as_deref()).or_default().insert(it.guest);
        }
        for (target, ids) in by_target {
            match target {
                Some(target) => {
                    output::say(format!("{node}: moved {} to {target}", table.named(&ids)))?;
                }
                None => output::say(format!("{node}: still runs {}", table.named(&ids)))?,
            }
        }
        if held.noout_osds.is_empty() {
            return Ok(());
        }
        output::say(format!("{node}: noout is set on {}", held.noout_osds.join(", ")))
    }

    /// Waits until the operator would give the present permission again.
    pub async fn require_no_objection(&self, node: &str) -> anyhow::Result<()> {
        let decided = self.follow(|now| match now {
            Some(it) if it.node == node && it.state == MaintenanceState::Granted => {
                it.message.is_empty().then_some(Ok(()))
            }
            _ => Some(Err(Refusal("its maintenance was ended meanwhile".to_owned()))),
        });
        let Err(why) = decided.await? else { return Ok(()) };
        let way_out = self.way_past_ceph(&why.0).await?;
        refuse!("{node} must not go down now: {why}{way_out}")
    }

    /// Like [`Self::end`], for whichever node is in maintenance. The guests and daemons in `without` are
    /// not waited for.
    pub async fn end_current(&self, without: &[String]) -> anyhow::Result<()> {
        let cluster = self.cluster().await?;
        let node = cluster.maintenance_request().or_else(|| Some(&cluster.maintenance()?.node));
        let node = node.context("no node is in maintenance")?;
        if cluster.maintenance_run().is_some_and(|run| run.requested_node().is_some()) {
            open_run::require_no_run(&cluster)?;
        }
        if !without.is_empty() {
            require_recorded(&cluster, without)?;
            let mut waived = cluster.waived_in_maintenance();
            waived.extend(without.iter().cloned());
            let waived = Vec::from_iter(waived).join(",");
            self.annotate(|_| Ok(json!({WITHOUT_ANNOTATION: waived}))).await?;
        }
        self.end(node).await
    }

    /// Gives the permission back, and waits until the node is healthy.
    pub async fn end(&self, node: &str) -> anyhow::Result<()> {
        self.withdraw(node).await?;
        let cluster = self.cluster().await?;
        if cluster.maintenance().is_some_and(|held| held.is_returning() && held.is_stuck) {
            let retry = cluster.annotations().get(RETRY_ANNOTATION).and_then(|it| it.parse().ok());
            let retry: u32 = retry.unwrap_or(0);
            self.annotate(|_| Ok(json!({RETRY_ANNOTATION: (retry + 1).to_string()}))).await?;
        }
        self.await_return(node).await
    }

    /// Waits until the node is healthy, and all that ran before its maintenance runs again.
    pub async fn await_return(&self, node: &str) -> anyhow::Result<()> {
        let ended = self.follow(|now| now.is_none_or(|it| it.node != node).then_some(Ok(())));
        let result = ended.await?;
        let cluster = self.cluster().await?;
        let Err(why) = result else {
            let used = [WITHOUT_ANNOTATION, RETRY_ANNOTATION];
            if used.iter().any(|name| cluster.annotations().contains_key(*name)) {
                self.annotate(|_| Ok(json!({WITHOUT_ANNOTATION: null, RETRY_ANNOTATION: null})))
                    .await?;
            }
            return output::say(format!("the maintenance of {node} has ended"));
        };
        let held = cluster.maintenance();
        if let Some(osds) = held.map(|it| it.noout_osds.join(" ")).filter(|it| !it.is_empty()) {
            output::note(format!(
                "Ceph does not replace {osds} while noout is set. To allow that now, run `ceph osd \
                 unset-group noout {osds}`."
            ));
        }
        match held.map(|it| it.missing.join(",")).filter(|missing| !missing.is_empty()) {
            Some(missing) if held.is_some_and(|it| it.is_stuck) => refuse!(
                "{node} is up, but {why}. When that is fixed, run `{0}`. To go on without it, run `{0} --without {missing}`",
                self.end_command()
            ),
            Some(missing) => refuse!(
                "{node} is up, but {why}; start what is missing, or go on without it: `{} --without {missing}`",
                self.end_command()
            ),
            None => refuse!(
                "{node} is not back: {why}; see `kubectl pvecm status {}`",
                self.editor.name
            ),
        }
    }

    /// Gives the permission back. A request for another node stays.
    pub async fn withdraw(&self, node: &str) -> anyhow::Result<()> {
        let own = |cluster: &PveCluster| cluster.maintenance_request() == Some(node);
        let withdrawn = request(Options::default(), None);
        self.annotate(|it| Ok(if own(it) { withdrawn.clone() } else { json!({}) })).await
    }

    /// Prints what the operator waits for, until `result` has one or the time is up. A migration may
    /// take any time, and one that has failed ends the wait.
    async fn follow(
        &self,
        result: impl Fn(Option<&Maintenance>) -> Option<Result<(), Refusal>>,
    ) -> anyhow::Result<Result<(), Refusal>> {
        let mut follower = self.editor.follower(self.timeout).on_stderr();
        let mut awaited = "pvecm-operator has not answered".to_owned();
        let mut stuck_since = None;
        while let Some(cluster) = follower.next_cluster().await? {
            if let Some(result) = result(cluster.maintenance()) {
                return Ok(result);
            }
            if let Some(now) = cluster.maintenance().filter(|it| !it.message.is_empty()) {
                follower.report(format!("waiting: {}", now.message))?;
                awaited.clone_from(&now.message);
                stuck_since = now.is_stuck.then(|| stuck_since.unwrap_or_else(Instant::now));
                if stuck_since.is_some_and(|since| since.elapsed() >= STUCK_FOR) {
                    break;
                }
                if now.guests.as_ref().is_some_and(|it| !it.orders.is_empty()) {
                    follower.extend();
                    continue;
                }
                if !now.missing.is_empty() {
                    follower.report_delay(format!(
                        "if that is to stay so, run `{} --without {}`",
                        self.end_command(),
                        now.missing.join(",")
                    ))?;
                }
            }
        }
        Ok(Err(Refusal(awaited)))
    }
}

fn require_recorded(cluster: &PveCluster, names: &[String]) -> anyhow::Result<()> {
    let mut recorded = BTreeSet::from([CEPH.to_owned()]);
    if let Some(before) = cluster.maintenance().and_then(|held| held.before.as_ref()) {
        recorded.extend(before.guests.iter().chain(&before.other_guests).map(i32::to_string));
        recorded.extend(before.ceph_daemons.iter().cloned());
    }
    recorded.extend(cluster.maintenance().into_iter().flat_map(|held| held.missing.clone()));
    match names.iter().find(|name| !recorded.contains(*name)) {
        Some(name) => anyhow::bail!(
            "--without {name}: that did not run before the maintenance; name a guest's ID, a daemon \
             such as osd.3, or {CEPH}"
        ),
        None => Ok(()),
    }
}

/// Whether a daemon of Ceph is missing. The other entries are the IDs of guests.
fn lacks_ceph(maintenance: &Maintenance) -> bool {
    maintenance.missing.iter().any(|name| name.parse::<u32>().is_err())
}

const fn is_returning(maintenance: &Maintenance) -> bool {
    matches!(
        maintenance.state,
        MaintenanceState::Granted | MaintenanceState::Returning | MaintenanceState::Overdue
    )
}
