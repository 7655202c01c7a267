//! The last check before this host's configuration database is replaced: it must not contain
//! guests.
//!
//! The operator's information may be outdated, or missing because pmxcfs was down, so the agent
//! checks the database itself.

use std::collections::BTreeSet;

use crate::inventory::read_inventory;
use crate::ports::{Host, Unit};

/// The contents of a pmxcfs database that decide whether it may be replaced.
struct Contents {
    /// This host's guests.
    guests: BTreeSet<u32>,
    /// The database contains a corosync.conf.
    is_clustered: bool,
}

/// Checks the database of a host that has left the cluster.
pub(crate) async fn check_before_leaving(host: &Host) -> Result<(), String> {
    refuse_guests(host, &contents(host).await?.guests).await
}

/// Checks the database of a host that joins. After an interrupted join it may already be a copy of
/// the cluster's, whose guests are safe on the other members.
pub(crate) async fn check_before_joining(host: &Host) -> Result<(), String> {
    let Contents { guests, is_clustered } = contents(host).await?;
    if is_clustered { Ok(()) } else { refuse_guests(host, &guests).await }
}

async fn refuse_guests(host: &Host, guests: &BTreeSet<u32>) -> Result<(), String> {
    let Some(guest) = guests.first() else { return Ok(()) };
    // The guests need /etc/pve. Reading the database may also have made a concurrent start of
    // pmxcfs fail.
    if !host.pmxcfs.mounted()
        && let Err(error) = host.services.start(Unit::PveCluster).await
    {
        tracing::warn!(error, "failed to start pve-cluster after checking its database");
    }
    Err(format!(
        "the configuration database was not replaced because it contains guest {guest}; back up \
         and remove the guests of this host first"
    ))
}

/// If pmxcfs is down, it is started in local mode for the read. In that mode it does not contact
/// corosync.
async fn contents(host: &Host) -> Result<Contents, String> {
    if host.pmxcfs.mounted() {
        return read(host);
    }
    host.services.start_local_pmxcfs().await.map_err(|error| {
        format!(
            "failed to start `pmxcfs -l` to check the configuration database for guests \
             ({error}); check `journalctl -t pmxcfs`"
        )
    })?;
    let contents = read(host);
    host.services.stop_local_pmxcfs().await?;
    contents
}

fn read(host: &Host) -> Result<Contents, String> {
    let conf = host.pmxcfs.read_conf();
    let conf = conf.map_err(|error| format!("failed to read /etc/pve/corosync.conf: {error}"))?;
    let inventory = read_inventory(host, &host.machine.hostname());
    let guests = inventory.map_err(|error| error.to_string())?.guests;
    Ok(Contents { guests, is_clustered: conf.is_some() })
}
