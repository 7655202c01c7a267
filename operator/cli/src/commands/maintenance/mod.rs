//! `kubectl pvecm maintenance begin|end|each`: the permission for one node to go down.

mod drain;
mod each;
pub mod guests;
mod node_command;
mod options;
mod own_node;
mod permission;
mod run_state;
mod turn;

pub use self::options::Options;
pub use self::permission::{Flags, Gate};
use crate::connection::Connection;
use crate::exit::Verdict;

/// The `maintenance` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Ask whether a node may go down, and keep the other nodes and all changes from doing so.
    ///
    /// It may if the cluster keeps quorum, the other nodes are healthy, HA has a master, Ceph agrees,
    /// no change is open, and only guests of HA run on it. HA moves those away. Otherwise the exit code is 1.
    Begin {
        /// The node.
        node: String,
        #[command(flatten)]
        options: Options,
        #[command(flatten)]
        flags: Flags,
    },
    /// Give the permission back, and wait until the node, the guests and Ceph's daemons are back.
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
        match self {
            Self::Begin { node, options, flags } => {
                let gate = Gate { options, ..Gate::open(connection, &flags).await? };
                Box::pin(gate.begin_at_once(&node)).await?;
            }
            Self::End { without, flags } => {
                Gate::open(connection, &flags).await?.end_current(&without).await?;
            }
            Self::AfterBoot(flags) => own_node::finish(connection, flags).await?,
            Self::Each(args) => Box::pin(each::run(&args, connection)).await?,
        }
        Ok(Verdict::Fine)
    }
}
