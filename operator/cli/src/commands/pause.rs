//! `kubectl pvecm pause|resume`: sets `spec.rollout.paused`, unless another tool manages it.

use anyhow::Context as _;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client, Resource as _, ResourceExt as _};
use pvecm_crds::PveCluster;
use pvecm_crds::cluster::RESUMED_ANNOTATION;
use serde_json::{Value, json};

use super::cluster_arg::ClusterArg;
use super::host_spec;
use crate::connection::Connection;
use crate::connection::field_owner::{FIELD_MANAGER, own_patch, owner};
use crate::dialogue::editor::Editor;
use crate::exit::{Verdict, refuse};
use crate::output::say;
use crate::source::live;

/// The path of the field.
const PAUSED: [&str; 3] = ["spec", "rollout", "paused"];

/// The arguments of `pause` and `resume`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    cluster: ClusterArg,
    /// Only this node. The agent of a paused node changes and repairs nothing there.
    #[arg(long)]
    node: Option<String>,
}

/// Pauses or resumes a cluster's rollout, or the agent of one node.
pub async fn run(args: &Args, paused: bool, connection: &Connection) -> anyhow::Result<Verdict> {
    let editor = Editor::open(connection, args.cluster.name()).await?;
    let Some(node) = &args.node else {
        if !paused {
            end_inherited_hold(&editor).await?;
        }
        return set(&editor.client, &editor.namespace, &editor.name, paused).await;
    };
    let host = live::host_name(&editor.client, &editor.namespace, node).await?;
    host_spec::set(&editor, &host, |host| host.spec.paused = paused).await?;
    let state = if paused { "paused: its agent changes nothing" } else { "no longer paused" };
    say(format!("{node} is {state}")).map(|()| Verdict::Fine)
}

/// Ends a pause that the hosts remember of an earlier `PveCluster`.
async fn end_inherited_hold(editor: &Editor) -> anyhow::Result<()> {
    if editor.snapshot().await?.state()?.inherited_hold.is_none() {
        return Ok(());
    }
    let api: Api<PveCluster> = Api::namespaced(editor.client.clone(), &editor.namespace);
    let patch = Patch::Merge(json!({"metadata": {"annotations": {RESUMED_ANNOTATION: "true"}}}));
    let patched = api.patch_metadata(&editor.name, &own_patch(), &patch).await;
    patched.map(drop).with_context(|| format!("cannot resume {}", editor.name))
}

async fn set(
    client: &Client,
    namespace: &str,
    name: &str,
    paused: bool,
) -> anyhow::Result<Verdict> {
    write(client, namespace, name, paused).await?;
    let state = if paused { "paused: no new change starts" } else { "no longer paused" };
    say(format!("{name} is {state}")).map(|()| Verdict::Fine)
}

/// Sets the field, unless another tool manages it.
pub(super) async fn write(
    client: &Client,
    namespace: &str,
    name: &str,
    paused: bool,
) -> anyhow::Result<()> {
    let cluster = live::cluster(client, namespace, name).await?;
    if let Some(owner) = owner(&cluster, &PAUSED) {
        refuse!(
            "`spec.rollout.paused` of {name} is managed by {owner}, which would revert it; set it \
             to {paused} there"
        );
    }
    let api: Api<PveCluster> = Api::namespaced(client.clone(), namespace);
    // The creator of the object owns the field through its default, so the apply must be forced.
    let forced = PatchParams::apply(FIELD_MANAGER).force();
    let apply = async |rollout: Value| {
        let patch = patch(&cluster, &rollout);
        let applied = api.patch(name, &forced, &Patch::Apply(&patch)).await;
        applied.map(drop).with_context(|| format!("cannot set `spec.rollout.paused` of {name}"))
    };
    apply(json!({"paused": paused})).await?;
    if !paused {
        // Give up ownership, so that another tool can apply the field without a conflict.
        apply(json!({})).await?;
    }
    Ok(())
}

/// The UID keeps the apply from recreating a cluster that was deleted meanwhile.
fn patch(cluster: &PveCluster, rollout: &Value) -> Value {
    json!({
        "apiVersion": PveCluster::api_version(&()), "kind": PveCluster::kind(&()),
        "metadata": {"name": cluster.name_any(), "uid": cluster.uid()},
        "spec": {"rollout": rollout},
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{client, cluster, server};

    /// The command's result, and the values that were written to `spec.rollout`.
    async fn rollouts(object: Value, paused: bool) -> (Verdict, Vec<Value>) {
        let server = server(&[object]);
        let code = crate::exit::settle(set(&client(&server), "pve", "prod", paused).await).unwrap();
        let writes = server.lock().unwrap().writes.clone();
        for (query, body) in &writes {
            assert!(query.contains("fieldManager=pvecm") && body["metadata"]["uid"] == "u-1");
        }
        let written = writes.iter().map(|(_, body)| body["spec"]["rollout"].clone());
        (code, written.collect())
    }

    fn managed(manager: &str, operation: &str) -> Value {
        let mut object = cluster();
        object["metadata"]["managedFields"] = json!([{
            "manager": manager, "operation": operation, "apiVersion": "pvecm.io/v1alpha1",
            "fieldsType": "FieldsV1",
            "fieldsV1": {"f:spec": {"f:rollout": {"f:paused": {}}}},
        }]);
        object
    }

    #[tokio::test]
    async fn resume_gives_up_ownership_of_the_field() {
        assert_eq!(rollouts(cluster(), true).await.1, [json!({"paused": true})]);
        assert_eq!(rollouts(cluster(), false).await.1, [json!({"paused": false}), json!({})]);
        let ours = managed("pvecm", "Apply");
        assert_eq!(rollouts(ours, false).await.1, [json!({"paused": false}), json!({})]);
    }

    #[tokio::test]
    async fn a_field_that_another_manager_applies_is_not_written() {
        let (code, written) = rollouts(managed("kustomize-controller", "Apply"), true).await;
        assert_eq!((code, written), (Verdict::Findings, Vec::new()));
        let flux: PveCluster =
            serde_json::from_value(managed("kustomize-controller", "Apply")).unwrap();
        assert!(owner(&flux, &PAUSED).unwrap().contains("kustomize-controller"));
    }

    #[tokio::test]
    async fn a_file_that_kubectl_applies_counts_only_if_it_names_the_field() {
        let applied = |spec: Value| {
            let mut object = managed("kubectl-client-side-apply", "Update");
            let file = json!({"spec": spec}).to_string();
            object["metadata"]["annotations"] =
                json!({"kubectl.kubernetes.io/last-applied-configuration": file});
            object
        };
        let silent = applied(json!({"rollout": {"maxRisk": "Outage"}}));
        assert_eq!(rollouts(silent, true).await.1, [json!({"paused": true})]);
        let mut exported = applied(json!({"rollout": {}}));
        exported["metadata"]["managedFields"] =
            managed("kubectl", "Apply")["metadata"]["managedFields"].take();
        assert_eq!(rollouts(exported, true).await.1, [json!({"paused": true})]);
        let names = applied(json!({"rollout": {"paused": false}}));
        assert_eq!(rollouts(names, true).await.1, Vec::<Value>::new());
    }
}
