//! Plans the hosts' addresses. New ones come before every other change, which may need them. A
//! management address is used and its predecessor removed after all others, each in a change of its own.

use std::collections::BTreeMap;
use std::net::IpAddr;

use ipnet::IpNet;

use crate::change::{HostEdit, Plan, Proposed};
use crate::ids::{LinkNumber, NodeName};
use crate::kinds::common::plan::baseline::{Member, away_nodes, host_list, present};
use crate::kinds::common::plan::builder::PlanBuilder;
use crate::kinds::common::plan::context::PlanContext;
use crate::kinds::common::plan::host_stage::{add_stage, allowing, on_all_members};
use crate::net::host_files::EditRefusal;
use crate::pve::datacenter::Traffic;
use crate::reason::{Cause, Cure, Field, Means, Obstacle, Remark, STEP};
use crate::situation::Situation;
use crate::situation::host_setup::{HostSetup, Network, is_usable, with_host_part};
use crate::situation::problem;

/// Each stage carries corosync.conf, and all must fit into one Kubernetes object.
const MOST_HOSTS: usize = 16;
/// A link measures all its paths itself, so a new address only has to reach a few neighbours.
const MOST_PEERS: usize = 3;

type Planned = Result<Option<Plan<Proposed>>, Obstacle>;

/// The address that a host is to have in a network.
struct Wanted<'a> {
    member: Member<'a>,
    interface: String,
    address: IpNet,
    replaces: Option<IpAddr>,
    is_due: bool,
}

/// The nodes of the spec that can act, including those that have yet to join.
fn hosts(PlanContext { situation, .. }: PlanContext<'_>) -> impl Iterator<Item = Member<'_>> {
    situation.desired.nodes.iter().filter_map(move |node| present(node, situation).ok())
}

/// Plans the missing addresses of one network.
pub(crate) fn add(context: PlanContext<'_>) -> Planned {
    let setup = context.situation.setup;
    for network in &setup.networks {
        let all: Result<Vec<_>, _> =
            hosts(context).map(|it| in_network(context, network, it)).collect();
        let all = all?;
        refuse_unusable_interfaces(&all)?;
        if let Some(plan) = add_all(context, &all, network.mtu)? {
            return Ok(Some(plan));
        }
    }
    let all: Result<Vec<_>, _> = hosts(context).map(|it| in_management(setup, it)).collect();
    add_all(context, &all?.into_iter().flatten().collect::<Vec<_>>(), None)
}

/// The hosts would find this in the change's first stage, and roll it back.
fn refuse_unusable_interfaces(all: &[Wanted<'_>]) -> Result<(), Obstacle> {
    let mut nodes_by_fault: BTreeMap<String, Vec<&NodeName>> = BTreeMap::new();
    for Wanted { member, interface, .. } in all.iter().filter(|it| it.is_due) {
        let reported = &member.view.health.interfaces;
        if reported.is_empty() {
            continue;
        }
        let fault = match reported.get(interface) {
            Some(None) => continue,
            Some(Some(master)) => {
                EditRefusal::IsPort(interface.clone(), master.clone()).to_string()
            }
            None => {
                let usable = reported.iter().filter(|(_, master)| master.is_none());
                let usable = problem::listed(usable.map(|(name, _)| name));
                format!("there is no interface {interface}; choose among {usable}")
            }
        };
        nodes_by_fault.entry(fault).or_default().push(&member.node.name);
    }
    let obstacles = nodes_by_fault.into_iter().map(|(fault, nodes)| {
        Obstacle::new(Cause::InterfaceUnusable, format!("{}: {fault}", problem::listed(nodes)))
    });
    obstacles.reduce(Obstacle::along_with).map_or(Ok(()), Err)
}

fn name_address(Member { node, view }: Member<'_>) -> Result<IpNet, Obstacle> {
    view.name_address().ok_or_else(|| {
        let message = format!(
            "the name {} resolves to no address of {}; correct /etc/hosts there",
            node.name, node.host
        );
        Obstacle::new(Cause::NameNotResolved, message)
    })
}

fn does_not_fit(member: Member<'_>, now: IpNet, network: IpNet, field: &str) -> Obstacle {
    let name = &member.node.name;
    let cure = Field::of_cluster(format!("nodes[{name}].{field}")).choose();
    let message = format!("the host part of {now} of {name} does not fit into {network}; {STEP}");
    Obstacle::new(Cause::AddressUnusable, message).cured_by([cure])
}

fn in_network<'a>(
    context: PlanContext<'_>,
    wanted: &Network,
    member: Member<'a>,
) -> Result<Wanted<'a>, Obstacle> {
    let host = &member.node.host;
    let network = wanted.network;
    let known =
        wanted.addresses.get(host).copied().or_else(|| member.view.addresses_in(&network).next());
    let address = known.map_or_else(
        || {
            let now = name_address(member)?;
            with_host_part(network, now)
                .ok_or_else(|| does_not_fit(member, now, network, "interfaces"))
        },
        Ok,
    )?;
    let has_it = member.view.interface_of(address);
    let interface =
        has_it.or_else(|| wanted.interfaces.get(host)).unwrap_or(&wanted.interface).clone();
    let mtu =
        member.view.settings.as_ref().map(|it| it.mtus.get(&interface).copied().unwrap_or(1500));
    let changes_mtu = wanted.mtu.zip(mtu).is_some_and(|(wanted, now)| wanted != now);
    let link = member
        .view
        .cards
        .get(&interface)
        .into_iter()
        .flatten()
        .find_map(|net| link_on(context, net.addr()));
    if let Some(link) = link.filter(|_| changes_mtu) {
        // The hosts change it at different moments, and knet needs half a minute to notice.
        let message = format!(
            "link {link} uses {interface} of {host}, so its MTU cannot change; remove that link first"
        );
        return Obstacle::stop(Cause::InterfaceInUse, message);
    }
    let address = IpNet::new_assert(address, network.prefix_len());
    Ok(Wanted {
        member,
        interface,
        address,
        replaces: None,
        is_due: has_it.is_none() || changes_mtu,
    })
}

/// The link that has an address in corosync.conf.
fn link_on(context: PlanContext<'_>, address: IpAddr) -> Option<LinkNumber> {
    let mut listed = context.baseline.config.nodes.iter().flat_map(|node| &node.addresses);
    listed.find(|(_, text)| text.parse() == Ok(address)).map(|(link, _)| *link)
}

fn in_management<'a>(
    setup: &HostSetup,
    member: Member<'a>,
) -> Result<Option<Wanted<'a>>, Obstacle> {
    let host = &member.node.host;
    let management = &setup.management;
    if management.network.is_none() && !management.addresses.contains_key(host) {
        return Ok(None);
    }
    let now = name_address(member)?;
    let network = management.network.unwrap_or_else(|| now.trunc());
    let to = setup.management_address(host, member.view);
    let to = to.ok_or_else(|| does_not_fit(member, now, network, "managementAddress"))?;
    if !is_usable(network, to) || to.is_ipv4() != now.addr().is_ipv4() {
        let cure =
            Field::of_cluster(format!("nodes[{}].managementAddress", member.node.name)).choose();
        let help = Means::command("network move --help");
        let message = format!(
            "{host} cannot move from {now} to {to}; {STEP} to an address in {}, or {STEP}",
            now.trunc()
        );
        return Err(Obstacle::new(Cause::AddressUnusable, message).cured_by([cure.into(), help]));
    }
    let is_due = to != now.addr() && !member.view.moving().contains(&to);
    let interface = member.view.interface_of(now.addr()).cloned().unwrap_or_default();
    let address = IpNet::new_assert(to, network.prefix_len());
    Ok(Some(Wanted { member, interface, address, replaces: Some(now.addr()), is_due }))
}

fn add_all(context: PlanContext<'_>, all: &[Wanted<'_>], mtu: Option<u32>) -> Planned {
    let setup = context.situation.setup;
    let due: Vec<_> = all.iter().enumerate().filter(|(_, it)| it.is_due).collect();
    let Some((_, first)) = due.first() else { return Ok(None) };
    let mut edits = Vec::new();
    for (at, Wanted { member, interface, address, replaces, .. }) in due.iter().copied() {
        allowing(*member)?;
        let has_it = |other: &Member<'_>| {
            other.view.interface_of(address.addr()).is_some()
                || all.iter().any(|it| it.member.node == other.node && it.address == *address)
        };
        if let Some(other) = hosts(context).filter(|other| other.node != member.node).find(has_it) {
            let message = format!(
                "{} and {} would both have the address {}",
                member.node.host,
                other.node.host,
                address.addr()
            );
            return Obstacle::stop(Cause::AddressTaken, message);
        }
        let others = all[at + 1..].iter().chain(&all[..at]).map(|it| it.address.addr());
        let peers = others.filter(|ip| address.contains(ip)).take(MOST_PEERS).collect();
        let gateway =
            setup.management.gateway.filter(|ip| replaces.is_some() && address.contains(ip));
        let interface = interface.clone();
        let address = *address;
        let replaces = *replaces;
        edits.push((
            &member.node.host,
            HostEdit::AddAddress { interface, address, mtu, replaces, peers, gateway },
        ));
    }
    let network = first.address.trunc();
    let names = host_list(due.iter().map(|(_, it)| it.member.node));
    let each = due.iter().map(|(_, it)| {
        format!("{} to {} of {}", it.address.addr(), it.interface, it.member.node.name)
    });
    let with_mtu = mtu.map(|bytes| format!(", with the MTU {bytes}")).unwrap_or_default();
    let mut builder = PlanBuilder::new(context)?;
    add_stage(
        &mut builder,
        "Check the interfaces, and that the addresses are free".to_owned(),
        edits.clone(),
        true,
    );
    add_stage(&mut builder, format!("Add {}{with_mtu}", abridged(each)), edits, false);
    Ok(Some(builder.finish(format!("Add addresses in {network} (on {names})"))))
}

fn abridged(mut items: impl Iterator<Item = String>) -> String {
    let first = items.by_ref().take(8).collect::<Vec<_>>().join(", ");
    if items.next().is_some() { format!("{first}, and more") } else { first }
}

fn listed(addresses: &[IpAddr]) -> String {
    abridged(addresses.iter().map(IpAddr::to_string))
}

/// A member whose management address or gateway the spec sets.
struct Move<'a> {
    member: Member<'a>,
    to: IpNet,
    former: Vec<IpAddr>,
    is_in_use: bool,
}

/// Plans the use of the new management addresses, and then the removal of the former ones.
pub(crate) fn finish(context: PlanContext<'_>) -> Planned {
    let setup = context.situation.setup;
    let mut moves = Vec::new();
    for (_, member) in context.baseline.up() {
        let gateway = setup.management.gateway;
        let Some((wanted, settings)) =
            in_management(setup, *member)?.zip(member.view.settings.as_ref())
        else {
            continue;
        };
        let to = wanted.address.addr();
        let former: Vec<_> = settings.moving.iter().copied().filter(|ip| *ip != to).collect();
        // Each host commits its /etc/hosts alone, so one may have lost power while the others finished.
        let mut peers = context.baseline.up().filter_map(|(_, peer)| peer.view.settings.as_ref());
        let is_in_use = wanted.replaces == Some(to)
            && !peers.any(|peer| peer.lists(&member.node.name, &former))
            && settings.moving.first().is_none_or(|first| *first == to)
            && gateway.is_none_or(|gateway| settings.gateways.contains(&gateway));
        let moving = Move { member: *member, to: wanted.address, former, is_in_use };
        refuse_users(context, &moving)?;
        moves.push(moving);
    }
    let due = |is_due: fn(&&Move<'_>) -> bool| {
        moves.iter().filter(is_due).take(MOST_HOSTS).collect::<Vec<_>>()
    };
    let to_use = due(|it| !it.is_in_use);
    let to_remove = due(|it| !it.former.is_empty());
    if to_use.is_empty() && to_remove.is_empty() {
        return Ok(None);
    }
    away_nodes::refuse(context.baseline, "Move the management address")?;
    let builder = PlanBuilder::new(context)?;
    Ok(Some(if to_use.is_empty() { remove(builder, &to_remove) } else { switch(builder, &to_use) }))
}

/// Refuses a move after which corosync, migrations or the default route would lack their address.
fn refuse_users(context: PlanContext<'_>, moving: &Move<'_>) -> Result<(), Obstacle> {
    let setup = context.situation.setup;
    let Member { node, view } = moving.member;
    let to = moving.to;
    let own = context
        .baseline
        .config
        .nodes
        .iter()
        .filter(|it| it.name == node.name)
        .flat_map(|it| &it.addresses);
    let by_name = own.filter(|(_, text)| text.split('.').next() == Some(node.name.as_str()));
    let by_name = by_name.map(|(link, _)| *link).next();
    for old in view.addresses.iter().filter(|net| moving.former.contains(&net.addr())) {
        let link = link_on(context, old.addr()).or(by_name);
        let in_use = |user: &str, cure: Cure| {
            let host = &node.host;
            let old = old.addr();
            let message = format!("{host} is to give up {old}, which is used by {user}; {STEP}");
            Err(Obstacle::new(Cause::AddressInUse, message).cured_by([cure]))
        };
        if let Some(link) = link {
            let cure = Field::of_cluster(format!("links[{link}].network")).set(to.trunc());
            return in_use(&format!("link {link}"), cure);
        }
        for traffic in [Traffic::Migration, Traffic::Replication] {
            let transfer = view.datacenter.as_ref().and_then(|file| file.line(traffic).ok()?);
            let Some(network) = transfer.and_then(|transfer| transfer.network) else { continue };
            if network.contains(&old.addr()) && !network.contains(&to.addr()) {
                let cure = Field::of_cluster(format!("{}.network", traffic.key())).set(to.trunc());
                return in_use(&format!("the {} network", traffic.key()), cure);
            }
        }
        let mut gateways = view.settings.iter().flat_map(|it| &it.gateways);
        let lost = gateways.find(|ip| old.contains(*ip) && !to.contains(*ip));
        if let Some(gateway) = lost.filter(|_| setup.management.gateway.is_none()) {
            let cure = Field::of_cluster("management.gateway").choose();
            return in_use(&format!("the route to the gateway {gateway}"), cure);
        }
    }
    Ok(())
}

fn switch(mut builder: PlanBuilder<'_>, moves: &[&Move<'_>]) -> Plan<Proposed> {
    let gateway = builder.context().situation.setup.management.gateway;
    let with_gateway = gateway.map(|ip| format!(" and the gateway {ip}")).unwrap_or_default();
    for Move { member: Member { node, .. }, to, former, .. } in moves {
        let loss = lost_access(builder.context().situation, &node.name, to.addr());
        let loss = loss.map(|loss| format!("; {}", loss.text)).unwrap_or_default();
        let edit = HostEdit::UseAddress {
            node: node.name.clone(),
            from: former.clone(),
            to: to.addr(),
            gateway,
        };
        let summary = format!(
            "Use {}{with_gateway} on {}: edit /etc/hosts, restart pve-cluster, and renew the certificate{loss}",
            to.addr(),
            node.name
        );
        let edits = on_all_members(&builder, &edit);
        add_stage(&mut builder, summary, edits, false);
    }
    let names = host_list(moves.iter().map(|it| it.member.node));
    builder.finish(format!("Use the new management addresses{with_gateway} (on {names})"))
}

/// Proxmox VE's firewall admits the network of the node's management address by default.
pub fn lost_access(situation: Situation<'_>, name: &NodeName, to: IpAddr) -> Option<Remark> {
    let node = situation.desired.nodes.iter().find(|node| node.name == *name)?;
    let rehearsals = situation.observed.hosts.get(&node.host)?.health.rehearsals.iter().flatten();
    let mut moves =
        rehearsals.filter(|it| it.shuts_out_former_network).flat_map(|it| &it.intent.moves);
    let former = moves.find(|it| it.to.addr() == to)?.from.trunc();
    Some(Remark::loss(format!(
        "machines in {former} lose SSH and the web interface of the node, unless they are in the firewall's IP set `management`"
    )))
}

fn remove(mut builder: PlanBuilder<'_>, moves: &[&Move<'_>]) -> Plan<Proposed> {
    for Move { member: Member { node, .. }, former, .. } in moves {
        let summary = format!(
            "Remove {} from {}, which ends the connections that use it",
            listed(former),
            node.name
        );
        add_stage(
            &mut builder,
            summary,
            [(&node.host, HostEdit::RemoveAddresses { addresses: former.clone() })],
            false,
        );
    }
    let names = host_list(moves.iter().map(|it| it.member.node));
    builder.finish(format!("Remove the former management addresses (on {names})"))
}
