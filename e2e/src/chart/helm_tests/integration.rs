//! The chart from a Git source, as a subchart, and with the values that a platform sets on all its
//! charts.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::{ALL, all, find, pod};
use crate::chart::{self, RELEASE, objects};
use crate::command;
use crate::previous_release::Previous;

const PARENT: &str = "apiVersion: v2
name: platform
version: 1.0.0
dependencies:
- {name: pvecm-operator, version: '*', condition: pvecm-operator.enabled}
";

/// Copies the chart without symbolic links, as Flux's `GitRepository` does.
fn copy_regular_files(to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    let mut find = Command::new("find");
    find.current_dir(chart::folder()).args([".", "-type", "f", "-exec", "cp", "--parents", "-t"]);
    command::run(find.arg(to).args(["{}", "+"])).map(drop)
}

fn name(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

#[test]
fn renders_from_a_git_source() -> Result<()> {
    let source = tempfile::tempdir()?;
    copy_regular_files(source.path())?;
    let rendered = chart::objects_of(source.path(), &ALL)?;
    ensure!(all(&rendered, "CustomResourceDefinition").count() == 3, "CRDs are missing");
    ensure!(rendered == objects(&ALL)?, "the output differs from that of the checkout");
    Ok(())
}

#[test]
fn renders_as_a_subchart_that_its_parent_can_disable() -> Result<()> {
    let parent = tempfile::tempdir()?;
    let parent = parent.path();
    fs::write(parent.join("Chart.yaml"), PARENT)?;
    copy_regular_files(&parent.join("charts/pvecm-operator"))?;
    let enabled = chart::objects_of(parent, &["--set=pvecm-operator.enabled=true"])?;
    ensure!(enabled == objects(&[])?, "the output differs from that of the chart alone");
    let disabled = chart::objects_of(parent, &["--set=pvecm-operator.enabled=false"])?;
    ensure!(disabled.is_empty(), "a disabled subchart renders {} objects", disabled.len());
    let labelled = chart::objects_of(parent, &["--set=global.commonLabels.team=a,global.other=b"])?;
    for object in &labelled {
        ensure!(object["metadata"]["labels"]["team"] == "a", "{} has no label", name(object));
    }
    Ok(())
}

/// Helm would delete a renamed object, and Kubernetes rejects another selector.
#[test]
fn the_names_and_the_selector_of_the_previous_chart_stay() -> Result<()> {
    for values in [&[][..], &ALL] {
        let previous = chart::objects_of(&Previous::chart(), values)?;
        let present = objects(values)?;
        for old in &previous {
            let is_same = |new: &Value| new["kind"] == old["kind"] && name(new) == name(old);
            ensure!(present.iter().any(is_same), "{} {} is gone", old["kind"], name(old));
        }
        let old = find(&previous, "Deployment")?;
        let new = find(&present, "Deployment")?;
        ensure!(old["spec"]["selector"] == new["spec"]["selector"], "the selector has changed");
    }
    Ok(())
}

/// The result equals that of a release with this name, so no name or reference is forgotten.
#[test]
fn fullname_override_replaces_the_release_name_except_in_labels() -> Result<()> {
    for values in [&[][..], &ALL] {
        let render = |release: &str, more: &[&str]| -> Result<String> {
            let output = chart::template_of(release, &chart::folder(), &[values, more].concat())?;
            ensure!(output.success(), "{}", output.stderr);
            Ok(output.stdout)
        };
        let overridden = render("parent", &["--set=fullnameOverride=other"])?;
        let overridden = overridden.replace("/instance: parent\n", "/instance: other\n");
        let expected = render("other", &[])?;
        let difference = overridden.lines().zip(expected.lines()).find(|(one, two)| one != two);
        ensure!(overridden == expected, "the first difference is {difference:?}");
    }
    Ok(())
}

#[test]
fn common_labels_reach_every_object_and_pod_but_no_selector() -> Result<()> {
    let set = r"--set=commonLabels.team=a,commonLabels.app\.kubernetes\.io/name=other";
    let labelled = objects(&[&ALL[..], &[set]].concat())?;
    let deployment = find(&labelled, "Deployment")?;
    for object in labelled.iter().chain([&deployment["spec"]["template"]]) {
        let labels = &object["metadata"]["labels"];
        ensure!(labels["team"] == "a", "{} has the labels {labels}", name(object));
        ensure!(labels["app.kubernetes.io/name"] != "other", "{} is renamed", name(object));
    }
    let plain = objects(&[])?;
    let selector = &find(&plain, "Deployment")?["spec"]["selector"];
    ensure!(deployment["spec"]["selector"] == *selector, "the selector has changed");
    Ok(())
}

#[test]
fn an_objects_own_label_replaces_a_common_one() -> Result<()> {
    let set = "--set=commonLabels.team=common,podLabels.team=own,serviceAccount.labels.team=own,\
               monitoring.serviceMonitor.labels.team=own,monitoring.rules.labels.team=own,\
               monitoring.dashboard.labels.team=own";
    let text = chart::template(&[&ALL[..], &[set]].concat())?.stdout;
    let own: Vec<_> = text.split("\n---\n").filter(|it| it.contains("team: own")).collect();
    ensure!(own.len() == 5, "{} objects have their own label", own.len());
    // Only the Deployment has the common label too, outside its pod template.
    let common = own.concat().matches("team: common").count();
    ensure!(common == 1, "a key appears twice: {own:?}");
    Ok(())
}

#[test]
fn extra_env_follows_the_charts_own_variables() -> Result<()> {
    let extra = json!([
        {"name": "NO_PROXY", "value": "a, \"b\": #c"},
        {"name": "B", "valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}},
    ]);
    let variables = |values: &[&str]| -> Result<Vec<Value>> {
        let objects = objects(values)?;
        pod(&objects)?["containers"][0]["env"].as_array().cloned().context("no variables")
    };
    let mut expected = variables(&[])?;
    expected.extend([extra[0].clone(), extra[1].clone()]);
    let rendered = variables(&[&format!("--set-json=extraEnv={extra}")])?;
    ensure!(rendered == expected, "{rendered:?}");
    Ok(())
}

/// The admission policies recognise the operator by its account's name. With the wrong name they
/// would not restrict it.
#[test]
fn the_pod_the_bindings_and_the_policies_use_the_chosen_service_account() -> Result<()> {
    for more in ["create=true", "create=false", "create=false,watchNamespaces={a}"] {
        let objects =
            objects(&[&format!("--set=serviceAccount.name=robot,serviceAccount.{more}")])?;
        let created: Vec<_> = all(&objects, "ServiceAccount").map(name).collect();
        let expected: &[&str] = if more == "create=true" { &["robot"] } else { &[] };
        ensure!(created == expected, "{more} creates {created:?}");
        ensure!(pod(&objects)?["serviceAccountName"] == "robot", "the pod has another account");
        for binding in all(&objects, "RoleBinding").chain(all(&objects, "ClusterRoleBinding")) {
            ensure!(binding["subjects"][0]["name"] == "robot", "{binding}");
        }
        let text = json!(objects).to_string();
        ensure!(text.contains("endsWith(':robot')"), "no policy knows the account");
        ensure!(!text.contains(&format!(":{RELEASE}'")), "a policy names the default account");
    }
    Ok(())
}

#[test]
fn the_pod_has_its_token_although_the_account_mounts_none() -> Result<()> {
    let set =
        "--set=serviceAccount.automountServiceAccountToken=false,serviceAccount.annotations.a=b";
    let objects = objects(&[set])?;
    let account = find(&objects, "ServiceAccount")?;
    ensure!(account["automountServiceAccountToken"] == false, "{account}");
    ensure!(account["metadata"]["annotations"] == json!({"a": "b"}), "{account}");
    ensure!(pod(&objects)?["automountServiceAccountToken"] == true, "the pod has no token");
    Ok(())
}

#[test]
fn rejects_names_and_variables_that_would_not_work() -> Result<()> {
    for (value, message) in [
        ("fullnameOverride=Upper", "'Upper' does not match"),
        ("fullnameOverride=pvecm-host-a", "like the account of a host"),
        ("serviceAccount.name=pvecm-host-a", "like the account of a host"),
        ("serviceAccount.create=false", "Set serviceAccount.name"),
        ("commonLabels.a=1", "got number, want string"),
        ("extraEnv[0].value=a", "missing property 'name'"),
        ("extraEnv[0].name=RUST_LOG", "the chart sets RUST_LOG itself"),
    ] {
        let done = chart::template(&["--set", value])?;
        ensure!(!done.success() && done.stderr.contains(message), "{value}: {}", done.stderr);
    }
    Ok(())
}

#[test]
fn a_digest_a_name_suffix_and_volumes_reach_the_pod_which_runs_on_amd64() -> Result<()> {
    let digest = format!("sha256:{}", "a".repeat(64));
    let pinned = format!("--set=image.digest={digest}");
    let objects = objects(&[
        &pinned,
        "--set=nameOverride=blue",
        "--set=extraVolumes[0].name=ca,extraVolumes[0].configMap.name=ca",
        "--set=extraVolumeMounts[0].name=ca,extraVolumeMounts[0].mountPath=/ca",
    ])?;
    ensure!(name(find(&objects, "Deployment")?) == format!("{RELEASE}-blue"));
    let pod = pod(&objects)?;
    let container = &pod["containers"][0];
    let image = format!("pvecm-operator:{}@{digest}", env!("CARGO_PKG_VERSION"));
    ensure!(container["image"] == image, "{container}");
    ensure!(
        container["volumeMounts"] == json!([{"name": "ca", "mountPath": "/ca"}]),
        "{container}"
    );
    ensure!(pod["volumes"] == json!([{"name": "ca", "configMap": {"name": "ca"}}]), "{pod}");
    ensure!(pod["nodeSelector"] == json!({"kubernetes.io/arch": "amd64"}), "{pod}");
    let twice = chart::template(&[&pinned, &format!("--set=image.tag=1@{digest}")])?;
    ensure!(twice.stderr.contains("both have a digest"), "{twice:?}");
    Ok(())
}
