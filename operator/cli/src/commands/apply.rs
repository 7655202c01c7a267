//! `kubectl pvecm apply`: shows the plan for a file, asks, applies it, and follows the rollout.

use crate::commands::cluster_arg::ClusterArg;
use crate::connection::Connection;
use crate::dialogue::flags::Flags;
use crate::dialogue::preview::Target;
use crate::dialogue::proposal::propose_file;
use crate::exit::Verdict;
use crate::input::{Input, Manifests};
use crate::output;

const CLUSTER_HELP: &str = "The name of the cluster to apply, if the file contains several";

/// The arguments of `apply`.
#[derive(Debug, clap::Args)]
#[command(mut_arg("cluster_argument", |it| it.help(CLUSTER_HELP)))]
pub struct Args {
    #[command(flatten)]
    cluster: ClusterArg,
    /// The file with the edited spec, or `-` for standard input.
    #[arg(short, long, value_name = "FILE")]
    file: Input,
    #[command(flatten)]
    flags: Flags,
}

/// Applies a file. The exit code is 0 only if the cluster becomes Ready.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let manifests = Manifests::read(&args.file)?;
    let file = manifests.cluster(args.cluster.name())?;
    let skipped = manifests.clusters.len() + manifests.hosts.len() + manifests.others.len() - 1;
    if skipped > 0 {
        let path = &args.file;
        output::note(format!("note: other objects in {path} are not applied ({skipped})"));
    }
    let target = Target::connect(connection, file).await?;
    Box::pin(propose_file(&target, args.flags.clone())).await
}
