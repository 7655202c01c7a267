//! `kubectl pvecm maintenance each`: runs the administrator's command for one node after the other.

use std::io::{IsTerminal as _, stdin, stdout};

use kube::ResourceExt as _;
use pvecm_crds::PveCluster;
use pvecm_crds::maintenance::MaintenanceState;
use serde_json::json;

use super::own_node;
use super::permission::{Flags, Gate, REMAINING};
use super::turn::Turn;
use crate::commands::spec::nodes::host_of;
use crate::connection::{Connection, node_server};
use crate::dialogue::user;
use crate::exit::{Refusal, refuse};
use crate::output::render::affected::{RunningGuests, guests_on};
use crate::output::{self, Text, Tone};

/// The arguments of `maintenance each`.
#[derive(Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub struct Args {
    /// These nodes, in this order. The node that this command runs on is always last [default: all].
    #[arg(long, value_name = "NODE,...", value_delimiter = ',', conflicts_with = "resume")]
    nodes: Vec<String>,
    /// Put each node into the maintenance mode of HA, and wait until HA has moved its guests.
    #[arg(long)]
    ha: bool,
    /// Go on although Ceph cannot do without a node.
    #[arg(long)]
    ignore_ceph: bool,
    /// Go on with a run that was interrupted, from the first node whose command has not succeeded.
    #[arg(long)]
    resume: bool,
    /// Forget a run that was interrupted, and start again.
    #[arg(long, conflicts_with = "resume")]
    restart: bool,
    /// Show each node's command and running guests, and run nothing.
    #[arg(long)]
    dry_run: bool,
    /// Do not show that plan and ask. Without a terminal, the command never does.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    flags: Flags,
    /// The command. `{}` stands for the node's name, and `{address}` for its management address.
    #[arg(last = true, required = true)]
    command: Vec<String>,
}

pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<()> {
    let gate =
        Gate { ignores_ceph: args.ignore_ceph, ..Gate::open(connection, &args.flags).await? };
    let snapshot = gate.retry(|| gate.editor.snapshot()).await?;
    let nodes = nodes_in_order(args, &snapshot.cluster)?;
    require_no_other_run(args, &snapshot.cluster)?;
    let is_server_here = node_server::local_port(&connection.config()?).is_some();
    let mut turns = Vec::new();
    for node in &nodes {
        let host = host_of(&snapshot.cluster.spec, node)?;
        let mut turn = Turn::prepare(&gate, node, host, &args.command, is_server_here).await?;
        if own_node::is_member(&snapshot) {
            turn.trust_host_key(&args.command);
        }
        turns.push(turn);
    }
    turns.sort_by_key(|turn| turn.is_own);
    // A script of an earlier release has no --yes, and a question in its log would block it unseen.
    let asks = !args.yes && stdin().is_terminal() && stdout().is_terminal();
    if args.dry_run || asks {
        output::show(&plan(&gate.editor.name, &turns, &snapshot.running_guests(), args.ha))?;
    }
    if args.dry_run {
        return Ok(());
    }
    user::require_consent(!asks, "Run these commands?")?;
    take_turns(args, &gate, &turns).await
}

fn plan(cluster: &str, turns: &[Turn<'_>], running: &RunningGuests, moves_ha_guests: bool) -> Text {
    let row = |turn: &Turn<'_>| {
        [turn.node.to_owned(), turn.command_line(), guests_on(running, &turn.host)]
    };
    let mut text = Text::default();
    text.verdict(
        cluster,
        Tone::Progress,
        "one node at a time, each after the last is healthy again",
    );
    text.table(["NODE", "COMMAND", "RUNNING GUESTS"], &turns.iter().map(row).collect::<Vec<_>>());
    text.line(if moves_ha_guests {
        "HA first moves its own guests away. A reboot shuts down the other guests of the node."
    } else {
        "A reboot shuts down the node's guests. Migrate them first, or pass --ha for those of HA."
    });
    text
}

fn require_no_other_run(args: &Args, cluster: &PveCluster) -> anyhow::Result<()> {
    match cluster.annotations().get(REMAINING) {
        Some(left) if !args.resume && !args.restart => refuse!(
            "another run has not ended (remaining: {left}); if it was interrupted, add --resume or --restart"
        ),
        _ => Ok(()),
    }
}

async fn take_turns(args: &Args, gate: &Gate, turns: &[Turn<'_>]) -> anyhow::Result<()> {
    let cluster = gate.cluster().await?;
    let stored = cluster.annotations().get(REMAINING);
    let nodes: Vec<String> = turns.iter().map(|turn| turn.node.to_owned()).collect();
    gate.annotate(|now| {
        require_no_other_run(args, now).map(|()| json!({REMAINING: nodes.join(",")}))
    })
    .await?;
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
    if let Some(node) = held.filter(|_| kept.is_none()) {
        gate.end(node).await?;
    }
    for (at, turn) in turns.iter().enumerate() {
        if let Err(error) = turn.take(kept == Some(&nodes[at]), args.ha, &nodes[at + 1..]).await {
            let why: Refusal = error.downcast()?;
            refuse!("{why}. When that is fixed, run the command again with --resume.");
        }
    }
    if turns.iter().any(|turn| turn.is_own) {
        own_node::forget()?;
    }
    output::say("all nodes are done and healthy")?;
    gate.annotate(|_| Ok(json!({REMAINING: null}))).await
}

fn nodes_in_order(args: &Args, cluster: &PveCluster) -> anyhow::Result<Vec<String>> {
    match cluster.annotations().get(REMAINING) {
        Some(left) if args.resume => Ok(left.split_terminator(',').map(str::to_owned).collect()),
        None if args.resume => refuse!("no run was interrupted; leave out --resume"),
        _ if args.nodes.is_empty() => {
            Ok(cluster.spec.nodes.iter().map(|node| node.name.clone()).collect())
        }
        _ => Ok(args.nodes.clone()),
    }
}
