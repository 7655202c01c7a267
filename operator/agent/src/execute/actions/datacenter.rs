//! The stage in which the members change datacenter.cfg together: its checks, its write and its
//! rollback.
//!
//! Each host derives the new file from the one that it read when the stage began. All hosts get the
//! same result, because the plan contains the digest of the old file. The file has no version and
//! exists only in /etc/pve. A rollback restores the old bytes, but only over the new ones.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::change::Course;
use pvecm_core::node::ledger::Pending;
use pvecm_core::node::state::HostState;
use pvecm_core::protocol::WhichConfig;

use crate::ports::{Host, InterfaceAddress};

/// The lock timeout for a rollback. After a timeout, the rollback is retried.
const ROLLBACK_LOCK_TIMEOUT_MS: u64 = 10_000;

/// Identifies `found` as the stage's old or new file. Returns `None` for other stage types. Both
/// files come from the agent's state file (ledger), so this also works after a restart.
#[must_use]
pub fn which(pending: &Pending, found: Option<&[u8]>) -> Option<WhichConfig> {
    (pending.stage.course == Course::Datacenter).then(|| match (found, files(pending)) {
        (Some(found), Ok(files)) => files.which(found),
        (_, _) => WhichConfig::Other,
    })
}

/// datacenter.cfg before and after the stage.
struct Files<'a> {
    old: &'a [u8],
    new: Vec<u8>,
}

fn files(pending: &Pending) -> Result<Files<'_>, String> {
    let write =
        pending.stage.datacenter_write().ok_or("the stage does not write datacenter.cfg")?;
    let old = pending.datacenter.as_deref().ok_or("/etc/pve/datacenter.cfg cannot be read")?;
    let new = write.apply(old).map_err(|why| format!("/etc/pve/datacenter.cfg: {why}"))?;
    Ok(Files { old, new })
}

impl Files<'_> {
    fn which(&self, found: &[u8]) -> WhichConfig {
        if found == self.new {
            WhichConfig::New
        } else if found == self.old {
            WhichConfig::Parent
        } else {
            WhichConfig::Other
        }
    }
}

/// Checks, before this agent votes to start the stage, that the file is unchanged since planning
/// and that the edit applies to it. This host must also have exactly one address in each network
/// that the edit names, because the operator's list of addresses may be outdated.
pub fn checks(pending: &Pending, observed: &HostState) -> Result<(), String> {
    let files = files(pending)?;
    if observed.datacenter.as_deref().map(|found| files.which(found)) != Some(WhichConfig::Parent) {
        return Err("/etc/pve/datacenter.cfg was changed just before the stage".to_owned());
    }
    let write = pending.stage.datacenter_write();
    for (traffic, line) in write.iter().flat_map(|write| &write.lines) {
        let Some(network) = line.and_then(|line| line.network) else { continue };
        let found = inside(&network, &observed.addresses);
        if found.len() != 1 {
            let found: Vec<_> = found.iter().map(IpAddr::to_string).collect();
            let found = if found.is_empty() { "none".to_owned() } else { found.join(" and ") };
            return Err(format!(
                "this host needs exactly one address in the `{}` network {network}, but has \
                 {found}",
                traffic.key()
            ));
        }
    }
    Ok(())
}

fn inside(network: &IpNet, interfaces: &[InterfaceAddress]) -> BTreeSet<IpAddr> {
    let addresses = interfaces.iter().filter_map(|interface| interface.cidr.parse::<IpNet>().ok());
    addresses.map(|address| address.addr()).filter(|address| network.contains(address)).collect()
}

/// Checks after the write that this host reads the new file.
pub fn holds(pending: &Pending, observed: &HostState) -> Result<(), String> {
    match which(pending, observed.datacenter.as_deref()) {
        None | Some(WhichConfig::New) => Ok(()),
        Some(WhichConfig::Parent | WhichConfig::Back) => {
            Err("/etc/pve/datacenter.cfg still has the old contents".to_owned())
        }
        Some(WhichConfig::Other) => {
            Err("/etc/pve/datacenter.cfg was changed outside the operator".to_owned())
        }
    }
}

/// Writes the new file over the old one.
pub async fn write(host: &Host, pending: &Pending) -> Result<(), String> {
    let timeout_ms = u64::from(pending.stage.confirm_timeout_secs) * 1000;
    let files = files(pending)?;
    match put(host, &files, (WhichConfig::New, timeout_ms)).await? {
        WhichConfig::New => Ok(()),
        WhichConfig::Parent | WhichConfig::Back => {
            Err("/etc/pve/datacenter.cfg is unchanged after the write".to_owned())
        }
        WhichConfig::Other => {
            Err("/etc/pve/datacenter.cfg was changed outside the operator".to_owned())
        }
    }
}

/// Restores the old file over the new one. Returns which file is current afterwards, with the old
/// one reported as `Back`.
pub async fn write_back(host: &Host, pending: &Pending) -> Result<WhichConfig, String> {
    let files = files(pending)?;
    Ok(match put(host, &files, (WhichConfig::Parent, ROLLBACK_LOCK_TIMEOUT_MS)).await? {
        WhichConfig::Parent => WhichConfig::Back,
        found @ (WhichConfig::New | WhichConfig::Back | WhichConfig::Other) => found,
    })
}

/// Replaces one of the stage's two files with the other, under Proxmox VE's lock. Reads the file
/// back, because the write's error code is unreliable.
async fn put(
    host: &Host,
    files: &Files<'_>,
    (target, timeout_ms): (WhichConfig, u64),
) -> Result<WhichConfig, String> {
    let etc = &host.datacenter;
    let lock = etc.lock_datacenter(timeout_ms).await;
    let lock = lock.map_err(|error| format!("cannot lock datacenter.cfg: {error}"))?;
    let found = || {
        let bytes = etc.read_datacenter();
        let bytes = bytes.map_err(|error| format!("cannot read datacenter.cfg: {error}"))?;
        Ok::<_, String>(files.which(&bytes))
    };
    let before = found()?;
    if before == target || before == WhichConfig::Other {
        return Ok(before);
    }
    if !lock.is_own() {
        return Err("lost the lock on datacenter.cfg".to_owned());
    }
    let bytes = if target == WhichConfig::New { &files.new } else { files.old };
    let replaced = etc.replace_datacenter(bytes);
    let after = found()?;
    match replaced {
        Err(error) if after != target => Err(format!("cannot write datacenter.cfg: {error}")),
        Ok(()) | Err(_) => Ok(after),
    }
}
