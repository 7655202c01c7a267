//! `kubectl pvecm create`: forms a cluster from hosts that are in none.

use std::collections::BTreeSet;

use anyhow::{Context as _, ensure};
use ipnet::IpNet;
use jiff::Timestamp;
use kube::Api;
use pvecm_core::ids::text::shell;
use pvecm_crds::cluster::{Link, Node};
use pvecm_crds::host::Role;
use pvecm_crds::spec::file::without_defaults;
use pvecm_crds::{PveCluster, PveClusterSpec, PveHost, convert};

use super::hosts::EnrolFlags;
use super::links;
use crate::commands::members;
use crate::connection::Connection;
use crate::dialogue::editor::{Editor, checked};
use crate::dialogue::flags::ApplyFlags;
use crate::dialogue::preview::Target;
use crate::dialogue::proposal::propose_edit;
use crate::exit::Verdict;
use crate::output::command_line;
use crate::provision::ssh::Destination;
use crate::source::live::{self, ClusterSnapshot};

/// The arguments of `create`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The cluster's name: up to 15 lower-case letters, digits and dashes.
    name: String,
    /// The nodes, as `ssh` takes them, or the names of enrolled hosts. Only the first may have guests.
    #[arg(required = true, value_name = "HOST")]
    hosts: Vec<Destination>,
    /// The network of a link. Repeat it for more links [default: the network of the host names].
    #[arg(long, value_name = "CIDR", value_parser = links::network)]
    network: Vec<IpNet>,
    #[command(flatten)]
    enrol: EnrolFlags,
    #[command(flatten)]
    apply: ApplyFlags,
}

pub async fn run(args: &Args, connection: &Connection) -> anyhow::Result<Verdict> {
    let name = &args.name;
    let enrolment = args.enrol.read(connection)?;
    let valid: String = name
        .to_ascii_lowercase()
        .replace(|c: char| !c.is_ascii_alphanumeric(), "-")
        .chars()
        .take(15)
        .collect();
    let valid = Some(valid.trim_matches('-')).filter(|it| !it.is_empty()).unwrap_or("prod");
    ensure!(
        valid == name,
        "a cluster's name has up to 15 lower-case letters, digits and dashes; run `{}`",
        command_line::typed().replacen(&shell::word(name), valid, 1)
    );
    let (client, namespace) = connection.connect().await?;
    let object = |spec| {
        let mut cluster = PveCluster::new(name, spec);
        cluster.metadata.namespace = Some(namespace.clone());
        checked(without_defaults(&cluster))
    };
    // Finds a bad name before any host is changed.
    let mut sample =
        PveClusterSpec::of_nodes(vec![Node::named("a".to_owned())], vec![link(0, "192.0.2.0/24")]);
    sample.cluster_name = Some(name.clone());
    object(sample)?;
    let existing =
        live::get::<PveCluster>(&Api::namespaced(client.clone(), &namespace), name).await?;
    if existing.is_some() {
        let editor = Editor { client, namespace: namespace.clone(), name: name.clone() };
        return Box::pin(resume(&editor, args)).await;
    }
    let hosts = enrolment.hosts(&args.hosts, Role::Member, &args.apply, connection).await?;
    let networks =
        if args.network.is_empty() { vec![shared_network(&hosts)?] } else { args.network.clone() };
    let links = (0..).zip(networks).map(|(number, network)| link(number, &network.to_string()));
    let mut spec =
        PveClusterSpec::of_nodes(hosts.iter().map(members::entry).collect(), links.collect());
    spec.require_approval();
    let file = &object(spec)?;
    let verdict =
        Box::pin(propose_edit(&Target { client, namespace, file }, None, &args.apply)).await?;
    Ok(verdict.unwrap_or_else(|| {
        Verdict::refused("not applied: the hosts have changed; run the command again")
    }))
}

/// Continues an earlier run with the same hosts and networks, whose cluster has yet to form.
async fn resume(editor: &Editor, args: &Args) -> anyhow::Result<Verdict> {
    let ClusterSnapshot { cluster, hosts, .. } = editor.snapshot().await?;
    let is_listed = |given: &Destination| {
        let given = given.to_string();
        let given = given.rsplit('@').next().unwrap_or_default();
        let is_it = |host: &PveHost| {
            live::node_name(host) == given || live::own_addresses(host).any(|it| it == given)
        };
        hosts.values().any(is_it)
    };
    let has_link = |network: &IpNet| {
        cluster.spec.links.iter().any(|link| link.network == Some(network.to_string()))
    };
    let is_same = cluster.spec.nodes.len() == args.hosts.len()
        && args.hosts.iter().all(is_listed)
        && args.network.iter().all(has_link);
    let is_unformed = cluster.reported().is_none_or(|it| it.met.is_none())
        && hosts.values().any(|host| host.status.as_ref().is_some_and(|it| it.running.is_none()));
    let name = &editor.name;
    ensure!(is_same && is_unformed, "the cluster {name} exists; see `kubectl pvecm status {name}`");
    editor.propose(&args.apply, |_, _| Ok(())).await
}

fn link(number: i32, network: &str) -> Link {
    Link { number, network: Some(network.to_owned()), ..Link::default() }
}

/// The network of the addresses that the hosts' names resolve to, which `pvecm create` uses too.
fn shared_network(hosts: &[PveHost]) -> anyhow::Result<IpNet> {
    let mut networks = BTreeSet::new();
    for host in hosts {
        let view = convert::host_view(host, (true, Timestamp::now()), "", None)?;
        let resolved = view.fitness.name_addresses.unwrap_or_default();
        networks.insert(
            view.addresses.iter().find(|net| resolved.contains(&net.addr())).map(IpNet::trunc),
        );
    }
    let only = networks.first().copied().flatten().filter(|_| networks.len() == 1);
    only.context("the host names do not resolve to one network; name that of link 0 with --network")
}
