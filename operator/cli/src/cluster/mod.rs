//! `kubectl pvecm plan|approve|recover|pause|resume|history|explain|import|status|report|whatif CLUSTER`: one file per verb.
//!
//! Owns what is asked of the API server and how the answer reads. Decides nothing about a cluster: that
//! is the operator's `pvecm-core`, asked here in the same way.

mod absence;
mod approve;
mod explain;
mod history;
mod import;
mod later_changes;
mod links;
pub mod liveness;
mod offline;
mod pause;
mod plan;
mod plan_output;
mod read;
mod recover;
mod report;
mod status;
mod whatif;

#[cfg(test)]
pub mod fake;

use clap::Subcommand;

pub use self::read::{heard, nobody_says};
use crate::cli::{Connection, online};
use crate::completion;
use crate::exit::Verdict;
use crate::output::Listing;

/// What people do with a cluster.
#[derive(Debug, Subcommand)]
pub enum ClusterCommand {
    /// Show what the operator does next: stages, risk, who is interrupted, and the file's differences.
    ///
    /// Writes nothing. Without a cluster's name it works on files alone.
    Plan(plan::Args),
    /// Approve a change that waits, so that it begins.
    Approve {
        /// A `PveChange`, or a `PveCluster` whose open change is meant.
        #[arg(add = completion::clusters_and_changes())]
        name: String,
    },
    /// Restore quorum on the surviving nodes after the others are gone for good.
    ///
    /// Declares the other machines dead, shows the plan, asks you to confirm, and approves the plan. Make sure that
    /// those machines are off: if they still run, there are two clusters afterwards.
    Recover(recover::Args),
    /// Begin no new change on a cluster; one that has begun stops when a stage has ended and no vote is missing.
    Pause {
        /// The `PveCluster`.
        #[arg(add = completion::clusters())]
        cluster: String,
    },
    /// End a pause.
    Resume {
        /// The `PveCluster`.
        #[arg(add = completion::clusters())]
        cluster: String,
    },
    /// List the changes of a cluster, the newest first.
    History {
        /// The `PveCluster`.
        #[arg(add = completion::clusters())]
        cluster: String,
        /// What to print of them.
        #[arg(short, long, value_enum, default_value_t)]
        output: Listing,
    },
    /// Print a `PveCluster` for a cluster that already runs, with the findings as comments above it.
    ///
    /// Applies nothing.
    Import(import::Args),
    /// Answer "why is nothing happening?": reasons, what they mean, what to do.
    Explain(explain::Args),
    /// Predict who keeps quorum when something fails: each node, each link, the witness, or the failures that you name.
    ///
    /// Changes nothing. The exit code is 1 if a failure is not survived, because no part of the cluster keeps quorum or
    /// because two parts do. It is also 1 if corosync.conf allows any split in which two parts keep quorum.
    Whatif(whatif::Args),
    /// Show a cluster on one screen: quorum, nodes, links that are not as they should be, change, next action.
    Status(status::Args),
    /// Collect an archive for whoever helps you: the objects, their events, and the operator's log.
    ///
    /// Secrets are left out, also in their encrypted form. Nothing is sent anywhere.
    Report(report::Args),
}

impl ClusterCommand {
    /// Does it. What works on files or on nothing at all pays for no runtime.
    pub fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        match self {
            Self::Plan(args) => plan::run(&args, connection),
            Self::Approve { name } => online(approve::run(&name, connection)),
            Self::Recover(args) => online(recover::run(&args, connection)),
            Self::Pause { cluster } => online(pause::run(&cluster, true, connection)),
            Self::Resume { cluster } => online(pause::run(&cluster, false, connection)),
            Self::History { cluster, output } => online(history::run(&cluster, output, connection)),
            Self::Import(args) => import::run(&args, connection),
            Self::Explain(args) => explain::run(&args, connection),
            Self::Whatif(args) => whatif::run(&args, connection),
            Self::Status(args) => online(status::run(&args, connection)),
            Self::Report(args) => online(report::run(&args, connection)),
        }
    }
}
