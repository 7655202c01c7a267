//! `kubectl pvecm node add|remove|rename|address`.

use std::net::IpAddr;

use anyhow::{Context as _, ensure};
use ipnet::IpNet;
use kube::ResourceExt as _;
use pvecm_core::ids::NodeName;
use pvecm_crds::PveHost;
use pvecm_crds::cluster::{HostNetwork, Node, PveClusterSpec};
use pvecm_crds::host::Role;
use pvecm_crds::reference::HostRef;

use super::addresses::{UseFlags, move_node};
use super::hosts::{self, EnrolFlags, Hindrance};
use super::removal;
use crate::commands::external_qnetd::keep_certificate;
use crate::commands::host::absence;
use crate::commands::members::{host_of, with};
use crate::connection::Connection;
use crate::dialogue::editor::Editor;
use crate::dialogue::flags::{EditFlags, HostFields, HostNeed};
use crate::exit::{Refusal, Verdict};
use crate::output;
use crate::provision::ssh::{Destination, Facts};
use crate::source::live::ClusterSnapshot;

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
        /// Join in spite of this conflict, such as alias/web. `merge-check` names them.
        #[arg(long, value_name = "NAME", requires = "with_guests")]
        accept_loss: Vec<String>,
        /// Give the host this name before it joins, for example because a member has its present one.
        #[arg(long, value_name = "NAME")]
        name: Option<NodeName>,
        #[command(flatten)]
        enrol: EnrolFlags,
        #[command(flatten)]
        flags: EditFlags,
    },
    /// Remove a node from the cluster. It becomes an empty host, unless you pass --standalone.
    ///
    /// Its guests migrate first, and it is taken out of rules, storages and jobs.
    Remove(removal::Args),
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
        match &self {
            Self::Add { host, with_guests, accept_loss, name, enrol, flags } => {
                let enrolment = enrol.read(connection)?.named(name.as_ref());
                let editor = hosts::open_editor(connection, flags, *with_guests).await?;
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
                if !flags.apply.dry_run {
                    Box::pin(keep_certificate(&editor)).await?;
                }
                let losses = with_guests.then_some(accept_loss.as_slice());
                Box::pin(add(&editor, &hosts[0], name.as_ref(), losses, flags)).await
            }
            Self::Remove(args) => Box::pin(removal::run(args, connection)).await,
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

/// `losses` has the conflicts that a host accepts which keeps its guests.
async fn add(
    editor: &Editor,
    host: &PveHost,
    name: Option<&NodeName>,
    losses: Option<&[String]>,
    flags: &EditFlags,
) -> anyhow::Result<Verdict> {
    let edit = |spec: &mut PveClusterSpec, _: &ClusterSnapshot| with(spec, host, name);
    let is_listed =
        editor.cluster().await?.spec.nodes.iter().any(|it| it.host() == host.name_any());
    // The machine replaces a dead node of its name, or is that node's old one.
    if !is_listed && absence::is_dead(host) && !flags.apply.dry_run {
        absence::withdraw(editor, host).await?;
    }
    // The join of a listed host may be under way, and needs the option with which it has begun.
    let result = if is_listed && losses.is_none() {
        editor.propose(&flags.apply, edit).await
    } else {
        let need = losses.map_or(HostNeed::NoGuests, |it| HostNeed::ImportGuests(it.to_vec()));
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
