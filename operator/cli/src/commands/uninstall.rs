//! `kubectl pvecm uninstall`: deletes the objects of a namespace, and purges the agents.

use std::time::Duration;

use anyhow::{Context as _, bail};
use kube::api::DeleteParams;
use kube::{Api, ResourceExt as _};
use pvecm_core::health::Code;
use pvecm_crds::cluster::DeletionPolicy;
use pvecm_crds::{PveCluster, PveHost};

use super::host::remove::delete_host;
use super::host::upgrade::log_in_to_all;
use crate::connection::Connection;
use crate::dialogue::ownership::foreign_managers;
use crate::dialogue::{user, wait};
use crate::exit::{Verdict, refuse};
use crate::provision::{Failures, Inventory, progress};
use crate::source::live;
use crate::{interruption, output};

const DELETED_WITHIN: Duration = Duration::from_secs(60);

/// The arguments of `uninstall`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Do not ask.
    #[arg(short, long)]
    yes: bool,
}

/// The exit code is 1 if it is refused, or if a host fails.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let inventory = Inventory::read(connection).await?;
    let clusters = live::clusters(&inventory.client, &inventory.namespace).await?;
    let obstacles: Vec<String> = clusters.iter().filter_map(obstacle).collect();
    if !obstacles.is_empty() {
        refuse!("nothing was changed: {}", obstacles.join("; "));
    }
    let mut failures = Failures::default();
    let sessions = log_in_to_all(&inventory.hosts, &mut failures).await;
    failures.require_none("nothing was changed; declare a host that is off with `host away`")?;
    let names: Vec<&str> = sessions.iter().map(|it| it.facts.hostname.as_str()).collect();
    output::say(format!(
        "The clusters run on as they are. The agent and its history of /etc/pve are deleted on: {}",
        names.join(", ")
    ))?;
    user::require_consent(args.yes, "Uninstall?")?;
    interruption::leaves(
        "the clusters run on; run `apt purge pvecm-agent` on each host that still has it",
    );
    delete_objects(&inventory, &clusters).await?;
    for mut session in sessions {
        let name = session.facts.hostname.clone();
        progress(&name, "removing pvecm-agent");
        failures.record(name, session.purge_agent().await);
    }
    failures.require_none("run `apt purge pvecm-agent` there")?;
    output::say(
        "Last, run `apt purge pvecm-server` on the server, or `helm uninstall` for the chart.",
    )?;
    Ok(Verdict::Fine)
}

fn obstacle(cluster: &PveCluster) -> Option<String> {
    let name = cluster.name_any();
    if cluster.spec.deletion_policy == DeletionPolicy::Dissolve {
        return Some(format!(
            "{name} would be dissolved; remove its `deletionPolicy` with `kubectl pvecm edit {name}`"
        ));
    }
    if let Some(manager) = foreign_managers(cluster).first() {
        return Some(format!(
            "{manager} would create {name} again; remove it from that repository"
        ));
    }
    let status = cluster.reported()?;
    // Only the agent holds the guests back at boot, and only it can return their HA resources.
    if status.problems.iter().any(|problem| Code::named(&problem.code) == Code::GuestsHeld) {
        return Some(format!(
            "the guests of {name} are held since its rebuild; run `pvecm-agent copy release-guests` on any node"
        ));
    }
    let running = status.change.as_ref().filter(|change| change.stage > 0)?;
    Some(format!(
        "{} is running; follow it with `kubectl pvecm status {name} --watch`",
        running.name
    ))
}

/// The operator needs the hosts until it has released the clusters.
async fn delete_objects(inventory: &Inventory, clusters: &[PveCluster]) -> anyhow::Result<()> {
    let Inventory { client, namespace, hosts, .. } = inventory;
    let params = DeleteParams::default();
    for name in clusters.iter().map(PveCluster::name_any) {
        let deleted =
            Api::<PveCluster>::namespaced(client.clone(), namespace).delete(&name, &params).await;
        deleted.with_context(|| format!("cannot delete PveCluster {name}"))?;
    }
    let left =
        wait::until(DELETED_WITHIN, || live::clusters(client, namespace), Vec::is_empty).await?;
    if let Some(cluster) = left.first() {
        bail!("{} is still there; run `kubectl pvecm check`", cluster.name_any());
    }
    for name in hosts.iter().map(PveHost::name_any) {
        delete_host(client, namespace, &name).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fake;

    #[test]
    fn a_cluster_that_would_be_dissolved_or_is_changing_prevents_it() {
        let of = |edit: fn(&mut Value)| {
            let mut cluster = fake::reported("AsWanted", "Quorate");
            edit(&mut cluster);
            obstacle(&serde_json::from_value(cluster).unwrap()).unwrap_or_default()
        };
        assert_eq!(of(|_| ()), "");
        assert!(of(|it| it["spec"]["deletionPolicy"] = json!("Dissolve")).contains("dissolved"));
        let running = |it: &mut Value| {
            it["status"]["change"] =
                json!({"name": "prod-7", "stage": 1, "stages": 2, "sentence": ""});
        };
        assert!(of(running).starts_with("prod-7 is running"));
    }

    #[test]
    fn guests_that_are_held_since_a_rebuild_prevent_it() {
        let mut cluster = fake::reported("AsWanted", "Quorate");
        cluster["status"]["problems"] =
            json!([{"code": "GuestsHeld", "severity": "Warning", "headline": ""}]);
        let obstacle = obstacle(&serde_json::from_value(cluster).unwrap()).unwrap();
        assert!(obstacle.contains("copy release-guests"), "{obstacle}");
    }
}
