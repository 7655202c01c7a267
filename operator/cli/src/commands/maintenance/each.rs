//! `kubectl pvecm maintenance each`: runs the administrator's command for one node after the other.

use anyhow::Context as _;
use jiff::Timestamp;
use kube::ResourceExt as _;
use pvecm_core::ids::Digest;
use pvecm_core::rollout::maintenance as core;
use pvecm_crds::PveCluster;
use pvecm_crds::maintenance::MaintenanceState;
use serde_json::json;

use super::node_command::{NodeCommand, Placeholders};
use super::options::Options;
use super::permission::{Flags, Gate};
use super::run_state::{self, COMMAND, REMAINING, RESUME};
use super::turn::Turn;
use super::{guests, open_run, own_node};
use crate::commands::members::host_of;
use crate::connection::{Connection, node_server};
use crate::dialogue::user;
use crate::exit::{Refusal, refuse};
use crate::output::render::affected::guests_on;
use crate::output::{self, Text, Tone, interruption};
use crate::source::live::{self, ClusterSnapshot};

/// The arguments of `maintenance each`.
#[derive(Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub struct Args {
    /// These nodes, in this order. The node that this command runs on is always last [default: all].
    #[arg(long, value_name = "NODE,...", value_delimiter = ',')]
    nodes: Vec<String>,
    /// Empty the node with this command, and stop if a guest still runs there. `{target}` stands for another node.
    #[arg(long, value_name = "COMMAND", value_parser = words, conflicts_with = "allow_shutdown")]
    drain: Option<Words>,
    /// The command does not reboot its node, so do not wait for that.
    #[arg(long)]
    no_reboot: bool,
    #[command(flatten)]
    options: Options,
    /// Go on with a run that was interrupted, from the first node whose command has not succeeded.
    #[arg(long)]
    resume: bool,
    /// Forget a run that was interrupted, and start again.
    #[arg(long, conflicts_with = "resume")]
    restart: bool,
    /// Show each node's commands and what happens to its guests, and run nothing.
    #[arg(long)]
    dry_run: bool,
    /// Do not show that plan, and do not ask.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    flags: Flags,
    /// The command. `{}` stands for the node's name, and `{address}` for its management address.
    #[arg(last = true, required = true)]
    command: Vec<String>,
}

/// A command that was given as one argument.
#[derive(Debug, Clone)]
struct Words(Vec<String>);

fn words(line: &str) -> anyhow::Result<Words> {
    let words = shlex::split(line).context("a quotation mark is not closed")?;
    anyhow::ensure!(!words.is_empty(), "the command is empty");
    anyhow::ensure!(
        !words.iter().any(|word| ["&&", "||", ";", "|"].contains(&word.as_str())),
        "no shell runs this command; put the part for the node or for `sh -c` in quotation marks"
    );
    Ok(Words(words))
}

impl Args {
    /// A drain needs the permission while guests still run. Its turn then checks that none is left.
    fn options(&self) -> core::Options {
        let mut options = core::Options::from(self.options);
        options.allow_shutdown |= self.drain.is_some();
        options.no_migration |= self.drain.is_some();
        options
    }

    fn effects(&self, snapshot: &ClusterSnapshot, node: &str) -> Vec<String> {
        match self.drain {
            Some(_) => guests::drain_effects(snapshot, node, self.options()),
            None => guests::forecast(snapshot, node, self.options()).effects,
        }
    }

    fn digest(&self) -> String {
        Digest::of(self.command.join("\0").as_bytes()).to_string()
    }
}

pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<()> {
    let gate = Gate::open(connection, &args.flags).await?.with(args.options());
    let snapshot = gate.snapshot().await?;
    let mut nodes = nodes_in_order(args, &snapshot)?;
    require_no_other_run(args, &snapshot.cluster)?;
    let is_server_here = node_server::local_port(&connection.config()?).is_some();
    let own = own_node::name(&snapshot).filter(|_| is_server_here);
    nodes.sort_by_key(|node| own.as_ref() == Some(node));
    let turns = prepare(args, &snapshot, &nodes, own.as_deref())?;
    if args.dry_run || !args.yes {
        output::show(&plan(args, &snapshot, &turns))?;
    }
    require_no_harm(&snapshot, &nodes, gate.options)?;
    if args.dry_run {
        return Ok(());
    }
    user::require_consent(args.yes, "Run these commands?")?;
    Box::pin(take_turns(args, &gate, &turns)).await
}

/// Checks all nodes, so that a run does not stop halfway for a guest.
fn require_no_harm(
    snapshot: &ClusterSnapshot,
    nodes: &[String],
    options: core::Options,
) -> anyhow::Result<()> {
    let forecasts = nodes.iter().map(|node| guests::forecast(snapshot, node, options));
    let obstacles: Vec<String> = forecasts.flat_map(|it| it.obstacles).collect();
    if !obstacles.is_empty() {
        refuse!("no command was run: {}", obstacles.join(". "));
    }
    Ok(())
}

/// Fills in the commands of all nodes, so that none runs if a later one lacks a value.
fn prepare<'a>(
    args: &Args,
    snapshot: &ClusterSnapshot,
    nodes: &'a [String],
    own: Option<&str>,
) -> anyhow::Result<Vec<Turn<'a>>> {
    let is_member = own_node::name(snapshot).is_some();
    let online = guests::online_nodes(snapshot);
    let mut turns = Vec::new();
    for node in nodes {
        let host = host_of(&snapshot.cluster.spec, node)?;
        let object = snapshot.hosts.values().find(|it| it.name_any() == host);
        let values =
            Placeholders { node, address: object.and_then(live::management_address), target: None };
        let drain = match &args.drain {
            Some(Words(template)) => {
                let Some(target) = target(node, nodes, &online) else {
                    refuse!("no other node is online to take the guests of {node}")
                };
                let values = Placeholders { target: Some(target), ..values };
                Some(NodeCommand::new(template, values, is_member)?)
            }
            None => None,
        };
        let command = NodeCommand::new(&args.command, values, is_member)?;
        turns.push(Turn {
            node,
            host,
            drain,
            command,
            is_own: own == Some(node),
            digest: args.digest(),
            must_be_empty: args.drain.is_some() || !args.options().allow_shutdown,
            must_reboot: !args.no_reboot,
        });
    }
    Ok(turns)
}

/// The node that gets a node's guests: the one before it, which is upgraded and has just been emptied.
/// A guest cannot always migrate to an older QEMU.
fn target<'a>(node: &str, run: &'a [String], online: &[&'a str]) -> Option<&'a str> {
    let outside = online.iter().copied().filter(|name| !run.iter().any(|it| it == name));
    let inside = run.iter().map(String::as_str).filter(|it| *it == node || online.contains(it));
    let order: Vec<&str> = outside.chain(inside).collect();
    let at = order.iter().position(|it| *it == node)?;
    order.get(at.checked_sub(1).unwrap_or(1)).copied()
}

fn plan(args: &Args, snapshot: &ClusterSnapshot, turns: &[Turn<'_>]) -> Text {
    let running = snapshot.running_guests();
    let mut rows = Vec::new();
    for turn in turns {
        let mut guests = guests_on(&running, &turn.host);
        for command in turn.drain.iter().chain([&turn.command]) {
            rows.push([turn.node.to_owned(), command.line(), std::mem::take(&mut guests)]);
        }
    }
    let mut text = Text::default();
    let order = "one node at a time, each after the last is healthy again";
    text.verdict(snapshot.cluster.name_any(), Tone::Progress, order);
    text.table(["NODE", "COMMAND", "RUNNING GUESTS"], &rows);
    for turn in turns {
        for effect in args.effects(snapshot, turn.node) {
            text.line(effect);
        }
    }
    if args.drain.is_some() {
        text.line("The second command of a node runs only if no guest is left there.");
    }
    if turns.iter().any(|turn| guests::has_osds(snapshot, turn.node)) {
        text.line(if args.options().no_noout {
            "Ceph moves the data of a node that is down for ten minutes."
        } else {
            "Each node's OSDs get Ceph's flag noout until they are back."
        });
    }
    text
}

fn require_no_other_run(args: &Args, cluster: &PveCluster) -> anyhow::Result<()> {
    open_run::require_no_run(cluster)?;
    let has_other_command =
        cluster.annotations().get(COMMAND).is_some_and(|it| *it != args.digest());
    match cluster.annotations().get(REMAINING) {
        Some(left) if args.resume && has_other_command && !left.is_empty() => refuse!(
            "the finished nodes have run another command (remaining: {left}); to run this one on all \
             nodes, pass --restart in place of --resume"
        ),
        Some(left) if !args.resume && !args.restart && left.is_empty() => refuse!(
            "another run has not seen its last node return; to end that run, add --resume or --restart after `each`"
        ),
        Some(left) if !args.resume && !args.restart => refuse!(
            "another run has not ended (remaining: {left}); if it was interrupted, add --resume or --restart after `each`"
        ),
        _ => Ok(()),
    }
}

async fn take_turns(args: &Args, gate: &Gate, turns: &[Turn<'_>]) -> anyhow::Result<()> {
    let cluster = gate.cluster().await?;
    let stored = cluster.annotations().get(REMAINING);
    let nodes: Vec<String> = turns.iter().map(|turn| turn.node.to_owned()).collect();
    gate.annotate(|now| {
        require_no_other_run(args, now)?;
        let digest = now.annotations().get(COMMAND).filter(|_| args.resume);
        Ok(json!({REMAINING: nodes.join(","), COMMAND: digest}))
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
    let stops = |error: anyhow::Error| -> anyhow::Result<()> {
        let why: Refusal = error.downcast()?;
        refuse!("{why}. When that is fixed, {RESUME}.")
    };
    interruption::leaves(format!(
        "the run has not ended. To go on, {RESUME}. To give up, run `kubectl pvecm {}`",
        cluster.maintenance_command("abort")
    ));
    match held {
        Some(node) if kept.is_some() => gate.keep(node).await.or_else(stops)?,
        Some(node) => gate.end(node).await.or_else(stops)?,
        None => {}
    }
    for (at, turn) in turns.iter().enumerate() {
        let has_permission = at == 0 && kept.is_some();
        turn.take(gate, has_permission, &nodes[at + 1..]).await.or_else(stops)?;
    }
    if turns.iter().any(|turn| turn.is_own) {
        own_node::forget()?;
    }
    run_state::finish(gate).await
}

/// A node that is declared away or dead has no turn, unless `--nodes` names it.
fn nodes_in_order(args: &Args, snapshot: &ClusterSnapshot) -> anyhow::Result<Vec<String>> {
    let cluster = &snapshot.cluster;
    let mut nodes: Vec<String> = match cluster.annotations().get(REMAINING) {
        Some(left) if args.resume => left.split_terminator(',').map(str::to_owned).collect(),
        None if args.resume => refuse!("no run was interrupted; leave out --resume"),
        _ if args.nodes.is_empty() => cluster.spec.nodes.iter().map(|it| it.name.clone()).collect(),
        _ => return Ok(args.nodes.clone()),
    };
    if !args.nodes.is_empty() {
        nodes.retain(|node| args.nodes.contains(node));
    }
    for absent in absent_nodes(snapshot, Timestamp::now()) {
        if let Some(at) = nodes.iter().position(|node| node == absent) {
            output::note(format!("{} is declared away or dead, and is left out", nodes.remove(at)));
        }
    }
    Ok(nodes)
}

/// The offline nodes that are declared away or dead. The declaration is read from the host, because
/// the cluster's status shows it only some moments after `host away`.
fn absent_nodes(snapshot: &ClusterSnapshot, now: Timestamp) -> Vec<&str> {
    let is_declared = |node: &&str| {
        let name = host_of(&snapshot.cluster.spec, node).ok();
        let host = snapshot.hosts.values().find(|host| Some(host.name_any()) == name);
        let absence = host.and_then(|host| host.spec.absence.as_ref());
        absence.is_some_and(|absence| absence.is_valid_at(now))
    };
    let nodes = snapshot.cluster.status.iter().flat_map(|status| &status.nodes);
    nodes.filter(|node| !node.online).map(|node| node.name.as_str()).filter(is_declared).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake;

    #[test]
    fn a_declared_absence_counts_before_the_status_shows_it() {
        let mut cluster = fake::reported("AsWanted", "Quorate");
        cluster["spec"]["nodes"] = json!([{"name": "n1"}, {"name": "n2"}, {"name": "n3"}]);
        cluster["status"]["nodes"] = json!([
            {"name": "n1", "online": true},
            {"name": "n2", "online": false},
            {"name": "n3", "online": false},
        ]);
        let declared = |name: &str, until: Option<&str>| {
            let absence = json!({"kind": "Away", "because": "new board", "until": until});
            let host = json!({"metadata": {"name": name}, "spec": {"absence": absence}});
            (name.parse().unwrap(), serde_json::from_value(host).unwrap())
        };
        let expired = Some("2020-01-01T00:00:00Z");
        let hosts = [declared("n1", None), declared("n2", None), declared("n3", expired)].into();
        let cluster = serde_json::from_value(cluster).unwrap();
        let snapshot = ClusterSnapshot { cluster, hosts, witness: None, changes: vec![] };
        assert_eq!(absent_nodes(&snapshot, Timestamp::now()), ["n2"]);
    }

    #[test]
    fn guests_go_to_the_node_that_was_maintained_last() {
        let targets = |run: &[&str], online: &[&str]| {
            let run: Vec<String> = run.iter().map(ToString::to_string).collect();
            let each = run.iter().map(|node| target(node, &run, online).unwrap_or("none"));
            each.collect::<Vec<_>>().join(" ")
        };
        assert_eq!(targets(&["n1", "n2", "n3"], &["n1", "n2", "n3"]), "n2 n1 n2");
        assert_eq!(targets(&["n3", "n1"], &["n1", "n2", "n3"]), "n2 n3", "after --resume");
        assert_eq!(targets(&["n1", "n2", "n3"], &["n1", "n3"]), "n3 n1 n1");
        assert_eq!(targets(&["n1"], &["n1"]), "none");
    }
}
