//! The commands that edit the spec. Each computes an edit, which then takes the path of `apply`.

pub mod accept;
mod addresses;
mod copy;
mod create;
mod hosts;
mod interfaces;
pub mod links;
pub mod manual_edit;
pub mod nodes;
mod qdevice;
mod rebuild;
mod removal;
mod settings;
#[cfg(test)]
mod tests;
mod text;
pub mod undo;

use anyhow::ensure;
use clap::Subcommand;

use self::text::Args;
use super::cluster_arg::ClusterArg;
use super::pause;
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::ApplyFlags;
use crate::exit::Verdict;
use crate::output::interruption;

/// The commands that edit the spec.
#[derive(Debug, Subcommand)]
pub enum SpecCommand {
    /// Create a cluster from hosts that are in none, and enrol them over SSH.
    Create(create::Args),
    /// Add, remove or rename a node, or change its address.
    #[command(subcommand)]
    Node(nodes::Command),
    /// Add, move, remove or prefer a corosync link.
    #[command(subcommand)]
    Link(links::Command),
    /// Move the management network.
    #[command(subcommand)]
    Network(addresses::Command),
    /// Add or remove the QDevice.
    #[command(subcommand)]
    Qdevice(qdevice::Command),
    /// Set the network for guest migration.
    #[command(subcommand)]
    Migration(settings::Migration),
    /// Edit the spec in $VISUAL or $EDITOR, then show the plan, ask, and follow it.
    Edit(Args),
    /// Print the spec as a file for `apply` or Git.
    Export(ClusterArg),
    /// Keep or revert an edit of corosync.conf that you have made by hand.
    #[command(subcommand)]
    ManualEdit(manual_edit::Command),
    /// Take back the last edit of the spec, whether it has succeeded, waits or has failed.
    ///
    /// That also declines a change that waits for approval. Run it again to take back the edit before.
    /// A setting that had no value gets corosync's default.
    Undo(undo::Args),
    /// Try a change again that has failed or was rolled back.
    Retry(Args),
    /// Stop listing and sending a warning or a risk that you want to live with.
    Accept(accept::Args),
    /// Keep an encrypted copy outside the cluster.
    ///
    /// On a node, `pvecmctl copy` also has `write`, `verify`, `restore` and `release-guests`.
    #[command(subcommand)]
    Copy(copy::Command),
    /// Form a lost cluster again, after a copy was restored on one of its nodes.
    ///
    /// Logs in to the other new installations, offers them their old network, and adds the QDevice. No
    /// guest starts.
    Rebuild(rebuild::Args),
}

impl SpecCommand {
    /// Runs the command. The exit code is that of `apply`.
    #[expect(clippy::cognitive_complexity, reason = "one arm for each command")]
    pub async fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        interruption::leaves("nothing was changed");
        match self {
            Self::ManualEdit(command) => Box::pin(command.run(connection)).await,
            Self::Create(args) => Box::pin(create::run(&args, connection)).await,
            Self::Node(command) => Box::pin(command.run(connection)).await,
            Self::Link(command) => Box::pin(command.run(connection)).await,
            Self::Network(command) => Box::pin(command.run(connection)).await,
            Self::Qdevice(command) => Box::pin(command.run(connection)).await,
            Self::Migration(command) => Box::pin(command.run(connection)).await,
            Self::Edit(args) => Box::pin(text::edit(&args, connection)).await,
            Self::Export(cluster) => text::export(cluster.name(), connection).await,
            Self::Undo(args) => Box::pin(undo::run(&args, connection)).await,
            Self::Accept(args) => Box::pin(accept::run(&args, connection)).await,
            Self::Copy(command) => Box::pin(command.run(connection)).await,
            Self::Rebuild(args) => Box::pin(rebuild::run(&args, connection)).await,
            Self::Retry(args) => {
                let editor = Editor::open(connection, args.cluster.name()).await?;
                Box::pin(retry(&editor, &args.apply)).await
            }
        }
    }
}

/// The operator counts failures for each generation of the spec, and a short pause starts a new one.
pub async fn retry(editor: &Editor, flags: &ApplyFlags) -> anyhow::Result<Verdict> {
    let Editor { client, namespace, name } = editor;
    let is_paused = editor.cluster().await?.spec.rollout.paused;
    ensure!(!is_paused, "{name} is paused; run `kubectl pvecm resume {name}`");
    for paused in [true, false].into_iter().filter(|_| !flags.dry_run) {
        pause::write(client, namespace, name, paused).await?;
    }
    editor.propose(flags, |_, _| Ok(())).await
}
