//! The commands, one module for each.
//!
//! They read from the API server and format the result. Decisions about a cluster come from
//! `pvecm-core`, as they do in the operator.

pub mod adopt;
mod apply;
pub mod approve;
pub mod check;
pub mod cluster_arg;
pub mod conf;
pub mod explain;
mod external_qnetd;
mod history;
pub mod host;
mod host_spec;
mod import;
pub mod maintenance;
pub mod members;
mod merge_check;
mod notify;
mod pause;
pub mod plan;
mod plan_sync;
mod recover;
pub mod repair;
mod report;
pub mod spec;
pub mod status;
mod takeover;
pub mod uninstall;
pub mod version;
pub mod whatif;

use clap::Subcommand;

use crate::connection::{Connection, online};
use crate::exit::Verdict;

/// The commands for a cluster.
#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Show the state of a cluster: its problems, quorum, nodes and the current change.
    Status(status::Args),
    /// Explain what blocks a cluster, and what to do about it.
    Explain(explain::Args),
    /// Show each problem with its repair, ask, and follow it.
    ///
    /// For a missing node, it asks whether that will return, was reinstalled or is gone.
    /// Goes on until the cluster is healthy, or until no further repair is known. In that case the
    /// exit code is 1, and each remaining problem is printed with its next step.
    Repair(repair::Args),
    /// Show the changes that a spec leads to: their stages, risks, interruptions and diffs.
    ///
    /// Writes nothing. With a cluster name and --file, it plans the file against the live hosts.
    /// With --file alone, it works offline. The exit code is 1 if the plan is blocked.
    Plan(plan::Args),
    /// Show the plan for a file, ask, apply it, and wait until the cluster is Ready.
    ///
    /// Approves the changes that it has shown, and no others. The exit code is 1 if the file was
    /// not applied, or if the cluster is Stalled or not Ready within the timeout.
    Apply(apply::Args),
    /// Approve a waiting change, so that it starts.
    Approve(approve::Args),
    /// List the changes of a cluster, newest first.
    History(history::Args),
    /// Reboot or upgrade nodes, one at a time.
    #[command(subcommand)]
    Maintenance(maintenance::Command),
    /// Stop new changes from starting.
    ///
    /// A running change stops after a stage at which no vote is missing.
    Pause(pause::Args),
    /// Allow changes again after `pause`.
    Resume(pause::Args),
    /// Print a spec for an existing cluster, with the findings as comments.
    ///
    /// Applies nothing.
    Import(import::Args),
    /// Predict which nodes keep quorum if a node, a link or the witness fails.
    ///
    /// Checks each single failure, or the failures that you name. Changes nothing. The exit code
    /// is 1 if a failure leaves no partition with quorum, or two. It is also 1 if corosync.conf
    /// allows any split in which two partitions keep quorum.
    Whatif(whatif::Args),
    /// List what would stop nodes from joining a cluster with their guests.
    ///
    /// Compares guest IDs, storages and everything that the guests refer to, and prints a way out
    /// of each conflict. Changes nothing. The exit code is 1 if a conflict is not accepted.
    MergeCheck(merge_check::Args),
    /// Restore quorum on the surviving nodes after the others have failed permanently.
    ///
    /// Declares the other hosts dead, shows the plan, asks you to confirm, and approves the plan.
    /// Make sure that those hosts are powered off. If they still run, the cluster splits in two.
    Recover(recover::Args),
    /// Test the notifications.
    #[command(subcommand)]
    Notify(notify::Command),
    /// Collect the settings, reports and logs in an archive for support.
    ///
    /// Secrets are left out, even in encrypted form. Nothing is sent anywhere.
    Report(report::Args),
}

impl ClusterCommand {
    /// Runs the command. A command that can work offline starts the runtime itself if it needs it.
    pub fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        match self {
            Self::Status(args) => online(status::run(&args, connection)),
            Self::Explain(args) => explain::run(&args, connection),
            Self::Repair(args) => online(repair::run(&args, connection)),
            Self::Plan(args) => plan::run(&args, connection),
            Self::Apply(args) => online(apply::run(&args, connection)),
            Self::Approve(args) => online(approve::run(&args, connection)),
            Self::History(args) => online(history::run(&args, connection)),
            Self::Maintenance(command) => online(command.run(connection)),
            Self::Pause(args) => online(pause::run(&args, true, connection)),
            Self::Resume(args) => online(pause::run(&args, false, connection)),
            Self::Import(args) => import::run(&args, connection),
            Self::Whatif(args) => whatif::run(&args, connection),
            Self::MergeCheck(args) => online(merge_check::run(&args, connection)),
            Self::Recover(args) => online(recover::run(&args, connection)),
            Self::Notify(command) => online(notify::run(&command, connection)),
            Self::Report(args) => online(report::run(&args, connection)),
        }
    }
}
