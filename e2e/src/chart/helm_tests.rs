//! The chart's output for various values, and its validation of them.

mod integration;
mod kustomizations;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::chart::{self, objects};
use crate::command;
use crate::previous_release::Previous;

/// Values that enable every optional feature.
const ALL: [&str; 7] = [
    "--set=replicas=3",
    "--set=networkPolicy.enabled=true",
    "--set=monitoring.serviceMonitor.enabled=true",
    "--set=monitoring.rules.enabled=true",
    "--set=monitoring.dashboard.enabled=true",
    "--set=watchNamespaces={a,b}",
    "--set=extraArgs={--listen=[::]:8080}",
];

#[test]
fn generated_manifests_match_the_chart() -> Result<()> {
    for (path, text) in chart::made()?.into_iter().chain([chart::install()?]) {
        let written = fs::read_to_string(&path).unwrap_or_default();
        ensure!(written == text, "{} is stale: cargo xtask crds", path.display());
    }
    Ok(())
}

/// With an equal version, apt would not upgrade a package, and Kubernetes would keep the old image.
#[test]
fn the_chart_has_the_workspace_version_which_is_above_the_previous_release() -> Result<()> {
    let image_tag = |chart: &Path| -> Result<String> {
        let objects = chart::objects_of(chart, &[])?;
        let image = pod(&objects)?["containers"][0]["image"].as_str().context("no image")?;
        Ok(image.rsplit_once(':').context("the image has no tag")?.1.to_owned())
    };
    let previous = image_tag(&Previous::chart())?;
    let present = image_tag(&chart::folder())?;
    ensure!(present == env!("CARGO_PKG_VERSION"), "Chart.yaml has {present}, unlike Cargo.toml");
    let mut compare = Command::new("dpkg");
    compare.args(["--compare-versions", &present, "gt", &previous]);
    ensure!(command::output(&mut compare)?.success(), "raise the version above {previous}");
    Ok(())
}

#[test]
fn rejects_invalid_values_by_name() -> Result<()> {
    let refused = [
        ("--set=replica=2", "additional properties 'replica' not allowed"),
        ("--set=image.tags=x", "additional properties 'tags' not allowed"),
        ("--set=monitoring.alerts.enabled=true", "additional properties 'alerts' not allowed"),
        ("--set=replicas=9", "maximum: got 9, want 5"),
        ("--set=replicas=two", "got string, want integer"),
        ("--set=image.repository=", "at '/image/repository': minLength"),
        ("--set=image.pullPolicy=Sometimes", "at '/image/pullPolicy': value must be one of"),
        ("--set=watchNamespaces={Upper}", "at '/watchNamespaces/0': 'Upper' does not match"),
        ("--set=watchNamespaces={a,a}", "items at 0 and 1 are equal"),
        ("--set=log.format=xml", "at '/log/format': value must be one of"),
        ("--set=tracing.endpoint=https://x:4318", "'https://x:4318' does not match"),
        ("--set=extraArgs={positional}", "at '/extraArgs/0': 'positional' does not match"),
        ("--set=networkPolicy.apiServerPorts={70000}", "maximum: got 70,000, want 65,535"),
        ("--set=monitoring.serviceMonitor.interval=often", "'often' does not match"),
        ("--set=monitoring.rules.repositoryUrl=ftp://x/", "'ftp://x/' does not match"),
        ("--set=leaderElection.renewDeadlineSeconds=15", "a leader must stop writing before"),
        ("--set=leaderElection.retryPeriodSeconds=10", "a leader must stop writing before"),
    ];
    for (value, message) in refused {
        let done = chart::template(&[value])?;
        ensure!(!done.success(), "{value} is accepted");
        ensure!(done.stderr.contains(message), "{value}: {}", done.stderr);
    }
    Ok(())
}

/// `helm upgrade --reuse-values` omits values that were added later. Chart 0.0.1 lacks these groups
/// of values.
#[test]
fn renders_with_the_values_of_the_first_release() -> Result<()> {
    let lacking = "--set=tracing=null,rbac=null,networkPolicy=null,monitoring=null,enabled=null,\
                   fullnameOverride=null,commonLabels=null,serviceAccount=null,extraEnv=null";
    ensure!(objects(&[lacking])? == objects(&[])?, "the output differs from that of the defaults");
    Ok(())
}

#[test]
fn the_image_tag_may_include_a_digest() -> Result<()> {
    let digest = "a".repeat(64);
    let objects = objects(&[&format!("--set=image.tag=0.1.0@sha256:{digest}")])?;
    let image = &pod(&objects)?["containers"][0]["image"];
    ensure!(
        image.as_str().is_some_and(|image| image.ends_with(&format!(":0.1.0@sha256:{digest}"))),
        "{image}"
    );
    ensure!(!chart::template(&[&format!("--set=image.tag=@sha256:{digest}")])?.success(), "no tag");
    Ok(())
}

/// Helm rejects default values that the schema lacks. This test checks that the schema has no
/// values that the defaults lack.
#[test]
fn every_value_in_the_schema_has_a_default() -> Result<()> {
    let read = |name: &str| fs::read_to_string(chart::folder().join(name)).context(name.to_owned());
    let schema: Value = serde_json::from_str(&read("values.schema.json")?)?;
    let values = chart::read(&read("values.yaml")?)?.pop().context("no values")?;
    compare(&schema, &values, "")
}

fn compare(schema: &Value, values: &Value, path: &str) -> Result<()> {
    for (name, below) in schema["properties"].as_object().into_iter().flatten() {
        // Values of subcharts, and optional ones.
        let absent = ["global", "requests", "limits"].contains(&&**name);
        ensure!(absent || values.get(name).is_some(), "{path}{name} is only in the schema");
        compare(below, &values[name], &format!("{path}{name}."))?;
    }
    Ok(())
}

#[test]
fn replicas_are_spread_and_have_a_disruption_budget() -> Result<()> {
    let one = objects(&[])?;
    ensure!(find(&one, "PodDisruptionBudget").is_err(), "a lone operator cannot be evicted");
    ensure!(pod(&one)?["topologySpreadConstraints"].is_null(), "a lone operator is spread");
    let three = objects(&["--set=replicas=3"])?;
    ensure!(find(&three, "Deployment")?["spec"]["replicas"] == 3, "not three");
    let budget = &find(&three, "PodDisruptionBudget")?["spec"];
    ensure!(budget["maxUnavailable"] == 1, "{budget}");
    let labels = &find(&three, "Deployment")?["spec"]["template"]["metadata"]["labels"];
    let spread = &pod(&three)?["topologySpreadConstraints"][0]["labelSelector"]["matchLabels"];
    for selector in [&budget["selector"]["matchLabels"], spread] {
        let selector = selector.as_object().context("no selector")?;
        ensure!(selector.iter().all(|(name, value)| labels[name] == *value), "{selector:?}");
    }
    Ok(())
}

#[test]
fn pods_are_always_restricted_and_probed() -> Result<()> {
    for values in [&[][..], &ALL] {
        let objects = objects(values)?;
        let pod = pod(&objects)?;
        let container = &pod["containers"][0];
        let of_pod = &pod["securityContext"];
        let own = &container["securityContext"];
        ensure!(of_pod["runAsNonRoot"] == true && of_pod["runAsUser"] == 65532, "{of_pod}");
        ensure!(of_pod["seccompProfile"]["type"] == "RuntimeDefault", "{of_pod}");
        ensure!(own["allowPrivilegeEscalation"] == false, "{own}");
        ensure!(own["readOnlyRootFilesystem"] == true, "{own}");
        ensure!(own["capabilities"]["drop"] == json!(["ALL"]), "{own}");
        ensure!(container["livenessProbe"]["httpGet"]["path"] == "/live", "no liveness probe");
        ensure!(container["readinessProbe"]["httpGet"]["path"] == "/ready", "no readiness probe");
        ensure!(!container["resources"]["limits"]["memory"].is_null(), "memory has no limit");
    }
    Ok(())
}

#[test]
fn pod_values_reach_the_pod_template() -> Result<()> {
    let set = "podLabels.team=infra,podAnnotations.note=x,priorityClassName=high,nodeSelector.\
               disk=ssd,image.repository=example.org/o,image.tag=v2,image.pullSecrets={key},log.\
               level=debug,tolerations[0].operator=Exists,affinity.podAffinity.x=y,\
               extraArgs={--log-format=text}";
    let objects = objects(&["--set", set])?;
    let template = &find(&objects, "Deployment")?["spec"]["template"];
    let pod = pod(&objects)?;
    let container = &pod["containers"][0];
    for (is, expected) in [
        (&template["metadata"]["labels"]["team"], json!("infra")),
        (&template["metadata"]["annotations"], json!({"note": "x"})),
        (&pod["priorityClassName"], json!("high")),
        (&pod["nodeSelector"], json!({"disk": "ssd", "kubernetes.io/arch": "amd64"})),
        (&pod["tolerations"], json!([{"operator": "Exists"}])),
        (&pod["affinity"], json!({"podAffinity": {"x": "y"}})),
        (&pod["imagePullSecrets"], json!([{"name": "key"}])),
        (&container["image"], json!("example.org/o:v2")),
        (&container["env"][0], json!({"name": "RUST_LOG", "value": "debug"})),
    ] {
        ensure!(*is == expected, "expected {expected}, got {is}");
    }
    let arguments = container["args"].as_array().context("no arguments")?;
    ensure!(arguments.last() == Some(&json!("--log-format=text")), "{arguments:?}");
    Ok(())
}

#[test]
fn watch_namespaces_limits_the_role_bindings() -> Result<()> {
    let objects = objects(&["--set=watchNamespaces={a,b}"])?;
    let bound: BTreeSet<&str> = all(&objects, "RoleBinding")
        .filter_map(|binding| binding["metadata"]["namespace"].as_str())
        .collect();
    ensure!(bound == BTreeSet::from(["a", "b", "pvecm-system"]), "{bound:?}");
    ensure!(find(&objects, "ClusterRoleBinding").is_err(), "there is a ClusterRoleBinding");
    let arguments = &pod(&objects)?["containers"][0]["args"];
    ensure!(arguments.to_string().contains(r#""--namespace=a","--namespace=b""#), "{arguments}");
    Ok(())
}

#[test]
fn aggregated_roles_cannot_create_changes_or_write_a_status() -> Result<()> {
    let objects = objects(&[])?;
    let mut seen = 0;
    for role in all(&objects, "ClusterRole") {
        let labels = role["metadata"]["labels"].to_string();
        if !labels.contains("aggregate-to-") {
            continue;
        }
        seen += 1;
        for rule in role["rules"].as_array().into_iter().flatten() {
            let resources = rule["resources"].to_string();
            let verbs = rule["verbs"].to_string();
            ensure!(!resources.contains('/') && !rule.to_string().contains('*'), "{rule}");
            ensure!(!resources.contains("pvechanges") || !verbs.contains("create"), "{rule}");
            let approves = verbs.contains("approve");
            let shared = labels.contains("to-edit") || labels.contains("to-view");
            ensure!(!approves || !shared, "a role other than admin may approve: {rule}");
        }
    }
    ensure!(seen == 3, "{seen} roles are aggregated");
    let without = chart::objects(&["--set=rbac.aggregate=false"])?;
    ensure!(
        !json!(without).to_string().contains("aggregate-to-"),
        "aggregation cannot be disabled"
    );
    Ok(())
}

#[test]
fn the_network_policy_allows_metrics_dns_and_the_api_server() -> Result<()> {
    ensure!(find(&objects(&[])?, "NetworkPolicy").is_err(), "it is enabled by default");
    let set = ["--set=networkPolicy.enabled=true", "--set=networkPolicy.apiServerPorts={6444}"];
    let objects = objects(&set)?;
    let policy = &find(&objects, "NetworkPolicy")?["spec"];
    let port = |protocol: &str, port: Value| json!({"protocol": protocol, "port": port});
    ensure!(policy["policyTypes"] == json!(["Ingress", "Egress"]), "{policy}");
    ensure!(policy["ingress"] == json!([{"ports": [port("TCP", json!("http"))]}]), "{policy}");
    let names = json!({"ports": [port("UDP", json!(53)), port("TCP", json!(53))]});
    let api = json!({"ports": [port("TCP", json!(6444))]});
    ensure!(policy["egress"] == json!([api, names]), "{policy}");
    for (collector, at) in [("http://x.y:4318", 4318), ("http://x", 80)] {
        let traced = format!("--set=tracing.endpoint={collector}");
        let objects = chart::objects(&[&set[..], &[&traced]].concat())?;
        let policy = &find(&objects, "NetworkPolicy")?["spec"];
        let collector = json!({"ports": [port("TCP", json!(at))]});
        ensure!(policy["egress"] == json!([api, names, collector]), "{policy}");
    }
    Ok(())
}

#[test]
fn the_alerts_are_installed_where_prometheus_can_read_them() -> Result<()> {
    let prometheus = "--api-versions=monitoring.coreos.com/v1";
    let off = "--set=monitoring.serviceMonitor.enabled=false,monitoring.rules.enabled=false";
    for (flags, expected) in [(vec![], 0), (vec![prometheus], 1), (vec![prometheus, off], 0)] {
        let objects = objects(&flags)?;
        let found = ["PrometheusRule", "ServiceMonitor"].map(|kind| all(&objects, kind).count());
        ensure!(found == [expected; 2], "{flags:?} renders {found:?}");
    }
    Ok(())
}

#[test]
fn monitoring_objects_are_optional() -> Result<()> {
    let plain = objects(&[])?;
    ensure!(all(&plain, "Service").count() == 1, "nothing can be scraped");
    for kind in ["ServiceMonitor", "PrometheusRule", "ConfigMap"] {
        ensure!(find(&plain, kind).is_err(), "{kind} is enabled by default");
    }
    let url = "--set=monitoring.rules.repositoryUrl=https://git.example/r/";
    let more = "--set=monitoring.serviceMonitor.labels.release=p,monitoring.rules.labels.release=q";
    let objects = objects(&[&ALL[..], &[url, more]].concat())?;
    let monitor = find(&objects, "ServiceMonitor")?;
    ensure!(monitor["metadata"]["labels"]["release"] == "p", "{monitor}");
    let service = find(&objects, "Service")?;
    let selected = monitor["spec"]["selector"]["matchLabels"].as_object().context("no selector")?;
    let labels = &service["metadata"]["labels"];
    ensure!(selected.iter().all(|(name, value)| labels[name] == *value), "{labels}");
    ensure!(monitor["spec"]["endpoints"][0]["port"] == service["spec"]["ports"][0]["name"]);
    let rules = find(&objects, "PrometheusRule")?;
    ensure!(rules["metadata"]["labels"]["release"] == "q", "{rules}");
    let first = &rules["spec"]["groups"][0]["rules"][0]["annotations"]["runbook_url"];
    let first = first.as_str().context("an alert without a runbook")?;
    ensure!(first.starts_with("https://git.example/r/operator/docs/runbooks/"), "{first}");
    let board = find(&objects, "ConfigMap")?;
    ensure!(board["metadata"]["labels"]["grafana_dashboard"] == "1", "{board}");
    let board = board["data"]["pvecm-operator.json"].as_str().context("no dashboard")?;
    let _json: Value = serde_json::from_str(board)?;
    Ok(())
}

#[test]
fn no_alert_has_a_link_that_cannot_open() -> Result<()> {
    let objects = objects(&ALL)?;
    let rules = find(&objects, "PrometheusRule")?.to_string();
    ensure!(rules.contains("operator/docs/runbooks/") && !rules.contains("runbook_url"), "{rules}");
    Ok(())
}

#[test]
fn the_roles_the_spread_and_the_security_context_can_be_the_users_own() -> Result<()> {
    let objects = objects(&[
        "--set=rbac.create=false,replicas=2",
        "--set=podSecurityContext.fsGroup=7,podSecurityContext.runAsUser=8",
        "--set=topologySpreadConstraints[0].topologyKey=zone",
    ])?;
    for kind in ["ClusterRoleBinding", "RoleBinding"] {
        ensure!(find(&objects, kind).is_err(), "there is a {kind}");
    }
    let pod = pod(&objects)?;
    ensure!(pod["topologySpreadConstraints"] == json!([{"topologyKey": "zone"}]), "{pod}");
    let expected = json!({"fsGroup": 7, "runAsUser": 8, "runAsGroup": 65532, "runAsNonRoot": true,
        "seccompProfile": {"type": "RuntimeDefault"}});
    ensure!(pod["securityContext"] == expected, "{pod}");
    Ok(())
}

#[test]
fn alerts_and_runbooks_match() -> Result<()> {
    let alerts = fs::read_to_string(chart::folder().join("files/alerts.yaml"))?;
    let alerts = chart::read(&alerts)?.pop().context("no alerts")?;
    let mut named = BTreeSet::new();
    for alert in alerts["groups"][0]["rules"].as_array().context("no alerts")? {
        let name = alert["alert"].as_str().context("an alert without a name")?;
        let page = alert["annotations"]["runbook_url"].as_str().context(name.to_owned())?;
        ensure!(page == format!("operator/docs/runbooks/{name}.md"), "{name}: {page}");
        named.insert(crate::operator::repository().join(page));
    }
    let folder = fs::read_dir(crate::operator::repository().join("operator/docs/runbooks"))?;
    let pages = folder.map(|entry| Ok(entry?.path())).collect::<Result<BTreeSet<PathBuf>>>()?;
    ensure!(pages == named, "pages {pages:?}, alerts {named:?}");
    Ok(())
}

#[test]
fn the_production_overlay_matches_the_chart() -> Result<()> {
    let production = chart::read(&chart::kustomized("overlays/production")?)?;
    let helm = objects(&[&ALL[1..5], &["--set=replicas=2"]].concat())?;
    for object in &helm {
        let kind = &object["kind"];
        let name = &object["metadata"]["name"];
        let same = |other: &&Value| other["kind"] == *kind && other["metadata"]["name"] == *name;
        let other = production.iter().find(same).with_context(|| format!("no {kind} {name}"))?;
        for part in ["spec", "data", "rules", "subjects", "roleRef"] {
            let expected = object[part].to_string().replace("\"Helm\"", "\"kustomize\"");
            let is = other[part].to_string();
            ensure!(is == expected, "{kind} {name} differs in {part}");
        }
    }
    // Only kustomize creates the namespace.
    ensure!(production.len() == helm.len() + 1, "kustomize renders other objects than helm");
    Ok(())
}

/// When kustomize changes the namespace, every reference to it must change too, including those in
/// role bindings.
#[test]
fn the_base_can_move_to_another_namespace() -> Result<()> {
    // The directory is inside the repository, because kustomize rejects absolute paths.
    let folder = tempfile::tempdir_in(crate::binaries::directory()?)?;
    let up = path_to_root(folder.path())?;
    let text = format!("namespace: elsewhere\nresources: [{up}/manifests/base]\n");
    fs::write(folder.path().join("kustomization.yaml"), text)?;
    let moved = chart::kustomize(folder.path())?;
    ensure!(!moved.contains("pvecm-system"), "the old namespace remains:\n{moved}");
    Ok(())
}

#[test]
fn the_single_namespace_overlay_has_no_cluster_role_binding() -> Result<()> {
    let objects = chart::read(&chart::kustomized("overlays/single-namespace")?)?;
    ensure!(find(&objects, "ClusterRoleBinding").is_err(), "there is a ClusterRoleBinding");
    let mut bindings = all(&objects, "RoleBinding");
    let bound = bindings.any(|binding| {
        binding["metadata"]["namespace"] == "pve" && binding["roleRef"]["kind"] == "ClusterRole"
    });
    ensure!(bound, "there is no RoleBinding in pve");
    let arguments = pod(&objects)?["containers"][0]["args"].to_string();
    ensure!(arguments.contains("--namespace=pve"), "{arguments}");
    Ok(())
}

/// The scenarios `git_examples` run the example for Flux. Argo CD's must differ only in its own objects.
#[test]
fn the_examples_for_flux_and_argo_cd_install_the_same() -> Result<()> {
    let flux = chart::read(&chart::kustomized("examples/flux/clusters/prod/pvecm")?)?;
    let applications = chart::read(&chart::kustomized("examples/argocd/apps")?)?;
    let application = |name: &str| {
        let found = applications.iter().find(|object| object["metadata"]["name"] == name);
        found.map(|object| &object["spec"]).with_context(|| format!("no Application {name}"))
    };
    let operator = &application("pvecm-operator")?["source"];
    let pve = application("pve")?;
    let release = &find(&flux, "HelmRelease")?["spec"];
    ensure!(operator["path"] == release["chart"]["spec"]["chart"], "the charts differ");
    ensure!(operator["helm"]["valuesObject"] == release["values"], "the values differ");
    let sync = &find(&flux, "Kustomization")?["spec"];
    ensure!(sync["healthCheckExprs"][0]["kind"] == "PveCluster", "Flux overlooks problems");
    let tag = concat!("v", env!("CARGO_PKG_VERSION"));
    let flux_tag = &find(&flux, "GitRepository")?["spec"]["ref"]["tag"];
    ensure!(operator["targetRevision"] == tag && flux_tag == tag, "an example lacks {tag}");
    let path = pve["source"]["path"].as_str().context("the Application has no path")?;
    let objects = chart::kustomized(&format!("examples/argocd/{path}"))?;
    ensure!(objects == chart::kustomized("examples/flux/pve")?, "the clusters differ");
    let options = pve["syncPolicy"]["syncOptions"].to_string();
    ensure!(options.contains("PrunePropagationPolicy=background"), "{options}");
    Ok(())
}

#[test]
fn the_flux_component_adds_its_health_check_to_a_flux_kustomization() -> Result<()> {
    let folder = tempfile::tempdir_in(crate::binaries::directory()?)?;
    let up = path_to_root(folder.path())?;
    let flux = json!({"apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization",
        "metadata": {"name": "pve", "namespace": "flux-system"}, "spec": {"wait": true}});
    fs::write(folder.path().join("pve.yaml"), flux.to_string())?;
    let text =
        format!("resources: [pve.yaml]\ncomponents: [{up}/manifests/components/flux-health]");
    fs::write(folder.path().join("kustomization.yaml"), text)?;
    let mut built = chart::read(&chart::kustomize(folder.path())?)?;
    let spec = built[0]["spec"].as_object_mut().context("no spec")?;
    let checks = spec.remove("healthCheckExprs").context("no health checks")?;
    ensure!(checks[0]["kind"] == "PveCluster", "{checks}");
    ensure!(built == [flux], "the component changes more: {built:?}");
    Ok(())
}

/// Returns the relative path from a directory to the root of the repository.
fn path_to_root(folder: &Path) -> Result<String> {
    let root = crate::operator::repository().canonicalize()?;
    let folder = folder.canonicalize()?;
    let below = folder.strip_prefix(root).context("the target directory is outside the tree")?;
    Ok(vec![".."; below.components().count()].join("/"))
}

fn all<'a>(objects: &'a [Value], kind: &'a str) -> impl Iterator<Item = &'a Value> {
    objects.iter().filter(move |object| object["kind"] == kind)
}

fn find<'a>(objects: &'a [Value], kind: &str) -> Result<&'a Value> {
    let found = objects.iter().find(|object| object["kind"] == kind);
    found.with_context(|| format!("there is no {kind}"))
}

fn pod(objects: &[Value]) -> Result<&Value> {
    Ok(&find(objects, "Deployment")?["spec"]["template"]["spec"])
}

#[test]
fn the_user_and_group_can_be_left_to_the_platform() -> Result<()> {
    let objects =
        objects(&["--set=securityContext.runAsUser=null,securityContext.runAsGroup=null"])?;
    let expected = json!({"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}});
    let context = &pod(&objects)?["securityContext"];
    ensure!(*context == expected, "{context}");
    Ok(())
}
