//! `kubectl pvecm node add|remove|rename|address`.

use std::net::IpAddr;

use anyhow::{Context as _, ensure};
use ipnet::IpNet;
use jiff::Timestamp;
use kube::ResourceExt as _;
use pvecm_core::ids::NodeName;
use pvecm_crds::PveHost;
use pvecm_crds::cluster::{HostNetwork, LinkAddress, Node, PveClusterSpec};
use pvecm_crds::host::{AbsenceKind, Role};
use pvecm_crds::reference::HostRef;

use super::addresses::{UseFlags, move_node};
use super::hosts::{self, EnrolFlags, Hindrance};
use crate::commands::host::absence::{self, Statement};
use crate::connection::Connection;
use crate::dialogue::earlier::Earlier;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::{EditFlags, HostFields, HostNeed};
use crate::dialogue::user;
use crate::exit::{Refusal, Verdict};
use crate::output;
use crate::provision::ssh::{Destination, Facts};
use crate::source::live::{self, ClusterSnapshot, is_connected, node_name};

/// The `node` commands.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Let a host join the cluster. Installs and enrols its agent over SSH.
    Add {
        /// The host, as `ssh` takes it, or the name of an enrolled host.
        host: Destination,
        /// Keep its guests, their firewall rules and its local storages.
        #[arg(long)]
        with_guests: bool,
        /// Give the host this name before it joins, for example because a member has its present one.
        #[arg(long, value_name = "NAME")]
        name: Option<NodeName>,
        #[command(flatten)]
        enrol: EnrolFlags,
        #[command(flatten)]
        flags: EditFlags,
    },
    /// Remove a node from the cluster. It becomes an empty host, unless you pass --standalone.
    Remove {
        /// The node.
        node: String,
        /// It is permanently off. Say how you know: --dead="disk died".
        #[arg(long, value_name = "REASON", num_args = 0..=1, require_equals = true)]
        #[arg(default_missing_value = "confirmed by the administrator", conflicts_with_all = ["standalone", "dry_run"])]
        dead: Option<String>,
        /// The node keeps its own guests and a copy of the cluster's users and passwords, and runs alone.
        #[arg(long)]
        standalone: bool,
        /// Keep sharing this storage, although guests with equal IDs can destroy each other's data there.
        #[arg(long, value_name = "STORAGE", requires = "standalone")]
        share_storage: Vec<String>,
        #[command(flatten)]
        flags: EditFlags,
    },
    /// Rename a node. Its guests keep running.
    Rename {
        /// The node.
        node: String,
        /// Its new name.
        name: NodeName,
        #[command(flatten)]
        uses: UseFlags,
        #[command(flatten)]
        flags: EditFlags,
    },
    /// Give a node another management address in its network.
    ///
    /// Its links on the old address follow. The old address is removed after a second approval.
    Address {
        /// The node.
        node: String,
        /// Its new address.
        #[arg(value_name = "IP")]
        address: IpAddr,
        #[command(flatten)]
        uses: UseFlags,
        #[command(flatten)]
        flags: EditFlags,
    },
}

impl Command {
    pub async fn run(self, connection: &Connection) -> anyhow::Result<Verdict> {
        // The last argument says whether the command edits a `PveHost` before the spec.
        let open = async |flags: &EditFlags, edits_host| {
            let editor = Editor::open(connection, flags.cluster_name.as_deref()).await?;
            if edits_host && !flags.apply.dry_run {
                editor.refuse_if_foreign(&flags.apply).await?;
            }
            anyhow::Ok(editor)
        };
        match &self {
            Self::Add { host, with_guests, name, enrol, flags } => {
                let enrolment = enrol.read(connection)?.named(name.as_ref());
                let editor = open(flags, *with_guests).await?;
                let spec = editor.snapshot().await?.cluster.spec;
                let with_guests = *with_guests;
                let allows_edits = enrolment.allows_edits();
                let enrolment = enrolment.checked_by(move |facts| {
                    let mut found = hindrances(&spec, facts, with_guests);
                    found.extend(address_hindrances(&spec, facts, allows_edits));
                    found
                });
                let given = std::slice::from_ref(host);
                let hosts = enrolment.hosts(given, Role::Member, &flags.apply, connection).await?;
                Box::pin(add(&editor, &hosts[0], name.as_ref(), with_guests, flags)).await
            }
            Self::Remove { node, dead, standalone, share_storage, flags } => {
                let editor = open(flags, dead.is_some() || *standalone).await?;
                let storages = standalone.then_some(share_storage.as_slice());
                Box::pin(remove(&editor, node, storages, dead.as_deref(), flags)).await
            }
            Self::Rename { node, name, uses, flags } => {
                Editor::edit(connection, flags, |spec, _| {
                    uses.write(spec);
                    rename(spec, node, name)
                })
                .await
            }
            Self::Address { node, address, uses, flags } => {
                Editor::edit(connection, flags, |spec, snapshot| {
                    uses.write(spec);
                    move_node(find(spec, node)?, &snapshot.observed(), *address)
                })
                .await
            }
        }
    }
}

async fn add(
    editor: &Editor,
    host: &PveHost,
    name: Option<&NodeName>,
    with_guests: bool,
    flags: &EditFlags,
) -> anyhow::Result<Verdict> {
    let edit = |spec: &mut PveClusterSpec, _: &ClusterSnapshot| with(spec, host, name);
    let is_listed =
        editor.cluster().await?.spec.nodes.iter().any(|it| it.host() == host.name_any());
    // The join of a listed host may be under way, and needs the option with which it has begun.
    let result = if is_listed && !with_guests {
        editor.propose(&flags.apply, edit).await
    } else {
        let need = if with_guests { HostNeed::ImportGuests } else { HostNeed::NoGuests };
        let needed = HostFields { host: host.name_any(), need };
        Box::pin(hosts::propose_with_fields(editor, needed, &flags.apply, edit)).await
    };
    if matches!(result, Ok(Verdict::Fine)) && !flags.apply.dry_run {
        hosts::reset_options(editor, &host.name_any()).await?;
    }
    let is_claimed = host.status.as_ref().is_some_and(|status| status.cluster.is_some());
    if !is_claimed && result.as_ref().is_err_and(anyhow::Error::is::<Refusal>) {
        let name = host.name_any();
        output::note(format!(
            "{name} keeps its agent for the next attempt. Otherwise run `kubectl pvecm host remove \
             {name} -n {}`, and `apt purge pvecm-agent` there",
            editor.namespace
        ));
    }
    result
}

/// What keeps a machine from getting its addresses in the networks that the spec configures.
pub(super) fn address_hindrances(
    spec: &PveClusterSpec,
    facts: &Facts,
    allows_edits: bool,
) -> Vec<Hindrance> {
    if facts.conf.is_some() || facts.enrolment.is_some() {
        return Vec::new();
    }
    let name = &facts.hostname;
    let has_address = |network: &str| {
        let network = network.parse::<IpNet>();
        network.is_ok_and(|it| facts.addresses.iter().any(|own| it.contains(&own.addr())))
    };
    let mut found = Vec::new();
    let mut lacking = Vec::new();
    for HostNetwork { network, interface, .. } in &spec.networks {
        if has_address(network) {
            continue;
        }
        if facts.interfaces.is_empty() || facts.interfaces.contains(interface) {
            lacking.push(network.as_str());
        } else {
            let why = format!(
                "{name} has no interface {interface}, or that is a port; give it an address in {network}"
            );
            found.push((why, None));
        }
    }
    let management = spec.management.as_ref().and_then(|it| it.network.as_deref());
    lacking.extend(management.filter(|network| !has_address(network)));
    if !lacking.is_empty() && !allows_edits {
        let why = format!(
            "{name} needs an address in {}, which its agent may add only with your consent",
            lacking.join(" and ")
        );
        found.push((why, Some("--allow-host-edits")));
    }
    found
}

/// What keeps a machine from joining, as far as it shows without an agent.
pub(super) fn hindrances(
    spec: &PveClusterSpec,
    facts: &Facts,
    with_guests: bool,
) -> Vec<Hindrance> {
    // It is a member already, or is enrolled and reports the rest itself.
    if facts.conf.is_some() || facts.enrolment.is_some() {
        return Vec::new();
    }
    let name = &facts.hostname;
    let mut found = Vec::new();
    if !facts.guests.is_empty() && !with_guests {
        found.push((
            format!("{name} has guests: {}", facts.guests.join(", ")),
            Some("--with-guests"),
        ));
    }
    if spec.nodes.iter().any(|node| node.name.eq_ignore_ascii_case(name)) {
        found.push((
            format!("the cluster already has a node {name}"),
            Some("--name NAME --allow-host-edits"),
        ));
    }
    for link in &spec.links {
        let Some(network) = link.network.as_ref().and_then(|text| text.parse::<IpNet>().ok())
        else {
            continue;
        };
        let will_get_one =
            spec.networks.iter().any(|it| Some(&it.network) == link.network.as_ref())
                || spec.management.as_ref().is_some_and(|it| it.network == link.network);
        if !will_get_one && !facts.addresses.iter().any(|own| network.contains(&own.addr())) {
            let number = link.number;
            found.push((format!("{name} has no address in {network}, the network of link {number}; configure one"), None));
        }
    }
    found
}

/// A node's entry in the spec.
fn find<'a>(spec: &'a mut PveClusterSpec, node: &str) -> anyhow::Result<&'a mut Node> {
    host_of(spec, node)?;
    spec.nodes.iter_mut().find(|it| it.name == node).context("the spec has no nodes")
}

pub(super) fn rename(spec: &mut PveClusterSpec, node: &str, name: &NodeName) -> anyhow::Result<()> {
    if let Some(known) = spec.nodes.iter().find(|it| it.name == name.as_str()) {
        // A second run follows the change of the first.
        ensure!(
            known.previous_name.as_deref() == Some(node),
            "the cluster already has a node {name}; choose another name"
        );
        return Ok(());
    }
    let entry = find(spec, node)?;
    entry.host_ref = Some(HostRef { name: entry.host() });
    entry.previous_name = Some(std::mem::replace(&mut entry.name, name.to_string()));
    Ok(())
}

/// `standalone` has the storages that a node which keeps its guests may share.
async fn remove(
    editor: &Editor,
    node: &str,
    standalone: Option<&[String]>,
    dead: Option<&str>,
    flags: &EditFlags,
) -> anyhow::Result<Verdict> {
    let verdict = if Earlier::is_repeated(&editor.cluster().await?) {
        editor.propose(&flags.apply, |_, _| Ok(())).await?
    } else {
        Box::pin(propose_removal(editor, node, standalone, dead, flags)).await?
    };
    if standalone.is_some() && verdict == Verdict::Fine && !flags.apply.dry_run {
        end_separation(editor, node).await?;
    }
    Ok(verdict)
}

async fn propose_removal(
    editor: &Editor,
    node: &str,
    standalone: Option<&[String]>,
    dead: Option<&str>,
    flags: &EditFlags,
) -> anyhow::Result<Verdict> {
    let host = leaving_host(editor, node).await?;
    let snapshot = editor.snapshot().await?;
    let is_off = |host: &PveHost| {
        !is_connected(host)
            && host.spec.absence.as_ref().is_none_or(|it| it.kind != AbsenceKind::Dead)
    };
    let is_member = snapshot.cluster.reported().is_some_and(|status| {
        status.nodes.iter().any(|it| it.name == node && it.node_id.is_some() && !it.online)
    });
    if dead.is_none()
        && standalone.is_none()
        && is_member
        && snapshot.hosts.values().any(|it| it.name_any() == host && is_off(it))
    {
        let why = format!(
            "{node} is off, and must run for its removal. If it is permanently off, say so"
        );
        return Err(hosts::refusal(&[(why, Some("--dead"))]).into());
    }
    if let Some(because) = dead {
        let question =
            format!("Is {host} powered off, and will it never start again with its old disk?");
        user::require_consent(flags.apply.is_agreed(), &question)?;
        let dead = Statement { kind: AbsenceKind::Dead, because: because.to_owned(), holds: None };
        absence::set(&editor.client, &editor.namespace, &host, Some(dead), Timestamp::now())
            .await?;
    }
    let edit = |spec: &mut PveClusterSpec, _: &ClusterSnapshot| {
        without(spec, node);
        Ok(())
    };
    note_unknown_storages(&snapshot, standalone.unwrap_or_default());
    let need = standalone.map_or(HostNeed::PutAway, |it| HostNeed::LiveAlone(it.to_vec()));
    Box::pin(hosts::propose_with_fields(editor, HostFields { host, need }, &flags.apply, edit))
        .await
}

/// A host that its cluster still claims has not finished its separation, which needs the options.
async fn end_separation(editor: &Editor, node: &str) -> anyhow::Result<()> {
    let name = live::host_name(&editor.client, &editor.namespace, node).await?;
    let status = hosts::read(editor, &name).await?.and_then(|host| host.status);
    if status.is_some_and(|status| status.cluster.is_none()) {
        hosts::reset_options(editor, &name).await?;
    }
    Ok(())
}

async fn leaving_host(editor: &Editor, node: &str) -> anyhow::Result<String> {
    let spec = editor.snapshot().await?.cluster.spec;
    let host = host_of(&spec, node)?;
    let next = format!("kubectl pvecm repair --standalone {node}");
    ensure!(spec.nodes.len() > 1, "{node} is the last node; run `{next}`");
    Ok(host)
}

/// The `PveHost` of a node of the spec.
pub fn host_of(spec: &PveClusterSpec, node: &str) -> anyhow::Result<String> {
    let found = spec.nodes.iter().find(|it| it.name == node).map(Node::host);
    found.with_context(|| {
        let names: Vec<_> = spec.nodes.iter().map(|it| it.name.as_str()).collect();
        format!("the cluster has no node {node}; its nodes are {}", names.join(", "))
    })
}

/// Names each storage of `--share-storage` that may be misspelled. It is no error, because a name
/// that matches no storage allows nothing.
pub fn note_unknown_storages(snapshot: &ClusterSnapshot, storages: &[String]) {
    let reports = || snapshot.hosts.values().filter_map(|host| host.status.as_ref());
    for storage in storages {
        if !reports().any(|report| report.shared_storages.contains(storage)) {
            output::note(format!(
                "no node reports a shared storage {storage}; check its ID with `pvesm status`"
            ));
        }
    }
}

/// Makes a host keep its guests when it leaves its cluster.
pub async fn keep_guests(editor: &Editor, host: &str, storages: &[String]) -> anyhow::Result<()> {
    let need = HostNeed::LiveAlone(storages.to_vec());
    hosts::set(editor, host, |host| need.write(host)).await.map(drop)
}

/// A host's entry in `spec.nodes`.
pub(super) fn entry(host: &PveHost) -> Node {
    let mut node = Node::named(node_name(host));
    if node.host() != host.name_any() {
        node.host_ref = Some(HostRef { name: host.name_any() });
    }
    node
}

/// Adds a host to the nodes. On a link without a network, it gets its address beside the first node's.
pub(super) fn with(
    spec: &mut PveClusterSpec,
    host: &PveHost,
    name: Option<&NodeName>,
) -> anyhow::Result<()> {
    let mut entry = entry(host);
    if spec.nodes.iter().any(|node| node.host() == host.name_any()) {
        output::note(format!("the cluster lists {} already, so no node is added", entry.name));
        return Ok(());
    }
    if let Some(name) = name.filter(|name| entry.name != name.as_str()) {
        entry.host_ref = Some(HostRef { name: host.name_any() });
        entry.previous_name = Some(std::mem::replace(&mut entry.name, name.to_string()));
    }
    let name = &entry.name;
    ensure!(
        spec.nodes.iter().all(|node| node.name != *name),
        "the cluster already has a node {name}; choose another name with --name"
    );
    let own = host.status.iter().flat_map(|status| &status.addresses);
    let own: Vec<IpNet> = own.filter_map(|it| it.cidr.parse().ok()).collect();
    let has_network = |link| spec.links.iter().any(|it| it.number == link && it.network.is_some());
    for stated in spec
        .nodes
        .iter()
        .take(1)
        .flat_map(|node| &node.addresses)
        .filter(|it| !has_network(it.link))
    {
        let link = stated.link;
        let peer = stated.address.parse::<IpAddr>().ok();
        let beside: Vec<_> =
            own.iter().filter(|net| peer.is_some_and(|peer| net.contains(&peer))).collect();
        let [address] = beside.as_slice() else {
            anyhow::bail!(
                "the address of {} on link {link} is not clear; add the node with `kubectl pvecm edit`",
                host.name_any()
            );
        };
        entry.addresses.push(LinkAddress { link, address: address.addr().to_string() });
    }
    spec.nodes.push(entry);
    Ok(())
}

/// Takes a node out of the spec.
pub fn without(spec: &mut PveClusterSpec, node: &str) {
    spec.nodes.retain(|it| it.name != node);
}
