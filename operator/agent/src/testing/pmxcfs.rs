//! The fake host's /etc/pve, including the HA manager's files.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;

use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use pvecm_core::change::Tombstone;
use pvecm_core::ids::NodeName;
use pvecm_core::node::root_keys::RootKey;
use pvecm_core::pve::ha::HaFiles;
use pvecm_core::pve::latin1;
use pvecm_core::pve::node_settings::SettingKind;
use pvecm_core::pve::references::ReferenceKind;

use super::{FakeHost, Fault, failure};
use crate::ports::{
    ConfLock, Corosync as _, DatacenterFile, DiskFile, HighAvailability, HostError, LogEntry,
    MovePermit, NodeFiles, Pmxcfs, Source,
};

pub(super) struct FakeLock;

impl ConfLock for FakeLock {
    fn is_own(&self) -> bool {
        true
    }
}

impl Pmxcfs for FakeHost {
    fn mounted(&self) -> bool {
        let world = self.world();
        world.pmxcfs_runs || world.local_runs
    }
    fn writable(&self) -> bool {
        let world = self.world();
        let has_quorum = world.corosync_runs && world.is_quorate() && !world.has(Fault::ReadOnly);
        let in_cluster = world.pmxcfs_conf.is_none() || has_quorum;
        let lags = world.millis < world.looks_writable_until_ms;
        world.local_runs || world.pmxcfs_runs && (in_cluster || lags)
    }
    fn read_conf(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(self.world().pmxcfs_conf.clone())
    }
    fn replace_conf<'a>(&'a self, text: Option<&'a [u8]>) -> BoxFuture<'a, io::Result<()>> {
        let clustered = self.world().corosync_runs;
        self.world().pmxcfs_conf = text.map(<[u8]>::to_vec);
        if let Some(text) = text.filter(|_| clustered) {
            self.world().disk.insert(DiskFile::Conf, text.to_vec());
            let _ = self.reload();
        }
        ready(Ok(())).boxed()
    }
    fn create_node_directory(&self, node: &str) -> io::Result<()> {
        let node = node.parse().map_err(io::Error::other)?;
        self.world().node_directories.entry(node).or_default();
        Ok(())
    }
    fn stamp(&self) -> Option<String> {
        None
    }
    fn owes_lock(&self) -> bool {
        self.world().owes_lock
    }
    fn lock(&self, _: u64) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>> {
        if self.world().has(Fault::LockHeld) {
            let held = io::Error::new(io::ErrorKind::TimedOut, "another process holds the lock");
            return ready(Err(held)).boxed();
        }
        let mut world = self.world();
        world.owes_lock = false;
        if let Some(text) = world.meanwhile.take() {
            world.pmxcfs_conf = Some(text);
        }
        let lock: Box<dyn ConfLock> = Box::new(FakeLock);
        ready(Ok(lock)).boxed()
    }
    fn log(&self, entry: &LogEntry) -> Result<(), HostError> {
        self.world().cluster_log.push(entry.clone());
        Ok(())
    }
}

impl DatacenterFile for FakeHost {
    fn read_datacenter(&self) -> io::Result<Vec<u8>> {
        Ok(self.world().datacenter.clone())
    }
    fn replace_datacenter(&self, bytes: &[u8]) -> io::Result<()> {
        let mut world = self.world();
        if world.has(Fault::DatacenterUnwritable) {
            return Err(io::Error::other("no quorum"));
        }
        world.datacenter = bytes.to_vec();
        Ok(())
    }
    fn lock_datacenter(&self, at_most_ms: u64) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>> {
        let mut world = self.world();
        if let Some(bytes) = world.datacenter_meanwhile.take() {
            world.datacenter = bytes;
        }
        drop(world);
        self.lock(at_most_ms)
    }
}

impl NodeFiles for FakeHost {
    fn guests(&self) -> io::Result<BTreeMap<u32, String>> {
        if !self.mounted() || self.world().has(Fault::GuestsUnreadable) {
            return Err(io::ErrorKind::NotConnected.into());
        }
        let world = self.world();
        let with_files = world.guest_files.keys().filter_map(|file| file.guest());
        let own = world.guests.iter().copied().chain(with_files).map(|id| (id, "n1".to_owned()));
        Ok(own.chain(world.other_guests.clone()).collect())
    }
    fn node_addresses(&self) -> BTreeMap<String, IpAddr> {
        self.world().node_addresses.clone()
    }
    fn node_directories(&self) -> io::Result<BTreeSet<NodeName>> {
        Ok(self.world().node_directories.keys().cloned().collect())
    }
    fn has_node_certificate(&self, node: &NodeName) -> bool {
        self.world().node_directories.get(node) == Some(&true)
    }
    fn read_references(&self, kind: ReferenceKind) -> io::Result<Option<Vec<u8>>> {
        match self.world().naming.get(&kind) {
            None => Ok(None),
            Some(Some(text)) => Ok(Some(latin1::encode(text))),
            Some(None) => Err(io::Error::other("torn")),
        }
    }
    fn replace_references(&self, kind: ReferenceKind, bytes: &[u8]) -> io::Result<()> {
        let mut world = self.world();
        if world.has(Fault::ReferencesUnwritable(kind)) {
            return Err(io::Error::other("no quorum"));
        }
        world.naming.insert(kind, Some(latin1::decode(bytes)));
        Ok(())
    }
    fn lock_references(
        &self,
        kind: ReferenceKind,
        at_most_ms: u64,
    ) -> BoxFuture<'_, io::Result<Box<dyn ConfLock>>> {
        self.world().locked.push(kind);
        self.lock(at_most_ms)
    }
    fn read_settings(&self, kind: SettingKind) -> io::Result<Vec<u8>> {
        Ok(self.world().settings.get(&kind).cloned().unwrap_or_default().into_bytes())
    }
    fn take_directory(&self, former: &NodeName, permit: MovePermit<'_>) -> io::Result<()> {
        let files = self.world().other_files.clone();
        for (path, bytes) in files {
            let Some(name) = path.strip_prefix(&format!("nodes/{former}/")) else { continue };
            let _lock = permit(&path)?;
            self.world().other_files.remove(&path);
            self.world().other_files.insert(format!("nodes/n1/{name}"), bytes);
        }
        Ok(())
    }
    fn sweep(&self, gone: &Tombstone, _: &[RootKey]) -> io::Result<()> {
        self.world().swept.push(gone.clone());
        Ok(())
    }
    fn archive_ha(&self) -> io::Result<()> {
        let mut world = self.world();
        assert!(world.local_runs, "without quorum nothing is written");
        world.naming.remove(&ReferenceKind::HaResource);
        Ok(())
    }
    fn archive_other_nodes(&self, peers: &BTreeSet<NodeName>, _: &[RootKey]) -> io::Result<()> {
        let mut world = self.world();
        assert!(
            world.local_runs || world.pmxcfs_conf.is_none(),
            "without quorum nothing is written"
        );
        if world.has(Fault::ArchiveRefused) {
            return Err(io::ErrorKind::PermissionDenied.into());
        }
        world.archive.get_or_insert_default().extend(peers.iter().cloned());
        Ok(())
    }
}

impl FakeHost {
    fn ask_crm(&self, command: &'static str, disarm: &str) {
        let mut world = self.world();
        world.ha_commands.push(command);
        if world.has(Fault::CrmDown) {
            world.ha.crm_commands = Some(format!("{command}\n"));
            return;
        }
        world.ha.manager_status = Some(format!("{{{disarm}}}"));
        if world.ha.lrm_status.is_some() && !disarm.is_empty() {
            let released = r#"{"state":"wait_for_agent_lock","mode":"disarm"}"#;
            world.ha.lrm_status = Some(released.to_owned());
        }
    }
}

impl HighAvailability for FakeHost {
    fn files(&self) -> HaFiles {
        let mut world = self.world();
        if world.has(Fault::DirectoryLocked) {
            world.inject(Fault::Hangs(Source::Pmxcfs));
        }
        world.ha.clone()
    }
    fn disarm(&self) -> BoxFuture<'_, Result<(), HostError>> {
        self.ask_crm("disarm-ha freeze", r#""disarm":{"mode":"freeze","state":"disarmed"}"#);
        ready(Ok(())).boxed()
    }
    fn arm(&self) -> BoxFuture<'_, Result<(), HostError>> {
        self.ask_crm("arm-ha", "");
        ready(Ok(())).boxed()
    }
    fn set_maintenance(&self, node: &str, is_on: bool) -> Result<(), HostError> {
        let verb = if is_on { "enable" } else { "disable" };
        self.world().health.maintenance_commands.push(format!("{verb} {node}"));
        Ok(())
    }
    fn stop_daemons(&self) -> BoxFuture<'_, Result<(), HostError>> {
        let mut world = self.world();
        if world.has(Fault::HaDaemonsDoNotStop) {
            return ready(Err(failure("pve-ha-crm does not stop"))).boxed();
        }
        // Without quorum the CRM cannot release its lock.
        world.ha.manager_lock &= !(world.corosync_runs && world.pmxcfs_runs);
        world.set_lrm_mode("restart");
        ready(Ok(())).boxed()
    }
    fn start_daemons(&self) -> BoxFuture<'_, Result<(), HostError>> {
        self.world().set_lrm_mode("active");
        ready(Ok(())).boxed()
    }
    fn keep_lrm_status(&self, node: &NodeName) -> io::Result<()> {
        self.world().kept_lrm_statuses.insert(node.clone());
        Ok(())
    }
    fn drop_lrm_status(&self, node: &NodeName) -> io::Result<()> {
        self.world().kept_lrm_statuses.remove(node);
        Ok(())
    }
}
