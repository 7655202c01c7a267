//! `kubectl pvecm version`: the versions of the plugin, the operator and the agents.

use std::collections::BTreeMap;

use anyhow::Context as _;
use k8s_openapi::api::apps::v1::Deployment;
use kube::api::ListParams;
use kube::{Api, Client, ResourceExt as _};
use pvecm_crds::decode::Decoded;
use pvecm_crds::{PveHost, VERSION_ANNOTATION};
use serde::Serialize;

use crate::connection::{Connection, online};
use crate::exit::Verdict;
use crate::exit::failure::describe;
use crate::output::{self, Format, Text};
use crate::source::{live, liveness};

/// The label selector for the objects of the chart.
pub const OPERATOR_LABEL: &str = "app.kubernetes.io/name=pvecm-operator";
/// The version of an object that reports none.
pub const UNKNOWN: &str = "unknown";

/// The arguments of `version`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Show only this program's version, without contacting the server.
    #[arg(long)]
    client: bool,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Format,
}

/// The names of objects, grouped by their version.
pub type ByVersion = BTreeMap<String, Vec<String>>;

#[derive(Debug, Default, Serialize)]
struct Versions {
    plugin: &'static str,
    /// The namespaces of the operators. `None`: they were not read.
    #[serde(skip_serializing_if = "Option::is_none")]
    operators: Option<ByVersion>,
    /// The hosts in the namespace. `None`: they were not read.
    #[serde(skip_serializing_if = "Option::is_none")]
    agents: Option<ByVersion>,
}

/// Prints the versions. Like kubectl, it prints its own even if the API server is unreachable.
pub fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let mut versions = Versions { plugin: env!("CARGO_PKG_VERSION"), ..Versions::default() };
    let result = if args.client { Ok(()) } else { online(versions.read(connection)) };
    output::print(args.output, &versions, || versions.text())?;
    result.map(|()| Verdict::Fine)
}

impl Versions {
    async fn read(&mut self, connection: &Connection) -> anyhow::Result<()> {
        let (client, namespace) = connection.connect().await?;
        let hosts = Api::<Decoded<PveHost>>::namespaced(client.clone(), &namespace);
        let hosts = live::list(&hosts, &ListParams::default()).await?;
        self.agents = Some(agents(&hosts));
        // Users with access to one namespace cannot see the operator.
        let operators = operators(&client).await;
        self.operators =
            operators.inspect_err(|error| output::note(format!("note: {}", describe(error)))).ok();
        Ok(())
    }

    fn text(&self) -> Text {
        let mut facts = vec![("Plugin", self.plugin.to_owned())];
        for (label, found) in [("Operator", &self.operators), ("Agents", &self.agents)] {
            let Some(found) = found else { continue };
            if found.is_empty() {
                facts.push((label, "none found".to_owned()));
            }
            for (index, (version, names)) in found.iter().enumerate() {
                let label = if index == 0 { label } else { "" };
                facts.push((label, format!("{version} ({})", names.join(", "))));
            }
        }
        let mut text = Text::default();
        text.facts(&facts);
        text
    }
}

pub fn agents<'a>(hosts: impl IntoIterator<Item = &'a PveHost>) -> ByVersion {
    let version = |host: &PveHost| host.status.as_ref()?.agent_version.clone();
    group(hosts.into_iter().map(|host| (version(host), host.name_any())))
}

/// The operators' namespaces by version. A leader records its version in its Lease. The label of
/// the Deployment stands in for an operator that is stopped, or too old to do that.
pub async fn operators(client: &Client) -> anyhow::Result<ByVersion> {
    let selector = ListParams::default().labels(OPERATOR_LABEL);
    let found = Api::<Deployment>::all(client.clone()).list_metadata(&selector).await;
    let found = found.context("cannot read the operator's Deployment")?;
    let labelled = found.iter().map(|deployment| {
        let version = deployment.labels().get("app.kubernetes.io/version").cloned();
        (deployment.namespace().unwrap_or_default(), version)
    });
    let mut versions: BTreeMap<_, _> = labelled.collect();
    for lease in liveness::leaders(client).await?.0 {
        if let Some(version) = lease.annotations().get(VERSION_ANNOTATION) {
            versions.insert(lease.namespace().unwrap_or_default(), Some(version.clone()));
        }
    }
    Ok(group(versions.into_iter().map(|(namespace, version)| (version, namespace))))
}

fn group(objects: impl Iterator<Item = (Option<String>, String)>) -> ByVersion {
    let mut groups = ByVersion::new();
    for (version, name) in objects {
        groups.entry(version.unwrap_or_else(|| UNKNOWN.to_owned())).or_default().push(name);
    }
    groups
}
