//! The facts for the health checks, and notifications. Interfaces are simulated only for host edits. Disks, keys and Proxmox VE's
//! daemons are not simulated, so they are unknown. Neither are the trials and the journal.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_agent::ports::{
    BootLog, Ceph, Channel, CommandError, HostError, Inspector, Notification, Notifier, Trials,
    Unit,
};
use pvecm_core::health::host::{DiskSpace, Interface, Route, TrustFiles, UnitState};
use pvecm_core::health::last_boot::{JournalEnd, Record};
use pvecm_core::health::trials::{Failure, Outcome};

use super::Port;
use crate::model::Mode;

/// No simulated host runs Ceph.
impl Ceph for Port {
    fn run_ceph(&self, _: &[&str]) -> Result<String, CommandError> {
        Err(CommandError::Io(std::io::ErrorKind::NotFound.into()))
    }
    fn runs_ceph_daemon(&self, _: &str) -> bool {
        false
    }
}

impl Inspector for Port {
    fn interface(&self, name: &str) -> Option<Interface> {
        let mut found = Interface::default();
        (found.is_up, found.has_carrier, found.mtu) = (true, true, 1500);
        found.cards.insert(name.to_owned());
        self.inspect(|world| world.hosts[self.at].settings.allows_edits).then_some(found)
    }
    fn rejected_addresses(&self) -> BTreeSet<IpAddr> {
        BTreeSet::new()
    }
    fn route(&self, _: IpAddr, _: IpAddr) -> Option<Route> {
        None
    }
    fn database_disk(&self) -> Option<DiskSpace> {
        None
    }
    fn has_files_below_mount(&self) -> bool {
        false
    }
    fn is_in_local_mode(&self) -> bool {
        self.inspect(|world| world.hosts[self.at].mode == Mode::Local)
    }
    fn is_disk_read_only(&self) -> Option<bool> {
        Some(false)
    }
    fn disabled_daemons(&self) -> Vec<String> {
        Vec::new()
    }
    fn stopped_daemons(&self) -> Vec<String> {
        Vec::new()
    }
    fn has_guest_start_failed(&self) -> bool {
        false
    }
    fn overload(&self) -> Option<(u32, u32)> {
        None
    }
    fn kernels(&self) -> Option<(String, String)> {
        None
    }
    fn is_in_transition(&self) -> bool {
        false
    }
    fn ended_unit(&self, unit: Unit) -> Option<UnitState> {
        self.inspect(|world| {
            let host = &world.hosts[self.at];
            let has_ended = if unit == Unit::Corosync {
                host.daemon.is_none()
            } else {
                host.mode == Mode::Down
            };
            let mut state = UnitState::default();
            if unit == Unit::PveCluster && host.db.is_damaged {
                state.failure = Some("exited with status 255".to_owned());
                state.log = vec!["memdb_open failed - unable to open database".to_owned()];
            }
            has_ended.then_some(state)
        })
    }
    /// A guest's configuration is written once, so its ID stands for that time.
    fn guests_written(&self) -> Option<BTreeMap<u32, i64>> {
        self.inspect(|world| {
            let host = &world.hosts[self.at];
            (host.mode != Mode::Down)
                .then(|| host.db.guests.keys().map(|id| (*id, (*id).into())).collect())
        })
    }
    fn trust_files(&self) -> Option<TrustFiles> {
        None
    }
    fn status_rounds(&self) -> Option<u64> {
        None
    }
}

impl Notifier for Port {
    fn notify(&self, notification: &Notification) -> Result<Channel, HostError> {
        self.effect(|world| world.watch_notification(self.at, notification));
        Ok(Channel::Mail("root".to_owned()))
    }
}

impl Trials for Port {
    fn can_try(&self) -> bool {
        false
    }
    fn trial_inputs(&self) -> String {
        String::new()
    }
    fn may_ban(&self) -> bool {
        false
    }
    fn shake_hands(&self, _: &str, _: IpAddr) -> Result<(), Failure> {
        Err(Failure::other("pveproxy is not simulated"))
    }
    fn log_in(&self, _: &str, _: IpAddr, _: &[IpNet], _: bool) -> Outcome {
        Err(Failure::other("sshd is not simulated"))
    }
    fn have_try_back(&self, node: &str, address: IpAddr, _: IpAddr) -> Result<(), Failure> {
        self.log_in(node, address, &[], false).map(drop)
    }
    fn database_version(&self) -> Option<u64> {
        None
    }
}

impl BootLog for Port {
    fn load_boot(&self) -> std::io::Result<Option<Record>> {
        Ok(None)
    }
    fn store_boot(&self, _: &Record) -> std::io::Result<()> {
        Ok(())
    }
    fn journal_end(&self, _: &str) -> JournalEnd {
        JournalEnd::default()
    }
}
