//! The checks of a stage in which the members change datacenter.cfg together.
//!
//! Each host derives the new file from the one that it read when the stage began. All hosts get the
//! same result, because the plan contains the digest of the old file. The file has no version and
//! exists only in /etc/pve. A rollback restores the old bytes, but only over the new ones.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipnet::IpNet;

use crate::change::StageKind;
use crate::node::failure::{CheckFailure, ManagedFile};
use crate::node::ledger::Pending;
use crate::node::state::{HostState, InterfaceAddress};
use crate::protocol::WhichConfig;

/// Identifies `found` as the stage's old or new file. Returns `None` for other stage types. Both
/// files come from the agent's state file (ledger), so this also works after a restart.
pub fn which(pending: &Pending, found: Option<&[u8]>) -> Option<WhichConfig> {
    (pending.stage.kind() == StageKind::Datacenter).then(|| match (found, files(pending)) {
        (Some(found), Ok(files)) => files.which(found),
        (_, _) => WhichConfig::Other,
    })
}

/// datacenter.cfg before and after the stage.
#[derive(Debug)]
pub struct Files<'a> {
    /// The file as this host read it when the stage began.
    pub old: &'a [u8],
    /// The result of the stage's edit.
    pub new: Vec<u8>,
}

/// Derives both files from the pending stage.
pub fn files(pending: &Pending) -> Result<Files<'_>, CheckFailure> {
    let write = pending.stage.datacenter_write().ok_or(CheckFailure::NoDatacenterWrite)?;
    let old = pending.datacenter.as_deref().ok_or(CheckFailure::DatacenterUnreadable)?;
    let new = write.apply(old).map_err(|error| CheckFailure::DatacenterEdit(Box::new(error)))?;
    Ok(Files { old, new })
}

impl Files<'_> {
    /// Identifies `found` as the old or the new file.
    pub fn which(&self, found: &[u8]) -> WhichConfig {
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
pub fn checks(pending: &Pending, observed: &HostState) -> Result<(), CheckFailure> {
    let files = files(pending)?;
    if observed.datacenter.as_deref().map(|found| files.which(found)) != Some(WhichConfig::Parent) {
        return Err(CheckFailure::ChangedBeforeStage(ManagedFile::Datacenter));
    }
    let write = pending.stage.datacenter_write();
    for (traffic, line) in write.iter().flat_map(|write| &write.lines) {
        let Some(network) = line.and_then(|line| line.network) else { continue };
        let found = inside(&network, &observed.addresses);
        if found.len() != 1 {
            return Err(CheckFailure::NotOneAddress { traffic: *traffic, network, found });
        }
    }
    Ok(())
}

fn inside(network: &IpNet, interfaces: &[InterfaceAddress]) -> BTreeSet<IpAddr> {
    let addresses = interfaces.iter().filter_map(|interface| interface.cidr.parse::<IpNet>().ok());
    addresses.map(|address| address.addr()).filter(|address| network.contains(address)).collect()
}

/// Checks after the write that this host reads the new file.
pub fn holds(pending: &Pending, observed: &HostState) -> Result<(), CheckFailure> {
    match which(pending, observed.datacenter.as_deref()) {
        None | Some(WhichConfig::New) => Ok(()),
        Some(WhichConfig::Parent | WhichConfig::Back) => Err(CheckFailure::DatacenterNotWritten),
        Some(WhichConfig::Other) => Err(CheckFailure::ChangedOutside(ManagedFile::Datacenter)),
    }
}
