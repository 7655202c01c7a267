//! `kubectl pvecm maintenance`: takes nodes down, one at a time, and brings their guests home.

mod drain;
mod each;
pub mod guests;
mod node_command;
pub mod open_run;
mod options;
mod own_node;
mod permission;
pub mod rolling;
mod run_state;
mod turn;

use futures::future::LocalBoxFuture;
use pvecm_core::rollout::maintenance::run::RunKind;

use self::options::Options;
pub use self::permission::{Flags, Gate};
use crate::connection::Connection;
use crate::exit::Verdict;

/// The `maintenance` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Upgrade the packages of one node after the other, and reboot those that need it.
    ///
    /// Checks all nodes first, shows the plan and asks. Each node's guests migrate away and back. The run
    /// goes on without this command.
    Upgrade(rolling::Args),
    /// Reboot one node after the other. Each node's guests migrate away and back.
    Reboot(rolling::Args),
    /// Go on with an upgrade or a rolling reboot that has stopped or waits for approval, or follow it.
    Resume {
        /// Do not ask.
        #[arg(short, long)]
        yes: bool,
        #[command(flatten)]
        flags: Flags,
    },
    /// End a run, and bring the guests of its present node home.
    Abort(Flags),
    /// Empty a node so that it may go down, and keep the other nodes and all changes from doing so.
    ///
    /// It may if the cluster keeps quorum, the other nodes are healthy, HA has a master, Ceph agrees,
    /// no change is open, and its guests can migrate. Otherwise the exit code is 1.
    Begin {
        /// The node.
        node: String,
        #[command(flatten)]
        options: Options,
        #[command(flatten)]
        flags: Flags,
    },
    /// Bring the node's guests home, and wait until they and Ceph's daemons run again.
    End {
        /// Do not wait for these guests or Ceph daemons, such as `100,osd.3`.
        #[arg(long, value_name = "NAME,...", value_delimiter = ',')]
        without: Vec<String>,
        #[command(flatten)]
        flags: Flags,
    },
    /// Run a command for one node after the other, each with the permission to go down.
    ///
    /// Waits until each node has rebooted, and the guests and Ceph's daemons are back. Stops if one is not
    /// or a command fails. Exit code 255, which ssh gives when its host reboots, counts as success if the node boots.
    Each(each::Args),
    /// End a run of `each` that has rebooted this node. For the server's unit.
    #[command(hide = true)]
    AfterBoot(Flags),
}

impl Command {
    pub async fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        let open = |flags| Box::pin(Gate::open(connection, flags));
        let work: LocalBoxFuture<'_, anyhow::Result<()>> = match &self {
            Self::Upgrade(args) => Box::pin(roll(connection, RunKind::Upgrade, args)),
            Self::Reboot(args) => Box::pin(roll(connection, RunKind::Reboot, args)),
            Self::Resume { yes, flags } => {
                Box::pin(async { rolling::resume(&open(flags).await?, *yes).await })
            }
            Self::Abort(flags) => Box::pin(async { rolling::abort(&open(flags).await?).await }),
            Self::Begin { node, options, flags } => Box::pin(async {
                open(flags).await?.with((*options).into()).begin_at_once(node).await
            }),
            Self::End { without, flags } => {
                Box::pin(async { open(flags).await?.end_current(without).await })
            }
            Self::AfterBoot(flags) => Box::pin(own_node::finish(connection, flags.clone())),
            Self::Each(args) => Box::pin(each::run(args, connection)),
        };
        work.await.map(|()| Verdict::Fine)
    }
}

async fn roll(connection: &Connection, kind: RunKind, args: &rolling::Args) -> anyhow::Result<()> {
    let gate = Gate::open(connection, &args.flags).await?.with(args.options.into());
    rolling::start(&gate, kind, args).await
}
