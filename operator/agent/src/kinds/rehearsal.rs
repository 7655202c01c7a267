//! Tries a move or a rename on copies of this host's files, and searches for other users of the former
//! addresses and names (ADR 31). It changes nothing.

use std::collections::BTreeSet;
use std::io;

use pvecm_core::net::host_files::{EditRefusal, gateway_outside};
use pvecm_core::situation::rehearsal::{Intent, Rehearsal, Use};
use pvecm_core::situation::uses::{self, CLUSTER_FIREWALL, Table};

use crate::history::recorder::check_log;
use crate::kinds::{address, rename};
use crate::ports::{Content, Host};
use crate::stage::error::StageError;

/// pmxcfs may overwrite the database while it is read.
const READINGS: usize = 5;

pub(crate) fn rehearse(host: &Host, intent: Intent) -> Rehearsal {
    let name = host.machine.hostname();
    let mut found = Rehearsal::default();
    let mut refusals = Vec::new();
    let own_moves = || intent.moves.iter().filter(|it| it.node.as_str() == name);
    for own in own_moves() {
        refusals.extend(
            address::refusals(host, own, intent.gateway).unwrap_or_else(|error| vec![error]),
        );
    }
    for own in intent.renames.iter().filter(|it| it.from.as_str() == name) {
        refusals
            .extend(rename::refusals(host, &own.from, &own.to).unwrap_or_else(|error| vec![error]));
    }
    for refusal in refusals {
        if let StageError::Edit(EditRefusal::GatewayOutside(gateway, address)) = &refusal {
            found.gateway_refusal = Some(gateway_outside(gateway, address));
        } else {
            found.refusals.push(refusal.to_string());
        }
    }
    let mut firewall = String::new();
    let searches = [
        ("/etc/pve", in_cluster_files(host, &intent, &mut firewall)),
        ("/etc", in_local_files(host, &intent)),
        ("the kernel's tables", in_kernel(host, &intent)),
    ];
    for (what, result) in searches {
        match result {
            Ok(uses) => found.uses.extend(uses),
            Err(error) => found.refusals.push(format!("cannot search {what}: {error}")),
        }
    }
    let shuts_out_former_network = own_moves().any(|own| uses::shuts_out(&firewall, own));
    Rehearsal { intent, shuts_out_former_network, ..found }
}

/// Reads the database, because an open file in /etc/pve disturbs its replacement.
fn in_cluster_files(
    host: &Host,
    intent: &Intent,
    firewall: &mut String,
) -> io::Result<BTreeSet<Use>> {
    if !host.history.has_database() {
        return Ok(BTreeSet::new());
    }
    check_log(host).map_err(io::Error::other)?;
    for _ in 0..READINGS {
        let Some(snapshot) = host.history.snapshot()? else { continue };
        let mut found = BTreeSet::new();
        for name in snapshot.listing().rows.keys() {
            let Ok(Content::File(bytes)) = snapshot.content(name) else { continue };
            let path = format!("/etc/pve/{name}");
            let text = String::from_utf8_lossy(&bytes);
            found.extend(uses::in_file(intent, &path, &text));
            if path == CLUSTER_FIREWALL {
                *firewall = text.into_owned();
            }
        }
        if snapshot.is_intact() {
            return Ok(found);
        }
    }
    Err(io::Error::other("it keeps changing"))
}

/// A file that is as its package has shipped it cannot mean this node.
fn in_local_files(host: &Host, intent: &Intent) -> io::Result<BTreeSet<Use>> {
    let mut found = BTreeSet::new();
    host.settings.visit_files(&mut |path, text| {
        let in_file = uses::in_file(intent, path, text);
        if !in_file.is_empty() && !host.settings.is_as_shipped(path) {
            found.extend(in_file);
        }
    })?;
    Ok(found)
}

fn in_kernel(host: &Host, intent: &Intent) -> io::Result<BTreeSet<Use>> {
    let mut found = BTreeSet::new();
    for table in Table::ALL.into_iter().filter(|_| !intent.moves.is_empty()) {
        found.extend(uses::in_kernel(intent, table, &host.settings.kernel_table(table)?));
    }
    Ok(found)
}
