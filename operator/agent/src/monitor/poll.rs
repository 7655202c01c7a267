//! Notices changes in the sources that send no events: FUSE, the disk, the network interfaces and
//! the links. It is cheaper than an observation.

use std::time::Duration;

use pvecm_core::ha::Ha;
use pvecm_core::node::state::CorosyncView;

use crate::env::Env;
use crate::observe::fingerprint;
use crate::ports::{DiskFile, Unit};

/// How often a stage polls for a link to come up.
const LINK_POLL: Duration = Duration::from_millis(70);

/// The version stamp of /etc/pve at the last poll.
#[derive(Debug, Default)]
pub(super) struct Poller {
    stamp: Option<String>,
}

impl Poller {
    /// Whether the host differs from the last observation.
    pub fn has_changed(&mut self, Env { host, state: seen, .. }: &Env) -> bool {
        let before = std::mem::replace(&mut self.stamp, host.pmxcfs.stamp());
        let links = host.corosync.links();
        before != self.stamp
            || (seen.mounted && seen.inventory.is_none())
            || host.pmxcfs.writable() != seen.writable
            || host.disk.read(DiskFile::Conf).ok().flatten().as_deref() != seen.disk_conf.as_deref()
            || fingerprint(host, DiskFile::Authkey) != seen.authkey
            || host.trust.root_key() != seen.root_key
            || host.machine.addresses() != seen.addresses
            || host.machine.resolved(&seen.others.keys().cloned().collect()) != seen.resolved
            || host.machine.lacks_ssh() != seen.lacks_ssh
            || host.machine.root_login_refusal() != seen.root_login_refusal
            || host.certificates.installed() != seen.certificates
            || host.services.is_enabled(Unit::Qdevice) != seen.device_enabled
            || host.corosync.device() != seen.corosync.as_ref().map(|corosync| corosync.device)
            || links.as_ref() != seen.corosync.as_ref().map(|corosync| &corosync.links)
            || (seen.mounted && Ha::read(&host.ha.files()) != seen.ha)
    }
}

/// Completes when the link states differ from the last observation. Never completes unless a link
/// to a member was down.
pub(crate) async fn links_changed(Env { host, state, .. }: &Env) {
    let lacks_one = |corosync: &&CorosyncView| {
        corosync.links.iter().any(|((node, _), up)| !up && corosync.members.contains(node))
    };
    let Some(corosync) = state.corosync.as_ref().filter(lacks_one) else {
        return std::future::pending().await;
    };
    loop {
        tokio::time::sleep(LINK_POLL).await;
        if host.corosync.links().as_ref() != Some(&corosync.links) {
            return;
        }
    }
}
