//! `kubectl pvecm plan --file DIRECTORY`: what a sync of that directory by Flux or Argo CD would do.

mod objections;

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::ServiceAccount;
use kube::api::ListParams;
use kube::{Api, Client, Resource, ResourceExt as _};
use pvecm_core::reason::Cause;
use pvecm_crds::bootstrap::account_name;
use pvecm_crds::condition::kind;
use pvecm_crds::{PveCluster, PveHost, PveHostSpec};
use serde::Serialize;
use serde_json::{Value, json};

use crate::connection::Connection;
use crate::connection::field_owner::owner;
use crate::dialogue::preview::{Preview, Target};
use crate::input::{Manifests, Object, Validator};
use crate::output::render::plan_output::PlanOutput;
use crate::output::render::plan_text::render;
use crate::output::{Text, Tone, label};
use crate::source::live::{self, ClusterSnapshot};
use crate::source::plan::of_cluster;

const FLUX_LABEL: &str = "kustomize.toolkit.fluxcd.io/name";
const ARGO_CD_ANNOTATION: &str = "argocd.argoproj.io/tracking-id";

/// The effects of a sync.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Prediction {
    /// Whether a cluster would be blocked, be harmed, or lose its `PveCluster`.
    pub stopped: bool,
    /// The plan of each cluster of the directory.
    clusters: Vec<PlanOutput>,
    /// Why the sync would do harm, although no change is blocked.
    objections: Vec<String>,
    /// The clusters that the sync deletes.
    deleted_clusters: Vec<String>,
    deleted_hosts: Vec<String>,
    /// The fields of existing hosts that the sync sets, by the hosts' names.
    edited_hosts: BTreeMap<String, Vec<String>>,
    /// The hosts that wait for their enrolment afterwards. The plans leave them out.
    new_hosts: Vec<String>,
    /// The members whose dropped `PveHost` the sync creates again. Their accounts have stayed.
    returning_hosts: Vec<String>,
    /// What the operator does once the new hosts are enrolled.
    after_enrolment: Vec<String>,
    #[serde(skip)]
    namespace: String,
}

pub async fn predict(
    files: &Manifests,
    connection: &Connection,
    allows_other_copy: bool,
) -> anyhow::Result<Prediction> {
    let (client, default) = connection.connect().await?;
    let of_clusters = files.clusters.iter().map(|it| it.value.namespace());
    let mut stated = of_clusters.chain(files.hosts.iter().map(|it| it.value.namespace())).flatten();
    let namespace = connection.namespace.clone().or_else(|| stated.next()).unwrap_or(default);
    if let Some(other) = stated.find(|it| *it != namespace) {
        anyhow::bail!("the directory has an object of the namespace {other}, and not {namespace}");
    }
    Box::pin(predict_in(files, &client, namespace, allows_other_copy)).await
}

async fn predict_in(
    files: &Manifests,
    client: &Client,
    namespace: String,
    allows_other_copy: bool,
) -> anyhow::Result<Prediction> {
    let clusters = live::clusters(client, &namespace).await?;
    let api = Api::namespaced(client.clone(), &namespace);
    let hosts: Vec<PveHost> = live::list(&api, &ListParams::default()).await?;
    let mut syncs = syncs_of(&clusters, &files.clusters);
    syncs.extend(syncs_of(&hosts, &files.hosts));
    let mut deleted = pruned(&clusters, &files.clusters, &syncs);
    let deleted_hosts = pruned(&hosts, &files.hosts, &syncs);
    let mut prediction = Prediction {
        deleted_hosts: deleted_hosts.iter().map(|it| it.name_any()).collect(),
        returning_hosts: returning(client, &namespace, &files.hosts, &hosts).await?,
        namespace,
        ..Prediction::default()
    };
    for file in &files.clusters {
        let mut file = Object { value: file.value.clone(), json: file.json.clone() };
        // A renamed object takes over from the one that the same sync deletes.
        let name = file.value.effective_name();
        if let Some(at) =
            deleted.iter().position(|it| it.effective_name() == name || is_misnamed(it))
        {
            file.value.metadata.name = Some(deleted.remove(at).name_any());
            file.value.spec.cluster_name = Some(name);
        }
        let namespace = prediction.namespace.clone();
        let target = Target { client: client.clone(), namespace, file: &file };
        let preview = Box::pin(target.preview()).await?;
        prediction.objections.extend(objections::all(&preview, allows_other_copy));
        let plan = prediction.plan(preview, files)?;
        prediction.clusters.push(plan);
    }
    prediction.deleted_clusters = deleted.iter().map(|it| it.name_any()).collect();
    prediction.stopped = !deleted.is_empty()
        || !prediction.objections.is_empty()
        || prediction.clusters.iter().any(|it| it.stopped);
    Ok(prediction)
}

async fn returning(
    client: &Client,
    namespace: &str,
    files: &[Object<PveHost>],
    live: &[PveHost],
) -> anyhow::Result<Vec<String>> {
    let accounts = Api::<ServiceAccount>::namespaced(client.clone(), namespace);
    let mut found = Vec::new();
    for name in files.iter().map(|it| it.value.name_any()) {
        if live.iter().all(|it| it.name_any() != name)
            && accounts.get_metadata_opt(&account_name(&name.parse()?)).await?.is_some()
        {
            found.push(name);
        }
    }
    Ok(found)
}

/// Whether the hosts are in a cluster of another name, so that a rename is the correction.
fn is_misnamed(cluster: &PveCluster) -> bool {
    let ready = live::condition(cluster, kind::READY, "False");
    ready.is_some_and(|it| it.reason == Cause::ForeignCluster.reason())
}

/// The Kustomization or Application that has applied an object. It is empty for another tool.
fn sync_of(object: &impl Resource) -> Option<&str> {
    let of_flux = object.labels().get(FLUX_LABEL).map(String::as_str);
    let of_argo_cd =
        object.annotations().get(ARGO_CD_ANNOTATION).and_then(|it| it.split(':').next());
    of_flux.or(of_argo_cd).or_else(|| owner(object, &["spec"]).map(|_| ""))
}

fn is_listed<K: Resource>(object: &K, files: &[Object<K>]) -> bool {
    files.iter().any(|file| file.value.name_any() == object.name_any())
}

fn syncs_of<'a, K: Resource>(objects: &'a [K], files: &[Object<K>]) -> BTreeSet<&'a str> {
    objects.iter().filter(|it| is_listed(*it, files)).filter_map(sync_of).collect()
}

/// The objects that this directory has had, and has no longer. If it keeps none, any may be its own.
fn pruned<'a, K: Resource>(
    objects: &'a [K],
    files: &[Object<K>],
    syncs: &BTreeSet<&str>,
) -> Vec<&'a K> {
    let was_listed = |it: &K| sync_of(it).is_some_and(|it| syncs.is_empty() || syncs.contains(it));
    objects.iter().filter(|it| was_listed(it) && !is_listed(*it, files)).collect()
}

impl Prediction {
    /// Plans a spec again, with the hosts as the sync leaves them.
    fn plan(&mut self, preview: Preview, files: &Manifests) -> anyhow::Result<PlanOutput> {
        let Preview { live, edited: mut snapshot, answer: with_live_hosts } = preview;
        self.sync_hosts(&mut snapshot, files)?;
        let is_new = |host: &&PveHost| {
            host.spec.absence.is_none() && host.status.iter().all(|it| it.hostname.is_none())
        };
        let witness = snapshot.witness.as_ref().map(|(host, _)| host);
        let new: Vec<String> =
            snapshot.hosts.values().chain(witness).filter(is_new).map(PveHost::name_any).collect();
        let (returning, new): (Vec<_>, Vec<_>) =
            new.into_iter().partition(|name| self.returning_hosts.contains(name));
        if !returning.is_empty() && (live.is_none() || !with_live_hosts.spec_diff.is_empty()) {
            self.objections.push(format!(
                "nothing is known about {} without a PveHost, so this spec cannot be checked; merge \
                 only the plain `git revert` of the commit that dropped the objects",
                returning.join(", ")
            ));
        }
        // A host that has not reported would hide every other obstacle.
        let spec = &mut snapshot.cluster.spec;
        let is_first = live.is_none();
        self.after_enrolment.extend(new.iter().map(|name| match spec.witness() {
            Some(witness) if witness == name => format!("{name} gets the QDevice's vote"),
            Some(_) | None if is_first => format!("{name} gets all settings of the spec"),
            Some(_) | None => format!("{name} becomes a node of the cluster"),
        }));
        if spec.nodes.iter().any(|node| !new.contains(&node.host())) {
            spec.nodes.retain(|node| !new.contains(&node.host()));
        }
        if spec.witness().is_some_and(|witness| new.iter().any(|name| name == witness)) {
            spec.quorum = live.and_then(|live| live.spec.quorum);
        }
        self.new_hosts.extend(new);
        let mut answer = of_cluster(&snapshot)?;
        answer.stop_at_later_obstacle();
        answer.stopped &= answer.reason != Cause::HostNotEnrolled.reason();
        answer.stopped &= returning.is_empty() || answer.reason != Cause::HostNotConnected.reason();
        let PlanOutput { ends, spec_diff, .. } = with_live_hosts;
        Ok(PlanOutput { ends, spec_diff, ..answer })
    }

    fn sync_hosts(
        &mut self,
        snapshot: &mut ClusterSnapshot,
        files: &Manifests,
    ) -> anyhow::Result<()> {
        let ClusterSnapshot { cluster, hosts, witness, .. } = snapshot;
        let is_node = |name: &str| cluster.spec.nodes.iter().any(|node| node.host() == name);
        // The finalizer keeps the object of a node that is being removed.
        for name in &self.deleted_hosts {
            hosts.retain(|host, _| host.as_str() != name || !is_node(name));
            witness.take_if(|(host, _)| host.name_any() == *name);
        }
        for file in &files.hosts {
            let name = file.value.name_any();
            let host = if cluster.spec.witness() == Some(&name) {
                &mut witness.get_or_insert_with(|| (file.value.clone(), Vec::new())).0
            } else if is_node(&name) || hosts.keys().any(|host| host.as_str() == name) {
                hosts.entry(name.parse()?).or_insert_with(|| file.value.clone())
            } else {
                continue;
            };
            let before = std::mem::replace(host, edited(host, &file.value.spec)?);
            if before.spec != host.spec {
                self.edited_hosts.insert(name, differences(&before.spec, &host.spec));
            }
        }
        Ok(())
    }

    pub fn text(&self, has_diffs: bool) -> Text {
        let mut text = Text::default();
        for name in &self.deleted_clusters {
            text.verdict(name, Tone::Bad, "deleted");
            let cause = format!("the directory no longer has the PveCluster {name}");
            let help =
                "keep it. If you rename it, set `spec.clusterName` to its present name in corosync";
            text.facts(&[("Cause", cause), (label::HELP, help.to_owned())]);
            text.blank();
        }
        for plan in &self.clusters {
            text.append(render(plan, has_diffs));
        }
        for (name, fields) in &self.edited_hosts {
            text.line(format!("The sync edits the PveHost {name} ({}).", fields.join(", ")));
        }
        if !self.deleted_hosts.is_empty() {
            text.line(format!(
                "The sync deletes the PveHost of {}.",
                self.deleted_hosts.join(", ")
            ));
        }
        if !self.returning_hosts.is_empty() {
            let names = self.returning_hosts.join(", ");
            text.line(format!("After the sync, {names} will report again without an enrolment."));
        }
        if !self.new_hosts.is_empty() {
            let Self { new_hosts, namespace, .. } = self;
            text.line(format!(
                "After the sync, run `kubectl pvecm host enrol --ssh {} -n {namespace}`.",
                new_hosts.join(" ")
            ));
            text.line(format!("Then {}.", self.after_enrolment.join(", and ")));
        }
        for cause in &self.objections {
            text.blank();
            text.styled(Tone::Bad, "The check fails");
            text.facts(&[("Cause", cause.clone())]);
        }
        if self.clusters.is_empty() && !self.stopped {
            text.line("The directory has no PveCluster, and the sync deletes none.");
        }
        text
    }
}

/// Each field in which two specs differ, with its new value.
fn differences(before: &PveHostSpec, after: &PveHostSpec) -> Vec<String> {
    let [before, after] = [json!(before), json!(after)];
    let objects = [&before, &after].into_iter().filter_map(Value::as_object);
    let names: BTreeSet<&String> = objects.flat_map(|it| it.keys()).collect();
    let changed = names.into_iter().filter(|name| before[name] != after[name]);
    changed.map(|name| format!("{name}: {}", after[name])).collect()
}

/// A host with the spec of a file. A sync leaves the temporary states and requests that are kept out of Git.
fn edited(host: &PveHost, file: &PveHostSpec) -> anyhow::Result<PveHost> {
    let present = host.spec.clone();
    let spec = PveHostSpec {
        paused: file.paused || present.paused,
        absence: file.absence.clone().or(present.absence),
        measure: present.measure,
        test_notification: present.test_notification,
        rehearsal: present.rehearsal,
        ..file.clone()
    };
    let mut edited = PveHost { spec, ..host.clone() };
    edited.spec.accept_losses(&present.accepted_losses);
    if edited.spec != host.spec {
        Validator::check_update(host, &edited)?;
    }
    Ok(edited)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake;

    fn synced_by(sync: &str, mut object: Value) -> Value {
        object["metadata"]["labels"] = json!({FLUX_LABEL: sync});
        object
    }

    fn host(name: &str) -> Value {
        json!({"apiVersion": "pvecm.io/v1alpha1", "kind": "PveHost", "metadata": {"name": name}, "spec": {}})
    }

    async fn predicted(live: &[Value], files: &[Value]) -> Prediction {
        let directory = tempfile::tempdir().unwrap();
        for (number, file) in files.iter().enumerate() {
            let path = directory.path().join(format!("{number}.yaml"));
            std::fs::write(path, file.to_string()).unwrap();
        }
        let files = Manifests::read_directory(directory.path()).unwrap();
        Box::pin(predict_in(&files, &fake::client(&fake::server(live)), "pve".into(), false))
            .await
            .unwrap()
    }

    #[tokio::test]
    async fn only_the_objects_of_the_same_sync_count_as_dropped() {
        let live = [
            synced_by("pve", fake::cluster()),
            synced_by("pve", host("n1")),
            synced_by("pve", host("n2")),
            synced_by("lab", host("m1")),
            host("enrolled"),
        ];
        let dropped = predicted(&live, &[host("n1")]).await;
        assert_eq!(
            json!([dropped.deleted_clusters, dropped.deleted_hosts]),
            json!([["prod"], ["n2"]])
        );
        assert!(dropped.stopped && predicted(&live, &[]).await.stopped);
    }

    #[tokio::test]
    async fn the_edit_of_a_host_is_named() {
        let mut paused = host("n1");
        paused["spec"]["paused"] = true.into();
        let live = [fake::cluster(), host("n1"), host("n2")];
        let found = predicted(&live, &[fake::cluster(), paused, host("n2")]).await;
        assert_eq!(json!(found.edited_hosts), json!({"n1": ["paused: true"]}));
    }

    #[test]
    fn a_rule_that_needs_the_stored_object_is_evaluated() {
        let old: PveCluster = serde_json::from_value(fake::cluster()).unwrap();
        let mut new = old.clone();
        Validator::check_update(&old, &new).unwrap();
        new.spec.cluster_name = Some("other".to_owned());
        let error = Validator::check_update(&old, &new).unwrap_err().to_string();
        assert!(error.contains("is immutable"), "{error}");
        let foreign = serde_json::from_value(fake::reported("ForeignCluster", "Unknown")).unwrap();
        Validator::check_update(&foreign, &new).unwrap();
    }
}
