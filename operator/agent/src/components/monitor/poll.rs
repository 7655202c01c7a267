//! Notices changes in the sources that send no events: FUSE, the disk, the network interfaces and
//! the links. It is cheaper than an observation.

use std::time::Duration;

use pvecm_core::pve::ha::Ha;

use crate::components::env::Env;
use crate::host::observe::{fingerprint, local_conf};
use crate::ports::{DiskFile, Source, Unit};

/// How often a stage polls for a link to come up.
const LINK_POLL: Duration = Duration::from_millis(70);

/// The version stamp of /etc/pve at the last poll.
#[derive(Debug, Default)]
pub(super) struct Poller {
    stamp: Option<String>,
}

impl Poller {
    /// Changes with the guests and with the main files of /etc/pve.
    pub const fn stamp(&self) -> Option<&String> {
        self.stamp.as_ref()
    }

    /// Whether the host differs from the last observation.
    pub fn has_changed(&mut self, Env { host, state: seen, .. }: &Env) -> bool {
        let mounted = seen.mounted;
        let files = host.ask(Source::Pmxcfs, move |host| {
            let ha = mounted.then(|| Ha::read(&host.ha.files()));
            (host.pmxcfs.stamp(), host.pmxcfs.writable(), ha)
        });
        let Ok((stamp, writable, ha)) = files else { return true };
        let before = std::mem::replace(&mut self.stamp, stamp);
        let corosync =
            host.ask(Source::Corosync, |host| (host.corosync.links(), host.corosync.device()));
        let Ok((links, device)) = corosync else { return true };
        before != self.stamp
            || (seen.mounted && seen.inventory.is_none())
            || writable != seen.writable
            || local_conf(host).as_deref() != seen.disk_conf.as_deref()
            || fingerprint(host, DiskFile::Authkey) != seen.authkey
            || host.trust.root_key() != seen.root_key
            || host.machine.addresses() != seen.addresses
            || host.machine.resolved(&seen.others.keys().cloned().collect()) != seen.resolved
            || host.machine.lacks_ssh() != seen.lacks_ssh
            || host.machine.root_login_refusal() != seen.root_login_refusal
            || host.certificates.installed() != seen.certificates
            || host.services.is_enabled(Unit::Qdevice) != seen.device_enabled
            || device != seen.corosync.as_ref().map(|corosync| corosync.device)
            || links.as_ref() != seen.corosync.as_ref().map(|corosync| &corosync.links)
            || ha.is_some_and(|ha| ha != seen.ha)
    }
}

/// Completes when all links to members that were down in the last observation are connected. Never
/// completes if there were none.
pub(crate) async fn links_connected(Env { host, state, .. }: &Env) {
    let down = state.corosync.iter().flat_map(|corosync| {
        corosync.links.iter().filter(|((node, _), up)| !**up && corosync.members.contains(node))
    });
    let down: Vec<_> = down.map(|(at, _)| *at).collect();
    if down.is_empty() {
        return std::future::pending().await;
    }
    tokio::time::sleep(LINK_POLL).await;
    for (node, link) in down {
        while host.ask(Source::Corosync, move |host| host.corosync.is_connected(node, link))
            != Ok(true)
        {
            tokio::time::sleep(LINK_POLL).await;
        }
    }
}
