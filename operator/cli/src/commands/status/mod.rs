//! `kubectl pvecm status`: shows a cluster once, or whenever it changes.

pub mod check;
pub mod health;
pub mod links;
pub mod screen;

use std::pin::pin;
use std::time::Duration;

use futures::StreamExt as _;
use jiff::{SignedDuration, Timestamp};
use kube::runtime::WatchStreamExt as _;
use kube::runtime::watcher::watch_object;
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::PveCluster;
use pvecm_crds::decode::Decoded;
use tokio::time::timeout;

use self::screen::{overview, screen};
use super::cluster_arg::ClusterArg;
use crate::connection::Connection;
use crate::exit::Verdict;
use crate::exit::failure::describe_chain;
use crate::input::duration;
use crate::output::render::problems;
use crate::output::{self, Format, Text};
use crate::source::copy_reports::CopyReports;
use crate::source::{live, liveness};

/// How often `--watch` checks that an operator is still running.
const LIVENESS_INTERVAL: Duration = Duration::from_secs(5);

/// The arguments of `status`.
#[derive(Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "each one is a flag")]
pub struct Args {
    #[command(flatten)]
    cluster: ClusterArg,
    /// Show one line for each cluster of every namespace.
    #[arg(short = 'A', long, conflicts_with_all = ["cluster", "watch", "links"])]
    all_namespaces: bool,
    /// Print one line for a monitoring system, and exit with 0 (OK), 1 (WARNING), 2 (CRITICAL) or
    /// 3 (UNKNOWN).
    #[arg(long, conflicts_with_all = ["watch", "links", "output"])]
    check: bool,
    /// Show the status again whenever it changes, until interrupted.
    #[arg(short, long, conflicts_with = "links")]
    watch: bool,
    /// List when each problem of the last 30 days began and ended.
    #[arg(long, conflicts_with_all = ["all_namespaces", "check", "watch", "links"])]
    history: bool,
    /// Show the state of each link between each pair of nodes.
    #[arg(long)]
    links: bool,
    /// Measure latency, packet loss and MTU between all nodes. This takes a few seconds.
    #[arg(long, requires = "links")]
    measure: bool,
    /// How long to wait for the measurements.
    #[arg(long, default_value = "2m", value_name = "DURATION", requires = "measure",
          value_parser = duration::parse)]
    timeout: SignedDuration,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
}

/// Prints the status of a cluster.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    if args.check {
        return check::run(args.cluster.name(), args.all_namespaces, connection).await;
    }
    let (client, namespace) = connection.connect().await?;
    if args.all_namespaces {
        return list(
            &client,
            &live::readable(live::clusters_in(&client, None).await?),
            args.output,
        )
        .await;
    }
    if args.cluster.name().is_none() && !(args.links || args.history || args.watch) {
        let clusters = live::readable(live::clusters_in(&client, Some(&namespace)).await?);
        if clusters.len() > 1 {
            return list(&client, &clusters, args.output).await;
        }
    }
    let name = live::cluster_name(&client, &namespace, args.cluster.name()).await?;
    if args.links {
        let timeout = args.measure.then(|| args.timeout.unsigned_abs());
        return Box::pin(links::run(&client, &namespace, &name, timeout, args.output)).await;
    }
    Box::pin(show(args, &client, live::cluster(&client, &namespace, &name).await?)).await
}

async fn show(args: &Args, client: &Client, cluster: PveCluster) -> anyhow::Result<Verdict> {
    let name = cluster.name_any();
    let outage = liveness::outage_if_known(client, Some(&cluster)).await;
    if args.output != Format::Text {
        liveness::warn(outage.as_deref(), false)?;
    }
    if args.history {
        let status = cluster.status.unwrap_or_default();
        let listed = problems::history(&status, &problems::now());
        liveness::warn(outage.as_deref().filter(|_| args.output == Format::Text), true)?;
        output::print(args.output, &listed, || screen::history(&name, &listed))?;
    } else if args.watch {
        watch(client, cluster, args.output).await?;
    } else {
        let is_shown = args.output == Format::Text && outage.is_none();
        let copy = if is_shown { copy_summary(client, &cluster).await } else { None };
        output::print(args.output, &cluster.status, || screen(&cluster, outage.as_deref(), copy))?;
    }
    Ok(Verdict::Fine)
}

/// A user who may read only the cluster gets the status without it.
async fn copy_summary(client: &Client, cluster: &PveCluster) -> Option<String> {
    let snapshot = live::snapshot(client, &cluster.namespace()?, &cluster.name_any()).await.ok()?;
    let now = Timestamp::now();
    CopyReports::of(&snapshot).summary(|time| problems::span(time, now))
}

async fn list(client: &Client, clusters: &[PveCluster], format: Format) -> anyhow::Result<Verdict> {
    let outage = liveness::outage_if_known(client, None).await;
    liveness::warn(outage.as_deref(), format == Format::Text)?;
    output::print(format, &output::list(clusters), || overview(clusters, outage.is_some()))?;
    Ok(Verdict::Fine)
}

/// Prints the status whenever its output changes, until the cluster is deleted or the pipe is
/// closed. A broken watch is restarted, so the command survives an outage of the control plane.
async fn watch(client: &Client, mut cluster: PveCluster, format: Format) -> anyhow::Result<()> {
    let name = cluster.name_any();
    let api: Api<Decoded<PveCluster>> =
        Api::namespaced(client.clone(), &cluster.namespace().unwrap_or_default());
    let mut printed = Text::default();
    let mut outage = None;
    let mut states = pin!(watch_object(api, &name).default_backoff());
    loop {
        match timeout(LIVENESS_INTERVAL, states.next()).await {
            Ok(Some(Ok(Some(changed)))) => cluster = changed.complete()?,
            Ok(Some(Ok(None))) => {
                output::note(format!("{name} was deleted"));
                return Ok(());
            }
            Ok(Some(Err(error))) => {
                output::note(format!("retrying the watch: {}", describe_chain(&error)));
                continue;
            }
            Ok(None) => return Ok(()),
            Err(_unchanged) => {}
        }
        outage = liveness::outage(client, Some(&cluster)).await.unwrap_or(outage);
        let next =
            output::render(format, &cluster.status, || screen(&cluster, outage.as_deref(), None))?;
        if next == printed {
            continue;
        }
        separate(format, printed == Text::default())?;
        if !output::show_if_open(&next)? {
            return Ok(());
        }
        printed = next;
    }
}

/// Separates one status from the previous one.
fn separate(format: Format, is_first: bool) -> anyhow::Result<()> {
    match format {
        Format::Text if output::clear_screen()? || is_first => Ok(()),
        Format::Text | Format::Yaml => output::say("---"),
        Format::Json => Ok(()),
    }
}
