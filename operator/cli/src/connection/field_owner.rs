//! Finds the manager of a field. The plugin does not write a field that another tool would revert.

use kube::Resource;
use kube::api::PatchParams;
use serde_json::Value;

/// Flux strips fields whose manager begins with `kubectl`, so the plugin writes under its own name.
pub const FIELD_MANAGER: &str = "pvecm";

/// The annotation in which `kubectl apply` stores the applied file.
pub const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The parameters of a merge patch by the plugin.
pub fn own_patch() -> PatchParams {
    PatchParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PatchParams::default() }
}

/// The tool that manages a field: a server-side apply, or a file that `kubectl apply` applies.
/// A plain update does not count. It set the field once, perhaps only as a default.
pub fn owner(object: &impl Resource, path: &[&str]) -> Option<String> {
    let meta = object.meta();
    let file = meta.annotations.as_ref().and_then(|all| all.get(LAST_APPLIED));
    let file = file.and_then(|text| serde_json::from_str::<Value>(text).ok());
    // `kubectl pvecm apply` gives kubectl the defaults too. Its file shows what it really sets.
    let is_harmless =
        |manager: &str| manager == FIELD_MANAGER || manager == "kubectl" && file.is_some();
    let applies = meta.managed_fields.iter().flatten().find(|entry| {
        let fields = entry.fields_v1.as_ref().map(|fields| &fields.0);
        let step = |fields: &'_ Value, key: &str| fields.get(format!("f:{key}")).cloned();
        let owned =
            fields.and_then(|all| path.iter().try_fold(all.clone(), |at, key| step(&at, key)));
        entry.operation.as_deref() == Some("Apply")
            && !entry.manager.as_deref().is_some_and(is_harmless)
            && owned.is_some()
    });
    if let Some(entry) = applies {
        return Some(format!("field manager `{}`", entry.manager.as_deref().unwrap_or_default()));
    }
    let kept = file?.pointer(&format!("/{}", path.join("/"))).is_some_and(|kept| !kept.is_null());
    kept.then(|| "the file that was applied with `kubectl apply`".to_owned())
}
