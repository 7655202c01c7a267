//! Reads one `PveHost`, and edits its spec.

use anyhow::{Context as _, bail};
use kube::Api;
use kube::api::Patch;
use pvecm_crds::{PveHost, PveHostSpec};
use serde_json::{Map, Value, json};

use crate::connection::field_owner::{own_patch, owner};
use crate::dialogue::editor::Editor;
use crate::source::live;

/// Reads a `PveHost` of the cluster's namespace.
pub async fn read(editor: &Editor, name: &str) -> anyhow::Result<Option<PveHost>> {
    live::get(&Api::namespaced(editor.client.clone(), &editor.namespace), name).await
}

/// Edits the spec of a `PveHost`, unless another tool manages one of the fields that change. Returns
/// the patch that takes the edit back.
pub async fn set(
    editor: &Editor,
    name: &str,
    edit: impl FnOnce(&mut PveHost),
) -> anyhow::Result<Fields> {
    let host = read(editor, name).await?.with_context(|| format!("there is no PveHost {name}"))?;
    let mut edited = host.clone();
    edit(&mut edited);
    let fields = merge_patch(&host.spec, &edited.spec)?;
    for (key, value) in &fields {
        if let Some(owner) = owner(&host, &["spec", key]) {
            bail!(
                "`spec.{key}` of {name} is managed by {owner}, which would revert it; set it to {value} there"
            );
        }
    }
    patch(editor, name, &fields).await?;
    Ok(merge_patch(&edited.spec, &host.spec)?)
}

/// The fields of a merge patch. A null removes its field.
pub type Fields = Map<String, Value>;

fn merge_patch(from: &PveHostSpec, to: &PveHostSpec) -> serde_json::Result<Fields> {
    let from: Fields = serde_json::from_value(json!(from))?;
    let mut fields: Fields = serde_json::from_value(json!(to))?;
    for key in from.keys() {
        fields.entry(key).or_insert(Value::Null);
    }
    fields.retain(|key, value| from.get(key) != Some(value));
    Ok(fields)
}

pub async fn patch(editor: &Editor, name: &str, fields: &Fields) -> anyhow::Result<()> {
    if fields.is_empty() {
        return Ok(());
    }
    let api: Api<PveHost> = Api::namespaced(editor.client.clone(), &editor.namespace);
    let patched = api.patch(name, &own_patch(), &Patch::Merge(json!({"spec": fields}))).await;
    patched.with_context(|| format!("cannot edit the PveHost {name}")).map(drop)
}
