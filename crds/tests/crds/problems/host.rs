//! The facts that the agent of n1 has about its own host.

use std::collections::BTreeMap;
use std::sync::Arc;

use pvecm_core::health::host::{
    Certificate, DiskSpace, HostFacts, Inspection, Interface, NodeCertificates, Route, TrustFiles,
    UnitState, findings,
};
use pvecm_core::health::last_boot::LastBoot;
use pvecm_core::health::trials::{Failure, Function, Report, Trial};
use pvecm_core::health::{PathTest, Problem};
use pvecm_core::ids::{Fingerprint, LinkNumber, NodeId};
use pvecm_core::node::conf_file::ConfFile;
use pvecm_core::node::ledger::Ledger;
use pvecm_core::node::state::{CorosyncView, HostState, InterfaceAddress};
use pvecm_core::pve::guest_needs::NamedNodes;
use pvecm_core::pve::ha::{HaFiles, unreached};
use pvecm_core::pve::history::HistoryReport;
use pvecm_core::pve::history::loss::{LossDetails, LostWrite, Writing};
use pvecm_core::pve::history::paths::Item;
use pvecm_core::pve::outside_copy::inventory::HoldReport;
use pvecm_core::pve::outside_copy::old_machines::Sightings;
use pvecm_core::pve::references::{Reference, ReferenceKind};

use super::{corosync_conf, id, link};

pub const DAY_SECS: i64 = 86_400;

#[derive(Default)]
pub struct Host {
    pub state: HostState,
    pub inspection: Inspection,
    pub ledger: Ledger,
    pub tests: BTreeMap<(LinkNumber, NodeId), PathTest>,
    pub link_evidence: BTreeMap<(LinkNumber, NodeId), String>,
    pub corosync_hangs: bool,
    pub pmxcfs_hangs: bool,
    pub history: HistoryReport,
    pub loss_details: LossDetails,
    pub running_elsewhere: BTreeMap<u32, String>,
    pub twin: Option<(&'static str, &'static str)>,
    pub trials: Option<Report>,
    pub last_boot: Option<LastBoot>,
    pub hold: HoldReport,
    pub sightings: Sightings,
    pub named_nodes: NamedNodes,
}

impl Host {
    /// A quorate member of three, whose links use vmbr0 on eno0 and vmbr1 on eno1.
    pub fn healthy() -> Self {
        let mut host = Self { state: member_state(), ..Self::default() };
        host.install(&corosync_conf(3));
        for number in 0..2 {
            let name = format!("vmbr{number}");
            let cidr = format!("10.0.{number}.1/24");
            host.state.addresses.push(InterfaceAddress { interface: name.clone(), cidr });
            let interface = host.inspection.interfaces.entry(name).or_default();
            (interface.is_up, interface.has_carrier, interface.mtu) = (true, true, 1500);
            interface.cards.insert(format!("eno{number}"));
        }
        host.resolve("n1", "10.0.0.1");
        host.set_free_mib(50_000);
        host.inspection.announced_address = "10.0.0.1".parse().ok();
        host.inspection.trust = Some(trust_files());
        host
    }

    /// n2 does not answer on link 1, and its packets leave through this interface.
    pub fn route_silent_peer(&mut self, interface: &str) -> &mut Route {
        self.tests.insert((link(1), id(2)), PathTest::Silent);
        let route = self.inspection.routes.entry("10.0.1.2".parse().unwrap()).or_default();
        interface.clone_into(&mut route.interface);
        route
    }

    pub fn problems(&self) -> Vec<Problem> {
        let mut facts = HostFacts::new(&self.state, &self.inspection, &self.ledger, &self.tests);
        facts.corosync_hangs = self.corosync_hangs;
        facts.pmxcfs_hangs = self.pmxcfs_hangs;
        facts.link_evidence = Some(&self.link_evidence);
        facts.twin = self.twin;
        facts.history = Some(&self.history);
        facts.loss_details = Some(&self.loss_details);
        facts.running_elsewhere = Some(&self.running_elsewhere);
        (facts.trials, facts.last_boot) = (self.trials.as_ref(), self.last_boot.as_ref());
        facts.hold = Some(&self.hold);
        facts.sightings = Some(&self.sightings);
        facts.named_nodes = Some(&self.named_nodes);
        findings(&facts)
    }

    /// Puts this corosync.conf into /etc/pve and /etc/corosync.
    pub fn install(&mut self, text: &str) {
        let file = Some(ConfFile::from(text.as_bytes().to_vec()));
        (self.state.pmxcfs_conf, self.state.disk_conf) = (file.clone(), file);
    }

    /// Takes the last brace out of corosync.conf, which corosync then refuses.
    pub fn drop_brace(&mut self) {
        self.install(corosync_conf(3).trim_end_matches(['}', '\n']));
        self.inspection.config_refusal = Some("Missing closing brace".to_owned());
    }

    pub fn resolve(&mut self, name: &str, address: &str) {
        self.inspection.resolved.insert(name.to_owned(), [address.parse().unwrap()].into());
    }

    pub fn set_free_mib(&mut self, mib: u64) {
        self.inspection.disk = Some(DiskSpace { size: 100 << 30, free: mib << 20 });
    }

    pub fn stop_corosync(&mut self) -> &mut UnitState {
        (self.state.corosync, self.state.writable) = (None, false);
        self.inspection.corosync_unit.insert(UnitState::default())
    }

    pub fn stop_pmxcfs(&mut self) -> &mut UnitState {
        (self.state.mounted, self.state.writable, self.state.pmxcfs_conf) = (false, false, None);
        self.inspection.pmxcfs_unit.insert(UnitState::default())
    }

    pub fn fail_daemon(&mut self, unit: &str, error: &str) -> &mut UnitState {
        self.inspection.stopped_daemons.push(unit.to_owned());
        self.inspection.ended_daemons.entry(unit.to_owned()).or_insert_with(|| failed_unit(error))
    }

    pub fn lose(&mut self, item: Item) {
        let lost = Writing { time_secs: 0, node: None };
        self.history.lost.push(LostWrite {
            id: "a".to_owned(),
            item,
            conflict: None,
            lost,
            current: None,
        });
    }

    /// A trial of n1 or n2 ends with this line of the SSH client.
    pub fn fail(&mut self, number: u8, function: Function, error: &str) {
        let trial =
            Trial { node: format!("n{number}"), function, address: [10, 0, 0, number].into() };
        self.trials.get_or_insert_default().failures.insert(trial, Failure::of_ssh(error));
    }

    /// The last boot has ended in this way, after a loss of quorum.
    pub fn end_last_boot(&mut self, ending: &str) {
        let stored = serde_json::json!({
            "ending": ending, "atSecs": 0, "at": "03:12:20", "timeline": ["03:11:20  it lost quorum"],
            "cause": "noQuorum",
        });
        self.last_boot = Some(serde_json::from_value(stored).unwrap());
    }

    pub fn add_ha_guest(&mut self) {
        let kind = ReferenceKind::HaResource;
        let name = "vm:100".to_owned();
        let references = &mut self.state.inventory.get_or_insert_default().references;
        references.insert(Reference { kind, name, names_others: false });
    }

    pub fn fail_ha_guest(&mut self) {
        let status = r#"{"service_status":{"vm:100":{"node":"n2","state":"error"}}}"#;
        let files = HaFiles { manager_status: Some(status.to_owned()), ..HaFiles::default() };
        self.inspection.unreached_resources = unreached(&files, "vm: 100\n", "");
    }

    pub fn vmbr1(&mut self) -> &mut Interface {
        self.inspection.interfaces.get_mut("vmbr1").unwrap()
    }

    pub fn trust(&mut self) -> &mut TrustFiles {
        self.inspection.trust.as_mut().unwrap()
    }

    pub fn certificates(&mut self) -> &mut NodeCertificates {
        self.trust().certificates.as_mut().unwrap()
    }
}

pub fn failed_unit(error: &str) -> UnitState {
    let mut unit = UnitState::default();
    (unit.failure, unit.log) = (Some("exited with status 1".to_owned()), vec![error.to_owned()]);
    unit
}

fn member_state() -> HostState {
    let addresses = |n| {
        (format!("runtime.members.{n}.ip"), format!("r(0) ip(10.0.0.{n}) r(1) ip(10.0.1.{n}) "))
    };
    let corosync = CorosyncView {
        values: Arc::new([1, 2, 3].map(addresses).into()),
        quorate: true,
        members: [1, 2, 3].map(id).into(),
        local: Some(id(1)),
        ..CorosyncView::default()
    };
    HostState {
        hostname: "n1".to_owned(),
        corosync: Some(corosync),
        authkey: Some(Fingerprint::of(b"key")),
        mounted: true,
        writable: true,
        ..HostState::default()
    }
}

fn trust_files() -> TrustFiles {
    let root_key = |n| format!("ssh-rsa AAAAroot{n} root@n{n}\n");
    let certificate = |subject: &str| Certificate {
        subject: subject.to_owned(),
        issuer: "authority".to_owned(),
        expires_secs: 365 * DAY_SECS,
        expires_on: "1971-01-01".to_owned(),
    };
    let keys = [1, 2, 3].map(root_key).concat();
    let authority = Some(certificate("authority"));
    let node = Some(certificate("n1"));
    TrustFiles {
        host_key: Some("ssh-rsa AAAAhost1".to_owned()),
        known_hosts: Some("n1 ssh-rsa AAAAhost1".to_owned()),
        root_key: Some(root_key(1)),
        accepted_keys: keys.clone(),
        cluster_keys: keys,
        certificates: Some(NodeCertificates { authority, node, custom: None }),
        ..TrustFiles::default()
    }
}
