//! `kubectl pvecm maintenance each`: runs the administrator's command for one node after the other.

use anyhow::Context as _;
use kube::{Api, ResourceExt as _};
use pvecm_crds::PveHost;
use pvecm_crds::maintenance::MaintenanceState;
use serde_json::json;
use tokio::process::Command;
use tokio::time::{Instant, sleep};

use super::permission::{Answer, Flags, Gate, POLL_INTERVAL, Refusal};
use crate::commands::spec::nodes::host_of;
use crate::connection::Connection;
use crate::output;
use crate::source::live;

/// The annotation with the nodes whose command has not succeeded yet. It exists until the run has ended.
const REMAINING: &str = "pvecm.io/maintenance-remaining";
/// ssh exits with this code if the connection ends.
const CONNECTION_LOST: i32 = 255;

/// The arguments of `maintenance each`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// These nodes, in this order [default: all].
    #[arg(long, value_name = "NODE,...", value_delimiter = ',', conflicts_with = "resume")]
    nodes: Vec<String>,
    /// Put each node into the maintenance mode of HA, and wait until HA has moved its guests.
    #[arg(long)]
    ha: bool,
    /// Go on with a run that was interrupted, from the first node whose command has not succeeded.
    #[arg(long)]
    resume: bool,
    /// Forget a run that was interrupted, and start again.
    #[arg(long, conflicts_with = "resume")]
    restart: bool,
    #[command(flatten)]
    flags: Flags,
    /// The command. `{}` stands for the node's name.
    #[arg(last = true, required = true)]
    command: Vec<String>,
}

pub async fn run(args: &Args, connection: &Connection) -> Answer {
    let gate = Gate::open(connection, &args.flags).await?;
    let cluster = gate.cluster().await?;
    let stored = cluster.annotations().get(REMAINING);
    let nodes: Vec<String> = match stored {
        Some(left) if args.resume => left.split_terminator(',').map(str::to_owned).collect(),
        None if args.resume => {
            return Ok(Err(Refusal("no run was interrupted; leave out --resume".to_owned())));
        }
        _ if args.nodes.is_empty() => {
            cluster.spec.nodes.iter().map(|node| node.name.clone()).collect()
        }
        _ => args.nodes.clone(),
    };
    let hosts = nodes
        .iter()
        .map(|node| host_of(&cluster.spec, node))
        .collect::<anyhow::Result<Vec<_>>>()?;
    let claimed = gate.annotate(|now| match now.annotations().get(REMAINING) {
        Some(left) if !args.resume && !args.restart => Err(Refusal(format!(
            "another run has not ended (remaining: {left}); if it was interrupted, add --resume or --restart"
        ))),
        _ => Ok(json!({REMAINING: nodes.join(",")})),
    });
    if let Err(why) = claimed.await? {
        return Ok(Err(why));
    }
    // The interrupted run may have left a node with the permission, or on its way back.
    let held = cluster
        .maintenance_request()
        .or_else(|| Some(&cluster.maintenance()?.node))
        .filter(|_| stored.is_some());
    let is_granted = |node: &str| {
        cluster.maintenance_request() == Some(node)
            && cluster.maintenance().is_some_and(|it| it.state == MaintenanceState::Granted)
    };
    let kept =
        held.filter(|node| nodes.first().is_some_and(|first| first == node) && is_granted(node));
    if let Some(node) = held.filter(|_| kept.is_none())
        && let Err(why) = gate.end(node).await?
    {
        return Ok(Err(why));
    }
    for (at, (node, host)) in nodes.iter().zip(&hosts).enumerate() {
        let turn = Turn { args, gate: &gate, node, host, later: &nodes[at + 1..] };
        if let Err(why) = turn.take(kept == Some(node)).await? {
            return Ok(Err(Refusal(format!(
                "{why}\nWhen that is fixed, run the command again with --resume."
            ))));
        }
    }
    output::say("all nodes are done and healthy")?;
    gate.annotate(|_| Ok(json!({REMAINING: null}))).await
}

/// The maintenance of one node.
struct Turn<'a> {
    args: &'a Args,
    gate: &'a Gate,
    node: &'a str,
    host: &'a str,
    later: &'a [String],
}

impl Turn<'_> {
    async fn take(&self, has_permission: bool) -> Answer {
        let Self { args, gate, node, .. } = *self;
        // Ceph and HA need some time to recover from the node before.
        if !has_permission && let Err(why) = gate.begin(node, args.ha, gate.timeout).await? {
            return Ok(Err(why));
        }
        let boot = self.boot_id().await?;
        let words: Vec<String> = args.command.iter().map(|word| word.replace("{}", node)).collect();
        output::say(format!("{node}: running {}", words.join(" ")))?;
        let status = Command::new(&words[0])
            .args(&words[1..])
            .status()
            .await
            .with_context(|| format!("cannot run {}", words[0]))?;
        if !(status.success()
            || status.code() == Some(CONNECTION_LOST) && self.boots_again(boot).await)
        {
            return Ok(Err(Refusal(format!(
                "the command has failed for {node} ({status}), which stays in maintenance"
            ))));
        }
        self.patiently(async || {
            gate.annotate(|_| Ok(json!({REMAINING: self.later.join(",")}))).await.is_ok()
        })
        .await;
        gate.end(node).await
    }

    async fn boot_id(&self) -> anyhow::Result<Option<String>> {
        let api = Api::namespaced(self.gate.editor.client.clone(), &self.gate.editor.namespace);
        Ok(live::get::<PveHost>(&api, self.host).await?.and_then(|host| host.status?.boot_id))
    }

    async fn boots_again(&self, before: Option<String>) -> bool {
        output::note(format!("waiting for {} to boot", self.node));
        self.patiently(async || {
            self.boot_id().await.is_ok_and(|now| now.is_some() && now != before)
        })
        .await
    }

    /// Whether something becomes true in time. The API server may be down together with the node.
    async fn patiently(&self, is_done: impl AsyncFn() -> bool) -> bool {
        let began = Instant::now();
        while !is_done().await {
            if began.elapsed() >= self.gate.timeout {
                return false;
            }
            sleep(POLL_INTERVAL).await;
        }
        true
    }
}
