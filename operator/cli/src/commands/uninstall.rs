//! `kubectl pvecm uninstall`: deletes the objects of a namespace, and purges the agents.

use kube::ResourceExt as _;
use pvecm_core::health::Code;
use pvecm_crds::cluster::DeletionPolicy;
use pvecm_crds::host::Role;
use pvecm_crds::problem::Problem;
use pvecm_crds::{PveCluster, PveHost};

use super::host::remove::delete_objects;
use super::host::upgrade::log_in_to_all;
use crate::connection::Connection;
use crate::dialogue::ownership::foreign_managers;
use crate::dialogue::user;
use crate::exit::{Verdict, refuse};
use crate::output::{self, Text, interruption, terms};
use crate::provision::ssh::Facts;
use crate::provision::{Failures, Inventory, progress};
use crate::source::live;

/// The problems whose cure is a restore from the history of /etc/pve.
const NEED_HISTORY: [Code; 4] =
    [Code::GuestWithoutConfig, Code::FilesDeleted, Code::GuestChangesLost, Code::FileChangesLost];

/// The arguments of `uninstall`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Do not ask.
    #[arg(short, long)]
    yes: bool,
    /// Go on although an agent has the only copy of a guest's configuration or of another file.
    #[arg(long)]
    discard_history: bool,
}

/// The exit code is 1 if it is refused, or if a host fails.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let inventory = Inventory::read(connection).await?;
    let clusters = live::clusters(&inventory.client, &inventory.namespace).await?;
    let mut obstacles: Vec<String> = clusters.iter().filter_map(obstacle).collect();
    obstacles.extend(held_guests(&inventory.hosts));
    let losses: Vec<String> = inventory.hosts.iter().flat_map(only_copies).collect();
    losses.iter().for_each(output::note);
    if !losses.is_empty() && !args.discard_history {
        obstacles.push(
            "the agents may have the only copy of files; follow the steps above, or accept their loss \
             with --discard-history"
                .to_owned(),
        );
    }
    if !obstacles.is_empty() {
        refuse!("nothing was changed: {}", obstacles.join("; "));
    }
    let mut failures = Failures::default();
    let sessions = log_in_to_all(&inventory.hosts, &mut failures).await;
    failures.require_none(
        "nothing was changed; forget a former member with `host remove`, and declare a host that is \
         off with `host away`",
    )?;
    let unconfigured = sessions.iter().find_map(|session| unconfigured_guest(&session.facts));
    if let Some(why) = unconfigured.filter(|_| !args.discard_history) {
        refuse!("nothing was changed: {why}");
    }
    let names: Vec<&str> = sessions.iter().map(|it| it.facts.hostname.as_str()).collect();
    output::show(&consequences(&names.join(", ")))?;
    user::require_consent(args.yes, "Uninstall?")?;
    interruption::leaves(
        "the clusters run on; run `apt purge pvecm-agent` on each host that still has it",
    );
    delete_objects(&inventory.client, &inventory.namespace, &clusters, &inventory.hosts).await?;
    for mut session in sessions {
        let name = session.facts.hostname.clone();
        progress(&name, "removing pvecm-agent");
        failures.record(name, session.purge_agent().await);
    }
    failures.require_none("run `apt purge pvecm-agent` there")?;
    let chart = terms::choose(", or `helm uninstall` for the chart", "");
    output::say(format!("Last, run `apt purge pvecm-server` on the server{chart}."))?;
    Ok(Verdict::Fine)
}

fn consequences(hosts: &str) -> Text {
    let stays = "corosync.conf, the QDevice, added addresses and firewall rules, existing copies, and \
         the archives and records in /etc/pve/priv/pvecm-*";
    let mut text = Text::default();
    text.line("The clusters run on as they are.");
    text.facts(&[
        ("Deleted", format!("the agent and its history of /etc/pve on {hosts}")),
        ("Ends", "notifications, the boot check, and the writing of outside copies".to_owned()),
        ("Stays", stays.to_owned()),
    ]);
    text
}

fn obstacle(cluster: &PveCluster) -> Option<String> {
    let name = cluster.name_any();
    if cluster.spec.deletion_policy == DeletionPolicy::Dissolve {
        return Some(format!(
            "{name} would be dissolved; remove its `deletionPolicy` with `kubectl pvecm edit {name}`"
        ));
    }
    if let Some(manager) = foreign_managers(cluster).first() {
        return Some(format!("{manager} would create {name} again; remove it there"));
    }
    let running = cluster.reported()?.change.as_ref().filter(|change| change.stage > 0)?;
    Some(format!(
        "{} is running; follow it with `kubectl pvecm status {name} --watch`",
        running.name
    ))
}

/// A host's own findings count, because the cluster's status leaves out a problem that is accepted.
fn findings(host: &PveHost) -> &[Problem] {
    let health = host.status.as_ref().and_then(|status| status.health.as_ref());
    health.map_or(&[], |health| &health.findings)
}

/// One line for each thing that the purge of this host's agent may delete forever.
fn only_copies(host: &PveHost) -> Vec<String> {
    let name = host.name_any();
    // A host that is declared away or dead keeps its agent.
    let is_purged = host.spec.role == Role::Member && host.spec.absence.is_none();
    let Some(status) = host.status.as_ref().filter(|it| is_purged && it.hostname.is_some()) else {
        return Vec::new();
    };
    if !live::is_connected(host) {
        return vec![format!(
            "{name}: Its agent is disconnected, so its history is not known. Next: start the agent. \
             If the host is off, run `kubectl pvecm host away {name} --because off`"
        )];
    }
    let mut lines = Vec::new();
    for Problem { code, headline, next, .. } in findings(host) {
        if NEED_HISTORY.contains(&Code::named(code)) {
            lines.push(format!("{name}: {headline}. Next: {next}"));
        }
    }
    if status.pending_import.is_some() {
        lines.push(format!(
            "{name}: The guests that it has brought along are not in /etc/pve yet. Next: run \
             `kubectl pvecm status`"
        ));
    }
    lines
}

/// An agent reports such a guest only after half a minute, so the host is asked.
fn unconfigured_guest(facts: &Facts) -> Option<String> {
    let id = facts.running_guests.iter().find(|id| !facts.guests.contains(id))?;
    let name = &facts.hostname;
    Some(format!(
        "guest {id} runs on {name} without a configuration; run `pvecm-agent files restore {id}` \
         there, or accept its loss with --discard-history"
    ))
}

/// Only the agent holds the guests back at boot, and only it can return their HA resources.
fn held_guests(hosts: &[PveHost]) -> Option<String> {
    let holds_guests = |host: &&PveHost| {
        live::is_connected(host)
            && findings(host).iter().any(|it| Code::named(&it.code) == Code::GuestsHeld)
    };
    let name = hosts.iter().find(holds_guests)?.name_any();
    Some(format!(
        "a rebuild still holds the guests back; run `pvecm-agent copy release-guests` on {name}"
    ))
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
    fn the_question_names_what_ends_and_what_stays() {
        let shown = consequences("n1, n2").to_string();
        assert!(shown.contains("writing of outside copies") && shown.contains("firewall rules"));
    }

    #[test]
    fn a_connected_host_whose_guests_are_held_prevents_it() {
        let host = |connected: &str, code: &str| -> PveHost {
            let condition = json!({"type": "Connected", "status": connected, "reason": "Any",
                "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"});
            let finding = json!({"code": code, "severity": "Risk", "headline": ""});
            let status = json!({"conditions": [condition], "health": {"findings": [finding]}});
            serde_json::from_value(
                json!({"metadata": {"name": "n1"}, "spec": {}, "status": status}),
            )
            .unwrap()
        };
        let obstacle = held_guests(&[host("True", "GuestsHeld")]).unwrap();
        assert!(obstacle.ends_with("copy release-guests` on n1"), "{obstacle}");
        assert_eq!(held_guests(&[host("False", "GuestsHeld"), host("True", "SingleLink")]), None);
    }

    #[test]
    fn the_question_names_what_stays_in_etc_pve() {
        assert!(consequences("n1").to_string().contains("/etc/pve/priv/pvecm-*"));
    }
}
