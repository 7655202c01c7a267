//! The checks of the API server and of the objects that the chart or the server installs.

use anyhow::Context as _;
use k8s_openapi::api::admissionregistration::v1::{
    ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding,
};
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use k8s_openapi::apimachinery::pkg::version::Info;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind, ListParams};
use kube::{Api, Client, ResourceExt as _};
use serde_json::Value;

use super::finding::Finding;
use crate::commands::version::OPERATOR_LABEL;
use crate::output::terms;

const OLDEST_KUBERNETES: (u32, u32) = (1, 33);
/// The chart's admission policies, without the release name in front.
const POLICIES: [&str; 5] = ["accounts", "agents", "approval", "finalizer", "rollout"];
const REINSTALL: &str = "run `helm upgrade --install` with this version's chart, or on a \
                         standalone server install this version's package again";

pub fn api_server(version: &Info) -> Finding {
    let message = format!("Kubernetes {}", version.git_version);
    // Managed services append a `+` to the minor version.
    let number = |text: &str| text.trim_end_matches('+').parse::<u32>().ok();
    let found = number(&version.major).zip(number(&version.minor));
    if found.is_some_and(|found| found < OLDEST_KUBERNETES) {
        let (major, minor) = OLDEST_KUBERNETES;
        let fix = format!("upgrade Kubernetes to {major}.{minor} or later");
        return Finding::failed(format!("{message} is too old"), fix);
    }
    Finding::ok(message)
}

pub async fn crds(client: &Client) -> anyhow::Result<Finding> {
    let api = Api::<CustomResourceDefinition>::all(client.clone());
    let mut missing = Vec::new();
    let mut outdated = Vec::new();
    for expected in pvecm_crds::install::definitions() {
        let found = api.get_opt(&expected.name_any()).await.context("cannot read the CRDs")?;
        let kind = expected.spec.names.kind.clone();
        match found.filter(is_established) {
            Some(found) => {
                let field = missing_field(&schema(&expected)?, &schema(&found)?);
                outdated.extend(field.map(|field| format!("{kind} lacks {field}")));
            }
            None => missing.push(kind),
        }
    }
    Ok(if !missing.is_empty() {
        Finding::failed(format!("not installed: {}", missing.join(", ")), REINSTALL)
    } else if outdated.is_empty() {
        Finding::ok("installed, with every field that this plugin knows")
    } else {
        Finding::warning(format!("older than this plugin: {}", outdated.join(", ")), REINSTALL)
    })
}

fn is_established(crd: &CustomResourceDefinition) -> bool {
    let mut conditions = crd.status.iter().flat_map(|status| status.conditions.iter().flatten());
    conditions.any(|condition| condition.type_ == "Established" && condition.status == "True")
}

fn schema(crd: &CustomResourceDefinition) -> serde_json::Result<Value> {
    let stored = crd.spec.versions.iter().find(|version| version.storage);
    serde_json::to_value(stored.and_then(|it| it.schema.as_ref()?.open_api_v3_schema.as_ref()))
}

/// The path of the first field of one schema that another lacks.
fn missing_field(expected: &Value, found: &Value) -> Option<String> {
    if let Some(items) = expected.get("items") {
        return missing_field(items, &found["items"]);
    }
    expected["properties"].as_object()?.iter().find_map(
        |(name, expected)| match found["properties"].get(name) {
            Some(found) => Some(format!("{name}.{}", missing_field(expected, found)?)),
            None => Some(name.clone()),
        },
    )
}

pub async fn policies(client: &Client) -> anyhow::Result<Finding> {
    let ours = ListParams::default().labels(OPERATOR_LABEL);
    let policies = Api::<ValidatingAdmissionPolicy>::all(client.clone()).list(&ours).await;
    let policies = policies.context("cannot read the admission policies")?;
    let bindings = Api::<ValidatingAdmissionPolicyBinding>::all(client.clone()).list(&ours).await;
    let bindings = bindings.context("cannot read the admission policy bindings")?;
    let denying = bindings.iter().filter_map(|binding| {
        let spec = binding.spec.as_ref()?;
        let denies = spec.validation_actions.iter().flatten().any(|action| action == "Deny");
        spec.policy_name.clone().filter(|_| denies)
    });
    let exists = |name: &String| policies.iter().any(|policy| policy.name_any() == *name);
    Ok(enforcement(&denying.filter(exists).collect::<Vec<_>>()))
}

fn enforcement(enforced: &[String]) -> Finding {
    let is_enforced = |policy: &str| enforced.iter().any(|it| it.ends_with(&format!("-{policy}")));
    let missing: Vec<_> = POLICIES.into_iter().filter(|policy| !is_enforced(policy)).collect();
    if missing.is_empty() {
        return Finding::ok(format!("enforced: {}", POLICIES.join(", ")));
    }
    Finding::failed(format!("not enforced: {}", missing.join(", ")), REINSTALL)
}

/// `None` for a Kubernetes without the Prometheus operator. The chart looks for that only while it is installed.
/// A user who may not list the rules gets no answer either.
pub async fn alerts(client: &Client) -> Option<anyhow::Result<Finding>> {
    let kind = GroupVersionKind::gvk("monitoring.coreos.com", "v1", "PrometheusRule");
    let api = Api::<DynamicObject>::all_with(client.clone(), &ApiResource::from_gvk(&kind));
    let rules = match api.list_metadata(&ListParams::default().labels(OPERATOR_LABEL)).await {
        Ok(rules) => rules,
        Err(kube::Error::Api(status)) if matches!(status.code, 403 | 404) => return None,
        Err(error) => return Some(Err(error.into())),
    };
    Some(Ok(if rules.items.is_empty() {
        let fix = "set the chart's values `monitoring.rules.enabled` and \
                   `monitoring.serviceMonitor.enabled` to true";
        Finding::warning("the Prometheus operator is installed, but these alerts are not", fix)
    } else {
        Finding::ok("installed")
    }))
}

pub fn operator(leaders: &[Lease]) -> Finding {
    if leaders.is_empty() {
        let pods = format!("`kubectl get pods -A -l {OPERATOR_LABEL}`, or on a standalone server ");
        let fix = format!("see {}`pvecm-server status`", terms::choose(pods, String::new()));
        return Finding::failed(terms::no_operator(), fix);
    }
    let namespaces: Vec<_> = leaders.iter().filter_map(Lease::namespace).collect();
    Finding::ok(format!("running in {}", namespaces.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::super::finding::Status;
    use super::*;

    #[test]
    fn only_a_kubernetes_before_the_oldest_supported_one_fails() {
        let status = |minor: &str| {
            api_server(&Info { major: "1".into(), minor: minor.into(), ..Info::default() }).status
        };
        assert_eq!(["32+", "33", "100"].map(status), [Status::Failed, Status::Ok, Status::Ok]);
    }

    #[test]
    fn a_field_that_an_older_crd_lacks_is_named() {
        let present = schema(&pvecm_crds::install::definitions()[0]).unwrap();
        let mut older = present.clone();
        let node = older.pointer_mut("/properties/spec/properties/nodes/items/properties").unwrap();
        node.as_object_mut().unwrap().remove("votes").unwrap();
        assert_eq!(missing_field(&present, &older).as_deref(), Some("spec.nodes.votes"));
        assert_eq!(missing_field(&older, &present), None);
    }

    #[test]
    fn exactly_the_policies_of_the_chart_are_required() {
        let manifests = include_str!("../../../../../manifests/base/operator.yaml");
        let names = manifests.lines().filter_map(|line| line.trim().strip_prefix("policyName: "));
        let mut names: Vec<_> = names.map(str::to_owned).collect();
        assert_eq!((names.len(), enforcement(&names).status), (POLICIES.len(), Status::Ok));
        names.retain(|name| !name.ends_with("approval"));
        assert_eq!(enforcement(&names).message, "not enforced: approval");
    }
}
