//! `kubectl pvecm plan`: the changes that a spec leads to, for a live cluster or from files.

use anyhow::ensure;

use super::plan_sync;
use crate::commands::cluster_arg::ClusterArg;
use crate::connection::{Connection, online};
use crate::dialogue::preview::Target;
use crate::exit::Verdict;
use crate::input::{Input, Manifests};
use crate::output::render::plan_output::PlanOutput;
use crate::output::render::plan_text::render;
use crate::output::{Format, print};
use crate::source::plan::of_cluster;
use crate::source::{files, live, liveness};

const CLUSTER_HELP: &str = "The cluster [default: the only one, or offline with --file]";

/// The arguments of `plan`.
#[derive(Debug, clap::Args)]
#[command(mut_arg("cluster_argument", |it| it.help(CLUSTER_HELP)))]
pub struct Args {
    #[command(flatten)]
    cluster: ClusterArg,
    /// Plan the spec in this file: against the live hosts if CLUSTER is given, otherwise offline.
    ///
    /// For a directory of a Git repository, say what its sync would do, with all that it drops.
    #[arg(short, long, value_name = "SPEC")]
    file: Option<Input>,
    /// Offline: the current corosync.conf. Without it, a new cluster is planned.
    #[arg(long, value_name = "FILE", requires = "file", conflicts_with = "cluster")]
    conf: Option<Input>,
    /// Offline: the current datacenter.cfg. Without it, that file is assumed to be empty.
    #[arg(long, value_name = "FILE", requires = "conf", conflicts_with = "cluster")]
    datacenter: Option<Input>,
    /// Offline: the output of `kubectl get pvehosts -o yaml`, including the witness.
    #[arg(long, value_name = "FILE", requires = "file", conflicts_with = "cluster")]
    hosts: Option<Input>,
    /// For a directory: accept another key or storage for the outside copy.
    #[arg(long, requires = "file")]
    allow_other_copy: bool,
    /// Show the lines that each stage changes.
    #[arg(long)]
    diff: bool,
    /// Show the names of the API and the fingerprints of keys, as kubectl's plugin always does.
    #[arg(long)]
    verbose: bool,
    /// The output format. JSON and YAML always include the diffs.
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
}

/// Prints the plan. The exit code is 1 if the plan is blocked.
pub fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    crate::output::terms::set_verbose(args.verbose);
    let path = args.file.as_ref().and_then(Input::path);
    if let Some(directory) = path.filter(|path| path.is_dir()) {
        ensure!(
            args.conf.is_none() && args.hosts.is_none(),
            "a directory is planned against the live hosts; leave out --conf and --hosts"
        );
        let manifests = Manifests::read_directory(directory)?;
        let sync = online(plan_sync::predict(&manifests, connection, args.allow_other_copy))?;
        print(args.output, &sync, || sync.text(args.diff))?;
        return Ok(Verdict::when(!sync.stopped));
    }
    let answer = match (args.cluster.name(), &args.file) {
        (name, None) => of_cluster(&online(async {
            let (client, namespace) = connection.connect().await?;
            let name = live::cluster_name(&client, &namespace, name).await?;
            liveness::checked_snapshot(&client, &namespace, &name, args.output).await
        })?)?,
        (Some(name), Some(file)) => {
            let manifests = Manifests::read(file)?;
            let file = manifests.cluster(Some(name))?;
            online(async {
                let target = Target::connect(connection, file).await?;
                let preview = target.preview().await?;
                let outage = liveness::outage_if_known(&target.client, preview.live.as_ref()).await;
                liveness::warn(outage.as_deref(), args.output == Format::Text)?;
                Ok(preview.answer)
            })?
        }
        (None, Some(file)) => {
            let conf = args.conf.as_ref();
            let datacenter = args.datacenter.as_ref();
            let files = files::Files { spec: file, conf, datacenter };
            PlanOutput { is_offline: true, ..files::answer(files, args.hosts.as_ref())? }
        }
    };
    print(args.output, &answer, || render(&answer, args.diff))?;
    Ok(Verdict::when(!answer.stopped))
}
