//! The commits that the operator accepts, although their sync does harm or has no effect.

use kube::ResourceExt as _;
use pvecm_crds::PveCluster;
use pvecm_crds::cluster::RemovedSettings;
use pvecm_crds::spec::protections::replaced_key;

use crate::dialogue::preview::Preview;
use crate::dialogue::protections::{copies, leaving_storage, shortened_retention};
use crate::source::copy_reports::CopyReports;

const SYNC_TOOLS: [&str; 2] = ["kustomize-controller", "argocd-controller"];

/// Each cause has its next step.
pub fn all(preview: &Preview, allows_other_copy: bool) -> Vec<String> {
    let spec = &preview.edited.cluster.spec;
    let mut found = Vec::from_iter(mistyped_key(&preview.edited.cluster));
    let Some((live, stored)) = preview.live.as_ref().zip(preview.effective_spec()) else {
        return found;
    };
    found.extend(other_copy(preview).filter(|_| !allows_other_copy));
    found.extend(shortened_retention(&stored, spec));
    found.extend(leaving_storage(&stored, &preview.edited));
    found.extend(staying_device(live, &preview.edited.cluster));
    found.extend(former_tool(live));
    found
}

fn mistyped_key(file: &PveCluster) -> Option<String> {
    let recipient = &file.spec.outside_copy.as_ref().filter(|it| !it.is_ended())?.recipient;
    (!is_key(recipient)).then(|| {
        format!(
            "the recipient {recipient} is no key; use the one that `age-keygen -o key.txt` prints"
        )
    })
}

fn is_key(recipient: &str) -> bool {
    recipient.parse::<age::x25519::Recipient>().is_ok()
}

/// A storage may be replaced while a node reports that it fails. No revert brings a replaced key back.
fn other_copy(preview: &Preview) -> Option<String> {
    let stored = preview.effective_spec()?;
    let spec = &preview.edited.cluster.spec;
    let (old, new) = copies(&stored, spec)?;
    let attempt = CopyReports::of(&preview.edited).attempt_for(old);
    let may_work = attempt.is_none_or(|(_, it)| it.failure.is_none());
    let effect = match replaced_key(&stored, spec).filter(|_| is_key(&old.recipient)) {
        Some((old, new)) => format!(
            "replaces the key {old} of the outside copy with {new} permanently, and a key that was \
             replaced before gets no copy"
        ),
        None if may_work && old.storage != new.storage => format!(
            "ends the outside copy on {}, and no node has tested {}",
            old.storage, new.storage
        ),
        None => return None,
    };
    Some(format!("the sync {effect}; if you mean that, pass --allow-other-copy"))
}

/// The revert of the commit that has added a `QDevice` does not remove it.
fn staying_device(live: &PveCluster, file: &PveCluster) -> Option<String> {
    let witness = live.spec.witness()?;
    let has_device = file.spec.quorum.as_ref().is_some_and(|it| it.device.is_some());
    let is_reverted = file.spec.rollout.removed_settings == Some(RemovedSettings::Revert);
    let votes = live.reported()?.quorum.as_ref()?.device.is_some();
    (votes && !has_device && !is_reverted).then(|| {
        format!(
            "the QDevice on {witness} would go on voting without being managed; to remove it, commit \
             `quorum.device.type: None`"
        )
    })
}

/// A server-side apply removes no field that another manager has too.
fn former_tool(live: &PveCluster) -> Option<String> {
    let entries = live.managed_fields().iter().enumerate();
    let tools: Vec<_> = entries
        .filter(|(_, it)| it.fields_v1.as_ref().is_some_and(|it| it.0.get("f:spec").is_some()))
        .filter_map(|(at, it)| Some((it.time.as_ref()?.0, at, it.manager.as_deref()?)))
        .filter(|(.., name)| SYNC_TOOLS.contains(name))
        .collect();
    let (_, at, name) = tools.iter().min()?;
    let path = format!("/metadata/managedFields/{at}");
    let removal = serde_json::json!([
        {"op": "test", "path": format!("{path}/manager"), "value": name},
        {"op": "remove", "path": path},
    ]);
    tools.iter().any(|(.., other)| other != name).then(|| {
        format!(
            "{name} still has fields of the spec, so no sync removes a node or a setting; run \
             `kubectl patch pvecluster {} -n {} --type json -p '{removal}'`",
            live.name_any(),
            live.namespace().unwrap_or_default()
        )
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fake;

    fn cluster(edit: impl FnOnce(&mut Value)) -> PveCluster {
        let mut cluster = fake::reported("AsWanted", "Quorate");
        edit(&mut cluster);
        serde_json::from_value(cluster).unwrap()
    }

    #[test]
    fn the_older_of_two_tools_is_named() {
        let entry = |manager, day| json!({"manager": manager, "time": format!("2026-01-0{day}T00:00:00Z"), "fieldsV1": {"f:spec": {}}});
        let with = |entries| cluster(|it| it["metadata"]["managedFields"] = entries);
        let argo_cd = entry("argocd-controller", 2);
        assert_eq!(former_tool(&with(json!([argo_cd, entry("kubectl", 1)]))), None);
        let cause = former_tool(&with(json!([argo_cd, entry("kustomize-controller", 1)]))).unwrap();
        assert!(
            cause.starts_with("kustomize-controller ") && cause.contains("Fields/1"),
            "{cause}"
        );
    }

    #[test]
    fn a_qdevice_that_only_leaves_the_spec_is_named() {
        let live = cluster(|it| {
            it["spec"]["quorum"] =
                json!({"device": {"type": "Managed", "hostRef": {"name": "w1"}}});
            it["status"]["quorum"]["device"] = json!(1);
        });
        assert!(staying_device(&live, &cluster(|_| ())).unwrap().contains("on w1"));
        let removed = cluster(|it| it["spec"]["quorum"] = json!({"device": {"type": "None"}}));
        assert_eq!(staying_device(&live, &removed), None);
    }

    #[test]
    fn the_placeholder_of_the_examples_is_no_key() {
        let with = |key: String| {
            cluster(|it| it["spec"]["outsideCopy"] = json!({"storage": "nas", "recipient": key}))
        };
        assert!(mistyped_key(&with(format!("age1replacethis{}", "0".repeat(47)))).is_some());
        let key = age::x25519::Identity::generate().to_public().to_string();
        assert_eq!(mistyped_key(&with(key)), None);
    }
}
