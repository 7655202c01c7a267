//! `kubectl pvecm host revoke`: ends the access of a host's agent, with or without a `PveHost`.

use anyhow::Context as _;
use k8s_openapi::api::core::v1::ServiceAccount;
use kube::api::{Patch, PatchParams};
use kube::{Api, Client};
use pvecm_core::ids::HostName;
use pvecm_crds::bootstrap::account_name;
use serde_json::json;

use crate::connection::Connection;
use crate::exit::{Verdict, refuse};
use crate::output;
use crate::provision::enrolment::revoke;
use crate::source::live;

pub async fn run(given: &str, connection: &Connection) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    let name: HostName = live::host_name(&client, &namespace, given).await?.parse()?;
    // A mistyped name must not pass for a revocation.
    if !has_account(&client, &namespace, &name).await? {
        refuse!("{given} has no access in {namespace}; `kubectl pvecm hosts` lists the hosts");
    }
    revoke(&client, &namespace, &name).await?;
    output::say(format!(
        "The tokens of {given} are revoked. To give it new ones, run `kubectl pvecm host enrol \
         --ssh {given} -n {namespace}`."
    ))?;
    Ok(Verdict::Fine)
}

/// The enroller's role may write accounts, but not read them.
async fn has_account(client: &Client, namespace: &str, host: &HostName) -> anyhow::Result<bool> {
    let accounts = Api::<ServiceAccount>::namespaced(client.clone(), namespace);
    let params = PatchParams::default().dry_run();
    let nothing = Patch::Merge(json!({}));
    match accounts.patch(&account_name(host), &params, &nothing).await {
        Err(kube::Error::Api(status)) if status.is_not_found() => Ok(false),
        found => found.map(|_| true).with_context(|| format!("cannot revoke the tokens of {host}")),
    }
}
