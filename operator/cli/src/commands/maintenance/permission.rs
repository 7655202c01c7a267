//! Requests the permission through the annotations of the `PveCluster`, and follows the operator's answer.

use std::time::Duration;

use anyhow::{Context as _, bail};
use kube::api::{Patch, PatchParams};
use kube::{Api, ResourceExt as _};
use pvecm_core::pve::references::ReferenceKind;
use pvecm_crds::PveCluster;
use pvecm_crds::maintenance::{
    HA_ANNOTATION, IGNORE_CEPH_ANNOTATION, Maintenance, MaintenanceState, NODE_ANNOTATION,
};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::commands::editor::Editor;
use crate::commands::spec::nodes::host_of;
use crate::connection::Connection;
use crate::field_owner::FIELD_MANAGER;
use crate::source::live;
use crate::{completion, duration, interruption, object_name, output};

/// The annotation with the nodes whose command has not succeeded yet. It exists until the run has ended.
pub const REMAINING: &str = "pvecm.io/maintenance-remaining";
pub const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The operator's status updates change the resource version too.
const ATTEMPTS: usize = 10;

/// Why a command stops, although nothing has failed.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Refusal(pub String);

/// The outer error is a failure of the command.
pub type Answer = anyhow::Result<Result<(), Refusal>>;

/// The flags of all `maintenance` commands.
#[derive(Debug, clap::Args)]
pub struct Flags {
    /// The PveCluster [default: the only one in the namespace].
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
    /// An objection of Ceph does not count.
    pub ignores_ceph: bool,
}

impl Gate {
    pub async fn open(connection: &Connection, flags: &Flags) -> anyhow::Result<Self> {
        Ok(Self {
            editor: Editor::open(connection, flags.cluster_name.as_deref()).await?,
            timeout: flags.timeout,
            ignores_ceph: false,
        })
    }

    pub async fn cluster(&self) -> anyhow::Result<PveCluster> {
        live::cluster(&self.editor.client, &self.editor.namespace, &self.editor.name).await
    }

    pub fn end_command(&self) -> String {
        format!(
            "kubectl pvecm maintenance end --in {} -n {}",
            self.editor.name, self.editor.namespace
        )
    }

    /// Writes annotations, provided that the object from which `edit` has computed them is still current.
    pub async fn annotate(&self, edit: impl Fn(&PveCluster) -> Result<Value, Refusal>) -> Answer {
        let api: Api<PveCluster> =
            Api::namespaced(self.editor.client.clone(), &self.editor.namespace);
        let params =
            PatchParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PatchParams::default() };
        for _ in 0..ATTEMPTS {
            let cluster = self.cluster().await?;
            let patch = match edit(&cluster) {
                Ok(annotations) => {
                    json!({"metadata": {"resourceVersion": cluster.resource_version(), "annotations": annotations}})
                }
                Err(why) => return Ok(Err(why)),
            };
            match api.patch(&self.editor.name, &params, &Patch::Merge(patch)).await {
                Err(kube::Error::Api(status)) if status.is_conflict() => {}
                result => return result.map(|_| Ok(())).context("cannot annotate the PveCluster"),
            }
        }
        bail!("the PveCluster keeps changing; run the command again")
    }

    /// Requests the permission and waits for it. A refusal counts once it has lasted for `patience`, and
    /// the request is then withdrawn.
    pub async fn begin(&self, node: &str, moves_ha_guests: bool, patience: Duration) -> Answer {
        host_of(&self.cluster().await?.spec, node)?;
        let requested =
            self.annotate(|cluster| match (cluster.maintenance_request(), cluster.maintenance()) {
                (Some(other), _) => Err(Refusal(format!(
                    "{other} is in maintenance; when that is \
                over, run `{}`",
                    self.end_command()
                ))),
                (None, Some(last)) if last.node != node && is_returning(last) => Err(Refusal(
                    format!("{} is not back from its maintenance: {}", last.node, last.message),
                )),
                (None, _) => Ok(
                    json!({NODE_ANNOTATION: node, HA_ANNOTATION: moves_ha_guests.then_some("true"),
                IGNORE_CEPH_ANNOTATION: self.ignores_ceph.then_some("true")}),
                ),
            });
        if let Err(why) = requested.await? {
            return Ok(Err(why));
        }
        interruption::leaves(format!(
            "{node} keeps its request to go down, and no change starts; end that with `{}`",
            self.end_command()
        ));
        let began = Instant::now();
        let decided = self.follow(|now| match now.filter(|it| it.node == node)? {
            it if it.state == MaintenanceState::Granted => Some(Ok(())),
            it => (it.state == MaintenanceState::Refused && began.elapsed() >= patience)
                .then(|| Err(Refusal(it.message.clone()))),
        });
        let Err(why) = decided.await? else { return self.mention_noout(node).await.map(Ok) };
        let is_of_ceph = self.is_ceph_objection(&why.0).await?;
        self.withdraw(node).await?;
        // The next request must not find this answer.
        let is_answer = |it: &Maintenance| it.node == node && it.state == MaintenanceState::Refused;
        let _still_there =
            self.follow(|now| (!now.is_some_and(is_answer)).then_some(Ok(()))).await?;
        let way_out = if is_of_ceph { "; to go on anyway, pass --ignore-ceph" } else { "" };
        Ok(Err(Refusal(format!("{node} must not go down: {why}{way_out}"))))
    }

    /// Whether the operator has passed on an agent's answer that Ceph objects.
    async fn is_ceph_objection(&self, refusal: &str) -> anyhow::Result<bool> {
        let snapshot = self.editor.snapshot().await?;
        let reports =
            snapshot.hosts.values().filter_map(|host| host.status.as_ref()?.health.as_ref());
        let mut answers = reports.filter_map(|health| health.maintenance.as_ref());
        Ok(answers.any(|it| it.is_ceph_objection() && it.obstacle.as_deref() == Some(refusal)))
    }

    async fn mention_noout(&self, node: &str) -> anyhow::Result<()> {
        let snapshot = self.editor.snapshot().await?;
        let observed = snapshot.observed();
        let mut references =
            observed.hosts.values().filter(|it| it.hostname == node).flat_map(|it| &it.references);
        if references.any(|it| it.kind == ReferenceKind::CephService && it.name.starts_with("osd"))
        {
            output::note(format!(
                "Ceph moves the data of {node} to other OSDs after ten minutes. To prevent that, run `ceph osd \
                 set noout` now, and `ceph osd unset noout` afterwards."
            ));
        }
        Ok(())
    }

    /// Gives the permission back, and waits until the node is healthy.
    pub async fn end(&self, node: &str) -> Answer {
        self.withdraw(node).await?;
        self.wait_for_return(node).await
    }

    /// Waits until a node that has given the permission back is healthy.
    pub async fn wait_for_return(&self, node: &str) -> Answer {
        let ended =
            self.follow(|now| now.is_none_or(|it| it.node != node).then_some(Ok(()))).await?;
        ended
            .iter()
            .try_for_each(|()| output::say(format!("the maintenance of {node} has ended")))?;
        Ok(ended.map_err(|why| {
            Refusal(format!(
                "{node} is not back: {why}; see `kubectl pvecm status {}`",
                self.editor.name
            ))
        }))
    }

    /// Gives the permission back. A request for another node stays.
    pub async fn withdraw(&self, node: &str) -> anyhow::Result<()> {
        let own = |cluster: &PveCluster| cluster.maintenance_request() == Some(node);
        self.annotate(|it| {
            Ok(if own(it) {
                json!({NODE_ANNOTATION: null, HA_ANNOTATION: null, IGNORE_CEPH_ANNOTATION: null})
            } else {
                json!({})
            })
        })
        .await
        .map(drop)
    }

    /// Prints what the operator waits for, until `result` has one or the time is up.
    async fn follow(
        &self,
        result: impl Fn(Option<&Maintenance>) -> Option<Result<(), Refusal>>,
    ) -> Answer {
        let (began, mut shown) = (Instant::now(), "the operator has not answered".to_owned());
        while began.elapsed() < self.timeout {
            // The API server may run in a guest of the node.
            if let Ok(cluster) = self.cluster().await {
                if let Some(result) = result(cluster.maintenance()) {
                    return Ok(result);
                }
                if let Some(now) =
                    cluster.maintenance().filter(|it| !it.message.is_empty() && it.message != shown)
                {
                    output::note(format!("waiting: {}", now.message));
                    shown.clone_from(&now.message);
                }
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(Err(Refusal(shown)))
    }
}

const fn is_returning(maintenance: &Maintenance) -> bool {
    matches!(
        maintenance.state,
        MaintenanceState::Granted | MaintenanceState::Returning | MaintenanceState::Overdue
    )
}
