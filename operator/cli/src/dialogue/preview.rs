//! Plans a `PveCluster` from a file against the live hosts. Only a question to the hosts is written.

use anyhow::{Context as _, bail, ensure};
use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, Client, Resource as _, ResourceExt as _};
use pvecm_crds::cluster::DISARM_ANNOTATION;
use pvecm_crds::maintenance::NODE_ANNOTATION;
use pvecm_crds::spec::file::states_pause;
use pvecm_crds::spec::protections;
use pvecm_crds::{PveCluster, PveClusterSpec, yaml};
use serde_json::{Value, json};

use super::flags::{HostFields, HostNeed};
use super::rehearsal;
use crate::connection::Connection;
use crate::connection::field_owner::FIELD_MANAGER;
use crate::input::{Object, Validator};
use crate::output::render::diff::unified;
use crate::output::render::plan_output::PlanOutput;
use crate::source::copy_reports::CopyReports;
use crate::source::live::{self, ClusterSnapshot};
use crate::source::plan;

/// A `PveCluster` from a file, and the namespace that it is meant for.
pub struct Target<'a> {
    /// The connection to the API server.
    pub client: Client,
    /// The namespace in the file, else that of the command line or the kubeconfig.
    pub namespace: String,
    pub file: &'a Object<PveCluster>,
}

/// What would follow if the file were applied now.
#[derive(Debug)]
pub struct Preview {
    /// The object on the server; `None` if it would be created.
    pub live: Option<PveCluster>,
    /// The object with the file's spec, and its hosts.
    pub edited: ClusterSnapshot,
    /// The plan for `edited`.
    pub answer: PlanOutput,
}

impl Preview {
    /// Whether the server already has this spec.
    pub fn keeps_spec(&self) -> bool {
        self.live.as_ref().is_some_and(|live| live.spec == self.edited.cluster.spec)
    }

    /// The server's spec. If that leaves the outside copy out, it has the one that the nodes go on with.
    pub fn effective_spec(&self) -> Option<PveClusterSpec> {
        let mut spec = self.live.as_ref()?.spec.clone();
        let on_nodes = CopyReports::of(&self.edited).agreed().ok().flatten();
        let on_nodes = on_nodes.filter(|known| known.is_enabled && known.signer.is_some());
        spec.outside_copy = spec.outside_copy.or_else(|| Some(on_nodes?.settings.clone()));
        Some(spec)
    }

    /// The plan for the spec that the server has.
    pub fn without_edit(&self) -> Option<PlanOutput> {
        let ClusterSnapshot { hosts, witness, changes, .. } = &self.edited;
        let hosts = hosts.clone();
        let witness = witness.clone();
        let changes = changes.clone();
        let unedited = ClusterSnapshot { cluster: self.live.clone()?, hosts, witness, changes };
        let mut answer = plan::of_cluster(&unedited).ok()?;
        answer.stop_at_later_obstacle();
        Some(answer)
    }
}

impl<'a> Target<'a> {
    /// Connects, and chooses the namespace as `kubectl apply` does.
    pub async fn connect(
        connection: &Connection,
        file: &'a Object<PveCluster>,
    ) -> anyhow::Result<Self> {
        let in_file = file.json["metadata"]["namespace"].as_str().filter(|name| !name.is_empty());
        if let Some((in_file, flag)) = in_file.zip(connection.namespace.as_deref()) {
            ensure!(
                in_file == flag,
                "the file has the namespace {in_file}, but --namespace is {flag}; remove one of them"
            );
        }
        let (client, default) = connection.connect().await?;
        Ok(Self { client, namespace: in_file.map_or(default, str::to_owned), file })
    }

    /// The cluster's name.
    pub fn name(&self) -> &str {
        self.file.value.metadata.name.as_deref().unwrap_or_default()
    }

    /// The `PveCluster`s of the namespace.
    pub fn api(&self) -> Api<PveCluster> {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// Reads the object on the server.
    pub async fn live(&self) -> anyhow::Result<Option<PveCluster>> {
        live::get(&Api::namespaced(self.client.clone(), &self.namespace), self.name()).await
    }

    /// Plans the file's spec. Before a move or a rename, the hosts first search for its obstacles.
    pub async fn preview(&self) -> anyhow::Result<Preview> {
        Box::pin(self.preview_assuming(None)).await
    }

    /// Like [`Self::preview`], as if a host had these fields.
    pub async fn preview_assuming(&self, assumed: Option<&HostFields>) -> anyhow::Result<Preview> {
        let preview = Box::pin(self.plan(assumed)).await?;
        let has_asked = preview.live.is_some()
            && Box::pin(rehearsal::run(&self.client, &preview.edited)).await?;
        if has_asked { Box::pin(self.plan(assumed)).await } else { Ok(preview) }
    }

    /// Plans the file's spec from what the hosts have reported so far.
    pub async fn preview_as_reported(&self) -> anyhow::Result<Preview> {
        Box::pin(self.plan(None)).await
    }

    async fn plan(&self, assumed: Option<&HostFields>) -> anyhow::Result<Preview> {
        let live = self.live().await?;
        if live.as_ref().is_some_and(|live| live.meta().deletion_timestamp.is_some()) {
            let name = self.name();
            bail!(
                "the PveCluster {name} is being deleted; see what that waits for with `kubectl pvecm \
                 status {name}`"
            );
        }
        let edited = self.edited(live.as_ref());
        self.dry_run(&edited, live.as_ref()).await?;
        let mut snapshot = live::snapshot_of(&self.client, &self.namespace, edited.clone()).await?;
        if let Some(assumed) = assumed {
            assume(&mut snapshot, assumed);
        }
        // The operator supersedes a change for an earlier spec unless it has started.
        snapshot.changes.retain(|change| {
            change.outcome().is_some()
                || live::released(change) > 0
                || Some(change.spec.plan.generation) == edited.metadata.generation
        });
        let mut answer = plan::of_cluster(&snapshot)?;
        if let Some(live) = &live {
            describe_edit(&mut answer, &live.spec, &edited.spec)?;
        }
        let device =
            |cluster: &PveCluster| cluster.spec.quorum.as_ref().and_then(|it| it.device.clone());
        let votes = edited.reported().and_then(|status| status.quorum.as_ref()?.device);
        let has_left = device(&edited).is_none() && live.as_ref().and_then(device).is_some();
        if votes.is_some()
            && has_left
            && snapshot.state()?.desired().is_some_and(|it| it.device.is_none())
        {
            let command =
                format!("kubectl pvecm qdevice remove --in {} -n {}", self.name(), self.namespace);
            answer.waiting_for.push(format!(
                "the QDevice stays, but is no longer managed; `{command}` removes it"
            ));
        }
        Ok(Preview { live, edited: snapshot, answer })
    }

    /// The file replaces the whole spec. Only a pause by `kubectl pvecm pause` outlasts a file that
    /// does not mention `rollout.paused`.
    fn edited(&self, live: Option<&PveCluster>) -> PveCluster {
        let mut spec = self.file.value.spec.clone();
        let Some(live) = live else {
            let mut new = PveCluster::new(self.name(), spec);
            new.metadata.namespace = Some(self.namespace.clone());
            new.metadata.generation = Some(1);
            return new;
        };
        if !states_pause(&self.file.json) && is_pause_ours(live) {
            spec.rollout.paused = live.spec.rollout.paused;
        }
        let mut edited = PveCluster { spec, ..live.clone() };
        match self.file.value.annotations().get(DISARM_ANNOTATION) {
            Some(token) => edited.annotations_mut().insert(DISARM_ANNOTATION.into(), token.clone()),
            None => edited.annotations_mut().remove(DISARM_ANNOTATION),
        };
        if edited.spec != live.spec {
            edited.metadata.generation = live.metadata.generation.map(|now| now + 1);
        }
        edited
    }

    /// Lets the API server check the rules that need the stored object, such as an immutable name.
    /// For a user who may only read, this program evaluates them.
    async fn dry_run(&self, edited: &PveCluster, live: Option<&PveCluster>) -> anyhow::Result<()> {
        let result = if live.is_some() {
            let replace = json!([{"op": "replace", "path": "/spec", "value": edited.spec}]);
            let patch = Patch::<Value>::Json(serde_json::from_value(replace)?);
            self.api().patch(self.name(), &PatchParams::default().dry_run(), &patch).await
        } else {
            self.api().create(&PostParams { dry_run: true, field_manager: None }, edited).await
        };
        match result {
            Ok(_) => Ok(()),
            Err(kube::Error::Api(status)) if status.is_forbidden() => live
                .map_or(Ok(()), |live| Validator::check_update(live, edited))
                .context("the API server would refuse this spec"),
            Err(error) => Err(error).context("the dry run of this spec failed"),
        }
    }
}

fn describe_edit(
    answer: &mut PlanOutput,
    before: &PveClusterSpec,
    after: &PveClusterSpec,
) -> anyhow::Result<()> {
    let old = yaml::write(&json!(before))?;
    let new = yaml::write(&json!(after))?;
    answer.spec_diff = unified(("spec (live)", &old), ("spec (new)", &new));
    answer.ends = protections::ended(before, after);
    answer.waiting_for.extend(protections::kept(before, after));
    Ok(())
}

/// The snapshot lacks a host that leaves the spec before the cluster has claimed it.
fn assume(snapshot: &mut ClusterSnapshot, assumed: &HostFields) {
    let ClusterSnapshot { cluster, hosts, .. } = snapshot;
    let Some(host) = hosts.values_mut().find(|host| host.name_any() == assumed.host) else {
        return;
    };
    assumed.need.write(host);
    // A node is emptied in a maintenance, which has ended by then.
    let is_own = cluster.maintenance_request() == Some(&live::node_name(host));
    if is_own && matches!(assumed.need, HostNeed::Emptied) {
        cluster.annotations_mut().remove(NODE_ANNOTATION);
        cluster.status.iter_mut().for_each(|status| status.maintenance = None);
    }
}

/// Whether the cluster is paused, but not by `kubectl pvecm pause`. Only such a pause belongs in a file.
pub fn has_foreign_pause(cluster: &PveCluster) -> bool {
    cluster.spec.rollout.paused && !is_pause_ours(cluster)
}

fn is_pause_ours(cluster: &PveCluster) -> bool {
    let entries = cluster.managed_fields().iter();
    let ours = entries.filter(|entry| entry.manager.as_deref() == Some(FIELD_MANAGER));
    ours.filter_map(|entry| entry.fields_v1.as_ref())
        .any(|fields| fields.0.pointer("/f:spec/f:rollout/f:paused").is_some())
}

#[cfg(test)]
mod tests {
    use pvecm_crds::cases::{full_spec, leaves};

    use super::*;
    use crate::fake;
    use crate::output::render::plan_text::render;

    /// Previews a file against a server with these objects.
    async fn preview(objects: &[Value], json: Value) -> Preview {
        let server = fake::server(objects);
        let file = Object { value: serde_json::from_value(json.clone()).unwrap(), json };
        let target = Target { client: fake::client(&server), namespace: "pve".into(), file: &file };
        let preview = target.preview().await.unwrap();
        let writes = server.lock().unwrap().writes.clone();
        assert!(writes.iter().all(|(query, _)| query.contains("dryRun=All")), "{writes:?}");
        preview
    }

    fn edited_file() -> Value {
        let mut file = fake::cluster();
        file["spec"]["links"][1]["priority"] = json!(9);
        file
    }

    #[tokio::test]
    async fn a_waiting_change_is_part_of_the_plan_only_if_the_spec_stays() {
        let objects = [fake::cluster(), fake::change(7, "NodeRestart")];
        let same = preview(&objects, fake::cluster()).await;
        assert_eq!(same.answer.plan.unwrap().change.as_deref(), Some("prod-7"));
        let other = preview(&objects, edited_file()).await;
        assert_eq!(other.edited.cluster.metadata.generation, Some(2));
        assert!(other.answer.plan.is_none(), "{:?}", other.answer);
    }

    #[tokio::test]
    async fn a_running_change_stays_in_the_plan() {
        let mut running = fake::change(7, "Live");
        running["status"] = json!({"releasedStage": 1});
        let preview = preview(&[fake::cluster(), running], edited_file()).await;
        assert_eq!(preview.answer.plan.unwrap().released, 1);
    }

    #[tokio::test]
    async fn a_pause_by_the_plugin_stays_unless_the_file_ends_it() {
        let mut paused = fake::cluster();
        paused["spec"]["rollout"] = json!({"paused": true});
        paused["metadata"]["managedFields"] = json!([{
            "manager": "pvecm", "operation": "Apply",
            "fieldsV1": {"f:spec": {"f:rollout": {"f:paused": {}}}},
        }]);
        let in_file = |object: &Value| {
            let cluster = serde_json::from_value(object.clone()).unwrap();
            crate::dialogue::editor::exported(&cluster)["spec"]["rollout"].get("paused").cloned()
        };
        assert_eq!([in_file(&paused), in_file(&fake::cluster())], [None, None]);
        let mut by_file = paused.clone();
        by_file["metadata"]["managedFields"][0]["manager"] = json!("kubectl");
        assert_eq!(in_file(&by_file), Some(json!(true)));
        let objects = [paused];
        assert!(preview(&objects, edited_file()).await.edited.cluster.spec.rollout.paused);
        let mut resuming = edited_file();
        resuming["spec"]["rollout"] = json!({"paused": false});
        assert!(!preview(&objects, resuming).await.edited.cluster.spec.rollout.paused);
    }

    #[tokio::test]
    async fn a_qdevice_that_leaves_the_spec_is_said_to_stay() {
        let mut live = fake::reported("AsWanted", "Quorate");
        live["spec"]["quorum"] = json!({"device": {"type": "Managed", "hostRef": {"name": "w1"}}});
        live["status"]["quorum"]["device"] = json!(1);
        let remarks = preview(&[live], fake::cluster()).await.answer.waiting_for;
        assert!(remarks.iter().any(|it| it.starts_with("the QDevice stays")), "{remarks:?}");
    }

    /// The text of `plan -f` for an edit of a spec.
    async fn plan_of_edit(before: &Value, after: &Value) -> String {
        let [live, file] = [before, after].map(|spec| {
            let mut cluster = fake::cluster();
            cluster["spec"] = spec.clone();
            cluster
        });
        render(&Box::pin(preview(&[live], file)).await.answer, false).to_string()
    }

    /// The JSON pointers of the values in a spec.
    fn pointers(path: &str, value: &Value) -> Vec<String> {
        let inner: Vec<(String, &Value)> = match value {
            Value::Object(fields) => fields.iter().map(|(name, it)| (name.clone(), it)).collect(),
            Value::Array(items) if items.iter().all(Value::is_object) => {
                items.iter().enumerate().map(|(at, it)| (at.to_string(), it)).collect()
            }
            _ => return vec![path.to_owned()],
        };
        inner.iter().flat_map(|(name, it)| pointers(&format!("{path}/{name}"), it)).collect()
    }

    fn is_spec(value: &Value) -> bool {
        serde_json::from_value::<PveClusterSpec>(value.clone()).is_ok()
    }

    /// The spec without a field. A required field takes its section along.
    fn without(spec: &Value, pointer: &str) -> Option<Value> {
        let (section, name) = pointer.rsplit_once('/')?;
        let mut edited = spec.clone();
        match edited.pointer_mut(section)? {
            Value::Array(items) => _ = items.remove(name.parse().ok()?),
            fields => _ = fields.as_object_mut()?.remove(name),
        }
        if is_spec(&edited) { Some(edited) } else { without(spec, section) }
    }

    /// The spec with another value of a field. `None` for a field with a fixed set of values.
    fn changed(spec: &Value, pointer: &str) -> Option<Value> {
        let mut edited = spec.clone();
        let value = edited.pointer_mut(pointer)?;
        *value = match &*value {
            Value::Bool(flag) => json!(!flag),
            Value::Number(number) => json!(number.as_i64()? + 1),
            Value::Array(items) => json!([&items[..], &[json!("other")]].concat()),
            _ => json!("other"),
        };
        is_spec(&edited).then_some(edited)
    }

    /// A test of the CRD shows that the full spec has every field of the schema.
    #[tokio::test]
    async fn the_plan_shows_each_field_that_is_set_changed_or_removed() {
        let mut full = json!(full_spec());
        for section in ["notifications", "repairs"] {
            full[section]["enabled"] = json!(false);
        }
        let all = pointers("", &full);
        assert_eq!(all.len(), leaves(&full).len());
        for pointer in all {
            let name = pointer.rsplit('/').next().unwrap();
            for other in [without(&full, &pointer).unwrap()].iter().chain(&changed(&full, &pointer))
            {
                for shown in [plan_of_edit(&full, other).await, plan_of_edit(other, &full).await] {
                    let mut edits = shown.lines().skip_while(|line| !line.starts_with("@@"));
                    assert!(edits.any(|line| line.contains(name)), "{pointer}:\n{shown}");
                }
            }
        }
    }

    #[tokio::test]
    async fn only_an_explicit_value_ends_a_protection() {
        const SECTIONS: [&str; 4] = ["notifications", "repairs", "fileHistory", "outsideCopy"];
        let mut on = json!(full_spec());
        for section in SECTIONS {
            on[section]["enabled"] = json!(true);
        }
        for pointer in pointers("", &on) {
            let shown = plan_of_edit(&on, &without(&on, &pointer).unwrap()).await;
            assert!(!shown.contains("Ends"), "{pointer}:\n{shown}");
        }
        let shown = plan_of_edit(&on, &without(&on, "/outsideCopy").unwrap()).await;
        assert!(shown.contains("the outside copy on nas goes on"), "{shown}");
        for section in SECTIONS {
            let mut off = on.clone();
            off[section]["enabled"] = json!(false);
            assert!(plan_of_edit(&on, &off).await.contains("Ends"), "{section}");
        }
        let other_key = changed(&on, "/outsideCopy/recipient").unwrap();
        assert!(plan_of_edit(&on, &other_key).await.contains("the outside copy with the key"));
    }
}
