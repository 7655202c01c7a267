//! Plans the correction of /etc/hosts, of one node's SSH keys and certificate, and of the cluster's
//! certificate authority.

use std::net::IpAddr;

use ipnet::IpNet;

use crate::change::{MovedName, Plan, Proposed, RepairAction, Risk};
use crate::health::{Code, Problem};
use crate::kinds::common::plan::baseline::Member;
use crate::kinds::common::plan::repair_stage::{KnownFile, available};
use crate::situation::Situation;
use crate::situation::desired::DesiredCluster;
use crate::situation::symptoms::Symptoms;

/// A plan has at most 64 stages.
const MOST_MOVES: usize = 63;
/// The installer of Proxmox VE gives this bridge the management address.
const MANAGEMENT_BRIDGE: &str = "vmbr0";

/// Names come first, because a certificate contains its node's address.
pub(crate) fn plan(situation: Situation<'_>, symptoms: &Symptoms) -> Option<Plan<Proposed>> {
    let Situation { desired, observed, .. } = situation;
    // The writes would wait for a pmxcfs that hangs or has left its group.
    if symptoms
        .problems
        .iter()
        .any(|it| matches!(it.code, Code::PmxcfsHangs | Code::PmxcfsOutdated))
    {
        return None;
    }
    let mut members = available(&desired.nodes, situation);
    members.retain(|it| it.view.quorate && it.view.pmxcfs_writable && !it.view.is_empty());
    let file = KnownFile::of(desired, observed, *members.first()?)?;
    members.retain(|it| file.config.nodes.iter().any(|node| node.name == it.node.name));
    let is_listed = |it: &Member<'_>| symptoms.of(&it.node.name).contains(&Code::HostNameWrong);
    // Nodes that were renumbered together are corrected together.
    let moved = members.iter().filter(|_| members.iter().any(is_listed));
    let moved = moved.filter_map(|member| Some((*member, moved_name(*member, &members, &file)?)));
    let moved: Vec<_> = moved.take(MOST_MOVES).collect();
    if !moved.is_empty() {
        return Some(correct_names(desired, &file, &members, &moved));
    }
    // A node's certificate cannot be renewed while the authority expires.
    if symptoms.problems.iter().any(Problem::is_of_own_authority) {
        return Some(reissue(desired, &file, *members.first()?));
    }
    members.iter().find_map(|member| {
        let host = &member.node.host;
        let trust = |renews_certificate| RepairAction::UpdateTrust { renews_certificate };
        let has = |codes: &[Code]| {
            symptoms.problems.iter().any(|it| {
                // Only the administrator can renew the certificate of another authority.
                codes.contains(&it.code)
                    && it.subject.concerns(member.node.name.as_str())
                    && it.subject.component.as_deref().is_none_or(|file| file == "pve-ssl.pem")
            })
        };
        let (summary, risk, action) = if has(&[Code::MembersAddressStale]) {
            (announcement(*member), Risk::NodeRestart, RepairAction::AnnounceAddress {})
        } else if has(&[Code::CertificateMissing, Code::CertificateExpired]) {
            (format!("Renew the certificate of {host}"), Risk::Live, trust(true))
        } else if has(&[Code::CertificateNotLoaded]) {
            (
                format!("Run pvecm updatecerts on {host}, and reload pveproxy"),
                Risk::Live,
                trust(false),
            )
        } else if has(&[Code::HostKeyChanged, Code::RootKeyUnknown, Code::ClusterKeysRefused]) {
            (
                format!("Exchange the present SSH keys of {host} with the cluster"),
                Risk::Live,
                trust(false),
            )
        } else {
            return None;
        };
        let stage = file.stage(desired, summary.clone(), risk, [host], action);
        Some(file.plan(desired, summary, vec![stage]))
    })
}

fn reissue(desired: &DesiredCluster, file: &KnownFile, member: Member<'_>) -> Plan<Proposed> {
    let summary =
        "Reissue the cluster's certificate authority with its present key and subject".to_owned();
    let action = RepairAction::ReissueAuthority {};
    let stage = file.stage(desired, summary.clone(), Risk::Live, [&member.node.host], action);
    file.plan(desired, summary, vec![stage])
}

fn announcement(member: Member<'_>) -> String {
    format!("Restart pve-cluster on {}, and renew its certificate", member.node.host)
}

fn correct_names(
    desired: &DesiredCluster,
    file: &KnownFile,
    members: &[Member<'_>],
    stale: &[(Member<'_>, MovedName)],
) -> Plan<Proposed> {
    let moves: Vec<MovedName> = stale.iter().map(|(_, name)| name.clone()).collect();
    let each: Vec<_> = moves
        .iter()
        .take(8)
        .map(|it| format!("{} from {} to {}", it.node, it.from, it.to))
        .collect();
    let more = if moves.len() > each.len() { ", and more" } else { "" };
    let summary = format!("Correct /etc/hosts: {}{more}", each.join(", "));
    let hosts = members.iter().map(|member| &member.node.host);
    let correct = RepairAction::CorrectHosts { moves };
    let edit = "Back up and edit /etc/hosts on every member".to_owned();
    let mut stages = vec![file.stage(desired, edit, Risk::NodeRestart, hosts, correct)];
    stages.extend(stale.iter().map(|(member, _)| {
        let announce = RepairAction::AnnounceAddress {};
        file.stage(desired, announcement(*member), Risk::NodeRestart, [&member.node.host], announce)
    }));
    file.plan(desired, summary, stages)
}

/// The address that replaces the one that a node's name resolves to. It is the only one in the old
/// subnet, or else that of the management bridge, or else that of the first link. A name does not leave
/// a subnet that the other members still use, because its node may only lack an interface.
fn moved_name(
    Member { node, view }: Member<'_>,
    members: &[Member<'_>],
    file: &KnownFile,
) -> Option<MovedName> {
    let from = view.foreign_name_address()?;
    let only = |nets: Vec<&IpNet>| {
        let mut fitting = nets.into_iter().filter(|net| net.addr().is_ipv4() == from.is_ipv4());
        fitting.next().filter(|_| fitting.next().is_none()).map(IpNet::addr)
    };
    let listed = file.config.nodes.iter().find(|listed| listed.name == node.name)?;
    let of_link: Option<IpAddr> = listed.addresses.values().next().and_then(|it| it.parse().ok());
    let to = only(view.addresses.iter().filter(|net| net.contains(&from)).collect())
        .or_else(|| only(view.cards.get(MANAGEMENT_BRIDGE)?.iter().collect()))
        .or_else(|| {
            only(view.addresses.iter().filter(|net| Some(net.addr()) == of_link).collect())
        })?;
    let stays_in_subnet = view.addresses.iter().any(|net| net.addr() == to && net.contains(&from));
    let uses_old_subnet = |other: &Member<'_>| {
        other.view.foreign_name_address().is_none()
            && other.view.addresses.iter().any(|net| net.contains(&from))
    };
    if !stays_in_subnet && members.iter().any(uses_old_subnet) {
        return None;
    }
    Some(MovedName { node: node.name.clone(), from, to })
}
