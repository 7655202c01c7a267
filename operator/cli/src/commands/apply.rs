//! `kubectl pvecm apply`: shows the plan for a file, asks, applies it, and follows the rollout.

use pvecm_crds::PveCluster;

use crate::connection::Connection;
use crate::dialogue::flags::Flags;
use crate::dialogue::preview::Target;
use crate::dialogue::proposal::propose_file;
use crate::exit::Verdict;
use crate::input::{Input, Manifests};
use crate::{completion, object_name, output};

/// The arguments of `apply`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The name of the cluster to apply, if the file contains several.
    #[arg(add = completion::clusters(), value_parser = object_name::parse::<PveCluster>)]
    cluster: Option<String>,
    /// The file with the edited spec, or `-` for standard input.
    #[arg(short, long, value_name = "FILE")]
    file: Input,
    #[command(flatten)]
    flags: Flags,
}

/// Applies a file. The exit code is 0 only if the cluster becomes Ready.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let manifests = Manifests::read(&args.file)?;
    let file = manifests.cluster(args.cluster.as_deref())?;
    let skipped = manifests.clusters.len() + manifests.hosts.len() + manifests.others.len() - 1;
    if skipped > 0 {
        let path = &args.file;
        output::note(format!("note: other objects in {path} are not applied ({skipped})"));
    }
    let target = Target::connect(connection, file).await?;
    Box::pin(propose_file(&target, args.flags.clone())).await
}
