//! Guards on the migration and replication settings in datacenter.cfg.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::change::{Action, StageKind};
use crate::ids::HostName;
use crate::kinds::common::guard::input::{GuardInput, Step};
use crate::pve::datacenter::{DatacenterWrite, Traffic, Transfer};
use crate::reason::refusal::Refusal;
use crate::situation::observed::HostView;

/// Prevents hosts from disagreeing about the new datacenter.cfg. Each host derives it locally, so a
/// host with a different edit would time out or confirm the wrong content. The rollback restores
/// the old datacenter.cfg, so the stage must not carry a rollback corosync.conf.
pub(crate) fn check_same_edit_everywhere(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        let writes: Vec<_> = writes(step).collect();
        let fits = match step.stage.kind() {
            StageKind::Datacenter => {
                let own = |host: &HostName| step.stage.actions.get(host).map(Vec::as_slice);
                let same = |host| match (own(host), writes.first()) {
                    (Some([Action::WriteDatacenterConfig(own)]), Some(first)) => own == *first,
                    (_, _) => false,
                };
                let members = step.stage.group.values();
                step.stage.back.is_none()
                    && members.clone().all(same)
                    && step.stage.actions.len() == members.len()
                    && writes.first().is_some_and(|write| !write.lines.is_empty())
            }
            _other => writes.is_empty(),
        };
        if !fits {
            return Err(Refusal::DatacenterHalf { stage: step.number });
        }
    }
    Ok(())
}

/// Prevents the silent loss of an edit made in the web interface since planning. The digest after a
/// write is not known in advance, so a plan may have only one such stage.
pub(crate) fn check_file_unchanged(case: &GuardInput<'_>) -> Result<(), Refusal> {
    let mut steps = case.steps.iter().filter_map(|step| Some((step, writes(step).next()?)));
    let Some((step, write)) = steps.next() else { return Ok(()) };
    if let Some((again, _)) = steps.next() {
        return Err(Refusal::DatacenterHalf { stage: again.number });
    }
    let is_other =
        |view: &HostView| view.datacenter.as_ref().is_none_or(|file| file.digest != write.parent);
    let mut members = step.stage.group.values();
    match members.find(|host| case.situation.observed.hosts.get(*host).is_none_or(is_other)) {
        Some(host) => Err(Refusal::DatacenterReplaced { stage: step.number, host: host.clone() }),
        None => Ok(()),
    }
}

/// Prevents guest memory from being sent unencrypted, or over a network that the spec does not
/// name.
pub(crate) fn check_lines_match_spec(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        for (traffic, line) in lines(step) {
            let found = |host| case.situation.observed.hosts.get(host)?.datacenter.as_ref();
            let now = step.stage.group.values().find_map(found);
            let now = now.and_then(|file| file.line(traffic).ok()).flatten();
            let requested = case.situation.desired.datacenter.get(&traffic);
            if requested.is_none_or(|requested| requested.line(now) != line) {
                return Err(Refusal::DatacenterUnwanted { stage: step.number, key: traffic.key() });
            }
        }
    }
    Ok(())
}

/// Prevents migrations from failing just when a host must be evacuated. Proxmox VE needs exactly
/// one address per node in the network. An address that two nodes share would send guests to the
/// wrong machine (pve.md 6.3).
pub(crate) fn check_one_address_per_member(case: &GuardInput<'_>) -> Result<(), Refusal> {
    for step in &case.steps {
        for (traffic, line) in lines(step) {
            let Some(network) = line.and_then(|line| line.network) else { continue };
            let mut used: BTreeSet<IpAddr> = BTreeSet::new();
            for node in &step.config.config.nodes {
                let Some(known) = case.node(&node.name) else { continue };
                if case.stopped.contains(&node.id) {
                    continue;
                }
                let view = case.view(known);
                let found: BTreeSet<_> =
                    view.into_iter().flat_map(|view| view.addresses_in(&network)).collect();
                if found.len() != 1 || !found.is_disjoint(&used) {
                    let stage = step.number;
                    let host = known.host.clone();
                    return Err(Refusal::TransferAddress {
                        stage,
                        host,
                        key: traffic.key(),
                        network,
                    });
                }
                used.extend(found);
            }
        }
    }
    Ok(())
}

fn writes<'a>(step: &Step<'a>) -> impl Iterator<Item = &'a DatacenterWrite> + use<'a> {
    step.stage.actions.values().flatten().filter_map(|action| match action {
        Action::WriteDatacenterConfig(write) => Some(write),
        _other => None,
    })
}

fn lines<'a>(step: &Step<'a>) -> impl Iterator<Item = (Traffic, Option<Transfer>)> + use<'a> {
    writes(step).flat_map(|write| write.lines.iter().map(|(traffic, line)| (*traffic, *line)))
}
