//! `kubectl pvecm report`: collects an archive for support, without secrets.

mod bundle;

use std::fs::OpenOptions;
use std::path::PathBuf;

use anyhow::Context as _;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Event, Pod};
use kube::api::{ListParams, LogParams};
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::decode::Decoded;

use self::bundle::{Bundle, Log};
use super::cluster_arg::ClusterArg;
use crate::connection::Connection;
use crate::exit::Verdict;
use crate::exit::failure::{describe, describe_chain};
use crate::output::say;
use crate::source::live;

/// The number of lines to take from the end of each operator's log.
const LINES: i64 = 5000;

/// The arguments of `report`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    cluster: ClusterArg,
    /// The archive to write [default: pvecm-report-CLUSTER-DATE.tar.gz].
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
}

/// Gathers and writes the archive.
pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let (client, namespace) = connection.connect().await?;
    let now = Timestamp::now();
    let name = &live::cluster_name(&client, &namespace, args.cluster.name()).await?;
    let stem = format!("pvecm-report-{name}-{}", now.strftime("%Y%m%dT%H%M%SZ"));
    let bundle = Box::pin(gather(&client, &namespace, name)).await?;
    let path = args.output.clone().unwrap_or_else(|| format!("{stem}.tar.gz").into());
    let at = || format!("cannot write {}", path.display());
    let file = OpenOptions::new().write(true).create_new(true).open(&path).with_context(at)?;
    bundle.write(file, &stem, now).with_context(at)?;
    say(format!("{}: {}", path.display(), bundle.summary()))?;
    Ok(Verdict::Fine)
}

/// Events, logs and versions that cannot be read are listed as missing. They are not an error.
async fn gather(client: &Client, namespace: &str, name: &str) -> anyhow::Result<Bundle> {
    let snapshot = live::snapshot(client, namespace, name).await?;
    let mut missing = Vec::new();
    let mut note_missing = |what: &str, error: &kube::Error| {
        missing.push(format!("{what}: {}", describe_chain(error)));
    };
    let server = client.apiserver_version().await;
    let server = server.inspect_err(|error| note_missing("version of the API server", error)).ok();
    let events: Api<Decoded<Event>> = Api::namespaced(client.clone(), namespace);
    let events = events.list(&ListParams::default()).await;
    let events = events.inspect_err(|error| note_missing("events", error)).map(|list| list.items);
    let events = events.map(|events| events.into_iter().map(Decoded::or_partial).collect());
    let logs = operators(client, &mut note_missing).await;
    let outage = crate::source::liveness::outage(client, Some(&snapshot.cluster)).await;
    let outage =
        outage.inspect_err(|error| missing.push(format!("leader Lease: {}", describe(error))));
    Ok(Bundle {
        outage: outage.unwrap_or_default(),
        server: server.map(|server| server.git_version),
        events: events.unwrap_or_default(),
        logs,
        missing,
        snapshot,
    })
}

/// The logs of all operator pods that the user may read. A pod that never started has none.
async fn operators(client: &Client, note_missing: &mut impl FnMut(&str, &kube::Error)) -> Vec<Log> {
    let ours = ListParams::default().labels("app.kubernetes.io/name=pvecm-operator");
    let pods = Api::<Decoded<Pod>>::all(client.clone()).list(&ours).await;
    let pods = pods.inspect_err(|error| note_missing("logs of the operator", error));
    let mut logs = Vec::new();
    for pod in pods.into_iter().flatten() {
        let namespace = pod.namespace().unwrap_or_default();
        let name = pod.name_any();
        let api: Api<Pod> = Api::namespaced(client.clone(), &namespace);
        let asked = LogParams { tail_lines: Some(LINES), ..LogParams::default() };
        match api.logs(&name, &asked).await {
            Ok(text) => logs.push(Log { namespace, name, text }),
            Err(error) => note_missing(&format!("the log of {namespace}/{name}"), &error),
        }
    }
    logs
}
