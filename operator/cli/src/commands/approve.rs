//! `kubectl pvecm approve`: approves one change. The plan of a change is immutable.

use std::io::{IsTerminal as _, stdin};

use anyhow::Context as _;
use kube::{Api, Client, ResourceExt as _};
use pvecm_core::rollout::approval::Interruption;
use pvecm_crds::decode::Decoded;
use pvecm_crds::{PveChange, PveCluster};

use super::history;
use crate::connection::{Connection, completion};
use crate::dialogue::approval::{Approval, approve_change};
use crate::dialogue::user;
use crate::exit::{Verdict, refuse};
use crate::input::object_name;
use crate::output::render::affected;
use crate::output::render::plan_output::{PlanOutput, PlanView};
use crate::output::{self, Text, say, terms};
use crate::source::{live, plan};

/// The arguments of `approve`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A change by its name or number, or a cluster [default: the change that waits].
    #[arg(add = completion::clusters_and_changes())]
    name: Option<String>,
    /// The number of the change, if NAME is a cluster.
    number: Option<i64>,
    /// Do not show the change and ask. Without a terminal, the command never does.
    #[arg(short, long)]
    yes: bool,
    /// Let a host join although it loses settings of its own, such as users or storages.
    #[arg(long)]
    allow_lost_settings: bool,
}

/// Approves a change.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    let name = match (args.name.as_deref(), args.number) {
        (Some(name), None) => name.to_owned(),
        (Some(cluster), Some(number)) => {
            let cluster = object_name::parse::<PveCluster>(cluster)?;
            format!(
                "pvechange/{}",
                numbered(&client, &namespace, &cluster, number).await?.name_any()
            )
        }
        (None, _) => format!("pvecluster/{}", live::cluster_name(&client, &namespace, None).await?),
    };
    let change = find(&client, &namespace, &name).await?;
    // An approver who may not read the hosts gets no plan.
    let snapshot = live::snapshot(&client, &namespace, &change.spec.cluster_ref.name).await;
    let answer = snapshot.ok().and_then(|snapshot| plan::of_cluster(&snapshot).ok());
    let mut planned = answer.iter().flat_map(PlanOutput::changes);
    let next = planned.next().filter(|it| it.change == change.metadata.name);
    if let Some(lost) = next.and_then(PlanView::lost_settings).filter(|_| !args.allow_lost_settings)
    {
        refuse!("not approved: {lost}");
    }
    let later = planned.find(|it| it.waits.is_some()).map(|it| &it.summary);
    if !args.yes && stdin().is_terminal() && change.outcome().is_none() && !change.spec.approved {
        output::show(&history::details(&change))?;
        output::show(&impact(&client, &namespace, &change).await)?;
        user::require_consent(false, &format!("Approve {}?", change.name_any()))?;
    }
    let verdict = report(&client, &namespace, &change).await?;
    if let Some(summary) = later {
        let cluster = format!("{} -n {namespace}", change.spec.cluster_ref.name);
        output::note(format!("The next change needs approval too: {summary}"));
        output::note(format!(
            "Next: wait for it with `kubectl pvecm status {cluster} --watch`, and run `kubectl pvecm approve {cluster}`"
        ));
    }
    Ok(verdict)
}

/// What a change interrupts. An approver who may not read the hosts does not get their guests.
async fn impact(client: &Client, namespace: &str, change: &PveChange) -> Text {
    let interruption = Interruption::of(&affected::stages(change));
    let snapshot = live::snapshot(client, namespace, &change.spec.cluster_ref.name).await;
    let running = snapshot.map(|it| it.running_guests()).unwrap_or_default();
    let mut text = Text::default();
    if let Some(guests) = affected::guests(&running, &interruption.hosts) {
        text.blank();
        text.facts(&[("Interrupts", interruption.to_string()), ("Guests", guests)]);
    }
    text
}

pub(super) async fn approve(
    client: &Client,
    namespace: &str,
    name: &str,
) -> anyhow::Result<Verdict> {
    report(client, namespace, &find(client, namespace, name).await?).await
}

/// Approves a change, and prints the result.
async fn report(client: &Client, namespace: &str, change: &PveChange) -> anyhow::Result<Verdict> {
    let name = change.name_any();
    let summary = affected::description(change);
    match approve_change(client, namespace, change, &user::name()).await? {
        Approval::Granted => say(format!("{name} approved: {summary}"))?,
        Approval::AlreadyGranted => say(format!("{name} is already approved: {summary}"))?,
        Approval::Ended(outcome) => {
            refuse!("{name} has already ended: {}", terms::outcome(outcome))
        }
    }
    Ok(Verdict::Fine)
}

/// The change that an argument selects.
async fn find(client: &Client, namespace: &str, name: &str) -> anyhow::Result<PveChange> {
    let changes: Api<Decoded<PveChange>> = Api::namespaced(client.clone(), namespace);
    let clusters: Api<Decoded<PveCluster>> = Api::namespaced(client.clone(), namespace);
    let change = match object_name::parse::<PveChange>(name) {
        Ok(name) => live::get(&changes, &name).await?,
        Err(_) => None,
    };
    let cluster = match object_name::parse::<PveCluster>(name) {
        Ok(name) => live::get(&clusters, &name).await?,
        Err(_) => None,
    };
    Ok(match (change, cluster) {
        (Some(change), None) => change,
        (Some(_), Some(_)) => {
            refuse!("`{name}` is ambiguous; approve pvechange/{name} or pvecluster/{name}")
        }
        (None, Some(cluster)) => {
            let changes = live::changes(client, namespace, &cluster.name_any()).await?;
            match changes.into_iter().find(|change| change.outcome().is_none()) {
                Some(change) => change,
                None => refuse!("{} has no waiting change", cluster.name_any()),
            }
        }
        (None, None) => {
            let number = name.parse().ok().with_context(|| {
                format!(
                    "`{name}` is neither a change nor a cluster; see `kubectl pvecm history -A`"
                )
            })?;
            let cluster = live::cluster_name(client, namespace, None).await?;
            numbered(client, namespace, &cluster, number).await?
        }
    })
}

async fn numbered(
    client: &Client,
    namespace: &str,
    cluster: &str,
    number: i64,
) -> anyhow::Result<PveChange> {
    let mut changes = live::changes(client, namespace, cluster).await?.into_iter();
    changes.find(|change| change.spec.number == number).with_context(|| {
        format!(
            "{cluster} has no change {number}; see `kubectl pvecm history {cluster} -n {namespace}`"
        )
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::dialogue::approval::APPROVED_BY;
    use crate::exit::settle;
    use crate::fake::{Shared, change, client, cluster, server};

    async fn approved(server: &Shared, name: &str) -> String {
        let code = settle(approve(&client(server), "pve", name).await);
        code.map_or_else(|error| format!("{error:#}"), |code| format!("{code:?}"))
    }

    #[tokio::test]
    async fn a_cluster_name_approves_its_open_change_by_uid() {
        let mut ended = change(6, "NodeRestart");
        ended["status"] = json!({"outcome": "Superseded"});
        let server = server(&[cluster(), ended, change(7, "NodeRestart")]);
        approved(&server, "prod").await;
        let writes = server.lock().unwrap().writes.clone();
        let [(query, body)] = writes.as_slice() else { panic!("{writes:?}") };
        assert!(query.contains("fieldManager=pvecm"), "{query}");
        assert_eq!(body["spec"], json!({"approved": true}));
        assert_eq!(
            body["metadata"],
            json!({"name": "prod-7", "uid": "c-7", "annotations": {APPROVED_BY: user::name()}})
        );
    }

    #[tokio::test]
    async fn an_ended_approved_or_unknown_change_is_not_written() {
        let mut ended = change(6, "Outage");
        ended["status"] = json!({"outcome": "Superseded"});
        let mut agreed = change(7, "Outage");
        agreed["spec"]["approved"] = json!(true);
        let server = server(&[ended, agreed]);
        assert_eq!(approved(&server, "prod-6").await, "Findings");
        assert_eq!(approved(&server, "prod-7").await, "Fine");
        assert!(approved(&server, "prod").await.contains("neither"));
        assert_eq!(server.lock().unwrap().writes, []);
    }

    #[tokio::test]
    async fn an_ambiguous_name_is_refused() {
        let mut same_name = cluster();
        same_name["metadata"]["name"] = json!("prod-7");
        let server = server(&[same_name, change(7, "Outage")]);
        approved(&server, "prod-7").await;
        assert_eq!(server.lock().unwrap().writes, []);
    }
}
