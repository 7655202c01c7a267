//! Applies the chart's objects and gives the operator its token, before each start of the operator.

use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use pvecm_server::files::PRIVATE;
use pvecm_server::{OPERATOR_NAMESPACE, PVE_NAMESPACE};
use serde_json::json;

use crate::database;
use crate::installation::{self, ADMIN_KUBECONFIG};

const MANIFESTS: &str = "/usr/share/pvecm-server/manifests.yaml";
const OPERATOR_KUBECONFIG: &str = "/run/pvecm-server/operator.kubeconfig";
const ACCOUNT: &str = "pvecm-operator";
/// As long as the certificates last. Their renewal restarts the operator, which gets a new token.
const TOKEN_LIFETIME: &str = "--duration=8760h";
const READY_WITHIN: Duration = Duration::from_secs(60);

pub fn apply() -> Result<()> {
    // Without this file the operator cannot start, so it never runs with outdated CRDs.
    installation::remove(OPERATOR_KUBECONFIG)?;
    let url = installation::config()?.local_url();
    let kubectl = |arguments: &[&str], input: &str| {
        let mut kubectl = installation::kubectl(ADMIN_KUBECONFIG);
        installation::output(kubectl.args(["--server", &url]).args(arguments), input)
    };
    let wait_for = |path: &str| retry(|| kubectl(&["get", "--raw", path], ""));
    wait_for("/readyz").context("the API server is not ready")?;

    // The API server validates anyway, and kubectl would first download its whole schema.
    let apply = ["apply", "--server-side", "--force-conflicts", "--field-manager=pvecm-server"];
    let apply = [&apply[..], &["--validate=false", "--filename", MANIFESTS, "--filename=-"]];
    let namespace =
        json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": PVE_NAMESPACE}});
    kubectl(&apply.concat(), &namespace.to_string())
        .with_context(|| format!("cannot apply {MANIFESTS}"))?;
    for resource in ["pveclusters", "pvehosts", "pvechanges"] {
        wait_for(&format!("/apis/pvecm.io/v1alpha1/{resource}?limit=1"))
            .with_context(|| format!("the API server does not serve {resource}"))?;
    }
    database::note_filled()?;
    // Enrolment needs this object, and may begin as soon as the operator runs.
    wait_for(&format!("/api/v1/namespaces/{PVE_NAMESPACE}/configmaps/kube-root-ca.crt"))
        .context("the controller manager has not published the CA")?;

    let request = ["create", "token", ACCOUNT, "--namespace", OPERATOR_NAMESPACE, TOKEN_LIFETIME];
    let token = kubectl(&request, "").context("cannot get a token for the operator")?;
    let config = installation::pki().token_kubeconfig(&url, token.trim())?;
    installation::write(OPERATOR_KUBECONFIG, config.to_string().as_bytes(), PRIVATE)
}

fn retry(mut attempt: impl FnMut() -> Result<String>) -> Result<()> {
    let end = Instant::now() + READY_WITHIN;
    loop {
        match attempt() {
            Err(_) if Instant::now() < end => sleep(Duration::from_millis(500)),
            result => return result.map(drop),
        }
    }
}
