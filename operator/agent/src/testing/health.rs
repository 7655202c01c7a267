//! The facts for the health checks, and the notifications of the in-memory host.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;
use pvecm_core::health::evidence::{LogLine, Server};
use pvecm_core::health::host::{DiskSpace, Interface, Route, TrustFiles, UnitState};
use pvecm_core::health::last_boot::{JournalEnd, Record};
use pvecm_core::health::trials::{Failure, Outcome, Stop};

use super::{FakeHost, failure};
use crate::ports::{BootLog, Channel, HostError, Inspector, Notification, Notifier, Trials, Unit};

/// The part of the host that only the health checks read.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fault")]
pub struct Health {
    /// The MTU of every interface. With `None`, nothing is known about them.
    pub mtu: Option<u32>,
    pub disk: Option<DiskSpace>,
    pub trust: Option<TrustFiles>,
    pub status_rounds: Option<u64>,
    pub has_left_group: bool,
    pub retransmits: Option<u64>,
    pub notified: Vec<Notification>,
    pub cannot_notify: bool,
    /// The host has the tools for trials, and its logins fail at these nodes.
    pub can_try: bool,
    pub refusing_nodes: BTreeSet<String>,
    /// The SSH host key of each machine that answers.
    pub host_keys: BTreeMap<IpAddr, String>,
    /// The authority of each machine's certificate.
    pub authorities: BTreeMap<IpAddr, String>,
    /// The modes of the host's own files that are not 0644.
    pub modes: BTreeMap<String, u32>,
    pub trial_inputs: String,
    pub sshd_log: Vec<String>,
    pub sshd_log_reads: u32,
    /// Every pveproxy serves an outdated certificate until the daemons are reloaded.
    pub has_outdated_certificate: bool,
    /// It does so until this time in any case.
    pub old_workers_end_ms: u64,
    pub database_version: Option<u64>,
    pub boot: Option<Record>,
    pub maintenance_commands: Vec<String>,
    pub is_shutting_down: bool,
}

impl Inspector for FakeHost {
    fn interface(&self, _: &str) -> Option<Interface> {
        let mut interface = Interface::default();
        (interface.is_up, interface.has_carrier, interface.mtu) =
            (true, true, self.world().health.mtu?);
        Some(interface)
    }
    fn rejected_addresses(&self) -> BTreeSet<IpAddr> {
        BTreeSet::new()
    }
    fn route(&self, _: IpAddr, _: IpAddr) -> Option<Route> {
        None
    }
    fn database_disk(&self) -> Option<DiskSpace> {
        self.world().health.disk
    }
    fn has_files_below_mount(&self) -> bool {
        false
    }
    fn is_in_local_mode(&self) -> bool {
        self.world().local_runs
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
        self.world().health.is_shutting_down
    }
    fn ended_unit(&self, _: Unit) -> Option<UnitState> {
        Some(UnitState::default())
    }
    fn server_log(&self, _: Server) -> Vec<LogLine> {
        let health = &mut self.world().health;
        health.sshd_log_reads += 1;
        health
            .sshd_log
            .iter()
            .map(|text| LogLine { process: 7, secs: 0, text: text.clone() })
            .collect()
    }
    fn trust_files(&self) -> Option<TrustFiles> {
        self.world().health.trust.clone()
    }
    fn guests_written(&self) -> Option<BTreeMap<u32, i64>> {
        None
    }
    fn status_rounds(&self) -> Option<u64> {
        self.world().health.status_rounds
    }
}

impl Notifier for FakeHost {
    fn notify(&self, notification: &Notification) -> Result<Channel, HostError> {
        let health = &mut self.world().health;
        if health.cannot_notify {
            return Err(failure("sendmail is missing"));
        }
        health.notified.push(notification.clone());
        Ok(Channel::Mail("root".to_owned()))
    }
}

impl Trials for FakeHost {
    fn can_try(&self) -> bool {
        self.world().health.can_try
    }
    fn trial_inputs(&self) -> String {
        self.world().health.trial_inputs.clone()
    }
    fn host_keys(&self, address: IpAddr) -> BTreeSet<String> {
        self.world().health.host_keys.get(&address).cloned().into_iter().collect()
    }
    fn is_certified(&self, address: IpAddr, authority: &str, _: &str) -> bool {
        self.world().health.authorities.get(&address).is_some_and(|it| it == authority)
    }
    fn may_ban(&self) -> bool {
        false
    }
    fn shake_hands(&self, _: &str, _: IpAddr) -> Result<(), Failure> {
        let world = self.world();
        let awaits_reload = world.health.has_outdated_certificate && world.daemon_reloads == 0;
        if awaits_reload || world.millis < world.health.old_workers_end_ms {
            return Err(Failure { stop: Stop::OtherCertificate, error: "outdated".to_owned() });
        }
        Ok(())
    }
    fn log_in(&self, node: &str, _: IpAddr, _: &[IpNet], _: bool) -> Outcome {
        let is_refused = self.world().health.refusing_nodes.contains(node);
        if is_refused { Err(Failure::other("Connection closed")) } else { Ok(Vec::new()) }
    }
    fn have_try_back(&self, node: &str, address: IpAddr, _: IpAddr) -> Result<(), Failure> {
        self.log_in(node, address, &[], false).map(drop)
    }
    fn database_version(&self) -> Option<u64> {
        self.world().health.database_version
    }
}

impl BootLog for FakeHost {
    fn load_boot(&self) -> std::io::Result<Option<Record>> {
        Ok(self.world().health.boot.clone())
    }
    fn store_boot(&self, record: &Record) -> std::io::Result<()> {
        self.world().health.boot = Some(record.clone());
        Ok(())
    }
    fn journal_end(&self, _: &str) -> JournalEnd {
        JournalEnd::default()
    }
}
